//! The time that a file of history covers, and its periods. Times are seconds since 1970, and days are those of UTC.

use std::ops::Range;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_conventions::time::DAY_S;

use super::Part;

/// Periods are lengthened until a file has no more rows. Its GeoJSON then still fits a download.
pub(super) const ROWS_MAX: usize = 50_000;
/// As the API allows.
const PERIODS_MAX: usize = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Span {
    /// Today and the seven days before.
    Recent,
    Days {
        start: i64,
        count: i64,
    },
}

impl Span {
    /// `history`, or a month such as `2026-11` or a day such as `2026-11-30` that has begun.
    pub(super) fn named(name: &str, now: Timestamp) -> Option<Self> {
        if name == Part::History.stem() {
            return Some(Self::Recent);
        }
        let month = Date::strptime("%F", format!("{name}-01")).map(|first| (first, first.days_in_month()));
        let (first, count) = month.or_else(|_| Date::strptime("%F", name).map(|day| (day, 1))).ok()?;
        let start = first.to_zoned_datetime(TimeZone::UTC).ok()?.timestamp();
        (first.year() >= 2000 && start <= now).then(|| Self::Days { start: start.as_second(), count: count.into() })
    }

    pub(crate) fn seconds(self, now: Timestamp) -> Range<i64> {
        let today = now.as_second() / DAY_S * DAY_S;
        match self {
            Self::Recent => today - 7 * DAY_S..today + DAY_S,
            Self::Days { start, count } => start..start + count * DAY_S,
        }
    }

    /// At least two, a whole number of intervals apart.
    pub(crate) fn borders(self, now: Timestamp, interval_s: i64, series: usize) -> Vec<i64> {
        let Range { start, end } = self.seconds(now);
        let intervals: Vec<i64> =
            (0..).map(|index| start + index * interval_s.max(1)).take_while(|time| *time < end).collect();
        let periods_max = (ROWS_MAX / series.max(1)).clamp(1, PERIODS_MAX);
        let step = intervals.len().div_ceil(periods_max);
        intervals.into_iter().step_by(step).chain([end]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_grow_until_the_rows_fit() {
        let now = "2028-03-05T12:00:00Z".parse().unwrap();
        let periods = |name, series| Some(Span::named(name, now)?.borders(now, 3_600, series).len() - 1);
        assert_eq!(periods("2028-02", 1), Some(29 * 24));
        assert_eq!(periods("2028-03-05", 5_000), Some(8));
        assert_eq!(periods("history", 10_000), Some(5));
        assert_eq!(["2028-03-06", "2028-13", "1999-01", ""].map(|name| periods(name, 1)), [None; 4]);
    }
}
