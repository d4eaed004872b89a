//! The clock of a shard that this node leads. It dates decisions and determines what is due.

use std::time::Duration;

use kvarter_cluster::Timestamp;
use kvarter_conventions::time::SECOND_US;
use tokio::time::Instant;

/// How far a shard's time may be ahead of the cluster's before it is turned back. Below this, the shard waits for the
/// cluster's time to catch up.
const AHEAD_MAX_US: i64 = 10 * SECOND_US;

/// Whether a shard's clock is so far ahead of the cluster's time that it must be set back.
pub(super) fn is_far_ahead(shard_time: Timestamp, cluster_time: Timestamp) -> bool {
    shard_time.0.saturating_sub(cluster_time.0) > AHEAD_MAX_US
}

/// A shard's clock, which never goes back during a leadership. It normally follows the cluster's time. If the facts in
/// the log are ahead of that, it continues from their time at half speed until the cluster catches up. It does not
/// simply stop, because then no command would expire.
#[derive(Default)]
pub(super) struct ShardTime {
    /// The last returned time.
    last: Option<(Timestamp, Instant)>,
}

impl ShardTime {
    /// The time at the moment `at`, when the wall clock is at `wall` and the newest applied fact has the time `facts`.
    pub(super) fn now(&mut self, wall: Timestamp, facts: Timestamp, at: Instant) -> Timestamp {
        let half = |passed: Duration| i64::try_from(passed.as_micros() / 2).unwrap_or(i64::MAX);
        let went_on =
            self.last.map(|(last, then)| Timestamp(last.0.saturating_add(half(at.saturating_duration_since(then)))));
        let now = wall.max(facts).max(went_on.unwrap_or_default());
        // Store the time only if it has advanced. Each call may round off a fraction of a microsecond, and these losses
        // must not add up.
        if self.last.is_none_or(|(last, _)| last < now) {
            self.last = Some((now, at));
        }
        now
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::HOUR_US;

    use super::*;

    const START: Timestamp = Timestamp(1_767_225_600_000_000);

    fn later(time: Timestamp, us: i64) -> Timestamp {
        Timestamp(time.0 + us)
    }

    #[test]
    fn shard_time_follows_a_wall_clock_that_is_ahead_of_the_facts() {
        let (mut time, start) = (ShardTime::default(), Instant::now());
        assert_eq!(time.now(START, Timestamp::default(), start), START);
        assert_eq!(time.now(later(START, 9), START, start + Duration::from_micros(9)), later(START, 9));
    }

    #[test]
    fn shard_time_runs_at_half_speed_until_the_wall_clock_catches_up_with_the_facts() {
        let (mut time, start) = (ShardTime::default(), Instant::now());
        let ahead = later(START, HOUR_US);
        let mut facts = ahead;
        for second in 0..=7_200u32 {
            let (passed, at) = (i64::from(second) * 1_000_000, start + Duration::from_secs(second.into()));
            // Feed the result back as the time of the newest fact, as if a fact were written every second.
            facts = time.now(later(START, passed), facts, at);
            assert_eq!(facts, later(ahead, passed / 2));
        }
        assert_eq!(facts, later(START, 2 * HOUR_US), "it is the wall clock's again");
        let at = start + Duration::from_secs(7_300);
        assert_eq!(time.now(later(START, 7_300_000_000), facts, at), later(START, 7_300_000_000));
    }

    #[test]
    fn shard_time_does_not_go_back_with_the_wall_clock() {
        let (mut time, start) = (ShardTime::default(), Instant::now());
        time.now(START, Timestamp::default(), start);
        let at = |us| start + Duration::from_micros(us);
        assert_eq!(time.now(later(START, -400_000), START, at(10)), later(START, 5));
        assert_eq!((11..=13).map(|us| time.now(later(START, -400_000), START, at(us)).0 - START.0).max(), Some(6));
    }
}
