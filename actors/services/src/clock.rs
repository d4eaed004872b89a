//! Local days and hours in the city's time zone, also across a change of the clocks.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_control::{LocalDays, Reading, Scope, Service, Time};
use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};

/// Converts between times and what the town's clocks show. Its days are local days since 1970.
#[derive(Clone, Copy)]
pub(crate) struct LocalClock<'a> {
    time_zone: &'a TimeZone,
    pub(crate) days: LocalDays<'a>,
}

impl<'a> LocalClock<'a> {
    pub(crate) fn of<S: Service>(scope: &Scope<'a, S>) -> Self {
        Self { time_zone: scope.time_zone(), days: scope.days() }
    }

    pub(crate) fn of_reading(reading: &Reading<'a>) -> Self {
        Self { time_zone: reading.time_zone, days: reading.days() }
    }

    /// Whether the day of `at_s` is a Saturday, a Sunday or a holiday.
    pub(crate) fn is_day_off(self, at_s: f64) -> bool {
        self.days.is_day_off(self.day(at_s))
    }

    pub(crate) fn day(self, at_s: f64) -> i64 {
        (time(at_s + self.offset_s(at_s)).0 / SECOND_US).div_euclid(kvarter_conventions::time::DAY_S)
    }

    /// When the clocks show `hour` on `day`.
    pub(crate) fn time_s(self, day: i64, hour: f64) -> f64 {
        let shown_s = day as f64 * DAY_S + hour * HOUR_S;
        shown_s - self.offset_s(shown_s - self.offset_s(shown_s))
    }

    /// What the clocks show at `at_s`.
    pub(crate) fn hour(self, at_s: f64) -> f64 {
        (at_s + self.offset_s(at_s)).rem_euclid(DAY_S) / HOUR_S
    }

    fn offset_s(self, at_s: f64) -> f64 {
        Timestamp::from_microsecond(time(at_s).0).map_or(0.0, |at| self.time_zone.to_offset(at).seconds().into())
    }
}

/// For seconds since 1970.
pub(crate) fn time(at_s: f64) -> Time {
    Time::default().plus_seconds(at_s)
}
