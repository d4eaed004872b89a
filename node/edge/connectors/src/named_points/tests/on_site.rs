//! Tests that a person at the plant outranks the connector.

use serde_json::json;

use crate::named_points::Sample;
use crate::named_points::test_harness::{Bench, mapping};
use crate::plant::condition::LineStatus;

const PUMP: &str = "kind: pump\nattributes:\n  speed: {point: Speed, down: {}}\ndown:\n  control: {point: Remote}\n";
const NOTHING: [&str; 0] = [];

fn running_pump(text: &str) -> Bench {
    let mut bench = Bench::new(&mapping(text, false).unwrap(), &json!({ "Speed": 0.0, "Remote": false, "Mode": 5 }));
    bench.hold("speed", 80.0);
    assert_eq!(bench.run(20), ["Speed=80", "Remote=1"]);
    bench
}

#[test]
fn a_pump_that_is_switched_to_local_control_is_left_alone_until_an_operator_confirms() {
    let mut bench = running_pump(PUMP);
    bench.set("Remote", Sample::Good(false.into()));
    assert_eq!(bench.run(20), NOTHING);
    assert_eq!(
        (bench.condition().status, bench.condition().overridden),
        (LineStatus::Overridden, vec!["speed".to_owned()])
    );
    bench.hold("speed", 60.0);
    assert_eq!(bench.run(900), NOTHING);
    bench.confirm();
    assert_eq!(bench.run(20), ["Speed=60", "Remote=1"]);
    assert_eq!(bench.condition().status, LineStatus::Ok);
}

#[test]
fn an_emergency_stop_is_sent_once_without_taking_remote_control() {
    let mut bench = running_pump(PUMP);
    bench.set("Remote", Sample::Good(false.into()));
    bench.run(20);
    bench.stop_in_emergency("speed", 0.0);
    assert_eq!(bench.run(20), ["Speed=0"]);
    bench.set("Speed", Sample::Good(40.0.into()));
    assert_eq!(bench.run(200), NOTHING);
}

#[test]
fn steering_resumes_when_the_plant_offers_remote_control_again() {
    let mut bench = running_pump(&format!("{PUMP}  offered: {{point: Mode, bit: 2}}\n"));
    bench.set("Mode", Sample::Good(1.into()));
    bench.set("Remote", Sample::Good(false.into()));
    assert_eq!(bench.run(200), NOTHING);
    assert_eq!(bench.condition().overridden, ["speed"]);
    bench.set("Mode", Sample::Good(5.into()));
    assert_eq!(bench.run(20), ["Remote=1"]);
    assert_eq!(bench.condition().status, LineStatus::Ok);
}

#[test]
fn a_plant_whose_offer_cannot_be_read_is_stopped_in_an_emergency_but_not_started() {
    let text = format!("{PUMP}  offered: {{point: Misspelt}}\n");
    let mut bench = Bench::new(&mapping(&text, false).unwrap(), &json!({ "Speed": 20.0, "Remote": false }));
    bench.hold("speed", 80.0);
    assert!(!bench.run(200).contains(&"Speed=80".to_owned()));
    assert_eq!(bench.condition().status, LineStatus::Failing);
    bench.stop_in_emergency("speed", 0.0);
    assert!(bench.run(20).contains(&"Speed=0".to_owned()));
}

#[test]
fn a_refused_emergency_stop_arrives_soon_after_the_plant_accepts_writes_again() {
    for refusing_s in [170, 400, 1_000] {
        let mut bench = running_pump(PUMP);
        bench.controller.refuses_writes.replace(true);
        bench.stop_in_emergency("speed", 0.0);
        bench.run(refusing_s);
        bench.controller.refuses_writes.replace(false);
        assert!(bench.run(6).contains(&"Speed=0".to_owned()), "{refusing_s} s");
    }
}

#[test]
fn a_caretakers_setpoint_outlasts_the_hold_and_its_release() {
    let text = "kind: building\nattributes:\n  temperatureSetpoint: {point: Setpoint, down: {release: 20}}\n";
    let mut bench = Bench::new(&mapping(text, false).unwrap(), &json!({ "Setpoint": 20.0 }));
    bench.hold("temperatureSetpoint", 21.0);
    bench.run(20);
    bench.set("Setpoint", Sample::Good(21.5.into()));
    assert_eq!(bench.run(200), NOTHING);
    bench.release("temperatureSetpoint", 21.0);
    assert_eq!(bench.run(200), NOTHING);
    assert_eq!((bench.condition().status, bench.answers.len()), (LineStatus::Overridden, 1));
}

#[test]
fn a_device_without_local_control_simply_gets_its_value_again() {
    let text = "kind: ev_charger\nattributes:\n  chargingLimit: {point: Limit, down: {release: 0}}\n";
    let mut bench = Bench::new(&mapping(text, false).unwrap(), &json!({ "Limit": 0.0 }));
    bench.hold("chargingLimit", 7_000.0);
    bench.run(20);
    bench.set("Limit", Sample::Good(100.0.into()));
    assert_eq!(bench.run(20), ["Limit=7000"]);
}

#[test]
fn a_second_attribute_does_not_turn_on_the_switch_that_a_person_has_just_turned_off() {
    let text = "kind: building\nattributes:\n  airFlow: {point: Fan, down: {}}\n  heatPumpLimit: {point: Limit, down: {}}\n\
                down: {control: {point: Remote}}\n";
    let mut bench = Bench::new(&mapping(text, false).unwrap(), &json!({ "Fan": 0.0, "Limit": 0.0, "Remote": false }));
    bench.hold("airFlow", 80.0);
    bench.run(20);
    bench.set("Remote", Sample::Good(false.into()));
    bench.hold("heatPumpLimit", 50.0);
    assert!(!bench.run(200).contains(&"Remote=1".to_owned()));
    assert_eq!(bench.condition().status, LineStatus::Overridden);
}

#[test]
fn a_value_that_the_plant_rounds_after_showing_it_once_is_no_override() {
    let mut bench = running_pump(PUMP);
    bench.hold("speed", 60.4);
    bench.run(2);
    bench.set("Speed", Sample::Good(60.5.into()));
    assert_eq!((bench.run(200), bench.condition().status), (Vec::new(), LineStatus::Ok));
}

const WATCHDOG: &str = "  watchdog: {point: Beat, timeout_s: 60}\n";

/// Runs for `seconds`, and returns the number of heartbeats and the other writes.
fn beats_and_writes(bench: &mut Bench, seconds: u64) -> (usize, Vec<String>) {
    let (beats, writes): (Vec<_>, Vec<_>) = bench.run(seconds).into_iter().partition(|it| it.starts_with("Beat="));
    (beats.len(), writes)
}

fn pump_stopped_by_its_speed() -> Bench {
    let values = json!({ "Speed": 0.0, "Remote": false, "Beat": 0 });
    let mut bench = Bench::new(&mapping(&format!("{PUMP}{WATCHDOG}"), false).unwrap(), &values);
    bench.hold("speed", 80.0);
    bench.run(100);
    bench.set("Speed", Sample::Good(0.0.into()));
    let (beats, writes) = beats_and_writes(&mut bench, 600);
    assert!((29..=31).contains(&beats) && writes.is_empty(), "{beats} {writes:?}");
    assert_eq!(bench.condition().status, LineStatus::Overridden);
    bench
}

#[test]
fn the_watchdog_is_fed_for_a_persons_value_until_the_plant_leaves_remote_control() {
    let mut bench = pump_stopped_by_its_speed();
    bench.set("Remote", Sample::Good(false.into()));
    assert_eq!(bench.run(30), NOTHING);
    bench.set("Remote", Sample::Good(true.into()));
    assert_eq!(bench.run(200), NOTHING);
}

#[test]
fn the_end_of_the_hold_returns_an_overridden_pump_to_local_control() {
    let mut bench = pump_stopped_by_its_speed();
    bench.release("speed", 80.0);
    assert_eq!((bench.run(200), bench.answers.len()), (vec!["Remote=0".to_owned()], 1));
}

#[test]
fn the_heartbeat_protects_a_caretakers_setpoint_until_an_operator_confirms() {
    let text = "kind: building\nattributes:\n  temperatureSetpoint: {point: Setpoint, down: {release: 20}}\ndown:\n";
    let mapping = mapping(&format!("{text}{WATCHDOG}"), false).unwrap();
    let mut bench = Bench::new(&mapping, &json!({ "Setpoint": 20.0, "Beat": 0 }));
    bench.hold("temperatureSetpoint", 18.0);
    bench.run(100);
    bench.set("Setpoint", Sample::Good(23.0.into()));
    bench.run(30);
    bench.release("temperatureSetpoint", 18.0);
    let (beats, writes) = beats_and_writes(&mut bench, 600);
    assert!((29..=31).contains(&beats) && writes.is_empty(), "{beats} {writes:?}");
    assert_eq!(bench.answers.len(), 1);
    bench.confirm();
    assert_eq!(bench.run(200), NOTHING);
}

#[test]
fn a_pump_that_is_stopped_while_its_server_restarts_is_not_started() {
    let mut bench = running_pump(PUMP);
    bench.controller.server_restarts.replace(1);
    bench.set("Remote", Sample::Good(false.into()));
    assert_eq!(bench.run(900), NOTHING);
    assert_eq!(bench.condition().status, LineStatus::Overridden);
}
