//! Summarises or lists the readings of one series (one attribute of one device). The module `stored` reads them from
//! the history files, and `many` preloads them for many series at once.

mod counting;
mod excerpt;
mod loaded;
mod many;
mod stored;

use std::ops::Range;

use kvarter_conventions::ErasedSpans;
use kvarter_conventions::counter::{HANDOVER_US, NEIGHBOUR_DISTANCE_MAX_US, Source};

use self::loaded::LoadedRows;
pub use self::many::{ManySeries, Reach};
use self::stored::StoredRows;
use crate::covers;
use crate::row::{Event, Row, Series, Value, WithdrawnReadings};
use crate::segment_store::{HistoryError, SegmentStore};
use crate::summary::{Aggregation, Bearing, Found, Periods, Point, Query, Summarised, Summarizer};

#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    #[error(transparent)]
    File(#[from] HistoryError),
    #[error("the texts of this span are too long for one answer: ask for fewer points or a shorter span")]
    AnswerTooLarge,
    #[error("too many different values have the same time, {time_us} µs since 1970: ask for a span without it")]
    TooManyAtOnce { time_us: i64 },
    #[error("the search was cancelled")]
    Cancelled,
    /// The search needs rows outside of the preloaded span. Only the closure of [`ManySeries::search`] gets this error,
    /// and must pass it on.
    #[error("the search needs rows that are not loaded")]
    NotLoaded,
}

pub struct Search<'a> {
    rows: Rows<'a>,
    has_only_changes: bool,
    counted_by: Source,
    erased: &'a ErasedSpans,
}

enum Rows<'a> {
    Stored(StoredRows<'a>),
    Loaded(LoadedRows<'a>),
}

impl<'a> Search<'a> {
    /// Creates a search of `series`. `recent` are its rows from [`Draft::find`](crate::Draft::find). `is_cancelled` is
    /// called before each file is read.
    pub fn new(
        store: &'a SegmentStore,
        recent: Vec<Row>,
        series: Series<'a>,
        is_cancelled: &'a dyn Fn() -> bool,
    ) -> Self {
        let undone_imports = WithdrawnReadings::NONE;
        Self::of(Rows::Stored(StoredRows { store, recent, series, undone_imports, claim: &|_| true, is_cancelled }))
    }

    fn of(rows: Rows<'a>) -> Self {
        Self { rows, has_only_changes: false, counted_by: Source::Program, erased: ErasedSpans::NONE }
    }

    /// Makes the search skip the readings of bulk imports that were undone. This has no effect on a search created by
    /// [`ManySeries`], which has its own list of such imports.
    pub fn without_imports(mut self, undone_imports: &'a WithdrawnReadings) -> Self {
        if let Rows::Stored(rows) = &mut self.rows {
            rows.undone_imports = undone_imports;
        }
        self
    }

    /// Makes the search skip the rows for which `claim` returns false. See [`ManySeries::claim`].
    fn claiming(mut self, claim: &'a dyn Fn(&mut Row) -> bool) -> Self {
        if let Rows::Stored(rows) = &mut self.rows {
            rows.claim = claim;
        }
        self
    }

    /// Sets whether the series stores a value only when it changes, as services do. The last value then still applies
    /// however old it is, unless the series is a counter.
    pub fn of_changes(self, has_only_changes: bool) -> Self {
        Self { has_only_changes, ..self }
    }

    /// Sets whether a counter's values come from a physical meter, which may report false values, or from software such
    /// as a service, whose values are all trusted. The default is software.
    pub fn counted_by(self, counted_by: Source) -> Self {
        Self { counted_by, ..self }
    }

    /// Makes a counter's use across these spans unknown. Otherwise the counts at both sides would give it away.
    pub fn around_erased(self, erased: &'a ErasedSpans) -> Self {
        Self { erased, ..self }
    }

    /// Returns a point for each reading or, if there are too many, summaries of equal parts of the span.
    pub fn summarize(&self, query: Query) -> Result<Found, SearchError> {
        let before = self.row_before(query)?;
        let after = self.reading_after(query)?;
        let borders_us: Vec<i64> = (0..=query.points_max as u128).map(|index| query.part_start_us(index)).collect();
        let mut summarizer = Summarizer::new(query, before.clone());
        let tally = self.scan_and_tally(query, &borders_us, [before.as_ref(), after.as_ref()], |row| {
            summarizer.push(row.clone())
        })?;
        let mut found = summarizer.finish(after.as_ref())?;
        if let Some(mut tally) = tally {
            tally.share_out(&mut found.points);
            // Release 0.3.0 has stored an extra count just before the one that follows a correction. That step is no time
            // without use.
            let is_handover = |point: &&mut Point| {
                point.is_after_gap && point.increase == Some(0.0) && point.until_us - point.from_us <= HANDOVER_US
            };
            found.points.iter_mut().filter(is_handover).for_each(|point| point.from_us = point.until_us);
        }
        Ok(found)
    }

    /// Summarises each period between consecutive `borders_us`, which must ascend from the start of the span to its
    /// end.
    pub fn summarize_periods(&self, query: Query, borders_us: &[i64]) -> Result<Found, SearchError> {
        Ok(self.periods_with_bearing(query, borders_us)?.0)
    }

    /// Like [`Self::summarize_periods`]. The bearing is empty unless the series is a counter.
    pub fn periods_with_bearing(&self, query: Query, borders_us: &[i64]) -> Result<(Found, Bearing), SearchError> {
        let before = self.row_before(query)?;
        let after = self.reading_after(query)?;
        let mut periods = Periods::new(query, borders_us, before.clone());
        let tally = self.scan_and_tally(query, borders_us, [before.as_ref(), after.as_ref()], |row| {
            periods.push(row);
            Ok(())
        })?;
        let mut found = periods.finish(after.as_ref())?;
        let Some(mut tally) = tally else { return Ok((found, Bearing::default())) };
        tally.share_out(&mut found.points);
        tally.mark_partial(&mut found.points);
        Ok((found, tally.into_bearing()))
    }

    /// Returns the earliest readings in `span`, as many as fit into an answer. Where old readings have been reduced to
    /// summaries, it returns the real readings that the summaries include, but no computed values.
    pub fn page(&self, span: Range<i64>) -> Result<Found, SearchError> {
        let Found { events: rows, next_us, .. } = self.excerpt(span.clone())?;
        let span = span.start..next_us.unwrap_or(span.end);
        let is_reading = |row: &&Row| is_observed(row) && span.contains(&row.time_us);
        let points = rows.iter().filter(is_reading).map(Point::of).collect();
        Ok(Found { points, summarised: rows.iter().filter_map(Summarised::of).collect(), next_us, ..Found::default() })
    }

    /// Like [`Self::page`], but passes each reading to `visit` instead of making a point of it, and ends the page after about
    /// `count_max` rows. `visit` gets the time, the value, and whether `query` trusts the reading.
    pub fn visit_page(
        &self,
        span: Range<i64>,
        query: Query,
        count_max: usize,
        mut visit: impl FnMut(i64, &Value, bool),
    ) -> Result<Found, SearchError> {
        let stored;
        let (open, rows, end_us) = match &self.rows {
            _ if span.is_empty() => return Ok(Found::default()),
            Rows::Stored(rows) => {
                stored = rows.page(&span)?;
                (None, &stored.0[..], stored.1)
            }
            Rows::Loaded(loaded) => {
                let rows = loaded.within(&span)?;
                let end_us = rows.get(count_max).map_or(span.end, |row| row.time_us.max(rows[0].time_us + 1));
                (covers::open_at(loaded.rows, span.start), rows, end_us)
            }
        };
        for row in rows.iter().filter(|row| is_observed(row) && (span.start..end_us).contains(&row.time_us)) {
            visit(row.time_us, &row.value, query.trusts(row));
        }
        let summarised = open.into_iter().chain(rows).filter(|row| row.time_us < end_us).filter_map(Summarised::of);
        Ok(Found {
            summarised: summarised.collect(),
            next_us: (end_us < span.end).then_some(end_us),
            ..Found::default()
        })
    }

    /// Widens `span` so that it has the rows of all stated intervals that it touches, and of all that overlap those.
    pub fn with_whole_intervals(&self, span: &Range<i64>) -> Result<Range<i64>, SearchError> {
        let (rows, extent) = match &self.rows {
            Rows::Stored(rows) => rows.use_around(span)?,
            Rows::Loaded(rows) => rows.use_around(span)?,
        };
        Ok(extent.start..rows.iter().map(|row| row.time_us + 1).fold(extent.end, i64::max))
    }

    /// Returns the time of the last reading before `time_us`, of any quality, if it is near enough.
    pub fn previous_reading_us(&self, time_us: i64) -> Result<Option<i64>, SearchError> {
        let previous = self.last(time_us.saturating_sub(NEIGHBOUR_DISTANCE_MAX_US)..time_us, is_observed)?;
        Ok(previous.map(|row| row.time_us))
    }

    /// Returns the time of the first reading from `time_us` on, of any quality, if it is near enough.
    pub fn next_reading_us(&self, time_us: i64) -> Result<Option<i64>, SearchError> {
        let next = self.first(time_us..time_us.saturating_add(NEIGHBOUR_DISTANCE_MAX_US), is_observed)?;
        Ok(next.map(|row| row.time_us))
    }

    /// Visits the rows of a span in the order of time.
    fn scan(&self, span: Range<i64>, visit: impl FnMut(&Row) -> Result<(), SearchError>) -> Result<(), SearchError> {
        match &self.rows {
            Rows::Stored(rows) => rows.scan(span, visit),
            Rows::Loaded(rows) => rows.within(&span)?.iter().try_for_each(visit),
        }
    }

    /// The last row before the span that sets or ends a value.
    fn row_before(&self, query: Query) -> Result<Option<Row>, SearchError> {
        // Some series rarely change: the total that a service has saved may stay the same for a whole season, and the
        // baseline that the service is compared with for years. For such series, look back without limit for the last
        // value.
        let is_of_any_age = match query.aggregation {
            Aggregation::Balance => true,
            Aggregation::Counter => false,
            _ => self.has_only_changes,
        };
        let distance_us = if is_of_any_age { i64::MAX } else { NEIGHBOUR_DISTANCE_MAX_US };
        let span = query.from_us.saturating_sub(distance_us)..query.from_us;
        self.last(span, |row| ends_a_value(row, query))
    }

    fn last(&self, span: Range<i64>, is_wanted: impl Fn(&Row) -> bool) -> Result<Option<Row>, SearchError> {
        match &self.rows {
            Rows::Stored(rows) => rows.last(span, is_wanted),
            Rows::Loaded(rows) => rows.last(span, is_wanted),
        }
    }

    fn first(&self, span: Range<i64>, is_wanted: impl Fn(&Row) -> bool) -> Result<Option<Row>, SearchError> {
        match &self.rows {
            Rows::Stored(rows) => rows.first(span, is_wanted),
            Rows::Loaded(rows) => rows.first(span, is_wanted),
        }
    }

    /// For a counter, the first reading after the span, unless the device was retired in between.
    fn reading_after(&self, query: Query) -> Result<Option<Row>, SearchError> {
        if query.aggregation != Aggregation::Counter {
            return Ok(None);
        }
        let span = query.until_us..query.until_us.saturating_add(NEIGHBOUR_DISTANCE_MAX_US);
        let mut earliest = self.first(span.clone(), |row| ends_a_value(row, query))?;
        if earliest.is_none() {
            // The span may end within a long interval of stated use.
            let end_us = self.with_whole_intervals(&(query.until_us - 1..query.until_us))?.end;
            earliest = self.first(span.end..end_us, |row| ends_a_value(row, query))?;
        }
        Ok(earliest.filter(|row| row.event == Event::Reported))
    }
}

fn around(span: &Range<i64>, before_us: i64, after_us: i64) -> Range<i64> {
    span.start.saturating_sub(before_us)..span.end.saturating_add(after_us)
}

fn ends_a_value(row: &Row, query: Query) -> bool {
    (row.event.ends_a_value() && query.trusts(row)) || query.is_value_ended_by(row)
}

/// Whether `row` is a reading that the device has made, as opposed to a value that a summary has computed.
fn is_observed(row: &Row) -> bool {
    row.event == Event::Reported && row.role().is_observed()
}
