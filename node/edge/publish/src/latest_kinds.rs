//! Keeps the published kinds up to date while a publisher runs, and notices when it loses a role that they need.

use std::sync::Arc;
use std::time::Duration;

use kvarter_api::Client;
use tokio::sync::Mutex;
use tokio::time::sleep;

use crate::selection::{DeviceSelection, PublishedKinds};

/// A revoked role stops the publisher after this time, and a new mark in a kind applies to the readings queued after it.
pub(crate) const REFRESH_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) struct LatestKinds<'a> {
    client: &'a Client,
    selection: &'a DeviceSelection,
    /// This is locked while the cluster is asked, so that an older answer cannot replace a newer one.
    kinds: Mutex<Arc<PublishedKinds>>,
}

impl<'a> LatestKinds<'a> {
    pub(crate) fn new(client: &'a Client, selection: &'a DeviceSelection, kinds: PublishedKinds) -> Self {
        Self { client, selection, kinds: Mutex::new(Arc::new(kinds)) }
    }

    /// Waits for a refresh that is in progress.
    pub(crate) async fn current(&self) -> Arc<PublishedKinds> {
        Arc::clone(&*self.kinds.lock().await)
    }

    /// Reads the kinds again. Fails if the publisher may no longer send all that its options name.
    pub(crate) async fn refresh(&self) -> anyhow::Result<()> {
        let mut kinds = self.kinds.lock().await;
        *kinds = Arc::new(Box::pin(self.selection.read_kinds(self.client)).await?);
        Ok(())
    }

    /// Fails once a role is revoked. It must run beside the source, which stands still while the target is down and the
    /// queue is full.
    pub(crate) async fn keep_refreshing(&self) -> anyhow::Result<!> {
        loop {
            sleep(REFRESH_INTERVAL).await;
            self.refresh().await?;
        }
    }
}
