//! A bin that is emptied every fourth day.

use std::time::Duration;

use kvarter_control::kinds::WasteContainer;
use kvarter_control::kinds::waste_container::{FILLING_LEVEL, FORECAST_AT, FULL_AT};
use kvarter_control::test_harness::{Harness, SensorFault};
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};

use super::{Faults, Plant, require};

/// A level counts as frozen three days after its first reading.
const DETECTED_AFTER: Duration = Duration::from_hours(73);
const FULL_AFTER_H: u32 = 5 * 24;
const EMPTIED_AFTER_H: u32 = 4 * 24;

pub(super) struct Bin {
    hours: u32,
}

impl Plant for Bin {
    const RULE: &str =
        "A forecast that starts within the last day is at most a day late, except in the first 73 hours of a fault.";
    const STEPS_BEFORE_FAULT: usize = 10 * 24;
    const STEPS_WITH_FAULT: usize = 8 * 24;
    // Its high values are out of range, and its low ones look like a bin that fills slowly.
    const UNDETECTABLE: Faults = &[(FILLING_LEVEL.key, &[SensorFault::Jumping])];

    fn build(harness: &mut Harness) -> Self {
        harness.register::<WasteContainer>("bin", None);
        Self { hours: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(Duration::from_hours(1));
        self.hours += 1;
        harness.report("bin", FILLING_LEVEL, f64::from(self.hours % EMPTIED_AFTER_H) / f64::from(FULL_AFTER_H));
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let now_s = harness.now.seconds();
        let is_recent = harness.reported("bin", FORECAST_AT).is_some_and(|at_s| now_s - at_s < DAY_S);
        if !is_recent || harness.fault_age().is_some_and(|age| age < DETECTED_AFTER) {
            return Ok(());
        }
        let full_s = now_s + f64::from(FULL_AFTER_H - self.hours % EMPTIED_AFTER_H) * HOUR_S;
        let late_days = (harness.reported("bin", FULL_AT).unwrap() - full_s) / DAY_S;
        require(late_days <= 1.0, format_args!("the forecast is {late_days:.1} days late"))
    }

    fn gets_result(&mut self, harness: &mut Harness) -> bool {
        harness.reported("bin", FORECAST_AT).is_some_and(|at_s| harness.now.seconds() - at_s < DAY_S)
    }
}
