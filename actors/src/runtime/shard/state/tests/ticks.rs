//! Tests that the readings sent on one tick (the moment at which all busy streams send) become one log entry, which
//! other work may join.

use super::*;

const TICK: Duration = Duration::from_millis(20);
const ARRIVALS: Duration = Duration::from_millis(3);

fn readings(stream: u128, sequence: u64) -> Request {
    samples::submit(stream, sequence - 1, sequence, &[(0, 1, 0, ValueRef::Number(40.0))])
}

pub(super) fn on_tick(stream: u128, sequence: u64) -> Request {
    let Request::SubmitReadings(submit) = readings(stream, sequence) else { unreachable!("they are readings") };
    Request::SubmitReadings(message::SubmitReadings { on_tick: true, ..submit })
}

fn step_of(caller: &str) -> Work {
    let cursor = Some(message::LogPosition { index: 1, ordinal: 0 });
    let (name, kind) = ("a/lighting".to_owned(), "lighting".to_owned());
    let step = Request::StepService(Box::new(message::StepService { name, kind, cursor, ..Default::default() }));
    let request = message::ShardRequest { caller: caller.to_owned(), ..message::ShardRequest::new(ShardId(1), step) };
    Work::Request(Box::new(request))
}

/// Returns a shard with a lamp and the streams 1 and 2, just after it has committed readings of stream 1 on `ticks`
/// consecutive ticks.
fn after_ticks(ticks: u64) -> Shard {
    let mut shard = Shard::leading();
    shard.submit(0, register(1));
    (1..=2).for_each(|stream| shard.submit(0, Request::OpenStream(samples::opening(stream))));
    shard.gather_and_commit();
    for sequence in 1..=ticks {
        shard.at += TICK - ARRIVALS;
        shard.submit(0, on_tick(1, sequence));
        shard.linger();
        shard.commit();
    }
    shard.answers.clear();
    shard
}

#[test]
fn the_readings_of_a_tick_become_one_entry() {
    let mut shard = after_ticks(0);
    shard.submit(1, on_tick(1, 1));
    shard.at += LINGER;
    shard.submit(2, on_tick(2, 1));
    assert_eq!(shard.timer, Some(ARRIVALS));
    shard.linger();
    assert!(shard.is_on_tick);
    shard.commit();
    assert_eq!(shard.answers.len(), 2);
}

#[test]
fn readings_that_are_late_for_their_tick_do_not_wait_for_the_next() {
    let mut shard = after_ticks(0);
    shard.submit(1, on_tick(1, 1));
    shard.linger();
    shard.submit(2, on_tick(2, 1));
    shard.at += ARRIVALS;
    shard.commit();
    assert!(shard.proposed.is_some());
}

#[test]
fn a_command_waits_neither_for_a_tick_nor_for_a_shared_sync() {
    let mut shard = after_ticks(5);
    shard.submit(1, on_tick(1, 6));
    shard.submit(2, command(1, "c"));
    shard.gather();
    assert!(shard.proposed.is_some() && !shard.is_on_tick);
}

#[test]
fn readings_that_are_not_on_a_tick_wait_only_for_the_pause_after_the_last_batch() {
    let mut shard = after_ticks(5);
    shard.submit(1, readings(2, 1));
    assert_eq!(shard.timer, Some(REST));
}

#[test]
fn a_step_of_a_built_in_service_joins_an_expected_tick() {
    let mut shard = after_ticks(5);
    shard.submit_work(1, step_of(""));
    assert_eq!(shard.timer, Some(TICK * 3 / 2 - ARRIVALS), "the tick may not come");
    shard.at += TICK - ARRIVALS;
    shard.submit(2, on_tick(1, 6));
    assert_eq!(shard.timer, Some(ARRIVALS));
    shard.linger();
    shard.commit();
    assert_eq!(shard.answers.len(), 2);
}

#[test]
fn a_step_does_not_wait_if_it_comes_from_a_client_or_no_tick_is_expected() {
    for (ticks, silence, caller) in [(5, LINGER, "client:own"), (4, LINGER, ""), (5, TICK * 2, "")] {
        let mut shard = after_ticks(ticks);
        shard.at += silence;
        shard.submit_work(1, step_of(caller));
        assert!(shard.is_gathering, "{ticks} ticks, {silence:?}, {caller}");
    }
}

#[test]
fn without_a_linger_nothing_waits() {
    let mut shard = after_ticks(0);
    shard.path.pace = Pace::new(Duration::ZERO);
    for sequence in 1..10 {
        shard.submit(0, on_tick(1, sequence));
        shard.gather_and_commit();
        shard.submit(0, readings(2, sequence));
        shard.gather_and_commit();
    }
    assert_eq!(shard.timer, None);
}
