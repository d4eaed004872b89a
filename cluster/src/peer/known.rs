//! What this node knows of the others: whether they answer, and what they last reported.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;
use tokio::time::Instant;
use tonic::Status;
use tonic::transport::Channel;

use super::Peers;
use super::calls::Line;
use super::link::OutgoingLink;
use super::refusal::Refusal;
use super::reports::ReceivedReport;
use super::routes::Detour;
use crate::calendar::far_clocks;
use crate::clock::to_micros;
use crate::{DiskId, NodeId, ShardId, Term, Timestamp, wire};

/// How long a reading of a peer's clock stays usable. Within this time, normal clock drift stays too small to make a
/// correct clock look wrong.
const CLOCK_KNOWN_FOR: Duration = Duration::from_hours(1);

/// For each group, the newest leadership that a peer has ever claimed. Within one term, the Raft library ranks the node
/// with the higher id first, as these pairs do.
pub(crate) type LeaderClaims = BTreeMap<ShardId, (Term, NodeId)>;

/// What this node knows about one peer.
pub(super) struct Known {
    pub(super) address: String,
    /// The peer's disk id, once the meta group has a record of the peer.
    pub(super) disk: Option<DiskId>,
    pub(super) channel: Channel,
    /// A channel through a third node. It is present while it answers probes and is better than `channel`.
    detour: Mutex<Option<Detour>>,
    /// The shared stream for application calls to the peer, once it was opened.
    pub(super) line: Mutex<Option<Arc<Line>>>,
    pub(super) link: Mutex<OutgoingLink>,
    pub(super) report: Mutex<Option<ReceivedReport>>,
    /// The peer's last answer to a probe. Its version is 0 until the first answer.
    identity: RwLock<wire::Identity>,
    /// The time on the peer's clock in its last answer, and when that was read.
    clock: Mutex<Option<(Timestamp, Instant)>>,
    /// Whether this node's last answer to the peer stated that it leads no group and is unfit to lead.
    pub(super) knows_unfit: AtomicBool,
}

impl Known {
    pub(super) fn new(address: String, disk: Option<DiskId>, channel: Channel) -> Self {
        Self {
            address,
            disk,
            channel,
            detour: Mutex::default(),
            line: Mutex::default(),
            link: Mutex::default(),
            report: Mutex::default(),
            identity: RwLock::default(),
            clock: Mutex::default(),
            knows_unfit: AtomicBool::new(false),
        }
    }

    fn is_reachable(&self) -> bool {
        self.link.lock().is_answered()
    }

    pub(super) fn has_route(&self) -> bool {
        self.is_reachable() || self.detour.lock().is_some()
    }

    pub(super) fn detour(&self) -> Option<Detour> {
        self.detour.lock().clone()
    }

    /// Sends further calls through `detour`, or directly. Calls that are under way finish on their stream.
    pub(super) fn set_detour(&self, detour: Option<Detour>) {
        *self.detour.lock() = detour;
        *self.line.lock() = None;
    }

    /// Returns the peer's claim to lead `shard`, if its last answer had one.
    fn led(&self, shard: ShardId) -> Option<wire::LedShard> {
        self.identity.read().led.iter().find(|led| led.shard == shard.0).copied()
    }

    pub(super) fn keep_identity(&self, identity: &wire::Identity) {
        // The earliest releases sent no version. Treat that as version 1.
        *self.identity.write() = wire::Identity { version: identity.version.max(1), ..identity.clone() };
    }

    /// Records the peer's answer to the probe that was sent at `asked`. `wall` is the current time on this node's own
    /// clock.
    pub(super) fn on_probe_answer(&self, identity: &wire::Identity, asked: Instant, wall: Timestamp) {
        let round_trip = asked.elapsed();
        self.keep_identity(identity);
        self.link.lock().on_probe_answer(round_trip);
        // The peer read its clock at some moment of the round trip. Assume the moment that agrees best with our clock,
        // so that a slow answer does not make the peer's clock seem wrong.
        let latest_us = identity.clock_us.saturating_add(to_micros(round_trip));
        *self.clock.lock() = Some((Timestamp(wall.0.clamp(identity.clock_us, latest_us)), asked + round_trip));
    }
}

impl Peers {
    pub(crate) fn nodes(&self) -> Vec<NodeId> {
        self.known.read().keys().copied().collect()
    }

    /// The other node that claims to lead `shard` in the highest term, among those to which there is a route.
    pub(crate) fn leader(&self, shard: ShardId) -> Option<(NodeId, Term)> {
        let known = self.known.read();
        let claims = known.iter().filter(|(_, peer)| peer.has_route());
        let claims = claims.filter_map(|(node, peer)| Some((*node, Term(peer.led(shard)?.term))));
        claims.max_by_key(|(_, term)| *term)
    }

    pub(crate) fn leader_claims(&self) -> watch::Receiver<LeaderClaims> {
        self.leader_claims.subscribe()
    }

    /// Records the groups that `node` leads, according to its answer to a probe.
    pub(super) fn on_leader_claims(&self, node: NodeId, led: &[wire::LedShard]) {
        self.leader_claims.send_if_modified(|claims| {
            let mut has_changed = false;
            for led in led {
                let shard = ShardId(led.shard);
                let claim = (Term(led.term), node);
                if claims.get(&shard).is_none_or(|newest| *newest < claim) {
                    claims.insert(shard, claim);
                    has_changed = true;
                }
            }
            has_changed
        });
    }

    /// Returns the size of the checkpoint of `shard`, as reported by the peer that leads it in the highest term, or 0
    /// if none does.
    pub(crate) fn checkpoint_bytes(&self, shard: ShardId) -> u64 {
        let known = self.known.read();
        let led = known.values().filter_map(|peer| peer.led(shard));
        led.max_by_key(|led| led.term).map_or(0, |led| led.bytes)
    }

    /// Whether the peer `node` is reachable, and has the recent log entries of `shard` that readers may still need.
    pub(crate) fn has_recent_entries(&self, node: NodeId, shard: ShardId) -> bool {
        let known = self.known.read();
        known
            .get(&node)
            .is_some_and(|peer| peer.is_reachable() && peer.identity.read().with_recent_entries.contains(&shard.0))
    }

    /// Returns the highest cluster version that the software on `node` supports, or `None` while the node does not
    /// answer.
    pub(crate) fn version(&self, node: NodeId) -> Option<u32> {
        if node == self.own.node() {
            return Some(self.own.version_max);
        }
        let known = self.known.read();
        let version = known.get(&node).filter(|peer| peer.is_reachable())?.identity.read().version;
        (version > 0).then_some(version)
    }

    /// Whether `node` answered a call of this node recently.
    pub(crate) fn is_reachable(&self, node: NodeId) -> bool {
        node == self.own.node() || self.known.read().get(&node).is_some_and(Known::is_reachable)
    }

    /// Time between the last probe of `node` and its answer; `None` while it does not answer.
    pub(crate) fn round_trip(&self, node: NodeId) -> Option<Duration> {
        let known = self.known.read();
        known.get(&node).filter(|peer| peer.is_reachable()).and_then(|peer| peer.link.lock().last_round_trip())
    }

    /// Returns the current time on each node's clock, this node's own first. A silent peer's clock is extrapolated for
    /// an hour. Otherwise only two clocks might be left, and nothing would show which of them is wrong.
    fn clocks(&self) -> Vec<(NodeId, i64)> {
        // Lock only once: a second read lock would wait for a waiting writer, which waits for the first.
        let known = self.known.read();
        let others = known.iter().filter_map(|(node, peer)| {
            let (peer_time, read) = (*peer.clock.lock())?;
            // Extrapolate with this node's monotonic clock, so that a jump of its wall clock has no effect.
            let since = read.elapsed();
            let since_us = i64::try_from(since.as_micros()).ok().filter(|_| since < CLOCK_KNOWN_FOR)?;
            Some((*node, peer_time.0.saturating_add(since_us)))
        });
        std::iter::once((self.own.node(), self.calendar.wall().0)).chain(others).collect()
    }

    /// Returns the current time on each node's clock in microseconds since 1970, this node's own first.
    pub(crate) fn clocks_us(&self) -> Vec<i64> {
        self.clocks().into_iter().map(|(_, clock_us)| clock_us).collect()
    }

    /// Updates the calendar from the clocks of all nodes, and returns the times that they showed.
    pub(crate) fn compare_clocks(&self) -> Vec<(NodeId, i64)> {
        let clocks = self.clocks();
        let clocks_us: Vec<_> = clocks.iter().map(|(_, clock_us)| *clock_us).collect();
        self.calendar.compare(&clocks_us);
        clocks
    }

    /// How far the clocks of the nodes are ahead of this one's, microseconds; this node's own is zero.
    pub(crate) fn clocks_ahead(&self) -> BTreeMap<NodeId, i64> {
        let clocks = self.clocks();
        let (_, own_us) = clocks[0];
        clocks.into_iter().map(|(node, clock_us)| (node, clock_us.saturating_sub(own_us))).collect()
    }

    /// Whether this node's clock is far from those of most others.
    pub(crate) fn is_clock_wrong(&self) -> bool {
        far_clocks(&self.clocks_ahead()).contains(&self.own.node())
    }

    /// Whether this node's clock has been compared with enough others for it to begin leading a group with this many
    /// `voters`. An election can end before the first comparison, and a wrong clock would then put wrong timestamps
    /// into the log.
    pub(crate) fn knows_time(&self, voters: usize) -> bool {
        let clocks = BTreeMap::from_iter(self.compare_clocks());
        clocks.len() >= voters.min(2) && !far_clocks(&clocks).contains(&self.own.node())
    }

    /// Returns one field of the last status report of `node`, which may be this node. Returns the default for an
    /// unknown node.
    fn reported<T: Default>(&self, node: NodeId, part: fn(&wire::Identity) -> T) -> T {
        if node == self.own.node() {
            return part(&self.own_report.read());
        }
        self.known.read().get(&node).map(|peer| part(&peer.identity.read())).unwrap_or_default()
    }

    /// Whether `node` is drained, according to its last report.
    pub(crate) fn is_drained(&self, node: NodeId) -> bool {
        self.reported(node, |report| report.drained)
    }

    /// Whether `node` makes no progress, according to its last report.
    pub(crate) fn is_stalled(&self, node: NodeId) -> bool {
        self.reported(node, |report| report.stalled)
    }

    /// Whether a recent sync of `node` was slow, according to its last report.
    pub(crate) fn has_slow_disk(&self, node: NodeId) -> bool {
        self.reported(node, |report| report.slow_disk)
    }

    /// Problems of `node`, according to its last report.
    pub(crate) fn complaints(&self, node: NodeId) -> Vec<String> {
        self.reported(node, |report| report.complaints.clone())
    }

    /// The configured replication factor of `node`, according to its last report. Zero if it has reported none.
    pub(crate) fn replication_factor(&self, node: NodeId) -> u32 {
        self.reported(node, |report| report.replication_factor)
    }

    /// The release number of `node`, according to its last report.
    pub(crate) fn release(&self, node: NodeId) -> String {
        self.reported(node, |report| report.release.clone())
    }

    /// Returns the opaque bytes that the application on `node` last published to the other nodes. Empty if it has
    /// published none.
    pub(crate) fn notice(&self, node: NodeId) -> Bytes {
        self.reported(node, |report| report.notice.clone())
    }

    /// Whether `node` is fit to lead, according to its last report.
    pub(crate) fn is_fit(&self, node: NodeId) -> bool {
        !self.reported(node, |report| report.unfit)
    }

    /// Whether all reachable nodes know that this one leads nothing and should not lead, so that none hands it a
    /// leadership or sends it requests for a leader.
    pub(crate) fn know_unfit(&self) -> bool {
        let known = self.known.read();
        known.values().filter(|peer| peer.is_reachable()).all(|peer| peer.knows_unfit.load(Ordering::Relaxed))
    }

    /// Time since `node` last answered, or since this process started if it never did.
    pub(crate) fn silence(&self, node: NodeId) -> Duration {
        if node == self.own.node() {
            return Duration::ZERO;
        }
        let answered = self.known.read().get(&node).and_then(|peer| peer.link.lock().answered_at());
        answered.unwrap_or(self.begun).elapsed()
    }

    /// Records that `node` has answered a call of this node.
    pub(crate) fn on_answer(&self, node: NodeId) {
        if let Some(peer) = self.known.read().get(&node) {
            peer.link.lock().on_answer();
        }
    }

    /// Records that the probe of `node` that was sent at `asked` has failed.
    pub(super) fn on_probe_failure(&self, node: NodeId, status: &Status, asked: Instant) {
        self.standing.on_refusal(status);
        if Refusal::of(status) == Some(Refusal::Doubled) {
            // The link works. After a quick restart, peers refuse a node until they no longer expect its last process.
            self.on_answer(node);
        } else if let Some(peer) = self.known.read().get(&node) {
            peer.link.lock().on_probe_failure(status, asked.elapsed());
        }
    }
}
