//! The health of links and replicas: [`ClusterHealth`], computed from the reports of all nodes. Pure.
//!
//! A node knows only whether its own calls are answered, and how stale its own replicas are. `peer/reports.rs` brings
//! these reports together, and `cluster/health.rs` adds the local ones.
//!
//! A fault is named only once it has lasted longer than a restart of a connection or an election takes. A replica
//! counts for a majority only on evidence. So for a moment, a replica may be neither lagging nor counted.

mod majority;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use self::majority::Majority;
use crate::peer::{HealthReports, REACHABLE_WITHIN};
use crate::{NodeId, ShardId, Term, wire};

/// The links and replicas of the whole cluster, as far as their reports reach this node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterHealth {
    /// The nodes that are known to run, including those that this node cannot call.
    pub running: BTreeSet<NodeId>,
    /// Ordered by caller. Only links between running nodes are listed.
    pub broken_links: Vec<BrokenLink>,
    /// Ordered by caller.
    pub slow_links: Vec<SlowLink>,
    /// Includes the meta group.
    pub shards: BTreeMap<ShardId, ShardHealth>,
}

/// Both nodes run, but the calls of `from` to `to` are not answered. The other direction may work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokenLink {
    pub from: NodeId,
    pub to: NodeId,
    /// Time since the last answer, or since `from` started.
    pub silence: Duration,
    /// Why the last probe failed, for people. May be empty.
    pub failure: String,
}

/// The calls of `from` to `to` take longer than [`crate::ClusterConfig::round_trip_max`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlowLink {
    pub from: NodeId,
    pub to: NodeId,
    pub round_trip: Duration,
}

/// The replicas of one group. A *healthy majority* consists of voters that are up to date, make progress, and can all
/// call each other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardHealth {
    /// The leader of the highest known term, even if this node cannot call it. It may have lost its quorum.
    pub leader: Option<(NodeId, Term)>,
    /// For how long the group has been unable to commit, even if some node still believes that it leads.
    pub stopped_for: Option<Duration>,
    /// The running nodes whose replica does not keep up, and at least how far each is behind the newest one.
    pub lagging: BTreeMap<NodeId, Duration>,
    /// A healthy majority remains if any this many nodes fail. `None`: there is none now.
    pub spare_nodes: Option<usize>,
    /// The voters without which there is no healthy majority. If there is none now, these are all voters.
    pub needed: BTreeSet<NodeId>,
}

impl ShardHealth {
    pub fn has_majority_without(&self, node: NodeId) -> bool {
        self.spare_nodes.is_some() && !self.needed.contains(&node)
    }
}

/// What this node knows of a group apart from the reports.
pub(crate) struct ExpectedGroup {
    pub(crate) shard: ShardId,
    /// The nodes that should have a replica.
    pub(crate) placed: BTreeSet<NodeId>,
    /// Whether all of `placed` have had time to get their replica.
    pub(crate) is_settled: bool,
    /// The leader according to [`crate::Cluster::leader`].
    pub(crate) leader: Option<(NodeId, Term)>,
    /// For how long too few replicas have answered this node.
    pub(crate) unanswered_for: Option<Duration>,
}

/// The reports, and the limits by which they are evaluated.
pub(crate) struct HealthEvidence {
    pub(crate) reports: HealthReports,
    pub(crate) round_trip_max: Duration,
    /// A replica is up to date while it is at most this stale.
    pub(crate) staleness_max: Duration,
}

impl HealthEvidence {
    pub(crate) fn evaluate(&self, groups: &[ExpectedGroup]) -> ClusterHealth {
        ClusterHealth {
            running: self.reports.keys().copied().collect(),
            broken_links: self.links().filter_map(|(from, link)| self.broken_link(from, link)).collect(),
            slow_links: self.links().filter_map(|(from, link)| self.slow_link(from, link)).collect(),
            shards: groups.iter().map(|group| (group.shard, self.shard_health(group))).collect(),
        }
    }

    fn report(&self, node: NodeId) -> Option<&wire::HealthReport> {
        self.reports.get(&node).map(AsRef::as_ref)
    }

    /// Each reported link, with its caller.
    fn links(&self) -> impl Iterator<Item = (NodeId, &wire::LinkReport)> {
        self.reports.iter().flat_map(|(node, report)| report.links.iter().map(move |link| (*node, link)))
    }

    fn broken_link(&self, from: NodeId, link: &wire::LinkReport) -> Option<BrokenLink> {
        let to = NodeId(link.to);
        let silence = Duration::from_millis(link.silence_ms);
        // The caller may not have tried yet to reach a node that has just started.
        let has_just_started = self.report(to).is_some_and(|it| Duration::from_millis(it.uptime_ms) < REACHABLE_WITHIN);
        let is_broken = silence >= REACHABLE_WITHIN && self.reports.contains_key(&to) && !has_just_started;
        is_broken.then(|| BrokenLink { from, to, silence, failure: link.failure.clone() })
    }

    fn slow_link(&self, from: NodeId, link: &wire::LinkReport) -> Option<SlowLink> {
        let round_trip = Duration::from_millis(link.round_trip_ms);
        (link.works && round_trip > self.round_trip_max).then_some(SlowLink { from, to: NodeId(link.to), round_trip })
    }

    fn can_call(&self, from: NodeId, to: NodeId) -> bool {
        self.report(from).is_some_and(|report| report.working_link(to).is_some())
    }

    fn replica(&self, node: NodeId, shard: ShardId) -> Option<&wire::ReplicaReport> {
        let replicas = &self.report(node)?.replicas;
        replicas.get(replicas.binary_search_by_key(&shard.0, |replica| replica.shard).ok()?)
    }

    fn staleness(&self, node: NodeId, shard: ShardId) -> Option<Duration> {
        self.replica(node, shard)?.staleness_ms.map(Duration::from_millis)
    }

    fn shard_health(&self, group: &ExpectedGroup) -> ShardHealth {
        let shard = group.shard;
        let voter_sets = self.voter_sets(group);
        let voters: BTreeSet<NodeId> = voter_sets.iter().flatten().copied().collect();
        let members = if group.is_settled { &voters | &group.placed } else { voters.clone() };
        let newest = members.iter().filter_map(|node| self.staleness(*node, shard)).min();

        let is_confirmed = newest.is_some_and(|staleness| staleness < REACHABLE_WITHIN);
        let unconfirmed_for = newest.filter(|staleness| *staleness > self.staleness_max);
        let stopped_for = if is_confirmed { None } else { group.unanswered_for.or(unconfirmed_for) };
        let lagging = members.iter().filter_map(|node| Some((*node, self.lag(*node, shard, newest?)?))).collect();

        let majority = Majority { voter_sets: &voter_sets, can_call: &|from, to| self.can_call(from, to) };
        let healthy: BTreeSet<NodeId> = voters.iter().copied().filter(|node| self.is_healthy(*node, shard)).collect();
        let needed = voters.iter().copied().filter(|node| majority.spare_without(&healthy, *node).is_none()).collect();
        ShardHealth { leader: self.leader(group), stopped_for, lagging, spare_nodes: majority.spare(&healthy), needed }
    }

    fn leader(&self, group: &ExpectedGroup) -> Option<(NodeId, Term)> {
        let shard = group.shard;
        let claims = self.reports.keys().filter_map(|node| Some((*node, Term(self.replica(*node, shard)?.led_term?))));
        claims.chain(group.leader).max_by_key(|(_, term)| *term)
    }

    /// The voters according to the newest replica. There are two sets while the members change.
    fn voter_sets(&self, group: &ExpectedGroup) -> Vec<BTreeSet<NodeId>> {
        let replicas = self.reports.keys().filter_map(|node| self.replica(*node, group.shard));
        let with_voters = replicas.filter(|replica| !replica.voters.is_empty());
        match with_voters.min_by_key(|replica| replica.staleness_ms.unwrap_or(u64::MAX)) {
            Some(replica) => replica.voters.iter().map(|set| set.nodes.iter().copied().map(NodeId).collect()).collect(),
            None => vec![group.placed.clone()],
        }
    }

    /// How far the replica on `node` is behind one with the staleness `newest`, if that is too far. A replica that no
    /// leader has confirmed yet is behind since it was opened, and a missing one since its node started.
    fn lag(&self, node: NodeId, shard: ShardId, newest: Duration) -> Option<Duration> {
        let stale_ms = match self.replica(node, shard) {
            Some(replica) => replica.staleness_ms.unwrap_or(replica.open_ms),
            None => self.report(node)?.uptime_ms,
        };
        Duration::from_millis(stale_ms).checked_sub(newest).filter(|lag| *lag > self.staleness_max)
    }

    fn is_healthy(&self, node: NodeId, shard: ShardId) -> bool {
        let is_up_to_date = self.staleness(node, shard).is_some_and(|staleness| staleness <= self.staleness_max);
        let makes_progress = self.report(node).is_some_and(|report| !report.stalled);
        is_up_to_date && makes_progress
    }
}
