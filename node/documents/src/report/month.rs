//! The month of a report, and its days in the city's time zone. Pure.

use std::fmt;

use anyhow::ensure;
use jiff::civil::Date;
use jiff::{Timestamp, Zoned};
use kvarter_kit::time;

pub struct Month {
    pub first: Date,
    pub(super) now: Zoned,
    /// The begin of each day that has begun, and the end of the last one.
    borders: Vec<Timestamp>,
}

impl Month {
    /// Without `first`, the month before that of `now`.
    pub fn new(first: Option<Date>, now: Zoned) -> anyhow::Result<Self> {
        let last_month = now.date().first_of_month().yesterday()?.first_of_month();
        let mut month = Self { first: first.unwrap_or(last_month), now, borders: Vec::new() };
        ensure!(month.first <= month.now.date(), "{month} has not begun yet");
        let end = month.first.last_of_month().min(month.now.date()).tomorrow()?;
        for day in month.first.series(jiff::Span::new().days(1)).take_while(|day| *day <= end) {
            month.borders.push(day.to_zoned(month.now.time_zone().clone())?.timestamp());
        }
        ensure!(month.borders[0] >= time::READING_MIN, "{month} is before all history");
        Ok(month)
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

    pub fn is_complete(&self) -> bool {
        self.first.last_of_month() < self.now.date()
    }

    pub(super) fn date_of(&self, time: Timestamp) -> Date {
        self.now.time_zone().to_datetime(time).date()
    }

    pub fn zone_name(&self) -> &str {
        self.now.time_zone().iana_name().unwrap_or("UTC")
    }
}

impl fmt::Display for Month {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.first.strftime("%Y-%m").fmt(f)
    }
}
