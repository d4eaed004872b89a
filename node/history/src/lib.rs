//! History: what devices reported, and what people and services did to them, in Parquet files that other programs read
//! as they are.
//!
//! Each shard has a [`SegmentStore`]: a directory with a file for each range of its log, and a [`Draft`] with the rows after the
//! last file. A file is written once and never changes, so after a crash the draft is filled again from the log, and each
//! row is there once. A [`Search`] reads both, for one series or for [`ManySeries`]. Older files are replaced by a
//! [`Merge`], and those that expire leave their [`Sums`] and [`Summaries`]. Deliberately not here: the log, the cluster,
//! and kinds.

mod backup;
mod draft;
mod duplicates;
mod file;
mod in_order;
mod ranges;
mod reduction;
mod row;
mod search;
mod segment_store;
mod summaries;
mod summary;
mod sums;

pub use backup::Cut;
pub use draft::Draft;
pub use file::{Footer, footer_of, is_intact};
pub use ranges::{name as file_name, range};
pub use row::{Event, Row, Series, UndoneImports, Value, is_dated};
pub use search::{ManySeries, Reach, Search, SearchError};
pub use segment_store::{Bounds, Gap, HistoryError, Merge, MergeLimits, SegmentStore};
pub use summaries::{Measured, Summaries};
pub use summary::{Aggregation, Found, Point, Query, State};
pub use sums::{Lasting, SUMS_DAYS, Sums};
