//! How far a zone's flow in the quietest hours of the night is above the median of its weekday.
//!
//! It needs fewer days than `steady`, and small leaks do not raise its medians. It counts pumps and tanks as noise.

use std::collections::BTreeMap;

use kvarter_control::{mean, median};
use prost::Message;

use super::series::Day;

/// The local hour after which the night is evaluated, and the number of its hours.
pub(super) const END_HOUR: i64 = 4;
const HOURS: usize = 3;

/// Least deviation of the night flow, m³/h: the resolution of a meter.
pub(super) const DEVIATION_MIN_M3_H: f64 = 0.01;

/// One night with this score is a leak.
const LEAK_SCORE: f64 = 4.0;

/// For that, each of its hours must have this share of the excess, and pumps and tanks must leave this share unexplained.
const HOUR_SHARE_MIN: f64 = 0.5;
const UNEXPLAINED_SHARE_MIN: f64 = 1.0 / 3.0;

/// A night that is this many deviations above the others is not learnt.
const LEARNT_SCORE_MAX: f64 = 2.5;

/// Flows are kept for ten weeks. A night is compared once three of its weekday are known.
const KEPT_DAYS: i64 = 70;
const WEEKS_MIN: usize = 3;

/// The standard deviation of a normal distribution, over the median difference between two of its values.
const DEVIATION_PER_DIFFERENCE: f64 = 1.048;

/// How far the last night's flow is above the usual one.
#[derive(Clone, Copy)]
pub(super) struct Excess {
    pub(super) flow_m3_h: f64,
    /// In standard deviations.
    pub(super) score: f64,
}

impl Excess {
    /// A leak is steady. A brief use, a coarse meter and one that jumps are not.
    pub(super) fn is_leak_by_itself(self, day: &Day) -> bool {
        let Some(residual_m3_h) = mean(night(&day.hours)) else { return false };
        let lowest_m3_h = residual_m3_h - (1.0 - HOUR_SHARE_MIN) * self.flow_m3_h;
        let is_steady = night(&day.hours).filter(|hour_m3_h| *hour_m3_h > lowest_m3_h).count() == HOURS;
        let is_unexplained = residual_m3_h > UNEXPLAINED_SHARE_MIN * self.flow_m3_h;
        self.score >= LEAK_SCORE && is_steady && is_unexplained
    }
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Nights {
    /// By local day since 1970.
    #[prost(btree_map = "int64, double", tag = "1")]
    flows_m3_h: BTreeMap<i64, f64>,
    /// Those of the last week whose night was too high to be usual.
    #[prost(int64, repeated, tag = "2")]
    unusual_days: Vec<i64>,
}

impl Nights {
    /// Also learns the night, if it is usual. A night that is high for the second week is a new use, and has no excess.
    pub(super) fn evaluate(&mut self, day: &Day, today: i64) -> Option<Excess> {
        self.flows_m3_h.retain(|known, _| *known > today - KEPT_DAYS);
        self.unusual_days.retain(|unusual| *unusual >= today - 7);
        if night(&day.readings).count() < HOURS {
            return None;
        }
        let measured_m3_h = mean(night(&day.readings))?;
        let excess = self.excess(today, measured_m3_h, day.influence_variance);
        if excess.is_none_or(|excess| excess.score < LEARNT_SCORE_MAX) {
            self.flows_m3_h.insert(today, measured_m3_h);
            return excess;
        }
        self.unusual_days.push(today);
        if self.unusual_days.contains(&(today - 7)) {
            self.flows_m3_h.insert(today, measured_m3_h);
            return None;
        }
        excess
    }

    fn excess(&self, today: i64, measured_m3_h: f64, influence_variance: f64) -> Option<Excess> {
        let alike = self.of_weekday(today);
        if alike.len() < WEEKS_MIN {
            return None;
        }
        let mut differences = Vec::new();
        for flows in (0..7).map(|weekday| self.of_weekday(weekday)) {
            for (index, one) in flows.iter().enumerate() {
                differences.extend(flows[..index].iter().map(|other| (one - other).abs()));
            }
        }
        let deviation_m3_h = DEVIATION_PER_DIFFERENCE * median(differences.into_iter())?;
        let doubt_m3_h = deviation_m3_h.max(DEVIATION_MIN_M3_H).hypot(influence_variance.sqrt());
        let flow_m3_h = measured_m3_h - median(alike.into_iter())?;
        Some(Excess { flow_m3_h, score: flow_m3_h / doubt_m3_h })
    }

    fn of_weekday(&self, day: i64) -> Vec<f64> {
        self.flows_m3_h.iter().filter(|(known, _)| (day - **known) % 7 == 0).map(|(_, flow)| *flow).collect()
    }
}

/// The known values of the night that ends a day.
fn night(hours: &[Option<f64>]) -> impl Iterator<Item = f64> {
    hours.iter().rev().take(HOURS).flatten().copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_weekends_nor_a_week_with_a_leak_hide_the_excess_of_a_night() {
        let day = |flow_m3_h: f64| Day { readings: vec![Some(flow_m3_h); 24], ..Day::default() };
        let mut nights = Nights::default();
        for (week, extra_m3_h) in (0..).zip([0.0, 1.0, 50.0, -1.0, 0.0]) {
            for weekday in 0..7 {
                let usual_m3_h = if weekday < 5 { 100.0 } else { 130.0 };
                let excess = nights.evaluate(&day(usual_m3_h + extra_m3_h), 7 * week + weekday);
                assert_eq!(excess.is_some(), week >= 3);
            }
        }
        let excess = nights.evaluate(&day(110.0), 35).unwrap();
        assert_eq!(excess.flow_m3_h, 10.0);
        assert!(excess.score > LEAK_SCORE, "{}", excess.score);
    }

    #[test]
    fn a_use_that_recurs_each_week_has_an_excess_only_once() {
        let mut nights = Nights::default();
        let is_high = |today: &i64| {
            let flow_m3_h = if *today >= 28 && today % 7 == 1 { 20.0 } else { 10.0 };
            let day = Day { readings: vec![Some(flow_m3_h); 24], ..Day::default() };
            nights.evaluate(&day, *today).is_some_and(|excess| excess.score > LEAK_SCORE)
        };
        assert_eq!((0..140).filter(is_high).collect::<Vec<_>>(), [29]);
    }

    #[test]
    fn one_night_is_no_leak_if_it_is_uneven_or_explained_by_a_pump() {
        let is_leak = |residuals_m3_h: [f64; HOURS]| {
            let day = Day { hours: residuals_m3_h.map(Some).to_vec(), ..Day::default() };
            Excess { flow_m3_h: 6.0, score: 9.0 }.is_leak_by_itself(&day)
        };
        let nights = [[5.0, 6.0, 7.0], [0.1, 17.8, 0.1], [9.0, 8.9, 0.1], [0.1, 0.1, 0.1]];
        assert_eq!(nights.map(is_leak), [true, false, false, false]);
    }
}
