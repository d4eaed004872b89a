//! Nodes whose disks fail, fill up or lose power.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use kvarter_cluster::{LogIndex, NodeId, ShardId, StartError, Storage, StorageOperation};
use kvarter_testing::{WAIT_MAX, eventually};

use crate::SHARD;
use crate::outages::{self, must_end, others, settled};
use crate::test_harness::TestCluster;

const CAPACITY: u64 = 256 << 20;

/// Forms a cluster of three nodes with one shard. Returns the cluster and the shard's leader.
async fn three() -> (TestCluster, u64) {
    settled(TestCluster::new(3, 1).with_capacity(CAPACITY)).await
}

#[tokio::test(start_paused = true)]
async fn what_was_acknowledged_survives_a_power_cut_of_all_nodes() {
    outages::cut_the_power_of_all(TestCluster::new(3, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_sync_or_write_fails_acknowledges_nothing_and_must_end() {
    outages::fail_syncs_and_writes(TestCluster::new(3, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_second_process_of_a_node_is_refused_and_the_first_continues() {
    let (mut cluster, leader) = three().await;
    let term = cluster.shard(leader, SHARD).leadership().borrow().term;
    let copy = cluster.disk(leader).copy();
    let reason = match cluster.start_second(leader, copy).await {
        Ok(second) => {
            let reason = tokio::time::timeout(WAIT_MAX, second.expelled()).await.expect("it hears of the first");
            second.shutdown().await;
            reason
        }
        Err(reason) => reason,
    };
    assert!(matches!(reason, StartError::Refused { .. }), "{reason}");
    assert!(reason.to_string().contains("another process runs as node-2"), "{reason}");
    cluster.propose(SHARD, "after").await;
    cluster.agrees(SHARD).await;
    let leadership = *cluster.shard(leader, SHARD).leadership().borrow();
    assert_eq!((leadership.is_ready, leadership.term), (true, term));
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn an_old_copy_of_a_disk_is_refused_by_peers_that_know_a_later_start() {
    let (mut cluster, leader) = three().await;
    let node = others(leader)[0];
    cluster.stop(node).await;
    let old = cluster.disk(node).copy();
    for _later in 0..2 {
        cluster.start(node).await;
        eventually("the others know this process", async || cluster.node(node).round_trip(NodeId(leader)).is_some())
            .await;
        cluster.stop(node).await;
    }
    cluster.swap_disk(node, old);
    let reason = cluster.start_in_vain(node).await;
    assert!(matches!(reason, StartError::Reverted { .. }), "{reason}");
    cluster.propose_among(&others(node), SHARD, "without it").await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_with_a_disk_of_another_cluster_is_refused() {
    let mut other = TestCluster::another(3, 1).formed().await;
    other.propose(SHARD, "elsewhere").await;
    other.agrees(SHARD).await;
    other.stop_all().await;
    let mut cluster = TestCluster::new(3, 1).formed().await;
    cluster.propose(SHARD, "before").await;
    cluster.stop(2).await;
    cluster.swap_disk(2, other.disk(2).copy());
    let reason = cluster.start_in_vain(2).await;
    assert!(matches!(reason, StartError::Refused { .. }) && reason.to_string().contains("cluster"), "{reason}");
    cluster.propose_among(&[1, 3], SHARD, "without it").await;
    for node in [1, 3] {
        eventually("it has all", async || cluster.notes(node, SHARD) == ["before", "without it"]).await;
    }
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_cannot_read_its_log_must_exit_and_its_follower_still_catches_up() {
    let (mut cluster, leader) = three().await;
    let follower = others(leader)[0];
    cluster.stop(follower).await;
    let padding = "x".repeat(512 << 10);
    let mut notes = vec!["before".to_owned()];
    // Write more entries than the log keeps in memory, so that the leader must read them from disk for the follower.
    for number in 0..20 {
        notes.push(format!("needle-{number}-{padding}"));
        cluster.propose(SHARD, notes.last().unwrap()).await;
    }
    let log = cluster.data_directory(leader).join("log");
    assert!(cluster.disk(leader).damage(&log, b"needle-3-").unwrap() > 0);
    // The node remains the leader, since nothing reads the damaged entry yet.
    cluster.propose(SHARD, "meanwhile").await;
    notes.push("meanwhile".to_owned());
    assert!(cluster.leads(leader, SHARD));
    cluster.start(follower).await;
    must_end(&cluster, leader, "cannot be read").await;
    cluster.crash([leader], 0).await;
    eventually("the follower has all", async || cluster.notes(follower, SHARD) == notes).await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_disk_is_nearly_full_leads_nothing_until_space_is_freed() {
    let (mut cluster, leader) = three().await;
    let is_full = |cluster: &TestCluster, node: u64| cluster.node(node).disk().borrow().is_full;
    cluster.disk(leader).set_capacity(Some(cluster.disk(leader).used() * 100 / 96));
    eventually("another node leads", async || is_full(&cluster, leader) && !cluster.leads(leader, SHARD)).await;
    // Peers may hand the leadership back until a probe shows them that the node's disk is full. Publish a notice, which
    // travels with the same probes, so that the test can wait until they know.
    cluster.node(leader).set_notice("full".into());
    let has_notice = |node| cluster.node(node).notice(NodeId(leader)) == "full";
    eventually("the others have heard", async || others(leader).into_iter().all(has_notice)).await;
    cluster.propose_among(&others(leader), SHARD, "elsewhere").await;
    // Once the disk has space again, the other leader returns the leadership.
    cluster.disk(leader).set_capacity(Some(CAPACITY));
    eventually("it leads again", async || cluster.leads(leader, SHARD)).await;
    assert!(!is_full(&cluster, leader));

    // When all disks are full, some node still leads and commits. It is up to the application to refuse the requests of
    // clients.
    for node in 1..=3 {
        cluster.disk(node).set_capacity(Some(cluster.disk(node).used() * 100 / 96));
    }
    eventually("all are full", async || (1..=3).all(|node| is_full(&cluster, node))).await;
    cluster.propose(SHARD, "what must be written").await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn the_ballast_is_deleted_to_start_on_a_full_disk_and_recreated_when_space_is_freed() {
    let ballast = |cluster: &TestCluster| cluster.disk(2).exists(&cluster.data_directory(2).join("ballast")).unwrap();
    let (mut cluster, _) = three().await;
    assert!(ballast(&cluster));
    cluster.stop(2).await;
    // Another file fills the disk.
    let file = Storage::create(cluster.disk(2), &cluster.data_directory(2).join("else")).unwrap();
    file.set_length(CAPACITY - cluster.disk(2).used()).unwrap();
    cluster.start(2).await;
    assert!(!ballast(&cluster));
    let disk = *cluster.node(2).disk().borrow();
    assert!(disk.is_full && disk.free_bytes > 0, "{disk:?}");
    cluster.propose(SHARD, "there is some room").await;
    cluster.agrees(SHARD).await;
    file.set_length(0).unwrap();
    eventually("the ballast is back", async || ballast(&cluster)).await;
    cluster.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn the_meta_group_gets_its_checkpoints_on_a_full_disk() {
    let mut cluster = TestCluster::new(1, 1).with_capacity(CAPACITY).formed().await;
    let document = |bytes: usize| vec![("kinds/lamp".to_owned(), Some(Bytes::from(vec![b'x'; bytes])))];
    cluster.node(1).put_documents(document(1), None).await.unwrap();
    // Write a checkpoint without purging the log. On a full disk, an ordinary shard would then get no further
    // checkpoint until its log is purged. The meta group must get one anyway.
    assert!(cluster.node(1).compact(ShardId::META, LogIndex(0)).await);
    // Another file leaves 4 % of the disk free.
    let file = Storage::create(cluster.disk(1), &cluster.data_directory(1).join("else")).unwrap();
    file.set_length(CAPACITY / 100 * 96 - cluster.disk(1).used()).unwrap();
    let is_full = || cluster.node(1).disk().borrow().is_full;
    eventually("the disk is full", async || is_full()).await;

    let is_written = Arc::new(AtomicBool::new(false));
    let noted = Arc::clone(&is_written);
    let meta_tree = format!("shard-{}", ShardId::META.0);
    cluster.disk(1).set_hook(move |operation| {
        if matches!(operation, StorageOperation::Apply { tree, .. } if *tree == meta_tree) {
            noted.store(true, Ordering::Relaxed);
        }
        Ok(())
    });
    // A checkpoint is due after 4 MiB of entries.
    for _entry in 0..17 {
        cluster.node(1).put_documents(document(256 << 10), None).await.unwrap();
    }
    eventually("a checkpoint is written", async || is_written.load(Ordering::Relaxed)).await;
    assert!(is_full());
    assert_eq!(cluster.disk(1).failure(), None);
    cluster.stop_all().await;
}
