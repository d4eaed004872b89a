//! The weather over a city: smooth random waves around the usual values in Denmark.
//!
//! No weather is among the measured data, so these are assumptions: a year from 1 °C in the middle of January to 17 °C
//! in the middle of July and winds of 5 m/s, near the normals of Denmark for 1991 to 2020; rain in about one hour of
//! twelve, cloudbursts of 15 mm in half an hour (the national definition) a few times each summer. Only the wind's
//! variation over a day and more is measured: the forecast wind power of western Denmark, August 2025 to July 2026
//! (Energinet, www.energidataservice.dk, CC BY 4.0), has an autocorrelation of 0.86 after 6 hours, 0.40 after a day and
//! 0.19 after two.
use jiff::Timestamp;
use kvarter_conventions::time::HOUR_S;

use super::calendar::LocalTime;
use crate::draw::{Subject, interpolated, wave};

/// Light of a clear sky with the sun overhead, lux and watts per square metre.
const ILLUMINANCE_MAX_LX: f64 = 110_000.0;
const RADIATION_MAX_W_M2: f64 = 1_000.0;
/// Share of the installed wind power, by the share of hours with less: Energinet's forecasts as above, relative to the
/// year's highest value.
const WIND_POWER: [(f64, f64); 9] = [
    (0.0, 0.0),
    (0.05, 0.06),
    (0.1, 0.09),
    (0.2, 0.15),
    (0.5, 0.33),
    (0.8, 0.585),
    (0.9, 0.71),
    (0.95, 0.8),
    (1.0, 1.0),
];

/// The weather at a moment, the same over the whole city.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Weather {
    /// Degrees Celsius.
    pub(crate) temperature: f64,
    /// Metres per second at 10 m.
    pub(crate) wind: f64,
    /// Direction from which the wind comes, in degrees clockwise from north.
    pub(crate) wind_direction: f64,
    /// Share of the sky that is covered, 0 to 1.
    pub(crate) cloud: f64,
    /// Millimetres an hour.
    pub(crate) rain: f64,
    /// Share, 0 to 1.
    pub(crate) humidity: f64,
    /// Hectopascal.
    pub(crate) pressure: f64,
    /// Lux; at night the light of a town's sky.
    pub(crate) illuminance: f64,
    /// Watts per square metre.
    pub(crate) radiation: f64,
    /// Share of the country's installed wind power that is generated, 0 to 1.
    pub(crate) wind_power: f64,
}

impl Weather {
    /// `sun` is the sine of its elevation.
    pub(crate) fn at(seed: u64, moment: Timestamp, local: &LocalTime, sun: f64) -> Self {
        let second = moment.as_second();
        let waves = |subject, slow_h, fast_h| {
            (wave(seed, subject, slow_h * HOUR_S, second) * 0.85 + wave(seed, subject, fast_h * HOUR_S, second) * 0.5)
                / 0.79
        };
        let front = waves(Subject::Cloud, 40, 7);
        let cloud = share_below(front);
        let blow = waves(Subject::Wind, 34, 9);
        let daylight = sun.max(0.0);
        let radiation = RADIATION_MAX_W_M2 * daylight * (1.0 - 0.8 * cloud);
        let warm_spell = waves(Subject::Temperature, 110, 30) * 2.6;
        // Clear days are warmer and clear nights colder.
        let of_the_day = (7.0 * daylight - 2.0) * (1.2 - cloud);
        let temperature = 8.2 + 8.0 * local.summer() + warm_spell + of_the_day;
        Self {
            temperature,
            wind: 4.6 * (0.42 * blow).exp(),
            wind_direction: (250.0 + 80.0 * waves(Subject::Wind, 60, 20)).rem_euclid(360.0),
            cloud,
            rain: rain(seed, second, front, local),
            humidity: (0.72 + 0.2 * cloud - 0.3 * daylight).clamp(0.2, 1.0),
            pressure: 1_013.0 - 9.0 * front,
            illuminance: 0.3 + ILLUMINANCE_MAX_LX * light(sun) * (1.0 - 0.75 * cloud * cloud),
            radiation,
            wind_power: interpolated(&WIND_POWER, share_below(blow)),
        }
    }
}

/// Millimetres an hour: only under thick cloud, and heavier in summer.
fn rain(seed: u64, second: i64, front: f64, local: &LocalTime) -> f64 {
    let shower = wave(seed, Subject::Rain, HOUR_S, second) + 0.6 * front;
    if front < 0.3 || shower < 1.3 {
        return 0.0;
    }
    let strength = shower - 1.3;
    let steady = 0.85 * strength;
    // Only the rarest showers of the warm months are cloudbursts.
    let burst = if local.summer() > 0.3 { 26.0 * (strength - 1.5).max(0.0) } else { 0.0 };
    steady + burst
}

/// The light of the sky as a share of that with the sun overhead. Dusk continues below the horizon, where each degree
/// removes two thirds of the light: from 400 lux at sunset under a clear sky to 3 at the end of civil twilight.
pub(super) fn light(sun: f64) -> f64 {
    let at_horizon = 0.0036;
    if sun > 0.0 { sun + at_horizon } else { at_horizon * (47.0 * sun).exp() }
}

/// Share of a normal distribution below `value` (logistic approximation, with an error below 0.01).
pub(crate) fn share_below(value: f64) -> f64 {
    1.0 / (1.0 + (-1.702 * value).exp())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::causes::Sky;
    use crate::device::Place;

    fn year(seed: u64) -> Vec<Weather> {
        let place = Place { latitude: 56.15, longitude: 10.2 };
        let hours = (0..365 * 24).map(|hour| Timestamp::from_second(1_735_689_600 + hour * HOUR_S).unwrap());
        hours.map(|moment| Sky::at(seed, place, moment).weather).collect()
    }

    fn mean(values: impl Iterator<Item = f64>) -> f64 {
        let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
        sum / count
    }

    #[test]
    fn a_year_of_weather_matches_the_danish_climate() {
        for seed in [1, 2] {
            let year = year(seed);
            assert!((7.0..10.5).contains(&mean(year.iter().map(|weather| weather.temperature))));
            assert!(year.iter().all(|weather| (-20.0..38.0).contains(&weather.temperature)));
            assert!((4.0..6.5).contains(&mean(year.iter().map(|weather| weather.wind))));
            let wet = mean(year.iter().map(|weather| if weather.rain > 0.05 { 1.0 } else { 0.0 }));
            let rain_mm: f64 = year.iter().map(|weather| weather.rain).sum();
            assert!((0.04..0.2).contains(&wet), "{wet}");
            assert!((450.0..1_200.0).contains(&rain_mm), "{rain_mm} mm");
            let summer = mean(year[180 * 24..210 * 24].iter().map(|weather| weather.temperature));
            let winter = mean(year[..30 * 24].iter().map(|weather| weather.temperature));
            assert!(summer > winter + 11.0, "{summer} against {winter}");
        }
    }

    #[test]
    fn wind_power_has_the_measured_spread_and_memory() {
        let power: Vec<f64> = (1..4).flat_map(year).map(|weather| weather.wind_power).collect();
        let average = mean(power.iter().copied());
        assert!((average - 0.367).abs() < 0.06, "mean {average}");
        let likeness = |hours: usize| {
            let of = |values: &[f64]| mean(values.iter().map(|value| (value - average).powi(2)));
            let both = mean(power.iter().zip(&power[hours..]).map(|(one, other)| (one - average) * (other - average)));
            both / of(&power)
        };
        let [six, day] = [likeness(6), likeness(24)];
        assert!((six - 0.86).abs() < 0.1 && (day - 0.4).abs() < 0.2, "{six} {day}");
    }
}
