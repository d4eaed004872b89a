//! Optimum start and stop, from a model of how fast a building warms and cools.

use kvarter_control::kinds::{Building, buildings};
use kvarter_control::{Correction, Scope, StoredTimes, Time, Twin};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use super::Buildings;
use super::fit::Fit;
use super::occupancy::Occupancy;
use super::savings::Comparison;
use super::thermometer::Thermometer;
use crate::rate::Rate;

/// Hours to warm by one degree, until a building has shown its own. Assumed.
const DEFAULT_WARMING_H: f64 = 1.5;

/// Its cooling until then, for plans and savings only: a time constant of 50 hours. Assumed.
const DEFAULT_COOLING_PER_H: f64 = 0.02;

/// Even the heaviest building has a time constant below 500 hours. Assumed.
const COOLING_MIN_PER_H: f64 = 0.002;

/// A building needs another day to settle above each of these time constants, hours. Assumed: walls follow heated rooms
/// several times faster than the whole building cools.
const HEAVY_FROM_H: [f64; 2] = [72.0, 144.0];

/// Heating begins this many times as early as it usually must, and some hours before that.
const START_FACTOR: f64 = 1.3;
const START_RESERVE_H: f64 = 0.25;

/// Heating that has begun goes on unless it is this much too early, hours.
const START_HYSTERESIS_H: f64 = 4.0;

/// Heating stops at most this long before the closing, hours.
const EARLY_STOP_MAX_H: f64 = 2.0;

/// Warming is learnt separately between these outdoor temperatures.
const OUTDOOR_BOUNDS_C: [f64; 4] = [-5.0, 0.0, 5.0, 10.0];

/// Smaller differences of temperature say too little about warming and about cooling, kelvin.
const WARMING_MIN_K: f64 = 1.0;
pub(super) const ABOVE_OUTDOOR_MIN_K: f64 = 5.0;

/// Rooms may be this much below the comfort temperature: at the closing, and while electricity is expensive.
pub(super) const TOLERANCE_K: f64 = 0.3;

/// How a building warms and cools.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct ThermalModel {
    /// Hours for a degree, by outdoor temperature.
    #[prost(message, repeated, tag = "1")]
    warming: Vec<Rate>,
    /// Degrees an hour without heat, for each degree above the outdoor temperature.
    #[prost(message, required, tag = "2")]
    cooling: Rate,
    #[prost(bool, tag = "3")]
    pub(super) is_heated: bool,
    /// When that has changed, seconds since 1970; `None` once the change is learnt.
    #[prost(double, optional, tag = "4")]
    changed_s: Option<f64>,
    /// The temperature then.
    #[prost(double, tag = "5")]
    changed_c: f64,
    #[prost(message, optional, tag = "6")]
    pub(super) thermometer: Option<Thermometer>,
    #[prost(message, optional, tag = "7")]
    pub(super) comparison: Option<Comparison>,
    #[prost(message, optional, tag = "8")]
    pub(super) fit: Option<Fit>,
}

impl StoredTimes for ThermalModel {
    fn correct(&mut self, correction: &mut Correction) {
        self.changed_s.take_if(|at_s| Time::from_seconds(*at_s).is_ahead_of(correction.now));
        correction.nested(&mut self.thermometer);
        correction.nested(&mut self.fit);
    }
}

/// The temperatures that a building should have, and the one around it.
#[derive(Clone, Copy)]
pub(super) struct Conditions {
    pub(super) comfort_c: f64,
    pub(super) setback_c: f64,
    pub(super) outdoor_c: f64,
}

impl Conditions {
    pub(super) fn of(scope: &Scope<'_, Buildings>, building: Twin<'_, Building>, outdoor_c: Option<f64>) -> Self {
        let comfort_c = building.comfort_temperature().or_else(|| scope.setting(buildings::COMFORT_TEMPERATURE));
        let comfort_c = comfort_c.unwrap_or_default();
        let setback_c = building.setback_temperature().or_else(|| scope.setting(buildings::SETBACK_TEMPERATURE));
        Self {
            comfort_c,
            setback_c: setback_c.unwrap_or_default().min(comfort_c),
            // Without a weather station or a forecast, a building learns one rate for all weathers.
            outdoor_c: outdoor_c.unwrap_or(0.0),
        }
    }

    /// `offset_k` shifts the comfort temperature.
    pub(super) fn setpoint_c(self, is_heated: bool, occupancy: Occupancy, offset_k: f64) -> f64 {
        if is_heated {
            self.comfort_c + offset_k
        } else if occupancy.is_used {
            self.comfort_c - TOLERANCE_K
        } else {
            self.setback_c
        }
    }
}

impl ThermalModel {
    pub(super) fn must_heat(
        &self,
        indoor_c: Option<f64>,
        was_heated: bool,
        occupancy: Occupancy,
        conditions: Conditions,
    ) -> bool {
        let Conditions { comfort_c, setback_c, outdoor_c } = conditions;
        let Occupancy { is_used, opens_in_h, closes_in_h, .. } = occupancy;
        let degree_h = START_FACTOR * self.warming_h(outdoor_c);
        let Some(indoor_c) = indoor_c else {
            return is_used || opens_in_h <= degree_h * (comfort_c - setback_c);
        };
        if occupancy.is_open_or_used() {
            let Some(cooling) = self.cooling.known() else { return true };
            let at_closing_c = indoor_c - cooling * (indoor_c - outdoor_c) * closes_in_h;
            return closes_in_h > EARLY_STOP_MAX_H || at_closing_c < comfort_c - TOLERANCE_K;
        }
        let needed_h = START_RESERVE_H + degree_h * (comfort_c - indoor_c);
        let hysteresis_h = if was_heated { START_HYSTERESIS_H } else { 0.0 };
        opens_in_h <= needed_h + hysteresis_h
    }

    /// Hours for a degree.
    pub(super) fn warming_h(&self, outdoor_c: f64) -> f64 {
        self.warming.get(weather_index(outdoor_c)).map_or(DEFAULT_WARMING_H, |rate| rate.mean)
    }

    /// The time in which an unheated building loses two thirds of its warmth.
    pub(super) fn time_constant_h(&self) -> f64 {
        1.0 / self.cooling.known().unwrap_or(DEFAULT_COOLING_PER_H).max(COOLING_MIN_PER_H)
    }

    /// The days after a change of control in which its walls still give or take heat.
    pub(super) fn settling_days(&self) -> usize {
        1 + HEAVY_FROM_H.iter().filter(|hours| self.time_constant_h() > **hours).count()
    }

    /// The expected indoor temperature after some hours with this set point.
    pub(super) fn predict_c(&self, indoor_c: f64, setpoint_c: f64, outdoor_c: f64, hours: f64) -> f64 {
        let unheated_c = outdoor_c + (indoor_c - outdoor_c) * (-hours / self.time_constant_h()).exp();
        let heated_c = indoor_c + hours / self.warming_h(outdoor_c);
        setpoint_c.min(heated_c).max(unheated_c)
    }

    /// Learns from each start when the building is warm, and from each stop after an hour.
    pub(super) fn learn(&mut self, now_s: f64, is_heated: bool, indoor_c: Option<f64>, conditions: Conditions) {
        let Conditions { comfort_c, outdoor_c, .. } = conditions;
        let has_changed = self.is_heated != is_heated;
        self.is_heated = is_heated;
        let Some(indoor_c) = indoor_c else {
            self.changed_s = None;
            return;
        };
        if has_changed {
            self.changed_s = Some(now_s);
            self.changed_c = indoor_c;
        }
        let Some(changed_s) = self.changed_s else { return };
        let hours = (now_s - changed_s) / HOUR_S;
        let is_complete = if is_heated { indoor_c >= comfort_c - TOLERANCE_K } else { hours >= 1.0 };
        if !is_complete {
            return;
        }
        self.changed_s = None;
        let warmed_k = comfort_c - self.changed_c;
        if is_heated && warmed_k > WARMING_MIN_K {
            self.warming.resize(OUTDOOR_BOUNDS_C.len() + 1, Rate::assumed(DEFAULT_WARMING_H, 0.0, 1.0));
            self.warming[weather_index(outdoor_c)].observe(hours, warmed_k);
        } else if !is_heated && indoor_c > outdoor_c + ABOVE_OUTDOOR_MIN_K {
            self.cooling.observe((self.changed_c - indoor_c) / (indoor_c - outdoor_c), hours);
        }
    }
}

fn weather_index(outdoor_c: f64) -> usize {
    OUTDOOR_BOUNDS_C.partition_point(|bound_c| *bound_c < outdoor_c)
}
