//! Writes the desired values (*holds*) to one plant, and returns the plant to local control when they end. Pure.
//!
//! Writes happen only in a *round*, which follows a poll; `round.rs` chooses them. After writing a value or a release,
//! the steering requests another poll to see how the plant has reacted.
//!
//! `desired.rs` stores what the cluster wants, and `setpoint.rs` tracks the progress of each attribute. When polls
//! fail, `overdue.rs` still feeds the plant's timer and writes releases, which return the plant to local control.
//! `on_site.rs` lets a person at the plant win, and `nature.rs` says which values are dangerous to write again.

mod desired;
pub(crate) mod nature;
mod on_site;
mod overdue;
mod round;
mod setpoint;

use std::collections::VecDeque;
use std::sync::Arc;

use kvarter_api::v1::{Kind, Value};
use tokio::time::Instant;

use self::desired::Desired;
pub(crate) use self::desired::{Command, Hold};
use self::nature::Nature;
pub(crate) use self::on_site::{Evidence, Standing, SwitchUse};
use self::overdue::Attempts;
pub(crate) use self::overdue::Overdue;
use self::setpoint::{Setpoint, Stage};
use super::model::{Held, Timer};
use crate::observation::Refusal;
use crate::plant::image::Image;

/// A problem is reported after this many consecutive writes have failed to restart (feed) the device's watchdog or
/// revert timer. Fewer failures may just be late replies.
const FEED_FAILURES: u32 = 3;

/// The daily limit on writes to a device. Writes that return it to local control, feed its watchdog or set a person's
/// value do not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Budget {
    /// The day that is being counted, in days since 1970 (UTC).
    pub(crate) day: i64,
    pub(crate) writes: u32,
    /// Maximum number of writes per day. 0 means that the device's mapping allows no writes at all.
    pub(crate) writes_max: u32,
}

/// A result that must be reported to the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// The named attribute is back under local control.
    Released(String),
    /// The command with this id has finished. A command that reaches its deadline gets no answer.
    Completed(String, Result<(), Refusal>),
}

pub(crate) struct Steering<I: Image> {
    /// The plant's watchdog or revert timer, once its model is known.
    pub(crate) timer: Option<Timer>,
    /// Whether the plant was unresponsive for a while, and so may have rebooted.
    pub(crate) may_have_rebooted: bool,
    pub(crate) answers: Vec<Answer>,
    pub(crate) budget: Budget,
    /// Whether a value exceeded the daily limit on writes. For the rest of the day, the device then follows only values
    /// that a person has set.
    pub(crate) is_spent: bool,
    pub(crate) standing: Standing,
    /// Why the mapping cannot be used for ordinary values. Releases and emergency stops are still written.
    pub(crate) unfit: Option<Refusal>,
    /// Whether other equipment answers at the device's address. Nothing is written to it.
    pub(crate) is_foreign: bool,
    /// Whether the server answers, but cannot reach the plant. Its acknowledgements then prove nothing.
    pub(crate) is_cut_off: bool,
    /// What the other twins do with the switches to remote control that they share with this one.
    pub(crate) partners_switch_use: SwitchUse,
    kind: Arc<Kind>,
    /// When an earlier process last saw the plant, if this one continues its work.
    resumed_at: Option<Instant>,
    /// Since when an emergency value has been waiting for its poll and its writes.
    emergency_at: Option<Instant>,
    /// When the plant last acknowledged a write that restarts its timer.
    proven_at: Option<Instant>,
    /// Whether this process holds the connector's lease. If not, another instance of the connector may be controlling
    /// the plant.
    has_lease: bool,
    /// Whether the device is being removed, and therefore accepts no new desired values.
    is_leaving: bool,
    desired: Desired,
    setpoints: Vec<Setpoint<I>>,
    round: Option<Round<I>>,
    check_at: Option<Instant>,
    feed_at: Instant,
    /// When the plant's timer was last restarted. `None` if the timer has expired, or is being left to expire.
    fed_at: Option<Instant>,
    /// Since when a new desired value has been waiting for the next poll of the device, after which it can be written.
    outdated_at: Option<Instant>,
    attempts: Attempts,
    /// The number of the next heartbeat.
    pub(crate) beat: u16,
    /// Why the last write to restart (feed) the device's watchdog or revert timer failed, and the number of consecutive
    /// failures.
    feed_problem: Option<(Refusal, u32)>,
    /// The latest time at which a write may have restarted the plant's watchdog or revert timer, including writes from
    /// before the connector was restarted.
    pub(crate) touched_at: Instant,
}

struct Round<I: Image> {
    image: I,
    polled_at: Instant,
    is_overdue: bool,
    has_fed: bool,
    job: Option<Job<I>>,
}

struct Job<I: Image> {
    /// The index of the setpoint that the job writes, or `None` if the job restarts the device's watchdog or revert
    /// timer.
    setpoint: Option<usize>,
    is_budgeted: bool,
    /// Whether the plant has refused the write in progress, and so has certainly not applied it.
    is_refused: bool,
    /// Whether one of the writes has succeeded.
    has_begun: bool,
    writes: VecDeque<I::Write>,
    /// The error of an earlier write of this job, if the job continued despite it.
    failure: Option<Refusal>,
}

impl<I: Image> Job<I> {
    fn new(setpoint: Option<usize>, writes: Vec<I::Write>) -> Self {
        Self { setpoint, is_budgeted: false, is_refused: false, has_begun: false, writes: writes.into(), failure: None }
    }
}

impl<I: Image> Steering<I> {
    pub(crate) fn new(kind: Arc<Kind>, budget: Budget, now: Instant) -> Self {
        Self {
            timer: None,
            may_have_rebooted: false,
            answers: Vec::new(),
            budget,
            is_spent: false,
            standing: Standing::default(),
            unfit: None,
            is_foreign: false,
            is_cut_off: false,
            partners_switch_use: SwitchUse::default(),
            kind,
            resumed_at: None,
            emergency_at: None,
            proven_at: None,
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

    pub(crate) fn hold(&mut self, attribute: &str, hold: Hold, now: Instant) {
        self.setpoint(attribute, &hold.value, now).is_unconfirmed = false;
        if !self.is_leaving {
            self.desired.set(attribute, Some(hold));
            self.follow_desired(now);
        }
    }

    /// Returns an attribute to local control. `last` is the desired value that has ended.
    pub(crate) fn release(&mut self, attribute: &str, last: &Value, now: Instant) {
        let setpoint = self.setpoint(attribute, last, now);
        let is_newly_unconfirmed = !setpoint.is_unconfirmed && setpoint.stage != Stage::Free;
        setpoint.is_unconfirmed = true;
        if is_newly_unconfirmed {
            self.ask_for_poll(now);
        }
        self.desired.set(attribute, None);
        self.follow_desired(now);
    }

    /// Queues a command. If this process has lost the connector's lease, it could not store the result in the cluster,
    /// so the command is dropped and expires.
    pub(crate) fn command(&mut self, command: Command, now: Instant) {
        if self.has_lease && !self.is_leaving {
            for (attribute, value) in &command.values {
                self.setpoint(attribute, value, now).forget_failures(now);
            }
            self.desired.push(command);
            self.follow_desired(now);
            self.ask_for_poll(now);
        }
    }

    /// Ends all desired values, because the device is no longer served here.
    pub(crate) fn leave(&mut self, now: Instant) {
        self.is_leaving = true;
        self.desired = Desired::default();
        self.follow_desired(now);
    }

    /// Stops all writes, because another connector continues with the plant's holds.
    pub(crate) fn abandon(&mut self) {
        self.is_leaving = true;
        self.desired = Desired::default();
        self.setpoints.clear();
        self.round = None;
    }

    /// Prepares for the connector to stop, by ending the desired values that nothing else would end on time. A plant
    /// with a watchdog or revert timer is left as it is, so that a restarted connector can continue without a gap.
    pub(crate) fn stop(&mut self, now: Instant) {
        self.is_leaving = true;
        self.note_taken();
        if self.timer.is_some() {
            self.setpoints.clear();
            self.round = None;
        }
        self.desired.keep_endless();
        self.follow_desired(now);
    }

    /// Advances the time. Call it before the other methods, and at [`Steering::wake_at`].
    pub(crate) fn advance(&mut self, now: Instant, day: i64, has_lease: bool) {
        if day > self.budget.day {
            self.budget = Budget { day, writes: 0, ..self.budget };
            self.is_spent = false;
        }
        if has_lease != self.has_lease {
            self.has_lease = has_lease;
            if has_lease {
                let unexplained = self.setpoints.iter_mut().filter(|it| !self.standing.is_overridden(&it.attribute));
                unexplained.for_each(|setpoint| setpoint.doubt_loss(now));
            }
            self.desired.open.clear();
            self.follow_desired(now);
            self.ask_for_poll(now);
        }
        if self.desired.first_deadline().is_some_and(|deadline| deadline <= now) {
            self.desired.expire(now);
            self.follow_desired(now);
        }
        if self.proven_at.take_if(|at| self.timer.is_some_and(|timer| now >= *at + timer.timeout)).is_some() {
            self.note_evidence(Evidence::Certain);
        }
        self.fed_at.take_if(|fed_at| self.timer.is_none_or(|timer| now >= *fed_at + timer.timeout));
        // Without the connector's lease, the plant's timer cannot be assumed to have expired, because another instance
        // of the connector may be feeding it.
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
        self.note_taken();
    }

    pub(crate) fn wake_at(&self, now: Instant) -> Option<Instant> {
        let lapses_at = self.timer.map(|timer| self.touched_at + timer.timeout).filter(|at| *at > now);
        self.desired.first_deadline().into_iter().chain(lapses_at).min()
    }

    /// Returns when the line is next needed to control the plant, for an extra poll or for the writes that
    /// follow a poll.
    pub(crate) fn due_at(&self) -> Option<Instant> {
        let needs_line = |it: &Setpoint<I>| {
            self.is_in_charge(it) || (self.may_continue_feeding() && self.standing.is_overridden(&it.attribute))
        };
        match &self.round {
            Some(round) => Some(round.polled_at),
            None => self.check_at.filter(|_| self.setpoints.iter().any(needs_line)),
        }
    }

    pub(crate) fn has_round(&self) -> bool {
        self.round.is_some()
    }

    /// Whether the next poll may show the effect of a write.
    pub(crate) fn awaits_effect(&self) -> bool {
        self.setpoints.iter().any(|setpoint| matches!(setpoint.stage, Stage::Written | Stage::Released))
    }

    /// Like [`Self::awaits_effect`], but only for the few seconds that a plant without lag needs.
    pub(crate) fn is_settling(&self, now: Instant) -> bool {
        self.setpoints.iter().any(|setpoint| setpoint.is_settling(now))
    }

    /// Returns whether the plant may still show what `attribute` had before a recent write.
    pub(crate) fn is_lagging(&self, attribute: &str, now: Instant) -> bool {
        self.setpoints.iter().any(|setpoint| setpoint.attribute == attribute && setpoint.is_lagging(now))
    }

    /// Returns from when on an emergency value needs the line.
    pub(crate) fn emergency_at(&self) -> Option<Instant> {
        Some(self.emergency_at?.max(self.due_at()?))
    }

    /// Returns whether the device may be following a value that this twin has written, and that this twin will later
    /// withdraw. Meanwhile, other twins of the same controller must leave its remote-control switch on.
    pub(crate) fn needs_control(&self) -> bool {
        self.setpoints.iter().any(|setpoint| setpoint.needs_control() && self.is_in_charge(setpoint))
    }

    /// Returns whether `attribute` has a desired value here, or is still being returned to local control.
    pub(crate) fn steers(&self, attribute: &str) -> bool {
        self.setpoints.iter().any(|it| it.attribute == attribute && (it.hold.is_some() || it.stage != Stage::Free))
    }

    /// Returns whether any attribute has a desired value here, or is still being returned to local control.
    pub(crate) fn steers_any(&self) -> bool {
        self.setpoints.iter().any(|setpoint| self.steers(&setpoint.attribute))
    }

    /// Returns the values that were written to the plant for the current desired values.
    pub(crate) fn held_values(&self) -> Held {
        self.setpoints.iter().filter_map(|it| Some((it.attribute.clone(), it.held_value()?.clone()))).collect()
    }

    /// Returns whether the writes in progress return an attribute to local control.
    pub(crate) fn is_releasing(&self) -> bool {
        let index = self.round.as_ref().and_then(|round| round.job.as_ref()?.setpoint);
        index.is_some_and(|index| self.setpoints[index].stage == Stage::Releasing)
    }

    pub(crate) fn is_leaving(&self) -> bool {
        self.is_leaving
    }

    /// Returns whether the device is being removed, and has no attribute left to return to local control.
    pub(crate) fn has_left(&self) -> bool {
        let is_done = |setpoint: &Setpoint<I>| setpoint.hold.is_some() || !self.is_in_charge(setpoint);
        self.is_leaving && self.setpoints.iter().all(is_done)
    }

    pub(crate) fn problem(&self) -> Option<&Refusal> {
        let lasting = self.feed_problem.as_ref().filter(|(_, failures)| *failures >= FEED_FAILURES);
        self.setpoints
            .iter()
            .filter(|it| !it.is_outranked)
            .find_map(|setpoint| setpoint.problem.as_ref())
            .or(lasting.map(|(problem, _)| problem))
    }

    /// Returns whether this process is responsible for writing `setpoint`.
    fn is_in_charge(&self, setpoint: &Setpoint<I>) -> bool {
        match setpoint.stage {
            _ if self.is_foreign => false,
            _ if !self.has_lease => setpoint.is_ours(),
            Stage::Unknown => !self.is_leaving,
            Stage::Lapsing | Stage::Free => setpoint.hold.is_some(),
            _ => true,
        }
    }

    /// Continues the heartbeats of other twins with the same watchdog, so that this twin's first one changes its value.
    pub(crate) fn continue_beats(&mut self, beat: u16) {
        if self.fed_at.is_none() {
            self.beat = beat;
        }
    }

    /// Returns whether the device's watchdog or revert timer has certainly expired.
    pub(crate) fn has_lapsed(&self, now: Instant) -> bool {
        self.timer.is_some_and(|timer| now >= self.touched_at + timer.timeout)
    }

    fn setpoint(&mut self, attribute: &str, value: &Value, now: Instant) -> &mut Setpoint<I> {
        let index = self.setpoints.iter().position(|setpoint| setpoint.attribute == attribute).unwrap_or_else(|| {
            let stage = if self.is_leaving || self.budget.writes_max == 0 { Stage::Free } else { Stage::Unknown };
            let mut setpoint = Setpoint::new(attribute, value, Nature::of(&self.kind, attribute), stage, now);
            if stage == Stage::Unknown {
                self.resume_setpoint(&mut setpoint, now);
            }
            self.setpoints.push(setpoint);
            self.setpoints.len() - 1
        });
        &mut self.setpoints[index]
    }

    fn follow_desired(&mut self, now: Instant) {
        let mut has_changes = false;
        for setpoint in &mut self.setpoints {
            let hold = self.desired.in_force(&setpoint.attribute);
            if hold != setpoint.hold {
                if hold.as_ref().is_some_and(|hold| hold.is_emergency) {
                    self.emergency_at.get_or_insert(now);
                }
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

    /// Requests a poll now, and drops the writes that were planned after the last poll, because they may be outdated.
    fn ask_for_poll(&mut self, now: Instant) {
        self.round = None;
        self.check_at = Some(self.check_at.map_or(now, |at| at.min(now)));
    }
}

#[cfg(test)]
mod tests;
