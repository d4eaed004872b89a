//! The city's records as clients read and write them, and the conversion between public messages and the model. Pure.
//!
//! Start at [`Record`] and [`set`]. Names, types and [`rows`] are generated from the [`kinds`]; each record's rules are
//! in its module. The services that act on records are in `actors/services`.

pub mod conversion;
pub mod idea;
pub mod incident;
pub mod link;
pub mod list_preview;
pub mod plan;
mod record;
pub mod report;
pub mod round;
pub mod rows;
pub mod work_order;
mod write;

pub use kvarter_control::kinds;
pub use record::Record;
pub use write::{Change, clear, new_record, patch, set, set_time};
