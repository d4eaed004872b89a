//! Tracks buses from one feed response to the next: which twin a position belongs to, whether the position is new, and
//! when a bus has left its trip. Pure. Times are seconds since 1970.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kvarter_api::v1::{self, Twin, value};
use kvarter_conventions::Point;
use kvarter_kit::gtfs_realtime::{
    ADDED, CANCELED, DELETED, DUPLICATED, FeedMessage, KMH_PER_MPS, Position, STOPPED_AT, TripDescriptor,
    VEHICLE_LABEL, VehiclePosition,
};
use kvarter_records::Record;
use kvarter_records::kinds::bus;
use serde_json::json;

use super::KIND;
use super::matching::{Match, Sighting, locate};
use super::trips::{Run, Trips};
use crate::observation::{Address, Field, Message, Observation, listed};

/// Maximum age of a position. The `public_transport` service has no use for older ones.
const AGE_MAX_S: i64 = 600;
/// How far the operator's clock may be ahead of ours.
const AHEAD_MAX_S: i64 = 60;
/// A feed counts as frozen when its newest position is older than this. Departure boards drop live times at the same
/// age.
const FROZEN_S: i64 = 180;
/// A bus that has been missing from the feed for this long is considered to have left its trip.
const ABSENT_S: i64 = 60;
/// Timestamps above this value are assumed to be in milliseconds instead of seconds.
const SECONDS_MAX: i64 = 100_000_000_000;
/// Trips with these schedule relationships are ignored. An extra trip may reuse the id of the planned trip that it
/// copies, which would make the planned trip seem late.
const OFF_TIMETABLE: [i32; 4] = [ADDED, CANCELED, DUPLICATED, DELETED];
/// Name prefix for vehicles that have no id in the feed. Their twins are numbered, and are reused for later trips.
const UNNAMED: &str = "unnamed-bus-";

#[derive(Clone)]
pub(super) struct Fleet {
    ignores_unknown_trips: bool,
    /// Whether vehicle ids become device names. If so, the names get the prefix `bus-`, so that a numeric vehicle id
    /// cannot collide with the name of a bus stop.
    pub(super) is_by_name: bool,
    /// A bus that has been missing from the feed for longer has left its trip.
    pub(super) absent_s: i64,
    /// The last report of each bus that is on a trip, by device id.
    tracks: BTreeMap<String, Track>,
}

/// The last report of a bus.
#[derive(Clone)]
struct Track {
    /// The name of the trip in the timetable.
    trip: String,
    at_s: i64,
    place: Option<Point>,
    sequence: u32,
    /// Whether the bus is between its first and its last stop.
    is_under_way: bool,
    /// The best candidates for where the bus is on its trip. Empty after a restart.
    matches: Vec<Match>,
    /// When the bus was last listed in a feed response.
    listed_s: i64,
}

/// A vehicle position whose trip was found in the timetable.
struct Entry<'a> {
    vehicle: &'a VehiclePosition,
    trip: &'a TripDescriptor,
    trip_id: &'a str,
}

pub(super) struct Changes {
    pub(super) messages: Vec<Message>,
    /// The reason why the whole feed is unusable, if it is.
    pub(super) problem: Option<String>,
}

/// Why a position is refused.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    NoTripId,
    AmbiguousTrip,
    UnknownDeparture,
    UnknownTrip,
    Old,
    Future,
    NotRunning,
    OffRoute,
    /// The stated stop is far from the bus. The stop is ignored, but the position is still used.
    FarStop,
}

impl Cause {
    /// Returns two texts for reporting positions that were refused for this cause: a short heading, and the explanation
    /// that precedes the list of ids.
    fn texts(self) -> (&'static str, &'static str) {
        match self {
            Self::NoTripId => {
                ("positions without a trip", "they have neither a trip_id nor a start_time, on the routes")
            }
            Self::AmbiguousTrip => {
                ("ambiguous trips", "they need a trip_id, since several trips leave then on the routes")
            }
            Self::UnknownDeparture => {
                ("unknown departures", "import the operator's current GTFS feed; no trip leaves then on the routes")
            }
            Self::UnknownTrip => ("unknown trips", "import the operator's current GTFS feed; the timetable lacks"),
            Self::Old => ("old positions", "they are older than ten minutes, on the trips"),
            Self::Future => ("positions from the future", "the operator's clock or this one is wrong, on the trips"),
            Self::NotRunning => ("trips out of their time", "by the timetable, these trips do not run at that time"),
            Self::OffRoute => ("positions off the route", "a bus is far from the route of these trips"),
            Self::FarStop => (
                "stops far from their bus",
                "the position of the bus is used instead of the stated stop on these trips",
            ),
        }
    }
}

impl Fleet {
    pub(super) fn new(ignores_unknown_trips: bool) -> Self {
        Self { ignores_unknown_trips, is_by_name: true, absent_s: ABSENT_S, tracks: BTreeMap::new() }
    }

    /// Restores the last position of a bus from its twin after a restart, so that no position is reported twice.
    pub(super) fn resume(&mut self, id: String, twin: &Twin) {
        self.tracks.extend(Track::of(twin).map(|track| (id, track)));
    }

    pub(super) fn read(&mut self, feed: &FeedMessage, trips: &Trips, now_s: i64) -> Changes {
        let mut refused = BTreeMap::<Cause, BTreeSet<&str>>::new();
        // Drop tracks dated far in the future. After the clock was set back, they would make every new position look
        // outdated.
        self.tracks.retain(|_, track| track.at_s - now_s <= AGE_MAX_S);
        let mut entries = Vec::new();
        let feed_s = feed_time_s(feed).unwrap_or(now_s);
        for vehicle in feed.entity.iter().filter(|it| !it.is_deleted()).filter_map(|it| it.vehicle.as_deref()) {
            let Some(trip) = vehicle.trip.as_ref().filter(|it| !OFF_TIMETABLE.contains(&it.schedule_relationship()))
            else {
                continue;
            };
            let entry = Entry { vehicle, trip, trip_id: trip.trip_id().trim() };
            let route_id = trip.route_id().trim();
            let (found, named) = match entry.trip_id {
                id if trips.has(id) => (Ok(id), id),
                "" if route_id.is_empty() => continue,
                "" => (entry.trip_by_departure(trips, feed_s, now_s), route_id),
                id => (Err(Cause::UnknownTrip), id),
            };
            match found {
                Ok(trip_id) => entries.push(Entry { trip_id, ..entry }),
                Err(cause) if self.ignores_unknown_trips && cause != Cause::AmbiguousTrip => {}
                Err(cause) => drop(refused.entry(cause).or_default().insert(named)),
            }
        }
        let mut messages = Vec::new();
        for (entry, id) in entries.iter().zip(self.identify(&entries, trips)) {
            match self.follow(id, entry, trips, feed_s, now_s) {
                Ok(None) => {}
                Ok(Some((observation, has_far_stop))) => {
                    messages.push(message(observation));
                    if has_far_stop {
                        refused.entry(Cause::FarStop).or_default().insert(entry.trip_id);
                    }
                }
                Err(cause) => drop(refused.entry(cause).or_default().insert(entry.trip_id)),
            }
        }
        let absent_s = self.absent_s;
        let absent = self.tracks.extract_if(.., |_, track| now_s - track.listed_s > absent_s);
        messages.extend(absent.map(|(id, track)| message(track.end(id))));
        for (cause, ids) in &refused {
            let (origin, reason) = cause.texts();
            messages.push(Message::refused(origin, format!("{reason}: {}", listed(ids.iter().copied()))));
        }
        // One bus with an implausible position does not mean that the feed is faulty: the last bus of the day may still
        // report its trip on the way to the depot.
        let cause = refused.iter().find(|(cause, ids)| **cause <= Cause::UnknownTrip || ids.len() > 1);
        Changes { messages, problem: self.problem(cause.map(|(cause, _)| *cause), feed_s, now_s) }
    }

    fn problem(&self, cause: Option<Cause>, feed_s: i64, now_s: i64) -> Option<String> {
        let mut latest_s = feed_s;
        if self.tracks.values().any(|track| track.is_under_way) {
            latest_s = self.tracks.values().map(|track| track.at_s).max()?;
        }
        if now_s - latest_s > FROZEN_S {
            let latest = Timestamp::from_second(latest_s).ok()?;
            return Some(format!("the feed is frozen: it has nothing newer than {latest}"));
        }
        let (origin, _) = cause?.texts();
        self.tracks.is_empty().then(|| format!("no position can be used: the feed has {origin}"))
    }

    /// Returns the device id for each entry. The feed's entity id is not used, because it may change between responses.
    fn identify(&self, entries: &[Entry<'_>], trips: &Trips) -> Vec<String> {
        let prefix = if self.is_by_name { "bus-" } else { "" };
        let mut ids: Vec<_> = entries.iter().map(|entry| Some(format!("{prefix}{}", entry.vehicle_id()?))).collect();
        let mut by_trip = BTreeMap::<_, Vec<_>>::new();
        for (id, track) in self.tracks.iter().filter(|(id, _)| id.starts_with(UNNAMED)) {
            by_trip.entry(trips.id_of(&track.trip)).or_default().push((id, track));
        }
        // Several buses without an id may run the same frequency-based trip at once. Match each to the nearest bus of
        // the previous response.
        let mut pairs = Vec::new();
        for (index, entry) in entries.iter().enumerate().filter(|(index, _)| ids[*index].is_none()) {
            for (id, track) in by_trip.get(entry.trip_id).into_iter().flatten() {
                let moved_m = entry.place().zip(track.place).map_or(0.0, |(now, then)| now.distance_m(then));
                pairs.push((moved_m, index, *id));
            }
        }
        pairs.sort_by(|one, other| one.0.total_cmp(&other.0));
        let mut taken = BTreeSet::new();
        for (_, index, id) in pairs {
            if ids[index].is_none() && taken.insert(id) {
                ids[index] = Some(id.clone());
            }
        }
        let mut free = (1..).map(|number| format!("{UNNAMED}{number}")).filter(|id| !self.tracks.contains_key(id));
        ids.into_iter().filter_map(|id| id.or_else(|| free.next())).collect()
    }

    /// Updates the last known position of bus `id` from a feed entry. Returns `None` if the entry contains nothing new.
    /// Otherwise returns the readings to report, and whether the entry's stop was ignored because it is too far from
    /// the bus.
    fn follow(
        &mut self,
        id: String,
        entry: &Entry<'_>,
        trips: &Trips,
        feed_s: i64,
        now_s: i64,
    ) -> Result<Option<(Observation, bool)>, Cause> {
        let own_s = seconds(entry.vehicle.timestamp);
        let at_s = own_s.unwrap_or(feed_s);
        if now_s - at_s > AGE_MAX_S {
            return Err(Cause::Old);
        }
        if at_s - now_s > AHEAD_MAX_S {
            return Err(Cause::Future);
        }
        let runs = trips.runs(entry.trip_id, entry.trip.start_time(), at_s);
        if runs.is_empty() {
            return Err(Cause::NotRunning);
        }
        let before = self.tracks.get(&id).map(|track| track.matches_on(&runs)).unwrap_or_default();
        let sighting = entry.sighting(at_s);
        let matches = locate(&runs, &sighting, &before);
        let best = *matches.first().ok_or(Cause::OffRoute)?;
        let is_matched = |run: &&Run<'_>| run.start_s == best.start_s && best.index < run.route.stops.len();
        let run = runs.iter().find(is_matched).expect("a match is on one of the runs");
        let sequence = run.route.pattern.sequences[best.index];
        let place = entry.place();
        if let Some(last) = self.tracks.get_mut(&id) {
            last.listed_s = now_s;
            // A position without its own timestamp that repeats the previous one may be arbitrarily old, so it is not
            // reported again.
            let is_same_place = last.place == place && (place.is_some() || last.sequence == sequence);
            let is_repeated = own_s.is_none() && is_same_place && trips.id_of(&last.trip) == entry.trip_id;
            if at_s <= last.at_s || is_repeated {
                return Ok(None);
            }
        }
        let is_under_way = (1..run.route.stops.len() - usize::from(best.is_standing)).contains(&best.index);
        let track = Track { trip: run.name.to_owned(), at_s, place, sequence, is_under_way, matches, listed_s: now_s };
        self.tracks.insert(id.clone(), track);
        let has_far_stop = best.index > 0 && sighting.has_far_stop(run);
        Ok(Some((entry.observation(id, at_s, run, &best), has_far_stop)))
    }
}

impl Track {
    fn of(twin: &Twin) -> Option<Self> {
        let reported =
            twin.reported.iter().find(|reported| reported.attribute == bus::CURRENT_STOP_SEQUENCE.key.name)?;
        let Some(value::Kind::Integer(sequence)) = reported.value.as_ref()?.kind else { return None };
        let at_s = reported.observe_time?.seconds;
        let record = Record::of(twin);
        let place = record.get(bus::LOCATION);
        let trip = record.get(bus::TRIP_ID).filter(|trip| !trip.is_empty())?.to_owned();
        let sequence = sequence.try_into().ok()?;
        Some(Self { trip, at_s, place, sequence, is_under_way: true, matches: Vec::new(), listed_s: at_s })
    }

    /// Returns where on `runs` (the dated departures of a trip) the bus may have been at its last position. The result
    /// is empty if the bus was on another trip.
    fn matches_on(&self, runs: &[Run<'_>]) -> Vec<Match> {
        let Some(run) = runs.iter().find(|run| run.name == self.trip) else { return Vec::new() };
        if !self.matches.is_empty() {
            return self.matches.clone();
        }
        let Self { at_s, place, sequence, .. } = *self;
        let last = Sighting { at_s, place, sequence: Some(sequence), bearing: None, stop_id: None, is_standing: None };
        locate(&[*run], &last, &[])
    }

    /// Returns the observation that clears the bus's trip. It is dated just after the last position, so that any later
    /// position replaces it.
    fn end(&self, id: String) -> Observation {
        Observation {
            address: Address { id, parts: Vec::new() },
            time: Timestamp::from_millisecond(self.at_s * 1_000 + 1).ok(),
            fields: vec![Field::new(bus::TRIP_ID.key.name, "")],
            ..Observation::default()
        }
    }
}

impl Entry<'_> {
    /// Finds the trip by the entry's route, direction and departure time. If several trips match, exactly one of them
    /// must fit the position of the bus.
    fn trip_by_departure<'t>(&self, trips: &'t Trips, feed_s: i64, now_s: i64) -> Result<&'t str, Cause> {
        let start_time = self.trip.start_time();
        let ids = trips.leaving(self.trip.route_id().trim(), self.trip.direction_id, start_time, now_s);
        let mut ids = ids.ok_or(Cause::NoTripId)?;
        if ids.is_empty() {
            return Err(Cause::UnknownDeparture);
        }
        if ids.len() > 1 {
            let at_s = seconds(self.vehicle.timestamp).unwrap_or(feed_s).clamp(now_s - AGE_MAX_S, now_s + AHEAD_MAX_S);
            ids.retain(|id| !locate(&trips.runs(id, start_time, at_s), &self.sighting(at_s), &[]).is_empty());
        }
        match (ids.pop_first(), ids.is_empty()) {
            (Some(id), true) => Ok(id),
            _ => Err(Cause::AmbiguousTrip),
        }
    }

    fn vehicle_id(&self) -> Option<&str> {
        Some(self.vehicle.vehicle.as_ref()?.id().trim()).filter(|id| !id.is_empty())
    }

    /// Returns the position of the bus. The coordinates 0, 0 count as missing, because GPS receivers send them before
    /// they have a fix.
    fn place(&self) -> Option<Point> {
        let position = self.vehicle.position.as_ref()?;
        let place = Point::from_degrees(position.latitude.into(), position.longitude.into());
        place.filter(|place| place.is_on_earth() && *place != Point::default())
    }

    /// Returns a numeric field of the position. A negative number means "unknown" and counts as missing.
    fn measured<T: Into<f64>>(&self, field: impl Fn(&Position) -> Option<T>) -> Option<f64> {
        Some(field(self.vehicle.position.as_ref()?)?.into()).filter(|number| *number >= 0.0)
    }

    fn sighting(&self, at_s: i64) -> Sighting<'_> {
        Sighting {
            at_s,
            place: self.place(),
            // Ignore a bearing of 0, because producers without a compass may send that value.
            bearing: self.measured(|it| it.bearing).filter(|degrees| *degrees > 0.0),
            sequence: self.vehicle.current_stop_sequence,
            stop_id: self.vehicle.stop_id.as_deref(),
            is_standing: self.vehicle.current_status.map(|status| status == STOPPED_AT),
        }
    }

    fn observation(&self, id: String, at_s: i64, run: &Run<'_>, best: &Match) -> Observation {
        let location = self.place().map(|place| v1::Point { latitude: place.latitude(), longitude: place.longitude() });
        let place = location.map(|it| json!({ "latitude": it.latitude, "longitude": it.longitude }));
        let occupancy = self.vehicle.occupancy_percentage.map(|it| f64::from(it.min(100)) / 100.0);
        let fields = vec![
            Field::new(bus::TRIP_ID.key.name, run.name),
            Field::new(bus::CURRENT_STOP_SEQUENCE.key.name, run.route.pattern.sequences[best.index]),
            Field::new(bus::CURRENT_STATUS.key.name, if best.is_standing { "STOPPED_AT" } else { "IN_TRANSIT_TO" }),
            Field::new(bus::DELAY.key.name, best.delay_s.round()),
            Field::new(bus::LINE.key.name, run.route.pattern.line.as_str()),
            Field::new(bus::LOCATION.key.name, place),
            Field::new(bus::SPEED.key.name, self.measured(|it| it.speed).map(|speed| (speed * KMH_PER_MPS).round())),
            Field::new(bus::HEADING.key.name, self.measured(|it| it.bearing).map(f64::round)),
            Field::new(bus::MILEAGE_FROM_ODOMETER.key.name, self.measured(|it| it.odometer).map(|metres| metres / 1e3)),
            Field::new(bus::OCCUPANCY.key.name, occupancy),
            // Otherwise the service would set departures, which this connector cannot deliver.
            Field::new(bus::TRACKED_ONLY.key.name, true),
        ];
        let parts = Vec::from_iter(self.vehicle_id().map(|own| (VEHICLE_LABEL.to_owned(), own.to_owned())));
        Observation {
            address: Address { id, parts },
            kind: Some(KIND.to_owned()),
            location,
            time: Timestamp::from_second(at_s).ok(),
            fields: fields.into_iter().filter(Field::has_value).collect(),
            ..Observation::default()
        }
    }
}

fn message(observation: Observation) -> Message {
    Message { origin: observation.address.id.clone(), bytes: 0, observations: vec![Ok(observation)] }
}

pub(super) fn feed_time_s(feed: &FeedMessage) -> Option<i64> {
    seconds(feed.header.as_ref()?.timestamp)
}

fn seconds(timestamp: Option<i64>) -> Option<i64> {
    timestamp.filter(|time| *time > 0).map(|time| if time > SECONDS_MAX { time / 1_000 } else { time })
}
