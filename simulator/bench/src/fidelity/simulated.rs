//! The same samples from the reports of simulated devices.
use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};
use kvarter_simulator::{DeviceIndex, LocalTime, Signal, SimulatedKind, TimedReading, World, electricity_price};

use super::Statistic;
use super::statistics::{self, Session};

/// Number of devices by kind; enough that random variation is small.
const SENSORS: u32 = 60;
const BINS: u32 = 150;
const CHARGERS: u32 = 97;
const GARAGES: u32 = 8;
/// If the filling falls by more than this between two reports, the bin was emptied.
const EMPTIED_FALL: f64 = 0.05;
/// The measured sensors cannot report more than full.
const FULL_SHARE: f64 = 0.8;

pub(super) fn traffic(seed: u64, days: u32) -> Vec<Statistic> {
    let sensors = (SimulatedKind::TrafficFlowSensor, SENSORS);
    let counts = numbers(seed, sensors, ("2025-09-01T00:00:00Z", days), &[Signal::TrafficFlowSensorIntensity]);
    statistics::traffic(&counts.map(|(of, count)| (of.device.0.into(), of.observed, count)).collect::<Vec<_>>())
}

pub(super) fn garages(seed: u64, days: u32) -> Vec<Statistic> {
    let mut spots: BTreeMap<DeviceIndex, f64> = BTreeMap::new();
    let signals = [Signal::GarageOccupiedSpotNumber, Signal::GarageTotalSpotNumber];
    let counts = numbers(seed, (SimulatedKind::Garage, GARAGES), ("2025-05-22T00:00:00Z", days), &signals);
    statistics::garages(counts.filter_map(|(of, count)| {
        if of.signal == Signal::GarageTotalSpotNumber {
            spots.insert(of.device, count);
            return None;
        }
        let local = LocalTime::of(of.observed);
        Some((local.day_type, local.hour, count / spots.get(&of.device)?))
    }))
}

pub(super) fn bins(seed: u64, days: u32) -> Vec<Statistic> {
    let mut last: BTreeMap<DeviceIndex, f64> = BTreeMap::new();
    let bins = (SimulatedKind::WasteContainer, BINS);
    let fillings = numbers(seed, bins, ("2025-06-03T00:00:00Z", days), &[Signal::WasteContainerFillingLevel]);
    statistics::bins(fillings.filter_map(|(of, filling)| {
        let before = last.insert(of.device, filling)?;
        let day = of.observed.as_second() as f64 / DAY_S;
        (filling < before - EMPTIED_FALL).then_some((of.device, day, Some(before.min(FULL_SHARE))))
    }))
}

pub(super) fn sessions(seed: u64, days: u32) -> Vec<Statistic> {
    /// The last known state of a charger.
    #[derive(Default)]
    struct Seen {
        register_kwh: f64,
        /// When the car arrived, and the register at that time.
        since: Option<(Timestamp, f64)>,
        was_idle: bool,
    }
    let (mut chargers, mut sessions): (BTreeMap<DeviceIndex, Seen>, _) = (BTreeMap::new(), Vec::new());
    let idle = Signal::EvChargerChargingState.choice("Idle");
    let signals = [Signal::EvChargerEnergyActiveImportRegister, Signal::EvChargerChargingState];
    for reading in readings(seed, (SimulatedKind::EvCharger, CHARGERS), ("2025-03-01T00:00:00Z", days), &signals) {
        let seen = chargers.entry(reading.device).or_default();
        if let Some(register_kwh) = reading.value.number() {
            seen.register_kwh = register_kwh;
            continue;
        }
        let is_idle = Some(reading.value) == idle;
        match seen.since {
            None if !is_idle && seen.was_idle => seen.since = Some((reading.observed, seen.register_kwh)),
            Some((since, register_kwh)) if is_idle => {
                sessions.push(Session {
                    arrival_hour: LocalTime::of(since).hour,
                    energy_kwh: Some(seen.register_kwh - register_kwh),
                    duration_h: Some(reading.observed.duration_since(since).as_secs_f64() / HOUR_S),
                });
                seen.since = None;
            }
            None | Some(_) => {}
        }
        seen.was_idle = is_idle;
    }
    statistics::sessions(&sessions)
}

/// Prices of a whole year.
pub(super) fn prices(seed: u64) -> Vec<Statistic> {
    let first = moment("2025-08-01T00:00:00Z");
    let hours = (0..365 * 24).map(|hour| first + SignedDuration::from_hours(hour));
    statistics::prices(hours.map(|hour| (hour, electricity_price(seed, hour))))
}

pub(super) fn water(seed: u64, days: u32) -> Vec<Statistic> {
    let mut last = None;
    // The first meter measures a main.
    let main = (SimulatedKind::WaterMeter, 1);
    let volumes = numbers(seed, main, ("2025-03-20T00:00:00Z", days), &[Signal::WaterMeterWaterConsumption]);
    statistics::water(volumes.filter_map(|(of, volume)| {
        let before = last.replace(volume)?;
        // The volume of the previous hour.
        Some((LocalTime::of(of.observed - SignedDuration::from_mins(30)).hour, volume - before))
    }))
}

/// All numbers that the devices of one kind report.
fn numbers(
    seed: u64,
    devices: (SimulatedKind, u32),
    time: (&str, u32),
    signals: &[Signal],
) -> impl Iterator<Item = (TimedReading, f64)> {
    readings(seed, devices, time, signals).filter_map(|reading| reading.value.number().map(|number| (reading, number)))
}

/// The reports of devices of one kind, from a moment on and for a number of days.
fn readings(
    seed: u64,
    devices: (SimulatedKind, u32),
    (start, days): (&str, u32),
    signals: &[Signal],
) -> impl Iterator<Item = TimedReading> + use<> {
    let start = moment(start);
    let mut world = World::of_kind(seed, devices, signals, start);
    let end = start + SignedDuration::from_hours(24 * i64::from(days));
    let reports = std::iter::from_fn(move || {
        let mut report = Vec::new();
        world.step(world.next_due().filter(|due| *due < end)?, &mut report);
        Some(report)
    });
    reports.flatten()
}

fn moment(text: &str) -> Timestamp {
    text.parse().expect("a moment of this file")
}
