//! Deletes the history files of a shard that has left this node, once all of the shard's replicas have them. Until
//! then, the replicas can copy them from here.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::ShardId;
use kvarter_history::SegmentStore;
use tokio::time::timeout;

use super::replica::Replica;
use super::{folder, peers};

/// Time between two checks of the replicas' files.
const PAUSE: Duration = Duration::from_secs(10);

/// Returns the shards that have a folder in `dir`. This does blocking I/O.
pub(super) fn shards_in(dir: &Path) -> BTreeSet<ShardId> {
    // The directory is missing before the first shard, and other errors are logged when a shard's folder is opened.
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let shard_of = |name: &str| {
        let shard = ShardId(name.rsplit_once('-')?.1.parse().ok()?);
        (folder(shard) == name).then_some(shard)
    };
    entries.filter_map(|entry| shard_of(entry.file_name().to_str()?)).collect()
}

/// Returns when the files are deleted, or when this node has a replica of the shard.
pub(super) async fn delete_when_copied(replica: &Arc<Replica>) {
    let shard = replica.shard;
    let mut shards = replica.city.cluster().shards();
    while timeout(PAUSE, shards.wait_for(|shards| shards.contains_key(&shard))).await.is_err() {
        if !is_copied(replica).await {
            continue;
        }
        match replica.change_store(SegmentStore::delete_all).await {
            Some(Ok(())) => return tracing::info!(%shard, "the history of a shard that has left is deleted"),
            Some(Err(error)) => {
                tracing::error!(%shard, %error, "the history of a shard that has left cannot be deleted")
            }
            None => return,
        }
    }
}

/// Whether the shard is placed on other nodes only, and each of them has files with all entries of this node's files.
async fn is_copied(replica: &Replica) -> bool {
    let Replica { city, shard, .. } = replica;
    let has_left = city.cluster().meta().shards.get(shard).is_some_and(|it| !it.is_on(city.cluster().node()));
    let holders = peers::others(city, *shard);
    if !has_left || holders.is_empty() {
        return false;
    }
    for node in holders {
        let names = peers::names(city, node, *shard).await;
        if !names.is_some_and(|names| replica.store().is_covered_by(&names)) {
            return false;
        }
    }
    true
}
