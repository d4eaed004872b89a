//! Tests a restart of the connector with another priority during a hold.

use std::rc::Rc;
use std::time::Duration;

use futures::FutureExt as _;
use serde_json::{Value as Json, json};

use crate::named_points::Sample;
use crate::named_points::protocol::NamedPoints;
use crate::named_points::test_harness::{Bench, Protocol, mapping};
use crate::plant::condition::LineStatus;
use crate::plant::leftovers::Sweep;
use crate::plant::line::Line as _;
use crate::plant::record::Remembered;
use crate::plant::roster::ListedTwin;

const SCHOOL: &str = "
kind: building
attributes:
  airFlow: {object: Fan, down: {}}
  temperatureSetpoint: {object: Setpoint, down: {release: 20}}
down: {accept_no_heartbeat: true}
";

struct School {
    bench: Bench,
    remembered: Remembered,
    sweep: Sweep<Protocol>,
}

impl School {
    fn held_at_priority_12() -> Self {
        let bench = Bench::new(&mapping(SCHOOL, true).unwrap(), &json!({"Fan": 0.0, "Setpoint": 20.0}));
        let mut school = Self { sweep: Sweep::new(bench.now), bench, remembered: Remembered::default() };
        school.restart(12);
        assert_eq!(school.run(20), ["Fan=80", "Setpoint=16"]);
        school
    }

    /// Restarts the connector with a `priority` whose slot is empty.
    fn restart(&mut self, priority: u8) {
        let Self { bench, remembered, sweep } = self;
        bench.restart(priority);
        bench.set("Fan", Sample::Slot { own: Json::Null, higher: None });
        let held = vec!["airFlow".to_owned(), "temperatureSetpoint".to_owned()];
        let twin = ListedTwin { address: "A".to_owned(), held, ..ListedTwin::default() };
        remembered.resume(&mut bench.device, &twin, bench.now);
        *sweep = Sweep::new(bench.now);
        bench.hold("airFlow", 80.0);
        bench.hold("temperatureSetpoint", 16.0);
    }

    fn change_setpoint_on_site(&mut self) {
        self.bench.set("Setpoint", Sample::Good(23.0.into()));
        assert!(self.run(100).is_empty());
    }

    fn run(&mut self, seconds: u64) -> Vec<String> {
        let Self { bench, remembered, sweep } = self;
        let mut line = NamedPoints(Rc::clone(&bench.controller));
        let mut writes = Vec::new();
        for _ in 0..seconds {
            if let Some(leftover) = sweep.advance(remembered, "test://plant", bench.now) {
                for undo in &leftover.writes {
                    assert!(line.undo(&bench.device.assignment, "", &undo.write).now_or_never().unwrap().is_ok());
                }
                sweep.finish(Ok(()), remembered, bench.now);
            }
            writes.extend(bench.run(1));
            remembered.update(&bench.device);
        }
        writes
    }
}

#[test]
fn a_held_value_reaches_its_new_slot_before_the_old_one_is_emptied() {
    let mut school = School::held_at_priority_12();
    school.restart(14);
    assert_eq!(school.run(200), ["Fan=80", "Fan@12=null"]);
    assert_eq!(school.bench.condition().status, LineStatus::Ok);
}

#[test]
fn the_old_slot_stays_until_a_connector_that_waited_for_its_lease_has_written_the_new_one() {
    let mut school = School::held_at_priority_12();
    school.restart(14);
    school.bench.now += Duration::from_secs(15);
    school.sweep.postpone(school.bench.now);
    assert_eq!(school.run(20), ["Fan=80", "Fan@12=null"]);
}

#[test]
fn a_setpoint_that_is_changed_on_site_while_the_priority_changes_is_left_alone() {
    let mut school = School::held_at_priority_12();
    school.restart(14);
    school.bench.set("Setpoint", Sample::Good(23.0.into()));
    assert_eq!(school.run(200), ["Fan=80", "Fan@12=null"]);
}

#[test]
fn the_old_slot_does_not_outrank_an_emergency_stop_during_an_override() {
    let mut school = School::held_at_priority_12();
    school.change_setpoint_on_site();
    school.restart(14);
    assert_eq!(school.run(20), ["Fan=80", "Fan@12=null"]);
    school.bench.stop_in_emergency("airFlow", 0.0);
    assert_eq!(school.run(20), ["Fan=0"]);
    assert_eq!(school.bench.condition().overridden, ["temperatureSetpoint"]);
}

#[test]
fn a_release_during_an_override_leaves_no_slot_behind() {
    let mut school = School::held_at_priority_12();
    school.change_setpoint_on_site();
    school.restart(14);
    school.bench.release("airFlow", 80.0);
    school.bench.release("temperatureSetpoint", 16.0);
    assert_eq!(school.run(200), ["Fan=null", "Fan@12=null"]);
    assert!(!school.remembered.has_leftovers());
}

#[test]
fn only_slots_are_emptied_at_an_old_address_until_the_override_ends() {
    let mut school = School::held_at_priority_12();
    school.change_setpoint_on_site();
    school.bench.restart(12);
    let device = &mut school.bench.device;
    let location = Rc::get_mut(&mut device.assignment.location).unwrap();
    location.server = "test://other".to_owned();
    school.remembered.resume(device, &ListedTwin::default(), school.bench.now);
    assert_eq!(school.run(200), ["Fan@12=null"]);
    assert!(school.remembered.has_leftovers());
    school.bench.confirm();
    assert_eq!(school.run(20), ["Setpoint=20"]);
    assert!(!school.remembered.has_leftovers());
}
