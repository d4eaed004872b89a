//! Points in time, as services see them.

use std::time::Duration;

use kvarter_conventions::time::{MINUTE_US, SECOND_US, to_duration, to_micros, to_seconds};

/// After a longer gap in event time, what happened in it is unknown.
pub const UNOBSERVED_MAX: Duration = Duration::from_mins(30);

/// Shards accept readings that are this far ahead. Services of the city get them with that time.
pub const READING_LEAD_MAX_US: i64 = 10 * MINUTE_US;
pub const READING_LEAD_MAX_S: f64 = to_seconds(READING_LEAD_MAX_US);

/// Microseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Time(pub i64);

impl Time {
    pub fn from_seconds(seconds: f64) -> Self {
        Self::default().plus_seconds(seconds)
    }

    /// Whether the cluster's `confirmed` time has reached it, apart from the moments between two readings of a clock.
    pub fn is_confirmed_by(self, confirmed: Self) -> bool {
        !self.is_ahead_of(confirmed)
    }

    /// Since 1970.
    pub fn seconds(self) -> f64 {
        to_seconds(self.0)
    }

    #[expect(clippy::cast_possible_truncation, reason = "saturates")]
    pub fn plus_seconds(self, seconds: f64) -> Self {
        Self(self.0.saturating_add((seconds * SECOND_US as f64) as i64))
    }

    /// Zero if `earlier` is later.
    pub fn since(self, earlier: Self) -> Duration {
        to_duration(self.0.saturating_sub(earlier.0))
    }

    /// The beginning of the period that contains it. Periods are counted from 1970.
    pub fn floor(self, period: Duration) -> Self {
        let period_us = to_micros(period).max(1);
        Self(self.0.div_euclid(period_us).saturating_mul(period_us))
    }
}
