//! Remembers which properties may make a whole request fail, so that they are kept apart from the others. Pure.
//!
//! The properties of a failed request are read alone until each has been answered. A suspect that goes unanswered again
//! would cost a timeout in each poll, so it is paused.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::RequestError;
use crate::property::{Property, Reference};

/// A suspect that has gone unanswered is not read again for so many timeouts, which limits its share of the time.
const PAUSE_TIMEOUTS: u32 = 20;

/// The properties that are read alone, each with the end of its pause if it has had one.
#[derive(Default)]
pub(super) struct Suspects(BTreeMap<Reference, Option<Instant>>);

impl Suspects {
    pub(super) fn note_failure(&mut self, batch: &[Reference], error: RequestError, timeout: Duration, now: Instant) {
        let has_timed_out = matches!(error, RequestError::NoAnswer | RequestError::OtherAnswer);
        for reference in batch {
            let needs_pause = has_timed_out && self.contains(*reference);
            self.0.insert(*reference, needs_pause.then_some(now + timeout * PAUSE_TIMEOUTS));
        }
    }

    pub(super) fn remove(&mut self, reference: Reference) {
        self.0.remove(&reference);
    }

    pub(super) fn contains(&self, reference: Reference) -> bool {
        self.0.contains_key(&reference)
    }

    /// The pause of a present value extends to the flags and the priorities of its object, which would be as slow.
    pub(super) fn is_paused(&self, reference: Reference, now: Instant) -> bool {
        let has_pause = |reference| self.0.get(&reference).copied().flatten().is_some_and(|end| now < end);
        let follows_value = [Property::STATUS_FLAGS, Property::PRIORITY_ARRAY].contains(&reference.property);
        has_pause(reference) || (follows_value && has_pause(Property::PRESENT_VALUE.of(reference.object)))
    }
}
