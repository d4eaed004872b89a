//! Ages a cluster before its faults begin: it is restored from a backup, purges its logs, and has a node replaced.
//!
//! The clients live through all of that, so their records from before the restore are checked like later ones.
//! [`live_through`] drives the hosts, and [`administer`] does an operator's work within a node. Deliberately not here:
//! the store of backups, and the confirmation of a restore. The drill `total-loss` has those.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use futures::TryStreamExt as _;
use kvarter_cluster::{Cluster, LEFT_OUT, NodeId, ShardId, Storage as _, backup_file};
use kvarter_history::{SegmentStore, file_name, range};
use kvarter_server::test_harness::TestNode;
use rand::RngExt as _;
use rand::rngs::StdRng;

use super::context::{Context, NODES, Phase, SHARDS};
use super::hosts::Hosts;
use super::{connect_gateways, is_quiet};

/// On the simulated disk of a node that is restored.
pub(super) const BACKUP_DIR: &str = "/backup";
/// Duration of the load before the backup, and of that after the restore.
const LOAD_TIME: Duration = Duration::from_millis(400);
/// Between the backup and the restore. Gateways can still resume their streams then.
const OUTAGE_MAX: Duration = Duration::from_hours(6);
/// Long enough for subscribers to get the last entries, and for requested checkpoints.
const SETTLING_TIME: Duration = Duration::from_millis(200);
const STEP_MAX: Duration = Duration::from_secs(60);

/// By shard, with the meta group.
pub(super) type Backup = BTreeMap<ShardId, ShardBackup>;

pub(super) struct ShardBackup {
    state: Vec<u8>,
    /// The last entry in the state.
    end: u64,
    /// By their first and last entry.
    history_files: BTreeMap<(u64, u64), Vec<u8>>,
}

pub(super) fn live_through(hosts: &mut Hosts<'_>, mut random: StdRng) -> Result<(), String> {
    let ctx = hosts.ctx;
    ctx.enter(Phase::Load);
    hosts.run_for(LOAD_TIME)?;
    ctx.enter(Phase::Quiet);
    hosts.until(STEP_MAX, "the city is not quiet before its backup", is_quiet)?;
    ctx.enter(Phase::BackingUp);
    hosts.until(STEP_MAX, "there is no backup", |ctx| !ctx.backup.lock().is_empty())?;
    hosts.run_for(SETTLING_TIME)?;

    ctx.enter(Phase::Forming);
    (1..=NODES).for_each(|node| hosts.kill(node));
    ctx.time.advance(Duration::from_secs(random.random_range(0..OUTAGE_MAX.as_secs())));
    restore(ctx).map_err(|error| format!("the restore failed: {error:#}"))?;
    (1..=NODES).for_each(|node| hosts.start(node));
    connect_gateways(hosts)?;
    ctx.enter(Phase::Load);
    hosts.run_for(LOAD_TIME)?;

    ctx.enter(Phase::Quiet);
    for node in 1..=NODES {
        (0..=SHARDS).for_each(|shard| ctx.compact(node, ShardId(shard)));
    }
    hosts.run_for(SETTLING_TIME)?;
    replace(hosts, random.random_range(1..=NODES))
}

/// Gives each host an empty disk with the backup.
fn restore(ctx: &Context) -> anyhow::Result<()> {
    (1..=NODES).for_each(|node| ctx.node(node).wipe());
    for (shard, backup) in ctx.backup.lock().iter() {
        (1..=NODES).try_for_each(|node| stage(ctx, node, *shard, backup))?;
        let mut history = ctx.history.lock();
        history.restored.insert(shard.0, backup.end + LEFT_OUT);
        // What services have written since the backup is lost.
        if let Some(feed) = history.subscribed.get_mut(&shard.0) {
            feed.retain(|(index, _)| *index <= backup.end);
        }
    }
    Ok(())
}

/// As in `kvarter restore`, the last file of history is made to reach the entry at which the restored log begins.
fn stage(ctx: &Context, node: u64, shard: ShardId, backup: &ShardBackup) -> anyhow::Result<()> {
    let disk = ctx.node(node).disk.clone();
    let backup_dir = Path::new(BACKUP_DIR);
    disk.create_directory(backup_dir)?;
    let file = disk.create(&backup_dir.join(backup_file(shard)))?;
    file.write_at(&backup.state, 0)?;
    file.sync()?;
    disk.sync_directory(backup_dir)?;

    let history_dir = ctx.history_dir(node, shard);
    let mut last = backup.end + LEFT_OUT;
    for ((first, _), content) in backup.history_files.iter().rev() {
        fs::create_dir_all(&history_dir)?;
        fs::write(history_dir.join(file_name((*first, last))), content)?;
        last = first - 1;
    }
    Ok(())
}

/// The host loses its disk, and joins with a new id.
fn replace(hosts: &mut Hosts<'_>, node: u64) -> Result<(), String> {
    let ctx = hosts.ctx;
    hosts.kill(node);
    ctx.node(node).wipe();
    ctx.node(node).id += NODES;
    ctx.note(&format!("node-{node} has lost its disk, and gets the id {}", node + NODES));
    hosts.start(node);
    hosts.until(STEP_MAX, "the lost node is not replaced", |ctx| {
        ctx.node(node).city.as_ref().is_some_and(|city| is_removed(city.cluster(), node))
    })
}

fn is_removed(cluster: &Cluster, id: u64) -> bool {
    cluster.meta().removed.contains_key(&NodeId(id))
}

/// A node with a new id removes the one that it replaces. The first node takes the backup.
pub(super) async fn administer(ctx: &Context, server: &TestNode, node: u64) {
    let cluster = server.city.cluster();
    if cluster.node() != NodeId(node) {
        while !is_removed(cluster, node) && cluster.remove_node(NodeId(node)).await.is_err() {
            tokio::time::sleep(SETTLING_TIME).await;
        }
    } else if node == 1 {
        ctx.until_phase(Phase::BackingUp).await;
        match back_up(ctx, server, node).await {
            Ok(backup) => *ctx.backup.lock() = backup,
            Err(error) => ctx.accuse(format!("the backup failed: {error:#}")),
        }
    }
}

async fn back_up(ctx: &Context, server: &TestNode, node: u64) -> anyhow::Result<Backup> {
    let mut backup = Backup::new();
    for shard in (0..=SHARDS).map(ShardId) {
        let mut files = Vec::from_iter(server.unwritten_history(shard).await?);
        let dir = ctx.history_dir(node, shard);
        if shard != ShardId::META {
            for name in SegmentStore::open(&dir)?.names() {
                files.push((name.clone(), fs::read(dir.join(name))?));
            }
        }
        let history_files = files.into_iter().filter_map(|(name, content)| Some((range(Path::new(&name))?, content)));
        let state = server.city.cluster().back_up(shard, None).await.context("a replica is missing")?;
        let parts: Vec<Bytes> = state.parts.try_collect().await?;
        let taken = ShardBackup { state: parts.concat(), end: state.last.0, history_files: history_files.collect() };
        backup.insert(shard, taken);
    }
    Ok(backup)
}
