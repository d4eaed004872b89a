//! Tests of how alarm conditions describe their devices, so that alarms with one cause can be grouped.

use kvarter_control::kinds::alarm::text;

use super::conditions::attached;
use super::*;
use crate::conditions::Scan;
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
