//! Decides when a starting node is ready: once its replicas have caught up with the others. The next node of a rolling
//! restart can then be stopped, and each shard still has a majority that answers at once.

use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::{Cluster, Phase, ShardId, ShardRecord};
use tokio::sync::watch;

use crate::admin::Readiness;

/// A replica counts as up to date if it is at most this stale.
const STALENESS_MAX: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Marks the node as ready once no local replica is behind, unless it is already stopping. Replicas without a reachable
/// majority are not awaited, or the node would never be ready.
pub(super) async fn follow(cluster: Arc<Cluster>, readiness: watch::Sender<Readiness>) {
    while cluster.meta().shards.iter().any(|(shard, record)| is_behind(&cluster, *shard, record)) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    tracing::info!("ready");
    readiness.send_if_modified(|now| {
        let is_starting = *now == Readiness::Starting;
        if is_starting {
            *now = Readiness::Ready;
        }
        is_starting
    });
}

fn is_behind(cluster: &Cluster, shard: ShardId, record: &ShardRecord) -> bool {
    // Do not wait for a replica that is still being moved here, since its shard does not rely on it yet.
    let is_counted_on = record.phase != Phase::Moving && record.replicas.contains(&cluster.node());
    let is_fresh = || {
        let staleness = cluster.shard(shard).and_then(|replica| replica.staleness());
        staleness.is_some_and(|staleness| staleness <= STALENESS_MAX)
    };
    is_counted_on && !is_fresh() && cluster.stopped_for(shard).is_none()
}
