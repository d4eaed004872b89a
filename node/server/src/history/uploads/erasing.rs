//! Removes erased readings from the files in `history.copy_to`, including those that no node has any more.
//!
//! A pass reads the footers of the files in the shards that the pending erasures concern, and downloads a file only if
//! it may have their rows. It then notes in the store which erasures it has carried out. The leader of the meta group
//! does that. Another node steps in if the note in its store stays behind, as when each node copies to its own disk.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use kvarter_actors::City;
use kvarter_actors::erasures::{ReadingErasure, spans_of};
use kvarter_cluster::ShardId;
use kvarter_conventions::ErasedSpans;
use kvarter_conventions::time::DAY_US;
use kvarter_history::{may_have_erased, without_erased};
use rustix::io::Errno;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::{POLL_INTERVAL, claim};
use crate::backup::Vault;
use crate::backup::town::{self, Town};
use crate::history::erasing::{pause_after, shards_of};
use crate::history::{History, folder, in_background};

/// This folder has a note for each cluster, with a line for each erasure that has been carried out.
const NOTES: &str = "erasures";
/// A node that does not lead the meta group begins a pass when an erasure has waited this long.
const OVERDUE_US: i64 = 14 * DAY_US;
/// The pause between two passes, within which any upload that began before an erasure ends. It is also the shortest
/// pause after a failure.
const SETTLING: Duration = Duration::from_mins(10);
/// A file is written this many times if the store fails, or returns other content afterwards.
const PUT_ATTEMPTS: u32 = 3;
/// A footer is looked for in this many bytes at the end of a file. It takes about 1 KB for 10,000 rows.
const TAIL_BYTES: [u64; 2] = [32 << 10, 2 << 20];

/// How far this node has got with the erasures that the store's note lacks.
#[derive(Default)]
struct Progress {
    /// New erasures are appended, so that a file is not checked for the earlier ones again.
    pending: Vec<ReadingErasure>,
    /// Each file is free of this many of the first `pending` erasures.
    clean_files: BTreeMap<String, usize>,
    /// The passes have taken this long since the last pause.
    work: Duration,
}

fn note_line(erasure: &ReadingErasure) -> String {
    format!("{:016x} {} {}", erasure.id, erasure.begin_us, erasure.end_us)
}

fn is_cluster_id(name: &str) -> bool {
    name.len() == 32 && u128::from_str_radix(name, 16).is_ok()
}

impl History {
    /// Keeps the copy clean, and never returns if the settings name a destination in `copy_to`.
    pub(crate) async fn erase_from_copies(self, city: City) {
        let place = &self.0.settings.copy_to;
        if place.is_empty() {
            return;
        }
        let mut finished = 0;
        let mut progress = Progress::default();
        loop {
            sleep(POLL_INTERVAL).await;
            let erasures = city.catalog().borrow().erasures().clone();
            if erasures.revision == finished {
                continue;
            }
            let outcome = self.erase_if_due(&city, &erasures.all, &mut progress).await;
            let pause = pause_after(std::mem::take(&mut progress.work));
            match outcome {
                Ok(true) => {
                    finished = erasures.revision;
                    progress = Progress::default();
                    self.0.copies_not_erased.lock().clear();
                    sleep(pause).await;
                }
                Ok(false) => sleep(pause.max(SETTLING)).await,
                Err(error) => {
                    tracing::warn!(place, error = format!("{error:#}"), "copied history may keep erased readings");
                    *self.0.copies_not_erased.lock() = vec![place.clone()];
                    sleep(SETTLING).await;
                }
            }
        }
    }

    /// Returns whether the store is free of `erasures`.
    async fn erase_if_due(
        &self,
        city: &City,
        erasures: &[ReadingErasure],
        progress: &mut Progress,
    ) -> anyhow::Result<bool> {
        let cluster = city.cluster();
        let meta = cluster.meta();
        let id = format!("{:032x}", meta.cluster.context("the cluster is not formed yet")?.0);
        let place = self.0.settings.copy_to.clone();
        let store = spawn_blocking(move || Vault::open_plain(&place)).await??;
        if !claim(&store, &town::id(&meta), &id).await? {
            return Ok(true);
        }
        let note_name = format!("{NOTES}/{id}");
        let note = store.get_if_present(&note_name).await?.unwrap_or_default();
        let noted: BTreeSet<_> = String::from_utf8_lossy(&note).lines().map(str::to_owned).collect();
        let lacking: Vec<_> = erasures.iter().filter(|erasure| !noted.contains(&note_line(erasure))).collect();
        let Some(oldest_us) = lacking.iter().map(|erasure| erasure.erased_us).min() else { return Ok(true) };
        let is_leader = cluster.leader(ShardId::META).is_some_and(|(leader, _)| leader == cluster.node());
        if !is_leader && cluster.confirmed_time().0 < oldest_us + OVERDUE_US {
            return Ok(false);
        }
        let known: BTreeSet<_> = progress.pending.iter().map(note_line).collect();
        progress.pending.extend(lacking.into_iter().filter(|erasure| !known.contains(&note_line(erasure))).cloned());
        let mut own: Vec<String> = Town::of(&meta.documents).ancestors.into_iter().map(|it| it.cluster).collect();
        own.push(id);
        if !self.pass(city, &store, &own, progress).await? {
            return Ok(false);
        }
        sleep(SETTLING).await;
        if !self.pass(city, &store, &own, progress).await? {
            return Ok(false);
        }
        let note: String = erasures.iter().map(|erasure| note_line(erasure) + "\n").collect();
        store.put(&note_name, note.into()).await?;
        Ok(true)
    }

    /// Checks the files that are not known to be clean, and returns whether all are now. `own` are the ids of this
    /// cluster, which comes last, and of those from which it was restored.
    async fn pass(&self, city: &City, store: &Vault, own: &[String], progress: &mut Progress) -> anyhow::Result<bool> {
        let began = Instant::now();
        let Progress { pending, clean_files, work } = progress;
        let mut scopes = BTreeMap::new();
        let mut failed = Vec::new();
        let mut files = BTreeMap::new();
        for name in store.folders("").await? {
            match files_in(store, &name).await {
                Ok(found) => files.extend(found),
                Err(error) => {
                    tracing::warn!(name, error = format!("{error:#}"), "a copy of history cannot be listed");
                    failed.push(name);
                }
            }
        }
        for (name, bytes) in files {
            let [cluster, shard, file] = name.split('/').collect::<Vec<_>>()[..] else { continue };
            let clean_count = clean_files.get(&name).copied().unwrap_or(0);
            if !file.ends_with(".parquet") || clean_count == pending.len() {
                continue;
            }
            let scope = scopes.entry(clean_count).or_insert_with(|| Scope::of(city, &pending[clean_count..]));
            // Another cluster may have had the district in another shard.
            if own.last().is_some_and(|id| id == cluster) && !scope.folders.contains(shard) {
                continue;
            }
            // Another folder may be that of an abandoned restore, or of a town that shares the store.
            let erased = if own.iter().any(|own| own == cluster) { &scope.spans } else { &scope.spans_by_id };
            match erase_in(city, store, &name, bytes, Arc::clone(erased)).await {
                Ok(()) => drop(clean_files.insert(name, pending.len())),
                Err(error) => {
                    tracing::warn!(name, error = format!("{error:#}"), "a copy of history keeps erased readings");
                    failed.push(name);
                }
            }
        }
        *work += began.elapsed();
        let is_clean = failed.is_empty();
        *self.0.copies_not_erased.lock() = failed;
        Ok(is_clean)
    }
}

/// The folders and the spans in which a pass looks for the rows of some erasures.
struct Scope {
    folders: BTreeSet<String>,
    spans: Arc<ErasedSpans>,
    spans_by_id: Arc<ErasedSpans>,
}

impl Scope {
    fn of(city: &City, erasures: &[ReadingErasure]) -> Self {
        let spans = spans_of(erasures);
        let folders = shards_of(city, erasures).into_iter().map(folder).collect();
        Self { folders, spans_by_id: spans.only_by_id().into(), spans: spans.into() }
    }
}

/// Lists the lengths of the files in the shards below `folder`, which is a cluster's, a renamed copy, or unrelated.
async fn files_in(store: &Vault, folder: &str) -> anyhow::Result<BTreeMap<String, u64>> {
    let is_closed = |error: &io::Error| {
        error.kind() == io::ErrorKind::PermissionDenied || Errno::from_io_error(error) == Some(Errno::LOOP)
    };
    let shards = match store.folders(folder).await {
        // An unrelated folder such as `lost+found` must not stop every erasure.
        Err(error) if !is_cluster_id(folder) && error.downcast_ref().is_some_and(is_closed) => Vec::new(),
        listed => listed?,
    };
    let mut files = BTreeMap::new();
    for shard in shards.iter().filter(|name| name.starts_with("shard-")) {
        files.extend(store.tidy(&format!("{folder}/{shard}")).await?);
    }
    Ok(files)
}

/// Tells whether the footer of a file with this number of `bytes` rules out erased rows.
async fn is_ruled_out(store: &Vault, name: &str, bytes: u64, erased: &ErasedSpans) -> bool {
    for start in TAIL_BYTES.map(|tail_bytes| bytes.saturating_sub(tail_bytes)) {
        // The download of the whole file reports a failure.
        let Ok(tail) = store.get_range(name, start..bytes).await else { return false };
        if let Ok(may_have) = may_have_erased(start, tail, erased) {
            return !may_have;
        }
    }
    false
}

async fn erase_in(city: &City, store: &Vault, name: &str, bytes: u64, erased: Arc<ErasedSpans>) -> anyhow::Result<()> {
    if is_ruled_out(store, name, bytes, &erased).await {
        return Ok(());
    }
    let Some(old) = store.get_if_present(name).await? else { return Ok(()) };
    let rewritten = in_background(city, move || without_erased(Bytes::from(old), &erased)).await;
    let Some(new) = rewritten.context("the node stops")?? else { return Ok(()) };
    let put = async || {
        store.put(name, new.clone()).await?;
        ensure!(store.get(name).await? == new, "the store returns other content than it was given");
        Ok(())
    };
    for _ in 1..PUT_ATTEMPTS {
        if put().await.is_ok() {
            return Ok(());
        }
        sleep(POLL_INTERVAL / 5).await;
    }
    put().await
}
