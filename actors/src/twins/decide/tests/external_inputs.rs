//! Tests what happens when the readings that a service outside the cluster depends on are missing or cannot be trusted.

use kvarter_conventions::time::SECOND_US;

use super::commands::taken;
use super::*;
use crate::twins::external_inputs;
use crate::{Kind, TwinValue};

const DRAINING: &str = "
name: draining
class: service
description: d
source: s
attributes: []
inputs:
  - {kind: flood_level, attribute: currentLevel, required: true, age_max_s: 600, releases: [pump], without: Pumps stop.}
  - {kind: pump, attribute: speed, follows_within_s: 60, without: The speed is not checked.}
";

const GAUGE: u32 = 0;
const PUMP: u32 = 1;

/// A shard with the service in `mode`, a gauge and a pump in its district, and a gauge without readings in another
/// district.
fn shard_in(mode: &str) -> Shard {
    let mut shard = Shard::new();
    let built_in = ["flood_level", "pump"].map(|name| Kind::clone(shard.catalog.kind(name).unwrap()));
    shard.catalog = built_in.into_iter().chain([Kind::from_yaml(DRAINING).unwrap()]).collect();
    shard.ask(register([device("a/gauge", "flood_level"), device("a/pump", "pump"), device("b/gauge", "flood_level")]));
    shard.ask(open(1, "gateway", 1));
    report(&mut shard, GAUGE, 2.0);
    take_step(&mut shard, message::StepService::default());
    shard.ask(patch("a/draining", "mode", ValueRef::Text(mode), 0));
    shard
}

fn report(shard: &mut Shard, device: u32, number: f64) {
    shard.submit(&[(device, 1, shard.now.0 - NOW_US, ValueRef::Number(number))]);
}

/// Takes a step that sets the pump's speed. Returns whether each refusal is transient.
fn take_step(shard: &mut Shard, rest: message::StepService) -> Vec<bool> {
    let Request::PatchDesired(speed_patch) = patch("a/pump", "speed", ValueRef::Number(80.0), 0) else {
        panic!("no patch")
    };
    let (name, kind) = ("a/draining".to_owned(), "draining".to_owned());
    let step = message::StepService { name, kind, wishes: vec![speed_patch], observed_us: shard.now.0, ..rest };
    taken(shard, step).refused.iter().map(|part| part.transient).collect()
}

fn is_steered(shard: &Shard) -> bool {
    shard
        .state
        .device_named("a/pump")
        .unwrap()
        .desired_values()
        .iter()
        .any(|desired| desired.holder.is_named("a/draining"))
}

fn text<'a>(shard: &'a Shard, attribute: &str) -> &'a str {
    let attribute = shard.catalog.kind("draining").unwrap().attribute_named(attribute).unwrap();
    shard.state.device_named("a/draining").unwrap().value(attribute).and_then(TwinValue::text).unwrap_or_default()
}

/// The service's inputs: each twin's name, the number of its trusted values, and whether it is released to local
/// control.
fn inputs(shard: &Shard) -> Vec<(String, usize, bool)> {
    let request = message::ReadTrustedInputs { name: "a/draining".into(), kind: "draining".into(), replay_us: None };
    let read = external_inputs::read(&shard.state, &shard.catalog, shard.now, &request).unwrap();
    read.twins.into_iter().map(|twin| (twin.name, twin.values.len(), twin.is_released)).collect()
}

#[test]
fn a_stale_input_releases_the_devices_of_an_external_service_until_it_returns() {
    let mut shard = shard_in("automatic");
    assert_eq!(take_step(&mut shard, message::StepService::default()), [false; 0]);
    assert!(is_steered(&shard));
    assert_eq!(inputs(&shard), [("a/gauge".into(), 1, false), ("a/pump".into(), 0, false)]);

    shard.now.0 += 601 * SECOND_US;
    assert_eq!(inputs(&shard), [("a/gauge".into(), 0, true), ("a/pump".into(), 0, true)]);
    let commands = vec![set_speed("c", 5.0)];
    let metrics = vec![named_value("problem", ValueRef::Text("no tide table"))];
    assert_eq!(
        take_step(&mut shard, message::StepService { commands, figures: metrics, ..Default::default() }),
        [true, true]
    );
    assert!(!is_steered(&shard));
    assert_eq!(text(&shard, "fallback"), "gauge: `currentLevel` is older than 10 min");
    assert_eq!(text(&shard, "problem"), "no tide table; gauge: `currentLevel` is older than 10 min (Pumps stop)");

    report(&mut shard, GAUGE, 2.1);
    take_step(&mut shard, message::StepService::default());
    assert!(is_steered(&shard));
    assert_eq!((text(&shard, "fallback"), text(&shard, "problem")), ("", ""));
}

#[test]
fn a_result_of_an_external_service_follows_its_inputs_although_it_is_sent_only_once() {
    let verdict = |shard: &Shard| {
        let twin = shard.reader().twin_message(shard.state.device_named("a/gauge").unwrap());
        let number = shard.catalog.kind("flood_level").unwrap().attribute_named("minutesLeft").unwrap().number;
        let result = twin.reported.iter().find(|it| it.attribute == number.to_message()).unwrap();
        let clears = super::conditions::is_over(shard, &super::conditions::alarm("rising", "a/gauge", ""));
        (result.quality, result.doubt(), clears)
    };
    let mut shard = shard_in("advise");
    let figures = vec![named_value("minutesLeft", ValueRef::Number(999.0))];
    let derived = vec![message::DeviceFigures { name: "a/gauge".into(), figures }];
    take_step(&mut shard, message::StepService { derived, ..Default::default() });
    assert_eq!(verdict(&shard), (1, message::Doubt::Unspecified, true));

    shard.now.0 += 601 * SECOND_US;
    take_step(&mut shard, message::StepService::default());
    assert_eq!(verdict(&shard), (2, message::Doubt::InputStale, false));
    assert!(super::conditions::found(&shard).iter().all(|(rule, ..)| rule != "uncertain"));

    report(&mut shard, GAUGE, 2.1);
    take_step(&mut shard, message::StepService::default());
    assert_eq!(verdict(&shard), (1, message::Doubt::Unspecified, true));
}

#[test]
fn after_the_loss_of_an_optional_input_a_result_is_good_only_if_it_is_computed_again() {
    let yaml = "
name: draining
class: service
description: d
source: s
attributes: []
inputs:
  - {kind: basin, attribute: volume, age_max_s: 600, without: The level is used.}
  - {kind: basin, attribute: level, age_max_s: 3600, without: The volume is used.}
";
    let mut shard = Shard::new();
    let basin = Kind::clone(shard.catalog.kind("basin").unwrap());
    let number = |name: &str| basin.attribute_named(name).unwrap().number.0;
    shard.catalog = [basin.clone(), Kind::from_yaml(yaml).unwrap()].into_iter().collect();
    shard.ask(register([device("a/basin", "basin")]));
    shard.ask(open(1, "gateway", 1));
    shard.submit(&[(0, number("volume"), 0, ValueRef::Number(300.0)), (0, number("level"), 0, ValueRef::Number(1.0))]);
    let doubt_after_step = |shard: &mut Shard, derives: bool| {
        let figures = vec![named_value("minutesLeft", ValueRef::Number(999.0))];
        let derived = Vec::from_iter(derives.then(|| message::DeviceFigures { name: "a/basin".into(), figures }));
        let (name, kind) = ("a/draining".to_owned(), "draining".to_owned());
        let step = message::StepService { name, kind, derived, observed_us: shard.now.0, ..Default::default() };
        taken(shard, step);
        let twin = shard.reader().twin_message(shard.state.device_named("a/basin").unwrap());
        twin.reported.iter().find(|it| it.attribute == u32::from(number("minutesLeft"))).unwrap().doubt()
    };
    assert_eq!(doubt_after_step(&mut shard, true), message::Doubt::Unspecified);

    shard.now.0 += 601 * SECOND_US;
    assert_eq!(doubt_after_step(&mut shard, false), message::Doubt::InputStale);
    assert_eq!(doubt_after_step(&mut shard, false), message::Doubt::InputStale);
    assert_eq!(doubt_after_step(&mut shard, true), message::Doubt::Unspecified);
    assert_eq!(doubt_after_step(&mut shard, false), message::Doubt::Unspecified);
}

#[test]
fn a_service_that_only_advises_has_a_fallback_but_no_problem() {
    let mut shard = shard_in("advise");
    shard.now.0 += SECOND_US;
    report(&mut shard, GAUGE, -999.0);
    take_step(&mut shard, message::StepService::default());
    assert_eq!((text(&shard, "fallback"), text(&shard, "problem")), ("gauge: `currentLevel` is out of range", ""));
}

#[test]
fn the_ages_of_a_replay_are_measured_at_its_own_time() {
    let mut shard = shard_in("automatic");
    shard.now.0 += 30 * 86_400 * SECOND_US;
    take_step(&mut shard, message::StepService { replay_us: Some(NOW_US), ..Default::default() });
    assert!(is_steered(&shard));
}

#[test]
fn a_device_that_does_not_follow_an_external_service_is_released() {
    let mut shard = shard_in("automatic");
    let mut steered = Vec::new();
    for speed in [0.0, 0.0, 0.0, 0.0, 0.0, 10.0] {
        shard.now.0 += 40 * SECOND_US;
        report(&mut shard, PUMP, speed);
        take_step(&mut shard, message::StepService::default());
        steered.push(is_steered(&shard));
        assert_eq!(text(&shard, "problem").contains("pump: does not follow the desired `speed`"), !is_steered(&shard));
    }
    assert_eq!(steered, [true, true, true, false, false, true]);
}

#[test]
fn the_reason_of_a_released_device_says_that_it_is_released() {
    let mut shard = shard_in("automatic");
    let metrics = vec![named_value("reason", ValueRef::Text("draining.high"))];
    let derived = vec![message::DeviceFigures { name: "a/pump".into(), figures: metrics }];
    take_step(&mut shard, message::StepService { derived, ..Default::default() });
    shard.now.0 += 601 * 1_000_000;
    take_step(&mut shard, message::StepService::default());
    let number = shard.catalog.kind("pump").unwrap().attribute_named("reason").unwrap().number;
    let reason = shard.state.device_named("a/pump").unwrap().reported_attribute(number).unwrap().value;
    assert!(kvarter_control::StoredReason::parse(reason.text().unwrap()).unwrap().is_release());
}

#[test]
fn an_external_service_learns_of_a_repair_and_cannot_withdraw_the_work_order_of_its_device() {
    let mut shard = shard_in("automatic");
    let work_order = Kind::clone(Catalog::built_in().kind("work_order").unwrap());
    shard.catalog = shard.catalog.kinds().map(|kind| Kind::clone(kind)).chain([work_order]).collect();
    shard.register([with_properties("a/order", "work_order", &[("device", ValueRef::Text("gauge"))])]);
    let withdraw = |shard: &mut Shard| -> Vec<bool> {
        let wishes = vec![desiring("a/order", "status", ValueRef::Text("withdrawn"), Priority::Service)];
        let (name, kind) = ("a/draining".to_owned(), "draining".to_owned());
        let step = message::StepService { name, kind, wishes, observed_us: shard.now.0, ..Default::default() };
        taken(shard, step).refused.iter().map(|part| part.transient).collect()
    };
    for gauge in ["a/gauge", "b/gauge"] {
        shard.ask(Request::TakeOutOfService(super::availability::taking_out(gauge)));
    }
    let request = message::ReadTrustedInputs { name: "a/draining".into(), kind: "draining".into(), replay_us: None };
    let read = external_inputs::read(&shard.state, &shard.catalog, shard.now, &request).unwrap();
    assert_eq!(read.out_of_service, ["a/gauge"]);
    assert_eq!(inputs(&shard)[0], ("a/gauge".to_owned(), 0, true));
    assert_eq!(withdraw(&mut shard), [true]);
    shard.ask(Request::PutBackInService(message::PutBackInService { name: "a/gauge".into(), ..Default::default() }));
    assert!(withdraw(&mut shard).is_empty());
}
