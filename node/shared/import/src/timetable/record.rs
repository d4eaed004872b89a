//! The content of a record of the kind `timetable`, as the import writes and reads it.

use std::collections::BTreeMap;

use jiff::civil::Date;
use kvarter_conventions::time::DAY_S;
use kvarter_records::kinds::Timetable;
use kvarter_records::kinds::timetable::{DEPARTURE_TIMES, FIRST_DAY, OPERATING_DAYS, TRIPS};
use kvarter_records::rows::timetable::{DepartureTimes, Trips};
use kvarter_records::{Attribute, Kind as _, Type, rows};

use super::calendar::{Period, days_after};

pub(super) const KIND: &str = Timetable::NAME;

/// Texts by attribute.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Content(pub(super) BTreeMap<String, String>);

impl Content {
    /// Empty if it is not set.
    pub(super) fn text<T: Type>(&self, attribute: Attribute<Timetable, T>) -> &str {
        self.0.get(attribute.key.name).map_or("", String::as_str)
    }

    pub(super) fn with<T: Type>(mut self, attribute: Attribute<Timetable, T>, text: impl Into<String>) -> Self {
        self.0.insert(attribute.key.name.to_owned(), text.into());
        self
    }

    /// From the first to the last day on which its trips run.
    pub(super) fn period(&self) -> Option<Period> {
        Period::of_digits(self.first_day()?, self.text(OPERATING_DAYS))
    }

    /// The first day of the feed from which it was imported.
    pub(super) fn first_day(&self) -> Option<Date> {
        self.text(FIRST_DAY).parse().ok()
    }

    /// The same trips without the days from `day` on.
    pub(super) fn ending_before(&self, day: Date) -> Self {
        let count = self.first_day().and_then(|first| usize::try_from((day - first).get_days()).ok()).unwrap_or(0);
        let digits = self.text(OPERATING_DAYS);
        if digits.chars().skip(count).all(|digit| digit != '1') {
            return self.clone();
        }
        self.clone().with(OPERATING_DAYS, digits.chars().take(count).collect::<String>())
    }

    /// Whether one of its trips is under way on `day` or later. That may be a trip of the day before.
    pub(super) fn runs_from(&self, day: Date) -> bool {
        let trips: Vec<Trips> = rows::of_list(&self.text(TRIPS).into(), None);
        let departures: Vec<DepartureTimes> = rows::of_list(&self.text(DEPARTURE_TIMES).into(), None);
        let last_start_s = trips.iter().map(|trip| trip.start).max().unwrap_or(0);
        let end_s = last_start_s.saturating_add(departures.iter().map(|row| row.departure).max().unwrap_or(0));
        let midnights = i32::from(u8::try_from(end_s / DAY_S).unwrap_or(0));
        self.period().is_some_and(|period| days_after(period.last, midnights) >= day)
    }
}
