//! The month or the year of a report, and its days in the city's time zone. Pure.

use std::fmt;

use anyhow::ensure;
use jiff::civil::Date;
use jiff::{Timestamp, ZonedDateTime};
use kvarter_kit::time;
use kvarter_languages::Language;

/// Nodes keep the sums of each day for ten years.
const MONTHS_MAX: usize = 120;

pub struct Period {
    pub first: Date,
    pub(super) last: Date,
    pub(super) now: ZonedDateTime,
    /// The begin of each day that has begun, and the end of the last one.
    borders: Vec<Timestamp>,
}

impl Period {
    /// Without `first`, the month before that of `now`.
    pub fn month(first: Option<Date>, now: ZonedDateTime) -> anyhow::Result<Self> {
        let last_month = now.date().first_of_month().yesterday()?.first_of_month();
        let first = first.unwrap_or(last_month);
        Self::new(first, first.last_of_month(), now)
    }

    /// `first` is its 1 January.
    pub fn year(first: Date, now: ZonedDateTime) -> anyhow::Result<Self> {
        Self::new(first, first.last_of_year(), now)
    }

    fn new(first: Date, last: Date, now: ZonedDateTime) -> anyhow::Result<Self> {
        let mut period = Self { first, last, now, borders: Vec::new() };
        ensure!(first <= period.now.date(), "{period} has not begun yet");
        let end = last.min(period.now.date()).tomorrow()?;
        for day in first.series(jiff::Span::new().days(1)).take_while(|day| *day <= end) {
            period.borders.push(day.to_zoned_datetime(period.now.time_zone().clone())?.timestamp());
        }
        ensure!(period.borders[0] >= time::READING_MIN, "{period} is before all history");
        Ok(period)
    }

    pub fn is_year(&self) -> bool {
        self.first.month() != self.last.month()
    }

    /// `December 2026`, or `2026`.
    pub fn title(&self, language: Language) -> String {
        if self.is_year() { self.to_string() } else { language.month(self.first) }
    }

    /// `month` or `year`, which is also the name of the option that chooses it.
    pub(super) fn noun(&self) -> &'static str {
        if self.is_year() { "year" } else { "month" }
    }

    /// The month or the year that has this day, as its option takes it.
    pub(super) fn name_at(&self, day: Date) -> String {
        day.strftime(if self.is_year() { "%Y" } else { "%Y-%m" }).to_string()
    }

    /// The first days of the months from that of `begin` to the present one, rising.
    pub(super) fn months_since(&self, begin: Timestamp) -> Vec<Date> {
        let first = self.date_of(begin).first_of_month();
        let backwards = self.now.date().first_of_month().series(jiff::Span::new().months(-1));
        let mut months: Vec<Date> = backwards.take(MONTHS_MAX).take_while(|month| *month >= first).collect();
        months.reverse();
        months
    }

    pub(super) fn borders(&self) -> &[Timestamp] {
        &self.borders
    }

    /// The days that have begun.
    pub(super) fn days(&self) -> impl Iterator<Item = Date> {
        self.first.series(jiff::Span::new().days(1)).take(self.day_count())
    }

    pub fn day_count(&self) -> usize {
        self.borders.len() - 1
    }

    /// The number of a day's bar in a plot, from 1: that of its month in a year, and else that of the day.
    pub(super) fn bar_of(&self, day: Date) -> i8 {
        if self.is_year() { day.month() } else { day.day() }
    }

    pub fn is_complete(&self) -> bool {
        self.last < self.now.date()
    }

    pub(super) fn date_of(&self, time: Timestamp) -> Date {
        self.now.time_zone().to_datetime(time).date()
    }

    pub fn zone_name(&self) -> &str {
        self.now.time_zone().iana_name().unwrap_or("UTC")
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name_at(self.first))
    }
}
