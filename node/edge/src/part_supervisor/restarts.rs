//! When a part that has failed starts again. Pure.

use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::Instant;

use crate::lease::Intent;

const BACKOFF: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(30) };
/// Failures are forgotten when the part has run, or stood by, for this long.
const STEADY: Duration = Duration::from_secs(60);
/// After so many failures in a row, the cause may be this server.
const CRASHING_FAILURES_MIN: u32 = 3;

#[derive(Default)]
pub(super) struct Restarts {
    /// In a row.
    failures: u32,
    /// The last start, or the next one.
    start_at: Option<Instant>,
}

impl Restarts {
    pub(super) fn has_failed(&self, now: Instant) -> bool {
        self.failures > 0 && self.start_at.is_some_and(|at| now < at + STEADY)
    }

    /// Whether it waits for its next start after several failures in a row.
    pub(super) fn is_crashing(&self, now: Instant) -> bool {
        self.failures >= CRASHING_FAILURES_MIN && self.intent(now) == Intent::Keep
    }

    /// That of a part which does not run.
    pub(super) fn intent(&self, now: Instant) -> Intent {
        if self.start_at.is_none_or(|at| now >= at) { Intent::Acquire } else { Intent::Keep }
    }

    pub(super) fn on_start(&mut self, now: Instant) {
        self.forget(now);
        self.start_at = Some(now);
    }

    pub(super) fn on_failure(&mut self, now: Instant, random: u64) {
        self.forget(now);
        self.failures = self.failures.saturating_add(1);
        self.start_at = Some(now + BACKOFF.delay(self.failures, random));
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

    /// Lets the part start as soon as it may, and fail after `running`. Returns the next pause, and whether it crashes.
    fn fail(restarts: &mut Restarts, running: Duration) -> (Duration, bool) {
        let start = restarts.start_at.unwrap_or_else(Instant::now);
        assert_eq!(restarts.intent(start), Intent::Acquire);
        restarts.on_start(start);
        let end = start + running;
        restarts.on_failure(end, 0);
        (restarts.start_at.unwrap() - end, restarts.is_crashing(end))
    }

    #[test]
    fn pauses_grow_to_their_limit_and_a_minute_of_work_resets_them() {
        let mut restarts = Restarts::default();
        // The least jitter halves each pause.
        let pauses = [(); 7].map(|()| fail(&mut restarts, Duration::from_secs(59)).0.as_millis());
        assert_eq!(pauses, [500, 1_000, 2_000, 4_000, 8_000, 15_000, 15_000]);
        assert_eq!(fail(&mut restarts, STEADY).0, Duration::from_millis(500));
    }

    #[test]
    fn a_part_is_crashing_from_its_third_failure_on() {
        let mut restarts = Restarts::default();
        assert_eq!([(); 4].map(|()| fail(&mut restarts, Duration::ZERO).1), [false, false, true, true]);
    }
}
