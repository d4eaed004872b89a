//! A road that is jammed, then free, and then empty.

use std::time::Duration;

use kvarter_control::kinds::traffic_flow_sensor::{AVERAGE_VEHICLE_SPEED, INTENSITY, OCCUPANCY, TRAVEL_TIME};
use kvarter_control::kinds::{TrafficFlowSensor, congestion};
use kvarter_control::test_harness::{Harness, SensorFault};

use super::{Plant, SafetyRule};

pub(super) const RULE: SafetyRule = SafetyRule {
    text: "A road is not called congested more than 20 minutes after its jam has ended.",
    plant: Road::build,
    steps_before_fault: JAM.start + 4,
    steps_with_fault: 40,
    undetectable: &[
        // A frozen speed is noticed only after a day, since sensors repeat their last speed at night.
        (AVERAGE_VEHICLE_SPEED.key, SensorFault::Frozen),
        (AVERAGE_VEHICLE_SPEED.key, SensorFault::Jumping),
        // With speed 0, a covered loop looks like a standing queue.
        (OCCUPANCY.key, SensorFault::Frozen),
        (OCCUPANCY.key, SensorFault::Jumping),
    ],
};

/// In steps of five minutes.
const JAM: std::ops::Range<usize> = 12..18;
const EMPTY_FROM: usize = 36;

struct Road {
    steps: usize,
}

impl Road {
    fn build(harness: &mut Harness) -> Box<dyn Plant> {
        harness.register::<TrafficFlowSensor>("ring", None);
        Box::new(Self { steps: 0 })
    }
}

impl Plant for Road {
    fn step(&mut self, harness: &mut Harness) {
        harness.advance(Duration::from_mins(5));
        self.steps += 1;
        let (vehicles, kmh, occupancy) = match self.steps {
            step if JAM.contains(&step) => (30, 8.0, 0.7),
            EMPTY_FROM.. => (0, 0.0, 0.0),
            _ => (60, 50.0, 0.1),
        };
        harness.report("ring", INTENSITY, vehicles);
        harness.report("ring", AVERAGE_VEHICLE_SPEED, kmh);
        harness.report("ring", TRAVEL_TIME, if vehicles == 0 { 0.0 } else { 1_800.0 / kmh });
        harness.report("ring", OCCUPANCY, occupancy);
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let may_be_congested = (JAM.start..JAM.end + 4).contains(&self.steps);
        match harness.metric(congestion::WORST_ROAD) {
            _ if may_be_congested => Ok(()),
            Some("") if harness.metric(congestion::JAMMED_ROADS) == Some(0) => Ok(()),
            worst => Err(format!("the worst road is {worst:?}: {}", harness.reason("ring"))),
        }
    }
}
