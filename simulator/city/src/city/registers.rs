//! Consumption in a city since the meters were installed: sums of its causes, hour by hour.
//!
//! A meter's register is its own scale times such a sum, so it rises in line with the reported power, and a world that
//! begins later shows the same registers. Changes by scenarios in single districts are not included.
use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::HOUR_S;

use super::scenario::Course;
use crate::causes::sun::sun_height;
use crate::causes::traffic::{Hours, at_hour};
use crate::causes::{Causes, Sky, dark_below};
use crate::device::Place;

/// 2025-01-01 UTC: all meters were installed then, and show no consumption before.
const FITTED_S: i64 = 1_735_689_600;
/// The sine of the sun's elevation changes by less than this in half an hour.
const HALF_HOUR_SUN_MAX: f64 = 0.14;

/// Electricity use of households over the day, mean 1. Assumed, based on the Danish evening peak.
const HOUSEHOLD: Hours = [
    0.65, 0.58, 0.55, 0.54, 0.55, 0.62, 0.85, 1.05, 1.0, 0.92, 0.9, 0.92, 0.98, 0.95, 0.93, 0.98, 1.2, 1.6, 1.75, 1.6,
    1.4, 1.25, 1.05, 0.82,
];
/// Water use over the day, mean 1. Assumed, based on the usual two peaks.
const WATER: Hours = [
    0.3, 0.2, 0.17, 0.17, 0.25, 0.6, 1.4, 1.9, 1.65, 1.35, 1.15, 1.1, 1.1, 1.05, 1.0, 1.05, 1.25, 1.5, 1.6, 1.45, 1.2,
    0.95, 0.7, 0.45,
];
/// Households use 3 % less when the price is one standard deviation (53 EUR/MWh) above its mean. Assumed, based on
/// EcoGrid EU.
const PRICE_RESPONSE: f64 = 0.03 / 53.0;

/// The quantities that are summed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sum {
    /// Electricity use of households, mean 1.
    Household,
    /// District heat, mean 1 over a year.
    Heat,
    /// Water use, mean 1.
    Water,
    /// Darkness: 1 while lamps are on.
    Dark,
    /// Sunshine, kW/m².
    Sunshine,
    /// Buses: 1 while they are in service.
    Driving,
    /// People, mean 1.
    People,
}

impl Sum {
    const ALL: [Self; 7] =
        [Self::Household, Self::Heat, Self::Water, Self::Dark, Self::Sunshine, Self::Driving, Self::People];

    /// Increase of the sum per hour.
    pub(crate) fn rate(self, causes: &Causes) -> f64 {
        match self {
            Self::Household => {
                let season = 1.0 - 0.15 * causes.local.summer();
                let price = 1.0 - PRICE_RESPONSE * (causes.price - crate::causes::price::PRICE_MEAN);
                at_hour(&HOUSEHOLD, causes.local.hour) * season * price.clamp(0.8, 1.1)
            }
            // Houses are heated below 17 degrees outside; a sixth of a year's heat is for hot water. Both assumed.
            Self::Heat => {
                (17.0 - causes.weather.temperature).max(0.0) / 10.5 * 0.83 + 0.17 * at_hour(&WATER, causes.local.hour)
            }
            Self::Water => {
                at_hour(&WATER, causes.local.hour) * (1.0 + 0.02 * (causes.weather.temperature - 18.0).max(0.0))
            }
            Self::Dark => f64::from(u8::from(causes.is_dark)),
            Self::Sunshine => causes.weather.radiation / 1_000.0,
            Self::Driving => f64::from(u8::from(is_in_service(causes.local.hour))),
            Self::People => causes.people,
        }
    }
}

/// Buses are in service from five to half past midnight. Assumed.
pub(crate) fn is_in_service(hour: f64) -> bool {
    !(0.5..5.0).contains(&hour)
}

#[derive(Clone, Debug)]
pub(crate) struct Registers {
    seed: u64,
    centre: Place,
    /// At the end of each hour since the meters were installed.
    sums: Vec<[f64; Sum::ALL.len()]>,
}

impl Registers {
    pub(crate) fn new(seed: u64, centre: Place) -> Self {
        Self { seed, centre, sums: vec![[0.0; Sum::ALL.len()]] }
    }

    /// Computes the sums up to `moment`.
    pub(crate) fn extend(&mut self, moment: Timestamp, course: &Course) {
        while self.known_until_s() < moment.as_second() {
            let middle = Timestamp::from_second(self.known_until_s() + HOUR_S / 2).unwrap_or(Timestamp::MAX);
            // A change of the whole city counts by its state in the middle of the hour.
            let causes = Causes::of(&Sky::at(self.seed, self.centre, middle), &course.effect_everywhere(middle));
            let mut sums = self.sums.last().copied().unwrap_or_default();
            for sum in Sum::ALL {
                sums[sum as usize] +=
                    if sum == Sum::Dark { self.dark_share(middle, &causes) } else { sum.rate(&causes) };
            }
            self.sums.push(sums);
        }
    }

    /// The dark part of the hour around `middle`, 0 to 1.
    fn dark_share(&self, middle: Timestamp, causes: &Causes) -> f64 {
        let dark_below = dark_below(&causes.weather);
        if (causes.sun - dark_below).abs() > HALF_HOUR_SUN_MAX {
            return Sum::Dark.rate(causes);
        }
        let end = middle.checked_add(SignedDuration::from_mins(30)).unwrap_or(middle);
        let hourly_change = 2.0 * (sun_height(end, self.centre) - causes.sun).abs();
        (0.5 + (dark_below - causes.sun) / hourly_change.max(f64::MIN_POSITIVE)).clamp(0.0, 1.0)
    }

    /// The sum up to a moment, in hours. Only valid up to the last [`Registers::extend`].
    pub(crate) fn since_fitted(&self, sum: Sum, moment: Timestamp) -> f64 {
        let second = (moment.as_second() - FITTED_S).max(0);
        let hour = usize::try_from(second / HOUR_S).unwrap_or(usize::MAX);
        let at = |hour: usize| self.sums.get(hour).or(self.sums.last()).map_or(0.0, |sums| sums[sum as usize]);
        let share = (second % HOUR_S) as f64 / HOUR_S as f64;
        at(hour) * (1.0 - share) + at(hour.saturating_add(1)) * share
    }

    fn known_until_s(&self) -> i64 {
        FITTED_S + i64::try_from(self.sums.len() - 1).unwrap_or(i64::MAX / HOUR_S) * HOUR_S
    }
}

/// When the meters were installed.
pub(crate) fn fitted() -> Timestamp {
    Timestamp::from_second(FITTED_S).expect("2025 is a moment")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_rise_and_their_means_are_about_one() {
        let mut registers = Registers::new(3, Place { latitude: 56.15, longitude: 10.2 });
        let end = "2026-01-01T00:00:00Z".parse().unwrap();
        registers.extend(end, &Course::default());
        for sum in [Sum::Household, Sum::Heat, Sum::Water, Sum::People] {
            let mean = registers.since_fitted(sum, end) / (365.0 * 24.0);
            assert!((0.8..1.25).contains(&mean), "{sum:?}: {mean}");
        }
        let burning = registers.since_fitted(Sum::Dark, end);
        assert!((3_900.0..4_500.0).contains(&burning), "{burning} hours; street lights burn about 4,100 a year");
        let sunshine = registers.since_fitted(Sum::Sunshine, end);
        assert!((850.0..1_250.0).contains(&sunshine), "{sunshine} kWh/m2");
        assert!(registers.sums.windows(2).all(|pair| pair[0].iter().zip(&pair[1]).all(|(one, next)| one <= next)));
    }
}
