//! Latencies from 1 µs to ten minutes, with three significant digits: small enough to keep all.
use std::fmt;
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::Serialize;

/// Higher latencies are counted as this one.
const LATENCY_MAX: Duration = Duration::from_secs(600);

const DIGITS: u8 = 3;
/// For histograms that exist in large numbers.
const COARSE_DIGITS: u8 = 2;

#[derive(Clone, Debug)]
pub struct Latencies {
    /// Microseconds.
    histogram: Histogram<u64>,
}

/// Milliseconds; zero if nothing was measured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct LatencySummary {
    pub p50_ms: f64,
    pub p90_ms: f64,
    pub p99_ms: f64,
    pub p999_ms: f64,
    pub max_ms: f64,
}

impl fmt::Display for LatencySummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "p50 {:.1} ms, p99 {:.1} ms, max {:.1} ms", self.p50_ms, self.p99_ms, self.max_ms)
    }
}

impl Default for Latencies {
    fn default() -> Self {
        Self::with_digits(DIGITS)
    }
}

impl Latencies {
    /// A histogram with a resolution of one percent, which takes a fraction of the memory.
    pub fn coarse() -> Self {
        Self::with_digits(COARSE_DIGITS)
    }

    fn with_digits(digits: u8) -> Self {
        let histogram = Histogram::new_with_bounds(1, micros(LATENCY_MAX), digits).expect("the bounds are valid");
        Self { histogram }
    }

    pub fn record(&mut self, latency: Duration) {
        self.histogram.saturating_record(micros(latency));
    }

    /// Records the same latency for `count` readings.
    pub fn record_many(&mut self, latency: Duration, count: u64) {
        self.histogram.saturating_record_n(micros(latency), count);
    }

    pub fn count(&self) -> u64 {
        self.histogram.len()
    }

    pub fn summary(&self) -> LatencySummary {
        LatencySummary {
            p50_ms: self.quantile_ms(0.5),
            p90_ms: self.quantile_ms(0.9),
            p99_ms: self.quantile_ms(0.99),
            p999_ms: self.quantile_ms(0.999),
            max_ms: milliseconds(self.histogram.max()),
        }
    }

    /// Pairs of N and the latency that only one in N values exceeds, from 1 up to the number of values.
    pub fn distribution(&self) -> Vec<(f64, f64)> {
        let count = self.count() as f64;
        let one_in = (0..).map(|step| 10_f64.powf(f64::from(step) / 8.0)).take_while(|one_in| *one_in <= count);
        one_in.map(|one_in| (one_in, self.quantile_ms(1.0 - 1.0 / one_in))).collect()
    }

    fn quantile_ms(&self, quantile: f64) -> f64 {
        milliseconds(self.histogram.value_at_quantile(quantile))
    }
}

fn milliseconds(micros: u64) -> f64 {
    micros as f64 / 1e3
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_right_to_three_digits() {
        let mut latencies = Latencies::default();
        (1..=1_000).for_each(|ms| latencies.record(Duration::from_millis(ms)));
        let LatencySummary { p50_ms, p90_ms, p99_ms, p999_ms, max_ms } = latencies.summary();
        assert!((p90_ms - 900.0).abs() < 1.0 && (p999_ms - 999.0).abs() < 1.0);
        assert!((p50_ms - 500.0).abs() < 1.0 && (p99_ms - 990.0).abs() < 1.0 && (max_ms - 1_000.0).abs() < 1.0);
        assert_eq!(latencies.count(), 1_000);
    }

    #[test]
    fn a_distribution_ends_at_the_quantile_that_its_sample_size_supports() {
        let mut latencies = Latencies::coarse();
        assert_eq!(latencies.distribution(), []);
        (1..=1_000).for_each(|ms| latencies.record(Duration::from_millis(ms)));
        let distribution = latencies.distribution();
        let (one_in, ms) = *distribution.last().unwrap();
        assert!((one_in - 1_000.0).abs() < 1.0 && (ms - 999.0).abs() < 10.0, "{distribution:?}");
        assert!(distribution.is_sorted_by(|left, right| left.1 <= right.1));
    }

    #[test]
    fn an_empty_summary_is_zero_and_huge_latencies_are_capped() {
        let mut latencies = Latencies::default();
        assert_eq!(latencies.summary(), LatencySummary::default());
        latencies.record(Duration::from_secs(100_000));
        assert!(latencies.summary().max_ms <= 601_000.0);
    }
}
