//! Compares writes with what a poll has shown. Pure.

use kvarter_api::v1::Value;
use tokio::time::Instant;

use crate::observation::Refusal;
use crate::plant::image::Image;
use crate::plant::model::Model;

/// The plant, as a poll has just shown it.
pub(in crate::plant::steering) struct View<'a, I: Image> {
    pub(in crate::plant::steering) model: &'a dyn Model<I>,
    pub(in crate::plant::steering) image: &'a I,
    pub(in crate::plant::steering) now: Instant,
}

impl<I: Image> Clone for View<'_, I> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<I: Image> Copy for View<'_, I> {}

impl<I: Image> View<'_, I> {
    /// Keeps only those `writes` for a new value that the plant does not have already. Some devices apply a value only on
    /// its last write, so for them that write is repeated whenever any other is needed.
    pub(super) fn needed_to_take(self, mut writes: Vec<I::Write>, has: impl Fn(&I::Write) -> bool) -> Vec<I::Write> {
        let last = writes.last().filter(|last| self.model.applies_with_last_write() && has(last)).cloned();
        writes.retain(|write| !has(write));
        if !writes.is_empty() {
            writes.extend(last);
        }
        writes
    }

    pub(super) fn writes(
        self,
        attribute: &str,
        value: &Value,
        is_without_switches: bool,
    ) -> Result<Vec<I::Write>, Refusal> {
        if is_without_switches {
            self.model.take_without_switches(attribute, value, self.image)
        } else {
            self.model.take(attribute, value, self.image)
        }
    }

    /// Returns whether the `writes` for `value` include a switch to remote control.
    pub(in crate::plant::steering) fn has_switch(self, attribute: &str, value: &Value, writes: &[I::Write]) -> bool {
        self.writes(attribute, value, true).is_ok_and(|own| writes.iter().any(|write| !own.contains(write)))
    }

    /// Returns whether the poll shows one of the switches that `value` needs as off.
    pub(in crate::plant::steering) fn has_switch_off(self, attribute: &str, value: &Value) -> bool {
        let mut writes = self.writes(attribute, value, false).unwrap_or_default();
        writes.retain(|write| self.image.shown(write).is_some_and(|shown| shown != *write));
        self.has_switch(attribute, value, &writes)
    }

    pub(super) fn contains(self, write: &I::Write) -> bool {
        self.image.contains(write)
    }

    /// Returns the polled contents for each of the `writes` whose place holds something other than what it
    /// would write.
    pub(super) fn differences(self, writes: &[I::Write]) -> Vec<I::Write> {
        writes.iter().filter_map(|write| self.image.shown(write).filter(|shown| shown != write)).collect()
    }

    pub(super) fn is_complete(self) -> bool {
        self.model.blocks().iter().all(|block| self.image.has_read(*block))
    }
}
