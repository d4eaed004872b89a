//! Finds damaged files, and fills gaps with the files of other replicas.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use kvarter_cluster::NodeId;
use kvarter_conventions::Backoff;
use kvarter_history::{SegmentStore, range};
use tokio::time::{sleep, timeout};

use super::peers;
use super::replica::Replica;

/// Delay between attempts to fill a gap that no replica could fill so far.
const REPAIR_BACKOFF: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(60) };
/// Pause between verifying two files, so that the Raft log keeps most of the disk's bandwidth.
const SCRUB_PAUSE: Duration = Duration::from_millis(200);
const SCRUB_INTERVAL: Duration = Duration::from_hours(24);

/// Verifies all files at the start and then daily, so that damage is found while another replica still has an intact
/// copy. Never returns.
pub(super) async fn scrub(replica: &Arc<Replica>) {
    loop {
        for name in replica.store().names() {
            replica.verified(&name).await;
            sleep(SCRUB_PAUSE).await;
        }
        sleep(SCRUB_INTERVAL).await;
    }
}

/// Copies the files that this replica lacks from other replicas. Never returns.
pub(super) async fn fill_gaps(replica: &Arc<Replica>) {
    let mut attempts = 0;
    loop {
        if replica.contents.lock().gaps().is_empty() {
            replica.files_changed.notified().await;
            attempts = 0;
            continue;
        }
        repair(replica).await;
        attempts = u32::saturating_add(attempts, 1);
        let pause = REPAIR_BACKOFF.delay(attempts, replica.city.cluster().ports().random.next_u64());
        timeout(pause, replica.files_changed.notified()).await.ok();
    }
}

async fn repair(replica: &Arc<Replica>) {
    let Replica { city, shard, .. } = &**replica;
    replica.change_store(SegmentStore::forget_deleted).await;
    let mut may_lack_older = false;
    let holders = peers::others(city, *shard);
    // A node that the shard has left keeps its files until the replicas have them, and may have the only copy.
    let is_further = |node: &NodeId| *node != city.cluster().node() && !holders.contains(node);
    let mut further: Vec<NodeId> = city.cluster().meta().nodes.keys().copied().filter(is_further).collect();
    further.retain(|node| city.cluster().is_reachable(*node));
    for node in holders.iter().chain(&further).copied() {
        let names = peers::names(city, node, *shard).await.unwrap_or_default();
        if names.is_empty() && further.contains(&node) {
            continue;
        }
        if let Err(error) = copy_lacking(replica, node, &names).await {
            tracing::warn!(%shard, %node, error = format!("{error:#}"), "history could not be copied");
        }
        let others_first = names.first().and_then(|name| range(Path::new(name))).map(|(first, _)| first);
        may_lack_older |= others_first.zip(replica.store().first()).is_none_or(|(others, own)| others < own);
    }
    if !may_lack_older
        && replica.store().is_incomplete()
        && let Some(Err(error)) = replica.change_store(|store| store.set_incomplete(false)).await
    {
        tracing::warn!(%shard, %error, "history is complete, but its marker file cannot be removed");
    }
}

/// Copies those of the files `names` from `node` that fill gaps in this replica's history.
async fn copy_lacking(replica: &Arc<Replica>, node: NodeId, names: &[String]) -> anyhow::Result<()> {
    let draft_first = replica.contents.lock().draft_first();
    // Copy the newest files first. They adjoin this replica's later history, so an interrupted copy shrinks the gap
    // instead of splitting it.
    for set in replica.store().lacks(names, draft_first).into_iter().rev() {
        for name in set.clone() {
            let content = peers::fetch(&replica.city, node, replica.shard, &name).await;
            let content = content.with_context(|| format!("no intact copy of {name} arrived"))?;
            replica.change_store(move |store| store.stage(&name, &content)).await.context("the node stops")??;
        }
        tracing::info!(shard = %replica.shard, %node, files = ?set, "copied history");
        // Check again which files are needed, since this replica's files may meanwhile have been merged to cover
        // entries that the copied set lacks.
        let install = move |store: &mut SegmentStore| store.install(&store.lacks(&set, draft_first).concat());
        replica.change_store(install).await.context("the node stops")??;
    }
    Ok(())
}
