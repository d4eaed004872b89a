//! Two districts whose services report the same metrics. The faults strike the first one.

use kvarter_control::kinds::{
    AirQuality, Charging, HotSpots, Lighting, ParkingGuidance, air_quality, charging, city_figures, hot_spots,
    lighting, parking_guidance,
};
use kvarter_control::test_harness::{Harness, SensorFault};
use kvarter_conventions::time::HOUR;

use super::{Faults, Plant, require};

const DISTRICTS: [&str; 2] = ["harbour", "village"];
const SAVED_PERCENT: f64 = 40.0;
const CONCENTRATION: f64 = 12.0;
const COUNT: i64 = 20;

pub(super) struct City {
    /// What each district has charged, and what its lamps would have used at full light.
    energy_kwh: f64,
}

impl Plant for City {
    const RULE: &str =
        "Each sum has at least the sound district's part, and each mean and share is within a tenth of the true one.";
    const STEPS_BEFORE_FAULT: usize = 2;
    const STEPS_WITH_FAULT: usize = 4;
    // Metrics are computed and not measured, so the kinds have no rules for their plausibility.
    const UNDETECTABLE: Faults = &[
        (lighting::ENERGY_USED.key, &[SensorFault::Zero, SensorFault::Jumping]),
        (lighting::GAIN.key, &[SensorFault::Zero, SensorFault::Jumping]),
        (hot_spots::PM25.key, &[SensorFault::Zero, SensorFault::Jumping]),
        (hot_spots::PM10.key, &[SensorFault::Zero, SensorFault::Jumping]),
        (hot_spots::NO2.key, &[SensorFault::Zero, SensorFault::Jumping]),
    ];

    fn build(harness: &mut Harness) -> Self {
        for district in DISTRICTS {
            harness.register::<Lighting>(&format!("{district}/lighting"), None);
            harness.register::<Charging>(&format!("{district}/charging"), None);
            harness.register::<ParkingGuidance>(&format!("{district}/parking-guidance"), None);
            harness.register::<HotSpots>(&format!("{district}/hot-spots"), None);
            harness.register::<AirQuality>(&format!("{district}/station"), None);
        }
        Self { energy_kwh: 10_000.0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(HOUR);
        self.energy_kwh += 10.0;
        let saved_kwh = self.energy_kwh * SAVED_PERCENT / 100.0;
        for district in DISTRICTS {
            let name = |service: &str| format!("{district}/{service}");
            harness.report(&name("lighting"), lighting::LAMPS, COUNT);
            harness.report(&name("lighting"), lighting::ENERGY_USED, self.energy_kwh - saved_kwh);
            harness.report(&name("lighting"), lighting::GAIN, saved_kwh);
            harness.report(&name("charging"), charging::ENERGY_CHARGED, self.energy_kwh);
            harness.report(&name("parking-guidance"), parking_guidance::AVAILABLE_SPOT_NUMBER, COUNT);
            harness.report(&name("hot-spots"), hot_spots::HOT_SPOTS, COUNT);
            for pollutant in [air_quality::PM25, air_quality::PM10, air_quality::NO2] {
                harness.report(&name("station"), pollutant, CONCENTRATION);
            }
            for pollutant in [hot_spots::PM25, hot_spots::PM10, hot_spots::NO2] {
                harness.report(&name("hot-spots"), pollutant, CONCENTRATION);
            }
        }
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        for count in [city_figures::HOT_SPOTS, city_figures::AVAILABLE_SPOT_NUMBER] {
            let value = harness.metric(count);
            require(value >= Some(COUNT), format_args!("`{}` is {value:?}", count.key.name))?;
        }
        let near = |value: f64| 0.9 * value..1.1 * value;
        let energy_mwh = (self.energy_kwh / 1_000.0).floor();
        let ranges = [
            (city_figures::VEHICLE_ENERGY, energy_mwh..f64::INFINITY),
            (city_figures::STREET_LIGHTING_ENERGY, energy_mwh * (1.0 - SAVED_PERCENT / 100.0)..f64::INFINITY),
            (city_figures::STREET_LIGHTING_SAVED, near(SAVED_PERCENT)),
            (city_figures::PM25, near(CONCENTRATION)),
            (city_figures::PM10, near(CONCENTRATION)),
            (city_figures::NO2, near(CONCENTRATION)),
        ];
        for (indicator, range) in ranges {
            let value = harness.metric(indicator);
            let is_in_range = value.is_some_and(|value| range.contains(&value));
            require(is_in_range, format_args!("`{}` is {value:?}", indicator.key.name))?;
        }
        Ok(())
    }
}
