//! Notices a thermometer that reads too high after a step that no room can make.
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
}

stored_times!(Thermometer { observed_s: forget, jumped_s: restart });

impl Thermometer {
    pub(super) fn observe(&mut self, building: Twin<'_, Building>) {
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
    }

    pub(super) fn reads_too_high(self) -> bool {
        self.offset_k > 0.0
    }
}
