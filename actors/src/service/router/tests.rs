//! Tests when a service takes a step and what the shard stores, using a shard's real code to decide and apply.

mod restarts;

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::{self, Luminaire, lighting, luminaire};
use kvarter_control::{Input, Kind as _, Scope, Service, ValueRef};
use kvarter_conventions::time::MINUTE_US;
use prost::Message;

use super::*;
use crate::Priority;
use crate::message::shard_reply::Reply;
use crate::message::shard_request::Request;
use crate::service::step;
use crate::service::test_harness::{SERVICE, TestShard};
use crate::twins::request::samples;

/// A test service that counts its readings, and sets each lamp to the last value that it received from that lamp.
#[derive(Clone, PartialEq, Message)]
struct Echo {
    #[prost(uint64, tag = "1")]
    readings: u64,
    #[prost(uint64, tag = "2")]
    minutes: u64,
    #[prost(uint64, tag = "3")]
    elapsed_s: u64,
    #[prost(sint64, tag = "4")]
    decided_us: i64,
}

#[derive(Clone, PartialEq, Message)]
struct Level {
    #[prost(double, tag = "1")]
    level: f64,
}

/// On a reading of `FAULTY`, the test service stops controlling the lamp. On `FAULTY_WITH_SAFE_STATE`, it also sets a
/// different safe state.
const FAULTY: f64 = -10.0;
const FAULTY_WITH_SAFE_STATE: f64 = -11.0;

impl Service for Echo {
    type Kind = kinds::Lighting;
    type Item = Level;
    const RUNS_WITH: &[&str] = &[Luminaire::NAME];
    const ALSO_SEES: &[&str] = &[kinds::Cabinet::NAME];
    const READS: &[AttributeKey] = &[luminaire::TEMPERATURE.key];

    fn on_reading(&mut self, reading: &kvarter_control::Reading<'_>, item: &mut Level) {
        self.readings += 1;
        item.level = reading.get(luminaire::TEMPERATURE).unwrap();
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        self.minutes += 1;
        self.decided_us = scope.now.0;
        self.elapsed_s += scope.elapsed.as_secs();
        for lamp in scope.twins::<Luminaire>() {
            let level = scope.item(lamp).map_or(0.0, |item| item.level);
            scope.set(lamp, luminaire::DIMMING_LEVEL, level);
            if level <= FAULTY {
                scope.leave_out(lamp, "is too cold");
            }
            if level == FAULTY_WITH_SAFE_STATE {
                scope.set_safe_state(lamp, luminaire::DIMMING_LEVEL, 70.0);
            }
        }
        scope.report(lighting::LAMPS, i64::try_from(self.readings).unwrap());
    }
}

fn minute(number: i64) -> Timestamp {
    Timestamp(crate::twins::request::samples::NOW_US + number * MINUTE_US)
}

fn lamp(mut shard: TestShard) -> TestShard {
    shard.register("lamp", "luminaire");
    shard
}

fn set_mode(shard: &mut TestShard, mode: &str) {
    shard.ask(samples::patch(SERVICE, "mode", ValueRef::Text(mode), 0));
}

/// Returns the number of readings counted in the service's stored state.
fn kept(shard: &TestShard) -> u64 {
    let mut instance = shard.restored(shard.router.instances()[0]);
    instance.controller.service().downcast_ref::<Echo>().unwrap().readings
}

#[test]
fn a_new_service_advises_and_steers_only_when_it_is_automatic() {
    let mut shard = lamp(TestShard::new::<Echo>());
    shard.report("lamp", "temperature", 40.0, minute(1));
    assert_eq!(shard.ordered("lamp", "dimmingLevel"), None);
    assert_eq!(shard.reported("advice").unwrap().text(), Some("lamp dimmingLevel=40"));
    assert_eq!(shard.reported("mode").unwrap().text(), Some("advise"));
    set_mode(&mut shard, "automatic");
    shard.report("lamp", "temperature", 41.0, minute(2));
    assert_eq!(shard.ordered("lamp", "dimmingLevel"), Some(41.0));
    assert_eq!(shard.reported("advice").unwrap().text(), Some(""));
}

#[test]
fn new_settings_take_effect_without_a_reading_and_no_period_counts_twice() {
    for is_restarted in [false, true] {
        let mut shard = lamp(TestShard::new::<Echo>());
        shard.report("lamp", "temperature", 40.0, minute(1));
        set_mode(&mut shard, "automatic");
        if is_restarted {
            shard.restart();
        }
        shard.run();
        assert_eq!(shard.ordered("lamp", "dimmingLevel"), Some(40.0));
        assert_eq!(shard.service::<Echo>().minutes, 1);
    }
}

#[test]
fn an_instance_knows_beforehand_that_it_will_decide_with_new_settings() {
    let mut shard = lamp(TestShard::new::<Echo>());
    shard.report("lamp", "temperature", 40.0, minute(1));
    assert!(!shard.will_run());
    set_mode(&mut shard, "automatic");
    assert!(shard.will_run());
    shard.run();
    assert!(!shard.will_run());
}

#[test]
fn a_twin_shows_when_the_service_that_gave_its_reason_is_off_or_gone() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.ask(Request::StepService(Box::new(message::StepService {
        name: "city/waste".into(),
        is_delivery: true,
        derived: step::derived([("a/lamp".to_owned(), vec![("reason", Value::Text("lighting.daylight".into()))])]),
        ..Default::default()
    })));
    let lacks_service = |shard: &TestShard, now: Timestamp| {
        let lamp = shard.state.device_named("a/lamp").unwrap();
        crate::twins::explainer::lacks_service(lamp, &shard.state, &shard.catalog, now.0)
    };
    assert_eq!([0, 2].map(|number| lacks_service(&shard, minute(number))), [false, true]);
    set_mode(&mut shard, "off");
    assert!(lacks_service(&shard, minute(0)));
}

#[test]
fn a_step_of_a_service_that_was_stopped_meanwhile_steers_nothing() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.report("lamp", "temperature", 40.0, minute(1));
    let set = vec![step::named("dimmingLevel", &Value::Number(99.0))];
    let request = Request::StepService(Box::new(message::StepService {
        name: SERVICE.into(),
        kind: "lighting".into(),
        expected: shard.state.service(SERVICE).map(|service| service.cursor),
        wishes: vec![message::PatchDesired { name: "a/lamp".into(), set, ..Default::default() }],
        ..Default::default()
    }));
    set_mode(&mut shard, "off");
    let Reply::ServiceStepTaken(taken) = shard.ask(request) else { panic!("refused") };
    assert!(!taken.steered);
    assert_eq!(shard.ordered("lamp", "dimmingLevel"), Some(40.0));
}

#[test]
fn an_operators_value_overrides_every_value_that_the_service_sets() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    let hold = samples::desiring("a/lamp", "dimmingLevel", ValueRef::Number(93.0), Priority::Operator);
    shard.ask(Request::PatchDesired(hold));
    let in_force = |shard: &TestShard| shard.in_force("lamp").map(|(level, _)| level);
    for number in 1..5 {
        shard.report("lamp", "temperature", 10.0 + f64::from(i32::try_from(number).unwrap()), minute(number));
        assert_eq!(in_force(&shard), Some(93.0));
        shard.restart();
    }
    shard.ask(Request::PatchDesired(samples::clearing("a/lamp", "dimmingLevel", Priority::Operator)));
    assert_eq!(in_force(&shard), Some(14.0), "at once");
}

#[test]
fn a_stale_step_is_refused_after_another_actor_of_the_service_has_stepped() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.report("lamp", "temperature", 40.0, minute(1));
    let mut old = shard.restored(shard.router.instances()[0]);
    shard.report("lamp", "temperature", 41.0, minute(2));
    let stale = old.due_request(Timestamp(shard.now.0 + MINUTE_US)).expect("a sign of life");
    let Reply::Failure(failure) = shard.ask(stale) else { panic!("taken") };
    assert_eq!(failure.reason(), message::FailureReason::Conflict);
}

#[test]
fn a_lamp_whose_service_is_gone_returns_to_its_safe_state() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.report("lamp", "temperature", 40.0, minute(1));
    set_mode(&mut shard, "off");
    for (after, in_force) in [(14, (40.0, SERVICE)), (16, (100.0, "safe state"))] {
        shard.now = minute(1 + after);
        shard.sweep_abandoned();
        assert_eq!(shard.in_force("lamp"), Some(in_force));
    }
}

#[test]
fn a_released_lamp_gets_its_safe_state_at_once() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    let cases = [
        (40.0, (40.0, SERVICE), ""),
        (FAULTY, (100.0, "safe state"), "lamp is too cold"),
        (41.0, (41.0, SERVICE), ""),
        (FAULTY_WITH_SAFE_STATE, (70.0, "safe state"), "lamp is too cold"),
        (42.0, (42.0, SERVICE), ""),
        (FAULTY, (70.0, "safe state"), "lamp is too cold"),
    ];
    for ((temperature, in_force, problem), number) in cases.into_iter().zip(1..) {
        shard.report("lamp", "temperature", temperature, minute(number));
        assert_eq!((shard.in_force("lamp"), shard.problem()), (Some(in_force), problem), "minute {number}");
    }
}

#[test]
fn a_failed_input_releases_live_devices_before_the_next_decision() {
    let mut service = Definition::of::<Echo>();
    service.period = Duration::from_hours(24);
    service.inputs = Arc::new([Input {
        kind: "luminaire".into(),
        attribute: "temperature".into(),
        required: true,
        age_max_s: 300,
        without: "It burns.".into(),
        ..Input::default()
    }]);
    let mut shard = lamp(TestShard::of(service));
    set_mode(&mut shard, "automatic");
    shard.report("lamp", "temperature", 40.0, minute(0));
    shard.now = minute(5);
    shard.run();
    assert_eq!((shard.in_force("lamp"), shard.problem()), (Some((40.0, SERVICE)), ""));
    shard.now = minute(7);
    shard.run();
    assert_eq!(shard.in_force("lamp"), Some((100.0, "safe state")));
    assert_eq!(shard.problem(), "lamp: `temperature` is older than 5 min (It burns)");
    assert_eq!(shard.service::<Echo>().minutes, 1);
}

#[test]
fn event_time_advances_when_all_live_devices_are_silent_but_not_in_a_replay() {
    for (observed, decisions) in [(minute(0), 4), (minute(-60), 1)] {
        let mut shard = lamp(TestShard::automatic::<Echo>());
        shard.report("lamp", "temperature", 40.0, observed);
        shard.restart();
        shard.run();
        for number in 1..=4 {
            shard.now = minute(number);
            shard.run();
        }
        assert_eq!(shard.service::<Echo>().minutes, decisions);
    }
}

#[test]
fn a_value_that_a_service_of_the_city_derives_does_not_end_a_replay() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.report("lamp", "temperature", 40.0, minute(-600));
    shard.ask(Request::StepService(Box::new(message::StepService {
        name: "city/waste".into(),
        is_delivery: true,
        observed_us: minute(0).0,
        derived: step::derived([("a/lamp".to_owned(), vec![("reason", Value::Text("waste.idle".into()))])]),
        ..Default::default()
    })));
    shard.report("lamp", "temperature", 41.0, minute(-599));
    assert_eq!(Time(shard.service::<Echo>().decided_us), Time(minute(-599).0).floor(Echo::PERIOD));
}

#[test]
fn a_batch_is_due_at_once_only_if_the_period_changes_or_many_events_wait() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.report("lamp", "temperature", 40.0, minute(1));
    let [id] = shard.router.instances().try_into().unwrap();
    let mut is_due_after = |attribute, observed| {
        shard.observe("lamp", attribute, 41.0, observed);
        shard.read();
        let is_due = shard.router.due_instances() == [id];
        assert!(!shard.router.batch(id).events.is_empty());
        is_due
    };
    assert!(!is_due_after("temperature", Timestamp(minute(1).0 + 1)));
    assert!(is_due_after("temperature", minute(2)));
    assert!(is_due_after("dimmingLevel", minute(-600)), "a replay may begin");
    for _ in 0..WAITING_EVENTS_MAX {
        assert_eq!(shard.router.due_instances(), []);
        let route = shard.router.districts[id.district].routes[id.service].as_mut().unwrap();
        route.events.push((LogIndex(1), Event::Changed));
    }
    assert_eq!(shard.router.due_instances(), [id]);
}

#[test]
fn a_bound_does_not_keep_a_released_lamp_from_its_safe_state() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    let mut bound = samples::desiring("a/lamp", "dimmingLevel", ValueRef::Number(20.0), Priority::Operator);
    bound.set[0].bound = 2;
    shard.ask(Request::PatchDesired(bound));
    shard.report("lamp", "temperature", 30.0, minute(1));
    shard.report("lamp", "temperature", FAULTY, minute(2));
    assert_eq!(shard.in_force("lamp"), Some((100.0, "safe state")));
}

#[test]
fn a_delivery_of_a_city_service_applies_once_and_never_after_a_later_one() {
    let mut shard = lamp(TestShard::new::<Echo>());
    let deliver = |shard: &mut TestShard, index, level| {
        let set = vec![step::named("dimmingLevel", &Value::Number(level))];
        shard.ask(Request::StepService(Box::new(message::StepService {
            name: "city/waste".into(),
            cursor: Some(LogPosition { index, ordinal: 0 }),
            wishes: vec![message::PatchDesired { name: "a/lamp".into(), set, ..Default::default() }],
            is_delivery: true,
            ..Default::default()
        })));
        shard.in_force("lamp").unwrap().0
    };
    let levels =
        [(300, 10.0), (300, 20.0), (299, 30.0), (512, 40.0)].map(|(index, level)| deliver(&mut shard, index, level));
    assert_eq!(levels, [10.0, 10.0, 10.0, 40.0]);
    shard.now = minute(2);
    assert_eq!(deliver(&mut shard, 7, 50.0), 50.0, "the service's shard was restored from a backup");
    let fences = [2, 4].map(|number| {
        shard.now = minute(number);
        shard.sweep_abandoned();
        shard.state.services().filter(|record| record.is_fence()).count()
    });
    assert_eq!(fences, [1, 0]);
}

#[test]
fn a_service_is_retired_with_its_last_device() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.register("cabinet", "cabinet");
    shard.report("lamp", "temperature", 40.0, minute(1));
    assert!(shard.state.device_named(SERVICE).is_some());
    assert_eq!(shard.state.districts().collect::<Vec<_>>(), [("a", 2)], "a service is no device of the district");
    shard.ask(samples::retire("a/lamp"));
    shard.run();
    assert!(shard.state.device_named(SERVICE).is_none() && shard.state.services().next().is_none());
    shard.register("lamp", "luminaire");
    assert_eq!(kept(&shard), 0, "it begins anew");
}

#[test]
fn event_time_goes_back_only_if_all_devices_report_old_times() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.register("wrong", "luminaire");
    let day = 24 * 60;
    let decided = |shard: &mut TestShard| Time(shard.service::<Echo>().decided_us);
    let period_of = |number| Time(minute(number).0).floor(Echo::PERIOD);
    shard.report("lamp", "temperature", 40.0, minute(day));
    // Every quarter of an hour one device reports a time of the previous day.
    for number in (0..60).step_by(15) {
        shard.now = minute(day + number);
        shard.report("wrong", "temperature", 20.0, minute(number));
        shard.report("wrong", "temperature", 20.0, minute(number + 5));
        assert!(decided(&mut shard) >= period_of(day));
        shard.report("lamp", "temperature", 40.0, minute(day + number + 10));
        assert_eq!(decided(&mut shard), period_of(day + number + 10), "the others' time goes on");
    }
    // Now all devices send readings dated the previous day. After half an hour, the service's time (event time) follows
    // them back. Going back by yet another day takes only a minute, since event time is no longer close to the clock.
    for (begin, wait) in [(60, 30), (-day, 1)] {
        for number in 0..wait + 5 {
            shard.now = minute(day + 120 + number);
            let name = format!("replayed-{wait}-{number}");
            shard.register(&name, "luminaire");
            shard.report(&name, "temperature", 20.0, minute(begin + number));
            assert_eq!(decided(&mut shard) == period_of(begin + number), number >= wait, "after {number} minutes");
        }
    }
}

#[test]
fn a_device_clock_that_is_ahead_does_not_advance_the_districts_event_time() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    shard.register("fast", "luminaire");
    shard.report("lamp", "temperature", 40.0, minute(1));
    shard.ask(Request::OpenStream(samples::opening(2)));
    let fast = shard.state.find("a/fast").unwrap();
    let temperature = Catalog::built_in().kind("luminaire").unwrap().attribute_named("temperature").unwrap().number;
    shard.ask(samples::submit(2, 0, 1, &[(fast.0, temperature.0, 10 * MINUTE_US, ValueRef::Number(20.0))]));
    shard.run();
    let minutes = |shard: &mut TestShard| shard.service::<Echo>().minutes;
    let seen = minutes(&mut shard);
    shard.report("lamp", "temperature", 40.0, minute(2));
    assert_eq!((kept(&shard), minutes(&mut shard)), (3, seen + 1));
}

#[test]
fn a_service_that_is_behind_decides_less_often_but_misses_no_reading_and_no_time() {
    let mut shard = lamp(TestShard::automatic::<Echo>());
    for number in (0..=70).chain([95]) {
        shard.observe("lamp", "temperature", f64::from(number), minute(number.into()));
    }
    shard.run();
    let echo = shard.service::<Echo>();
    assert_eq!((echo.readings, echo.minutes, echo.elapsed_s), (72, 7, 95 * 60));
    assert_eq!(shard.ordered("lamp", "dimmingLevel"), Some(95.0));
}

proptest::proptest! {
    /// With crashes at any time, each reading counts once, and the lamps get the same levels.
    #[test]
    fn crashes_change_nothing(turns in proptest::collection::vec((0u8..4, 0i64..4), 1..60)) {
        let (mut steady, mut crashing) = (lamp(TestShard::automatic::<Echo>()), lamp(TestShard::automatic::<Echo>()));
        let mut number = 0;
        for (turn, minutes) in turns {
            number += minutes;
            for (shard, is_crashing) in [(&mut steady, false), (&mut crashing, true)] {
                if is_crashing && turn == 0 {
                    shard.restart();
                }
                let observed = Timestamp(minute(number).0 + i64::from(turn));
                shard.report("lamp", "temperature", f64::from(turn), observed);
            }
        }
        for shard in [&mut steady, &mut crashing] {
            shard.store();
        }
        proptest::prop_assert_eq!(kept(&steady), kept(&crashing));
        proptest::prop_assert_eq!(steady.reported("lamps"), crashing.reported("lamps"));
        proptest::prop_assert_eq!(steady.ordered("lamp", "dimmingLevel"), crashing.ordered("lamp", "dimmingLevel"));
    }
}

#[test]
fn devices_of_a_custom_kind_with_a_built_in_name_start_no_service() {
    let shard = lamp(TestShard::new::<Echo>());
    let id = shard.router.instances()[0];
    let own = crate::Kind { name: "luminaire".to_owned(), ..crate::Kind::clone(shard.catalog.kind("pump").unwrap()) };
    assert!(shard.router.has_only_own_kinds(id, &[own].into_iter().collect()));
    assert!(!shard.router.has_only_own_kinds(id, &shard.catalog));
}
