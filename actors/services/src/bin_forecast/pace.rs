//! How a bin's growth is spread over working days and days off, which are weekends and holidays.
//!
//! A bin's rate is its mean over a week without holidays. Time is therefore measured in mean days: for a bin at a school,
//! a Sunday may count as a tenth of one, and a Monday as more than one.

use kvarter_conventions::time::as_f64::DAY_S;
use prost::Message;

use crate::clock::LocalClock;

/// The factor of a bin that fills alike on all days.
pub(crate) const EVEN: f64 = 1.0;

/// With these factors, a bin still grows on every day.
const FACTOR_MIN: f64 = 0.1;
const FACTOR_MAX: f64 = 3.0;

/// The working days and the days off in a week without holidays.
const WORKING_DAYS: f64 = 5.0;
const DAYS_OFF: f64 = 2.0;

/// Days further ahead count as mean days, since the forecast's error is larger than a weekend by then.
const COUNTED_DAYS: i64 = 14;

/// Growth that is this many days old counts a third.
const MEMORY_DAYS: f64 = 56.0;

/// Growth between readings that are further apart cannot be assigned to a day.
const SPAN_MAX_DAYS: f64 = 1.5;

/// Both kinds of days must have been seen for this long, which takes two weekends.
const SEEN_MIN_DAYS: f64 = 3.5;

/// Days off differ from working days only beyond this many standard errors, and beyond this share of the mean.
const SCORE_MIN: f64 = 2.0;
const DIFFERENCE_SHARE_MIN: f64 = 0.2;

#[derive(Clone, Copy)]
pub(crate) struct FillingPace<'a> {
    pub(crate) local_clock: LocalClock<'a>,
    /// The growth on a day off, relative to a mean day.
    pub(crate) day_off_factor: f64,
}

impl FillingPace<'_> {
    /// The mean days between two times, which are in seconds since 1970.
    pub(crate) fn mean_days(self, from_s: f64, until_s: f64) -> f64 {
        let mut left_days = (until_s - from_s) / DAY_S;
        let mut mean_days = 0.0;
        for (length_days, factor) in self.days_from(from_s) {
            if left_days <= length_days {
                return mean_days + left_days * factor;
            }
            mean_days += length_days * factor;
            left_days -= length_days;
        }
        mean_days + left_days
    }

    /// The time at which so many mean days have passed since `from_s`.
    pub(crate) fn time_after_s(self, from_s: f64, mean_days: f64) -> f64 {
        let mut left_days = mean_days;
        let mut time_s = from_s;
        for (length_days, factor) in self.days_from(from_s) {
            if left_days <= length_days * factor {
                return time_s + left_days / factor * DAY_S;
            }
            time_s += length_days * DAY_S;
            left_days -= length_days * factor;
        }
        time_s + left_days * DAY_S
    }

    /// The length and the factor of each day that differs from a mean day. The first is the rest of the present day.
    fn days_from(self, from_s: f64) -> impl Iterator<Item = (f64, f64)> {
        let count = if self.day_off_factor == EVEN { 0 } else { COUNTED_DAYS };
        let working_factor = (WORKING_DAYS + DAYS_OFF * (1.0 - self.day_off_factor)) / WORKING_DAYS;
        (0..count).map(move |ahead| {
            let length_days = if ahead == 0 { 1.0 - self.local_clock.hour(from_s) / 24.0 } else { 1.0 };
            let is_day_off = self.local_clock.days.is_day_off(self.local_clock.day(from_s) + ahead);
            (length_days, if is_day_off { self.day_off_factor } else { working_factor })
        })
    }
}

/// A bin's recent growth on each kind of day, as a share of its volume, and the days in which it was observed.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct WeeklyGrowth {
    #[prost(double, tag = "1")]
    working_growth: f64,
    #[prost(double, tag = "2")]
    working_days: f64,
    #[prost(double, tag = "3")]
    off_growth: f64,
    #[prost(double, tag = "4")]
    off_days: f64,
}

impl WeeklyGrowth {
    pub(super) fn observe(&mut self, growth: f64, days: f64, is_day_off: bool) {
        if !(0.0..=SPAN_MAX_DAYS).contains(&days) {
            return;
        }
        let kept = (-days / MEMORY_DAYS).exp();
        for sum in [&mut self.working_growth, &mut self.working_days, &mut self.off_growth, &mut self.off_days] {
            *sum *= kept;
        }
        if is_day_off {
            self.off_growth += growth;
            self.off_days += days;
        } else {
            self.working_growth += growth;
            self.working_days += days;
        }
    }

    /// The growth on a day off relative to a mean day, to two decimals. It is [`EVEN`] unless the difference between the
    /// kinds of days stands out from `deviation`, which is the standard deviation of a day's growth.
    pub(super) fn day_off_factor(self, deviation: f64) -> f64 {
        if self.working_days.min(self.off_days) < SEEN_MIN_DAYS {
            return EVEN;
        }
        let working_rate = self.working_growth / self.working_days;
        let off_rate = self.off_growth / self.off_days;
        let mean_rate = (WORKING_DAYS * working_rate + DAYS_OFF * off_rate) / (WORKING_DAYS + DAYS_OFF);
        let error = deviation * (self.working_days.recip() + self.off_days.recip()).sqrt();
        let difference_min = (SCORE_MIN * error).max(DIFFERENCE_SHARE_MIN * mean_rate);
        if mean_rate <= 0.0 || (off_rate - working_rate).abs() <= difference_min {
            return EVEN;
        }
        ((off_rate / mean_rate).clamp(FACTOR_MIN, FACTOR_MAX) * 100.0).round() / 100.0
    }
}
