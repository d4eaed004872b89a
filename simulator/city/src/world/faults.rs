//! Injects faults into a world, and reads the true state of its devices, whatever they report.
use jiff::Timestamp;

use super::World;
use crate::city::faults::Fault;
use crate::city::traffic::LaneQueue;
use crate::device::DeviceIndex;
use crate::signal::{Signal, Value};

impl World {
    /// An attribute of a simulated device has `fault` from `at` on.
    pub fn inject(&mut self, device: DeviceIndex, signal: Signal, fault: Fault, at: Timestamp) {
        let own = self.in_city(device);
        self.city.inject(own, signal, fault, at);
    }

    /// The value of a simulated device without faults. What stores energy, water or vehicles does not go back in
    /// time.
    pub fn true_value(&mut self, device: DeviceIndex, signal: Signal, at: Timestamp) -> Option<Value> {
        let own = self.in_city(device);
        self.city.inspect(own, at, |site| site.value(signal))
    }

    /// The incoming lanes of a traffic signal.
    pub fn lane_queues(&mut self, signal: DeviceIndex, at: Timestamp) -> Vec<LaneQueue> {
        let own = self.in_city(signal);
        self.city.inspect(own, at, |site| site.city.traffic.lane_queues(site.ordinal))
    }
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;

    use super::*;
    use crate::SimulatedKind::{HeatMeter, HeatPlant, HeatSource, WaterPipe, WaterPump, WaterTank};
    use crate::{CityOptions, FaultProfile, SimulatedKind, WatchedPart};

    fn at(hour: i64) -> Timestamp {
        "2025-01-14T00:00:00Z".parse::<Timestamp>().unwrap() + SignedDuration::from_hours(hour)
    }

    fn district(kinds: &'static [SimulatedKind]) -> World {
        let part = WatchedPart { name: "a".to_owned(), kinds, districts: 1, watched_from: at(0), watched_to: at(0) };
        World::part(&CityOptions { fault_profile: FaultProfile::default(), ..CityOptions::default() }, &part, at(0))
    }

    fn reported(mut world: World, signal: Signal, until: Timestamp) -> Vec<f64> {
        let mut readings = Vec::new();
        world.step(until, &mut readings);
        readings.iter().filter(|it| it.signal == signal).filter_map(|it| it.value.number()).collect()
    }

    #[test]
    fn a_fault_of_a_sensor_changes_only_what_it_reports() {
        let healthy = district(&[WaterTank, WaterPump]);
        let levels = |fault| {
            let mut world = healthy.clone();
            world.inject(healthy.devices_of(WaterTank)[0], Signal::WaterTankLevel, fault, at(0));
            reported(world, Signal::WaterTankLevel, at(2))
        };
        let true_levels = reported(healthy.clone(), Signal::WaterTankLevel, at(2));
        let errors = |fault| -> Vec<f64> {
            levels(fault).iter().zip(&true_levels).map(|(level, truth)| (level - truth).round()).collect()
        };
        assert!(levels(Fault::Silent).is_empty());
        assert_eq!(levels(Fault::Zero), [0.0; 25]);
        assert_eq!(levels(Fault::Frozen), [true_levels[0]; 25]);
        assert_eq!(errors(Fault::Jump(20.0)), [20.0; 25]);
        assert_eq!(errors(Fault::Drift(12.0)), (0..25).map(f64::from).collect::<Vec<_>>());
    }

    #[test]
    fn the_standby_pump_keeps_the_tank_up_when_the_first_has_tripped() {
        let minutes_low = [1, 2].map(|tripped| {
            let mut world = district(&[WaterTank, WaterPump]);
            for pump in &world.devices_of(WaterPump)[..tripped] {
                world.inject(*pump, Signal::WaterPumpRunning, Fault::Tripped, at(0));
            }
            world.drive(at(24));
            world.take_utility_metrics().tanks_low_min
        });
        assert!(minutes_low[0] == 0 && minutes_low[1] > 600, "{minutes_low:?}");
    }

    #[test]
    fn heat_sources_give_no_more_than_their_set_points_until_they_are_released() {
        let mut world = district(&[HeatPlant, HeatSource, HeatMeter]);
        let (plant, sources) = (world.devices_of(HeatPlant)[0], world.devices_of(HeatSource));
        let number = |world: &mut World, device, signal, hour| {
            world.true_value(device, signal, at(hour)).unwrap().number().unwrap()
        };
        for source in &sources {
            world.set(*source, Signal::HeatSourcePowerSetpoint, 5.0);
        }
        assert!(number(&mut world, plant, Signal::HeatPlantPower, 1) <= 10.0);
        assert!(number(&mut world, plant, Signal::HeatPlantSupplyTemperature, 1) < 60.0);
        world.release(sources[1], Signal::HeatSourcePowerSetpoint, at(1));
        assert!(number(&mut world, plant, Signal::HeatPlantSupplyTemperature, 4) >= 75.0);
    }

    #[test]
    fn a_healthy_sensor_of_a_resting_value_does_not_repeat_itself() {
        let mut world = district(&[HeatPlant, HeatSource, HeatMeter]);
        world.set(world.devices_of(HeatPlant)[0], Signal::HeatPlantSupplySetpoint, 80.0);
        let supplies_c = reported(world, Signal::HeatPlantSupplyTemperature, at(12));
        let longest = supplies_c.chunk_by(|one, next| one.total_cmp(next).is_eq()).map(<[f64]>::len).max();
        assert!(longest.unwrap() <= 3, "{supplies_c:?}");
    }

    #[test]
    fn a_pipe_is_registered_with_its_properties() {
        let world = district(&[WaterTank, WaterPipe]);
        let pipe = world.registration(world.devices_of(WaterPipe)[0]);
        let mut names: Vec<String> = pipe.properties.into_keys().collect();
        names.sort();
        assert_eq!(names, ["diameter", "endNode", "length", "roughness", "startNode", "usualFlow", "valve"]);
    }
}
