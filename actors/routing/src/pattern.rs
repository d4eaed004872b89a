//! The content of a record of the kind `timetable`: which stops its trips serve, when, and on which days.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_conventions::time::{DAY_S, HOUR_S};
use serde::de::DeserializeOwned;

/// The common part of some trips.
pub struct Pattern {
    pub district: String,
    pub line: String,
    head_sign: String,
    /// The sequence of each stop at which the destination changes, and the new one.
    stop_head_signs: Vec<(u32, String)>,
    /// A digit for each stop, as the kind describes it; may be empty.
    boarding: String,
    pub stops: Vec<String>,
    pub sequences: Vec<u32>,
    pub arrivals_s: Vec<i64>,
    pub departures_s: Vec<i64>,
    first_day: Date,
    operating_days: String,
    time_zone: TimeZone,
}

/// Id, start and block of a trip.
pub type TripRow = (String, i64, String);

/// The `trip_id` and `start_time` of a departure from `frequencies.txt`, which an import names `ID HH:MM:SS`.
pub fn repeated_trip(id: &str, start_s: i64) -> Option<(&str, &str)> {
    let start = || format!("{:02}:{:02}:{:02}", start_s / HOUR_S, start_s / 60 % 60, start_s % 60);
    id.rsplit_once(' ').filter(|(_, time)| *time == start())
}

impl Pattern {
    /// With the id, start and block of each trip. `text` returns an attribute of the record.
    pub fn read<'a>(district: &str, text: impl Fn(&str) -> Option<&'a str>) -> Option<(Self, Vec<TripRow>)> {
        let changes: Vec<serde_json::Value> = list(text("stopHeadSigns")).unwrap_or_default();
        let change = |items: &[serde_json::Value]| match items {
            [sequence, text] => Some((u32::try_from(sequence.as_u64()?).ok()?, text.as_str()?.to_owned())),
            _ => None,
        };
        let pattern = Self {
            district: district.to_owned(),
            stop_head_signs: changes.chunks(2).map(change).collect::<Option<_>>()?,
            boarding: text("boarding").unwrap_or_default().to_owned(),
            line: text("line")?.to_owned(),
            head_sign: text("headSign").unwrap_or_default().to_owned(),
            stops: list(text("stops"))?,
            sequences: list(text("stopSequences"))?,
            arrivals_s: list(text("arrivalTimes"))?,
            departures_s: list(text("departureTimes"))?,
            first_day: text("firstDay")?.parse().ok()?,
            operating_days: text("operatingDays")?.to_owned(),
            time_zone: TimeZone::get(text("timezone")?).ok()?,
        };
        let count = pattern.stops.len();
        let lengths = [pattern.sequences.len(), pattern.arrivals_s.len(), pattern.departures_s.len()];
        let is_complete = count > 0 && lengths == [count; 3];
        let items: Vec<serde_json::Value> = list(text("trips"))?;
        let trip = |items: &[serde_json::Value]| match items {
            [id, start_s, block] => Some((id.as_str()?.to_owned(), start_s.as_i64()?, block.as_str()?.to_owned())),
            _ => None,
        };
        let trips = items.chunks(3).map(trip).collect::<Option<_>>()?;
        is_complete.then_some((pattern, trips))
    }

    /// The destination that a stop shows.
    pub fn head_sign(&self, place: usize) -> &str {
        let latest = self.stop_head_signs.iter().rfind(|(sequence, _)| *sequence <= self.sequences[place]);
        latest.map_or(&self.head_sign, |(_, head_sign)| head_sign)
    }

    pub fn has_pickup(&self, place: usize) -> bool {
        !matches!(self.boarding.as_bytes().get(place), Some(b'1' | b'3'))
    }

    pub fn has_drop_off(&self, place: usize) -> bool {
        !matches!(self.boarding.as_bytes().get(place), Some(b'2' | b'3'))
    }

    /// Place of a stop in the lists, by its number in the trip.
    pub fn place(&self, sequence: u32) -> Option<usize> {
        self.sequences.binary_search(&sequence).ok()
    }

    pub fn runs_on(&self, day: Date) -> bool {
        let since = (day - self.first_day).get_days();
        usize::try_from(since).is_ok_and(|since| self.operating_days.as_bytes().get(since) == Some(&b'1'))
    }

    /// Midnight is 12 hours before noon, also when the clocks are changed.
    pub fn midnight_s(&self, day: Date) -> Option<i64> {
        let noon = day.at(12, 0, 0, 0).to_zoned_datetime(self.time_zone.clone()).ok()?;
        Some(noon.timestamp().as_second() - DAY_S / 2)
    }

    /// The runs within about a day of `at_s` of the trip that starts `start_s` after midnight: the service day of each,
    /// and its start in seconds since 1970.
    pub fn runs_around(&self, start_s: i64, at_s: i64) -> impl Iterator<Item = (Date, i64)> {
        let day = self.day_of(at_s - start_s);
        let days = [day.yesterday(), Ok(day), day.tomorrow()].into_iter().flatten();
        days.filter(|day| self.runs_on(*day)).filter_map(move |day| Some((day, self.midnight_s(day)? + start_s)))
    }

    pub fn day_of(&self, at_s: i64) -> Date {
        jiff::Timestamp::from_second(at_s).unwrap_or_default().to_zoned_datetime(self.time_zone.clone()).date()
    }
}

fn list<T: DeserializeOwned>(text: Option<&str>) -> Option<T> {
    serde_json::from_str(text?).ok()
}
