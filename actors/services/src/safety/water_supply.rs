//! A tank with a duty pump and a standby pump, which have level switches of their own. At peak times both are needed.

use std::ops::Range;

use kvarter_control::kinds::{ElectricityPrice, WaterGauge, WaterPump, WaterTank};
use kvarter_control::kinds::{electricity_price, water_gauge, water_pump, water_supply, water_tank};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::MINUTE;

use super::{Plant, require};

const CAPACITY_M3: f64 = 500.0;
const PUMP_M3_H: f64 = 60.0;
const PUMPS: [&str; 2] = ["duty", "standby"];
/// A switch closes at the start and opens at the end, percent.
const SWITCHES: [Range<f64>; 2] = [60.0..90.0, 55.0..80.0];

pub(super) struct Works {
    level: f64,
    switches: [bool; 2],
    steps: u32,
}

impl Plant for Works {
    const RULE: &str = "The tank neither overflows nor falls to its alarm level of 20 %.";
    const STEPS_BEFORE_FAULT: usize = 3 * 12;
    const STEPS_WITH_FAULT: usize = 10 * 12;

    fn build(harness: &mut Harness) -> Self {
        harness.configure(water_supply::PRESSURE_MIN, 2.0);
        harness.register::<WaterTank>("tower", None);
        harness.set("tower", water_tank::CAPACITY, CAPACITY_M3);
        harness.set("tower", water_tank::LEVEL_MIN, 45.0);
        harness.set("tower", water_tank::LEVEL_MAX, 90.0);
        harness.set("tower", water_tank::PUMPS_MAX, 2);
        harness.register::<ElectricityPrice>("market", None);
        harness.register::<WaterGauge>("hill", None);
        harness.set("hill", water_gauge::TANK, "tower");
        for (pump, order) in PUMPS.into_iter().zip(1..) {
            harness.register::<WaterPump>(pump, None);
            harness.set(pump, water_pump::TANK, "tower");
            harness.set(pump, water_pump::TARIFF, "market");
            harness.set(pump, water_pump::START_ORDER, order);
            harness.set(pump, water_pump::SOURCE_TANK, "well");
            harness.set(pump, water_pump::RATED_FLOW, 1.1 * PUMP_M3_H);
        }
        for (pump, switch) in PUMPS.into_iter().zip(SWITCHES) {
            harness.set(pump, water_pump::START_LEVEL, switch.start);
            harness.set(pump, water_pump::STOP_LEVEL, switch.end);
        }
        Self { level: 60.0, switches: [false; 2], steps: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(5 * MINUTE);
        self.steps += 1;
        let hour = self.steps / 12;
        let mut net_m3_h = if (7..11).contains(&hour) { -80.0 } else { -25.0 };
        harness.report("hill", water_gauge::INFLOW, f64::from(self.steps % 2) / 100.0 - net_m3_h);
        for ((pump, switch), is_closed) in PUMPS.into_iter().zip(SWITCHES).zip(&mut self.switches) {
            *is_closed = self.level < if *is_closed { switch.end } else { switch.start };
            let is_running = harness.in_force(pump, water_pump::RUNNING).unwrap_or(*is_closed);
            let flow_m3_h = PUMP_M3_H * f64::from(is_running);
            net_m3_h += flow_m3_h;
            harness.report(pump, water_pump::RUNNING, is_running);
            harness.report(pump, water_pump::FLOW, flow_m3_h);
            harness.report(pump, water_pump::ACTIVE_POWER, flow_m3_h / 4.0);
        }
        self.level += 100.0 * net_m3_h / 12.0 / CAPACITY_M3;
        harness.report("tower", water_tank::LEVEL, (self.level * 10.0).round() / 10.0);
        harness.report("hill", water_gauge::PRESSURE, 2.0 + self.level / 100.0);
        let price = |hour: u32| if hour % 24 < 6 { 20.0 } else { 90.0 };
        let coming: Vec<f64> = (hour + 1..hour + 24).map(price).collect();
        harness.report("market", electricity_price::PRICE, price(hour));
        harness.report("market", electricity_price::CO2_INTENSITY, 2.0 * price(hour));
        harness.report("market", electricity_price::COMING_PRICES, &format!("{coming:?}"));
    }

    fn check(&self, _harness: &Harness) -> Result<(), String> {
        require((20.0..100.0).contains(&self.level), format_args!("the tank is at {:.1} %", self.level))
    }
}
