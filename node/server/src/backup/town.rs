//! The town to which a cluster belongs, and the restores that have led to it. A document of the meta group, which only a
//! restored cluster has.

use std::collections::BTreeMap;

use bytes::Bytes;
use kvarter_actors::kind_changes::KindChanges;
use kvarter_actors::recovery::{BACKUP_FAILED, BACKUP_LACKS, ORDERS_HELD, RESTORE_WAITS};
use kvarter_api::v1::Restore;
use kvarter_cluster::{Cluster, MetaError, MetaView};
use prost::Message;

use crate::api::timestamp;

const DOCUMENT: &str = "town";
/// More than the elections in the life of a shard. Epochs stay below 2^53, which JSON keeps exact.
const EPOCHS_PER_SECOND: u64 = 1 << 20;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Town {
    #[prost(string, tag = "1")]
    pub(super) id: String,
    /// The oldest first.
    #[prost(message, repeated, tag = "2")]
    pub(crate) restores: Vec<Restore>,
    /// Tells the last restore from one of another backup or time.
    #[prost(string, tag = "3")]
    pub(super) origin: String,
    /// The oldest first. Restores of earlier releases added none.
    #[prost(message, repeated, tag = "4")]
    pub(crate) ancestors: Vec<Ancestor>,
}

/// An earlier cluster whose logs this one continues.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Ancestor {
    #[prost(string, tag = "1")]
    pub(crate) cluster: String,
    /// The last restored entry of each shard.
    #[prost(btree_map = "uint32, uint64", tag = "2")]
    pub(crate) ends: BTreeMap<u32, u64>,
}

impl Town {
    pub(crate) fn of(documents: &BTreeMap<String, Bytes>) -> Self {
        let decoded = documents.get(DOCUMENT).map_or_else(|| Ok(Self::default()), |bytes| Self::decode(&**bytes));
        decoded.inspect_err(|error| tracing::error!(%error, "the record of the town is damaged")).unwrap_or_default()
    }

    /// Is added to the epochs that gateways get. A restored shard goes on from the epoch in its backup, and a gateway that
    /// has seen a later one would ignore it.
    pub(crate) fn first_epoch(&self) -> u64 {
        let times = self.restores.iter().flat_map(|restore| [restore.state_time, restore.confirm_time]).flatten();
        let latest_s = times.map(|time| time.seconds.unsigned_abs()).max().unwrap_or_default();
        (latest_s + self.restores.len() as u64) * EPOCHS_PER_SECOND
    }

    /// Makes these the documents of a cluster that waits for the confirmation of the last restore.
    pub(super) fn store_in(&self, documents: &mut BTreeMap<String, Bytes>) {
        for of_earlier_cluster in [ORDERS_HELD, BACKUP_FAILED, BACKUP_LACKS, KindChanges::DOCUMENT] {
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

/// A cluster that was never restored gives the town its own id. Empty before it is formed.
pub(crate) fn id(meta: &MetaView) -> String {
    let Town { id, .. } = Town::of(&meta.documents);
    match meta.cluster {
        Some(cluster) if id.is_empty() => format!("{:032x}", cluster.0),
        _ => id,
    }
}

/// Ends the waiting, and returns the last restore. `None`: there was none.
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
    fn epochs_grow_with_each_restore_that_steers_also_if_it_goes_back_further() {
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
