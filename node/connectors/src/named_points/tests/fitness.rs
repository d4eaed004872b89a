//! Tests that a mapping is checked against what the plant states, and that the status is true.

use serde_json::json;

use crate::named_points::test_harness::{Bench, mapping};
use crate::named_points::{PointFacts, Sample};
use crate::plant::condition::LineStatus;

fn bench(text: &str, point: &str, facts: PointFacts) -> Bench {
    let values = json!({ "Power": 4_500.0, "Speed": 0.0, "Remote": false, "Beat": 0, "Word": 6 });
    let bench = Bench::new(&mapping(text, false).unwrap(), &values);
    bench.controller.facts.borrow_mut().insert(point.to_owned(), facts);
    bench
}

#[test]
fn a_unit_that_the_plant_states_is_converted_and_a_contradiction_is_refused() {
    for (keys, expected) in [
        ("", Some(4.5)),
        (", unit: W", Some(4.5)),
        (", factor: 0.001", Some(4.5)),
        (", factor: 0.01, unit: kW", Some(45.0)),
        (", factor: 0.01", None),
        (", unit: kW", None),
    ] {
        let text = format!("kind: solar\nattributes:\n  activePower: {{point: Power{keys}}}\n");
        let mut bench = bench(&text, "Power", PointFacts { unit: Some("W".to_owned()), ..PointFacts::default() });
        bench.run(30);
        let value = bench.readings.fields.first().and_then(|field| field.value.as_ref().ok()?.as_f64());
        assert_eq!((value, bench.condition().status == LineStatus::Failing), (expected, expected.is_none()), "{keys}");
    }
}

#[test]
fn a_point_that_cannot_take_what_is_written_is_named_at_the_first_poll_and_only_an_emergency_stop_is_sent() {
    let text = "kind: pump\nattributes:\n  speed: {point: Speed, down: {}}\ndown: {control: {point: Remote}, watchdog: {point: Beat}}\n";
    for (point, facts) in [
        ("Beat", PointFacts { range: Some(0.0..=255.0), ..PointFacts::default() }),
        ("Speed", PointFacts { range: Some(0.0..=1.0), ..PointFacts::default() }),
        ("Remote", PointFacts { is_text: true, ..PointFacts::default() }),
        ("Speed", PointFacts { unwritable: Some("it is an input".to_owned()), ..PointFacts::default() }),
    ] {
        let mut bench = bench(text, point, facts);
        bench.run(6);
        assert!(
            bench.condition().error.contains(&format!("cannot steer this plant: {point}")),
            "{:?}",
            bench.condition()
        );
        bench.hold("speed", 80.0);
        assert!(!bench.run(30).iter().any(|write| write == "Speed=80" || write == "Remote=1"));
        bench.stop_in_emergency("speed", 0.0);
        assert!(bench.run(30).contains(&"Remote=1".to_owned()));
    }
}

#[test]
fn a_plant_without_a_watchdog_is_read_and_stopped_in_an_emergency_but_not_steered() {
    let text = "kind: pump\nattributes:\n  speed: {point: Speed, down: {}}\ndown: {control: {point: Remote}}\n";
    let mut bench = bench(text, "Speed", PointFacts::default());
    bench.device.lacks_watchdog =
        mapping(text, false).is_ok_and(|it| crate::plant::mapping::PlantMapping::settings(&*it).lacks_watchdog);
    bench.hold("speed", 80.0);
    assert!(!bench.run(30).contains(&"Speed=80".to_owned()));
    assert!(bench.condition().error.contains("no watchdog") && !bench.readings.fields.is_empty());
    bench.stop_in_emergency("speed", 0.0);
    assert_eq!(bench.run(30), ["Remote=1"]);
}

#[test]
fn a_plant_whose_values_are_all_bad_is_unreachable() {
    let mut bench = bench("kind: pump\nattributes:\n  speed: {point: Speed}\n", "Speed", PointFacts::default());
    bench.run(30);
    bench.set("Speed", Sample::Bad("BadNoCommunication".to_owned()));
    bench.run(30);
    assert_eq!(bench.condition().status, LineStatus::Unreachable);
}

#[test]
fn one_bit_of_a_status_word_is_read() {
    for (bit, is_running) in [(0, false), (1, true)] {
        let text = format!("kind: water_pump\nattributes:\n  running: {{point: Word, bit: {bit}}}\n");
        let mut bench = bench(&text, "Word", PointFacts::default());
        bench.run(6);
        assert_eq!(bench.readings.fields[0].value, Ok(is_running.into()));
    }
}
