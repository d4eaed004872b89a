//! Decides which writes return an attribute to local control, and when. Pure.

use tokio::time::Instant;

use super::{CHECK_PAUSE, SETTLING, Setpoint, Stage, View};
use crate::plant::image::Image;
use crate::plant::model::Held;

/// A plant under local control may refuse all writes, including those that return it to local control. So after this
/// many failed attempts plus one more, 75 seconds in all, a poll that shows local control is accepted as proof.
const RELEASE_FAILURES: u32 = 5;
/// The connector cannot tell a deleted point from one that will return, so a person must end its attempts.
const MISSING_ADVICE: &str =
    "if the point is gone for good, correct the mapping or the device's address, and restart the connector";

impl<I: Image> Setpoint<I> {
    /// Returns when the attribute should be returned to local control, or `None` if that is not pending.
    pub(in crate::plant::steering) fn release_at(&self) -> Option<Instant> {
        let is_due = match self.stage {
            Stage::Released | Stage::Lapsing | Stage::Free => false,
            Stage::Releasing => true,
            _ => self.hold.is_none(),
        };
        (is_due && !self.is_blocked).then_some(self.releasing.at)
    }

    /// Returns whether the writes that return the device to local control have failed so often that a poll is accepted
    /// as proof instead. A failed write is then ignored if the poll already shows the wanted content.
    pub(in crate::plant::steering) fn believes_poll(&self) -> bool {
        self.releasing.failures >= RELEASE_FAILURES
    }

    /// Returns the writes that return the attribute to local control now, if any. They include contents that the poll
    /// already shows, because a poll can mislead: a plant may show a write late, show zeros for a while, or show its
    /// inputs at the addresses of its outputs. If the attribute `is_overridden`, changed places stay as they are.
    pub(in crate::plant::steering) fn release(
        &mut self,
        held: &Held,
        is_overridden: bool,
        view: View<'_, I>,
    ) -> Option<Vec<I::Write>> {
        if is_overridden && !view.is_complete() {
            self.is_blocked = true;
            return None;
        }
        if matches!(self.stage, Stage::Released | Stage::Lapsing | Stage::Free) || view.now < self.releasing.at {
            return None;
        }
        let mut release = view.model.release(&self.attribute, held, view.image);
        // A place that this process has taken is always released, whatever the device says of it now.
        if let (Ok(writes), 0) = (&mut release, self.steps) {
            writes.retain(|write| !view.model.releases_nothing(write, view.image));
        }
        let taken = view.writes(&self.attribute, &self.value, false);
        if let (Ok(writes), Ok(taken), true) = (&mut release, &taken, is_overridden) {
            let changed = view.differences(taken);
            let has_release = !writes.is_empty();
            writes.retain(|write| view.contains(write) || !changed.iter().any(|shown| I::is_same_place(shown, write)));
            if has_release && writes.is_empty() && changed.len() == taken.len() {
                // The person has replaced all that was written, so the watchdog has nothing left to end.
                self.free();
                return None;
            }
        }
        let has_release = release.as_ref().is_ok_and(|writes| !writes.is_empty());
        let is_unknown = self.stage == Stage::Unknown;
        if is_unknown && taken.is_err() && !has_release && view.is_complete() {
            // The value cannot be written at all, so the connector cannot have written it before a restart either, and
            // there is nothing to undo.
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
        taken.retain(|old| writes.iter().any(|write| I::is_same_place(write, old) && write != old));
        if self.waits_for_other_bits(&taken, view) {
            self.releasing.at = view.now + CHECK_PAUSE;
            return None;
        }
        if self.stage == Stage::Written {
            // Remember the value that the plant shows, which may be rounded, so that a retry of these writes does not
            // mistake it for another controller's value.
            let shown = self.shown_order(view);
            self.own.extend(shown);
        }
        if self.stage != Stage::Releasing {
            self.lag.replace(Some(self.value.clone()), view.now);
        }
        if self.hold.is_some() && !view.differences(&writes).is_empty() {
            self.changed_at = Some(view.now);
            self.is_lost = false;
        }
        self.suspected_at = None;
        self.stage = Stage::Releasing;
        self.replaced = [view.differences(&writes), taken].concat();
        self.released.clone_from(&writes);
        self.lacks_place = writes.iter().any(|write| view.model.is_missing(write, view.image));
        Some(writes)
    }

    /// Returns whether to delay the write that returns the device to local control. That write must preserve the other
    /// bits of its register. If the register reads as all zeros instead of what we wrote (`taken`), the reading may be
    /// wrong, so the device gets time to show the real content.
    fn waits_for_other_bits(&mut self, taken: &[I::Write], view: View<'_, I>) -> bool {
        let is_blank = |write: &I::Write| {
            let block = I::block_of(write);
            view.model.basis().contains(&block) && view.image.is_blank(block) && !view.contains(write)
        };
        taken.iter().any(is_blank) && view.now < *self.blank_since.get_or_insert(view.now) + SETTLING
    }

    pub(in crate::plant::steering) fn retry_release(&mut self, now: Instant) {
        self.releasing.at = self.releasing.at.min(now);
    }

    pub(super) fn fail_release(&mut self, cause: &str, now: Instant) {
        if self.releasing.fail(now) {
            let problem = format!("the release of {} fails: {cause}", self.attribute);
            self.problem = Some(if self.lacks_place { format!("{problem}; {MISSING_ADVICE}") } else { problem });
        }
    }
}
