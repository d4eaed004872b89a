//! Reads the history of devices that have moved, were retired or have corrected totals.
//!
//! Files are sorted by name, and a device's names may be
//! in different shards. So a replica of each name's shard sends an excerpt with the relevant rows, and this node searches
//! the excerpts together.

mod succession;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use kvarter_actors::City;
use kvarter_api::v1::TwinHistory;
use kvarter_cluster::ShardId;
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::SECOND_US;
use kvarter_history::{Row, SearchError, use_extent};
use tonic::Status;

use super::lookup::Subject;
use super::{History, HistoryQuery, Past, SeriesHistory, WantedSeries, answer, run_blocking};
use crate::api::{microseconds, status, timestamp};
use crate::wording::Wording;

/// Maximum number of series whose rows are fetched together, as one group, from the shards of all their former and
/// current names.
const GROUP_SERIES_MAX: usize = 1_024;
/// Memory limit for the first pages of rows that are fetched for a group of series. If it is exceeded, the group is
/// made smaller.
const GROUP_BYTES_MAX: usize = 32 << 20;
/// Memory limit for the rows of one series, which is enough for about 4,700,000 numbers.
const SERIES_BYTES_MAX: usize = 256 << 20;

/// The part of a renamed device's history that is stored under one of its names, for one series.
struct Excerpt {
    shard: ShardId,
    series: WantedSeries,
    rows: Vec<Row>,
    /// The rest of the replica's answer, such as warnings and time bounds, without the rows.
    remarks: TwinHistory,
}

impl Excerpt {
    fn new(shard: ShardId, series: WantedSeries, mut page: TwinHistory) -> Self {
        let rows = answer::rows(std::mem::take(&mut page.events));
        Self { shard, series, rows, remarks: page }
    }

    fn bytes(&self) -> usize {
        self.rows.iter().map(Row::bytes).sum()
    }

    fn next_us(&self) -> Option<i64> {
        self.remarks.next_time.map(microseconds)
    }
}

struct MovedSeries {
    history: History,
    city: City,
    query: HistoryQuery,
    waiting: VecDeque<Past>,
    /// For the first few series in `waiting`, the first page of rows under each name that their device has had.
    begun: VecDeque<Vec<Excerpt>>,
    group_size: usize,
}

impl History {
    /// Streams one history for each of the `series` of a shard, including the rows under their former names. The series
    /// must be sorted by name. Dropping the stream ends the searches.
    pub(crate) fn read_many(
        &self,
        city: &City,
        shard: ShardId,
        query: HistoryQuery,
        series: Vec<Past>,
    ) -> BoxStream<'static, Result<TwinHistory, Status>> {
        self.read_series(city, shard, query, series).map_ok(|series| series.history).boxed()
    }

    /// Like [`Self::read_many`], but also for a packed query.
    pub(crate) fn read_series(
        &self,
        city: &City,
        shard: ShardId,
        query: HistoryQuery,
        series: Vec<Past>,
    ) -> BoxStream<'static, Result<SeriesHistory, Status>> {
        let catalog = city.catalog().borrow().clone();
        let order: Vec<bool> = series.iter().map(|series| series.needs_join(&query, &catalog)).collect();
        let (moved, others): (Vec<_>, Vec<_>) = series.into_iter().partition(|it| it.needs_join(&query, &catalog));
        let others = others.into_iter().filter_map(|mut series| series.names.pop()).collect();
        let others = self.read_pages(city, shard, query.clone(), others);
        let moved = MovedSeries {
            history: self.clone(),
            city: city.clone(),
            query,
            waiting: moved.into(),
            begun: VecDeque::new(),
            group_size: GROUP_SERIES_MAX,
        };
        let all =
            stream::try_unfold((order.into_iter(), moved, others), |(mut order, mut moved, mut others)| async move {
                let next = match order.next() {
                    Some(true) => moved.next().await?,
                    Some(false) => others.try_next().await?,
                    None => None,
                };
                Ok::<_, Status>(next.map(|history| (history, (order, moved, others))))
            });
        all.boxed()
    }
}

impl MovedSeries {
    async fn next(&mut self) -> Result<Option<SeriesHistory>, Status> {
        while self.begun.is_empty() && !self.waiting.is_empty() {
            self.begin_group().await?;
        }
        let Some((series, mut excerpts)) = self.waiting.pop_front().zip(self.begun.pop_front()) else {
            return Ok(None);
        };
        let is_long = !self.query.is_raw && excerpts.iter().any(|excerpt| excerpt.next_us().is_some());
        if is_long {
            self.add_further_pages(&series.last().device, &mut excerpts).await?;
        }
        self.add_overlapping_use(&mut excerpts).await?;
        let city = self.city.clone();
        let query = self.query.clone();
        let languages = self.history.0.languages;
        let work = move || join(&series, excerpts, query, &city, &Wording { explainer: city.explainer(), languages });
        let joined = run_blocking(&self.city, work).await.ok_or_else(status::stopping)?;
        joined.map(Some).map_err(|error| status::limit(error.to_string()))
    }

    /// Reads the first pages for the next group of series, in one pass per shard. If the pages are too large, it
    /// discards them and makes the group smaller for the next attempt.
    async fn begin_group(&mut self) -> Result<(), Status> {
        let size = self.group_size.min(self.waiting.len());
        let mut group: VecDeque<Vec<Excerpt>> = std::iter::repeat_with(Vec::new).take(size).collect();
        let mut bytes = 0;
        for (shard, mut wanted) in self.names_by_shard(size)? {
            wanted.sort_unstable();
            let mut pages = self.pages(shard, wanted.iter().map(|(series, _)| series.clone()).collect(), i64::MIN);
            for (series, index) in wanted {
                let page = pages.try_next().await?.ok_or_else(|| status::no_replica(shard))?;
                let excerpt = Excerpt::new(shard, series, page);
                bytes += excerpt.bytes();
                if bytes > GROUP_BYTES_MAX && size > 1 {
                    self.group_size = size.div_ceil(4);
                    return Ok(());
                }
                group[index].push(excerpt);
            }
        }
        if bytes < GROUP_BYTES_MAX / 4 {
            self.group_size = GROUP_SERIES_MAX.min(2 * size);
        }
        self.begun = group;
        Ok(())
    }

    /// Returns all names of the first `size` waiting series by shard, each with the index of its series.
    fn names_by_shard(&self, size: usize) -> Result<BTreeMap<ShardId, Vec<(WantedSeries, usize)>>, Status> {
        let mut by_shard = BTreeMap::<_, Vec<_>>::new();
        for (index, series) in self.waiting.iter().take(size).enumerate() {
            for named in &series.names {
                let district = district_of_short(&named.device);
                let shard = self.city.shard_of(district).ok_or_else(|| status::no_district(district))?;
                by_shard.entry(shard).or_default().push((named.clone(), index));
            }
        }
        Ok(by_shard)
    }

    async fn add_further_pages(&self, device: &str, excerpts: &mut Vec<Excerpt>) -> Result<(), Status> {
        let _turn = self.history.0.long_joins.acquire().await;
        let mut bytes = 0;
        let mut index = 0;
        while let Some(excerpt) = excerpts.get_mut(index) {
            index += 1;
            bytes += excerpt.bytes();
            if bytes > SERIES_BYTES_MAX {
                return Err(status::limit(format!(
                    "{device} has moved or is retired, and has too many readings in this span to join them: ask for a shorter span"
                )));
            }
            let Some(next_time) = excerpt.remarks.next_time.take() else { continue };
            let shard = excerpt.shard;
            let series = excerpt.series.clone();
            let page = self.pages(shard, vec![series.clone()], microseconds(next_time)).try_next().await?;
            excerpts.push(Excerpt::new(shard, series, page.ok_or_else(|| status::no_replica(shard))?));
        }
        Ok(())
    }

    /// Adds the stated use that each name lacks. An excerpt has all that its own rows depend on, but an interval at an
    /// end of the span may overlap those of another name outside of it.
    async fn add_overlapping_use(&self, excerpts: &mut [Excerpt]) -> Result<(), Status> {
        let next_us = excerpts.iter().filter_map(Excerpt::next_us).min();
        let mut read = self.query.from_us..next_us.unwrap_or(self.query.until_us);
        loop {
            let extent = use_extent(excerpts.iter().flat_map(|excerpt| &excerpt.rows), &read);
            let with_use = excerpts.iter().filter(|it| it.rows.iter().any(|row| row.states_use_in(&extent)));
            if extent == read || with_use.map(|excerpt| &excerpt.series).collect::<BTreeSet<_>>().len() < 2 {
                return Ok(());
            }
            for excerpt in &mut *excerpts {
                for mut edge in [extent.start..read.start, read.end..extent.end + 1] {
                    while !edge.is_empty() {
                        let query = HistoryQuery {
                            from_us: edge.start,
                            until_us: edge.end,
                            is_raw: true,
                            excerpt_from_us: Some(edge.start),
                            import_ids: self.query.import_ids.clone(),
                            ..HistoryQuery::default()
                        };
                        let mut pages =
                            self.history.read_pages(&self.city, excerpt.shard, query, vec![excerpt.series.clone()]);
                        let page = pages.try_next().await?.ok_or_else(|| status::no_replica(excerpt.shard))?.history;
                        edge.start = page.next_time.map_or(edge.end, microseconds);
                        excerpt.rows.extend(answer::rows(page.events).into_iter().filter(|row| row.stated.is_some()));
                    }
                }
            }
            read = extent;
        }
    }

    fn pages(
        &self,
        shard: ShardId,
        series: Vec<WantedSeries>,
        from_us: i64,
    ) -> BoxStream<'static, Result<TwinHistory, Status>> {
        let query = HistoryQuery {
            excerpt_from_us: Some(from_us),
            borders_us: Vec::new(),
            points_max: 1,
            ..self.query.clone()
        };
        self.history.read_pages(&self.city, shard, query, series).map_ok(|series| series.history).boxed()
    }
}

/// Answers a query for a moved device by joining its rows under each of its names (`excerpts`). If an excerpt is
/// incomplete, an answer of raw readings ends at the earliest time from which rows are still missing.
fn join(
    past: &Past,
    mut excerpts: Vec<Excerpt>,
    mut query: HistoryQuery,
    city: &City,
    wording: &Wording,
) -> Result<SeriesHistory, SearchError> {
    let next_us = excerpts.iter().filter_map(Excerpt::next_us).min();
    query.until_us = next_us.unwrap_or(query.until_us);
    query.with_next &= next_us.is_none();
    excerpts.sort_by_key(|excerpt| past.names.iter().position(|series| *series == excerpt.series));
    let mut rows: Vec<Row> = excerpts.iter_mut().flat_map(|excerpt| std::mem::take(&mut excerpt.rows)).collect();
    past.correct_totals(&mut rows);
    let catalog = city.catalog().borrow().clone();
    // The bearers of a name may be of different kinds. The last one that has the attribute defines it.
    let known = past.names.iter().map(|series| Subject::of(series, &catalog)).rfind(Subject::is_known);
    let mut subject = known.unwrap_or_else(|| Subject::of(past.last(), &catalog));
    // The shard of the last name has the twin or its life, and so knows how often the device has reported.
    let stale_after_s = excerpts.iter().rev().find_map(|excerpt| excerpt.remarks.stale_after_s);
    subject.stale_after_us = stale_after_s.map(|seconds| i64::from(seconds) * SECOND_US);
    let now_us = city.cluster().ports().clock.now().0;
    let is_counter = subject.is_counter() && !query.is_raw;
    let (found, packed) = succession::search(rows, is_counter, |search| subject.find(&query, now_us, search))?;
    let mut history = TwinHistory {
        next_time: found.next_us.or(next_us).map(timestamp),
        stale_after_s,
        ..answer::history(&found, None, None)
    };
    for excerpt in excerpts {
        add_remarks(&mut history, excerpt.remarks);
    }
    if found.has_all_hours {
        history.sums_until_time = None;
    }
    if subject.has_sentences() {
        answer::add_sentences(&mut history, &found, &catalog, wording);
    }
    Ok(SeriesHistory { history, packed })
}

fn add_remarks(history: &mut TwinHistory, remarks: TwinHistory) {
    let known = |times: [Option<prost_types::Timestamp>; 2]| times.into_iter().flatten().map(microseconds);
    history.first_time = known([history.first_time, remarks.first_time]).min().map(timestamp);
    history.sums_until_time = known([history.sums_until_time, remarks.sums_until_time]).max().map(timestamp);
    history.hours_until_time = known([history.hours_until_time, remarks.hours_until_time]).max().map(timestamp);
    history.cut_until_time = known([history.cut_until_time, remarks.cut_until_time]).max().map(timestamp);
    history.expired_until_time = known([history.expired_until_time, remarks.expired_until_time]).max().map(timestamp);
    history.retention_days = history.retention_days.max(remarks.retention_days);
    history.attribute = remarks.attribute.or(history.attribute.take());
    for span in remarks.erased_spans {
        if !history.erased_spans.contains(&span) {
            history.erased_spans.push(span);
        }
    }
    history.warnings.extend(remarks.warnings);
    history.warnings.sort_unstable();
    history.warnings.dedup();
}
