//! Tests mappings of named points, and the steering of a simulated controller through them.

mod fitness;
mod on_site;
mod priority;

use kvarter_api::v1::{ConnectorBinding, Device, Twin};
use serde_json::{Value as Json, json};

use super::Sample;
use super::test_harness::{Bench, Protocol, assign, mapping};
use crate::observation::Field;
use crate::plant::condition::LineStatus;
use crate::plant::protocol::Protocol as _;
use crate::plant::roster::{ListedTwin, Unserved};
use crate::plant::steering::Answer;

const PUMP: &str = r#"
kind: pump
attributes:
  flow: {point: "{tag}.Flow", unit: l/s}
  status: {point: "{tag}.State", values: {0: ok, 2: blocked}}
  speed: {point: "{tag}.Speed", down: {point: "{tag}.Setpoint"}}
down:
  control: {point: "{tag}.Remote"}
  watchdog: {point: Heartbeat, every_s: 10, timeout_s: 30}
"#;

const SCHOOL: &str = r#"
kind: building
attributes:
  temperatureSetpoint: {object: "{tag}.Setpoint", down: {}}
down: {accept_no_heartbeat: true}
"#;

fn pump(setpoint: &Json) -> Bench {
    let values =
        json!({"A.Flow": 2.5, "A.State": 2, "A.Speed": f64::from(21.3_f32), "A.Setpoint": setpoint, "A.Remote": false});
    Bench::new(&mapping(PUMP, false).unwrap(), &values)
}

fn school() -> Bench {
    Bench::new(&mapping(SCHOOL, true).unwrap(), &json!({"A.Setpoint": 20.0}))
}

fn is_confirmed(bench: &Bench, attribute: &str) -> bool {
    bench.answers.contains(&Answer::Released(attribute.to_owned()))
}

#[test]
fn points_become_readings_in_the_units_of_the_kind() {
    let mut bench = pump(&json!(0));
    assert_eq!(bench.run(10), [""; 0]);
    assert_eq!(
        bench.readings.fields,
        [Field::new("flow", 9), Field::new("speed", 21.3), Field::new("status", "blocked")]
    );
    assert_eq!(bench.condition().status, LineStatus::Ok);
}

#[test]
fn the_status_of_a_point_becomes_the_quality_of_its_reading() {
    let mut bench = pump(&json!(0));
    bench.set("A.Flow", Sample::Uncertain { value: json!(1.0), cause: "it is the last value".to_owned() });
    bench.set("A.Speed", Sample::Bad("its sensor has failed".to_owned()));
    bench.run(10);
    assert_eq!(bench.readings.fields, [Field::new("status", "blocked")]);
    assert_eq!(bench.readings.uncertain, [Field::new("flow", 3.6)]);
    assert_eq!(bench.readings.bad, ["speed"]);
    let expected = "flow is uncertain: it is the last value; speed has no value: its sensor has failed";
    assert_eq!(bench.condition(), LineStatus::Ok.because(expected));
}

#[test]
fn a_point_that_the_plant_lacks_is_named_and_the_others_are_reported() {
    let mut bench = pump(&json!(0));
    bench.controller.values.borrow_mut().remove("A.Flow");
    bench.run(10);
    assert_eq!(bench.condition(), LineStatus::Failing.because("A.Flow: it is unknown"));
    assert_eq!(bench.readings.fields.len(), 2);
}

#[test]
fn a_value_is_written_once_although_the_point_rounds_it_to_its_type() {
    for setpoint in [json!(0), json!(0.0)] {
        let mut bench = pump(&setpoint);
        bench.hold("speed", 42.7);
        assert_eq!(bench.run(5), ["Heartbeat=1", "A.Setpoint=42.7", "A.Remote=1", "Heartbeat=2"]);
        assert_eq!(bench.run(20), ["Heartbeat=3", "Heartbeat=4"]);
        assert_eq!(bench.condition().status, LineStatus::Ok);
        bench.release("speed", 42.7);
        assert_eq!(bench.run(60), ["A.Remote=0"]);
        assert!(is_confirmed(&bench, "speed"));
    }
}

#[test]
fn a_slot_is_released_with_null_and_the_release_is_confirmed_by_reading_it_back() {
    let mut bench = school();
    bench.set("A.Setpoint", Sample::Slot { own: Json::Null, higher: None });
    bench.hold("temperatureSetpoint", 21.3);
    assert_eq!(bench.run(30), ["A.Setpoint=21.3"]);
    bench.release("temperatureSetpoint", 21.3);
    assert_eq!(bench.run(5), ["A.Setpoint=null"]);
    assert!(is_confirmed(&bench, "temperatureSetpoint"));
}

/// A pump without a watchdog, whose speed is handed back by writing `release`.
fn pump_with_release(release: &str, speed: &Json) -> Bench {
    let text = format!("kind: pump\nattributes:\n  speed: {{point: Speed, down: {{release: {release}}}}}\n");
    Bench::new(&mapping(&text, false).unwrap(), &json!({"Speed": speed}))
}

#[test]
fn a_release_that_a_gateway_acknowledges_without_reaching_the_plant_is_not_confirmed() {
    let mut bench = pump_with_release("0", &json!(0));
    bench.hold("speed", 40.0);
    assert_eq!(bench.run(5), ["Speed=40"]);
    bench.set("Speed", Sample::Bad("the gateway has lost the controller".to_owned()));
    bench.release("speed", 40.0);
    bench.run(30);
    assert!(!is_confirmed(&bench, "speed"));
    assert_eq!(bench.condition().status, LineStatus::Unreachable);
    bench.set("Speed", Sample::Good(json!(40)));
    assert_eq!(bench.run(60), ["Speed=0"]);
    assert!(is_confirmed(&bench, "speed"));
}

#[test]
fn a_release_is_confirmed_although_the_point_holds_it_and_the_last_value_alike() {
    for (release, speed, held) in [("20", json!(0), 20.3), ("20.0", json!(0.0), 20.0)] {
        let mut bench = pump_with_release(release, &speed);
        bench.hold("speed", held);
        bench.run(5);
        bench.release("speed", held);
        assert_eq!(bench.run(60).len(), 1, "{release}");
        assert!(is_confirmed(&bench, "speed"), "{release}");
    }
}

#[test]
fn a_slot_that_is_missing_for_a_while_is_released_when_it_returns() {
    let mut bench = school();
    bench.set("A.Setpoint", Sample::Slot { own: Json::Null, higher: None });
    bench.hold("temperatureSetpoint", 21.0);
    bench.run(10);
    let slots = bench.controller.slots.take();
    bench.release("temperatureSetpoint", 21.0);
    bench.run(30);
    assert!(!is_confirmed(&bench, "temperatureSetpoint"));
    bench.controller.slots.replace(slots);
    assert_eq!(bench.run(60), ["A.Setpoint=null"]);
    assert!(is_confirmed(&bench, "temperatureSetpoint"));
}

#[test]
fn a_restarted_connector_confirms_no_release_while_the_object_is_unknown() {
    for is_held_at_first in [false, true] {
        let mut bench = school();
        let values = bench.controller.values.take();
        if is_held_at_first {
            bench.hold("temperatureSetpoint", 21.0);
            bench.run(30);
        }
        bench.release("temperatureSetpoint", 21.0);
        bench.run(3_600);
        assert!(!is_confirmed(&bench, "temperatureSetpoint"));
        let expected = "the release of temperatureSetpoint fails: it is unknown; if the point is gone for good, correct \
                        the mapping or the device's address, and restart the connector";
        assert_eq!(bench.condition(), LineStatus::Failing.because(expected));

        bench.controller.values.replace(values);
        bench.set("A.Setpoint", Sample::Slot { own: json!(21.0), higher: None });
        assert_eq!(bench.run(310), ["A.Setpoint=null"]);
        assert!(is_confirmed(&bench, "temperatureSetpoint"));
        assert_eq!(bench.condition().status, LineStatus::Ok);
    }
}

#[test]
fn the_release_of_a_deleted_object_is_confirmed_once_the_mapping_no_longer_writes_it() {
    let corrected = SCHOOL.replace("temperatureSetpoint: {object: \"{tag}.Setpoint\"", "heatPumpLimit: {object: Limit");
    let mut bench = Bench::new(&mapping(&corrected, true).unwrap(), &json!({"Limit": 100.0}));
    bench.set("Limit", Sample::Slot { own: Json::Null, higher: None });
    bench.release("temperatureSetpoint", 21.0);
    assert_eq!(bench.run(10), [""; 0]);
    assert!(is_confirmed(&bench, "temperatureSetpoint"));
}

#[test]
fn a_higher_slot_shows_as_overridden_and_is_not_fought() {
    let mut bench = school();
    bench.set("A.Setpoint", Sample::Slot { own: Json::Null, higher: None });
    bench.hold("temperatureSetpoint", 21.0);
    bench.run(10);
    bench.set("A.Setpoint", Sample::Slot { own: json!(21.0), higher: Some("priority 8 holds 23".to_owned()) });
    assert_eq!(bench.run(11), [""; 0]);
    let condition = bench.condition();
    assert_eq!(condition.status, LineStatus::Overridden);
    assert_eq!(condition.error, "priority 8 holds 23 for temperatureSetpoint");
    assert_eq!(condition.overridden, ["temperatureSetpoint"]);
    bench.set("A.Setpoint", Sample::Slot { own: json!(21.0), higher: None });
    bench.run(11);
    assert_eq!(bench.condition().status, LineStatus::Ok);
}

#[test]
fn a_point_without_priorities_is_never_written_unless_it_has_a_release_value() {
    let mut bench = school();
    bench.hold("temperatureSetpoint", 21.0);
    assert_eq!(bench.run(30), [""; 0]);
    assert!(bench.condition().error.ends_with("give its `down` a `release` value"), "{:?}", bench.condition());
    bench.release("temperatureSetpoint", 21.0);
    assert_eq!(bench.run(30), [""; 0]);
    assert!(is_confirmed(&bench, "temperatureSetpoint"));

    let with_release = mapping(&SCHOOL.replace("down: {}", "down: {release: 20}"), true).unwrap();
    let mut bench = Bench::new(&with_release, &json!({"A.Setpoint": 20.0}));
    bench.hold("temperatureSetpoint", 21.0);
    assert_eq!(bench.run(5), ["A.Setpoint=21"]);
    bench.release("temperatureSetpoint", 21.0);
    assert_eq!(bench.run(5), ["A.Setpoint=20"]);
}

#[test]
fn twins_may_share_a_watchdog_but_no_other_written_point() {
    let outcomes = |text: &str, tags: &[&str]| -> Vec<_> {
        let outcome = |result: Result<_, _>| match result {
            Err(Unserved::Refused(refusal)) => refusal,
            other => other.map(|_| "served".to_owned()).unwrap(),
        };
        assign(&mapping(text, false).unwrap(), tags).into_iter().map(outcome).collect()
    };
    let found = outcomes(PUMP, &["A", "B", "A", ""]);
    assert_eq!(
        found[..3],
        ["served", "served", "storm/plant-0 also writes A.Setpoint: correct the address of one of them"]
    );
    assert!(found[3].contains("its address has no tag"), "{found:?}");
    let found = outcomes(&PUMP.replace("  control: {point: \"{tag}.Remote\"}\n", ""), &["A", "B"]);
    assert!(found[1].contains("neither could be handed back alone"), "{found:?}");
}

#[test]
fn a_mistake_in_a_mapping_is_named_with_its_line() {
    let without_hand_back = &PUMP[..PUMP.find("down:\n").unwrap()];
    for (text, has_slots, expected) in [
        (PUMP.replace("{tag}.Flow", "{Tag}.Flow"), false, "4: attributes.flow: `{Tag}` is unknown"),
        (PUMP.replace("Heartbeat", "Heart beat"), false, "down.watchdog: `Heart beat` is no point"),
        (PUMP.replace("flow:", "flwo:"), false, "did you mean `flow`"),
        (PUMP.replace("l/s", "kW"), false, "`kW` cannot be converted"),
        (PUMP.replace("blocked", "stuck"), false, "`stuck` is not one of"),
        (PUMP.replace(".Remote", ".Setpoint"), false, "is also written by another key"),
        (format!("format: modbus{PUMP}"), false, "write test, not `modbus`"),
        (without_hand_back.to_owned(), false, "there is no way to hand it back"),
        (format!("{PUMP}  offered: {{point: '{{tag}}.Remote'}}\n"), false, "a point that the connector only reads"),
    ] {
        let error = format!("{:#}", mapping(&text, has_slots).unwrap_err());
        assert!(error.contains("plant.yaml") && error.contains(expected), "{error}");
    }
}

#[test]
fn a_binding_that_is_not_claimed_yet_has_the_tag_in_its_label() {
    let tag = |address: &str, label: &str| {
        let device = Device { labels: [("tag".to_owned(), "Labelled".to_owned())].into(), ..Device::default() };
        let binding =
            ConnectorBinding { address: address.to_owned(), address_label: label.to_owned(), ..Default::default() };
        let twin = Twin { device: Some(device), binding: Some(Box::new(binding)), ..Twin::default() };
        Protocol::typed_address(&twin).unwrap()
    };
    assert_eq!([tag("", ""), tag("Stated", ""), tag("Claimed", "tag")], ["Labelled", "Stated", "Claimed"]);
}

#[test]
fn a_lost_hold_is_reported_from_a_switch_a_slot_or_a_value_and_nothing_is_written() {
    let switched = pump(&json!(80.0));
    switched.set("A.Remote", Sample::Good(true.into()));
    let filled = school();
    filled.set("A.Setpoint", Sample::Slot { own: json!(21.0), higher: None });
    let without_slots = SCHOOL.replace("down: {}", "down: {release: 20}");
    let changed = Bench::new(&mapping(&without_slots, true).unwrap(), &json!({"A.Setpoint": 17.0}));
    for (mut bench, status, finding) in [
        (switched, LineStatus::Ok, "speed has no hold, but the plant is switched to remote control"),
        (filled, LineStatus::Failing, "temperatureSetpoint has no hold, but Kvarter's priority slot is filled"),
        (changed, LineStatus::Ok, "temperatureSetpoint has no hold, but the plant does not show its `release` value"),
    ] {
        bench.device.on_listing(&ListedTwin::default());
        assert_eq!(bench.run(60), [""; 0]);
        assert_eq!(bench.condition().status, status, "{finding}");
        assert!(bench.condition().error.starts_with(finding), "{:?}", bench.condition());
    }
}

#[test]
fn a_lost_hold_is_a_failure_while_another_hold_keeps_the_watchdog_fed() {
    let mut bench = pump(&json!(80.0));
    bench.set("A.Remote", Sample::Good(true.into()));
    bench.device.on_listing(&ListedTwin::default());
    bench.device.is_timer_fed = true;
    bench.run(60);
    assert_eq!(bench.condition().status, LineStatus::Failing);
}
