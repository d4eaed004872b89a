//! What the meters of a simulated town truly count, whatever they report.
use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_simulator::{DeviceIndex, Signal, SimulatedKind, World};

use super::TrialTown;

pub(super) struct TrueMeters {
    town: TrialTown,
    meters: Vec<Meter>,
    market: DeviceIndex,
    at: Timestamp,
    /// Euros or kWh, by the index of the district. Only districts with meters.
    pub(super) used: BTreeMap<usize, f64>,
}

struct Meter {
    device: DeviceIndex,
    district: usize,
    counted_kwh: f64,
}

impl TrueMeters {
    /// They count from `at`, which the world must not have passed.
    pub(super) fn new(town: TrialTown, world: &mut World, at: Timestamp) -> Self {
        let districts = world.district_names();
        let mut meters = Vec::new();
        for device in world.devices_of(town.meter().kind()) {
            let name = world.device(device).name;
            let district = districts.iter().position(|district| name.split('/').nth(1) == Some(district));
            let counted_kwh = number(world, device, town.meter(), at);
            meters.push(Meter { device, district: district.expect("it is played"), counted_kwh });
        }
        let used = meters.iter().map(|meter| (meter.district, 0.0)).collect();
        let market = world.devices_of(SimulatedKind::ElectricityPrice)[0];
        Self { town, meters, market, at, used }
    }

    /// Adds what they have counted since the last call, at the price in the middle of that time.
    pub(super) fn read(&mut self, world: &mut World, at: Timestamp) {
        let middle = self.at + at.duration_since(self.at) / 2;
        let eur_per_kwh = number(world, self.market, Signal::ElectricityPricePrice, middle) / 1_000.0;
        let per_kwh = if self.town.gains_money() { eur_per_kwh } else { 1.0 };
        for meter in &mut self.meters {
            let counted_kwh = number(world, meter.device, self.town.meter(), at);
            *self.used.entry(meter.district).or_default() += (counted_kwh - meter.counted_kwh) * per_kwh;
            meter.counted_kwh = counted_kwh;
        }
        self.at = at;
    }
}

fn number(world: &mut World, device: DeviceIndex, signal: Signal, at: Timestamp) -> f64 {
    world.true_value(device, signal, at).and_then(|value| value.number()).expect("meters and markets have numbers")
}
