//! Finds the times whose use depends on some readings of a counter. Formulas announce the results at those times as
//! changed. Pure.

use std::ops::RangeInclusive;

use kvarter_conventions::counter::{Counter, Mark, Step};
use kvarter_conventions::time::DAY_US;

use crate::row::Row;

/// The bearing of the readings in and after a queried span.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bearing {
    /// The use before this time follows from the readings before the span alone. `None`: there are none.
    pub open_from_us: Option<i64>,
    /// The time of the last reading that was needed for the use within the span.
    pub read_until_us: Option<i64>,
    /// The times whose use some reading has changed after the event, as one does that catches up on a standstill. They
    /// end with the last such reading.
    pub revised_us: Option<RangeInclusive<i64>>,
}

/// Finds the [`Bearing`] while the readings of a counter go by.
#[derive(Default)]
pub(super) struct BearingFinder {
    pub(super) found: Bearing,
    /// From the end of the settled use to the last reading.
    open_us: Option<RangeInclusive<i64>>,
    count: Option<f64>,
    /// Whether the pause that goes on is known to be a standstill.
    is_still: bool,
}

impl BearingFinder {
    /// Takes the `counter` after it has got `reading`, which has settled `steps`. The queried span begins at `from_us`.
    pub(super) fn add(&mut self, reading: &Row, counter: &Counter, steps: &[Step], from_us: i64) {
        let Some(settled_us) = counter.settled_until_us() else { return };
        let has_changed = std::mem::replace(&mut self.count, reading.value.number()) != self.count;
        let was_still = self.is_still && !has_changed;
        // Finding the provisional steps takes time. There are none beside a pause, unless a change waits.
        let waits = has_changed && settled_us < reading.time_us;
        let may_be_still = !was_still && reading.time_us - settled_us > DAY_US;
        let pending = if waits || may_be_still { counter.pending() } else { Vec::new() };
        self.is_still = was_still || pending.iter().any(|step| step.mark == Some(Mark::Still));
        self.found.read_until_us = Some(reading.time_us);
        let earlier_us = self.open_us.replace(settled_us..=reading.time_us);
        if reading.time_us < from_us {
            self.found.open_from_us = Some(settled_us);
        } else if let Some(earlier_us) = earlier_us {
            let has_earlier_use = |step: &Step| {
                let is_pause = step.amount == Some(0.0) || step.mark == Some(Mark::Still);
                step.mark == Some(Mark::FalseReading) || step.from_us < *earlier_us.end() && !is_pause
            };
            let provisional = pending.iter().filter(|_| waits);
            if self.is_still && !was_still || steps.iter().chain(provisional).any(has_earlier_use) {
                let first_us = *self.found.revised_us.as_ref().unwrap_or(&earlier_us).start();
                self.found.revised_us = Some(first_us..=reading.time_us);
            }
        }
    }
}
