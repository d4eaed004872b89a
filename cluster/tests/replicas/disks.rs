//! Nodes whose disks fail, hang, fill up or lose power.

use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use kvarter_cluster::{LogIndex, MemoryStorage, NodeId, ShardId, StartError, Storage, StorageOperation};
use parking_lot::{Condvar, Mutex};

use crate::SHARD;
use crate::fleet::{LIMIT, TestCluster, eventually};

const CAPACITY: u64 = 256 << 20;

/// Three nodes on disks in memory, one shard, and its leader.
async fn three() -> (TestCluster, u64) {
    let fleet = TestCluster::in_memory(3, 1, CAPACITY).formed().await;
    fleet.propose(SHARD, "before").await;
    eventually("the preferred leader leads", || fleet.leads(2, SHARD)).await;
    (fleet, 2)
}

fn is_log_sync(operation: &StorageOperation) -> bool {
    matches!(operation, StorageOperation::Sync { path, .. } if path.extension().is_some_and(|kind| kind == "raftlog"))
}

fn is_log_write(operation: &StorageOperation) -> bool {
    matches!(operation, StorageOperation::Write { path, .. } if path.extension().is_some_and(|kind| kind == "raftlog"))
}

async fn must_end(fleet: &TestCluster, node: u64, cause: &str) {
    eventually("the process must end", || fleet.disk(node).failure().is_some_and(|it| it.contains(cause))).await;
}

fn others(node: u64) -> Vec<u64> {
    (1..=3).filter(|other| *other != node).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_was_acknowledged_survives_a_power_cut_of_all_nodes() {
    let (mut fleet, _) = three().await;
    for round in 0..5u64 {
        let before = fleet.notes(1, SHARD).len();
        fleet.propose_many(SHARD, 50, &format!("round-{round}")).await;
        fleet.crash(1..=3, round << 8).await;
        fleet.start_all().await;
        fleet.propose(SHARD, &format!("after-{round}")).await;
        fleet.agrees(SHARD).await;
        let notes = fleet.notes(1, SHARD);
        assert!(notes.len() > before + 50, "{before} notes, and now {}", notes.len());
        for number in 0..50 {
            let note = format!("round-{round}-{number}");
            assert_eq!(notes.iter().filter(|found| **found == note).count(), 1, "{note}");
        }
    }
    fleet.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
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
    eventually("it hears its leader", || heard() == Some(NodeId(leader))).await;
    for round in 0..20 {
        fleet.propose(SHARD, &format!("after-{round}")).await;
    }
    let leadership = *fleet.shard(leader, SHARD).leadership().borrow();
    assert_eq!((leadership.is_ready, leadership.term), (true, led));
    assert_eq!(fleet.notes(follower, SHARD), ["before"], "it has lost what it acknowledged, and gets nothing");
    fleet.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_processes_of_one_node_the_second_ends_and_the_first_goes_on() {
    let (mut fleet, leader) = three().await;
    let term = fleet.shard(leader, SHARD).leadership().borrow().term;
    let copy = fleet.disk(leader).copy();
    let reason = match fleet.start_second(leader, copy).await {
        Ok(second) => {
            let reason = tokio::time::timeout(LIMIT, second.expelled()).await.expect("it hears of the first");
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_of_a_disk_is_refused_by_who_knows_the_later_one() {
    let (mut fleet, leader) = three().await;
    let node = others(leader)[0];
    fleet.stop(node).await;
    let old = fleet.disk(node).copy();
    for _later in 0..2 {
        fleet.start(node).await;
        eventually("the others know this process", || fleet.node(node).round_trip(NodeId(leader)).is_some()).await;
        fleet.stop(node).await;
    }
    fleet.swap_disk(node, old);
    let reason = fleet.start_in_vain(node).await;
    assert!(reason.to_string().contains("another process was started as node-1 later"), "{reason}");
    fleet.propose_among(&others(node), SHARD, "without it").await;
    fleet.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_disk_of_another_cluster_ends() {
    let mut other = TestCluster::new(3, 1).formed().await;
    other.propose(SHARD, "elsewhere").await;
    other.agrees(SHARD).await;
    other.stop_all().await;
    let mut fleet = TestCluster::new(3, 1).formed().await;
    fleet.propose(SHARD, "before").await;
    fleet.stop(2).await;
    fleet.take_disk_of(2, other);
    let reason = fleet.start_in_vain(2).await;
    assert!(matches!(reason, StartError::Refused { .. }) && reason.to_string().contains("cluster"), "{reason}");
    fleet.propose_among(&[1, 3], SHARD, "without it").await;
    for node in [1, 3] {
        eventually("it has all", || fleet.notes(node, SHARD) == ["before", "without it"]).await;
    }
    fleet.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_sync_or_write_fails_acknowledges_nothing_and_must_end() {
    let fails: [fn(&StorageOperation) -> bool; 2] = [is_log_sync, is_log_write];
    let (mut fleet, leader) = three().await;
    for (round, fails) in (0u64..).zip(fails) {
        eventually("the preferred leader leads", || fleet.leads(leader, SHARD)).await;
        fleet.disk(leader).set_hook(move |operation| {
            if fails(operation) { Err(io::Error::other("the disk is broken")) } else { Ok(()) }
        });
        // With any leader, a quorum without the broken disk acknowledges this.
        fleet.propose(SHARD, &format!("round-{round}")).await;
        eventually("the process must end", || fleet.disk(leader).failure().is_some()).await;
        fleet.crash([leader], round).await;
        fleet.propose(SHARD, &format!("without-{round}")).await;
        fleet.start(leader).await;
        fleet.agrees(SHARD).await;
    }
    assert_eq!(fleet.notes(leader, SHARD), ["before", "round-0", "without-0", "round-1", "without-1"]);
    fleet.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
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
    eventually("the follower has all", || fleet.notes(follower, SHARD) == notes).await;
    fleet.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_let_go_of_does_not_end_the_process() {
    let mut fleet = TestCluster::in_memory(1, 8, CAPACITY);
    let mut disks = Vec::new();
    for _round in 0..30 {
        fleet.start_again(1).await;
        fleet.kill(1);
        let found = fleet.disk(1).copy();
        disks.push(fleet.disk(1).clone());
        fleet.swap_disk(1, found);
    }
    assert_eq!(disks.iter().find_map(MemoryStorage::failure), None);
}

/// A disk whose syncs wait until the gate is opened.
#[derive(Default)]
struct Gate {
    is_shut: Mutex<bool>,
    changed: Condvar,
}

impl Gate {
    fn pass(&self) {
        let mut is_shut = self.is_shut.lock();
        while *is_shut {
            self.changed.wait(&mut is_shut);
        }
    }

    fn set_shut(&self, is_shut: bool) {
        *self.is_shut.lock() = is_shut;
        self.changed.notify_all();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_disk_hangs_leads_nothing_and_ends_when_it_hangs_too_long() {
    let (mut fleet, leader) = three().await;
    let gate = Arc::new(Gate::default());
    let before = Arc::clone(&gate);
    let makes_ballast = |operation: &StorageOperation| matches!(operation, StorageOperation::CreateFile { path } if path.ends_with("ballast.new"));
    fleet.disk(leader).set_hook(move |operation| {
        if is_log_sync(operation) || makes_ballast(operation) {
            before.pass();
        }
        Ok(())
    });
    gate.set_shut(true);
    // So that the check of the free space hangs as well.
    Storage::remove(fleet.disk(leader), &fleet.data_directory(leader).join("ballast")).unwrap();
    let handle = fleet.shard(leader, SHARD);
    let term = handle.leadership().borrow().term;
    let (sent, ()) = tokio::join!(handle.propose(term, "hangs here".into()), async {
        eventually("the others lead", || others(leader).iter().any(|node| fleet.leads(*node, SHARD))).await;
        fleet.propose_among(&others(leader), SHARD, "elsewhere").await;
    });
    drop(sent);
    gate.set_shut(false);
    eventually("it leads again", || fleet.leads(leader, SHARD)).await;
    assert_eq!(fleet.disk(leader).failure(), None);

    gate.set_shut(true);
    fleet.node(leader).shard(SHARD).unwrap().propose(term, "of an old term".into()).await.unwrap_err();
    must_end(&fleet, leader, "a sync of the log has not returned").await;
    gate.set_shut(false);
    fleet.crash([leader], 1).await;
    fleet.propose(SHARD, "without it").await;
    fleet.start(leader).await;
    fleet.agrees(SHARD).await;
    fleet.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_disk_is_nearly_full_leads_nothing_until_there_is_room() {
    let (mut fleet, leader) = three().await;
    let is_full = |fleet: &TestCluster, node: u64| fleet.node(node).disk().borrow().is_full;
    fleet.disk(leader).set_capacity(Some(fleet.disk(leader).used() * 100 / 96));
    eventually("another node leads", || is_full(&fleet, leader) && !fleet.leads(leader, SHARD)).await;
    // Peers may return the leadership until a probe tells them that the node is unfit. That probe carries the notice.
    fleet.node(leader).set_notice("full".into());
    let has_heard = |node| fleet.node(node).notice(NodeId(leader)) == "full";
    eventually("the others have heard", || others(leader).into_iter().all(has_heard)).await;
    fleet.propose_among(&others(leader), SHARD, "elsewhere").await;
    // Once the disk has space again, the other leader returns the leadership.
    fleet.disk(leader).set_capacity(Some(CAPACITY));
    eventually("it leads again", || fleet.leads(leader, SHARD)).await;
    assert!(!is_full(&fleet, leader));

    // When all disks are full, a node still leads. Only the application refuses requests, namely those of clients.
    for node in 1..=3 {
        fleet.disk(node).set_capacity(Some(fleet.disk(node).used() * 100 / 96));
    }
    eventually("all are full", || (1..=3).all(|node| is_full(&fleet, node))).await;
    fleet.propose(SHARD, "what must be written").await;
    fleet.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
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
    eventually("the ballast is back", || ballast(&fleet)).await;
    fleet.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_meta_group_gets_its_checkpoints_on_a_full_disk() {
    let mut fleet = TestCluster::in_memory(1, 1, CAPACITY).formed().await;
    let document = |bytes: usize| vec![("kinds/lamp".to_owned(), Some(Bytes::from(vec![b'x'; bytes])))];
    fleet.node(1).put_documents(document(1), None).await.unwrap();
    // The log is not purged up to this checkpoint. A shard's next checkpoint would wait for that.
    assert!(fleet.node(1).compact(ShardId::META, LogIndex(0)).await);
    // Another file leaves 4 % of the disk free.
    let file = Storage::create(fleet.disk(1), &fleet.data_directory(1).join("else")).unwrap();
    file.set_length(CAPACITY / 100 * 96 - fleet.disk(1).used()).unwrap();
    let is_full = || fleet.node(1).disk().borrow().is_full;
    eventually("the disk is full", is_full).await;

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
    eventually("a checkpoint is written", || is_written.load(Ordering::Relaxed)).await;
    assert!(is_full());
    assert_eq!(fleet.disk(1).failure(), None);
    fleet.stop_all().await;
}

/// Set for the process that is to be aborted.
const DOOMED: &str = "KVARTER_TEST_DOOMED";
/// More than a node needs to start, less than a file of its log, KiB.
const FILE_KIB_MAX: u32 = 40 << 10;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_that_fails_on_a_real_disk_aborts_the_process() {
    if std::env::var_os(DOOMED).is_some() {
        let fleet = TestCluster::new(1, 1).formed().await;
        let note = "x".repeat(512 << 10);
        for _note in 0..2 * FILE_KIB_MAX / 512 {
            fleet.propose(SHARD, &note).await;
        }
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    // Writing beyond the limit returns an error if the signal for it is ignored.
    let limited = format!("trap '' XFSZ; ulimit -f {FILE_KIB_MAX}; exec \"$0\" \"$@\"");
    let child = Command::new("bash")
        .args(["-c", &limited])
        .arg(std::env::current_exe().unwrap())
        .args(["--exact", "disks::a_write_that_fails_on_a_real_disk_aborts_the_process"])
        .env(DOOMED, "1")
        .env("TMPDIR", directory.path())
        .output()
        .unwrap();
    let told = String::from_utf8_lossy(&child.stdout);
    assert_eq!(child.status.signal(), Some(6), "{}: {told}", child.status);
}
