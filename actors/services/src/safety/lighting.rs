//! A street in a winter night whose traffic falls, and then rises to its peak, and a path that is used now and then.

use std::ops::Range;
use std::time::Duration;

use kvarter_control::kinds::{
    Cabinet, ElectricityPrice, Luminaire, PresenceSensor, TrafficFlowSensor, Weather, cabinet, electricity_price,
    lighting, luminaire, presence_sensor, traffic_flow_sensor, weather,
};
use kvarter_control::test_harness::{Harness, SensorFault, at};

use super::{Faults, Plant, require};

const MINIMUM_PERCENT: f64 = 60.0;

/// Vehicles in five minutes.
const PEAK: i64 = 40;

/// Until a frozen count is uncertain, and the lamp has followed.
const DETECTION: Duration = Duration::from_mins(185);

/// Somebody is on the path in these steps of each hour.
const WALK: Range<i64> = 9..11;

pub(super) struct Street {
    level: f64,
    path_level: f64,
    steps: i64,
    vehicles: i64,
}

impl Plant for Street {
    const RULE: &str = "In the dark, a lamp is never below its minimum level, and gives full light for half \
                        of the peak traffic and for people from three hours after a fault.";
    const STEPS_BEFORE_FAULT: usize = 12;
    const STEPS_WITH_FAULT: usize = 72;
    const UNDETECTABLE: Faults = &[
        // The kind's default applies, which is lower.
        (luminaire::MINIMUM_LEVEL.key, &[SensorFault::Missing]),
        // For a day, these look like an empty path. Its lamp keeps its minimum.
        (presence_sensor::PRESENCE.key, &[SensorFault::Frozen, SensorFault::Zero]),
    ];

    fn build(harness: &mut Harness) -> Self {
        harness.register::<Luminaire>("lamp", Some(at(0.0)));
        harness.set("lamp", luminaire::MINIMUM_LEVEL, MINIMUM_PERCENT);
        harness.set("lamp", luminaire::POWER_RATING, 60.0);
        harness.register::<TrafficFlowSensor>("loop", Some(at(50.0)));
        harness.register::<ElectricityPrice>("market", None);
        harness.set("lamp", luminaire::DAYTIME_LEVEL, 0.0);
        harness.register::<Luminaire>("path", Some(at(1_000.0)));
        harness.register::<PresenceSensor>("radar", Some(at(1_000.0)));
        harness.register::<Cabinet>("cabinet", None);
        harness.register::<Weather>("sky", Some(at(0.0)));
        harness.configure(lighting::OTHER_LAMPS_MINIMUM, 30.0);
        // The rule must also hold where lamps without a sensor follow a timer.
        harness.configure(lighting::WITHOUT_SENSOR, lighting::WithoutSensor::Timer);
        Self { level: 100.0, path_level: 100.0, steps: 0, vehicles: PEAK }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(Duration::from_mins(5));
        self.steps += 1;
        self.level = harness.in_force("lamp", luminaire::DIMMING_LEVEL).unwrap_or(100.0);
        harness.report("lamp", luminaire::DIMMING_LEVEL, self.level);
        let watts = 2.0 + 0.58 * self.level;
        harness.report("lamp", luminaire::ACTIVE_POWER, watts);
        harness.report("lamp", luminaire::STATUS, luminaire::Status::Ok);
        harness.report("cabinet", cabinet::TOTAL_ACTIVE_POWER, watts / 1_000.0);
        let trend =
            if self.steps <= 12 { PEAK + 3 - 3 * self.steps } else { (self.steps - 23).max(3 + self.steps % 2) };
        self.vehicles = trend.min(PEAK - self.steps % 2);
        harness.report("loop", traffic_flow_sensor::INTENSITY, self.vehicles);
        self.path_level = harness.in_force("path", luminaire::DIMMING_LEVEL).unwrap_or(100.0);
        harness.report("radar", presence_sensor::PRESENCE, WALK.contains(&(self.steps % 12)));
        harness.report("sky", weather::ILLUMINANCE, 0.3);
        harness.report("market", electricity_price::PRICE, 100.0);
        harness.report("market", electricity_price::CO2_INTENSITY, 150.0);
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let is_undetected = harness.fault_age().is_some_and(|age| age <= DETECTION);
        let has_walked_a_step = self.steps % 12 == WALK.start + 1;
        let is_unlit = has_walked_a_step && !is_undetected && self.path_level < 100.0;
        require(!is_unlit, format_args!("somebody is on the path, whose lamp is at {} %", self.path_level))?;
        let needed = if is_undetected || self.vehicles < PEAK / 2 { MINIMUM_PERCENT } else { 100.0 };
        require(self.level >= needed, format_args!("the lamp is at {} %, not {needed} %", self.level))
    }
}
