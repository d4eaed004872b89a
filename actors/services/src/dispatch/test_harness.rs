//! Vehicles for the tests of the services that dispatch them.

use kvarter_control::kinds::fleet_vehicle::{self, ServiceProvided, ServiceStatus};
use kvarter_control::kinds::{self, FleetVehicle, link, logbook};
use kvarter_control::test_harness::{Harness, at};
use kvarter_routing::{Logbook, Stop};

/// Registers a parked vehicle, which reports its place.
pub(crate) fn add_vehicle(city: &mut Harness, name: &str, purpose: ServiceProvided, metres: f64) {
    city.register::<FleetVehicle>(name, Some(at(metres)));
    city.set(name, fleet_vehicle::SERVICE_PROVIDED, purpose);
    city.report(name, fleet_vehicle::SERVICE_STATUS, ServiceStatus::Parked);
    drive(city, name, metres);
}

pub(crate) fn drive(city: &mut Harness, vehicle: &str, metres: f64) {
    city.report(vehicle, fleet_vehicle::LOCATION, at(metres));
}

/// Lets the service see everything, and hand out its tours.
pub(crate) fn plan(city: &mut Harness) {
    for _ in 0..5 {
        city.run();
        city.compute();
    }
}

pub(crate) fn stops(city: &Harness, vehicle: &str) -> Vec<Stop> {
    city.ordered(vehicle, fleet_vehicle::STOPS).map_or(Vec::new(), |list| Stop::decode(list).unwrap())
}

/// The stops in words.
pub(crate) fn tour(city: &Harness, vehicle: &str) -> Vec<String> {
    let in_words = |stop: &Stop| format!("{:?} {}", stop.action, stop.subject).trim().to_owned();
    stops(city, vehicle).iter().map(in_words).collect()
}

/// A vehicle has served the first so many of its stops.
pub(crate) fn serve(city: &mut Harness, vehicle: &str, count: usize) {
    let stops = &stops(city, vehicle)[..count];
    let ids: Vec<u64> = stops.iter().map(|stop| stop.id.0).collect();
    city.report(vehicle, fleet_vehicle::SERVED_STOPS, &format!("{ids:?}"));
    city.report(vehicle, fleet_vehicle::LOCATION, stops[count - 1].place);
}

pub(crate) fn give_link(city: &mut Harness, vehicle: &str) {
    city.register::<kinds::Link>("city/link", None);
    city.set("city/link", link::STATUS, link::Status::Active);
    city.set("city/link", link::VEHICLE, vehicle);
}

/// As the portal shows them.
pub(crate) fn recorded_stops(city: &Harness, vehicle: &str) -> Vec<Stop> {
    let name = format!("city/tour-{}", vehicle.replace('/', "--"));
    if !city.names::<kinds::Tour>().contains(&name) {
        return Vec::new();
    }
    Stop::decode(city.in_force(&name, kinds::tour::STOPS).unwrap()).unwrap()
}

/// The driver marks these stops now, in place of all earlier marks.
pub(crate) fn mark(city: &mut Harness, vehicle: &str, served: &[Stop], inaccessible: &[Stop]) {
    let now_s = city.now.0 / 1_000_000;
    let marks = Logbook {
        served: served.iter().map(|stop| (stop.id, now_s)).collect(),
        inaccessible: inaccessible.iter().map(|stop| (stop.id, now_s, stop.subject.clone())).collect(),
    };
    let lists = marks.encode().unwrap();
    let name = format!("city/logbook-{}", vehicle.replace('/', "--"));
    if !city.names::<kinds::Logbook>().contains(&name) {
        city.register::<kinds::Logbook>(&name, None);
    }
    city.set(&name, logbook::SERVED, &lists[0]);
    city.set(&name, logbook::INACCESSIBLE, &lists[1]);
    city.set(&name, logbook::LAST_STOP, served.iter().chain(inaccessible).last().unwrap().place);
}
