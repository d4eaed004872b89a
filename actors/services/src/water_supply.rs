//! Drinking water: fills each tank in the cheapest hours that keep its level within its band.
//!
//! `tank` learns what the pumps lift and what customers use, and notices sensors that contradict each other. `drift`
//! notices a drifting level, and `source` protects the tanks that pumps draw from. `calibration` corrects rated flows,
//! and `meters` notices wrong units. `plan` chooses the number of pumps, and `station` the pumps.
//! `reasons` explains the choice. `comparison` estimates what it gains, from the `readings`, with a `counterpart` of the
//! tank or a `profile`. `pricing` values the energy saved.

mod calibration;
mod comparison;
mod counterpart;
mod drift;
mod meters;
mod plan;
mod pricing;
mod profile;
mod readings;
mod reasons;
mod slope;
mod source;
mod station;
mod tank;

use std::time::Duration;

use kvarter_control::kinds::water_supply::{reason, text};
use kvarter_control::kinds::{self, WaterGauge, WaterPump, WaterTank};
use kvarter_control::kinds::{electricity_meter, water_gauge, water_pump, water_supply};
use kvarter_control::{
    AttributeKey, Correction, Gain, Gains, Kind as _, Mode, Reason, Scope, Service, TrialDesign, Twin,
};
use kvarter_conventions::time::DAY_H;
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use crate::prices::{PRICES, coming_prices};
use crate::rate::DayHour;
use calibration::Sample;
use drift::Flows;
use plan::{Band, Situation};
use station::{Station, is_running};
use tank::Tank;

/// A pump returns to its own level switches two periods after the last decision.
const HOLD: Duration = Duration::from_mins(30);

type Pump<'a> = Twin<'a, WaterPump>;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct WaterSupply {
    #[prost(message, required, tag = "1")]
    gains: Gains,
}

impl Service for WaterSupply {
    type Kind = kinds::WaterSupply;
    type Item = Tank;
    const PERIOD: Duration = Duration::from_mins(15);
    const RUNS_WITH: &[&str] = &[WaterTank::NAME];
    const SENSORS: &[AttributeKey] = &[kinds::water_tank::LEVEL.key];
    const READS: &[AttributeKey] = &[PRICES];
    /// A tank turns over in about a day. Blocks of three days give nine pairs in eight weeks.
    const TRIAL: Option<TrialDesign> = Some(TrialDesign {
        settling_days: 1,
        measured_days: 2,
        gains_money: true,
        meters: &[electricity_meter::TOTAL_ACTIVE_ENERGY_IMPORT.key, water_pump::ENERGY_CONSUMED.key],
        side_effects: &[water_supply::RESERVE.key],
    });

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let elapsed_h = scope.elapsed.as_secs_f64() / HOUR_S;
        let mut gain = Gain::default();
        let mut trusted = Vec::new();
        for twin in scope.all::<WaterTank>() {
            let mut tank = scope.item(twin).cloned().unwrap_or_default();
            let pumps = pumps_of(scope, twin);
            tank.running_hours = station::count_hours(&tank.running_hours, &pumps, elapsed_h);
            if scope.is_released(twin) {
                tank.skip_level(twin, &pumps, hour_ahead(scope, 0));
            } else if pumps.is_empty() {
                scope.fall_back(twin, text::NO_PUMP);
                scope.explain(twin, reason::no_pump());
            } else {
                check_sensors(scope, twin, &mut tank, &pumps);
                gain += steer(scope, twin, &mut tank, &pumps).unwrap_or_default();
            }
            if scope.is_released(twin) {
                gain += bridge_gap(scope, twin, &mut tank, &pumps).unwrap_or_default();
            }
            if !twin.is_excluded() && tank.level_fault().is_none() {
                trusted.push(twin);
            }
            scope.store(twin, tank);
        }
        scope.count_gain(&mut self.gains, gain);
        scope.report_baseline(comparison::baseline(scope));
        for pump in scope.all::<WaterPump>() {
            if scope.is_released(pump) {
                scope.publish_plan(pump, water_pump::PLAN, []);
            } else if scope.linked::<_, WaterTank>(pump, water_pump::TANK).is_none() {
                leave_to_switches(scope, pump, reason::no_tank());
                scope.fall_back(pump, text::NO_TANK);
            }
        }
        report_water(scope, &trusted);
    }

    fn report_status(&self, scope: &mut Scope<'_, Self>) {
        let mut tanks = scope.all::<WaterTank>();
        tanks.retain(|tank| !pumps_of(scope, *tank).is_empty());
        let learnt = tanks.iter().filter(|tank| scope.item(**tank).is_some_and(Tank::has_learnt)).count();
        let lacks_profile = |tank: &Tank| profile::is_needed(scope, tank) && profile::lack(tank).is_some();
        let unmeasured = tanks.iter().filter(|tank| scope.item(**tank).is_some_and(lacks_profile)).count();
        // An automatic service does not see the switches, and says so in `fallback`.
        let progress = if unmeasured > 0 && scope.mode() == Mode::Advise {
            text::measures_switches(unmeasured)
        } else if learnt < tanks.len() {
            text::learnt(learnt, tanks.len())
        } else {
            String::new()
        };
        scope.report_learning(&progress);
    }

    fn correct_item_times(item: &mut Self::Item, correction: &mut Correction) {
        correction.nested(item);
    }
}

fn hour_ahead(scope: &Scope<'_, WaterSupply>, hours: i64) -> DayHour {
    DayHour::new(scope.local_hour(scope.now) + hours, scope.days())
}

fn volume_m3(tank: Twin<'_, WaterTank>) -> Option<f64> {
    Some(tank.level()? / 100.0 * tank.capacity()?)
}

fn report_water(scope: &mut Scope<'_, WaterSupply>, tanks: &[Twin<'_, WaterTank>]) {
    let stored_m3 = tanks.iter().copied().filter_map(volume_m3).fold(0.0, |sum, volume_m3| sum + volume_m3);
    scope.report(water_supply::WATER_STORED, stored_m3.round());
    let reserves = tanks.iter().filter_map(|tank| Some(tank.level()? - plan::level_min(scope, *tank)?));
    if let Some(reserve) = reserves.reduce(f64::min) {
        scope.report(water_supply::RESERVE, reserve.round());
    }
}

/// Learns from the readings, and leaves out the tank or the pumps whose readings contradict each other.
fn check_sensors(scope: &mut Scope<'_, WaterSupply>, twin: Twin<'_, WaterTank>, tank: &mut Tank, pumps: &[Pump<'_>]) {
    tank.check_silence(pumps, scope.now);
    tank.check_flows(twin, pumps);
    tank.observe_level(twin, pumps, hour_ahead(scope, 0));
    tank.check_switches(pumps);
    if let Some(capacity_m3) = twin.capacity() {
        let elapsed_h = scope.elapsed.as_secs_f64() / HOUR_S;
        tank.check_drift(Flows::read(scope, twin, pumps), capacity_m3, hour_ahead(scope, 0), elapsed_h);
    }
    let is_emergency = twin.level().is_some_and(|level| level < Band::of(scope, twin).emergency);
    let has_standby = pumps.len() > station::pumps_max(scope, twin) && !source::is_low(scope, pumps);
    tank.check_emergency(pumps, scope.mode() == Mode::Automatic && is_emergency && has_standby);
    if let Some(fault) = tank.level_fault() {
        scope.leave_out(twin, &text::tank_left_out(fault));
        return pumps.iter().for_each(|pump| leave_to_switches(scope, *pump, reason::tank_fault(twin.name())));
    }
    if let Some(lack) = lacking_limit(scope, twin, pumps) {
        scope.leave_out(twin, &text::tank_left_out(lack));
        return pumps.iter().for_each(|pump| leave_to_switches(scope, *pump, reason::no_limit(twin.name())));
    }
    for pump in pumps.iter().copied() {
        if tank.is_silent(pump) && pump.flow().is_none() {
            scope.leave_out(pump, text::NO_ANSWER);
        } else if tank.is_silent(pump) {
            scope.leave_out(pump, text::NO_FLOW_REPORTED);
        } else if tank.lifts_nothing(pump) {
            scope.leave_out(pump, text::RUNS_DRY);
        } else if is_running(pump) && station::flow_m3_h(pump) == Some(0.0) && pump.active_power() == Some(0.0) {
            scope.fall_back(pump, text::ONLY_RUNNING);
        } else if tank.has_stopped_reporting(pump, scope.now) {
            scope.fall_back(pump, text::SILENT_AT_REST);
        } else if pump.flow().is_none() && pump.rated_flow().is_some() && pump.observed(water_pump::FLOW).is_some() {
            scope.fall_back(pump, text::RATED_FLOW);
        }
    }
}

/// A limit that belongs to a gauge or to another tank, and without which this one cannot be filled safely.
fn lacking_limit(
    scope: &Scope<'_, WaterSupply>,
    tank: Twin<'_, WaterTank>,
    pumps: &[Pump<'_>],
) -> Option<&'static str> {
    let is_its = |gauge: &Twin<'_, WaterGauge>| {
        gauge.refers_to(water_gauge::TANK, tank)
            && gauge.observed(water_gauge::PRESSURE).is_some()
            && !gauge.is_excluded()
    };
    if scope.setting(water_supply::PRESSURE_MIN).is_none() && scope.all::<WaterGauge>().iter().any(is_its) {
        return Some(text::NO_PRESSURE_LIMIT);
    }
    source::is_unknown(scope, pumps).then_some(text::UNKNOWN_SOURCE)
}

/// Otherwise the pumps follow their own switches.
fn steers(scope: &Scope<'_, WaterSupply>) -> bool {
    scope.mode() == Mode::Automatic && !scope.runs_baseline()
}

fn leave_to_switches(scope: &mut Scope<'_, WaterSupply>, pump: Pump<'_>, reason: Reason<kinds::WaterSupply>) {
    scope.unset(pump, water_pump::RUNNING);
    scope.explain(pump, reason);
    scope.publish_plan(pump, water_pump::PLAN, []);
}

/// Returns the gain since the last decision; `None` if none is counted.
fn steer(
    scope: &mut Scope<'_, WaterSupply>,
    twin: Twin<'_, WaterTank>,
    tank: &mut Tank,
    pumps: &[Pump<'_>],
) -> Option<Gain> {
    if scope.is_released(twin) {
        return None;
    }
    let station = Station::new(scope, twin, pumps, &tank.running_hours);
    tank.observe_pumps(&station.steered, steers(scope));
    calibrate(scope, twin, tank, &station.steered);
    let situation = situation(scope, twin, twin.level()?, pumps, &station)?;
    scope.explain(twin, reason::band(situation.band.minimum, situation.band.high, situation.pumps as f64));
    let used_share = if profile::is_needed(scope, tank) { profile::observe(scope, twin, tank, pumps) } else { None };
    let gain = if scope.runs_baseline() {
        tank.counterpart = None;
        follow_switches(scope, &situation, tank, &station, pumps);
        None
    } else {
        follow_plan(scope, &situation, tank, &station);
        comparison::gain(scope, twin, &situation, tank, pumps, used_share)
    };
    tank.prices.get_or_insert_default().observe(scope, pumps);
    gain
}

/// The gain of a tank whose level is unknown. Its pumps follow their switches, but from the level that the plan has left.
fn bridge_gap(
    scope: &mut Scope<'_, WaterSupply>,
    twin: Twin<'_, WaterTank>,
    tank: &mut Tank,
    pumps: &[Pump<'_>],
) -> Option<Gain> {
    let counterpart = tank.counterpart.as_ref()?;
    if !steers(scope) || !counterpart.bridges_gaps() {
        return None;
    }
    let station = Station::new(scope, twin, pumps, &tank.running_hours);
    let situation = situation(scope, twin, counterpart.real_level?, pumps, &station)?;
    let gain = comparison::gain(scope, twin, &situation, tank, pumps, None);
    tank.prices.get_or_insert_default().observe(scope, pumps);
    gain
}

fn situation(
    scope: &Scope<'_, WaterSupply>,
    twin: Twin<'_, WaterTank>,
    level: f64,
    pumps: &[Pump<'_>],
    station: &Station<'_>,
) -> Option<Situation> {
    let tariff = pumps.first().and_then(|pump| scope.linked(*pump, water_pump::TARIFF));
    Some(Situation {
        now: scope.now,
        hours: (0..DAY_H).map(|ahead| hour_ahead(scope, ahead)).collect(),
        level,
        level_age: scope.now.since(twin.observed(kinds::water_tank::LEVEL)?),
        capacity_m3: twin.capacity()?,
        band: Band::of(scope, twin),
        prices: coming_prices(scope, tariff),
        pumps: station.available(),
        running: station.steered.iter().filter(|pump| is_running(**pump)).count(),
        has_low_pressure: has_low_pressure(scope, twin),
        has_low_source: source::is_low(scope, pumps),
    })
}

/// In a trial's block of the previous control, the plan only protects the tank.
fn follow_switches(
    scope: &mut Scope<'_, WaterSupply>,
    situation: &Situation,
    tank: &Tank,
    station: &Station<'_>,
    pumps: &[Pump<'_>],
) {
    let is_steered = pumps.iter().any(|pump| pump.ordered(water_pump::RUNNING) == Some(true));
    if situation.needs_protection(is_steered) {
        follow_plan(scope, situation, tank, station);
    } else {
        station.steered.iter().for_each(|pump| leave_to_switches(scope, *pump, reason::previous_control()));
    }
}

/// Only for a tank none of whose steered `pumps` has a flow meter. If all are released, that is unknown.
fn calibrate(scope: &Scope<'_, WaterSupply>, twin: Twin<'_, WaterTank>, tank: &mut Tank, pumps: &[Pump<'_>]) {
    if pumps.is_empty() {
        return;
    }
    let known = tank.calibration.take();
    let (Some(level), Some(capacity_m3)) = (twin.level(), twin.capacity()) else { return };
    if pumps.iter().any(|pump| pump.flow().is_some()) {
        return;
    }
    let mut drawing = scope.all::<WaterPump>();
    drawing.retain(|pump| pump.refers_to(water_pump::SOURCE_TANK, twin));
    let running = |pumps: &[Pump<'_>]| pumps.iter().map(|pump| u64::from(is_running(*pump))).sum();
    let observed_s = twin.observed(kinds::water_tank::LEVEL).unwrap_or_default().seconds();
    let sample = Sample { level, observed_s, filling: running(pumps), drawing: running(&drawing) };
    let rated_m3_h: Vec<f64> = pumps.iter().filter_map(|pump| pump.rated_flow()).collect();
    let decided = steers(scope).then(|| scope.now.plus_seconds(-scope.elapsed.as_secs_f64()));
    let mut calibration = known.unwrap_or_default();
    calibration.observe(sample, &rated_m3_h, capacity_m3, decided, scope.local_hour(scope.now));
    tank.calibration = Some(calibration);
}

fn follow_plan(scope: &mut Scope<'_, WaterSupply>, situation: &Situation, tank: &Tank, station: &Station<'_>) {
    let plan = situation.plan(tank);
    let mut orders = station.orders(plan.pumps());
    let mut started = Vec::new();
    let mut empty_source = None;
    for (index, pump) in station.steered.iter().copied().enumerate() {
        let exhausted = if orders[index] { source::exhausted_by(scope, tank, pump, &started) } else { None };
        orders[index] &= exhausted.is_none();
        scope.set_for(pump, water_pump::RUNNING, orders[index], HOLD);
        let reason = if let Some(source) = exhausted {
            empty_source = pump.tank().map(|tank| (tank, source.name()));
            reason::source_at_minimum(source.name(), Band::of(scope, source).minimum)
        } else if orders[index] {
            started.push(pump);
            reasons::for_running(scope, situation, &plan)
        } else {
            reasons::for_resting(situation, &plan, station, index)
        };
        scope.explain(pump, reason);
        let row = |(step, pumps): (usize, &usize)| {
            let runs = if step == 0 { orders[index] } else { index < *pumps };
            (situation.time_of(step), 100.0 * f64::from(runs))
        };
        scope.publish_plan(pump, water_pump::PLAN, plan.steps.iter().enumerate().map(row));
    }
    let is_starved = started.is_empty() && situation.level < situation.band.minimum;
    if let Some((tank, source)) = empty_source
        && is_starved
    {
        scope.report_problem(text::starved(tank, source));
    }
}

/// By `startOrder` and key, with the released ones.
fn pumps_of<'a>(scope: &Scope<'a, WaterSupply>, tank: Twin<'_, WaterTank>) -> Vec<Pump<'a>> {
    let mut pumps = scope.all::<WaterPump>();
    pumps.retain(|pump| pump.refers_to(water_pump::TANK, tank));
    pumps.sort_by_key(|pump| (pump.start_order().unwrap_or(i64::MAX), pump.key()));
    pumps
}

/// Those whose pumps draw from `source`, with the released ones.
fn higher_tanks<'a>(scope: &Scope<'a, WaterSupply>, source: Twin<'_, WaterTank>) -> Vec<Twin<'a, WaterTank>> {
    let mut pumps = scope.all::<WaterPump>();
    pumps.retain(|pump| pump.refers_to(water_pump::SOURCE_TANK, source));
    let mut tanks = scope.all::<WaterTank>();
    tanks.retain(|tank| pumps.iter().any(|pump| pump.refers_to(water_pump::TANK, *tank)));
    tanks
}

fn has_low_pressure(scope: &Scope<'_, WaterSupply>, tank: Twin<'_, WaterTank>) -> bool {
    let minimum_bar = scope.setting(water_supply::PRESSURE_MIN).unwrap_or_default();
    let mut gauges = scope.twins::<WaterGauge>();
    gauges.retain(|gauge| gauge.refers_to(water_gauge::TANK, tank));
    gauges.iter().filter_map(|gauge| gauge.pressure()).any(|pressure_bar| pressure_bar < minimum_bar)
}

#[cfg(test)]
mod tests;
