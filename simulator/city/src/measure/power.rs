//! Electricity: household meters, chargers, solar plants, wind turbines and batteries.
use jiff::SignedDuration;

use super::{Site, choice, rounded};
use crate::city::registers::Sum;
use crate::signal::{Signal, Value};

/// Mean power of a household in watts, by the share of households with less; the median is 4,000 kWh a year. Assumed,
/// based on Danish statistics.
const HOUSEHOLD_W: [(f64, f64); 5] = [(0.0, 120.0), (0.1, 210.0), (0.5, 450.0), (0.9, 950.0), (1.0, 2_000.0)];
/// Share of households with solar panels, and their peak power in kW. Assumed.
const SOLAR_ROOFS: f64 = 0.05;
const SOLAR_ROOF_KW: f64 = 5.0;
/// Share of a panel's power left by inverter and heat.
const SOLAR_YIELD: f64 = 0.85;
/// Share of a solar roof's energy that is not used in the house. Assumed.
const EXPORTED: f64 = 0.66;
const PHASE_V: f64 = 230.0;
/// Of a small turbine on the low-voltage network. Assumed.
const TURBINE_KW: f64 = 25.0;

pub(super) fn market_value(site: &Site<'_>, signal: Signal) -> Value {
    match signal {
        // The day-ahead market has published at least so many hours.
        Signal::ElectricityPriceComingPrices => {
            let prices = (1..=11).map(|hours| site.later(SignedDuration::from_hours(hours)).price.round());
            Value::Text(serde_json::Value::from_iter(prices).to_string().into())
        }
        // Wind replaces fuel. Assumed.
        Signal::ElectricityPriceCo2Intensity => rounded(200.0 - 170.0 * site.causes.weather.wind_power),
        _ => rounded(site.causes.price),
    }
}

pub(super) fn meter_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    Some(match signal {
        Signal::ElectricityMeterTotalActiveEnergyImport => rounded(import_kwh(site)),
        Signal::ElectricityMeterTotalActiveEnergyExport => {
            let sunshine = site.city.registers.since_fitted(Sum::Sunshine, site.at);
            rounded(roof_kw(site) * sunshine * SOLAR_YIELD * EXPORTED)
        }
        Signal::ElectricityMeterTotalActivePower => {
            let is_on = is_connected(site) && site.causes.has_power;
            let own = mean_w(site) * Sum::Household.rate(&site.causes) * site.noise(signal).around_one(0.35);
            let roof = roof_kw(site) * 1_000.0 * Sum::Sunshine.rate(&site.causes) * SOLAR_YIELD;
            rounded(if is_on { own - roof } else { 0.0 })
        }
        Signal::ElectricityMeterFrequency => {
            rounded(if site.causes.has_power { 50.0 + 0.02 * site.noise(signal).bell() } else { 0.0 })
        }
        Signal::ElectricityMeterTotalPowerFactor => rounded((0.95 + 0.02 * site.noise(signal).bell()).min(1.0)),
        Signal::ElectricityMeterConnected => Value::Boolean(is_connected(site)),
        _ => return None,
    })
}

/// Imported energy in kWh since the meter was installed; none while it is switched off.
pub(super) fn import_kwh(site: &Site<'_>) -> f64 {
    let account = site.account(0.0);
    let [hours, sunshine] = [Sum::Household, Sum::Sunshine].map(|sum| site.sum_since(sum, account.at));
    let used = mean_w(site) / 1_000.0 * hours - roof_kw(site) * sunshine * SOLAR_YIELD * (1.0 - EXPORTED);
    account.amount + if is_connected(site) { used.max(0.0) } else { 0.0 }
}

pub(super) fn charger_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let charger = site.city.chargers.get(site.ordinal as usize)?;
    let session = charger.session();
    let power_w = session.filter(|_| site.causes.has_power).map_or(0.0, |session| charger.power_w(&session));
    Some(match signal {
        Signal::EvChargerConnectorStatus => choice(signal, if session.is_some() { "Occupied" } else { "Available" }),
        Signal::EvChargerChargingState => {
            let state = match session {
                None => "Idle",
                Some(session) if charger.is_satisfied(&session) => "SuspendedEV",
                Some(_) if power_w > 0.0 => "Charging",
                Some(_) => "SuspendedEVSE",
            };
            choice(signal, state)
        }
        Signal::EvChargerPowerActiveImport => rounded(power_w),
        Signal::EvChargerEnergyActiveImportRegister => rounded(charger.register_kwh),
        Signal::EvChargerStateOfCharge => rounded(session.map_or(0.0, |session| charger.state_of_charge(&session))),
        Signal::EvChargerCurrentImport => {
            let phases = if power_w > 7_400.0 { 3.0 } else { 1.0 };
            rounded(power_w / PHASE_V / phases)
        }
        Signal::EvChargerTransactionId => {
            // Local days fit into 32 bits for millions of years.
            let transaction = session.and_then(|session| u32::try_from(session.day * 100_000 % 4_000_000_000).ok());
            Value::Label(transaction.map_or(0, |day| day.wrapping_add(site.ordinal + 1)))
        }
        Signal::EvChargerChargingLimit => rounded(charger.limit_w),
        Signal::EvChargerPowerRating => rounded(charger.rating_w),
        // Drivers enter their departure, and keep to it. Assumed.
        Signal::EvChargerDepartureTime => rounded(session.map_or(0.0, |session| session.leaves.as_second() as f64)),
        Signal::EvChargerEnergyNeeded => {
            rounded(session.map_or(0.0, |session| (session.energy_kwh - charger.delivered_kwh).max(0.0)))
        }
        _ => return None,
    })
}

pub(super) fn solar_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    Some(match signal {
        Signal::SolarActivePower => {
            let kw = solar_peak_kw(site) * Sum::Sunshine.rate(&site.causes) * SOLAR_YIELD;
            rounded(if site.causes.has_power { kw.min(solar_limit_kw(site)) } else { 0.0 })
        }
        Signal::SolarEnergyGenerated => rounded(generated_kwh(site)),
        Signal::SolarNominalPeakPowerGeneration => rounded(solar_peak_kw(site)),
        // Full sun heats a panel by 30 degrees.
        Signal::SolarTemperature => {
            rounded(site.causes.weather.temperature + 30.0 * site.causes.weather.radiation / 1_000.0)
        }
        Signal::SolarPowerLimit => rounded(site.wanted_number(signal).unwrap_or(100.0)),
        _ => return None,
    })
}

/// Energy in kWh since the plant was built. A plant loses nothing below its limit; a lower limit is assumed to reduce
/// all hours equally.
pub(super) fn generated_kwh(site: &Site<'_>) -> f64 {
    let account = site.account(0.0);
    let sunshine = site.sum_since(Sum::Sunshine, account.at);
    let share = (solar_limit_kw(site) / solar_peak_kw(site) / SOLAR_YIELD).min(1.0);
    account.amount + solar_peak_kw(site) * sunshine * SOLAR_YIELD * share
}

fn solar_limit_kw(site: &Site<'_>) -> f64 {
    solar_peak_kw(site) * site.wanted_number(Signal::SolarPowerLimit).unwrap_or(100.0) / 100.0
}

/// From roofs to solar farms. Assumed.
fn solar_peak_kw(site: &Site<'_>) -> f64 {
    if site.ordinal.is_multiple_of(20) { 500.0 } else { site.build().between(10.0, 60.0).round() }
}

pub(super) fn wind_value(site: &Site<'_>, signal: Signal) -> Value {
    let limit = site.wanted_number(Signal::WindTurbinePowerLimit).unwrap_or(100.0);
    rounded(match signal {
        Signal::WindTurbineActivePower if !site.causes.has_power => 0.0,
        Signal::WindTurbineActivePower => TURBINE_KW * site.causes.weather.wind_power.min(limit / 100.0),
        Signal::WindTurbinePowerLimit => limit,
        _ => TURBINE_KW,
    })
}

pub(super) fn battery_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let (charge, capacity) = (charge_kwh(site), battery_kwh(site));
    let power_kw = battery_power_kw(site, charge);
    Some(match signal {
        Signal::BatteryStateOfCharge => rounded(charge / capacity * 100.0),
        Signal::BatteryActivePower => rounded(power_kw),
        Signal::BatteryStateOfHealth => rounded(100.0 - 6.0 * site.build().share()),
        Signal::BatteryBatteryStatus => {
            let status = match power_kw {
                power if power > 0.0 => "givingEnergy",
                power if power < 0.0 => "consumingEnergy",
                _ => "standby",
            };
            choice(signal, status)
        }
        Signal::BatteryTemperature => rounded(18.0 + 12.0 * power_kw.abs() / capacity),
        Signal::BatteryPowerRating => rounded(capacity / 2.0),
        Signal::BatteryStateOfChargeMin => rounded(site.wanted_number(signal).unwrap_or(10.0)),
        Signal::BatteryStateOfChargeMax => rounded(site.wanted_number(signal).unwrap_or(90.0)),
        Signal::BatteryCapacity => rounded(capacity),
        Signal::BatteryPowerSetpoint => rounded(site.wanted_number(signal).unwrap_or(0.0)),
        _ => return None,
    })
}

/// Without any command, a battery is half full. In a live town it is at its lowest level, since `grid` would count a
/// loss for the days in which its baseline lives on that charge.
pub(super) fn charge_kwh(site: &Site<'_>) -> f64 {
    let share = if site.city.plan.is_live { 0.1 } else { 0.5 };
    let account = site.account(battery_kwh(site) * share);
    (account.amount - ordered_kw(site) * site.hours_since(account.at)).clamp(0.0, battery_kwh(site))
}

/// Positive while discharging. An empty battery delivers nothing, and a full one accepts nothing.
fn battery_power_kw(site: &Site<'_>, charge_kwh: f64) -> f64 {
    let ordered = ordered_kw(site);
    let is_at_end = ordered > 0.0 && charge_kwh <= 0.0 || ordered < 0.0 && charge_kwh >= battery_kwh(site);
    if is_at_end || !site.causes.has_power { 0.0 } else { ordered }
}

/// The commanded power, within the battery's limit: two hours from empty to full.
fn ordered_kw(site: &Site<'_>) -> f64 {
    let limit_kw = if site.is_tripped() { 0.0 } else { battery_kwh(site) / 2.0 };
    site.wanted_number(Signal::BatteryPowerSetpoint).unwrap_or(0.0).clamp(-limit_kw, limit_kw)
}

/// Capacity. Assumed: from one property to a neighbourhood.
fn battery_kwh(site: &Site<'_>) -> f64 {
    f64::from(1 + site.build().below(10)) * 100.0
}

fn is_connected(site: &Site<'_>) -> bool {
    site.wanted(Signal::ElectricityMeterConnected) != Some(Value::Boolean(false))
}

fn mean_w(site: &Site<'_>) -> f64 {
    site.build().of_quantiles(&HOUSEHOLD_W)
}

fn roof_kw(site: &Site<'_>) -> f64 {
    let mut build = site.build();
    build.share();
    if build.chance(SOLAR_ROOFS) { SOLAR_ROOF_KW } else { 0.0 }
}
