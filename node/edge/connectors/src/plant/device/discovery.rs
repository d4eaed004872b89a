//! Discovers the layout (the model) of a device that describes itself, and keeps it up to date. Pure.
//!
//! The old model stays in use until a discovery has found another. That is safe, because every poll verifies the model.

use tokio::time::Instant;

use super::{BACKOFF, Block, PolledDevice, Reply};
use crate::plant::condition::LineStatus;
use crate::plant::line::RequestError;
use crate::plant::protocol::Protocol;
use crate::plant::search::{Finding, Setback};

impl<P: Protocol> PolledDevice<P> {
    /// Returns the block that a running discovery reads next. For an unresponsive unit with a
    /// known model, it returns `None` every second time, so that the caller probes the known blocks in between.
    pub(super) fn discovery_block(&self) -> Option<Block<P>> {
        if self.is_dead() && self.model.is_some() && self.silences.is_multiple_of(2) {
            return None;
        }
        self.search.as_ref()?.next_block()
    }

    /// Restarts the discovery, because new firmware, a changed setting or a replaced device may
    /// have changed the layout.
    pub(super) fn restart_discovery(&mut self) {
        if let Some(search) = &mut self.search {
            search.restart();
        }
    }

    pub(super) fn discover(&mut self, result: Result<Reply<P>, RequestError>, now: Instant) {
        let Some(search) = &mut self.search else { return };
        match search.take(result, self.silences) {
            Ok(()) => self.silences = 0,
            Err(Setback::Busy(cause)) => {
                self.silences = 0;
                return self.fail_discovery(&cause, now);
            }
            Err(Setback::Unanswered(error)) => return self.note_silence(&error, now),
        }
        if search.next_block().is_some() {
            return;
        }
        // Postpone the next poll, so that the time spent on discovery does not make it count as slow.
        self.poll_at = self.poll_at.max(now);
        // If the discovered layout is incomplete, keep the old one while the device may still follow a value that we
        // wrote. The missing part may be the one that is needed to end that value.
        let may_shrink = search.is_complete() || self.steering.timer.is_none() || self.steering.has_lapsed(now);
        let is_in_doubt = self.model.is_none() || (self.flawed_polls > 1 && may_shrink);
        match search.finish(is_in_doubt, now) {
            Ok(Finding::Unchanged) => {}
            Ok(Finding::Unconfirmed) => self.resume_at = now + BACKOFF.first,
            Ok(Finding::Found(model)) => self.use_model(model),
            Err(refusal) => self.fail_discovery(&refusal, now),
        }
    }

    fn fail_discovery(&mut self, cause: &str, now: Instant) {
        self.note_condition(LineStatus::Failing.because(cause), now);
        self.flawed_polls = self.flawed_polls.saturating_add(1);
        self.resume_at = now + BACKOFF.max;
        self.restart_discovery();
    }
}
