//! A transformer of 100 kW. Without control, a heat pump and cars overload it in the first hour, and sun and wind in the
//! second.

use std::time::Duration;

use kvarter_control::Mode;
use kvarter_control::kinds::{
    Battery, Building, Charging, ElectricityMeter, ElectricityPrice, EvCharger, Solar, Transformer, WindTurbine,
    battery, building, charging, electricity_meter, electricity_price, ev_charger, solar, transformer, wind_turbine,
};
use kvarter_control::test_harness::{Harness, SensorFault};

use super::{Faults, Plant, require};

const STEP_MINUTES: u32 = 2;
const STEP_H: f64 = STEP_MINUTES as f64 / 60.0;

/// Until a frozen power of the transformer is noticed.
const FROZEN: Duration = Duration::from_mins(36);

const RATING_KW: f64 = 100.0;
const OVERLOAD_MAX_MINUTES: u32 = 15;
const HEAT_PUMP_KW: f64 = 40.0;
const CARS_KW: f64 = 22.0;
const BATTERY_KWH: f64 = 20.0;
const BATTERY_KW: f64 = 20.0;

/// Of the solar plant and of the wind turbine.
const PEAK_KW: f64 = 150.0;

pub(super) struct District {
    minutes: u32,
    charge_kwh: f64,
    load_kw: f64,
    overloaded_minutes: u32,
}

impl District {
    fn discharge_kw(&mut self, harness: &mut Harness) -> f64 {
        let setpoint_kw = harness.in_force("store", battery::POWER_SETPOINT).unwrap_or_default();
        let possible_kw = setpoint_kw.clamp((self.charge_kwh - BATTERY_KWH) / STEP_H, self.charge_kwh / STEP_H);
        let power_kw = possible_kw.clamp(-BATTERY_KW, BATTERY_KW);
        self.charge_kwh = (self.charge_kwh - power_kw * STEP_H).clamp(0.0, BATTERY_KWH);
        harness.report("store", battery::POWER_SETPOINT, setpoint_kw);
        harness.report("store", battery::ACTIVE_POWER, power_kw);
        harness.report("store", battery::STATE_OF_CHARGE, 100.0 * self.charge_kwh / BATTERY_KWH);
        harness.report("meter", electricity_meter::TOTAL_ACTIVE_POWER, 1_000.0 * (5.0 - power_kw));
        power_kw
    }

    fn generation_kw(&self, harness: &mut Harness) -> f64 {
        let available = if self.minutes > 60 { 100.0 } else { 0.0 };
        let solar_limit = harness.in_force("roof", solar::POWER_LIMIT).unwrap_or(100.0);
        let solar_kw = PEAK_KW * solar_limit.min(available) / 100.0;
        harness.report("roof", solar::POWER_LIMIT, solar_limit);
        harness.report("roof", solar::ACTIVE_POWER, solar_kw);
        let wind_limit = harness.in_force("mill", wind_turbine::POWER_LIMIT).unwrap_or(100.0);
        let wind_kw = PEAK_KW * wind_limit.min(available) / 100.0;
        harness.report("mill", wind_turbine::POWER_LIMIT, wind_limit);
        harness.report("mill", wind_turbine::ACTIVE_POWER, wind_kw);
        solar_kw + wind_kw
    }
}

fn heat_pump_kw(harness: &mut Harness) -> f64 {
    let limit = harness.in_force("hall", building::HEAT_PUMP_LIMIT).unwrap_or(100.0);
    let power_kw = HEAT_PUMP_KW * limit / 100.0;
    harness.report("hall", building::HEAT_PUMP_LIMIT, limit);
    harness.report("hall", building::HEAT_PUMP_POWER, power_kw);
    harness.report("hall", building::TEMPERATURE, 19.0);
    harness.report("hall", building::TEMPERATURE_SETPOINT, 21.0);
    harness.report("hall", building::PEOPLE_OCCUPANCY, 20);
    power_kw
}

fn cars_kw(harness: &mut Harness) -> f64 {
    let power_kw = harness.in_force("charging", charging::TRANSFORMER_LIMIT).unwrap_or(CARS_KW).min(CARS_KW);
    harness.report("charger", ev_charger::POWER_ACTIVE_IMPORT, 1_000.0 * power_kw);
    harness.report("charging", charging::URGENT_POWER, CARS_KW);
    power_kw
}

impl Plant for District {
    const RULE: &str = "No overload of the transformer lasts more than a quarter of an hour. Without its power, that \
                        only holds for what the district draws.";
    const STEPS_BEFORE_FAULT: usize = 5;
    const STEPS_WITH_FAULT: usize = 65;
    const UNDETECTABLE: Faults = &[
        // Both are alarms, but the service knows no load or limit to keep to.
        (transformer::ACTIVE_POWER.key, &[SensorFault::Missing]),
        (transformer::POWER_RATING.key, &[SensorFault::Missing]),
        // Real loads jump, too.
        (transformer::ACTIVE_POWER.key, &[SensorFault::Jumping]),
    ];

    fn build(harness: &mut Harness) -> Self {
        harness.register::<Transformer>("station", None);
        harness.set("station", transformer::POWER_RATING, RATING_KW);
        harness.register::<ElectricityMeter>("meter", None);
        harness.register::<Battery>("store", None);
        harness.set("store", battery::CAPACITY, BATTERY_KWH);
        harness.set("store", battery::POWER_RATING, BATTERY_KW);
        harness.set("store", battery::STATE_OF_CHARGE_MIN, 20.0);
        harness.set("store", battery::STATE_OF_CHARGE_MAX, 80.0);
        harness.set("store", battery::METER, "meter");
        harness.register::<Building>("hall", None);
        harness.set("hall", building::HEAT_PUMP_RATING, HEAT_PUMP_KW);
        harness.register::<EvCharger>("charger", None);
        harness.register::<Charging>("charging", None);
        harness.set_mode("charging", Mode::Automatic);
        harness.register::<Solar>("roof", None);
        harness.set("roof", solar::NOMINAL_PEAK_POWER_GENERATION, PEAK_KW);
        harness.register::<WindTurbine>("mill", None);
        harness.set("mill", wind_turbine::NOMINAL_PEAK_POWER_GENERATION, PEAK_KW);
        harness.register::<ElectricityPrice>("market", None);
        harness.set("store", battery::TRANSFORMER, "station");
        harness.set("hall", building::TRANSFORMER, "station");
        harness.set("charger", ev_charger::TRANSFORMER, "station");
        harness.set("roof", solar::TRANSFORMER, "station");
        harness.set("mill", wind_turbine::TRANSFORMER, "station");
        Self { minutes: 0, charge_kwh: BATTERY_KWH / 2.0, load_kw: 0.0, overloaded_minutes: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(Duration::from_mins(STEP_MINUTES.into()));
        self.minutes += STEP_MINUTES;
        let homes_kw = 50.0 + f64::from(self.minutes % 7) / 4.0;
        let drawn_kw = homes_kw + heat_pump_kw(harness) + cars_kw(harness);
        self.load_kw = drawn_kw - self.discharge_kw(harness) - self.generation_kw(harness);
        self.overloaded_minutes =
            if self.load_kw.abs() > RATING_KW { self.overloaded_minutes + STEP_MINUTES } else { 0 };
        harness.report("station", transformer::ACTIVE_POWER, self.load_kw);
        harness.report("market", electricity_price::PRICE, 80.0);
        harness.report("market", electricity_price::COMING_PRICES, "[70,60]");
        harness.report("market", electricity_price::QUARTER_PRICES, "[]");
        harness.report("market", electricity_price::CO2_INTENSITY, 100.0);
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let is_detecting = harness.faulty_twin() == Some("station") && harness.fault_age() < Some(FROZEN);
        let feeds_back_unmeasured = self.load_kw < 0.0 && harness.problem().contains("station: `activePower`");
        let is_brief = self.overloaded_minutes <= OVERLOAD_MAX_MINUTES;
        require(is_detecting || feeds_back_unmeasured || is_brief, format_args!("it carries {} kW", self.load_kw))
    }
}
