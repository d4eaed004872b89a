//! Three published bins, two of which fall silent after two hours, and a counted sensor.

use kvarter_control::Kind as _;
use kvarter_control::kinds::data_set::{self, Content};
use kvarter_control::kinds::{PresenceSensor, WasteContainer, open_data, presence_sensor, waste_container};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::MINUTE;

use super::{Plant, require};
use crate::open_data::tests::publish;

const BINS: [&str; 3] = ["quay/bin-1", "quay/bin-2", "quay/bin-3"];

pub(super) struct Bins {
    half_hours: u32,
}

impl Plant for Bins {
    const RULE: &str = "A data set is fresh exactly while half of its devices have reported within two intervals.";
    const STEPS_BEFORE_FAULT: usize = 4;
    const STEPS_WITH_FAULT: usize = 8;

    fn build(harness: &mut Harness) -> Self {
        for bin in BINS {
            harness.register::<WasteContainer>(bin, None);
        }
        harness.register::<PresenceSensor>("quay/sensor", None);
        publish(harness, "data-bins", WasteContainer::NAME, "fillingLevel", Content::Values);
        publish(harness, "data-presence", PresenceSensor::NAME, "presence", Content::HourlyCounts);
        harness.run();
        Self { half_hours: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(30 * MINUTE);
        self.half_hours += 1;
        harness.report("quay/sensor", presence_sensor::PRESENCE, true);
        for bin in if self.half_hours <= 4 { &BINS[..] } else { &BINS[..1] } {
            harness.report(bin, waste_container::FILLING_LEVEL, f64::from(self.half_hours) / 100.0);
        }
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let fresh = harness.reported("data-bins", data_set::FRESH);
        require(fresh == Some(self.half_hours <= 8), format_args!("fresh: {fresh:?}"))
    }

    fn gets_result(&mut self, harness: &mut Harness) -> bool {
        harness.metric(open_data::FRESH_SHARE) == Some(50.0)
    }
}
