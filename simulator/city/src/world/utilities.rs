//! The truth about a world's devices, for measurements that control them by other rules than a service's.
use jiff::Timestamp;

use super::World;
use crate::causes::Causes;
use crate::causes::calendar::LocalTime;
use crate::city::utilities::UtilityMetrics;
use crate::device::DeviceIndex;
use crate::signal::{Signal, SimulatedKind, Value};

impl World {
    pub fn devices_of(&self, kind: SimulatedKind) -> Vec<DeviceIndex> {
        (0..self.device_count()).map(DeviceIndex).filter(|device| self.kind(*device) == kind).collect()
    }

    pub fn outdoor_c(&mut self, at: Timestamp) -> f64 {
        self.city.sky(at).weather.temperature
    }

    pub fn is_dark(&mut self, at: Timestamp) -> bool {
        Causes::of(&self.city.sky(at), &self.city.course.effect(at, 0.0)).is_dark
    }

    /// Whether it would be dark under the darkest sky.
    pub fn may_be_dark(&mut self, at: Timestamp) -> bool {
        self.city.sky(at).may_be_dark()
    }

    /// The same world, whose weather stations report the illuminance at the photocell that defines [`Self::is_dark`].
    #[must_use]
    pub fn reporting_photocell(mut self) -> Self {
        self.city.reports_photocell = true;
        self
    }

    /// Whether people use a building.
    pub fn is_open(&self, building: DeviceIndex, local: &LocalTime) -> bool {
        self.city.utilities.buildings[&self.city.plan.role(self.in_city(building)).1].is_open(local)
    }

    /// The power of a building's fans at full flow.
    pub fn fan_rating_kw(&self, building: DeviceIndex) -> f64 {
        self.city.utilities.buildings[&self.city.plan.role(self.in_city(building)).1].fan_rating_kw()
    }

    /// Changes a set point of a building, a network, a lamp or a charger, without fail.
    pub fn set(&mut self, device: DeviceIndex, signal: Signal, number: f64) {
        if signal == Signal::EvChargerChargingLimit {
            let (_, ordinal) = self.city.plan.role(self.in_city(device));
            let charger = &mut self.city.chargers[ordinal as usize];
            charger.limit_w = number.min(charger.rating_w);
        }
        self.city.setpoints.want(self.in_city(device), signal, Value::Number(number));
    }

    /// Repairs the installation behind a heat meter.
    pub fn repair(&mut self, meter: DeviceIndex) {
        let (kind, ordinal) = self.city.plan.role(self.in_city(meter));
        if let Some(network) = self.city.utilities.heat.get_mut(&self.city.plan.district(kind, ordinal).0) {
            network.repair(ordinal);
        }
    }

    /// The sums since the last call.
    pub fn take_utility_metrics(&mut self) -> UtilityMetrics {
        std::mem::take(&mut self.city.utilities.metrics)
    }

    /// The same world, in which devices report only these signals regularly.
    #[must_use]
    pub fn reporting(mut self, signals: &[Signal]) -> Self {
        self.city.report_only(signals, self.start);
        self
    }
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;

    use super::*;
    use crate::{CityOptions, FaultProfile, Scenario};

    /// After a winter's day with a set point for all devices of its kind: the metrics, and the highest value of `seen`.
    fn day(set: Signal, number: f64, seen: Signal) -> (UtilityMetrics, f64) {
        let start: Timestamp = "2025-01-14T00:00:00Z".parse().unwrap();
        let cloudburst = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/cloudburst.toml");
        let scenario = Some(Scenario::load(cloudburst.as_ref()).unwrap());
        let mut town = World::city(
            &CityOptions { fault_profile: FaultProfile::default(), scenario, ..CityOptions::default() },
            start,
        )
        .reporting(&[seen]);
        town.devices_of(set.kind()).into_iter().for_each(|device| town.set(device, set, number));
        let mut readings = Vec::new();
        town.step(start + SignedDuration::from_hours(24), &mut readings);
        let numbers = readings.iter().filter(|it| it.signal == seen).filter_map(|reading| reading.value.number());
        (town.take_utility_metrics(), numbers.fold(0.0, f64::max))
    }

    #[test]
    fn a_cooler_supply_loses_less_returns_warmer_and_fails_the_last_customer() {
        let [cool, hot] =
            [62.0, 85.0].map(|c| day(Signal::HeatPlantSupplySetpoint, c, Signal::HeatPlantReturnTemperature));
        assert!(cool.0.heat_lost_kwh < hot.0.heat_lost_kwh && cool.1 > hot.1, "{cool:?} {hot:?}");
        assert!(cool.0.undersupplied_h > 80.0 && hot.0.undersupplied_h < 4.0, "{cool:?} {hot:?}");
    }

    #[test]
    fn buildings_without_heat_get_cold_and_relieve_their_transformer() {
        let [off, on] =
            [0.0, 100.0].map(|limit| day(Signal::BuildingHeatPumpLimit, limit, Signal::TransformerActivePower));
        assert!(
            off.0.uncomfortable_h > 0.5 * off.0.used_h && on.0.uncomfortable_h == 0.0 && off.1 < on.1,
            "{off:?} {on:?}"
        );
    }

    #[test]
    fn a_basin_with_a_throttled_gate_releases_less() {
        let [throttled, open] = [10.0, 100.0].map(|opening| day(Signal::BasinOpening, opening, Signal::BasinOutflow).1);
        assert!(throttled > 10.0 && open > 3.0 * throttled, "{throttled} {open}");
    }
}
