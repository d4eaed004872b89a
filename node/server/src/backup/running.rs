//! Marker objects through which concurrent backups to one vault know of each other. Nothing is deleted while a backup
//! is running, since no manifest refers to its objects yet.
//!
//! A marker's age is measured against another marker, so only the store's clock is involved. The marker of a running
//! backup is empty. If the store does not delete it at the end, it gets some content instead, so that later backups do
//! not wait for a backup that has ended.

use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use anyhow::anyhow;
use kvarter_conventions::time::MINUTE_US;
use ring::rand::{SecureRandom as _, SystemRandom};
use tokio::time::Instant;

use super::Vault;
use super::files::{is_digest, short_digest};

const FOLDER: &str = "running";
const RENEWAL_INTERVAL: Duration = Duration::from_secs(30);
/// A marker that has not been renewed for this long belongs to a backup that was killed or hangs.
const ABANDONED_US: u64 = 5 * MINUTE_US.unsigned_abs();
const ENDED: &[u8] = b"ended";

pub(super) struct Marker<'a> {
    vault: &'a Vault,
    name: String,
}

impl<'a> Marker<'a> {
    pub(super) async fn set(vault: &'a Vault) -> anyhow::Result<Self> {
        let mut id = [0; 16];
        SystemRandom::new().fill(&mut id).map_err(|_unspecified| anyhow!("the system has no random numbers"))?;
        let name = format!("{FOLDER}/{}", short_digest(id));
        vault.put(&name, Vec::new()).await?;
        Ok(Self { vault, name })
    }

    /// Renews the marker as long as `work` makes progress.
    pub(super) async fn renew_during<T>(&self, work: impl Future<Output = T>) -> T {
        tokio::select! {
            outcome = work => outcome,
            never = self.keep_renewing() => match never {},
        }
    }

    async fn keep_renewing(&self) -> ! {
        loop {
            let renewed = Instant::now();
            // There is deliberately no timer here: only progress of the work wakes this task. Otherwise a hanging
            // backup would look alive.
            poll_fn(|_| if renewed.elapsed() < RENEWAL_INTERVAL { Poll::Pending } else { Poll::Ready(()) }).await;
            // A failure is only logged. If objects get deleted because the marker has lapsed, the backup notices that
            // before it writes its manifest.
            if let Err(error) = self.vault.put(&self.name, Vec::new()).await {
                tracing::warn!(%error, "the marker of a running backup was not renewed");
            }
        }
    }

    /// Removes this marker, and those of backups that have ended or were abandoned. Returns the current time by the store's clock.
    pub(super) async fn remove(self) -> anyhow::Result<i64> {
        self.vault.put(&self.name, Vec::new()).await?;
        let markers = self.vault.objects(FOLDER).await?;
        let own = markers.iter().find(|marker| marker.name == self.name);
        let store_us = own.ok_or_else(|| anyhow!("{} does not list {}", self.vault, self.name))?.modified_us;
        if let Err(refusal) = self.vault.delete(&self.name).await {
            if let Err(error) = self.vault.put(&self.name, ENDED.to_vec()).await {
                tracing::warn!(%error, "the marker of a backup does not show that the backup has ended");
            }
            return Err(refusal);
        }
        for marker in markers.iter().filter(|marker| is_marker(&marker.name) && marker.name != self.name) {
            let has_ended = self.vault.content_bytes(marker.bytes) > 0;
            if has_ended || marker.modified_us.abs_diff(store_us) > ABANDONED_US {
                self.vault.delete(&marker.name).await?;
            }
        }
        Ok(store_us)
    }
}

pub(super) async fn is_any_running(vault: &Vault) -> anyhow::Result<bool> {
    Ok(vault.lengths(FOLDER).await?.iter().any(|(name, bytes)| is_marker(name) && *bytes == 0))
}

fn is_marker(name: &str) -> bool {
    name.split_once('/').is_some_and(|(_folder, id)| is_digest(id))
}
