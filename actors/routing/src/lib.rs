//! Vehicles on streets: distances and ways ([`Streets`]), zones ([`Area`]), the search for short tours ([`Planning`]),
//! the form in which vehicles receive them ([`Stop`]) and drivers mark them ([`Logbook`]), and timetables ([`Pattern`])
//! with their [`Cancellations`].
//!
//! Pure: the same input gives the same tours. Nothing here knows twins, bins or jobs.

mod cancellation;
mod geometry;
mod logbook;
mod pattern;
mod planning;
mod problem;
mod stop;
mod streets;

pub use cancellation::{Cancellation, Cancellations, Omission};
pub use geometry::{Area, line_from_geojson};
pub use logbook::{Logbook, UNDO_S, vehicle_record};
pub use pattern::{Pattern, TripRow, repeated_trip};
pub use planning::Planning;
pub use problem::{Arrival, Body, Problem, Task, Tour, TourStep, Vehicle, Visit};
pub use stop::{Action, Stop, StopId};
pub use streets::{DETOUR, Street, Streets};

/// The point so many metres east and north of the place where the equator meets the prime meridian.
#[cfg(test)]
fn at(east_m: f64, north_m: f64) -> kvarter_conventions::Point {
    kvarter_conventions::Point::from_degrees(north_m / 111_195.0, east_m / 111_195.0).unwrap()
}
