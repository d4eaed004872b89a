//! Tracks the progress of one attribute in the plant, towards a desired value or back to local control. Pure.
//!
//! `comparison.rs` decides what a poll means, and `lag.rs` what it may still show of earlier writes. `release.rs`
//! returns the attribute to local control.

mod comparison;
mod lag;
mod release;
mod view;

use std::time::Duration;

use kvarter_api::v1::Value;
use kvarter_conventions::{Backoff, duration_text};
use tokio::time::Instant;

use self::lag::Lag;
pub(super) use self::view::View;
use super::Hold;
use super::nature::{Nature, is_stop};
use super::on_site::Evidence;
use crate::observation::Refusal;
use crate::plant::image::Image;
use crate::plant::model::{SharedOrder, is_near};

/// Pause between polls while waiting for a write to show in the plant.
pub(super) const CHECK_PAUSE: Duration = Duration::from_secs(1);
/// The pause grows to this while the plant lags.
pub(super) const CHECK_PAUSE_MAX: Duration = Duration::from_secs(5);
/// How long a plant that does not lag may take to show a written value.
const SETTLING: Duration = Duration::from_secs(5);
/// Backoff from the second failure on. The first failure is retried at once, because the plant may just have rebooted.
const BACKOFF: Backoff = Backoff { first: Duration::from_secs(5), max: Duration::from_secs(300) };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// The state is unknown: the connector may have written the attribute before it was restarted.
    Unknown,
    /// The value is being written. The plant may have none, some or all of it.
    Writing,
    /// The plant has acknowledged the value, and no poll has shown it yet.
    Written,
    Kept,
    /// The plant has clamped or rounded the value to a nearby one, such as its maximum.
    Limited,
    /// The plant has ignored or forgotten the value, or somebody else has changed it.
    Lost,
    /// The return to local control is being written, and may or may not have been applied.
    Releasing,
    /// The plant has acknowledged the writes that return it to local control, and no poll has shown them yet.
    Released,
    /// The connector has stopped writing, and waits for the plant's timer to expire.
    Lapsing,
    /// The attribute is under the plant's local control.
    Free,
}

pub(super) struct Setpoint<I: Image> {
    pub(super) attribute: String,
    /// The desired value that is currently in force, if any.
    pub(super) hold: Option<Hold>,
    pub(super) stage: Stage,
    pub(super) problem: Option<Refusal>,
    /// Whether the cluster is waiting for confirmation that the attribute is back under local control.
    pub(super) is_unconfirmed: bool,
    /// Whether the desired value waits for the end of another controller's order.
    pub(super) is_outranked: bool,
    /// Since when the polls have shown a change that may be an override.
    pub(super) suspected_at: Option<Instant>,
    /// Whether `value` is an emergency stop that was sent during an override, without the switches to remote control.
    pub(super) is_without_switches: bool,
    /// Whether somebody on site has changed even that stop, which is then not sent again.
    has_given_up: bool,
    nature: Nature,
    /// The last value that the plant may have received.
    value: Value,
    /// The value that the plant had before `value`, until a poll shows the new one.
    previous: Option<Value>,
    /// Whether `value` is from before a restart or a loss of the lease, and no poll has shown it since.
    is_resumed: bool,
    /// Whether a poll has shown a value since the plant was last under local control.
    was_confirmed: bool,
    /// Whether the plant has lost `value`, so that writing it again changes what the plant does.
    is_lost: bool,
    /// Whether the plant has acknowledged `value`, and kept the previous one.
    is_ignored: bool,
    /// When a write for the present desired value last changed what the plant does.
    changed_at: Option<Instant>,
    /// When the last write for `value` first went unanswered.
    unanswered_at: Option<Instant>,
    lag: Lag,
    /// What has happened since the last poll.
    evidence: Evidence,
    /// Until this time, a poll may show what happened while the plant was not seen.
    unseen_until: Instant,
    /// The number of writes that it takes to set `value` on this type of device. It is 0 until a value is taken.
    steps: usize,
    /// The writes of the last return to local control.
    released: Vec<I::Write>,
    /// The contents that the last return to local control was meant to overwrite.
    replaced: Vec<I::Write>,
    written_at: Instant,
    /// The contents that the plant showed when it last clamped a value.
    limit: Vec<I::Write>,
    /// The contents that may stem from this connector's own writes. They distinguish its values from those of
    /// other controllers that write the same place.
    own: Vec<I::Write>,
    /// Since when the return to local control has been waiting, because a register whose other bits it must preserve
    /// reads as all zeros.
    blank_since: Option<Instant>,
    /// Whether the return to local control waits for something other than a poll, such as the end of another desired
    /// value.
    is_blocked: bool,
    /// Whether the plant lacked one of the places in `released` when they were last written.
    lacks_place: bool,
    taking: Retry,
    releasing: Retry,
}

#[derive(Clone, Copy)]
struct Retry {
    failures: u32,
    at: Instant,
}

pub(super) fn outranked(attribute: &str) -> Refusal {
    format!("another controller has set {attribute}; it is steered once that has ended")
}

impl Retry {
    /// Records a failure and schedules the retry. Returns whether there was another recent failure.
    fn fail(&mut self, now: Instant) -> bool {
        let earlier = if now < self.at + BACKOFF.max { self.failures } else { 0 };
        self.failures = earlier.saturating_add(1);
        self.at = if earlier == 0 { now } else { now + BACKOFF.longest(earlier) };
        earlier > 0
    }
}

impl<I: Image> Setpoint<I> {
    pub(super) fn new(attribute: &str, value: &Value, nature: Nature, stage: Stage, now: Instant) -> Self {
        Self {
            attribute: attribute.to_owned(),
            hold: None,
            stage,
            problem: None,
            is_unconfirmed: false,
            is_outranked: false,
            suspected_at: None,
            is_without_switches: false,
            has_given_up: false,
            nature,
            value: value.clone(),
            previous: None,
            is_resumed: false,
            was_confirmed: false,
            is_lost: false,
            is_ignored: false,
            changed_at: None,
            unanswered_at: None,
            lag: Lag::default(),
            evidence: Evidence::None,
            unseen_until: now,
            steps: 0,
            released: Vec::new(),
            replaced: Vec::new(),
            written_at: now,
            limit: Vec::new(),
            own: Vec::new(),
            blank_since: None,
            is_blocked: false,
            lacks_place: false,
            taking: Retry { failures: 0, at: now },
            releasing: Retry { failures: 0, at: now },
        }
    }

    pub(super) fn forget_failures(&mut self, now: Instant) {
        self.problem = None;
        self.taking = Retry { failures: 0, at: now };
        self.releasing = self.taking;
        self.is_blocked = false;
        self.has_given_up = false;
        self.is_ignored = false;
        self.changed_at = None;
    }

    /// Continues with a `value` that an earlier process has written, and that the plant may not show yet.
    pub(super) fn resume(&mut self, value: &Value, evidence: Evidence, now: Instant) {
        self.value = value.clone();
        self.stage = Stage::Written;
        self.steps = usize::MAX;
        self.is_resumed = true;
        self.is_lost = false;
        self.evidence = evidence;
        self.lag.replace(None, now);
    }

    /// Judges a value anew that the plant has lost while this process could not store an override.
    pub(super) fn doubt_loss(&mut self, now: Instant) {
        if self.hold.is_some() && (self.is_lost || self.stage == Stage::Lost) {
            self.resume(&self.value.clone(), Evidence::Ambiguous, now);
        }
    }

    /// Returns whether somebody may have changed the value on site, which the next polls will show.
    pub(super) fn is_in_doubt(&self) -> bool {
        self.suspected_at.is_some() || (self.is_resumed && self.stage == Stage::Written)
    }

    /// Lets the next poll write the desired value, whatever has happened to the last one.
    pub(super) fn end_override(&mut self, now: Instant) {
        self.forget_failures(now);
        self.note_evidence(Evidence::Certain);
        if std::mem::take(&mut self.is_without_switches) && self.has(&self.value) {
            self.stage = Stage::Lost;
        }
    }

    /// Returns the value that the plant has or may have, unless it is being released.
    pub(super) fn written_value(&self) -> Option<&Value> {
        // A later process could not tell a clamped value from a change on site.
        let is_clamped = self.stage == Stage::Limited && self.problem.is_some();
        let is_written = (self.has(&self.value) && !is_clamped) || self.is_unanswered();
        (is_written && !self.is_without_switches).then_some(&self.value)
    }

    /// Returns whether the plant may have `value`, although it has not acknowledged that.
    pub(super) fn is_unanswered(&self) -> bool {
        self.stage == Stage::Writing && self.unanswered_at.is_some()
    }

    /// Returns whether an emergency value that stops the machine has yet to be written.
    pub(super) fn has_stop_to_send(&self) -> bool {
        let is_due = |hold: &Hold| hold.is_emergency && is_stop(&hold.value) && !self.has(&hold.value);
        self.hold.as_ref().is_some_and(is_due) && !self.has_given_up
    }

    /// Returns when an emergency stop that has yet to be written may be tried.
    pub(super) fn stop_at(&self) -> Option<Instant> {
        (self.has_stop_to_send() && self.problem.is_none()).then_some(self.taking.at)
    }

    /// Returns whether the plant has just been written to, and no poll has shown the result yet.
    pub(super) fn is_settling(&self, now: Instant) -> bool {
        matches!(self.stage, Stage::Written | Stage::Released) && now < self.written_at + SETTLING
    }

    /// Whether the plant has this value, or is about to show it.
    pub(super) fn has(&self, value: &Value) -> bool {
        matches!(self.stage, Stage::Written | Stage::Kept | Stage::Limited) && self.value == *value
    }

    /// Returns the value that was written to the plant, if a desired value is in force. The desired value may have
    /// changed since.
    pub(super) fn held_value(&self) -> Option<&Value> {
        (self.hold.is_some() && self.has(&self.value)).then_some(&self.value)
    }

    /// Returns the value in force for this attribute, if another controller (such as a grid operator) wrote it.
    pub(super) fn foreign_order(&self, view: View<'_, I>) -> Option<SharedOrder<I>> {
        let order = view.model.shared_order(&self.attribute, view.image)?;
        let is_own = match self.stage {
            Stage::Lapsing | Stage::Free => false,
            _ if self.own.contains(&order.value) => true,
            // We wrote this value, but the plant has rounded or clamped it.
            Stage::Written if view.model.has_about(&self.attribute, &self.value, view.image, is_near) => true,
            _ if self
                .lag
                .earlier()
                .flatten()
                .any(|old| view.model.has_about(&self.attribute, old, view.image, is_near)) =>
            {
                true
            }
            // A value that equals ours also counts as ours: we wrote it before a restart, or its registers have moved.
            _ => self.writes(view).is_ok_and(|taken| view.differences(&taken).is_empty()),
        };
        (!is_own).then_some(order)
    }

    /// Returns the writes that are needed now for `value`. Fails if another controller restricts the device.
    pub(super) fn needed_for(
        &mut self,
        value: &Value,
        is_without_switches: bool,
        are_switches_lagging: bool,
        view: View<'_, I>,
    ) -> Result<Vec<I::Write>, Refusal> {
        self.is_outranked = false;
        let writes = view.writes(&self.attribute, value, is_without_switches)?;
        let may_be_own = match self.stage {
            // After a restart, the connector recognises its own earlier value by the device's revert timeout: that
            // register still holds what the first of the `writes` would set.
            Stage::Unknown => !view.model.is_timed(value) || writes.first().is_some_and(|it| view.contains(it)),
            _ => false,
        };
        if !may_be_own && self.foreign_order(view).is_some_and(|order| order.restricts) {
            self.is_outranked = true;
            return Err(outranked(&self.attribute));
        }
        // A poll that lags behind several writes may show the wanted contents from before the last of them.
        let is_retry = self.stage == Stage::Writing && self.value == *value;
        if view.is_complete()
            && (!are_switches_lagging || self.has(&self.value))
            && self.lag.len() <= usize::from(is_retry)
        {
            return Ok(view.needed_to_take(writes, |write| view.contains(write)));
        }
        // A switch is not written again, since somebody on site may have turned it off since.
        let acknowledged = if self.has(&self.value) { self.writes(view).unwrap_or_default() } else { Vec::new() };
        Ok(view.needed_to_take(writes, |write| acknowledged.contains(write)))
    }

    /// Returns whether the plant has what this process wrote, and no other controller has changed it.
    pub(super) fn is_ours(&self) -> bool {
        !matches!(self.stage, Stage::Unknown | Stage::Lost | Stage::Lapsing | Stage::Free)
    }

    /// Returns whether the plant may be following this setpoint, and must still be returned to local control later.
    pub(super) fn needs_control(&self) -> bool {
        matches!(self.stage, Stage::Writing | Stage::Written | Stage::Kept | Stage::Limited)
            || (self.stage == Stage::Unknown && self.hold.is_some())
    }

    pub(super) fn may_take(&self, now: Instant) -> bool {
        now >= self.taking.at
    }

    /// Fails if writing `hold` again would change the plant sooner than its kind allows.
    pub(super) fn check_change_interval(&mut self, hold: &Hold, now: Instant) -> Result<(), Refusal> {
        let mut interval = self.nature.change_interval;
        if self.is_ignored {
            // Each attempt puts the previous value in force again.
            interval = interval.max(BACKOFF.max);
        }
        let is_change = self.is_lost || self.stage != Stage::Writing;
        let is_lost_stop = self.is_lost && !self.is_ignored && is_stop(&hold.value);
        let allowed_at = self.changed_at.map_or(now, |at| at + interval);
        if !is_change || allowed_at <= now || hold.is_emergency || is_lost_stop {
            return Ok(());
        }
        self.taking.at = allowed_at;
        let finding = if self.is_ignored { "ignores" } else { "has lost" };
        let pause = duration_text(interval);
        Err(format!("the plant {finding} {}, which is written again {pause} after its last change", self.attribute))
    }

    /// Returns when this setpoint next needs a poll.
    pub(super) fn check_at(&self, now: Instant) -> Option<Instant> {
        if self.suspected_at.is_some() {
            return Some(now + CHECK_PAUSE);
        }
        if matches!(self.stage, Stage::Written | Stage::Released) {
            return Some(now + ((now - self.written_at) / 5).clamp(CHECK_PAUSE, CHECK_PAUSE_MAX));
        }
        [self.taking.at, self.releasing.at].into_iter().filter(|at| *at > now).min()
    }

    fn shown_order(&self, view: View<'_, I>) -> Option<I::Write> {
        view.model.shared_order(&self.attribute, view.image).map(|order| order.value)
    }

    /// Starts to set `value` with the required `writes`. If there are none, the plant already has the value.
    pub(super) fn take(&mut self, value: &Value, writes: &[I::Write], is_without_switches: bool, view: View<'_, I>) {
        let is_retry = self.stage == Stage::Writing && self.value == *value && !self.is_lost;
        if !is_retry {
            let earlier = (self.has(&self.value) || self.is_unanswered()).then(|| self.value.clone());
            self.was_confirmed &= earlier.is_some();
            self.previous = earlier.clone().or(self.previous.take());
            self.unanswered_at = None;
            if !writes.is_empty() {
                self.lag.replace(earlier, view.now);
            }
        }
        self.value = value.clone();
        self.is_without_switches = is_without_switches;
        self.is_resumed = false;
        self.is_lost = false;
        self.suspected_at = None;
        self.evidence = Evidence::None;
        let all = self.writes(view).unwrap_or_default();
        self.steps = all.len();
        // While the previous write has not appeared in a poll, keep counting its contents as ours, because the plant
        // may show them late.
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
            self.was_confirmed = true;
        }
    }

    /// Notes that a write for the value may have changed the plant. `is_last` says whether it completes the value.
    pub(super) fn note_write(&mut self, is_answered: bool, is_last: bool, now: Instant) {
        self.changed_at = Some(now);
        if is_last && !is_answered {
            self.unanswered_at.get_or_insert(now);
        }
    }

    /// Handles the combined result of the writes for [`Setpoint::take`] or [`Setpoint::release`].
    pub(super) fn finish(&mut self, result: Result<(), Refusal>, now: Instant) {
        self.written_at = now;
        self.lag.restart(now);
        match (self.stage, result) {
            (Stage::Releasing, Ok(())) => self.stage = Stage::Released,
            (Stage::Releasing, Err(cause)) => self.fail_release(&cause, now),
            (_, Ok(())) => self.stage = Stage::Written,
            (_, Err(cause)) => self.fail_value(&cause, now),
        }
    }

    /// Shortens the backoff of an emergency value, so that it follows soon after the plant accepts writes again.
    pub(super) fn hurry_emergency(&mut self, now: Instant) {
        if self.hold.as_ref().is_some_and(|hold| hold.is_emergency) {
            self.taking.at = self.taking.at.min(now + BACKOFF.first);
        }
    }

    pub(super) fn free(&mut self) {
        self.stage = Stage::Free;
        // While a desired value is in force, keep the problem, because it explains why the plant does not have that
        // value.
        if self.hold.is_none() {
            self.problem = None;
        }
    }

    fn writes(&self, view: View<'_, I>) -> Result<Vec<I::Write>, Refusal> {
        self.writes_for(&self.value, view)
    }

    fn writes_for(&self, value: &Value, view: View<'_, I>) -> Result<Vec<I::Write>, Refusal> {
        view.writes(&self.attribute, value, self.is_without_switches)
    }

    fn lose(&mut self, cause: &str, now: Instant) {
        self.stage = Stage::Lost;
        self.is_lost = true;
        self.unanswered_at = None;
        self.lag = Lag::default();
        if self.is_current() {
            self.fail_value(cause, now);
        }
    }

    /// Returns whether the last written value is still the desired one. If not, its failures are irrelevant to the
    /// current desired value.
    pub(super) fn is_current(&self) -> bool {
        self.hold.as_ref().is_some_and(|hold| hold.value == self.value)
    }

    fn fail_value(&mut self, cause: &str, now: Instant) {
        if self.taking.fail(now) {
            self.problem = Some(format!("the plant does not take {}: {cause}", self.attribute));
        }
    }
}
