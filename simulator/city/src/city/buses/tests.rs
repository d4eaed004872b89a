//! How punctual buses are, and that it does not matter how often they are advanced.

use jiff::SignedDuration;

use super::*;
use crate::city::SimulatedCity;
use crate::city::fault_profile::FaultProfile;
use crate::city::preset::Preset;

/// A workday in a town with some lines.
fn town() -> SimulatedCity {
    let plan = Plan::new("town", 5, Preset::Aarhus.centre(), Preset::Aarhus.counts().scaled(30_000)).with_segments();
    SimulatedCity::new(plan, at(0.0), &[], FaultProfile::default(), None)
}

/// An hour of Tuesday, 2026-03-03.
fn at(hour: f64) -> Timestamp {
    moment_of(20_515, hour)
}

/// All arrivals up to an hour.
fn arrivals(town: &mut SimulatedCity, from_h: f64, until_h: f64) -> Vec<BusArrival> {
    let (mut now, mut arrivals) = (at(from_h), Vec::new());
    while now < at(until_h) {
        let next = now + SignedDuration::from_mins(10);
        town.drive_buses(next);
        arrivals.extend(town.buses.arrivals(&town.plan, now, next));
        now = next;
    }
    arrivals
}

#[test]
fn buses_are_about_on_time_and_some_are_late() {
    let arrivals = arrivals(&mut town(), 0.0, 24.0);
    let mut late_s: Vec<f64> = arrivals.iter().map(|one| one.at.duration_since(one.scheduled).as_secs_f64()).collect();
    late_s.sort_by(f64::total_cmp);
    let of = |percent: usize| late_s[late_s.len() * percent / 100];
    assert!(late_s.len() > 5_000 && of(50).abs() < 90.0, "half of {} are {} s late", late_s.len(), of(50));
    assert!((10.0..600.0).contains(&of(95)) && of(10) < 0.0, "{} to {} s", of(10), of(95));
}

#[test]
fn bus_positions_do_not_depend_on_the_step_size() {
    let (mut often, mut once) = (town(), town());
    let seen = arrivals(&mut often, 0.0, 8.0);
    once.drive_buses(at(8.0));
    let places =
        |town: &SimulatedCity| (0..20).map(|bus| format!("{:?}", town.buses.whereabouts(bus, at(8.0)))).collect();
    let [often, once]: [Vec<String>; 2] = [places(&often), places(&once)];
    assert!(seen.len() > 500 && often == once);
}

#[test]
fn a_bus_does_not_leave_before_its_commanded_time() {
    let mut town = town();
    town.drive_buses(at(8.0));
    let visit = *town.buses.current(0);
    let (trip, pattern) = town.buses.trip(0, &visit);
    let (id, last) = (trip.id.clone(), pattern.stops.len());
    let until_s = at(9.0).as_second();
    let mut departures = vec![serde_json::json!(id)];
    departures.extend((0..last).map(|_| serde_json::json!(until_s)));
    town.buses.hold(0, &serde_json::Value::Array(departures).to_string(), at(8.0));
    town.drive_buses(at(8.9));
    let held = town.buses.whereabouts(0, at(8.9)).unwrap();
    assert!(held.is_standing && held.trip == id && held.stop <= visit.stop + 1, "{held:?}");
    town.drive_buses(at(9.1));
    assert_ne!(town.buses.whereabouts(0, at(9.1)).unwrap().stop, held.stop);
}

#[test]
fn the_timetable_has_every_trip_once() {
    let town = town();
    let records = town.buses.records(&town.plan, at(0.0));
    let of = |record: &Record, name: &str| -> Vec<serde_json::Value> {
        let list = &record.content.iter().find(|(attribute, _)| *attribute == name).unwrap().1;
        serde_json::from_str(list.text().expect("a list is a text")).unwrap()
    };
    let mut trips = BTreeSet::new();
    for record in &records {
        assert_eq!(of(record, "stops").len(), of(record, "arrivalTimes").len());
        let own = of(record, "trips");
        assert!(own.chunks(3).all(|trip| trips.insert(trip[0].as_str().unwrap().to_owned())));
    }
    assert!(trips.len() > 300 && trips.contains("town-1-0-1"), "{}", trips.len());
}
