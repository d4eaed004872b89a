//! Records the town (the installation, which keeps its id across restores) to which a cluster belongs, and the restores
//! that led to the cluster. The record is stored in the meta group, and only a restored cluster has it.

use std::collections::BTreeMap;

use bytes::Bytes;
use kvarter_actors::kind_changes::KindChanges;
use kvarter_actors::recovery::{BACKUP_FAILED, BACKUP_LACKS, BACKUPS_EXPECTED, ORDERS_HELD, RESTORE_WAITS};
use kvarter_api::v1::Restore;
use kvarter_cluster::{Cluster, MetaError, MetaView};
use prost::Message;

use super::deletions;
use crate::api::timestamp;

const DOCUMENT: &str = "town";
/// A restored cluster adds an offset to its leadership epochs: the time of the restore in seconds, times this factor.
/// The factor exceeds the number of elections in a shard's lifetime, while epochs stay below 2^53, which JSON
/// represents exactly.
const EPOCHS_PER_SECOND: u64 = 1 << 20;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Town {
    #[prost(string, tag = "1")]
    pub(super) id: String,
    /// The restores that led to this cluster, oldest first.
    #[prost(message, repeated, tag = "2")]
    pub(crate) restores: Vec<Restore>,
    /// A digest that distinguishes the last restore from restores of other backups or times.
    #[prost(string, tag = "3")]
    pub(super) origin: String,
    /// The clusters from which this one was restored, oldest first. Restores by earlier releases did not record theirs.
    #[prost(message, repeated, tag = "4")]
    pub(crate) ancestors: Vec<Ancestor>,
}

/// An earlier cluster whose logs this one continues.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Ancestor {
    #[prost(string, tag = "1")]
    pub(crate) cluster: String,
    /// The index of the last restored log entry of each shard.
    #[prost(btree_map = "uint32, uint64", tag = "2")]
    pub(crate) ends: BTreeMap<u32, u64>,
}

impl Town {
    pub(crate) fn of(documents: &BTreeMap<String, Bytes>) -> Self {
        let decoded = documents.get(DOCUMENT).map_or_else(|| Ok(Self::default()), |bytes| Self::decode(&**bytes));
        decoded.inspect_err(|error| tracing::error!(%error, "the record of the town is damaged")).unwrap_or_default()
    }

    /// Returns the offset that is added to the leadership epochs sent to gateways. A restored shard continues from the
    /// epoch in its backup. Without the offset, a gateway that has seen a later epoch would ignore that shard's leader.
    pub(crate) fn first_epoch(&self) -> u64 {
        let times = self.restores.iter().flat_map(|restore| [restore.state_time, restore.confirm_time]).flatten();
        let latest_s = times.map(|time| time.seconds.unsigned_abs()).max().unwrap_or_default();
        (latest_s + self.restores.len() as u64) * EPOCHS_PER_SECOND
    }

    /// Stores this record in the meta group's `documents`, and marks the cluster as waiting for an operator to confirm
    /// its last restore.
    pub(super) fn store_in(&self, documents: &mut BTreeMap<String, Bytes>) {
        documents.retain(|key, _| !deletions::is_document(key));
        for of_earlier_cluster in [ORDERS_HELD, BACKUP_FAILED, BACKUP_LACKS, BACKUPS_EXPECTED, KindChanges::DOCUMENT] {
            documents.remove(of_earlier_cluster);
        }
        let content = Bytes::from(self.encode_to_vec());
        documents.insert(DOCUMENT.to_owned(), content);
        documents.insert(RESTORE_WAITS.to_owned(), Bytes::new());
        if self.restores.last().is_some_and(|restore| restore.holds_orders) {
            documents.insert(ORDERS_HELD.to_owned(), Bytes::new());
        }
    }
}

/// Returns the id of the installation (town). It is the cluster's own id, unless the cluster was restored and has
/// inherited it. It is empty until the cluster is formed.
pub(crate) fn id(meta: &MetaView) -> String {
    let Town { id, .. } = Town::of(&meta.documents);
    match meta.cluster {
        Some(cluster) if id.is_empty() => format!("{:032x}", cluster.0),
        _ => id,
    }
}

/// Records that an operator has confirmed the restore, so that the cluster resumes normal operation. Returns the last
/// restore, or `None` if the cluster was never restored.
pub(crate) async fn confirm(cluster: &Cluster) -> Result<Option<Restore>, MetaError> {
    let meta = cluster.meta();
    let mut town = Town::of(&meta.documents);
    if meta.documents.contains_key(RESTORE_WAITS) {
        for restore in &mut town.restores {
            restore.confirm_time.get_or_insert(timestamp(cluster.ports().clock.now().0));
        }
        let documents = [(DOCUMENT, Some(town.encode_to_vec().into())), (RESTORE_WAITS, None), (ORDERS_HELD, None)];
        cluster.put_documents(documents.map(|(key, content)| (key.to_owned(), content)).into(), None).await?;
    }
    Ok(town.restores.pop())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn epochs_grow_with_each_restore_that_sends_orders_even_if_it_goes_back_further() {
        let first_epoch = |state_s: i64, confirm_s: Option<i64>| {
            let time = |seconds| timestamp(seconds * 1_000_000);
            let restore =
                Restore { state_time: Some(time(state_s)), confirm_time: confirm_s.map(time), holds_orders: false };
            Town { restores: vec![restore], ..Town::default() }.first_epoch()
        };
        let epochs = [
            Town::default().first_epoch(),
            first_epoch(50, None),
            first_epoch(50, Some(60)),
            first_epoch(10, Some(70)),
        ];
        assert_eq!(epochs[0], 0);
        assert!(epochs.windows(2).all(|pair| pair[1] - pair[0] >= EPOCHS_PER_SECOND), "{epochs:?}");
    }
}
