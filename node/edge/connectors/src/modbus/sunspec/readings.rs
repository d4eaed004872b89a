//! Converts the SunSpec points of inverters, batteries and meters to attributes, in the units and signs of their kinds.
//! Pure.
//!
//! Each list of points contains one quantity as it appears in different models, the preferred model first. The names in
//! backticks are SunSpec's names for the points.

use kvarter_records::kinds::{battery, electricity_meter, solar};
use serde_json::Value as Json;

use super::plant::STORAGE;
use super::point::Type::{Acc32, F32, I16, I32, U16, U64};
use super::point::{Point, Poll, find, plain, scaled};
use super::{Maker, solaredge};
use crate::observation::Field;
use crate::values::rounded;

/// The AC power of an inverter (`W`), positive when it feeds in.
const AC_POWER: [Point; 3] = [scaled(701, 8, I16, 114), scaled(101, 12, I16, 13), plain(111, 20, F32)];
/// The energy that an inverter has delivered (`TotWhInj` or `WH`).
const AC_ENERGY: [Point; 3] = [scaled(701, 17, U64, 118), scaled(101, 22, Acc32, 24), plain(111, 30, F32)];
/// The cabinet temperature (`TmpCab`), or else the heat sink temperature (`TmpSnk`).
const TEMPERATURE: [Point; 6] = [
    scaled(701, 34, I16, 120),
    scaled(101, 31, I16, 35),
    plain(111, 38, F32),
    scaled(701, 35, I16, 120),
    scaled(101, 32, I16, 35),
    plain(111, 40, F32),
];
/// The operating state (`InvSt` or `St`), with its values for off, sleeping and standby.
const RESTING: [(Point, [f64; 3]); 3] = [
    (plain(701, 2, U16), [0.0, 1.0, 7.0]),
    (plain(101, 36, U16), [1.0, 2.0, 8.0]),
    (plain(111, 46, U16), [1.0, 2.0, 8.0]),
];
/// The maximum power `WMax`, of which a limit is a percentage, or else the rated power (`WMaxRtg` or `WRtg`).
const POWER_MAX: [Point; 4] =
    [scaled(702, 24, U16, 43), scaled(121, 0, U16, 20), scaled(702, 0, U16, 43), scaled(120, 1, U16, 2)];
/// How far an inverter that follows a limit may exceed it, in percent of its maximum power.
const LIMIT_TOLERANCE: f64 = 10.0;
/// The plant type (`DERTyp`), followed by its values for PV and for PV with storage.
const PLANT_TYPE: Point = plain(120, 0, U16);
const WITH_PANELS: [f64; 2] = [4.0, HYBRID];
const HYBRID: f64 = 82.0;

/// A battery's state of charge (`SoC` or `ChaState`).
const CHARGE: [Point; 3] = [scaled(713, 2, U16, 6), scaled(802, 9, U16, 54), scaled(124, 6, U16, 20)];
/// A battery's state of health (`SoH`).
const HEALTH: [Point; 2] = [scaled(713, 3, U16, 6), scaled(802, 11, U16, 56)];
/// A battery's rated capacity (`WHRtg`).
const CAPACITY: [Point; 3] = [scaled(713, 0, U16, 5), scaled(802, 1, U16, 51), scaled(120, 17, U16, 18)];
/// The maximum charging power (`WChaMax`), of which the rates of model 124 are percentages.
pub(super) const RATE_MAX: Point = scaled(124, 0, U16, 16);
/// The points for a battery's maximum charging and discharging power.
const STORAGE_RATINGS: [Point; 7] = [
    RATE_MAX,
    scaled(702, 8, U16, 43),
    scaled(702, 9, U16, 43),
    scaled(802, 2, U16, 52),
    scaled(802, 3, U16, 52),
    scaled(120, 21, U16, 22),
    scaled(120, 23, U16, 24),
];
/// The battery power `W` of model 802, whose sign SunSpec does not define, followed by the charge status `ChaSt` and
/// two of its values.
const BANK_POWER: Point = scaled(802, 45, I16, 61);
const BANK_STATE: Point = plain(802, 14, U16);
const DISCHARGING: f64 = 3.0;
const CHARGING: f64 = 4.0;
/// A battery or an inverter counts as being in standby below this power, in watts.
const STANDBY_POWER_MAX: f64 = 50.0;

/// The name (`IDStr`, eight registers) and the DC power (`DCW`) of an input in model 160.
const INPUT_NAME: Point = plain(160, 1, U16);
const INPUT_POWER: Point = scaled(160, 11, U16, 2);
/// The type (`PrtTyp`, with two of its values) and the DC power (`DCW`) of a port in model 714.
const PORT_TYPE: Point = plain(714, 0, U16);
const PANEL_PORT: f64 = 0.0;
const STORAGE_PORT: f64 = 1.0;
const PORT_POWER: Point = scaled(714, 12, I16, 15);

/// A meter's power (`W`), frequency (`Hz`), imported energy (`TotWhImp`) and exported energy (`TotWhExp`).
const METER_POWER: [Point; 2] = [scaled(201, 16, I16, 20), plain(211, 26, F32)];
const FREQUENCY: [Point; 2] = [scaled(201, 14, I16, 15), plain(211, 24, F32)];
const IMPORTED: [Point; 2] = [scaled(201, 44, Acc32, 52), plain(211, 66, F32)];
const EXPORTED: [Point; 2] = [scaled(201, 36, Acc32, 52), plain(211, 58, F32)];
/// KOSTAL's meters count exports as a negative number (CJNE/ha-sunspec#249).
const EXPORTED_BY_KOSTAL: Point = scaled(201, 36, I32, 52);

const ONLY_THE_SUM: &str = "this hybrid inverter gives only the sum of its panels and its battery by SunSpec; \
    write a mapping of its vendor's registers";

pub(super) fn of_solar(poll: Poll<'_>) -> Vec<Field> {
    let is_hybrid = has_battery(poll);
    let discharge_w = if is_hybrid { dc_discharge_w(poll) } else { Some(0.0) };
    let name = solar::ACTIVE_POWER.key.name;
    let ac_w = ac_power_w(poll).or_else(|| (!is_hybrid && sleeps_without_state(poll)).then_some(0.0));
    let power = match (ac_w, discharge_w) {
        // Clamp at 0: an inverter draws a few watts at night, and its losses must not appear as negative generation.
        (Some(ac_w), Some(discharge_w)) => kilo(name, Some((ac_w - discharge_w).max(0.0))),
        (_, None) => Some(only_the_sum(poll, name)),
        (None, _) => Some(unknown(name, "the inverter gives no power, and does not say that it sleeps")),
    };
    // Skip the energy counter of a hybrid inverter, because it includes what the battery has delivered.
    let energy_wh = if is_hybrid { None } else { poll.first(&AC_ENERGY) };
    let fields = [
        power,
        kilo(solar::ENERGY_GENERATED.key.name, energy_wh),
        kilo(solar::NOMINAL_PEAK_POWER_GENERATION.key.name, poll.ratings(&POWER_MAX).first().copied()),
        field(solar::TEMPERATURE.key.name, poll.first(&TEMPERATURE)),
    ];
    fields.into_iter().flatten().collect()
}

pub(super) fn of_battery(poll: Poll<'_>) -> Vec<Field> {
    let is_hybrid = has_panels(poll);
    let discharge_w = if is_hybrid { dc_discharge_w(poll) } else { ac_power_w(poll).or_else(|| dc_discharge_w(poll)) };
    let name = battery::ACTIVE_POWER.key.name;
    let power =
        if is_hybrid && discharge_w.is_none() { Some(only_the_sum(poll, name)) } else { kilo(name, discharge_w) };
    let status = discharge_w.map(|discharge_w| match discharge_w {
        _ if discharge_w > STANDBY_POWER_MAX => "givingEnergy",
        _ if discharge_w < -STANDBY_POWER_MAX => "consumingEnergy",
        _ => "standby",
    });
    let capacity_wh = solaredge::capacity_wh(poll).or_else(|| poll.ratings(&CAPACITY).first().copied());
    let fields = [
        field(battery::STATE_OF_CHARGE.key.name, solaredge::charge_percent(poll).or_else(|| poll.first(&CHARGE))),
        power,
        field(battery::STATE_OF_HEALTH.key.name, solaredge::health_percent(poll).or_else(|| poll.first(&HEALTH))),
        status.map(|status| Field::new(battery::BATTERY_STATUS.key.name, status)),
        kilo(battery::CAPACITY.key.name, capacity_wh),
        kilo(battery::POWER_RATING.key.name, battery_rating_w(poll)),
    ];
    fields.into_iter().flatten().collect()
}

pub(super) fn of_meter(poll: Poll<'_>) -> Vec<Field> {
    // SolarEdge counts exports as positive power (WillCodeForCats/solaredge-modbus-multi#69).
    let sign = if poll.maker == Maker::SolarEdge { -1.0 } else { 1.0 };
    let signed_wh = if poll.maker == Maker::Kostal { poll.number(EXPORTED_BY_KOSTAL).map(f64::abs) } else { None };
    let fields = [
        kilo(electricity_meter::TOTAL_ACTIVE_ENERGY_IMPORT.key.name, poll.first(&IMPORTED)),
        kilo(electricity_meter::TOTAL_ACTIVE_ENERGY_EXPORT.key.name, signed_wh.or_else(|| poll.first(&EXPORTED))),
        field(electricity_meter::TOTAL_ACTIVE_POWER.key.name, poll.first(&METER_POWER).map(|power_w| sign * power_w)),
        field(electricity_meter::FREQUENCY.key.name, poll.first(&FREQUENCY)),
    ];
    fields.into_iter().flatten().collect()
}

/// Returns the power that both the battery and its inverter support, for charging as well as discharging.
fn battery_rating_w(poll: Poll<'_>) -> Option<f64> {
    let ratings = [poll.ratings(&STORAGE_RATINGS), poll.ratings(&POWER_MAX), solaredge::ratings_w(poll)];
    ratings.into_iter().flatten().reduce(f64::min)
}

/// Returns whether a battery is connected. Many inverters list SunSpec's storage models even without a battery, so
/// those models must also report a charge, a capacity or a charging rate. If an inverter lacks them, the plant type on
/// its nameplate decides.
fn has_battery(poll: Poll<'_>) -> bool {
    let lacks_models = STORAGE.iter().all(|model| find(poll.sections, *model).is_none());
    find(poll.sections, solaredge::BATTERY).is_some()
        || (lacks_models && poll.number(PLANT_TYPE) == Some(HYBRID))
        || [&CHARGE[..], &CAPACITY[..], &[RATE_MAX][..]].into_iter().any(|points| !poll.ratings(points).is_empty())
}

pub(super) fn has_panels(poll: Poll<'_>) -> bool {
    poll.maker == Maker::SolarEdge
        || poll.groups(160).into_iter().any(|input| storage_sign(poll, input).is_none())
        || poll.groups(714).into_iter().any(|port| poll.number(PORT_TYPE.in_group(port)) == Some(PANEL_PORT))
        || poll.number(PLANT_TYPE).is_some_and(|plant| WITH_PANELS.contains(&plant))
}

/// Returns the inverter's AC power. Some inverters report no power value while they sleep, which counts as 0.
fn ac_power_w(poll: Poll<'_>) -> Option<f64> {
    let rests = |(point, states): &(Point, [f64; 3])| poll.number(*point).is_some_and(|state| states.contains(&state));
    poll.first(&AC_POWER).or_else(|| RESTING.iter().any(rests).then_some(0.0))
}

/// Returns whether this is an SMA inverter that reports no operating state, as they do at night
/// (nielsbasjes/modbus-schema has a recording of a Sunny Boy 3.6).
fn sleeps_without_state(poll: Poll<'_>) -> bool {
    poll.maker == Maker::Sma && RESTING.iter().all(|(state, _)| poll.number(*state).is_none())
}

pub(super) fn exceeds_limit(poll: Poll<'_>, percent: f64) -> bool {
    let allowed_w = match poll.ratings(&POWER_MAX).first() {
        Some(max_w) => max_w * (percent + LIMIT_TOLERANCE) / 100.0,
        None if percent == 0.0 => STANDBY_POWER_MAX,
        None => return false,
    };
    poll.first(&AC_POWER).is_some_and(|power_w| power_w > allowed_w)
}

/// Returns the discharging power of the battery alone. Model 124 has no such point, so it comes from other models.
fn dc_discharge_w(poll: Poll<'_>) -> Option<f64> {
    if find(poll.sections, solaredge::BATTERY).is_some() {
        return solaredge::discharge_w(poll);
    }
    let of_input = |input| Some(storage_sign(poll, input)? * poll.number(INPUT_POWER.in_group(input))?);
    let is_storage = |port: &u16| poll.number(PORT_TYPE.in_group(*port)) == Some(STORAGE_PORT);
    let inputs = poll.groups(160).into_iter().filter_map(of_input);
    let ports = poll.groups(714).into_iter().filter(is_storage);
    let ports = ports.filter_map(|port| poll.number(PORT_POWER.in_group(port)));
    let sum = |left: f64, right: f64| left + right;
    inputs.reduce(sum).or_else(|| bank_discharge_w(poll)).or_else(|| ports.reduce(sum))
}

fn bank_discharge_w(poll: Poll<'_>) -> Option<f64> {
    let power_w = poll.number(BANK_POWER)?;
    Some(match poll.number(BANK_STATE) {
        Some(DISCHARGING) => power_w.abs(),
        Some(CHARGING) => -power_w.abs(),
        _ => power_w,
    })
}

/// Returns the sign with which a DC input counts as battery discharge, or `None` if the input is for panels. Fronius
/// shows a battery as two inputs of model 160, named `StCha` and `StDisCha`.
fn storage_sign(poll: Poll<'_>, input: u16) -> Option<f64> {
    let name = poll.text(INPUT_NAME.in_group(input), 8)?.replace(' ', "").to_lowercase();
    [("stcha", -1.0), ("stdischa", 1.0)].into_iter().find(|(start, _)| name.starts_with(start)).map(|(_, sign)| sign)
}

pub(super) fn field(name: &str, number: Option<f64>) -> Option<Field> {
    // Round to three decimals to remove floating-point noise.
    Some(Field::new(name, rounded((number? * 1e3).round() / 1e3)?))
}

/// Builds a field, converting from W to kW or from Wh to kWh.
fn kilo(name: &str, number: Option<f64>) -> Option<Field> {
    field(name, number.map(|number| number / 1e3))
}

fn only_the_sum(poll: Poll<'_>, name: &str) -> Field {
    let has_register = find(poll.sections, solaredge::BATTERY).is_some();
    unknown(name, if has_register { "the inverter gives no power for its battery" } else { ONLY_THE_SUM })
}

pub(super) fn unknown(name: &str, cause: &str) -> Field {
    Field { value: Err(format!("`{name}` is unknown: {cause}")), ..Field::new(name, Json::Null) }
}
