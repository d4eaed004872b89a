//! Reports this node's replicas to its peers, and gathers what `health.rs` needs to evaluate the cluster.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;

use super::{Cluster, Core, quorum, upkeep};
use crate::clock::to_millis;
use crate::health::{ClusterHealth, ExpectedGroup, HealthEvidence};
use crate::{NodeId, Phase, ShardHandle, ShardId, wire};

/// As often as the probes that carry the reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(500);

impl Cluster {
    /// Evaluates the links and replicas of all nodes from their latest reports. Calls no other node.
    pub fn health(&self) -> ClusterHealth {
        let core: &Core = &self.core;
        report_replicas(core);
        let evidence = HealthEvidence {
            reports: core.peers.health_reports(),
            round_trip_max: self.round_trip_max(),
            staleness_max: core.config.staleness_max(),
        };
        let meta = self.meta();
        let mut groups = vec![ExpectedGroup {
            shard: ShardId::META,
            placed: meta.staying().map(|node| node.id).collect(),
            is_settled: true,
            leader: self.leader(ShardId::META),
            unanswered_for: quorum::silence(core, ShardId::META),
        }];
        groups.extend(meta.shards.iter().map(|(shard, record)| ExpectedGroup {
            shard: *shard,
            placed: record.replicas.iter().copied().collect(),
            is_settled: record.phase == Phase::Settled,
            leader: self.leader(*shard),
            unanswered_for: quorum::silence(core, *shard),
        }));
        evidence.evaluate(&groups)
    }

    /// See [`super::ClusterConfig::round_trip_max`].
    pub fn round_trip_max(&self) -> Duration {
        self.core.config.round_trip_max()
    }

    /// Whether `node` is known to run. Unlike [`Self::is_reachable`], this holds also if only its own calls arrive, or
    /// if only a third node can call it.
    pub fn is_running(&self, node: NodeId) -> bool {
        self.core.peers.is_running(node)
    }
}

/// Keeps the report about the local replicas up to date, as long as the node runs.
pub(super) async fn keep_reporting(core: Arc<Core>) {
    loop {
        report_replicas(&core);
        tokio::time::sleep(REPORT_INTERVAL).await;
    }
}

fn report_replicas(core: &Core) {
    let shards = upkeep::handles(core);
    core.peers.set_replicas(std::iter::once(&core.meta).chain(&shards).map(replica_report).collect());
}

fn replica_report(group: &ShardHandle) -> wire::ReplicaReport {
    let staleness_ms = group.staleness().map(to_millis);
    let leadership = *group.leadership().borrow();
    let led_term = leadership.is_ready.then_some(leadership.term.0);
    let open_ms = to_millis(group.opened_at.elapsed());
    let metrics = group.raft.metrics();
    let metrics = metrics.borrow_watched();
    let voter_sets = metrics.membership_config.membership().get_joint_config().iter();
    let voters = voter_sets.map(|set| wire::NodeSet { nodes: set.iter().copied().collect() }).collect();
    wire::ReplicaReport { shard: group.id().0, staleness_ms, open_ms, voters, led_term }
}
