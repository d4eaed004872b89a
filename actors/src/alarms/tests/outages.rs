//! Tests that the devices of a silent source share one alarm, and that a device which fails alone gets its own.

use super::*;
use crate::message::{LostContact, SourceContact};

const SOURCE: &str = "connector a/radio";
const SHARED: &str = "city/gateway-silent-connector-a-radio";
/// The interval of an hourly device, in minutes.
const HOURLY: i64 = 60;

fn time_us(minute: i64) -> i64 {
    START.0 + minute * 60 * SECOND_US
}

fn lost(rule: &str, cause: &str, since_us: i64, timeout_us: i64) -> Condition {
    let lost_contact = Some(LostContact { source: SOURCE.to_owned(), since_us, timeout_us });
    Condition { lost_contact, ..condition(rule, cause) }
}

fn contact(devices: u32, heard_us: i64) -> SourceContact {
    SourceContact { source: SOURCE.to_owned(), cause: SOURCE.to_owned(), devices, heard_us }
}

/// Runs the service every ten minutes for 12 devices, each in a shard of its own. `reports` says whether a device
/// reports in a minute, and `timeout` is in minutes. Returns the names of all alarms, and of those that are still active.
fn play(minutes: i64, timeout: i64, reports: impl Fn(i64, i64) -> bool) -> (Vec<String>, Vec<String>) {
    let mut city = City::new();
    let mut last = [0; 12];
    for minute in (0..minutes).step_by(10) {
        let mut conditions = Vec::new();
        for (device, last) in (0..).zip(&mut last) {
            if reports(device, minute) {
                *last = minute;
            }
            if minute - *last > timeout {
                conditions.push(lost("silent", &format!("a/m{device}"), time_us(*last), timeout * 60 * SECOND_US));
            }
        }
        city.findings.sources = last.iter().map(|minute| contact(1, time_us(*minute))).collect();
        tick(&mut city, minute.unsigned_abs() * 60, conditions);
    }
    let mut all = city.names();
    all.sort();
    let active = all.iter().filter(|name| is_active(&city, name)).cloned().collect();
    (all, active)
}

/// Whether it is the turn of a device that reports once an hour. The devices take turns.
fn is_hourly_turn(device: i64, minute: i64) -> bool {
    (minute + device * 10) % HOURLY == 0
}

#[test]
fn devices_that_fall_silent_and_return_one_by_one_share_one_alarm() {
    // The shorter outage ends before the first device has timed out.
    for outage in [600..740, 600..1_200] {
        let reports = |device, minute| is_hourly_turn(device, minute) && !outage.contains(&minute);
        let (all, active) = play(1_500, 210, reports);
        assert_eq!(all, [SHARED], "{outage:?}");
        assert!(active.is_empty(), "{active:?}");
    }
}

#[test]
fn a_device_that_stays_silent_after_its_source_has_returned_gets_its_own_alarm() {
    let reports = |device, minute| is_hourly_turn(device, minute) && (minute < 600 || (minute >= 1_200 && device != 7));
    assert_eq!(play(1_400, 210, reports).1, [SHARED]);
    assert_eq!(play(1_500, 210, reports).1, ["city/silent-a-m7"]);
}

#[test]
fn a_device_that_fails_alone_gets_its_own_alarm_although_it_is_alone_in_its_shard() {
    let reports = |device, minute| is_hourly_turn(device, minute) && (minute < 600 || device != 7);
    assert_eq!(play(900, 210, reports).0, ["city/silent-a-m7"]);
}

#[test]
fn a_missing_file_is_one_alarm_but_the_pause_between_two_files_explains_nothing() {
    let is_night = |minute: i64| minute % (24 * HOURLY) == 0;
    for timeout in [26 * HOURLY, 44 * HOURLY, 72 * HOURLY] {
        assert_eq!(play(130 * HOURLY, timeout, |_, minute| is_night(minute) && minute <= 48 * HOURLY).0, [SHARED]);
        let lacks_one = |device, minute| is_night(minute) && (minute <= 48 * HOURLY || device != 7);
        assert_eq!(play(130 * HOURLY, timeout, lacks_one).0, ["city/silent-a-m7"]);
    }
}

#[test]
fn the_shared_alarm_lists_the_devices_and_has_their_highest_severity() {
    let mut city = City::new();
    city.findings.sources = vec![contact(3, time_us(0))];
    let silent = |rule, device| lost(rule, device, time_us(0), 60 * SECOND_US);
    let dead = Condition { severity: "critical".to_owned(), ..silent("dead", "b/gauge") };
    tick(&mut city, 90, vec![silent("quiet", "a/meter"), silent("late", "b/gauge"), dead]);
    assert_eq!(city.names(), [SHARED]);
    assert_eq!(text(&city, SHARED, alarm::MEMBERS), r#"["a/meter","b/gauge"]"#);
    assert_eq!(city.content(SHARED, alarm::SEVERITY), Some(alarm::Severity::Critical));
}

#[test]
fn unreachable_devices_share_an_alarm_if_the_connector_reaches_none() {
    for (devices, alarms) in [(5, 1), (6, 6)] {
        let mut city = City::new();
        city.findings.sources = vec![contact(devices, time_us(0))];
        let unreachable = (0..5).map(|pump| lost("modbus_unreachable", &format!("a/pump-{pump}"), 0, 0));
        tick(&mut city, 30, unreachable.chain([lost("source_failing", "a/radio", 0, 0)]).collect());
        assert_eq!(city.names().len(), alarms, "{devices} devices");
    }
}

#[test]
fn silent_devices_join_the_alarm_that_their_connector_already_has() {
    let mut city = City::new();
    city.findings.sources = vec![contact(2, time_us(0))];
    let failing = lost("source_failing", "a/radio", 0, 0);
    tick(&mut city, 120, vec![failing.clone()]);
    tick(&mut city, 400, vec![failing, lost("silent", "a/meter", time_us(0), 300 * SECOND_US)]);
    let name = "city/source-failing-a-radio";
    assert_eq!(city.names(), [name]);
    assert_eq!(text(&city, name, alarm::MEMBERS), r#"["a/meter"]"#);
}
