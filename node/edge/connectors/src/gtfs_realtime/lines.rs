//! Finds the cancelled trips and skipped stops in a feed, and reports them in one twin for each line. Pure. Times are
//! seconds since 1970.
//!
//! Each response has all cancellations, so one that it lacks is withdrawn. A departure whose time has come is the
//! exception: operators drop it from their feeds, although boards still list it for its later stops.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Twin, Value};
use kvarter_conventions::name_part;
use kvarter_conventions::time::{DAY_S, HOUR_S};
use kvarter_kit::gtfs_realtime::{
    CANCELED, DELETED, FeedMessage, SCHEDULED, SKIPPED, StopTimeUpdate, TripDescriptor, UNSCHEDULED,
};
use kvarter_records::Record;
use kvarter_records::kinds::bus_line;
use kvarter_routing::{Cancellation, Omission};
use serde_json::{Value as Json, json};

use super::LINE_KIND;
use super::fleet::feed_time_s;
use super::trips::{Route, Trips};
use crate::observation::{Address, Field, Message, Observation, listed};

/// The name of a line follows it in the name of its twin.
const PREFIX: &str = "bus-line-";
/// The size of the attribute `cancellations`.
const LIST_BYTES_MAX: usize = 12_000;
/// Boards show a day ahead. A later cancellation is reported when it comes this close.
const AHEAD_S: i64 = DAY_S + HOUR_S;
/// A cancellation that the feed has dropped is kept for this long after the trip should have started.
const KEPT_S: i64 = 6 * HOUR_S;
/// An unchanged list is reported again after this time, in case the cluster has refused it.
const REPEAT_S: i64 = 600;

/// By the planned start and the name of the trip.
type Omissions = BTreeMap<(i64, String), Omission>;

#[derive(Clone)]
pub(super) struct Lines {
    ignores_unknown_trips: bool,
    /// What was last reported, by device id.
    reported: BTreeMap<String, Report>,
}

#[derive(Clone)]
struct Report {
    omissions: Omissions,
    at_s: i64,
}

/// What a feed says about one departure.
struct Statement<'a> {
    trip: &'a TripDescriptor,
    skipped: Vec<&'a StopTimeUpdate>,
}

impl Lines {
    pub(super) fn new(ignores_unknown_trips: bool) -> Self {
        Self { ignores_unknown_trips, reported: BTreeMap::new() }
    }

    /// Restores what a line has reported from its twin after a restart, so that it can be withdrawn.
    pub(super) fn resume(&mut self, id: &str, twin: &Twin) {
        let record = Record::of(twin);
        let Some(list) = record.value(bus_line::CANCELLATIONS).and_then(Value::text) else { return };
        let omissions = Cancellation::read_list(list).into_iter().map(|it| ((it.start_s, it.trip), it.omission));
        self.reported.insert(id.to_owned(), Report { omissions: omissions.collect(), at_s: 0 });
    }

    /// Reads the latest response of each feed. If two name the same departure, the later feed counts.
    pub(super) fn read(&mut self, feeds: &[&FeedMessage], trips: &Trips, now_s: i64) -> Vec<Message> {
        let mut lines: BTreeMap<String, Omissions> = BTreeMap::new();
        for (id, report) in &self.reported {
            let mut begun = report.omissions.clone();
            begun.retain(|(start_s, _), _| (0..KEPT_S).contains(&(now_s - start_s)));
            lines.insert(id.clone(), begun);
        }
        let mut unknown: BTreeSet<&str> = BTreeSet::new();
        for feed in feeds {
            let feed_s = feed_time_s(feed).map_or(now_s, |feed_s| feed_s.clamp(now_s - 2 * DAY_S, now_s));
            for statement in statements(feed) {
                let Some(run) = trips.run_of(statement.trip, feed_s) else {
                    unknown.extend(statement.omits_anything().then(|| statement.name()));
                    continue;
                };
                let id = name_part(&format!("{PREFIX}{}", run.route.pattern.line));
                let key = (run.start_s, run.name.to_owned());
                if let Some(omissions) = lines.get_mut(&id) {
                    omissions.remove(&key);
                }
                if run.start_s > now_s + AHEAD_S || run.over_s() < now_s {
                    continue;
                }
                if statement.skipped.iter().any(|stop| sequence_of(stop, run.route).is_none()) {
                    unknown.insert(statement.name());
                }
                if let Some(omission) = statement.omission(run.route) {
                    lines.entry(id).or_default().insert(key, omission);
                }
            }
        }
        let mut messages = Vec::new();
        for (id, omissions) in lines {
            messages.extend(self.report(id, omissions, now_s));
        }
        if !unknown.is_empty() && !self.ignores_unknown_trips {
            let trips = listed(unknown.into_iter());
            let reason =
                format!("they fit no single departure or stop of the timetable, on the trips or routes: {trips}");
            messages.push(Message::refused("unknown cancellations", reason));
        }
        messages
    }

    /// Returns no message if the line's twin already has these omissions.
    fn report(&mut self, id: String, omissions: Omissions, now_s: i64) -> Vec<Message> {
        let last = self.reported.get(&id);
        if last.is_some_and(|last| last.omissions == omissions && (0..REPEAT_S).contains(&(now_s - last.at_s))) {
            return Vec::new();
        }
        let (cells, left_out) = cells(&omissions, now_s);
        let observation = Observation {
            address: Address { id: id.clone(), parts: Vec::new() },
            kind: Some(LINE_KIND.to_owned()),
            fields: vec![Field::new(bus_line::CANCELLATIONS.key.name, cells)],
            ..Observation::default()
        };
        let mut messages = vec![Message { origin: id.clone(), bytes: 0, observations: vec![Ok(observation)] }];
        if left_out > 0 {
            let reason = format!("{id} has no room for the {left_out} that are furthest from now");
            messages.push(Message::refused("too many cancellations", reason));
        }
        self.reported.insert(id, Report { omissions, at_s: now_s });
        messages
    }
}

/// Returns the list with the rows that fit, the nearest to `now_s` first, and how many rows do not fit.
fn cells(omissions: &Omissions, now_s: i64) -> (Vec<Json>, usize) {
    let mut rows = Vec::from_iter(omissions);
    rows.sort_by_key(|((start_s, _), _)| (start_s - now_s).abs());
    let mut cells = Vec::new();
    let mut bytes = 0;
    for (index, ((start_s, trip), omission)) in rows.into_iter().enumerate() {
        let row = Cancellation { trip: trip.clone(), start_s: *start_s, omission: omission.clone() }.cells();
        bytes += json!(row).to_string().len();
        if bytes > LIST_BYTES_MAX {
            return (cells, omissions.len() - index);
        }
        cells.extend(row);
    }
    (cells, 0)
}

/// Returns what the feed says about trips of the timetable, with the trip updates last. An added or duplicated trip may
/// have the id of a planned one, and says nothing about that. Nor does a position say that its bus skips no stop, so it
/// only counts if it calls its trip cancelled.
fn statements(feed: &FeedMessage) -> Vec<Statement<'_>> {
    let entities = feed.entity.iter().filter(|entity| !entity.is_deleted());
    let driven = entities.clone().filter_map(|entity| entity.vehicle.as_ref()?.trip.as_ref());
    let mut statements: Vec<_> = driven.map(|trip| Statement { trip, skipped: Vec::new() }).collect();
    statements.retain(Statement::omits_anything);
    for update in entities.filter_map(|entity| entity.trip_update.as_deref()) {
        let Some(trip) = &update.trip else { continue };
        if [SCHEDULED, UNSCHEDULED, CANCELED, DELETED].contains(&trip.schedule_relationship()) {
            let skipped = update.stop_time_update.iter().filter(|stop| stop.schedule_relationship() == SKIPPED);
            statements.push(Statement { trip, skipped: skipped.collect() });
        }
    }
    statements
}

impl<'a> Statement<'a> {
    fn name(&self) -> &'a str {
        let trip = self.trip;
        if trip.trip_id().is_empty() { trip.route_id() } else { trip.trip_id() }
    }

    fn omits_anything(&self) -> bool {
        [CANCELED, DELETED].contains(&self.trip.schedule_relationship()) || !self.skipped.is_empty()
    }

    fn omission(&self, route: &Route) -> Option<Omission> {
        match self.trip.schedule_relationship() {
            CANCELED => Some(Omission::Cancelled),
            DELETED => Some(Omission::Deleted),
            _ => {
                let skipped: BTreeSet<u32> = self.skipped.iter().filter_map(|stop| sequence_of(stop, route)).collect();
                (!skipped.is_empty()).then_some(Omission::Stops(skipped))
            }
        }
    }
}

/// Returns the number of a stop in its trip. The stop's id counts, unless the route has it more than once or not at all.
fn sequence_of(stop: &StopTimeUpdate, route: &Route) -> Option<u32> {
    let has_id = |index: &usize| stop.stop_id.as_ref() == Some(&route.stops[*index].id);
    let visits: Vec<usize> = (0..route.stops.len()).filter(has_id).collect();
    let index = match visits[..] {
        [only] => only,
        _ => route.pattern.place(stop.stop_sequence?)?,
    };
    Some(route.pattern.sequences[index])
}
