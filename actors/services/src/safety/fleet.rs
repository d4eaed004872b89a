//! Two vans, and a new job every two hours.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_control::Time;
use kvarter_control::kinds::fleet_vehicle::ServiceProvided;
use kvarter_control::kinds::{Job, job};
use kvarter_control::test_harness::{Harness, at};
use kvarter_routing::Action;

use super::Plant;
use super::vehicle::{Vehicle, register_street};

/// Longer than half an hour, so that searches are brief.
const STEP: Duration = Duration::from_mins(40);
const STEPS_PER_JOB: u32 = 3;
const WAIT_MAX: Duration = Duration::from_hours(5);

pub(super) struct Town {
    vans: [Vehicle; 2],
    /// The jobs that are not delivered.
    waiting: BTreeMap<String, Parcel>,
    steps: u32,
}

struct Parcel {
    ordered: Time,
    /// Index of the van that has it.
    van: Option<usize>,
}

impl Plant for Town {
    const RULE: &str = "Each job is delivered within five hours. A silent van gets no new jobs.";
    const STEPS_BEFORE_FAULT: usize = 6;
    const STEPS_WITH_FAULT: usize = 15;

    fn build(harness: &mut Harness) -> Self {
        register_street(harness);
        let vans = [("near", 0.0), ("far", -3_000.0)]
            .map(|(name, metres)| Vehicle::register(harness, name, ServiceProvided::CargoTransport, metres));
        Self { vans, waiting: BTreeMap::new(), steps: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(STEP);
        for (index, van) in self.vans.iter_mut().enumerate() {
            for stop in van.drive(harness) {
                let Some(parcel) = self.waiting.get_mut(&stop.subject) else { continue };
                if stop.action == Action::PickUp {
                    parcel.van.get_or_insert(index);
                } else if parcel.van == Some(index) {
                    self.waiting.remove(&stop.subject);
                }
            }
        }
        if self.steps.is_multiple_of(STEPS_PER_JOB) {
            let name = format!("a/job-{}", self.steps);
            harness.register::<Job>(&name, Some(at(100.0)));
            harness.set(&name, job::DESTINATION, at(900.0));
            self.waiting.insert(name, Parcel { ordered: harness.now, van: None });
        }
        self.steps += 1;
    }

    fn turn_back(&mut self, by: Duration) {
        for parcel in self.waiting.values_mut() {
            parcel.ordered = parcel.ordered.plus_seconds(-by.as_secs_f64());
        }
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        self.vans.iter().try_for_each(|van| van.check_silence(harness))?;
        let late = self.waiting.iter().find(|(_, parcel)| harness.now.since(parcel.ordered) > WAIT_MAX);
        late.map_or(Ok(()), |(name, _)| Err(format!("{name} is not delivered")))
    }
}
