//! The history of one shard on this node. It is shared by queries, and by the tasks that record, merge and repair it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use kvarter_actors::version::STATED_USE_VERSION;
use kvarter_actors::{Attribute, Catalog, City, Kind};
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceId;
use kvarter_history::{Bearer, Draft, Format, Gap, NamedReadings, Owner, Row, SegmentStore, Series, WithdrawnReadings};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use super::run_blocking;

pub(super) struct Replica {
    pub(super) city: City,
    pub(super) shard: ShardId,
    pub(super) contents: Mutex<Contents>,
    /// A lock that is held while files in the directory are changed, so that `contents` need not be locked during I/O.
    directory: Mutex<()>,
    pub(super) progress: watch::Sender<Progress>,
    /// Notified when a query is waiting, to wake the task that records the log's entries in the history.
    pub(super) query_waits: Notify,
    /// Notified when the files have changed, to end the pause between two repair attempts.
    pub(super) files_changed: Notify,
    /// Whether a device about people needs a decision about its summaries.
    pub(super) awaits_decision: AtomicBool,
    /// The paths of the files from which erased readings could not be removed.
    pub(super) not_erased: Mutex<Vec<String>>,
}

/// All history of a replica: its files, a `full` draft that is being written to the next file, and the `draft` that
/// collects newer rows in memory.
pub(super) struct Contents {
    pub(super) store: SegmentStore,
    pub(super) full: Option<Arc<Draft>>,
    pub(super) draft: Draft,
}

/// The last log entry that was recorded in the history, and when it was committed.
#[derive(Clone, Copy)]
pub(super) struct Progress {
    pub(super) index: u64,
    pub(super) time_us: i64,
}

impl Replica {
    pub(super) fn new(city: City, shard: ShardId, store: SegmentStore) -> Self {
        Self {
            city,
            shard,
            progress: watch::Sender::new(Progress { index: store.last(), time_us: 0 }),
            contents: Mutex::new(Contents { draft: Draft::after(store.last()), store, full: None }),
            directory: Mutex::default(),
            query_waits: Notify::new(),
            files_changed: Notify::new(),
            awaits_decision: AtomicBool::new(false),
            not_erased: Mutex::default(),
        }
    }

    pub(super) fn store(&self) -> SegmentStore {
        let format = self.format();
        self.contents.lock().store.clone().with_format(format)
    }

    /// The newest format of files that every node of the cluster can read, also after a rollback.
    pub(super) fn format(&self) -> Format {
        if self.city.cluster().meta().version() >= STATED_USE_VERSION { Format::Version13 } else { Format::Version12 }
    }

    pub(super) fn has_damaged_files(&self) -> bool {
        self.contents.lock().gaps().iter().any(|gap| gap.damaged.is_some())
    }

    /// The kind of the device `{district}/{device}`, and when it got that name.
    pub(super) fn registration(&self, device: &str) -> Option<(String, i64)> {
        let view = self.city.view(self.shard)?;
        let twin = view.state.device_named(device)?;
        Some((twin.kind().to_owned(), twin.named_us()))
    }

    /// The age at which a value of the device of `kind` that has or had `name` is stale. `None`: never.
    pub(super) fn stale_after_us(
        &self,
        name: &str,
        id: Option<DeviceId>,
        kind: &Kind,
        attribute: &Attribute,
        catalog: &Catalog,
    ) -> Option<i64> {
        match self.city.view(self.shard) {
            Some(view) => view.state.stale_after_us(name, id, kind, attribute, catalog),
            None => attribute.stale_after_us(),
        }
    }

    /// The kind of a registered or retired device with an id, if its life is stored in this shard.
    pub(super) fn kind_of(&self, Owner { name, id, .. }: Owner<'_>) -> Option<String> {
        let id = id?;
        let state = &self.city.view(self.shard)?.state;
        if let Some(twin) = state.device_named(name).filter(|twin| twin.id() == Some(id)) {
            return Some(twin.kind().to_owned());
        }
        Some(state.bearers(name).lives().iter().find(|life| life.device_id() == Some(id))?.kind.clone())
    }

    /// Returns, for each of `names`, the twin that has it and the twins whose retirement or move is in no file yet.
    pub(super) fn unwritten_bearers<'a>(&self, names: impl Iterator<Item = &'a str>) -> BTreeMap<&'a str, Vec<Bearer>> {
        let mut all: BTreeMap<_, Vec<_>> = names.map(|name| (name, Vec::new())).collect();
        for (name, row) in self.contents.lock().drafts().flat_map(Draft::ends_of_names) {
            all.get_mut(name).into_iter().for_each(|bearers| bearers.extend(Bearer::ended_by(&row)));
        }
        let view = self.city.view(self.shard);
        for (name, bearers) in &mut all {
            let twin = view.as_ref().and_then(|view| view.state.device_named(name));
            bearers.extend(twin.map(|twin| Bearer { id: twin.id(), kind: twin.kind().to_owned(), until_us: i64::MAX }));
        }
        all
    }

    /// When the device `{district}/{device}` moved to its district, if it has come from another one.
    pub(super) fn moved_us(&self, device: &str) -> Option<i64> {
        self.city.view(self.shard)?.state.arrival_us(device)
    }

    /// Returns the imports that were undone in this shard and the erased spans, or `None` if the replica is gone.
    pub(super) fn undone_imports(&self) -> Option<WithdrawnReadings> {
        let erased = Some(Arc::clone(&self.city.catalog().borrow().erasures().spans));
        Some(WithdrawnReadings { ids: self.city.view(self.shard)?.state.undone_imports(), erased })
    }

    /// Changes the replica's files on a thread for blocking work. Returns `None` if `change` panicked or the node is
    /// stopping.
    pub(super) async fn change_store<T: Send + 'static>(
        self: &Arc<Self>,
        change: impl FnOnce(&mut SegmentStore) -> T + Send + 'static,
    ) -> Option<T> {
        let replica = Arc::clone(self);
        let changed = run_blocking(&self.city, move || {
            let _exclusive = replica.directory.lock();
            let mut store = replica.store();
            let outcome = change(&mut store);
            replica.contents.lock().store = store;
            outcome
        });
        changed.await
    }

    /// Verifies a file and returns its path. Returns `None` if the file is damaged, unreadable or gone.
    pub(super) async fn verified(self: &Arc<Self>, name: &str) -> Option<Arc<Path>> {
        let name = name.to_owned();
        let verified = self.change_store(move |store| store.verify(&name).map(|()| store.path(&name))).await?;
        verified.unwrap_or_else(|error| {
            tracing::error!(shard = %self.shard, %error, "a file of history is damaged or unreadable");
            self.files_changed.notify_one();
            None
        })
    }
}

impl Contents {
    /// Returns the index of the first log entry whose rows are still in memory.
    pub(super) fn draft_first(&self) -> u64 {
        self.full.as_deref().unwrap_or(&self.draft).first()
    }

    pub(super) fn gaps(&self) -> Vec<Gap> {
        self.store.gaps(self.draft_first())
    }

    /// Returns the rows of a series that are not written to a file yet.
    pub(super) fn recent(&self, series: Series<'_>) -> Vec<Row> {
        self.drafts().flat_map(|draft| draft.find(series)).collect()
    }

    /// Returns, for each of the sorted `series`, the rows that are not in a file yet. Only readings, and rows that
    /// record a device's retirement, are included.
    pub(super) fn recent_of_many(&self, series: &[Series<'_>]) -> Vec<Vec<Row>> {
        let mut rows = vec![Vec::new(); series.len()];
        self.drafts().for_each(|draft| draft.find_many(series, &mut rows));
        rows
    }

    /// Returns the readings of all series within `span` that are not in a file yet.
    pub(super) fn recent_within(&self, span: &Range<i64>) -> NamedReadings {
        let mut readings = NamedReadings::new();
        self.drafts().for_each(|draft| draft.find_within(span, &mut readings));
        readings
    }

    fn drafts(&self) -> impl Iterator<Item = &Draft> {
        let unwritten = self.full.as_deref().filter(|full| full.last() > self.store.last());
        unwritten.into_iter().chain([&self.draft])
    }
}
