//! When a reading is within its range, but cannot be trusted. Such a value has the quality *uncertain*.

use serde::Deserialize;

use crate::Time;

mod pace;

pub use pace::SensorPace;

/// What a healthy sensor reports for a numeric attribute. The default accepts everything.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Plausibility {
    /// A value that has been exactly the same for this long is frozen, seconds. Zero: never.
    pub unchanged_max_s: u32,
    /// Values that may stay the same for any time, such as no flow or a full tank.
    pub may_rest_at: Vec<f64>,
    /// Largest change in a minute, and between readings that are closer. Zero: any.
    pub change_max: f64,
    /// Values that only a faulty sensor reports.
    pub never: Vec<f64>,
    /// Largest step to about 0, which many sensors report when they fail. Zero: any.
    pub step_to_zero_max: f64,
    /// The [`SensorPace`] of a slow sensor extends `unchanged_max_s` up to this, seconds. Zero: it is the same for all.
    pub slow_unchanged_max_s: u32,
    /// A sensor that never changes by less than this is coarse: it rests and then jumps, although it is healthy.
    pub coarse_step: f64,
    /// Values up to this may stay the same for `slow_unchanged_max_s` at any pace. Zero: none.
    pub detection_limit: f64,
}

/// The reading before the one that is checked.
#[derive(Clone, Copy, Debug)]
pub struct Previous {
    pub value: f64,
    pub observed: Time,
    /// When this value was first observed, without another one since.
    pub unchanged_since: Time,
    pub is_uncertain: bool,
    pub pace: SensorPace,
}

impl Plausibility {
    /// Whether a reading is uncertain. An uncertain value stays so until it changes.
    pub fn doubts(&self, value: f64, observed: Time, previous: Option<Previous>) -> bool {
        if self.never.contains(&value) {
            return true;
        }
        let Some(previous) = previous else { return false };
        if value == previous.value {
            return previous.is_uncertain || self.is_frozen(previous, observed);
        }
        let step = (value - previous.value).abs();
        let has_failed = step > self.step_to_zero_max || previous.is_uncertain && self.is_about_zero(previous.value);
        if self.is_about_zero(value) && has_failed {
            return true;
        }
        let minutes = (observed.since(previous.observed).as_secs_f64() / 60.0).max(1.0);
        self.change_max > 0.0 && step > self.change_max * minutes
    }

    /// A failed sensor may add noise or an offset to its 0.
    fn is_about_zero(&self, value: f64) -> bool {
        value.abs() < self.step_to_zero_max / 10.0
    }

    /// Whether the previous value is frozen if it is `observed` again.
    fn is_frozen(&self, previous: Previous, observed: Time) -> bool {
        let unchanged_s = observed.since(previous.unchanged_since).as_secs();
        self.unchanged_max_s > 0
            && unchanged_s >= self.unchanged_max_s.into()
            && unchanged_s >= self.rest_max_s(previous, observed)
            && !self.may_rest_at.contains(&previous.value)
    }
}
