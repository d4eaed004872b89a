//! New tours from where the vehicles are, while they are searched for and until the crews have them.

use std::collections::BTreeMap;

use kvarter_control::DeviceKey;
use kvarter_control::kinds::fleet_vehicle::ServiceProvided;
use kvarter_conventions::Point;
use kvarter_routing::{Action, Arrival, Stop, StopId, Task, TourStep, Vehicle};

use super::roster::Estimate;
use super::{Conditions, Crew, Errand, Errands, Roster, SHIFT_S, STOPS_MAX, Search};

/// What `stops` and `servedStops` of the kinds `tour` and `fleet_vehicle` can hold.
const TOUR_BYTES_MAX: usize = 12_800;
const TOUR_STOPS_MAX: usize = 200;

/// A vehicle keeps its next stop if that is nearer than this time.
const SETTLED_S: f64 = 180.0;

pub(super) struct Draft {
    pub(super) situation: u64,
    /// Those on duty.
    pub(super) crews: usize,
    /// Errands beyond [`STOPS_MAX`].
    pub(super) left_out: usize,
    pub(super) search: Search,
    /// By vehicle of the problem.
    starts: Vec<Start>,
    /// By task of the problem.
    errands: Vec<Errand>,
}

struct Start {
    vehicle: DeviceKey,
    /// The stop that it keeps.
    next: Option<Stop>,
    depot: Option<Point>,
    at_s: f64,
}

impl Draft {
    pub(super) fn new(situation: u64, roster: &Roster<'_>, errands: &Errands<'_>, conditions: &Conditions) -> Self {
        let mut errands = errands.clone();
        for stop in roster.crews.iter().filter(|crew| crew.is_held).flat_map(|crew| &crew.ahead) {
            errands.remove(&*stop.subject);
        }
        let longest =
            errands.values().flat_map(|errand| &errand.stops).map(|(stop, _)| Stop::encode([stop]).len()).max();
        let steps_max = (TOUR_BYTES_MAX / longest.unwrap_or(1)).min(TOUR_STOPS_MAX) - 2;
        let mut starts = Vec::new();
        let mut vehicles = Vec::new();
        for (index, crew) in roster.crews.iter().enumerate() {
            let mut vehicle = vehicle(crew, roster.now_s);
            let carried = errands.values().filter(|errand| errand.carrier == Some(index));
            vehicle.load -= carried.flat_map(|errand| &errand.stops).map(|(_, visit)| visit.load).sum::<f64>();
            let next_errand = crew.ahead.first().and_then(|stop| errands.get_mut(&*stop.subject));
            let next = next_errand.and_then(|errand| keep_if_near(errand, &mut vehicle, index, conditions.speed_m_s));
            if crew.is_by_phone && crew.is_on_duty {
                keep_errands(crew, index, &mut errands);
            }
            starts.push(Start { vehicle: crew.vehicle.key(), next, depot: vehicle.depot, at_s: roster.now_s });
            vehicles.push(vehicle);
        }
        let crews = roster.on_duty();
        let is_open = |errand: &Errand| !errand.stops.is_empty() && (crews > 0 || errand.carrier.is_some());
        let mut errands: Vec<Errand> = errands.into_values().filter(is_open).collect();
        errands.sort_by(|one, other| other.prize_m.total_cmp(&one.prize_m));
        errands.sort_by_key(|errand| errand.carrier.is_none());
        let errands_max = STOPS_MAX / errands.iter().map(|errand| errand.stops.len()).max().unwrap_or(1);
        let left_out = errands.len().saturating_sub(errands_max);
        errands.truncate(errands_max);
        let task = |errand: &Errand| Task {
            visits: errand.stops.iter().map(|(_, visit)| *visit).collect(),
            prize_m: errand.prize_m,
            vehicle: errand.carrier,
        };
        let tasks = errands.iter().map(task).collect();
        let search = Search::new(conditions, vehicles, tasks, steps_max);
        Self { situation, crews, left_out, search, starts, errands }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.search.tours().is_some()
    }

    /// Gives the crews their tours. These may have stops that were served or withdrawn during the search.
    pub(super) fn hand_out(&self, roster: &mut Roster<'_>, arrivals: &mut BTreeMap<StopId, Arrival>) {
        let Some(tours) = self.search.tours() else { return };
        for (start, tour) in self.starts.iter().zip(tours) {
            let is_own = |crew: &&mut Crew<'_>| crew.vehicle.key() == start.vehicle && !crew.is_held;
            let Some(crew) = roster.crews.iter_mut().find(is_own) else { continue };
            let stop = |(number, step): (usize, &TourStep)| match *step {
                TourStep::Visit { task, visit } => Some(self.errands[task].stops[visit].0.clone()),
                TourStep::Unload => {
                    let id = StopId::of(&format!("unload {} {} {number}", start.vehicle, start.at_s));
                    Some(Stop::new(id, Action::Unload, "", start.depot?))
                }
            };
            let mut stops: Vec<Stop> = start.next.iter().cloned().collect();
            for (step, arrival) in tour.steps.iter().enumerate().zip(&tour.arrivals) {
                let Some(stop) = stop(step) else { continue };
                arrivals.insert(stop.id, *arrival);
                stops.push(stop);
            }
            // A vehicle without work continues to its depot, or to where it is to wait.
            if crew.ahead.is_empty() || stops.iter().chain(&crew.ahead).any(|stop| !stop.subject.is_empty()) {
                crew.ahead = stops;
                crew.estimate = Some(Estimate { length_m: tour.length_m, end_s: tour.end_s });
            }
        }
    }
}

/// A phone may be in a dead spot while its driver goes on, so no other vehicle gets what it has been given.
fn keep_errands(crew: &Crew<'_>, index: usize, errands: &mut Errands<'_>) {
    for stop in &crew.ahead {
        if let Some(errand) = errands.get_mut(&*stop.subject) {
            errand.carrier = Some(index);
        }
    }
}

/// Takes the first stop out of the search if the vehicle of the crew `index` is about to reach it. The vehicle then
/// starts from there.
fn keep_if_near(errand: &mut Errand, vehicle: &mut Vehicle, index: usize, speed_m_s: f64) -> Option<Stop> {
    let &(_, visit) = errand.stops.first()?;
    let begin_s = visit.earliest_s.max(vehicle.from_s + vehicle.place.distance_m(visit.place) / speed_m_s);
    if begin_s >= vehicle.from_s + SETTLED_S {
        return None;
    }
    vehicle.place = visit.place;
    vehicle.from_s = begin_s + visit.stand_s;
    vehicle.load += visit.load;
    vehicle.body.aboard |= visit.kinds;
    errand.carrier = Some(index);
    let (stop, _) = errand.stops.remove(0);
    Some(stop)
}

/// Without the goods of jobs. A crew that is not on duty has no time, so it only delivers what it has.
fn vehicle(crew: &Crew<'_>, now_s: f64) -> Vehicle {
    let collects = crew.vehicle.service_provided() == Some(ServiceProvided::GarbageCollection);
    Vehicle {
        place: crew.place,
        from_s: now_s,
        load: if collects { crew.vehicle.cargo_volume().unwrap_or_default() } else { 0.0 },
        until_s: if crew.is_on_duty { crew.until_s.unwrap_or(now_s + SHIFT_S) } else { now_s },
        capacity: crew.vehicle.cargo_volume_capacity().unwrap_or(f64::INFINITY),
        depot: collects.then(|| crew.vehicle.place().unwrap_or(crew.place)),
        barred: crew.barred.clone(),
        body: crew.body,
    }
}
