//! Where a part that fails or hangs should run. Pure. Start at [`Failover::decide`].
//!
//! A cause that all servers share must not move the part round and round. So a standby whose probe fails leaves the
//! part's twin, and a process that has yielded does so again only after the part has worked, and ever more rarely.

#[cfg(test)]
mod tests;

use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::Instant;

/// Work that has failed for this long shows in the twin, where standbys see it.
const FAILING_DELAY: Duration = Duration::from_secs(30);
/// A standby that stays listed for this long after that has passed its probe.
const STANDBY_DELAY: Duration = Duration::from_secs(30);
const YIELD_PAUSE: Backoff = Backoff { first: Duration::from_mins(15), max: Duration::from_hours(6) };
/// A part has recovered after this time without a failure. A new holder needs minutes to report some failures.
const RECOVERY: Duration = Duration::from_mins(15);
/// Yields and hangs are forgotten after this time without another.
const MEMORY: Duration = Duration::from_hours(12);
/// A process that may fail with the part leaves an available lease to others for this long.
const ACQUISITION_DELAY: Duration = Duration::from_secs(6);
/// Time for a standby to take a part that is blocked here, and for its thread to end after all.
const RESTART_DELAY: Duration = Duration::from_secs(20);
const HANG_TIMEOUT: Backoff = Backoff { first: Duration::from_secs(20), max: Duration::from_mins(5) };
/// For a part with a directory, which may be on a slow file server.
const STORAGE_HANG_TIMEOUT: Backoff = Backoff { first: Duration::from_mins(1), max: Duration::from_mins(15) };

/// The part in this process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PartState {
    /// It works, or could start.
    Healthy,
    /// It runs, and reports that its work fails.
    Failing,
    /// It has ended with a failure several times in a row.
    Crashing,
    /// Its thread was abandoned, and has not ended.
    Blocked,
    /// It fails on another server, and so does its probe here.
    Unfit,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HeldBy {
    ThisWithStandby,
    /// Also for a part that runs everywhere.
    ThisAlone,
    /// Or unknown.
    Other,
    Nobody,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PartCourse {
    /// Runs the part where the lease allows it.
    Run,
    /// Stops the part, and frees its lease.
    Yield,
    /// Acquires no lease yet.
    Wait,
    /// Is no standby.
    Withdraw,
    /// Only a new process can run the part.
    RestartProcess,
}

#[derive(Default)]
pub(super) struct Failover {
    failing: Since,
    failing_with_standby: Since,
    available: Since,
    stranded: Since,
    working: Since,
    /// It has yielded, and the part has worked on no server since.
    awaits_recovery: bool,
    is_yielding: bool,
    yields: Recurrence,
    hangs: Recurrence,
}

impl Failover {
    pub(super) fn decide(&mut self, state: PartState, holder: HeldBy, now: Instant) -> PartCourse {
        let has_standby = holder == HeldBy::ThisWithStandby;
        let is_needed_here = matches!(holder, HeldBy::ThisAlone | HeldBy::Nobody);
        self.failing.set(state == PartState::Failing, now);
        self.failing_with_standby.set(self.keeps_failing(now) && has_standby, now);
        self.available.set(holder == HeldBy::Nobody, now);
        self.stranded.set(state == PartState::Blocked && is_needed_here, now);

        let has_yielded = self.awaits_recovery || self.yields.is_within(YIELD_PAUSE, now);
        let should_move = state == PartState::Crashing || self.failing_with_standby.has_lasted(STANDBY_DELAY, now);
        if !has_standby {
            self.is_yielding = false;
        } else if should_move && !has_yielded {
            self.is_yielding = true;
            self.awaits_recovery = true;
            self.yields.add(now);
        }
        match (state, holder) {
            _ if self.stranded.has_lasted(RESTART_DELAY, now) => PartCourse::RestartProcess,
            (PartState::Blocked, HeldBy::ThisWithStandby) => PartCourse::Yield,
            (PartState::Blocked, HeldBy::Other | HeldBy::Nobody) => PartCourse::Withdraw,
            _ if self.is_yielding => PartCourse::Yield,
            _ if self.available.has_lasted(ACQUISITION_DELAY, now) => PartCourse::Run,
            (PartState::Unfit, _) => PartCourse::Withdraw,
            (_, HeldBy::Nobody) if has_yielded => PartCourse::Wait,
            _ => PartCourse::Run,
        }
    }

    /// Whether the part runs without a failure, here or on another server.
    pub(super) fn set_working(&mut self, works: bool, now: Instant) {
        self.working.set(works, now);
        if self.working.has_lasted(RECOVERY, now) {
            self.awaits_recovery = false;
        }
    }

    pub(super) fn keeps_failing(&self, now: Instant) -> bool {
        self.failing.has_lasted(FAILING_DELAY, now)
    }

    pub(super) fn on_hang(&mut self, now: Instant) {
        self.hangs.add(now);
    }

    /// It doubles with each hang, since a part that runs here again was only slow.
    pub(super) fn hang_timeout(&self, has_directory: bool, now: Instant) -> Duration {
        let timeout = if has_directory { STORAGE_HANG_TIMEOUT } else { HANG_TIMEOUT };
        timeout.longest(self.hangs.count(now) + 1)
    }
}

/// When a condition began that still holds.
#[derive(Default)]
struct Since(Option<Instant>);

impl Since {
    fn set(&mut self, holds: bool, now: Instant) {
        self.0 = holds.then_some(self.0.unwrap_or(now));
    }

    fn has_lasted(&self, time: Duration, now: Instant) -> bool {
        self.0.is_some_and(|began| now >= began + time)
    }
}

#[derive(Default)]
struct Recurrence {
    count: u32,
    last: Option<Instant>,
}

impl Recurrence {
    fn add(&mut self, now: Instant) {
        *self = Self { count: self.count(now) + 1, last: Some(now) };
    }

    fn count(&self, now: Instant) -> u32 {
        if self.last.is_some_and(|last| now < last + MEMORY) { self.count } else { 0 }
    }

    fn is_within(&self, pause: Backoff, now: Instant) -> bool {
        self.last.is_some_and(|last| now < last + pause.longest(self.count))
    }
}
