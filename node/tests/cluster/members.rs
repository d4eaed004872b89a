//! A node joins and another one is removed, while the devices report.
use kvarter_api::v1::ClusterStatus;

use crate::feed;
use crate::replicas;
use crate::sensors::Sensors;
use crate::test_harness::ProcessCluster;

/// Exit code of a node that was removed.
const REMOVED: i32 = 3;

pub(crate) fn is_at_rest(status: &ClusterStatus) -> bool {
    status.shards.iter().all(|shard| !shard.moving && shard.leader.is_some())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_joins_and_another_is_removed_under_load() {
    let mut cluster = ProcessCluster::start().await;
    let cursors = feed::cursors(cluster.client()).await;
    let mut sensors = Sensors::connect(cluster.client()).await;
    sensors.report().await;

    cluster.join(4);
    let has_replicas = async || {
        sensors.send_round().await;
        let status = cluster.client().cluster_status().await.ok()?;
        let joined = status.nodes.iter().find(|node| node.id == 4)?;
        (joined.replicas == 3 && is_at_rest(&status)).then_some(())
    };
    cluster.eventually("the fourth node has three of twelve replicas", has_replicas).await;

    cluster.command(&["cluster", "node", "remove", "2"]).await;
    let is_gone = async || {
        sensors.send_round().await;
        let status = cluster.only(4).cluster_status().await.ok()?;
        (status.removed_nodes == [2] && is_at_rest(&status)).then_some(())
    };
    cluster.eventually("the second node is removed", is_gone).await;
    assert_eq!(cluster.ended(2).await.code(), Some(REMOVED));
    sensors.report().await;

    for node in [1, 3, 4] {
        sensors.check_twins(&cluster.only(node)).await;
        feed::check(&cluster.only(node), &cursors, &sensors.observations()).await;
    }
    replicas::check_equal(&cluster, &[1, 3, 4]).await;
    // A restart is useless, and the exit code says so.
    cluster.restart(2);
    assert_eq!(cluster.ended(2).await.code(), Some(REMOVED));
}
