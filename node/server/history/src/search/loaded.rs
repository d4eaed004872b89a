//! The rows of one series within a span, in memory. Pure.

use std::ops::Range;

use super::SearchError;
use crate::row::Row;

pub(super) struct LoadedRows<'a> {
    /// The rows, sorted by time.
    pub(super) rows: &'a [Row],
    /// The time span that was loaded. `rows` has all rows of the series within it, and before them the first row of a
    /// summary that covers its start.
    pub(super) span: Range<i64>,
}

impl LoadedRows<'_> {
    pub(super) fn within(&self, span: &Range<i64>) -> Result<&[Row], SearchError> {
        if self.covers(span) { Ok(self.known(span)) } else { Err(SearchError::NotLoaded) }
    }

    /// Returns the last row in `span` that satisfies `is_wanted`. The end of `span` must lie within the time range that
    /// was loaded into memory.
    pub(super) fn last(&self, span: Range<i64>, is_wanted: impl Fn(&Row) -> bool) -> Result<Option<Row>, SearchError> {
        self.if_certain(self.known(&span).iter().rfind(|row| is_wanted(row)), &span)
    }

    /// Returns the first row in `span` that satisfies `is_wanted`. The start of `span` must lie within the time range
    /// that was loaded into memory.
    pub(super) fn first(&self, span: Range<i64>, is_wanted: impl Fn(&Row) -> bool) -> Result<Option<Row>, SearchError> {
        self.if_certain(self.known(&span).iter().find(|row| is_wanted(row)), &span)
    }

    fn if_certain(&self, found: Option<&Row>, span: &Range<i64>) -> Result<Option<Row>, SearchError> {
        if found.is_some() || self.covers(span) { Ok(found.cloned()) } else { Err(SearchError::NotLoaded) }
    }

    fn covers(&self, span: &Range<i64>) -> bool {
        span.is_empty() || self.span.start <= span.start && span.end <= self.span.end
    }

    fn known(&self, span: &Range<i64>) -> &[Row] {
        let rest = &self.rows[self.rows.partition_point(|row| row.time_us < span.start)..];
        &rest[..rest.partition_point(|row| row.time_us < span.end)]
    }
}
