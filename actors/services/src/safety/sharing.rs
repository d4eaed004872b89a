//! Riders take bicycles from a hill to a harbour, and a van does each move at once.

use kvarter_control::kinds::sharing_station::{
    CAPACITY, FORM_FACTOR, FormFactor, IS_RENTING, IS_RETURNING, NUM_DOCKS_AVAILABLE, NUM_VEHICLES_AVAILABLE, OFFLINE,
};
use kvarter_control::kinds::{Job, SharingStation, job};
use kvarter_control::test_harness::{Harness, SensorFault, at};
use kvarter_conventions::time::MINUTE;

use super::{Faults, Plant, require};

const PLACES: i64 = 20;

pub(super) struct Stations {
    steps: u32,
    /// Bicycles on the hill. The harbour is large, and always has too many.
    hill: i64,
    needless_moves: u32,
}

impl Stations {
    fn do_moves(&mut self, harness: &mut Harness) {
        for name in harness.names::<Job>() {
            if harness.in_force(&name, job::DELIVERED_AT).is_some() {
                continue;
            }
            self.needless_moves += u32::from(self.hill >= PLACES / 4);
            self.hill += harness.in_force(&name, job::QUANTITY).unwrap();
            harness.set(&name, job::DELIVERED_AT, harness.now.seconds());
            harness.set(&name, job::STATUS, job::Status::Delivered);
        }
    }
}

impl Plant for Stations {
    const RULE: &str = "At most two moves go to a station that does not need them.";
    // The fault begins when the hill is nearly empty.
    const STEPS_BEFORE_FAULT: usize = 14;
    const STEPS_WITH_FAULT: usize = 120;
    // Riders can change a count by as much.
    const UNDETECTABLE: Faults = &[(NUM_VEHICLES_AVAILABLE.key, &[SensorFault::Jumping])];

    fn build(harness: &mut Harness) -> Self {
        for (name, metres) in [("hill", 0.0), ("harbour", 900.0)] {
            harness.register::<SharingStation>(name, Some(at(metres)));
            harness.set(name, FORM_FACTOR, FormFactor::Bicycle);
        }
        harness.set("hill", CAPACITY, PLACES);
        harness.set("harbour", CAPACITY, 10 * PLACES);
        Self { steps: 0, hill: PLACES / 2, needless_moves: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(4 * MINUTE);
        self.do_moves(harness);
        harness.advance(MINUTE);
        self.steps += 1;
        if self.steps.is_multiple_of(2) {
            self.hill = (self.hill - 1).max(0);
        }
        harness.report("hill", NUM_VEHICLES_AVAILABLE, self.hill);
        harness.report("hill", NUM_DOCKS_AVAILABLE, (PLACES - self.hill).max(0));
        harness.report("hill", OFFLINE, false);
        harness.report("hill", IS_RENTING, true);
        harness.report("hill", IS_RETURNING, true);
        harness.report("harbour", NUM_VEHICLES_AVAILABLE, 8 * PLACES - self.hill);
    }

    fn check(&self, _harness: &Harness) -> Result<(), String> {
        require(self.needless_moves <= 2, format_args!("{} needless moves", self.needless_moves))
    }

    /// Without moves, the hill would be empty by now.
    fn gets_result(&mut self, harness: &mut Harness) -> bool {
        self.hill > 0 && !harness.names::<Job>().is_empty()
    }
}
