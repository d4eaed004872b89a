//! The vehicles of a service and their tours: read from twins at the beginning of a run, and written at its end.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::kinds::fleet_vehicle::{self, ServiceProvided, ServiceStatus};
use kvarter_control::kinds::tour::{self, Status, text};
use kvarter_control::kinds::{FleetVehicle, Tour, Zone};
use kvarter_control::{Scope, Service, Time, Twin, listed, record_name};
use kvarter_conventions::Point;
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_routing::{Action, Area, Body, Stop, StopId, vehicle_record};
use serde_json::json;

use super::Errands;
use super::phones::Phones;
use crate::clock::LocalClock;

pub(crate) struct Roster<'a> {
    /// The vehicles' time, seconds since 1970: the cluster's clock, unless their reports are played back.
    pub(crate) now_s: f64,
    pub(crate) is_playback: bool,
    pub(crate) local_clock: LocalClock<'a>,
    /// All with the service's purpose.
    pub(crate) vehicles: Vec<Twin<'a, FleetVehicle>>,
    /// Of those that have reported a location, or are driven by phone.
    pub(crate) crews: Vec<Crew<'a>>,
    pub(crate) phones: Phones<'a>,
    /// Stops that were served lately, each with the index of its crew.
    pub(crate) served: BTreeMap<StopId, usize>,
    /// Vehicles whose stops or served stops do not decode.
    unreadable: Vec<&'a str>,
    zones: Vec<EmissionZone>,
}

/// A vehicle with its tour.
pub(crate) struct Crew<'a> {
    pub(crate) vehicle: Twin<'a, FleetVehicle>,
    pub(crate) place: Point,
    /// It takes new stops.
    pub(crate) is_on_duty: bool,
    /// The vehicle reports nothing, and its driver gets the tour by a link.
    pub(crate) is_by_phone: bool,
    /// A person has set its tour, which stays as it is.
    pub(crate) is_held: bool,
    /// End of its shift.
    pub(super) until_s: Option<f64>,
    /// Zones that it must not enter.
    pub(super) barred: Vec<Area>,
    pub(crate) body: Body,
    /// The stops that it has yet to serve.
    pub(crate) ahead: Vec<Stop>,
    /// Those that it has served since the last step.
    pub(crate) just_served: Vec<Stop>,
    /// Of a new tour.
    pub(super) estimate: Option<Estimate>,
    has_record: bool,
    recorded_estimate: Option<Estimate>,
    /// The whole tour, as in the record.
    recorded: Vec<Stop>,
    served: BTreeSet<StopId>,
}

#[derive(Clone, Copy)]
pub(crate) struct Estimate {
    pub(crate) length_m: f64,
    pub(crate) end_s: f64,
}

struct EmissionZone {
    area: Area,
    class_min: i64,
}

impl<'a> Roster<'a> {
    /// Also names the vehicles that get no stops for lack of reports.
    pub(super) fn read<S: Service>(scope: &mut Scope<'a, S>, purpose: ServiceProvided) -> Self {
        let mut vehicles = scope.twins::<FleetVehicle>();
        vehicles.retain(|vehicle| vehicle.service_provided() == Some(purpose));
        let playback = playback_time(&vehicles, scope.now);
        let mut roster = Self {
            now_s: playback.unwrap_or(scope.now).seconds(),
            is_playback: playback.is_some(),
            local_clock: LocalClock::of(scope),
            vehicles: vehicles.clone(),
            crews: Vec::new(),
            phones: Phones::read(scope, &vehicles),
            served: BTreeMap::new(),
            unreadable: Vec::new(),
            zones: scope.twins().into_iter().filter_map(EmissionZone::read).collect(),
        };
        for vehicle in vehicles {
            let gets_sheets = purpose == ServiceProvided::GarbageCollection && has_depot_and_shift(vehicle);
            if let Some(lack) = lack_of_reports(vehicle)
                && !gets_sheets
                && !roster.is_by_phone(vehicle)
            {
                scope.fall_back(vehicle, &text::no_new_stops(lack));
            }
            roster.add(vehicle, scope.find(&tour_name(vehicle)));
        }
        roster.update_names(scope);
        roster
    }

    /// Gives the bins on all tours their present names.
    pub(super) fn update_names<S: Service>(&mut self, scope: &Scope<'_, S>) {
        for Crew { ahead, just_served, recorded, .. } in &mut self.crews {
            for stop in ahead.iter_mut().chain(just_served).chain(recorded) {
                stop.subject = scope.present_name(&stop.subject).to_owned();
            }
        }
    }

    fn is_by_phone(&self, vehicle: Twin<'_, FleetVehicle>) -> bool {
        !is_connected(vehicle) && vehicle.place().is_some() && self.phones.has_link(vehicle.full_name())
    }

    /// Whether it has a binding tour for today, which was planned ahead.
    fn has_sheet(&self, vehicle: Twin<'_, FleetVehicle>) -> bool {
        let is_today = |at_s| self.local_clock.day(at_s) == self.local_clock.day(self.now_s);
        let cells = vehicle.cells(fleet_vehicle::PLANNED_TOURS);
        let (tours, _) = cells.as_chunks();
        tours.iter().any(|[begin, _, _, _, status, _]| status == "binding" && begin.as_f64().is_some_and(is_today))
    }

    fn add(&mut self, vehicle: Twin<'a, FleetVehicle>, record: Option<Twin<'a, Tour>>) {
        let is_by_phone = self.is_by_phone(vehicle);
        let marked_place = self.phones.last_stop(vehicle.full_name()).or(vehicle.place());
        let place = if is_by_phone {
            vehicle.location().or(marked_place)
        } else {
            // After its link has ended, a vehicle may still have stops and goods.
            vehicle.last_known(fleet_vehicle::LOCATION).or(record.and(marked_place))
        };
        let Some(place) = place else { return };
        let is_cancelled = record.is_some_and(|record| record.status() == Some(Status::Cancelled));
        let set_by_person = vehicle.overridden(fleet_vehicle::STOPS);
        let is_record_held = record.is_some_and(|record| record.overridden(tour::STOPS).is_some());
        let is_held = set_by_person.is_some() || is_record_held || is_cancelled;

        let in_record = if is_cancelled { None } else { record.and_then(|record| record.stops()) };
        let recorded = set_by_person.or(in_record).map_or(Some(Vec::new()), Stop::decode);
        let known = decode_ids(record.and_then(|record| record.served_stops()));
        let reported = decode_ids(vehicle.served_stops());
        if known.is_none() || reported.is_none() || recorded.is_none() {
            self.unreadable.push(vehicle.full_name());
        }
        let recorded = recorded.unwrap_or_default();
        let known = known.unwrap_or_default();
        let mut served = &known | &reported.unwrap_or_default();
        served.extend(self.phones.served(vehicle.full_name()));
        let is_just_served = |stop: &&Stop| served.contains(&stop.id) && !known.contains(&stop.id);

        let until_s = vehicle.number(fleet_vehicle::AVAILABLE_UNTIL).or_else(|| self.end_of_fixed_shift(vehicle));
        let is_in_shift = until_s.is_none_or(|until_s| until_s > self.now_s);
        let is_available =
            if is_by_phone { !self.has_sheet(vehicle) } else { is_working(vehicle) && vehicle.location().is_some() };
        let barred = self.barred(vehicle);
        self.served.extend(served.iter().map(|id| (*id, self.crews.len())));
        self.crews.push(Crew {
            vehicle,
            place,
            is_on_duty: is_available && is_in_shift && !is_held,
            is_by_phone,
            is_held,
            until_s,
            barred,
            body: Body::ANY,
            ahead: recorded.iter().filter(|stop| !served.contains(&stop.id)).cloned().collect(),
            just_served: recorded.iter().filter(is_just_served).cloned().collect(),
            estimate: None,
            has_record: record.is_some(),
            recorded_estimate: record.and_then(Estimate::read),
            recorded,
            served,
        });
    }

    /// `None` if the vehicle has no such shift on any day. Outside of it, a time that has passed.
    fn end_of_fixed_shift(&self, vehicle: Twin<'_, FleetVehicle>) -> Option<f64> {
        vehicle.shift_start()?;
        let shift = self.local_clock.fixed_shift(vehicle, self.local_clock.day(self.now_s));
        Some(shift.filter(|shift| shift.begin_s <= self.now_s).map_or(0.0, |shift| shift.end_s))
    }

    /// The zones that a vehicle must not enter.
    pub(crate) fn barred(&self, vehicle: Twin<'_, FleetVehicle>) -> Vec<Area> {
        let class = vehicle.emission_class().unwrap_or_default();
        self.zones.iter().filter(|zone| class < zone.class_min).map(|zone| zone.area.clone()).collect()
    }

    pub(crate) fn crew(&self, vehicle: &str) -> Option<&Crew<'a>> {
        self.crews.iter().find(|crew| crew.vehicle.full_name() == vehicle)
    }

    pub(crate) fn on_duty(&self) -> usize {
        self.crews.iter().filter(|crew| crew.is_on_duty).count()
    }

    /// The vehicles that are in a zone that bars them.
    pub(crate) fn in_barred_zones(&self) -> usize {
        self.crews.iter().filter(|crew| !crew.may_enter(crew.place)).count()
    }

    /// The stops with this action that were served since the last step.
    pub(crate) fn just_served(&self, action: Action) -> impl Iterator<Item = &Stop> {
        self.crews.iter().flat_map(|crew| &crew.just_served).filter(move |stop| stop.action == action)
    }

    /// By bin or job, its last stop on a tour, and the crew.
    pub(crate) fn planned(&self) -> BTreeMap<&str, (&Stop, &Crew<'a>)> {
        let mut planned = BTreeMap::new();
        for crew in &self.crews {
            for stop in crew.ahead.iter().filter(|stop| !stop.subject.is_empty()) {
                planned.insert(stop.subject.as_str(), (stop, crew));
            }
        }
        planned
    }

    /// Removes the stops that are not wanted any more, or not of this crew.
    pub(super) fn keep_only(&mut self, errands: &Errands<'_>) {
        for (index, crew) in self.crews.iter_mut().enumerate().filter(|(_, crew)| !crew.is_held) {
            let is_broken = crew.is_broken();
            let is_wanted = |stop: &Stop| match stop.action {
                Action::Unload => !is_broken,
                Action::Wait => crew.is_on_duty,
                Action::Empty | Action::PickUp | Action::Deliver => errands.get(&*stop.subject).is_some_and(|errand| {
                    errand.stops.iter().any(|(wanted, _)| wanted.action == stop.action)
                        && errand.carrier.map_or(crew.is_on_duty, |carrier| carrier == index)
                }),
            };
            crew.ahead.retain(|stop| !self.served.contains_key(&stop.id) && is_wanted(stop));
            crew.ahead.dedup_by(|one, other| one.action == Action::Unload && other.action == Action::Unload);
        }
    }

    /// Writes the tours, and sends them to the vehicles.
    pub(crate) fn publish<S: Service>(&self, scope: &mut Scope<'_, S>) {
        for crew in &self.crews {
            crew.publish(scope);
        }
        if !self.unreadable.is_empty() {
            let vehicles = listed(self.unreadable.iter().map(|name| (*name).to_owned()), self.unreadable.len());
            scope.report_problem(text::unreadable(vehicles));
        }
    }
}

impl Crew<'_> {
    pub(crate) fn may_enter(&self, place: Point) -> bool {
        !self.barred.iter().any(|zone| zone.contains(place))
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.is_on_duty && self.ahead.is_empty()
    }

    /// Of its present tour, when that was planned.
    pub(crate) fn expected(&self) -> Option<Estimate> {
        self.estimate.or(self.recorded_estimate)
    }

    /// From one stop of its recorded tour to the next.
    pub(super) fn mean_leg_m(&self) -> f64 {
        self.recorded_estimate.map_or(0.0, |estimate| estimate.length_m / self.recorded.len().max(1) as f64)
    }

    pub(crate) fn is_broken(&self) -> bool {
        self.vehicle.service_status() == Some(ServiceStatus::Broken)
    }

    fn publish<S: Service>(&self, scope: &mut Scope<'_, S>) {
        if !self.has_record && self.ahead.is_empty() {
            return;
        }
        let mut list = Stop::encode(&self.ahead);
        let mut served = Vec::new();
        // A tour is long, so it is not written again for each stop that is served.
        if list == Stop::encode(self.recorded.iter().filter(|stop| !self.served.contains(&stop.id))) {
            list = Stop::encode(&self.recorded);
            served.extend(self.recorded.iter().map(|stop| stop.id).filter(|id| self.served.contains(id)));
        }
        let mut content = vec![
            tour::STATUS.with(if self.ahead.is_empty() { Status::Done } else { Status::Underway }),
            tour::ASSIGNED_TO.with(self.vehicle.full_name()),
            tour::STOPS.with(&list),
            tour::SERVED_STOPS.with(&json!(served).to_string()),
            tour::STOPS_LEFT.with(i64::try_from(self.ahead.len()).unwrap_or(i64::MAX)),
        ];
        if let Some(estimate) = self.estimate
            && !self.ahead.is_empty()
        {
            content.push(tour::LENGTH.with(estimate.length_m.round() / 1e3));
            content.push(tour::EXPECTED_BY.with(estimate.end_s.round()));
        }
        scope.keep_record::<Tour>(&tour_name(self.vehicle), None, &content);
        if self.vehicle.last_known(fleet_vehicle::LOCATION).is_some() {
            scope.set(self.vehicle, fleet_vehicle::STOPS, &list);
        }
    }
}

impl Estimate {
    fn read(record: Twin<'_, Tour>) -> Option<Self> {
        Some(Self { length_m: record.length()? * 1e3, end_s: record.expected_by()? })
    }
}

impl EmissionZone {
    fn read(zone: Twin<'_, Zone>) -> Option<Self> {
        Some(Self { area: Area::from_geojson(zone.area()?)?, class_min: zone.emission_class_min()? })
    }
}

/// The time of the newest report, if the reports are played back: it is more than a day old, and older than its
/// vehicle's twin. A fleet that has fallen silent reported after its registration.
fn playback_time(vehicles: &[Twin<'_, FleetVehicle>], clock: Time) -> Option<Time> {
    let newest = vehicles.iter().max_by_key(|vehicle| vehicle.observed(fleet_vehicle::LOCATION))?;
    let observed = newest.observed(fleet_vehicle::LOCATION)?;
    (observed < clock.plus_seconds(-DAY_S) && observed < newest.registered()).then_some(observed)
}

/// Whether it has reported what a vehicle needs to get its stops through a gateway.
pub(crate) fn is_connected(vehicle: Twin<'_, FleetVehicle>) -> bool {
    lack_of_reports(vehicle).is_none()
}

pub(crate) fn has_depot_and_shift(vehicle: Twin<'_, FleetVehicle>) -> bool {
    vehicle.place().is_some() && vehicle.shift_start().is_some()
}

fn lack_of_reports(vehicle: Twin<'_, FleetVehicle>) -> Option<&'static str> {
    if vehicle.has_gateway() == Some(false) {
        Some(text::NO_GATEWAY)
    } else if vehicle.last_known(fleet_vehicle::LOCATION).is_none() {
        Some(text::NO_LOCATION)
    } else if vehicle.service_status().is_none() {
        Some(text::NO_STATUS)
    } else {
        None
    }
}

fn is_working(vehicle: Twin<'_, FleetVehicle>) -> bool {
    matches!(vehicle.service_status(), Some(ServiceStatus::OnRoute | ServiceStatus::Parked))
}

/// `None`: there is a list, but it does not decode.
fn decode_ids(list: Option<&str>) -> Option<BTreeSet<StopId>> {
    list.map_or(Some(BTreeSet::new()), |list| serde_json::from_str(list).ok())
}

fn tour_name(vehicle: Twin<'_, FleetVehicle>) -> String {
    record_name(&vehicle_record("tour", &vehicle.key().to_string()))
}
