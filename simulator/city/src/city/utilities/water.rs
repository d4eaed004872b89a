//! The water of a district: two pumps fill a tank, from which a tree of mains supplies people and leaks. Rain runs into an
//! upper basin, and from there into a lower one.
//!
//! Levels are volume balances. Mains lose pressure by the Hazen-Williams equation; gates follow Torricelli's law.
use std::ops::Range;

use kvarter_conventions::time::as_f64::HOUR_S;

use super::{STEP_H, STEP_S, UtilityMetrics};
use crate::city::registers::Sum;
use crate::draw::{Draw, Subject};
use crate::measure::Site;
use crate::signal::{Signal, SimulatedKind, Value};

pub(crate) const TANK_M3: f64 = 500.0;
pub(crate) const PUMP_M3_H: f64 = 60.0;
pub(crate) const PUMP_KW: f64 = 14.0;
/// What pressure and fire fighting need, percent.
pub(crate) const LEVEL_MIN: f64 = 50.0;
/// The level switches of the duty pump and the standby pump close at the start and open at the end, percent.
pub(crate) const SWITCHES: [Range<f64>; 2] = [60.0..90.0, 55.0..80.0];
pub(crate) const USE_M3_H: f64 = 21.0;

/// Main `n` leads from node `n / 2` to node `n`; node 0 is the tank. All nodes have the same use.
pub(crate) const MAINS: u32 = 7;
pub(crate) const MAIN_M: f64 = 400.0;
pub(crate) const MAIN_MM: f64 = 100.0;
pub(crate) const ROUGHNESS: f64 = 110.0;
const LEAK_M3_H: f64 = 4.0;
/// Share of the weeks in which a district has a leak.
const LEAKY: f64 = 0.1;

pub(crate) const BASIN_M3: f64 = 1_200.0;
pub(crate) const CATCHMENT_M2: f64 = 30_000.0;
/// Through the open gate of a full basin.
const GATE_M3_S: f64 = 0.2;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Tank {
    pub(crate) percent: f64,
    /// By pump: whether its level switch is closed.
    switches: [bool; 2],
    /// By pump, since the world's start.
    pub(crate) energies_kwh: [f64; 2],
}

impl Default for Tank {
    fn default() -> Self {
        Self { percent: 70.0, switches: [false; 2], energies_kwh: [0.0; 2] }
    }
}

impl Tank {
    /// Without a desired value, level switches decide.
    pub(crate) fn is_pumping(self, pump: &Site<'_>) -> bool {
        let own = self.switches[pump.ordinal as usize % 2];
        let is_wanted = pump.wanted(Signal::WaterPumpRunning).map_or(own, |it| it == Value::Boolean(true));
        is_wanted && pump.causes.has_power && !pump.is_tripped()
    }

    pub(super) fn step(&mut self, tank: &Site<'_>, metrics: &mut UtilityMetrics) {
        for (is_closed, switch) in self.switches.iter_mut().zip(SWITCHES) {
            *is_closed = self.percent < if *is_closed { switch.end } else { switch.start };
        }
        let mut running = 0.0;
        for pump in tank.city.plan.in_district(SimulatedKind::WaterPump, tank.district()) {
            if self.is_pumping(&tank.other(SimulatedKind::WaterPump, pump)) {
                running += 1.0;
                self.energies_kwh[pump as usize % 2] += PUMP_KW * STEP_H;
            }
        }
        let net_m3_h = PUMP_M3_H * running - flow_m3_h(tank, 1);
        let percent = self.percent + 100.0 * net_m3_h * STEP_H / TANK_M3;
        self.percent = percent.clamp(0.0, 100.0);
        let energy_kwh = PUMP_KW * running * STEP_H;
        metrics.water_pumps_kwh += energy_kwh;
        metrics.water_pumps_eur += energy_kwh * tank.causes.price / 1_000.0;
        metrics.tanks_low_min += u32::from(percent < LEVEL_MIN);
        metrics.spilled_m3 += (percent - 100.0).max(0.0) / 100.0 * TANK_M3;
    }
}

/// The mains between a node and the tank.
fn way(node: u32) -> impl Iterator<Item = u32> {
    std::iter::successors(Some(node), |node| (*node > 1).then_some(node / 2))
}

/// The share of the district's use that passes a main.
pub(crate) fn share(main: u32) -> f64 {
    (1..=MAINS).flat_map(way).filter(|passed| *passed == main).count() as f64 / f64::from(MAINS)
}

/// The node at which the district of `site` loses water. A live town has no leaks by chance, since `leaks` takes the
/// imported weeks of its past as the baseline.
fn leaking_node(site: &Site<'_>) -> Option<u32> {
    let plan = &site.city.plan;
    if plan.is_live {
        let is_broken = |pipe: &u32| site.city.faults.is_broken(plan.device(SimulatedKind::WaterPipe, *pipe), site.at);
        return plan
            .in_district(SimulatedKind::WaterPipe, site.district())
            .find(is_broken)
            .map(|pipe| pipe % MAINS + 1);
    }
    let mut week = Draw::new(plan.seed, Subject::Leak, site.district().0, site.causes.local.day / 7);
    week.chance(LEAKY).then(|| 1 + week.below(MAINS))
}

/// Through a main of the district of `site`.
pub(crate) fn flow_m3_h(site: &Site<'_>, main: u32) -> f64 {
    let leaks = leaking_node(site).is_some_and(|node| way(node).any(|passed| passed == main));
    USE_M3_H * Sum::Water.rate(&site.causes) * share(main) + LEAK_M3_H * f64::from(leaks)
}

/// Metres of water at a node.
pub(crate) fn head_m(site: &Site<'_>, tank: Tank, node: u32) -> f64 {
    let lost_m =
        |main| 10.67 * MAIN_M * (flow_m3_h(site, main) / HOUR_S / ROUGHNESS).powf(1.852) / (MAIN_MM / 1e3).powf(4.87);
    (55.0 + 4.0 * tank.percent / 100.0 - way(node).map(lost_m).sum::<f64>()).max(0.0)
}

/// The upper one and the lower one.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Basins {
    pub(crate) volumes_m3: [f64; 2],
    pub(crate) outflows_m3_s: [f64; 2],
}

impl Basins {
    pub(super) fn step(&mut self, upper: &Site<'_>) {
        let mut from_above_m3 = 0.0;
        for (index, basin) in [*upper, upper.other(SimulatedKind::Basin, upper.ordinal + 1)].iter().enumerate() {
            let rain_m3 = basin.causes.weather.rain / 1_000.0 * CATCHMENT_M2 * STEP_H;
            let held_m3 = (self.volumes_m3[index] + rain_m3 + from_above_m3).min(BASIN_M3);
            let opening = basin.wanted_number(Signal::BasinOpening).unwrap_or(100.0) / 100.0;
            from_above_m3 = (GATE_M3_S * opening * (held_m3 / BASIN_M3).sqrt() * STEP_S as f64).min(held_m3);
            (self.volumes_m3[index], self.outflows_m3_s[index]) =
                (held_m3 - from_above_m3, from_above_m3 / STEP_S as f64);
        }
    }
}
