//! The content of a record of the kind `timetable`, as the import writes and reads it.

use std::collections::BTreeMap;

use jiff::civil::Date;
use serde_json::Value as Json;

use super::calendar::{Period, days_after};

pub(super) const KIND: &str = "timetable";
pub(super) const STATUS: &str = "status";
pub(super) const VALID: &str = "valid";
pub(super) const EXPIRED: &str = "expired";
pub(super) const LINE: &str = "line";
pub(super) const ROUTE_ID: &str = "routeId";
pub(super) const DIRECTION_ID: &str = "directionId";
pub(super) const DEPARTURE_TIMES: &str = "departureTimes";
pub(super) const TRIPS: &str = "trips";
pub(super) const FIRST_DAY: &str = "firstDay";
pub(super) const OPERATING_DAYS: &str = "operatingDays";

const DAY_S: i64 = 24 * 3_600;

/// Texts by attribute.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Content(pub(super) BTreeMap<String, String>);

impl Content {
    /// Empty if it is not set.
    pub(super) fn text(&self, attribute: &str) -> &str {
        self.0.get(attribute).map_or("", String::as_str)
    }

    pub(super) fn with(mut self, attribute: &str, text: impl Into<String>) -> Self {
        self.0.insert(attribute.to_owned(), text.into());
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
        let latest_s = |attribute| {
            let items: Vec<Json> = serde_json::from_str(self.text(attribute)).unwrap_or_default();
            items.iter().filter_map(Json::as_i64).max().unwrap_or(0)
        };
        // Starts are the only numbers in the list of trips.
        let end_s = latest_s(TRIPS).saturating_add(latest_s(DEPARTURE_TIMES));
        let midnights = i32::from(u8::try_from(end_s / DAY_S).unwrap_or(0));
        self.period().is_some_and(|period| days_after(period.last, midnights) >= day)
    }
}
