//! Tests the values that devices get from their schedules. The rules for schedule records are tested in
//! `decide/tests/schedules.rs`.

mod test_harness;
mod year;

use std::time::Duration;

use kvarter_cluster::Timestamp;
use kvarter_control::{Value, ValueRef};

use self::test_harness::{QUAY, Town};
use crate::Priority;
use crate::alarms::conditions::Scan;
use crate::message::{self, FailureReason, shard_reply::Reply, shard_request::Request};
use crate::twins::request::samples::{argument, clearing, desiring, device, register, retire};

const RECORD: &str = "quay/schedule-a";
const DAYTIME: &str = r#"{"kind":"pump","hours":["08:00..22:00"],"set":{"speed":80},"else":{"speed":0}}"#;
const ALWAYS: &str = r#"{"kind":"pump","set":{"speed":80}}"#;

fn drain(condition: &str) -> String {
    format!(r#"{{"kind":"pump","when":["{condition}"],"set":{{"speed":100}},"else":{{"speed":0}}}}"#)
}

fn labelled(name: &str, value: &str) -> message::DeviceRegistration {
    message::DeviceRegistration { labels: [("use".to_owned(), value.to_owned())].into(), ..device(name, "pump") }
}

#[test]
fn a_day_switches_twice_without_a_release_and_writes_few_log_entries() {
    let mut town = Town::with("pump");
    town.put(RECORD, DAYTIME);
    let entries_before = town.shards[QUAY].index.0;
    town.pass(Duration::from_mins(8 * 60 - 1));
    assert_eq!(town.values, [Some(0.0)]);
    town.pass(Duration::from_mins(1));
    assert_eq!(town.reported(RECORD, "state"), Some("on".into()));
    assert_eq!(town.reported(RECORD, "devices"), Some(Value::Integer(1)));
    town.pass(Duration::from_hours(16));
    assert_eq!(town.values, [Some(0.0), Some(80.0), Some(0.0)]);
    assert!(town.shards[QUAY].index.0 <= entries_before + 4);
}

#[test]
fn a_new_leader_writes_nothing_and_catches_up_after_downtime() {
    let mut town = Town::with("pump");
    town.put(RECORD, DAYTIME);
    let entries = town.shards[QUAY].index;
    town.fail_over();
    town.settle();
    assert_eq!(town.shards[QUAY].index, entries);
    town.now = town.now.plus_seconds(33.0 * 3_600.0);
    town.fail_over();
    town.settle();
    assert_eq!(town.value("quay/one"), Some(80.0));
}

#[test]
fn a_schedule_that_stops_steering_hands_back_at_once() {
    let dimmed = r#"{"kind":"luminaire","set":{"dimmingLevel":30}}"#;
    let changes: [&dyn Fn(&mut Town); 5] = [
        &|town| town.write(RECORD, "paused", dimmed),
        &|town| town.write(RECORD, "removed", dimmed),
        &|town| town.write(RECORD, "active", ALWAYS),
        &|town| town.write(RECORD, "active", &dimmed.replace(r#""set""#, r#""hours":["08:00..09:00"],"set""#)),
        &|town| drop(town.ask(QUAY, retire(RECORD))),
    ];
    for change in changes {
        for fails_over in [false, true] {
            let mut town = Town::with("luminaire");
            town.put(RECORD, dimmed);
            change(&mut town);
            if fails_over {
                town.fail_over();
            }
            town.settle();
            assert_eq!(town.values, [Some(30.0), Some(100.0)], "the safe state follows");
        }
    }
}

#[test]
fn a_device_follows_a_schedule_from_its_registration_until_it_loses_the_label() {
    let mut town = Town::with("pump");
    town.put(RECORD, r#"{"kind":"pump","labels":{"use":"jet"},"set":{"speed":80}}"#);
    assert_eq!(town.reported(RECORD, "problem"), Some("selects no device".into()));
    for (label, expected, devices) in [("jet", Some(80.0), 1), ("drain", None, 0), ("jet", Some(80.0), 1)] {
        town.register(labelled("quay/new", label));
        town.settle();
        assert_eq!(town.value("quay/new"), expected);
        assert_eq!(town.reported(RECORD, "devices"), Some(Value::Integer(devices)));
    }
    assert_eq!(town.reported(RECORD, "problem"), Some("".into()));
    assert_eq!(town.value("quay/one"), None);
}

#[test]
fn one_schedule_takes_over_from_another_without_a_release() {
    let mut town = Town::with("pump");
    town.put("city/schedule-all", ALWAYS);
    let named = r#"{"kind":"pump","devices":["one"],"hours":["00:05..00:10"],"set":{"speed":20},"else":{"speed":0}}"#;
    town.put(RECORD, named);
    town.pass(Duration::from_mins(15));
    town.ask(0, retire("city/schedule-all"));
    town.settle();
    assert_eq!(town.values, [80.0, 20.0, 80.0, 0.0].map(Some));
}

#[test]
fn hysteresis_and_delays_survive_failovers_wherever_the_record_and_the_sensor_are() {
    for record in [RECORD, "city/schedule-a"] {
        for gauge in ["quay/gauge", "hill/gauge"] {
            let mut town = Town::with("pump");
            town.register(device(gauge, "flood_level"));
            town.put(record, &drain(&format!("{gauge}.currentLevel > 1.8 hysteresis 1.2 for 90s")));
            for (level, seconds, expected) in
                [(1.7, 100, 0.0), (1.9, 60, 0.0), (1.9, 35, 100.0), (0.7, 900, 100.0), (0.5, 1, 0.0), (1.7, 100, 0.0)]
            {
                town.report(gauge, level);
                town.fail_over();
                town.pass(Duration::from_secs(seconds));
                assert_eq!(town.value("quay/one"), Some(expected), "{record}, {gauge} at {level}");
            }
            assert_eq!(town.values, [0.0, 100.0, 0.0].map(Some));
        }
    }
}

#[test]
fn a_dead_sensor_hands_back_with_an_alarm_and_its_condition_continues_afterwards() {
    let mut town = Town::with("pump");
    town.register(device("quay/gauge", "flood_level"));
    town.put(RECORD, &drain("gauge.currentLevel > 1.8 hysteresis 1.2"));
    town.report("quay/gauge", 2.0);
    town.pass(Duration::from_mins(31));
    assert_eq!(town.reported(RECORD, "state"), Some("handedBack".into()));
    let found = Scan::new(&town.shards[QUAY].state, &town.catalog, Timestamp(town.now.0)).finish(&[]).conditions;
    let problem = found.iter().find(|condition| condition.rule == "schedule_problem").unwrap();
    assert_eq!(problem.text, "has handed its devices back: quay/gauge: `currentLevel` is older than 30 min");
    for level in [1.0, 1_000.0] {
        town.report("quay/gauge", level);
    }
    assert_eq!(town.values, [Some(100.0), None, Some(100.0), None]);
}

#[test]
fn outside_of_its_times_a_schedule_needs_no_sensor() {
    let mut town = Town::with("pump");
    town.put(RECORD, &drain("gauge.currentLevel > 1").replace(r#""set""#, r#""hours":["00:05..01:00"],"set""#));
    assert_eq!(town.reported(RECORD, "problem"), None);
    town.pass(Duration::from_mins(5));
    assert_eq!(town.values, [Some(0.0), None]);
    let problem = "has handed its devices back: quay/gauge is not registered";
    assert_eq!(town.reported(RECORD, "problem"), Some(problem.into()));
}

#[test]
fn a_new_leader_gives_gateways_time_to_connect_before_a_reading_is_too_old() {
    let mut town = Town::with("pump");
    town.register(device("quay/gauge", "flood_level"));
    town.put(RECORD, &drain("gauge.currentLevel > 1.8"));
    town.report("quay/gauge", 2.0);
    town.pass(Duration::from_secs(30 * 60 - 5));
    town.fail_over();
    town.pass(Duration::from_secs(20));
    assert_eq!(town.values, [Some(100.0)]);
    town.pass(Duration::from_secs(10));
    assert_eq!(town.values, [Some(100.0), None]);
}

#[test]
fn a_city_wide_schedule_counts_devices_in_all_shards_and_continues_while_its_record_is_unreadable() {
    let mut town = Town::with("pump");
    town.register(device("hill/pump", "pump"));
    town.put("city/schedule-a", DAYTIME);
    assert_eq!(town.reported("city/schedule-a", "devices"), Some(Value::Integer(2)));
    town.is_split = true;
    town.pass(Duration::from_hours(9));
    town.fail_over();
    town.put(RECORD, &DAYTIME.replace("22:00", "08:30"));
    town.pass(Duration::from_hours(1));
    assert_eq!(town.values, [Some(0.0), Some(80.0)]);
}

#[test]
fn a_value_whose_sensor_cannot_be_read_stays_for_minutes_and_then_ends() {
    let gauge = "hill/gauge";
    for record in [RECORD, "city/schedule-a"] {
        let mut town = Town::with("pump");
        town.register(device(gauge, "flood_level"));
        town.put(record, &drain(&format!("{gauge}.currentLevel > 1.8")));
        town.report(gauge, 2.0);
        town.is_split = true;
        town.pass(Duration::from_mins(4));
        assert_eq!(town.values, [Some(100.0)], "{record}");
        town.pass(Duration::from_mins(7));
        assert_eq!(town.values, [Some(100.0), None], "{record}");
    }
}

#[test]
fn a_client_with_the_same_priority_cannot_end_a_schedules_value_but_an_operator_wins() {
    let mut town = Town::with("pump");
    let speed =
        |number, priority| Request::PatchDesired(desiring("quay/one", "speed", ValueRef::Number(number), priority));
    town.ask(QUAY, speed(10.0, Priority::Schedule));
    town.put(RECORD, ALWAYS);
    let release = |priority| Request::PatchDesired(clearing("quay/one", "speed", priority));
    let Reply::DesiredPatched(patched) = town.ask(QUAY, speed(20.0, Priority::Schedule)) else { panic!("no patch") };
    assert_eq!(patched.outranked_by[0].holder, RECORD);
    let command = message::IssueCommand {
        name: "quay/one".into(),
        id: "c1".into(),
        action: "set_speed".into(),
        arguments: vec![argument("speed", ValueRef::Number(30.0))],
        priority: Priority::Schedule.to_message(),
        ..Default::default()
    };
    for request in [Request::IssueCommand(command), release(Priority::Schedule)] {
        let Reply::Failure(failure) = town.ask(QUAY, request) else { panic!("it is not refused") };
        assert_eq!(failure.reason(), FailureReason::Held);
    }
    town.ask(QUAY, speed(40.0, Priority::Operator));
    town.settle();
    town.ask(QUAY, release(Priority::Operator));
    assert_eq!(town.values, [10.0, 80.0, 40.0, 80.0].map(Some));
}

#[test]
fn bounds_interlocks_and_limits_of_change_apply_to_a_schedule() {
    let kind = "{name: gate, description: d, source: s, interlocks: ['opening <= 0 while level >= 5'], attributes: [
        {number: 1, name: level, type: number}, {number: 2, name: opening, type: number, writable: true, change_max: 40}]}";
    let mut town = Town::with("pump");
    let built_in = town.catalog.kinds().map(|kind| crate::Kind::clone(kind));
    town.catalog = built_in.chain([crate::Kind::from_yaml(kind).unwrap()]).collect();
    town.ask(QUAY, retire("quay/one"));
    town.register(device("quay/one", "gate"));
    town.put(RECORD, r#"{"kind":"gate","hours":["00:05..01:00"],"set":{"opening":100},"else":{"opening":0}}"#);
    let mut bound = desiring("quay/one", "opening", ValueRef::Number(70.0), Priority::Operator);
    bound.set[0].bound = 1;
    town.ask(QUAY, Request::PatchDesired(bound));
    town.pass(Duration::from_mins(10));
    town.report("quay/one", 6.0);
    town.pass(Duration::from_mins(5));
    assert_eq!(town.values, [0.0, 40.0, 70.0, 30.0, 0.0].map(Some));
}

#[test]
fn steps_are_bounded_and_a_switching_does_not_wait_for_renewals() {
    let mut town = Town::with("luminaire");
    for part in 0..3 {
        town.ask(QUAY, register((0..700).map(|number| device(&format!("quay/p-{part}-{number}"), "pump"))));
    }
    town.register(device("quay/last", "luminaire"));
    town.write(RECORD, "active", ALWAYS);
    let first = town.plan(QUAY).unwrap();
    assert!(first.changes.len() < 2_100);
    town.ask(QUAY, Request::StepSchedules(first));
    town.settle();
    assert_eq!(town.value("quay/p-2-699"), Some(80.0));

    let until_us = town.twin("quay/p-0-0").desired_values()[0].until_us.unwrap();
    town.now.0 = until_us - 3_600_000_000;
    town.write("quay/schedule-b", "active", r#"{"kind":"luminaire","devices":["last"],"set":{"dimmingLevel":5}}"#);
    let step = town.plan(QUAY).unwrap();
    assert_eq!(step.changes[0].device, town.twin("quay/last").number().0);
    assert!(step.changes.len() > 1, "renewals follow");
}

#[test]
fn a_schedule_keeps_a_renamed_device_that_it_names() {
    let mut town = Town::with("pump");
    town.put(RECORD, r#"{"kind":"pump","devices":["one"],"set":{"speed":80}}"#);
    town.rename("quay/one", "quay/two");
    assert_eq!(town.value("quay/two"), Some(80.0));
    town.rename("quay/two", "quay/three");
    town.fail_over();
    town.pass(Duration::from_hours(25));
    assert_eq!(town.value("quay/three"), Some(80.0));
    assert_eq!(town.reported(RECORD, "devices"), Some(Value::Integer(1)));
}

#[test]
fn a_condition_keeps_its_state_when_its_sensor_is_renamed_and_its_text_is_updated() {
    for district in ["quay", "hill"] {
        let [old, new, other] = ["gauge", "well", "other"].map(|name| format!("{district}/{name}"));
        let document = |sensor: &str| drain(&format!("{sensor}.currentLevel > 1.8 hysteresis 1.2"));
        let mut town = Town::with("pump");
        town.register(device(&old, "flood_level"));
        town.register(device(&other, "flood_level"));
        town.report(&other, 1.7);
        town.report(&old, 2.0);
        town.put(RECORD, &document(&old));
        town.report(&old, 1.7);
        town.rename(&old, &new);
        town.pass(Duration::from_mins(1));
        town.put(RECORD, &document(&new));
        town.pass(Duration::from_mins(1));
        assert_eq!(town.values, [Some(100.0)], "{district}");
        town.put(RECORD, &document(&other));
        assert_eq!(town.values, [Some(100.0), Some(0.0)], "another sensor starts anew");
    }
}
