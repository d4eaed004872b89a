//! The city's records as clients read and write them, and the conversion between public messages and the model. Pure.
//!
//! Start at [`Record`] and [`set`]. Names, types and [`rows`] are generated from the [`kinds`]; each record's rules are
//! in its module. [`lookup`] says which device an address means.
//! [`titles`] and [`sentences`] word them for people. The services that act on records are in `actors/services`.

mod advice;
pub mod alarm;
pub mod catalog;
pub mod conversion;
pub mod gain;
pub mod holds;
pub mod idea;
pub mod incident;
pub mod input_check;
pub mod link;
pub mod list_preview;
pub mod lookup;
pub mod parts;
pub mod plan;
mod record;
pub mod report;
pub mod round;
pub mod routing;
pub mod rows;
pub mod sentences;
mod state;
#[cfg(test)]
mod tests;
pub mod titles;
pub mod translation;
pub mod warning;
pub mod work_order;
mod write;

pub use advice::advice_of;
pub use kvarter_control::{Attribute, Kind, Text, Type, kinds, resolve};
pub use kvarter_model::fieldbus;
pub use kvarter_schedule::SilentHours;
pub use record::Record;
pub use state::state_of;
pub use write::{Change, clear, named_values, new_record, patch, set, set_time};
