//! Nodes with names: each is assigned an id, and replaces a lost node of the same name.

use std::collections::BTreeSet;

use kvarter_cluster::{MetaError, NodeId, Phase, StartError};
use kvarter_testing::{WAIT_MAX, eventually};

use crate::test_harness::TestCluster;
use crate::members::{SHARDS, shards, with_notes};

/// Waits until every shard has three replicas, all of them on `nodes`, according to the node `seen_by`.
async fn is_on(fleet: &TestCluster, seen_by: u64, nodes: &[u64]) {
    let nodes: BTreeSet<NodeId> = nodes.iter().copied().map(NodeId).collect();
    eventually("the replicas are where they belong", async || {
        let meta = fleet.node(seen_by).meta();
        let is_there = |node: &NodeId| nodes.contains(node);
        meta.nodes.keys().all(is_there)
            && meta.shards.values().all(|shard| {
                shard.phase == Phase::Settled && shard.replicas.len() == 3 && shard.replicas.iter().all(is_there)
            })
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_lost_disk_is_replaced_under_its_name_once_somebody_says_that_it_is_lost() {
    let mut fleet = with_notes(TestCluster::named(3, SHARDS)).await;
    assert_eq!((1..=3).map(|node| fleet.node(node).node().0).collect::<Vec<_>>(), [1, 2, 3]);
    is_on(&fleet, 1, &[1, 2, 3]).await;
    let answers = fleet.node(1).declare_lost(NodeId(2)).await;
    assert!(matches!(answers, Err(MetaError::Refused { .. })), "{answers:?}");

    fleet.stop(2).await;
    fleet.wipe(2);
    let mut starting = Box::pin(fleet.starting(2));
    let lost = async {
        eventually("it is silent", async || !fleet.node(1).is_reachable(NodeId(2))).await;
        assert_eq!(fleet.node(1).meta().nodes.len(), 3, "it is not admitted, and leaves nothing behind");
        fleet.node(1).declare_lost(NodeId(2)).await.unwrap();
    };
    tokio::select! {
        _ = &mut starting => panic!("nobody has said that the disk is lost"),
        () = lost => {}
    }
    let started = tokio::time::timeout(WAIT_MAX, starting).await.expect("it is admitted").unwrap();
    assert_eq!(started.node(), NodeId(4));
    fleet.started(2, started);
    is_on(&fleet, 1, &[1, 3, 4]).await;
    for shard in shards() {
        fleet.propose(shard, "after").await;
        fleet.agrees(shard).await;
        assert_eq!(fleet.notes(2, shard), ["before", "after"]);
    }
    // All know their ids without asking again.
    fleet.stop_all().await;
    fleet.start_all().await;
    assert_eq!((1..=3).map(|node| fleet.node(node).node().0).collect::<Vec<_>>(), [1, 4, 3]);
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_removed_node_comes_back_as_a_new_one_on_its_old_disk() {
    let mut fleet = TestCluster::named(4, SHARDS).formed().await;
    eventually("the fourth is a member", async || fleet.node(1).meta().nodes.len() == 4).await;
    let fourth = fleet.node(4).node();
    for shard in shards() {
        fleet.propose(shard, "before").await;
    }
    fleet.node(1).remove_node(fourth).await.unwrap();
    let reason = fleet.expelled(4).await;
    assert!(matches!(reason, StartError::Removed { .. }), "{reason}");
    fleet.stop(4).await;
    assert!(fleet.identity(4).contains("is_left"), "its log need not have the removal");
    is_on(&fleet, 1, &[1, 2, 3]).await;

    fleet.start(4).await;
    assert_eq!(fleet.node(4).node(), NodeId(fourth.0 + 1));
    is_on(&fleet, 1, &[1, 2, 3, fourth.0 + 1]).await;
    eventually("it has its share", async || fleet.node(1).meta().replicas_on(NodeId(fourth.0 + 1)) == 3).await;
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_moved_is_found_where_it_is() {
    let mut fleet = TestCluster::named(3, SHARDS).formed().await;
    // At once, so that it has rarely applied that version itself.
    fleet.stop(3).await;
    fleet.host(3).port += 100;
    fleet.start(3).await;
    let address = fleet.host(3).peer_address();
    eventually("the others know its address", async || {
        fleet.node(1).meta().nodes[&NodeId(3)].peer_address == address && fleet.node(1).is_reachable(NodeId(3))
    })
    .await;
    for shard in shards() {
        fleet.propose(shard, "after").await;
        fleet.agrees(shard).await;
    }
    fleet.stop_all().await;
}
