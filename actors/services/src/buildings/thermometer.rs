//! Notices a thermometer that reads too high after a step that no room can make, or that has drifted away from the
//! building's own thermostat.
//!
//! One that steps down stays trusted: an opened window looks the same, and a low reading only starts the heating earlier.

use kvarter_control::kinds::Building;
use kvarter_control::kinds::building::TEMPERATURE;
use kvarter_control::{Twin, stored_times};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

/// Between two readings, a room changes by no more than this, kelvin, and this much more for each hour. Assumed.
const STEP_MAX_K: f64 = 4.0;
const CHANGE_MAX_K_H: f64 = 3.0;

/// Unless it steps back, a thermometer counts as recalibrated after this time, hours.
const OFFSET_MAX_H: f64 = 48.0;

/// A thermostat does not heat rooms that are this far above its set point, kelvin, for this long, hours. Assumed.
const OVERHEATED_K: f64 = 2.0;
const OVERHEATED_MAX_H: f64 = 1.0;

/// A heat pump heats above this share of its rating. Less may be its pumps and its controller.
const HEATING_SHARE: f64 = 0.1;

/// Times are seconds since 1970.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Thermometer {
    #[prost(double, tag = "1")]
    last_c: f64,
    #[prost(double, tag = "2")]
    observed_s: f64,
    /// The sum of its recent jumps.
    #[prost(double, tag = "3")]
    offset_k: f64,
    #[prost(double, tag = "4")]
    jumped_s: f64,
    /// For how long it has read far above the set point while the heat pump was running, hours.
    #[prost(double, tag = "5")]
    overheated_h: f64,
    /// For how much longer it counts as drifted, hours.
    #[prost(double, tag = "6")]
    drifted_h: f64,
}

stored_times!(Thermometer { observed_s: forget, jumped_s: restart });

impl Thermometer {
    /// `needs_heat`: the building is to be warm in cold weather, so its heat pump neither cools nor only heats water.
    pub(super) fn observe(&mut self, building: Twin<'_, Building>, needs_heat: bool) {
        let Some(indoor_c) = building.temperature() else { return };
        let observed_s = building.observed(TEMPERATURE).unwrap_or_default().seconds();
        let hours = (observed_s - self.observed_s).abs() / HOUR_S;
        let step_k = indoor_c - self.last_c;
        self.last_c = indoor_c;
        self.observed_s = observed_s;
        if step_k.abs() > STEP_MAX_K + CHANGE_MAX_K_H * hours {
            self.offset_k += step_k;
            self.jumped_s = observed_s;
        }
        if self.offset_k.abs() < STEP_MAX_K || observed_s - self.jumped_s > OFFSET_MAX_H * HOUR_S {
            self.offset_k = 0.0;
        }
        let load = building.heat_pump_power().zip(building.heat_pump_rating());
        let heats = needs_heat && load.is_some_and(|(power_kw, rating_kw)| power_kw > HEATING_SHARE * rating_kw);
        let is_too_warm =
            building.temperature_setpoint().is_some_and(|setpoint_c| indoor_c > setpoint_c + OVERHEATED_K);
        let is_contradicted = heats && is_too_warm && self.offset_k == 0.0 && hours <= OVERHEATED_MAX_H;
        self.overheated_h = if is_contradicted { self.overheated_h + hours } else { 0.0 };
        let has_drifted = self.overheated_h > OVERHEATED_MAX_H;
        self.drifted_h = if has_drifted { OFFSET_MAX_H } else { (self.drifted_h - hours).max(0.0) };
    }

    pub(super) fn has_drifted(self) -> bool {
        self.drifted_h > 0.0
    }

    pub(super) fn reads_too_high(self) -> bool {
        self.offset_k > 0.0
    }
}
