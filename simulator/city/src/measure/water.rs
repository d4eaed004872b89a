//! Water levels during rain, and the pumps that lower them.
use jiff::SignedDuration;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::{Site, choice, rounded};
use crate::signal::{Signal, SimulatedKind, Value};

/// Rain of this many half hours affects the water level.
const REMEMBERED_HALF_HOURS: i32 = 24;
/// Half hours after which two thirds of the rain have drained. Assumed, as for a paved catchment.
const RUN_OFF_HALF_HOURS: f64 = 4.0;
/// Rise of the water in metres per millimetre of remaining rain. Assumed.
const RISE_M_PER_MM: f64 = 0.035;
/// Metres above the station's zero. A national cloudburst, 15 mm in half an hour, stays below the second level; twice
/// that exceeds it.
const ALERT_M: f64 = 0.9;
const DANGER_M: f64 = 1.3;
/// The level switch of a pump closes at the alert level, and opens at this one. Assumed.
const SWITCH_OFF_M: f64 = 0.6;
/// From the station's zero up to the sensor.
const SENSOR_M: f64 = 3.0;
/// Below this level there is nothing left to pump.
const DRY_M: f64 = 0.05;
/// Final lowering of the water in metres by a pump at full speed, and hours until two thirds of it. Assumed: a pump
/// that removes half of a national cloudburst.
const LOWERED_MAX_M: f64 = 0.6;
const PUMPING_H: f64 = 0.75;
/// Range of the flow at full speed in m³/h, and the power per flow in kW. Assumed: 6 m of lift at an efficiency of two
/// thirds.
const LIFTED_M3_H: (f64, f64) = (200.0, 1_500.0);
const KW_PER_M3_H: f64 = 9.81 * 6.0 / HOUR_S / 0.66;

pub(super) fn flood_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let level = || level_m(site) + 0.005 * site.noise(Signal::FloodLevelCurrentLevel).bell();
    Some(match signal {
        Signal::FloodLevelCurrentLevel => rounded(level()),
        Signal::FloodLevelMeasuredDistance => rounded((SENSOR_M - level()).max(0.0)),
        Signal::FloodLevelAlertLevel => rounded(alert_m(site)),
        Signal::FloodLevelDangerLevel => rounded(site.wanted_number(signal).unwrap_or(DANGER_M)),
        Signal::FloodLevelBatteryLevel => site.charge_of_sensor(),
        _ => return None,
    })
}

pub(super) fn is_above_alert(site: &Site<'_>) -> bool {
    level_m(site) > alert_m(site)
}

pub(super) fn pump_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let flow = lifted_m3_h(site);
    Some(match signal {
        Signal::PumpSpeed => rounded(speed(site)),
        Signal::PumpFlow => rounded(flow),
        // A pump that runs dry takes a third of the power.
        Signal::PumpActivePower => {
            let full_kw = nominal_m3_h(site) * KW_PER_M3_H * speed(site) / 100.0;
            rounded(if flow > 0.0 { full_kw } else { full_kw / 3.0 })
        }
        Signal::PumpStatus => choice(signal, if speed(site) > 0.0 && flow <= 0.0 { "runningDry" } else { "ok" }),
        _ => return None,
    })
}

/// Metres by which a pump has lowered the water at its station. The level follows changes of the speed slowly, in both
/// directions. A station has a generator, so it also pumps without the grid. Assumed.
pub(super) fn lowered_m(pump: &Site<'_>) -> f64 {
    pump.drawn_towards(speed(pump) / 100.0 * LOWERED_MAX_M, PUMPING_H, 0.0)
}

/// Metres above the station's zero.
fn level_m(station: &Site<'_>) -> f64 {
    let baseline = 0.2 + 0.2 * station.build().share();
    let lowered = station.partner(SimulatedKind::Pump).map_or(0.0, |pump| lowered_m(&pump));
    (baseline + RISE_M_PER_MM * remembered_rain(station) - lowered).clamp(DRY_M, SENSOR_M)
}

fn alert_m(station: &Site<'_>) -> f64 {
    station.wanted_number(Signal::FloodLevelAlertLevel).unwrap_or(ALERT_M)
}

pub(crate) fn is_switch_closed(pump: &Site<'_>) -> bool {
    let limit_m = if pump.city.switched_on.contains(&pump.device) { SWITCH_OFF_M } else { ALERT_M };
    pump.partners(SimulatedKind::FloodLevel).any(|station| level_m(&station) > limit_m)
}

/// Percent. Without a desired value, its level switch decides.
fn speed(pump: &Site<'_>) -> f64 {
    if pump.is_tripped() {
        return 0.0;
    }
    let own = if pump.city.switched_on.contains(&pump.device) { 100.0 } else { 0.0 };
    pump.wanted_number(Signal::PumpSpeed).unwrap_or(own)
}

fn nominal_m3_h(pump: &Site<'_>) -> f64 {
    pump.build().between(LIFTED_M3_H.0, LIFTED_M3_H.1)
}

/// Flow; 0 once its stations are dry.
fn lifted_m3_h(pump: &Site<'_>) -> f64 {
    let mut stations = pump.partners(SimulatedKind::FloodLevel).peekable();
    let is_dry = stations.peek().is_some() && stations.all(|station| level_m(&station) <= DRY_M);
    if is_dry { 0.0 } else { nominal_m3_h(pump) * speed(pump) / 100.0 }
}

/// Millimetres of rain in the last hours that have not drained yet.
pub(super) fn remembered_rain(site: &Site<'_>) -> f64 {
    let half_hours = (0..REMEMBERED_HALF_HOURS).map(|ago| {
        let rain = site.later(SignedDuration::from_mins(-30 * i64::from(ago) - 15)).weather.rain;
        rain / 2.0 * (-f64::from(ago) / RUN_OFF_HALF_HOURS).exp()
    });
    half_hours.sum()
}
