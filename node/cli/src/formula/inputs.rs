//! The formulas of a device and the values of their inputs, for `kvarter twin get`.

use jiff::tz::TimeZone;
use kvarter_api::v1::{FormulaInput, FormulaInputs, Value};
use kvarter_conventions::short;
use kvarter_kit::time;

use super::one_line;
use crate::json;

/// Results are shown with at most this many decimals.
const DECIMALS: usize = 6;

pub(crate) fn lines(formulas: &[FormulaInputs], device: &str, zone: &TimeZone) -> Vec<String> {
    let mut lines = Vec::new();
    for FormulaInputs { formula, inputs, input_count } in formulas {
        lines.extend(formula.iter().map(|formula| format!("{} = {}", formula.name, one_line(&formula.text))));
        lines.extend(inputs.iter().map(|input| line(input, device, zone)));
        let others = (*input_count as usize).saturating_sub(inputs.len());
        lines.extend((others > 0).then(|| format!("  and {others} more inputs")));
    }
    lines
}

fn line(input: &FormulaInput, device: &str, zone: &TimeZone) -> String {
    let owner = if input.device == device { String::new() } else { format!("{}.", short(&input.device)) };
    let doubt = if input.uncertain { ", uncertain" } else { "" };
    let time = input.observe_time.map(|time| format!(" at {}", time::show_message(time, zone))).unwrap_or_default();
    format!("  {owner}{}: {}{doubt}{time}", input.attribute, quantity(input.value.as_ref(), &input.unit))
}

pub(super) fn quantity(value: Option<&Value>, unit: &str) -> String {
    let Some(value) = value else { return "no value".to_owned() };
    let Some(number) = value.number() else { return json::value(Some(value)).to_string() };
    let number = format!("{number:.DECIMALS$}");
    format!("{} {unit}", number.trim_end_matches('0').trim_end_matches('.')).trim_end().to_owned()
}
