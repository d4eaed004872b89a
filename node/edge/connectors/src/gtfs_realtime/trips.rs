//! The imported trips of a district, indexed by the ids of the operator's GTFS feed.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use jiff::civil::Date;
use kvarter_api::v1::{Twin, Value};
use kvarter_api::{ApiError, Client, DistrictName, TwinSelection};
use kvarter_conventions::time::{DAY_S, HOUR_S};
use kvarter_conventions::{ID_LABEL, Point, last_part, short};
use kvarter_kit::gtfs_realtime::TripDescriptor;
use kvarter_kit::or_empty;
use kvarter_records::Record;
use kvarter_records::kinds::timetable;
use kvarter_routing::{Pattern, TripRow, repeated_trip};

/// A bus may report a trip from `BEFORE_S` before its start until `AFTER_S` after its planned end.
const BEFORE_S: i64 = 2 * HOUR_S;
const AFTER_S: i64 = 3 * HOUR_S;
/// How far a reported `start_time` may differ from the timetable. Some operators round it to minutes.
const START_TOLERANCE_S: i64 = 59;
/// The tolerance for the `start_time` of a frequency-based trip, whose departures need not be exact.
const REPEATED_START_TOLERANCE_S: i64 = 15 * 60;

#[derive(Default)]
pub(super) struct Trips {
    /// The trips by GTFS trip id. An id has several entries if the trip is frequency-based, or is in the timetables of
    /// two seasons.
    by_id: HashMap<String, Vec<Trip>>,
    /// The ids of each route's trips.
    by_route: HashMap<String, BTreeSet<String>>,
}

struct Trip {
    /// The name of the trip in the timetable.
    name: String,
    /// Departure time in seconds after midnight.
    start_s: i64,
    route: Arc<Route>,
}

pub(super) struct Route {
    /// The operator's route id. Timetables imported by earlier versions of Kvarter lack it, and the name of the line is
    /// used instead.
    pub(super) id: String,
    pub(super) direction: Option<u32>,
    pub(super) pattern: Pattern,
    /// The id and position of each stop of `pattern`, in the same order.
    pub(super) stops: Vec<Stop>,
}

#[derive(Clone, Default)]
pub(super) struct Stop {
    pub(super) id: String,
    pub(super) place: Option<Point>,
}

/// A trip on a certain day.
#[derive(Clone, Copy)]
pub(super) struct Run<'a> {
    pub(super) name: &'a str,
    pub(super) route: &'a Route,
    /// Departure time in seconds since 1970.
    pub(super) start_s: i64,
}

impl Trips {
    pub(super) async fn read(client: &Client, district: &DistrictName) -> Result<Self, ApiError> {
        let stops = list(client, district, "bus_stop", |twin| {
            let device = twin.device.as_ref()?;
            let id = device.labels.get(ID_LABEL).map_or_else(|| last_part(&device.name), String::as_str).to_owned();
            let place = device.location.and_then(|place| Point::from_degrees(place.latitude, place.longitude));
            Some((short(&device.name), Stop { id, place }))
        });
        let stops: HashMap<_, _> = stops.await?.into_iter().collect();
        let mut trips = Self::default();
        if stops.is_empty() {
            return Ok(trips);
        }
        let records = list(client, district, "timetable", |twin| {
            let record = Record::of(twin);
            if record.is(timetable::STATUS, timetable::Status::Expired) {
                return None;
            }
            let (pattern, rows) =
                Pattern::read(district.district(), |name: &str| twin.value(name).and_then(Value::text))?;
            let id = record.get(timetable::ROUTE_ID).unwrap_or(&pattern.line).to_owned();
            let direction = record.text(timetable::DIRECTION_ID).parse().ok();
            let stops = pattern.stops.iter().map(|name| stops.get(name).cloned().unwrap_or_default()).collect();
            Some((Route { id, direction, pattern, stops }, rows))
        });
        for (route, rows) in records.await? {
            trips.add(route, rows);
        }
        Ok(trips)
    }

    pub(super) fn add(&mut self, route: Route, rows: Vec<TripRow>) {
        let route = Arc::new(route);
        for (name, start_s, _block) in rows {
            let id = repeated_trip(&name, start_s).map_or(&*name, |(id, _)| id).to_owned();
            self.by_route.entry(route.id.clone()).or_default().insert(id.clone());
            self.by_id.entry(id).or_default().push(Trip { name, start_s, route: Arc::clone(&route) });
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(super) fn has(&self, id: &str) -> bool {
        self.by_id.contains_key(id)
    }

    /// Returns the operator's trip id for the name of a trip in the timetable.
    pub(super) fn id_of<'a>(&self, name: &'a str) -> &'a str {
        if self.has(name) { name } else { name.rsplit_once(' ').map_or(name, |(id, _)| id) }
    }

    /// Returns the ids of the route's trips that depart closest to `start_time` and run around `at_s`. Returns `None`
    /// if `start_time` cannot be parsed.
    pub(super) fn leaving(
        &self,
        route_id: &str,
        direction: Option<u32>,
        start_time: &str,
        at_s: i64,
    ) -> Option<BTreeSet<&str>> {
        let stated_s = seconds_of(start_time)?;
        let mut found = Vec::new();
        for id in self.by_route.get(route_id).into_iter().flatten() {
            for trip in &self.by_id[id] {
                let tolerance_s = if trip.name == *id { START_TOLERANCE_S } else { REPEATED_START_TOLERANCE_S };
                let distance_s = clock_distance_s(trip.start_s, stated_s);
                let has_direction = direction.zip(trip.route.direction).is_none_or(|(stated, own)| stated == own);
                if distance_s <= tolerance_s && has_direction && trip.runs(at_s).next().is_some() {
                    found.push((distance_s, id.as_str()));
                }
            }
        }
        let least_s = found.iter().map(|(distance_s, _)| *distance_s).min();
        Some(found.into_iter().filter(|(distance_s, _)| Some(*distance_s) == least_s).map(|(_, id)| id).collect())
    }

    /// Returns the dated departures (runs) of the trip `id` that a bus can be on at `at_s`. A `start_time` selects the
    /// nearest departure.
    pub(super) fn runs(&self, id: &str, start_time: &str, at_s: i64) -> Vec<Run<'_>> {
        let mut runs = Vec::new();
        for trip in self.by_id.get(id).into_iter().flatten() {
            runs.extend(trip.runs(at_s).map(|run| (trip.start_s, run)));
        }
        if let Some(stated_s) = seconds_of(start_time) {
            runs.sort_by_key(|(planned_s, _)| clock_distance_s(*planned_s, stated_s));
            runs.truncate(1);
        }
        runs.into_iter().map(|(_, run)| run).collect()
    }

    /// Returns the one departure that a trip update is about, which may be days ahead. Returns `None` if the timetable
    /// has no such departure, or if several fit equally well.
    pub(super) fn run_of(&self, stated: &TripDescriptor, at_s: i64) -> Option<Run<'_>> {
        let day = match stated.start_date().trim() {
            "" => None,
            date => Some(Date::strptime("%Y%m%d", date).ok()?),
        };
        let stated_id = stated.trip_id().trim();
        let ids: Vec<&str> = match stated_id {
            "" => self.by_route.get(stated.route_id().trim())?.iter().map(String::as_str).collect(),
            id => vec![id],
        };
        let stated_s = seconds_of(stated.start_time());
        let mut found = Vec::new();
        for id in ids {
            for trip in self.by_id.get(id)? {
                let is_repeated = trip.name != id;
                // The id alone names a trip that leaves once a day.
                let is_named = !stated_id.is_empty() && !is_repeated;
                let distance_s = match day {
                    _ if is_named => 0,
                    // On a stated service day, `00:30:00` and `24:30:00` are departures in different nights.
                    Some(_) => (trip.start_s - stated_s?).abs(),
                    None => clock_distance_s(trip.start_s, stated_s?),
                };
                let tolerance_s = if is_repeated { REPEATED_START_TOLERANCE_S } else { START_TOLERANCE_S };
                let has_direction = stated.direction_id.zip(trip.route.direction).is_none_or(|(one, own)| one == own);
                if distance_s <= tolerance_s && (has_direction || !stated_id.is_empty()) {
                    found.extend(trip.run_on(day, at_s).map(|run| (distance_s, run)));
                }
            }
        }
        // Without a date, the timetables of two seasons may each have a departure.
        found.sort_by_key(|(distance_s, run)| (*distance_s, (run.start_s - at_s).abs()));
        match &found[..] {
            [(least_s, best), (next_s, next), ..] if least_s == next_s && best.name != next.name => None,
            _ => found.first().map(|(_, run)| *run),
        }
    }
}

impl Run<'_> {
    /// When even a very late bus has ended it, seconds since 1970.
    pub(super) fn over_s(&self) -> i64 {
        self.start_s + self.route.pattern.arrivals_s.last().expect("a pattern has stops") + AFTER_S
    }
}

impl Trip {
    /// Returns its departure on the service day `day`. Without one, that is the departure that a bus can be on at `at_s`,
    /// or else the one of that day.
    fn run_on(&self, day: Option<Date>, at_s: i64) -> Option<Run<'_>> {
        if day.is_none()
            && let Some(run) = self.runs(at_s).next()
        {
            return Some(run);
        }
        let pattern = &self.route.pattern;
        let day = day.unwrap_or_else(|| pattern.day_of(at_s));
        if !pattern.runs_on(day) {
            return None;
        }
        Some(Run { name: &self.name, route: &self.route, start_s: pattern.midnight_s(day)? + self.start_s })
    }

    fn runs(&self, at_s: i64) -> impl Iterator<Item = Run<'_>> {
        let length_s = self.route.pattern.arrivals_s.last().expect("a pattern has stops");
        let starts_s = self.route.pattern.runs_around(self.start_s, at_s).map(|(_day, start_s)| start_s);
        let near_s = starts_s.filter(move |start_s| (-BEFORE_S..length_s + AFTER_S).contains(&(at_s - start_s)));
        near_s.map(|start_s| Run { name: &self.name, route: &self.route, start_s })
    }
}

/// Returns the difference between two times of day modulo 24 hours, so `00:10:00` and `24:10:00` are equal.
fn clock_distance_s(one_s: i64, other_s: i64) -> i64 {
    (one_s - other_s).rem_euclid(DAY_S).min((other_s - one_s).rem_euclid(DAY_S))
}

fn seconds_of(time: &str) -> Option<i64> {
    let mut parts = time.split(':').map(|part| part.trim().parse::<u8>().ok().map(i64::from));
    Some(parts.next()?? * HOUR_S + parts.next()?? * 60 + parts.next()??)
}

async fn list<T>(
    client: &Client,
    district: &DistrictName,
    kind: &str,
    of: impl Fn(&Twin) -> Option<T>,
) -> Result<Vec<T>, ApiError> {
    let district = Some(district.clone());
    let mut pages = client.twins(TwinSelection { district, kind: Some(kind.to_owned()), ..TwinSelection::default() });
    let mut listed = Vec::new();
    while let Some(page) = or_empty(pages.next().await)? {
        listed.extend(page.iter().filter_map(&of));
    }
    Ok(listed)
}
