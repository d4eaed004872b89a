//! When a part that has failed starts again, and when it leaves that to another server. Pure.

use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::Instant;

use crate::lease::Intent;

const BACKOFF: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(30) };
/// Failures are forgotten when the part has run, or stood by, for this long.
const STEADY: Duration = Duration::from_secs(60);
/// After so many failures in a row, the cause may be this server.
const YIELD_FAILURES_MIN: u32 = 3;
/// Time for a standby to take the lease.
const YIELD_PAUSE_MIN: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Restarts {
    /// In a row.
    failures: u32,
    /// The last start, or the next one.
    start_at: Option<Instant>,
    is_yielding: bool,
}

impl Restarts {
    pub(super) fn has_failed(&self, now: Instant) -> bool {
        self.failures > 0 && self.start_at.is_some_and(|at| now < at + STEADY)
    }

    /// That of a part which does not run.
    pub(super) fn intent(&self, now: Instant) -> Intent {
        if self.start_at.is_none_or(|at| now >= at) {
            Intent::Acquire
        } else if self.is_yielding {
            Intent::Yield
        } else {
            Intent::Keep
        }
    }

    pub(super) fn on_start(&mut self, now: Instant) {
        self.forget(now);
        self.start_at = Some(now);
    }

    pub(super) fn on_failure(&mut self, has_standby: bool, now: Instant, random: u64) {
        self.forget(now);
        self.failures = self.failures.saturating_add(1);
        self.is_yielding = has_standby && self.failures >= YIELD_FAILURES_MIN;
        let pause = BACKOFF.delay(self.failures, random);
        self.start_at = Some(now + if self.is_yielding { pause.max(YIELD_PAUSE_MIN) } else { pause });
    }

    fn forget(&mut self, now: Instant) {
        if !self.has_failed(now) {
            self.failures = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lets the part start as soon as it may, and fail after `running`. Returns the pause that follows, and its intent then.
    fn fail(restarts: &mut Restarts, running: Duration, has_standby: bool) -> (Duration, Intent) {
        let start = restarts.start_at.unwrap_or_else(Instant::now);
        assert_eq!(restarts.intent(start), Intent::Acquire);
        restarts.on_start(start);
        let end = start + running;
        restarts.on_failure(has_standby, end, 0);
        (restarts.start_at.unwrap() - end, restarts.intent(end))
    }

    #[test]
    fn pauses_grow_to_their_limit_and_a_minute_of_work_resets_them() {
        let mut restarts = Restarts::default();
        // The least jitter halves each pause.
        let pauses = [(); 7].map(|()| fail(&mut restarts, Duration::from_secs(59), false).0.as_millis());
        assert_eq!(pauses, [500, 1_000, 2_000, 4_000, 8_000, 15_000, 15_000]);
        assert_eq!(fail(&mut restarts, STEADY, false).0, Duration::from_millis(500));
    }

    #[test]
    fn a_part_yields_from_its_third_failure_on_and_only_to_a_standby() {
        let mut restarts = Restarts::default();
        let intents = [true, true, true, false].map(|has_standby| fail(&mut restarts, Duration::ZERO, has_standby).1);
        assert_eq!(intents, [Intent::Keep, Intent::Keep, Intent::Yield, Intent::Keep]);
    }
}
