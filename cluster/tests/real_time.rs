//! Clusters whose nodes have their own threads, as in production, and real or blocking disks. Their timers follow the wall
//! clock. The network is in memory; `node/tests` has clusters on sockets.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

#[path = "replicas/outages.rs"]
mod outages;
#[expect(dead_code, reason = "the tests in simulated time use the rest")]
#[path = "replicas/test_harness.rs"]
mod test_harness;

use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use futures::FutureExt as _;
use kvarter_cluster::{Cluster, MemoryStorage, NodeId, ShardId, Storage, StorageOperation};
use kvarter_testing::eventually;
use parking_lot::{Condvar, Mutex};

use outages::{is_log_sync, must_end, others, settled};
use test_harness::TestCluster;

const SHARD: ShardId = ShardId(1);

fn on_real_disk(nodes: u64, shards: u32) -> TestCluster {
    // Print disk errors straight to stderr. A failing disk aborts the process, so captured test output would never show
    // the reason.
    let reasons = tracing_subscriber::fmt().with_env_filter("kvarter_cluster::ports::disk=error");
    drop(reasons.with_writer(std::io::stderr).try_init());
    let mut cluster = TestCluster::new(nodes, shards);
    cluster.real_disk = Some(tempfile::tempdir().unwrap());
    cluster
}

fn on_blocking_disks(nodes: u64, shards: u32) -> TestCluster {
    let mut cluster = TestCluster::new(nodes, shards);
    (1..=nodes).for_each(|node| cluster.swap_disk(node, MemoryStorage::blocking()));
    cluster
}

/// Starts `node`, retrying until its dropped previous instance has released the directory and the port.
async fn start_again(cluster: &TestCluster, node: u64) -> Arc<Cluster> {
    eventually("it starts", async || {
        let started = cluster.starting(node).await.map_err(|error| error.to_string());
        started
            .inspect_err(|error| assert!(error.contains("lock") || error.contains("cannot listen on"), "{error}"))
            .ok()
    })
    .await
}

/// Overwrites every file in `directory`.
fn garble(directory: &Path) {
    for file in std::fs::read_dir(directory).unwrap().map(Result::unwrap) {
        if file.file_type().unwrap().is_file() {
            let length = usize::try_from(file.metadata().unwrap().len()).unwrap();
            std::fs::write(file.path(), vec![0xa5; length]).unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_entries_survive_a_power_cut_with_real_threads() {
    outages::cut_the_power_of_all(on_blocking_disks(3, 1)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_must_exit_when_its_log_thread_fails_to_sync_or_write() {
    outages::fail_syncs_and_writes(on_blocking_disks(3, 1)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_or_cancelled_start_releases_the_data_directory() {
    let mut cluster = on_real_disk(1, 1);
    let transport = cluster.host(1).ports().transport;
    let occupied = transport.listen(cluster.config(1).peer_listen).await.unwrap();
    let error = cluster.try_start(1).await.err().unwrap().to_string();
    assert!(error.contains("cannot listen on"), "{error}");
    drop(occupied);
    assert!(cluster.try_start(1).now_or_never().is_none());
    // The cancelled start releases the directory by itself after a moment, so the next start succeeds.
    let started = start_again(&cluster, 1).await;
    cluster.started(1, started);
    cluster.propose(SHARD, "served").await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_checkpoints_are_garbage_waits_for_a_peer_and_loses_nothing() {
    let mut cluster = on_real_disk(3, 1).with_retention_entries(100).formed().await;
    cluster.fill_and_purge(SHARD).await;
    let node = (1..=3).find(|node| !cluster.leads(*node, SHARD)).unwrap();
    cluster.stop(node).await;
    cluster.propose(SHARD, "while it is away").await;
    cluster.stop_all().await;
    garble(&cluster.data_directory(node).join("state"));
    cluster.start(node).await;
    assert!(cluster.data_directory(node).join("state.damaged-1").exists());
    assert!(cluster.node(node).meta().cluster.is_some(), "the meta group's log is whole");
    assert!(cluster.node(node).shard(SHARD).is_none(), "nobody can give it the state");
    cluster.stop(node).await;
    cluster.start(node).await;
    for other in (1..=3).filter(|other| *other != node) {
        cluster.start(other).await;
    }
    cluster.propose(SHARD, "after").await;
    cluster.agrees(SHARD).await;
    let notes = cluster.notes(node, SHARD);
    assert_eq!(notes.len(), 5_002);
    assert_eq!(notes[5_000..], ["while it is away", "after"]);
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dropping_a_node_does_not_abort_the_process() {
    let mut cluster = on_blocking_disks(1, 8);
    let mut disks = Vec::new();
    for _round in 0..30 {
        drop(start_again(&cluster, 1).await);
        let found = cluster.disk(1).copy();
        disks.push(cluster.disk(1).clone());
        cluster.swap_disk(1, found);
    }
    assert_eq!(disks.iter().find_map(MemoryStorage::failure), None);
}

/// Blocks the disk operations that pass through it while it is shut.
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
    let (mut cluster, leader) = settled(on_blocking_disks(3, 1)).await;
    let gate = Arc::new(Gate::default());
    let before = Arc::clone(&gate);
    let makes_ballast = |operation: &StorageOperation| matches!(operation, StorageOperation::CreateFile { path } if path.ends_with("ballast.new"));
    cluster.disk(leader).set_hook(move |operation| {
        if is_log_sync(operation) || makes_ballast(operation) {
            before.pass();
        }
        Ok(())
    });
    gate.set_shut(true);
    // Delete the ballast file, which reserves disk space. The check of the free space then tries to recreate it, and so
    // hangs too.
    Storage::remove(cluster.disk(leader), &cluster.data_directory(leader).join("ballast")).unwrap();
    let handle = cluster.shard(leader, SHARD);
    let term = handle.leadership().borrow().term;
    let (sent, ()) = tokio::join!(handle.propose(term, "hangs here".into()), async {
        eventually("the others lead", async || others(leader).iter().any(|node| cluster.leads(*node, SHARD))).await;
        cluster.propose_among(&others(leader), SHARD, "elsewhere").await;
    });
    drop(sent);
    gate.set_shut(false);
    eventually("it leads again", async || cluster.leads(leader, SHARD)).await;
    assert_eq!(cluster.disk(leader).failure(), None);

    gate.set_shut(true);
    cluster.node(leader).shard(SHARD).unwrap().propose(term, "of an old term".into()).await.unwrap_err();
    must_end(&cluster, leader, "a sync of the log has not returned").await;
    gate.set_shut(false);
    cluster.crash([leader], 1).await;
    cluster.propose(SHARD, "without it").await;
    cluster.start(leader).await;
    cluster.agrees(SHARD).await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_application_hangs_leads_nothing() {
    let (mut cluster, leader) = settled(on_blocking_disks(3, 1)).await;
    cluster.stop(leader).await;
    let starting = cluster.starting(leader);
    // Give the application a runtime that runs only within `block_on`, so that its tasks hang afterwards.
    let application = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    tokio::task::block_in_place(|| {
        cluster.started(leader, application.block_on(starting).unwrap());
        application.block_on(cluster.preferred_leader(SHARD));
    });
    let is_replaced_by = |node: &u64| cluster.leads(*node, SHARD) && cluster.node(*node).is_stalled(NodeId(leader));
    eventually("another node leads", async || others(leader).iter().any(is_replaced_by)).await;
    application.shutdown_background();
    cluster.stop_all().await;
}

/// The environment variable that marks the child process, which is expected to abort.
const DOOMED: &str = "KVARTER_TEST_DOOMED";
/// File size limit for the child process, in KiB. It is more than a node needs to start, and less than a file of its
/// log.
const FILE_KIB_MAX: u32 = 40 << 10;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_that_fails_on_a_real_disk_aborts_the_process() {
    if std::env::var_os(DOOMED).is_some() {
        let cluster = on_real_disk(1, 1).formed().await;
        let note = "x".repeat(512 << 10);
        for _note in 0..2 * FILE_KIB_MAX / 512 {
            cluster.propose(SHARD, &note).await;
        }
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    // With `SIGXFSZ` ignored, a write beyond the file size limit returns an error instead of killing the process.
    let limited = format!("trap '' XFSZ; ulimit -f {FILE_KIB_MAX}; exec \"$0\" \"$@\"");
    let child = Command::new("bash")
        .args(["-c", &limited])
        .arg(std::env::current_exe().unwrap())
        .args(["--exact", "a_write_that_fails_on_a_real_disk_aborts_the_process"])
        .env(DOOMED, "1")
        .env("TMPDIR", directory.path())
        .output()
        .unwrap();
    let stdout = String::from_utf8_lossy(&child.stdout);
    assert_eq!(child.status.signal(), Some(6), "{}: {stdout}", child.status);
}
