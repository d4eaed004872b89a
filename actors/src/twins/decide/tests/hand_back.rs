//! Tests of handing devices back to local control. However the last desired value ends, the twin keeps a release notice
//! until the gateway has confirmed it.

use kvarter_conventions::time::SECOND_US;

use super::commands::{set_mode, step, taken};
use super::conditions::found;
use super::*;
use crate::alarms::conditions::{Notes, Scan};
use crate::message::{DeliveredValue, HandBack, PatchDesired};

pub(super) const PUMP: &str = "a/pump";
pub(super) const LAMP: &str = "a/lamp";

/// A shard with a stopped pump and a lamp, both attached to stream 1. The service `a/lighting` is automatic.
pub(super) fn shard(hand_back: HandBack) -> Shard {
    let mut shard = Shard::new();
    shard.ask(register([device(PUMP, "pump"), device(LAMP, "luminaire")]));
    connect(&mut shard, 1, hand_back);
    shard.submit(&[(0, 1, 0, ValueRef::Number(0.0))]);
    steer(&mut shard, message::StepService::default());
    set_mode(&mut shard, "automatic");
    shard
}

pub(super) fn connect(shard: &mut Shard, stream: u128, hand_back: HandBack) -> Vec<Effect> {
    let open = Request::OpenStream(message::OpenStream { hand_back: hand_back.into(), ..opening(stream) });
    let [_, attached] = shard.ask_together([open, attach(stream, &[PUMP, LAMP])]);
    attached.effects
}

/// Takes the service's next step, with the desired values and releases of `parts`.
fn steer(shard: &mut Shard, parts: message::StepService) {
    let cursor = shard.state.service("a/lighting").map_or(0, |service| service.cursor.index);
    let message::StepService { wishes: patches, releases, .. } = parts;
    taken(
        shard,
        message::StepService { commands: Vec::new(), wishes: patches, releases, ..step(cursor, cursor + 1, 0) },
    );
}

fn attribute_of(name: &str) -> &'static str {
    if name == PUMP { "speed" } else { "dimmingLevel" }
}

pub(super) fn hold(name: &str, value: f64, priority: Priority, for_s: u64) -> PatchDesired {
    PatchDesired { for_ms: for_s * 1_000, ..desiring(name, attribute_of(name), ValueRef::Number(value), priority) }
}

pub(super) fn release(name: &str, priority: Priority) -> PatchDesired {
    clearing(name, attribute_of(name), priority)
}

pub(super) fn service_holds(shard: &mut Shard, name: &str, value: f64, for_s: u64) {
    let patches = vec![hold(name, value, Priority::Service, for_s)];
    steer(shard, message::StepService { wishes: patches, ..Default::default() });
}

pub(super) fn wait(shard: &mut Shard, seconds: i64) {
    shard.now.0 += seconds * SECOND_US;
    shard.commit(|decider| {
        decider.sweep(100);
        decider.end_abandoned(0, 100)
    });
}

fn confirm(shard: &mut Shard, end_us: i64) {
    let release = Some(message::Release { attribute: 1, value: None, end_us });
    let acknowledgements = vec![message::Acknowledgement { release, ..Default::default() }];
    shard.ask(Request::AcknowledgeCommands(message::AcknowledgeCommands { acknowledgements }));
}

fn number(delivered: &DeliveredValue) -> f64 {
    Value::from_message(delivered.value.as_ref().unwrap()).unwrap().as_ref().number().unwrap()
}

/// What the pump would be sent: each value, and whether it comes with a hand-back to local control.
pub(super) fn sent(shard: &Shard) -> Vec<(f64, bool)> {
    shard.pending(PUMP).desired.iter().map(|delivered| (number(delivered), delivered.is_released)).collect()
}

#[test]
fn each_way_in_which_a_hold_ends_leaves_a_release_for_the_next_gateway() {
    type Ending = fn(&mut Shard);
    let endings: [(&str, Ending); 9] = [
        ("a command is not answered", |shard| {
            shard.ask(Request::IssueCommand(set_speed("lost", 30.0)));
            shard.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "lost")]));
            wait(shard, 30);
        }),
        ("expiry", |shard| {
            shard.patch(hold(PUMP, 30.0, Priority::Operator, 10));
            wait(shard, 10);
        }),
        ("an operator's release", |shard| {
            shard.patch(hold(PUMP, 30.0, Priority::Operator, 0));
            shard.patch(release(PUMP, Priority::Operator));
        }),
        ("a cleared default", |shard| {
            shard.patch(hold(PUMP, 30.0, Priority::Default, 0));
            shard.patch(release(PUMP, Priority::Default));
        }),
        ("a service lets go", |shard| {
            service_holds(shard, PUMP, 30.0, 600);
            let releases = vec![release(PUMP, Priority::Service)];
            steer(shard, message::StepService { releases, ..Default::default() });
        }),
        ("a service leaves automatic", |shard| {
            service_holds(shard, PUMP, 30.0, 0);
            set_mode(shard, "advise");
        }),
        ("a service is gone", |shard| {
            service_holds(shard, PUMP, 30.0, 0);
            wait(shard, 599);
            assert_eq!(sent(shard), [(30.0, false)]);
            wait(shard, 1);
        }),
        ("a service is retired", |shard| {
            service_holds(shard, PUMP, 30.0, 0);
            shard.ask(retire("a/lighting"));
        }),
        ("an order is undone", |shard| {
            shard.submit(&[(0, 1, 1, ValueRef::Number(30.0))]);
            shard.ask(Request::IssueCommand(message::IssueCommand { is_undoable: true, ..set_speed("order", 40.0) }));
            shard.ask(acknowledge(0, "order", 1));
            shard.ask(Request::UndoCommand(message::UndoCommand { name: PUMP.into(), id: "order".into() }));
            assert_eq!(sent(shard), [(30.0, false)], "first it returns to what it had");
            wait(shard, 60);
        }),
    ];
    for (name, end) in endings {
        let mut shard = shard(HandBack::Confirmed);
        end(&mut shard);
        assert_eq!(sent(&shard), [(30.0, true)], "{name}");
        assert!(shard.pending(PUMP).is_diverging, "{name}: it is repeated");
        assert_eq!(connect(&mut shard, 2, HandBack::Confirmed), [Effect::Activate(DeviceNumber(0))], "{name}");
        let end_us = shard.now.0;
        confirm(&mut shard, end_us);
        assert!(!shard.state.device_named(PUMP).unwrap().has_work(), "{name}");
    }
}

#[test]
fn a_late_confirmation_does_not_end_a_later_release_and_a_new_value_does() {
    let mut shard = shard(HandBack::Confirmed);
    shard.patch(hold(PUMP, 30.0, Priority::Operator, 10));
    wait(&mut shard, 10);
    let first_us = shard.now.0;
    shard.patch(hold(PUMP, 20.0, Priority::Operator, 10));
    assert_eq!(sent(&shard), [(20.0, false)]);
    wait(&mut shard, 10);
    confirm(&mut shard, first_us);
    assert_eq!(sent(&shard), [(20.0, true)]);
}

#[test]
fn nothing_is_released_while_another_value_holds_or_where_none_was_held() {
    let mut shard = shard(HandBack::Confirmed);
    shard.patch(release(PUMP, Priority::Operator));
    assert_eq!(sent(&shard), []);
    service_holds(&mut shard, PUMP, 30.0, 600);
    shard.patch(hold(PUMP, 20.0, Priority::Operator, 10));
    wait(&mut shard, 10);
    assert_eq!(sent(&shard), [(30.0, false)]);
}

#[test]
fn a_rate_limit_does_not_delay_a_release() {
    let mut shard = shard(HandBack::Confirmed);
    let mut pump = Kind::clone(shard.catalog.kind("pump").unwrap());
    pump.attributes[0].change_interval_s = 600;
    shard.catalog = [pump].into_iter().collect();
    shard.patch(hold(PUMP, 30.0, Priority::Operator, 0));
    assert_eq!(shard.state.device_named(PUMP).unwrap().desired().next().unwrap().priority, Priority::Limit);
    shard.patch(release(PUMP, Priority::Operator));
    assert_eq!(sent(&shard), [(30.0, true)]);
}

#[test]
fn an_order_to_stay_off_is_delivered_to_a_stopped_pump_and_again_to_a_restarted_gateway() {
    let mut shard = shard(HandBack::Confirmed);
    shard.patch(hold(PUMP, 0.0, Priority::Operator, 0));
    assert_eq!(sent(&shard), [(0.0, false)]);
    assert!(!shard.pending(PUMP).is_diverging, "once is enough");
    assert_eq!(connect(&mut shard, 2, HandBack::Confirmed), [Effect::Activate(DeviceNumber(0))]);
    shard.ask(Request::IssueCommand(set_speed("start", 30.0)));
    assert_eq!(sent(&shard), [], "the old value would undo the command");
}

#[test]
fn a_restarted_gateway_that_tracks_holds_is_sent_a_service_value_without_an_end() {
    for (hand_back, activated) in [(HandBack::Confirmed, 1), (HandBack::Unspecified, 0)] {
        let mut shard = shard(hand_back);
        service_holds(&mut shard, PUMP, 0.0, 0);
        assert_eq!(connect(&mut shard, 2, hand_back).len(), activated);
    }
}

#[test]
fn a_delivered_value_includes_its_successors_for_an_outage() {
    let mut shard = shard(HandBack::Confirmed);
    let course = |shard: &Shard, name| {
        let [first] = &shard.pending(name).desired[..] else { panic!("one value is in force") };
        let step = |it: &DeliveredValue| (number(it), (it.until_us - NOW_US).max(0) / SECOND_US, it.outage_max_s);
        [first].into_iter().chain(&first.following).map(step).collect::<Vec<_>>()
    };
    shard.patch(hold(PUMP, 0.0, Priority::Operator, 0));
    shard.patch(hold(PUMP, 30.0, Priority::Emergency, 10));
    assert_eq!(course(&shard, PUMP), [(30.0, 10, 0), (0.0, 0, 0)]);
    shard.patch(hold(LAMP, 93.0, Priority::Operator, 60));
    assert_eq!(course(&shard, LAMP), [(93.0, 60, 0), (93.0, 960, 0), (100.0, 0, 0)]);
    service_holds(&mut shard, LAMP, 40.0, 0);
    assert_eq!(course(&shard, LAMP), [(93.0, 60, 0), (40.0, 0, 900), (100.0, 0, 0)]);
}

#[test]
fn a_release_that_is_not_confirmed_raises_an_alarm() {
    let has_alarm =
        |shard: &Shard| found(shard).iter().any(|(rule, cause, _)| rule == "not_handed_back" && cause == PUMP);
    for (hand_back, is_at_once) in [(HandBack::Impossible, true), (HandBack::Confirmed, false)] {
        let mut shard = shard(hand_back);
        shard.patch(hold(PUMP, 30.0, Priority::Operator, 10));
        wait(&mut shard, 10);
        assert_eq!((has_alarm(&shard), shard.pending(PUMP).is_diverging), (is_at_once, !is_at_once));
        wait(&mut shard, 120);
        assert!(has_alarm(&shard));
        connect(&mut shard, 2, HandBack::Confirmed);
        assert_eq!(sent(&shard), [(30.0, true)]);
        confirm(&mut shard, NOW_US + 10 * SECOND_US);
        assert!(!has_alarm(&shard));
    }
}

/// What would be sent to the device with this number, also after its retirement.
fn pending_after_retirement(shard: &Shard, device: u32) -> Option<PendingDeliveries> {
    let twin = shard.state.recipient(DeviceNumber(device))?;
    Some(PendingDeliveries::of(twin, shard.catalog.kind(twin.kind()).map(AsRef::as_ref)))
}

/// The texts of the alarm conditions `not_handed_back` of `name`. A full and an incremental scan must agree on them.
fn not_handed_back(shard: &Shard, name: &str) -> Vec<String> {
    let Shard { state, catalog, now, .. } = shard;
    let conditions = Scan::new(state, catalog, *now).finish(&[]).conditions;
    assert_eq!(Scan::with_notes(state, catalog, *now, &mut Notes::default()).finish(&[]).conditions, conditions);
    conditions.into_iter().filter(|it| it.rule == "not_handed_back" && it.cause == name).map(|it| it.text).collect()
}

#[test]
fn a_retired_pump_gets_its_release_until_the_gateway_confirms_it() {
    let mut shard = shard(HandBack::Confirmed);
    shard.patch(hold(PUMP, 80.0, Priority::Operator, 0));
    let [retired] = shard.ask_together([retire(PUMP)]);
    assert!(retired.effects.contains(&Effect::Activate(DeviceNumber(0))));
    assert!(shard.state.device_named(PUMP).is_none());
    shard.restart();
    assert!(shard.state.live_devices().any(|device| device == DeviceNumber(0)), "a new leader goes on");
    let pending = pending_after_retirement(&shard, 0).unwrap();
    assert_eq!((number(&pending.desired[0]), pending.desired[0].is_released), (80.0, true));
    assert!(pending.is_diverging && pending.sessions.len() == 1);
    confirm(&mut shard, NOW_US);
    assert_eq!(pending_after_retirement(&shard, 0), None);
    wait(&mut shard, 120);
    assert!(not_handed_back(&shard, PUMP).is_empty());
}

#[test]
fn a_pump_that_is_retired_while_its_gateway_is_away_gets_its_release_when_that_returns() {
    let mut shard = shard(HandBack::Confirmed).with_ids();
    shard.patch(hold(PUMP, 80.0, Priority::Operator, 0));
    shard.ask(close_by(1, 1, 0));
    shard.ask(retire(PUMP));
    let [reopened] = shard.ask_together([Request::OpenStream(opening(1))]);
    assert!(reopened.effects.contains(&Effect::Activate(DeviceNumber(0))));
}

#[test]
fn a_retired_lamp_gets_its_safe_state_once() {
    let mut shard = shard(HandBack::Confirmed);
    shard.patch(hold(LAMP, 0.0, Priority::Operator, 0));
    shard.ask(retire(LAMP));
    let pending = pending_after_retirement(&shard, 1).unwrap();
    assert_eq!((number(&pending.desired[0]), pending.desired[0].is_released), (100.0, false));
    assert!(!pending.is_diverging);
    shard.register([device(LAMP, "luminaire")]);
    assert_eq!(pending_after_retirement(&shard, 1), None, "it would undo the holds of the new twin");
}

#[test]
fn an_alarm_names_a_retired_device_and_its_last_order_until_it_is_registered_again() {
    for (name, kind, expected) in [(PUMP, "pump", (80.0, true)), (LAMP, "luminaire", (100.0, false))] {
        let mut shard = shard(HandBack::Confirmed).with_ids();
        shard.patch(hold(name, 80.0, Priority::Operator, 0));
        shard.ask(close_by(1, 1, 0));
        shard.ask(retire(name));
        assert!(not_handed_back(&shard, name).is_empty());
        wait(&mut shard, 120);
        let [text] = &not_handed_back(&shard, name)[..] else { panic!("one alarm") };
        assert!(text.contains(attribute_of(name)) && text.contains("80"), "{text}");
        shard.register([device(name, kind)]);
        assert!(not_handed_back(&shard, name).is_empty());
        let delivered = &shard.pending(name).desired[0];
        assert_eq!((number(delivered), delivered.is_released), expected);
    }
}

#[test]
fn a_retirement_keeps_earlier_releases_and_releases_a_command_that_may_have_been_executed() {
    let steerings: [fn(&mut Shard); 2] = [
        |shard| {
            shard.patch(hold(PUMP, 30.0, Priority::Operator, 0));
            shard.patch(release(PUMP, Priority::Operator));
        },
        |shard| {
            shard.ask(Request::IssueCommand(set_speed("open", 30.0)));
            shard.commit(|decider| decider.mark_delivered([(DeviceNumber(0), "open")]));
        },
    ];
    for steer in steerings {
        let mut shard = shard(HandBack::Confirmed);
        steer(&mut shard);
        shard.ask(retire(PUMP));
        assert!(pending_after_retirement(&shard, 0).unwrap().desired[0].is_released);
    }
}

#[test]
fn a_retired_twin_keeps_nothing_if_it_was_not_held() {
    let mut shard = shard(HandBack::Confirmed);
    shard.ask(retire(LAMP));
    assert_eq!(pending_after_retirement(&shard, 1), None);
}
