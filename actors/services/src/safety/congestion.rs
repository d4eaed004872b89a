//! A road that is jammed, then free, and then empty.

use kvarter_control::kinds::traffic_flow_sensor::{AVERAGE_VEHICLE_SPEED, INTENSITY, OCCUPANCY, TRAVEL_TIME};
use kvarter_control::kinds::{TrafficFlowSensor, congestion};
use kvarter_control::test_harness::{Harness, SensorFault};
use kvarter_conventions::time::MINUTE;

use super::{Faults, Plant};

/// In steps of five minutes.
const JAM: std::ops::Range<usize> = 12..18;
const EMPTY_FROM: usize = 36;

pub(super) struct Road {
    steps: usize,
}

impl Plant for Road {
    const RULE: &str = "A road is not called congested more than 20 minutes after its jam has ended.";
    const STEPS_BEFORE_FAULT: usize = JAM.start + 4;
    const STEPS_WITH_FAULT: usize = 40;
    const UNDETECTABLE: Faults = &[
        // A frozen speed is noticed only after a day, since sensors repeat their last speed at night.
        (AVERAGE_VEHICLE_SPEED.key, &[SensorFault::Frozen, SensorFault::Jumping]),
        // With speed 0, a covered loop looks like a standing queue.
        (OCCUPANCY.key, &[SensorFault::Frozen, SensorFault::Jumping]),
    ];

    fn build(harness: &mut Harness) -> Self {
        harness.register::<TrafficFlowSensor>("ring", None);
        Self { steps: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(5 * MINUTE);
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
