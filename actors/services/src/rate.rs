//! Forecasts how much of something comes in a span of time, such as waste into a bin or jobs into a neighbourhood.

use std::collections::BTreeMap;

use kvarter_control::mean;
use prost::Message;

/// What came so many units of time ago counts a third of what comes now.
const MEMORY: f64 = 14.0;

/// Mean and variance of the amount in one unit of time.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Rate {
    #[prost(double, tag = "1")]
    pub(crate) mean: f64,
    #[prost(double, tag = "2")]
    variance: f64,
    /// Observed time, up to [`MEMORY`].
    #[prost(double, tag = "3")]
    weight: f64,
}

impl Rate {
    /// An assumption that counts as much as observations over `span`.
    pub(crate) fn assumed(mean: f64, deviation: f64, span: f64) -> Self {
        Self { mean, variance: deviation * deviation, weight: span }
    }

    /// `span` is above 0.
    pub(crate) fn observe(&mut self, amount: f64, span: f64) {
        let (share, off) = (span / (self.weight + span), amount - self.mean * span);
        self.mean += share * off / span;
        self.variance = (1.0 - share) * (self.variance + share * off * off / span);
        self.weight = (self.weight + span).min(MEMORY);
    }

    pub(crate) fn deviation(self) -> f64 {
        self.variance.sqrt()
    }

    /// The mean, once something was observed.
    pub(crate) fn known(self) -> Option<f64> {
        (self.weight > 0.0).then_some(self.mean)
    }

    /// Whether it has observed as much as it remembers.
    pub(crate) fn is_settled(self) -> bool {
        self.weight >= MEMORY
    }
}

/// A rate for each hour of the day. Hours are counted from any midnight.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct DailyRates {
    #[prost(btree_map = "int64, message", tag = "1")]
    hours: BTreeMap<i64, Rate>,
}

impl DailyRates {
    pub(crate) fn observe(&mut self, hour: i64, rate: f64, span_h: f64) {
        self.hours.entry(hour.rem_euclid(24)).or_default().observe(rate * span_h, span_h);
    }

    /// For an hour that was never seen, the mean of the others, or 0.
    pub(crate) fn at(&self, hour: i64) -> f64 {
        let own = self.hours.get(&hour.rem_euclid(24)).map(|rate| rate.mean);
        own.or_else(|| mean(self.hours.values().map(|rate| rate.mean))).unwrap_or(0.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_follows_recent_observations() {
        let mut rate = Rate::assumed(50.0, 1.0, 1.0);
        (0..200).for_each(|day| rate.observe(if day % 2 == 0 { 8.0 } else { 12.0 }, 1.0));
        assert!((rate.mean - 10.0).abs() < 0.1 && (rate.deviation() - 2.0).abs() < 0.1, "{rate:?}");
        (0..50).for_each(|_| rate.observe(6.0, 2.0));
        assert!((rate.mean - 3.0).abs() < 0.1, "{rate:?}");
    }
}
