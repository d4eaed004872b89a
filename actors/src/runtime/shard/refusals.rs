//! Counts refused requests, and assigns each a time for its retry. The retries are spaced out, which bounds the cost of
//! refusing requests however many callers there are. [`Turns`] is pure.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use crate::Criticality;
use crate::runtime::shard::admission::RequestOrigin;

/// Spacing between the retry times that are assigned to refused requests of the same criticality. Calls and gateway
/// streams are spaced separately. Refusing a request takes about a tenth of this time.
const INTERVAL: Duration = Duration::from_millis(1);

/// Maximum retry delay on top of the minimum delay. When all retry times within this span are assigned, further retries
/// get a random time within it.
const AWAY_MAX: Duration = Duration::from_secs(5);

/// The refusals of a node since it started.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    counts: [AtomicU64; Criticality::ALL.len()],
    call_turns: Mutex<Turns>,
    /// Retry times for gateway streams, kept apart from those for calls. Otherwise, during a flood of calls, each
    /// refusal would delay a stream by [`AWAY_MAX`], and its client would soon start over.
    stream_turns: Mutex<Turns>,
}

impl Refusals {
    /// Counts a refusal, and returns the time after which the caller may retry.
    pub(crate) fn refuse(
        &self,
        origin: RequestOrigin,
        criticality: Criticality,
        now: Instant,
        random: u64,
    ) -> Duration {
        self.counts[criticality as usize].fetch_add(1, Ordering::Relaxed);
        let turns = match origin {
            RequestOrigin::Call => &self.call_turns,
            RequestOrigin::Stream => &self.stream_turns,
        };
        turns.lock().unwrap_or_else(PoisonError::into_inner).after(criticality, now, random)
    }

    /// Number of refused requests of this `criticality`.
    pub(crate) fn of(&self, criticality: Criticality) -> u64 {
        self.counts[criticality as usize].load(Ordering::Relaxed)
    }
}

/// The assigned times for retries.
#[derive(Debug, Default)]
struct Turns {
    /// The latest retry time that has been assigned, for each criticality.
    last: [Option<Instant>; Criticality::ALL.len()],
}

impl Turns {
    /// Returns the retry delay for a request that is refused `now`. `random` adds jitter.
    fn after(&mut self, criticality: Criticality, now: Instant, random: u64) -> Duration {
        let least = least(criticality);
        let last = &mut self.last[criticality as usize];
        let turn = last.map_or(now, |last| last.max(now)) + INTERVAL;
        let spread =
            |time: Duration| Duration::from_micros(random % (u64::try_from(time.as_micros()).unwrap_or(0) + 1));
        if turn - now > AWAY_MAX {
            return least + spread(AWAY_MAX);
        }
        *last = Some(turn);
        least + (turn - now) + spread(least)
    }
}

/// Returns the minimum retry delay, which is longer for less critical requests.
fn least(criticality: Criticality) -> Duration {
    Duration::from_millis(match criticality {
        Criticality::Low => 400,
        Criticality::Normal => 100,
        Criticality::High => 50,
        Criticality::Vital => 25,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_retries_of_refused_requests_are_spaced_out() {
        let (mut turns, now) = (Turns::default(), Instant::now());
        let mut after = |now| turns.after(Criticality::High, now, 0);
        let first = after(now);
        let waits: Vec<_> = (0..1_000).map(|_| after(now)).collect();
        assert!(waits.is_sorted());
        assert_eq!(*waits.last().unwrap() - first, INTERVAL * 1_000);
        // Once all assigned retry times have passed, the delay is back at its minimum.
        assert_eq!(after(now + AWAY_MAX), first);
    }

    #[test]
    fn a_refused_stream_does_not_wait_behind_refused_calls() {
        let (refusals, now) = (Refusals::default(), Instant::now());
        let refuse = |origin| refusals.refuse(origin, Criticality::High, now, 0);
        let first = refuse(RequestOrigin::Call);
        let last = (0..4_000).map(|_| refuse(RequestOrigin::Call)).max();
        assert_eq!(last, Some(first + INTERVAL * 4_000));
        assert_eq!(refuse(RequestOrigin::Stream), first);
        assert_eq!(refusals.of(Criticality::High), 4_002);
    }

    #[test]
    fn the_retry_delay_is_bounded() {
        let (mut turns, now) = (Turns::default(), Instant::now());
        for random in 0..100_000 {
            for criticality in Criticality::ALL {
                let after = turns.after(criticality, now, random * 7_919);
                assert!((least(criticality)..=least(criticality) * 2 + AWAY_MAX).contains(&after), "{after:?}");
            }
        }
    }

    #[test]
    fn less_critical_requests_are_retried_later() {
        let (mut turns, now) = (Turns::default(), Instant::now());
        let waits = Criticality::ALL.map(|each| turns.after(each, now, 0));
        assert!(waits.iter().rev().is_sorted(), "{waits:?}");
    }
}
