//! How closely a zone follows its weekly baseline on days without a leak.
//!
//! The methods for small leaks assume that weeks repeat, apart from independent noise in each hour. Where weather and
//! seasons move the use, they would report each such change.

use kvarter_control::mean;
use prost::Message;

use super::series::Day;
use crate::rate::Rate;

/// The weight of a day in a [`Rate`], which then remembers six weeks.
const DAY_WEIGHT: f64 = 1.0 / 3.0;

/// A day counts if so many of its hours are known.
const HOURS_MIN: usize = 18;

/// In a regular zone, a day's use differs from the baseline by at most this share, on average.
const DAY_SHARE_MAX: f64 = 0.035;

/// Its successive hours also deviate independently: their correlation within a day is at most this.
const CORRELATION_MAX: f64 = 0.15;

/// Deviations of hours below this share of the mean flow are too small for their correlation to matter.
const HOUR_SHARE_MIN: f64 = 0.01;

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Regularity {
    #[prost(message, required, tag = "1")]
    day_share: Rate,
    #[prost(message, required, tag = "2")]
    correlation: Rate,
}

impl Regularity {
    pub(super) fn learn(&mut self, day: &Day) {
        let deviations: Vec<f64> = day.hours.iter().flatten().copied().collect();
        let flow_m3_h = mean(day.readings.iter().flatten().map(|flow_m3_h| flow_m3_h.abs())).unwrap_or_default();
        if deviations.len() < HOURS_MIN || flow_m3_h == 0.0 {
            return;
        }
        let centre = mean(deviations.iter().copied()).unwrap_or_default();
        let products: f64 = deviations.windows(2).map(|pair| (pair[0] - centre) * (pair[1] - centre)).sum();
        let squares: f64 = deviations.iter().map(|deviation| (deviation - centre).powi(2)).sum();
        let squares_min = deviations.len() as f64 * (HOUR_SHARE_MIN * flow_m3_h).powi(2);
        self.day_share.observe(DAY_WEIGHT * (centre.abs() / flow_m3_h).min(1.0), DAY_WEIGHT);
        self.correlation.observe(DAY_WEIGHT * products / squares.max(squares_min), DAY_WEIGHT);
    }

    /// The share by which a day's use differs from the baseline, unless the zone is regular.
    pub(super) fn irregular_share(self) -> Option<f64> {
        let is_irregular = self.day_share.mean > DAY_SHARE_MAX || self.correlation.mean > CORRELATION_MAX;
        is_irregular.then_some(self.day_share.mean)
    }
}
