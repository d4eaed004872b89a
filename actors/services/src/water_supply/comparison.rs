//! Estimates what the plan gains over the pumps' own level switches.
//!
//! The metered energy is compared with that of the tank's `counterpart`. Faulty and overridden pumps do the same in both.
//! Where no counterpart can tell what the switches would do, their `profile` values the water used.

use kvarter_control::kinds::water_supply::{reason, text};
use kvarter_control::kinds::{self, WaterTank};
use kvarter_control::{Gain, Mode, Reason, Scope, Twin, mean};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::counterpart::{Counterpart, Switch};
use super::plan::Situation;
use super::profile;
use super::readings::Readings;
use super::tank::Tank;
use super::{Pump, WaterSupply, higher_tanks, meters};

/// The baseline that is in force.
pub(super) fn baseline(scope: &Scope<'_, WaterSupply>) -> Reason<kinds::WaterSupply> {
    let first_switch = |tank| {
        let switches = super::pumps_of(scope, tank).into_iter().filter_map(Switch::of);
        switches.max_by(|one, other| one.start.total_cmp(&other.start))
    };
    let switches: Vec<Switch> = scope.all::<WaterTank>().into_iter().filter_map(first_switch).collect();
    let start = mean(switches.iter().map(|switch| switch.start));
    let stop = mean(switches.iter().map(|switch| switch.stop));
    let needs_profile = |twin| scope.item(twin).is_some_and(|tank| profile::is_needed(scope, tank));
    let has_profiles = scope.all::<WaterTank>().into_iter().any(needs_profile);
    match (start, stop) {
        (Some(start), Some(stop)) if scope.mode() == Mode::Automatic && !has_profiles => {
            reason::baseline_switches(start, stop)
        }
        _ => reason::baseline_own_control(),
    }
}

/// Since the last decision; `None` if it cannot be counted. `all_pumps` fill the tank. `used_share` is what
/// [`profile::observe`] has returned.
pub(super) fn gain(
    scope: &mut Scope<'_, WaterSupply>,
    twin: Twin<'_, WaterTank>,
    real: &Situation,
    tank: &mut Tank,
    all_pumps: &[Pump<'_>],
    used_share: Option<f64>,
) -> Option<Gain> {
    let has_switches = scope.mode() == Mode::Automatic;
    let known = tank.counterpart.take().filter(|known| known.has_switches == has_switches);
    let readings = Readings::new(scope, twin, tank, all_pumps, known.as_ref().is_some_and(Counterpart::bridges_gaps));
    let pumps = &readings.pumps;
    if readings.are_ahead {
        // The power and the price are then of the same period.
        tank.prices.get_or_insert_default().observe(scope, all_pumps);
    }
    if pumps.is_empty() || !(has_switches || tank.has_learnt()) {
        return None;
    }
    let needs_profile = has_switches && profile::is_needed(scope, tank);
    let lack = if needs_profile {
        profile::lack(tank)
    } else {
        (has_switches && pumps.iter().all(|pump| Switch::of(*pump).is_none())).then_some(text::NO_SWITCH_LEVELS)
    };
    if let Some(lack) = meters::lack(tank, &readings.metered).or(lack) {
        if tank.has_learnt() {
            scope.remark_on_gain(twin, lack);
        }
        return None;
    }
    if needs_profile {
        return gain_over_profile(scope, real, tank, all_pumps, pumps, used_share?);
    }
    let hours = if known.is_some() { scope.elapsed.as_secs_f64() / HOUR_S } else { 0.0 };
    let mut own = known.unwrap_or_else(|| Counterpart::beginning(has_switches, pumps));
    own.draw(extra_drawn_m3(scope, twin));
    let mut gain = Gain::default();
    for (pump, extra_kwh) in pumps.iter().zip(own.pass(hours, real, tank, &readings)) {
        let saved_kwh = if has_switches { extra_kwh } else { -extra_kwh };
        gain += tank.prices.get_or_insert_default().value(scope, all_pumps, *pump, saved_kwh);
    }
    if !has_switches {
        own.follow_plan(real, tank, pumps);
    }
    tank.counterpart = Some(own);
    Some(gain)
}

/// The water used is a share of what the switches lift in a day, and so costs that share of their day.
fn gain_over_profile(
    scope: &Scope<'_, WaterSupply>,
    real: &Situation,
    tank: &Tank,
    all_pumps: &[Pump<'_>],
    pumps: &[Pump<'_>],
    used_share: f64,
) -> Option<Gain> {
    let profile = tank.profile.as_ref()?;
    let prices = tank.prices.as_ref()?;
    let hours = scope.elapsed.as_secs_f64() / HOUR_S;
    let mut gain = Gain::default();
    for pump in pumps.iter().copied() {
        let energies_kwh = (real.hours[0].number..).map(|hour| used_share * profile.energy_kwh(pump, hour));
        gain += prices.value_of_day(scope, all_pumps, pump, energies_kwh);
        gain += prices.value(scope, all_pumps, pump, -pump.active_power()? * hours);
    }
    Some(gain)
}

/// How much more the counterparts of higher tanks have drawn from this one than the real tanks, in their last period.
fn extra_drawn_m3(scope: &Scope<'_, WaterSupply>, source: Twin<'_, WaterTank>) -> f64 {
    let mut tanks = higher_tanks(scope, source);
    tanks.retain(|tank| !scope.is_released(*tank));
    tanks.into_iter().filter_map(|tank| Some(scope.item(tank)?.counterpart.as_ref()?.extra_lifted_m3)).sum()
}
