//! Handles overdue writes: returning a plant to local control, or feeding its watchdog, when that cannot wait for a
//! poll any longer. The device claims the connection and reads only the few blocks that the write depends on. Pure.

use std::time::Duration;

use tokio::time::Instant;

use super::PolledDevice;
use crate::plant::image::Memory as _;
use crate::plant::model::Model;
use crate::plant::protocol::Protocol;
use crate::plant::steering::Overdue;

/// A write that changes only some bits of a register must preserve the others. If the register cannot be read, they are
/// taken from its last known content, provided that it is no older than this.
const BITS_AGE: Duration = Duration::from_mins(5);

impl<P: Protocol> PolledDevice<P> {
    /// Returns when a request that began at `began_at` must be interrupted, so that this device can use its
    /// line for an overdue write.
    pub(crate) fn interrupts_at(&self, began_at: Instant) -> Option<Instant> {
        self.urgent().map(|overdue| overdue.at.max(began_at) + overdue.grace)
    }

    pub(super) fn urgent(&self) -> Option<Overdue> {
        self.model.as_ref().and(self.steering.overdue()).filter(Overdue::is_urgent)
    }

    pub(super) fn start_if_overdue(&mut self, model: &dyn Model<P::Image>, now: Instant) {
        if self.is_writing() {
            return;
        }
        // After repeated failures, attempts at the overdue write alternate with normal reads.
        let is_due = self.steering.overdue().is_some_and(|it| it.at <= now && (it.is_urgent() || self.has_read));
        // If this process has lost the connector's lease, another instance may have written its own value to the plant.
        // So a plant that responds must be polled before anything is written.
        if !is_due || (!self.has_lease && self.is_healthy()) {
            return;
        }
        self.has_read = false;
        let known = self.recall(model, Duration::MAX, now);
        self.overdue_reads = model.volatile_blocks(&known);
        if self.overdue_reads.is_empty() {
            self.steering.begin_overdue_round(model, known, now);
        }
    }

    pub(super) fn finish_overdue_read(&mut self, model: &dyn Model<P::Image>, has_succeeded: bool, now: Instant) {
        self.overdue_reads.pop();
        if has_succeeded && !self.overdue_reads.is_empty() {
            return;
        }
        self.overdue_reads.clear();
        // Never write to a self-describing device whose blocks could not be read: they may have moved, or may contain
        // another controller's value. The device's revert timer will end our value anyway.
        if !has_succeeded && self.search.is_some() {
            return self.steering.fail_overdue_round(now);
        }
        let age_max = if has_succeeded { Duration::MAX } else { BITS_AGE };
        self.steering.begin_overdue_round(model, self.recall(model, age_max, now), now);
    }

    fn recall(&self, model: &dyn Model<P::Image>, age_max: Duration, now: Instant) -> P::Image {
        let mut image = P::Image::default();
        for block in model.basis() {
            self.memory.recall(*block, age_max, now, &mut image);
        }
        image
    }
}
