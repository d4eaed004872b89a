//! Decides whether a stream's readings wait for the next tick, the common moment at which all nodes send to the shards.
//! Sending together lets a shard commit the readings of many streams in one log entry. This module does no I/O.
//!
//! Readings wait only if their client pipelines, sending without awaiting acknowledgements, because such a client loses
//! no throughput by the wait. See `actors/docs/decisions/tick.md`.

use std::time::Duration;

use kvarter_cluster::Timestamp;
use kvarter_conventions::time::to_micros;

/// A client is assumed to await its acknowledgements once this many batches in a row arrived with no readings in
/// flight. A shorter run can happen by chance.
const LONE_BATCHES_MIN: u32 = 3;

/// When a gateway stream sends the readings that it has collected for a shard: at once, or on a tick (the common moment
/// at which all nodes send).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Departure {
    AtOnce,
    NextTick,
    /// The tick that the readings waited for has come, so they are sent now.
    ThisTick,
}

/// Observes whether a client sends while earlier readings are not acknowledged.
pub(super) struct Pipelining {
    /// Number of consecutive batches that arrived while no readings were in flight.
    lone_batches: u32,
}

impl Pipelining {
    pub(super) fn new() -> Self {
        Self { lone_batches: LONE_BATCHES_MIN }
    }

    /// Notes that a batch has just arrived, and returns when it should be sent.
    pub(super) fn on_batch(&mut self, readings_in_flight: usize) -> Departure {
        self.lone_batches = if readings_in_flight == 0 { self.lone_batches.saturating_add(1) } else { 0 };
        if self.lone_batches < LONE_BATCHES_MIN { Departure::NextTick } else { Departure::AtOnce }
    }
}

/// Returns the time until the wall clock next shows a multiple of `period`. The result is never more than `period`.
pub(super) fn until_tick(now: Timestamp, period: Duration) -> Duration {
    let period_us = to_micros(period).max(1);
    period.saturating_sub(Duration::from_micros(now.0.rem_euclid(period_us).unsigned_abs()))
}

#[cfg(test)]
mod tests {
    use kvarter_actors::message::{SubmitReadings, shard_request::Request};
    use kvarter_api::v1::{CommandAcknowledgement, CommandOutcome};
    use proptest::prelude::*;
    use prost::Message as _;

    use super::super::test_harness::{Chain, Fate, StreamEvent, batch};
    use super::*;

    const PERIOD: Duration = Duration::from_millis(20);

    fn ticking_chain() -> Chain {
        let mut chain = Chain::settled();
        chain.step(StreamEvent::Tick);
        chain
    }

    /// Returns a harness whose client has sent two batches without waiting. The first is acknowledged, and the second
    /// waits for a tick.
    fn waiting_chain() -> Chain {
        let mut chain = ticking_chain();
        chain.send(vec![0]);
        chain.send(vec![0]);
        chain.answer(0, Fate::Answered);
        assert!(chain.calls.is_empty() && chain.stream.awaits_tick());
        chain
    }

    /// Returns the last sequence number of each submit request in flight, and whether it was sent on a tick.
    fn submitted(chain: &Chain) -> Vec<(u64, bool)> {
        let submits = chain.calls.iter().filter_map(|(_, _, request)| match request {
            Request::SubmitReadings(submit) => Some((submit.sequence, submit.on_tick)),
            _ => None,
        });
        submits.collect()
    }

    #[test]
    fn a_client_that_awaits_its_acknowledgements_never_waits_for_a_tick() {
        let mut chain = ticking_chain();
        for sequence in 1..10 {
            chain.send(vec![0, 1]);
            assert_eq!(submitted(&chain), [(sequence, false); 2]);
            chain.settle();
        }
    }

    #[test]
    fn readings_of_a_busy_client_go_to_all_shards_on_the_tick() {
        let mut chain = waiting_chain();
        chain.send(vec![0, 1]);
        assert!(chain.calls.is_empty());
        chain.step(StreamEvent::Tick);
        assert_eq!(submitted(&chain), [(3, true); 2]);
        assert!(!chain.stream.awaits_tick());
    }

    #[test]
    fn readings_that_miss_their_tick_behind_a_slow_commit_follow_it_at_once() {
        let mut chain = waiting_chain();
        chain.step(StreamEvent::Tick);
        chain.send(vec![0]);
        chain.step(StreamEvent::Tick);
        chain.send(vec![0]);
        chain.answer(0, Fate::Answered);
        assert_eq!(submitted(&chain), [(4, true)]);
    }

    #[test]
    fn a_full_shard_batch_does_not_wait_for_the_tick() {
        let mut chain = waiting_chain();
        for sequence in 3..10 {
            chain.stream.readings(&batch(sequence, &[0; 4_096])).unwrap();
        }
        chain.run_effects();
        assert_eq!(submitted(&chain), [(8, false)]);
    }

    #[test]
    fn a_client_that_fills_half_of_its_window_does_not_wait_for_the_tick() {
        let mut chain = waiting_chain();
        for sequence in 3..=10 {
            chain.stream.readings(&batch(sequence, &[0, 1].repeat(2_048))).unwrap();
        }
        chain.run_effects();
        assert_eq!(submitted(&chain), [(10, false); 2]);
    }

    #[test]
    fn readings_do_not_wait_behind_the_acknowledgement_of_a_command() {
        let mut chain = waiting_chain();
        let outcome = CommandOutcome::Succeeded.into();
        let acknowledgement = CommandAcknowledgement { id: "c".to_owned(), outcome, ..Default::default() };
        chain.stream.acknowledgements(vec![acknowledgement]).unwrap();
        chain.run_effects();
        let requests: Vec<_> = chain.calls.iter().map(|(_, _, request)| request).collect();
        assert!(matches!(requests[..], [Request::SubmitReadings(_), Request::AcknowledgeCommands(_)]));
    }

    #[test]
    fn a_client_that_begins_to_await_its_acknowledgements_no_longer_waits_for_ticks() {
        let mut chain = waiting_chain();
        for _ in 0..LONE_BATCHES_MIN {
            chain.settle();
            chain.send(vec![0]);
        }
        assert_eq!(submitted(&chain), [(5, false)]);
    }

    #[test]
    fn readings_from_an_older_release_are_not_marked_as_on_a_tick() {
        let released = [0x10, 1, 0x18, 2, 0x28, 1];
        let submit = SubmitReadings::decode(&released[..]).unwrap();
        assert!(submit.attaches_again && !submit.on_tick);
    }

    proptest! {
        #[test]
        fn the_next_tick_is_within_a_period_whatever_the_clock_shows(now_us: i64) {
            let wait = until_tick(Timestamp(now_us), PERIOD);
            prop_assert!(!wait.is_zero() && wait <= PERIOD);
            prop_assert_eq!((i128::from(now_us) + i128::try_from(wait.as_micros()).unwrap()) % 20_000, 0);
        }
    }
}
