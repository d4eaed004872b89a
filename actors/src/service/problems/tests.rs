//! Tests how the problems that a service reports become alarm conditions, using a shard's real code to decide and
//! apply.

use kvarter_control::kinds::{self, Luminaire, lighting, luminaire};
use kvarter_control::{AttributeKey, Definition, Kind as _, Reading, Scope, Service};

use super::*;
use crate::alarms::conditions::Scan;
use crate::message::shard_reply::Reply;
use crate::service::city_memory::CityMemory;
use crate::service::test_harness::{SERVICE as NAME, TestShard};
use crate::twins::decide::STEP_PARTS_MAX;
use crate::twins::request::samples;

/// Invalid protobuf: a field whose length exceeds the remaining bytes.
const DAMAGED: &[u8] = &[0x12, 0x7f];

/// A test service whose behaviour is chosen by the last temperature that a lamp has reported.
#[derive(Clone, PartialEq, Message)]
struct Scripted {
    #[prost(double, tag = "1")]
    last: f64,
}

const AT_LIMIT: f64 = 1.0;
const INVALID_METRIC: f64 = 2.0;
const MANY_VALUES: f64 = 3.0;
const INVALID_VALUE: f64 = 4.0;
const VALID: f64 = 20.0;

impl Service for Scripted {
    type Kind = kinds::Lighting;
    type Item = f64;
    const RUNS_WITH: &[&str] = &[Luminaire::NAME];
    const READS: &[AttributeKey] = &[luminaire::TEMPERATURE.key];

    fn on_reading(&mut self, reading: &Reading<'_>, sum: &mut f64) {
        self.last = reading.get(luminaire::TEMPERATURE).unwrap();
        *sum += self.last;
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let lamp = scope.twins::<Luminaire>()[0];
        match self.last {
            AT_LIMIT => scope.report_problem("it uses only 1 of 2 lamps".to_owned()),
            INVALID_METRIC => scope.report(lighting::LAMPS, -1),
            MANY_VALUES => (0..STEP_PARTS_MAX).for_each(|_| scope.set(lamp, luminaire::DIMMING_LEVEL, 1.0)),
            INVALID_VALUE => scope.set(lamp, luminaire::DIMMING_LEVEL, 101.0),
            _ => {}
        }
        scope.set(lamp, luminaire::MINIMUM_LEVEL, *scope.item(lamp).unwrap());
    }
}

fn town() -> TestShard {
    let mut town = TestShard::automatic::<Scripted>();
    town.register("lamp", "luminaire");
    town
}

fn act(town: &mut TestShard, what: f64) {
    act_after(town, 1, what);
}

fn act_after(town: &mut TestShard, minutes: i64, what: f64) {
    town.report("lamp", "temperature", what, Timestamp(town.now.0 + minutes * 60_000_000));
}

/// Returns the rule and text of each alarm condition about the service.
fn alarms(town: &TestShard) -> Vec<String> {
    let scan = Scan::new(&town.state, &town.catalog, town.now);
    let conditions = scan.finish(&[]).conditions.into_iter().filter(|condition| condition.cause == NAME);
    conditions.map(|condition| format!("{}: {}", condition.rule, condition.text)).collect()
}

/// Overwrites stored data, and starts the service again.
fn overwrite(town: &mut TestShard, step: message::StepService) {
    let cursor = town.state.service(NAME).map(|service| service.cursor);
    let step = message::StepService { name: NAME.into(), kind: "lighting".into(), expected: cursor, cursor, ..step };
    assert!(matches!(town.ask(Request::StepService(Box::new(step))), Reply::ServiceStepTaken(_)));
    town.restart();
    town.store();
}

#[test]
fn a_reached_limit_raises_an_alarm_that_survives_restarts_and_ends_below_the_limit() {
    let mut town = town();
    act(&mut town, AT_LIMIT);
    town.restart();
    town.store();
    assert_eq!(alarms(&town), ["service_problem: it uses only 1 of 2 lamps"]);
    act(&mut town, VALID);
    assert_eq!(alarms(&town), [""; 0]);
}

#[test]
fn a_reset_of_stored_state_is_an_alarm_for_a_day() {
    let item = message::ServiceItem { device: town().state.find("a/lamp").unwrap().0, value: DAMAGED.into() };
    let of_service = [&[0x12, 2], DAMAGED].concat();
    let cases = [
        (message::StepService { state: Some(DAMAGED.into()), ..Default::default() }, "state was reset"),
        (message::StepService { state: Some(of_service.into()), ..Default::default() }, "state was reset"),
        (message::StepService { items: vec![item], ..Default::default() }, "state about lamp was reset"),
    ];
    for (step, expected) in cases {
        let mut town = town();
        act(&mut town, VALID);
        overwrite(&mut town, step);
        town.restart();
        act_after(&mut town, 23 * 60, VALID);
        let expected = format!("service_problem: its stored {expected}, since it does not decode");
        assert!(alarms(&town)[0].starts_with(&expected), "{}", town.problem());
        town.restart();
        act_after(&mut town, 61, VALID);
        assert_eq!(alarms(&town), [""; 0]);
    }
}

#[test]
fn a_reset_of_a_city_services_state_is_stored_with_the_new_state() {
    let now = Timestamp(samples::NOW_US);
    let service = Definition::of::<Scripted>();
    let reset = CityMemory::restore(&service, DAMAGED, now);
    let restored = CityMemory::restore(&service, &reset.encode(), now);
    assert!(restored.problems.text(now).starts_with("its stored state was reset"));
    assert_eq!(CityMemory::restore(&service, &[], now).problems.text(now), "");
}

#[test]
fn missed_readings_are_a_problem() {
    let mut town = town();
    town.restart();
    town.router.skip_to(town.router.position(), true, &town.state);
    town.store();
    assert_eq!(town.problem(), "", "it has seen these entries");
    town.observe("lamp", "temperature", VALID, town.now);
    town.router.skip_to(town.applied(), true, &town.state);
    town.store();
    assert_eq!(town.problem(), text::MISSED_READINGS);
}

#[test]
fn a_refused_step_raises_an_alarm_is_no_sign_of_life_and_loses_no_state() {
    let mut town = town();
    town.may_fail = true;
    act(&mut town, VALID);
    let mut expected = town.state.service(NAME).cloned().unwrap();
    expected.program.failures = 1;
    act(&mut town, INVALID_METRIC);
    town.store();
    assert_eq!(town.state.service(NAME), Some(&expected));
    let [alarm] = &alarms(&town)[..] else { panic!("one alarm") };
    assert!(
        alarm.starts_with("service_failed: its steps fail: ") && alarm.contains("`lamps` is out of range"),
        "{alarm}"
    );
    act(&mut town, VALID);
    assert_eq!(alarms(&town), [""; 0]);
    town.restart();
    act(&mut town, VALID);
    assert_eq!(town.ordered("lamp", "minimumLevel"), Some(3.0 * VALID + INVALID_METRIC));
}

#[test]
fn a_service_whose_first_step_fails_gets_a_twin_and_can_start_later() {
    let mut town = TestShard::automatic::<Scripted>();
    town.ask(failure_report(NAME, "lighting", &"ø".repeat(PROBLEM_BYTES_MAX)));
    assert!(town.problem().starts_with("its steps fail: ") && town.problem().ends_with("ø…"));
    assert_eq!(town.state.services().count(), 1);
    town.register("lamp", "luminaire");
    assert_eq!(town.problem(), "");
}

#[test]
fn refused_desired_values_are_an_alarm() {
    let mut town = town();
    town.may_fail = true;
    act(&mut town, INVALID_VALUE);
    assert!(alarms(&town)[0].starts_with("service_refused: lamp: "), "{:?}", alarms(&town));
    act(&mut town, VALID);
    assert_eq!(alarms(&town), [""; 0]);
}

#[test]
fn desired_values_beyond_one_step_follow_in_the_next() {
    let mut town = town();
    act(&mut town, MANY_VALUES);
    assert_eq!(town.ordered("lamp", "minimumLevel"), Some(MANY_VALUES));
}

#[test]
fn a_stored_kind_that_cannot_take_the_problem_attribute_stays_valid() {
    for own in ["number: 5, name: note", "number: 10, name: problem", "number: 10, name: note, bytes_max: 16000"] {
        let yaml = format!("name: own\nclass: service\ndescription: d\nsource: s\nattributes: [{{{own}, type: text}}]");
        assert_eq!(Kind::from_yaml(&yaml).unwrap().problem_attribute(), None, "{own}");
    }
}
