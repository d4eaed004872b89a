//! Converts between today's summaries and those of cluster version 11, which do not state the time that they cover.
//! Pure.

use crate::file::Footer;
use crate::row::Row;
use crate::summaries::state_spans;

/// Gives spans to the summaries among `rows`, if their file has none. `rows` are those of one series in that file.
pub(crate) fn add_spans(footer: Footer, rows: &mut [Row]) {
    if footer.lacks_spans() {
        state_spans(rows);
    }
}

/// Removes the spans from `rows`, for a file that nodes of version 11 may read.
pub(crate) fn remove_spans(rows: &mut [Row]) {
    rows.iter_mut().filter(|row| row.covers_until_us().is_some()).for_each(|row| *row = row.with_span(None));
}

impl Footer {
    pub(crate) fn lacks_spans(self) -> bool {
        self.has_summaries() && !self.has_spans
    }
}
