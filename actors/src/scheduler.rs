//! Keeps the devices of a shard at the values that their schedules give them now.
//!
//! ```text
//!  view of the shard ────────────────────────────────┐
//!  other shards ─► Copies: city records, sensors ────┴─► Planner ─► StepSchedules ─► Decider
//!                                                        ├─ Tracker     one schedule: what it orders now
//!                                                        └─ Selection   which schedules select which devices
//! ```
//!
//! Start at `planner`, which is pure, and then read [`SchedulerActor`]. Both compute target states rather than events,
//! and keep only what follows from the records and the time. So a new leader needs nothing but its replica to continue.
//! Deliberately not here: the calendar ([`kvarter_schedule`]), and the permission to write a schedule
//! ([`crate::records::rules`]).

mod actor;
mod calls;
mod copies;
mod planner;
mod records;
mod selection;
#[cfg(test)]
mod tests;
mod tracker;
mod watch;

use jiff::tz::TimeZone;
use kvarter_cluster::LogIndex;
use kvarter_control::Time;

use crate::{Catalog, ShardState};

pub(crate) use actor::SchedulerActor;
pub(crate) use records::{documents_of, read};
pub(crate) use selection::count;
pub use watch::{is_trusted_by_schedules, sensor_of};

/// The inputs from which the scheduler works out the values that schedules give the shard's devices.
#[derive(Clone, Copy)]
struct PlanContext<'a> {
    state: &'a ShardState,
    /// The last log index that `state` has applied.
    applied: LogIndex,
    catalog: &'a Catalog,
    time_zone: &'a TimeZone,
    /// Whether this shard has the district `city`.
    has_city: bool,
    /// When the planner was started.
    started: Time,
    /// The current time, which never goes back while the planner runs.
    now: Time,
}
