//! The conventional night flow alarm: one night that is three standard deviations above the mean of its weekday.
//!
//! Its reference is the zone's first six weeks. It stays while it fits, so that small leaks do not raise the limit.

use std::collections::BTreeMap;

use kvarter_control::{mean, median};
use prost::Message;

use super::night::{DEVIATION_MIN_M3_H, Excess, of_weekday};

/// One night with this score is a leak.
pub(super) const LEAK_SCORE: f64 = 3.0;

/// The reference has so many nights of each weekday. From the lesser number on, it counts with a limit that is higher by
/// their ratio.
const WEEKS: usize = 6;
const WEEKS_MIN: usize = 4;

/// The recent nights replace the reference once their median is this far from it, standard deviations.
const OUTDATED_SCORE: f64 = 1.0;

#[derive(Clone, PartialEq, Message)]
pub(super) struct NightAlarm {
    /// By local day since 1970.
    #[prost(btree_map = "int64, double", tag = "1")]
    reference_m3_h: BTreeMap<i64, f64>,
    /// Those of the last week whose night was above the limit.
    #[prost(int64, repeated, tag = "2")]
    high_days: Vec<i64>,
}

impl NightAlarm {
    /// Starts from the nights that are already known, as after an upgrade.
    pub(super) fn with_reference(reference_m3_h: BTreeMap<i64, f64>) -> Self {
        Self { reference_m3_h, high_days: Vec::new() }
    }

    /// Returns the excess of a night above the limit, unless it was also high a week before.
    pub(super) fn evaluate(
        &mut self,
        today: i64,
        flow_m3_h: f64,
        recent_m3_h: &BTreeMap<i64, f64>,
        learns: bool,
    ) -> Option<Excess> {
        let scores = recent_m3_h.iter().filter_map(|(day, flow_m3_h)| Some(self.excess(*day, *flow_m3_h)?.score));
        if median(scores).is_some_and(|score| score.abs() > OUTDATED_SCORE) {
            self.reference_m3_h.clone_from(recent_m3_h);
        }
        self.high_days.retain(|high| *high >= today - 7);
        let weeks = of_weekday(&self.reference_m3_h, today).len();
        let limit = LEAK_SCORE * (WEEKS as f64 / weeks as f64).max(1.0);
        let high = self.excess(today, flow_m3_h).filter(|excess| excess.score > limit);
        if high.is_some() {
            self.high_days.push(today);
        } else if learns && weeks < WEEKS {
            self.reference_m3_h.insert(today, flow_m3_h);
        }
        if self.high_days.contains(&(today - 7)) { None } else { high }
    }

    fn excess(&self, day: i64, measured_m3_h: f64) -> Option<Excess> {
        let alike = of_weekday(&self.reference_m3_h, day);
        if alike.len() < WEEKS_MIN {
            return None;
        }
        let variances = (0..7).filter_map(|weekday| variance(&of_weekday(&self.reference_m3_h, weekday)));
        let deviation_m3_h = mean(variances)?.sqrt().max(DEVIATION_MIN_M3_H);
        let flow_m3_h = measured_m3_h - mean(alike.into_iter())?;
        Some(Excess { flow_m3_h, score: flow_m3_h / deviation_m3_h })
    }
}

fn variance(sample: &[f64]) -> Option<f64> {
    let centre = mean(sample.iter().copied())?;
    let squares: f64 = sample.iter().map(|value| (value - centre).powi(2)).sum();
    (sample.len() > 1).then(|| squares / (sample.len() - 1) as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After six weeks with a mean of 10 m³/h and a standard deviation of 1.095.
    fn learnt() -> NightAlarm {
        let mut alarm = NightAlarm::default();
        for day in 0..42 {
            assert!(alarm.evaluate(day, if day % 2 == 0 { 9.0 } else { 11.0 }, &BTreeMap::new(), true).is_none());
        }
        alarm
    }

    #[test]
    fn a_night_three_deviations_above_the_first_six_weeks_is_a_leak() {
        let is_leak = |flow_m3_h| learnt().evaluate(42, flow_m3_h, &BTreeMap::new(), true).is_some();
        assert_eq!([13.2, 13.4].map(is_leak), [false, true]);
    }

    #[test]
    fn the_reference_follows_a_lasting_change_but_not_a_small_one() {
        let is_leak = |baseline_m3_h: f64| {
            let recent_m3_h =
                (42..84).map(|day| (day, baseline_m3_h + if day % 2 == 0 { -1.0 } else { 1.0 })).collect();
            learnt().evaluate(84, 13.4, &recent_m3_h, true).is_some()
        };
        assert_eq!([10.05, 12.5].map(is_leak), [true, false]);
    }
}
