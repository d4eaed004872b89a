//! The times of a change.

use kvarter_conventions::time::HOUR_US;

/// The times from `first_us` to `last_us`, including both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeSpan {
    pub first_us: i64,
    pub last_us: i64,
}

impl TimeSpan {
    pub(crate) const NONE: Self = Self { first_us: i64::MAX, last_us: i64::MIN };

    pub(crate) fn is_empty(self) -> bool {
        self.first_us > self.last_us
    }

    /// The shortest span that includes both.
    #[must_use]
    pub fn joined(self, other: Self) -> Self {
        Self { first_us: self.first_us.min(other.first_us), last_us: self.last_us.max(other.last_us) }
    }

    /// Whether its readings bear on the hour that ends at `end_us`. A count bears on the hours before and after it.
    pub(crate) fn has_hour(self, end_us: i64) -> bool {
        self.first_us <= end_us && end_us - HOUR_US <= self.last_us
    }
}
