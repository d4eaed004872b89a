//! The days on which trips run: as a feed states them, and as a timetable record keeps them.

use std::collections::BTreeMap;

use jiff::civil::Date;
use jiff::{Span, ToSpan as _};

use super::files::{CALENDAR, CALENDAR_DATES, FEED_INFO, FeedError, Files, whole_number};

const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
const DATE: &str = "date such as 20261231";

/// Days that a timetable record can have.
pub(super) const DAYS_MAX: i32 = 1_200;

/// From the first day to the last, both included.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Period {
    pub(super) first: Date,
    pub(super) last: Date,
}

/// The days of one `service_id`.
#[derive(Default)]
pub(super) struct Calendar {
    /// From Monday.
    weeks: Vec<(Period, [bool; 7])>,
    exceptions: BTreeMap<Date, bool>,
}

/// By `service_id`.
pub(super) fn read(files: &mut Files<'_>) -> Result<BTreeMap<String, Calendar>, FeedError> {
    let mut calendars: BTreeMap<String, Calendar> = BTreeMap::new();
    files.each(CALENDAR, |row| {
        let id = row.required("service_id")?;
        let period = Period { first: row.parsed("start_date", DATE, date)?, last: row.parsed("end_date", DATE, date)? };
        if period.last < period.first {
            return Err(row.error("`end_date` is before `start_date`"));
        }
        let mut week = [false; 7];
        for (runs, weekday) in week.iter_mut().zip(WEEKDAYS) {
            row.of_column(weekday)?;
            *runs = row.optional(weekday, "flag (0 or 1)", |text| whole_number(text).filter(|it| *it <= 1))? == Some(1);
        }
        calendars.entry(id.to_owned()).or_default().weeks.push((period, week));
        Ok(())
    })?;
    files.each(CALENDAR_DATES, |row| {
        let exception =
            row.parsed("exception_type", "1 or 2", |text| whole_number(text).filter(|it| matches!(it, 1 | 2)))?;
        let calendar = calendars.entry(row.required("service_id")?.to_owned()).or_default();
        calendar.exceptions.insert(row.parsed("date", DATE, date)?, exception == 1);
        Ok(())
    })?;
    if calendars.is_empty() {
        return Err(files.error(CALENDAR, format!("neither it nor {CALENDAR_DATES} has a day")));
    }
    Ok(calendars)
}

/// The day from which the publisher declares the feed complete, if it does.
pub(super) fn declared_start(files: &mut Files<'_>) -> Result<Option<Date>, FeedError> {
    let mut start = None;
    files.each(FEED_INFO, |row| {
        start = row.optional("feed_start_date", DATE, date)?;
        Ok(())
    })?;
    Ok(start)
}

fn date(text: &str) -> Option<Date> {
    // Without a fixed length, `2026111` would be read as one of two days.
    let digits = text.strip_suffix(".0").unwrap_or(text);
    if digits.len() == 8 { Date::strptime("%Y%m%d", digits).ok() } else { text.parse().ok() }
}

impl Calendar {
    fn runs_on(&self, day: Date) -> bool {
        let weekday = usize::from(day.weekday().to_monday_zero_offset().unsigned_abs());
        let by_week = || self.weeks.iter().any(|(period, week)| period.contains(day) && week[weekday]);
        self.exceptions.get(&day).copied().unwrap_or_else(by_week)
    }

    /// From the first to the last day on which it runs, ignoring days before `from`. `None`: it has none.
    pub(super) fn period(&self, from: Date) -> Option<Period> {
        let weeks = self.weeks.iter().filter(|(_, week)| week.contains(&true)).map(|(period, _)| *period);
        let single_days = self.exceptions.keys().map(|day| Period { first: *day, last: *day });
        let running = weeks.chain(single_days).filter_map(|period| {
            let first = Period { first: period.first.max(from), ..period }.days().find(|day| self.runs_on(*day))?;
            let last = period.last.series((-1).day()).find(|day| self.runs_on(*day))?;
            Some(Period { first, last })
        });
        running.reduce(Period::joined)
    }

    /// A digit for each day: 1 if it runs.
    pub(super) fn digits(&self, period: Period) -> String {
        period.days().map(|day| if self.runs_on(day) { '1' } else { '0' }).collect()
    }
}

impl Period {
    /// From the first to the last day with a 1 in `digits`, which begin on `first_day`.
    pub(super) fn of_digits(first_day: Date, digits: &str) -> Option<Self> {
        let day = |index: usize| Some(days_after(first_day, i32::try_from(index).ok()?));
        Some(Self { first: day(digits.find('1')?)?, last: day(digits.rfind('1')?)? })
    }

    /// The shortest period that covers both.
    pub(super) fn joined(self, other: Self) -> Self {
        Self { first: self.first.min(other.first), last: self.last.max(other.last) }
    }

    fn contains(self, day: Date) -> bool {
        (self.first..=self.last).contains(&day)
    }

    fn days(self) -> impl Iterator<Item = Date> {
        self.first.series(1.day()).take_while(move |day| *day <= self.last)
    }
}

/// Saturates.
pub(super) fn days_after(day: Date, days: i32) -> Date {
    day.saturating_add(Span::new().days(days))
}
