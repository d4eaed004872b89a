//! What a cubic metre has cost under the pumps' own switches: their metered power by hour of the day, and their flow.
//!
//! A `counterpart` cannot tell when the switches would run if flows are only rated, or if tanks without pumps fill through
//! valves at times that depend on the control. The service must then have seen the switches.

use std::collections::BTreeMap;

use kvarter_control::kinds::{WaterPump, WaterTank, water_pump};
use kvarter_control::{HOUR_S, Scope, Twin};
use prost::Message;

use super::counterpart::Switch;
use super::station::{self, is_running};
use super::tank::Tank;
use super::{Pump, WaterSupply, higher_tanks, meters, volume_m3};
use crate::rate::DailyRates;

/// A district needs profiles if tanks without pumps have more than this share of its capacity.
const UNPUMPED_SHARE_MAX: f64 = 0.1;

/// A profile is known after two days with a few gaps, hours.
const SEEN_MIN_H: f64 = 44.0;

/// It is forgotten after so many hours without the switches: a season.
const AGE_MAX_H: f64 = 91.0 * 24.0;

/// After a longer gap between two observations, what was pumped in it is unknown, hours.
const GAP_MAX_H: f64 = 0.5;

/// The switches take so long to settle after the plan, hours.
const SETTLING_H: f64 = 24.0;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Profile {
    #[prost(message, required, tag = "1")]
    setup: Setup,
    /// By the pump's name.
    #[prost(btree_map = "string, message", tag = "2")]
    powers_kw: BTreeMap<String, DailyRates>,
    /// As metered or rated.
    #[prost(message, required, tag = "3")]
    flow_m3_h: DailyRates,
    /// The share of the time with one running pump, with two, and so on. Rated flows are corrected with it.
    #[prost(message, repeated, tag = "4")]
    shares: Vec<DailyRates>,
    #[prost(double, tag = "5")]
    seen_h: f64,
    /// When it last learnt, seconds since 1970.
    #[prost(double, tag = "6")]
    seen_s: f64,
    /// Hours until the switches have settled.
    #[prost(double, tag = "7")]
    settling_h: f64,
    /// The last observation, seconds since 1970.
    #[prost(double, tag = "8")]
    observed_s: f64,
    /// Water in the tank and in those that are filled from it, at that time.
    #[prost(double, tag = "9")]
    stored_m3: f64,
}

/// A profile holds only while this stays the same.
#[derive(Clone, PartialEq, Message)]
struct Setup {
    #[prost(bool, tag = "1")]
    has_flow_meters: bool,
    /// The start and stop level of each pump that has a switch, percent.
    #[prost(double, repeated, tag = "2")]
    switch_levels: Vec<f64>,
}

/// Whether a tank's gain must be counted against its profile.
pub(super) fn is_needed(scope: &Scope<'_, WaterSupply>, tank: &Tank) -> bool {
    tank.calibration.is_some() || has_unpumped_storage(scope)
}

fn has_unpumped_storage(scope: &Scope<'_, WaterSupply>) -> bool {
    let pumps = scope.all::<WaterPump>();
    let has_pump = |tank: &Twin<'_, WaterTank>| pumps.iter().any(|pump| pump.refers_to(water_pump::TANK, *tank));
    let tanks = scope.all::<WaterTank>();
    let all_m3: f64 = tanks.iter().filter_map(|tank| tank.capacity()).sum();
    let unpumped_m3: f64 = tanks.iter().filter(|tank| !has_pump(tank)).filter_map(|tank| tank.capacity()).sum();
    unpumped_m3 > UNPUMPED_SHARE_MAX * all_m3
}

/// Learns from the time since the last decision. `pumps` are all that fill the tank. Returns the water used in that time,
/// m³; `None` if it is unknown, or if a pump is released or overridden.
pub(super) fn observe(
    scope: &Scope<'_, WaterSupply>,
    twin: Twin<'_, WaterTank>,
    tank: &mut Tank,
    pumps: &[Pump<'_>],
) -> Option<f64> {
    let is_disturbed = |pump: &Pump<'_>| scope.is_released(*pump) || pump.overridden(water_pump::RUNNING).is_some();
    if pumps.iter().any(is_disturbed) || meters::lack(tank, pumps).is_some() {
        return None;
    }
    let stored_m3 = higher_tanks(scope, twin).into_iter().chain([twin]).map(volume_m3).sum::<Option<f64>>()?;
    let switches = pumps.iter().copied().filter_map(Switch::of);
    let switch_levels = switches.flat_map(|switch| [switch.start, switch.stop]).collect();
    let setup = Setup { has_flow_meters: tank.calibration.is_none(), switch_levels };
    let flow_m3_h = tank.lift_of(pumps).flow_m3_h;
    let now_s = scope.now.seconds();
    let profile = tank.profile.get_or_insert_default();
    if setup != profile.setup || now_s - profile.seen_s > AGE_MAX_H * HOUR_S {
        *profile = Profile { setup, seen_s: now_s, ..Profile::default() };
    }
    let hours = (now_s - profile.observed_s) / HOUR_S;
    let risen_m3 = stored_m3 - profile.stored_m3;
    profile.observed_s = now_s;
    profile.stored_m3 = stored_m3;
    // Protection steers the pumps also in the blocks of the previous control.
    let is_protected = scope.runs_baseline() && pumps.iter().any(|pump| pump.ordered(water_pump::RUNNING).is_some());
    let is_steered = super::steers(scope) || is_protected;
    profile.settling_h = if is_steered { SETTLING_H } else { (profile.settling_h - hours).max(0.0) };
    if hours <= 0.0 || hours >= GAP_MAX_H {
        return None;
    }
    if profile.settling_h == 0.0 {
        profile.learn(pumps, scope.local_hour(scope.now.plus_seconds(-hours * HOUR_S)), hours);
        profile.seen_s = now_s;
    }
    Some(flow_m3_h * hours - risen_m3)
}

impl Profile {
    fn learn(&mut self, pumps: &[Pump<'_>], local_hour: i64, hours: f64) {
        for pump in pumps {
            let powers_kw = self.powers_kw.entry(pump.name().to_owned()).or_default();
            powers_kw.observe(local_hour, pump.active_power().unwrap_or_default(), hours);
        }
        self.flow_m3_h.observe(local_hour, pumps.iter().copied().filter_map(station::flow_m3_h).sum(), hours);
        let running = pumps.iter().filter(|pump| is_running(**pump)).count();
        self.shares.resize(pumps.len(), DailyRates::default());
        for (count, shares) in (1..).zip(&mut self.shares) {
            shares.observe(local_hour, f64::from(count == running), hours);
        }
        self.seen_h += hours;
    }

    pub(super) fn is_known(&self) -> bool {
        self.seen_h >= SEEN_MIN_H && (0..24).any(|hour| self.flow_m3_h.at(hour) > 0.0)
    }

    /// What the switches lift in a day.
    pub(super) fn daily_m3(&self, tank: &Tank) -> f64 {
        let daily = |rates: &DailyRates| (0..24).map(|hour| rates.at(hour)).sum::<f64>();
        let errors_m3 = (1..).zip(&self.shares).map(|(count, shares)| daily(shares) * tank.flow_error_m3_h(count));
        daily(&self.flow_m3_h) + errors_m3.sum::<f64>()
    }

    /// What a pump draws under the switches in a local hour of such a day.
    pub(super) fn energy_kwh(&self, pump: Pump<'_>, hour: i64) -> f64 {
        self.powers_kw.get(pump.name()).map_or(0.0, |powers_kw| powers_kw.at(hour))
    }
}
