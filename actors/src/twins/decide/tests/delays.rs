//! Tests devices whose readings arrive late by design, such as meters in a nightly file.

use std::ops::RangeInclusive;

use kvarter_conventions::time::HOUR_US;
use kvarter_conventions::time::as_u32::DAY_S;
use kvarter_model::interval::{IntervalSource, SET_MAX_S};

use super::conditions::found;
use super::sources::scan;
use super::*;
use crate::alarms::conditions::CONNECTOR_RULES;
use crate::message::{BindingAction, ChangeBindings, ConnectorBinding, NamedBinding};

const CONNECTOR: &str = "b/files";
const METERS: [&str; 2] = ["a/school", "a/hall"];
const GOOD: u32 = 1;
const STALE: u32 = 4;
const NORMAL: u32 = 1;
const NO_CONTACT: u32 = 4;

fn claim(shard: &mut Shard, names: &[&str], expected_delay_s: u32) {
    let binding = ConnectorBinding { connector: CONNECTOR.into(), expected_delay_s, ..ConnectorBinding::default() };
    let named = |name: &&str| NamedBinding { name: (*name).to_owned(), binding: Some(binding.clone()) };
    let devices = names.iter().map(named).collect();
    let action = BindingAction::Claim.into();
    shard.ask(Request::ChangeBindings(ChangeBindings { action, devices, ..ChangeBindings::default() }));
}

/// A shard with devices of a connector that states this delay, and has its own twin in another shard.
fn behind_files(kind: &str, names: &[&str], delay_s: u32) -> Shard {
    let mut shard = Shard::with(kind, names);
    claim(&mut shard, names, delay_s);
    shard.ask(Request::OpenStream(message::OpenStream { gateway: CONNECTOR.into(), is_connector: true, ..opening(1) }));
    shard.ask(attach(1, names));
    shard
}

/// Submits a device's counts for these hours in one batch. Hours count from the start of the test.
fn deliver(shard: &mut Shard, device: u32, hours: RangeInclusive<i64>) {
    let count = |hour: i64| ValueRef::Number((1_000 + hour) as f64);
    let rows: Vec<Row<'_>> = hours.map(|hour| (device, 1, hour * HOUR_US, count(hour))).collect();
    if !rows.is_empty() {
        shard.submit(&rows);
    }
}

/// Sets a device's delay as a person does. Returns the error, or an empty string on success.
fn set(shard: &mut Shard, name: &str, kind: &str, expected_delay_s: Option<u32>) -> String {
    shard.register([message::DeviceRegistration { expected_delay_s, ..device(name, kind) }]).outcomes.remove(0).error
}

fn twin(shard: &Shard, name: &str) -> message::Twin {
    shard.reader().twin_message(shard.state.device_named(name).unwrap())
}

fn delay_s(shard: &Shard, name: &str) -> u32 {
    twin(shard, name).reporting.unwrap().delay_s
}

fn map_states(shard: &Shard) -> Vec<u32> {
    let request = Request::ReadMap(message::ReadMap::default());
    let Some(Reply::MapRead(read)) = shard.reader().read(&request) else { panic!("a map") };
    read.states
}

#[test]
fn hourly_values_in_nightly_files_are_never_silent_or_stale_and_hold_no_longer_in_history() {
    for (delay_days, lags_h) in [(1, [4_i64; 9]), (4, [96, 48, 72, 96, 96, 48, 96, 96, 96])] {
        let mut shard = behind_files("water_meter", &METERS[..1], delay_days * DAY_S);
        let mut delivered_h: i64 = -lags_h[0] - 24;
        for (night, lag_h) in (0..).zip(lags_h) {
            let newest_h = 24 * night - lag_h;
            deliver(&mut shard, 0, delivered_h + 1..=newest_h);
            delivered_h = delivered_h.max(newest_h);
            shard.now.0 += 24 * HOUR_US;
            assert_eq!(scan(&shard).conditions, [], "night {night}");
            assert_eq!(map_states(&shard), [NORMAL], "night {night}");
            let count = twin(&shard, METERS[0]).reported.remove(0);
            assert_eq!((count.quality, count.observed_us), (GOOD, NOW_US + delivered_h * HOUR_US));
            shard.restart();
        }
        let reporting = twin(&shard, METERS[0]).reporting.unwrap();
        assert_eq!((reporting.interval_s, reporting.source), (3_600, IntervalSource::Learnt as u32));
        let kind = shard.catalog.kind("water_meter").unwrap();
        let counter = kind.attribute_named("waterConsumption").unwrap();
        assert_eq!(shard.state.stale_after_us(METERS[0], None, kind, counter, &shard.catalog), Some(7 * HOUR_US / 2));
    }
}

#[test]
fn a_daily_value_is_not_silent_before_its_interval_is_learnt() {
    let mut shard = behind_files("water_meter", &METERS[..1], 4 * DAY_S);
    deliver(&mut shard, 0, -96..=-96);
    shard.now.0 += 24 * HOUR_US;
    assert_eq!(scan(&shard).conditions, []);
    let meter = twin(&shard, METERS[0]);
    assert_eq!((meter.reporting.unwrap().source, meter.reported[0].quality), (IntervalSource::Learning as u32, GOOD));
}

#[test]
fn a_meter_that_the_files_lack_becomes_silent_and_stale() {
    let mut shard = behind_files("water_meter", &METERS, DAY_S);
    deliver(&mut shard, 1, -27..=-4);
    for night in 0..2 {
        assert_eq!(scan(&shard).conditions, []);
        deliver(&mut shard, 0, 24 * night - 27..=24 * night - 4);
        shard.now.0 += 24 * HOUR_US;
    }
    let [silent] = &scan(&shard).conditions[..] else { panic!("one condition") };
    assert_eq!((&*silent.rule, &*silent.cause), ("silent", METERS[1]));
    let lost = silent.lost_contact.as_ref().unwrap();
    assert_eq!((lost.is_delivered, lost.timeout_us), (true, 103 * HOUR_US / 2));
    assert_eq!(silent.lasting_s, 23_175, "an eighth of the timeout");
    assert_eq!(map_states(&shard), [NORMAL, NO_CONTACT]);
    assert_eq!(twin(&shard, METERS[1]).reported[0].quality, STALE);
}

#[test]
fn meters_keep_their_state_while_their_connector_is_gone_and_share_its_alarm() {
    let mut shard = behind_files("water_meter", &METERS, DAY_S);
    (0..2).for_each(|device| deliver(&mut shard, device, -27..=-4));
    shard.ask(close_by(1, 1, 0));
    shard.now.0 += HOUR_US;
    assert_eq!(map_states(&shard), [NORMAL; 2]);
    shard.now.0 += 100 * HOUR_US;
    let [(rule, _, members)] = &found(&shard)[..] else { panic!("one condition") };
    assert_eq!((&**rule, *members), ("gateway_gone", 2));
}

#[test]
fn a_group_of_meters_that_have_never_reported_names_the_connector_that_should_deliver() {
    let names: Vec<String> = (0..12).map(|number| format!("a/meter-{number}")).collect();
    let mut shard = behind_files("water_meter", &names.iter().map(String::as_str).collect::<Vec<_>>(), DAY_S);
    shard.now.0 += 100 * HOUR_US;
    let [group] = &scan(&shard).conditions[..] else { panic!("one condition") };
    let lost = group.lost_contact.as_ref().unwrap();
    assert_eq!((group.member_count, &*lost.source, lost.is_delivered), (12, "connector b/files", true));
}

#[test]
fn each_alarm_of_a_connector_stands_for_its_silent_devices() {
    let catalog = Catalog::built_in();
    for rule in &catalog.kind("connector").unwrap().alarms {
        assert!(CONNECTOR_RULES.contains(&rule.split(' ').next().unwrap()), "CONNECTOR_RULES lacks `{rule}`");
    }
}

#[test]
fn a_set_delay_overrides_that_of_the_connector_until_it_is_removed() {
    let name = METERS[0];
    let mut shard = behind_files("water_meter", &[name], DAY_S);
    assert_eq!(set(&mut shard, name, "water_meter", Some(600)), "");
    assert_eq!(set(&mut shard, name, "water_meter", None), "");
    assert!(set(&mut shard, name, "water_meter", Some(SET_MAX_S + 1)).contains("31 days"));
    assert!(set(&mut shard, "a/road", "job", Some(60)).contains("only devices"));
    claim(&mut shard, &[name], 4 * DAY_S);
    shard.restart();
    assert_eq!(delay_s(&shard, name), 600);
    assert_eq!(set(&mut shard, name, "water_meter", Some(0)), "");
    assert_eq!(delay_s(&shard, name), 4 * DAY_S);
}

#[test]
fn a_set_delay_moves_with_its_device() {
    let mut source = Shard::new().with_ids();
    let mut destination = Shard::new().with_ids();
    assert_eq!(set(&mut source, "a/meter", "water_meter", Some(DAY_S)), "");
    super::moves::relocate(&mut source, "a/meter", &mut destination, "b/meter");
    assert_eq!(delay_s(&destination, "b/meter"), DAY_S);
}

#[test]
fn only_a_person_can_postpone_the_silence_of_a_plant_a_gauge_or_a_connector() {
    for kind in ["pump", "flood_level", "connector"] {
        let undelayed = twin(&Shard::with(kind, &["a/one"]), "a/one").reporting.unwrap();
        let mut shard = behind_files(kind, &["a/one"], DAY_S);
        assert_eq!(twin(&shard, "a/one").reporting.unwrap(), undelayed, "{kind}");
        assert_eq!(set(&mut shard, "a/one", kind, Some(600)), "");
        assert_eq!(twin(&shard, "a/one").reporting.unwrap().silent_after_s, undelayed.silent_after_s + 1_200, "{kind}");
    }
}

#[test]
fn a_meter_that_a_service_only_reads_has_the_delay_of_its_connector() {
    let mut shard = behind_files("heat_meter", &METERS[..1], DAY_S);
    let name = "a/district-heating".into();
    super::commands::taken(
        &mut shard,
        message::StepService { name, kind: "district_heating".into(), ..Default::default() },
    );
    assert_eq!(delay_s(&shard, METERS[0]), DAY_S);
}

#[test]
fn a_schedule_trusts_a_delayed_sensor_no_longer_than_any_other() {
    let trusted_for = |delay_s| {
        let shard = behind_files("water_meter", &METERS[..1], delay_s);
        let meter = twin(&shard, METERS[0]);
        crate::sensor_of(&meter, shard.catalog.kind("water_meter").unwrap()).silent_after.unwrap()
    };
    assert_eq!(trusted_for(4 * DAY_S), trusted_for(0));
}
