//! Keeps the history of the shards that have a replica on this node, and answers queries.
//!
//! `kvarter_history` has the files. For each [`Replica`], `recorder` follows the log, `upkeep` merges and ends old files,
//! and `repair` verifies and replaces them. `query` finds a replica that answers, `lookup` searches its files, and `pages`
//! reads many series. `peers` calls other nodes, `uploads` copies files to an object store, and `backup` gives them to
//! `kvarter backup`. `sums` and `policy` say what outlives the readings. `moved` joins the names of moved devices.

mod answer;
mod backup;
mod lookup;
mod moved;
mod pages;
mod peers;
mod policy;
mod query;
mod recorder;
mod repair;
mod replica;
pub(crate) mod rows;
mod sums;
mod upkeep;
mod uploads;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use answer::with_summary;
use kvarter_actors::City;
use kvarter_cluster::ShardId;
use kvarter_history::SegmentStore;
use kvarter_languages::Languages;
pub(crate) use moved::Tenure;
use parking_lot::Mutex;
pub(crate) use policy::SummaryPolicy;
pub(crate) use query::{HistoryQuery, WantedSeries};
use replica::Replica;
use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::config::History as Settings;

/// Pause after a failure.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Pause before a directory that could not be opened is tried again.
const REOPEN_PAUSE: Duration = Duration::from_secs(30);

/// Such a thread gets a tenth of the time that another one gets on the same processor.
#[cfg(target_os = "linux")]
const BACKGROUND_NICENESS: i32 = 10;

/// The history on this node. Clones share it.
#[derive(Clone)]
pub(crate) struct History(Arc<Inner>);

struct Inner {
    dir: PathBuf,
    settings: Settings,
    /// For titles and reasons in answers.
    languages: Languages,
    replicas: Mutex<BTreeMap<ShardId, Arc<Replica>>>,
    /// A permit for each search that may run.
    searches: Arc<Semaphore>,
    /// A search of many series needs one of these too, so that exports leave room for the page.
    long_searches: Semaphore,
    /// Only one long series of a moved device is collected in memory at a time.
    long_joins: Semaphore,
    /// The first of the latest copies to an object store, if all have failed since.
    failing_since: Mutex<Option<Instant>>,
    /// The place for those copies belongs to another town.
    is_place_foreign: std::sync::atomic::AtomicBool,
}

impl History {
    pub(crate) fn new(dir: PathBuf, settings: Settings, languages: Languages) -> Self {
        let searches = Arc::new(Semaphore::new(query::SEARCHES_MAX));
        Self(Arc::new(Inner {
            dir,
            settings,
            languages,
            replicas: Mutex::default(),
            searches,
            long_searches: Semaphore::new(pages::QUERIES_AT_ONCE),
            long_joins: Semaphore::new(1),
            failing_since: Mutex::default(),
            is_place_foreign: false.into(),
        }))
    }

    /// Follows the shards that have a replica here, until `stop`.
    pub(crate) async fn keep(self, city: City, stop: CancellationToken) {
        if self.0.settings.days == 0 {
            return;
        }
        let mut shards = city.cluster().shards();
        let (mut tasks, mut recorders) = (JoinSet::new(), BTreeMap::<ShardId, AbortHandle>::new());
        loop {
            // One that has ended, in whatever way, goes on from its files.
            recorders.retain(|_, recorder| !recorder.is_finished());
            self.0.replicas.lock().retain(|shard, _| recorders.contains_key(shard));
            let here: Vec<ShardId> =
                shards.borrow_and_update().keys().copied().filter(|shard| *shard != ShardId::META).collect();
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

    /// Releases the replicas. They hold the city, whose cluster holds this history through `PeerRouter`.
    pub(crate) fn close(&self) {
        self.0.replicas.lock().clear();
    }

    /// Whether a damaged file has not been replaced.
    pub(crate) fn has_damaged_files(&self) -> bool {
        self.0.replicas.lock().values().any(|replica| replica.has_damaged_files())
    }

    /// Whether a shard's files are deleted for lack of room before `history.days`, or soon will be.
    pub(crate) fn lacks_space(&self) -> bool {
        self.replicas().iter().any(|replica| replica.store().outgrows(self.bounds(replica)))
    }

    /// Whether a shard's hours are reduced to days for lack of room.
    pub(crate) fn summaries_lack_space(&self) -> bool {
        self.replicas().iter().any(|replica| {
            let confirmed_us = replica.city.cluster().confirmed_time().0;
            self.with_sums(replica, |sums| replica.store().summaries_outgrow(confirmed_us, sums.summaries))
                == Some(true)
        })
    }

    pub(crate) fn summary_bytes(&self) -> u64 {
        self.replicas().iter().map(|replica| replica.store().summary_bytes()).sum()
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.0.settings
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

    /// Ends when the shard has no replica here any more.
    async fn keep_replica(self, replica: Arc<Replica>) {
        tokio::select! {
            _ended = self.record(&replica) => {}
            () = repair::fill_gaps(&replica) => {}
            () = repair::scrub(&replica) => {}
            () = self.keep_up(&replica) => {}
        }
    }

    fn replica(&self, shard: ShardId) -> Option<Arc<Replica>> {
        self.0.replicas.lock().get(&shard).cloned()
    }

    fn replicas(&self) -> Vec<Arc<Replica>> {
        self.0.replicas.lock().values().cloned().collect()
    }
}

/// Runs `work` on a thread for blocking work. `None`: it panicked, or the node stops.
///
/// A simulated node runs it at once, since a second thread would change the order of its tasks from run to run.
async fn run_blocking<T: Send + 'static>(city: &City, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    if city.cluster().ports().storage.blocks() { spawn_blocking(work).await.ok() } else { Some(work()) }
}

/// Like [`run_blocking`], on a thread that gives way to the node's other work when the processors are busy.
async fn in_background<T: Send + 'static>(city: &City, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    if !city.cluster().ports().storage.blocks() {
        return Some(work());
    }
    // A thread cannot raise its priority again, so one of the pool will not do.
    let on_own_thread = move || {
        let lowered = move || {
            // Only on Linux has each thread a priority of its own. If it cannot be set, the work is still done.
            #[cfg(target_os = "linux")]
            rustix::process::nice(BACKGROUND_NICENESS).ok();
            work()
        };
        std::thread::Builder::new().name("history".to_owned()).spawn(lowered).ok()?.join().ok()
    };
    spawn_blocking(on_own_thread).await.ok()?
}

/// The directory with the files of a shard, here and in an object store.
pub(crate) fn folder(shard: ShardId) -> String {
    format!("shard-{:05}", shard.0)
}
