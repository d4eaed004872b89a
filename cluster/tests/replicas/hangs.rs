//! Nodes whose Raft groups keep running while their application makes no progress.

use std::time::Duration;

use kvarter_cluster::NodeId;
use kvarter_testing::eventually;
use tokio::time::sleep;

use crate::SHARD;
use crate::outages::{others, settled};
use crate::test_harness::TestCluster;

#[tokio::test(start_paused = true)]
async fn a_node_that_stalls_leads_nothing_until_it_has_recovered() {
    let (mut cluster, leader) = settled(TestCluster::new(3, 1)).await;
    // Drain the other nodes, to check that even a drained node is preferred to a stalled leader.
    others(leader).into_iter().for_each(|node| cluster.node(node).set_drained(true));
    let pulse = cluster.node(leader).pulse("a shard".to_owned());
    sleep(Duration::from_secs(20)).await;
    assert!(!cluster.leads(leader, SHARD));
    assert!(cluster.running().all(|node| cluster.node(node).is_stalled(NodeId(leader))));
    cluster.propose(SHARD, "elsewhere").await;

    drop(pulse);
    sleep(Duration::from_secs(10)).await;
    assert!(cluster.running().all(|node| !cluster.node(node).is_stalled(NodeId(leader))));
    assert!(!cluster.leads(leader, SHARD));
    eventually("it leads again", async || cluster.leads(leader, SHARD)).await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn slow_work_a_lost_quorum_and_a_shutdown_do_not_count_as_a_stall() {
    let (mut cluster, leader) = settled(TestCluster::new(3, 1)).await;
    for node in others(leader) {
        cluster.kill(node).await;
    }
    let node = cluster.node(leader).clone();
    let pulse = node.pulse("a shard".to_owned());
    for _step in 0..3 {
        sleep(Duration::from_secs(10)).await;
        assert!(!node.is_stalled(node.node()));
        pulse.beat();
    }
    cluster.stop_all().await;
    sleep(Duration::from_secs(60)).await;
    assert!(!node.is_stalled(node.node()));
}
