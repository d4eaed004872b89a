//! Scores the forecasts that services publish during a replay against the readings that follow. Pure.
//!
//! Each [`Case`] has three forecasts of one value: the published one, that of a plain rule, and a naive one, such as "no
//! change". All three are made at the same time, from the readings so far. A case is kept only until its true value is
//! known. [`car_parks`], [`buses`] and [`bins`] define the cases and the rules, and use no code of the services.

mod bins;
mod buses;
mod car_parks;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::AddAssign;

use jiff::civil::{Date, DateTime, Weekday};
use jiff::tz::TimeZone;
use kvarter_control::kinds::{self, garage, waste_container};
use kvarter_control::{AttributeKey, Kind as _, Time};

use self::bins::Bin;
use self::buses::Buses;
use self::car_parks::CarPark;
use super::shard::Shard;
use crate::message::{self, fact};
use crate::{AttributeNumber, DeviceNumber, Reading, ValueRef};

/// What is forecast.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ForecastSubject {
    /// The free spaces of a car park.
    FreeSpaces,
    /// The arrival of a bus at a stop, in seconds, as predicted in the first two hours of the recording.
    FirstArrivals,
    /// The same after those two hours.
    LaterArrivals,
    /// The level of a bin, in percent.
    FillingLevel,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ScoredForecast {
    pub subject: ForecastSubject,
    pub minutes_ahead: u32,
}

/// The cases that one [`ForecastScore`] covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ScoredPart {
    pub forecast: ScoredForecast,
    pub device: DeviceNumber,
    /// The first day of the month in which the forecasts were made.
    pub month: Date,
}

/// The errors of three forecasts on the same cases.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ForecastScore {
    pub cases: usize,
    /// Further cases, for which the service had no trusted forecast. They count for none of the three.
    pub unanswered: usize,
    /// The summed errors of the service, the plain rule and the naive forecast, in this order.
    sums: [ForecastError; 3],
}

/// An error is the forecast minus the true value.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ForecastError {
    pub absolute: f64,
    pub bias: f64,
}

/// Three forecasts of one value.
#[derive(Clone, Copy)]
struct Case {
    forecast: ScoredForecast,
    device: DeviceNumber,
    issued: Time,
    published: Option<f64>,
    plain: f64,
    naive: f64,
}

/// The cases whose true value is known.
struct Scores {
    time_zone: TimeZone,
    parts: BTreeMap<ScoredPart, ForecastScore>,
}

pub(super) struct Scorer {
    car_parks: BTreeMap<DeviceNumber, CarPark>,
    bins: BTreeMap<DeviceNumber, Bin>,
    buses: Buses,
    scores: Scores,
}

impl ForecastScore {
    /// The mean errors of the service, the plain rule and the naive forecast. `None` without a case.
    pub fn means(&self) -> Option<[ForecastError; 3]> {
        let cases = self.cases as f64;
        let mean = |sum: ForecastError| ForecastError { absolute: sum.absolute / cases, bias: sum.bias / cases };
        (self.cases > 0).then(|| self.sums.map(mean))
    }
}

impl AddAssign for ForecastScore {
    fn add_assign(&mut self, other: Self) {
        self.cases += other.cases;
        self.unanswered += other.unanswered;
        for (sum, added) in self.sums.iter_mut().zip(other.sums) {
            sum.absolute += added.absolute;
            sum.bias += added.bias;
        }
    }
}

impl Scores {
    fn record(&mut self, case: Case, actual: f64) {
        let month = self.local(case.issued).date().first_of_month();
        let score = self.parts.entry(ScoredPart { forecast: case.forecast, device: case.device, month }).or_default();
        let Some(published) = case.published else {
            score.unanswered += 1;
            return;
        };
        let error = |forecast: f64| ForecastError { absolute: (forecast - actual).abs(), bias: forecast - actual };
        *score += ForecastScore { cases: 1, unanswered: 0, sums: [published, case.plain, case.naive].map(error) };
    }

    fn local(&self, time: Time) -> DateTime {
        self.time_zone.to_datetime(jiff::Timestamp::from_microsecond(time.0).unwrap_or_default())
    }
}

impl Scorer {
    pub(super) fn new(time_zone: TimeZone) -> Self {
        let scores = Scores { time_zone, parts: BTreeMap::new() };
        Self { car_parks: BTreeMap::new(), bins: BTreeMap::new(), buses: Buses::default(), scores }
    }

    /// Closes the cases whose true values these facts show. A doubted reading shows none.
    pub(super) fn read(&mut self, facts: &message::Facts, shard: &Shard) {
        for logged in &facts.facts {
            let Some(fact::Fact::ReadingsReported(reported)) = &logged.fact else { continue };
            for (reading, mark) in reported.runs().flat_map(|(_, readings)| readings) {
                if mark.is_good() {
                    self.on_reading(&reading, shard);
                }
            }
        }
        self.buses.finish_reports(&mut self.scores);
    }

    /// Opens cases, after the services have run. `desired` has the values that city-wide services have asked for.
    pub(super) fn open_cases(&mut self, shard: &Shard, desired: &[message::PatchDesired]) {
        for (device, car_park) in &mut self.car_parks {
            car_park.open_cases(*device, shard, &self.scores);
        }
        for (device, bin) in &mut self.bins {
            bin.open_case(*device, shard);
        }
        self.buses.note_predictions(shard.now, desired);
    }

    pub(super) fn finish(self) -> BTreeMap<ScoredPart, ForecastScore> {
        self.scores.parts
    }

    fn on_reading(&mut self, reading: &Reading<'_>, shard: &Shard) {
        let Some((_, kind)) = shard.state.identity(reading.device) else { return };
        if kind == kinds::Bus::NAME {
            self.buses.on_reading(reading, shard, &mut self.scores);
            return;
        }
        let Some(value) = reading.value.and_then(ValueRef::number) else { return };
        let is_of = |key: AttributeKey| reading.attribute == key.number && kind == key.kind;
        let device = reading.device;
        let sample = Sample { time: Time(reading.observed_us), value };
        if is_of(garage::OCCUPIED_SPOT_NUMBER.key) {
            self.car_parks.entry(device).or_default().on_count(device, sample, shard, &mut self.scores);
        } else if is_of(waste_container::FILLING_LEVEL.key) {
            self.bins.entry(device).or_default().on_level(device, sample, shard, &mut self.scores);
        }
    }
}

/// A number with the time of its reading.
#[derive(Clone, Copy)]
struct Sample {
    time: Time,
    value: f64,
}

/// The value that a service has derived for a device, unless it is uncertain.
fn published(shard: &Shard, device: DeviceNumber, attribute: AttributeKey) -> Option<f64> {
    let reported = shard.state.device(device)?.reported_attribute(AttributeNumber::from_message(attribute.number)?)?;
    if reported.is_uncertain() { None } else { reported.value.as_ref().number() }
}

/// The day of the week, where a holiday counts as a Sunday.
fn weekday(date: Date, shard: &Shard) -> Weekday {
    let is_holiday = shard.catalog.calendar().is_holiday(date.year(), date.month(), date.day());
    if is_holiday { Weekday::Sunday } else { date.weekday() }
}
