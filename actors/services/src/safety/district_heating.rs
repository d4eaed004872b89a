//! A plant with surplus heat and a boiler, which give no more than their set points, in a morning with rising demand.

use kvarter_control::kinds::{
    HeatMeter, HeatPlant, HeatSource, Weather, district_heating, heat_meter, heat_plant, heat_source, weather,
};
use kvarter_control::test_harness::{Harness, SensorFault};
use kvarter_conventions::time::MINUTE;

use super::{Faults, Plant, require};

const RETURN_C: f64 = 40.0;
const WATER_KWH: f64 = 1.163;
const LOCAL_SETPOINT_C: f64 = 75.0;

struct Source {
    name: &'static str,
    available_kw: f64,
    maximum_c: f64,
    cost: f64,
}

/// In the order in which the water passes them.
const SOURCES: [Source; 2] = [
    Source { name: "dairy", available_kw: 600.0, maximum_c: 55.0, cost: 5.0 },
    Source { name: "boiler", available_kw: 1_200.0, maximum_c: 110.0, cost: 60.0 },
];

/// Each meter with what the water loses on its way there, kelvin.
const CUSTOMERS: [(&str, f64); 2] = [("far", 8.0), ("near", 2.0)];

pub(super) struct Network {
    steps: u32,
    cold_steps: u32,
}

impl Plant for Network {
    const RULE: &str = "The last customer never gets less than 59 °C for more than half an hour.";
    const STEPS_BEFORE_FAULT: usize = 24;
    const STEPS_WITH_FAULT: usize = 64;
    const UNDETECTABLE: Faults = &[
        // It looks like a customer who draws no heat, and whose temperature therefore does not count.
        (heat_meter::FLOW.key, &[SensorFault::Zero]),
        // Nothing says that a customer who has never reported it is the last one.
        (heat_meter::FORWARD_TEMPERATURE.key, &[SensorFault::Missing]),
    ];

    fn build(harness: &mut Harness) -> Self {
        harness.configure(district_heating::CUSTOMER_TEMPERATURE, 60.0);
        harness.configure(district_heating::SUPPLY_TEMPERATURE_MAX, 95.0);
        harness.register::<HeatPlant>("works", None);
        harness.set("works", heat_plant::FLOW_MAX, 60.0);
        harness.register::<Weather>("sky", None);
        for source in SOURCES {
            harness.register::<HeatSource>(source.name, None);
            harness.set(source.name, heat_source::TEMPERATURE_MAX, source.maximum_c);
            harness.set(source.name, heat_source::COST, source.cost);
        }
        CUSTOMERS.iter().for_each(|(meter, _)| harness.register::<HeatMeter>(meter, None));
        Self { steps: 0, cold_steps: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(15 * MINUTE);
        self.steps += 1;
        let demand_kw = (400.0 + 25.0 * f64::from(self.steps.saturating_sub(40))).min(900.0);
        let setpoint_c = harness.in_force("works", heat_plant::SUPPLY_SETPOINT).unwrap_or(LOCAL_SETPOINT_C);
        let kw_k = demand_kw / (setpoint_c - RETURN_C);
        let mut supply_c = RETURN_C;
        // The boiler reports first, so that faults strike it.
        SOURCES.iter().rev().for_each(|it| harness.report(it.name, heat_source::AVAILABLE_POWER, it.available_kw));
        for source in SOURCES {
            let allowed_kw = harness.in_force(source.name, heat_source::POWER_SETPOINT).unwrap_or(f64::INFINITY);
            let needed_kw = kw_k * (setpoint_c.min(source.maximum_c) - supply_c);
            let given_kw = needed_kw.min(allowed_kw).min(source.available_kw);
            harness.report(source.name, heat_source::POWER, given_kw);
            supply_c += given_kw / kw_k;
        }
        harness.report("works", heat_plant::SUPPLY_SETPOINT, setpoint_c);
        harness.report("works", heat_plant::SUPPLY_TEMPERATURE, supply_c);
        harness.report("works", heat_plant::RETURN_TEMPERATURE, RETURN_C);
        harness.report("works", heat_plant::FLOW, kw_k / WATER_KWH);
        harness.report("works", heat_plant::POWER, kw_k * (supply_c - RETURN_C));
        harness.report("sky", weather::TEMPERATURE, f64::from(self.steps % 7) / 10.0);
        let noise_k = f64::from(self.steps % 3) / 100.0;
        for (meter, loss_k) in CUSTOMERS {
            harness.report(meter, heat_meter::FORWARD_TEMPERATURE, supply_c - loss_k + noise_k);
            harness.report(meter, heat_meter::RETURN_TEMPERATURE, RETURN_C);
            harness.report(meter, heat_meter::FLOW, 0.3);
        }
        let is_cold = CUSTOMERS.iter().any(|(_, loss_k)| supply_c - loss_k < 59.0);
        self.cold_steps = if is_cold { self.cold_steps + 1 } else { 0 };
    }

    fn check(&self, _harness: &Harness) -> Result<(), String> {
        require(self.cold_steps <= 2, "the last customer is cold")
    }
}
