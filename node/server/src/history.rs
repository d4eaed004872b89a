//! Keeps the history of the shards that have a replica on this node, and answers queries.
//!
//! The crate `kvarter_history` implements the files. Each [`Replica`] runs three tasks: `recorder` follows the log,
//! `upkeep` merges and expires old files, and `repair` verifies and replaces them. `room` limits their size, and
//! `departure` deletes those of a shard that has left the node. `erasing` rewrites them without erased readings.
//!
//! `query` finds a replica that can answer, `lookup` searches its files, and `pages` reads many series. `packed` is
//! the form of their answers for formulas. `past` lists the names under which a device's history is stored, and `moved` joins
//! them. `peers` calls other nodes, `uploads` copies files to an object store, and `backup` provides them to
//! `kvarter backup`. `sums` and `policy` define what is kept after the readings have expired.
//! [`crate::migration::history_rows`] attributes the rows that have no id.

pub(crate) mod answer;
mod backup;
mod departure;
mod erasing;
mod lookup;
mod moved;
mod packed;
mod pages;
mod past;
mod peers;
mod people;
mod policy;
mod query;
mod recorder;
mod repair;
mod replica;
mod room;
pub(crate) mod rows;
mod sums;
mod upkeep;
mod uploads;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use answer::with_summary;
pub(crate) use erasing::ERASED_WITHIN;
use kvarter_actors::City;
use kvarter_cluster::{DiskState, ShardId};
use kvarter_conventions::time::DAY;
use kvarter_history::SegmentStore;
use kvarter_languages::Languages;
pub(crate) use packed::{PackedPeriod, PackedReading, SeriesHistory};
use parking_lot::Mutex;
pub(crate) use past::{CLOCK_MARGIN_US, Past};
pub(crate) use policy::{Choice, SELECTED_MAX, SummaryPolicy};
pub(crate) use query::{HistoryQuery, WantedSeries};
use replica::Replica;
use room::Room;
use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::config::{Config, History as Settings};

/// Delay before a failed operation is retried.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Pause before a directory that could not be opened is tried again.
const REOPEN_PAUSE: Duration = Duration::from_secs(30);

/// Niceness of the threads for background work. Such a thread gets about a tenth of the CPU time of a normal thread
/// that it competes with.
#[cfg(target_os = "linux")]
const BACKGROUND_NICENESS: i32 = 10;

/// The history on this node. Clones share it.
#[derive(Clone)]
pub(crate) struct History(Arc<Inner>);

struct Inner {
    dir: PathBuf,
    settings: Settings,
    readings_room: Room,
    summaries_room: Room,
    /// The languages in which answers give titles and reasons.
    languages: Languages,
    /// Includes the shards that have left this node, until their files are deleted.
    replicas: Mutex<BTreeMap<ShardId, Arc<Replica>>>,
    /// Limits the number of concurrent searches.
    searches: Arc<Semaphore>,
    /// A search of many series needs one of these permits too, so that exports leave capacity for the queries of the
    /// web page.
    long_searches: Semaphore,
    /// A single permit, which limits memory use: only one query at a time may collect a long history of a moved device
    /// from under its several names.
    long_joins: Semaphore,
    /// Since when all copies to the object store have been failing, or `None` if the last one succeeded.
    failing_since: Mutex<Option<Instant>>,
    /// Whether the store to which history files are copied belongs to another installation (town).
    is_place_foreign: std::sync::atomic::AtomicBool,
    /// The number of consecutive checks for duplicates in that store that have failed to delete one.
    failed_sweeps: std::sync::atomic::AtomicU32,
    /// The files in that store from which erased readings could not be removed.
    copies_not_erased: Mutex<Vec<String>>,
}

impl History {
    pub(crate) fn new(dir: PathBuf, config: &Config, languages: Languages) -> Self {
        let searches = Arc::new(Semaphore::new(query::SEARCHES_MAX));
        Self(Arc::new(Inner {
            dir,
            settings: config.history.clone(),
            readings_room: Room::for_readings(config),
            summaries_room: Room::for_summaries(config),
            languages,
            replicas: Mutex::default(),
            searches,
            long_searches: Semaphore::new(pages::QUERIES_AT_ONCE),
            long_joins: Semaphore::new(1),
            failing_since: Mutex::default(),
            is_place_foreign: false.into(),
            failed_sweeps: std::sync::atomic::AtomicU32::new(0),
            copies_not_erased: Mutex::default(),
        }))
    }

    /// Records the history of every shard that has a replica on this node, until `stop` is cancelled.
    pub(crate) async fn keep(self, city: City, stop: CancellationToken) {
        if self.0.settings.days == 0 {
            return;
        }
        let mut shards = city.cluster().shards();
        let (mut tasks, mut recorders) = (JoinSet::new(), BTreeMap::<ShardId, AbortHandle>::new());
        tasks.spawn(crate::migration::summary_policy::convert(city.clone()));
        loop {
            // A recorder that has ended, for whatever reason, is started again below and continues from its files.
            recorders.retain(|_, recorder| !recorder.is_finished());
            self.0.replicas.lock().retain(|shard, _| recorders.contains_key(shard));
            let dir = self.0.dir.clone();
            let mut here = run_blocking(&city, move || departure::shards_in(&dir)).await.unwrap_or_default();
            here.extend(shards.borrow_and_update().keys());
            here.remove(&ShardId::META);
            for shard in here {
                if !recorders.contains_key(&shard)
                    && let Some(replica) = self.open(&city, shard).await
                {
                    self.0.replicas.lock().insert(shard, Arc::clone(&replica));
                    recorders.insert(shard, tasks.spawn(self.clone().keep_replica(replica)));
                }
            }
            tokio::select! {
                () = stop.cancelled() => break,
                changed = shards.changed() => if changed.is_err() { break },
                Some(_ended) = tasks.join_next() => sleep(RETRY_PAUSE).await,
                () = sleep(REOPEN_PAUSE) => {}
            }
        }
        self.close();
    }

    /// Drops the replicas, to break a reference cycle: they hold the city, whose cluster holds this history through its
    /// handler for peer requests.
    pub(crate) fn close(&self) {
        self.0.replicas.lock().clear();
    }

    /// How many days of history this node keeps. With 0, it keeps none.
    pub(crate) fn days(&self) -> u64 {
        self.0.settings.days
    }

    /// Whether any history file is damaged and has not been replaced yet.
    pub(crate) fn has_damaged_files(&self) -> bool {
        self.0.replicas.lock().values().any(|replica| replica.has_damaged_files())
    }

    /// Whether readings are being deleted before `history.days` for lack of space, or soon will be.
    pub(crate) fn lacks_space(&self, disk: DiskState) -> bool {
        let replicas = self.replicas();
        let used = replicas.iter().map(|replica| replica.store().bytes()).sum();
        self.0.readings_room.is_short(disk, used, |limit| {
            let projected = replicas.iter().map(|replica| replica.store().projected_bytes(self.age()));
            projected.fold(0, u64::saturating_add) > limit || replicas.iter().any(|it| self.cut_us(it).is_some())
        })
    }

    /// Whether summaries are being deleted early for lack of space, or soon will be. They grow for years, so nearly
    /// full room counts as too small.
    pub(crate) fn summaries_lack_space(&self, disk: DiskState) -> bool {
        self.0.summaries_room.is_short(disk, self.summary_bytes(), |_limit| true)
    }

    pub(crate) fn summary_bytes_max(&self, disk: DiskState) -> u64 {
        self.0.summaries_room.limit(disk, self.summary_bytes(), Vec::new())
    }

    pub(crate) fn summary_bytes(&self) -> u64 {
        self.replicas().iter().map(|replica| replica.store().summary_bytes()).sum()
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.0.settings
    }

    /// How long readings are kept.
    fn age(&self) -> Duration {
        Duration::from_secs(self.0.settings.days * DAY.as_secs())
    }

    /// The commit time up to which the replica's readings were deleted, if that was before `history.days`.
    fn cut_us(&self, replica: &Replica) -> Option<i64> {
        replica.store().cut_us(replica.city.cluster().confirmed_time().0, self.age())
    }

    async fn open(&self, city: &City, shard: ShardId) -> Option<Arc<Replica>> {
        let dir = self.0.dir.join(folder(shard));
        let opened = run_blocking(city, move || SegmentStore::open(&dir)).await?;
        let store = opened.inspect_err(|error| tracing::error!(%shard, %error, "no history is kept")).ok()?;
        for path in store.gaps(u64::MAX).into_iter().filter_map(|gap| gap.damaged) {
            tracing::error!(%shard, path = %path.display(), "a file of history is damaged");
        }
        Some(Arc::new(Replica::new(city.clone(), shard, store)))
    }

    /// Records, repairs and maintains the history of one replica. After the shard has left this node, returns when its
    /// files are deleted or it is back.
    async fn keep_replica(self, replica: Arc<Replica>) {
        tokio::select! {
            _ended = self.record(&replica) => {}
            () = repair::fill_gaps(&replica) => {}
            () = repair::scrub(&replica) => {}
            () = self.keep_up(&replica) => {}
            () = self.watch_undecided(&replica) => {}
            () = erasing::erase_from_files(&replica) => {}
        }
        tokio::select! {
            () = departure::delete_when_copied(&replica) => {}
            () = erasing::erase_from_files(&replica) => {}
        }
    }

    fn replica(&self, shard: ShardId) -> Option<Arc<Replica>> {
        self.present_or_departed(shard).filter(|replica| replica.city.cluster().shard(shard).is_some())
    }

    fn present_or_departed(&self, shard: ShardId) -> Option<Arc<Replica>> {
        self.0.replicas.lock().get(&shard).cloned()
    }

    fn replicas(&self) -> Vec<Arc<Replica>> {
        self.0.replicas.lock().values().cloned().collect()
    }
}

/// Runs `work` on a thread for blocking work. Returns `None` if it panicked or the node is stopping.
///
/// A simulated node runs the work in place, since a second thread would make the order of its tasks nondeterministic.
async fn run_blocking<T: Send + 'static>(city: &City, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    if city.cluster().ports().storage.blocks() { spawn_blocking(work).await.ok() } else { Some(work()) }
}

/// Like [`run_blocking`], but on a low-priority thread, which yields to the node's other work when the CPUs are busy.
async fn in_background<T: Send + 'static>(city: &City, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    if !city.cluster().ports().storage.blocks() {
        return Some(work());
    }
    // Use a new thread rather than one from the pool, since a thread cannot raise its priority again.
    let on_own_thread = move || {
        let lowered = move || {
            // Priorities are per thread only on Linux. If lowering it fails, the work is done anyway.
            #[cfg(target_os = "linux")]
            rustix::process::nice(BACKGROUND_NICENESS).ok();
            work()
        };
        std::thread::Builder::new().name("history".to_owned()).spawn(lowered).ok()?.join().ok()
    };
    spawn_blocking(on_own_thread).await.ok()?
}

/// Returns the name of the directory with a shard's history files, both on a node and in an object store.
pub(crate) fn folder(shard: ShardId) -> String {
    format!("shard-{:05}", shard.0)
}
