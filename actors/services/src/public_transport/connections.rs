//! Holds a bus for one of another line when those who change gain more time than those aboard lose.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use kvarter_control::kinds::PublicTransport;
use kvarter_control::kinds::public_transport::reason;
use kvarter_control::{Reason, Scope, Time};
use kvarter_conventions::last_part;
use kvarter_conventions::time::HOUR_S;
use kvarter_routing::Cancellations;

use super::timetable::Timetable;
use super::tour::{Tour, Visit};

/// Passengers need this time from one bus to the other.
const CHANGE_BUS_S: i64 = 60;
/// A bus waits for another one at most this long, and the last one of an evening longer. Assumed.
const HOLD_MAX_S: i64 = 3 * 60;
const HOLD_LAST_MAX_S: i64 = 10 * 60;
/// A passenger who misses a bus loses at most this time, even if no further bus comes.
const NO_NEXT_S: i64 = HOUR_S;
/// A bus is not the last of its evening if one of the next operating day follows within this time.
const NIGHT_PAUSE_S: i64 = 3 * HOUR_S;
/// Part of a bus's passengers who change to a given line at a given stop. Assumed.
const CHANGING: f64 = 0.02;

/// A bus waits for others.
#[derive(Clone)]
pub(super) struct Hold {
    /// The stop's index in its trip.
    pub(super) place: usize,
    pub(super) until_s: i64,
    pub(super) reason: Reason<PublicTransport>,
}

/// A visit at a stop, with its bus.
struct Call<'a> {
    tour: &'a Tour<'a>,
    visit: &'a Visit<'a>,
}

/// The departures that are planned and not cancelled.
#[derive(Clone, Copy)]
pub(super) struct PlannedDepartures<'a> {
    pub(super) timetable: &'a Timetable,
    pub(super) cancellations: &'a Cancellations,
}

impl PlannedDepartures<'_> {
    /// Seconds from a visit until the next bus of its line leaves that stop. `None` for the last bus of an evening.
    fn next_s(self, visit: &Visit<'_>) -> Option<i64> {
        let alternatives = self.timetable.alternatives(&visit.journey, visit.place);
        let gaps = alternatives.into_iter().filter_map(|(journey, place)| {
            let gap_s = journey.departure_s(place) - visit.leaves_s;
            let follows = gap_s > 0 && (journey.day <= visit.journey.day || gap_s <= NIGHT_PAUSE_S);
            (follows && !self.timetable.is_cancelled(&journey, place, self.cancellations)).then_some(gap_s)
        });
        gaps.min()
    }
}

/// The buses that wait, by their indices in `tours`.
pub(super) fn holds(
    scope: &Scope<'_, super::PublicTransport>,
    tours: &[Tour<'_>],
    planned: PlannedDepartures<'_>,
    now_s: i64,
) -> Vec<(usize, Hold)> {
    let mut calls: BTreeMap<&str, Vec<Call<'_>>> = BTreeMap::new();
    for tour in tours {
        for visit in &tour.visits {
            calls.entry(visit.stop()).or_default().push(Call { tour, visit });
        }
    }
    tours
        .iter()
        .enumerate()
        .filter(|(_, tour)| tour.can_be_held())
        .filter_map(|(index, tour)| Some((index, first_hold(scope, tour, &calls, planned, now_s)?)))
        .collect()
}

fn first_hold(
    scope: &Scope<'_, super::PublicTransport>,
    tour: &Tour<'_>,
    calls: &BTreeMap<&str, Vec<Call<'_>>>,
    planned: PlannedDepartures<'_>,
    now_s: i64,
) -> Option<Hold> {
    let last = tour.journey.pattern.stops.len() - 1;
    let of_trip = tour.visits.iter().take_while(|visit| visit.journey.trip == tour.journey.trip);
    of_trip.filter(|visit| visit.place < last && visit.has_pickup()).find_map(|visit| {
        let wanted = longest_wait(tour, visit, &calls[visit.stop()], planned);
        let until_s = wanted.map(|(wait_s, _)| visit.ready_s + wait_s).max(promised_s(tour, visit.place, now_s))?;
        let stop = last_part(scope.present_name(visit.stop()));
        let until = Time(0).plus_seconds(until_s as f64);
        let reason = match wanted {
            Some((_, line)) => reason::connection(stop, until, line),
            None => reason::changing(stop, until),
        };
        Some(Hold { place: visit.place, until_s, reason })
    })
}

/// The longest wait at a stop that is worth it, seconds, and the line that it is for. `calls` are all visits of that stop.
fn longest_wait<'a>(
    tour: &Tour<'_>,
    visit: &Visit<'_>,
    calls: &[Call<'a>],
    planned: PlannedDepartures<'_>,
) -> Option<(i64, &'a str)> {
    let is_follower = |other: &&Visit<'_>| {
        let is_same_way = other.line() == visit.line() && other.head_sign() == visit.head_sign();
        is_same_way && other.has_pickup() && other.leaves_s > visit.leaves_s
    };
    let followers = calls.iter().map(|call| call.visit).filter(is_follower);
    let predicted_s = followers.map(|follower| follower.leaves_s - visit.leaves_s).min();
    // Few visits have a connection, and only those need the search of the timetable.
    let next_s = LazyCell::new(|| predicted_s.or_else(|| planned.next_s(visit)));
    let feeders = calls.iter().filter(|call| call.visit.line() != visit.line() && call.visit.has_drop_off());
    let waits = feeders.filter_map(|feeder| {
        let wait_s = feeder.visit.arrives_s + CHANGE_BUS_S - visit.ready_s;
        let feeder_occupancy = feeder.tour.bus.occupancy()?;
        if !(1..=HOLD_LAST_MAX_S).contains(&wait_s) || wait_s > HOLD_MAX_S && next_s.is_some() {
            return None;
        }
        let missed_s = next_s.unwrap_or(NO_NEXT_S).min(NO_NEXT_S);
        let gained = CHANGING * feeder_occupancy * (missed_s - wait_s) as f64;
        // A bus that does not count its passengers is not empty.
        let lost = tour.bus.occupancy().unwrap_or(feeder_occupancy) * wait_s as f64;
        (gained > lost).then_some((wait_s, feeder.visit.line()))
    });
    waits.max()
}

/// The end of a wait that is nearly over. It stands, since passengers are on their way from the other bus.
fn promised_s(tour: &Tour<'_>, place: usize, now_s: i64) -> Option<i64> {
    let ordered_s = *tour.ordered_s.get(place)?;
    let is_held = ordered_s > tour.journey.departure_s(place);
    (is_held && (now_s..=now_s + CHANGE_BUS_S).contains(&ordered_s)).then_some(ordered_s)
}
