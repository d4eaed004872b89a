//! Tests of the alarm conditions that a scan finds in a shard, and of their grouping by cause.

use kvarter_conventions::time::HOUR_US;

use super::*;
use crate::alarms::conditions::Scan;

const STATUS: u16 = 4;
const ONE: ValueRef<'_> = ValueRef::Number(1.0);

fn scan(shard: &Shard, active: &[message::ActiveAlarm]) -> message::ConditionsRead {
    Scan::new(&shard.state, &shard.catalog, shard.now).finish(active)
}

fn conditions(shard: &Shard) -> Vec<message::Condition> {
    scan(shard, &[]).conditions
}

pub(super) fn alarm(rule: &str, cause: &str, member: &str) -> message::ActiveAlarm {
    message::ActiveAlarm {
        rule: rule.to_owned(),
        cause: cause.to_owned(),
        member: member.to_owned(),
        ..Default::default()
    }
}

/// Whether the alarm service would clear this active alarm.
pub(super) fn is_over(shard: &Shard, alarm: &message::ActiveAlarm) -> bool {
    let read = scan(shard, std::slice::from_ref(alarm));
    let is_found = read.conditions.iter().any(|it| it.rule == alarm.rule && it.cause == alarm.cause);
    !is_found && read.absences.iter().all(|absence| !absence.is_unknown)
}

/// A shard with these devices of a kind, attached to the open stream 1.
pub(super) fn attached(kind: &str, names: &[&str]) -> Shard {
    let mut shard = Shard::with(kind, names);
    shard.ask(open(1, "gateway", 1));
    shard.ask(attach(1, names));
    shard
}

fn set_rules(shard: &mut Shard, kind: &str, rules: &[&str]) {
    let mut kind = crate::Kind::clone(shard.catalog.kind(kind).unwrap());
    kind.alarms = rules.iter().map(|rule| (*rule).to_owned()).collect();
    shard.catalog = [kind].into_iter().collect();
}

pub(super) fn found(shard: &Shard) -> Vec<(String, String, u32)> {
    conditions(shard).into_iter().map(|it| (it.rule, it.cause, it.member_count)).collect()
}

#[test]
fn all_lamps_without_their_gateway_are_one_condition() {
    let mut shard = Shard::with_lamps(999);
    let names: Vec<String> = (0..999).map(|number| format!("a/lamp-{number}")).collect();
    shard.ask(attach(1, &names.iter().map(String::as_str).collect::<Vec<_>>()));
    assert_eq!(found(&shard), []);
    shard.ask(close_by(1, 1, 0));
    shard.now.0 += 29_000_000;
    assert_eq!(found(&shard), [], "it may connect again");
    shard.now.0 += 2_000_000;
    let [gone] = &conditions(&shard)[..] else { panic!("one condition") };
    assert_eq!((&*gone.rule, gone.member_count), ("gateway_gone", 999));
    assert!(gone.members.len() > 500 && gone.members[0] == "a/lamp-0", "{}", gone.members.len());
    shard.ask(open(1, "gateway", 1));
    assert_eq!(found(&shard), []);
}

#[test]
fn lamps_behind_a_silent_cabinet_are_members_of_its_condition() {
    let mut shard = Shard::new();
    let lamp = |number| labelled(&format!("a/lamp-{number}"), "luminaire", "upstream", "cabinet");
    shard.ask(register((0..3).map(lamp).chain([device("a/cabinet", "cabinet"), device("a/other", "luminaire")])));
    shard.ask(open(1, "gateway", 1));
    shard.ask(attach(1, &["a/lamp-0", "a/lamp-1", "a/lamp-2", "a/cabinet", "a/other"]));
    let rows = [0, 1, 2, 3, 4].map(|device| (device, 1, 0, ValueRef::Number(50.0)));
    shard.submit(&rows);
    assert_eq!(found(&shard), []);
    let later_us = 3 * 900 * 1_000_000 + 1_000_000;
    shard.now.0 += later_us;
    shard.submit(&[(4, 1, later_us, ValueRef::Number(50.0))]);
    assert_eq!(found(&shard), [("silent".to_owned(), "a/cabinet".to_owned(), 3)]);
    // If no device reports at all, the condition is attributed to the gateway.
    shard.now.0 += later_us;
    assert_eq!(
        found(&shard).iter().map(|(rule, _, members)| (&**rule, *members)).collect::<Vec<_>>(),
        [("gateway_silent", 5)]
    );
}

#[test]
fn rules_of_a_kind_apply_to_its_devices() {
    let mut shard = Shard::with_lamps(2);
    shard.ask(attach(1, &["a/lamp-0", "a/lamp-1"]));
    shard.submit(&[(0, STATUS, 0, ValueRef::Text("defectiveLamp")), (1, STATUS, 0, ValueRef::Text("ok"))]);
    assert_eq!(found(&shard), [("defective".to_owned(), "a/lamp-0".to_owned(), 0)]);
    let [defective] = &conditions(&shard)[..] else { panic!("one condition") };
    assert_eq!(defective.text, "the lamp reports that its light source is defective");
}

#[test]
fn a_limit_that_an_operator_holds_wins_over_that_of_the_device() {
    let mut shard = attached("flood_level", &["a/gauge"]);
    shard.submit(&[(0, 1, 0, ValueRef::Number(2.5)), (0, 4, 0, ValueRef::Number(9.0))]);
    assert_eq!(found(&shard), []);
    shard.ask(patch("a/gauge", "alertLevel", ONE, 0));
    shard.ask(patch("a/gauge", "dangerLevel", ValueRef::Number(2.0), 0));
    let [flood, high] = &conditions(&shard)[..] else { panic!("two conditions") };
    assert_eq!((&*flood.rule, &*high.rule), ("flood", "high_water"));
    assert_eq!(flood.text, "currentLevel is 2.5, which is above the limit of 2");
    assert!(flood.is_described_by("currentLevel is 7, which is above the limit of 2"));
    assert!(flood.is_described_by("currentLevel is 1.98, which is near the limit of 2"));
    assert!(!flood.is_described_by("currentLevel is 2.5, which is above the limit of 2.2"));

    let flood = alarm("flood", "a/gauge", "");
    shard.submit(&[(0, 1, 1, ValueRef::Number(-999.0))]);
    assert!(!is_over(&shard, &flood), "a value out of range proves nothing");
    assert_eq!(found(&shard), [("out_of_range".to_owned(), "a/gauge".to_owned(), 0)]);
    shard.submit(&[(0, 1, 2, ONE)]);
    assert!(is_over(&shard, &flood));
}

#[test]
fn the_alarm_of_a_meter_names_its_building() {
    let mut shard = Shard::new();
    shard.ask(register([with_properties("a/meter", "water_meter", &[("building", ValueRef::Text("school"))])]));
    let values = [(DeviceNumber(0), AttributeNumber(131), Value::Number(2.9))];
    shard.commit(|decider| decider.record_derived(&values, NOW_US));
    let high = conditions(&shard).into_iter().find(|condition| condition.rule == "high_use").unwrap();
    assert_eq!(high.text, "it uses 2.9 m³ a day more than usual, in the building a/school");
    assert!(high.is_described_by("it uses 4 m³ a day more than usual, in the building a/school"));
}

#[test]
fn a_derived_value_is_no_sign_of_life() {
    let mut shard = attached("waste_container", &["a/dead", "a/alive"]);
    shard.submit(&[(0, 1, -31 * HOUR_US, ONE), (1, 1, 0, ONE)]);
    let values = [(DeviceNumber(0), AttributeNumber(8), Value::Number(1.0))];
    shard.commit(|decider| decider.record_derived(&values, NOW_US));
    assert_eq!(shard.state.device_named("a/dead").unwrap().reported().count(), 2);
    assert_eq!(found(&shard), [("silent".to_owned(), "a/dead".to_owned(), 0)]);
}

#[test]
fn silence_of_a_device_that_never_reported_counts_from_its_registration() {
    let mut shard = Shard::with("pump", &["a/never"]);
    set_rules(&mut shard, "pump", &["dead high: silent for 2h", "late low: silent for 20s clear_after 1m"]);
    assert_eq!(found(&shard), []);
    assert_eq!(scan(&shard, &[alarm("late", "a/never", "")]).absences[0].clear_after_s, Some(60));
    shard.now.0 += 21_000_000;
    assert_eq!(found(&shard), [("late".to_owned(), "a/never".to_owned(), 0)]);
    shard.now.0 += 2 * HOUR_US;
    assert_eq!(found(&shard).iter().map(|(rule, ..)| &**rule).collect::<Vec<_>>(), ["dead", "late"]);
}

#[test]
fn a_vehicle_without_a_gateway_is_not_silent() {
    let mut shard = Shard::with("fleet_vehicle", &["a/sheets", "a/tracked"]);
    shard.ask(patch("a/sheets", "hasGateway", ValueRef::Boolean(false), 0));
    shard.now.0 += HOUR_US;
    assert_eq!(found(&shard), [("silent".to_owned(), "a/tracked".to_owned(), 0)]);
    assert_eq!(scan(&shard, &[alarm("silent", "a/sheets", "")]).absences, [], "its earlier alarm is cleared");
}

#[test]
fn imported_lamps_that_never_report_are_one_condition_until_the_last_one_does() {
    let mut shard = Shard::new();
    shard.ask(register((0..1_000).map(|number| device(&format!("a/lamp-{number}"), "luminaire"))));
    shard.now.0 += HOUR_US;
    let cause = "luminaire devices in a";
    assert_eq!(found(&shard), [("silent".to_owned(), cause.to_owned(), 1_000)]);
    assert!(serde_json::to_string(&conditions(&shard)[0].members).unwrap().len() <= 10_000);
    (1..1_000).for_each(|number| drop(shard.ask(retire(&format!("a/lamp-{number}")))));
    let [group] = &scan(&shard, &[alarm("silent", cause, "a/lamp-0")]).conditions[..] else { panic!("one condition") };
    assert_eq!((&*group.cause, &group.members[..]), (cause, &["a/lamp-0".to_owned()][..]));
}

#[test]
fn a_silence_alarm_outlasts_the_loss_of_the_gateway_until_the_device_reports() {
    let mut shard = attached("flood_level", &["a/dead", "a/alive"]);
    shard.submit(&[(0, 1, -2 * HOUR_US, ONE), (1, 1, 0, ONE)]);
    let silent = alarm("silent", "a/dead", "");
    shard.ask(close_by(1, 1, 0));
    shard.now.0 += 60_000_000;
    assert_eq!(found(&shard)[0].0, "gateway_gone");
    assert!(!is_over(&shard, &silent));
    shard.ask(open(2, "gateway", 1));
    shard.ask(attach(2, &["a/dead"]));
    assert!(!is_over(&shard, &silent), "a new gateway is no reading");
    shard.ask(submit(2, 0, 1, &[(0, 1, 60_000_000, ONE)]));
    assert!(is_over(&shard, &silent));
}

#[test]
fn a_gateway_alarm_stays_until_its_devices_have_a_working_gateway() {
    let mut shard = attached("flood_level", &["a/gauge"]);
    shard.submit(&[(0, 1, 0, ONE)]);
    shard.now.0 += HOUR_US;
    let [silent] = &conditions(&shard)[..] else { panic!("one condition") };
    let gone = alarm("gateway_gone", &silent.cause, "a/gauge");
    let silent = alarm(&silent.rule, &silent.cause, "a/gauge");
    shard.ask(close_by(1, 1, 0));
    assert!(!is_over(&shard, &silent) && !is_over(&shard, &gone));
    shard.ask(open(1, "gateway", 1));
    assert!(!is_over(&shard, &silent) && is_over(&shard, &gone));
    shard.submit(&[(0, 1, HOUR_US, ONE)]);
    assert!(is_over(&shard, &silent));
    shard.ask(close_by(1, 1, 0));
    shard.sweep_after(Duration::from_hours(25));
    assert_eq!(shard.state.streams().count(), 0);
    assert!(!is_over(&shard, &gone), "its stream has only expired");
}

#[test]
fn an_alarm_stays_when_its_limit_is_released() {
    let mut shard = attached("flood_level", &["a/gauge"]);
    shard.submit(&[(0, 1, 0, ValueRef::Number(2.5))]);
    assert!(!is_over(&shard, &alarm("flood", "a/gauge", "")));
}

#[test]
fn a_gateway_that_only_repeats_a_reading_is_silent_also_after_its_restart() {
    let mut shard = attached("flood_level", &["a/gauge"]);
    set_rules(&mut shard, "flood_level", &["dead critical: silent for 30m"]);
    shard.submit(&[(0, 1, 0, ONE)]);
    shard.now.0 += HOUR_US;
    shard.submit(&[(0, 1, 0, ONE)]);
    let [silent] = &conditions(&shard)[..] else { panic!("one condition") };
    assert_eq!((&*silent.rule, &*silent.severity), ("gateway_silent", "critical"));
    let silent = alarm(&silent.rule, &silent.cause, "a/gauge");
    shard.ask(close_by(1, 1, 0));
    shard.ask(open(u128::MAX / 2, "gateway", 1));
    shard.ask(attach(u128::MAX / 2, &["a/gauge"]));
    assert!(!is_over(&shard, &silent));
    shard.ask(submit(u128::MAX / 2, 0, 1, &[(0, 1, HOUR_US, ONE)]));
    assert!(is_over(&shard, &silent));
}

#[test]
fn a_lamp_that_its_photocell_keeps_off_does_not_ignore_its_service() {
    let mut shard = attached("luminaire", &["a/lamp"]);
    shard.submit(&[(0, 1, 0, ValueRef::Number(0.0))]);
    let mut index = 0;
    let mut is_ignoring_after = |shard: &mut Shard, reason: &str| {
        let set = vec![named_value("dimmingLevel", ValueRef::Number(30.0))];
        let figures = vec![named_value("reason", ValueRef::Text(reason))];
        let step = message::StepService {
            name: "a/lighting".into(),
            kind: "lighting".into(),
            expected: (index > 0).then_some(message::LogPosition { index, ordinal: 0 }),
            cursor: Some(message::LogPosition { index: index + 1, ordinal: 0 }),
            wishes: vec![message::PatchDesired { name: "a/lamp".into(), set, ..Default::default() }],
            derived: vec![message::DeviceFigures { name: "a/lamp".into(), figures }],
            ..Default::default()
        };
        index += 1;
        super::commands::taken(shard, step);
        !is_over(shard, &alarm("ignored", "a/lamp", ""))
    };
    is_ignoring_after(&mut shard, "lighting.daylight");
    super::commands::set_mode(&mut shard, "automatic");
    assert!(is_ignoring_after(&mut shard, "lighting.twilight level=30"));
    assert!(!is_ignoring_after(&mut shard, "lighting.photocell"));
    shard.patch(desiring("a/lamp", "dimmingLevel", ValueRef::Number(80.0), Priority::Operator));
    assert!(is_ignoring_after(&mut shard, "lighting.photocell"), "a person has set this level");
}

#[test]
fn an_ignored_value_alarm_is_not_cleared_without_a_connection_or_a_catalog() {
    let mut shard = attached("luminaire", &["a/lamp"]);
    shard.ask(patch("a/lamp", "dimmingLevel", ONE, 0));
    let ignored = alarm("ignored", "a/lamp", "");
    shard.ask(close_by(1, 1, 0));
    assert!(!is_over(&shard, &ignored));
    shard.ask(open(1, "gateway", 1));
    shard.submit(&[(0, 1, 0, ONE)]);
    assert!(is_over(&shard, &ignored));
    shard.catalog = Catalog::default();
    assert!(!is_over(&shard, &ignored));
}

#[test]
fn a_full_district_retires_cleared_alarms_and_refuses_no_new_one() {
    let mut shard = Shard::new();
    shard.limits.district_devices_max = 4;
    shard.ask(register(["city/job-1", "city/job-2", "city/job-3"].map(|name| device(name, "work_order"))));
    let steps =
        [("first", "cleared"), ("second", "cleared"), ("third", "active"), ("fourth", "active"), ("fifth", "active")];
    let mut names = Vec::new();
    for (name, status) in steps {
        let name = format!("city/{name}");
        let Request::PatchDesired(content) = patch(&name, "status", ValueRef::Text(status), 0) else { panic!() };
        let step = message::StepService {
            name: "city/alarms".to_owned(),
            kind: "alarms".to_owned(),
            records: vec![device(&name, "alarm")],
            wishes: vec![content],
            ..Default::default()
        };
        shard.now.0 += 1;
        let reply = shard.ask(Request::StepService(Box::new(step)));
        assert!(matches!(&reply, Reply::ServiceStepTaken(taken) if taken.refused.is_empty()), "{reply:?}");
        let alarms = shard.state.devices(DeviceNumber(0)).filter(|twin| twin.kind() == "alarm");
        names.push(alarms.map(|twin| &twin.name()[5..]).collect::<Vec<_>>().join(" "));
    }
    assert_eq!(names, ["first", "first second", "second third", "third fourth", "third fourth fifth"]);
}

/// Takes the first step of a service of `kind`, which reports `metric` and derives a value for `a/sensor`.
fn derive(shard: &mut Shard, kind: &str, metric: message::NamedValue, derived: message::NamedValue) {
    let step = message::StepService {
        name: "a/service".into(),
        kind: kind.into(),
        figures: vec![metric],
        derived: vec![message::DeviceFigures { name: "a/sensor".into(), figures: vec![derived] }],
        ..Default::default()
    };
    super::commands::taken(shard, step);
}

#[test]
fn the_alarms_of_a_service_end_when_it_is_switched_off() {
    let mut shard = Shard::with("noise", &["a/sensor"]);
    let [metric, derived] = ["widespreadEpisode", "unusuallyHigh"].map(|it| named_value(it, ValueRef::Boolean(true)));
    derive(&mut shard, "hot_spots", metric, derived);
    let alarms = [alarm("episode", "a/sensor", ""), alarm("widespread_episode", "a/service", "")];
    assert!(alarms.iter().all(|alarm| !is_over(&shard, alarm)));
    shard.ask(patch("a/service", "mode", ValueRef::Text("off"), 0));
    assert!(alarms.iter().all(|alarm| is_over(&shard, alarm)));
}

#[test]
fn a_doubted_finding_neither_raises_nor_clears_an_alarm() {
    for is_high in [false, true] {
        let mut shard = Shard::with("noise", &["a/sensor"]);
        let figures = vec![named_value("unusuallyHigh", ValueRef::Boolean(is_high))];
        let doubted = vec![message::DeviceFigures { name: "a/sensor".into(), figures }];
        let step =
            message::StepService { name: "a/service".into(), kind: "hot_spots".into(), doubted, ..Default::default() };
        super::commands::taken(&mut shard, step);
        assert!(conditions(&shard).iter().all(|condition| condition.rule != "episode"));
        assert!(!is_over(&shard, &alarm("episode", "a/sensor", "")));
    }
}

#[test]
fn a_city_wide_service_that_is_off_ends_only_its_own_alarms() {
    let mut shard = Shard::with("traffic_flow_sensor", &["a/sensor"]);
    let metric = named_value("widespreadJams", ValueRef::Integer(0));
    derive(&mut shard, "congestion", metric, named_value("jam", ValueRef::Text("unusual")));
    for (off, count) in [("waste", 1), ("congestion", 0)] {
        let mut scan = Scan::new(&shard.state, &shard.catalog, shard.now);
        scan.add_services_off([off]);
        assert_eq!(scan.finish(&[]).conditions.len(), count, "{off}");
    }
}

#[test]
fn the_condition_of_overdue_reports_counts_them() {
    let mut shard = Shard::new();
    let metrics =
        vec![named_value("overdueReports", ValueRef::Integer(2)), named_value("brokenPromises", ValueRef::Integer(7))];
    let step = message::StepService {
        name: "city/reports".into(),
        kind: "reports".into(),
        figures: metrics,
        ..Default::default()
    };
    super::commands::taken(&mut shard, step);
    assert_eq!(conditions(&shard)[0].case_counts, [2, 7]);
}

#[test]
fn an_alarm_keeps_all_labels_of_its_device() {
    let longest_key = |number| format!("{}{number}", "k".repeat(crate::LABEL_KEY_BYTES_MAX - 1));
    let labels = (0..crate::LABELS_MAX).map(|number| (longest_key(number), "port".to_owned())).collect();
    let mut shard = Shard::new();
    shard.ask(register([message::DeviceRegistration { labels, ..device("a/gauge", "flood_level") }]));
    shard.ask(open(1, "gateway", 1));
    shard.ask(attach(1, &["a/gauge"]));
    shard.ask(close_by(1, 1, 0));
    shard.now.0 += HOUR_US;
    let labels = conditions(&shard).remove(0).labels;
    assert_eq!(labels, shard.state.device_named("a/gauge").unwrap().access_target().alarm_labels());

    for (name, kind) in [("a/alarm", "alarm"), ("a/other", "flood_level")] {
        shard.ask(register([message::DeviceRegistration { labels: labels.clone(), ..device(name, kind) }]));
    }
    assert_eq!(*shard.state.device_named("a/alarm").unwrap().labels(), labels);
    assert!(shard.state.device_named("a/other").is_none());
}
