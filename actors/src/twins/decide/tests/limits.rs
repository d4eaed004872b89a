//! Tests of the limits on desired values: rate limits, bounds and interlocks.

use kvarter_conventions::time::SECOND_US;

use super::*;
use crate::twins::state::desired_values::Bound;

/// A shard with a pump whose speed may change by 40 % a minute, and a traffic signal whose time plan must stay for at
/// least 10 s.
fn shard() -> Shard {
    let mut shard = Shard::new();
    let limited = |kind: &std::sync::Arc<crate::Kind>| {
        let mut kind = crate::Kind::clone(kind);
        for attribute in &mut kind.attributes {
            match attribute.name.as_str() {
                "speed" if kind.name == "pump" => attribute.change_max = 40.0,
                "currentTimePlan" => attribute.change_interval_s = 10,
                _ => {}
            }
        }
        kind
    };
    shard.catalog = Catalog::built_in().kinds().map(limited).collect();
    shard.ask(register([device("a/pump", "pump"), device("a/signal", "traffic_signal")]));
    shard.ask(open(1, "gateway", 1));
    shard
}

fn set(name: &str, attribute: &str, value: ValueRef<'_>, priority: Priority) -> Request {
    Request::PatchDesired(desiring(name, attribute, value, priority))
}

fn in_force(shard: &Shard, name: &str) -> Option<f64> {
    shard.state.device_named(name).unwrap().desired().next()?.value.as_ref().number()
}

/// Advances the shard's time to each of these `seconds` from now, and returns the device's desired value in force at
/// each.
fn course(shard: &mut Shard, name: &str, seconds: &[i64]) -> Vec<Option<f64>> {
    let start = shard.now;
    let at = |second: &i64| {
        shard.now = Timestamp(start.0 + second * SECOND_US);
        shard.commit(|decider| decider.sweep(100));
        in_force(shard, name)
    };
    seconds.iter().map(at).collect()
}

#[test]
fn a_delivery_has_the_end_time_of_the_requested_value_and_not_of_its_limit() {
    for for_ms in [0, 3_600_000] {
        let mut shard = shard();
        shard.ask(set("a/pump", "speed", ValueRef::Number(0.0), Priority::Service));
        let patch = desiring("a/pump", "speed", ValueRef::Number(100.0), Priority::Operator);
        shard.ask(Request::PatchDesired(message::PatchDesired { for_ms, ..patch }));
        let [delivered] = &shard.pending("a/pump").desired[..] else { panic!("one value is in force") };
        assert_eq!(delivered.value, Some(Value::Number(40.0).to_message()));
        assert_eq!(delivered.until_us, if for_ms > 0 { shard.now.0 + 3_600 * SECOND_US } else { 0 });
    }
}

#[test]
fn a_large_change_takes_effect_in_steps() {
    let mut shard = shard();
    shard.ask(set("a/pump", "speed", ValueRef::Number(0.0), Priority::Service));
    shard.ask(set("a/pump", "speed", ValueRef::Number(100.0), Priority::Emergency));
    assert_eq!(in_force(&shard, "a/pump"), Some(40.0));
    assert_eq!(course(&mut shard, "a/pump", &[59, 60, 120, 150]), [40.0, 80.0, 100.0, 100.0].map(Some));
    // The rate limit also applies when a value is cleared, and a very different one with a lower priority takes over.
    shard.patch(clearing("a/pump", "speed", Priority::Emergency));
    assert_eq!(course(&mut shard, "a/pump", &[0, 60, 120, 180]), [60.0, 20.0, 0.0, 0.0].map(Some));
}

#[test]
fn the_minimum_time_between_changes_applies_to_operators_too() {
    let mut shard = shard();
    let plan = |plan| ValueRef::Integer(plan);
    shard.ask(set("a/signal", "currentTimePlan", plan(1), Priority::Service));
    shard.ask(set("a/signal", "currentTimePlan", plan(2), Priority::Service));
    for other in 3..9 {
        let patched = shard.patch(desiring("a/signal", "currentTimePlan", plan(other), Priority::Operator));
        assert_eq!(patched.outranked_by[0].holder, "limit");
    }
    assert_eq!(course(&mut shard, "a/signal", &[0, 9, 10, 25]), [2.0, 2.0, 8.0, 8.0].map(Some));
}

#[test]
fn an_emergency_is_not_reported_as_outranked_by_the_limit_that_it_ends() {
    let mut shard = shard();
    shard.catalog = Catalog::built_in();
    let mut bound = desiring("a/pump", "speed", ValueRef::Number(40.0), Priority::Operator);
    bound.set[0].bound = Bound::AtMost as u32;
    bound.holder = "crew".to_owned();
    shard.ask(Request::PatchDesired(bound));
    shard.ask(set("a/pump", "speed", ValueRef::Number(90.0), Priority::Service));
    assert_eq!(in_force(&shard, "a/pump"), Some(40.0));
    let patched = shard.patch(desiring("a/pump", "speed", ValueRef::Number(100.0), Priority::Emergency));
    assert_eq!(patched.outranked_by, []);
}

#[test]
fn commands_keep_to_the_limits() {
    let mut shard = shard();
    shard.ask(set("a/pump", "speed", ValueRef::Number(0.0), Priority::Service));
    shard.submit(&[(0, 1, 0, ValueRef::Number(0.0))]);
    let order = |id, speed| Request::IssueCommand(set_speed(id, speed));
    let refused = shard.refusal(order("far", 90.0));
    assert_eq!(refused.message, "`speed` may change by 40 in a minute: set the desired value");
    assert!(matches!(shard.ask(order("near", 30.0)), Reply::CommandRead(_)));
}

#[test]
fn callers_cannot_use_the_limit_priority() {
    let mut shard = shard();
    let refused = shard.refusal(set("a/pump", "speed", ValueRef::Number(1.0), Priority::Limit));
    assert_eq!(refused.field, "priority");
}

#[test]
fn bounds_of_several_holders_apply_together_and_the_higher_priority_wins() {
    let mut shard = shard();
    shard.catalog = Catalog::built_in();
    let bound = |holder: &str, bound: Bound, limit: f64, priority: Priority| {
        let patch = desiring("a/pump", "speed", ValueRef::Number(limit), priority);
        let set = patch.set.into_iter().map(|named| message::NamedValue { bound: bound as u32, ..named }).collect();
        Request::PatchDesired(message::PatchDesired { set, holder: holder.to_owned(), ..patch })
    };
    let clear = |holder: &str, priority: Priority| {
        Request::PatchDesired(message::PatchDesired { holder: holder.into(), ..clearing("a/pump", "speed", priority) })
    };
    shard.ask(set("a/pump", "speed", ValueRef::Number(80.0), Priority::Service));
    for (request, speed) in [
        (bound("a/grid", Bound::AtMost, 60.0, Priority::Service), 60.0),
        (bound("a/heat", Bound::AtMost, 50.0, Priority::Service), 50.0),
        (bound("a/flood", Bound::AtLeast, 55.0, Priority::Emergency), 55.0),
        (set("a/pump", "speed", ValueRef::Number(20.0), Priority::Service), 55.0),
        (clear("a/flood", Priority::Emergency), 20.0),
        (set("a/pump", "speed", ValueRef::Number(90.0), Priority::Service), 50.0),
        (clear("a/heat", Priority::Service), 60.0),
        (clear("a/grid", Priority::Service), 90.0),
    ] {
        shard.ask(request);
        assert_eq!(in_force(&shard, "a/pump"), Some(speed));
    }
}

#[test]
fn interlocks_stop_a_full_or_empty_battery_even_at_emergency_priority() {
    for (power, charges) in [(50.0, [11.0, 10.0, 9.0, 30.0]), (-50.0, [89.0, 90.0, 100.0, 5.0])] {
        let mut shard = shard();
        shard.ask(register([device("a/store", "battery")]));
        shard.ask(set("a/store", "powerSetpoint", ValueRef::Number(power), Priority::Emergency));
        let after = |(offset_us, charge)| {
            shard.submit(&[(2, 1, offset_us, ValueRef::Number(charge))]);
            in_force(&shard, "a/store").unwrap()
        };
        assert_eq!((0..).zip(charges).map(after).collect::<Vec<_>>(), [power, 0.0, 0.0, power]);
    }
}

#[test]
fn an_empty_battery_takes_only_a_command_to_charge() {
    let mut shard = shard();
    shard.ask(register([device("a/store", "battery")]));
    shard.submit(&[(2, 1, 0, ValueRef::Number(8.0)), (2, 7, 0, ValueRef::Number(20.0))]);
    assert_eq!(in_force(&shard, "a/store"), None, "it follows its own plan");
    shard.ask(set("a/store", "powerSetpoint", ValueRef::Number(50.0), Priority::Operator));
    assert_eq!(in_force(&shard, "a/store"), Some(0.0));
    let order = |power, priority: Priority| {
        let (arguments, priority) = (vec![argument("power", ValueRef::Number(power))], priority.to_message());
        let command = dimming("a/store", "c", 0.0, 0);
        Request::IssueCommand(message::IssueCommand { action: "set_power".into(), arguments, priority, ..command })
    };
    let refused = shard.refusal(order(5.0, Priority::Emergency));
    assert_eq!(refused.message, "an interlock applies now: `powerSetpoint <= 0 while stateOfCharge <= 10`");
    assert_eq!(shard.refusal(order(-5.0, Priority::Default)).reason(), FailureReason::Held);
    assert!(matches!(shard.ask(order(-5.0, Priority::Operator)), Reply::CommandRead(_)));
}

const WATER_PUMP: &str = "a/well";

/// A shard with a water pump that a service has just started, and that is switched at most every 10 minutes.
fn started_pump() -> Shard {
    let mut shard = Shard::with("water_pump", &[WATER_PUMP]);
    for running in [false, true] {
        shard.ask(set(WATER_PUMP, "running", ValueRef::Boolean(running), Priority::Service));
    }
    shard
}

fn is_running(shard: &Shard) -> bool {
    shard.state.device_named(WATER_PUMP).unwrap().desired().next().unwrap().value == Value::Boolean(true)
}

/// A request that takes the device `name` out of service and keeps its `attribute` at `value`.
fn keeping(name: &str, attribute: &str, value: ValueRef<'_>) -> Request {
    let kept = Some(value.to_message());
    let holds = vec![message::HoldChoice { device: name.into(), attribute: attribute.into(), kept }];
    Request::TakeOutOfService(message::TakeOutOfService { holds, ..super::availability::taking_out(name) })
}

#[test]
fn a_repair_cannot_keep_a_pump_running_while_its_stop_is_waiting() {
    let mut shard = started_pump();
    shard.ask(set(WATER_PUMP, "running", ValueRef::Boolean(false), Priority::Operator));
    let refused = shard.refusal(keeping(WATER_PUMP, "running", ValueRef::Boolean(true)));
    assert_eq!(
        refused.message,
        "`running` of `a/well` cannot be kept yet, because the wanted value false is still waiting: a rate limit holds \
         it at true for another 600 s; try again then, or set the value with `--priority emergency`, which does not wait"
    );

    shard.patch(desiring(WATER_PUMP, "running", ValueRef::Boolean(false), Priority::Emergency));
    shard.ask(keeping(WATER_PUMP, "running", ValueRef::Boolean(false)));
    assert!(shard.state.device_named(WATER_PUMP).unwrap().is_out_of_service());
    assert!(!is_running(&shard));
}

#[test]
fn a_repair_cannot_keep_a_step_of_a_large_change_and_an_emergency_is_not_suggested() {
    let mut shard = shard();
    for speed in [0.0, 90.0] {
        shard.ask(set("a/pump", "speed", ValueRef::Number(speed), Priority::Operator));
    }
    let refused = shard.refusal(keeping("a/pump", "speed", ValueRef::Number(40.0)));
    assert!(refused.message.contains("the wanted value 90 is still waiting"), "{refused:?}");
    assert!(!refused.message.contains("emergency"), "{refused:?}");
}

#[test]
fn the_preview_of_a_repair_shows_an_emergency_stop_and_not_the_pause_that_follows_it() {
    let mut shard = started_pump();
    let stop = desiring(WATER_PUMP, "running", ValueRef::Boolean(false), Priority::Emergency);
    shard.patch(message::PatchDesired { holder: "crew".to_owned(), ..stop });
    let preview = message::TakeOutOfService { dry_run: true, ..super::availability::taking_out(WATER_PUMP) };
    let reply = shard.ask(Request::TakeOutOfService(preview));
    let Reply::AvailabilityChanged(changed) = reply else { panic!("{reply:?}") };
    let hold = &changed.devices[0].holds[0];
    assert_eq!(hold.priority, Priority::Emergency.to_message());
    assert!(hold.holder.contains("crew"), "{hold:?}");
}

#[test]
fn an_emergency_stops_a_pump_at_once_and_the_next_start_waits() {
    let mut shard = started_pump();
    shard.sweep_after(Duration::from_secs(60));
    shard.ask(set(WATER_PUMP, "running", ValueRef::Boolean(false), Priority::Operator));
    assert!(is_running(&shard), "an operator waits");
    let patched = shard.patch(desiring(WATER_PUMP, "running", ValueRef::Boolean(false), Priority::Emergency));
    assert!(!is_running(&shard));
    assert_eq!(patched.outranked_by, []);

    shard.ask(set(WATER_PUMP, "running", ValueRef::Boolean(false), Priority::Emergency));
    shard.patch(clearing(WATER_PUMP, "running", Priority::Operator));
    shard.patch(clearing(WATER_PUMP, "running", Priority::Emergency));
    shard.sweep_after(Duration::from_secs(599));
    assert!(!is_running(&shard));
    shard.sweep_after(Duration::from_secs(1));
    assert!(is_running(&shard));
}

#[test]
fn an_emergency_does_not_hasten_the_steps_of_a_large_change() {
    let mut shard = Shard::with("heat_plant", &["a/works"]);
    for (setpoint, priority) in [(70.0, Priority::Service), (80.0, Priority::Service), (90.0, Priority::Emergency)] {
        shard.ask(set("a/works", "supplySetpoint", ValueRef::Number(setpoint), priority));
    }
    assert_eq!(course(&mut shard, "a/works", &[0, 599, 600]), [71.0, 71.0, 72.0].map(Some));
}

#[test]
fn an_emergency_does_not_shorten_the_phase_of_a_signal() {
    let mut shard = Shard::with("traffic_signal", &["a/signal"]);
    for (phase, priority) in [(1, Priority::Service), (2, Priority::Service), (3, Priority::Emergency)] {
        shard.ask(set("a/signal", "cyclePhase", ValueRef::Integer(phase), priority));
    }
    assert_eq!(shard.state.device_named("a/signal").unwrap().desired().next().unwrap().value, Value::Integer(2));
}

/// A shard with a pump whose speed has just changed to 80 %, and changes at most every 10 minutes.
fn paused_pump() -> Shard {
    let mut shard = Shard::with("pump", &["a/pump"]);
    let mut pump = crate::Kind::clone(shard.catalog.kind("pump").unwrap());
    pump.attributes[0].change_interval_s = 600;
    shard.catalog = [pump].into_iter().collect();
    for speed in [20.0, 80.0] {
        shard.ask(set("a/pump", "speed", ValueRef::Number(speed), Priority::Service));
    }
    shard
}

#[test]
fn an_emergency_bound_does_not_wait() {
    let mut shard = paused_pump();
    let mut bound = desiring("a/pump", "speed", ValueRef::Number(40.0), Priority::Emergency);
    bound.set[0].bound = Bound::AtMost as u32;
    bound.holder = "crew".to_owned();
    shard.patch(bound);
    assert_eq!(in_force(&shard, "a/pump"), Some(40.0));
}

#[test]
fn only_an_emergency_command_is_accepted_before_the_next_change_is_due() {
    let mut shard = paused_pump();
    let stop = set_speed("stop", 0.0);
    assert_eq!(shard.refusal(Request::IssueCommand(stop.clone())).reason(), FailureReason::Held);
    let urgent = message::IssueCommand { priority: Priority::Emergency.to_message(), ..stop };
    assert!(matches!(shard.ask(Request::IssueCommand(urgent)), Reply::CommandRead(_)));
}
