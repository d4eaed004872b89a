//! Equal seeds give equal traces, every kind reports, and memory stays small.
use std::collections::BTreeSet;

use jiff::SignedDuration;
use proptest::prelude::*;

use super::*;
use crate::city::plan::UTILITIES;
use crate::order::tests::order;
use crate::order::{LEVEL_ARGUMENT, SET_LEVEL};
use crate::signal::Value;

fn start() -> Timestamp {
    "2025-03-03T00:00:00Z".parse().unwrap()
}

fn options(fault_profile: FaultProfile) -> CityOptions {
    CityOptions { seed: 7, preset: Preset::Village, devices: Some(250), fault_profile, scenario: None, streets: None }
}

/// Fault settings with which every fault occurs within an hour.
fn wild() -> FaultProfile {
    FaultProfile {
        late: 0.1,
        duplicates: 0.1,
        outages: 2.0,
        stuck: 0.2,
        out_of_range: 0.1,
        wrong_unit: 0.1,
        poison: 0.05,
        ..FaultProfile::measured()
    }
}

/// The trace of more than an hour, in steps of these lengths in milliseconds, with commands in between.
fn trace(seed: u64, steps_ms: &[i64]) -> Vec<TimedReading> {
    let mut world = World::city(&CityOptions { seed, ..options(wild()) }, start());
    let (mut readings, mut at, end) = (Vec::new(), start(), start() + SignedDuration::from_mins(70));
    let mut ordered = start() + SignedDuration::from_mins(20);
    for step_ms in steps_ms.iter().cycle() {
        let next = (at + SignedDuration::from_millis(*step_ms)).min(end);
        while ordered <= next {
            world.step(ordered, &mut readings);
            let order = order(SET_LEVEL, &[(LEVEL_ARGUMENT, Argument::Number(30.0))]);
            world.execute(DeviceIndex(3), &order, ordered, &mut readings).unwrap();
            ordered += SignedDuration::from_mins(15);
        }
        world.step(next, &mut readings);
        at = next;
        if at == end {
            break;
        }
    }
    readings
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, ..ProptestConfig::default() })]

    #[test]
    fn the_trace_does_not_depend_on_the_steps(steps_ms in prop::collection::vec(1_000..900_000_i64, 1..8), seed in 0..100_u64) {
        prop_assert_eq!(trace(seed, &[70 * 60_000]), trace(seed, &steps_ms));
    }
}

#[test]
fn the_seed_determines_the_trace() {
    assert_eq!(trace(7, &[60_000]), trace(7, &[60_000]));
    assert_ne!(trace(7, &[60_000]), trace(8, &[60_000]));
}

#[test]
fn a_city_goes_on_from_any_moment_as_if_it_had_run_before() {
    let run = |from: Timestamp| {
        let mut readings = Vec::new();
        World::city(&options(FaultProfile::default()), from)
            .step(start() + SignedDuration::from_hours(9), &mut readings);
        readings
    };
    let middle = start() + SignedDuration::from_mins(317);
    // Streets and the lanes of junctions are reported after each start, and cars are counted from then on.
    let after_start =
        [Signal::TrafficSignalPhaseLanes, Signal::TrafficSignalPhaseGreenMin, Signal::TrafficSignalLaneCounts];
    // Buses are on time at each start, vehicles at their depot, and stations as on the first day.
    let from_start =
        [SimulatedKind::RoadSegment, SimulatedKind::Bus, SimulatedKind::FleetVehicle, SimulatedKind::SharingStation];
    // Stores of heat and water begin at their usual levels.
    let from_start =
        [&from_start[..], &UTILITIES.map(|(kind, _)| kind), &[SimulatedKind::Building, SimulatedKind::HeatMeter]]
            .concat();
    let is_regular =
        |reading: &TimedReading| !from_start.contains(&reading.signal.kind()) && !after_start.contains(&reading.signal);
    let expected: Vec<_> =
        run(start()).into_iter().filter(|reading| reading.observed >= middle && is_regular(reading)).collect();
    let rest: Vec<_> = run(middle).into_iter().filter(is_regular).collect();
    let close = |one: &Value, other: &Value| match (one, other) {
        // A charger's energy is summed at other moments, and so rounded differently.
        (Value::Number(one), Value::Number(other)) => (one - other).abs() < 0.011,
        (one, other) => one == other,
    };
    assert_eq!(rest.len(), expected.len());
    for (one, other) in rest.iter().zip(&expected) {
        let same = (one.observed, one.device, one.signal) == (other.observed, other.device, other.signal);
        assert!(same && close(&one.value, &other.value), "{one:?} {other:?}");
    }
}

#[test]
fn the_first_values_of_a_meter_include_those_that_it_reports_daily() {
    let mut world = World::city(&options(FaultProfile::default()), start());
    let first = world.first_values(0..world.device_count());
    let mut later = Vec::new();
    world.step(start() + SignedDuration::from_hours(24), &mut later);
    let of_meters = |readings: &[TimedReading]| -> BTreeSet<(u32, Signal)> {
        let own = readings.iter().filter(|reading| reading.signal.kind() == SimulatedKind::ElectricityMeter);
        own.map(|reading| (reading.device.0, reading.signal)).collect()
    };
    assert!(first.iter().any(|reading| reading.signal == Signal::ElectricityMeterConnected));
    assert_eq!(of_meters(&first), of_meters(&later));
}

#[test]
fn every_kind_reports_every_signal_within_a_day_and_within_its_range() {
    let mut world = World::city(&options(FaultProfile::default()), start());
    let mut readings = Vec::new();
    world.step(start() + SignedDuration::from_hours(24), &mut readings);
    let seen: BTreeSet<Signal> = readings.iter().map(|reading| reading.signal).collect();
    // People only report problems.
    let kinds = world.devices().map(|device| device.kind).filter(|kind| *kind != SimulatedKind::CitizenReports);
    let kinds: BTreeSet<_> = kinds.collect();
    let regular = Signal::ALL.into_iter().filter(|signal| kinds.contains(&signal.kind()));
    let missing: Vec<_> = regular.filter(|signal| !seen.contains(signal)).collect();
    assert!(missing.is_empty(), "{missing:?}");
    for reading in &readings {
        assert_ne!(reading.value, Value::Poison, "{reading:?}");
        assert_eq!(world.kind(reading.device), reading.signal.kind());
        if let (Some(number), Some((minimum, maximum))) = (reading.value.number(), reading.signal.range()) {
            assert!((minimum..=maximum).contains(&number), "{reading:?}");
        }
    }
    assert!(readings.is_sorted_by_key(|reading| reading.observed));
    let repeated = |pair: &[TimedReading]| pair[0].observed == pair[1].observed && pair[0].signal == pair[1].signal;
    assert!(!readings.windows(2).any(|pair| repeated(pair) && pair[0].device == pair[1].device));
}

#[test]
fn a_city_of_a_million_devices_begins_at_once() {
    let million = CityOptions { preset: Preset::Aarhus, devices: Some(1_000_000), ..options(FaultProfile::measured()) };
    let mut world = World::city(&million, start());
    let segments = million.device_count(SimulatedKind::RoadSegment);
    let added = [SimulatedKind::BusStop, SimulatedKind::FleetVehicle, SimulatedKind::SharingStation]
        .into_iter()
        .chain(UTILITIES.map(|(kind, _)| kind));
    assert_eq!(world.device_count(), 1_000_000 + segments + added.map(|kind| world.city.plan.count(kind)).sum::<u32>());
    assert!((20_000..60_000).contains(&segments), "{segments}");
    let mut readings = Vec::new();
    world.step(start() + SignedDuration::from_secs(1), &mut readings);
    assert!(readings.len() > 500, "{}", readings.len());
}

#[test]
fn each_street_reports_once() {
    let mut world = World::city(&options(FaultProfile::default()), start());
    let mut readings = Vec::new();
    world.step(start() + SignedDuration::from_hours(30), &mut readings);
    readings.retain(|reading| reading.signal.kind() == SimulatedKind::RoadSegment);
    let segments = options(FaultProfile::default()).device_count(SimulatedKind::RoadSegment);
    assert_eq!(readings.len(), 8 * segments as usize, "eight values of each");
    let line = readings.iter().find(|reading| reading.signal == Signal::RoadSegmentLocation).unwrap();
    let Value::Text(text) = &line.value else { panic!("a geometry is a text") };
    let line: serde_json::Value = serde_json::from_str(text).unwrap();
    assert!(line["type"] == "LineString" && line["coordinates"].as_array().unwrap().len() >= 2, "{text}");
}
