//! How far a zone's flow in the quietest hours of the night is above the median of its weekday.
//!
//! It needs fewer days than `steady`, and small leaks do not raise its medians. It counts pumps and tanks as noise.

use std::collections::BTreeMap;

use kvarter_control::{mean, median};
use prost::Message;

use super::alarm::NightAlarm;
use super::series::Day;

/// The local hour after which the night is evaluated, and the number of its hours.
pub(super) const END_HOUR: i64 = 3;
const HOURS: usize = 2;

/// Least deviation of the night flow, m³/h: the resolution of a meter.
pub(super) const DEVIATION_MIN_M3_H: f64 = 0.01;

/// For an alarm, pumps and tanks must leave this share of the excess unexplained, and each hour must have it.
const EXCESS_SHARE_MIN: f64 = 1.0 / 3.0;

/// A night that is this many deviations above the others is not learnt.
const LEARNT_SCORE_MAX: f64 = 2.5;

/// Flows are kept for ten weeks. A night is compared once three of its weekday are known.
const KEPT_DAYS: i64 = 70;
const WEEKS_MIN: usize = 3;

/// The standard deviation of a normal distribution, over the median difference between two of its values.
const DEVIATION_PER_DIFFERENCE: f64 = 1.048;

/// How far the last night's flow is above the baseline.
#[derive(Clone, Copy)]
pub(super) struct Excess {
    pub(super) flow_m3_h: f64,
    /// In standard deviations.
    pub(super) score: f64,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Nights {
    /// By local day since 1970.
    #[prost(btree_map = "int64, double", tag = "1")]
    flows_m3_h: BTreeMap<i64, f64>,
    /// Those of the last week whose night was too high for the baseline.
    #[prost(int64, repeated, tag = "2")]
    outlier_days: Vec<i64>,
    #[prost(message, optional, tag = "3")]
    alarm: Option<NightAlarm>,
}

impl Nights {
    /// The excess of a night that raises the alarm, unless pumps and tanks explain it, or only one of its hours has it.
    pub(super) fn alarm(&mut self, day: &Day, today: i64, learns: bool) -> Option<Excess> {
        let alarm = self.alarm.get_or_insert_with(|| NightAlarm::with_reference(self.flows_m3_h.clone()));
        let excess = alarm.evaluate(today, night_flow_m3_h(day)?, &self.flows_m3_h, learns)?;
        let unexplained_m3_h = mean(night(&day.hours))?;
        let dip_m3_h = unexplained_m3_h - night(&day.hours).reduce(f64::min)?;
        let confirmed_m3_h = unexplained_m3_h.min(excess.flow_m3_h - dip_m3_h);
        (confirmed_m3_h > EXCESS_SHARE_MIN * excess.flow_m3_h).then_some(excess)
    }

    /// Also learns the night, unless it is an outlier. A night that is high for the second week is a new use, and has
    /// no excess. Without `learns`, as during a leak, the usual nights stay as they are.
    pub(super) fn evaluate(&mut self, day: &Day, today: i64, learns: bool) -> Option<Excess> {
        if learns {
            self.flows_m3_h.retain(|known, _| *known > today - KEPT_DAYS);
        }
        self.outlier_days.retain(|outlier| *outlier >= today - 7);
        let measured_m3_h = night_flow_m3_h(day)?;
        let excess = self.excess(today, measured_m3_h, day.influence_variance);
        let is_outlier = excess.is_some_and(|excess| excess.score >= LEARNT_SCORE_MAX);
        if is_outlier {
            self.outlier_days.push(today);
        }
        let is_new_use = learns && is_outlier && self.outlier_days.contains(&(today - 7));
        if is_new_use || learns && !is_outlier {
            self.flows_m3_h.insert(today, measured_m3_h);
        }
        if is_new_use { None } else { excess }
    }

    fn excess(&self, today: i64, measured_m3_h: f64, influence_variance: f64) -> Option<Excess> {
        let alike = of_weekday(&self.flows_m3_h, today);
        if alike.len() < WEEKS_MIN {
            return None;
        }
        let mut differences = Vec::new();
        for flows in (0..7).map(|weekday| of_weekday(&self.flows_m3_h, weekday)) {
            for (index, one) in flows.iter().enumerate() {
                differences.extend(flows[..index].iter().map(|other| (one - other).abs()));
            }
        }
        let deviation_m3_h = DEVIATION_PER_DIFFERENCE * median(differences.into_iter())?;
        let doubt_m3_h = deviation_m3_h.max(DEVIATION_MIN_M3_H).hypot(influence_variance.sqrt());
        let flow_m3_h = measured_m3_h - median(alike.into_iter())?;
        Some(Excess { flow_m3_h, score: flow_m3_h / doubt_m3_h })
    }
}

/// Those of the flows by day that have the weekday of `day`.
pub(super) fn of_weekday(flows_m3_h: &BTreeMap<i64, f64>, day: i64) -> Vec<f64> {
    flows_m3_h.iter().filter(|(known, _)| (day - **known) % 7 == 0).map(|(_, flow)| *flow).collect()
}

/// As measured, if its hours and the one before are known. When summer time begins, that one takes the night's place.
fn night_flow_m3_h(day: &Day) -> Option<f64> {
    let is_known = day.readings.iter().rev().take(HOURS + 1).all(Option::is_some);
    if is_known { mean(night(&day.readings)) } else { None }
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
                let baseline_m3_h = if weekday < 5 { 100.0 } else { 130.0 };
                let excess = nights.evaluate(&day(baseline_m3_h + extra_m3_h), 7 * week + weekday, true);
                assert_eq!(excess.is_some(), week >= 3);
            }
        }
        let excess = nights.evaluate(&day(110.0), 35, true).unwrap();
        assert_eq!(excess.flow_m3_h, 10.0);
        assert!(excess.score > 4.0, "{}", excess.score);
    }

    #[test]
    fn a_use_that_recurs_each_week_has_an_excess_only_once() {
        let mut nights = Nights::default();
        let is_high = |today: &i64| {
            let flow_m3_h = if *today >= 28 && today % 7 == 1 { 20.0 } else { 10.0 };
            let hours = vec![Some(flow_m3_h - 10.0); 24];
            let day = Day { readings: vec![Some(flow_m3_h); 24], hours, ..Day::default() };
            let has_alarm = nights.alarm(&day, *today, true).is_some();
            nights.evaluate(&day, *today, true).is_some_and(|excess| excess.score > 4.0) || has_alarm
        };
        assert_eq!((0..140).filter(is_high).collect::<Vec<_>>(), [29]);
    }

    #[test]
    fn a_night_raises_no_alarm_if_a_pump_explains_it() {
        let has_alarm = |unexplained_m3_h: f64| {
            let hours = vec![Some(unexplained_m3_h); 24];
            let day = |flow_m3_h| Day { readings: vec![Some(flow_m3_h); 24], hours: hours.clone(), ..Day::default() };
            let mut nights = Nights::default();
            assert!((0..42).all(|today| nights.alarm(&day(10.0), today, true).is_none()));
            nights.alarm(&day(16.0), 42, true).is_some()
        };
        assert_eq!([6.0, 0.1].map(has_alarm), [true, false]);
    }

    #[test]
    fn nights_stored_by_a_version_without_the_alarm_can_raise_it_at_once() {
        let mut nights = Nights { flows_m3_h: (0..42).map(|day| (day, 10.0)).collect(), ..Nights::default() };
        let day = Day { readings: vec![Some(16.0); 24], hours: vec![Some(6.0); 24], ..Day::default() };
        assert!(nights.alarm(&day, 42, true).is_some());
    }
}
