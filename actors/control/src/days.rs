//! Tells services which pattern a day follows: that of its weekday, or that of a Sunday if it is a holiday. Pure.

use jiff::Timestamp;
use jiff::tz::Offset;
use kvarter_conventions::Calendar;
use kvarter_conventions::time::{DAY_H, DAY_S};

/// Weekdays are counted from Monday. 1970 began on a Thursday.
const THURSDAY: i64 = 3;
const SATURDAY: i64 = 5;
const SUNDAY: i64 = 6;

/// The town's calendar for days and hours that are counted in local time since 1970, as by [`crate::Scope::local_hour`].
#[derive(Clone, Copy)]
pub struct LocalDays<'a>(pub &'a Calendar);

impl LocalDays<'static> {
    pub const WITHOUT_HOLIDAYS: Self = Self(Calendar::NONE);
}

impl LocalDays<'_> {
    /// Whether the day is a Saturday, a Sunday or a holiday.
    pub fn is_day_off(self, day: i64) -> bool {
        weekday(day) >= SATURDAY || self.is_holiday(day)
    }

    /// The day whose pattern applies: the day itself, or for a holiday the Sunday that ends its week.
    pub fn pattern_day(self, day: i64) -> i64 {
        if self.is_holiday(day) { day + SUNDAY - weekday(day) } else { day }
    }

    /// The same hour of [`Self::pattern_day`].
    pub fn pattern_hour(self, hour: i64) -> i64 {
        self.pattern_day(hour.div_euclid(DAY_H)) * DAY_H + hour.rem_euclid(DAY_H)
    }

    /// Whether an hour shows what is usual on its weekday, so that a weekly pattern may learn from it.
    pub fn is_regular_hour(self, hour: i64) -> bool {
        self.pattern_hour(hour) == hour
    }

    /// Whether the day is a public holiday or one of the town's own days.
    pub fn is_holiday(self, day: i64) -> bool {
        if self.0.is_empty() {
            return false;
        }
        let Ok(midnight) = Timestamp::from_second(day.saturating_mul(DAY_S)) else { return false };
        let date = Offset::UTC.to_datetime(midnight);
        self.0.is_holiday(date.year(), date.month(), date.day())
    }
}

fn weekday(day: i64) -> i64 {
    (day + THURSDAY).rem_euclid(7)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_holiday_is_a_day_off_with_the_pattern_of_the_next_sunday() {
        // 5 January 1970 was a Monday.
        let calendar = Calendar::default().with_day(1970, 1, 6).with_day(1970, 1, 11);
        let days = LocalDays(&calendar);
        let week = [4, 5, 6, 7, 8, 9, 10];
        assert_eq!(week.map(|day| days.pattern_day(day)), [4, 10, 6, 7, 8, 9, 10]);
        assert_eq!(week.map(|day| days.is_day_off(day)), [false, true, false, false, false, true, true]);
        assert_eq!(days.pattern_hour(5 * DAY_H + 8), 10 * DAY_H + 8);
    }
}
