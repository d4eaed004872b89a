//! Chooses the writes that follow one poll (a round): first those that return attributes to local control (releases),
//! then the feed of the plant's timer, then desired values. Pure.

use tokio::time::Instant;

use super::desired::{Command, Hold};
use super::overdue::Attempts;
use super::setpoint::{CHECK_PAUSE, CHECK_PAUSE_MAX, Setpoint, Stage, View};
use super::{Answer, Job, Round, Steering};
use crate::observation::Refusal;
use crate::plant::image::Image;
use crate::plant::model::{Held, Model, Timer};

/// The values that the plant should follow now.
struct Plan<I: Image> {
    held: Held,
    /// The writes for the first of the desired values in `held` that the plant does not have yet.
    job: Option<Job<I>>,
}

impl<I: Image> Steering<I> {
    /// Begins a round: the writes that are based on one poll. That poll began at `polled_at`.
    pub(crate) fn observe(&mut self, model: &dyn Model<I>, image: I, polled_at: Instant, now: Instant) {
        let may_have_rebooted = std::mem::take(&mut self.may_have_rebooted) || self.has_lapsed(now);
        self.follow_offer(model.is_offered(&image), now);
        if self.setpoints.is_empty() {
            return;
        }
        for setpoint in self.setpoints.iter_mut().filter(|it| !self.is_cut_off || it.hold.is_none()) {
            let seen = setpoint.observe(View { model, image: &image, now }, may_have_rebooted);
            // Without the lease, a change may come from the connector's other instance.
            if let Some(seen) = seen.filter(|_| self.has_lease) {
                self.standing.overrides.entry(setpoint.attribute.clone()).or_insert(seen);
            }
        }
        self.outdated_at = None;
        self.attempts = Attempts::after_poll(now);
        self.round = Some(Round { image, polled_at, is_overdue: false, has_fed: false, job: None });
    }

    /// Returns the next write, or `None` when the round is over. Pass its result to [`Steering::finish`].
    pub(crate) fn next_write(&mut self, model: &dyn Model<I>, now: Instant) -> Option<I::Write> {
        let mut round = self.round.take()?;
        let view = View { model, image: &round.image, now };
        let job = match round.job.take() {
            Some(job) => job,
            None if round.is_overdue => self.next_overdue_job(view, round.has_fed)?,
            None => self.next_job(view, round.has_fed)?,
        };
        let write = job.writes.front().cloned();
        self.budget.writes += u32::from(job.is_budgeted);
        self.round = Some(Round { job: Some(job), ..round });
        self.touch(now);
        write
    }

    /// Notes that the plant has refused the write in progress. It has then suffered no wear, so the write does not count
    /// against the daily limit. Call it before [`Steering::finish`].
    pub(crate) fn note_refusal(&mut self) {
        let Some(job) = self.round.as_mut().and_then(|round| round.job.as_mut()) else { return };
        job.is_refused = true;
        self.budget.writes = self.budget.writes.saturating_sub(u32::from(job.is_budgeted));
    }

    /// Handles the result of a write. After an error, the write may or may not have been applied.
    pub(crate) fn finish(&mut self, mut result: Result<(), Refusal>, now: Instant) {
        self.touch(now);
        let is_releasing = self.is_releasing();
        let Some(mut round) = self.round.take() else { return };
        let Some(mut job) = round.job.take() else { return };
        let Some(write) = job.writes.pop_front() else { return };
        if let (Some(index), false, false) = (job.setpoint, is_releasing, std::mem::take(&mut job.is_refused)) {
            self.setpoints[index].note_write(result.is_ok(), job.writes.is_empty(), now);
        }
        if round.is_overdue && result.is_err() {
            return self.fail_overdue_round(now);
        }
        // A write has failed while returning the plant to local control. If the last poll showed that the plant
        // already has the intended value, the write was probably unnecessary, so continue with the remaining writes.
        if is_releasing && result.is_err() && round.image.contains(&write) {
            if !job.setpoint.is_some_and(|index| self.setpoints[index].believes_poll()) {
                job.failure = result.err();
            }
            result = Ok(());
        }
        // Remember the written content, because the next write may share its place, for example with a watchdog bit.
        if round.image.shown(&write).is_some() {
            round.image.apply(&write);
        }
        match (job.setpoint, result) {
            (_, Ok(())) if !job.writes.is_empty() => {
                self.round = Some(Round { job: Some(Job { has_begun: true, ..job }), ..round });
            }
            (Some(index), result) => {
                let is_harmless_to_repeat = result.is_err() && !job.has_begun && !is_releasing;
                self.setpoints[index].finish(job.failure.map_or(result, Err), now);
                if is_harmless_to_repeat {
                    self.setpoints[index].hurry_emergency(now);
                }
                // Writing a value starts the plant's revert timer.
                if !is_releasing {
                    self.fed_at.get_or_insert(now);
                    self.proven_at.get_or_insert(now);
                }
                self.check_at = Some(now);
            }
            (None, Ok(())) => {
                // A first heartbeat may repeat the value that another process has left in the plant, and then feeds
                // nothing. So the second one follows as soon as the plant can have seen the first.
                self.feed_at = match (self.timer, self.fed_at) {
                    (Some(timer), Some(_)) => round.polled_at + timer.interval,
                    (Some(_), None) => now + CHECK_PAUSE,
                    (None, _) => now,
                };
                self.fed_at = Some(now);
                if !self.is_cut_off {
                    self.proven_at = Some(now);
                }
                self.feed_problem = None;
                self.round = Some(Round { has_fed: true, ..round });
            }
            (None, Err(cause)) => self.fail_feed(&cause, now),
        }
    }

    /// Records that a write may have restarted the plant's timer. Attempts to return the plant to local control without
    /// a poll do not count. They are repeated while a plant is dead, so its timer would never count as expired, and the
    /// cluster would never learn that remote control has ended.
    fn touch(&mut self, now: Instant) {
        if !self.is_releasing() || self.round.as_ref().is_some_and(|round| !round.is_overdue) {
            self.touched_at = now;
        }
    }

    /// Returns the next group of writes that follows from the last poll. If there is none, schedules the next poll.
    fn next_job(&mut self, view: View<'_, I>, has_fed: bool) -> Option<Job<I>> {
        let plan = loop {
            let was_spent = self.is_spent;
            let plan = self.plan(view);
            if !self.complete_command(view.now) && self.is_spent == was_spent {
                break plan;
            }
        };
        if let Some(job) = self.next_release(&plan.held, view) {
            return Some(job);
        }
        let timer =
            self.timer.filter(|_| self.may_feed(&plan.held, view) || self.keeps_change_on_site(&plan.held, view));
        // An emergency stop does not depend on a watchdog that cannot be fed.
        let is_stop_first =
            self.feed_problem.is_some() && plan.job.is_some() && self.setpoints.iter().any(Setpoint::has_stop_to_send);
        if !has_fed && !is_stop_first && timer.is_some_and(|timer| self.is_feed_due(timer, view.now)) {
            let mut kept = plan.held.clone();
            kept.retain(|attribute, value| self.setpoints.iter().any(|it| it.attribute == *attribute && it.has(value)));
            if let Some(job) = self.feed(&kept, view) {
                return Some(job);
            }
            if !kept.is_empty() {
                self.fail_feed("its register cannot be read", view.now);
                return None;
            }
        }
        if let Some(mut job) = plan.job {
            let is_without_switches = self.is_without_switches(job.setpoint?, view.now);
            let setpoint = &mut self.setpoints[job.setpoint?];
            setpoint.take(&plan.held[&setpoint.attribute], job.writes.make_contiguous(), is_without_switches, view);
            return Some(job);
        }
        self.emergency_at = None;
        if timer.is_none() {
            self.fed_at = None;
            self.proven_at = None;
            self.feed_problem = None;
        }
        let checks = self.setpoints.iter().filter_map(|setpoint| setpoint.check_at(view.now));
        self.check_at = checks.chain(timer.map(|_| self.feed_at)).min();
        None
    }

    /// The plant's timer is fed slightly early if a poll comes shortly before that is due, which saves an extra poll.
    fn is_feed_due(&self, timer: Timer, now: Instant) -> bool {
        let pause = self.fed_at.map_or(timer.interval, |fed_at| self.feed_at.saturating_duration_since(fed_at));
        now + pause / 4 >= self.feed_at
    }

    pub(super) fn feed(&mut self, kept: &Held, view: View<'_, I>) -> Option<Job<I>> {
        let writes = view.model.feed(kept, self.beat, view.image);
        if writes.is_empty() {
            return None;
        }
        self.beat = self.beat.wrapping_add(1);
        Some(Job::new(None, writes))
    }

    /// Decides which desired values the plant should follow. Values that must not or cannot be written are left out.
    /// Their attributes are then returned to local control, so that no old value stays in force.
    fn plan(&mut self, view: View<'_, I>) -> Plan<I> {
        let mut plan = Plan { held: Held::new(), job: None };
        for index in 0..self.setpoints.len() {
            let Some(hold) = self.setpoints[index].hold.clone() else { continue };
            let Some(writes) = self.writes_for(index, &hold, view) else { continue };
            let writes_left = self.budget.writes_max.saturating_sub(self.budget.writes);
            if !hold.is_persons && writes.len() > writes_left as usize {
                self.is_spent = true;
                continue;
            }
            if !writes.is_empty() && (plan.job.is_none() || hold.is_emergency) {
                plan.job = Some(Job { is_budgeted: !hold.is_persons, ..Job::new(Some(index), writes) });
            }
            plan.held.insert(self.setpoints[index].attribute.clone(), hold.value);
        }
        plan
    }

    /// Returns the writes that are due for the `hold` of a setpoint, or `None` if the plant is not to follow it now.
    pub(super) fn writes_for(&mut self, index: usize, hold: &Hold, view: View<'_, I>) -> Option<Vec<I::Write>> {
        let switches = self.switch_use(Some(index), view.now).merge(self.partners_switch_use);
        if !switches.is_overridden && !switches.is_in_use && self.setpoints[index].is_without_switches {
            self.setpoints[index].end_override(view.now);
        }
        let is_without_switches = self.is_without_switches(index, view.now);
        let setpoint = &mut self.setpoints[index];
        let is_stop = setpoint.has_stop_to_send();
        let is_overridden = self.standing.is_overridden(&setpoint.attribute);
        if (self.is_spent && !hold.is_persons) || (is_overridden && !is_stop) {
            return None;
        }
        // Handing the plant back now could stop a machine that the next attempt, or the next instance, starts again.
        let may_take = self.has_lease && setpoint.may_take(view.now);
        let waits = setpoint.is_unanswered() && setpoint.is_current() && !may_take;
        if setpoint.has(&hold.value) || waits || (setpoint.is_in_doubt() && !is_stop) {
            return Some(Vec::new());
        }
        if !may_take {
            return None;
        }
        if switches.is_in_use && !is_stop && view.has_switch_off(&setpoint.attribute, &hold.value) {
            // The value that uses the switch will soon count as overridden or as lost.
            return Some(Vec::new());
        }
        let checked =
            setpoint.needed_for(&hold.value, is_without_switches, switches.is_lagging, view).and_then(|writes| {
                match &self.unfit {
                    _ if writes.is_empty() || is_stop => {}
                    Some(unfit) => return Err(unfit.clone()),
                    None if switches.is_overridden && view.has_switch(&setpoint.attribute, &hold.value, &writes) => {
                        return Err(format!(
                            "{} needs a switch to remote control that is overridden on site",
                            setpoint.attribute
                        ));
                    }
                    None => setpoint.check_change_interval(hold, view.now)?,
                }
                Ok(writes)
            });
        let writes = checked.map_err(|refusal| setpoint.problem = Some(refusal)).ok()?;
        if writes.is_empty() {
            setpoint.take(&hold.value, &writes, is_without_switches, view);
        }
        Some(writes)
    }

    /// Returns whether a setpoint has an emergency stop to send that must not take remote control.
    pub(super) fn is_without_switches(&self, index: usize, now: Instant) -> bool {
        let switches = self.switch_use(Some(index), now).merge(self.partners_switch_use);
        (switches.is_overridden || switches.is_in_use) && self.setpoints[index].has_stop_to_send()
    }

    /// Completes the current command if it has succeeded or failed, and returns whether it did.
    fn complete_command(&mut self, now: Instant) -> bool {
        let Some(Command { values, deadline, .. }) = self.desired.open.first() else { return false };
        let mut set = self.setpoints.iter().filter(|setpoint| values.contains_key(&setpoint.attribute));
        // The plant may show the value only after the deadline, at which the command would be taken back.
        let is_last_poll = now + CHECK_PAUSE_MAX + CHECK_PAUSE * 2 >= *deadline;
        let is_kept = |setpoint: &Setpoint<I>| {
            setpoint.has(&values[&setpoint.attribute]) && (setpoint.stage != Stage::Written || is_last_poll)
        };
        let problem = |setpoint: &Setpoint<I>| {
            let is_sent = setpoint.has_stop_to_send()
                || (setpoint.is_without_switches && setpoint.has(&values[&setpoint.attribute]));
            let is_refused = self.standing.is_overridden(&setpoint.attribute) && !is_sent;
            let overridden = || Some(format!("it is overridden on site: {}", self.override_on_site(Vec::new)?.cause));
            if is_refused { overridden() } else { setpoint.problem.clone() }
        };
        let result = match set.clone().find_map(problem) {
            Some(problem) => Err(problem),
            None if set.all(is_kept) => Ok(()),
            None => return false,
        };
        let id = self.desired.complete(result.is_ok());
        self.answers.push(Answer::Completed(id, result));
        self.follow_desired(now);
        true
    }

    pub(super) fn next_release(&mut self, held: &Held, view: View<'_, I>) -> Option<Job<I>> {
        (0..self.setpoints.len()).find_map(|index| {
            let setpoint = &self.setpoints[index];
            let is_left_as_it_is =
                self.has_lease && setpoint.hold.is_some() && self.standing.is_overridden(&setpoint.attribute);
            if held.contains_key(&setpoint.attribute) || is_left_as_it_is || !self.is_in_charge(setpoint) {
                return None;
            }
            let is_overridden = self.standing.overrides.contains_key(&setpoint.attribute);
            let writes = self.setpoints[index].release(held, is_overridden, view)?;
            Some(Job::new(Some(index), writes))
        })
    }

    /// Returns whether the plant's timer may be fed. A plant may refuse remote control while its watchdog is expired,
    /// so the watchdog is normally fed before a value is written. The exception is a plant that returns to local
    /// control only when its timer expires: feeding it would keep an old value alive if writing the new one failed.
    /// For overridden attributes, see [`Steering::keeps_change_on_site`].
    pub(super) fn may_feed(&self, held: &Held, view: View<'_, I>) -> bool {
        self.setpoints.iter().any(|setpoint| {
            let Some(value) = held.get(&setpoint.attribute).filter(|value| view.model.is_timed(value)) else {
                return false;
            };
            let release = || view.model.release(&setpoint.attribute, &Held::new(), view.image);
            !self.standing.is_overridden(&setpoint.attribute)
                && setpoint.suspected_at.is_none()
                && (setpoint.has(value) || release().is_ok_and(|it| !it.is_empty()))
        })
    }

    /// Records that the plant's watchdog timer could not be fed (restarted), and schedules another poll. No desired
    /// value is written while that fails.
    fn fail_feed(&mut self, cause: &str, now: Instant) {
        let earlier = self.feed_problem.as_ref().map_or(0, |(_, failures)| *failures);
        self.feed_problem = Some((format!("its timer cannot be fed: {cause}"), earlier.saturating_add(1)));
        self.check_at = Some(now + CHECK_PAUSE);
    }
}
