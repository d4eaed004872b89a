//! Tests of how alarm conditions describe their devices, so that alarms with one cause can be grouped.

use kvarter_control::kinds::alarm::text;

use super::conditions::attached;
use super::*;
use crate::alarms::conditions::Scan;
use crate::message::Condition;

#[test]
fn a_pump_is_linked_to_its_station_and_needs_its_gateway() {
    let mut shard = attached("pump", &["a/pump"]);
    shard.ask(register([device("a/level", "flood_level")]));
    shard.ask(patch("a/pump", "station", ValueRef::Text("level"), 0));
    shard.submit(&[(0, 2, 0, ValueRef::Number(1.0))]);
    shard.ask(close_by(1, 1, 0));
    shard.now.0 += 31_000_000;
    let read = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&[]);
    let [gone] = &read.conditions[..] else { panic!("one condition") };
    let [pump] = &gone.subjects[..] else { panic!("one subject") };
    assert_eq!((&*pump.name, pump.alive_s), ("a/pump", NOW_US / 1_000_000));
    assert_eq!(pump.links, ["a/level"]);
    assert_eq!(pump.needs, [gone.cause.as_str()]);
}

#[test]
fn the_units_of_one_modbus_gateway_are_linked_also_across_districts() {
    let units = [("a/one", "10.0.0.5:502"), ("b/two", "10.0.0.5:502"), ("b/other", "10.0.0.6:502")];
    let mut shard = attached("flood_level", &units.map(|(name, _)| name));
    for (name, address) in units {
        shard.ask(patch(name, "modbusAddress", ValueRef::Text(address), 0));
    }
    let mut conditions = units.map(|(name, _)| Condition::new("modbus_unreachable", "high", name, "does not answer"));
    Scan::new(&shard.state, &shard.catalog, shard.now).add_subjects(&mut conditions);
    let [one, two, other] = conditions.map(|condition| condition.subjects[0].links.clone());
    assert!(one.iter().any(|link| two.contains(link)));
    assert!(!one.iter().chain(&two).any(|link| other.contains(link)));
}

#[test]
fn a_problem_has_subjects_only_if_each_part_names_devices() {
    let shard = Shard::with("water_tank", &["a/owner", "a/one", "a/two"]);
    let subjects = |problem: &str| -> Vec<String> {
        let mut conditions = [Condition::new("service_problem", "medium", "a/owner", problem)];
        Scan::new(&shard.state, &shard.catalog, shard.now).add_subjects(&mut conditions);
        conditions[0].subjects.iter().map(|subject| subject.name.clone()).collect()
    };
    let stale = text::with_consequence(text::input_stale("one, two", "level", "20 min"), "No plan, and no gain");
    assert_eq!(subjects(&stale), ["a/one", "a/two"]);
    assert_eq!(subjects(&text::about("b/far", "is left out")), ["b/far"]);
    assert!(subjects(&format!("{stale}; {}", text::MISSED_READINGS)).is_empty());
}
