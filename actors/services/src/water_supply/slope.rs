//! How the flow or the power of pumps depends on their tank's level: least squares over about a week of running.

use prost::Message;

/// Observations that it remembers: a week of periods.
const MEMORY: f64 = 7.0 * 96.0;

/// Added to the sum of the levels' squared deviations, so that a few similar levels give no slope, percent².
const RIDGE: f64 = 500.0;

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Slope {
    #[prost(double, tag = "1")]
    weight: f64,
    #[prost(double, tag = "2")]
    mean_level: f64,
    #[prost(double, tag = "3")]
    mean: f64,
    #[prost(double, tag = "4")]
    level_variance: f64,
    #[prost(double, tag = "5")]
    covariance: f64,
}

impl Slope {
    pub(super) fn observe(&mut self, level: f64, value: f64) {
        self.weight = (self.weight + 1.0).min(MEMORY);
        let share = 1.0 / self.weight;
        let level_deviation = level - self.mean_level;
        let deviation = value - self.mean;
        self.mean_level += share * level_deviation;
        self.mean += share * deviation;
        self.level_variance = (1.0 - share) * (self.level_variance + share * level_deviation.powi(2));
        self.covariance = (1.0 - share) * (self.covariance + share * level_deviation * deviation);
    }

    /// At least one value has been observed.
    pub(super) fn at(self, level: f64) -> f64 {
        let slope = self.covariance / (self.level_variance + RIDGE / self.weight);
        self.mean + slope * (level - self.mean_level)
    }
}
