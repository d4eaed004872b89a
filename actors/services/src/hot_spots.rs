//! Hot spots of noise and air pollution: for how many hours of the last day each sensor was above a limit, and where that
//! is worst. `episodes` finds what is worth an alarm, and `suspects` the sensors that need a check.
//!
//! The hours of a measure count only while its sensor reports it and is not frozen.

mod day;
mod episodes;
mod measure;
mod suspects;

use kvarter_control::kinds::hot_spots::{reason, text};
use kvarter_control::kinds::{self, AirQuality, Noise, air_quality, hot_spots, noise};
use kvarter_control::{Attribute, AttributeKey, Explained, Kind, Reading, Reason, Scope, Service, Twin, mean};
use prost::Message;

use crate::work_orders::{order_work, withdraw_work};
use day::{Day, Hour, hour_of};
use episodes::District;
use measure::{Limits, MEASURES, Measure};

/// All other state is stored with the sensors.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct HotSpots {
    #[prost(bool, tag = "1")]
    has_widespread_episode: bool,
}

/// The attributes that the service derives for a kind of sensor.
struct Outputs<K> {
    hours_above_limit: Attribute<K, i64>,
    suspect: Attribute<K, bool>,
    unusually_high: Attribute<K, bool>,
}

const OF_METERS: Outputs<Noise> = Outputs {
    hours_above_limit: noise::HOURS_ABOVE_LIMIT,
    suspect: noise::SUSPECT,
    unusually_high: noise::UNUSUALLY_HIGH,
};
const OF_STATIONS: Outputs<AirQuality> = Outputs {
    hours_above_limit: air_quality::HOURS_ABOVE_LIMIT,
    suspect: air_quality::SUSPECT,
    unusually_high: air_quality::UNUSUALLY_HIGH,
};

/// A sensor with the hours that can be trusted.
struct Sensor<'a, K> {
    twin: Twin<'a, K>,
    day: Day,
    /// One of its measures is silent, frozen or out of range.
    has_failed: bool,
}

/// What one run finds in the sensors of both kinds.
#[derive(Default)]
struct Survey<'a> {
    had_widespread_episode: bool,
    has_widespread_episode: bool,
    hot_spots: usize,
    suspects: usize,
    worst: &'a str,
    worst_excess: f64,
    /// Of the sensors that are not suspect.
    hours: Vec<Hour>,
}

impl Service for HotSpots {
    type Kind = kinds::HotSpots;
    type Item = Day;
    const RUNS_WITH: &[&str] = &[Noise::NAME, AirQuality::NAME];
    const SENSORS: &[AttributeKey] =
        &[noise::LAEQ.key, air_quality::NO2.key, air_quality::PM10.key, air_quality::PM25.key];
    const READS: &[AttributeKey] = Self::SENSORS;

    fn on_reading(&mut self, reading: &Reading<'_>, day: &mut Day) {
        if let Some((measure, value)) = Measure::of(reading.key()).zip(reading.value().number()) {
            day.observe(measure, hour_of(reading.observed), measure.amount(value));
        }
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let mut survey = Survey { had_widespread_episode: self.has_widespread_episode, ..Survey::default() };
        let limits = Limits::new(scope);
        let meters = sensors(scope, &[noise::LAEQ]);
        survey.add_kind(scope, &meters, &OF_METERS, &limits);
        let stations = sensors(scope, &[air_quality::NO2, air_quality::PM10, air_quality::PM25]);
        survey.add_kind(scope, &stations, &OF_STATIONS, &limits);
        for measure in &MEASURES {
            let hours = survey.hours.iter().filter(|hour| hour.measure == measure.number);
            if let Some((metric, mean)) = measure.mean.zip(mean(hours.map(|hour| hour.mean))) {
                scope.report(metric, mean);
            }
        }
        self.has_widespread_episode = survey.has_widespread_episode;
        scope.report(hot_spots::WIDESPREAD_EPISODE, survey.has_widespread_episode);
        scope.report_count(hot_spots::HOT_SPOTS, survey.hot_spots);
        scope.report(hot_spots::WORST_HOT_SPOT, survey.worst);
        scope.report_count(hot_spots::SUSPECT_SENSORS, survey.suspects);
    }
}

/// Those that have never reported only get their reason.
fn sensors<'a, K: Explained>(scope: &mut Scope<'a, HotSpots>, attributes: &[Attribute<K, f64>]) -> Vec<Sensor<'a, K>> {
    let mut sensors = Vec::new();
    for twin in scope.twins::<K>() {
        let Some(stored) = scope.item(twin) else {
            scope.explain(twin, reason::unknown());
            continue;
        };
        let mut day = stored.clone();
        let failed = attributes.iter().filter(|attribute| twin.get(**attribute).is_none());
        for measure in failed.filter_map(|attribute| Measure::of(attribute.key)) {
            day.hours.retain(|hour| hour.measure != measure.number);
        }
        sensors.push(Sensor { twin, has_failed: day.hours.len() < stored.hours.len(), day });
    }
    sensors
}

impl<'a> Survey<'a> {
    fn add_kind<K: Explained>(
        &mut self,
        scope: &mut Scope<'_, HotSpots>,
        sensors: &[Sensor<'a, K>],
        outputs: &Outputs<K>,
        limits: &Limits,
    ) {
        let mut sound = Vec::new();
        for sensor in sensors {
            let was_suspect = sensor.twin.get(outputs.suspect) == Some(true);
            let suspicion = suspects::suspicion(sensor, sensors, was_suspect, limits.now);
            scope.derive(sensor.twin, outputs.suspect, suspicion.is_some());
            let order = format!("check-{:.57}", sensor.twin.name());
            if let Some(why) = suspicion {
                self.suspects += 1;
                scope.derive(sensor.twin, outputs.hours_above_limit, sensor.day.above(limits).0.into());
                scope.derive(sensor.twin, outputs.unusually_high, false);
                scope.explain(sensor.twin, why);
                order_work(scope, &order, sensor.twin, text::DISAGREES);
            } else {
                withdraw_work(scope, &order);
                sound.push(sensor);
            }
        }
        let days: Vec<&Day> = sound.iter().map(|sensor| &sensor.day).collect();
        let district = District::new(&days, limits);
        self.has_widespread_episode |= district.has_episode(self.had_widespread_episode);
        for sensor in sound {
            let episode = district.local_episode(&sensor.day, sensor.twin.get(outputs.unusually_high) == Some(true));
            scope.derive(sensor.twin, outputs.unusually_high, episode.is_some());
            let verdict = self.add_sound(scope, sensor, outputs, limits);
            scope.explain(sensor.twin, episode.unwrap_or(verdict));
        }
    }

    /// Returns why the sensor is a hot spot or not.
    fn add_sound<K: Kind>(
        &mut self,
        scope: &mut Scope<'_, HotSpots>,
        sensor: &Sensor<'a, K>,
        outputs: &Outputs<K>,
        limits: &Limits,
    ) -> Reason<kinds::HotSpots> {
        let (hours, excess) = sensor.day.above(limits);
        scope.derive(sensor.twin, outputs.hours_above_limit, hours.into());
        self.hours.extend_from_slice(&sensor.day.hours);
        if sensor.day.hours.is_empty() {
            return reason::unknown();
        }
        let hours_min = scope.setting(hot_spots::HOURS_AT_LEAST).unwrap_or_default();
        if i64::from(hours) < hours_min {
            return reason::no_hot_spot(hours.into(), hours_min as f64);
        }
        self.hot_spots += 1;
        if excess > self.worst_excess {
            self.worst = sensor.twin.name();
            self.worst_excess = excess;
        }
        reason::hot_spot(hours.into(), sensor.day.most_often_above(limits).name)
    }
}

#[cfg(test)]
mod tests;
