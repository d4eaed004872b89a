//! What is stored about a device: the trend of each signal that it reports, and its work order.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_control::kinds::Luminaire;
use kvarter_control::kinds::maintenance::text;
use kvarter_control::{Time, Twin, stored_times};
use prost::Message;

use super::power::{Power, Sample};
use super::trend::{Signal, Trend};
use crate::change::{Means, Rise};
use crate::rate::Rate;

const DAY_US: i64 = 86_400_000_000;

/// What a counter has added in a longer gap belongs to several days, and is left out.
const COUNT_GAP_MAX: Duration = Duration::from_hours(36);

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Health {
    /// These four are the [`Trend`] of the temperature, as released programs have stored it.
    #[prost(message, required, tag = "1")]
    days: Means,
    #[prost(message, required, tag = "2")]
    norm: Rate,
    #[prost(double, repeated, tag = "3")]
    drifts: Vec<f64>,
    #[prost(message, required, tag = "4")]
    rise: Rise,
    /// By the numbers of the other signals.
    #[prost(btree_map = "uint32, message", tag = "5")]
    trends: BTreeMap<u32, Trend>,
    /// The last readings of counters, by the numbers of their signals.
    #[prost(btree_map = "uint32, message", tag = "6")]
    counts: BTreeMap<u32, Count>,
    #[prost(message, optional, tag = "7")]
    power: Option<Power>,
    /// The work order of its last finding; empty if it had none.
    #[prost(string, tag = "8")]
    pub(super) order: String,
}

stored_times!(Health { counts: nested, power: nested });

#[derive(Clone, Copy, PartialEq, Message)]
struct Count {
    #[prost(double, tag = "1")]
    total: f64,
    #[prost(int64, tag = "2")]
    observed_us: i64,
}

stored_times!(Count { observed_us: forget });

pub(super) struct Finding {
    pub(super) days_left: f64,
    /// For the work order, with the numbers.
    pub(super) text: String,
}

impl Health {
    pub(super) fn add(&mut self, signal: Signal, at: Time, value: f64) {
        let days = match signal {
            Signal::Temperature => &mut self.days,
            _ => &mut self.trends.entry(signal as u32).or_default().days,
        };
        days.add(day_of(at), value);
    }

    /// A counter that has fallen was reset.
    pub(super) fn add_count(&mut self, signal: Signal, at: Time, total: f64) {
        let Some(last) = self.counts.insert(signal as u32, Count { total, observed_us: at.0 }) else { return };
        if total >= last.total && at.since(Time(last.observed_us)) <= COUNT_GAP_MAX {
            self.add(signal, at, total - last.total);
        }
    }

    pub(super) fn sample_power(&mut self, lamp: Twin<'_, Luminaire>) {
        let Some(sample) = Sample::of(lamp) else { return };
        if let Some(percent) = self.power.get_or_insert_default().observe(sample) {
            self.add(Signal::Power, sample.at, percent);
        }
    }

    pub(super) fn trend(&self, signal: Signal) -> Trend {
        if signal == Signal::Temperature {
            return Trend { days: self.days.clone(), norm: self.norm, drifts: self.drifts.clone(), rise: self.rise };
        }
        self.trends.get(&(signal as u32)).cloned().unwrap_or_default()
    }

    pub(super) fn set_trend(&mut self, signal: Signal, trend: Trend) {
        if signal == Signal::Temperature {
            Trend { days: self.days, norm: self.norm, drifts: self.drifts, rise: self.rise } = trend;
        } else {
            self.trends.insert(signal as u32, trend);
        }
    }

    pub(super) fn learnt_days(&self) -> usize {
        self.trends.values().map(|trend| trend.drifts.len()).fold(self.drifts.len(), usize::max)
    }

    /// The most urgent one. `limits` are in the order of [`Signal::ALL`].
    pub(super) fn finding(&self, limits: [f64; Signal::ALL.len()]) -> Option<Finding> {
        if let Some(percent) = self.power.as_ref().and_then(Power::dark_percent) {
            return Some(Finding { days_left: 0.0, text: text::dark(percent) });
        }
        let finding = |(signal, limit): (Signal, f64)| {
            let trend = self.trend(signal);
            let days_left = trend.days_left(signal, limit)?;
            let text = text::days_left(signal.describe(*trend.drifts.last()?), days_left);
            Some(Finding { days_left, text })
        };
        let findings = Signal::ALL.into_iter().zip(limits).filter_map(finding);
        findings.min_by(|one, other| one.days_left.total_cmp(&other.days_left))
    }
}

pub(super) fn day_of(time: Time) -> i64 {
    time.0 / DAY_US
}
