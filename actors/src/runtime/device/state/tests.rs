//! Tests what a device's actor delivers and when, using its pure state without a clock or an actor.

use kvarter_conventions::time::SECOND_US;
use proptest::prelude::*;

use super::*;
use crate::ValueRef;

fn at(now_us: i64) -> DeviceContext {
    DeviceContext { now: Timestamp(now_us), random: 7 }
}

fn session(since_us: i64) -> Option<Session> {
    Some(Session { stream: StreamId(1), node: NodeId(1), connection: ConnectionNumber(1), since_us })
}

fn command(id: &str, deadline_us: i64) -> message::CommandDelivery {
    message::CommandDelivery { id: id.into(), action: "set_level".into(), deadline_us, ..Default::default() }
}

fn pending(session: Option<Session>, commands: &[message::CommandDelivery]) -> DeviceEvent {
    let sessions = session.into_iter().collect();
    DeviceEvent::Observed(PendingDeliveries { sessions, commands: commands.to_vec(), ..Default::default() })
}

fn desired(value: ValueRef<'_>, until_us: i64, is_diverging: bool) -> DeviceEvent {
    let value = Some(value.to_message());
    let desired = vec![message::DeliveredValue { attribute: 1, value, until_us, ..Default::default() }];
    let sessions = session(1).into_iter().collect();
    DeviceEvent::Observed(PendingDeliveries { sessions, desired, is_diverging, ..Default::default() })
}

#[test]
fn a_command_is_delivered_once_until_its_answer_is_overdue() {
    let mut device = DeviceState::default();
    let open = [command("a", 100 * SECOND_US)];
    let first = device.step(pending(session(1), &open), at(SECOND_US));
    assert_eq!(first.deliveries.len(), 1);
    device.step(DeviceEvent::Delivered(Subject::Command("a".into()), Delivered::Written), at(SECOND_US));
    let again = device.step(pending(session(1), &open), at(2 * SECOND_US));
    assert!(again.deliveries.is_empty());
    let wake_at = again.wake_at.expect("a repeat is due some time");
    assert_eq!(device.step(pending(session(1), &open), DeviceContext { now: wake_at, random: 7 }).deliveries.len(), 1);
}

#[test]
fn a_new_connection_gets_all_pending_deliveries_at_once() {
    let mut device = DeviceState::default();
    let open = [command("a", 100 * SECOND_US), command("b", 100 * SECOND_US)];
    assert!(device.step(pending(None, &open), at(0)).deliveries.is_empty());
    assert_eq!(device.step(pending(session(1), &open), at(SECOND_US)).deliveries.len(), 2);
    assert_eq!(device.step(pending(session(2), &open), at(SECOND_US + 1)).deliveries.len(), 2);
}

#[test]
fn a_delivery_that_does_not_reach_one_gateway_is_sent_through_the_next() {
    let mut device = DeviceState::default();
    let sessions: Vec<_> = [1, 2].into_iter().filter_map(session).collect();
    let open = ["a", "b"].map(|id| command(id, 100 * SECOND_US));
    let seen = PendingDeliveries { sessions, commands: open.to_vec(), ..Default::default() };
    let mut ctx = at(0);
    for expected in [1, 2, 1] {
        let intent = device.step(DeviceEvent::Observed(seen.clone()), ctx);
        assert_eq!((intent.session, intent.deliveries.len()), (session(expected), 2));
        for id in ["a", "b"] {
            let failed = DeviceEvent::Delivered(Subject::Command(id.into()), Delivered::NotWritten);
            ctx.now = device.step(failed, ctx).wake_at.expect("it is tried again").max(ctx.now);
        }
        ctx.now.0 += SECOND_US;
    }
}

#[test]
fn a_changed_desired_value_is_sent_without_waiting_for_the_previous_answer() {
    let mut device = DeviceState::default();
    let level_of = |level| desired(ValueRef::Number(level), 0, true);
    assert_eq!(device.step(level_of(10.0), at(0)).deliveries.len(), 1);
    assert!(device.step(level_of(10.0), at(1)).deliveries.is_empty());
    assert_eq!(device.step(level_of(20.0), at(2)).deliveries.len(), 1);
}

#[test]
fn a_refused_delivery_is_not_repeated() {
    let mut device = DeviceState::default();
    let open = [command("a", 100 * SECOND_US)];
    device.step(pending(session(1), &open), at(0));
    let intent = device.step(DeviceEvent::Delivered(Subject::Command("a".into()), Delivered::Refused), at(1));
    assert_eq!(intent.wake_at, None);
    assert!(device.step(pending(session(1), &open), at(90 * SECOND_US)).deliveries.is_empty());
}

#[test]
fn an_actor_with_nothing_to_deliver_is_idle() {
    let mut device = DeviceState::default();
    let open = [command("a", 100 * SECOND_US)];
    assert!(!device.step(pending(session(1), &open), at(0)).is_idle);
    assert!(device.step(pending(session(1), &[]), at(1)).is_idle);
}

#[test]
fn the_actor_of_a_disconnected_device_is_idle_even_with_pending_deliveries() {
    let mut device = DeviceState::default();
    let open = [command("a", 100 * SECOND_US)];
    assert!(device.step(pending(None, &open), at(0)).is_idle);
    assert!(!device.step(pending(session(1), &open), at(1)).is_idle);
    assert!(device.step(pending(None, &open), at(2)).is_idle);
}

proptest! {
    #[test]
    fn no_command_is_delivered_without_session_or_past_its_deadline(
        steps in prop::collection::vec((0i64..40, any::<bool>(), any::<u64>(), 0u8..4), 1..60),
        deadline_s in 1i64..60,
    ) {
        let mut device = DeviceState::default();
        let mut now_us = 0;
        for (seconds, is_connected, random, outcome) in steps {
            now_us += seconds * SECOND_US / 8;
            let ctx = DeviceContext { now: Timestamp(now_us), random };
            let session = is_connected.then(|| session(1)).flatten();
            let open = [command("a", deadline_s * SECOND_US)];
            let intent = device.step(pending(session, &open), ctx);
            if !is_connected || now_us >= deadline_s * SECOND_US {
                prop_assert!(intent.deliveries.is_empty());
            }
            if let Some(wake_at) = intent.wake_at {
                prop_assert!(wake_at.0 > now_us, "a wake in the past would spin");
            }
            let outcome = match outcome {
                0 => Delivered::Written,
                1 => Delivered::NotWritten,
                2 => Delivered::Refused,
                _ => continue,
            };
            device.step(DeviceEvent::Delivered(Subject::Command("a".into()), outcome), ctx);
        }
    }
}

#[test]
fn a_renewed_end_time_is_delivered_once_although_the_device_has_the_value() {
    let mut device = DeviceState::default();
    let renewed = |until_us, is_diverging| desired(ValueRef::Integer(2), until_us, is_diverging);
    let written = || DeviceEvent::Delivered(Subject::Desired, Delivered::Written);
    assert_eq!(device.step(renewed(30, true), at(0)).deliveries.len(), 1);
    assert!(!device.step(written(), at(1)).is_idle, "the device does not report the value yet");
    assert!(device.step(renewed(30, false), at(2)).is_idle);
    assert_eq!(device.step(renewed(60, false), at(3)).deliveries.len(), 1);
    let done = device.step(written(), at(4));
    assert_eq!((done.is_idle, done.wake_at), (true, None));
    assert!(device.step(renewed(60, false), at(100 * SECOND_US)).deliveries.is_empty());
    let DeviceEvent::Observed(same) = renewed(60, false) else { panic!("no observation") };
    let reconnected = PendingDeliveries { sessions: session(2).into_iter().collect(), ..same };
    let again = device.clone().step(DeviceEvent::Observed(reconnected), at(100 * SECOND_US));
    assert_eq!(again.deliveries.len(), 1, "the old connection may have lost it");
    assert_eq!(device.step(renewed(60, true), at(101 * SECOND_US)).deliveries.len(), 1, "it has left the value");
}
