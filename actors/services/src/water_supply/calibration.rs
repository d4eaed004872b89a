//! Learns what pumps without flow meters really lift, from the change of the level's slope when one starts or stops.
//!
//! A rated flow can be far from the truth, and two pumps on one main lift much less than twice as much as one.

use kvarter_control::{Time, stored_times};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use super::tank::FULL_PERCENT;
use crate::rate::{DailyRates, Rate};

/// The rated flow counts as much as so many starts or stops.
const RATING_WEIGHT: f64 = 0.5;

/// A pump adds between these multiples of its rated flow. Other slopes have another cause.
const PLAUSIBLE: std::ops::Range<f64> = 0.1..3.0;

/// A slope is taken over at most this time, hours.
const SLOPE_MAX_H: f64 = 0.5;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Calibration {
    /// With one pump, with two, and so on.
    #[prost(message, repeated, tag = "1")]
    stages: Vec<Stage>,
    #[prost(message, optional, tag = "2")]
    last: Option<Sample>,
    /// The rise in the period before `last`.
    #[prost(double, optional, tag = "3")]
    rise_m3_h: Option<f64>,
    /// The last periods in a row under the pumps' own switches, the oldest first.
    #[prost(message, repeated, tag = "4")]
    periods: Vec<Period>,
}

stored_times!(Calibration { last: discard });

#[derive(Clone, Copy, PartialEq, Message)]
struct Period {
    #[prost(double, tag = "1")]
    rise_m3_h: f64,
    /// At its end.
    #[prost(uint64, tag = "2")]
    filling: u64,
}

#[derive(Clone, PartialEq, Message)]
struct Stage {
    /// What its last pump adds beyond the rated flow.
    #[prost(message, required, tag = "1")]
    error_m3_h: Rate,
    /// The share of each hour in which that pump ran.
    #[prost(message, required, tag = "2")]
    shares: DailyRates,
}

/// A tank at a decision.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Sample {
    /// Percent.
    #[prost(double, tag = "1")]
    pub(super) level: f64,
    /// Its time, seconds since 1970.
    #[prost(double, tag = "2")]
    pub(super) observed_s: f64,
    /// The numbers of running pumps that fill the tank, and that draw from it.
    #[prost(uint64, tag = "3")]
    pub(super) filling: u64,
    #[prost(uint64, tag = "4")]
    pub(super) drawing: u64,
}

stored_times!(Sample { observed_s: forget });

impl Calibration {
    /// `rated_m3_h` has each pump in the order in which they start. They have last switched at `decided`, or at any time
    /// if they follow their own switches.
    pub(super) fn observe(
        &mut self,
        sample: Sample,
        rated_m3_h: &[f64],
        capacity_m3: f64,
        decided: Option<Time>,
        hour: i64,
    ) {
        let unknown = Stage { error_m3_h: Rate::assumed(0.0, 0.0, RATING_WEIGHT), shares: DailyRates::default() };
        self.stages.resize(rated_m3_h.len().max(self.stages.len()), unknown);
        let rise_before_m3_h = self.rise_m3_h.take();
        let periods = std::mem::take(&mut self.periods);
        let Some(last) = self.last.replace(sample) else { return };
        let hours = (sample.observed_s - last.observed_s) / HOUR_S;
        if hours <= 0.0 || hours > SLOPE_MAX_H {
            return;
        }
        for (index, stage) in (0..).zip(&mut self.stages) {
            stage.shares.observe(hour, f64::from(index < sample.filling), hours);
        }
        if sample.level >= FULL_PERCENT {
            return;
        }
        let rise_m3_h = (sample.level - last.level) / 100.0 * capacity_m3 / hours;
        self.rise_m3_h = Some(rise_m3_h);
        let Some(decided) = decided else {
            if sample.drawing == last.drawing {
                self.periods = periods;
            }
            return self.observe_switches(Period { rise_m3_h, filling: sample.filling }, rated_m3_h);
        };
        let Some(rise_before_m3_h) = rise_before_m3_h else { return };
        if sample.drawing != last.drawing || sample.filling == last.filling {
            return;
        }
        // The last level was read some time before the pumps switched.
        let switched_share = ((sample.observed_s - decided.seconds()) / HOUR_S / hours).min(1.0);
        self.learn(last.filling, sample.filling, (rise_m3_h - rise_before_m3_h) / switched_share, rated_m3_h);
    }

    /// A switch acts within a period, so the slopes next to a change are left out.
    fn observe_switches(&mut self, period: Period, rated_m3_h: &[f64]) {
        self.periods.push(period);
        let [first, before, after, last] = self.periods[..] else { return };
        self.periods.remove(0);
        if first.filling == before.filling && before.filling != after.filling && after.filling == last.filling {
            self.learn(first.filling, last.filling, last.rise_m3_h - first.rise_m3_h, rated_m3_h);
        }
    }

    /// Pumps that have switched together share the surprise equally.
    fn learn(&mut self, before: u64, after: u64, change_m3_h: f64, rated_m3_h: &[f64]) {
        let switched = before.min(after)..before.max(after);
        let added_m3_h = if after > before { change_m3_h } else { -change_m3_h };
        let stages = (0..).zip(self.stages.iter_mut().zip(rated_m3_h));
        let stages: Vec<_> = stages.filter(|(index, _)| switched.contains(index)).map(|(_, stage)| stage).collect();
        let all_rated_m3_h: f64 = stages.iter().map(|(_, rated_m3_h)| **rated_m3_h).sum();
        // A booster is rated 0, but adds to the flow of the pump before it.
        let scale_m3_h =
            if all_rated_m3_h > 0.0 { all_rated_m3_h } else { rated_m3_h.iter().copied().fold(0.0, f64::max) };
        if !PLAUSIBLE.contains(&(added_m3_h / scale_m3_h)) {
            return;
        }
        let errors_m3_h: f64 = stages.iter().map(|(stage, _)| stage.error_m3_h.mean).sum();
        let surprise_m3_h = (added_m3_h - all_rated_m3_h - errors_m3_h) / stages.len() as f64;
        for (stage, _) in stages {
            stage.error_m3_h.observe(stage.error_m3_h.mean + surprise_m3_h, 1.0);
        }
    }

    /// What so many pumps lift beyond their rated flows.
    pub(super) fn flow_error_m3_h(&self, pumps: usize) -> f64 {
        self.stages.iter().take(pumps).map(|stage| stage.error_m3_h.mean).sum()
    }

    /// What the use of a local hour lacks, since it was learnt with the rated flows.
    pub(super) fn use_error_m3_h(&self, hour: i64) -> f64 {
        self.stages.iter().map(|stage| stage.shares.at(hour) * stage.error_m3_h.mean).sum()
    }
}
