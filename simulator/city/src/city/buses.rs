//! The buses of a city: they follow a timetable along their lines, and are held up by traffic and by those who get on.
//!
//! Start at [`Buses::advance`]. A bus goes from visit to visit: it drives to a stop, stands there, and leaves. Each
//! moment of a visit is computed once, in the order of time, so nothing here depends on when it is asked.
mod timetable;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use jiff::Timestamp;
use kvarter_conventions::time::HOUR_S;

use super::plan::{Ordinal, Plan};
use crate::causes::Causes;
use crate::causes::calendar::{LocalTime, moment_of};
use crate::draw::{Draw, Subject, wave};
use crate::record::Record;
use crate::signal::SimulatedKind;
use timetable::{Pattern, Timetable, Trip};

/// Speed on a free road, m/s, and what braking and starting cost. Assumed.
const FREE_M_S: f64 = 10.5;
const STOP_S: f64 = 8.0;
/// A leg has a red signal with this probability, for up to this time. Assumed.
const RED: f64 = 0.3;
const RED_MAX_S: f64 = 40.0;
/// Traffic between two stops is faster or slower than in the whole city, by these deviations: always, and for some time.
/// Assumed, not fitted to measured buses.
const STREETS: f64 = 0.12;
const LOCAL_TRAFFIC: f64 = 0.2;
const LOCAL_TRAFFIC_S: i64 = 40 * 60;
/// The traffic of a day differs from the usual one by this deviation, for some hours. Assumed.
const DAYS: f64 = 0.06;
const DAYS_S: i64 = 3 * HOUR_S;
/// Deviation between drivers. Assumed.
const DRIVERS: f64 = 0.04;
/// Typical time at a stop. With passengers, doors take the second time, and each person who gets on the third. Assumed.
const TYPICAL_STAND_S: f64 = 16.0;
const DOORS_S: f64 = 6.0;
const GET_ON_S: f64 = 3.0;
/// People who come to a stop for one direction of a line in an hour, on average. Assumed.
const PASSENGERS_PER_H: (f64, f64) = (2.0, 20.0);
/// Where buses are rarer, people come for a certain one, and not more of them.
const GAP_MAX_S: i64 = 12 * 60;
/// This part of all people aboard gets off at each stop. Assumed.
const GET_OFF: f64 = 0.12;
const PLACES: f64 = 70.0;
/// A bus turns at the end of its line in this time at least.
const TURN_S: i64 = 60;
/// A parked bus shows its next trip so long before.
const SHOWN_S: i64 = 30 * 60;
/// Visits that a bus remembers, for reports that it sends later.
const VISITS_MAX: usize = 60;
/// Days from one trip to the next, at most.
const DAYS_MAX: i64 = 3;

#[derive(Clone, Debug, Default)]
pub(crate) struct Buses {
    seed: u64,
    timetable: Arc<Timetable>,
    buses: Vec<Bus>,
    /// When each bus arrives or leaves next.
    queue: BTreeSet<(i64, Ordinal)>,
    /// When a bus last left a stop, by pattern's line and direction.
    left_s: BTreeMap<(u32, bool, Ordinal), i64>,
}

#[derive(Clone, Debug)]
struct Bus {
    /// The last one is current.
    visits: VecDeque<Visit>,
    /// A trip, and when the bus may leave its stops at the earliest.
    held: Option<(String, Vec<i64>)>,
}

/// A bus drives to a stop, and stands there.
#[derive(Clone, Copy, Debug)]
struct Visit {
    day: i64,
    /// In the bus's trips of the day.
    trip: usize,
    /// In the trip's stops.
    stop: usize,
    left_s: i64,
    arrives_s: i64,
    /// When its passengers are aboard; `None` before it arrives.
    ready_s: Option<i64>,
    aboard: f64,
}

/// Where a bus is.
#[derive(Clone, Debug)]
pub(crate) struct Whereabouts {
    /// Empty while it is parked.
    pub(crate) trip: String,
    /// From 1.
    pub(crate) stop: usize,
    pub(crate) is_standing: bool,
    pub(crate) is_parked: bool,
    pub(crate) is_back: bool,
    /// Share of the way that it has driven, from the beginning of the line.
    pub(crate) place: f64,
    /// Behind the timetable.
    pub(crate) late_s: i64,
    /// Share of all places.
    pub(crate) occupancy: f64,
}

/// A bus has reached a stop.
#[derive(Clone, Debug, PartialEq)]
pub struct BusArrival {
    pub trip: String,
    /// `{district}/{device}`
    pub stop: String,
    pub at: Timestamp,
    pub scheduled: Timestamp,
}

/// Mean time from one departure to the next.
fn typical_leg_s(leg_m: f64, speed_share: f64) -> f64 {
    STOP_S + leg_m / (FREE_M_S * speed_share) + RED * RED_MAX_S / 2.0 + TYPICAL_STAND_S
}

fn is_free_day(day: i64) -> bool {
    LocalTime::of(moment_of(day, 12.0)).is_weekend()
}

impl Buses {
    /// The buses of `plan`, as the timetable wants them at `start`.
    pub(crate) fn new(plan: &Plan, start: Timestamp) -> Self {
        let timetable = Arc::new(Timetable::new(plan));
        let mut buses = Self { seed: plan.seed, timetable, ..Self::default() };
        for bus in 0..plan.count(SimulatedKind::Bus) {
            if let Some(visit) = buses.scheduled(bus, start.as_second()) {
                buses.queue.insert((visit.next_s(buses.scheduled_s(bus, &visit)), bus));
                buses.buses.push(Bus { visits: VecDeque::from([visit]), held: None });
            }
        }
        buses
    }

    pub(crate) fn records(&self, plan: &Plan, start: Timestamp) -> Vec<Record> {
        self.timetable.records(plan, LocalTime::of(start).day - 1)
    }

    /// The visit of a bus at a moment if it is on time.
    fn scheduled(&self, bus: Ordinal, at_s: i64) -> Option<Visit> {
        let today = LocalTime::of(Timestamp::from_second(at_s).ok()?).day;
        let trips = (today - 1..today + DAYS_MAX).flat_map(|day| {
            let trips = self.timetable.trips(bus, is_free_day(day)).iter().enumerate();
            trips.map(move |(trip, known)| (day, trip, known))
        });
        for (day, trip, known) in trips {
            let times_s = &self.timetable.patterns[known.pattern].times_s;
            let start_s = moment_of(day, 0.0).as_second() + known.start_s;
            if let Some(stop) = times_s.iter().position(|time_s| start_s + time_s >= at_s) {
                let arrives_s = if stop == 0 { at_s } else { start_s + times_s[stop] };
                let ready_s = (stop == 0).then_some(at_s);
                return Some(Visit { day, trip, stop, left_s: at_s, arrives_s, ready_s, aboard: 0.0 });
            }
        }
        None
    }

    fn trip(&self, bus: Ordinal, visit: &Visit) -> (&Trip, &Pattern) {
        let trip = &self.timetable.trips(bus, is_free_day(visit.day))[visit.trip];
        (trip, &self.timetable.patterns[trip.pattern])
    }

    /// When the timetable wants the bus at the stop.
    fn scheduled_s(&self, bus: Ordinal, visit: &Visit) -> i64 {
        let (trip, pattern) = self.trip(bus, visit);
        moment_of(visit.day, 0.0).as_second() + trip.start_s + pattern.times_s[visit.stop]
    }

    /// The earliest time to leave the stop.
    fn earliest_s(&self, bus: Ordinal, visit: &Visit) -> i64 {
        // Nobody begins a trip too early.
        let start_s = if visit.stop == 0 { self.scheduled_s(bus, visit) } else { 0 };
        let held = self.buses[bus as usize].held.as_ref().filter(|(trip, _)| *trip == self.trip(bus, visit).0.id);
        let held_s = held.and_then(|(_, times_s)| times_s.get(visit.stop)).copied().unwrap_or_default();
        start_s.max(held_s)
    }

    /// Whether something happens up to `at`.
    pub(crate) fn is_behind(&self, at: Timestamp) -> bool {
        self.queue.first().is_some_and(|(next_s, _)| *next_s <= at.as_second())
    }

    /// Lets the buses drive up to `at`. `street` gives the conditions at a moment.
    pub(crate) fn advance(&mut self, at: Timestamp, mut street: impl FnMut(Timestamp) -> Causes) {
        while let Some((now_s, bus)) = self.queue.first().copied().filter(|(next_s, _)| *next_s <= at.as_second()) {
            self.queue.pop_first();
            let street = street(Timestamp::from_second(now_s).unwrap_or(at));
            let visit = *self.current(bus);
            let next_s =
                if visit.ready_s.is_none() { self.arrive(bus, &street) } else { self.leave(bus, now_s, &street) };
            self.queue.insert((next_s, bus));
        }
    }

    fn current(&self, bus: Ordinal) -> &Visit {
        self.buses[bus as usize].visits.back().expect("a bus has a visit")
    }

    /// People get off and on. Returns when the bus leaves.
    fn arrive(&mut self, bus: Ordinal, street: &Causes) -> i64 {
        let mut visit = *self.current(bus);
        let (_, pattern) = self.trip(bus, &visit);
        let (stop, is_last) = (pattern.stops[visit.stop], visit.stop + 1 == pattern.stops.len());
        let key = (pattern.line, pattern.is_back, stop);
        let gap_s = visit.arrives_s - self.left_s.get(&key).copied().unwrap_or(visit.arrives_s - GAP_MAX_S);
        let (least, most) = PASSENGERS_PER_H;
        let direction = pattern.line * 2 + u32::from(pattern.is_back);
        let base_rate = Draw::new(self.seed, Subject::Bus, stop, i64::from(direction)).between(least, most);
        let mut draw = Draw::new(self.seed, Subject::Bus, bus, visit.arrives_s);
        let waiting = base_rate * street.people * gap_s.clamp(0, GAP_MAX_S) as f64 / HOUR_S as f64;
        let aboard = visit.aboard;
        let off = if is_last { aboard } else { draw.count(aboard * GET_OFF).min(aboard) };
        let on = if is_last { 0.0 } else { draw.count(waiting).min(PLACES - aboard + off) };
        let stand_s = if on + off > 0.0 { DOORS_S + GET_ON_S * on + off } else { 0.0 };
        visit.aboard = aboard + on - off;
        visit.ready_s = Some(visit.arrives_s + seconds(stand_s));
        *self.buses[bus as usize].visits.back_mut().expect("a bus has a visit") = visit;
        visit.next_s(self.earliest_s(bus, &visit))
    }

    /// The bus drives to its next stop, or turns for its next trip. Returns when it arrives.
    fn leave(&mut self, bus: Ordinal, now_s: i64, street: &Causes) -> i64 {
        let visit = *self.current(bus);
        let (_, pattern) = self.trip(bus, &visit);
        let stop = visit.stop + 1;
        let next = if let Some(leg_m) = pattern.legs_m.get(stop) {
            let (from, to) = (pattern.stops[visit.stop], pattern.stops[stop]);
            let traffic = street.speed_share * local_traffic(self.seed, from, to, now_s);
            let mut draw = Draw::new(self.seed, Subject::Bus, bus, -now_s);
            let driver = Draw::new(self.seed, Subject::Day, bus, visit.day).around_one(DRIVERS);
            let red_s = if draw.chance(RED) { draw.between(0.0, RED_MAX_S) } else { 0.0 };
            let drive_s = STOP_S + leg_m / (FREE_M_S * traffic * driver) * draw.around_one(0.05) + red_s;
            let key = (pattern.line, pattern.is_back, from);
            self.left_s.insert(key, now_s);
            Visit { stop, left_s: now_s, arrives_s: now_s + seconds(drive_s), ready_s: None, ..visit }
        } else {
            let trips = self.timetable.trips(bus, is_free_day(visit.day)).len();
            let (day, trip) = if visit.trip + 1 < trips { (visit.day, visit.trip + 1) } else { (visit.day + 1, 0) };
            Visit { day, trip, stop: 0, left_s: now_s, arrives_s: now_s + TURN_S, ready_s: None, aboard: 0.0 }
        };
        let visits = &mut self.buses[bus as usize].visits;
        visits.push_back(next);
        if visits.len() > VISITS_MAX {
            visits.pop_front();
        }
        next.arrives_s
    }

    /// Follows a list of departures, or ends it: the trip, and then the earliest time to leave each stop.
    pub(crate) fn hold(&mut self, bus: Ordinal, departures: &str, at: Timestamp) {
        let items: Vec<serde_json::Value> = serde_json::from_str(departures).unwrap_or_default();
        let trip = items.first().and_then(|trip| trip.as_str()).unwrap_or_default().to_owned();
        let times_s = items.iter().skip(1).map(|time| time.as_i64().unwrap_or_default()).collect();
        if bus as usize >= self.buses.len() {
            return;
        }
        self.buses[bus as usize].held = Some((trip, times_s));
        let visit = *self.current(bus);
        if visit.ready_s.is_some() {
            self.queue.retain(|(_, queued)| *queued != bus);
            let leaves_s = visit.next_s(self.earliest_s(bus, &visit)).max(at.as_second() + 1);
            self.queue.insert((leaves_s, bus));
        }
    }

    /// Where a bus is at a moment, which may be some minutes ago. `None` without a timetable.
    pub(crate) fn whereabouts(&self, bus: Ordinal, at: Timestamp) -> Option<Whereabouts> {
        let (at_s, visits) = (at.as_second(), &self.buses.get(bus as usize)?.visits);
        let visit = visits.iter().rev().find(|visit| visit.left_s <= at_s).or(visits.front())?;
        let (trip, pattern) = self.trip(bus, visit);
        let is_standing = visit.arrives_s <= at_s;
        let scheduled_s = self.scheduled_s(bus, visit);
        let late_s = match (visit.stop, is_standing) {
            (0, _) => 0,
            (_, true) => visit.arrives_s - scheduled_s,
            (stop, false) => visit.left_s - self.scheduled_s(bus, &Visit { stop: stop - 1, ..*visit }),
        };
        let share = (at_s - visit.left_s) as f64 / (visit.arrives_s - visit.left_s).max(1) as f64;
        let way_m = pattern.places_m.iter().copied().fold(0.0, f64::max).max(1.0);
        let [from_m, to_m] = [visit.stop.saturating_sub(1), visit.stop].map(|stop| pattern.places_m[stop]);
        let is_parked = visit.stop == 0 && scheduled_s - at_s > SHOWN_S;
        Some(Whereabouts {
            trip: if is_parked { String::new() } else { trip.id.clone() },
            stop: visit.stop + 1,
            is_standing,
            is_parked,
            is_back: pattern.is_back,
            place: (from_m + (to_m - from_m) * share.clamp(0.0, 1.0)) / way_m,
            late_s,
            occupancy: visit.aboard / PLACES,
        })
    }

    /// The arrivals after `since`, up to `until`.
    pub(crate) fn arrivals(&self, plan: &Plan, since: Timestamp, until: Timestamp) -> Vec<BusArrival> {
        let span = since.as_second() + 1..=until.as_second();
        let mut arrivals = Vec::new();
        for (bus, known) in (0..).zip(&self.buses) {
            for visit in known.visits.iter().filter(|visit| visit.stop > 0 && span.contains(&visit.arrives_s)) {
                let (trip, pattern) = self.trip(bus, visit);
                let at = |second| Timestamp::from_second(second).unwrap_or(until);
                arrivals.push(BusArrival {
                    trip: trip.id.clone(),
                    stop: plan.name_of(SimulatedKind::BusStop, pattern.stops[visit.stop]),
                    at: at(visit.arrives_s),
                    scheduled: at(self.scheduled_s(bus, visit)),
                });
            }
        }
        arrivals
    }
}

impl Visit {
    /// When the bus arrives, or leaves if it has arrived.
    fn next_s(&self, earliest_s: i64) -> i64 {
        self.ready_s.map_or(self.arrives_s, |ready_s| ready_s.max(earliest_s))
    }
}

/// Speed between two stops as a share of the usual one in the city. It changes slowly, so the next bus finds it too.
fn local_traffic(seed: u64, from: Ordinal, to: Ordinal, at_s: i64) -> f64 {
    let street = from.wrapping_mul(65_537) ^ to;
    let height = |knot| Draw::new(seed, Subject::Bus, street, knot).bell();
    let (knot, since_s) = (at_s.div_euclid(LOCAL_TRAFFIC_S), at_s.rem_euclid(LOCAL_TRAFFIC_S));
    let share = since_s as f64 / LOCAL_TRAFFIC_S as f64;
    let now = height(knot) * (1.0 - share) + height(knot + 1) * share;
    let always = Draw::new(seed, Subject::Street, street, 7).bell();
    (STREETS * always + LOCAL_TRAFFIC * now + DAYS * wave(seed, Subject::Bus, DAYS_S, at_s)).exp()
}

#[expect(clippy::cast_possible_truncation, reason = "minutes at most")]
fn seconds(duration_s: f64) -> i64 {
    duration_s.round() as i64
}

#[cfg(test)]
mod tests;
