//! The drift of one signal of a device from day to day, and when it will reach its limit.

use kvarter_control::kinds::maintenance::text;
use kvarter_control::kinds::{self, maintenance};
use kvarter_control::{Attribute, median};
use prost::Message;

use crate::change::{Means, Rise};
use crate::rate::Rate;

/// Days before a signal is evaluated, and days from which the speed of its drift is taken.
pub(super) const DAYS: usize = 10;
/// The days left of a healthy device.
pub(super) const HEALTHY_DAYS_LEFT: f64 = 365.0;

/// The numbers are stored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Signal {
    /// Kelvin.
    Temperature = 0,
    /// Percent of the baseline power at the same level.
    Power = 1,
    /// This and the next: a day's number.
    Starts = 2,
    Errors = 3,
}

impl Signal {
    pub(super) const ALL: [Self; 4] = [Self::Temperature, Self::Power, Self::Starts, Self::Errors];

    pub(super) fn is_counted(self) -> bool {
        matches!(self, Self::Starts | Self::Errors)
    }

    /// The setting with the drift at which a device is expected to fail.
    pub(super) fn limit(self) -> Attribute<kinds::Maintenance, f64> {
        match self {
            Self::Temperature => maintenance::DRIFT_MAX,
            Self::Power => maintenance::POWER_DRIFT_MAX,
            Self::Starts => maintenance::EXTRA_STARTS_MAX,
            Self::Errors => maintenance::EXTRA_ERRORS_MAX,
        }
    }

    /// Smaller differences between days are noise, however steady a device has been.
    fn deviation_min(self) -> f64 {
        match self {
            Self::Temperature => 0.3,
            Self::Power | Self::Starts | Self::Errors => 0.7,
        }
    }

    pub(super) fn describe(self, drift: f64) -> String {
        match self {
            Self::Temperature => format!("{drift:.1} K warmer"),
            Self::Power if drift < 0.0 => text::less_power(-drift),
            Self::Power => text::more_power(drift),
            Self::Starts => text::extra_starts(drift),
            Self::Errors => text::extra_errors(drift),
        }
    }
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Trend {
    #[prost(message, required, tag = "1")]
    pub(super) days: Means,
    /// How far it is usually above its group.
    #[prost(message, required, tag = "2")]
    pub(super) norm: Rate,
    /// Of the last days.
    #[prost(double, repeated, tag = "3")]
    pub(super) drifts: Vec<f64>,
    #[prost(message, required, tag = "4")]
    pub(super) rise: Rise,
}

impl Trend {
    /// Takes how far a day's value was above the group, and the standard deviation of that in the group.
    pub(super) fn observe(&mut self, signal: Signal, above_group: f64, spread: f64) {
        let deviation = spread.max(self.norm.deviation()).max(signal.deviation_min());
        let direction = self.direction(signal);
        let mut drift = above_group - self.norm.mean;
        self.drifts.push(drift);
        if self.drifts.len() > DAYS {
            self.drifts.remove(0);
            self.rise.observe(direction * drift / deviation);
            // A day on which it was off, or its sensor stuck, must not change the baseline.
            drift = drift.clamp(-2.0 * deviation, 2.0 * deviation);
        }
        if !self.rise.is_suspected() {
            self.norm.observe(self.norm.mean + drift, 1.0);
        }
    }

    /// By the median of the slopes between all pairs of days (Theil and Sen); `None` while it is healthy.
    pub(super) fn days_left(&self, signal: Signal, limit: f64) -> Option<f64> {
        if !self.rise.is_found() {
            return None;
        }
        let direction = self.direction(signal);
        let mut slopes = Vec::new();
        for (day, earlier) in self.drifts.iter().enumerate() {
            for (days, later) in (1..).zip(&self.drifts[day + 1..]) {
                slopes.push(direction * (later - earlier) / f64::from(days));
            }
        }
        let slope = median(slopes.into_iter())?.max(f64::MIN_POSITIVE);
        let headroom = (limit - direction * self.drifts.last()?).max(0.0);
        Some((headroom / slope).min(HEALTHY_DAYS_LEFT - 1.0).round())
    }

    /// 1 if wear raises the signal, or else −1. A worn driver draws more power, and a lamp with failed LEDs less.
    fn direction(&self, signal: Signal) -> f64 {
        if signal == Signal::Power && self.drifts.iter().sum::<f64>() < 0.0 { -1.0 } else { 1.0 }
    }
}
