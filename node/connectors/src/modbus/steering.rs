//! Brings one plant to its holds, and hands it back when they end. Pure.
//!
//! It writes only in a *round*, which follows a poll; `round.rs` chooses the writes. After a release or a
//! value it asks for the next poll, which shows what the plant has made of it. `desired.rs` has what the cluster wants,
//! and `setpoint.rs` how far each attribute has come. `overdue.rs` writes releases and feeds when polls fail.

mod desired;
mod overdue;
mod round;
mod setpoint;

use std::collections::VecDeque;

use kvarter_api::v1::Value;
use tokio::time::Instant;

use self::desired::Desired;
pub(super) use self::desired::{Command, Hold};
use self::overdue::Attempts;
pub(super) use self::overdue::Overdue;
use self::setpoint::{Setpoint, Stage};
use super::model::{Held, Timer};
use super::register::{Registers, Write};
use crate::observation::Refusal;

/// Fewer failed feeds in a row may be late replies, and are not shown.
const FEED_FAILURES: u32 = 3;

/// The writes of one day, without releases, feeds and persons' values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Budget {
    /// Since 1970, in UTC.
    pub(super) day: i64,
    pub(super) writes: u32,
    /// 0: the mapping only reads.
    pub(super) writes_max: u32,
}

/// For the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// The attribute is under local control.
    Released(String),
    /// With the id of the command. One that reaches its deadline gets no answer.
    Completed(String, Result<(), Refusal>),
}

pub(super) struct Steering {
    /// That of the model, once that is known.
    pub(super) timer: Option<Timer>,
    /// The plant has not answered for a while.
    pub(super) may_have_rebooted: bool,
    pub(super) answers: Vec<Answer>,
    pub(super) budget: Budget,
    /// A value did not fit into the budget, so the device is handed back for the rest of the day.
    pub(super) is_spent: bool,
    /// Without it, there may be a successor.
    has_lease: bool,
    /// It takes no further holds.
    is_leaving: bool,
    desired: Desired,
    setpoints: Vec<Setpoint>,
    round: Option<Round>,
    check_at: Option<Instant>,
    feed_at: Instant,
    /// When the plant's timer was last restarted. `None`: it has run out, or is left to.
    fed_at: Option<Instant>,
    /// Since when a changed value waits for a poll.
    outdated_at: Option<Instant>,
    attempts: Attempts,
    beat: u16,
    /// With the number of failures in a row.
    feed_problem: Option<(Refusal, u32)>,
    /// No write of this run or an earlier one has restarted the plant's timer since.
    pub(super) touched_at: Instant,
}

struct Round {
    registers: Registers,
    polled_at: Instant,
    is_overdue: bool,
    has_fed: bool,
    job: Option<Job>,
}

struct Job {
    /// The index of its setpoint. `None`: it feeds the timer.
    setpoint: Option<usize>,
    is_budgeted: bool,
    writes: VecDeque<Write>,
    /// That of a write after which the job has gone on.
    failure: Option<Refusal>,
}

impl Job {
    fn new(setpoint: Option<usize>, writes: Vec<Write>) -> Self {
        Self { setpoint, is_budgeted: false, writes: writes.into(), failure: None }
    }
}

impl Steering {
    pub(super) fn new(budget: Budget, now: Instant) -> Self {
        Self {
            timer: None,
            may_have_rebooted: false,
            answers: Vec::new(),
            budget,
            is_spent: false,
            has_lease: true,
            is_leaving: false,
            desired: Desired::default(),
            setpoints: Vec::new(),
            round: None,
            check_at: None,
            feed_at: now,
            fed_at: None,
            outdated_at: None,
            attempts: Attempts::default(),
            beat: 0,
            feed_problem: None,
            touched_at: now,
        }
    }

    pub(super) fn hold(&mut self, attribute: &str, hold: Hold, now: Instant) {
        self.setpoint(attribute, &hold.value, now).is_unconfirmed = false;
        if !self.is_leaving {
            self.desired.set(attribute, Some(hold));
            self.follow_desired(now);
        }
    }

    /// `last` is the value that has ended.
    pub(super) fn release(&mut self, attribute: &str, last: &Value, now: Instant) {
        let setpoint = self.setpoint(attribute, last, now);
        let is_newly_unconfirmed = !setpoint.is_unconfirmed && setpoint.stage != Stage::Free;
        setpoint.is_unconfirmed = true;
        if is_newly_unconfirmed {
            self.ask_for_poll(now);
        }
        self.desired.set(attribute, None);
        self.follow_desired(now);
    }

    /// Without the lease its result could not be stored, so it expires.
    pub(super) fn command(&mut self, command: Command, now: Instant) {
        if self.has_lease && !self.is_leaving {
            for (attribute, value) in &command.values {
                self.setpoint(attribute, value, now).forget_failures(now);
            }
            self.desired.open.push(command);
            self.follow_desired(now);
            self.ask_for_poll(now);
        }
    }

    /// Ends all holds.
    pub(super) fn leave(&mut self, now: Instant) {
        self.is_leaving = true;
        self.desired = Desired::default();
        self.follow_desired(now);
    }

    /// Ends the holds that nothing else would end. A timer lets the next run go on without a gap.
    pub(super) fn stop(&mut self, now: Instant) {
        self.is_leaving = true;
        if self.timer.is_some() {
            self.setpoints.clear();
            self.round = None;
        }
        self.desired.keep_endless();
        self.follow_desired(now);
    }

    /// Lets the time pass. Call it before the other methods, and at [`Steering::wake_at`].
    pub(super) fn advance(&mut self, now: Instant, day: i64, has_lease: bool) {
        if day > self.budget.day {
            self.budget = Budget { day, writes: 0, ..self.budget };
            self.is_spent = false;
        }
        if has_lease != self.has_lease {
            self.has_lease = has_lease;
            self.desired.open.clear();
            self.follow_desired(now);
            self.ask_for_poll(now);
        }
        if self.desired.first_deadline().is_some_and(|deadline| deadline <= now) {
            self.desired.expire(now);
            self.follow_desired(now);
        }
        self.fed_at.take_if(|fed_at| self.timer.is_none_or(|timer| now >= *fed_at + timer.timeout));
        // A successor may feed the timer.
        let has_lapsed = has_lease && self.has_lapsed(now);
        for setpoint in &mut self.setpoints {
            let is_abandoned = self.is_leaving && self.may_have_rebooted;
            if (setpoint.stage == Stage::Lapsing && self.timer.is_none())
                || (has_lapsed && (setpoint.stage == Stage::Lapsing || is_abandoned))
            {
                setpoint.free();
            }
            if setpoint.is_unconfirmed && setpoint.hold.is_none() && (has_lapsed || setpoint.stage == Stage::Free) {
                setpoint.is_unconfirmed = false;
                self.answers.push(Answer::Released(setpoint.attribute.clone()));
            }
        }
    }

    pub(super) fn wake_at(&self, now: Instant) -> Option<Instant> {
        let lapses_at = self.timer.map(|timer| self.touched_at + timer.timeout).filter(|at| *at > now);
        self.desired.first_deadline().into_iter().chain(lapses_at).min()
    }

    /// When it needs a poll, or its round needs the line.
    pub(super) fn due_at(&self) -> Option<Instant> {
        match &self.round {
            Some(round) => Some(round.polled_at),
            None => self.check_at.filter(|_| self.setpoints.iter().any(|setpoint| self.is_in_charge(setpoint))),
        }
    }

    pub(super) fn has_round(&self) -> bool {
        self.round.is_some()
    }

    /// Whether the next poll may show the effect of a write.
    pub(super) fn is_settling(&self) -> bool {
        self.setpoints.iter().any(|setpoint| matches!(setpoint.stage, Stage::Written | Stage::Released))
    }

    /// Whether it relies on remote control, and will end that itself.
    pub(super) fn needs_control(&self) -> bool {
        self.setpoints.iter().any(|setpoint| setpoint.needs_control() && self.is_in_charge(setpoint))
    }

    /// The values that the plant has for its holds.
    pub(super) fn held_values(&self) -> Held {
        self.setpoints.iter().filter_map(|it| Some((it.attribute.clone(), it.held_value()?.clone()))).collect()
    }

    /// Whether the job under way is a release.
    pub(super) fn is_releasing(&self) -> bool {
        let index = self.round.as_ref().and_then(|round| round.job.as_ref()?.setpoint);
        index.is_some_and(|index| self.setpoints[index].stage == Stage::Releasing)
    }

    pub(super) fn is_leaving(&self) -> bool {
        self.is_leaving
    }

    /// Whether it is leaving, and has nothing more to hand back.
    pub(super) fn has_left(&self) -> bool {
        let is_done = |setpoint: &Setpoint| setpoint.hold.is_some() || !self.is_in_charge(setpoint);
        self.is_leaving && self.setpoints.iter().all(is_done)
    }

    pub(super) fn problem(&self) -> Option<&Refusal> {
        let lasting = self.feed_problem.as_ref().filter(|(_, failures)| *failures >= FEED_FAILURES);
        self.setpoints.iter().find_map(|setpoint| setpoint.problem.as_ref()).or(lasting.map(|(problem, _)| problem))
    }

    /// Whether this process may have to write it.
    fn is_in_charge(&self, setpoint: &Setpoint) -> bool {
        match setpoint.stage {
            _ if !self.has_lease => setpoint.is_ours(),
            Stage::Unknown => !self.is_leaving,
            Stage::Lapsing | Stage::Free => setpoint.hold.is_some(),
            _ => true,
        }
    }

    /// Whether the plant's timer has certainly run out.
    pub(super) fn has_lapsed(&self, now: Instant) -> bool {
        self.timer.is_some_and(|timer| now >= self.touched_at + timer.timeout)
    }

    fn setpoint(&mut self, attribute: &str, value: &Value, now: Instant) -> &mut Setpoint {
        let index = self.setpoints.iter().position(|setpoint| setpoint.attribute == attribute).unwrap_or_else(|| {
            let stage = if self.is_leaving || self.budget.writes_max == 0 { Stage::Free } else { Stage::Unknown };
            self.setpoints.push(Setpoint::new(attribute, value, stage, now));
            self.setpoints.len() - 1
        });
        &mut self.setpoints[index]
    }

    fn follow_desired(&mut self, now: Instant) {
        let mut has_changes = false;
        for setpoint in &mut self.setpoints {
            let hold = self.desired.in_force(&setpoint.attribute);
            if hold != setpoint.hold {
                setpoint.hold = hold;
                setpoint.forget_failures(now);
                if setpoint.hold.is_none() {
                    self.attempts = Attempts::default();
                } else if !setpoint.is_current() {
                    self.outdated_at.get_or_insert(now);
                }
                has_changes = true;
            }
        }
        if has_changes {
            self.ask_for_poll(now);
        }
    }

    /// Also ends the round, so that no outdated write follows.
    fn ask_for_poll(&mut self, now: Instant) {
        self.round = None;
        self.check_at = Some(self.check_at.map_or(now, |at| at.min(now)));
    }
}

#[cfg(test)]
mod tests;
