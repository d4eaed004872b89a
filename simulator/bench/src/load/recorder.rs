//! Records the answers to all clients of a load with one clock: in total, by second, and by Raft group.
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_simulator::{Latencies, LatencySummary};
use serde::Serialize;

use super::course::Phase;

/// Number of a Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Group(pub(crate) u32);

/// One second of a load. Answers count in the second in which they arrived.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct LoadSecond {
    /// Its end, from the start of the load.
    pub until_s: u32,
    pub acknowledged: u64,
    pub rejected: u64,
    pub disconnects: u64,
    #[serde(flatten)]
    pub latency: LatencySummary,
}

/// All times are relative to the start of the load.
#[derive(Debug, Default)]
pub(crate) struct AnswerRecorder {
    pub(crate) sent: u64,
    pub(super) answered: u64,
    pub(crate) accepted: u64,
    /// Records that were accepted after the warm-up and before the end.
    pub(crate) measured: u64,
    /// From the moment a record was due, or its request began if there is no schedule, to its answer. Only for records
    /// due after the warm-up.
    pub(crate) latencies: Latencies,
    pub(crate) last_answer: Duration,
    /// Requests without an answer.
    pub(crate) errors: u64,
    pub(crate) last_error: Option<String>,
    pub(super) disconnects: u64,
    seconds: Seconds,
    groups: BTreeMap<Group, Silence>,
}

/// Only the current second has a histogram.
#[derive(Debug)]
struct Seconds {
    complete: Vec<LoadSecond>,
    latencies: Latencies,
    rejected: u64,
    disconnects: u64,
}

/// Of one group.
#[derive(Clone, Copy, Debug)]
struct Silence {
    since: Duration,
    longest: Duration,
}

impl AnswerRecorder {
    /// Records an answer of `group` at `now`: when each record was due, and whether it was accepted.
    pub(super) fn answered(
        &mut self,
        phase: &Phase,
        (group, now): (Group, Duration),
        answers: impl Iterator<Item = (Duration, bool)>,
    ) {
        let silence = self.groups.entry(group).or_insert(Silence { since: now, longest: Duration::ZERO });
        silence.longest = silence.longest.max(now.saturating_sub(silence.since));
        silence.since = now;
        self.last_answer = self.last_answer.max(now);
        let is_measured = (phase.warm_up..phase.duration).contains(&now);
        let second = self.seconds.advance(now);
        for (due, is_accepted) in answers {
            let latency = now.saturating_sub(due);
            second.latencies.record(latency);
            if due >= phase.warm_up {
                self.latencies.record(latency);
            }
            second.rejected += u64::from(!is_accepted);
            self.answered += 1;
            self.accepted += u64::from(is_accepted);
            self.measured += u64::from(is_accepted && is_measured);
        }
    }

    pub(super) fn failed(&mut self, now: Duration, error: String) {
        self.last_answer = self.last_answer.max(now);
        self.errors += 1;
        self.last_error = Some(error);
    }

    pub(super) fn disconnected(&mut self, now: Duration) {
        self.disconnects += 1;
        self.seconds.advance(now).disconnects += 1;
    }

    /// Includes seconds without answers.
    pub(super) fn seconds(&self) -> Vec<LoadSecond> {
        let current = Some(self.seconds.current()).filter(|second| second.acknowledged + second.disconnects > 0);
        self.seconds.complete.iter().copied().chain(current).collect()
    }

    /// The last second that is complete at `now`; all zero during the first.
    pub(super) fn last_second(&mut self, now: Duration) -> LoadSecond {
        self.seconds.advance(now).complete.last().copied().unwrap_or_default()
    }

    /// Resets the longest silences to those that last at `now`.
    pub(crate) fn forget_silences(&mut self, now: Duration) {
        for silence in self.groups.values_mut() {
            silence.longest = now.saturating_sub(silence.since);
        }
    }

    /// The longest silence of any of `groups`. One that still lasts at `now` counts if it is longer than `open_min`.
    /// `None` if none of the groups ever answered.
    pub(crate) fn longest_silence(
        &self,
        groups: &BTreeSet<Group>,
        now: Duration,
        open_min: Duration,
    ) -> Option<Duration> {
        let silences = groups.iter().filter_map(|group| self.groups.get(group));
        let longest = silences.map(|silence| {
            let open = now.saturating_sub(silence.since);
            if open > open_min { open } else { silence.longest }
        });
        longest.max()
    }
}

impl Default for Seconds {
    fn default() -> Self {
        Self { complete: Vec::new(), latencies: Latencies::coarse(), rejected: 0, disconnects: 0 }
    }
}

impl Seconds {
    /// Completes the seconds that have ended by `now`.
    fn advance(&mut self, now: Duration) -> &mut Self {
        while (self.complete.len() as u64) < now.as_secs() {
            self.complete.push(self.current());
            let complete = std::mem::take(&mut self.complete);
            *self = Self { complete, ..Self::default() };
        }
        self
    }

    fn current(&self) -> LoadSecond {
        LoadSecond {
            until_s: u32::try_from(self.complete.len() + 1).unwrap_or(u32::MAX),
            acknowledged: self.latencies.count(),
            rejected: self.rejected,
            disconnects: self.disconnects,
            latency: self.latencies.summary(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::course::Pace;

    const PHASE: Phase = Phase::new(Pace::Saturating, 1, Duration::from_secs(60), Duration::ZERO);

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn a_second_without_answers_still_appears_in_the_time_series() {
        let mut recorder = AnswerRecorder::default();
        recorder.answered(&PHASE, (Group(1), ms(200)), [(ms(193), true), (ms(193), false)].into_iter());
        recorder.disconnected(ms(2_999));
        let seconds = recorder.seconds();
        let counts: Vec<_> = seconds.iter().map(|second| (second.until_s, second.acknowledged)).collect();
        assert_eq!(counts, [(1, 2), (2, 0), (3, 0)]);
        assert_eq!((seconds[0].rejected, seconds[2].disconnects), (1, 1));
        assert!((seconds[0].latency.p50_ms - 7.0).abs() < 0.1);
        assert_eq!(recorder.last_second(ms(3_001)), seconds[2]);
    }

    #[test]
    fn the_longest_silence_is_measured_from_the_last_answer_before_a_kill() {
        let mut recorder = AnswerRecorder::default();
        let record = |recorder: &mut AnswerRecorder, answers: &[(u32, u64)]| {
            for (group, at) in answers {
                recorder.answered(&PHASE, (Group(*group), ms(*at)), [(ms(*at), true)].into_iter());
            }
        };
        record(&mut recorder, &[(1, 0), (2, 0), (3, 0), (1, 900), (2, 900), (3, 900)]);
        recorder.forget_silences(ms(1_000));
        record(&mut recorder, &[(1, 1_700), (2, 1_010), (3, 4_000), (1, 1_720), (2, 5_000)]);
        let longest = |group, now| recorder.longest_silence(&BTreeSet::from([Group(group)]), ms(now), ms(6_000));
        assert_eq!(longest(1, 1_730), Some(ms(800)), "from before the kill");
        assert_eq!(longest(1, 60_000), Some(ms(58_280)), "never heard again");
        assert_eq!(longest(9, 5_000), None);
    }
}
