//! Separates personal values that are gone from those that the cluster only hides while its time is unconfirmed.
//!
//! Both look alike to a client, but hidden values return when the clocks are corrected.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_kit::calendar::Calendar;
use parking_lot::Mutex;
use tokio::time::Instant;

const CONFIRMATION_LAG_MAX: SignedDuration = SignedDuration::from_mins(1);
/// Shards follow a correction of the time within this.
const CORRECTION_TIME: Duration = Duration::from_mins(1);

/// Whether the present time is confirmed, so that a retention may begin at it.
pub(crate) fn is_settled(calendar: Calendar) -> bool {
    calendar.now.duration_since(calendar.confirmed) <= CONFIRMATION_LAG_MAX
}

/// The latest unconfirmed time, and when the cluster has stated it.
#[derive(Default)]
pub(crate) struct UnconfirmedTime(Mutex<Option<(Timestamp, Instant)>>);

impl UnconfirmedTime {
    pub(crate) fn note(&self, calendar: Calendar) {
        if !is_settled(calendar) && self.latest() <= Some(calendar.now) {
            *self.0.lock() = Some((calendar.now, Instant::now()));
        }
    }

    /// Personal values that expire by this time may be hidden.
    pub(crate) fn latest(&self) -> Option<Timestamp> {
        let (time, stated) = (*self.0.lock())?;
        (stated.elapsed() < CORRECTION_TIME).then_some(time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn values_may_stay_hidden_for_a_minute_after_the_correction_of_a_jump() {
        let right = Timestamp::UNIX_EPOCH;
        let unconfirmed = UnconfirmedTime::default();
        for (now, latest) in [(right, None), (Timestamp::MAX, Some(Timestamp::MAX)), (right, Some(Timestamp::MAX))] {
            unconfirmed.note(Calendar { now, confirmed: right });
            assert_eq!(unconfirmed.latest(), latest);
        }
        tokio::time::advance(CORRECTION_TIME).await;
        assert_eq!(unconfirmed.latest(), None);
    }
}
