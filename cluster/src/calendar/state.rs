//! The cluster's time on one node, from one comparison of the clocks to the next. Pure.

use std::time::Duration;

use tokio::time::Instant;

use super::clocks::{FAR_US, Vote, vote};
use crate::clock::{MINUTE_US, to_micros};
use crate::wire::TimeRecord;

/// How long a jump of the clocks is ignored, because the clocks of a cluster are not all set at the same moment.
const DOUBT: Duration = Duration::from_secs(10);
/// At most this much of the time between two clock comparisons counts as time for which the cluster has run. A longer
/// gap means that the process was suspended.
const STEP_MAX_US: i64 = MINUTE_US;

/// How far this node can rely on its value of the cluster's time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trust {
    /// The node has not yet read the cluster's confirmed time from the meta group, or knows no clock but its own. It
    /// adopts the result of each clock comparison at once, even a jump.
    Provisional,
    /// The clocks have just jumped. For now the cluster's time ignores them and advances with the monotonic clock.
    Doubting {
        since: Instant,
    },
    /// The node uses the time that the clocks show, but neither enough clocks nor an operator have confirmed it. No
    /// data may be destroyed because of it.
    Followed,
    Confirmed,
}

pub(super) struct State {
    /// The cluster's time at the instant `at`.
    time_us: i64,
    at: Instant,
    pub(super) trust: Trust,
    pub(super) vote: Vote,
    /// The meta group's record of the cluster's confirmed time, advanced to the instant `at`. `None` until the node has
    /// read it.
    pub(super) record: Option<TimeRecord>,
    /// Approximately when this node last ran, if it ever did. It stands in for the cluster's confirmed time until that
    /// has been read from the meta group.
    pub(super) last_run_us: Option<i64>,
    /// Number of clocks that must have reached a time to confirm it: two, or one in a single-node cluster.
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

    /// Returns the cluster's time. That is the node's own clock, unless it is far from the time predicted by the last
    /// comparison with the other nodes' clocks.
    pub(super) fn now_us(&self, wall_us: i64, at: Instant) -> i64 {
        let expected_us = self.time_us.saturating_add(self.passed_us(at));
        if wall_us.abs_diff(expected_us) <= FAR_US { wall_us } else { expected_us }
    }

    /// Returns the latest time that enough clocks or an operator have confirmed, up to which data may be destroyed. It
    /// is zero until the node has read the meta group's time record.
    pub(super) fn confirmed_us(&self, now_us: i64, at: Instant) -> i64 {
        match self.record {
            None => 0,
            Some(_) if self.trust == Trust::Confirmed && self.passed_us(at) <= STEP_MAX_US => now_us,
            Some(record) => record.confirmed_us.min(now_us),
        }
    }

    /// Creates the cluster's first record of its confirmed time, once enough clocks agree. That time starts at the
    /// node's last run or, if that is unknown, at `stored_us`, the latest stored timestamp. It never starts later than
    /// the clocks, because older releases stored timestamps from unchecked clocks.
    pub(super) fn begin_record(&mut self, clocks_us: &[i64], stored_us: Option<i64>) {
        let Vote { time_us, is_split, witnesses } = vote(clocks_us, i64::MIN);
        if self.record.is_none() && !is_split && witnesses >= self.witnesses_min {
            let known_us = self.last_run_us.or(stored_us).unwrap_or(time_us);
            self.record = Some(TimeRecord::confirmed_at(known_us.min(time_us)));
        }
    }

    /// Updates the cluster's time and the trust in it from one reading of all clocks. `clocks_us` has the node's own
    /// clock first.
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
