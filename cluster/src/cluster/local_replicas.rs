//! Keeps on this node exactly those replicas that the meta group places here.
//!
//! A replica that is placed here is opened, and its group's leader fills it as a learner. A replica that has left is
//! closed and its data is deleted. By then its group has committed a membership without it (`cluster/moves.rs`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::core::stop_raft;
use super::opening::Stored;
use super::{Core, StartError, formation};
use crate::meta::{MetaView, Phase, ShardRecord};
use crate::ports::storage::off_threads;
use crate::{NodeId, ShardId};

/// Delay before a failed attempt to open or delete a replica is retried. It needs no jitter, since the work is local.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// Replicas that cannot start until they have fetched their state from a peer, each with the task that fetches it.
type Incomplete = BTreeMap<ShardId, (CancellationToken, JoinHandle<()>)>;

/// Opens the replicas that `view` places on this node, and follows the placement from then on. Returns when all
/// replicas are open, except those that must first fetch their state from a peer.
pub(super) async fn settle(core: &Arc<Core>, view: &MetaView) -> Result<(), StartError> {
    let mut incomplete = Incomplete::new();
    for (shard, record) in &view.shards {
        if record.is_on(core.node()) {
            open(core, *shard, record, &mut incomplete).await?;
        }
    }
    core.spawn(follow(Arc::clone(core), incomplete));
    Ok(())
}

async fn follow(core: Arc<Core>, mut incomplete: Incomplete) {
    let mut views = core.meta_view.subscribe();
    // Shards that have no data on this disk.
    let mut forgotten = BTreeSet::new();
    loop {
        let mut has_failed = false;
        let view = Arc::clone(&views.borrow_and_update());
        for (shard, record) in &view.shards {
            let is_open = core.shards.borrow().contains_key(shard) || incomplete.contains_key(shard);
            let done = match (record.is_on(core.node()), is_open) {
                (true, false) => {
                    forgotten.remove(shard);
                    open(&core, *shard, record, &mut incomplete).await
                }
                (false, true) => {
                    close(&core, *shard, &mut incomplete).await;
                    forget(&core, *shard).await
                }
                (false, false) if forgotten.contains(shard) => continue,
                // A crash while the replica was leaving this node may have left its data behind.
                (false, false) => {
                    let done = forget(&core, *shard).await;
                    if done.is_ok() {
                        forgotten.insert(*shard);
                    }
                    done
                }
                (true, true) => continue,
            };
            if let Err(error) = done {
                tracing::error!(%shard, %error, "the replica cannot be opened or dropped; retrying");
                has_failed = true;
            }
        }
        tokio::select! {
            changed = views.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(RETRY_PAUSE), if has_failed => {}
        }
    }
}

async fn open(
    core: &Arc<Core>,
    shard: ShardId,
    record: &ShardRecord,
    incomplete: &mut Incomplete,
) -> Result<(), StartError> {
    let mut stored = core.opening.read(shard, core.open).await?;
    if record.phase == Phase::Founding && stored.is_new() && core.meta_view.borrow().is_restored {
        let failed = |reason: String| StartError::Restore { shard, reason };
        let directory = core.config.restore_from.as_deref();
        let directory = directory.ok_or_else(|| failed("it is not set on this node".to_owned()))?;
        stored.restore(directory, &record.replicas).await.map_err(|error| failed(error.to_string()))?;
    }
    if stored.is_whole() {
        return start(core, stored, shard, record).await;
    }
    // Fetch the missing state in the background, so that the other shards need not wait for it.
    let (given_up, record) = (CancellationToken::new(), record.clone());
    let (core_of_shard, token) = (Arc::clone(core), given_up.clone());
    let task = core.spawn(async move {
        let replicas: Vec<NodeId> = record.replicas.iter().chain(&record.leaving).copied().collect();
        if token.run_until_cancelled(core_of_shard.opening.complete(&stored, &replicas)).await.is_none() {
            return;
        }
        if let Err(error) = start(&core_of_shard, stored, shard, &record).await {
            tracing::error!(%shard, %error, "the shard does not start");
        }
    });
    incomplete.insert(shard, (given_up, task));
    Ok(())
}

async fn start(core: &Arc<Core>, stored: Stored, shard: ShardId, record: &ShardRecord) -> Result<(), StartError> {
    let handle = core.opening.start(stored).await?;
    // Only a shard's initial replicas may initialize the group. A replica that is added later also has an empty log,
    // but must wait for the leader to fill it.
    if record.phase == Phase::Founding
        && let Some(rank) = record.replicas.iter().position(|node| *node == core.node())
    {
        core.spawn(formation::initialize(handle.raft.clone(), shard, record.replicas.clone(), rank));
    }
    core.shards.send_modify(|shards| {
        shards.insert(shard, handle);
    });
    Ok(())
}

/// Stops the replica: it no longer answers, and its readers end.
async fn close(core: &Core, shard: ShardId, incomplete: &mut Incomplete) {
    if let Some((given_up, task)) = incomplete.remove(&shard) {
        given_up.cancel();
        if let Err(error) = task.await {
            tracing::error!(%shard, %error, "fetching the shard's state failed");
        }
    }
    core.groups.write().remove(&shard);
    let mut handle = None;
    core.shards.send_if_modified(|shards| {
        handle = shards.remove(&shard);
        handle.is_some()
    });
    if let Some(handle) = handle {
        stop_raft(&handle.raft).await;
        handle.replica.close();
        tracing::info!(%shard, "the replica has left this node");
    }
}

/// Deletes the shard's data on this disk, if there is any. The log is deleted first, since a checkpoint without a log
/// is still valid after a crash.
async fn forget(core: &Core, shard: ShardId) -> Result<(), StartError> {
    let log = core.log.group(shard)?;
    if log.last().is_some() {
        log.forget().await.map_err(|error| StartError::Raft { reason: error.to_string() })?;
        tracing::info!(%shard, "the replica's data is dropped");
    }
    let checkpoints = core.checkpoints.clone();
    off_threads(&*core.ports.storage, move || checkpoints.forget(shard))
        .await
        .map_err(|error| StartError::Runtime { reason: error.to_string() })??;
    Ok(())
}
