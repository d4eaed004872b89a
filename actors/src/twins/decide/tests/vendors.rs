//! What a caller with the role `vendor` may set, end and replace.

use kvarter_access::{Binding, Rights};
use kvarter_conventions::time::HOUR_MS;

use super::authorization::binding;
use super::*;
use crate::Priority::{Emergency, Operator};
use crate::twins::state::desired_values::Bound;

const LAMP: &str = "a/lamp-0";
const VENDOR: &str = "client:lumen";
const TOWN: &str = "client:town";

fn vendor() -> Binding {
    binding("vendor", None, None).with_hold_max(Duration::from_millis(2 * HOUR_MS)).unwrap()
}

fn level(priority: Priority, level: f64, for_ms: u64) -> message::PatchDesired {
    message::PatchDesired { for_ms, ..desiring(LAMP, "dimmingLevel", ValueRef::Number(level), priority) }
}

fn bound(bound: Bound, limit: f64, for_ms: u64) -> message::PatchDesired {
    let mut patch = level(Operator, limit, for_ms);
    patch.set[0].bound = bound as u32;
    patch
}

fn release(priority: Priority) -> message::PatchDesired {
    clearing(LAMP, "dimmingLevel", priority)
}

fn command(id: &str, priority: Priority, hold_ms: Option<u64>) -> Request {
    let priority = priority.to_message();
    Request::IssueCommand(message::IssueCommand { priority, hold_ms, is_undoable: true, ..dimming(LAMP, id, 10.0, 0) })
}

fn undo(id: &str) -> Request {
    Request::UndoCommand(message::UndoCommand { name: LAMP.into(), id: id.into() })
}

impl Shard {
    /// Sends `request` as `caller`. Returns the text of the failure, or an empty string on success.
    fn error_of(&mut self, caller: &str, request: Request) -> String {
        let rights = (caller == VENDOR).then(|| Rights::of([&vendor()]));
        let Reply::Failure(failure) = self.ask_as(caller, rights, request) else { return String::new() };
        assert!(self.facts.facts.is_empty(), "a refused request changed something");
        failure.message
    }

    fn patch_error_of(&mut self, caller: &str, patch: message::PatchDesired) -> String {
        self.error_of(caller, Request::PatchDesired(message::PatchDesired { holder: caller.into(), ..patch }))
    }

    fn lamp_level(&self) -> Option<Value> {
        self.state.device_named(LAMP).unwrap().desired().next().map(|desired| desired.value.clone())
    }
}

#[test]
fn a_vendor_holds_values_below_emergency_and_for_a_limited_time() {
    let mut shard = Shard::with_lamps(1);
    assert!(shard.patch_error_of(VENDOR, level(Emergency, 0.0, HOUR_MS)).contains("`emergency`: use `operator`"));
    for endless in [level(Operator, 0.0, 0), level(Priority::Default, 0.0, 0), bound(Bound::AtMost, 0.0, 0)] {
        assert!(shard.patch_error_of(VENDOR, endless).contains("at most 2h, not without an end"));
    }
    assert!(shard.patch_error_of(VENDOR, level(Operator, 0.0, 3 * HOUR_MS)).contains("not for 3h"));
    for patch in [level(Operator, 20.0, 2 * HOUR_MS), level(Operator, 30.0, HOUR_MS), release(Operator)] {
        assert_eq!(shard.patch_error_of(VENDOR, patch), "");
    }
}

#[test]
fn the_same_limits_hold_for_commands_and_for_the_hold_time_of_their_kind() {
    let mut shard = Shard::with_lamps(1);
    assert!(shard.error_of(VENDOR, command("a", Emergency, Some(HOUR_MS))).contains("`emergency`"));
    for hold_ms in [None, Some(0), Some(3 * HOUR_MS)] {
        assert!(shard.error_of(VENDOR, command("a", Operator, hold_ms)).contains("`--for 2h`"), "{hold_ms:?}");
    }
    assert_eq!(shard.error_of(VENDOR, command("a", Operator, Some(HOUR_MS))), "");
    shard.ask(acknowledge(0, "a", 1));
    assert_eq!(shard.lamp_level(), Some(Value::Number(10.0)));
    assert_eq!(shard.error_of(VENDOR, undo("a")), "");
}

#[test]
fn a_vendor_neither_ends_nor_replaces_nor_bounds_a_value_of_the_town() {
    let mut shard = Shard::with_lamps(1);
    shard.patch_error_of(TOWN, level(Emergency, 100.0, 0));
    assert!(shard.patch_error_of(VENDOR, release(Emergency)).contains("held by client:town"));
    shard.patch_error_of(TOWN, release(Emergency));
    shard.patch_error_of(TOWN, level(Operator, 80.0, HOUR_MS));
    for patch in [release(Operator), level(Operator, 0.0, HOUR_MS)] {
        assert!(shard.patch_error_of(VENDOR, patch).contains("only what you have set"));
    }
    assert!(shard.error_of(VENDOR, command("a", Operator, Some(HOUR_MS))).contains("held by client:town"));
    assert!(shard.patch_error_of(VENDOR, bound(Bound::AtMost, 90.0, HOUR_MS)).contains("may not set a bound"));
    assert_eq!(shard.lamp_level(), Some(Value::Number(80.0)));
}

#[test]
fn the_safe_state_returns_after_a_vendor_has_replaced_it() {
    let mut shard = Shard::with_lamps(1);
    assert_eq!(shard.patch_error_of(VENDOR, level(Priority::Default, 5.0, HOUR_MS)), "");
    assert_eq!(shard.patch_error_of(VENDOR, release(Priority::Default)), "");
    let safe_level = shard.lamp_level();
    assert!(safe_level.is_some() && safe_level != Some(Value::Number(5.0)));
    assert!(shard.patch_error_of(VENDOR, release(Priority::Default)).contains("safe state"));
    assert_eq!(shard.patch_error_of(VENDOR, level(Priority::Default, 5.0, HOUR_MS)), "");
}

#[test]
fn a_vendor_cannot_contradict_a_bound_of_the_town() {
    let mut shard = Shard::with_lamps(1);
    shard.patch_error_of(TOWN, bound(Bound::AtLeast, 30.0, 0));
    assert_eq!(shard.patch_error_of(VENDOR, level(Operator, 0.0, HOUR_MS)), "");
    assert_eq!(shard.lamp_level(), Some(Value::Number(30.0)));
}

#[test]
fn a_vendor_neither_cancels_nor_undoes_a_command_of_the_town() {
    let mut shard = Shard::with_lamps(1);
    shard.error_of(TOWN, command("a", Operator, None));
    assert!(shard.error_of(VENDOR, cancel(LAMP, "a")).contains("is not yours"));
    assert!(shard.patch_error_of(VENDOR, level(Operator, 0.0, HOUR_MS)).contains("is not yours"));
    shard.ask(acknowledge(0, "a", 1));
    assert!(shard.error_of(VENDOR, undo("a")).contains("only what you have set"));
}

#[test]
fn a_late_success_of_a_vendors_command_leaves_the_value_that_the_town_has_set_since() {
    let mut shard = Shard::with_lamps(1);
    assert_eq!(shard.error_of(VENDOR, command("a", Operator, Some(HOUR_MS))), "");
    shard.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "a")]));
    shard.patch_error_of(TOWN, level(Operator, 80.0, 0));
    shard.restart();
    shard.ask(acknowledge(0, "a", 1));
    assert_eq!(shard.lamp_level(), Some(Value::Number(80.0)));
}

#[test]
fn a_vendor_cannot_control_devices_through_a_service_or_an_incident() {
    let mut shard = Shard::with_lamps(1);
    let step = message::StepService { name: "a/lighting".into(), kind: "lighting".into(), ..Default::default() };
    shard.ask(Request::StepService(Box::new(step)));
    let mode = patch("a/lighting", "mode", ValueRef::Text("off"), 0);
    assert!(shard.error_of(VENDOR, mode).contains("`configure`"));
    let with_records = [vendor(), binding("engineer", None, None)];
    let incident = register([device("city/flood", "incident")]);
    assert!(shard.error_as(&with_records, incident).contains("the role operator or admin"));
}
