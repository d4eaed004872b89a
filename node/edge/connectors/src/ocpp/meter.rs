//! Parses the meter values of both OCPP versions. Pure.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::Value as Json;

use super::clock::Arrival;
use crate::observation::{Refusal, listed, quoted};
use crate::values;

pub(super) const POWER: &str = "Power.Active.Import";
/// The energy register, which is the default measurand for a value that names none.
const REGISTER: &str = "Energy.Active.Import.Register";
const CURRENT: &str = "Current.Import";
const CHARGE: &str = "SoC";
const SIGNED: &str = "SignedData";
/// The remaining measurands of both OCPP versions, for which the kind `ev_charger` has no attributes.
const UNUSED: [&str; 23] = [
    "Current.Export",
    "Current.Offered",
    "Energy.Active.Export.Interval",
    "Energy.Active.Export.Register",
    "Energy.Active.Import.Interval",
    "Energy.Active.Net",
    "Energy.Apparent.Export",
    "Energy.Apparent.Import",
    "Energy.Apparent.Net",
    "Energy.Reactive.Export.Interval",
    "Energy.Reactive.Export.Register",
    "Energy.Reactive.Import.Interval",
    "Energy.Reactive.Import.Register",
    "Energy.Reactive.Net",
    "Frequency",
    "Power.Active.Export",
    "Power.Factor",
    "Power.Offered",
    "Power.Reactive.Export",
    "Power.Reactive.Import",
    "RPM",
    "Temperature",
    "Voltage",
];
const NEUTRAL: &str = "N";
const PHASES: [&str; 7] = ["L1", "L2", "L3", "L1-N", "L2-N", "L3-N", NEUTRAL];

/// What an outlet has measured at one time.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct MeterSample {
    pub(super) time: Option<Timestamp>,
    pub(super) context: SampleContext,
    pub(super) register_wh: Option<f64>,
    pub(super) power_w: Option<f64>,
    /// The current on the phase with the highest load.
    pub(super) current_a: Option<f64>,
    pub(super) charge_percent: Option<f64>,
    /// The standard measurands in the sample that no attribute stores.
    pub(super) unused: Vec<&'static str>,
    pub(super) refusals: Vec<Refusal>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SampleContext {
    /// The sample was taken at the start of the transaction, although it may be sent with any message and carry that
    /// message's time.
    Begin,
    #[default]
    Periodic,
    /// The sample is listed in the message that ends the transaction, and may already have been received.
    Recapitulated,
    /// The sample is the final reading of the transaction.
    End,
}

impl MeterSample {
    pub(super) fn has_values(&self) -> bool {
        self.register_wh.or(self.power_w).or(self.current_a).or(self.charge_percent).is_some()
    }

    pub(super) fn keep_only_register(&mut self) {
        self.power_w = None;
        self.current_a = None;
        self.charge_percent = None;
    }
}

/// Parses meter values into samples. Those from the start of the transaction come first, and the rest in order of time.
pub(super) fn samples(meter_values: &Json, arrival: Arrival) -> Vec<MeterSample> {
    let mut samples = Vec::new();
    for meter_value in elements(meter_values) {
        let given = elements(&meter_value["sampledValue"]).filter(|value| value["value"] != "");
        let (first, others): (Vec<_>, Vec<_>) = given.partition(|value| has_context(value, "Transaction.Begin"));
        let (last, others): (Vec<_>, Vec<_>) =
            others.into_iter().partition(|value| has_context(value, "Transaction.End"));
        let groups =
            [(first, SampleContext::Begin), (others, SampleContext::Periodic), (last, SampleContext::Periodic)];
        for (values, context) in groups.into_iter().filter(|(values, _)| !values.is_empty()) {
            samples.push(MeterSample { time: arrival.time_of(meter_value), context, ..sample(&values) });
        }
    }
    if !samples.iter().any(MeterSample::has_values) {
        for sample in samples.iter_mut().filter(|sample| !sample.unused.is_empty()) {
            sample.refusals.push(format!("a charger has no attribute for {}", listed(sample.unused.iter().copied())));
        }
    }
    samples.sort_by_key(|sample| (sample.context, sample.time));
    samples
}

fn elements(array: &Json) -> impl Iterator<Item = &Json> {
    array.as_array().into_iter().flatten()
}

fn has_context(value: &Json, context: &str) -> bool {
    value["context"].as_str().is_some_and(|stated| stated.eq_ignore_ascii_case(context))
}

/// Returns a value's measurand and phase. The phase is empty for a total. Some stations append the phase to the
/// measurand's name.
fn measurand_and_phase(value: &Json) -> (&str, String) {
    if value["format"] == SIGNED {
        return (SIGNED, String::new());
    }
    let stated = value["measurand"].as_str().map(str::trim).filter(|name| !name.is_empty()).unwrap_or(REGISTER);
    let is_phase = |suffix: &str| PHASES.iter().any(|phase| phase.eq_ignore_ascii_case(suffix));
    let appended = stated.rsplit_once(['.', '_', ' ']).filter(|(_, suffix)| is_phase(suffix));
    let (measurand, phase) = appended.unwrap_or((stated, value["phase"].as_str().unwrap_or_default()));
    (measurand, phase.to_ascii_uppercase().trim_end_matches("-N").to_owned())
}

fn sample(values: &[&Json]) -> MeterSample {
    let mut refusals = Vec::new();
    let mut unused = Vec::new();
    for (measurand, _) in values.iter().map(|value| measurand_and_phase(value)) {
        let is_it = |known: &&str| known.eq_ignore_ascii_case(measurand);
        if let Some(known) = UNUSED.into_iter().chain([SIGNED]).find(is_it) {
            unused.push(known);
        } else if ![REGISTER, POWER, CURRENT, CHARGE].iter().any(is_it) {
            refusals.push(format!("the measurand {} is not known", quoted(measurand)));
        }
    }
    unused.dedup();
    let mut read = |measurand: &str, unit: &str, join: fn(f64, f64) -> f64| {
        total(values, measurand, unit, join).unwrap_or_else(|refusal| {
            refusals.push(format!("{measurand}: {refusal}"));
            None
        })
    };
    MeterSample {
        register_wh: read(REGISTER, "wh", std::ops::Add::add),
        power_w: read(POWER, "w", std::ops::Add::add),
        current_a: read(CURRENT, "a", f64::max),
        charge_percent: read(CHARGE, "percent", f64::max),
        unused,
        refusals,
        ..MeterSample::default()
    }
}

/// Returns the total for a measurand: the value without a phase, or else the phases combined with `join`. The neutral
/// conductor is the last resort, because it carries the load of a single-phase outlet.
fn total(values: &[&Json], measurand: &str, unit: &str, join: fn(f64, f64) -> f64) -> Result<Option<f64>, Refusal> {
    let is_wanted = |value: &&&Json| measurand_and_phase(value).0.eq_ignore_ascii_case(measurand);
    let (inlet, outlet): (Vec<&Json>, _) = values.iter().filter(is_wanted).partition(|it| it["location"] == "Inlet");
    let mut by_phase = BTreeMap::new();
    for value in if outlet.is_empty() { inlet } else { outlet } {
        by_phase.insert(measurand_and_phase(value).1, in_unit(value, unit)?);
    }
    let neutral = by_phase.remove(NEUTRAL);
    Ok(by_phase.remove("").or_else(|| by_phase.into_values().reduce(join)).or(neutral))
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
    let scaled = number * factor * 10_f64.powf(exponent);
    if scaled.is_finite() { Ok(scaled) } else { Err(format!("{} is too large", values::shown(&value["value"]))) }
}
