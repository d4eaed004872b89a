//! Public transport: predicts when each bus reaches its next stops, shows that at the stops, and tells each bus when it
//! may leave.
//!
//! This file follows the buses. [`timetable`] says which trip a bus runs, [`learning`] learns the running time of each
//! [`stretch`] between two stops, [`tour`] predicts a bus's visits, [`connections`] holds buses for each other, and
//! [`arrivals`] writes what stops show.

mod arrivals;
mod connections;
mod learning;
mod stretch;
mod timetable;
mod tour;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_control::kinds::bus::{CURRENT_STATUS, CURRENT_STOP_SEQUENCE, CurrentStatus, DEPARTURES, TRIP_ID};
use kvarter_control::kinds::public_transport::{reason, text};
use kvarter_control::kinds::{self, BusStop, bus_line, public_transport};
use kvarter_control::{
    AttributeKey, Correction, Kind as _, READING_LEAD_MAX_S, Reach, Reading, Scope, Service, Time, Twin, Unstored,
    mean, stored_times,
};
use kvarter_conventions::district_of_short;
use kvarter_routing::Cancellations;
use prost::Message;

use self::timetable::{DISTRICT_LABEL, Journey, NoJourney, Timetable, TimetableCache, trip_key};
use self::tour::Tour;
use crate::whole::whole;

/// Arrivals within this time are predicted and shown.
const AHEAD_S: i64 = 30 * 60;

/// A bus that is silent for longer is not predicted. The same age as in the kind.
const SILENT_MAX_S: i64 = 10 * 60;

/// A gap between two reports is an outage if it is longer than this, and than this many of the bus's intervals.
const OUTAGE_S: u32 = 60;
const OUTAGE_INTERVALS: u32 = 3;

/// A bus that reports one stop for so much longer than planned has broken down, or its position is frozen. Assumed.
const STUCK_AFTER_S: i64 = 30 * 60;

/// Further buses are not followed: each takes about 50 bytes of the stored state.
const BUSES_MAX: usize = 4_000;
/// Further stretches are predicted from the timetable: each takes 16 bytes of the stored state.
const STRETCHES_MAX: usize = 20_000;
/// What buses do between two decisions. Only a replay has more.
const PHASES_MAX: usize = 1_000_000;

/// The twins of buses by the checksum of their keys.
type BusTwins<'a> = BTreeMap<u32, Twin<'a, kinds::Bus>>;

#[derive(Message)]
pub(crate) struct PublicTransport {
    /// By the checksum of their keys.
    #[prost(btree_map = "fixed32, message", tag = "1")]
    buses: BTreeMap<u32, Bus>,
    /// By [`timetable::stretch_key`]: [`Stretch::pack`].
    #[prost(btree_map = "fixed32, fixed64", tag = "2")]
    stretches: BTreeMap<u32, u64>,
    /// Running times in the whole city are longer than usual by this part.
    #[prost(float, tag = "3")]
    slowness: f32,
    /// Time of the latest report, seconds since 1970.
    #[prost(uint32, tag = "4")]
    now_s: u32,
    /// What buses have done since the last decision, which takes it.
    #[prost(message, repeated, tag = "5")]
    phases: Vec<Phase>,
    // Tag 6 was a clock.
    #[prost(message, required, tag = "7")]
    timetable: Unstored<TimetableCache>,
    /// Buses in the whole city are reported as standing for so much longer than [`stretch::STAND_S`].
    #[prost(float, tag = "8")]
    extra_stand_s: f32,
}

stored_times!(PublicTransport { now_s: restart });

/// What a bus does: it drives to a stop, or stands there. Times are seconds since 1970.
#[derive(Clone, Copy, PartialEq, Message)]
struct Bus {
    /// The [`trip_key`]; 0 until the bus reports a trip. Tag 1 was a CRC32 of the id, which trips could share.
    #[prost(fixed64, tag = "6")]
    trip: u64,
    /// The planned start of its journey, once it has left the first stop; otherwise 0. So a late bus keeps its
    /// departure of a repeated trip.
    #[prost(fixed32, tag = "7")]
    start_s: u32,
    #[prost(uint32, tag = "2")]
    stop: u32,
    #[prost(bool, tag = "3")]
    is_standing: bool,
    #[prost(fixed32, tag = "4")]
    since_s: u32,
    #[prost(fixed32, tag = "5")]
    seen_s: u32,
    /// Since when it reports this trip and stop; 0 if an older program has not noted that.
    #[prost(fixed32, tag = "8")]
    stop_since_s: u32,
    /// It reported this stop when it was first seen, or seen again after an outage, and so may have left the one before
    /// earlier than `stop_since_s`.
    #[prost(bool, tag = "9")]
    is_first_seen: bool,
    /// Between its last two reports.
    #[prost(uint32, tag = "10")]
    gap_s: u32,
    /// The last gap after which it had nothing new to report; 0 for a bus that reports only changes.
    #[prost(uint32, tag = "11")]
    interval_s: u32,
}

/// What a bus did until it did something else.
#[derive(Clone, Copy, PartialEq, Message)]
struct Phase {
    #[prost(fixed32, tag = "1")]
    bus: u32,
    #[prost(message, required, tag = "2")]
    did: Bus,
    #[prost(fixed32, tag = "3")]
    until_s: u32,
}

impl Service for PublicTransport {
    type Kind = kinds::PublicTransport;
    type Item = ();
    const REACH: Reach = Reach::City;
    const PERIOD: Duration = Duration::from_secs(5);
    const RUNS_WITH: &[&str] = &[kinds::Bus::NAME, BusStop::NAME, kinds::Timetable::NAME];
    const SENSORS: &[AttributeKey] = &[CURRENT_STOP_SEQUENCE.key];
    const READS: &[AttributeKey] = &[TRIP_ID.key, CURRENT_STOP_SEQUENCE.key, CURRENT_STATUS.key];

    fn on_reading(&mut self, reading: &Reading<'_>, (): &mut ()) {
        let key = reading.device().checksum();
        let now_s = whole(reading.observed.seconds());
        let is_known = self.buses.contains_key(&key);
        if !is_known && self.buses.len() >= BUSES_MAX {
            return;
        }
        self.now_s = self.now_s.max(now_s);
        let bus = self.buses.entry(key).or_default();
        let mut next = Bus { seen_s: now_s, ..*bus };
        if is_known && now_s > bus.seen_s {
            next.gap_s = now_s - bus.seen_s;
            if bus.seen_s > bus.since_s {
                next.interval_s = bus.gap_s;
            }
        }
        if let Some(trip) = reading.get(TRIP_ID) {
            next.trip = trip_key(trip);
        } else if let Some(stop) = reading.number(CURRENT_STOP_SEQUENCE) {
            next.stop = whole(stop);
        } else if let Some(status) = reading.get(CURRENT_STATUS) {
            next.is_standing = status == CurrentStatus::StoppedAt;
        }
        if next.trip != bus.trip || next.stop < bus.stop {
            next.start_s = 0;
        }
        let has_moved_on = next.trip != bus.trip || next.stop != bus.stop;
        if has_moved_on || bus.stop_since_s == 0 {
            next.stop_since_s = now_s;
        }
        if has_moved_on {
            next.is_first_seen = next.gap_s == 0 || next.is_back_from_outage();
        }
        let has_changed = has_moved_on || next.is_standing != bus.is_standing;
        // The attributes of a report come one by one.
        if has_changed && bus.since_s != now_s {
            if is_known && self.phases.len() < PHASES_MAX {
                self.phases.push(Phase { bus: key, did: *bus, until_s: now_s });
            }
            next.since_s = now_s;
        }
        *bus = next;
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let timetable = self.timetable.0.read(scope);
        if let Some(first) = timetable.incomplete.first() {
            scope.report_problem_in_any_mode(text::incomplete_timetables(first, timetable.incomplete.len()));
        }
        let twins = bus_twins(scope);
        self.learn(scope, &timetable, &twins);
        self.forget_buses(scope, &twins);
        let mut tours = self.tours(scope, &timetable, &twins);
        let cancellations = cancellations(scope);
        for tour in &mut tours {
            tour.drop_cancelled_visits(&timetable, &cancellations);
        }
        let planned = connections::PlannedDepartures { timetable: &timetable, cancellations: &cancellations };
        let holds = connections::holds(scope, &tours, planned, self.now_s.into());
        for (index, hold) in &holds {
            tours[*index].hold = Some(hold.clone());
            tours[*index].visits = self.forecast(&tours[*index], &timetable);
            tours[*index].drop_cancelled_visits(&timetable, &cancellations);
        }
        for tour in &tours {
            if tour.can_be_held() {
                scope.set(tour.bus, DEPARTURES, &tour.departures());
            } else {
                scope.unset(tour.bus, DEPARTURES);
            }
        }
        explain_buses(scope, &tours, &twins);
        let shown = arrivals::show(scope, &tours, self.now_s.into());
        scope.report_count(public_transport::ARRIVALS, shown);
        scope.report_count(public_transport::BUSES, tours.len());
        scope.report_count(public_transport::HELD_BUSES, holds.len());
        scope.report(public_transport::DELAY, mean(tours.iter().filter_map(Tour::late_s)).unwrap_or_default());
        scope.report(public_transport::OBSERVED_AT, self.now_s.into());
    }

    fn correct_times(&mut self, correction: &mut Correction) {
        correction.nested(self);
        let is_ahead = |at_s: u32| Time::from_seconds(f64::from(at_s) - READING_LEAD_MAX_S).is_ahead_of(correction.now);
        self.buses.retain(|_, bus| !is_ahead(bus.seen_s.max(bus.since_s).max(bus.stop_since_s)));
        self.phases.retain(|phase| !is_ahead(phase.until_s.max(phase.did.since_s)));
    }
}

impl PublicTransport {
    /// Keeps only the buses that report, so that the others are not predicted and take no space.
    fn forget_buses(&mut self, scope: &mut Scope<'_, Self>, twins: &BusTwins<'_>) {
        let now = scope.input_time();
        let is_silent = |seen_s: u32| i64::from(whole(now.seconds())) - i64::from(seen_s) > SILENT_MAX_S;
        self.buses.retain(|_, bus| !is_silent(bus.seen_s));
        if self.buses.len() >= BUSES_MAX && twins.len() > BUSES_MAX {
            scope.report_problem_in_any_mode(text::too_many_buses(BUSES_MAX, twins.len()));
        }
    }

    /// The buses that can be predicted, with their visits.
    fn tours<'a>(
        &mut self,
        scope: &mut Scope<'_, Self>,
        timetable: &'a Timetable,
        twins: &BusTwins<'a>,
    ) -> Vec<Tour<'a>> {
        let mut unknown = 0;
        let mut ambiguous = Vec::new();
        let mut tours = Vec::new();
        for (key, twin) in twins {
            let Some(bus) = self.buses.get_mut(key) else { continue };
            if bus.trip == 0 {
                // Its twin has the trip that it reported before the service followed it.
                bus.trip = trip_key(twin.trip_id().unwrap_or_default());
            }
            if bus.trip == trip_key("") {
                continue;
            }
            let journey = match timetable.journey(*twin, bus) {
                Ok(journey) => journey,
                Err(cause) => {
                    unknown += 1;
                    ambiguous.extend((cause == NoJourney::Ambiguous).then(|| twin.full_name()));
                    continue;
                }
            };
            let place = journey.pattern.place(bus.stop);
            if place.is_some_and(|place| place > 0) {
                bus.start_s = u32::try_from(journey.start_s).unwrap_or_default();
            }
            match place {
                None => scope.fall_back(*twin, text::NO_STOP),
                Some(place) if bus.is_stuck(&journey, place) => {
                    scope.fall_back(*twin, text::SAME_STOP);
                    continue;
                }
                Some(_) => {}
            }
            let mut tour = Tour::new(*twin, *bus, journey);
            tour.visits = self.forecast(&tour, timetable);
            tours.push(tour);
        }
        if let Some(first) = ambiguous.first() {
            scope.report_problem_in_any_mode(text::ambiguous_trip(first, DISTRICT_LABEL, ambiguous.len()));
        }
        scope.report_count(public_transport::UNKNOWN_TRIPS, unknown);
        tours
    }
}

impl Bus {
    fn is_back_from_outage(&self) -> bool {
        self.interval_s > 0 && self.gap_s > self.interval_s.saturating_mul(OUTAGE_INTERVALS).max(OUTAGE_S)
    }

    /// When it left the stop before, as far as its reports show.
    fn left_s(&self) -> u32 {
        if self.stop_since_s == 0 { self.since_s } else { self.stop_since_s }
    }

    /// Whether it should have left the stop at `place` long ago.
    fn is_stuck(&self, journey: &Journey<'_>, place: usize) -> bool {
        // It may wait at the end of the line for its next trip.
        let has_arrived = self.is_standing && place + 1 == journey.pattern.stops.len();
        if has_arrived || self.stop_since_s == 0 {
            return false;
        }
        let planned_s = if place == 0 { 0 } else { journey.departure_s(place) - journey.departure_s(place - 1) };
        let due_s = (i64::from(self.stop_since_s) + planned_s).max(journey.departure_s(place));
        i64::from(self.seen_s) > due_s + STUCK_AFTER_S
    }
}

fn cancellations(scope: &Scope<'_, PublicTransport>) -> Cancellations {
    let mut cancellations = Cancellations::default();
    for line in scope.all::<kinds::BusLine>() {
        cancellations.add(district_of_short(line.full_name()), line.get(bus_line::CANCELLATIONS).unwrap_or_default());
    }
    cancellations
}

fn explain_buses(scope: &mut Scope<'_, PublicTransport>, tours: &[Tour<'_>], twins: &BusTwins<'_>) {
    let mut predicted = BTreeSet::new();
    for tour in tours.iter().filter(|tour| !tour.visits.is_empty()) {
        let reason = match &tour.hold {
            Some(hold) => hold.reason.clone(),
            None if tour.can_be_held() => reason::timetable(&tour.journey.pattern.line),
            None => reason::tracked_only(),
        };
        scope.explain(tour.bus, reason);
        predicted.insert(tour.bus.full_name());
    }
    for bus in twins.values().filter(|bus| !predicted.contains(bus.full_name())) {
        scope.explain(*bus, reason::not_predicted());
    }
}

/// Two buses with one key are a problem, since their reports mix.
fn bus_twins<'a>(scope: &mut Scope<'a, PublicTransport>) -> BusTwins<'a> {
    let mut twins = BTreeMap::new();
    for bus in scope.all::<kinds::Bus>() {
        if let Some(other) = twins.insert(bus.key().checksum(), bus) {
            scope.report_problem_in_any_mode(text::same_key(other.full_name(), bus.full_name()));
        }
    }
    twins
}

/// Whether a bus confirms its desired departures, and so leaves no stop before them.
fn is_punctual(bus: Twin<'_, kinds::Bus>) -> bool {
    !items(bus.departures()).is_empty()
}

/// The items of a list; none if there is no list.
fn items(list: Option<&str>) -> Vec<serde_json::Value> {
    list.and_then(|list| serde_json::from_str(list).ok()).unwrap_or_default()
}

#[cfg(test)]
pub(crate) mod tests;
