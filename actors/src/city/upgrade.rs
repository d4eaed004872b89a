//! The cluster's version on this node: waits for it and its kinds at the start, holds it, and finishes an upgrade.

use std::time::Duration;

use futures::future::BoxFuture;
use kvarter_cluster::VERSION_MAX;
use kvarter_conventions::upgrade::{HOLD_KIND, refusal};
use tokio::time::timeout;

use super::{CallContext, City, Inner, failure_of, kinds};
use crate::message::{Failure, FailureReason};
use crate::{Catalog, Kind};

/// After this time, an upgraded node serves with the kinds that it has, since its cluster may lack a quorum.
const CATALOG_WAIT_MAX: Duration = Duration::from_secs(10);

impl City {
    /// Returns when this node has the version that all members support, and the built-in kinds of that version. A new
    /// cluster gets all its kinds in one entry, which is awaited without a limit.
    pub fn ready(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            drop(self.catalog().wait_for(|catalog| catalog.kinds().next().is_some()).await);
            self.inner.wait_for_catalog(0).await;
        })
    }

    /// Keeps the cluster at its version until [`City::finish_upgrade`]. Idempotent.
    pub fn hold_upgrade(&self) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(async move {
            let stored = kinds::change(self.cluster(), HOLD_KIND, |old| Ok(old.unwrap_or_else(hold_kind))).await?;
            self.inner.wait_for_catalog(stored).await;
            Ok(())
        })
    }

    /// Ends the hold. If all members answer, returns when this node has the new version and its kinds. Idempotent.
    pub fn finish_upgrade(&self, deadline: Duration) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(async move {
            // An older program has stored it as an ordinary kind, so it could have devices.
            let is_current = self.inner.catalog.borrow().current(HOLD_KIND).is_some();
            if is_current {
                self.delete_kind(HOLD_KIND, CallContext { deadline, ..CallContext::default() }).await?;
            }
            let removal = vec![(Kind::document_key_of(HOLD_KIND), None)];
            let removed = self.cluster().put_documents(removal, None).await.map_err(|error| failure_of(&error))?;
            self.inner.wait_for_catalog(removed).await;
            Ok(())
        })
    }
}

impl Inner {
    pub(super) fn require_version(&self, needed: u32) -> Result<(), Failure> {
        let meta = self.cluster.meta();
        if meta.version() >= needed {
            return Ok(());
        }
        Err(Failure::new(FailureReason::NotLeader, refusal("this request", needed, meta.is_version_held())))
    }

    /// Waits until the catalog has `documents_version`, and neither a higher version nor a built-in kind is due.
    async fn wait_for_catalog(&self, documents_version: u64) {
        if self.cluster.meta().version() < VERSION_MAX {
            // The answers tell which versions the other nodes support.
            self.cluster.answering().await;
        }
        let is_complete = |catalog: &Catalog| {
            let meta = self.cluster.meta();
            catalog.documents_version() >= documents_version.max(meta.documents_version)
                && catalog.knows(meta.version())
                && !self.cluster.is_version_rising(&meta)
                && Catalog::built_in().renewal(&meta.documents, meta.version()).documents.is_empty()
        };
        let mut catalogs = self.catalog.clone();
        if timeout(CATALOG_WAIT_MAX, catalogs.wait_for(|catalog| is_complete(catalog))).await.is_err() {
            tracing::warn!("the cluster does not have this program's version or built-in kinds yet");
        }
    }
}

/// It is retired, so no list shows it and no device can have it.
fn hold_kind() -> Kind {
    let yaml = format!("{{name: {HOLD_KIND}, description: '', source: '', attributes: []}}");
    Kind { is_retired: true, ..Kind::from_yaml(&yaml).expect("a kind needs only a name") }
}
