//! Tests of services that run as programs outside the cluster. Only one instance of a program may take steps, and a
//! failed program loses control of its devices. Savings from values that were only recommended, and not applied, do not
//! count as achieved.

use kvarter_cluster::Timestamp;
use kvarter_conventions::time::SECOND_US;

use super::commands::taken;
use super::*;
use crate::message::StepService;
use crate::service::{conditions, failure, program_statuses};
use crate::{ActorState, Kind, failed_step};

const NAME: &str = "a/watering";
const WATERING: &str = "
name: watering
class: service
description: d
source: s
baseline: {en: a timer}
attributes: [{number: 10, name: gain, type: number, unit: MTQ}]
";

fn shard_in(mode: &str) -> Shard {
    let mut shard = Shard::new();
    let built_in = ["pump", "luminaire"].map(|name| Kind::clone(shard.catalog.kind(name).unwrap()));
    shard.catalog = built_in.into_iter().chain([Kind::from_yaml(WATERING).unwrap()]).collect();
    shard.ask(register([device("a/pump", "pump"), device("a/lamp", "luminaire")]));
    taken(&mut shard, step_of("", 0));
    set_mode(&mut shard, mode);
    shard
}

fn set_mode(shard: &mut Shard, mode: &str) {
    shard.ask(patch(NAME, "mode", ValueRef::Text(mode), 0));
}

/// A step sent by `holder`, one of several running instances of an external service. An empty `holder` stands for a
/// client from an earlier release, which takes no lease.
fn step_of(holder: &str, expected_step: u64) -> StepService {
    let (name, kind, holder) = (NAME.to_owned(), "watering".to_owned(), holder.to_owned());
    StepService { name, kind, holder, expected_step, lease_ms: 20_000, observed_us: NOW_US, ..StepService::default() }
}

fn is_taken(shard: &mut Shard, step: StepService) -> bool {
    match shard.ask(Request::StepService(Box::new(step))) {
        Reply::Failure(failure) if failure.reason() == message::FailureReason::Conflict => false,
        Reply::ServiceStepTaken(_) => true,
        other => panic!("{other:?}"),
    }
}

fn patch_of(device: &str, attribute: &str, for_ms: u64) -> message::PatchDesired {
    let set = vec![named_value(attribute, ValueRef::Number(80.0))];
    message::PatchDesired { name: device.to_owned(), set, for_ms, ..Default::default() }
}

/// Lets a leader that was elected at `led_since_us` end the desired values of inactive services. Returns how many
/// desired values the test's service still has.
fn held_after_sweep(shard: &mut Shard, led_since_us: i64) -> usize {
    shard.commit(|decider| decider.end_abandoned(led_since_us, 100));
    shard
        .state
        .devices(DeviceNumber(0))
        .flat_map(TwinRef::desired_values)
        .filter(|desired| desired.holder.is_named(NAME))
        .count()
}

fn alarm(shard: &Shard) -> Option<(String, String)> {
    let twin = shard.state.device_named(NAME).unwrap();
    failure(shard.catalog.kind("watering").unwrap(), twin, Timestamp(shard.now.0)).map(|it| (it.severity, it.text))
}

fn gain_of(device: &str, amount: f64) -> message::StepGain {
    message::StepGain { device: device.to_owned(), amounts: [("gain".to_owned(), amount)].into() }
}

fn totals(shard: &Shard) -> [Option<f64>; 2] {
    let twin = shard.state.device_named(NAME).unwrap();
    let number = |name| shard.catalog.kind("watering").unwrap().attribute_named(name).unwrap().number;
    ["gain", "possibleGain"].map(|name| twin.reported_attribute(number(name))?.value.as_ref().number())
}

#[test]
fn only_the_lease_holder_steps_and_a_step_from_an_old_state_is_refused() {
    let mut shard = shard_in("automatic");
    assert_eq!(taken(&mut shard, step_of("first", 1)).step, 2);
    assert!(!is_taken(&mut shard, step_of("first", 1)), "a repeat");
    shard.now.0 += 19 * SECOND_US;
    assert!(!is_taken(&mut shard, step_of("second", 2)) && !is_taken(&mut shard, step_of("", 0)));
    shard.now.0 += SECOND_US;
    assert!(is_taken(&mut shard, step_of("second", 2)));
    shard.now.0 += 60 * SECOND_US;
    assert!(!is_taken(&mut shard, step_of("first", 2)), "it was frozen");
    assert!(is_taken(&mut shard, step_of("", 0)) && is_taken(&mut shard, step_of("", 0)));
    assert!(!is_taken(&mut shard, step_of("second", 3)));
    assert!(is_taken(&mut shard, StepService { lease_ms: 0, ..step_of("second", 5) }));
    assert!(is_taken(&mut shard, step_of("first", 6)));
}

#[test]
fn the_settings_of_a_service_are_never_those_of_a_twin_of_another_kind() {
    let shard = shard_in("automatic");
    for (kind, mode) in [("watering", "automatic"), ("other", "advise")] {
        let catalog = [Kind::from_yaml(&WATERING.replace("watering", kind)).unwrap()].into_iter().collect();
        let request = message::ReadTrustedInputs { name: NAME.into(), kind: kind.into(), replay_us: None };
        assert_eq!(
            crate::twins::external_inputs::read(&shard.state, &catalog, shard.now, &request).unwrap().mode,
            mode
        );
    }
}

#[test]
fn a_silent_program_raises_an_alarm_and_loses_its_devices_if_it_took_a_lease() {
    for (holder, held) in [("copy", 0), ("", 2)] {
        let mut shard = shard_in("automatic");
        let patches = vec![patch_of("a/pump", "speed", 3_600_000), patch_of("a/lamp", "dimmingLevel", 0)];
        taken(&mut shard, StepService { wishes: patches, ..step_of(holder, 1) });
        shard.now.0 += 89 * SECOND_US;
        assert_eq!((held_after_sweep(&mut shard, 0), alarm(&shard)), (2, None));
        shard.now.0 += SECOND_US;
        let now_us = shard.now.0;
        assert_eq!(held_after_sweep(&mut shard, now_us - 29 * SECOND_US), 2, "the cluster was down");
        assert_eq!(held_after_sweep(&mut shard, 0), held);
        assert_eq!(alarm(&shard).unwrap().0, "high");
        assert_eq!(program_statuses(&shard.state, &shard.catalog, Timestamp(now_us))[0].state, ActorState::Stopped);
        set_mode(&mut shard, "off");
        assert_eq!(alarm(&shard), None);
    }
}

#[test]
fn a_hold_is_renewed_only_after_a_tenth_of_its_time_unless_it_gets_shorter() {
    let mut shard = shard_in("automatic");
    let mut step = 0;
    let mut end_after = |seconds: i64, hold_s: u64| {
        shard.now.0 += seconds * SECOND_US;
        step += 1;
        taken(
            &mut shard,
            StepService { wishes: vec![patch_of("a/pump", "speed", hold_s * 1_000)], ..step_of("copy", step) },
        );
        (shard.state.device_named("a/pump").unwrap().desired_values()[0].until_us.unwrap() - NOW_US) / SECOND_US
    };
    assert_eq!([end_after(0, 100), end_after(9, 100), end_after(2, 100), end_after(0, 95)], [100, 100, 111, 106]);
}

#[test]
fn a_reported_failure_is_no_step_and_lasts_until_the_next_one() {
    let mut shard = shard_in("automatic");
    taken(&mut shard, StepService { wishes: vec![patch_of("a/pump", "speed", 0)], ..step_of("copy", 1) });
    let failed = |holder: &str| StepService {
        holder: holder.to_owned(),
        expected_step: 2,
        ..failed_step(NAME, "watering", "ZeroDivisionError")
    };
    assert!(!is_taken(&mut shard, failed("standby")));
    for _ in 0..3 {
        shard.now.0 += 30 * SECOND_US;
        assert!(is_taken(&mut shard, failed("copy")));
        assert_eq!(alarm(&shard).unwrap().1, "its steps fail: ZeroDivisionError");
    }
    assert_eq!(held_after_sweep(&mut shard, 0), 0);
    let [status] = &program_statuses(&shard.state, &shard.catalog, shard.now)[..] else { panic!() };
    assert_eq!((status.state, status.restarts), (ActorState::Restarting, 3));
    taken(&mut shard, step_of("copy", 2));
    assert_eq!(alarm(&shard), None);
}

#[test]
fn what_a_program_adds_to_its_total_while_it_advises_never_counts_as_saved() {
    let mut shard = shard_in("advise");
    let mut report = |mode: &str, total: f64| {
        set_mode(&mut shard, mode);
        taken(
            &mut shard,
            StepService { figures: vec![named_value("gain", ValueRef::Number(total))], ..step_of("", 0) },
        );
        totals(&shard)
    };
    assert_eq!(report("advise", 500.0), [None, Some(500.0)]);
    assert_eq!(report("advise", 1_000.0), [None, Some(1_000.0)]);
    assert_eq!(report("automatic", 1_030.0), [Some(30.0), Some(1_000.0)]);
    assert_eq!(report("advise", 1_035.0), [Some(30.0), Some(1_005.0)]);
    assert_eq!(report("automatic", 1_036.0), [Some(31.0), Some(1_005.0)]);
    assert_eq!(report("automatic", 2.0), [Some(33.0), Some(1_005.0)], "it has lost its total");
    assert_eq!(report("automatic", 3.0), [Some(34.0), Some(1_005.0)]);
}

#[test]
fn a_total_that_includes_unreported_advice_does_not_count_as_saved() {
    let mut shard = shard_in("advise");
    taken(&mut shard, step_of("", 0));
    set_mode(&mut shard, "automatic");
    for (total, saved) in [(1_000.0, None), (1_900.0, Some(900.0))] {
        taken(&mut shard, step_of("", 0));
        let metrics = vec![named_value("gain", ValueRef::Number(total))];
        taken(&mut shard, StepService { figures: metrics, ..step_of("", 0) });
        assert_eq!(totals(&shard), [saved, Some(1_000.0)]);
    }
}

#[test]
fn the_gain_of_a_step_is_added_to_the_total_of_its_mode() {
    let mut shard = shard_in("advise");
    for (step, (mode, gain)) in (1..).zip([("advise", 2.0), ("automatic", 5.0), ("automatic", -1.0), ("advise", 1.0)]) {
        set_mode(&mut shard, mode);
        taken(&mut shard, StepService { gains: vec![gain_of("", gain)], ..step_of("copy", step) });
    }
    assert_eq!(totals(&shard), [Some(4.0), Some(3.0)]);
}

#[test]
fn a_step_with_an_invalid_change_raises_an_alarm_and_gains_nothing_then_or_later() {
    let mut shard = shard_in("automatic");
    let mut step = 0;
    let mut report = |attributes: &[&str], total: f64| {
        step += 1;
        let patches = attributes.iter().map(|attribute| patch_of("a/pump", attribute, 0)).collect();
        let metrics = vec![named_value("gain", ValueRef::Number(total))];
        taken(&mut shard, StepService { wishes: patches, figures: metrics, ..step_of("copy", step) });
        let twin = shard.state.device_named(NAME).unwrap();
        let mut found = conditions(shard.catalog.kind("watering").unwrap(), twin, shard.now);
        (totals(&shard).map(Option::unwrap_or_default), found.any(|condition| condition.rule == "service_refused"))
    };
    assert_eq!(report(&["speed"], 1.0), ([1.0, 0.0], false));
    assert_eq!(report(&["sped", "spede"], 11.0), ([1.0, 0.0], true));
    assert_eq!(report(&["sped", "speed"], 13.0), ([1.0, 0.0], true));
    assert_eq!(report(&[], 17.0), ([5.0, 0.0], false));
}

#[test]
fn a_built_in_service_counts_as_failed_until_its_next_step_whatever_its_problem_text() {
    let mut shard = Shard::new();
    for has_failed in [true, false] {
        let problem = Some("it is broken".to_owned());
        taken(&mut shard, StepService { problem, has_failed, ..failed_step("a/lighting", "lighting", "") });
        let twin = shard.state.device_named("a/lighting").unwrap();
        assert_eq!(failure(shard.catalog.kind("lighting").unwrap(), twin, shard.now).is_some(), has_failed);
    }
}

#[test]
fn a_device_whose_value_is_refused_or_overridden_gains_nothing() {
    let mut shard = shard_in("automatic");
    let step = |shard: &mut Shard, attribute: &str| {
        let patches = vec![patch_of("a/pump", attribute, 0), patch_of("a/lamp", "dimmingLevel", 0)];
        let gains = vec![gain_of("a/pump", 10.0), gain_of("a/lamp", 1.0)];
        let metrics = vec![named_value("reason", ValueRef::Text(attribute))];
        let derived = vec![message::DeviceFigures { name: "a/pump".to_owned(), figures: metrics }];
        taken(shard, StepService { wishes: patches, gains, derived, ..step_of("", 0) });
        totals(shard)[0].unwrap()
    };
    assert_eq!([step(&mut shard, "speed"), step(&mut shard, "sped")], [11.0, 12.0]);
    let reason = shard.catalog.kind("pump").unwrap().attribute_named("reason").unwrap().number;
    let pump = shard.state.device_named("a/pump").unwrap();
    assert_eq!(pump.reported_attribute(reason).unwrap().value.text(), Some("speed"));

    let priority = crate::Priority::Operator.to_message();
    shard.ask(Request::PatchDesired(message::PatchDesired { priority, ..patch_of("a/pump", "speed", 60_000) }));
    assert_eq!(step(&mut shard, "speed"), 13.0);
}
