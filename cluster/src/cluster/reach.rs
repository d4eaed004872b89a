//! Which nodes and shards this node reaches, and the handover of leaders that too few nodes can call.
//!
//! Raft needs only the leader's calls to its followers. Serving clients also needs calls to the leader. So a leader
//! must be linked in both directions with a majority of its voters. That majority shares a node with any other one,
//! which can then relay between the leader and the rest of it (`peer/routes.rs`). For the same reason, a leader whose
//! only majority is slow hands over to a replica that has a fast one.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::{Cluster, Core, quorum, upkeep};
use crate::{NodeId, ShardHandle, ShardId};

/// Longer than a round of probes, so that two checks see different reports.
const CHECK_INTERVAL: Duration = Duration::from_millis(1_500);

impl Cluster {
    /// Whether `node` answered a call of this node within the last 2 s. Its own calls to this node do not count.
    pub fn is_reachable(&self, node: NodeId) -> bool {
        self.core.peers.is_reachable(node)
    }

    /// Time since `node` last answered, or since this process started if it never did.
    pub fn silence(&self, node: NodeId) -> Duration {
        self.core.peers.silence(node)
    }

    /// Whether enough replicas of `shard`, or of the meta group, answer this node to form a quorum. [`Self::health`]
    /// says whether the shard commits elsewhere.
    pub fn reaches_quorum(&self, shard: ShardId) -> bool {
        quorum::silence(&self.core, shard).is_none()
    }

    /// Round trip of the last probe of `node`; `None` while it does not answer.
    pub fn round_trip(&self, node: NodeId) -> Option<Duration> {
        self.core.peers.round_trip(node)
    }

    /// Whether `node` answers this node, directly or through a third one. [`Self::call`] uses either way.
    pub fn has_route(&self, node: NodeId) -> bool {
        self.core.peers.has_route(node)
    }

    /// Whether `shard` has a leader with a quorum, and calls pass between it and this node in both directions.
    pub fn reaches_leader(&self, shard: ShardId) -> bool {
        let peers = &self.core.peers;
        let leads = self.core.groups.read().get(&shard).is_some_and(|group| group.led_term().is_some());
        leads || peers.leader(shard).is_some_and(|(leader, _term)| peers.has_route_from(leader))
    }

    /// Whether the leader of `shard` can call this node only through a relay. This node then serves the shard, but its
    /// replica gets no entries.
    pub fn is_behind_relay(&self, shard: ShardId) -> bool {
        let peers = &self.core.peers;
        let needs_relay = |leader| !peers.can_call(leader, self.node()) && peers.has_route_from(leader);
        peers.leader(shard).is_some_and(|(leader, _term)| needs_relay(leader))
    }

    /// Whether a direct link between `node` and another running node is broken, in either direction. Only then may
    /// other nodes reach more leaders than `node` does.
    pub fn has_broken_link(&self, node: NodeId) -> bool {
        let peers = &self.core.peers;
        let mut nodes = peers.nodes().into_iter().chain([self.node()]);
        nodes.any(|other| peers.is_running(other) && !peers.are_linked(node, other))
    }

    /// Whether the local replica of `shard` has been stale for seconds, although a leader with a quorum answers this
    /// node. Readers should then ask that leader.
    pub fn is_left_behind(&self, shard: ShardId) -> bool {
        self.core.group(shard).is_some_and(|group| self.core.peers.leader_ahead_of(&group).is_some())
    }
}

/// Hands over each leadership for which this node lacks links in two consecutive checks, as long as the node runs.
pub(super) async fn hand_over_while_unlinked(core: Arc<Core>) {
    let mut doubted = BTreeSet::new();
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let doubted_before = std::mem::take(&mut doubted);
        let mut groups = upkeep::handles(&core);
        groups.push(core.meta.clone());
        for group in groups {
            let Some(successor) = better_linked(&core, &group) else { continue };
            if doubted_before.contains(&group.id()) {
                tracing::warn!(shard = %group.id(), %successor, "another replica has better links: this leader hands over");
                upkeep::hand_over(&group, successor).await;
            } else {
                doubted.insert(group.id());
            }
        }
    }
}

/// If this node leads `group` without a fast majority, returns a replica that would lead it better.
fn better_linked(core: &Core, group: &ShardHandle) -> Option<NodeId> {
    // The margin keeps a link near the limit from moving the shard back and forth.
    let tolerated_max = core.config.round_trip_max() * 3 / 2;
    if !group.leadership.borrow().is_ready || upkeep::calls_majority(core, group, core.node(), tolerated_max) {
        return None;
    }
    let has_majority = |node| upkeep::calls_majority(core, group, node, Duration::MAX);
    // The links of a node without a current report may be just as slow.
    let is_faster = |node| core.peers.report_of(node).is_some() && upkeep::is_sound(core, group, node);
    let may_lead = upkeep::may_lead(core);
    let mut candidates = upkeep::lags(&group.raft);
    candidates.retain(|(node, _)| may_lead(*node) && has_majority(*node));
    if has_majority(core.node()) {
        candidates.retain(|(node, _)| is_faster(*node) && upkeep::is_caught_up(group, *node));
    }
    candidates.into_iter().min_by_key(|(node, lag)| (!is_faster(*node), *lag)).map(|(node, _)| node)
}
