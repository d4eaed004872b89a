//! The audit log on this node: takes entries, writes them to files, and keeps copies of the other nodes' files.
//!
//! Start at [`Audit::record`] and [`Audit::search`]. `api/audit/call.rs` decides which calls become entries. The design is in
//! `node/docs/decisions/audit.md`.

mod attempts;
mod copies;
mod drills;
mod entry;
mod files;
mod log;
mod search;
#[cfg(test)]
mod tests;

use std::io::{self, Read as _};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use kvarter_cluster::{Cluster, NodeId};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

pub(crate) use self::entry::{Entry, Outcome};
pub(crate) use self::log::AuditLog;
pub(crate) use self::search::{AuditCursor, AuditFilter, AuditPage};

/// The method name in audit entries about logins and sessions of the web page, which do not pass through the API
/// boundary.
pub(crate) const LOG_IN: &str = "LogIn";

/// Pause between two writes of the audit log, so that a busy node syncs its files at most ten times a second.
const WRITE_PAUSE: Duration = Duration::from_millis(100);
/// How often the node fetches new audit entries from other nodes, deletes old files, and writes the counts of repeated
/// calls whose counting period has ended.
const COPY_INTERVAL: Duration = Duration::from_secs(1);
/// How long a search waits for the newest entries of other nodes.
const COPY_WAIT: Duration = Duration::from_secs(3);

/// Handle to this node's audit log. Clones share the same log.
#[derive(Clone)]
pub(crate) struct Audit {
    log: Arc<AuditLog>,
    cluster: Arc<Cluster>,
}

impl Audit {
    pub(crate) fn new(log: Arc<AuditLog>, cluster: Arc<Cluster>) -> Self {
        log.follow(cluster.calendar());
        log.report_gap(cluster.node().0);
        Self { log, cluster }
    }

    /// For how many days entries are kept.
    pub(crate) fn days(&self) -> u64 {
        self.log.days()
    }

    /// Adds `entry` with the current time and this node's id, without waiting for the disk. The entry must name people
    /// by pseudonym, and contain no secret.
    ///
    /// Calls that are repeatedly refused or denied are only counted, and get no entries of their own. So are most calls
    /// made by a fault-injection drill.
    pub(crate) fn record(&self, entry: Entry) {
        self.log.record(Entry { node: self.cluster.node().0, ..entry });
    }

    /// Returns the problems to raise as alarms: failures of the audit log, and callers whose calls are often denied.
    pub(crate) fn complaints(&self) -> Vec<String> {
        self.log.complaints()
    }

    /// Returns one page of matching entries from all nodes. First waits for the other nodes' newest entries.
    pub(crate) async fn search(
        &self,
        filter: AuditFilter,
        cursor: Option<AuditCursor>,
        entries_max: usize,
    ) -> io::Result<AuditPage> {
        let mut warnings = self.gather().await;
        if filter.begin_us.is_some_and(|begin_us| files::day_of(begin_us) < self.log.first_day()) {
            warnings.push(format!("entries from before {} are no longer kept: see `audit.days`", self.log.first_day()));
        }
        let search = move |log: &AuditLog| search::page(log.files(), &filter, cursor, entries_max);
        let mut page = self.log.blocking(search).await?;
        page.warnings.append(&mut warnings);
        Ok(page)
    }

    /// Returns the names and lengths of all nodes' audit files, after fetching their newest entries.
    pub(crate) async fn files(&self) -> Vec<(String, u64)> {
        // Ignore nodes that do not answer. Their newest entries will be in a later backup.
        self.gather().await;
        self.log.files().index(|index| index.lengths.clone()).into_iter().collect()
    }

    /// Reads a part of one of [`Self::files`]. Returns `None` if that file has been deleted.
    pub(crate) async fn read(&self, name: String, offset: u64, bytes_max: u64) -> io::Result<Option<Vec<u8>>> {
        if !self.log.files().index(|index| index.lengths.contains_key(&name)) {
            return Ok(None);
        }
        let read = move |log: &AuditLog| {
            let mut content = Vec::new();
            log.files().read(&name, offset)?.take(bytes_max).read_to_end(&mut content)?;
            Ok(Some(content))
        };
        self.log.blocking(read).await
    }

    /// Writes this node's newest entries, and fetches those of the other nodes. Returns a warning for each failure.
    async fn gather(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if let Err(error) = self.log.blocking(AuditLog::write_with_counts).await {
            warnings.push(format!("{} cannot write its newest entries: {error}", self.cluster.node()));
        }
        let copies = self.others().into_iter().map(async |node| {
            let copied = timeout(COPY_WAIT, copies::fetch(&self.log, &self.cluster, node, true)).await;
            let problem = match copied {
                Ok(copied) => copied.err()?.to_string(),
                Err(_elapsed) => "they are still being copied".to_owned(),
            };
            Some(format!("entries of {node} may be missing: {problem}"))
        });
        warnings.extend(join_all(copies).await.into_iter().flatten());
        warnings
    }

    /// Writes, copies and deletes files until `stop`, and then writes what is left.
    pub(crate) async fn keep(self, stop: CancellationToken) {
        let writing = async {
            loop {
                drop(timeout(COPY_INTERVAL, self.log.recorded()).await);
                // A failed write is reported as an alarm, and its entries stay pending for the next attempt.
                drop(self.log.blocking(AuditLog::write).await);
                sleep(WRITE_PAUSE).await;
            }
        };
        let copying = async {
            loop {
                sleep(COPY_INTERVAL).await;
                self.copy_and_prune().await;
            }
        };
        stop.run_until_cancelled(async { tokio::join!(writing, copying) }).await;
        if let Err(error) = self.log.blocking(AuditLog::write_with_counts).await {
            tracing::error!(%error, "the newest entries of the audit log are lost");
        }
    }

    async fn copy_and_prune(&self) {
        for node in self.others().into_iter().filter(|node| self.cluster.has_route(*node)) {
            // Ignore errors here, because an unresponsive node and a failed write have their own alarms.
            drop(copies::fetch(&self.log, &self.cluster, node, false).await);
        }
        if let Err(error) = self.log.blocking(AuditLog::prune).await {
            tracing::warn!(%error, "old files of the audit log cannot be deleted");
        }
    }

    fn others(&self) -> Vec<NodeId> {
        self.cluster.meta().nodes.keys().copied().filter(|node| *node != self.cluster.node()).collect()
    }
}
