//! Reads the summaries of release 0.2.0, which do not state the time that they cover. Pure.

use crate::file::Footer;
use crate::row::Row;
use crate::summaries::state_spans;

/// Gives spans to the summaries among `rows`, if their file has none. `rows` are those of one series in that file.
pub(crate) fn add_spans(footer: Footer, rows: &mut [Row]) {
    if footer.lacks_spans() {
        state_spans(rows);
    }
}

impl Footer {
    pub(crate) fn lacks_spans(self) -> bool {
        self.has_summaries() && !self.has_spans
    }
}
