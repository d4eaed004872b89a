//! History: what devices reported, and what people and services did to them, in Parquet files that other programs read
//! as they are.
//!
//! Each shard has a [`Shelf`]: a directory with a file for each range of its log, and a [`Draft`] with the rows after the
//! last file. A file is written once and never changes, so after a crash the draft is filled again from the log, and each
//! row is there once. A [`Search`] reads both. Files that expire leave their [`Sums`] by day. Deliberately not here: the
//! log, the cluster, and kinds.

mod backup;
mod draft;
mod duplicates;
mod file;
mod ranges;
mod row;
mod search;
mod shelf;
mod summary;
mod sums;

pub use backup::Cut;
pub use draft::Draft;
pub use file::is_sound;
pub use ranges::{name as file_name, range};
pub use row::{Event, Row, Series, Value, is_dated};
pub use search::{Search, SearchError};
pub use shelf::{Bounds, Gap, HistoryError, Shelf};
pub use summary::{Aggregation, Found, Point, Query, State};
pub use sums::{Lasting, SUMS_DAYS, Sums};
