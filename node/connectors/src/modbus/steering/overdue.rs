//! Writes a release or a feed whose poll does not come. Pure.
//!
//! Such an *overdue round* has only the registers from which writes are computed. It writes no new value.

use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::Instant;

use super::setpoint::{CHECK_PAUSE, View};
use super::{Job, Round, Steering};
use crate::modbus::model::{Held, Model};
use crate::modbus::register::Registers;

/// A release waits this long for its poll, and then for at most [`RELEASE_GRACE`] for a request that is under way.
const RELEASE_WAIT: Duration = Duration::from_secs(2);
const RELEASE_GRACE: Duration = Duration::from_secs(5);
/// After this many failed rounds in a row, the unit is probably dead, and no longer goes before others.
const URGENT_ATTEMPTS: u32 = 2;
const BACKOFF: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(10) };

/// When a write stops waiting for its poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::modbus) struct Overdue {
    pub(in crate::modbus) at: Instant,
    /// For how long a request may keep the line after that.
    pub(in crate::modbus) grace: Duration,
    /// Of overdue rounds in a row.
    pub(in crate::modbus) failures: u32,
}

/// The overdue rounds since the last poll.
#[derive(Default)]
pub(super) struct Attempts {
    failures: u32,
    next_at: Option<Instant>,
}

impl Overdue {
    pub(in crate::modbus) fn is_urgent(&self) -> bool {
        self.failures < URGENT_ATTEMPTS
    }
}

impl Attempts {
    pub(super) fn after_poll(now: Instant) -> Self {
        Self { failures: 0, next_at: Some(now + CHECK_PAUSE) }
    }
}

impl Steering {
    pub(in crate::modbus) fn overdue(&self) -> Option<Overdue> {
        let Attempts { failures, next_at } = self.attempts;
        let overdue = |at: Instant, grace| Overdue { at: next_at.unwrap_or(at).max(at), grace, failures };
        let in_charge = self.setpoints.iter().filter(|setpoint| self.is_in_charge(setpoint));
        let release_at = in_charge.filter_map(|setpoint| setpoint.release_at()).min();
        let release = release_at.map(|at| overdue(at + RELEASE_WAIT, RELEASE_GRACE));
        let is_held = self.setpoints.iter().any(|setpoint| setpoint.held_value().is_some());
        let feed = match (self.timer, self.fed_at) {
            (Some(timer), Some(fed_at)) if is_held => {
                // The wait and two unanswered requests leave a sixth of the spare time for the write.
                let spare = timer.timeout - timer.interval;
                Some(overdue(fed_at + timer.interval + spare / 6, spare / 3))
            }
            _ => None,
        };
        // Without the lease, a plant that was out of reach may have a successor's value.
        release.into_iter().chain(feed).min().filter(|first| self.has_lease || first.is_urgent())
    }

    pub(in crate::modbus) fn begin_overdue_round(&mut self, model: &dyn Model, registers: Registers, now: Instant) {
        if !model.can_write(&registers) {
            return self.fail_overdue_round(now);
        }
        self.round = Some(Round { registers, polled_at: now, is_overdue: true, has_fed: false, job: None });
    }

    pub(in crate::modbus) fn fail_overdue_round(&mut self, now: Instant) {
        let failures = self.attempts.failures.saturating_add(1);
        self.attempts = Attempts { failures, next_at: Some(now + BACKOFF.longest(failures)) };
    }

    pub(super) fn next_overdue_job(&mut self, view: View<'_>, has_fed: bool) -> Option<Job> {
        let staying = self.setpoints.iter().filter(|setpoint| setpoint.release_at().is_none());
        let held: Held = staying.filter_map(|it| Some((it.attribute.clone(), it.hold.clone()?.value))).collect();
        let mut job = self.next_release(&held, view);
        if job.is_none() && !has_fed {
            job = self.overdue_feed(view);
        }
        if job.is_none() {
            self.attempts = Attempts { failures: 0, next_at: Some(view.now + BACKOFF.first) };
        }
        job
    }

    /// A value that should have changed is fed for one timeout, in case the poll is only slow.
    fn overdue_feed(&mut self, view: View<'_>) -> Option<Job> {
        let timer = self.timer?;
        let is_outdated = self.outdated_at.is_some_and(|at| view.now >= at + timer.timeout);
        let own = self.setpoints.iter().filter(|setpoint| setpoint.foreign_order(view).is_none());
        let kept: Held = own.filter_map(|it| Some((it.attribute.clone(), it.held_value()?.clone()))).collect();
        let may_feed = self.fed_at.is_some() && !is_outdated && self.may_feed(&kept, view);
        let job = if may_feed { self.feed(&kept, view) } else { None };
        if job.is_none() {
            self.fed_at = None;
        }
        job
    }
}
