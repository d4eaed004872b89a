//! Departures that an operator has cancelled, wholly or at some stops, as the list `cancellations` of a bus line has them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

const CANCELLED: &str = "cancelled";
const DELETED: &str = "deleted";

/// What a bus leaves out of its trip.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Omission {
    /// The trip does not run, and passengers are told so.
    Cancelled,
    /// The trip does not run, and must not be shown, as when another one replaces it.
    Deleted,
    /// The trip runs, but skips the stops with these numbers.
    Stops(BTreeSet<u32>),
}

/// One departure of a trip, on one day.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cancellation {
    /// The name of the trip in the timetable.
    pub trip: String,
    /// Its planned start, seconds since 1970.
    pub start_s: i64,
    pub omission: Omission,
}

/// The cancellations of many lines. The name of a trip is unique only within the district of its timetable.
#[derive(Debug, Default)]
pub struct Cancellations(BTreeMap<String, BTreeMap<String, BTreeMap<i64, Omission>>>);

impl Omission {
    /// Whether no bus calls at the stop with this number in the trip.
    pub fn leaves_out(&self, sequence: u32) -> bool {
        match self {
            Self::Cancelled | Self::Deleted => true,
            Self::Stops(skipped) => skipped.contains(&sequence),
        }
    }

    fn parse(text: &str) -> Option<Self> {
        match text {
            CANCELLED => Some(Self::Cancelled),
            DELETED => Some(Self::Deleted),
            _ => text.split(' ').map(|number| number.parse().ok()).collect::<Option<BTreeSet<u32>>>().map(Self::Stops),
        }
    }

    fn text(&self) -> String {
        match self {
            Self::Cancelled => CANCELLED.to_owned(),
            Self::Deleted => DELETED.to_owned(),
            Self::Stops(skipped) => Vec::from_iter(skipped.iter().map(u32::to_string)).join(" "),
        }
    }
}

impl Cancellation {
    /// The valid rows of a stored list.
    pub fn read_list(list: &str) -> Vec<Self> {
        let cells: Vec<Json> = serde_json::from_str(list).unwrap_or_default();
        let row = |cells: &[Json]| match cells {
            [trip, start_s, omission] => Some(Self {
                trip: trip.as_str()?.to_owned(),
                start_s: start_s.as_i64()?,
                omission: Omission::parse(omission.as_str()?)?,
            }),
            _ => None,
        };
        cells.chunks(3).filter_map(row).collect()
    }

    /// Its row in that list.
    pub fn cells(&self) -> [Json; 3] {
        [json!(self.trip), json!(self.start_s), json!(self.omission.text())]
    }
}

impl Cancellations {
    /// Adds the stored `list` of a line in `district`.
    pub fn add(&mut self, district: &str, list: &str) {
        let trips = self.0.entry(district.to_owned()).or_default();
        for Cancellation { trip, start_s, omission } in Cancellation::read_list(list) {
            trips.entry(trip).or_default().insert(start_s, omission);
        }
    }

    /// Whether any departure of the trip is affected.
    pub fn has_trip(&self, district: &str, trip: &str) -> bool {
        self.0.get(district).is_some_and(|trips| trips.contains_key(trip))
    }

    /// What the departure of `trip` at `start_s` leaves out, if anything.
    pub fn find(&self, district: &str, trip: &str, start_s: i64) -> Option<&Omission> {
        self.0.get(district)?.get(trip)?.get(&start_s)
    }
}
