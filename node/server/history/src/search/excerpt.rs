//! Searches a series whose rows are stored under several device names, perhaps in several shards.
//!
//! The raw rows of each name are fetched as an excerpt, and the search runs on all excerpts together. Joining summaries
//! instead would lose the consumption between the last reading under one name and the first under the next.

use std::ops::Range;

use kvarter_conventions::counter::{LOOKAHEAD, MEMORY_US, NEIGHBOUR_DISTANCE_MAX_US};

use super::counting::TYPICAL_PAUSE_US;
use super::loaded::LoadedRows;
use super::{Rows, Search, SearchError};
use crate::covers;
use crate::row::{Event, Row};
use crate::summary::{Aggregation, Found, Query};

impl Aggregation {
    /// Returns how far before a span a device's readings can still affect the span's summary.
    pub fn reach_us(self) -> i64 {
        match self {
            Self::Balance => i64::MAX,
            Self::Counter => 2 * NEIGHBOUR_DISTANCE_MAX_US + MEMORY_US,
            _ => NEIGHBOUR_DISTANCE_MAX_US,
        }
    }
}

impl<'a> Search<'a> {
    /// Creates a search over `rows`, the combined raw rows that a moved device has under its several names. They may be
    /// in any order, and a reading that occurs twice counts once.
    pub fn of_excerpts(rows: &'a mut Vec<Row>) -> Self {
        covers::resolve(rows);
        Self::of(Rows::Loaded(LoadedRows { rows, span: i64::MIN..i64::MAX, earlier_use: &[] }))
    }

    /// Returns the earliest raw rows in the time `span`, as many as fit into one answer. They are all returned in the
    /// field `events`, even those that are readings. If the span begins within a summary, the summary's first row is
    /// returned too, and so is all stated use on which the rows depend.
    pub fn excerpt(&self, span: Range<i64>) -> Result<Found, SearchError> {
        let (rows, end_us) = match &self.rows {
            _ if span.is_empty() => return Ok(Found::default()),
            Rows::Stored(rows) => rows.page(&span)?,
            Rows::Loaded(rows) => {
                let open = covers::open_at(rows.rows, span.start);
                let outside = rows.use_around(&span)?.0.into_iter().filter(|row| !span.contains(&row.time_us));
                (open.into_iter().chain(rows.within(&span)?).cloned().chain(outside).collect(), span.end)
            }
        };
        Ok(Found { events: rows.into(), next_us: (end_us < span.end).then_some(end_us), ..Found::default() })
    }

    /// Returns the time span of the rows that are needed to answer `query`. The span may reach across a device's
    /// retirement, since a rename is stored as a retirement of the old name.
    pub fn needed_span(&self, query: Query) -> Result<Range<i64>, SearchError> {
        if query.aggregation == Aggregation::Counter {
            return Ok(self.counter_start_us(query)?..self.counter_end_us(query)?);
        }
        let earliest_us = query.from_us.saturating_sub(query.aggregation.reach_us());
        let before = self.last(earliest_us..query.from_us, |row| differs(row, None, query))?;
        Ok(before.map_or(query.from_us, |row| row.time_us)..query.until_us)
    }

    /// Returns the time from which a counter's rows are needed. To detect anomalies, each change is compared with the
    /// days before the counter's last rise, so those days are included.
    fn counter_start_us(&self, query: Query) -> Result<i64, SearchError> {
        let until = |time_us: i64| time_us.saturating_sub(NEIGHBOUR_DISTANCE_MAX_US)..time_us;
        let Some(before) = self.last(until(query.from_us), |row| differs(row, None, query))? else {
            return Ok(query.from_us);
        };
        let other = self.last(until(before.time_us), |row| differs(row, Some(&before), query))?;
        let risen_us = other.map_or(until(before.time_us).start, |row| row.time_us);
        Ok(risen_us.min(before.time_us.saturating_sub(TYPICAL_PAUSE_US)).saturating_sub(MEMORY_US))
    }

    /// Returns the time until which a counter's rows are needed. Whether a suspicious value was false is decided only
    /// after a few further changes, so those are included.
    fn counter_end_us(&self, query: Query) -> Result<i64, SearchError> {
        let latest_us = query.until_us.saturating_add(2 * NEIGHBOUR_DISTANCE_MAX_US);
        let mut end_us = query.until_us;
        let mut last = None;
        for _ in 0..LOOKAHEAD + 2 {
            let Some(next) = self.first(end_us..latest_us, |row| differs(row, last.as_ref(), query))? else {
                return Ok(latest_us);
            };
            end_us = next.time_us + 1;
            last = Some(next);
        }
        Ok(end_us.max(query.until_us.saturating_add(TYPICAL_PAUSE_US)))
    }
}

/// Whether `row` is a valid reading whose value differs from that of `other`.
fn differs(row: &Row, other: Option<&Row>, query: Query) -> bool {
    row.event == Event::Reported && query.trusts(row) && other.is_none_or(|other| other.value != row.value)
}
