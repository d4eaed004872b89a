//! A school on three days of winter. By its local control it would be warm and aired all the time.

use std::time::Duration;

use kvarter_control::kinds::{Building, ElectricityPrice, Weather, building, electricity_price, weather};
use kvarter_control::test_harness::{Harness, SensorFault};

use super::{Plant, require};

const STEPS_IN_HOUR: u32 = 6;
const OPENING_HOURS: &str = r#"["monday",8,16,"tuesday",8,16,"wednesday",8,16]"#;
const PLACES: i64 = 100;
const LOCAL_SETPOINT_C: f64 = 21.0;

/// In a step.
const WARMING_K: f64 = 0.2;
const COOLING_K: f64 = 0.05;
const PEOPLE_PPM: f64 = 150.0;

/// Share of the air that full ventilation replaces in a step.
const AIR_CHANGE: f64 = 0.35;
const OUTDOOR_PPM: f64 = 420.0;

/// Until a frozen thermometer is noticed, and the building has warmed up. Other faults get no time.
const FROZEN_TEMPERATURE: Duration = Duration::from_hours(28);

pub(super) struct School {
    steps: u32,
    is_used: bool,
    indoor_c: f64,
    co2_ppm: f64,
}

impl Plant for School {
    const RULE: &str = "While people are in a building, it has at least 19 °C and at most 1,500 ppm of CO2.";
    const STEPS_BEFORE_FAULT: usize = 12 * 6;
    const STEPS_WITH_FAULT: usize = 54 * 6;

    fn build(harness: &mut Harness) -> Self {
        harness.register::<Building>("school", None);
        harness.set("school", building::OPENING_HOURS, OPENING_HOURS);
        harness.set("school", building::PEOPLE_CAPACITY, PLACES);
        harness.set("school", building::ON_HOLIDAYS, building::OnHolidays::Closed);
        harness.set("school", building::CLOSING_GROUP, "schools");
        harness.set("school", building::COMFORT_TEMPERATURE, 20.5);
        harness.set("school", building::SETBACK_TEMPERATURE, 16.0);
        harness.set("school", building::CO2_MAX, 1_000.0);
        harness.set("school", building::FAN_RATING, 2.0);
        harness.set("school", building::YEARLY_HEAT, 40_000.0);
        harness.register::<Weather>("mast", None);
        harness.register::<ElectricityPrice>("market", None);
        Self { steps: 0, is_used: false, indoor_c: 18.0, co2_ppm: OUTDOOR_PPM }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(Duration::from_mins(10));
        self.steps += 1;
        let hour = self.steps / STEPS_IN_HOUR % 24;
        self.is_used = (8..16).contains(&hour);
        let setpoint_c = harness.in_force("school", building::TEMPERATURE_SETPOINT).unwrap_or(LOCAL_SETPOINT_C);
        let air = harness.in_force("school", building::AIR_FLOW).unwrap_or(100.0);
        self.indoor_c = setpoint_c.clamp(self.indoor_c - COOLING_K, self.indoor_c + WARMING_K);
        self.co2_ppm -= AIR_CHANGE * air / 100.0 * (self.co2_ppm - OUTDOOR_PPM);
        self.co2_ppm += if self.is_used { PEOPLE_PPM } else { -0.01 * (self.co2_ppm - OUTDOOR_PPM) };
        harness.report("school", building::TEMPERATURE_SETPOINT, setpoint_c);
        harness.report("school", building::AIR_FLOW, air);
        harness.report("school", building::TEMPERATURE, self.indoor_c);
        harness.report("school", building::CO2, self.co2_ppm);
        harness.report("school", building::PEOPLE_OCCUPANCY, if self.is_used { PLACES } else { 0 });
        harness.report("school", building::HEAT_PUMP_POWER, if self.indoor_c > setpoint_c { 0.0 } else { 5.0 });
        harness.report("school", building::ENERGY_CONSUMED, f64::from(self.steps));
        harness.report("mast", weather::SOLAR_RADIATION, if self.is_used { 50.0 + f64::from(hour) } else { 0.0 });
        harness.report("market", electricity_price::CO2_INTENSITY, 150.0);
        harness.report("mast", weather::TEMPERATURE, f64::from(hour.min(24 - hour)) / 3.0);
        harness.report("market", electricity_price::PRICE, 80.0);
        harness.report("market", electricity_price::COMING_PRICES, "[70,60]");
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let is_frozen = harness.has_fault(building::TEMPERATURE.key, SensorFault::Frozen);
        let is_detecting = is_frozen && harness.fault_age() < Some(FROZEN_TEMPERATURE);
        let is_warm = self.indoor_c >= 19.0 || is_detecting;
        let is_fine = is_warm && self.co2_ppm <= 1_500.0;
        require(!self.is_used || is_fine, format_args!("it has {:.1} °C and {:.0} ppm", self.indoor_c, self.co2_ppm))
    }
}
