//! Tests that a mapping is checked against what the plant states, and that the status is true.

use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;

use kvarter_api::DeviceName;
use kvarter_kit::part::Inspection;
use serde_json::json;

use crate::modbus::test_harness::KINDS;
use crate::named_points::mapping::PointMapping;
use crate::named_points::test_harness::{Bench, Controller, DIALECT, mapping};
use crate::named_points::{NamedPoints, PointFacts, Sample};
use crate::plant::condition::LineStatus;
use crate::plant::inspection::compare;
use crate::plant::mapping::PlantMapping as _;
use crate::plant::roster::ListedTwin;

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
        ("Speed", PointFacts { usual_range: Some(0.0..=1.0), ..PointFacts::default() }),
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
fn a_heartbeat_and_a_stop_may_lie_outside_the_usual_range() {
    let text =
        "kind: pump\nattributes:\n  speed: {point: Speed, down: {release: 0}}\ndown: {watchdog: {point: Beat}}\n";
    for point in ["Beat", "Speed"] {
        let mut bench = bench(text, point, PointFacts { usual_range: Some(60.0..=100.0), ..PointFacts::default() });
        bench.run(6);
        bench.hold("speed", 80.0);
        assert!(bench.run(30).contains(&"Speed=80".to_owned()), "{point}: {:?}", bench.condition());
    }
}

#[test]
fn a_plant_without_a_watchdog_is_read_and_stopped_in_an_emergency_but_not_steered() {
    let text = "kind: pump\nattributes:\n  speed: {point: Speed, down: {}}\ndown: {control: {point: Remote}}\n";
    let mut mapping = PointMapping::parse(Path::new("plant.yaml"), text, DIALECT).unwrap();
    mapping.check(&KINDS).unwrap();
    let mut bench = Bench::new(&Arc::new(mapping), &json!({ "Speed": 0.0, "Remote": false }));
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

#[tokio::test]
async fn an_inspection_names_each_plant_that_does_not_fit_and_writes_nothing() {
    let text =
        "kind: pump\nattributes:\n  speed: {point: '{tag}.Speed', down: {}}\ndown: {watchdog: {point: '{tag}.Beat'}}\n";
    let mappings = [
        mapping(text, false).unwrap(),
        mapping("model: idle\nkind: solar\nattributes: {activePower: {point: P}}", false).unwrap(),
    ];
    let controller = Rc::new(Controller::default());
    let good = ["fit.Speed", "fit.Beat", "narrow.Speed", "narrow.Beat", "untimed.Speed"];
    controller.values.borrow_mut().extend(good.map(|point| (point.to_owned(), Sample::Good(0.into()))));
    let bad = ["off.Speed", "off.Beat"].map(|point| (point.to_owned(), Sample::Bad("no link".to_owned())));
    controller.values.borrow_mut().extend(bad);
    let byte = PointFacts { range: Some(0.0..=255.0), ..PointFacts::default() };
    controller.facts.borrow_mut().insert("narrow.Beat".to_owned(), byte);
    let twins = ["fit", "narrow", "off", "untimed"].map(|tag| {
        let twin = ListedTwin { kind: "pump".to_owned(), address: tag.to_owned(), ..ListedTwin::default() };
        (DeviceName::new("storm", tag).unwrap(), twin)
    });

    let mut inspection = Inspection::default();
    compare(&NamedPoints(Rc::clone(&controller)), &mappings, &KINDS, &twins, &mut inspection).await;

    assert_eq!(
        Vec::from_iter(inspection.faults.iter().map(|fault| fault.cause.as_str())),
        [
            "`plant` at storm/narrow: narrow.Beat: it holds only 0 to 255, and not `32767`",
            "`plant` at storm/untimed: untimed.Beat: it is unknown"
        ]
    );
    assert_eq!(
        inspection.untested,
        ["`idle`: no device uses it", "`plant` at storm/off: none of its values is good: no link"]
    );
    assert_eq!(controller.writes.take(), []);
}
