//! Devices have stable names, and places that fit their kind.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use proptest::prelude::*;

use super::*;
use crate::city::preset::Preset;

static VILLAGE: LazyLock<Plan> = LazyLock::new(|| plan(Preset::Village));
static AARHUS: LazyLock<Plan> = LazyLock::new(|| plan(Preset::Aarhus));

fn plan(preset: Preset) -> Plan {
    Plan::new(preset.name(), 7, preset.centre(), preset.counts())
}

#[test]
fn names_are_unique_and_stay_the_same() {
    let devices: Vec<_> = (0..VILLAGE.device_count()).map(|device| VILLAGE.describe(DeviceIndex(device))).collect();
    let names: BTreeSet<_> = devices.iter().map(|device| &device.name).collect();
    assert_eq!(names.len(), devices.len());
    assert_eq!(devices[3], plan(Preset::Village).describe(DeviceIndex(3)));
    assert_eq!(devices[3].name, "districts/village-0/devices/luminaire-3");
    assert!(!devices[3].labels["street"].is_empty());
    // Guides name some devices.
    assert!(
        ["luminaire-1", "electricity-meter-0"]
            .iter()
            .all(|one| names.contains(&format!("districts/village-0/devices/{one}")))
    );
}

#[test]
fn no_district_is_above_what_the_cluster_allows() {
    for plan in [&*AARHUS, &plan(Preset::Copenhagen)] {
        let mut districts: BTreeMap<District, u32> = BTreeMap::new();
        for device in (0..plan.device_count()).map(DeviceIndex) {
            let (kind, ordinal) = plan.role(device);
            *districts.entry(plan.district(kind, ordinal)).or_default() += 1;
        }
        let largest = districts.values().max();
        assert!(largest.is_some_and(|devices| *devices < 10_000), "{largest:?} in {}", plan.name);
        assert!(districts.len() > 50);
    }
}

#[test]
fn lamps_are_thirty_to_forty_metres_apart() {
    for plan in [&*VILLAGE, &*AARHUS] {
        let spacing_m = plan.streets_m() / f64::from(plan.count(SimulatedKind::Luminaire));
        assert!((30.0..40.0).contains(&spacing_m), "{spacing_m} m in {}", plan.name);
    }
    let lamp = |ordinal| AARHUS.beside_street(SimulatedKind::Luminaire, ordinal);
    let near = (0..1_000).filter(|ordinal| lamp(*ordinal).distance(lamp(ordinal + 1)) < 60.0).count();
    assert!(near > 700, "{near} of 1000 lamps are beside the next one");
}

#[test]
fn signals_are_where_main_roads_meet() {
    let segments = |signal: Ordinal| {
        let crossing = AARHUS.town.signals[signal as usize];
        let segments = AARHUS.town.streets.network.segments.iter();
        segments.filter(|segment| segment.ends.contains(&crossing)).collect::<Vec<_>>()
    };
    for signal in 0..AARHUS.count(SimulatedKind::TrafficSignal) {
        let busy = segments(signal).iter().filter(|segment| segment.class <= RoadClass::Collector).count();
        assert!(busy >= 2, "signal {signal}");
    }
}

#[test]
fn signals_are_apart() {
    let crossings = &AARHUS.town.streets.network.crossings;
    let places: Vec<Spot> = AARHUS.town.signals.iter().map(|crossing| crossings[*crossing as usize]).collect();
    for (number, place) in places.iter().enumerate() {
        let nearest = places[..number].iter().map(|other| other.distance(*place)).fold(f64::INFINITY, f64::min);
        assert!(nearest > 80.0, "{nearest} m to signal {number}");
    }
}

#[test]
fn every_district_of_a_village_has_lamps_chargers_and_a_price() {
    for kind in [SimulatedKind::Luminaire, SimulatedKind::EvCharger, SimulatedKind::ElectricityPrice] {
        let districts: BTreeSet<_> = (0..VILLAGE.count(kind)).map(|ordinal| VILLAGE.district(kind, ordinal)).collect();
        assert_eq!(districts.len(), 4, "{}", kind.name());
    }
}

#[test]
fn buses_cross_the_town() {
    for line in AARHUS.bus_lines() {
        let length_m = line.length_m();
        assert!((5_000.0..40_000.0).contains(&length_m), "{length_m} m");
        let apart_m = length_m / (line.stops.len() - 1) as f64;
        assert!((300.0..900.0).contains(&apart_m), "{apart_m} m between stops");
    }
}

proptest! {
    #[test]
    fn device_numbers_map_one_to_one_to_kind_and_ordinal(number in 0..400_000_u32) {
        let device = DeviceIndex(number % AARHUS.device_count());
        let (kind, ordinal) = AARHUS.role(device);
        prop_assert!(ordinal < AARHUS.count(kind));
        prop_assert_eq!(AARHUS.device(kind, ordinal), device);
    }

    #[test]
    fn a_cabinet_feeds_the_lamps_that_belong_to_it(lamp in 0..49_000_u32) {
        let cabinet = AARHUS.partner(SimulatedKind::Luminaire, lamp, SimulatedKind::Cabinet).unwrap();
        prop_assert!(AARHUS.partners(SimulatedKind::Cabinet, cabinet, SimulatedKind::Luminaire).contains(&lamp));
    }
}
