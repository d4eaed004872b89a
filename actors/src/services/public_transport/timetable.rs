//! The timetable that a city keeps in its records: which stops a trip serves, when, and which trip its bus runs next.

use std::collections::BTreeMap;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::de::DeserializeOwned;

use crate::service::CityTwin;

const DAY_S: i64 = 24 * 3_600;

/// All trips.
#[derive(Default)]
pub(super) struct Timetable {
    patterns: Vec<Pattern>,
    /// By [`hash`] of the trip's id.
    trips: BTreeMap<u32, Trip>,
    /// The trips of each block, by their start.
    blocks: BTreeMap<String, Vec<(i64, u32)>>,
}

/// The common part of some trips.
pub(super) struct Pattern {
    pub(super) line: String,
    pub(super) head_sign: String,
    pub(super) stops: Vec<String>,
    sequences: Vec<u32>,
    arrivals_s: Vec<i64>,
    departures_s: Vec<i64>,
    first_day: Date,
    operating_days: String,
    time_zone: TimeZone,
}

/// Id, start and block of a trip.
type TripRow = (String, i64, String);

struct Trip {
    id: String,
    pattern: usize,
    /// After midnight.
    start_s: i64,
    block: String,
}

/// A trip on a certain day.
#[derive(Clone, Copy)]
pub(super) struct Journey<'a> {
    pub(super) trip: u32,
    pub(super) id: &'a str,
    pub(super) pattern: &'a Pattern,
    day: Date,
    /// Seconds since 1970.
    start_s: i64,
}

impl Timetable {
    /// Leaves out what is incomplete.
    pub(super) fn read<'a>(records: impl Iterator<Item = CityTwin<'a>>) -> Self {
        let mut timetable = Self::default();
        for record in records {
            let Some((pattern, trips)) = Pattern::read(record) else { continue };
            for (id, start_s, block) in trips {
                let trip = hash(&id);
                if !block.is_empty() {
                    timetable.blocks.entry(block.clone()).or_default().push((start_s, trip));
                }
                timetable.trips.insert(trip, Trip { id, pattern: timetable.patterns.len(), start_s, block });
            }
            timetable.patterns.push(pattern);
        }
        timetable.blocks.values_mut().for_each(|trips| trips.sort_unstable());
        timetable
    }

    /// The trip on the day on which it runs nearest to `now_s`.
    pub(super) fn journey(&self, trip: u32, now_s: i64) -> Option<Journey<'_>> {
        let known = self.trips.get(&trip)?;
        let pattern = &self.patterns[known.pattern];
        let today = pattern.day_of(now_s - known.start_s);
        let days = [today.yesterday().ok()?, today, today.tomorrow().ok()?];
        let running = days.into_iter().filter(|day| pattern.runs_on(*day));
        running.filter_map(|day| self.on(trip, day)).min_by_key(|journey| (journey.start_s - now_s).abs())
    }

    /// What the bus does after `journey`.
    pub(super) fn next(&self, journey: &Journey<'_>) -> Option<Journey<'_>> {
        let trip = &self.trips[&journey.trip];
        let later = self.blocks.get(&trip.block)?.iter().filter(|(start_s, _)| *start_s > trip.start_s);
        let mut running = later.filter(|(_, trip)| {
            self.trips.get(trip).is_some_and(|trip| self.patterns[trip.pattern].runs_on(journey.day))
        });
        self.on(running.next()?.1, journey.day)
    }

    fn on(&self, trip: u32, day: Date) -> Option<Journey<'_>> {
        let known = self.trips.get(&trip)?;
        let pattern = &self.patterns[known.pattern];
        let start_s = pattern.midnight_s(day)? + known.start_s;
        Some(Journey { trip, id: &known.id, pattern, day, start_s })
    }
}

impl Pattern {
    /// With the id, start and block of each trip.
    fn read(record: CityTwin<'_>) -> Option<(Self, Vec<TripRow>)> {
        if record.is("status", "expired") {
            return None;
        }
        let pattern = Self {
            line: text(record, "line")?,
            head_sign: text(record, "headSign").unwrap_or_default(),
            stops: list(record, "stops")?,
            sequences: list(record, "stopSequences")?,
            arrivals_s: list(record, "arrivalTimes")?,
            departures_s: list(record, "departureTimes")?,
            first_day: text(record, "firstDay")?.parse().ok()?,
            operating_days: text(record, "operatingDays")?,
            time_zone: TimeZone::get(&text(record, "timezone")?).ok()?,
        };
        let count = pattern.stops.len();
        let lengths = [pattern.sequences.len(), pattern.arrivals_s.len(), pattern.departures_s.len()];
        let is_complete = count > 0 && lengths == [count; 3];
        let items: Vec<serde_json::Value> = list(record, "trips")?;
        let trip = |items: &[serde_json::Value]| match items {
            [id, start_s, block] => Some((id.as_str()?.to_owned(), start_s.as_i64()?, block.as_str()?.to_owned())),
            _ => None,
        };
        Some((pattern, items.chunks(3).filter_map(trip).collect())).filter(|_| is_complete)
    }

    /// Place of a stop in the lists, by its number in the trip.
    pub(super) fn place(&self, sequence: u32) -> Option<usize> {
        self.sequences.binary_search(&sequence).ok()
    }

    fn runs_on(&self, day: Date) -> bool {
        let since = (day - self.first_day).get_days();
        usize::try_from(since).is_ok_and(|since| self.operating_days.as_bytes().get(since) == Some(&b'1'))
    }

    /// Midnight is 12 hours before noon, also when the clocks are changed.
    fn midnight_s(&self, day: Date) -> Option<i64> {
        let noon = day.at(12, 0, 0, 0).to_zoned(self.time_zone.clone()).ok()?;
        Some(noon.timestamp().as_second() - DAY_S / 2)
    }

    fn day_of(&self, at_s: i64) -> Date {
        jiff::Timestamp::from_second(at_s).unwrap_or_default().to_zoned(self.time_zone.clone()).date()
    }
}

impl Journey<'_> {
    /// When it should arrive at a stop, seconds since 1970.
    pub(super) fn arrival_s(&self, place: usize) -> i64 {
        self.start_s + self.pattern.arrivals_s[place]
    }

    pub(super) fn departure_s(&self, place: usize) -> i64 {
        self.start_s + self.pattern.departures_s[place]
    }
}

pub(super) fn hash(text: &str) -> u32 {
    crc32fast::hash(text.as_bytes())
}

fn text(record: CityTwin<'_>, attribute: &str) -> Option<String> {
    Some(record.text(attribute)?.to_string())
}

fn list<T: DeserializeOwned>(record: CityTwin<'_>, attribute: &str) -> Option<T> {
    serde_json::from_str(&text(record, attribute)?).ok()
}
