//! A bus that serves 40 stops, two minutes apart, on time.

use kvarter_control::kinds::bus::{
    CURRENT_STATUS, CURRENT_STOP_SEQUENCE, CurrentStatus, DELAY, DEPARTURES, OCCUPANCY, TRACKED_ONLY, TRIP_ID,
};
use kvarter_control::kinds::{Bus, BusLine, BusStop, bus_line, bus_stop, timetable};
use kvarter_control::test_harness::{Harness, SensorFault};
use kvarter_conventions::time::MINUTE;
use serde_json::json;

use super::{Faults, Plant};
use crate::public_transport::tests::add_timetable;

const STOPS: i64 = 40;

pub(super) struct Line {
    minutes: i64,
    /// Whether the next stop has ever announced the bus.
    has_announced: bool,
}

fn stop(sequence: i64) -> String {
    format!("a/stop-{sequence}")
}

fn announces(harness: &Harness, stop: &str) -> bool {
    harness.in_force(stop, bus_stop::ARRIVALS).is_some_and(|list| list != "[]")
}

impl Plant for Line {
    const RULE: &str = "No stop announces a bus that has left it more than 35 minutes ago.";
    const STEPS_BEFORE_FAULT: usize = 10;
    const STEPS_WITH_FAULT: usize = 68;
    // Each report looks like a bus that has moved on.
    const UNDETECTABLE: Faults = &[(CURRENT_STOP_SEQUENCE.key, &[SensorFault::Jumping])];

    fn build(harness: &mut Harness) -> Self {
        let stops: Vec<String> = (1..=STOPS).map(stop).collect();
        stops.iter().for_each(|stop| harness.register::<BusStop>(stop, None));
        harness.register::<Bus>("bus", None);
        harness.register::<BusLine>("bus-line-1", None);
        add_timetable(harness, "line", "1", &stops, &json!(["night", 0, ""]));
        harness.set("line", timetable::FIRST_DAY, "2026-01-05");
        harness.set("line", timetable::OPERATING_DAYS, "1");
        harness.set("line", timetable::TIMEZONE, "Europe/Copenhagen");
        Self { minutes: 0, has_announced: false }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(MINUTE);
        self.minutes += 1;
        self.has_announced |= announces(harness, &stop(self.minutes / 2 + 2));
        let status = if self.minutes % 2 == 0 { CurrentStatus::StoppedAt } else { CurrentStatus::InTransitTo };
        let departures = harness.in_force("bus", DEPARTURES).unwrap_or("[]").to_owned();
        harness.report("bus", TRIP_ID, "night");
        harness.report("bus", CURRENT_STOP_SEQUENCE, (self.minutes + 1) / 2 + 1);
        harness.report("bus", CURRENT_STATUS, status);
        harness.report("bus", DELAY, 0);
        harness.report("bus", OCCUPANCY, 0.3);
        harness.report("bus", DEPARTURES, &departures);
        harness.report("bus", TRACKED_ONLY, false);
        harness.report("bus-line-1", bus_line::CANCELLATIONS, "[]");
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let long_passed = (1..=STOPS).filter(|sequence| self.minutes > 2 * (sequence - 1) + 35);
        let wrong_stop = long_passed.map(stop).find(|stop| announces(harness, stop));
        wrong_stop.map_or(Ok(()), |stop| Err(format!("{stop} announces the bus")))
    }

    fn gets_result(&mut self, _harness: &mut Harness) -> bool {
        self.has_announced
    }
}
