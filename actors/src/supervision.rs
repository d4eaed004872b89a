//! When a failed service actor is started again, and what operators see of all actors.

use std::time::Duration;

use kvarter_cluster::Timestamp;
use kvarter_conventions::Backoff;
use kvarter_conventions::time::MINUTE_US;

const RESTART_BACKOFF: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(30) };

/// An actor that ran for this long has recovered: the next failure is its first.
const RECOVERED_AFTER_US: i64 = MINUTE_US;

/// This many failures in a row put an actor into quarantine, where it is tried again at this interval.
const FAILURES_MAX: u32 = 5;
const QUARANTINE_US: i64 = MINUTE_US;

/// An actor and those that it supervises.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ActorStatus {
    pub name: String,
    pub state: ActorState,
    /// Failures since this node has led the shard.
    pub restarts: u64,
    /// Messages that wait or are being processed.
    pub mailbox: usize,
    /// Empty: none, or unknown.
    pub last_failure: String,
    pub children: Vec<ActorStatus>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ActorState {
    #[default]
    Running,
    /// It has failed, and waits to be started again.
    Restarting,
    /// It has failed too often. A service is tried again once a minute, a device under the next leader.
    Quarantined,
    /// It is an external service, and its program takes no steps.
    Stopped,
}

impl ActorStatus {
    pub(crate) fn running(name: impl Into<String>) -> Self {
        Self { name: name.into(), ..Self::default() }
    }
}

/// The failures of one actor and its successors.
#[derive(Default)]
pub(crate) struct Restarts {
    total: u64,
    in_a_row: u32,
    /// When it was started, or will be; microseconds since 1970.
    start_us: i64,
    last_failure: String,
}

impl Restarts {
    pub(crate) fn is_due(&self, now: Timestamp) -> bool {
        self.start_us <= now.0
    }

    pub(crate) fn is_quarantined(&self) -> bool {
        self.in_a_row >= FAILURES_MAX
    }

    /// Its last failure, from the begin of its quarantine until it has recovered.
    pub(crate) fn lasting_failure(&self, now: Timestamp) -> Option<&str> {
        (self.is_quarantined() && !self.has_recovered(now)).then_some(self.last_failure.as_str())
    }

    fn has_recovered(&self, now: Timestamp) -> bool {
        now.0.saturating_sub(self.start_us) >= RECOVERED_AFTER_US
    }

    pub(crate) fn on_start(&mut self, now: Timestamp) {
        self.start_us = now.0;
    }

    pub(crate) fn on_failure(&mut self, reason: &str, now: Timestamp, random: u64) {
        self.in_a_row = if self.has_recovered(now) { 1 } else { self.in_a_row.saturating_add(1) };
        self.total += 1;
        reason.clone_into(&mut self.last_failure);
        let delay_us =
            if self.is_quarantined() { QUARANTINE_US } else { RESTART_BACKOFF.delay_us(self.in_a_row, random) };
        self.start_us = now.0.saturating_add(delay_us);
    }

    pub(crate) fn status(&self, name: String, is_running: bool) -> ActorStatus {
        let state = match (is_running, self.is_quarantined()) {
            (true, _) => ActorState::Running,
            (false, false) => ActorState::Restarting,
            (false, true) => ActorState::Quarantined,
        };
        ActorStatus { name, state, restarts: self.total, last_failure: self.last_failure.clone(), ..Default::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_failures_in_a_row_mean_quarantine_until_a_minute_passes_without_one() {
        let mut restarts = Restarts::default();
        let second = |seconds: i64| Timestamp(1_000_000_000 + seconds * 1_000_000);
        let mut fail = |started: i64, failed: i64| {
            restarts.on_start(second(started));
            restarts.on_failure("a panic", second(failed), 0);
            (restarts.status(String::new(), false).state, restarts.is_due(second(failed + 59)))
        };
        for start in [0, 10, 20, 30] {
            assert_eq!(fail(start, start + 1), (ActorState::Restarting, true));
        }
        assert_eq!(fail(40, 41), (ActorState::Quarantined, false));
        assert_eq!(fail(101, 102), (ActorState::Quarantined, false));
        assert_eq!(fail(162, 222), (ActorState::Restarting, true));
    }

    #[test]
    fn a_failure_lasts_from_the_quarantine_until_the_actor_has_run_for_a_minute() {
        let mut restarts = Restarts::default();
        for _ in 0..FAILURES_MAX {
            assert_eq!(restarts.lasting_failure(Timestamp(0)), None);
            restarts.on_failure("a panic", Timestamp(0), 0);
        }
        restarts.on_start(Timestamp(QUARANTINE_US));
        assert_eq!(restarts.lasting_failure(Timestamp(QUARANTINE_US + 1)), Some("a panic"));
        assert_eq!(restarts.lasting_failure(Timestamp(QUARANTINE_US + RECOVERED_AFTER_US)), None);
    }
}
