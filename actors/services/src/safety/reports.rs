//! A channel on which one lamp is reported in each step.

use std::time::Duration;

use kvarter_control::kinds::citizen_reports::{self, ServiceCode};
use kvarter_control::kinds::{CitizenReports, Luminaire, Report, WorkOrder, report};
use kvarter_control::test_harness::{Harness, at};

use super::{Plant, SafetyRule};

pub(super) const RULE: SafetyRule = SafetyRule {
    text: "Each report has a date and a work order two runs after its arrival.",
    plant: Street::build,
    steps_before_fault: 3,
    steps_with_fault: 4,
    undetectable: &[],
};

struct Street;

impl Street {
    fn build(harness: &mut Harness) -> Box<dyn Plant> {
        harness.register::<CitizenReports>("channel", None);
        harness.register::<Luminaire>("lamp", Some(at(0.0)));
        Box::new(Self)
    }
}

impl Plant for Street {
    fn step(&mut self, harness: &mut Harness) {
        harness.advance(Duration::from_hours(1));
        harness.report("channel", citizen_reports::SERVICE_CODE, ServiceCode::StreetLight);
        harness.report("channel", citizen_reports::LOCATION, at(5.0));
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        for name in harness.names::<Report>().iter().rev().skip(2) {
            if harness.in_force(name, report::EXPECTED_BY).zip(harness.in_force(name, report::WORK_ORDER)).is_none() {
                return Err(format!("{name} is not answered"));
            }
        }
        Ok(())
    }

    fn gets_result(&mut self, harness: &mut Harness) -> bool {
        harness.names::<Report>().len() == 7 && harness.names::<WorkOrder>().len() == 1
    }
}
