//! Keeps the history of the shards that have a replica on this node, and answers queries.
//!
//! `kvarter_history` has the files. For each [`Replica`], `recorder` follows the log and `repair` verifies and replaces
//! files. `query` searches, `peers` calls other nodes, `uploads` copies files to an object store, and `backup`
//! gives them to `kvarter backup`. `sums` says what outlives the files.

mod answer;
mod backup;
mod peers;
mod query;
mod recorder;
mod repair;
mod replica;
pub(crate) mod rows;
mod sums;
mod uploads;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::City;
use kvarter_cluster::ShardId;
use kvarter_history::Shelf;
use kvarter_languages::Languages;
use parking_lot::Mutex;
pub(crate) use query::HistoryQuery;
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

    /// Releases the replicas. They hold the city, whose cluster holds this history through `Door`.
    pub(crate) fn close(&self) {
        self.0.replicas.lock().clear();
    }

    /// Whether a damaged file has not been replaced.
    pub(crate) fn has_damaged_files(&self) -> bool {
        self.0.replicas.lock().values().any(|replica| replica.has_damaged_files())
    }

    /// Whether a shard's files are deleted for lack of room before `history.days`, or soon will be.
    pub(crate) fn lacks_room(&self) -> bool {
        // `bounds` takes the same lock.
        let replicas: Vec<_> = self.0.replicas.lock().values().cloned().collect();
        replicas.iter().any(|replica| replica.shelf().outgrows(self.bounds(replica)))
    }

    async fn open(&self, city: &City, shard: ShardId) -> Option<Arc<Replica>> {
        let dir = self.0.dir.join(folder(shard));
        let opened = run_blocking(city, move || Shelf::open(&dir)).await?;
        let shelf = opened.inspect_err(|error| tracing::error!(%shard, %error, "no history is kept")).ok()?;
        for path in shelf.gaps(u64::MAX).into_iter().filter_map(|gap| gap.damaged) {
            tracing::error!(%shard, path = %path.display(), "a file of history is damaged");
        }
        Some(Arc::new(Replica::new(city.clone(), shard, shelf)))
    }

    /// Ends when the shard has no replica here any more.
    async fn keep_replica(self, replica: Arc<Replica>) {
        tokio::select! {
            _ended = self.record(&replica) => {}
            () = repair::fill_gaps(&replica) => {}
            () = repair::scrub(&replica) => {}
        }
    }

    fn replica(&self, shard: ShardId) -> Option<Arc<Replica>> {
        self.0.replicas.lock().get(&shard).cloned()
    }
}

/// Runs `work` on a thread for blocking work. `None`: it panicked, or the node stops.
///
/// A simulated node runs it at once, since a second thread would change the order of its tasks from run to run.
async fn run_blocking<T: Send + 'static>(city: &City, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    if city.cluster().ports().storage.blocks() { spawn_blocking(work).await.ok() } else { Some(work()) }
}

/// The directory with the files of a shard, here and in an object store.
pub(crate) fn folder(shard: ShardId) -> String {
    format!("shard-{:05}", shard.0)
}
