//! Tests of configured and learned reporting intervals, as alarms and reads show them.

use kvarter_conventions::time::HOUR_US;
use kvarter_model::interval::{IntervalSource, SET_MAX_S};

use super::conditions::attached;
use super::*;
use crate::alarms::conditions::{Notes, Scan};

/// Submits a reading for each pair of device and attribute in `sources`, and then advances the time by `wait_us`.
fn report(shard: &mut Shard, sources: &[(u32, u16)], wait_us: i64) {
    let offset_us = shard.now.0 - NOW_US;
    for (device, attribute) in sources {
        shard.submit(&[(*device, *attribute, offset_us, ValueRef::Number(4.0))]);
    }
    shard.now.0 += wait_us;
}

fn silent(shard: &Shard, notes: &mut Notes) -> Vec<String> {
    let conditions = Scan::with_notes(&shard.state, &shard.catalog, shard.now, notes).finish(&[]).conditions;
    conditions.iter().filter(|it| it.rule.contains("silent")).map(|it| format!("{} {}", it.cause, it.text)).collect()
}

fn twin(shard: &Shard, name: &str) -> message::Twin {
    shard.reader().twin_message(shard.state.device_named(name).unwrap())
}

#[track_caller]
fn assert_expected(shard: &Shard, name: &str, interval_s: u32, source: IntervalSource) {
    let reporting = twin(shard, name).reporting.unwrap();
    assert_eq!((reporting.interval_s, reporting.source), (interval_s, source as u32));
}

/// Registers a device with an expected interval. Returns the error, or an empty string on success.
fn set(shard: &mut Shard, name: &str, kind: &str, expected_interval_s: Option<u32>) -> String {
    shard.register([message::DeviceRegistration { expected_interval_s, ..device(name, kind) }]).outcomes.remove(0).error
}

#[test]
fn hourly_and_daily_sensors_raise_no_alarm_until_one_dies() {
    for hours in [1, 24] {
        let mut shard = attached("water_gauge", &["a/sound", "a/dying"]);
        let mut notes = Notes::default();
        let both = [(0, 2), (1, 2)];
        for alive in [0, 2, 2, 2, 1, 1, 1] {
            report(&mut shard, &both[..alive], hours * HOUR_US);
            assert_eq!(silent(&shard, &mut notes), [""; 0]);
        }
        shard.restart();
        assert_ne!(twin(&shard, "a/sound").reported[0].quality, 4, "it is not stale");
        report(&mut shard, &both[..1], 0);
        assert_eq!(silent(&shard, &mut notes), [format!("a/dying reports nothing, but is expected every {hours} h")]);
    }
}

#[test]
fn one_quiet_new_sensor_among_hourly_peers_is_silent_but_several_are_not() {
    let names: Vec<String> = (0..60).map(|number| format!("a/gauge-{number}")).collect();
    let all: Vec<(u32, u16)> = (0..60).map(|device| (device, 2)).collect();
    for (quiet, expected) in [(1, vec!["a/gauge-0 reports nothing"]), (4, vec![])] {
        let mut shard = attached("water_gauge", &names.iter().map(String::as_str).collect::<Vec<_>>());
        let mut notes = Notes::default();
        for first in [0, quiet, quiet, quiet] {
            report(&mut shard, &all[first..], HOUR_US);
            assert_eq!(silent(&shard, &mut notes), [""; 0]);
        }
        report(&mut shard, &all[quiet..], 0);
        assert_eq!(silent(&shard, &mut notes), expected);
    }
}

#[test]
fn a_connectors_only_sensor_is_not_silent_until_its_backlog_stops() {
    let mut shard = Shard::new();
    shard.ask(register([device("a/gauge", "water_gauge"), device("a/http", "connector")]));
    shard.ask(open(1, "gateway", 1));
    shard.ask(attach(1, &["a/gauge", "a/http"]));
    let mut notes = Notes::default();
    shard.now.0 += 10 * HOUR_US;
    for minute in 0..5 {
        let offset_us = shard.now.0 - NOW_US;
        shard.submit(&[(1, 1, offset_us, ValueRef::Text("ok"))]);
        if minute < 3 {
            shard.submit(&[(0, 2, minute * HOUR_US, ValueRef::Number(4.0))]);
        }
        assert_eq!(silent(&shard, &mut notes).len(), usize::from(minute == 4), "minute {minute}");
        shard.now.0 += HOUR_US / 60;
    }
}

#[test]
fn an_observed_interval_equal_to_that_of_the_kind_counts_as_learnt() {
    let mut shard = attached("water_gauge", &["a/inflow"]);
    (0..6).for_each(|_| report(&mut shard, &[(0, 2)], HOUR_US / 4));
    assert_expected(&shard, "a/inflow", 900, IntervalSource::Learnt);
}

#[test]
fn a_set_interval_stays_until_it_is_removed() {
    let mut shard = attached("noise", &["a/meter"]);
    assert_eq!(set(&mut shard, "a/meter", "noise", Some(600)), "");
    (0..3).for_each(|_| report(&mut shard, &[(0, 1)], HOUR_US));
    assert_eq!(set(&mut shard, "a/meter", "noise", None), "");
    assert!(set(&mut shard, "a/meter", "noise", Some(SET_MAX_S + 1)).contains("31 days"));
    assert!(set(&mut shard, "a/road", "job", Some(60)).contains("only devices"));
    shard.restart();
    assert_expected(&shard, "a/meter", 600, IntervalSource::Set);
    assert_eq!(silent(&shard, &mut Notes::default()).len(), 1);
    assert_eq!(set(&mut shard, "a/meter", "noise", Some(0)), "");
    assert_expected(&shard, "a/meter", 3_600, IntervalSource::Learnt);
}

#[test]
fn a_kind_without_intervals_is_watched_once_one_is_set() {
    let mut shard = Shard::with("probe", &["a/set", "a/unset"]);
    assert_eq!(set(&mut shard, "a/set", "probe", Some(600)), "");
    shard.now.0 += HOUR_US;
    assert_eq!(silent(&shard, &mut Notes::default()), ["a/set has never reported"]);
}

#[test]
fn a_learnt_interval_does_not_delay_the_silence_alarm_of_a_service_input() {
    let mut shard = attached("water_gauge", &["a/pressure", "a/inflow"]);
    let mut notes = Notes::default();
    (0..3).for_each(|_| report(&mut shard, &[(0, 1), (1, 2)], HOUR_US));
    report(&mut shard, &[(1, 2)], 0);
    assert_eq!(silent(&shard, &mut notes), [""; 0]);
    let step =
        message::StepService { name: "a/water-supply".into(), kind: "water_supply".into(), ..Default::default() };
    super::commands::taken(&mut shard, step);
    assert_eq!(silent(&shard, &mut notes), ["a/pressure reports nothing, but a service expects it every 15 min"]);
    assert_expected(&shard, "a/inflow", 3_600, IntervalSource::Learnt);
    assert_expected(&Shard::with("transformer", &["a/new"]), "a/new", 60, IntervalSource::Steering);
}

#[test]
fn a_room_sensor_is_expected_as_often_as_its_attributes_and_a_steered_building_as_its_kind() {
    let mut shard = attached("building", &["a/room", "a/hourly", "a/plant"]);
    let step = message::StepService { name: "a/buildings".into(), kind: "buildings".into(), ..Default::default() };
    super::commands::taken(&mut shard, step);
    let all = [(0, 1), (1, 1), (2, 1), (2, 6)];
    for round in 0..13 {
        let due: Vec<_> = all.into_iter().filter(|(device, _)| *device != 1 || round % 6 == 0).collect();
        report(&mut shard, &due, HOUR_US / 6);
    }
    assert_expected(&shard, "a/room", 600, IntervalSource::Learnt);
    assert_expected(&shard, "a/hourly", 3_600, IntervalSource::Learnt);
    assert_expected(&shard, "a/plant", 60, IntervalSource::Steering);
}

#[test]
fn a_building_with_only_a_floor_area_is_not_expected_to_report() {
    let mut shard = Shard::with("building", &["a/school", "a/room"]);
    shard.ask(patch("a/school", "floorArea", ValueRef::Number(3_100.0), 0));
    shard.now.0 += 48 * HOUR_US;
    let mut notes = Notes::default();
    assert_eq!(silent(&shard, &mut notes), ["a/room has never reported"]);
    shard.ask(patch("a/school", "temperatureSetpoint", ValueRef::Number(21.0), 0));
    assert_eq!(silent(&shard, &mut notes).len(), 2);

    let mut shard = attached("building", &["a/school"]);
    shard.ask(patch("a/school", "floorArea", ValueRef::Number(3_100.0), 0));
    assert_expected(&shard, "a/school", 60, IntervalSource::Learning);
}

#[test]
fn only_plants_and_level_gauges_keep_the_interval_of_attributes_that_they_do_not_report() {
    for (kind, attribute, interval_s) in
        [("cabinet", "energyConsumed", 3_600), ("luminaire", "temperature", 900), ("flood_level", "batteryLevel", 600)]
    {
        let mut shard = attached(kind, &["a/one"]);
        let number = shard.catalog.kind(kind).unwrap().attribute_named(attribute).unwrap().number;
        report(&mut shard, &[(0, number.0)], 0);
        assert_expected(&shard, "a/one", interval_s, IntervalSource::Steering);
    }
}

#[test]
fn a_plant_with_a_desired_value_is_expected_as_often_as_its_kind_whatever_it_reports() {
    for (kind, reported, steered, interval_s) in
        [("building", 1, "temperatureSetpoint", 60), ("solar", 2, "powerLimit", 300)]
    {
        let mut shard = attached(kind, &["a/plant"]);
        shard.now.0 += 11 * HOUR_US;
        (0..3).for_each(|_| report(&mut shard, &[(0, reported)], HOUR_US));
        assert_expected(&shard, "a/plant", 3_600, IntervalSource::Learnt);
        shard.ask(patch("a/plant", steered, ValueRef::Number(21.0), 0));
        assert_expected(&shard, "a/plant", interval_s, IntervalSource::Steering);
    }
}

#[test]
fn a_meter_that_reports_faster_than_its_attribute_is_expected_at_its_own_pace() {
    let mut shard = attached("electricity_meter", &["a/meter"]);
    (0..6).for_each(|_| report(&mut shard, &[(0, 1)], HOUR_US / 4));
    assert_eq!(twin(&shard, "a/meter").reporting.unwrap().interval_s, 900);
    shard.now.0 += HOUR_US;
    assert_eq!(silent(&shard, &mut Notes::default()).len(), 1);
}

#[test]
fn a_solar_plant_learns_its_interval_only_while_no_service_steers_it() {
    let mut shard = attached("solar", &["a/roof"]);
    shard.now.0 += 11 * HOUR_US;
    (0..3).for_each(|_| report(&mut shard, &[(0, 2)], HOUR_US));
    assert_expected(&shard, "a/roof", 3_600, IntervalSource::Learnt);
    let step = message::StepService { name: "a/grid".into(), kind: "grid".into(), ..Default::default() };
    super::commands::taken(&mut shard, step);
    assert_expected(&shard, "a/roof", 300, IntervalSource::Steering);
}

#[test]
fn a_device_keeps_the_age_at_which_its_values_are_stale_after_it_has_left() {
    let mut shard = Shard::new().with_ids();
    for name in ["a/retired", "a/moved"] {
        assert_eq!(set(&mut shard, name, "water_gauge", Some(86_400)), "");
    }
    let id = |shard: &Shard, name: &str| Some(shard.state.device_named(name).unwrap().id().unwrap());
    let (retired, moved) = (id(&shard, "a/retired"), id(&shard, "a/moved"));
    shard.ask(retire("a/retired"));
    super::moves::relocate(&mut shard, "a/moved", &mut Shard::new().with_ids(), "b/moved");
    assert_eq!(set(&mut shard, "a/retired", "water_gauge", None), "");

    let kind = shard.catalog.kind("water_gauge").unwrap();
    let inflow = kind.attribute_named("inflow").unwrap();
    let age_us = |name: &str, id| shard.state.stale_after_us(name, id, kind, inflow, &shard.catalog);
    assert_eq!(age_us("a/retired", retired), Some(84 * HOUR_US));
    assert_eq!(age_us("a/moved", moved), Some(84 * HOUR_US));
    assert_eq!(age_us("a/retired", id(&shard, "a/retired")), inflow.stale_after_us(), "its successor has its own");
}
