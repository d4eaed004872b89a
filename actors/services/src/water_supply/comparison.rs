//! Estimates what the plan gains over the pumps' own level switches.
//!
//! Each tank has a counterpart with the same daily use and the learnt pumps. It has the level switches while the service steers
//! the real tank, and follows the plan while the service only advises. Released and overridden pumps do the same in both.
//! Where the switches were metered for long enough, their `profile` takes the place of the counterpart's power.

use std::collections::BTreeMap;

use kvarter_control::kinds::water_supply::{reason, text};
use kvarter_control::kinds::{self, WaterPump, WaterTank, water_pump};
use kvarter_control::{Gain, HOUR_S, Mode, Reason, Scope, Twin, mean};
use prost::Message;

use super::plan::Situation;
use super::profile::{Period, Setup};
use super::station::is_running;
use super::tank::{Lift, Tank};
use super::{Pump, WaterSupply};
use crate::prices::{coming_prices, electricity_saved};

/// Switches act at any time, so a period is simulated in so many steps.
const STEPS: u32 = 15;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Counterpart {
    #[prost(bool, tag = "1")]
    has_switches: bool,
    /// How much more it holds than the real tank.
    #[prost(double, tag = "2")]
    extra_m3: f64,
    /// This and the next two: of the period since the last decision.
    #[prost(uint32, tag = "3")]
    running: u32,
    #[prost(double, optional, tag = "4")]
    price: Option<f64>,
    #[prost(bool, tag = "5")]
    is_expensive: bool,
    /// Of the real tank at the last decision, percent.
    #[prost(double, optional, tag = "6")]
    real_level: Option<f64>,
    /// Names of the pumps whose switches are closed.
    #[prost(string, repeated, tag = "7")]
    switched_on: Vec<String>,
    /// How much more its pumps lifted than the real ones, in the period before the last decision.
    #[prost(double, tag = "8")]
    extra_lifted_m3: f64,
    /// By the pump's name: its `price`, if it has a tariff of its own.
    #[prost(btree_map = "string, double", tag = "9")]
    prices: BTreeMap<String, f64>,
}

/// The baseline that is in force.
pub(super) fn baseline(scope: &Scope<'_, WaterSupply>) -> Reason<kinds::WaterSupply> {
    let first_switch = |tank| {
        let switches = super::pumps_of(scope, tank).into_iter().filter_map(Switch::of);
        switches.max_by(|one, other| one.start.total_cmp(&other.start))
    };
    let switches: Vec<Switch> = scope.all::<WaterTank>().into_iter().filter_map(first_switch).collect();
    let start = mean(switches.iter().map(|switch| switch.start));
    let stop = mean(switches.iter().map(|switch| switch.stop));
    match (start, stop) {
        (Some(start), Some(stop)) if scope.mode() == Mode::Automatic => reason::baseline_switches(start, stop),
        _ => reason::baseline_own_control(),
    }
}

/// Learns from the time since the last decision. `pumps` are all that fill the tank.
pub(super) fn observe_profile(
    scope: &Scope<'_, WaterSupply>,
    twin: Twin<'_, WaterTank>,
    tank: &mut Tank,
    pumps: &[Pump<'_>],
) {
    let powers_kw: Option<Vec<_>> = pumps.iter().map(|pump| Some((pump.name(), pump.active_power()?))).collect();
    let volume_m3 = |twin: Twin<'_, WaterTank>| Some(twin.level()? / 100.0 * twin.capacity()?);
    let stored_m3: Option<f64> = higher_tanks(scope, twin).into_iter().map(volume_m3).chain([volume_m3(twin)]).sum();
    let (Some(powers_kw), Some(stored_m3)) = (powers_kw, stored_m3) else { return };
    if !are_undisturbed(scope, pumps) {
        return;
    }
    let has_flow_meters = tank.calibration.is_none();
    let lift = tank.lift_of(pumps);
    let kwh_m3 = tank.lifts(1).pop().map_or(0.0, |first| first.power_kw / first.flow_m3_h.max(1e-3));
    // Protection steers the pumps also in the blocks of the previous control.
    let was_steered = scope.runs_baseline() && pumps.iter().any(|pump| pump.ordered(water_pump::RUNNING).is_some());
    let period = Period {
        end: scope.now,
        local_hour: past_hour(scope),
        has_switches: !super::steers(scope) && !was_steered,
        powers_kw,
        supply: if has_flow_meters { lift.flow_m3_h } else { lift.power_kw },
        supply_per_m3: if has_flow_meters { 1.0 } else { kwh_m3 },
        stored_m3,
    };
    let switches = pumps.iter().copied().filter_map(Switch::of);
    let switch_levels = switches.flat_map(|switch| [switch.start, switch.stop]).collect();
    tank.profile.get_or_insert_default().observe(Setup { has_flow_meters, switch_levels }, &period);
}

/// What the `pumps` would have drawn under their switches since the last decision, kW, if the tank's profile tells.
fn profile_powers_kw(
    scope: &Scope<'_, WaterSupply>,
    twin: Twin<'_, WaterTank>,
    tank: &Tank,
    pumps: &[Pump<'_>],
) -> Option<Vec<f64>> {
    if !super::steers(scope) || !are_undisturbed(scope, &super::pumps_of(scope, twin)) {
        return None;
    }
    let profile = tank.profile.as_ref()?;
    pumps.iter().map(|pump| profile.power_kw(pump.name(), past_hour(scope))).collect()
}

fn are_undisturbed(scope: &Scope<'_, WaterSupply>, pumps: &[Pump<'_>]) -> bool {
    pumps.iter().all(|pump| !scope.is_released(*pump) && pump.overridden(water_pump::RUNNING).is_none())
}

/// The local hour of the last decision.
fn past_hour(scope: &Scope<'_, WaterSupply>) -> i64 {
    scope.local_hour(scope.now.plus_seconds(-scope.elapsed.as_secs_f64()))
}

/// Since the last decision; `None` until the tank is learnt, and if it cannot be counted.
pub(super) fn gain(
    scope: &mut Scope<'_, WaterSupply>,
    twin: Twin<'_, WaterTank>,
    real: Situation,
    tank: &mut Tank,
    steered: &[Pump<'_>],
) -> Option<Gain> {
    let known = tank.counterpart.take();
    let mut pumps = steered.to_vec();
    pumps.retain(|pump| pump.overridden(water_pump::RUNNING).is_none());
    if !tank.has_learnt() || pumps.is_empty() {
        return None;
    }
    let has_switches = scope.mode() == Mode::Automatic;
    if let Some(lack) = lack(&pumps, has_switches) {
        scope.fall_back(twin, lack);
        return None;
    }
    let known = known.filter(|known| known.has_switches == has_switches);
    let hours = if known.is_some() { scope.elapsed.as_secs_f64() / HOUR_S } else { 0.0 };
    let mut own = known.unwrap_or_else(|| Counterpart::beginning(has_switches, &pumps));
    own.extra_m3 -= extra_drawn_m3(scope, twin);
    let usable = if has_switches { pumps.len() } else { real.pumps.min(pumps.len()) };
    let lifts = tank.lifts_at(usable, real.level + 100.0 * own.extra_m3 / real.capacity_m3);
    let modelled_kw = own.pass(hours, &real, &pumps, &tank.lift_of(&pumps), &lifts);
    let powers_kw = profile_powers_kw(scope, twin, tank, &pumps).unwrap_or(modelled_kw);
    let mut gain = Gain::default();
    for (pump, power_kw) in pumps.iter().zip(powers_kw) {
        let extra_kwh = (power_kw - pump.active_power()?) * hours;
        let saved_kwh = if has_switches { extra_kwh } else { -extra_kwh };
        let price = own.prices.get(pump.name()).copied().or(own.price);
        gain += Gain {
            amount: if own.is_expensive { saved_kwh } else { 0.0 },
            eur: price.map(|eur_per_mwh| saved_kwh * eur_per_mwh / 1_000.0),
            co2_kg: electricity_saved(scope, saved_kwh).co2_kg,
        };
    }

    let own_price = |pump: &Pump<'_>| {
        let prices = coming_prices(scope, Some(scope.linked(*pump, water_pump::TARIFF)?));
        Some((pump.name().to_owned(), *prices.first()?))
    };
    own.prices = pumps.iter().filter_map(own_price).collect();
    own.price = real.price_of(0);
    own.is_expensive = own.price.is_some_and(|price| price > real.mean_price());
    if !has_switches {
        let level = real.level + 100.0 * own.extra_m3 / real.capacity_m3;
        let running = own.running(&lifts);
        let pumps = lifts.len() - 1;
        let situation = Situation { level, pumps, running, has_low_pressure: false, has_low_source: false, ..real };
        own.running = u32::try_from(situation.plan(tank).pumps()).ok()?;
    }
    tank.counterpart = Some(own);
    Some(gain)
}

/// Why no gain can be counted for a tank with these pumps.
fn lack(pumps: &[Pump<'_>], needs_switches: bool) -> Option<&'static str> {
    if needs_switches && pumps.iter().all(|pump| Switch::of(*pump).is_none()) {
        return Some(text::NO_SWITCH_LEVELS);
    }
    pumps.iter().any(|pump| pump.active_power().is_none()).then_some(text::NO_POWER)
}

/// How much more the counterparts of higher tanks have drawn from this one than the real tanks, in their last period.
fn extra_drawn_m3(scope: &Scope<'_, WaterSupply>, source: Twin<'_, WaterTank>) -> f64 {
    let mut tanks = higher_tanks(scope, source);
    tanks.retain(|tank| !scope.is_released(*tank));
    tanks.into_iter().filter_map(|tank| Some(scope.item(tank)?.counterpart.as_ref()?.extra_lifted_m3)).sum()
}

/// Those whose pumps draw from `source`, with the released ones.
fn higher_tanks<'a>(scope: &Scope<'a, WaterSupply>, source: Twin<'_, WaterTank>) -> Vec<Twin<'a, WaterTank>> {
    let mut pumps = scope.all::<WaterPump>();
    pumps.retain(|pump| pump.refers_to(water_pump::SOURCE_TANK, source));
    let mut tanks = scope.all::<WaterTank>();
    tanks.retain(|tank| pumps.iter().any(|pump| pump.refers_to(water_pump::TANK, *tank)));
    tanks
}

impl Counterpart {
    fn beginning(has_switches: bool, pumps: &[Pump<'_>]) -> Self {
        let running = pumps.iter().filter(|pump| is_running(**pump));
        Self { has_switches, switched_on: running.map(|pump| pump.name().to_owned()).collect(), ..Self::default() }
    }

    /// Simulates the time since the last decision. Returns the mean power of each of its `pumps`, kW.
    fn pass(&mut self, hours: f64, real: &Situation, pumps: &[Pump<'_>], measured: &Lift, lifts: &[Lift]) -> Vec<f64> {
        let first_level = self.real_level.unwrap_or(real.level);
        let step_h = hours / f64::from(STEPS);
        let point_m3 = real.capacity_m3 / 100.0;
        let mut powers_kw = vec![0.0; pumps.len()];
        self.extra_lifted_m3 = 0.0;
        for step in 0..STEPS {
            let real_level = first_level + (real.level - first_level) * f64::from(step) / f64::from(STEPS);
            self.extra_m3 = self.extra_m3.clamp(-real_level * point_m3, (100.0 - real_level) * point_m3);
            if self.has_switches {
                self.switch(real_level + self.extra_m3 / point_m3, pumps);
            }
            let running = self.running(lifts);
            let extra_m3 = (lifts[running].flow_m3_h - measured.flow_m3_h) * step_h;
            self.extra_m3 += extra_m3;
            self.extra_lifted_m3 += extra_m3;
            // Each pump draws what it adds to those before it.
            for (power_kw, pair) in powers_kw.iter_mut().zip(lifts[..=running].windows(2)) {
                *power_kw += (pair[1].power_kw - pair[0].power_kw) / f64::from(STEPS);
            }
        }
        self.real_level = Some(real.level);
        powers_kw
    }

    fn switch(&mut self, level: f64, pumps: &[Pump<'_>]) {
        let is_closed = |pump: &&Pump<'_>| {
            let was_closed = self.switched_on.iter().any(|name| name == pump.name());
            Switch::of(**pump).is_some_and(|switch| level < if was_closed { switch.stop } else { switch.start })
        };
        self.switched_on = pumps.iter().filter(is_closed).map(|pump| pump.name().to_owned()).collect();
    }

    /// The number of its running pumps, as far as their `lifts` are known.
    fn running(&self, lifts: &[Lift]) -> usize {
        let planned = usize::try_from(self.running).unwrap_or(usize::MAX);
        let running = if self.has_switches { self.switched_on.len() } else { planned };
        running.min(lifts.len() - 1)
    }
}

/// The levels of a pump's own switch, percent.
#[derive(Clone, Copy)]
struct Switch {
    start: f64,
    stop: f64,
}

impl Switch {
    fn of(pump: Pump<'_>) -> Option<Self> {
        let start = pump.start_level()?;
        let stop = pump.stop_level()?;
        (start < stop).then_some(Self { start, stop })
    }
}
