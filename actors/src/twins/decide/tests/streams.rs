//! Streams: which clients may resume them, what they accepted, when they expire.

use kvarter_conventions::time::to_micros;
use proptest::collection::vec;
use proptest::prelude::{any, prop_assert, prop_assert_eq, proptest};

use super::*;
use crate::twins::decide::streams::{CLOSED_MIN_US, REFRESH_PART};

fn totals_of(reply: &Reply) -> message::StreamTotals {
    match reply {
        Reply::StreamOpened(totals) => *totals,
        other => panic!("{other:?}"),
    }
}

/// A request to open a stream. `connection` is the connection's number, or 0 for a client that does not count them.
fn open_by(stream: u128, node: u64, connection: u64) -> Request {
    Request::OpenStream(message::OpenStream { node, connection, ..opening(stream) })
}

/// Node and connection of stream 1, if it is open.
fn place(shard: &Shard) -> Option<(u64, u64)> {
    let stream = shard.state.stream(StreamId(1)).filter(|stream| stream.is_open)?;
    Some((stream.node.0, stream.connection.0))
}

fn expire(shard: &mut Shard) {
    shard.sweep_after(shard.limits.stream_age_max);
}

#[test]
fn a_batch_of_readings_is_accepted_once_and_in_order() {
    let mut shard = Shard::with_lamps(1);
    let rows = [(0, 1, 0, ValueRef::Number(1.0))];
    let gap = shard.refusal(submit(1, 4, 5, &rows));
    assert_eq!(gap.reason(), FailureReason::SequenceGap);
    assert_eq!(gap.totals.as_deref(), Some(&message::StreamTotals::default()));
    shard.ask(submit(1, 0, 5, &rows));
    let totals = message::StreamTotals { sequence: 5, stored: 1, ..Default::default() };
    for (previous, sequence) in [(0, 5), (0, 3), (5, 5)] {
        let again = shard.refusal(submit(1, previous, sequence, &rows));
        assert_eq!((again.reason(), again.totals.as_deref().copied()), (FailureReason::AlreadyAccepted, Some(totals)));
    }
    assert!(matches!(shard.ask(submit(1, 5, 6, &rows)), Reply::ReadingsSubmitted(_)));
    assert_eq!(shard.refusal(submit(2, 0, 1, &rows)).reason(), FailureReason::StreamExpired);
}

#[test]
fn a_stream_is_resumed_on_another_node_by_its_client_alone() {
    let mut shard = Shard::with_lamps(1);
    shard.submit(&[(0, 1, 0, ValueRef::Number(1.0))]);
    assert_eq!(shard.refusal(open(1, "thief", 2)).reason(), FailureReason::Forbidden);
    assert_eq!(totals_of(&shard.ask(open(1, "gateway", 2))).stored, 1);
    assert_eq!(shard.state.stream(StreamId(1)).unwrap().node, NodeId(2));
    // A late close from the stream's previous connection must change nothing.
    shard.ask(close_by(1, 1, 0));
    assert!(shard.facts.facts.is_empty());
    shard.ask(close_by(1, 2, 0));
    assert!(!shard.state.stream(StreamId(1)).unwrap().is_open);
}

#[test]
fn the_end_of_an_older_connection_on_the_same_node_closes_nothing() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(open_by(1, 1, 1));
    // The second connection opens before the close of the first one arrives.
    shard.ask(open_by(1, 1, 2));
    shard.ask(close_by(1, 1, 1));
    assert!(shard.facts.facts.is_empty());
    assert_eq!(place(&shard), Some((1, 2)));
    shard.ask(close_by(1, 1, 2));
    assert_eq!(place(&shard), None);
}

#[test]
fn an_older_connection_does_not_take_a_stream_back_to_its_node() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(open_by(1, 2, 2));
    assert_eq!(shard.refusal(open_by(1, 1, 1)).reason(), FailureReason::Superseded);
    assert_eq!(place(&shard), Some((2, 2)));
}

#[test]
fn an_open_request_that_arrives_after_the_close_of_its_connection_is_refused() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(open_by(1, 1, 1));
    shard.ask(close_by(1, 2, 2));
    assert_eq!(place(&shard), None, "the later connection had taken the place of the first");
    assert_eq!(shard.refusal(open_by(1, 2, 2)).reason(), FailureReason::Superseded);
    shard.ask(open_by(1, 1, 3));
    assert_eq!(place(&shard), Some((1, 3)));
}

#[test]
fn a_stream_without_connection_numbers_is_on_the_node_that_opened_it_last() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(open_by(1, 1, 7));
    shard.ask(open_by(1, 2, 0));
    assert_eq!(place(&shard), Some((2, 0)));
    shard.ask(close_by(1, 1, 0));
    assert_eq!(place(&shard), Some((2, 0)), "of another node");
    shard.ask(close_by(1, 2, 0));
    assert_eq!(place(&shard), None);
    shard.ask(open_by(1, 1, 0));
    assert_eq!(place(&shard), Some((1, 0)));
}

proptest! {
    /// Each connection opens and closes, with any number of repetitions, and the requests arrive in any order.
    #[test]
    fn a_stream_follows_its_latest_connection_in_any_order_of_requests(
        arrivals in vec((1_u64..6, any::<bool>()), 0..40),
        is_over in any::<bool>(),
    ) {
        let mut shard = Shard::with_lamps(1);
        let latest = 6;
        let node = |connection: u64| 1 + connection % 2;
        shard.ask(open_by(1, node(1), 1));
        let middle = arrivals.len() / 2;
        for (arrived, (connection, opens)) in arrivals.into_iter().enumerate() {
            if arrived == middle {
                shard.ask(open_by(1, node(latest), latest));
            }
            let before = place(&shard);
            let ask: fn(u128, u64, u64) -> Request = if opens { open_by } else { close_by };
            let request = ask(1, node(connection), connection);
            shard.ask(request);
            if arrived >= middle {
                prop_assert_eq!(before, place(&shard));
            }
        }
        shard.ask(open_by(1, node(latest), latest));
        prop_assert_eq!(place(&shard), Some((node(latest), latest)));
        if is_over {
            shard.ask(close_by(1, node(latest), latest));
            prop_assert_eq!(place(&shard), None);
            prop_assert_eq!(shard.refusal(open_by(1, node(latest), latest)).reason(), FailureReason::Superseded);
        }
    }
}

#[test]
fn opening_an_open_stream_again_is_free_and_keeps_it_alive() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(open(1, "gateway", 1));
    assert!(shard.facts.facts.is_empty());
    shard.now.0 += to_micros(shard.limits.stream_age_max) / REFRESH_PART;
    shard.ask(open(1, "gateway", 1));
    assert_eq!(shard.state.stream(StreamId(1)).unwrap().used_us, shard.now.0);
}

#[test]
fn a_stream_that_is_opened_again_now_and_then_does_not_expire() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(attach(1, &["a/lamp-0"]));
    for _ in 0..100 {
        // Reopen the stream regularly, as the node that a gateway is connected to does, so that it never expires.
        shard.sweep_after(shard.limits.stream_age_max / 8);
        shard.ask(open(1, "gateway", 1));
    }
    assert!(shard.state.device_named("a/lamp-0").unwrap().connectivity().0);
}

#[test]
fn an_expired_stream_is_not_mistaken_for_a_new_one() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(attach(1, &["a/lamp-0"]));
    assert!(shard.state.device_named("a/lamp-0").unwrap().connectivity().0);
    expire(&mut shard);
    assert!(shard.state.stream(StreamId(1)).is_none());
    let twin = shard.state.device_named("a/lamp-0").unwrap();
    assert_eq!((twin.session(), twin.connectivity()), (None, (false, shard.now.0)));
    assert_eq!(shard.refusal(open(1, "gateway", 1)).reason(), FailureReason::StreamExpired);
    assert_eq!(totals_of(&shard.ask(open_issued(2, NOW_US + 1))), message::StreamTotals::default());
}

#[test]
fn an_unused_stream_can_be_opened_even_after_a_younger_one_has_expired() {
    let mut shard = Shard::with_lamps(1);
    expire(&mut shard);
    let older = message::OpenStream { issued_us: NOW_US - 1, connection: 1, ..opening(2) };
    assert_eq!(shard.refusal(Request::OpenStream(older.clone())).reason(), FailureReason::StreamExpired);
    let unused = message::OpenStream { unused: true, ..older.clone() };
    assert_eq!(totals_of(&shard.ask(Request::OpenStream(unused))), message::StreamTotals::default());
    // Once the stream has been opened in this shard, it expires like any other.
    expire(&mut shard);
    assert_eq!(shard.refusal(Request::OpenStream(older)).reason(), FailureReason::StreamExpired);
}

#[test]
fn a_stream_issued_in_1970_counts_as_expired_even_if_no_stream_has_expired_yet() {
    let mut shard = Shard::with_lamps(1);
    assert_eq!(shard.state.streams_expired_us(), 0);
    for issued_us in [1, 60 * 1_000_000] {
        assert_eq!(shard.refusal(open_issued(9, issued_us)).reason(), FailureReason::StreamExpired, "{issued_us}");
    }
}

fn open_issued(stream: u128, issued_us: i64) -> Request {
    Request::OpenStream(message::OpenStream { issued_us, ..opening(stream) })
}

#[test]
fn an_issue_time_in_the_future_does_not_block_new_streams() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(open_issued(2, i64::MAX));
    expire(&mut shard);
    assert!(shard.state.stream(StreamId(2)).is_none());
    assert!(shard.state.streams_expired_us() <= shard.now.0);
    let now_us = shard.now.0;
    assert_eq!(totals_of(&shard.ask(open_issued(3, now_us))), message::StreamTotals::default());
    // A stream id that was issued before stream 2 expired is still refused as expired.
    assert_eq!(shard.refusal(open_issued(4, NOW_US)).reason(), FailureReason::StreamExpired);
}

#[test]
fn a_future_issue_time_stored_by_an_older_release_does_not_block_new_streams() {
    let mut shard = Shard::with_lamps(1);
    // Write the fact directly, as older nodes did: they accepted any issue time.
    let opened = message::StreamOpened {
        stream: StreamId(2).to_message(),
        client: "gateway".into(),
        node: 1,
        issued_us: i64::MAX,
        ..Default::default()
    };
    shard.commit(|decider| decider.push(fact::Fact::StreamOpened(opened)));
    expire(&mut shard);
    assert_eq!(shard.state.streams_expired_us(), i64::MAX);
    let age_us = to_micros(shard.limits.stream_age_max);
    let now_us = shard.now.0;
    assert_eq!(shard.refusal(open_issued(3, now_us - age_us)).reason(), FailureReason::StreamExpired);
    assert!(matches!(shard.ask(open_issued(3, now_us - age_us + 1)), Reply::StreamOpened(_)));
}

#[test]
fn a_stream_of_a_node_whose_clock_is_a_little_ahead_is_known_as_expired() {
    let mut shard = Shard::with_lamps(1);
    let ticket_us = NOW_US + 400_000;
    shard.ask(open_issued(2, ticket_us));
    expire(&mut shard);
    assert_eq!(shard.refusal(open_issued(2, ticket_us)).reason(), FailureReason::StreamExpired);
}

#[test]
fn a_device_belongs_to_the_stream_that_attached_it_last() {
    let mut shard = Shard::with_lamps(2);
    shard.ask(open(2, "other", 3));
    shard.ask(attach(1, &["a/lamp-0", "a/lamp-1"]));
    let Reply::DevicesAttached(attached) = shard.ask(attach(2, &["a/lamp-1", "a/none"])) else { panic!("refused") };
    assert_eq!((attached.devices[0].device, attached.devices[0].error.as_str()), (1, ""));
    assert_eq!(attached.devices[1].error, "device `a/none` is not registered");
    assert_eq!((reached(&shard, 1), reached(&shard, 2)), (vec![0], vec![1]));
    assert_eq!(shard.refusal(attach(9, &["a/lamp-0"])).reason(), FailureReason::StreamExpired);
}

/// Devices that are reached through a stream, as returned to readers.
fn reached(shard: &Shard, stream: u128) -> Vec<u32> {
    let request = Request::ReadStream(message::ReadStream { stream: StreamId(stream).to_message() });
    match shard.reader().read(&request) {
        Some(Reply::StreamRead(read)) => read.devices,
        other => panic!("{other:?}"),
    }
}

#[test]
fn pending_deliveries_move_to_the_remaining_gateway() {
    for expires in [false, true] {
        let mut shard = Shard::with_lamps(2);
        shard.ask(attach(1, &["a/lamp-0", "a/lamp-1"]));
        shard.ask(open_by(2, 3, 1));
        shard.ask(attach(2, &["a/lamp-0"]));
        shard.ask(set_level("a/lamp-0", "c", 10.0, 0));
        assert_eq!((reached(&shard, 1), reached(&shard, 2)), (vec![1], vec![0]));
        let effects = if expires {
            shard.commit(|decider| {
                decider.expire_stream(StreamId(2));
                std::mem::take(&mut decider.effects)
            })
        } else {
            let [decision] = shard.ask_together([close_by(2, 3, 1)]);
            decision.effects
        };
        assert_eq!(effects, [Effect::Activate(DeviceNumber(0))]);
        assert_eq!((reached(&shard, 1), reached(&shard, 2)), (vec![0, 1], vec![]));
        assert!(shard.state.device_named("a/lamp-0").unwrap().connectivity().0);
    }
}

#[test]
fn a_device_that_is_registered_again_is_attached_to_the_streams_of_its_name() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(open_by(2, 3, 1));
    for stream in [1, 2] {
        shard.ask(attach(stream, &["a/lamp-0"]));
    }
    for number in [2, 3] {
        shard.ask(retire("a/lamp-0"));
        assert_eq!((reached(&shard, 1), reached(&shard, 2)), (vec![], vec![]));
        shard.restart();
        shard.ask(register([device("a/lamp-0", "luminaire")]));
        assert_eq!((reached(&shard, 1), reached(&shard, 2)), (vec![], vec![number]));
    }
    shard.ask(close_by(2, 3, 1));
    assert_eq!(reached(&shard, 1), [3]);
}

proptest! {
    /// Gateways connect, disconnect and expire in any order; leaders change, and replicas are restored from their
    /// pages.
    #[test]
    fn a_device_is_reached_through_the_connected_gateway_that_attached_it_last(
        turns in vec((1_u128..7, 0_u8..5, any::<bool>()), 0..40),
    ) {
        let mut shard = Shard::with_lamps(1);
        let mut there = Vec::new();
        for ((stream, turn, is_restored), connection) in turns.into_iter().zip(1..) {
            shard.now.0 += 1;
            there.retain(|other| *other != stream);
            match turn {
                0 => drop(shard.ask(close_by(stream, 1, connection))),
                1 => shard.commit(|decider| decider.expire_stream(StreamId(stream))),
                _ => {
                    let unused = true;
                    shard.ask(Request::OpenStream(message::OpenStream { connection, unused, ..opening(stream) }));
                    shard.ask(attach(stream, &["a/lamp-0"]));
                    there.push(stream);
                }
            }
            if is_restored {
                shard.restart();
                shard.commit(|decider| decider.begin_leadership(NodeId(1)));
            }
            let lamp = shard.state.device_named("a/lamp-0").unwrap();
            prop_assert_eq!(lamp.connectivity().0, !there.is_empty());
            if let Some(last) = there.last() {
                prop_assert_eq!(lamp.session(), Some(StreamId(*last)));
            }
            let reached: Vec<_> = (1..7).filter(|stream| !reached(&shard, *stream).is_empty()).collect();
            prop_assert!(reached.iter().copied().eq(lamp.session().map(|session| session.0)));
        }
    }
}

#[test]
fn devices_with_work_are_activated_when_they_are_attached_or_their_stream_reopens() {
    let mut shard = Shard::with_lamps(2);
    shard.ask(set_level("a/lamp-1", "c", 10.0, 0));
    let decisions = shard.ask_together([attach(1, &["a/lamp-0", "a/lamp-1"]), open(1, "gateway", 2)]);
    assert_eq!(
        decisions.map(|decision| decision.effects),
        [vec![Effect::Activate(DeviceNumber(1))], vec![Effect::Activate(DeviceNumber(1))]]
    );
}

#[test]
fn a_shard_keeps_a_bounded_number_of_streams() {
    let mut shard = Shard::with_lamps(1);
    shard.limits.streams_max = 1;
    assert_eq!(shard.refusal(open(2, "gateway", 1)).message, "the shard has 1 streams, its limit");
}

#[test]
fn at_the_limit_the_least_recently_used_closed_stream_is_evicted() {
    let mut shard = Shard::with_lamps(1);
    shard.limits.streams_max = 3;
    for stream in [2, 3] {
        shard.now.0 += 1;
        shard.ask(open_issued(stream, NOW_US + 1));
        shard.ask(close_by(stream, 1, 0));
    }
    let later_us = NOW_US + 2 * 1_000_000;
    let refused = shard.refusal(open_issued(4, later_us));
    assert_eq!(refused.reason(), FailureReason::Limit, "those were closed just now");
    shard.now.0 += CLOSED_MIN_US;
    assert!(matches!(shard.ask(open_issued(4, later_us)), Reply::StreamOpened(_)));
    let known: Vec<_> = (1..=4).filter(|id| shard.state.stream(StreamId(*id)).is_some()).collect();
    assert_eq!(known, [1, 3, 4]);
    assert_eq!(shard.refusal(open_issued(2, NOW_US + 1)).reason(), FailureReason::StreamExpired);
}

#[test]
fn at_the_limit_a_stream_without_devices_is_evicted_before_an_older_one_with_devices() {
    let mut shard = Shard::with_lamps(1);
    shard.limits.streams_max = 2;
    let (stream, names) = (StreamId(1).to_message(), vec!["a/lamp-0".to_owned()]);
    shard.ask(Request::AttachDevices(message::AttachDevices { stream, names }));
    shard.ask(close_by(1, 1, 0));
    shard.now.0 += 1;
    shard.ask(open_issued(2, NOW_US + 1));
    shard.ask(close_by(2, 1, 0));
    shard.now.0 += CLOSED_MIN_US;
    shard.ask(open_issued(3, NOW_US + 2));
    assert_eq!([1, 2, 3].map(|id| shard.state.stream(StreamId(id)).is_some()), [true, false, true]);
}
