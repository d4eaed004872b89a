//! The copies of open data. Files are made once for all readers, and all searches of history share one pace.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{
    Attribute, BatchGetPublishedHistoryRequest, GetTwinHistoryRequest, KindClass, ListPublishedTwinsRequest,
    ReportedAttribute, Twin, TwinHistory,
};
use kvarter_api::{ApiError, PUBLISHED_POINTS_MAX, PUBLISHED_SERIES_MAX};
use kvarter_conventions::time::DAY_S;
use kvarter_records::kinds::data_set;
use parking_lot::Mutex;
use prost::Message as _;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep_until};

use super::cached::{Cached, Fetched};
use super::{Calls, City, LIST_PAUSE, LIST_PAUSE_PER_TWIN, Snapshot};
use crate::Problem;
use crate::data::{DataSet, Files, Format, Part, Span, Table};

const CURRENT_REFRESH: Duration = Duration::from_secs(10);
const HISTORY_REFRESH: Duration = Duration::from_secs(60);
/// A file cannot say that it is old, so older copies are not served.
const CURRENT_AGE_MAX: SignedDuration = SignedDuration::from_mins(3);
const HISTORY_AGE_MAX: SignedDuration = SignedDuration::from_hours(2);
const TWINS_MAX: usize = 100_000;
/// Twins times attributes in the current state, which is kept in memory.
const VALUES_MAX: usize = 400_000;
/// Of the current states of all data sets. A further one is refused: evicting would let readers drive the cluster's load.
const CURRENT_BYTES_MAX: usize = 192 << 20;
/// A history with long texts is read again with longer periods until it fits a download. These are the factors by which
/// its limit of rows is divided.
const THINNINGS: [usize; 3] = [2, 4, 8];
/// The names in one request.
const SEARCH_TWINS_MAX: usize = 1_000;
/// Searches then take at most half of the calls that a node allows the portal.
const SEARCH_INTERVAL: Duration = Duration::from_millis(40);
const HISTORIES_AT_ONCE: usize = 4;
const HISTORIES_KEPT: usize = 256;
const HISTORY_BYTES_KEPT: usize = 128 << 20;

pub(crate) struct Current {
    pub(crate) twins: Arc<Vec<Twin>>,
    pub(crate) files: Files,
    /// An estimate of its memory.
    bytes: usize,
}

impl Current {
    fn new(twins: Vec<Twin>, files: Files) -> Self {
        let bytes_of = |twin: &Twin| {
            let properties = twin.device.as_ref().map_or(0, |device| device.properties.len());
            let values = twin.reported.capacity() + properties;
            size_of::<Twin>() + values * size_of::<ReportedAttribute>() + twin.encoded_len()
        };
        let bytes = files.bytes() + twins.iter().map(bytes_of).sum::<usize>();
        Self { twins: Arc::new(twins), files, bytes }
    }

    fn has_history(&self, attributes: &[Attribute]) -> bool {
        self.twins.len() * attributes.iter().filter(|attribute| !attribute.property).count() <= PUBLISHED_SERIES_MAX
    }

    /// The files that are within the portal's limits.
    fn downloads(&self, attributes: &[Attribute]) -> Vec<(Part, Format)> {
        let current = Format::ALL.into_iter().filter(|format| self.files.has(*format));
        let mut downloads: Vec<_> = current.map(|format| (Part::Current, format)).collect();
        if self.has_history(attributes) {
            downloads.extend(Format::ALL.map(|format| (Part::History, format)));
        }
        downloads
    }
}

/// A refusal for its size is kept like a copy, so that it causes no more reads than one.
type CurrentCopy = Arc<Cached<Result<Arc<Current>, Problem>>>;
type HistoryCopy = ((String, Span), Arc<Cached<Files>>);

/// By [`DataSet::selection`], so that a copy ends with what it was made for.
pub(super) struct Copies {
    current: Arc<CurrentCopies>,
    /// The one used last is first.
    histories: Mutex<VecDeque<HistoryCopy>>,
    pace: Arc<Pace>,
}

#[derive(Default)]
struct CurrentCopies {
    by_selection: Mutex<BTreeMap<String, CurrentCopy>>,
    /// One is read at a time, since its memory is counted only afterwards.
    reading: tokio::sync::Mutex<()>,
}

struct Pace {
    histories: Semaphore,
    next_search: tokio::sync::Mutex<Instant>,
}

impl Default for Copies {
    fn default() -> Self {
        let pace = Pace { histories: Semaphore::new(HISTORIES_AT_ONCE), next_search: Instant::now().into() };
        Self { current: Arc::default(), histories: Mutex::default(), pace: Arc::new(pace) }
    }
}

impl CurrentCopies {
    fn of(&self, selection: &str, now: Timestamp) -> CurrentCopy {
        let mut copies = self.by_selection.lock();
        copies.retain(|_, copy| copy.peek().is_none_or(|copy| no_older(copy, CURRENT_AGE_MAX, now).is_ok()));
        Arc::clone(copies.entry(selection.to_owned()).or_default())
    }

    /// The bytes that the other data sets leave for this one.
    fn free_bytes_for(&self, selection: &str) -> usize {
        let copies = self.by_selection.lock();
        let others = copies.iter().filter(|(other, _)| *other != selection).filter_map(|(_, copy)| copy.peek());
        let used = others.map(|copy| Result::as_ref(&copy).map_or(0, |current| current.bytes)).sum();
        CURRENT_BYTES_MAX.saturating_sub(used)
    }
}

impl Copies {
    fn history(&self, key: (String, Span), now: Timestamp) -> Arc<Cached<Files>> {
        let mut copies = self.histories.lock();
        copies.retain(|(_, copy)| copy.peek().is_none_or(|copy| no_older(copy, HISTORY_AGE_MAX, now).is_ok()));
        let index = copies.iter().position(|(known, _)| *known == key);
        let copy = index.and_then(|index| copies.remove(index)).map(|(_, copy)| copy).unwrap_or_default();
        copies.push_front((key, Arc::clone(&copy)));
        copies.truncate(HISTORIES_KEPT);
        let mut bytes = 0;
        copies.retain(|(_, copy)| {
            bytes += copy.peek().map_or(0, |files| files.bytes());
            bytes <= HISTORY_BYTES_KEPT
        });
        copy
    }
}

fn twins_max(set: &DataSet) -> usize {
    TWINS_MAX.min(VALUES_MAX / set.attributes.len().max(1))
}

fn no_older<T>(copy: Snapshot<T>, age_max: SignedDuration, now: Timestamp) -> Result<Snapshot<T>, Problem> {
    if now.duration_since(copy.read_at).abs() <= age_max { Ok(copy) } else { Err(Problem::Unavailable) }
}

impl City {
    /// Fails while the list is old, since a data set may have been withdrawn.
    pub(crate) async fn data_set(&self, id: &str) -> Result<DataSet, Problem> {
        let sets = no_older(self.all::<DataSet>().await?, CURRENT_AGE_MAX, self.now())?;
        sets.iter().find(|set| set.id == id).cloned().ok_or(Problem::NotFound)
    }

    /// The files of `set` that can be downloaded. Fails only if that is not known yet.
    pub(crate) async fn downloads(&self, set: &DataSet) -> Result<Vec<(Part, Format)>, Problem> {
        let kinds = self.kinds().await?;
        if !kinds.named(&set.kind).is_some_and(|kind| set.is_counts || !set.group.is_empty() || kind.about == "things")
        {
            return Ok(Vec::new());
        }
        let attributes = self.attributes_of(set).await?;
        let copy = self.current_copy(set).await?;
        Ok(Result::as_ref(&copy).map(|current| current.downloads(&attributes)).unwrap_or_default())
    }

    pub(crate) async fn published(&self, set: &DataSet) -> Result<Snapshot<Current>, Problem> {
        let copy = self.current_copy(set).await?;
        Ok(Snapshot { value: Result::clone(&copy)?, read_at: copy.read_at })
    }

    async fn current_copy(&self, set: &DataSet) -> Result<Snapshot<Result<Arc<Current>, Problem>>, Problem> {
        let copies = Arc::clone(&self.published.current);
        let selection = set.selection();
        let copy = copies.of(&selection, self.now());
        let attributes = self.attributes_of(set).await?;
        let is_service =
            self.kinds().await?.value.named(&set.kind).is_some_and(|kind| kind.class() == KindClass::Service);
        let calls = Arc::clone(&self.calls);
        let twins_max = twins_max(set);
        let set = set.clone();
        let english = self.english;
        let read = Box::pin(async move {
            let _reading = copies.reading.lock().await;
            let twins = if set.is_counts { Vec::new() } else { calls.published_twins(&set).await? };
            let pause = LIST_PAUSE + LIST_PAUSE_PER_TWIN.mul_f64(twins.len() as f64);
            let fetched = |value| Ok(Fetched { value, fresh_for: CURRENT_REFRESH, pause });
            if twins.len() > twins_max {
                return fetched(Err(Problem::TooManyDevices(twins_max)));
            }
            let id = set.id.clone();
            let render = move || {
                let table = if set.is_counts {
                    Table::of_counts([&*set.counts], &(..))
                } else {
                    Table::of_twins(&twins, &attributes, is_service)
                };
                Current::new(twins, Files::of(table, english))
            };
            let current = in_thread(render).await?;
            if current.bytes > copies.free_bytes_for(&selection) {
                calls.log.warn(format_args!(
                    "the data set {id} is not served: with its {} MiB, open data would exceed {} MiB of memory; \
                     publish fewer data sets or attributes",
                    current.bytes.div_ceil(1 << 20),
                    CURRENT_BYTES_MAX >> 20
                ));
                return fetched(Err(Problem::Unavailable));
            }
            fetched(Ok(Arc::new(current)))
        });
        copy.get(&self.calls.tasks, self.calls.client.clock(), 0, read).await
    }

    pub(crate) async fn published_history(&self, set: &DataSet, span: Span) -> Result<Snapshot<Files>, Problem> {
        let current = self.published(set).await?;
        let twins = Arc::clone(&current.twins);
        let mut attributes = self.attributes_of(set).await?;
        attributes.retain(|attribute| !attribute.property);
        if !current.has_history(&attributes) {
            return Err(Problem::TooManySeries(PUBLISHED_SERIES_MAX));
        }
        let english = self.english;
        let copy = self.published.history((set.selection(), span), self.now());
        let search =
            Search { calls: Arc::clone(&self.calls), pace: Arc::clone(&self.published.pace), set: set.clone() };
        let read = Box::pin(async move {
            let permit = search.pace.histories.try_acquire();
            search.calls.refusals.unless(permit.is_ok())?;
            let began = Instant::now();
            let table = if search.set.is_counts {
                search.counts(span.seconds(search.calls.now())).await?
            } else {
                search.values(&twins, &attributes, span, 1).await?
            };
            let mut value = in_thread(move || Files::of(table, english)).await?;
            for thinning in THINNINGS {
                if search.set.is_counts || Format::ALL.into_iter().all(|format| value.has(format)) {
                    break;
                }
                let table = search.values(&twins, &attributes, span, thinning).await?;
                value = in_thread(move || Files::of(table, english)).await?;
            }
            // One file keeps the cluster busy for at most a tenth of the time.
            Ok(Fetched { value, fresh_for: HISTORY_REFRESH, pause: 9 * began.elapsed() })
        });
        copy.get(&self.calls.tasks, self.calls.client.clock(), 0, read).await
    }

    /// Whether a file of its history that the portal has in memory may lack values.
    pub(crate) fn has_incomplete_history(&self, set: &DataSet) -> bool {
        let selection = set.selection();
        let copies = self.published.histories.lock();
        let own = copies.iter().filter(|((other, _), _)| *other == selection);
        let mut kept = own.filter_map(|(_, copy)| no_older(copy.peek()?, HISTORY_AGE_MAX, self.now()).ok());
        kept.any(|files| files.is_incomplete())
    }

    /// Fails until the copy of the kinds has all of them.
    async fn attributes_of(&self, set: &DataSet) -> Result<Vec<Attribute>, Problem> {
        let kinds = self.kinds().await?;
        let find = |name: &String| kinds.attribute(&set.kind, name).cloned();
        set.attributes.iter().map(find).collect::<Option<_>>().ok_or(Problem::Unavailable)
    }
}

async fn in_thread<T: Send + 'static>(render: impl FnOnce() -> T + Send + 'static) -> Result<T, Problem> {
    tokio::task::spawn_blocking(render).await.or(Err(Problem::Unavailable))
}

impl Calls {
    /// Stops beyond [`twins_max`].
    async fn published_twins(&self, set: &DataSet) -> Result<Vec<Twin>, Problem> {
        let mut twins = Vec::new();
        let mut page_token = String::new();
        loop {
            let request = ListPublishedTwinsRequest { data_set: set.record(), page_token };
            let page = self.observe(self.client.published_twins(request)).await?;
            twins.extend(page.twins);
            page_token = page.next_page_token;
            if page_token.is_empty() || twins.len() > twins_max(set) {
                return Ok(twins);
            }
        }
    }
}

/// Reads one file of history.
struct Search {
    calls: Arc<Calls>,
    pace: Arc<Pace>,
    set: DataSet,
}

impl Search {
    async fn values(
        &self,
        twins: &[Twin],
        attributes: &[Attribute],
        span: Span,
        thinning: usize,
    ) -> Result<Table, Problem> {
        let series = twins.len() * attributes.len();
        let borders = span.borders(self.calls.now(), self.set.interval.as_secs(), series * thinning);
        let mut table = Table::of_history(attributes);
        let twin_points = (attributes.len() * borders.len()).max(1);
        for twins in twins.chunks((PUBLISHED_POINTS_MAX / twin_points).clamp(1, SEARCH_TWINS_MAX)) {
            let request = BatchGetPublishedHistoryRequest {
                data_set: self.set.record(),
                names: twins.iter().filter_map(|twin| Some(twin.device.as_ref()?.name.clone())).collect(),
                attributes: attributes.iter().map(|attribute| attribute.name.clone()).collect(),
                border_times: borders.iter().map(|border| time(*border).into()).collect(),
            };
            let found = self.paced(Box::pin(self.calls.client.published_histories(request))).await?;
            let found: BTreeMap<_, _> = found.into_iter().map(|twin| (twin.name, twin.attributes)).collect();
            // A twin is missing if it was retired meanwhile.
            for (twin, histories) in
                twins.iter().filter_map(|twin| Some((twin, found.get(&twin.device.as_ref()?.name)?)))
            {
                for (attribute, history) in attributes.iter().zip(histories) {
                    table.is_incomplete |= self.is_incomplete(history);
                    table.add_series(twin, attribute, &history.points, borders[1] - borders[0]);
                }
            }
        }
        Ok(table)
    }

    async fn counts(&self, seconds: Range<i64>) -> Result<Table, Problem> {
        // The counts of a day are stored on the next one.
        const LATE_S: i64 = 2 * DAY_S;
        let request = GetTwinHistoryRequest {
            name: self.set.record(),
            attribute: data_set::COUNTS.key.name.to_owned(),
            begin_time: Some(time(seconds.start).into()),
            end_time: Some(time(seconds.end + LATE_S).into()),
            points_max: 10_000,
            ..GetTwinHistoryRequest::default()
        };
        let history = self.paced(Box::pin(self.calls.client.twin_history(request))).await?;
        let mut table =
            Table::of_counts(history.points.iter().filter_map(|point| point.value.as_ref()?.text()), &seconds);
        table.is_incomplete = self.is_incomplete(&history);
        Ok(table)
    }

    async fn paced<T>(&self, search: impl Future<Output = Result<T, ApiError>>) -> Result<T, Problem> {
        let mut next = self.pace.next_search.lock().await;
        sleep_until(*next).await;
        *next = Instant::now() + SEARCH_INTERVAL;
        self.calls.observe(search).await
    }

    fn is_incomplete(&self, history: &TwinHistory) -> bool {
        let Some(warning) = history.warnings.first() else { return false };
        self.calls.log.warn(format_args!("the history of the data set {} may lack values: {warning}", self.set.id));
        true
    }
}

fn time(seconds: i64) -> SystemTime {
    kvarter_kit::time::system_time(Timestamp::from_second(seconds).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use kvarter_api::ClusterClock;
    use kvarter_languages::test_harness::language;
    use tokio_util::task::TaskTracker;

    use super::*;

    #[test]
    fn a_data_set_with_too_many_series_offers_no_files_of_history() {
        let lamps = Current::new(vec![Twin::default(); 1_800], Files::of(Table::default(), language("en")));
        for (attributes, has_history) in [(5, true), (6, false)] {
            let downloads = lamps.downloads(&vec![Attribute::default(); attributes]);
            assert!(downloads.contains(&(Part::Current, Format::Csv)));
            assert_eq!(downloads.iter().any(|(part, _)| *part == Part::History), has_history);
        }
    }

    #[tokio::test]
    async fn data_sets_share_the_memory_and_each_can_replace_its_own_copy() {
        let copies = CurrentCopies::default();
        let current = Arc::new(Current::new(vec![Twin::default(); 1_000], Files::of(Table::default(), language("en"))));
        let bytes = current.bytes;
        assert!(bytes > 1_000 * size_of::<Twin>());
        for (selection, value) in
            [("bins", Ok(Arc::clone(&current))), ("lamps", Ok(current)), ("refused", Err(Problem::Unavailable))]
        {
            let read = async { Ok(Fetched { value, fresh_for: CURRENT_REFRESH, pause: LIST_PAUSE }) };
            copies
                .of(selection, Timestamp::now())
                .get(&TaskTracker::new(), &ClusterClock::default(), 0, read)
                .await
                .unwrap();
        }
        assert_eq!(copies.free_bytes_for("buses"), CURRENT_BYTES_MAX - 2 * bytes);
        assert_eq!(copies.free_bytes_for("bins"), CURRENT_BYTES_MAX - bytes);
    }
}
