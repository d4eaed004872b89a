//! Schedules: which values devices get, by the calendar, the clock, the sun and readings. Pure.
//!
//! A [`Document`] is what people write and a record stores. [`Schedule::read`] checks it, and its [`Times`] say whether it
//! is on at any time. Deliberately not here: twins, rights and the clock. The scheduler of `kvarter-actors` has those.

pub mod condition;
mod days;
mod document;
mod error;
mod hours;
pub mod rota;
mod schedule;
mod silent_hours;
pub mod test_harness;
mod times;

pub use days::{own_days_text, parse_own_days};
pub use document::{
    DEVICES_MAX, DOCUMENT_BYTES_MAX, Document, NAME_BYTES_MAX, Place, record_name, record_of, schedule_name,
};
pub use error::{Mistake, ScheduleError};
pub use schedule::{CONDITIONS_MAX, Rank, Schedule};
pub use silent_hours::{SilentHours, SilentTimes};
pub use times::{DAY_ENTRIES_MAX, HOURS_MAX, Switching, Times};
