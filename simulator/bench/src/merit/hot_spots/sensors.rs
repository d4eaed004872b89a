//! Hourly levels of noise and NO2 at places in a row, with planted episodes and defects. All sizes are assumed.
//!
//! Levels are in decibels, also those of NO2: ten times the logarithm of the concentration in µg/m³.
use kvarter_simulator::{Draw, SimulatedKind};

use crate::merit::detection::Truth;

pub(super) const HOURS: usize = 12 * 24;
/// Nothing is planted in them.
pub(super) const LEARNING_HOURS: usize = 3 * 24;

const PLACES: u32 = 24;
/// Each so many places begin with a main road between two yards, and have one defective sensor of each measure.
const BLOCK: u32 = 8;
const DEFECTIVE_IN_BLOCK: u32 = 5;

/// Traffic in each hour of a working day, relative to the peak.
const FLOW: [f64; 24] = [
    0.1, 0.06, 0.05, 0.05, 0.08, 0.2, 0.6, 1.0, 0.9, 0.6, 0.55, 0.6, 0.6, 0.65, 0.8, 1.0, 0.95, 0.7, 0.5, 0.35, 0.3,
    0.25, 0.2, 0.15,
];
const WEEKEND_FLOW: f64 = 0.6;
/// Share of the hours with a short peak, such as a siren or a van that idles beside the sensor.
const PEAKS: f64 = 0.02;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Measure {
    Noise,
    No2,
}

pub(super) struct Sensor {
    pub(super) measure: Measure,
    pub(super) place: u32,
    pub(super) levels_db: Vec<f64>,
    /// In steps that begin after the hour, as `defect`.
    pub(super) episodes: Truth,
    pub(super) defect: Truth,
}

pub(super) fn town(seed: u64) -> Vec<Sensor> {
    // Wind and inversions change all concentrations by about 40 %, for a day or so.
    let mut draw = Draw::planted(seed, u32::MAX);
    let mut weather_db = vec![0.0];
    for hour in 1..HOURS {
        weather_db.push(0.96 * weather_db[hour - 1] + 0.42 * draw.bell());
    }
    let mut sensors = Vec::new();
    for (first, measure) in [0, PLACES].into_iter().zip(Measure::ALL) {
        for place in 0..PLACES {
            let mut draw = Draw::planted(seed, first + place);
            let mut sensor = Sensor::healthy(measure, place, &weather_db, &mut draw);
            if place % BLOCK == DEFECTIVE_IN_BLOCK {
                sensor.plant_defect(&mut draw);
            } else {
                sensor.plant_episodes(&mut draw);
            }
            sensors.push(sensor);
        }
    }
    sensors
}

/// As in the service's default settings.
pub(super) fn is_night(hour: usize) -> bool {
    !(7..22).contains(&(hour % 24))
}

fn decibels(amount: f64) -> f64 {
    10.0 * amount.log10()
}

fn amount(level_db: f64) -> f64 {
    10_f64.powf(level_db / 10.0)
}

impl Measure {
    pub(super) const ALL: [Self; 2] = [Self::Noise, Self::No2];

    pub(super) fn kind(self) -> SimulatedKind {
        self.either(SimulatedKind::Noise, SimulatedKind::AirQuality)
    }

    pub(super) fn attribute(self) -> &'static str {
        self.either("LAeq", "no2")
    }

    /// In the unit of the attribute.
    pub(super) fn reading(self, level_db: f64) -> f64 {
        self.either(level_db, amount(level_db))
    }

    /// As in the service's default settings.
    pub(super) fn limit_db(self, hour: usize) -> f64 {
        self.either(if is_night(hour) { 45.0 } else { 55.0 }, decibels(25.0))
    }

    fn either<T>(self, for_noise: T, for_no2: T) -> T {
        if self == Self::Noise { for_noise } else { for_no2 }
    }
}

impl Sensor {
    fn healthy(measure: Measure, place: u32, weather_db: &[f64], draw: &mut Draw) -> Self {
        // What traffic causes in the rush hour: in a yard, on a main road, or in a street.
        let [lowest_db, highest_db] = match place % BLOCK {
            0 | 2 => measure.either([44.0, 50.0], [3.0, 7.0]),
            1 => measure.either([70.0, 76.0], [18.0, 20.5]),
            _ => measure.either([52.0, 66.0], [9.0, 16.0]),
        };
        let traffic = amount(draw.between(lowest_db, highest_db));
        let background = measure.either(amount(36.0), 6.0);
        let level_db = |(hour, weather_db): (usize, &f64)| {
            let flow = FLOW[hour % 24] * if hour / 24 % 7 >= 5 { WEEKEND_FLOW } else { 1.0 };
            let chance_db = measure.either(1.5, 0.7) * draw.bell();
            let peak_db = if draw.chance(PEAKS) { measure.either(12.0, 4.0) * draw.between(0.5, 1.0) } else { 0.0 };
            decibels(background + traffic * flow) + measure.either(0.0, *weather_db) + chance_db + peak_db
        };
        let levels_db = weather_db.iter().enumerate().map(level_db).collect();
        Self { measure, place, levels_db, episodes: Truth::default(), defect: Truth::default() }
    }

    /// Two episodes of 3 to 8 hours, above the limit: 6 to 18 dB more noise, or 2 to 5 times as much NO2.
    fn plant_episodes(&mut self, draw: &mut Draw) {
        let half_h = (HOURS - LEARNING_HOURS) / 2;
        for half in 0..2 {
            let first = LEARNING_HOURS + half * half_h + draw.below(96) as usize;
            let end = first + 3 + draw.below(6) as usize;
            let [least_db, most_db] = self.measure.either([6.0, 18.0], [3.0, 7.0]);
            let rise_db = draw.between(least_db, most_db);
            for hour in first..end {
                self.levels_db[hour] = (self.levels_db[hour] + rise_db).max(self.measure.limit_db(hour) + draw.share());
            }
            self.episodes.events.push(first + 1..end + 2);
        }
    }

    /// Until the end, the sensor has a large offset, reads erratic values, or reads next to nothing.
    fn plant_defect(&mut self, draw: &mut Draw) {
        let first = LEARNING_HOURS + draw.below(144) as usize;
        let high_db = self.measure.either(draw.between(82.0, 95.0), draw.between(21.0, 26.0));
        for level_db in &mut self.levels_db[first..] {
            *level_db = match self.place / BLOCK {
                0 => decibels(amount(*level_db) + amount(high_db)) + 0.1 * draw.bell(),
                1 => high_db + self.measure.either(4.0, 1.5) * draw.bell(),
                _ => self.measure.either(25.0, 0.0) + 0.3 * draw.bell(),
            };
        }
        self.defect.events.push(first + 1..HOURS);
    }

    /// Of the nights or of the days in the hours for learning.
    pub(super) fn first_mean_db(&self, of_nights: bool) -> f64 {
        let hours = (0..LEARNING_HOURS).filter(|hour| is_night(*hour) == of_nights);
        hours.clone().map(|hour| self.levels_db[hour]).sum::<f64>() / hours.count() as f64
    }
}
