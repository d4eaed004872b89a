//! What this node knows of the others: whether they answer, and what they last reported.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use tokio::time::Instant;
use tonic::transport::Channel;

use super::calls::Line;
use super::{Peers, REACHABLE_WITHIN};
use crate::calendar::far_clocks;
use crate::clock::to_micros;
use crate::{DiskId, NodeId, ShardId, Term, Timestamp, wire};

/// Within this time two clocks with slightly different speeds do not drift apart by as much as counts as wrong.
const CLOCK_KNOWN_FOR: Duration = Duration::from_hours(1);

/// Another node.
pub(super) struct Known {
    pub(super) address: String,
    /// Known once the meta group has the node.
    pub(super) disk: Option<DiskId>,
    pub(super) channel: Channel,
    /// The stream of calls to it, once one was opened.
    pub(super) line: Mutex<Option<Arc<Line>>>,
    answered: Mutex<Option<Instant>>,
    /// Its last report; of version 0 before.
    identity: RwLock<wire::Identity>,
    /// Time between the last probe and its answer.
    round_trip: Mutex<Option<Duration>>,
    /// Its clock in the last answer, and when that was read.
    clock: Mutex<Option<(Timestamp, Instant)>>,
    /// This node last told it that it leads nothing and should not lead.
    pub(super) knows_unfit: AtomicBool,
}

impl Known {
    pub(super) fn new(address: String, disk: Option<DiskId>, channel: Channel) -> Self {
        Self {
            address,
            disk,
            channel,
            line: Mutex::default(),
            answered: Mutex::default(),
            identity: RwLock::default(),
            round_trip: Mutex::default(),
            clock: Mutex::default(),
            knows_unfit: AtomicBool::new(false),
        }
    }

    fn is_reachable(&self) -> bool {
        self.answered.lock().is_some_and(|answered| answered.elapsed() < REACHABLE_WITHIN)
    }

    /// Whether it accepts many calls in one stream.
    pub(super) fn takes_many_calls(&self) -> bool {
        self.identity.read().many_calls
    }

    /// Its last report about its leadership of `shard`.
    fn led(&self, shard: ShardId) -> Option<wire::LedShard> {
        self.identity.read().led.iter().find(|led| led.shard == shard.0).copied()
    }

    /// Records its answer to the probe that was sent at `asked`. This node's own clock shows `wall` now.
    pub(super) fn on_probe_answer(&self, identity: &wire::Identity, asked: Instant, wall: Timestamp) {
        let round_trip = asked.elapsed();
        // The first programs did not send a version.
        *self.identity.write() = wire::Identity { version: identity.version.max(1), ..identity.clone() };
        *self.round_trip.lock() = Some(round_trip);
        // Its clock was read at some moment of the round trip. A slow answer must not make it look wrong.
        let latest_us = identity.clock_us.saturating_add(to_micros(round_trip));
        *self.clock.lock() = Some((Timestamp(wall.0.clamp(identity.clock_us, latest_us)), asked + round_trip));
    }
}

impl Peers {
    pub(crate) fn nodes(&self) -> Vec<NodeId> {
        self.known.read().keys().copied().collect()
    }

    /// The other node that claims to lead `shard` in the highest term.
    pub(crate) fn leader(&self, shard: ShardId) -> Option<(NodeId, Term)> {
        let known = self.known.read();
        let claims = known.iter().filter(|(_, peer)| peer.is_reachable());
        let claims = claims.filter_map(|(node, peer)| Some((*node, Term(peer.led(shard)?.term))));
        claims.max_by_key(|(_, term)| *term)
    }

    /// Size of the checkpoint of `shard`, as its last leader among the others reported; 0 before.
    pub(crate) fn checkpoint_bytes(&self, shard: ShardId) -> u64 {
        let known = self.known.read();
        let led = known.values().filter_map(|peer| peer.led(shard));
        led.max_by_key(|led| led.term).map_or(0, |led| led.bytes)
    }

    /// Whether another `node` answers, and has the recent entries of `shard`. Older programs do not report that.
    pub(crate) fn has_recent_entries(&self, node: NodeId, shard: ShardId) -> bool {
        let known = self.known.read();
        known
            .get(&node)
            .is_some_and(|peer| peer.is_reachable() && peer.identity.read().with_recent_entries.contains(&shard.0))
    }

    /// The highest cluster version that the program of `node` supports; `None` while it does not answer.
    pub(crate) fn version(&self, node: NodeId) -> Option<u32> {
        if node == self.own.node() {
            return Some(self.own.version_max);
        }
        let known = self.known.read();
        let version = known.get(&node).filter(|peer| peer.is_reachable())?.identity.read().version;
        (version > 0).then_some(version)
    }

    pub(crate) fn is_reachable(&self, node: NodeId) -> bool {
        node == self.own.node() || self.known.read().get(&node).is_some_and(Known::is_reachable)
    }

    /// Time between the last probe of `node` and its answer; `None` while it does not answer.
    pub(crate) fn round_trip(&self, node: NodeId) -> Option<Duration> {
        let known = self.known.read();
        known.get(&node).filter(|peer| peer.is_reachable()).and_then(|peer| *peer.round_trip.lock())
    }

    /// What the clocks of the nodes show now, this node's own first. A clock counts for an hour after its node last
    /// answered: with only two clocks left, nothing would show which one is wrong.
    fn clocks(&self) -> Vec<(NodeId, i64)> {
        // Lock only once: a second read lock would wait for a waiting writer, which waits for the first.
        let known = self.known.read();
        let others = known.iter().filter_map(|(node, peer)| {
            let (peer_time, read) = (*peer.clock.lock())?;
            // Measured by this node's steady timer, so that a jump of its clock does not count.
            let since = read.elapsed();
            let since_us = i64::try_from(since.as_micros()).ok().filter(|_| since < CLOCK_KNOWN_FOR)?;
            Some((*node, peer_time.0.saturating_add(since_us)))
        });
        std::iter::once((self.own.node(), self.calendar.wall().0)).chain(others).collect()
    }

    /// The same without the nodes, microseconds since 1970.
    pub(crate) fn clocks_us(&self) -> Vec<i64> {
        self.clocks().into_iter().map(|(_, clock_us)| clock_us).collect()
    }

    /// Lets the calendar follow the clocks, and returns what they showed.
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

    /// Whether this node may begin to lead a group with so many voters. An election can end before the first probe, and
    /// the node's own clock would then get into the log unchecked.
    pub(crate) fn knows_time(&self, voters: usize) -> bool {
        let clocks = BTreeMap::from_iter(self.compare_clocks());
        clocks.len() >= voters.min(2) && !far_clocks(&clocks).contains(&self.own.node())
    }

    /// A part of the last report of `node`, which may be this one; the default if it is not known.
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

    /// Problems of `node`, according to its last report.
    pub(crate) fn complaints(&self, node: NodeId) -> Vec<String> {
        self.reported(node, |report| report.complaints.clone())
    }

    /// The release number of `node`, according to its last report.
    pub(crate) fn release(&self, node: NodeId) -> String {
        self.reported(node, |report| report.release.clone())
    }

    /// The last notice of `node`; empty if there is none.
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

    /// Time since `node` answered; if it never did, since this process started.
    pub(crate) fn silence(&self, node: NodeId) -> Duration {
        if node == self.own.node() {
            return Duration::ZERO;
        }
        let answered = self.known.read().get(&node).and_then(|peer| *peer.answered.lock());
        answered.unwrap_or(self.begun).elapsed()
    }

    pub(crate) fn mark_seen(&self, node: NodeId) {
        if let Some(peer) = self.known.read().get(&node) {
            *peer.answered.lock() = Some(Instant::now());
        }
    }
}
