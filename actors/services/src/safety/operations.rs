//! Two gauges and a weather station: two dry hours, and then a cloudburst that floods only the first gauge.

use kvarter_control::kinds::alarm::Severity;
use kvarter_control::kinds::{Alarm, FloodLevel, Incident, Weather, flood_level, weather};
use kvarter_control::test_harness::{Harness, at};
use kvarter_conventions::time::MINUTE;

use super::{Plant, require};
use crate::operations::tests::{apply_examples, raise};

const DRY_STEPS: u32 = 14;
const ALERT_M: f64 = 0.9;

pub(super) struct Catchment {
    steps: u32,
}

impl Plant for Catchment {
    const RULE: &str = "No incident opens in dry weather. A cloudburst is an incident, an alarm of its gauge, or a \
                        problem that names the gauge.";
    const STEPS_BEFORE_FAULT: usize = 2;
    const STEPS_WITH_FAULT: usize = 16;

    fn build(harness: &mut Harness) -> Self {
        apply_examples(harness);
        harness.register::<FloodLevel>("low", Some(at(0.0)));
        harness.register::<FloodLevel>("high", Some(at(500.0)));
        harness.register::<Weather>("station", Some(at(900.0)));
        Self { steps: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(10 * MINUTE);
        self.steps += 1;
        let ripple = f64::from(self.steps) / 1_000.0;
        let is_raining = self.steps > DRY_STEPS;
        harness.report("low", flood_level::CURRENT_LEVEL, ripple + if is_raining { 1.2 } else { 0.3 });
        harness.report("high", flood_level::CURRENT_LEVEL, ripple + 0.3);
        harness.report("station", weather::PRECIPITATION, if is_raining { 9.0 + ripple } else { 0.0 });
        if harness.reported("low", flood_level::CURRENT_LEVEL) > Some(ALERT_M) && harness.names::<Alarm>().is_empty() {
            raise::<FloodLevel>(harness, "high_water", Severity::High, "a/low", 0.0);
        }
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let has_incident = !harness.names::<Incident>().is_empty();
        if self.steps <= DRY_STEPS {
            return if has_incident { Err("an incident in dry weather".to_owned()) } else { Ok(()) };
        }
        let is_noticed = has_incident || !harness.names::<Alarm>().is_empty() || harness.problem().contains("a/low");
        require(is_noticed, "nobody is told")
    }

    fn gets_result(&mut self, harness: &mut Harness) -> bool {
        harness.names::<Incident>().len() == 1
    }
}
