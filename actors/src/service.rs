//! Runs the services that [`crate::CityConfig`] names. Their control logic is not here: see [`kvarter_control`].
//!
//! ```text
//! shard ─┬─ reader ─┬─ harbour/lighting      ReaderActor decodes the feed once; its Router says who gets what
//!        │          └─ harbour/charging      DistrictActor runs an Instance, and commits its steps
//!        ├─ city-reader                      CityReader decodes each shard's feed once for the services of the city
//!        └─ city/waste                       CityActor reads the twins of all shards. `placement` says on which one each runs
//! ```
//!
//! These actors hold only copies of stored data, so they can be stopped by killing them. After a failure, or under the
//! next leader, a new actor continues from the last committed step. [`problems`] reports exceeded limits, lost state
//! and failing steps.

mod city_actor;
mod city_calls;
pub(crate) mod city_memory;
mod city_reader;
pub(crate) mod city_router;
mod city_twins;
mod computation;
mod district_actor;
mod district_twins;
#[cfg(test)]
mod doubt_tests;
#[cfg(test)]
mod drill_tests;
mod event_time;
pub(crate) mod instance;
pub(crate) mod listed_twins;
#[cfg(test)]
mod move_tests;
mod placement;
pub(crate) mod problems;
mod reader_actor;
pub(crate) mod router;
mod step;
#[cfg(test)]
pub(crate) mod test_harness;
mod trial;
mod warnings;

use jiff::tz::TimeZone;
use kvarter_control::{Forecast, Quality, Role, Time};

use crate::runtime::shard::ShardContext;
use crate::twins::state::desired_values::DesiredValue;
use crate::{Attribute, Catalog, Priority, ShardState};

pub(crate) use city_actor::CityActor;
pub(crate) use city_reader::{CityReader, SendBatch};
pub(crate) use district_twins::{DistrictTwins, price_members};
pub(crate) use instance::has_new_settings;
pub(crate) use listed_twins::ListedTwins;
pub(crate) use placement::{FIRST_SHARD, shard_of_service};
pub use problems::failed_step;
pub(crate) use problems::{conditions, failure, program_statuses, shortened};
pub(crate) use reader_actor::{ReaderActor, ReaderMessage};

/// The data that services of a district can read.
#[derive(Clone, Copy)]
pub(crate) struct ServiceContext<'a> {
    pub(crate) state: &'a ShardState,
    pub(crate) catalog: &'a Catalog,
    /// The city's time zone.
    pub(crate) time_zone: &'a TimeZone,
    pub(crate) forecast: &'a Forecast,
    /// The latest time that enough nodes' clocks, or an operator, have confirmed. Services use it for irreversible
    /// actions, such as deleting expired data, so that a wrong clock cannot trigger those early.
    pub(crate) confirmed: Time,
}

impl<'a> ServiceContext<'a> {
    pub(crate) fn new(
        state: &'a ShardState,
        catalog: &'a Catalog,
        time_zone: &'a TimeZone,
        forecast: &'a Forecast,
        confirmed: Time,
    ) -> Self {
        Self { state, catalog, time_zone, forecast, confirmed }
    }
}

/// Calls `work` with the shard's current state.
fn with_context<T>(shard: &ShardContext, work: impl FnOnce(ServiceContext<'_>) -> T) -> T {
    let view = shard.handle.view::<ShardState>();
    let catalog = shard.city.catalog.borrow().clone();
    let forecast = shard.city.forecast.borrow().clone();
    let confirmed = Time(shard.city.cluster.confirmed_time().0);
    work(ServiceContext::new(&view.state, &catalog, &shard.city.config.time_zone, &forecast, confirmed))
}

/// A hash that changes when people change a service's settings. Values set by other services are left out, so they take
/// effect only in the service's next period.
fn settings_hash<'a>(desired_values: impl Iterator<Item = &'a DesiredValue>) -> u64 {
    let of_people = desired_values.filter(|desired| !matches!(desired.priority, Priority::Service | Priority::Limit));
    let words = of_people.flat_map(|desired| [desired.attribute.0.into(), desired.value.as_ref().fingerprint()]);
    xxhash_rust::xxh3::xxh3_64(&words.flat_map(u64::to_le_bytes).collect::<Vec<u8>>())
}

fn role(attribute: &Attribute) -> Role {
    Role::of(attribute.property, attribute.is_reference(), attribute.derived)
}

/// Converts a stored quality to the one that services see. Services apply their own age limits, so a stale value counts
/// as good.
pub(crate) fn quality(stored: u32) -> Quality {
    match stored {
        2 => Quality::Uncertain,
        3 => Quality::OutOfRange,
        _ => Quality::Good,
    }
}
