//! How long to wait before a retry.

use std::time::Duration;

use crate::time::to_micros;

/// Pauses that double from `first` to `max`.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    pub first: Duration,
    pub max: Duration,
}

impl Backoff {
    /// The maximum pause after `failures` consecutive failures (at least 1), before jitter.
    pub fn longest(self, failures: u32) -> Duration {
        self.first.saturating_mul(1 << failures.saturating_sub(1).min(31)).min(self.max)
    }

    /// The pause after `failures` consecutive failures, [`jittered`] with `random`.
    pub fn delay(self, failures: u32, random: u64) -> Duration {
        jittered(self.longest(failures), random)
    }

    /// Same as [`Backoff::delay`], in microseconds.
    pub fn delay_us(self, failures: u32, random: u64) -> i64 {
        to_micros(self.delay(failures, random))
    }
}

/// A pause between half of `pause` and all of it, so that simultaneous retries spread; `random` selects the value.
pub fn jittered(pause: Duration, random: u64) -> Duration {
    let half = pause / 2;
    half + Duration::from_nanos(random % u64::try_from(half.as_nanos()).unwrap_or(u64::MAX).max(1))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_delay_is_between_half_and_all_of_its_exponential_bound(failures in 1u32..100, random: u64) {
            let backoff = Backoff { first: Duration::from_millis(20), max: Duration::from_secs(5) };
            let longest = (0.02 * 2f64.powi(i32::try_from(failures).unwrap() - 1)).min(5.0);
            let delay = backoff.delay(failures, random).as_secs_f64();
            prop_assert!(delay >= longest / 2.0 - 1e-6 && delay <= longest + 1e-6, "{delay} of {longest}");
        }
    }
}
