//! Selects twins by the filters that people write, and exports them or their history as CSV or Parquet.
//!
//! Start at [`query::Query`]. The command line and [`address`], which serves `/twins.csv` and `/history.csv`, share all
//! of it, so both give the same file. It knows the cluster by its public API alone.
//! [`compare`] makes the table of buildings from the same history.

pub mod address;
pub mod compare;
mod drills;
pub mod history;
mod mistake;
pub mod parquet;
pub mod query;
pub mod twins;
