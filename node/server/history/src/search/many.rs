//! Searches many series in one pass over the files, with the same results as a [`Search`] for each.
//!
//! For as many series as fit into memory, this loads the readings and the rows that mark a device as retired. It covers
//! the queried time span and a margin around it. The few series whose search needs more, such as those of a silent
//! device, are loaded again with a wide margin.

mod block;

use std::ops::Range;

use kvarter_conventions::counter::{MEMORY_US, NEIGHBOUR_DISTANCE_MAX_US};

use self::block::Block;
use super::counting::TYPICAL_PAUSE_US;
use super::loaded::LoadedRows;
use super::stored::PAGE_BYTES_MAX;
use super::{Rows, Search, SearchError, around};
use crate::covers::SPAN_MAX_US;
use crate::row::{Row, Series, WithdrawnReadings};
use crate::segment_store::SegmentStore;
use crate::{covers, stated};

/// Memory limit for the rows that one pass loads, which is enough for about 1,400,000 numeric readings.
const BLOCK_BYTES_MAX: usize = if cfg!(test) { 64 << 10 } else { 32 << 20 };

/// How much time around the queried span is loaded at first, to find the neighbouring readings. Even a device that
/// reports only daily has a reading within this time.
const MARGIN_US: i64 = 2 * TYPICAL_PAUSE_US;
/// How much time around the queried span is loaded in the second pass, for series that needed more than the narrow
/// margin of the first pass. Only a search for a last value of unlimited age needs more.
const WIDE_MARGIN_US: i64 = 2 * NEIGHBOUR_DISTANCE_MAX_US + MEMORY_US;

/// Which rows the searches will probably read.
#[derive(Clone, Debug)]
pub enum Reach {
    /// Only the rows within the span, as for a page of readings.
    Span(Range<i64>),
    /// The rows within the span, and the nearest readings outside of it.
    Neighbours(Range<i64>),
    /// The rows within the span, and the days around it that are needed to compute a counter's consumption.
    Counters(Range<i64>),
}

pub struct ManySeries<'a> {
    pub store: &'a SegmentStore,
    /// The series to search, sorted by name.
    pub series: &'a [Series<'a>],
    /// For each series, its newest rows, which are still in memory and not in a file yet.
    pub recent: &'a [Vec<Row>],
    pub undone_imports: &'a WithdrawnReadings,
    /// Returns whether a row belongs to the series with the given index, since several devices may have had its name.
    /// It may also set the id of a row that has none.
    pub claim: &'a dyn Fn(usize, &mut Row) -> bool,
    /// Called before each file is read. The search is cancelled if it returns true.
    pub is_cancelled: &'a dyn Fn() -> bool,
}

/// A callback that runs the search of one series. It receives the index of the series, and a search over its rows.
type Find<'a, T> = &'a dyn Fn(usize, Search<'_>) -> Result<T, SearchError>;

impl ManySeries<'_> {
    /// Runs `find` on as many of the series as fit into memory, starting with the first, and returns the results. At
    /// least one series is searched.
    pub fn search<T>(&self, reach: &Reach, find: Find<'_, T>) -> Result<Vec<T>, SearchError> {
        // Load less for a page of raw readings: all loaded rows then go into the answer, whose size is limited.
        let bytes_max = if matches!(reach, Reach::Span(_)) { PAGE_BYTES_MAX / 2 } else { BLOCK_BYTES_MAX };
        self.search_within(reach, bytes_max, find)
    }

    /// Searches as many of the series as fit into one response, for a `find` that returns raw rows instead of
    /// summaries.
    pub fn excerpts<T>(&self, reach: &Reach, find: Find<'_, T>) -> Result<Vec<T>, SearchError> {
        self.search_within(reach, PAGE_BYTES_MAX, find)
    }

    fn search_within<T>(&self, reach: &Reach, bytes_max: usize, find: Find<'_, T>) -> Result<Vec<T>, SearchError> {
        let wide = match reach {
            Reach::Span(span) => span.clone(),
            Reach::Neighbours(span) | Reach::Counters(span) => around(span, WIDE_MARGIN_US, WIDE_MARGIN_US),
        };
        let all: Vec<usize> = (0..self.series.len()).collect();
        // An interval that touches a span may overlap one that does not.
        let use_margin_us = 2 * self.use_length_max_us();
        let first = self.first_span(reach, &wide);
        let mut found = self.search_block(&all, first, use_margin_us.min(2 * SPAN_MAX_US), bytes_max, find)?;
        let mut open: Vec<usize> = (0..found.len()).filter(|index| found[*index].is_none()).collect();
        while !open.is_empty() {
            let results = self.search_block(&open, wide.clone(), use_margin_us, bytes_max, find)?;
            for (index, result) in open.drain(..results.len()).zip(results) {
                found[index] = Some(result.map_or_else(|| self.search_alone(index, find), Ok)?);
            }
        }
        Ok(found.into_iter().flatten().collect())
    }

    fn use_length_max_us(&self) -> i64 {
        let recent = self.recent.iter().flatten().filter_map(Row::interval).map(|it| it.end_us - it.start_us);
        self.store.segments.iter().map(|segment| segment.footer.use_length_max_us).chain(recent).max().unwrap_or(0)
    }

    /// Returns the time span to load in the first pass: the queried span with a narrow margin. The margin is widened on
    /// each side on which that needs no additional file.
    fn first_span(&self, reach: &Reach, wide: &Range<i64>) -> Range<i64> {
        let narrow = match reach {
            Reach::Span(span) => span.clone(),
            Reach::Neighbours(span) => around(span, MARGIN_US, 0),
            Reach::Counters(span) => around(span, MARGIN_US + MEMORY_US, MARGIN_US),
        };
        let others = || self.store.segments.iter().filter(|segment| !segment.times.overlaps(&narrow));
        let needs_file = |margin: Range<i64>| others().any(|segment| segment.times.overlaps(&margin));
        let start = [i64::MIN, wide.start].into_iter().find(|start| !needs_file(*start..narrow.start));
        let end = Some(wide.end).filter(|end| !needs_file(narrow.end..*end));
        match reach {
            Reach::Span(_) => narrow,
            _ => start.unwrap_or(narrow.start)..end.unwrap_or(narrow.end),
        }
    }

    /// Loads the time `span` for as many of the series with these `indexes` as fit into `bytes_max`, and runs `find` on
    /// each. The result for a series is `None` if its search needs rows outside `span`. Stated use is loaded with a
    /// further margin.
    fn search_block<T>(
        &self,
        indexes: &[usize],
        span: Range<i64>,
        use_margin_us: i64,
        bytes_max: usize,
        find: Find<'_, T>,
    ) -> Result<Vec<Option<T>>, SearchError> {
        let use_span = around(&span, use_margin_us, use_margin_us);
        let series = indexes.iter().map(|index| self.series[*index]).collect();
        let mut block = Block::new(series, span.clone(), use_span.clone(), bytes_max);
        block.read_files(self.store, self.is_cancelled)?;
        block.add_recent(indexes.iter().map(|index| &self.recent[*index][..]));
        if block.is_empty() {
            return indexes.iter().take(1).map(|index| self.search_alone(*index, find).map(Some)).collect();
        }
        let mut found = Vec::new();
        let mut rows = Vec::new();
        for (position, index) in indexes.iter().enumerate().take(block.len()) {
            let is_undone = self.undone_imports.of(self.series[*index].device);
            block.unpack(position, &mut rows);
            rows.retain_mut(|row| !is_undone(row) && (self.claim)(*index, row));
            covers::resolve(&mut rows);
            let certain = stated::certain_span(&rows, &use_span);
            let span = span.start.max(certain.start)..span.end.min(certain.end);
            let earlier = rows.iter().take_while(|row| row.time_us < span.start);
            let earlier_use = &Vec::from_iter(earlier.filter(|row| row.stated.is_some()).cloned());
            if let Some(open) = covers::remove_before(&mut rows, span.start) {
                rows.insert(0, open);
            }
            match find(*index, Search::of(Rows::Loaded(LoadedRows { rows: &rows, span, earlier_use }))) {
                Err(SearchError::NotLoaded) => found.push(None),
                result => found.push(Some(result?)),
            }
        }
        Ok(found)
    }

    /// Runs `find` on one series, reading directly from the files. Unlike a search of many series at once, this also
    /// sees the rows for desired values and commands.
    pub fn search_alone<T>(&self, index: usize, find: Find<'_, T>) -> Result<T, SearchError> {
        let search = Search::new(self.store, self.recent[index].clone(), self.series[index], self.is_cancelled);
        let claim = |row: &mut Row| (self.claim)(index, row);
        find(index, search.without_imports(self.undone_imports).claiming(&claim))
    }
}

#[cfg(test)]
mod tests;
