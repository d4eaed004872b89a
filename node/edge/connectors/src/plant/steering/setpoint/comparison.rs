//! Compares a poll with the value that was written, and decides what a difference means. Pure.

use std::time::Duration;

use tokio::time::Instant;

use super::lag::LAG_MAX;
use super::{SETTLING, Setpoint, Stage, View};
use crate::observation::Refusal;
use crate::plant::image::Image;
use crate::plant::model::{Closeness, Held, is_near, is_rounded};
use crate::plant::steering::nature::is_stop;
use crate::plant::steering::on_site::Evidence;

/// A change counts as an override once the polls have shown it for this long, since a single poll can be wrong.
const SUSPICION: Duration = Duration::from_secs(3);
/// How long a write without a reply is repeated, if it can start a machine. Any later, a person may have stopped that
/// machine in between.
const REPEAT_MAX: Duration = Duration::from_secs(15);

/// Like [`is_rounded`], but only for differences that are smaller than a person's would be.
fn is_finely_rounded(shown: f64, wanted: f64) -> bool {
    is_rounded(shown, wanted) && (shown - wanted).abs() <= wanted.abs() / 40.0
}

impl<I: Image> Setpoint<I> {
    pub(in crate::plant::steering) fn note_evidence(&mut self, evidence: Evidence) {
        self.evidence = self.evidence.max(evidence);
    }

    /// Compares a poll with what was written. Returns what it has seen if somebody has overridden the attribute. If the
    /// plant `may_have_rebooted`, places that cannot be read back are written again.
    pub(in crate::plant::steering) fn observe(
        &mut self,
        view: View<'_, I>,
        may_have_rebooted: bool,
    ) -> Option<Refusal> {
        self.lag.expire(view.now);
        self.is_outranked &= self.foreign_order(view).is_some_and(|order| order.restricts);
        self.adopt_hold(view);
        let evidence = std::mem::take(&mut self.evidence);
        if evidence != Evidence::None {
            self.unseen_until = view.now + LAG_MAX;
        }
        let is_too_late = self.unanswered_at.is_some_and(|at| view.now >= at + REPEAT_MAX);
        if self.stage == Stage::Writing && is_too_late && self.nature.may_start_machine(&self.value) {
            self.stage = Stage::Written;
        }
        let had_value = self.has(&self.value);
        let mut seen = None;
        match self.stage {
            Stage::Released => self.check_release(view),
            Stage::Written | Stage::Kept | Stage::Limited => match self.writes(view) {
                Ok(writes)
                    if may_have_rebooted
                        && view.differences(&writes).is_empty()
                        && writes.iter().any(|it| view.image.shown(it).is_none())
                        && self.may_write_again(evidence) =>
                {
                    self.stage = Stage::Writing;
                }
                Ok(writes) if self.stage == Stage::Written && writes.len() > self.steps => self.stage = Stage::Writing,
                Ok(writes) => seen = self.compare(&writes, view, evidence),
                Err(refusal) => self.lose(&refusal, view.now),
            },
            _ => {}
        }
        match self.stage {
            // The poll shows local control instead of our value, but a poll can be wrong, and no other controller has
            // written a value. So this process stays responsible for returning the plant to local control.
            Stage::Lost if had_value && seen.is_none() && self.shows_release(view) => self.stage = Stage::Writing,
            Stage::Kept | Stage::Limited if self.suspected_at.is_none() => {
                self.own = Vec::from_iter(self.shown_order(view))
            }
            _ => {}
        }
        seen
    }

    /// Continues with the desired value if the connector's other instance has already written that.
    fn adopt_hold(&mut self, view: View<'_, I>) {
        let Some(hold) = self.hold.as_ref().filter(|_| self.is_resumed && self.stage == Stage::Written) else { return };
        let writes = self.writes_for(&hold.value, view).unwrap_or_default();
        if writes.iter().any(|write| view.contains(write)) && view.differences(&writes).is_empty() {
            self.value = hold.value.clone();
        }
    }

    fn compare(&mut self, writes: &[I::Write], view: View<'_, I>, evidence: Evidence) -> Option<Refusal> {
        let suspected_at = self.suspected_at.take().unwrap_or(view.now);
        let differences = view.differences(writes);
        let Some(shown) = differences.first() else {
            self.keep(Stage::Kept, None);
            return None;
        };
        if self.stage == Stage::Limited && differences == self.limit {
            return None;
        }
        let written = writes.iter().find(|write| I::is_same_place(write, shown)).unwrap_or(shown);
        let place = view.model.place_name(shown);
        let difference = format!("{place} has {} instead of {}", I::contents_text(shown), I::contents_text(written));
        let is_unconfirmed = self.stage == Stage::Written || !self.lag.is_empty();
        let has_about = |is_close: Closeness| view.model.has_about(&self.attribute, &self.value, view.image, is_close);
        // Some plants first show a value as it was written, and round it in their next cycle.
        let is_rounded_late = view.now < self.written_at + LAG_MAX && has_about(is_finely_rounded);
        if is_rounded_late || (is_unconfirmed && has_about(is_rounded)) {
            // The plant may still show an earlier value that happens to be close, so the lag goes on.
            self.stage = Stage::Limited;
            self.problem = None;
            self.previous = None;
            self.was_confirmed = true;
            self.limit = differences;
            return None;
        }
        let is_doubted = view.now < self.unseen_until && self.shows_release(view);
        let is_foreign = self.foreign_order(view).is_some();
        let may_be_lag = !is_foreign && self.may_be_lag(&differences, view);
        let is_explained = evidence == Evidence::Certain
            || (is_doubted && self.may_write_again(Evidence::Ambiguous) && (evidence != Evidence::None || !may_be_lag));
        if may_be_lag && !is_explained {
            self.stage = Stage::Written;
        } else if is_unconfirmed && !is_foreign && !self.is_resumed && has_about(is_near) {
            let problem = self.is_current().then(|| format!("the plant limits {}: {difference}", self.attribute));
            self.keep(Stage::Limited, problem);
            self.limit = differences;
        } else if is_explained
            || self.has_ignored_value(view)
            || self.nature.lacks_local_control
            || self.hold.is_none()
            || is_foreign
        {
            self.is_ignored = !is_explained && self.has_ignored_value(view);
            self.lose(&difference, view.now);
        } else if view.now < suspected_at + SUSPICION && !self.has_stop_to_send() {
            self.suspected_at = Some(suspected_at);
        } else {
            let finding = match (self.was_confirmed, is_doubted) {
                (_, true) => "was lost while the plant was not seen, perhaps by a change on site",
                (true, false) => "was changed on site",
                (false, false) => "was not taken, or changed on site",
            };
            self.stage = Stage::Lost;
            self.has_given_up = self.is_without_switches;
            return Some(format!("{} {finding}: {difference}", self.attribute));
        }
        None
    }

    fn keep(&mut self, stage: Stage, problem: Option<Refusal>) {
        self.stage = stage;
        self.problem = problem;
        self.was_confirmed = true;
        self.is_ignored = false;
        self.is_resumed = false;
        self.previous = None;
        self.unanswered_at = None;
        self.lag.confirm(Some(&self.value));
    }

    fn may_write_again(&self, evidence: Evidence) -> bool {
        evidence == Evidence::Certain || self.nature.lacks_local_control || !self.nature.may_start_machine(&self.value)
    }

    /// Returns whether the `differences` may be what the plant had before a recent write.
    fn may_be_lag(&self, differences: &[I::Write], view: View<'_, I>) -> bool {
        let was_written = |shown: &I::Write| {
            let mut writes = self.lag.earlier().flatten().flat_map(|value| self.writes_for(value, view)).flatten();
            writes.any(|write| I::is_same_place(&write, shown) && view.contains(&write))
        };
        let may_show = |earlier: Option<_>| {
            earlier.is_none_or(|value| view.model.has_about(&self.attribute, value, view.image, is_rounded))
        };
        self.lag.earlier().any(may_show)
            || differences.iter().all(was_written)
            || (!self.lag.is_empty() && differences == self.limit)
    }

    /// A return to local control counts as done once the old contents are gone. The contents that it wrote need not
    /// show, because the plant may overwrite them with its own setpoint. If they do show, that is enough, since a plant
    /// may hold the old and the new value alike.
    fn check_release(&mut self, view: View<'_, I>) {
        let is_replaced =
            |old: &I::Write| self.released.iter().any(|new| I::is_same_place(new, old) && view.contains(new));
        let (doubt, wait) = if self.released.iter().any(|write| view.model.is_hidden(write, view.image)) {
            ("it cannot be read back", SETTLING)
        } else if self.replaced.iter().any(|old| view.contains(old) && !is_replaced(old)) {
            ("the plant ignores it", LAG_MAX)
        } else {
            self.lag.confirm(None);
            return self.free();
        };
        if view.now >= self.written_at + wait {
            self.stage = Stage::Lost;
            self.fail_release(doubt, view.now);
        }
    }

    /// Returns whether the plant still follows the connector's previous value, and the new one would start nothing.
    fn has_ignored_value(&self, view: View<'_, I>) -> bool {
        self.previous.as_ref().is_some_and(|previous| {
            let may_start = self.nature.may_start_machine(&self.value) && is_stop(previous);
            !may_start && view.model.has_about(&self.attribute, previous, view.image, is_near)
        })
    }

    /// Returns whether the poll shows a switch to remote control as off, or the attribute as released.
    pub(in crate::plant::steering) fn shows_local_control(&self, view: View<'_, I>) -> bool {
        view.has_switch_off(&self.attribute, &self.value) || self.shows_release(view)
    }

    fn shows_release(&self, view: View<'_, I>) -> bool {
        let release = view.model.release(&self.attribute, &Held::new(), view.image);
        release.is_ok_and(|writes| writes.iter().any(|it| view.contains(it)) && view.differences(&writes).is_empty())
    }

    /// Returns whether the plant may still show an earlier write.
    pub(in crate::plant::steering) fn is_lagging(&self, now: Instant) -> bool {
        !self.lag.is_empty() && now < self.written_at + LAG_MAX
    }
}
