//! How far one attribute has come in the plant, on its way to a value or back to local control. Pure.

use std::time::Duration;

use kvarter_api::v1::Value;
use kvarter_conventions::Backoff;
use tokio::time::Instant;

use super::Hold;
use crate::modbus::model::{Held, Model, SharedOrder};
use crate::modbus::register::{Registers, Write};
use crate::observation::Refusal;

/// Between two polls while a write has not shown yet.
pub(super) const CHECK_PAUSE: Duration = Duration::from_secs(1);
/// A plant shows what was written within this time.
const SETTLING: Duration = Duration::from_secs(5);
/// After the second failure. A first one is tried again at once, since it may be a reboot.
const BACKOFF: Backoff = Backoff { first: Duration::from_secs(5), max: Duration::from_secs(300) };
/// After this many failed releases and one more, 75 seconds in all, a poll that shows the release is believed. A plant
/// under local control may refuse all writes.
const RELEASE_FAILURES: u32 = 5;

/// The plant, as a poll has just shown it.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub(super) model: &'a dyn Model,
    pub(super) registers: &'a Registers,
    pub(super) now: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// An earlier run of the connector may have written it.
    Unknown,
    /// The plant perhaps has the value, or only a part of it.
    Writing,
    /// The plant has acknowledged the value, and no poll has shown it yet.
    Written,
    Kept,
    /// The plant has a value near it, such as its maximum.
    Limited,
    /// The plant has ignored or forgotten the value, or somebody else has changed it.
    Lost,
    /// The release is perhaps written.
    Releasing,
    /// The plant has acknowledged the release, and no poll has shown it yet.
    Released,
    /// It is left to the plant's timer.
    Lapsing,
    /// Under local control.
    Free,
}

pub(super) struct Setpoint {
    pub(super) attribute: String,
    /// In force.
    pub(super) hold: Option<Hold>,
    pub(super) stage: Stage,
    pub(super) problem: Option<Refusal>,
    /// The cluster waits for the confirmation of a release.
    pub(super) is_unconfirmed: bool,
    /// The last one that the plant may have got.
    value: Value,
    /// The number of writes that the model has given for it.
    steps: usize,
    /// What the last release was to replace.
    replaced: Vec<Write>,
    written_at: Instant,
    /// What the plant showed when it last limited a value.
    limit: Vec<Write>,
    /// What a shared control may show because of this connector.
    own: Vec<Write>,
    /// Since when its release waits for a register that shows only zeros.
    blank_since: Option<Instant>,
    /// Its release waits for something other than a poll, such as the end of another hold.
    is_blocked: bool,
    taking: Retry,
    releasing: Retry,
}

#[derive(Clone, Copy)]
struct Retry {
    failures: u32,
    at: Instant,
}

impl View<'_> {
    /// Those that differ from the plant, or cannot be read back.
    fn needed(self, mut writes: Vec<Write>) -> Vec<Write> {
        writes.retain(|write| !self.contains(write));
        writes
    }

    /// The same for the writes of a value.
    fn needed_to_take(self, writes: Vec<Write>) -> Vec<Write> {
        let last = writes.last().filter(|last| self.model.applies_with_last_write() && self.contains(last)).cloned();
        let mut needed = self.needed(writes);
        if !needed.is_empty() {
            needed.extend(last);
        }
        needed
    }

    fn contains(self, write: &Write) -> bool {
        self.registers.contains(write)
    }

    /// What the plant has in place of those that differ.
    fn differences(self, writes: &[Write]) -> Vec<Write> {
        let shown = |write: &Write| {
            let words = self.registers.words(write.block())?;
            (words != write.words).then_some(Write { first: write.first, words })
        };
        writes.iter().filter_map(shown).collect()
    }

    fn is_complete(self) -> bool {
        self.model.blocks().iter().all(|block| self.registers.words(*block).is_some())
    }
}

impl Retry {
    /// Returns whether it has failed before.
    fn fail(&mut self, now: Instant) -> bool {
        let earlier = if now < self.at + BACKOFF.max { self.failures } else { 0 };
        self.failures = earlier.saturating_add(1);
        self.at = if earlier == 0 { now } else { now + BACKOFF.longest(earlier) };
        earlier > 0
    }
}

impl Setpoint {
    pub(super) fn new(attribute: &str, value: &Value, stage: Stage, now: Instant) -> Self {
        Self {
            attribute: attribute.to_owned(),
            hold: None,
            stage,
            problem: None,
            is_unconfirmed: false,
            value: value.clone(),
            steps: 0,
            replaced: Vec::new(),
            written_at: now,
            limit: Vec::new(),
            own: Vec::new(),
            blank_since: None,
            is_blocked: false,
            taking: Retry { failures: 0, at: now },
            releasing: Retry { failures: 0, at: now },
        }
    }

    pub(super) fn forget_failures(&mut self, now: Instant) {
        self.problem = None;
        self.taking = Retry { failures: 0, at: now };
        self.releasing = self.taking;
        self.is_blocked = false;
    }

    /// Whether the plant has this value, or is about to show it.
    pub(super) fn has(&self, value: &Value) -> bool {
        matches!(self.stage, Stage::Written | Stage::Kept | Stage::Limited) && self.value == *value
    }

    /// The value that the plant has for a hold, which may have changed since.
    pub(super) fn held_value(&self) -> Option<&Value> {
        (self.hold.is_some() && self.has(&self.value)).then_some(&self.value)
    }

    /// When its release is due.
    pub(super) fn release_at(&self) -> Option<Instant> {
        let is_due = match self.stage {
            Stage::Released | Stage::Lapsing | Stage::Free => false,
            Stage::Releasing => true,
            _ => self.hold.is_none(),
        };
        (is_due && !self.is_blocked).then_some(self.releasing.at)
    }

    /// Whether a write of its release may fail if the poll shows its content.
    pub(super) fn believes_poll(&self) -> bool {
        self.releasing.failures >= RELEASE_FAILURES
    }

    /// The order in force, if it is another controller's.
    pub(super) fn foreign_order(&self, view: View<'_>) -> Option<SharedOrder> {
        let order = view.model.shared_order(&self.attribute, view.registers)?;
        let is_own = match self.stage {
            Stage::Lapsing | Stage::Free => false,
            _ if self.own.contains(&order.value) => true,
            // The plant has rounded or limited it.
            Stage::Written if view.model.has_about(&self.attribute, &self.value, view.registers) => true,
            // An earlier run has written it, or the control has moved.
            _ => self.writes(view).is_ok_and(|taken| view.differences(&taken).is_empty()),
        };
        (!is_own).then_some(order)
    }

    /// What has to be written now for this value.
    pub(super) fn needed_for(&self, value: &Value, view: View<'_>) -> Result<Vec<Write>, Refusal> {
        let writes = view.model.take(&self.attribute, value, view.registers)?;
        let may_be_own = match self.stage {
            // The order of an earlier run has our revert time, which is the first write.
            Stage::Unknown => !view.model.is_timed(value) || writes.first().is_some_and(|it| view.contains(it)),
            _ => false,
        };
        if !may_be_own && self.foreign_order(view).is_some_and(|order| order.restricts) {
            return Err(format!("another controller has set {}; it is steered once that has ended", self.attribute));
        }
        Ok(view.needed_to_take(writes))
    }

    /// Whether the plant has what this process has given it, and nobody else has changed that.
    pub(super) fn is_ours(&self) -> bool {
        !matches!(self.stage, Stage::Unknown | Stage::Lost | Stage::Lapsing | Stage::Free)
    }

    /// Whether the plant may follow it, and its release is still to come.
    pub(super) fn needs_control(&self) -> bool {
        matches!(self.stage, Stage::Writing | Stage::Written | Stage::Kept | Stage::Limited)
            || (self.stage == Stage::Unknown && self.hold.is_some())
    }

    pub(super) fn may_take(&self, now: Instant) -> bool {
        now >= self.taking.at
    }

    /// When it needs a poll.
    pub(super) fn check_at(&self, now: Instant) -> Option<Instant> {
        if matches!(self.stage, Stage::Written | Stage::Released) {
            return Some(now + CHECK_PAUSE);
        }
        [self.taking.at, self.releasing.at].into_iter().filter(|at| *at > now).min()
    }

    /// Compares the plant with what was written. `may_have_rebooted` puts in doubt what cannot be read back.
    pub(super) fn observe(&mut self, view: View<'_>, may_have_rebooted: bool) {
        let is_settling = view.now < self.written_at + SETTLING;
        // A plant under local control may put its own setpoint in place of a release.
        let is_unchanged = self.replaced.iter().any(|old| view.contains(old));
        let had_value = self.has(&self.value);
        match self.stage {
            Stage::Released if !is_unchanged => self.free(),
            Stage::Released if !is_settling => {
                self.stage = Stage::Lost;
                self.fail_release("the plant ignores it", view.now);
            }
            Stage::Written | Stage::Kept | Stage::Limited => match self.writes(view) {
                Ok(writes)
                    if may_have_rebooted && writes.iter().any(|it| view.registers.words(it.block()).is_none()) =>
                {
                    self.stage = if view.differences(&writes).is_empty() { Stage::Writing } else { Stage::Lost };
                }
                Ok(writes) if self.stage == Stage::Written && writes.len() > self.steps => self.stage = Stage::Writing,
                Ok(writes) => self.compare(&writes, view, is_settling),
                Err(refusal) => self.lose(&refusal, view.now),
            },
            _ => {}
        }
        match self.stage {
            // The poll may be wrong, and nobody else has a value there. So the release stays our duty.
            Stage::Lost if had_value && self.shows_release(view) => self.stage = Stage::Writing,
            Stage::Kept | Stage::Limited => self.own = Vec::from_iter(self.shown_order(view)),
            _ => {}
        }
    }

    fn shows_release(&self, view: View<'_>) -> bool {
        let release = view.model.release(&self.attribute, &Held::new(), view.registers);
        release.is_ok_and(|writes| writes.iter().any(|it| view.contains(it)) && view.differences(&writes).is_empty())
    }

    fn shown_order(&self, view: View<'_>) -> Option<Write> {
        view.model.shared_order(&self.attribute, view.registers).map(|order| order.value)
    }

    fn compare(&mut self, writes: &[Write], view: View<'_>, is_settling: bool) {
        let differences = view.differences(writes);
        let Some(shown) = differences.first() else {
            self.stage = Stage::Kept;
            self.problem = None;
            return;
        };
        let is_limited = match self.stage {
            Stage::Written if is_settling => return,
            Stage::Written => view.model.has_about(&self.attribute, &self.value, view.registers),
            stage => stage == Stage::Limited && differences == self.limit,
        };
        let written = writes.iter().find(|write| write.first == shown.first).unwrap_or(shown);
        let difference =
            format!("{} has {:?} instead of {:?}", view.model.block_name(shown.block()), shown.words, written.words);
        if is_limited {
            self.stage = Stage::Limited;
            self.problem = self.is_current().then(|| format!("the plant limits {}: {difference}", self.attribute));
            self.limit = differences;
        } else {
            self.lose(&difference, view.now);
        }
    }

    /// `writes` are those that are needed. If there are none, the plant has the value.
    pub(super) fn take(&mut self, value: &Value, writes: &[Write], view: View<'_>) {
        self.value = value.clone();
        let all = self.writes(view).unwrap_or_default();
        self.steps = all.len();
        // The plant may show an earlier value late.
        if self.stage != Stage::Written {
            self.own.clear();
        }
        for write in all.into_iter().chain(self.shown_order(view)) {
            if !self.own.contains(&write) {
                self.own.push(write);
            }
        }
        self.blank_since = None;
        self.stage = Stage::Writing;
        if writes.is_empty() {
            self.stage = Stage::Kept;
            self.problem = None;
        }
    }

    /// What has to be written now to hand it back. That includes what the poll shows already, since a plant may show
    /// a write late, show zeros for a while, or show its inputs at the addresses of its outputs.
    pub(super) fn release(&mut self, held: &Held, view: View<'_>) -> Option<Vec<Write>> {
        if matches!(self.stage, Stage::Released | Stage::Lapsing | Stage::Free) || view.now < self.releasing.at {
            return None;
        }
        let release = view.model.release(&self.attribute, held, view.registers);
        let has_release = release.as_ref().is_ok_and(|writes| !writes.is_empty());
        let taken = self.writes(view);
        let is_unknown = self.stage == Stage::Unknown;
        if is_unknown && taken.is_err() && !has_release && view.is_complete() {
            // No run of the connector can have written it.
            self.free();
            return None;
        }
        self.is_blocked = release.is_err();
        let writes = match release {
            Ok(writes) => writes,
            Err(refusal) => {
                self.problem = Some(format!("the release of {} waits: {refusal}", self.attribute));
                return None;
            }
        };
        if !has_release || self.foreign_order(view).is_some() {
            self.stage = Stage::Lapsing;
            return None;
        }
        let mut taken = taken.unwrap_or_default();
        taken.retain(|old| writes.iter().any(|write| write.first == old.first && write != old));
        if self.waits_for_other_bits(&taken, view) {
            self.releasing.at = view.now + CHECK_PAUSE;
            return None;
        }
        if self.stage == Stage::Written {
            // A repeated release must also recognise a rounded value.
            let shown = self.shown_order(view);
            self.own.extend(shown);
        }
        self.stage = Stage::Releasing;
        self.replaced = [view.differences(&writes), taken].concat();
        Some(writes)
    }

    /// A release writes back the other bits of its register. If that shows only zeros in place of what was `taken`,
    /// it gets time to show them.
    fn waits_for_other_bits(&mut self, taken: &[Write], view: View<'_>) -> bool {
        let is_blank = |write: &Write| {
            view.model.basis().contains(&write.block())
                && view.registers.is_blank(write.block())
                && !view.contains(write)
        };
        taken.iter().any(is_blank) && view.now < *self.blank_since.get_or_insert(view.now) + SETTLING
    }

    /// Takes the result of all writes of [`Setpoint::take`] or [`Setpoint::release`].
    pub(super) fn finish(&mut self, result: Result<(), Refusal>, now: Instant) {
        self.written_at = now;
        match (self.stage, result) {
            (Stage::Releasing, Ok(())) => self.stage = Stage::Released,
            (Stage::Releasing, Err(cause)) => self.fail_release(&cause, now),
            (_, Ok(())) => self.stage = Stage::Written,
            (_, Err(cause)) => self.fail_value(&cause, now),
        }
    }

    pub(super) fn free(&mut self) {
        self.stage = Stage::Free;
        // Otherwise the problem says why a hold is not in the plant.
        if self.hold.is_none() {
            self.problem = None;
        }
    }

    fn writes(&self, view: View<'_>) -> Result<Vec<Write>, Refusal> {
        view.model.take(&self.attribute, &self.value, view.registers)
    }

    fn lose(&mut self, cause: &str, now: Instant) {
        self.stage = Stage::Lost;
        if self.is_current() {
            self.fail_value(cause, now);
        }
    }

    /// Otherwise its faults say nothing about the hold.
    pub(super) fn is_current(&self) -> bool {
        self.hold.as_ref().is_some_and(|hold| hold.value == self.value)
    }

    fn fail_value(&mut self, cause: &str, now: Instant) {
        if self.taking.fail(now) {
            self.problem = Some(format!("the plant does not take {}: {cause}", self.attribute));
        }
    }

    fn fail_release(&mut self, cause: &str, now: Instant) {
        if self.releasing.fail(now) {
            self.problem = Some(format!("the release of {} fails: {cause}", self.attribute));
        }
    }
}
