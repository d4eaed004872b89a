//! Tests which desired value of an attribute is in force: priorities, end times, commands that set attributes, and safe
//! states.

use kvarter_conventions::time::{HOUR_US, SECOND_US};

use super::*;
use crate::twins::state::CommandState;

const LEVEL: AttributeNumber = AttributeNumber(1);

fn level_patch(priority: Priority, level: f64, hold_for: Duration) -> message::PatchDesired {
    message::PatchDesired {
        holder: format!("{priority:?}"),
        for_ms: u64::try_from(hold_for.as_millis()).unwrap(),
        ..desiring("a/lamp-0", "dimmingLevel", ValueRef::Number(level), priority)
    }
}

fn release(priority: Priority) -> message::PatchDesired {
    clearing("a/lamp-0", "dimmingLevel", priority)
}

fn order(id: &str, level: f64, priority: Priority) -> Request {
    Request::IssueCommand(message::IssueCommand {
        priority: priority.to_message(),
        ..dimming("a/lamp-0", id, level, 0)
    })
}

/// The lamp's level in force, and its holder.
fn in_force(shard: &Shard) -> Option<(Value, String)> {
    let twin = shard.state.device_named("a/lamp-0").unwrap();
    let desired = twin.desired().find(|desired| desired.attribute == LEVEL)?;
    Some((desired.value.clone(), desired.holder.to_string()))
}

fn level(level: f64, holder: &str) -> Option<(Value, String)> {
    Some((Value::Number(level), holder.to_owned()))
}

#[test]
fn the_highest_priority_is_in_force_and_the_next_takes_over_when_it_ends() {
    let mut shard = Shard::with_lamps(1);
    shard.patch(level_patch(Priority::Service, 50.0, Duration::ZERO));
    assert_eq!(shard.patch(level_patch(Priority::Operator, 93.0, Duration::from_secs(60))).outranked_by, []);
    assert_eq!(in_force(&shard), level(93.0, "Operator"));
    let outranked = shard.patch(level_patch(Priority::Service, 20.0, Duration::ZERO));
    let [held] = &outranked.outranked_by[..] else { panic!("not told who holds it") };
    assert_eq!((held.holder.as_str(), held.until_us), ("Operator", NOW_US + 60 * SECOND_US));
    assert_eq!(in_force(&shard), level(93.0, "Operator"));
    shard.sweep_after(Duration::from_secs(59));
    assert!(shard.facts.facts.is_empty());
    shard.sweep_after(Duration::from_secs(1));
    assert_eq!(in_force(&shard), level(20.0, "Service"));
    assert_eq!(shard.state.twins_due_us(), None);
}

#[test]
fn a_release_ends_only_the_value_of_its_own_priority() {
    let mut shard = Shard::with_lamps(1);
    shard.patch(level_patch(Priority::Operator, 93.0, Duration::ZERO));
    shard.patch(level_patch(Priority::Emergency, 100.0, Duration::ZERO));
    shard.ask(Request::PatchDesired(release(Priority::Service)));
    assert!(shard.facts.facts.is_empty());
    shard.patch(release(Priority::Emergency));
    assert_eq!(in_force(&shard), level(93.0, "Operator"));
}

#[test]
fn a_released_lamp_goes_to_its_safe_state_after_the_delay_of_its_kind() {
    let mut shard = Shard::with_lamps(1);
    shard.patch(level_patch(Priority::Operator, 20.0, Duration::ZERO));
    shard.patch(release(Priority::Operator));
    assert_eq!(in_force(&shard), level(20.0, ""));
    shard.sweep_after(Duration::from_secs(899));
    assert_eq!(in_force(&shard), level(20.0, ""));
    shard.sweep_after(Duration::from_secs(1));
    assert_eq!(in_force(&shard), level(100.0, "safe state"));
    shard.patch(release(Priority::Default));
    assert_eq!(in_force(&shard), None);
}

#[test]
fn a_reported_value_within_the_tolerance_meets_the_desired_value() {
    let mut shard = Shard::with_lamps(1);
    shard.patch(level_patch(Priority::Service, 50.0, Duration::ZERO));
    let has_work = |shard: &Shard| shard.state.device_named("a/lamp-0").unwrap().has_work();
    shard.submit(&[(0, 1, 0, ValueRef::Number(48.9))]);
    assert!(has_work(&shard));
    shard.submit(&[(0, 1, 1, ValueRef::Number(49.8))]);
    assert!(!has_work(&shard));
}

#[test]
fn a_command_that_was_carried_out_holds_what_it_set() {
    let mut shard = Shard::with_lamps(1);
    shard.patch(level_patch(Priority::Service, 50.0, Duration::ZERO));
    let refused = shard.refusal(order("c1", 93.0, Priority::Schedule));
    assert_eq!((refused.reason(), refused.held.unwrap().holder), (FailureReason::Held, "Service".to_owned()));
    shard.ask(order("c2", 93.0, Priority::Operator));
    assert_eq!(in_force(&shard), level(50.0, "Service"), "it may still fail, or come too late");
    shard.ask(acknowledge(0, "c2", CommandState::Succeeded.to_message() - 2));
    assert_eq!(in_force(&shard), level(93.0, "command c2"));
    shard.patch(release(Priority::Operator));
    assert_eq!(in_force(&shard), level(50.0, "Service"));
}

#[test]
fn the_hold_time_of_a_command_counts_from_its_success() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(register([device("a/plug", "ev_charger")]));
    let order = |id: &str, hold_ms| {
        let command = dimming("a/lamp-0", id, 93.0, 0);
        Request::IssueCommand(message::IssueCommand { priority: Priority::Operator.to_message(), hold_ms, ..command })
    };
    let until_us = |shard: &Shard| shard.state.device_named("a/lamp-0").unwrap().desired().next().unwrap().until_us;
    for (id, hold_ms, hours) in [("asked", Some(7_200_000), Some(2)), ("kind", Some(0), Some(4)), ("api", None, None)] {
        shard.ask(order(id, hold_ms));
        shard.now.0 += 10 * SECOND_US;
        shard.ask(acknowledge(0, id, 1));
        assert_eq!(until_us(&shard), hours.map(|hours| shard.now.0 + hours * HOUR_US), "{id}");
    }
    let unlock = |hold_ms| {
        let (action, arguments) = ("unlock_connector".to_owned(), Vec::new());
        let command = dimming("a/plug", "unlock", 0.0, 0);
        Request::IssueCommand(message::IssueCommand { action, arguments, hold_ms, ..command })
    };
    assert_eq!(shard.refusal(unlock(Some(1_000))).field, "hold_time");
    shard.ask(unlock(Some(0)));
}

#[test]
fn the_values_of_an_emergency_command_have_no_end_by_default() {
    let catalog = Catalog::built_in();
    let lamp = catalog.kind("luminaire").unwrap();
    let hold_ms = |priority: Priority, asked_ms| {
        crate::check_hold(lamp, "set_level", Some(asked_ms), priority.to_message()).unwrap()
    };
    assert_eq!(hold_ms(Priority::Operator, 0), 4 * 3_600_000);
    assert_eq!(hold_ms(Priority::Emergency, 0), 0);
    assert_eq!(hold_ms(Priority::Emergency, 60_000), 60_000);
}

#[test]
fn an_emergency_command_is_accepted_beyond_the_limit_on_open_commands() {
    let mut shard = Shard::with_lamps(1);
    for number in 0..8 {
        shard.ask(order(&format!("c{number}"), 93.0, Priority::Operator));
    }
    assert_eq!(shard.refusal(order("c8", 93.0, Priority::Operator)).reason(), FailureReason::Limit);
    assert!(matches!(shard.ask(order("c9", 93.0, Priority::Emergency)), Reply::CommandRead(_)));
}

#[test]
fn a_new_desired_value_cancels_undelivered_commands_of_the_same_or_lower_priority() {
    let mut shard = Shard::with_lamps(1);
    let state = |shard: &Shard, id: &str| shard.state.device_named("a/lamp-0").unwrap().command(id).unwrap().state;
    let [accepted, delivered, cancelled] =
        [CommandState::Accepted, CommandState::Delivered, CommandState::Cancelled].map(CommandState::to_message);
    shard.ask(order("taken", 30.0, Priority::Operator));
    shard.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "taken")]));
    for (id, priority) in [("older", Priority::Operator), ("of a service", Priority::Service)] {
        shard.ask(order(&id.replace(' ', "-"), 30.0, priority));
    }
    shard.ask(order("above", 30.0, Priority::Emergency));
    shard.patch(level_patch(Priority::Operator, 93.0, Duration::ZERO));
    let states = ["taken", "older", "of-a-service", "above"].map(|id| state(&shard, id));
    assert_eq!(states, [delivered, cancelled, cancelled, accepted]);
    // When a command succeeds, it cancels only those waiting commands that have a lower priority.
    shard.ask(order("newer", 30.0, Priority::Operator));
    shard.ask(acknowledge(0, "taken", 1));
    assert_eq!(state(&shard, "newer"), accepted);
    shard.ask(acknowledge(0, "above", 1));
    assert_eq!(state(&shard, "newer"), cancelled);
}
