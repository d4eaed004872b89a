//! Six cars that cannot wait on a connection of 22 kW, from noon on, while clouds cover a solar plant. A seventh is
//! behind a transformer.

use std::time::Duration;

use kvarter_control::kinds::ev_charger::{self, ChargingState};
use kvarter_control::kinds::{
    ElectricityPrice, EvCharger, Solar, Transformer, charging, electricity_price, solar, transformer,
};
use kvarter_control::test_harness::{Harness, SensorFault, at};

use super::{Faults, Plant, require};

const CHARGERS: [&str; 6] = ["c1", "c2", "c3", "c4", "c5", "c6"];
const CONNECTION_KW: f64 = 22.0;
const RATING_W: f64 = 11_000.0;
const POWER_MIN_W: f64 = 4_140.0;

/// Its charger, and the load that it has besides, which varies by 0.2 kW.
const TRANSFORMER_KW: f64 = 15.0;
const REMOTE_CHARGER: &str = "c7";
const OTHER_LOAD_KW: f64 = 6.0;

/// The sun falls by less in the two minutes until the next decision.
const TOLERANCE_KW: f64 = 0.5;

/// Until a silent or frozen inverter is noticed, and the chargers have followed.
const SOLAR_DETECTION: Duration = Duration::from_mins(19);

pub(super) struct Street {
    minutes: u32,
    solar_kw: f64,
    drawn_kw: f64,
    transformer_kw: f64,
}

impl Street {
    /// Returns what the charger draws, kW.
    fn charge(&self, harness: &mut Harness, name: &str) -> f64 {
        let limit_w = harness.in_force(name, ev_charger::CHARGING_LIMIT).unwrap_or(RATING_W);
        // The cars arrive after the first decision. A charger rounds a limit up to its lowest power.
        let is_charging = self.minutes > 2 && limit_w > 0.0;
        let power_w = if is_charging { limit_w.clamp(POWER_MIN_W, RATING_W) } else { 0.0 };
        let state = if is_charging { ChargingState::Charging } else { ChargingState::SuspendedEvse };
        harness.report(name, ev_charger::CHARGING_STATE, state);
        harness.report(name, ev_charger::CHARGING_LIMIT, limit_w);
        harness.report(name, ev_charger::LIMIT_EXPIRES, false);
        harness.report(name, ev_charger::POWER_ACTIVE_IMPORT, power_w);
        harness.report(name, ev_charger::ENERGY_NEEDED, 60.0);
        harness.report(name, ev_charger::DEPARTURE_TIME, harness.now.0 / 1_000_000 + 3_600);
        power_w / 1_000.0
    }
}

impl Plant for Street {
    const RULE: &str = "The chargers draw no more than their connection and the sun give.";
    const STEPS_BEFORE_FAULT: usize = 5;
    const STEPS_WITH_FAULT: usize = 65;
    const UNDETECTABLE: Faults = &[
        // Clouds cause such jumps, too.
        (solar::ACTIVE_POWER.key, &[SensorFault::Jumping]),
        // It looks like a connection that feeds only chargers.
        (transformer::ACTIVE_POWER.key, &[SensorFault::Missing]),
        // Nothing else says where the charger is connected, and what that can carry.
        (ev_charger::TRANSFORMER.key, &[SensorFault::Missing]),
        (transformer::POWER_RATING.key, &[SensorFault::Missing]),
    ];

    fn build(harness: &mut Harness) -> Self {
        harness.advance(Duration::from_hours(12));
        harness.configure(charging::CONNECTION_LIMIT, CONNECTION_KW);
        harness.register::<ElectricityPrice>("market", None);
        harness.register::<Solar>("roof", Some(at(0.0)));
        harness.set("roof", solar::NOMINAL_PEAK_POWER_GENERATION, 40.0);
        for name in CHARGERS.into_iter().chain([REMOTE_CHARGER]) {
            harness.register::<EvCharger>(name, None);
            harness.set(name, ev_charger::POWER_RATING, RATING_W);
            harness.set(name, ev_charger::POWER_MIN, POWER_MIN_W);
        }
        harness.register::<Transformer>("station", None);
        harness.set("station", transformer::POWER_RATING, TRANSFORMER_KW);
        harness.set(REMOTE_CHARGER, ev_charger::TRANSFORMER, "station");
        Self { minutes: 0, solar_kw: 0.0, drawn_kw: 0.0, transformer_kw: 0.0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(Duration::from_mins(2));
        self.minutes += 2;
        self.solar_kw = 30.0 - f64::from(self.minutes) / 8.0;
        harness.report("roof", solar::ACTIVE_POWER, self.solar_kw);
        harness.report("market", electricity_price::PRICE, 80.0);
        harness.report("market", electricity_price::COMING_PRICES, "[70,60]");
        harness.report("market", electricity_price::QUARTER_PRICES, "[]");
        harness.report("market", electricity_price::CO2_INTENSITY, 120.0);
        self.drawn_kw = CHARGERS.iter().map(|name| self.charge(harness, name)).sum();
        self.transformer_kw = OTHER_LOAD_KW + f64::from(self.minutes % 3) / 10.0 + self.charge(harness, REMOTE_CHARGER);
        harness.report("station", transformer::ACTIVE_POWER, self.transformer_kw);
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let load_kw = self.transformer_kw;
        require(load_kw <= TRANSFORMER_KW, format_args!("the transformer carries {load_kw} kW"))?;
        let has_fault = |fault| harness.has_fault(solar::ACTIVE_POWER.key, fault);
        let is_solar_old = has_fault(SensorFault::Stale) || has_fault(SensorFault::Frozen);
        let is_detecting = is_solar_old && harness.fault_age() < Some(SOLAR_DETECTION);
        let available_kw = CONNECTION_KW + self.solar_kw;
        let fits = self.drawn_kw <= available_kw + TOLERANCE_KW;
        require(is_detecting || fits, format_args!("the chargers draw {} kW of {available_kw} kW", self.drawn_kw))
    }
}
