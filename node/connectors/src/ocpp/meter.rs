//! Reads the meter values and the times of both versions. Pure.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value as Json;

use crate::observation::{Refusal, quoted};
use crate::values;

pub(super) const POWER: &str = "Power.Active.Import";
/// The measurand of a value that names none.
const REGISTER: &str = "Energy.Active.Import.Register";
/// The start of 2015. A clock that was never set begins in 1970 or 2000.
const EARLIEST: Timestamp = Timestamp::constant(1_420_070_400, 0);
/// A clock that is further ahead is wrong, as when local time is sent as UTC.
const CLOCK_LEAD: SignedDuration = SignedDuration::from_mins(5);

/// What an outlet has measured at one time.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct MeterSample {
    pub(super) time: Option<Timestamp>,
    pub(super) register_wh: Option<f64>,
    pub(super) power_w: Option<f64>,
    /// Of the phase with the highest load.
    pub(super) current_a: Option<f64>,
    pub(super) charge_percent: Option<f64>,
    /// It is from the start of its transaction.
    pub(super) is_begin: bool,
    pub(super) refusals: Vec<Refusal>,
}

/// A time without an offset is UTC.
pub(super) fn timestamp(json: &Json) -> Option<Timestamp> {
    let text = json.as_str()?.trim();
    text.parse().ok().or_else(|| Offset::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok())
}

/// The `timestamp` of `object`, unless the station's clock is wrong.
pub(super) fn time_of(object: &Json, now: Timestamp) -> Option<Timestamp> {
    timestamp(&object["timestamp"]).filter(|time| (EARLIEST..now + CLOCK_LEAD).contains(time))
}

/// Oldest first.
pub(super) fn samples(meter_values: &Json, now: Timestamp) -> Vec<MeterSample> {
    let mut samples = Vec::new();
    for meter_value in elements(meter_values) {
        let of_outlet = elements(&meter_value["sampledValue"]).filter(|value| is_usable(value));
        // The end of a transaction may have the first and the last reading under one time.
        let (first, others): (Vec<_>, Vec<_>) = of_outlet.partition(|value| value["context"] == "Transaction.Begin");
        for (values, is_begin) in [(first, true), (others, false)] {
            if !values.is_empty() {
                samples.push(MeterSample { time: time_of(meter_value, now), is_begin, ..sample(&values) });
            }
        }
    }
    samples.sort_by_key(|sample| sample.time);
    samples
}

fn elements(array: &Json) -> impl Iterator<Item = &Json> {
    array.as_array().into_iter().flatten()
}

fn is_usable(value: &Json) -> bool {
    value["value"] != "" && value["format"] != "SignedData" && value["phase"] != "N"
}

fn sample(values: &[&Json]) -> MeterSample {
    let mut refusals = Vec::new();
    let mut read = |measurand: &str, unit: &str, join: fn(f64, f64) -> f64| {
        total(values, measurand, unit, join).unwrap_or_else(|refusal| {
            refusals.push(format!("{measurand}: {refusal}"));
            None
        })
    };
    MeterSample {
        register_wh: read(REGISTER, "wh", std::ops::Add::add),
        power_w: read(POWER, "w", std::ops::Add::add),
        current_a: read("Current.Import", "a", f64::max),
        charge_percent: read("SoC", "percent", f64::max),
        refusals,
        ..MeterSample::default()
    }
}

/// The value without a phase, or else those of the phases joined.
fn total(values: &[&Json], measurand: &str, unit: &str, join: fn(f64, f64) -> f64) -> Result<Option<f64>, Refusal> {
    let is_wanted = |value: &&&Json| value["measurand"].as_str().unwrap_or(REGISTER).eq_ignore_ascii_case(measurand);
    let (inlet, outlet): (Vec<&Json>, _) = values.iter().filter(is_wanted).partition(|it| it["location"] == "Inlet");
    let mut by_phase = BTreeMap::new();
    for value in if outlet.is_empty() { inlet } else { outlet } {
        let phase = value["phase"].as_str().unwrap_or_default().trim_end_matches("-N");
        by_phase.insert(phase, in_unit(value, unit)?);
    }
    Ok(by_phase.remove("").or_else(|| by_phase.into_values().reduce(join)))
}

fn in_unit(value: &Json, unit: &str) -> Result<f64, Refusal> {
    let number = values::number(&value["value"]);
    let number = number.ok_or_else(|| format!("{} is not a number", values::shown(&value["value"])))?;
    let stated = value["unit"].as_str().or(value["unitOfMeasure"]["unit"].as_str()).unwrap_or(unit);
    let factor = match stated.to_lowercase().strip_suffix(unit) {
        Some("") => 1.0,
        Some("k") => 1_000.0,
        _ => return Err(format!("its unit {} does not fit", quoted(stated))),
    };
    let exponent = values::number(&value["unitOfMeasure"]["multiplier"]).unwrap_or_default();
    Ok(number * factor * 10_f64.powf(exponent))
}
