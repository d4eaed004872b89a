//! Tells how far the readings of a counter bear on its use at other times. Whoever keeps a copy of that use needs this to
//! know what has changed. Pure.

use std::ops::RangeInclusive;

use kvarter_conventions::counter::{Mark, Step};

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

impl Bearing {
    /// Notes the `steps` that the reading at `time_us` has settled. `open_us` had been open up to the previous reading.
    pub(super) fn add(&mut self, open_us: RangeInclusive<i64>, time_us: i64, steps: &[Step]) {
        let revises = |step: &Step| match step.mark {
            Some(Mark::FalseReading) => true,
            // A pause was known as such before it ended.
            Some(Mark::Still) => false,
            _ => step.from_us < *open_us.end() && step.amount != Some(0.0),
        };
        if steps.iter().any(revises) {
            self.revised_us = Some(*self.revised_us.as_ref().unwrap_or(&open_us).start()..=time_us);
        }
    }
}
