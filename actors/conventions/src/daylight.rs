//! When the sun rises and sets, and when civil twilight begins and ends, to the nearest minute.

use crate::time::{HOUR_US, MINUTE_US, SECOND_US};
use crate::{Point, Sun};

const HALF_DAY_US: i64 = 12 * HOUR_US;
/// The Earth turns by 1e-7 degrees in this time.
const DEGREE_E7_US: i64 = 24;

/// An elevation of the sun's centre that it passes twice on most days.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Horizon {
    /// Sunrise and sunset: with the usual refraction, the sun's upper edge is at the horizon.
    Visible,
    /// Dawn and dusk: the limits of civil twilight.
    Twilight,
}

impl Horizon {
    fn elevation_deg(self) -> f64 {
        match self {
            Self::Visible => -0.833,
            Self::Twilight => -6.0,
        }
    }
}

/// The time from one solar midnight to the next at a place. Times are microseconds since 1970.
///
/// If the sun stays above a horizon, it rises and sets at the midnights. If it stays below, it does both at noon. So
/// the times change gradually into polar days and nights, and the daylight of one polar day touches that of the next.
#[derive(Clone, Copy, Debug)]
pub struct SolarDay {
    place: Point,
    /// Days since 1970 in the mean solar time of the place.
    number: i64,
}

impl SolarDay {
    /// The day that contains `unix_us`. For a date, pass its noon by the clock, which can be hours from the sun's.
    pub fn at(unix_us: i64, place: Point) -> Self {
        let mean_solar_us = unix_us + i64::from(place.longitude_e7) * DEGREE_E7_US;
        Self { place, number: mean_solar_us.div_euclid(2 * HALF_DAY_US) }
    }

    pub fn rising(self, horizon: Horizon) -> Crossing {
        self.crossing(horizon, self.transit_us(0))
    }

    pub fn setting(self, horizon: Horizon) -> Crossing {
        self.crossing(horizon, self.transit_us(2))
    }

    /// When the sun passes the meridian, after this many halves of the day.
    fn transit_us(self, halves: i64) -> i64 {
        let mean_us = (2 * self.number + halves) * HALF_DAY_US - i64::from(self.place.longitude_e7) * DEGREE_E7_US;
        #[expect(clippy::cast_possible_truncation, reason = "the sun is at most 17 minutes early or late")]
        let ahead_e7 = (Sun::at(mean_us).past_meridian_deg(self.place) * 1e7) as i64;
        mean_us - ahead_e7 * DEGREE_E7_US
    }

    /// Bisects the time between noon and one of the midnights.
    fn crossing(self, horizon: Horizon, midnight_us: i64) -> Crossing {
        let is_up = |unix_us| Sun::at(unix_us).elevation_deg(self.place) > horizon.elevation_deg();
        let mut up_us = self.transit_us(1);
        let mut down_us = midnight_us;
        if is_up(down_us) {
            return Crossing { unix_us: nearest_minute(down_us), happens: false };
        }
        if !is_up(up_us) {
            return Crossing { unix_us: nearest_minute(up_us), happens: false };
        }
        while up_us.abs_diff(down_us) > SECOND_US.unsigned_abs() {
            let middle_us = up_us.midpoint(down_us);
            if is_up(middle_us) {
                up_us = middle_us;
            } else {
                down_us = middle_us;
            }
        }
        Crossing { unix_us: nearest_minute(up_us), happens: true }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Crossing {
    pub unix_us: i64,
    /// False: the sun stays on one side, and the time is a solar noon or midnight.
    pub happens: bool,
}

fn nearest_minute(unix_us: i64) -> i64 {
    (unix_us + MINUTE_US / 2).div_euclid(MINUTE_US) * MINUTE_US
}
