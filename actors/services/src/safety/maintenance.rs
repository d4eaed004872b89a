//! Groups of lamps, batteries and solar plants in a cold spell. The last device of each group wears out.

use kvarter_control::kinds::{Luminaire, Solar, WorkOrder, battery, luminaire, solar, work_order};
use kvarter_control::test_harness::{Harness, SensorFault};
use kvarter_control::{Attribute, Kind, Text};
use kvarter_conventions::time::HOUR;

use super::{Faults, Plant, require};

const CALM_DAYS: u32 = 13;
const WEAR_DAYS: u32 = 14;
const GROUP: u32 = 11;

pub(super) struct District {
    half_days: u32,
}

impl District {
    fn report<K: Kind>(&self, harness: &mut Harness, temperature: Attribute<K, f64>) {
        let spell_days = f64::from(self.half_days.saturating_sub(2 * CALM_DAYS)) / 2.0;
        let weather_c = 25.0 + 4.0 * f64::from(self.half_days % 2) - spell_days;
        for index in 1..=GROUP {
            let worn_k = if index == GROUP { 0.6 * spell_days } else { 0.0 };
            harness.report(&name::<K>(index), temperature, weather_c + worn_k);
        }
    }
}

/// Each device has a supply of its own, and so a work order of its own.
fn register<K: Kind>(harness: &mut Harness, upstream: Attribute<K, Text>) {
    for index in 1..=GROUP {
        harness.register::<K>(&name::<K>(index), None);
        harness.set(&name::<K>(index), upstream, &format!("{}-box-{index}", K::NAME));
    }
}

fn name<K: Kind>(index: u32) -> String {
    format!("{}-{index}", K::NAME)
}

impl Plant for District {
    const RULE: &str = "The devices that wear out get work orders within two weeks, and no other device gets one.";
    const STEPS_BEFORE_FAULT: usize = 2 * CALM_DAYS as usize;
    const STEPS_WITH_FAULT: usize = 2 * WEAR_DAYS as usize;
    // The mean of its values is higher, like that of a device that wears out.
    const UNDETECTABLE: Faults = &[
        (luminaire::TEMPERATURE.key, &[SensorFault::Jumping]),
        (battery::TEMPERATURE.key, &[SensorFault::Jumping]),
        (solar::TEMPERATURE.key, &[SensorFault::Jumping]),
        (luminaire::ACTIVE_POWER.key, &[SensorFault::Jumping]),
        // It looks like a dark lamp.
        (luminaire::ACTIVE_POWER.key, &[SensorFault::Zero]),
        // They look like a dead inverter.
        (solar::ACTIVE_POWER.key, &[SensorFault::Zero, SensorFault::Stale]),
    ];

    fn build(harness: &mut Harness) -> Self {
        register(harness, luminaire::UPSTREAM);
        register(harness, battery::UPSTREAM);
        register(harness, solar::UPSTREAM);
        Self { half_days: 0 }
    }

    fn step(&mut self, harness: &mut Harness) {
        harness.advance(12 * HOUR);
        self.half_days += 1;
        self.report(harness, luminaire::TEMPERATURE);
        for lamp in (1..=GROUP).map(name::<Luminaire>) {
            harness.report(&lamp, luminaire::DIMMING_LEVEL, 100.0);
            harness.report(&lamp, luminaire::ACTIVE_POWER, 40.0);
            harness.report(&lamp, luminaire::SWITCH_ON_COUNT, (self.half_days / 2).into());
            harness.report(&lamp, luminaire::ERROR_COUNT, 20);
        }
        self.report(harness, battery::TEMPERATURE);
        self.report(harness, solar::TEMPERATURE);
        for plant in (1..=GROUP).map(name::<Solar>) {
            harness.report(&plant, solar::ACTIVE_POWER, 5.0 + f64::from(self.half_days % 2));
            harness.report(&plant, solar::POWER_LIMIT, 100.0);
        }
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        let orders = harness.names::<WorkOrder>();
        let mut devices = orders.iter().filter_map(|order| harness.in_force(order, work_order::DEVICE));
        if let Some(healthy) = devices.find(|device| !device.ends_with(&format!("-{GROUP}"))) {
            return Err(format!("{healthy} has a work order"));
        }
        let has_ended = self.half_days == 2 * (CALM_DAYS + WEAR_DAYS);
        require(!has_ended || orders.len() >= 3, format_args!("there are only the work orders {orders:?}"))
    }
}
