//! The start of supervised actors, the restart policy for failed service actors, and the status of all actors that
//! operators see.

mod spawn;

use std::time::Duration;

use kvarter_cluster::Timestamp;
use kvarter_conventions::Backoff;
use kvarter_conventions::time::MINUTE_US;

pub(crate) use self::spawn::spawn_supervised;

const RESTART_BACKOFF: Backoff = Backoff { first: Duration::from_millis(500), max: Duration::from_secs(30) };

/// An actor that has run for this long has recovered, and its count of consecutive failures starts again.
const RECOVERED_AFTER_US: i64 = MINUTE_US;

/// This many consecutive failures put an actor into quarantine, where it is restarted only every `QUARANTINE_US`.
const FAILURES_MAX: u32 = 5;
const QUARANTINE_US: i64 = MINUTE_US;

/// The status of an actor and of the actors that it supervises.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ActorStatus {
    pub name: String,
    pub state: ActorState,
    /// Number of failures since this node began to lead the shard.
    pub restarts: u64,
    /// Number of messages that are waiting or being processed.
    pub mailbox: usize,
    /// The reason for the last failure. Empty if there was none, or if it is unknown.
    pub last_failure: String,
    pub children: Vec<ActorStatus>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ActorState {
    #[default]
    Running,
    /// The actor has failed, and is waiting to be restarted.
    Restarting,
    /// The actor has failed too often. A service is restarted once a minute, and a device only under the next leader.
    Quarantined,
    /// The entry stands for an external service, which runs outside the cluster and is not committing any decisions.
    Stopped,
}

impl ActorStatus {
    pub(crate) fn running(name: impl Into<String>) -> Self {
        Self { name: name.into(), ..Self::default() }
    }
}

/// The failure history of one actor, across its restarts.
#[derive(Default)]
pub(crate) struct Restarts {
    total: u64,
    in_a_row: u32,
    /// When the actor was last started or will be started next, in microseconds since 1970.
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

    /// Returns the reason for the actor's last failure if it has failed too often in a row (is quarantined) and has not
    /// recovered yet.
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
