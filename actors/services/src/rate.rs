//! Forecasts how much of something comes in a span of time, such as waste into a bin or jobs into a neighbourhood.

use std::collections::BTreeMap;

use kvarter_control::{LocalDays, mean};
use kvarter_conventions::time::DAY_H;
use prost::Message;

/// What came so many units of time ago counts a third of what comes now.
const MEMORY: f64 = 14.0;

/// An hour of a day off is assumed to be like that of a working day, with the weight of so many observed hours.
const ALIKE_H: f64 = 1.0;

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

/// A local hour since 1970, with the kind of its day.
#[derive(Clone, Copy)]
pub(crate) struct DayHour {
    pub(crate) number: i64,
    /// Whether the day is a Saturday, a Sunday or a holiday.
    pub(crate) is_day_off: bool,
}

impl DayHour {
    pub(crate) fn new(number: i64, days: LocalDays<'_>) -> Self {
        Self { number, is_day_off: days.is_day_off(number.div_euclid(DAY_H)) }
    }

    pub(crate) fn of_working_day(number: i64) -> Self {
        Self { number, is_day_off: false }
    }
}

/// A rate for each hour of the day. Hours are counted from any midnight.
///
/// With [`Self::observe_in`] and [`Self::expected_in`], it tells working days from days off. Days off are stored as
/// their difference from working days. So they follow the seasons as quickly as those, although there are fewer of them.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct DailyRates {
    #[prost(btree_map = "int64, message", tag = "1")]
    hours: BTreeMap<i64, Rate>,
    #[prost(btree_map = "int64, message", tag = "2")]
    day_off_differences: BTreeMap<i64, Rate>,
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

    /// A day off leaves the rates of working days alone, except that it stands in for an hour that they still lack.
    pub(crate) fn observe_in(&mut self, hour: DayHour, rate: f64, span_h: f64) {
        let slot = hour.number.rem_euclid(DAY_H);
        match self.hours.get(&slot).map(|working| working.mean) {
            Some(working_rate) if hour.is_day_off => {
                let difference = self.day_off_differences.entry(slot).or_insert(Rate::assumed(0.0, 0.0, ALIKE_H));
                difference.observe((rate - working_rate) * span_h, span_h);
            }
            _ => self.observe(hour.number, rate, span_h),
        }
    }

    pub(crate) fn expected_in(&self, hour: DayHour) -> f64 {
        let working_rate = self.at(hour.number);
        match self.day_off_differences.get(&hour.number.rem_euclid(DAY_H)) {
            Some(difference) if hour.is_day_off => working_rate + difference.mean,
            _ => working_rate,
        }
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

    #[test]
    fn weekends_and_holidays_have_their_own_rates_and_leave_working_days_alone() {
        // Day 4 was a Monday, and day 61 is Tuesday, 3 March 1970.
        let calendar = kvarter_conventions::Calendar::default().with_day(1970, 3, 3);
        let noon = |day: i64| DayHour::new(day * DAY_H + 12, LocalDays(&calendar));
        let mut rates = DailyRates::default();
        for hour in (4..60).map(noon) {
            rates.observe_in(hour, if hour.is_day_off { 20.0 } else { 100.0 }, 1.0);
        }
        let [monday, holiday, saturday] = [60, 61, 65].map(|day| rates.expected_in(noon(day)));
        assert_eq!((monday, holiday), (100.0, saturday));
        assert!((20.0..26.0).contains(&holiday), "{holiday}");
    }
}
