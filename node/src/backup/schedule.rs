//! When the next backup begins. Pure.
//!
//! A part that starts asks the cluster's record, so a restart or a move neither skips a backup nor adds one. After that
//! its own monotonic clock decides, so that neither a lost record nor a wrong wall clock makes backups pile up.

use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::ClusterStatus;
use kvarter_conventions::Backoff;
use kvarter_kit::time::from_message;

/// Long enough for an election, and for a portal that starts at the same time to create its store.
const FIRST_RETRY: Duration = Duration::from_secs(20);

pub(super) struct Schedule {
    every: Duration,
    /// Consecutive backups that have failed, wholly or in a part.
    failures: u32,
}

impl Schedule {
    pub(super) fn new(every: Duration) -> Self {
        Self { every, failures: 0 }
    }

    /// The pause of a part that has just started. `now` is the cluster's time.
    pub(super) fn first_pause(&self, status: &ClusterStatus, now: Timestamp) -> Duration {
        let Some(last) = status.failed_backup.or(status.latest_backup) else { return Duration::ZERO };
        // The start may follow a repair of the settings.
        let is_complete = status.failed_backup.is_none() && status.latest_backup_lacks.is_empty();
        let interval = if is_complete { self.every } else { self.retries().longest(1) };
        // A backup that is dated in the future may have any age.
        let age = Duration::try_from(now.duration_since(from_message(last))).unwrap_or(Duration::MAX);
        interval.saturating_sub(age)
    }

    /// The pause after a backup that `took` so long.
    pub(super) fn after_success(&mut self, took: Duration) -> Duration {
        self.failures = 0;
        self.every.saturating_sub(took)
    }

    pub(super) fn after_failure(&mut self, random: u64) -> Duration {
        self.failures = self.failures.saturating_add(1);
        self.retries().delay(self.failures, random)
    }

    fn retries(&self) -> Backoff {
        Backoff { first: FIRST_RETRY, max: self.every / 2 }
    }
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;
    use kvarter_kit::time::to_message;

    use super::*;

    const EVERY: Duration = Duration::from_mins(15);
    const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);

    fn backed_up(seconds_ago: i64) -> ClusterStatus {
        let began = to_message(NOW - SignedDuration::from_secs(seconds_ago));
        ClusterStatus { latest_backup: Some(began), ..ClusterStatus::default() }
    }

    fn first_pause_s(status: &ClusterStatus) -> u64 {
        Schedule::new(EVERY).first_pause(status, NOW).as_secs()
    }

    #[test]
    fn a_start_continues_the_schedule_of_the_cluster() {
        assert_eq!(first_pause_s(&ClusterStatus::default()), 0);
        assert_eq!(first_pause_s(&backed_up(0)), 900);
        assert_eq!(first_pause_s(&backed_up(600)), 300);
        assert_eq!(first_pause_s(&backed_up(86_400)), 0);
    }

    #[test]
    fn a_backup_that_is_dated_in_the_future_delays_no_other() {
        assert_eq!(first_pause_s(&backed_up(-86_400)), 0);
    }

    #[test]
    fn a_start_soon_repeats_a_backup_that_has_failed_or_is_partial() {
        assert_eq!(first_pause_s(&ClusterStatus { failed_backup: backed_up(5).latest_backup, ..backed_up(60) }), 15);
        assert_eq!(first_pause_s(&ClusterStatus { latest_backup_lacks: vec!["photos".into()], ..backed_up(5) }), 15);
    }

    #[test]
    fn retries_slow_down_but_stay_sooner_than_the_interval() {
        let mut schedule = Schedule::new(EVERY);
        let pauses: Vec<_> = (0..40).map(|_| schedule.after_failure(0)).collect();
        assert!(pauses.is_sorted() && pauses[0] <= FIRST_RETRY && pauses[39] > FIRST_RETRY && pauses[39] < EVERY);
        assert_eq!(schedule.after_success(Duration::from_mins(1)), Duration::from_mins(14));
        assert_eq!(schedule.after_failure(0), pauses[0]);
    }
}
