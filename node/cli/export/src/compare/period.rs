//! The days that a table compares: those of a period, and the same dates of the year before. Pure.

use std::fmt;
use std::str::FromStr;

use jiff::ToSpan as _;
use jiff::civil::{Date, date};
use jiff::tz::TimeZone;
use kvarter_api::v1::{HistoryPeriod, ReadHistoryRequest};
use kvarter_kit::time;

/// A longer period would overlap the year before.
const DAYS_MAX: usize = 366;
/// History begins in the year 2000, which must be able to serve as the year before.
const FIRST_DAY: Date = date(2001, 1, 1);

const USAGE: &str = "write last-week, this-month, last-month, this-year, last-year, a year such as 2025, a month such \
    as 2025-12, or the first and the last day, such as 2025-10-01..2026-03-31";

const RELATIVE: [(&str, ComparedPeriod); 5] = [
    ("last-week", ComparedPeriod::LastWeek),
    ("this-month", ComparedPeriod::ThisMonth),
    ("last-month", ComparedPeriod::LastMonth),
    ("this-year", ComparedPeriod::ThisYear),
    ("last-year", ComparedPeriod::LastYear),
];

/// A period as people write and save it. A relative one is resolved each time that a table is read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ComparedPeriod {
    /// From Monday to Sunday.
    LastWeek,
    ThisMonth,
    #[default]
    LastMonth,
    ThisYear,
    LastYear,
    Fixed(DayRange),
}

/// Whole days in the town's time zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DayRange {
    pub(super) first: Date,
    /// The day after the last one.
    pub(super) end: Date,
}

/// The days of a period that have ended, and the same dates of the year before.
#[derive(Clone, Copy, Debug)]
pub(super) struct Years {
    pub(super) current: DayRange,
    pub(super) before: DayRange,
    /// Whether the period has further days, which are left out of both years.
    pub(super) is_unfinished: bool,
}

impl ComparedPeriod {
    pub(super) fn years(self, today: Date) -> Result<Years, jiff::Error> {
        let month = today.first_of_month();
        let year = today.first_of_year();
        let monday = today.checked_sub(i64::from(today.weekday().to_monday_zero_offset()).days())?;
        let whole = match self {
            Self::LastWeek => DayRange { first: monday.checked_sub(7.days())?, end: monday },
            Self::ThisMonth => DayRange { first: month, end: month.checked_add(1.month())? },
            Self::LastMonth => DayRange { first: month.checked_sub(1.month())?, end: month },
            Self::ThisYear => DayRange { first: year, end: year.checked_add(1.year())? },
            Self::LastYear => DayRange { first: year.checked_sub(1.year())?, end: year },
            Self::Fixed(days) => days,
        };
        let current = DayRange { first: whole.first, end: today.clamp(whole.first, whole.end) };
        let before = DayRange { first: year_before(current.first)?, end: year_before(current.end)? };
        Ok(Years { current, before, is_unfinished: current != whole })
    }
}

/// The same date of the year before, or 1 March for 29 February.
fn year_before(day: Date) -> Result<Date, jiff::Error> {
    let earlier = day.checked_sub(1.year())?;
    if earlier.day() == day.day() { Ok(earlier) } else { earlier.tomorrow() }
}

impl FromStr for ComparedPeriod {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some((_, period)) = RELATIVE.iter().find(|(name, _)| *name == text) {
            return Ok(*period);
        }
        let days = DayRange::parse(text).ok_or(USAGE)?;
        if days.first < FIRST_DAY {
            return Err(format!("a period begins on {FIRST_DAY} at the earliest"));
        }
        match days.count() {
            0 => Err("the last day is before the first".to_owned()),
            1..=DAYS_MAX => Ok(Self::Fixed(days)),
            _ => Err(format!("a period has at most {DAYS_MAX} days")),
        }
    }
}

impl fmt::Display for ComparedPeriod {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Self::Fixed(days) = self {
            return write!(f, "{}..{}", days.first, days.last());
        }
        f.write_str(RELATIVE.iter().find(|(_, period)| period == self).map_or("", |(name, _)| *name))
    }
}

impl DayRange {
    fn parse(text: &str) -> Option<Self> {
        let day = |text: &str| Date::strptime("%Y-%m-%d", text).ok();
        let (first, last) = if let Some((first, last)) = text.split_once("..") {
            (day(first)?, day(last)?)
        } else if let Some(first) = day(&format!("{text}-01-01")) {
            (first, first.last_of_year())
        } else if let Some(first) = day(&format!("{text}-01")) {
            (first, first.last_of_month())
        } else {
            (day(text)?, day(text)?)
        };
        Some(Self { first, end: last.tomorrow().ok()? })
    }

    pub(super) fn count(self) -> usize {
        self.index_of(self.end).unwrap_or(0)
    }

    /// Without any day, it is the day before the first.
    pub(super) fn last(self) -> Date {
        self.end.saturating_sub(1.day())
    }

    /// The number of days from the first one to `day`, or `None` for an earlier day.
    pub(super) fn index_of(self, day: Date) -> Option<usize> {
        usize::try_from((day - self.first).get_days()).ok()
    }

    /// A request for these days, without devices.
    pub(super) fn request(self, zone: &TimeZone) -> Result<ReadHistoryRequest, jiff::Error> {
        let begin_of = |day: Date| day.to_zoned_datetime(zone.clone()).map(|begin| time::to_message(begin.timestamp()));
        Ok(ReadHistoryRequest {
            begin_time: Some(begin_of(self.first)?),
            end_time: Some(begin_of(self.end)?),
            period: HistoryPeriod::Day.into(),
            ..ReadHistoryRequest::default()
        })
    }
}

impl Years {
    /// For each date that both years have, its index in the current year and in the year before.
    pub(super) fn pairs(self) -> Vec<(usize, usize)> {
        let days = self.current.first.series(1.day()).take(self.current.count());
        let pair = |(index, day): (usize, Date)| {
            let earlier = Date::new(day.year() - 1, day.month(), day.day()).ok()?;
            Some((index, self.before.index_of(earlier)?))
        };
        days.enumerate().filter_map(pair).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn years(period: &str, today: &str) -> Years {
        period.parse::<ComparedPeriod>().unwrap().years(today.parse().unwrap()).unwrap()
    }

    fn shown(days: DayRange) -> String {
        ComparedPeriod::Fixed(days).to_string()
    }

    #[test]
    fn periods_are_resolved_by_the_day_on_which_they_are_read() {
        let current = |period: &str| shown(years(period, "2027-01-06").current);
        assert_eq!(current("last-week"), "2026-12-28..2027-01-03");
        assert_eq!(current("last-month"), "2026-12-01..2026-12-31");
        assert_eq!(current("last-year"), "2026-01-01..2026-12-31");
        assert_eq!(current("2025"), "2025-01-01..2025-12-31");
        assert_eq!(current("2025-02"), "2025-02-01..2025-02-28");
        assert_eq!(current("2025-02-03"), "2025-02-03..2025-02-03");
        assert!(!years("last-month", "2027-01-01").is_unfinished);
    }

    #[test]
    fn an_unfinished_period_ends_with_yesterday_in_both_years() {
        let running = years("this-year", "2027-01-06");
        assert_eq!(shown(running.current), "2027-01-01..2027-01-05");
        assert_eq!(shown(running.before), "2026-01-01..2026-01-05");
        assert!(running.is_unfinished);
        assert_eq!(years("this-month", "2027-01-01").current.count(), 0);
        assert_eq!(years("2030", "2027-01-01").before.count(), 0);
    }

    #[test]
    fn a_leap_day_is_paired_with_no_other_day() {
        assert_eq!(years("2024-02-28..2024-03-01", "2027-01-06").pairs(), [(0, 0), (2, 1)]);
        assert_eq!(years("2025-02-28..2025-03-01", "2027-01-06").pairs(), [(0, 0), (1, 2)]);
        assert_eq!(shown(years("2024-02-01..2024-02-28", "2027-01-06").before), "2023-02-01..2023-02-28");
        assert_eq!(years("2024-02-29", "2027-01-06").before.count(), 0);
    }

    #[test]
    fn a_wrong_period_is_refused_with_its_cause() {
        let cause = |text: &str| text.parse::<ComparedPeriod>().unwrap_err();
        assert_eq!(cause("2025-02-30"), USAGE);
        assert_eq!(cause("2025-02-02..2025-02-01"), "the last day is before the first");
        assert_eq!(cause("2024-01-01..2025-01-01"), "a period has at most 366 days");
        assert_eq!(cause("1999"), "a period begins on 2001-01-01 at the earliest");
    }
}
