//! What a plant may still show of an attribute, because its answers lag behind its writes. Pure.
//!
//! A SCADA system passes a write on at once, but answers reads from an image that it renews only now and then. Until a
//! poll has shown a write, the earlier contents therefore prove neither that the plant has ignored it, nor that somebody
//! has changed it. Images never go back in time, so once a poll has shown the last write, the lag is over.

use std::time::Duration;

use kvarter_api::v1::Value;
use tokio::time::Instant;

/// How long a plant may take to show a write: a minute, and some time for the poll.
pub(in crate::plant::steering) const LAG_MAX: Duration = Duration::from_secs(65);

/// The replaced values that the plant may still show, each with the end of that time. `None` stands for whatever the
/// plant had under local control.
#[derive(Default)]
pub(super) struct Lag(Vec<(Option<Value>, Instant)>);

impl Lag {
    /// Notes that a write is about to replace `value`.
    pub(super) fn replace(&mut self, value: Option<Value>, now: Instant) {
        self.0.retain(|(earlier, _)| *earlier != value);
        self.0.push((value, now + LAG_MAX));
    }

    /// Lets the lag of the last write count from `now`, at which that write has ended.
    pub(super) fn restart(&mut self, now: Instant) {
        if let Some((_, until)) = self.0.last_mut() {
            *until = now + LAG_MAX;
        }
    }

    pub(super) fn expire(&mut self, now: Instant) {
        self.0.retain(|(_, until)| now < *until);
    }

    /// Notes that a poll has shown `value`. That ends the lag, unless the plant had the same value shortly before.
    pub(super) fn confirm(&mut self, value: Option<&Value>) {
        if self.len() == 1 || self.earlier().all(|earlier| earlier != value) {
            self.0.clear();
        }
    }

    pub(super) fn earlier(&self) -> impl Iterator<Item = Option<&Value>> {
        self.0.iter().map(|(value, _)| value.as_ref())
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
