//! A safe state that a service has set lasts for as long as the service has the device.

use super::availability::taking_out;
use super::commands::taken;
use super::hand_back::wait;
use super::moves::relocate;
use super::*;

const CHARGER: &str = "a/charger";
const OF_KIND_W: f64 = 4_140.0;

fn start_service(shard: &mut Shard, name: &str, kind: &str) {
    taken(shard, message::StepService { name: name.into(), kind: kind.into(), ..Default::default() });
}

/// A shard with a charger whose safe state `a/charging` has set to zero.
fn paused() -> Shard {
    let mut shard = Shard::with("ev_charger", &[CHARGER]).with_ids();
    start_service(&mut shard, "a/charging", "charging");
    start_service(&mut shard, "a/grid", "grid");
    let paused = desiring(CHARGER, "chargingLimit", ValueRef::Number(0.0), Priority::Default);
    shard.commit(|decider| decider.set_safe_states(&paused));
    shard
}

fn limit_w(shard: &Shard, name: &str) -> f64 {
    shard.state.device_named(name).unwrap().desired().next().unwrap().value.as_ref().number().unwrap()
}

fn put_back(shard: &mut Shard) {
    shard.ask(Request::PutBackInService(message::PutBackInService { name: CHARGER.into(), ..Default::default() }));
}

#[test]
fn only_an_exemption_from_the_service_that_sets_its_limit_restores_the_safe_state_of_a_charger() {
    let mut shard = paused();
    for (service, expected_w) in [("grid", 0.0), ("charging", OF_KIND_W)] {
        let exemption = message::SetExemption { name: CHARGER.into(), service: service.into(), exempt: true };
        shard.ask(Request::SetExemption(exemption));
        assert_eq!(limit_w(&shard, CHARGER), expected_w);
    }
}

#[test]
fn only_the_retirement_of_that_service_restores_it() {
    let mut shard = paused();
    for (service, expected_w) in [("a/grid", 0.0), ("a/charging", OF_KIND_W)] {
        shard.ask(retire(service));
        assert_eq!(limit_w(&shard, CHARGER), expected_w);
    }
}

#[test]
fn it_stays_while_the_service_fails_and_through_a_repair_and_a_rename() {
    let mut shard = paused();
    wait(&mut shard, 86_400);
    shard.ask(Request::TakeOutOfService(taking_out(CHARGER)));
    put_back(&mut shard);
    shard.rename(CHARGER, "a/renamed");
    assert_eq!(limit_w(&shard, "a/renamed"), 0.0);
}

#[test]
fn a_charger_under_repair_gets_the_safe_state_of_its_kind_only_when_it_is_put_back() {
    let mut shard = paused();
    shard.ask(Request::TakeOutOfService(taking_out(CHARGER)));
    shard.ask(retire("a/charging"));
    assert_eq!(limit_w(&shard, CHARGER), 0.0);
    put_back(&mut shard);
    assert_eq!(limit_w(&shard, CHARGER), OF_KIND_W);
}

#[test]
fn a_move_to_another_district_restores_it() {
    let mut destination = Shard::new().with_ids();
    start_service(&mut destination, "b/charging", "charging");
    relocate(&mut paused(), CHARGER, &mut destination, "b/charger");
    assert_eq!(limit_w(&destination, "b/charger"), OF_KIND_W);
}
