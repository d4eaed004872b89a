//! Handles the cluster version on this node: waits at startup for the version and its built-in kinds, keeps the version
//! from rising during an upgrade (a hold), and finishes the upgrade.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use kvarter_cluster::{MetaView, VERSION_MAX};
use kvarter_conventions::upgrade::{HOLD_KIND, refusal};
use tokio::time::{Instant, timeout};

use super::{City, Inner, failure_of, kinds};
use crate::message::{Failure, FailureReason};
use crate::{Catalog, Kind};

/// Maximum wait for the new built-in kinds. After it, an upgraded node serves with the kinds that it has, since its
/// cluster may lack a quorum.
pub(super) const CATALOG_WAIT_MAX: Duration = Duration::from_secs(10);

impl City {
    /// Returns once this node has the cluster version that all members support, and the built-in kinds of that version.
    /// A new cluster gets all its kinds in one log entry, which is awaited without a timeout. If the version stays below
    /// `VERSION_MIN`, this returns with the barrier closed, so that an operator can remove the obstacle.
    pub fn ready(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.inner.wait_for_catalog(0, CATALOG_WAIT_MAX).await;
            if self.cluster().meta().has_version_min() {
                drop(self.catalog().wait_for(|catalog| catalog.kinds().next().is_some()).await);
            }
        })
    }

    /// Keeps the cluster at its version until [`City::finish_upgrade`]. Idempotent.
    pub fn hold_upgrade(&self) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(async move {
            let stored = kinds::change(self.cluster(), HOLD_KIND, |old| Ok(old.unwrap_or_else(hold_kind))).await?;
            self.inner.wait_for_catalog(stored, CATALOG_WAIT_MAX).await;
            Ok(())
        })
    }

    /// Lets the cluster version rise again after `hold_upgrade`. If all nodes answer, waits until this node has the new
    /// version and its kinds, but no longer than `deadline`. Idempotent.
    pub fn finish_upgrade(&self, deadline: Duration) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(async move {
            let began = Instant::now();
            let removal = vec![(Kind::document_key_of(HOLD_KIND), None)];
            let removed = self.cluster().put_documents(removal, None).await.map_err(|error| failure_of(&error))?;
            self.inner.wait_for_catalog(removed, deadline.saturating_sub(began.elapsed())).await;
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

    /// Waits until the catalog has `documents_version`, and no version increase or built-in kind is outstanding.
    async fn wait_for_catalog(&self, documents_version: u64, wait_max: Duration) {
        // The errors of these waits are ignored, since they only mean that a channel is closed and has its final value.
        let waiting = async {
            if self.cluster.meta().version() < VERSION_MAX {
                // Wait until the other nodes answer, since their answers show which versions they support.
                self.cluster.answering().await;
            }
            let has_risen = |meta: &Arc<MetaView>| {
                meta.documents_version >= documents_version && !self.cluster.is_version_rising(meta)
            };
            drop(self.cluster.meta_changes().wait_for(has_risen).await);
            if self.cluster.meta().has_version_min() {
                self.wait_for_kinds().await;
                self.barrier.wait().await;
            }
        };
        if timeout(wait_max, waiting).await.is_err() {
            tracing::warn!("the cluster does not have this program's version or built-in kinds yet");
        }
    }

    /// Waits until this node's catalog has the built-in kinds of the cluster's present version.
    pub(super) async fn wait_for_kinds(&self) {
        let version = self.cluster.meta().version();
        drop(self.kinds_loaded.clone().wait_for(|loaded| *loaded >= version).await);
        let with_kinds = self.cluster.meta().documents_version;
        let has_kinds = |catalog: &Arc<Catalog>| catalog.documents_version() >= with_kinds && catalog.knows(version);
        drop(self.catalog.clone().wait_for(has_kinds).await);
    }
}

/// Returns the marker kind whose presence keeps the cluster version from rising. It is retired, so that no list shows
/// it and no device can have it.
fn hold_kind() -> Kind {
    let yaml = format!("{{name: {HOLD_KIND}, description: '', source: '', attributes: []}}");
    Kind { is_retired: true, ..Kind::from_yaml(&yaml).expect("a kind needs only a name") }
}
