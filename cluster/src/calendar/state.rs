//! The cluster's time on one node, from one comparison of the clocks to the next. Pure.

use std::time::Duration;

use tokio::time::Instant;

use super::clocks::{FAR_US, Vote, vote};
use crate::clock::{MINUTE_US, to_micros};
use crate::wire::TimeRecord;

/// How long a jump is ignored. The clocks of a cluster are not set at the same moment.
const DOUBT: Duration = Duration::from_secs(10);
/// A longer time between two comparisons was a pause of the process, and is no running time.
const STEP_MAX_US: i64 = MINUTE_US;

/// How much is known about the time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trust {
    /// The node lacks the cluster's record, or any other clock. It follows each new result at once.
    Provisional,
    /// The clocks have just jumped, and the time goes on without them.
    Doubting {
        since: Instant,
    },
    /// The time holds, but nothing may be destroyed by it.
    Followed,
    Confirmed,
}

pub(super) struct State {
    /// The cluster's time at `at`.
    time_us: i64,
    at: Instant,
    pub(super) trust: Trust,
    pub(super) vote: Vote,
    /// The meta group's record, continued until `at`. `None`: it was not read yet.
    pub(super) record: Option<TimeRecord>,
    /// About when this node last ran, if it did. It stands in for the record.
    pub(super) last_run_us: Option<i64>,
    /// The clocks that must show a time: two, or one in a cluster of one node.
    pub(super) witnesses_min: usize,
}

impl State {
    pub(super) fn new(wall_us: i64, last_run_us: Option<i64>, at: Instant) -> Self {
        Self {
            time_us: wall_us,
            at,
            trust: Trust::Provisional,
            vote: Vote::default(),
            record: None,
            last_run_us,
            witnesses_min: 2,
        }
    }

    /// The node's own clock, unless that is far from the cluster's time.
    pub(super) fn now_us(&self, wall_us: i64, at: Instant) -> i64 {
        let expected_us = self.time_us.saturating_add(self.passed_us(at));
        if wall_us.abs_diff(expected_us) <= FAR_US { wall_us } else { expected_us }
    }

    /// Zero until the node has the cluster's record.
    pub(super) fn confirmed_us(&self, now_us: i64, at: Instant) -> i64 {
        match self.record {
            None => 0,
            Some(_) if self.trust == Trust::Confirmed && self.passed_us(at) <= STEP_MAX_US => now_us,
            Some(record) => record.confirmed_us.min(now_us),
        }
    }

    /// Begins a record once enough clocks agree. What the node has stored counts only if it is earlier, since programs
    /// without a record believed any clock.
    pub(super) fn begin_record(&mut self, clocks_us: &[i64], stored_us: Option<i64>) {
        let Vote { time_us, is_split, witnesses } = vote(clocks_us, i64::MIN);
        if self.record.is_none() && !is_split && witnesses >= self.witnesses_min {
            let known_us = self.last_run_us.or(stored_us).unwrap_or(time_us);
            self.record = Some(TimeRecord::confirmed_at(known_us.min(time_us)));
        }
    }

    /// `clocks_us` has the node's own clock first.
    pub(super) fn compare(&mut self, clocks_us: &[i64], at: Instant) {
        let passed_us = self.passed_us(at);
        self.time_us = self.time_us.saturating_add(passed_us);
        self.at = at;
        let Some(record) = &mut self.record else {
            self.vote = vote(clocks_us, self.last_run_us.unwrap_or(i64::MIN));
            self.time_us = self.vote.time_us;
            return;
        };
        record.run(passed_us.min(STEP_MAX_US));
        self.vote = vote(clocks_us, record.earliest_us);
        let followed_us = record.followed_us(self.vote.time_us);
        let has_jumped = self.trust != Trust::Provisional && followed_us.abs_diff(self.time_us) > FAR_US;
        let since = if let Trust::Doubting { since } = self.trust { since } else { at };
        if has_jumped && at.duration_since(since) < DOUBT {
            self.trust = Trust::Doubting { since };
            return;
        }
        self.time_us = followed_us;
        self.trust = if clocks_us.len() < self.witnesses_min {
            Trust::Provisional
        } else if self.vote.witnesses >= self.witnesses_min && record.witness(self.vote.time_us) {
            Trust::Confirmed
        } else {
            Trust::Followed
        };
    }

    fn passed_us(&self, at: Instant) -> i64 {
        to_micros(at.duration_since(self.at))
    }
}
