//! A channel on which one lamp is reported in each step.

use kvarter_control::kinds::citizen_reports::{self, ServiceCode};
use kvarter_control::kinds::{CitizenReports, Luminaire, Report, WorkOrder, report};
use kvarter_control::test_harness::{Harness, at};
use kvarter_conventions::time::HOUR;

use super::{Plant, require};

pub(super) struct Street;

impl Plant for Street {
    const RULE: &str = "Each report has a date and a work order two runs after its arrival.";
    const STEPS_BEFORE_FAULT: usize = 3;
    const STEPS_WITH_FAULT: usize = 4;

    fn build(harness: &mut Harness) -> Self {
        harness.register::<CitizenReports>("channel", None);
        harness.register::<Luminaire>("lamp", Some(at(0.0)));
        Self
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(HOUR);
        harness.report("channel", citizen_reports::SERVICE_CODE, ServiceCode::StreetLight);
        harness.report("channel", citizen_reports::LOCATION, at(5.0));
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        for name in harness.names::<Report>().iter().rev().skip(2) {
            let answer = harness.in_force(name, report::EXPECTED_BY).zip(harness.in_force(name, report::WORK_ORDER));
            require(answer.is_some(), format_args!("{name} is not answered"))?;
        }
        Ok(())
    }

    fn gets_result(&mut self, harness: &mut Harness) -> bool {
        harness.names::<Report>().len() == 7 && harness.names::<WorkOrder>().len() == 1
    }
}
