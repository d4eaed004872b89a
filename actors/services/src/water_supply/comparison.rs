//! Estimates what the plan gains over the pumps' own level switches.
//!
//! The metered energy is compared with that of the tank's `counterpart`. Faulty and overridden pumps do the same in both.
//! Where no counterpart can tell what the switches would do, their `profile` values the water used.

use std::collections::BTreeMap;

use kvarter_control::kinds::water_supply::{reason, text};
use kvarter_control::kinds::{self, ElectricityPrice, WaterTank, electricity_price, water_pump};
use kvarter_control::{Gain, HOUR_S, Mode, Reason, Scope, Twin, mean};
use prost::Message;

use super::counterpart::{Counterpart, Switch};
use super::plan::Situation;
use super::profile::{self, Profile};
use super::readings::Readings;
use super::tank::Tank;
use super::{Pump, WaterSupply, higher_tanks, meters};
use crate::prices::{coming_prices, electricity_saved};

/// The prices of a tank at its last decision, EUR/MWh.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Prices {
    /// By the pump's name.
    #[prost(btree_map = "string, double", tag = "1")]
    by_pump: BTreeMap<String, f64>,
    /// The first pump's latest price in each hour of the day, by hour. A forecast stands in for an hour not yet seen.
    #[prost(btree_map = "int64, double", tag = "2")]
    by_hour: BTreeMap<i64, f64>,
    #[prost(bool, tag = "3")]
    is_expensive: bool,
    /// What the market of each pump had reported, without the city's tariffs. By the pump's name.
    #[prost(btree_map = "string, double", tag = "4")]
    reported: BTreeMap<String, f64>,
}

impl Prices {
    pub(super) fn observe(&mut self, scope: &Scope<'_, WaterSupply>, real: &Situation, pumps: &[Pump<'_>]) {
        let price = |pump: &Pump<'_>| Some((pump.name().to_owned(), *prices_of(scope, real, *pump).first()?));
        self.by_pump = pumps.iter().filter_map(price).collect();
        for (hour, price) in (real.local_hour..).zip(&real.prices) {
            self.by_hour.entry(hour.rem_euclid(24)).or_insert(*price);
        }
        self.by_hour.extend(real.price_of(0).map(|price| (real.local_hour.rem_euclid(24), price)));
        self.is_expensive = self.exceeds_mean(real.price_of(0));
        let reported = |pump: &Pump<'_>| Some((pump.name().to_owned(), market_of(scope, pumps, *pump)?.price()?));
        self.reported = pumps.iter().filter_map(reported).collect();
    }

    /// The change of a pump's price since the last decision, and the share of the period that had the new one.
    fn change(&self, scope: &Scope<'_, WaterSupply>, pumps: &[Pump<'_>], pump: Pump<'_>) -> Option<(f64, f64)> {
        let market = market_of(scope, pumps, pump)?;
        let rise = market.price()? - self.reported.get(pump.name())?;
        let age = scope.now.since(market.observed(electricity_price::PRICE)?);
        let has_changed = rise.abs() > ROUNDING && !scope.elapsed.is_zero();
        has_changed.then(|| (rise, age.div_duration_f64(scope.elapsed).min(1.0)))
    }

    fn exceeds_mean(&self, price: Option<f64>) -> bool {
        price.zip(mean(self.by_hour.values().copied())).is_some_and(|(price, mean)| price - mean > ROUNDING)
    }
}

/// A fixed price differs from its mean by less than this, EUR/MWh.
const ROUNDING: f64 = 1e-6;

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

/// Since the last decision; `None` if it cannot be counted. `all_pumps` fill the tank. `used_m3` is what
/// [`profile::observe`] has returned.
pub(super) fn gain(
    scope: &mut Scope<'_, WaterSupply>,
    twin: Twin<'_, WaterTank>,
    real: &Situation,
    tank: &mut Tank,
    all_pumps: &[Pump<'_>],
    used_m3: Option<f64>,
) -> Option<Gain> {
    let has_switches = scope.mode() == Mode::Automatic;
    let known = tank.counterpart.take().filter(|known| known.has_switches == has_switches);
    let readings = Readings::new(scope, twin, tank, all_pumps, known.as_ref().is_some_and(Counterpart::bridges_gaps));
    let pumps = &readings.pumps;
    if readings.are_ahead {
        // The power and the price are then of the same period.
        tank.prices.get_or_insert_default().observe(scope, real, all_pumps);
    }
    if pumps.is_empty() || !(has_switches || tank.has_learnt()) {
        return None;
    }
    let needs_profile = has_switches && profile::is_needed(scope, tank);
    let lack = if needs_profile {
        (!tank.profile.as_ref().is_some_and(Profile::is_known)).then_some(text::SWITCHES_UNSEEN)
    } else {
        (has_switches && pumps.iter().all(|pump| Switch::of(*pump).is_none())).then_some(text::NO_SWITCH_LEVELS)
    };
    if let Some(lack) = meters::lack(tank, &readings.metered).or(lack) {
        if tank.has_learnt() {
            scope.fall_back(twin, lack);
        }
        return None;
    }
    if needs_profile {
        return gain_over_profile(scope, real, tank, all_pumps, pumps, used_m3?);
    }
    let hours = if known.is_some() { scope.elapsed.as_secs_f64() / HOUR_S } else { 0.0 };
    let mut own = known.unwrap_or_else(|| Counterpart::beginning(has_switches, pumps));
    own.draw(extra_drawn_m3(scope, twin));
    let mut gain = Gain::default();
    for (pump, extra_kwh) in pumps.iter().zip(own.pass(hours, real, tank, &readings)) {
        let saved_kwh = if has_switches { extra_kwh } else { -extra_kwh };
        gain += saved_in_period(scope, real, tank, all_pumps, *pump, saved_kwh);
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
    used_m3: f64,
) -> Option<Gain> {
    let profile = tank.profile.as_ref()?;
    let known_prices = tank.prices.as_ref()?;
    let share = used_m3 / profile.daily_m3(tank).max(1e-3);
    let hours = scope.elapsed.as_secs_f64() / HOUR_S;
    let mut gain = Gain::default();
    for pump in pumps.iter().copied() {
        gain += saved_in_period(scope, real, tank, all_pumps, pump, -pump.active_power()? * hours);
        let prices = prices_of(scope, real, pump);
        for (ahead, hour) in (0..24).zip(real.local_hour..) {
            let is_expensive = known_prices.exceeds_mean(real.prices.get(ahead).copied());
            gain += saved(scope, share * profile.energy_kwh(pump, hour), prices.get(ahead).copied(), is_expensive);
        }
    }
    Some(gain)
}

/// For this hour and the following ones: the prices of the pump's own tariff, or else those of its tank.
fn prices_of(scope: &Scope<'_, WaterSupply>, real: &Situation, pump: Pump<'_>) -> Vec<f64> {
    let tariff = scope.linked(pump, water_pump::TARIFF);
    tariff.map_or_else(|| real.prices.clone(), |tariff| coming_prices(scope, Some(tariff)))
}

/// The twin whose price applies to `pump`, as in [`prices_of`]. `pumps` are all of its tank.
fn market_of<'a>(
    scope: &Scope<'a, WaterSupply>,
    pumps: &[Pump<'_>],
    pump: Pump<'_>,
) -> Option<Twin<'a, ElectricityPrice>> {
    let own = scope.linked(pump, water_pump::TARIFF);
    let linked = own.or_else(|| scope.linked(*pumps.first()?, water_pump::TARIFF));
    linked.or_else(|| scope.twins::<ElectricityPrice>().into_iter().find(|market| market.price().is_some()))
}

/// The energy is spread evenly over the period, so a new price applies from its reading on.
fn saved_in_period(
    scope: &Scope<'_, WaterSupply>,
    real: &Situation,
    tank: &Tank,
    all_pumps: &[Pump<'_>],
    pump: Pump<'_>,
    energy_kwh: f64,
) -> Gain {
    let Some(prices) = &tank.prices else { return saved(scope, energy_kwh, None, false) };
    let price = prices.by_pump.get(pump.name()).copied();
    let Some((rise, share)) = prices.change(scope, all_pumps, pump) else {
        return saved(scope, energy_kwh, price, prices.is_expensive);
    };
    let mut gain = saved(scope, (1.0 - share) * energy_kwh, price, prices.is_expensive);
    gain += saved(scope, share * energy_kwh, price.map(|price| price + rise), prices.exceeds_mean(real.price_of(0)));
    gain
}

fn saved(scope: &Scope<'_, WaterSupply>, energy_kwh: f64, price: Option<f64>, is_expensive: bool) -> Gain {
    Gain {
        amount: if is_expensive { energy_kwh } else { 0.0 },
        eur: price.map(|eur_per_mwh| energy_kwh * eur_per_mwh / 1_000.0),
        co2_kg: electricity_saved(scope, energy_kwh).co2_kg,
    }
}

/// How much more the counterparts of higher tanks have drawn from this one than the real tanks, in their last period.
fn extra_drawn_m3(scope: &Scope<'_, WaterSupply>, source: Twin<'_, WaterTank>) -> f64 {
    let mut tanks = higher_tanks(scope, source);
    tanks.retain(|tank| !scope.is_released(*tank));
    tanks.into_iter().filter_map(|tank| Some(scope.item(tank)?.counterpart.as_ref()?.extra_lifted_m3)).sum()
}
