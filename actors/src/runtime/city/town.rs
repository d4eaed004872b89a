//! Changes the town's settings, which the meta group stores beside the kinds.

use std::sync::Arc;

use futures::future::BoxFuture;
use kvarter_cluster::MetaError;
use kvarter_conventions::Point;
use tokio::time::timeout;

use super::kinds::{CHANGE_TRIES_MAX, COUNT_MAX, SEEN_MAX, failure_of};
use super::{CallContext, City, Inner, Writes};
use crate::kind_changes::KindChanges;
use crate::message::{Failure, FailureReason};
use crate::town::{PLACE_KEY, TownChange, TownSettings};

impl City {
    /// Stores a change of the town's settings, and waits until this node and the leaders of the shards know it. Fails
    /// with `INVALID` if the change breaks a rule. This checks no rights.
    pub fn change_town<'a>(&'a self, change: &'a TownChange, writes: &'a Writes) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(async move {
            let version = self.inner.store_town_change(change).await?;
            writes.add();
            let mut catalog = self.inner.catalog.clone();
            // A timeout is no error: the change is stored, even if this node does not see it in time.
            drop(timeout(SEEN_MAX, catalog.wait_for(|catalog| catalog.documents_version() >= version)).await);
            if let TownChange::Service { kind, .. } = change {
                // A leader counts only once it knows the change. A district's value that the caller clears next is
                // then replaced by the town's new value, and not briefly by its old one.
                let context = CallContext { deadline: COUNT_MAX, ..CallContext::default() };
                if let Err(failure) = self.inner.count_devices(kind, version, true, &context).await {
                    tracing::debug!(reason = %failure.message, "a shard gets the town's settings later");
                }
            }
            Ok(())
        })
    }
}

impl Inner {
    /// Stores the place that a survey of the shards has found, unless the stored one is close to it. This runs in the
    /// background, so that alarms never wait for the meta group. If it fails, the next survey tries again.
    pub(crate) fn store_town_place(&self, found: Point) {
        let catalog = self.catalog.borrow().clone();
        let Some(document) = catalog.town().changed_place(found) else { return };
        let cluster = Arc::clone(&self.cluster);
        let stop = self.stop.clone();
        self.tasks.spawn(async move {
            let put = cluster.put_documents(vec![(PLACE_KEY.to_owned(), Some(document))], None);
            drop(stop.run_until_cancelled(timeout(SEEN_MAX, put)).await);
        });
    }

    /// Returns the version of the meta group's documents that includes the change.
    async fn store_town_change(&self, change: &TownChange) -> Result<u64, Failure> {
        let catalog = self.catalog.borrow().clone();
        for _ in 0..CHANGE_TRIES_MAX {
            let meta = self.cluster.meta();
            let town = TownSettings::read(&meta.documents);
            let town = town.map_err(|error| Failure::new(FailureReason::Conflict, error.to_string()))?;
            let changed = town.changed(change, |name| catalog.current(name).map(AsRef::as_ref));
            let (key, document) = changed.map_err(|problem| Failure::invalid("settings", problem))?;
            // The list of changes lets a restore go back to the settings of any time.
            let documents = KindChanges::put(&meta.documents, &key, document, self.cluster.ports().clock.now().0);
            match self.cluster.put_documents(documents, Some(meta.documents_version)).await {
                Ok(version) => return Ok(version),
                Err(MetaError::Conflict) => {
                    let version = meta.documents_version;
                    let mut changes = self.cluster.meta_changes();
                    drop(timeout(SEEN_MAX, changes.wait_for(|meta| meta.documents_version != version)).await);
                }
                Err(error) => return Err(failure_of(&error)),
            }
        }
        Err(Failure::new(FailureReason::Conflict, "other changes of the town's settings kept conflicting; try again"))
    }
}
