//! Reads the rows of one series from files and memory, in the order of time and with bounded memory.
//!
//! Readings can be late, so any file may have the next row. Rows are therefore read in batches: each has the earliest
//! rows that fit, and the next one continues at the time where it ended.

mod counting;

use std::collections::{BTreeSet, HashSet};
use std::ops::Range;
use std::sync::Arc;

use kvarter_conventions::counter::Source;

use crate::file::{Reader, Times};
use crate::row::{Event, Row, Series, Value};
use crate::shelf::{HistoryError, Shelf};
use crate::summary::{Aggregation, Found, Periods, Point, Query, Summarizer, Tally};

/// Memory for the rows of a batch: about 300,000 numbers.
const BATCH_BYTES_MAX: usize = if cfg!(test) { 16 << 10 } else { 16 << 20 };
/// Memory for the rows of a page: about 37,000 numbers.
const PAGE_BYTES_MAX: usize = BATCH_BYTES_MAX / 8;

/// How far outside of a span its neighbouring readings are searched. Long enough for a meter that reports monthly.
const NEIGHBOUR_DISTANCE_MAX_US: i64 = 35 * 24 * 3_600 * 1_000_000;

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
}

pub struct Search<'a> {
    shelf: &'a Shelf,
    /// The rows of the series that are in no file yet.
    recent: Vec<Row>,
    series: Series<'a>,
    undone_imports: BTreeSet<String>,
    has_only_changes: bool,
    counted_by: Source,
    is_cancelled: &'a dyn Fn() -> bool,
}

impl<'a> Search<'a> {
    /// `recent` are the rows from [`Draft::find`](crate::Draft::find). `is_cancelled` is called before each file.
    pub fn new(shelf: &'a Shelf, recent: Vec<Row>, series: Series<'a>, is_cancelled: &'a dyn Fn() -> bool) -> Self {
        Self {
            shelf,
            recent,
            series,
            undone_imports: BTreeSet::new(),
            has_only_changes: false,
            counted_by: Source::Program,
            is_cancelled,
        }
    }

    /// Leaves out the readings of the imports with these ids.
    pub fn without_imports(self, undone_imports: BTreeSet<String>) -> Self {
        Self { undone_imports, ..self }
    }

    /// Whether a value is stored only when it changes, as services do. It then holds for any time, unless it is a counter's.
    pub fn of_changes(self, has_only_changes: bool) -> Self {
        Self { has_only_changes, ..self }
    }

    /// What keeps the count, if the series is a counter's. The default is a program.
    pub fn counted_by(self, counted_by: Source) -> Self {
        Self { counted_by, ..self }
    }

    /// The kinds that devices of this name had when they were retired, at `from_us` or later; in the order of the log.
    pub fn retired_kinds(&self, from_us: i64) -> Result<Vec<Arc<str>>, SearchError> {
        let mut kinds = Vec::new();
        for source in self.sources() {
            self.read(source, &(from_us..i64::MAX), |row| {
                if row.event == Event::Retired {
                    kinds.extend(row.value.text().cloned());
                }
            })?;
        }
        Ok(kinds)
    }

    /// Each reading, or summaries of equal parts of the span.
    pub fn summarize(&self, query: Query) -> Result<Found, SearchError> {
        let before = self.row_before(query)?;
        let after = self.reading_after(query)?;
        let borders_us: Vec<i64> = (0..=query.points_max as u128).map(|index| query.part_start_us(index)).collect();
        let mut summarizer = Summarizer::new(query, before.clone());
        let tally =
            self.scan_and_tally(query, &borders_us, [before.as_ref(), after.as_ref()], |row| summarizer.push(row))?;
        Ok(with_use(summarizer.finish(after.as_ref())?, tally))
    }

    /// Summaries of the periods between `borders_us`, which must rise from the begin of the span to its end.
    pub fn summarize_periods(&self, query: Query, borders_us: &[i64]) -> Result<Found, SearchError> {
        let before = self.row_before(query)?;
        let after = self.reading_after(query)?;
        let mut periods = Periods::new(query, borders_us, before.clone());
        let tally = self.scan_and_tally(query, borders_us, [before.as_ref(), after.as_ref()], |row| {
            periods.push(row);
            Ok(())
        })?;
        Ok(with_use(periods.finish(after.as_ref())?, tally))
    }

    /// The first readings of a span, as many as fit into an answer.
    pub fn page(&self, span: Range<i64>) -> Result<Found, SearchError> {
        let batch = self.batch(&span, PAGE_BYTES_MAX, &mut self.all_times())?;
        let readings = batch.rows.iter().filter(|row| row.event == Event::Reported);
        let next_us = (batch.span.end < span.end).then_some(batch.span.end);
        Ok(Found { points: readings.map(Point::of).collect(), next_us, ..Found::default() })
    }

    /// Visits the rows of a span in the order of time.
    fn scan(
        &self,
        mut span: Range<i64>,
        mut visit: impl FnMut(Row) -> Result<(), SearchError>,
    ) -> Result<(), SearchError> {
        let mut remaining = self.all_times();
        while !span.is_empty() {
            let batch = self.batch(&span, BATCH_BYTES_MAX, &mut remaining)?;
            span.start = batch.span.end;
            batch.rows.into_iter().try_for_each(&mut visit)?;
        }
        Ok(())
    }

    /// The earliest rows of a span, sorted. `remaining` has for each source the times of the rows that it may still have.
    fn batch(&self, span: &Range<i64>, bytes_max: usize, remaining: &mut [Times]) -> Result<Batch, SearchError> {
        let mut batch = Batch { rows: Vec::new(), bytes: 0, bytes_max, span: span.clone() };
        for (source, times) in remaining.iter_mut().enumerate() {
            if times.overlaps(&batch.span) {
                *times = Times::NONE;
                self.read(source, span, |row| {
                    *times = times.union(Times::at(row.time_us));
                    batch.push(row);
                })?;
            }
        }
        if batch.span.is_empty() {
            return Err(SearchError::TooManyAtOnce { time_us: span.start });
        }
        batch.sort();
        Ok(batch)
    }

    /// The last reading or retirement before the span.
    fn row_before(&self, query: Query) -> Result<Option<Row>, SearchError> {
        // A service's gain may rest for a whole season, and its baseline for years.
        let is_of_any_age = match query.aggregation {
            Aggregation::Balance => true,
            Aggregation::Counter => false,
            _ => self.has_only_changes,
        };
        let distance_us = if is_of_any_age { i64::MAX } else { NEIGHBOUR_DISTANCE_MAX_US };
        let mut span = query.from_us.saturating_sub(distance_us)..query.from_us;
        let mut latest: Option<Row> = None;
        for source in self.sources().rev() {
            self.read(source, &span, |row| {
                if ends_a_value(&row, query) && latest.as_ref().is_none_or(|latest| latest.time_us <= row.time_us) {
                    latest = Some(row);
                }
            })?;
            span.start = latest.as_ref().map_or(span.start, |latest| latest.time_us + 1);
        }
        Ok(latest)
    }

    /// For a counter, the first reading after the span, unless the device was retired in between.
    fn reading_after(&self, query: Query) -> Result<Option<Row>, SearchError> {
        if query.aggregation != Aggregation::Counter {
            return Ok(None);
        }
        let mut span = query.until_us..query.until_us.saturating_add(NEIGHBOUR_DISTANCE_MAX_US);
        let mut earliest: Option<Row> = None;
        for source in self.sources() {
            self.read(source, &span, |row| {
                if ends_a_value(&row, query) && earliest.as_ref().is_none_or(|earliest| row.time_us < earliest.time_us)
                {
                    earliest = Some(row);
                }
            })?;
            span.end = earliest.as_ref().map_or(span.end, |earliest| earliest.time_us);
        }
        Ok(earliest.filter(|row| row.event == Event::Reported))
    }

    /// The indexes of the files, and one more for the recent rows.
    fn sources(&self) -> Range<usize> {
        0..self.shelf.segments.len() + 1
    }

    fn all_times(&self) -> Vec<Times> {
        self.sources().map(|source| self.times(source)).collect()
    }

    fn times(&self, source: usize) -> Times {
        match self.shelf.segments.get(source) {
            Some(segment) => segment.times,
            None => self.recent.iter().map(|row| Times::at(row.time_us)).fold(Times::NONE, Times::union),
        }
    }

    fn read(&self, source: usize, span: &Range<i64>, mut visit: impl FnMut(Row)) -> Result<(), SearchError> {
        let is_undone = |row: &Row| row.import().is_some_and(|import| self.undone_imports.contains(import));
        let is_wanted = |row: &Row| span.contains(&row.time_us) && !is_undone(row);
        let Some(segment) = self.shelf.segments.get(source) else {
            self.recent.iter().filter(|row| is_wanted(row)).cloned().for_each(visit);
            return Ok(());
        };
        if !segment.times.overlaps(span) {
            return Ok(());
        }
        if (self.is_cancelled)() {
            return Err(SearchError::Cancelled);
        }
        let reader = Reader::open(&segment.path).map_err(HistoryError::at(&segment.path))?;
        let device = self.series.device;
        for group in reader.groups().iter().filter(|group| group.may_have(device) && group.times.overlaps(span)) {
            let read = reader.read(group, Some(device), |_, attribute, row| {
                if is_wanted(&row) && self.series.includes(row.event, attribute) {
                    visit(row);
                }
            });
            read.map_err(HistoryError::at(&segment.path))?;
        }
        Ok(())
    }
}

fn with_use(mut found: Found, tally: Option<Tally<'_>>) -> Found {
    if let Some(tally) = tally {
        tally.share_out(&mut found.points);
    }
    found
}

fn ends_a_value(row: &Row, query: Query) -> bool {
    matches!(row.event, Event::Reported | Event::Retired) && query.trusts(row)
}

/// All rows of `span` that were pushed. The span ends earlier whenever they need too much memory.
struct Batch {
    rows: Vec<Row>,
    bytes: usize,
    bytes_max: usize,
    span: Range<i64>,
}

impl Batch {
    fn push(&mut self, row: Row) {
        if row.time_us >= self.span.end {
            return;
        }
        self.bytes += row.bytes();
        self.rows.push(row);
        if self.bytes > self.bytes_max {
            self.shrink();
        }
    }

    /// Keeps the earlier half.
    fn shrink(&mut self) {
        self.sort();
        let mut bytes = 0;
        let first_beyond = self.rows.iter().find(|row| {
            bytes += row.bytes();
            bytes > self.bytes_max / 2
        });
        self.span.end = first_beyond.map_or(self.span.end, |row| row.time_us);
        self.rows.retain(|row| row.time_us < self.span.end);
        self.bytes = self.rows.iter().map(Row::bytes).sum();
    }

    /// Sorts by time and removes repeated readings. Rows of the same time keep the order of the log.
    fn sort(&mut self) {
        self.rows.sort_by_key(|row| row.time_us);
        let mut seen = HashSet::new();
        let mut seen_us = None;
        self.rows.retain(|row| {
            if seen_us != Some(row.time_us) {
                seen_us = Some(row.time_us);
                seen.clear();
            }
            row.event != Event::Reported || seen.insert(identity(&row.value))
        });
    }
}

fn identity(value: &Value) -> (Option<u64>, Option<Arc<str>>) {
    (value.number().map(f64::to_bits), value.text().cloned())
}
