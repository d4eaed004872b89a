//! Decides for how long a value counts in summaries if no further good reading follows it. Pure.
//!
//! A gauge that reports every minute and then dies must not fill the next weeks with its last level. A contact that
//! reports only changes, however, keeps its state for as long as it is quiet.

use super::Aggregation;
use crate::covers::SPAN_MAX_US;
use crate::row::{Event, Role, Row};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Validity {
    /// A total remains true however old it is.
    Unlimited,
    /// A value that is reported regularly holds until it has this age, at which its twin calls it stale.
    UntilStale { age_us: i64 },
    /// A value that is reported only when it changes never becomes stale. A reading that is uncertain or out of range is
    /// the only sign that it no longer holds.
    UntilDoubted,
}

impl Validity {
    pub(crate) fn of(aggregation: Aggregation, stale_after_us: Option<i64>) -> Self {
        match (aggregation, stale_after_us) {
            (Aggregation::Counter | Aggregation::Balance, _) => Self::Unlimited,
            (_, Some(age_us)) => Self::UntilStale { age_us },
            (_, None) => Self::UntilDoubted,
        }
    }

    /// Returns the time at which the value of `reading` becomes stale, or `i64::MAX` if it never does.
    pub(crate) fn end_us(self, reading: &Row) -> i64 {
        let Self::UntilStale { age_us } = self else { return i64::MAX };
        // A stored mean stands for all readings of its summary. Those of release 0.2.0 do not state their end.
        let observed_us = match reading.role() {
            Role::Mean(_) => reading.covers_until_us().unwrap_or(reading.time_us.saturating_add(SPAN_MAX_US)),
            _ => reading.time_us,
        };
        observed_us.saturating_add(age_us)
    }

    /// Whether `row` ends the previous value, although it counts in no summary itself. A stored summary ends nothing,
    /// even if the attribute's range has been narrowed since it was made.
    pub(crate) fn is_ended_by(self, row: &Row, is_trusted: bool) -> bool {
        self == Self::UntilDoubted && !is_trusted && row.event == Event::Reported && matches!(row.role(), Role::Reading)
    }
}
