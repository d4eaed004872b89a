//! Disk failures in a cluster of three nodes and one shard. These scenarios run both in simulated and in real time,
//! since the log is written by an async task in the first case and by a thread in the second.

use std::io;

use kvarter_cluster::StorageOperation;
use kvarter_testing::eventually;

use crate::SHARD;
use crate::test_harness::TestCluster;

/// Forms the cluster and commits an entry with the text `before`. Returns the cluster and the shard's preferred leader,
/// once that node leads.
pub(crate) async fn settled(mut cluster: TestCluster) -> (TestCluster, u64) {
    cluster.start_all().await;
    cluster.propose(SHARD, "before").await;
    let leader = cluster.preferred_leader(SHARD).await;
    (cluster, leader)
}

pub(crate) fn is_log_sync(operation: &StorageOperation) -> bool {
    matches!(operation, StorageOperation::Sync { path, .. } if path.extension().is_some_and(|kind| kind == "raftlog"))
}

pub(crate) async fn must_end(cluster: &TestCluster, node: u64, cause: &str) {
    eventually("the process must end", async || cluster.disk(node).failure().is_some_and(|it| it.contains(cause)))
        .await;
}

pub(crate) fn others(node: u64) -> Vec<u64> {
    (1..=3).filter(|other| *other != node).collect()
}

fn is_log_write(operation: &StorageOperation) -> bool {
    matches!(operation, StorageOperation::Write { path, .. } if path.extension().is_some_and(|kind| kind == "raftlog"))
}

pub(crate) async fn cut_the_power_of_all(cluster: TestCluster) {
    let (mut cluster, _) = settled(cluster).await;
    for round in 0..5u64 {
        let before = cluster.notes(1, SHARD).len();
        cluster.propose_many(SHARD, 50, &format!("round-{round}")).await;
        cluster.crash(1..=3, round << 8).await;
        cluster.start_all().await;
        cluster.propose(SHARD, &format!("after-{round}")).await;
        cluster.agrees(SHARD).await;
        let notes = cluster.notes(1, SHARD);
        assert!(notes.len() > before + 50, "{before} notes, and now {}", notes.len());
        for number in 0..50 {
            let note = format!("round-{round}-{number}");
            assert_eq!(notes.iter().filter(|found| **found == note).count(), 1, "{note}");
        }
    }
    cluster.stop_all().await;
}

pub(crate) async fn fail_syncs_and_writes(cluster: TestCluster) {
    let fails: [fn(&StorageOperation) -> bool; 2] = [is_log_sync, is_log_write];
    let (mut cluster, leader) = settled(cluster).await;
    for (round, fails) in (0u64..).zip(fails) {
        eventually("the preferred leader leads", async || cluster.leads(leader, SHARD)).await;
        cluster.disk(leader).set_hook(move |operation| {
            if fails(operation) { Err(io::Error::other("the disk is broken")) } else { Ok(()) }
        });
        // This write commits no matter which node leads, since the two nodes with working disks are a quorum.
        cluster.propose(SHARD, &format!("round-{round}")).await;
        eventually("the process must end", async || cluster.disk(leader).failure().is_some()).await;
        cluster.crash([leader], round).await;
        cluster.propose(SHARD, &format!("without-{round}")).await;
        cluster.start(leader).await;
        cluster.agrees(SHARD).await;
    }
    assert_eq!(cluster.notes(leader, SHARD), ["before", "round-0", "without-0", "round-1", "without-1"]);
    cluster.stop_all().await;
}
