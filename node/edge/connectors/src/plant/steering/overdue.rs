//! Returns a plant to local control (a release), or feeds its watchdog, when the poll that should precede the write
//! fails or takes too long. Pure.
//!
//! These *overdue* writes read only the few blocks that are needed to compute them. The only new value that they set is an
//! emergency stop.

use std::time::Duration;

use kvarter_conventions::Backoff;
use tokio::time::Instant;

use super::setpoint::{CHECK_PAUSE, Setpoint, View};
use super::{Job, Round, Steering};
use crate::plant::image::Image;
use crate::plant::model::{Held, Model};

/// A write that returns the plant to local control waits this long for its poll, and then at most [`RELEASE_GRACE`] for
/// a request that is in progress.
const RELEASE_WAIT: Duration = Duration::from_secs(2);
const RELEASE_GRACE: Duration = Duration::from_secs(5);
/// An emergency stop waits this long for its poll, and as long again for a request that is in progress.
const STOP_WAIT: Duration = Duration::from_secs(1);
/// After this many consecutive failures of an overdue write, the unit is probably dead, and loses its priority over
/// other units.
const URGENT_ATTEMPTS: u32 = 2;
const BACKOFF: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(10) };

/// The time at which a return to local control or a watchdog feed stops waiting for its poll and is written anyway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Overdue {
    pub(crate) at: Instant,
    /// How long after `at` a request that is already in progress may still occupy the line.
    pub(crate) grace: Duration,
    /// Number of consecutive attempts at this overdue write that failed.
    pub(crate) failures: u32,
}

/// The retry state of the overdue writes (those made without a poll) since the last poll.
#[derive(Default)]
pub(super) struct Attempts {
    failures: u32,
    next_at: Option<Instant>,
}

impl Overdue {
    pub(crate) fn is_urgent(&self) -> bool {
        self.failures < URGENT_ATTEMPTS
    }
}

impl Attempts {
    pub(super) fn after_poll(now: Instant) -> Self {
        Self { failures: 0, next_at: Some(now + CHECK_PAUSE) }
    }
}

impl<I: Image> Steering<I> {
    pub(crate) fn overdue(&self) -> Option<Overdue> {
        let Attempts { failures, next_at } = self.attempts;
        let overdue = |at: Instant, grace| Overdue { at: next_at.unwrap_or(at).max(at), grace, failures };
        let in_charge = self.setpoints.iter().filter(|setpoint| self.is_in_charge(setpoint));
        let stop_at = in_charge.clone().filter(|_| self.has_lease).filter_map(Setpoint::stop_at).min();
        let stop = stop_at.map(|at| overdue(at + STOP_WAIT, STOP_WAIT));
        let release_at = in_charge.filter_map(|setpoint| setpoint.release_at()).min();
        let release = release_at.map(|at| overdue(at + RELEASE_WAIT, RELEASE_GRACE));
        let is_held = self.setpoints.iter().any(|setpoint| setpoint.held_value().is_some());
        let feed = match (self.timer, self.fed_at) {
            (Some(timer), Some(fed_at)) if is_held && !self.is_foreign => {
                // Divide the time between the regular refresh of the plant's watchdog timer and its expiry: a sixth to
                // wait for the poll, a third each for two requests that may go unanswered, and a sixth for the write.
                let spare = timer.timeout - timer.interval;
                Some(overdue(fed_at + timer.interval + spare / 6, spare / 3))
            }
            _ => None,
        };
        // Without the connector's lease, give up after repeated failures: another instance of the connector may have
        // written its own value to the plant in the meantime.
        [stop, release, feed].into_iter().flatten().min().filter(|first| self.has_lease || first.is_urgent())
    }

    pub(crate) fn begin_overdue_round(&mut self, model: &dyn Model<I>, image: I, now: Instant) {
        if !model.can_write(&image) {
            return self.fail_overdue_round(now);
        }
        self.round = Some(Round { image, polled_at: now, is_overdue: true, has_fed: false, job: None });
    }

    pub(crate) fn fail_overdue_round(&mut self, now: Instant) {
        let failures = self.attempts.failures.saturating_add(1);
        self.attempts = Attempts { failures, next_at: Some(now + BACKOFF.longest(failures)) };
    }

    pub(super) fn next_overdue_job(&mut self, view: View<'_, I>, has_fed: bool) -> Option<Job<I>> {
        let staying = self.setpoints.iter().filter(|setpoint| setpoint.release_at().is_none());
        let held: Held = staying.filter_map(|it| Some((it.attribute.clone(), it.hold.clone()?.value))).collect();
        let mut job = self.overdue_stop(view).or_else(|| self.next_release(&held, view));
        if job.is_none() && !has_fed {
            job = self.overdue_feed(view);
        }
        if job.is_none() {
            self.attempts = Attempts { failures: 0, next_at: Some(view.now + BACKOFF.first) };
        }
        job
    }

    fn overdue_stop(&mut self, view: View<'_, I>) -> Option<Job<I>> {
        let is_due = |it: &Setpoint<I>| it.stop_at().is_some_and(|at| at <= view.now) && self.is_in_charge(it);
        let index = self.setpoints.iter().position(is_due)?;
        let hold = self.setpoints[index].hold.clone()?;
        let writes = self.writes_for(index, &hold, view).filter(|writes| !writes.is_empty())?;
        let is_without_switches = self.is_without_switches(index, view.now);
        self.setpoints[index].take(&hold.value, &writes, is_without_switches, view);
        Some(Job::new(Some(index), writes))
    }

    /// Returns the writes that refresh the plant's watchdog or revert timer without a poll. If the desired value has
    /// changed meanwhile, the old value is kept alive for one more timeout, in case the poll is only slow.
    fn overdue_feed(&mut self, view: View<'_, I>) -> Option<Job<I>> {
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
