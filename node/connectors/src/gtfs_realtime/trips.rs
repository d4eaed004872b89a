//! The imported trips of a district, by the ids of the operator's GTFS feed.

use std::collections::HashMap;
use std::sync::Arc;

use kvarter_api::v1::{Twin, Value};
use kvarter_api::{ApiError, Client, DistrictName, TwinSelection};
use kvarter_conventions::{ID_LABEL, Point, last_part, short};
use kvarter_routing::{Pattern, TripRow, repeated_trip};

/// A bus may report its trip this long before the start, and this long after the planned end.
const BEFORE_S: i64 = 2 * 3_600;
const AFTER_S: i64 = 3 * 3_600;

#[derive(Default)]
pub(super) struct Trips {
    /// Several for a repeated trip, and for one that two seasons have.
    by_id: HashMap<String, Vec<Trip>>,
}

struct Trip {
    /// As the timetable names it.
    name: String,
    /// After midnight.
    start_s: i64,
    route: Arc<Route>,
}

pub(super) struct Route {
    pub(super) pattern: Pattern,
    /// One for each of the pattern.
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
    /// Seconds since 1970.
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
            let text = |name: &str| twin.value(name).and_then(Value::text);
            if text("status") == Some("expired") { None } else { Pattern::read(district.district(), text) }
        });
        for (pattern, rows) in records.await? {
            let stops = pattern.stops.iter().map(|name| stops.get(name).cloned().unwrap_or_default()).collect();
            trips.add(Route { pattern, stops }, rows);
        }
        Ok(trips)
    }

    pub(super) fn add(&mut self, route: Route, rows: Vec<TripRow>) {
        let route = Arc::new(route);
        for (name, start_s, _block) in rows {
            let id = repeated_trip(&name, start_s).map_or(&*name, |(id, _)| id).to_owned();
            self.by_id.entry(id).or_default().push(Trip { name, start_s, route: Arc::clone(&route) });
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(super) fn has(&self, id: &str) -> bool {
        self.by_id.contains_key(id)
    }

    /// The operator's id of the trip that the timetable names so.
    pub(super) fn id_of<'a>(&self, name: &'a str) -> &'a str {
        if self.has(name) { name } else { name.rsplit_once(' ').map_or(name, |(id, _)| id) }
    }

    /// The runs of a trip that a bus can be on at `at_s`. A `start_time` selects the nearest departure.
    pub(super) fn runs(&self, id: &str, start_time: &str, at_s: i64) -> Vec<Run<'_>> {
        let mut runs = Vec::new();
        for Trip { name, start_s: after_midnight_s, route } in self.by_id.get(id).into_iter().flatten() {
            let length_s = route.pattern.arrivals_s.last().expect("a pattern has stops");
            for (_day, start_s) in route.pattern.runs_around(*after_midnight_s, at_s) {
                if (-BEFORE_S..length_s + AFTER_S).contains(&(at_s - start_s)) {
                    runs.push((*after_midnight_s, Run { name, route, start_s }));
                }
            }
        }
        if let Some(stated_s) = seconds_of(start_time) {
            runs.sort_by_key(|(planned_s, _)| clock_distance_s(*planned_s, stated_s));
            runs.truncate(1);
        }
        runs.into_iter().map(|(_, run)| run).collect()
    }
}

/// `00:10:00` and `24:10:00` are the same.
fn clock_distance_s(one_s: i64, other_s: i64) -> i64 {
    const DAY_S: i64 = 24 * 3_600;
    (one_s - other_s).rem_euclid(DAY_S).min((other_s - one_s).rem_euclid(DAY_S))
}

fn seconds_of(time: &str) -> Option<i64> {
    let mut parts = time.split(':').map(|part| part.trim().parse::<u8>().ok().map(i64::from));
    Some(parts.next()?? * 3_600 + parts.next()?? * 60 + parts.next()??)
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
    loop {
        match pages.next().await {
            Ok(Some(page)) => listed.extend(page.iter().filter_map(&of)),
            Err(error) if !error.is_not_found() => return Err(error),
            _ => return Ok(listed),
        }
    }
}
