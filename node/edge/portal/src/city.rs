//! The modules' only way to the cluster. Reads are cached and writes have a budget, so the cluster's load has a bound
//! that does not depend on the number of visitors.

mod cached;
mod published;

use std::any::{Any, TypeId};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::{
    Caller, ClusterStatus, Device, ErrorReason, Kind, NotePortalStoreRequest, PatchDesiredRequest, Twin, Value,
};
use kvarter_api::{ApiError, Client, DeviceName, TwinSelection, without_drills};
use kvarter_kit::guard::RateLimit;
use kvarter_kit::time;
use kvarter_records::catalog::Kinds;
use kvarter_records::{Change, Record, patch};
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::task::TaskTracker;

pub(crate) use self::cached::Snapshot;
use self::cached::{Cached, Fetched};
use crate::limits::{Refusals, SparseLog};
use crate::monitoring::{Metrics, count_outcome};
use crate::{Language, Problem};

/// Twins of one kind in the copy.
const LISTED_MAX: usize = 200_000;
/// After a list, the cluster is left alone for this long, and for a further time for each twin in it.
const LIST_PAUSE: Duration = Duration::from_millis(400);
const LIST_PAUSE_PER_TWIN: Duration = Duration::from_millis(1);
/// A town that is being set up sees its first streets or stops soon.
const EMPTY_REFRESH: Duration = Duration::from_secs(5);
const KINDS_REFRESH: Duration = Duration::from_secs(30);
const TWIN_REFRESH: Duration = Duration::from_secs(2);
const TWINS_KEPT: usize = 1_000;
/// Reads of single twins, and writes, in a second.
const READS_MAX: u32 = 100;
const WRITES_MAX: u32 = 80;

/// What a module keeps of each twin of a kind.
pub(crate) trait Listed: Sized + Send + Sync + 'static {
    type Kind: kvarter_control::Kind;
    const KIND: &'static str = <Self::Kind as kvarter_control::Kind>::NAME;
    /// The age at which the list is read again.
    const REFRESH: Duration;

    /// `None` leaves the twin out. Rows are empty: [`City::decode`] adds them.
    fn read(record: &Record<'_, Self::Kind>) -> Option<Self>;

    fn of(twin: &Twin) -> Option<Self> {
        Self::read(&Record::of(twin))
    }

    /// Adds the rows of the twin's lists, by the columns of the cluster's kind.
    fn with_rows(self, _twin: &Twin, _kind: Option<&Kind>) -> Option<Self> {
        Some(self)
    }
}

type CachedTwin = Arc<Cached<Option<Twin>>>;

pub(crate) struct City {
    calls: Arc<Calls>,
    /// A `Cached<Vec<T>>` for each `T` that was asked for.
    lists: Mutex<BTreeMap<TypeId, Arc<dyn Any + Send + Sync>>>,
    /// The one used last is first.
    twins: Mutex<VecDeque<(DeviceName, CachedTwin)>>,
    published: published::Copies,
    /// For the schemas of published files.
    english: Language,
    writes_by_kind: Mutex<BTreeMap<String, u64>>,
}

struct Calls {
    client: Client,
    /// Only reads, which end with the process.
    tasks: TaskTracker,
    kinds: Cached<Kinds>,
    reads: Mutex<RateLimit>,
    writes: Mutex<RateLimit>,
    refusals: Refusals,
    metrics: Metrics,
    log: SparseLog,
}

impl City {
    pub(crate) fn new(client: Client, metrics: Metrics, english: Language) -> Self {
        let calls = Calls {
            client,
            tasks: TaskTracker::new(),
            kinds: Cached::default(),
            reads: RateLimit::new(READS_MAX).into(),
            writes: RateLimit::new(WRITES_MAX).into(),
            refusals: Refusals::new("calls", &metrics),
            metrics,
            log: SparseLog::new(),
        };
        Self {
            calls: Arc::new(calls),
            lists: Mutex::default(),
            twins: Mutex::default(),
            published: published::Copies::default(),
            english,
            writes_by_kind: Mutex::default(),
        }
    }

    /// The cluster's time. This machine's clock may be wrong.
    pub(crate) fn now(&self) -> Timestamp {
        self.calls.now()
    }

    pub(crate) async fn all<T: Listed>(&self) -> Result<Snapshot<Vec<T>>, Problem> {
        let writes = self.writes_by_kind.lock().get(T::KIND).copied().unwrap_or(0);
        self.list_after(writes).await
    }

    /// Unlike [`Self::all`], it does not wait for the portal's latest writes.
    pub(crate) async fn count<T: Listed>(&self, counts: impl Fn(&T) -> bool) -> Result<usize, Problem> {
        Ok(self.list_after::<T>(0).await?.iter().filter(|one| counts(one)).count())
    }

    async fn list_after<T: Listed>(&self, writes: u64) -> Result<Snapshot<Vec<T>>, Problem> {
        let list =
            Arc::clone(self.lists.lock().entry(TypeId::of::<T>()).or_insert_with(|| Arc::<Cached<Vec<T>>>::default()));
        let list: &Cached<Vec<T>> = list.downcast_ref().expect("it is stored by its type");
        list.get(&self.calls.tasks, self.calls.client.clock(), writes, Arc::clone(&self.calls).list()).await
    }

    /// All visitors share the budget for these reads, so look for a name that a stranger gives in [`Self::all`] first.
    pub(crate) async fn twin(&self, name: &DeviceName) -> Result<Snapshot<Option<Twin>>, Problem> {
        let cached = self.cached_twin(name);
        let calls = Arc::clone(&self.calls);
        let name = name.clone();
        let read = async move {
            Ok(Fetched { value: calls.twin(&name).await?, fresh_for: TWIN_REFRESH, pause: Duration::ZERO })
        };
        cached.get(&self.calls.tasks, self.calls.client.clock(), 0, read).await
    }

    /// Never from the copy, for decisions that must not rest on old data.
    pub(crate) async fn current_twin(&self, name: &DeviceName) -> Result<Option<Twin>, Problem> {
        self.calls.twin(name).await
    }

    /// Never from the copy, and without a budget: not for visitors' requests.
    pub(crate) async fn current_all<T: Listed>(&self) -> Result<Vec<T>, Problem> {
        Ok(Arc::clone(&self.calls).list().await?.value)
    }

    /// Never from the copy, and without a budget.
    pub(crate) async fn status(&self) -> Result<ClusterStatus, Problem> {
        self.calls.observe(self.calls.client.cluster_status()).await
    }

    /// Tells the cluster whether deletions in the portal's store keep failing. It needs no budget.
    pub(crate) async fn note_store(&self, report: NotePortalStoreRequest) -> Result<(), Problem> {
        self.calls.observe(self.calls.client.note_portal_store(report)).await
    }

    /// The portal's own rights. Never from the copy, and without a budget.
    pub(crate) async fn caller(&self) -> Result<Caller, Problem> {
        self.calls.observe(self.calls.client.caller()).await
    }

    fn cached_twin(&self, name: &DeviceName) -> CachedTwin {
        let mut twins = self.twins.lock();
        let index = twins.iter().position(|(known, _)| known == name);
        let cached = index.and_then(|index| twins.remove(index)).map(|(_, cached)| cached).unwrap_or_default();
        twins.push_front((name.clone(), Arc::clone(&cached)));
        twins.truncate(TWINS_KEPT);
        cached
    }

    pub(crate) async fn kinds(&self) -> Result<Snapshot<Kinds>, Problem> {
        self.calls.kinds().await
    }

    /// A single twin as it would be listed.
    pub(crate) async fn decode<T: Listed>(&self, twin: Option<&Twin>) -> Result<T, Problem> {
        let twin = twin.ok_or(Problem::NotFound)?;
        let one = T::of(twin).ok_or(Problem::NotFound)?;
        one.with_rows(twin, self.kinds().await?.named(T::KIND)).ok_or(Problem::NotFound)
    }

    /// Creates a record, or sets the given values of the one with that name.
    pub(crate) async fn register(&self, record: Device) -> Result<(), Problem> {
        self.calls.spend(&self.calls.writes)?;
        let outcome = self.calls.observe(self.calls.client.register_all(vec![record.clone()])).await;
        self.expire(&record);
        outcome?.map(drop).map_err(|refused| {
            self.calls.log.warn(format_args!("the cluster refuses a record: {}", refused.reason));
            Problem::Unavailable
        })
    }

    /// Sets or clears values with the priority of an operator.
    pub(crate) async fn patch<'a>(
        &self,
        twin: &Twin,
        changes: impl IntoIterator<Item = (&'a str, Value)>,
    ) -> Result<(), Problem> {
        let device = twin.device.as_ref().ok_or(Problem::NotFound)?;
        self.write(device, patch(&device.name, changes)).await.map(drop)
    }

    /// As [`Self::patch`], but changes nothing and returns false if the twin has changed since it was read.
    pub(crate) async fn patch_unchanged(
        &self,
        twin: &Twin,
        changes: impl IntoIterator<Item = Change>,
    ) -> Result<bool, Problem> {
        let device = twin.device.as_ref().ok_or(Problem::NotFound)?;
        self.write(device, PatchDesiredRequest { if_version: twin.version, ..patch(&device.name, changes) }).await
    }

    async fn write(&self, device: &Device, request: PatchDesiredRequest) -> Result<bool, Problem> {
        let request = PatchDesiredRequest { as_portal: true, ..request };
        self.calls.spend(&self.calls.writes)?;
        let patch = async {
            match self.calls.client.patch_desired(request).await {
                Err(error) if error.reason() == Some(ErrorReason::VersionConflict) => Ok(false),
                outcome => outcome.map(|_| true),
            }
        };
        let outcome = self.calls.observe(patch).await;
        self.expire(device);
        outcome
    }

    fn expire(&self, written: &Device) {
        self.twins.lock().retain(|(name, _)| name.as_str() != written.name);
        *self.writes_by_kind.lock().entry(written.kind.clone()).or_default() += 1;
    }
}

impl Calls {
    fn now(&self) -> Timestamp {
        time::of(self.client.clock())
    }

    fn spend(&self, budget: &Mutex<RateLimit>) -> Result<(), Problem> {
        self.refusals.unless(budget.lock().admit(Instant::now()))
    }

    /// Counts a call, and logs its failure. The box keeps the futures of handlers small.
    fn observe<T>(&self, call: impl Future<Output = Result<T, ApiError>>) -> impl Future<Output = Result<T, Problem>> {
        Box::pin(async move {
            let outcome = call.await;
            count_outcome(&self.metrics.calls, &outcome);
            Ok(outcome.inspect_err(|error| self.log.warn(format_args!("a call to the cluster failed: {error}")))?)
        })
    }

    async fn twin(&self, name: &DeviceName) -> Result<Option<Twin>, Problem> {
        self.spend(&self.reads)?;
        self.observe(async {
            match self.client.twin(name, Duration::ZERO).await {
                // A driver's link cannot be changed, so it keeps the old name of its vehicle.
                Err(error) if error.moved_to().is_some() => {
                    let twins = self.client.twins_following(std::slice::from_ref(name)).await?;
                    Ok(without_drills(twins.into_values()).next())
                }
                Err(error) if error.is_not_found() => Ok(None),
                answer => Ok(without_drills(answer?.twin).next()),
            }
        })
        .await
    }

    async fn kinds(self: &Arc<Self>) -> Result<Snapshot<Kinds>, Problem> {
        let calls = Arc::clone(self);
        let read = async move {
            let value = Kinds::new(calls.observe(calls.client.kinds()).await?);
            Ok(Fetched { value, fresh_for: KINDS_REFRESH, pause: LIST_PAUSE })
        };
        self.kinds.get(&self.tasks, self.client.clock(), 0, read).await
    }

    async fn list<T: Listed>(self: Arc<Self>) -> Result<Fetched<Vec<T>>, Problem> {
        let mut pages = self.client.twins(TwinSelection { kind: Some(T::KIND.to_owned()), ..TwinSelection::default() });
        let mut value = Vec::new();
        let mut pause = LIST_PAUSE;
        while let Some(page) = self.observe(pages.next()).await? {
            if page.is_empty() {
                continue;
            }
            let kinds = self.kinds().await?;
            for twin in without_drills(&page) {
                value.extend(T::of(twin).and_then(|one| one.with_rows(twin, kinds.named(T::KIND))));
            }
            pause += LIST_PAUSE_PER_TWIN * u32::try_from(page.len()).unwrap_or(u32::MAX);
            if value.len() > LISTED_MAX {
                self.log.warn(format_args!("only the first {LISTED_MAX} twins of the kind {} are shown", T::KIND));
                value.truncate(LISTED_MAX);
                break;
            }
        }
        let fresh_for = if value.is_empty() { T::REFRESH.min(EMPTY_REFRESH) } else { T::REFRESH };
        Ok(Fetched { value, fresh_for, pause })
    }
}
