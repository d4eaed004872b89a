//! Commands from issue to receipt, and services that issue them.

use super::*;
use crate::twins::state::CommandState;

fn command(shard: &Shard, id: &str) -> Option<message::CommandRecord> {
    shard.state.device(DeviceNumber(0)).unwrap().command(id).cloned()
}

fn state_of(shard: &Shard, id: &str) -> Option<CommandState> {
    command(shard, id).and_then(|command| CommandState::from_message(command.state))
}

#[test]
fn a_command_is_issued_once_however_often_it_is_asked() {
    let mut shard = Shard::with_lamps(1);
    let Reply::CommandRead(first) = shard.ask(set_level("a/lamp-0", "c1", 30.0, 0)) else { panic!("refused") };
    let issued = first.command.unwrap();
    assert_eq!((issued.state, issued.priority, issued.deadline_us), (1, 5, NOW_US + 30_000_000));
    assert_eq!(issued.position.unwrap(), message::LogPosition { index: shard.index.0, ordinal: 0 });
    let Reply::CommandRead(again) = shard.ask(set_level("a/lamp-0", "c1", 99.0, 0)) else { panic!("refused") };
    assert_eq!(again.command.unwrap(), issued);
    assert!(shard.facts.facts.is_empty());
}

#[test]
fn a_wrong_command_is_refused_with_the_field() {
    let mut shard = Shard::with_lamps(1);
    let issue = |change: fn(&mut message::IssueCommand)| {
        let mut request = dimming("a/lamp-0", "c1", 30.0, 0);
        change(&mut request);
        Request::IssueCommand(request)
    };
    for (request, field, expected) in [
        (issue(|request| request.id = "a b".into()), "id", "[A-Za-z0-9-]{1,64}"),
        (issue(|request| request.action = "explode".into()), "action", "no command `explode`, only: set_level"),
        (issue(|request| request.arguments.clear()), "arguments", "`set_level` needs `level`"),
        (issue(|request| request.arguments[0].name = "l".into()), "arguments", "has no argument `l`"),
        (issue(|request| request.arguments.extend_from_within(..)), "arguments", "given twice"),
        (set_level("a/lamp-0", "c1", 101.0, 0), "arguments", "out of range (0 to 100)"),
        (set_level("a/lamp-0", "c1", 1.0, 999), "timeout", "between 1 s and 24 h"),
        (issue(|request| request.priority = 6), "priority", "priority 6"),
        (issue(|request| request.name = "a/none".into()), "", "device `a/none` is not registered"),
    ] {
        let failure = shard.refusal(request);
        assert!(failure.field == field && failure.message.contains(expected), "{failure:?}");
    }
}

#[test]
fn a_command_never_returns_to_an_earlier_state() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(set_level("a/lamp-0", "c1", 30.0, 0));
    let deliver = |shard: &mut Shard| shard.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "c1")]));
    deliver(&mut shard);
    assert_eq!(state_of(&shard, "c1"), Some(CommandState::Delivered));
    shard.ask(acknowledge(0, "c1", 1));
    assert_eq!(state_of(&shard, "c1"), Some(CommandState::Succeeded));
    deliver(&mut shard);
    shard.ask(acknowledge(0, "c1", 2));
    shard.sweep_after(Duration::from_secs(31));
    assert_eq!(state_of(&shard, "c1"), Some(CommandState::Succeeded));
    let counters = shard.state.counters();
    assert_eq!((counters.commands_issued, counters.commands_succeeded, counters.commands_open), (1, 1, 0));
}

/// Cancels a command. Returns the command afterwards, and the number of facts that the cancellation wrote.
fn cancelled(shard: &mut Shard, id: &str) -> (message::Command, usize) {
    let reply = shard.ask(cancel("a/lamp-0", id));
    let Reply::CommandRead(read) = reply else { panic!("{reply:?}") };
    (read.command.unwrap(), shard.facts.facts.len())
}

#[test]
fn only_an_undelivered_command_can_be_cancelled() {
    let mut shard = Shard::with_lamps(1);
    for id in ["waiting", "delivered", "ended"] {
        shard.ask(set_level("a/lamp-0", id, 30.0, 0));
    }
    shard.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "delivered")]));
    shard.ask(acknowledge(0, "ended", 1));
    let (first, facts) = cancelled(&mut shard, "waiting");
    assert_eq!((first.state, facts), (6, 1));
    assert_eq!(first.position.unwrap().index, shard.index.0);
    assert_eq!(cancelled(&mut shard, "waiting"), (first, 0), "once");
    let states = ["delivered", "ended"].map(|id| {
        let (command, facts) = cancelled(&mut shard, id);
        (command.state, facts)
    });
    assert_eq!(states, [(2, 0), (3, 0)]);
    // A cancelled command ignores a later acknowledgement or delivery.
    shard.ask(acknowledge(0, "waiting", 1));
    shard.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "waiting")]));
    assert_eq!(state_of(&shard, "waiting"), Some(CommandState::Cancelled));
    assert_eq!(shard.state.counters().commands_open, 1);
    for (name, id) in [("a/lamp-0", "other"), ("a/none", "waiting")] {
        assert_eq!(shard.refusal(cancel(name, id)).reason(), FailureReason::NotFound, "{name} {id}");
    }
}

#[test]
fn a_command_expires_at_its_deadline_and_its_receipt_an_hour_later() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(set_level("a/lamp-0", "c1", 30.0, 5_000));
    assert_eq!(shard.state.commands_due_us(), Some(NOW_US + 5_000_000));
    shard.now.0 += 4_999_999;
    assert_eq!(shard.commit(|decider| decider.sweep(100)), []);
    shard.now.0 += 1;
    let effects = shard.commit(|decider| decider.sweep(100));
    assert_eq!(effects, [Effect::CommandEnded { device: DeviceNumber(0), id: "c1".into() }]);
    let receipt = command(&shard, "c1").unwrap();
    assert_eq!((receipt.state, receipt.detail.as_str()), (5, "not executed before its deadline"));
    assert_eq!(shard.state.commands_due_us(), Some(shard.now.0 + 3_600_000_000));
    shard.sweep_after(Duration::from_hours(1));
    assert_eq!((command(&shard, "c1"), shard.state.commands_due_us()), (None, None));
}

#[test]
fn a_device_keeps_sixteen_receipts_and_eight_open_commands() {
    let mut shard = Shard::with_lamps(1);
    for number in 0..20 {
        let id = format!("c{number}");
        shard.now.0 += 1;
        shard.ask(set_level("a/lamp-0", &id, 1.0, 0));
        shard.ask(acknowledge(0, &id, 1));
    }
    assert_eq!(shard.state.device(DeviceNumber(0)).unwrap().commands().count(), 16);
    assert_eq!((state_of(&shard, "c3"), state_of(&shard, "c4")), (None, Some(CommandState::Succeeded)));
    for number in 0..8 {
        shard.ask(set_level("a/lamp-0", &format!("open-{number}"), 1.0, 0));
    }
    let failure = shard.refusal(set_level("a/lamp-0", "open-8", 1.0, 0));
    assert_eq!(failure.message, "device `a/lamp-0` has 8 open commands, its limit");
}

#[test]
fn a_sweep_is_bounded_and_goes_on_next_time() {
    let mut shard = Shard::with_lamps(5);
    for lamp in 0..5 {
        shard.ask(set_level(&format!("a/lamp-{lamp}"), "c", 1.0, 1_000));
    }
    shard.now.0 += 1_000_000;
    shard.commit(|decider| decider.sweep(3));
    assert_eq!(shard.state.counters().commands_open, 2);
    shard.commit(|decider| decider.sweep(3));
    assert_eq!(shard.state.counters().commands_open, 0);
}

pub(super) fn step(expected: u64, cursor: u64, lamp: u32) -> message::StepService {
    let at = |index| Some(message::LogPosition { index, ordinal: 0 });
    let command = dimming(&format!("a/lamp-{lamp}"), &format!("lighting-{cursor}"), 20.0, 60_000);
    message::StepService {
        name: "a/lighting".into(),
        kind: "lighting".into(),
        expected: at(expected).filter(|_| expected > 0),
        cursor: at(cursor),
        state: Some(bytes::Bytes::from_static(b"figures")),
        commands: vec![command],
        ..Default::default()
    }
}

pub(super) fn taken(shard: &mut Shard, step: message::StepService) -> message::ServiceStepTaken {
    let reply = shard.ask(Request::StepService(Box::new(step)));
    let Reply::ServiceStepTaken(taken) = reply else { panic!("{reply:?}") };
    taken
}

pub(super) fn set_mode(shard: &mut Shard, mode: &str) {
    shard.ask(patch("a/lighting", "mode", ValueRef::Text(mode), 0));
}

#[test]
fn a_step_must_start_from_the_stored_cursor_of_its_service() {
    let mut shard = Shard::with_lamps(1);
    assert!(!taken(&mut shard, step(0, 6, 0)).steered, "nobody has let it loose");
    assert_eq!(command(&shard, "lighting-6"), None);
    set_mode(&mut shard, "automatic");
    assert!(taken(&mut shard, step(6, 7, 0)).steered);
    assert_eq!(shard.refusal(Request::StepService(Box::new(step(6, 7, 0)))).reason(), FailureReason::Conflict);
    let service = shard.state.service("a/lighting").unwrap();
    assert_eq!((service.cursor.index, service.state.as_ref()), (7, &b"figures"[..]));
    let issued = command(&shard, "lighting-7").unwrap();
    assert_eq!((issued.service.as_str(), issued.priority), ("a/lighting", 5), "a service is no operator");
    let refused = taken(&mut shard, step(7, 8, 55)).refused;
    assert_eq!((refused[0].place, refused[0].failure.as_ref().unwrap().reason()), (0, FailureReason::NotFound));
}

#[test]
fn commands_and_desired_values_of_a_service_end_with_the_service() {
    let mut shard = Shard::with_lamps(2);
    taken(&mut shard, step(0, 6, 0));
    set_mode(&mut shard, "automatic");
    let set = vec![named_value("dimmingLevel", ValueRef::Number(40.0))];
    let patch = message::PatchDesired { name: "a/lamp-1".into(), set, ..Default::default() };
    taken(&mut shard, message::StepService { wishes: vec![patch], ..step(6, 7, 0) });
    let state = |shard: &Shard, id| command(shard, id).unwrap().state;
    assert_eq!(state(&shard, "lighting-7"), CommandState::Accepted.to_message());
    set_mode(&mut shard, "off");
    assert_eq!(state(&shard, "lighting-7"), CommandState::Cancelled.to_message());
    set_mode(&mut shard, "automatic");
    taken(&mut shard, step(7, 8, 0));
    shard.ask(retire("a/lighting"));
    assert_eq!(state(&shard, "lighting-8"), CommandState::Cancelled.to_message());
    let lamp = shard.state.device_named("a/lamp-1").unwrap();
    assert!(
        lamp.desired_values().iter().all(|desired| !desired.holder.is_named("a/lighting")),
        "{:?}",
        lamp.desired_values()
    );
}

#[test]
fn an_oversized_or_invalid_step_is_refused_as_a_whole() {
    let mut shard = Shard::with_lamps(1);
    let with = |change: fn(&mut message::StepService)| {
        let mut step = step(0, 6, 0);
        change(&mut step);
        Request::StepService(Box::new(step))
    };
    for (request, field) in [
        (with(|step| step.state = Some(vec![0; 512 * 1024 + 1].into())), "state"),
        (with(|step| step.commands = vec![step.commands[0].clone(); 20_001]), "wishes"),
        (with(|step| step.kind = "luminaire".into()), "kind"),
        (with(|step| step.name = "a/lamp-0".into()), "name"),
        (with(|step| step.name = "lighting".into()), "name"),
        (with(|step| step.figures = vec![message::NamedValue { name: "joy".into(), ..Default::default() }]), "figures"),
        (
            with(|step| step.items = vec![message::ServiceItem { device: 0, value: vec![0; 16 * 1024 + 1].into() }]),
            "items",
        ),
    ] {
        assert_eq!(shard.refusal(request).field, field);
    }
}

#[test]
fn each_leadership_raises_the_epoch() {
    let mut shard = Shard::new();
    shard.commit(|decider| decider.begin_leadership(NodeId(3)));
    shard.commit(|decider| decider.begin_leadership(NodeId(1)));
    assert_eq!(shard.state.epoch(), crate::Epoch(2));
}

#[test]
fn a_restored_shard_has_a_higher_epoch_than_the_lost_cluster() {
    let mut lost = Shard::new();
    lost.commit(|decider| decider.begin_leadership(NodeId(3)));
    let mut backup = lost.state.clone();
    for _ in 0..5 {
        lost.commit(|decider| decider.begin_leadership(NodeId(1)));
    }
    backup.inherit(kvarter_cluster::LogIndex(9));
    assert!(backup.epoch() > lost.state.epoch());
}

#[test]
fn shard_time_never_goes_back() {
    let mut shard = Shard::new();
    shard.commit(|decider| decider.begin_leadership(NodeId(1)));
    shard.now = Timestamp(5);
    shard.commit(|decider| decider.begin_leadership(NodeId(2)));
    assert_eq!((shard.facts.time_us, shard.state.time()), (NOW_US, Timestamp(NOW_US)));
}

#[test]
fn facts_and_commands_name_the_client_that_caused_them() {
    let mut shard = Shard::with_lamps(1);
    shard.ask_as("client:anna", None, set_level("a/lamp-0", "c1", 40.0, 0));
    assert_eq!(shard.facts.facts[0].caller, "client:anna");
    let command = shard.state.device(DeviceNumber(0)).unwrap().command("c1").unwrap();
    assert_eq!(command.to_command(DeviceNumber(0)).caller, "client:anna");
    // The cluster's own facts name no caller, even if they follow a client's read in the same batch.
    let read = message::ShardRequest::new(ShardId(1), read_twin("a/lamp-0"));
    let read = message::ShardRequest { caller: "client:anna".into(), ..read };
    shard.commit(|decider| {
        assert!(decider.decide(&read).is_none());
        decider.mark_delivered([(DeviceNumber(0), "c1")]);
    });
    assert_eq!((shard.facts.facts.len(), shard.facts.facts[0].caller.as_str()), (1, ""));
    shard.ask(acknowledge(0, "c1", 1));
    let held = shard.state.device(DeviceNumber(0)).unwrap().desired_values()[0].to_message();
    assert_eq!((held.holder.as_str(), held.caller.as_str()), ("command c1", "client:anna"));
}
