//! Replays of two water gauges that report once an hour.

use kvarter_conventions::time::as_f64::HOUR_S;

use super::*;
use crate::twins::request::samples;

fn hour(count: u32) -> Time {
    Time(samples::NOW_US).plus_seconds(f64::from(count) * HOUR_S)
}

/// Replays the given `hours`. `north` returns the inflow at the north gauge for each hour. The other gauge is healthy.
fn replay(hours: impl Iterator<Item = u32>, north: impl Fn(u32) -> Option<f64>) -> Journal {
    let town = ReplayTown {
        catalog: Catalog::built_in(),
        services: Vec::new(),
        time_zone: TimeZone::UTC,
        devices: ["a/north", "a/south"].map(|name| samples::device(name, "water_gauge")).to_vec(),
    };
    let mut replay = Replay::new(town, hour(0), Duration::from_mins(15)).unwrap();
    for count in hours {
        for (name, inflow) in [("a/north", north(count)), ("a/south", healthy(count))] {
            let Some(inflow) = inflow else { continue };
            let (device, attribute) = replay.find(name, "inflow").unwrap();
            replay.report(device, attribute, hour(count), ValueRef::Number(inflow)).unwrap();
        }
    }
    replay.finish().unwrap().0
}

fn healthy(count: u32) -> Option<f64> {
    Some(20.0 + f64::from(count % 7))
}

#[test]
fn a_sensor_that_fails_twice_has_two_alarms_at_the_times_of_the_recording() {
    let journal = replay(0..60, |count| healthy(count).filter(|_| !(24..36).contains(&count) && count < 48));
    let alarms: Vec<_> = journal.alarms.iter().map(|it| (it.device.as_str(), it.cause.as_str(), it.end)).collect();
    assert_eq!(alarms, [("a/north", "silent", Some(hour(36))), ("a/north", "silent", None)]);
    assert!((hour(25)..=hour(28)).contains(&journal.alarms[0].begin), "{:?}", journal.alarms[0]);
}

#[test]
fn a_frozen_value_is_one_episode_of_doubted_readings_until_the_sensor_recovers() {
    let journal = replay(0..80, |count| if (24..72).contains(&count) { Some(21.5) } else { healthy(count) });
    let [doubt] = &journal.doubts[..] else { panic!("{:?}", journal.doubts) };
    assert_eq!((doubt.device.as_str(), doubt.text.as_str(), doubt.end), ("a/north", "21.5", Some(hour(72))));
    assert_eq!(doubt.begin, hour(72 - u32::try_from(doubt.readings).unwrap()));
}

#[test]
fn a_reading_that_the_recording_marks_as_uncertain_is_doubted() {
    let devices = vec![samples::device("a/north", "water_gauge")];
    let town = ReplayTown { catalog: Catalog::built_in(), services: Vec::new(), time_zone: TimeZone::UTC, devices };
    let mut replay = Replay::new(town, hour(0), Duration::from_mins(15)).unwrap();
    let (device, attribute) = replay.find("a/north", "inflow").unwrap();
    replay.report(device, attribute, hour(0), ValueRef::Number(20.0)).unwrap();
    replay.report(device, attribute, hour(1), ValueRef::Number(21.0)).unwrap();
    replay.doubt_last_reading();
    let (journal, _) = replay.finish().unwrap();
    assert_eq!(Vec::from_iter(journal.doubts.iter().map(|doubt| doubt.text.as_str())), ["21"]);
}

#[test]
fn a_device_that_is_added_later_is_not_silent_before() {
    let devices = vec![samples::device("a/south", "water_gauge")];
    let town = ReplayTown { catalog: Catalog::built_in(), services: Vec::new(), time_zone: TimeZone::UTC, devices };
    let mut replay = Replay::new(town, hour(0), Duration::from_mins(15)).unwrap();
    for count in 0..60 {
        if count == 50 {
            replay.add_device(&samples::device("a/north", "water_gauge"), hour(count)).unwrap();
        }
        for name in ["a/north", "a/south"] {
            let Some((device, attribute)) = replay.find(name, "inflow") else { continue };
            replay.report(device, attribute, hour(count), ValueRef::Number(healthy(count).unwrap())).unwrap();
        }
    }
    let (journal, twins) = replay.finish().unwrap();
    assert_eq!((journal.alarms, journal.rejected), (Vec::new(), 0));
    assert!(twins.device_named("a/north").unwrap().reported().next().is_some());
}

#[test]
fn a_gap_of_ten_years_raises_one_alarm() {
    let journal = replay((0..24).chain(87_600..87_602), healthy);
    let alarms: Vec<_> = journal.alarms.iter().map(|alarm| (alarm.cause.as_str(), alarm.end)).collect();
    assert_eq!(alarms, [("gateway_silent", Some(hour(87_600)))]);
}

#[test]
fn the_alarm_for_a_gap_begins_at_the_same_time_with_any_step() {
    let begins = [15, 13, 1].map(|minutes| {
        let devices = vec![samples::device("a/north", "water_gauge")];
        let town = ReplayTown { catalog: Catalog::built_in(), services: Vec::new(), time_zone: TimeZone::UTC, devices };
        let mut replay = Replay::new(town, hour(0), Duration::from_mins(minutes)).unwrap();
        let (device, attribute) = replay.find("a/north", "inflow").unwrap();
        for count in (0..24).chain([30]) {
            replay.report(device, attribute, hour(count), ValueRef::Number(healthy(count).unwrap())).unwrap();
        }
        replay.finish().unwrap().0.alarms[0].begin
    });
    assert_eq!(begins, [begins[0]; 3]);
}

#[test]
fn a_stuck_meter_raises_one_alarm_even_if_it_is_stuck_at_zero() {
    for (inflow, rule) in [(0.0, "no_inflow"), (21.5, "uncertain")] {
        let journal = replay(0..40, |count| if count < 12 { healthy(count) } else { Some(inflow) });
        assert_eq!(journal.alarms.iter().map(|alarm| alarm.cause.as_str()).collect::<Vec<_>>(), [rule]);
    }
}
