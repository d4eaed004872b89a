//! How bright the sky is in this twilight, by the last readings of a light sensor.
//!
//! A sensor reports every ten minutes, in which twilight loses more than half of its light. So each reading is converted
//! to the elevation of the sun at which that sky is dark, and the sun gives the moment.

use std::ops::Range;
use std::time::Duration;

use kvarter_control::kinds::{Weather, weather};
use kvarter_control::{Scope, Time, Twin, mean, stored_times};
use kvarter_conventions::Sun;
use prost::Message;

use super::Lighting;
use super::traffic::Traffic;

/// Light sensors of street lights switch at 35 to 70 lux (EN 13201-1 leaves the value to the operator).
const DARK_LUX: f64 = 40.0;

/// Civil twilight falls from 400 lux at sunset to 3 at -6°: the natural logarithm of that ratio for each degree.
const FADING_PER_DEG: f64 = 0.82;

/// That holds for readings with the sun between these elevations, degrees.
pub(super) const CIVIL_DEG: Range<f64> = -6.0..0.0;

/// Not even a clear sky gives [`DARK_LUX`] with the sun below this, degrees. Such a sensor is faulty, or a lamp lights it.
const CLEAR_DARK_DEG: f64 = -3.6;

/// A single reading may be too bright by this, degrees, which is 28 %. For the darkest of two or three readings that
/// scatter by 10 %, a half or a third of it is as safe.
const ERROR_DEG: f64 = 0.3;

/// Readings that are further apart show different skies.
const GAP_MAX: Duration = Duration::from_mins(25);

/// The elevations at which it is dark by each of the last three readings, degrees.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Sky {
    /// The time of the latest reading, microseconds since 1970.
    #[prost(sint64, tag = "1")]
    observed_us: i64,
    #[prost(double, tag = "2")]
    latest_deg: f64,
    #[prost(double, optional, tag = "3")]
    second_deg: Option<f64>,
    #[prost(double, optional, tag = "4")]
    third_deg: Option<f64>,
}

stored_times!(Sky { observed_us: forget });

impl Sky {
    /// Stores the station's latest reading. `None` if that is not a plausible one of civil twilight.
    pub(super) fn read(scope: &mut Scope<'_, Lighting>, station: Twin<'_, Weather>) -> Option<Self> {
        let observed = station.observed(weather::ILLUMINANCE)?;
        let sun_deg = Sun::at(observed.0).elevation_deg(station.place()?);
        let latest_deg = sun_deg - above_dark_deg(station.illuminance()?);
        if !CIVIL_DEG.contains(&sun_deg) || latest_deg < CLEAR_DARK_DEG {
            return None;
        }
        let stored = scope.item(station).and_then(|item| item.sky);
        if stored.is_some_and(|sky| sky.observed_us == observed.0) {
            return stored;
        }
        let before = stored.filter(|sky| observed.since(Time(sky.observed_us)) <= GAP_MAX);
        let second_deg = before.map(|sky| sky.latest_deg);
        let third_deg = before.and_then(|sky| sky.second_deg);
        let sky = Self { observed_us: observed.0, latest_deg, second_deg, third_deg };
        scope.store(station, Traffic::of_station(sky));
        Some(sky)
    }

    /// It is not dark while the sun is above this elevation, even if the sensor errs.
    pub(super) fn bright_deg(self) -> f64 {
        let darkest_deg = self.readings_deg().fold(self.latest_deg, f64::max);
        darkest_deg + ERROR_DEG / self.readings_deg().count() as f64
    }

    /// The most likely elevation at which it gets dark.
    pub(super) fn dark_deg(self) -> f64 {
        mean(self.readings_deg()).unwrap_or(self.latest_deg)
    }

    fn readings_deg(self) -> impl Iterator<Item = f64> {
        [Some(self.latest_deg), self.second_deg, self.third_deg].into_iter().flatten()
    }
}

/// How much higher the sun is at this illuminance than when it gets dark, degrees. It is finite also for 0 lux.
pub(super) fn above_dark_deg(lux: f64) -> f64 {
    (lux.max(f64::EPSILON) / DARK_LUX).ln() / FADING_PER_DEG
}
