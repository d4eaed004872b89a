//! A bus on its way, and the prediction of its visits at the stops ahead.

use kvarter_control::Twin;
use kvarter_control::kinds::{self, bus};
use kvarter_routing::Cancellations;
use serde_json::json;

use super::connections::Hold;
use super::timetable::{Journey, Timetable};
use super::{AHEAD_S, Bus, PublicTransport, is_punctual, items};

/// Buses report every ten seconds, so what they do is seen so much later on average.
pub(super) const SEEN_AFTER_S: i64 = 5;
/// A bus turns at the end of its line in this time.
const TURN_S: i64 = 60;
/// The least part of a running time that is left for a bus which is slower than expected.
const REST: f32 = 0.1;

pub(super) struct Tour<'a> {
    pub(super) bus: Twin<'a, kinds::Bus>,
    state: Bus,
    pub(super) journey: Journey<'a>,
    /// Whether the bus leaves no stop before its desired departure.
    is_punctual: bool,
    /// Its desired departures from the stops of this trip, as of the previous decision.
    pub(super) ordered_s: Vec<i64>,
    pub(super) hold: Option<Hold>,
    pub(super) visits: Vec<Visit<'a>>,
}

/// A predicted visit of a bus at a stop.
#[derive(Clone, Copy)]
pub(super) struct Visit<'a> {
    pub(super) journey: Journey<'a>,
    pub(super) place: usize,
    pub(super) arrives_s: i64,
    /// When it can leave, which may have passed.
    pub(super) ready_s: i64,
    pub(super) leaves_s: i64,
}

impl<'a> Tour<'a> {
    /// Without visits.
    pub(super) fn new(bus: Twin<'a, kinds::Bus>, state: Bus, journey: Journey<'a>) -> Self {
        let ordered_s = match &items(bus.setting(bus::DEPARTURES))[..] {
            [trip, times @ ..] if trip == journey.id => times.iter().filter_map(serde_json::Value::as_i64).collect(),
            _ => Vec::new(),
        };
        Self { bus, state, journey, is_punctual: is_punctual(bus), ordered_s, hold: None, visits: Vec::new() }
    }

    /// Whether desired departures can reach the bus.
    pub(super) fn can_be_held(&self) -> bool {
        self.bus.tracked_only() != Some(true)
    }

    /// The trip, and when the bus may leave each of its stops.
    pub(super) fn departures(&self) -> String {
        let places = 0..self.journey.pattern.stops.len();
        let times = places.map(|place| json!(self.journey.departure_s(place).max(self.held_until_s(place))));
        serde_json::Value::Array(std::iter::once(json!(self.journey.id)).chain(times).collect()).to_string()
    }

    /// No stop announces a visit that the operator has cancelled, and no bus waits for one.
    pub(super) fn drop_cancelled_visits(&mut self, timetable: &Timetable, cancellations: &Cancellations) {
        self.visits.retain(|visit| !timetable.is_cancelled(&visit.journey, visit.place, cancellations));
    }

    /// Zero if it waits for nobody at this stop of its trip.
    fn held_until_s(&self, place: usize) -> i64 {
        self.hold.as_ref().filter(|hold| hold.place == place).map_or(0, |hold| hold.until_s)
    }

    /// Behind the timetable at its next stop; `None` before the trip begins.
    pub(super) fn late_s(&self) -> Option<f64> {
        let next = self.visits.first().filter(|visit| visit.place > 0)?;
        Some((next.arrives_s - next.journey.arrival_s(next.place)) as f64)
    }
}

impl<'a> Visit<'a> {
    /// `{district}/{device}`
    pub(super) fn stop(&self) -> &'a str {
        &self.journey.pattern.stops[self.place]
    }

    pub(super) fn line(&self) -> &str {
        &self.journey.pattern.line
    }

    pub(super) fn head_sign(&self) -> &str {
        self.journey.pattern.head_sign(self.place)
    }

    pub(super) fn has_pickup(&self) -> bool {
        self.journey.pattern.has_pickup(self.place)
    }

    pub(super) fn has_drop_off(&self) -> bool {
        self.journey.pattern.has_drop_off(self.place)
    }
}

impl PublicTransport {
    /// The visits of a bus at its next stops, on this trip and on those after it.
    pub(super) fn forecast<'a>(&self, tour: &Tour<'a>, timetable: &'a Timetable) -> Vec<Visit<'a>> {
        let now_s = i64::from(self.now_s);
        let mut journey = tour.journey;
        let mut visits = Vec::new();
        let Some(mut place) = journey.pattern.place(tour.state.stop) else { return visits };
        let mut arrives_s = i64::from(tour.state.since_s) - SEEN_AFTER_S;
        if !tour.state.is_standing && place > 0 {
            let run_s = self.run_s(&journey, place, now_s);
            let left_s = i64::from(tour.state.left_s()) - SEEN_AFTER_S;
            arrives_s = left_s + whole_s(run_s);
            // Without a delay it may be on time, and passengers would miss it if it were announced as late.
            let due_s = journey.arrival_s(place) + tour.bus.delay().unwrap_or_default();
            if tour.state.is_first_seen && left_s < due_s {
                arrives_s = arrives_s.min(due_s);
            }
            arrives_s = arrives_s.max(now_s + whole_s(run_s * REST));
        }
        loop {
            let stand_s = if place == 0 { 0 } else { whole_s(self.stretch(&journey, place).stand_s) };
            let mut ready_s = arrives_s + stand_s;
            if place == 0 || tour.is_punctual {
                ready_s = ready_s.max(journey.departure_s(place));
            }
            let held_until_s = if journey.trip == tour.journey.trip { tour.held_until_s(place) } else { 0 };
            let leaves_s = ready_s.max(now_s).max(held_until_s);
            visits.push(Visit { journey, place, arrives_s, ready_s, leaves_s });
            if arrives_s > now_s + AHEAD_S {
                return visits;
            }
            if place + 1 < journey.pattern.stops.len() {
                place += 1;
                arrives_s = leaves_s + whole_s(self.run_s(&journey, place, leaves_s));
            } else {
                let Some(next) = timetable.next(&journey) else { return visits };
                journey = next;
                place = 0;
                arrives_s = leaves_s + TURN_S;
            }
        }
    }

    /// Time from the stop before.
    fn run_s(&self, journey: &Journey<'_>, place: usize, at_s: i64) -> f32 {
        let stretch = self.stretch(journey, place);
        (stretch.expected_s(self.slowness, at_s) - stretch.stand_s).max(0.0)
    }
}

#[expect(clippy::cast_possible_truncation, reason = "minutes")]
fn whole_s(duration_s: f32) -> i64 {
    duration_s.round() as i64
}
