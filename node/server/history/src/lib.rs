//! History: what devices reported, and what people and services did to them, in plain Parquet files that other programs
//! can read.
//!
//! Each shard has a segment store: a directory with one file for each range of its log. The rows after the last file
//! are in memory, in a [`Draft`]. A file is only ever replaced as a whole. After a crash the draft is filled again
//! from the log, so each row is stored once. A [`Search`] reads both the files and the draft, for one series or for
//! [`ManySeries`]. A [`Merge`] combines older files. When readings expire, the daily [`Sums`] of services and the
//! hourly or daily [`Summaries`] of devices remain.
//!
//! Only searches interpret rows: `covers` and `stated` decide which of them count now. Deliberately not here: the log, the cluster, and device kinds.

mod backup;
mod covers;
mod draft;
mod duplicates;
mod erasure;
mod file;
mod in_order;
mod migration;
mod neighbours;
mod ranges;
mod reduction;
mod retention;
mod row;
mod search;
mod segment_store;
mod stated;
mod summaries;
mod summary;
mod sums;

pub use backup::Cut;
pub use draft::Draft;
pub use erasure::{may_have_erased, without_erased};
pub use file::{Footer, Format, footer_of, is_intact};
pub use neighbours::NamedReadings;
pub use ranges::{name as file_name, range};
pub use retention::{Bearer, Owner, Retention};
pub use row::{Event, Row, Series, Stated, Value, WithdrawnReadings, is_dated};
pub use search::{ManySeries, Reach, Search, SearchError};
pub use segment_store::{Bounds, Gap, HistoryError, Merge, MergeLimits, SegmentStore};
pub use stated::use_extent;
pub use summaries::{Measured, Summaries};
pub use summary::{Aggregation, Bearing, Found, Point, Query, State, Summarised};
pub use sums::{Lasting, SUMS_DAYS, Sums};
