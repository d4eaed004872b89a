//! Tests of streams against shards. Each reading must be stored exactly once, whatever fails between the two.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_actors::PART_BYTES_MAX;
use kvarter_actors::message::{self, Failure, FailureReason, shard_reply::Reply, shard_request::Request};
use kvarter_api::v1::{CommandAcknowledgement, CommandOutcome, Reading, ReadingBatch, reading};
use kvarter_cluster::ShardId;
use proptest::prelude::*;

use super::attach::Attaching;
use super::shard::Shard;
use super::stream::{BATCH_READINGS_MAX, Ended, Stream};
use super::stream_context::{CallId, Effect};
use super::test_harness::{Chain, Fate, SHARDS, StreamEvent, TICKET, attaching, attachments, batch, id, identity};

fn steps() -> impl Strategy<Value = Vec<StreamEvent>> {
    let fate = prop_oneof![
        4 => Just(Fate::Answered),
        1 => Just(Fate::NotLeader),
        1 => Just(Fate::Overloaded),
        1 => Just(Fate::DiskFull),
        1 => Just(Fate::AppliedUnknown),
        1 => Just(Fate::DelayedUnknown),
    ];
    let step = prop_oneof![
        4 => prop::collection::vec(0_u32..11, 1..6).prop_map(StreamEvent::Send),
        8 => (any::<prop::sample::Index>(), fate).prop_map(|(call, fate)| StreamEvent::Answer(call, fate)),
        1 => any::<prop::sample::Index>().prop_map(StreamEvent::Arrive),
        1 => (0_u32..9).prop_map(StreamEvent::Retire),
        1 => (0_u32..9).prop_map(StreamEvent::Register),
        1 => Just(StreamEvent::Refresh),
        3 => Just(StreamEvent::Tick),
        2 => Just(StreamEvent::Reconnect),
    ];
    prop::collection::vec(step, 0..120)
}

proptest! {
    #[test]
    fn every_reading_is_counted_once(steps in steps(), renewed in prop::collection::vec(0_u32..9, 0..4)) {
        let mut test_harness = Chain::new();
        for step in steps {
            test_harness.step(step);
        }
        test_harness.settle();
        prop_assert!(test_harness.open.is_empty(), "not acknowledged: {:?}", test_harness.open);
        prop_assert!(test_harness.stream.is_idle() && test_harness.stream.may_read());

        // Whatever was retired and registered meanwhile, devices that are registered now can be reached and report.
        for alias in renewed {
            test_harness.step(StreamEvent::Retire(alias));
            test_harness.step(StreamEvent::Register(alias));
        }
        test_harness.send((0..9).collect());
        test_harness.settle();
        for alias in 0..9 {
            let Shard { state, stored, .. } = &test_harness.shards[&ShardId(1 + alias % SHARDS)];
            let twin = state.device_named(&format!("d/{alias}"));
            let is_stored = stored.contains(&id(test_harness.batches.len() as u64, alias as usize));
            prop_assert_eq!((is_stored, twin.is_some_and(|twin| twin.connectivity().0)), (twin.is_some(), twin.is_some()));
        }

        let mut expected = BTreeMap::<ShardId, Vec<(i64, bool)>>::new();
        for (sequence, aliases) in &test_harness.batches {
            for (index, alias) in aliases.iter().enumerate().filter(|(_, alias)| **alias < 9) {
                let (id, is_unsteady) = (id(*sequence, index), test_harness.unsteady.contains(alias));
                expected.entry(ShardId(1 + alias % SHARDS)).or_default().push((id, is_unsteady));
            }
        }
        let mut counted = test_harness.rejected_without_shard.len() as u64;
        for (shard, Shard { state, stored, .. }) in &test_harness.shards {
            // If a device is registered or retired meanwhile, some of its readings are stored and the others rejected.
            let mut expected = expected.remove(shard).unwrap_or_default();
            expected.retain(|(id, is_unsteady)| !is_unsteady || stored.contains(id));
            let expected: Vec<_> = expected.into_iter().map(|(id, _)| id).collect();
            prop_assert_eq!(stored, &expected, "in {}", shard);
            let stream = state.stream(TICKET.id).expect("it was opened");
            prop_assert!(stream.is_open && stream.connection.0 == test_harness.connection, "{} is deaf", shard);
            counted += stream.totals.stored + stream.totals.rejected;
        }
        let sent: usize = test_harness.batches.values().map(Vec::len).sum();
        prop_assert_eq!(counted, sent as u64);
    }
}

#[test]
fn a_gateway_that_lost_its_batches_learns_where_to_continue() {
    let mut test_harness = Chain::settled();
    test_harness.send(vec![0]);
    test_harness.send(vec![1]);
    test_harness.settle();
    // The node freezes while it holds the third batch, and the gateway restarts and loses its own copy of that batch.
    test_harness.send(vec![0, 3]);
    let (_, shard, late) = test_harness.calls.remove(0);
    test_harness.open.clear();
    test_harness.batches.remove(&3);
    test_harness.reconnect();
    test_harness.settle();
    let next: Vec<_> = test_harness.attached.iter().map(|attached| attached.next_sequence).collect();
    assert_eq!(next, [1, 3]);

    let refused = test_harness.shard(shard).answer(late).expect_err("it would use up the number");
    assert_eq!(refused.reason(), FailureReason::Superseded);
    test_harness.send(vec![0]);
    test_harness.settle();
    assert_eq!(test_harness.shard(shard).stored, [id(1, 0), id(3, 0)]);
}

#[test]
fn a_shard_without_a_leader_does_not_delay_the_other_shards() {
    let mut test_harness = Chain::new();
    test_harness.send(vec![0, 1, 2]);
    for _ in 0..50 {
        let next = test_harness.calls.iter().position(|(_, shard, _)| *shard != ShardId(1));
        let leaderless =
            test_harness.calls.iter().position(|(_, shard, _)| *shard == ShardId(1)).expect("it tries again");
        test_harness.answer(leaderless, Fate::NotLeader);
        if let Some(next) = next {
            let next = if next > leaderless { next - 1 } else { next };
            test_harness.answer(next, Fate::Answered);
        }
    }
    assert_eq!(test_harness.open, BTreeSet::from([(1, 0)]));
    test_harness.settle();
    assert!(test_harness.open.is_empty());
}

#[test]
fn waiting_batches_are_merged_into_one_request() {
    let mut test_harness = Chain::settled();
    for _ in 0..4 {
        test_harness.send(vec![0, 3]);
    }
    test_harness.answer(0, Fate::Answered);
    let Request::SubmitReadings(submit) = &test_harness.calls[0].2 else { unreachable!("a part follows") };
    assert_eq!((submit.previous, submit.sequence), (1, 4));
    assert_eq!(submit.readings.as_ref().map(message::Readings::len), Some(6));
}

#[test]
fn batches_with_long_texts_are_sent_in_requests_within_the_shards_size_limit() {
    let mut test_harness = Chain::settled();
    let text = |bytes: usize| Reading {
        value: Some(reading::Value::Text("x".repeat(bytes))),
        ..batch(1, &[0]).readings[0].clone()
    };
    for (sequence, bytes) in [(1, 1), (2, 100), (3, 100), (4, 1_024), (5, 256)] {
        let readings = vec![text(bytes); BATCH_READINGS_MAX];
        test_harness.stream.readings(&ReadingBatch { sequence, readings, ..Default::default() }).expect("a good batch");
    }
    let mut sequences = Vec::new();
    while let Some(effect) = test_harness.stream.next_effect() {
        let Effect::Call { call, request: Request::SubmitReadings(submit), .. } = effect else { continue };
        let readings = submit.readings.expect("readings");
        assert!(readings.payload_bytes() <= PART_BYTES_MAX, "{} bytes", readings.payload_bytes());
        assert_eq!(readings.texts.len(), readings.len(), "no text is lost for the size of its batch");
        sequences.push(submit.sequence);
        let outcomes = vec![1; readings.len()];
        let answer = message::ReadingsSubmitted { outcomes, ..Default::default() };
        test_harness.stream.answered(call, Ok(Reply::ReadingsSubmitted(answer))).expect("the stream goes on");
    }
    assert_eq!(sequences, [1, 3, 4, 5]);
    assert!(test_harness.stream.is_idle());
}

#[test]
fn a_shard_batch_that_was_already_sent_takes_no_further_readings() {
    let mut test_harness = Chain::settled();
    test_harness.send(vec![3]);
    // The failure does not say which sequence number the shard has reached. So the stream is opened again to find out,
    // while the readings wait.
    let (call, shard, submit) = test_harness.calls.remove(0);
    let gap = Failure::new(FailureReason::SequenceGap, "without totals");
    test_harness.stream.answered(call, Err(gap)).expect("the stream goes on");
    test_harness.send(vec![3]);
    assert!(matches!(submit, Request::SubmitReadings(_)) && matches!(test_harness.calls[0].2, Request::OpenStream(_)));
    test_harness.settle();
    assert!(test_harness.open.is_empty());
    assert_eq!(test_harness.shards[&shard].stored, [id(1, 0), id(2, 0)]);
}

#[test]
fn devices_are_attached_in_the_order_of_the_request() {
    let mut test_harness = Chain::new();
    while !test_harness.calls.is_empty() {
        let last = test_harness.calls.len() - 1;
        test_harness.answer(last, Fate::Answered);
    }
    let [attached] = &test_harness.attached[..] else { unreachable!("one answer for one request") };
    assert_eq!(attached.devices.iter().map(|device| device.alias).collect::<Vec<_>>(), (0..9).collect::<Vec<_>>());
    assert!(attached.devices.iter().all(|device| device.error.is_empty() == (device.alias < 6)));
    assert!(attached.devices.iter().all(|device| (device.shard == 0) == (device.alias >= 6)));
}

#[test]
fn readings_of_a_refused_device_do_not_reach_the_next_device_of_its_alias() {
    let mut test_harness = Chain::new();
    test_harness.send(vec![6]);
    // The device is refused while its reading waits, and another device of the same shard takes over the alias.
    while test_harness.attached.is_empty() {
        test_harness.answer(0, Fate::Answered);
    }
    test_harness.attach(vec![attaching(6, "other")]);
    test_harness.settle();
    assert!(test_harness.open.is_empty() && test_harness.shards[&ShardId(1)].stored.is_empty());
    test_harness.send(vec![6]);
    test_harness.settle();
    assert_eq!(test_harness.shards[&ShardId(1)].stored, [id(2, 0)]);
}

#[test]
fn a_device_that_is_retired_and_registered_again_keeps_its_alias() {
    let mut test_harness = Chain::settled();
    for (sequence, alias) in [(1, 3), (2, 6)] {
        // The device with alias 6 was never registered before, so retiring it does nothing.
        test_harness.step(StreamEvent::Retire(alias));
        test_harness.step(StreamEvent::Register(alias));
        test_harness.send(vec![0, alias]);
        test_harness.settle();
        let stored = &test_harness.shards[&ShardId(1)].stored;
        assert_eq!(stored[stored.len() - 2..], [id(sequence, 0), id(sequence, 1)]);
        test_harness.deliver(test_harness.device(&format!("d/{alias}")), sequence);
    }
    assert_eq!(test_harness.commands(), [(3, "e1".to_owned()), (6, "e2".to_owned())]);
}

#[test]
fn a_device_that_is_registered_again_gets_commands_before_it_reports() {
    let mut test_harness = Chain::settled();
    test_harness.step(StreamEvent::Retire(3));
    test_harness.step(StreamEvent::Register(3));
    let device = test_harness.device("d/3");
    assert!(test_harness.shards[&ShardId(1)].state.device_named("d/3").is_some_and(|twin| twin.connectivity().0));
    test_harness.deliver(device, 1);
    assert_eq!(test_harness.commands(), [(3, "e1".to_owned())]);
    test_harness.send(vec![3]);
    test_harness.settle();
    assert_eq!(test_harness.shards[&ShardId(1)].stored, [id(1, 0)]);
}

#[test]
fn refused_attachments_count_towards_the_limit_until_they_are_answered() {
    let mut test_harness = Chain::new();
    let refused =
        || (100..10_100).map(|alias| Attaching { alias, place: Err("no name".to_owned()), is_first: false }).collect();
    let requests = (0..).take_while(|_| {
        test_harness.stream.attach(refused()).expect("a good request");
        test_harness.stream.may_read()
    });
    assert!(requests.take(100).count() < 10, "the first request waits for its shards");
    test_harness.settle();
    assert!(test_harness.stream.may_read() && test_harness.stream.is_idle());
}

#[test]
fn a_protocol_violation_ends_the_stream() {
    let misuse = |result: Result<(), Ended>| matches!(result, Err(Ended::Misuse { .. }));
    let fresh = || Chain::new().stream;
    assert!(misuse(fresh().readings(&batch(0, &[0]))));
    assert!(misuse(fresh().readings(&batch(2, &[0]))));
    assert!(misuse(fresh().readings(&batch(1, &[]))));
    assert!(misuse(fresh().readings(&batch(1, &vec![0; BATCH_READINGS_MAX + 1]))));
    assert!(misuse(fresh().attach(attachments())));
    let alias = Attaching { alias: 1_048_576, place: Err(String::new()), is_first: false };
    assert!(misuse(fresh().attach(vec![alias])));
    let acknowledgement = |outcome: CommandOutcome, detail: &str| CommandAcknowledgement {
        id: "a".to_owned(),
        outcome: outcome.into(),
        detail: detail.to_owned(),
        ..Default::default()
    };
    assert!(misuse(fresh().acknowledgements(vec![acknowledgement(CommandOutcome::Unspecified, "")])));
    assert!(misuse(fresh().acknowledgements(vec![acknowledgement(CommandOutcome::Failed, &"x".repeat(257))])));
    let mut resumed = Stream::new(identity(), true);
    resumed.readings(&batch(7, &[0])).expect("batches before are acknowledged");
    assert!(misuse(resumed.readings(&batch(7, &[0]))));
}

#[test]
fn a_shard_that_forgot_the_stream_ends_it() {
    let mut test_harness = Chain::new();
    let (call, ..) = test_harness.calls.remove(0);
    let answer = Err(Failure::new(FailureReason::StreamExpired, "expired"));
    assert!(matches!(test_harness.stream.answered(call, answer), Err(Ended::Refused(_))));
    let (call, ..) = test_harness.calls.remove(0);
    let reply = Ok(Reply::Done(message::Done::default()));
    assert!(matches!(test_harness.stream.answered(call, reply), Err(Ended::UnexpectedReply { .. })));
}

/// Returns the shard of each pending open request, and whether the request says that this shard never knew the stream.
fn openings(stream: &mut Stream) -> Vec<(ShardId, bool)> {
    let effects = std::iter::from_fn(|| stream.next_effect());
    let opening = |effect| match effect {
        Effect::Call { shard, request: Request::OpenStream(open), .. } => Some((shard, open.unused)),
        _ => None,
    };
    effects.filter_map(opening).collect()
}

#[test]
fn an_open_request_marks_the_stream_as_new_to_a_shard_only_if_that_is_certain() {
    let attaching = |alias: u32, is_first: bool| Attaching { is_first, ..attaching(alias, alias) };
    let mut stream = Stream::new(identity(), true);
    stream.attach(vec![attaching(0, false), attaching(1, true), attaching(3, true)]).expect("a good request");
    assert_eq!(openings(&mut stream), [(ShardId(1), false), (ShardId(2), true)]);
    let call = CallId::ShardSession(super::shard_session::ShardSessionId(1));
    stream.answered(call, Err(Failure::new(FailureReason::Unknown, "lost"))).expect("the stream goes on");
    assert_eq!(openings(&mut stream), [(ShardId(2), true)], "nothing else was asked meanwhile");
    stream.answered(call, Ok(Reply::StreamOpened(Default::default()))).expect("the stream goes on");
    let attached = message::DevicesAttached { devices: vec![message::AttachedDevice::default()] };
    stream.answered(call, Ok(Reply::DevicesAttached(attached))).expect("the stream goes on");
    stream.refresh();
    assert_eq!(openings(&mut stream), [(ShardId(2), false)], "by now the shard has something of it");
    // The gateway names a device from an earlier connection, whose shard cannot be found. Any shard may therefore know
    // the stream already, so the next request to open it must not claim that it is new.
    let lost = Attaching { alias: 9, place: Err("there is no district".to_owned()), is_first: false };
    stream.attach(vec![lost, attaching(2, true)]).expect("a good request");
    assert_eq!(openings(&mut stream), [(ShardId(3), false)]);
}

#[test]
fn a_refresh_reopens_the_stream_between_two_shard_batches() {
    let mut test_harness = Chain::settled();
    test_harness.send(vec![0, 1]);
    test_harness.stream.refresh();
    test_harness.run_effects();
    let opened = |test_harness: &Chain| -> Vec<ShardId> {
        let is_open = |request: &Request| matches!(request, Request::OpenStream(_));
        test_harness.calls.iter().filter(|(.., request)| is_open(request)).map(|(_, shard, _)| *shard).collect()
    };
    assert_eq!(opened(&test_harness), [ShardId(3)], "the others are busy");
    test_harness.send(vec![0]);
    let busy = test_harness.calls.iter().position(|(_, shard, _)| *shard == ShardId(1)).expect("a part is on its way");
    test_harness.answer(busy, Fate::Answered);
    assert_eq!(opened(&test_harness), [ShardId(3), ShardId(1)]);
    test_harness.settle();
    assert!(test_harness.open.is_empty() && test_harness.stream.is_idle());
    assert_eq!(test_harness.shards[&ShardId(1)].stored, [id(1, 0), id(2, 0)]);
}

#[test]
fn retries_back_off_and_respect_the_shards_retry_delay() {
    let mut test_harness = Chain::new();
    let (call, ..) = test_harness.calls[0];
    let mut pauses = Vec::new();
    for retry_after_ms in [0, 0, 0, 700] {
        let failure = Failure { retry_after_ms, ..Failure::new(FailureReason::Overloaded, "full") };
        test_harness.stream.answered(call, Err(failure)).expect("the stream goes on");
        let Some(Effect::Call { pause, .. }) = test_harness.stream.next_effect() else {
            unreachable!("it tries again")
        };
        pauses.push(pause);
    }
    assert_eq!(pauses, [25, 50, 100, 700].map(Duration::from_millis));
}

#[test]
fn a_device_is_attached_and_gets_commands_while_readings_wait_for_a_full_disk() {
    let mut test_harness = Chain::settled();
    test_harness.send(vec![0]);
    test_harness.attach(vec![attaching(12, "other")]);
    test_harness.answer(0, Fate::DiskFull);
    test_harness.answer(0, Fate::Answered);
    test_harness.deliver(test_harness.device("d/other"), 5);
    assert_eq!(test_harness.commands(), [(12, "e5".to_owned())]);
    assert_eq!(test_harness.open.len(), 1);
    test_harness.settle();
    assert!(test_harness.open.is_empty());
}

#[test]
fn deliveries_are_fenced() {
    let mut test_harness = Chain::settled();
    let device = test_harness.device("d/3");
    test_harness.deliver(device, 5);
    test_harness.deliver(device, 4);
    test_harness.deliver(99, 6);
    assert_eq!(test_harness.commands(), [(3, "e5".to_owned())]);
}

#[test]
fn deliveries_to_a_resumed_stream_wait_until_their_device_is_attached() {
    let mut test_harness = Chain::settled();
    let (first, later) = (test_harness.device("d/0"), test_harness.device("d/3"));
    // The shard sends commands as soon as the stream is open, but the gateway attaches its devices one at a time. Each
    // command must wait until its device is attached.
    test_harness.stream = Stream::new(identity(), true);
    test_harness.calls.clear();
    test_harness.attach(vec![attaching(0, 0)]);
    test_harness.answer(0, Fate::Answered);
    test_harness.deliver(first, 5);
    test_harness.deliver(later, 5);
    assert!(test_harness.commands().is_empty());
    test_harness.settle();
    assert_eq!(test_harness.commands(), [(0, "e5".to_owned())]);
    test_harness.attach(vec![attaching(3, 3)]);
    test_harness.settle();
    assert_eq!(test_harness.commands(), [(0, "e5".to_owned()), (3, "e5".to_owned())]);
}

#[test]
fn deliveries_that_wait_for_an_attachment_are_bounded_and_fenced() {
    let mut test_harness = Chain::new();
    let open = test_harness.calls.iter().position(|(_, shard, _)| *shard == ShardId(1)).expect("the lane opens");
    test_harness.answer(open, Fate::Answered);
    // The first shard's device numbers 0 and 1 belong to d/0 and d/3, which are not attached yet.
    test_harness.deliver(0, 4);
    test_harness.deliver(1, 5);
    for _ in 0..300 {
        test_harness.deliver(99, 5);
    }
    test_harness.deliver(0, 6);
    test_harness.settle();
    assert_eq!(test_harness.commands(), [(0, "e6".to_owned())]);
}

#[test]
fn a_release_waits_for_its_device_and_is_confirmed_for_a_gateway_that_confirms_nothing() {
    use kvarter_api::v1::HandBack;
    for (hand_back, confirmed) in [(HandBack::Unspecified, 1), (HandBack::Confirmed, 0)] {
        let mut test_harness = Chain::new();
        test_harness.calls.clear();
        test_harness.stream = Stream::new(super::stream::StreamIdentity { hand_back, ..identity() }, false);
        test_harness.attach(vec![attaching(0, 0)]);
        // The shard's device number 0 is d/0, which is attached later. The other devices are never attached, and their
        // hand-back notices (releases) must not push the one for d/0 out of the buffer.
        for device in 0..300 {
            let release =
                message::DeliveredValue { attribute: 1, until_us: 7, is_released: true, ..Default::default() };
            let desired = message::delivery::Delivery::Desired(message::DesiredDelivery {
                attributes: vec![release],
                ..Default::default()
            });
            let delivery = message::Delivery { device, delivery: Some(desired), ..Default::default() };
            test_harness.stream.deliver(kvarter_actors::StreamDelivery { shard: ShardId(1), epoch: 1, delivery });
        }
        test_harness.settle();
        let expected = vec![super::outbox::confirmation(1, 7); confirmed];
        assert_eq!(test_harness.shards[&ShardId(1)].acknowledged, expected);
    }
}

#[test]
fn acknowledgements_of_commands_wait_for_their_devices_and_are_repeated() {
    let mut test_harness = Chain::new();
    let acknowledgement = |alias, id: &str| CommandAcknowledgement {
        alias,
        id: id.to_owned(),
        outcome: CommandOutcome::Succeeded.into(),
        detail: String::new(),
    };
    test_harness
        .stream
        .acknowledgements(vec![acknowledgement(3, "a"), acknowledgement(6, "refused"), acknowledgement(77, "unknown")])
        .expect("good");
    test_harness.run_effects();
    assert!(!test_harness.calls.iter().any(|(call, ..)| matches!(call, CallId::Outbox(_))));
    while !test_harness.calls.is_empty() {
        let is_first_try = test_harness.shards[&ShardId(1)].acknowledged.is_empty();
        let is_outbox = matches!(test_harness.calls[0].0, CallId::Outbox(_));
        test_harness.answer(0, if is_outbox && is_first_try { Fate::AppliedUnknown } else { Fate::Answered });
    }
    let acknowledged = &test_harness.shards[&ShardId(1)].acknowledged;
    let device = test_harness.device("d/3");
    let expected = message::Acknowledgement { device, id: "a".to_owned(), outcome: 1, ..Default::default() };
    assert_eq!(acknowledged[..], [expected.clone(), expected]);
    assert!(test_harness.stream.is_idle());
}

#[test]
fn the_maximum_sequence_number_is_refused() {
    let mut stream = Stream::new(identity(), true);
    let last = ReadingBatch { sequence: u64::MAX, ..batch(1, &[0]) };
    assert!(matches!(stream.readings(&last), Err(Ended::Misuse { field: "readings.sequence", .. })));
}
