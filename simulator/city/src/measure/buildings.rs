//! Heat and water of houses, and public buildings.
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};

use super::{Site, choice, rounded};
use crate::city::registers::Sum;
use crate::city::utilities::building::Building;
use crate::city::utilities::heat::WATER_KWH;
use crate::draw::Subject;
use crate::signal::{Signal, Value};

/// Mean water use of a household in litres a second: 100 m³ a year. Assumed, based on Danish use.
const HOUSEHOLD_L_S: f64 = 100_000.0 / (365.0 * DAY_S);
/// One meter in this many measures a main, beginning with the first.
const MAIN_EVERY: u32 = 500;
/// Litres a second of a main, and how much of the daily variation is visible behind its reservoir: as in the
/// transmission main whose 1,268 hourly values of 2022 were given to the River library by Tecnojest s.r.l.
/// (BSD-3-Clause).
const MAIN_L_S: f64 = 100.0;
const MAIN_DAY_SHARE: f64 = 0.015;
/// Share of a main's water that is lost: mean of Danish water works (HVAC Fokus).
const LOST: f64 = 0.07;
/// Share of meters with a leak, from those in alarm (HU Vand), and its size as a share of the use.
const LEAKING: f64 = 0.01;
const LEAK: f64 = 0.4;

pub(super) fn heat_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let network = site.city.utilities.heat.get(&site.district().0)?;
    let mean_kw = network.customer(site.ordinal).mean_kw;
    let energy_kwh = mean_kw * site.city.registers.since_fitted(Sum::Heat, site.at);
    let power_kw = mean_kw * Sum::Heat.rate(&site.causes) * site.noise(Signal::HeatMeterPower).around_one(0.15);
    let (forward, back) = network.temperatures_c(network.customer(site.ordinal), Sum::Heat.rate(&site.causes));
    Some(match signal {
        Signal::HeatMeterEnergy => rounded(energy_kwh),
        // With the mean temperature difference.
        Signal::HeatMeterVolume => rounded(energy_kwh / (WATER_KWH * 28.0)),
        Signal::HeatMeterFlow => rounded(power_kw / (WATER_KWH * (forward - back))),
        Signal::HeatMeterPower => rounded(power_kw),
        Signal::HeatMeterForwardTemperature => rounded(forward + 0.5 * site.noise(signal).bell()),
        Signal::HeatMeterReturnTemperature => rounded(back + 0.5 * site.noise(signal).bell()),
        _ => return None,
    })
}

pub(super) fn water_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let is_open = is_open(site);
    Some(match signal {
        Signal::WaterMeterWaterConsumption => rounded(volume_m3(site)),
        // Litres an hour: code E32.
        Signal::WaterMeterMaxFlow => rounded(if is_open { mean_l_s(site) * HOUR_S * 2.2 } else { 0.0 }),
        Signal::WaterMeterMinFlow => {
            let least = if is_main(site) { 1.0 - MAIN_DAY_SHARE } else { leak(site) };
            rounded(if is_open { mean_l_s(site) * HOUR_S * least } else { 0.0 })
        }
        Signal::WaterMeterAlarmStopsLeaks => Value::Boolean(is_leaking(site)),
        Signal::WaterMeterAlarmTamper => Value::Boolean(site.chance_today(0.0005)),
        Signal::WaterMeterWaterType => choice(signal, "serviceWater"),
        Signal::WaterMeterValveOpen => Value::Boolean(is_open),
        _ => return None,
    })
}

/// Cubic metres since the meter was installed; none while its valve is closed.
pub(super) fn volume_m3(site: &Site<'_>) -> f64 {
    let account = site.account(0.0);
    let (used, hours) = (site.sum_since(Sum::Water, account.at), site.hours_since(account.at));
    let shape = if is_main(site) {
        hours * (1.0 - MAIN_DAY_SHARE) * (1.0 + LOST) + used * MAIN_DAY_SHARE
    } else {
        used + hours * leak(site)
    };
    account.amount + if is_open(site) { mean_l_s(site) * 3.6 * shape.max(0.0) } else { 0.0 }
}

pub(super) fn building_value(site: &Site<'_>, signal: Signal) -> Option<Value> {
    let building = site.city.utilities.buildings.get(&site.ordinal)?;
    let people = (building.places * building.occupancy(site)).round();
    Some(rounded(match signal {
        Signal::BuildingTemperature => building.rooms_c + 0.1 * site.noise(signal).bell(),
        Signal::BuildingPeopleOccupancy => people,
        Signal::BuildingPeopleCapacity => building.places,
        Signal::BuildingCo2 => building.co2_ppm,
        // Light and equipment. Assumed.
        Signal::BuildingActivePower if site.causes.has_power => {
            building.heat_pump_kw + building.fans_kw + 0.01 * (building.places + people)
        }
        Signal::BuildingActivePower => 0.0,
        Signal::BuildingTemperatureSetpoint => Building::setpoint_c(site),
        Signal::BuildingVentilationMode => {
            let own = choice(signal, if people > 0.0 { "occupied" } else { "unoccupied" });
            return Some(site.wanted(signal).unwrap_or(own));
        }
        Signal::BuildingAirFlow => site.wanted_number(signal).unwrap_or_else(|| building.air_flow(site)),
        Signal::BuildingHeatPumpPower => building.heat_pump_kw,
        Signal::BuildingEnergyConsumed => building.energy_kwh,
        Signal::BuildingHeatPumpRating => building.heat_pump_rating_kw(),
        Signal::BuildingHeatPumpLimit => site.wanted_number(signal).unwrap_or(100.0),
        _ => return None,
    }))
}

pub(super) fn is_leaking(site: &Site<'_>) -> bool {
    is_open(site) && leak(site) > 0.0
}

fn is_open(site: &Site<'_>) -> bool {
    site.wanted(Signal::WaterMeterValveOpen) != Some(Value::Boolean(false))
}

fn is_main(site: &Site<'_>) -> bool {
    site.ordinal.is_multiple_of(MAIN_EVERY)
}

fn mean_l_s(site: &Site<'_>) -> f64 {
    if is_main(site) { MAIN_L_S } else { HOUSEHOLD_L_S * site.build().between(0.4, 1.6) }
}

/// Share of the use that leaks. A leak lasts until the valve is closed.
fn leak(site: &Site<'_>) -> f64 {
    if !is_main(site) && site.draw(Subject::Build, 7).chance(LEAKING) { LEAK } else { 0.0 }
}
