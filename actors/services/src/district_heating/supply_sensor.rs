//! Checks the plant's supply temperature against the set point that the plant reports.

use std::time::Duration;

use kvarter_control::kinds::district_heating::text;
use kvarter_control::kinds::heat_plant::SUPPLY_TEMPERATURE;
use kvarter_control::{Time, stored_times};
use prost::Message;

use super::Plant;

/// A plant that controls its supply stays this close to its set point, kelvin. Assumed.
pub(super) const DEVIATION_MAX_K: f64 = 10.0;

/// Even a coarse sensor shows it when the set point moves this far, kelvin, and does so within this time.
const UNSEEN_MAX_K: f64 = 3.0;
const RESPONSE_MAX: Duration = Duration::from_mins(30);

/// A finer sensor shows a move of this many of its steps, but not of less than `UNSEEN_MIN_K`, kelvin.
const UNSEEN_STEPS: f64 = 3.0;
const UNSEEN_MIN_K: f64 = 0.5;

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct SupplySensor {
    #[prost(double, tag = "1")]
    last_c: f64,
    /// The set point when that value was first seen.
    #[prost(double, tag = "2")]
    setpoint_c: f64,
    /// Since when the set point is far from there, microseconds since 1970.
    #[prost(sint64, optional, tag = "3")]
    moved_us: Option<i64>,
    /// It stays so until the value changes.
    #[prost(bool, tag = "4")]
    is_frozen: bool,
    /// The smallest change that it has shown, kelvin.
    #[prost(double, optional, tag = "5")]
    step_k: Option<f64>,
}

stored_times!(SupplySensor { moved_us: restart });

impl SupplySensor {
    /// Returns why the supply temperature cannot be trusted, after the plant's name.
    pub(super) fn check(&mut self, plant: Plant<'_>) -> Option<&'static str> {
        let supply_c = plant.supply_temperature()?;
        let setpoint_c = plant.supply_setpoint()?;
        let observed = plant.observed(SUPPLY_TEMPERATURE)?;
        if supply_c != self.last_c {
            let step_k = (supply_c - self.last_c).abs().min(self.step_k.unwrap_or(UNSEEN_MAX_K));
            *self = Self { last_c: supply_c, setpoint_c, step_k: Some(step_k), ..Self::default() };
        }
        let unseen_k = (UNSEEN_STEPS * self.step_k.unwrap_or(UNSEEN_MAX_K)).clamp(UNSEEN_MIN_K, UNSEEN_MAX_K);
        if (setpoint_c - self.setpoint_c).abs() < unseen_k {
            self.moved_us = None;
        } else {
            let moved = Time(*self.moved_us.get_or_insert(observed.0));
            self.is_frozen |= observed.since(moved) >= RESPONSE_MAX;
        }
        if self.is_frozen {
            return Some(text::SUPPLY_FROZEN);
        }
        (supply_c > setpoint_c + DEVIATION_MAX_K).then_some(text::SUPPLY_TOO_HIGH)
    }
}
