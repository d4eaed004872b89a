//! Tests of silent hours, as alarms, reads and the map show them. Each shard begins at midnight on 1 January, in UTC.

use kvarter_conventions::time::{DAY_US, HOUR_US, MINUTE_US};

use super::conditions::{alarm, attached, is_over};
use super::moves::relocate;
use super::*;
use crate::alarms::conditions::{Notes, Scan};
use crate::town::TownSettings;

const NORMAL: u32 = 1;
const NO_CONTACT: u32 = 4;
const SILENT_HOURS: u32 = 8;

const AARHUS: message::Point = message::Point { latitude_e7: 561_500_000, longitude_e7: 102_000_000 };

/// Sets the silent hours of a device. Returns the error, or an empty string on success.
fn set(shard: &mut Shard, name: &str, kind: &str, hours: &str) -> String {
    let registration = message::DeviceRegistration { silent_hours: Some(hours.to_owned()), ..device(name, kind) };
    shard.register([registration]).outcomes.remove(0).error
}

/// Lets `devices` report their first attribute at this time after the first midnight.
fn report(shard: &mut Shard, devices: &[u32], offset_us: i64) {
    shard.now.0 = NOW_US + offset_us;
    // The value keeps changing, so that no sensor counts as frozen.
    let value = ValueRef::Number((offset_us / MINUTE_US) as f64);
    for device in devices {
        shard.submit(&[(*device, 1, offset_us, value)]);
    }
}

/// The rules of the alarm conditions at this time after the first midnight.
fn rules_at(shard: &mut Shard, offset_us: i64) -> Vec<String> {
    shard.now.0 = NOW_US + offset_us;
    let found = Scan::new(&shard.state, &shard.catalog, shard.now).finish(&[]);
    assert_eq!(Scan::with_notes(&shard.state, &shard.catalog, shard.now, &mut Notes::default()).finish(&[]), found);
    found.conditions.into_iter().map(|condition| condition.rule).collect()
}

fn map_state(shard: &Shard) -> u32 {
    let request = Request::ReadMap(message::ReadMap::default());
    let Some(Reply::MapRead(read)) = shard.reader().read(&request) else { panic!("a map") };
    read.states[0]
}

fn twin(shard: &Shard, name: &str) -> message::Twin {
    shard.reader().twin_message(shard.state.device_named(name).unwrap())
}

/// Two sensors that are silent after 15 minutes, except from 17:00 to 08:00.
fn closed_at_night() -> Shard {
    let mut shard = attached("transformer", &["a/one", "a/two"]);
    for name in ["a/one", "a/two"] {
        let registration = message::DeviceRegistration {
            expected_interval_s: Some(258),
            silent_hours: Some("17..8".to_owned()),
            ..device(name, "transformer")
        };
        shard.register([registration]);
    }
    shard
}

#[test]
fn a_device_that_stays_silent_after_its_silent_hours_is_found() {
    let mut shard = closed_at_night();
    report(&mut shard, &[0, 1], 17 * HOUR_US);
    assert_eq!(map_state(&shard), NORMAL);
    assert_eq!(rules_at(&mut shard, DAY_US), [""; 0]);
    assert_eq!(map_state(&shard), SILENT_HOURS);
    assert!(twin(&shard, "a/one").reporting.unwrap().is_in_silent_hours);
    assert_eq!(rules_at(&mut shard, DAY_US + 8 * HOUR_US + 10 * MINUTE_US), [""; 0]);
    let late_us = DAY_US + 8 * HOUR_US + 20 * MINUTE_US;
    assert_eq!(rules_at(&mut shard, late_us), ["gateway_silent"]);
    report(&mut shard, &[1], late_us);
    assert_eq!(rules_at(&mut shard, late_us), ["silent"]);
    assert_eq!(map_state(&shard), NO_CONTACT);
}

#[test]
fn silent_hours_clear_no_alarm() {
    let mut shard = closed_at_night();
    report(&mut shard, &[0, 1], 12 * HOUR_US);
    report(&mut shard, &[1], 17 * HOUR_US);
    assert_eq!(rules_at(&mut shard, DAY_US), ["silent"]);
    assert_eq!(set(&mut shard, "a/one", "transformer", "11..8"), "");
    assert_eq!(rules_at(&mut shard, DAY_US), [""; 0]);
    assert!(!is_over(&shard, &alarm("silent", "a/one", "")));
}

#[test]
fn a_gateway_may_disconnect_while_all_its_devices_may_be_silent() {
    let mut shard = closed_at_night();
    report(&mut shard, &[0, 1], 17 * HOUR_US);
    shard.ask(close_by(1, 1, 0));
    assert_eq!(rules_at(&mut shard, DAY_US), [""; 0]);
    assert_eq!(map_state(&shard), SILENT_HOURS);
    assert_eq!(rules_at(&mut shard, DAY_US + 9 * HOUR_US), ["gateway_gone"]);
    shard.now.0 = NOW_US + DAY_US;
    assert_eq!(set(&mut shard, "a/two", "transformer", "auto"), "");
    assert_eq!(rules_at(&mut shard, DAY_US), ["gateway_gone"]);
}

#[test]
fn an_inverter_sleeps_by_the_sun_at_its_own_place_or_else_that_of_the_town() {
    // On this day, the sun rises in Aarhus at about 07:55 UTC.
    for placed in [device("a/inverter", "solar"), device("b/lamp", "luminaire")] {
        let mut shard = attached("solar", &["a/inverter"]);
        shard.register([message::DeviceRegistration { location: Some(AARHUS), ..placed }]);
        let is_asleep = |shard: &mut Shard, hour: i64| {
            shard.now.0 = NOW_US + hour * HOUR_US + 30 * MINUTE_US;
            twin(shard, "a/inverter").reporting.unwrap().is_in_silent_hours
        };
        assert_eq!([9, 10, 12, 13].map(|hour| is_asleep(&mut shard, hour)), [true, false, false, true]);
        assert_eq!(set(&mut shard, "a/inverter", "solar", "never"), "");
        assert!(!is_asleep(&mut shard, 1));
    }
}

#[test]
fn an_inverter_in_a_shard_without_places_sleeps_by_the_stored_place_of_the_town() {
    let mut shard = attached("solar", &["a/inverter"]);
    shard.now.0 = NOW_US + 10 * HOUR_US + 30 * MINUTE_US;
    assert!(twin(&shard, "a/inverter").reporting.unwrap().is_in_silent_hours);
    let town = TownSettings { place: Some(AARHUS.into()), ..TownSettings::default() };
    shard.catalog = shard.catalog.clone().with_town(town);
    assert!(!twin(&shard, "a/inverter").reporting.unwrap().is_in_silent_hours);
}

#[test]
fn nights_do_not_lengthen_the_learnt_interval() {
    let mut shard = attached("solar", &["a/inverter"]);
    for day in 0..8 {
        (10..=15).for_each(|hour| report(&mut shard, &[0], day * DAY_US + hour * HOUR_US));
        assert_eq!(twin(&shard, "a/inverter").reporting.unwrap().interval_s, 3_600, "day {day}");
        assert_eq!(rules_at(&mut shard, (day + 1) * DAY_US), [""; 0]);
    }
    assert_eq!(rules_at(&mut shard, 10 * DAY_US), ["gateway_silent"]);
}

#[test]
fn an_inverter_need_not_answer_at_night() {
    for (status, rule) in [(4_054, "modbus_unreachable"), (4_062, "plant_unreachable")] {
        let mut shard = attached("solar", &["a/inverter"]);
        report(&mut shard, &[0], 17 * HOUR_US);
        shard.submit(&[(0, status, 17 * HOUR_US, ValueRef::Text("unreachable"))]);
        assert_eq!(rules_at(&mut shard, DAY_US), [""; 0]);
        assert!(!is_over(&shard, &alarm(rule, "a/inverter", "")));
        assert_eq!(rules_at(&mut shard, DAY_US + 12 * HOUR_US), [rule]);
    }
}

#[test]
fn silent_hours_stay_until_they_are_removed() {
    let mut shard = closed_at_night();
    assert!(set(&mut shard, "a/one", "transformer", "at night").contains("not valid as silent hours"));
    assert!(set(&mut shard, "a/road", "job", "17..8").contains("only devices"));
    shard.register([device("a/one", "transformer")]);
    shard.restart();
    assert_eq!(twin(&shard, "a/one").silent_hours.as_deref(), Some("17:00..08:00"));
    assert_eq!(set(&mut shard, "a/one", "transformer", ""), "");
    assert_eq!(twin(&shard, "a/one").silent_hours, None);
}

#[test]
fn silent_hours_follow_a_device_to_another_shard() {
    let mut source = closed_at_night();
    report(&mut source, &[0, 1], 17 * HOUR_US);
    let mut destination = Shard::new();
    destination.now = source.now;
    relocate(&mut source, "a/one", &mut destination, "b/one");
    assert_eq!(twin(&destination, "b/one").silent_hours.as_deref(), Some("17:00..08:00"));
    assert_eq!(rules_at(&mut destination, DAY_US), [""; 0]);
    assert_eq!(rules_at(&mut destination, DAY_US + 9 * HOUR_US).len(), 1);
}
