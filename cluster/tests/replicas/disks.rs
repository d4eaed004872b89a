//! Nodes whose disks fail, fill up or lose power.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use kvarter_cluster::{LogIndex, NodeId, ShardId, StartError, Storage, StorageOperation};
use kvarter_testing::{WAIT_MAX, eventually};

use crate::SHARD;
use crate::test_harness::TestCluster;
use crate::outages::{self, must_end, others, settled};

const CAPACITY: u64 = 256 << 20;

/// Three nodes with one shard, and its leader.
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
async fn a_follower_whose_disk_went_back_in_time_is_refused_and_its_leader_goes_on() {
    let (mut fleet, leader) = three().await;
    let (follower, third) = (others(leader)[0], others(leader)[1]);
    fleet.agrees(SHARD).await;
    fleet.stop(follower).await;
    let old = fleet.disk(follower).kill();
    fleet.swap_disk(follower, old.kill());
    fleet.start(follower).await;
    fleet.agrees(SHARD).await;
    // Without the third node, an entry commits only after the follower has acknowledged it.
    fleet.stop(third).await;
    fleet.propose_many(SHARD, 20, "acknowledged").await;
    fleet.start(third).await;
    fleet.agrees(SHARD).await;
    let led = fleet.shard(leader, SHARD).leadership().borrow().term;

    fleet.stop(follower).await;
    fleet.swap_disk(follower, old.kill());
    fleet.start(follower).await;
    let heard = || fleet.shard(follower, SHARD).leadership().borrow().leader;
    eventually("it hears its leader", async || heard() == Some(NodeId(leader))).await;
    for round in 0..20 {
        fleet.propose(SHARD, &format!("after-{round}")).await;
    }
    let leadership = *fleet.shard(leader, SHARD).leadership().borrow();
    assert_eq!((leadership.is_ready, leadership.term), (true, led));
    assert_eq!(fleet.notes(follower, SHARD), ["before"], "it has lost what it acknowledged, and gets nothing");
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn of_two_processes_of_one_node_the_second_ends_and_the_first_goes_on() {
    let (mut fleet, leader) = three().await;
    let term = fleet.shard(leader, SHARD).leadership().borrow().term;
    let copy = fleet.disk(leader).copy();
    let reason = match fleet.start_second(leader, copy).await {
        Ok(second) => {
            let reason = tokio::time::timeout(WAIT_MAX, second.expelled()).await.expect("it hears of the first");
            second.shutdown().await;
            reason
        }
        Err(reason) => reason,
    };
    assert!(matches!(reason, StartError::Refused { .. }), "{reason}");
    assert!(reason.to_string().contains("another process runs as node-2"), "{reason}");
    fleet.propose(SHARD, "after").await;
    fleet.agrees(SHARD).await;
    let leadership = *fleet.shard(leader, SHARD).leadership().borrow();
    assert_eq!((leadership.is_ready, leadership.term), (true, term));
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn an_old_copy_of_a_disk_is_refused_by_who_knows_the_later_one() {
    let (mut fleet, leader) = three().await;
    let node = others(leader)[0];
    fleet.stop(node).await;
    let old = fleet.disk(node).copy();
    for _later in 0..2 {
        fleet.start(node).await;
        eventually("the others know this process", async || fleet.node(node).round_trip(NodeId(leader)).is_some())
            .await;
        fleet.stop(node).await;
    }
    fleet.swap_disk(node, old);
    let reason = fleet.start_in_vain(node).await;
    assert!(reason.to_string().contains("another process was started as node-1 later"), "{reason}");
    fleet.propose_among(&others(node), SHARD, "without it").await;
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_with_a_disk_of_another_cluster_ends() {
    let mut other = TestCluster::another(3, 1).formed().await;
    other.propose(SHARD, "elsewhere").await;
    other.agrees(SHARD).await;
    other.stop_all().await;
    let mut fleet = TestCluster::new(3, 1).formed().await;
    fleet.propose(SHARD, "before").await;
    fleet.stop(2).await;
    fleet.swap_disk(2, other.disk(2).copy());
    let reason = fleet.start_in_vain(2).await;
    assert!(matches!(reason, StartError::Refused { .. }) && reason.to_string().contains("cluster"), "{reason}");
    fleet.propose_among(&[1, 3], SHARD, "without it").await;
    for node in [1, 3] {
        eventually("it has all", async || fleet.notes(node, SHARD) == ["before", "without it"]).await;
    }
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_can_not_read_its_log_for_a_follower_must_end_and_the_others_serve_it() {
    let (mut fleet, leader) = three().await;
    let follower = others(leader)[0];
    fleet.stop(follower).await;
    let padding = "x".repeat(512 << 10);
    let mut notes = vec!["before".to_owned()];
    // More than fits in memory.
    for number in 0..20 {
        notes.push(format!("needle-{number}-{padding}"));
        fleet.propose(SHARD, notes.last().unwrap()).await;
    }
    let log = fleet.data_directory(leader).join("log");
    assert!(fleet.disk(leader).damage(&log, b"needle-3-").unwrap() > 0);
    // It remains the leader: nothing reads the damage.
    fleet.propose(SHARD, "meanwhile").await;
    notes.push("meanwhile".to_owned());
    assert!(fleet.leads(leader, SHARD));
    fleet.start(follower).await;
    must_end(&fleet, leader, "cannot be read").await;
    fleet.crash([leader], 0).await;
    eventually("the follower has all", async || fleet.notes(follower, SHARD) == notes).await;
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_disk_is_nearly_full_leads_nothing_until_there_is_room() {
    let (mut fleet, leader) = three().await;
    let is_full = |fleet: &TestCluster, node: u64| fleet.node(node).disk().borrow().is_full;
    fleet.disk(leader).set_capacity(Some(fleet.disk(leader).used() * 100 / 96));
    eventually("another node leads", async || is_full(&fleet, leader) && !fleet.leads(leader, SHARD)).await;
    // Peers may return the leadership until a probe tells them that the node is unfit. That probe carries the notice.
    fleet.node(leader).set_notice("full".into());
    let has_heard = |node| fleet.node(node).notice(NodeId(leader)) == "full";
    eventually("the others have heard", async || others(leader).into_iter().all(has_heard)).await;
    fleet.propose_among(&others(leader), SHARD, "elsewhere").await;
    // Once the disk has space again, the other leader returns the leadership.
    fleet.disk(leader).set_capacity(Some(CAPACITY));
    eventually("it leads again", async || fleet.leads(leader, SHARD)).await;
    assert!(!is_full(&fleet, leader));

    // When all disks are full, a node still leads. Only the application refuses requests, namely those of clients.
    for node in 1..=3 {
        fleet.disk(node).set_capacity(Some(fleet.disk(node).used() * 100 / 96));
    }
    eventually("all are full", async || (1..=3).all(|node| is_full(&fleet, node))).await;
    fleet.propose(SHARD, "what must be written").await;
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn the_ballast_is_given_up_for_a_start_on_a_full_disk_and_laid_again_when_there_is_room() {
    let ballast = |fleet: &TestCluster| fleet.disk(2).exists(&fleet.data_directory(2).join("ballast")).unwrap();
    let (mut fleet, _) = three().await;
    assert!(ballast(&fleet));
    fleet.stop(2).await;
    // Another file fills the disk.
    let file = Storage::create(fleet.disk(2), &fleet.data_directory(2).join("else")).unwrap();
    file.set_length(CAPACITY - fleet.disk(2).used()).unwrap();
    fleet.start(2).await;
    assert!(!ballast(&fleet));
    let disk = *fleet.node(2).disk().borrow();
    assert!(disk.is_full && disk.free_bytes > 0, "{disk:?}");
    fleet.propose(SHARD, "there is some room").await;
    fleet.agrees(SHARD).await;
    file.set_length(0).unwrap();
    eventually("the ballast is back", async || ballast(&fleet)).await;
    fleet.stop_all().await;
}

#[tokio::test(start_paused = true)]
async fn the_meta_group_gets_its_checkpoints_on_a_full_disk() {
    let mut fleet = TestCluster::new(1, 1).with_capacity(CAPACITY).formed().await;
    let document = |bytes: usize| vec![("kinds/lamp".to_owned(), Some(Bytes::from(vec![b'x'; bytes])))];
    fleet.node(1).put_documents(document(1), None).await.unwrap();
    // The log is not purged up to this checkpoint. A shard's next checkpoint would wait for that.
    assert!(fleet.node(1).compact(ShardId::META, LogIndex(0)).await);
    // Another file leaves 4 % of the disk free.
    let file = Storage::create(fleet.disk(1), &fleet.data_directory(1).join("else")).unwrap();
    file.set_length(CAPACITY / 100 * 96 - fleet.disk(1).used()).unwrap();
    let is_full = || fleet.node(1).disk().borrow().is_full;
    eventually("the disk is full", async || is_full()).await;

    let is_written = Arc::new(AtomicBool::new(false));
    let noted = Arc::clone(&is_written);
    let meta_tree = format!("shard-{}", ShardId::META.0);
    fleet.disk(1).set_hook(move |operation| {
        if matches!(operation, StorageOperation::Apply { tree, .. } if *tree == meta_tree) {
            noted.store(true, Ordering::Relaxed);
        }
        Ok(())
    });
    // A checkpoint is due after 4 MiB of entries.
    for _entry in 0..17 {
        fleet.node(1).put_documents(document(256 << 10), None).await.unwrap();
    }
    eventually("a checkpoint is written", async || is_written.load(Ordering::Relaxed)).await;
    assert!(is_full());
    assert_eq!(fleet.disk(1).failure(), None);
    fleet.stop_all().await;
}
