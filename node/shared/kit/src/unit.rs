//! Units as lists and messages write them, and the conversion between those of one quantity.

use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};
use kvarter_conventions::unit_code;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Quantity {
    Volume,
    Length,
    Area,
    Mass,
    Power,
    Energy,
    Flow,
    Speed,
    Pressure,
    Time,
    Share,
}

/// Each unit's size in a common unit of its quantity, and its spellings in lower case.
const UNITS: [(Quantity, f64, &[&str]); 43] = [
    (Quantity::Volume, 1.0, &["l", "ltr", "liter", "litre", "liters", "litres", "dm3"]),
    (Quantity::Volume, 100.0, &["hl"]),
    (Quantity::Volume, 1e3, &["m3", "kbm", "cbm", "kubikmeter"]),
    (Quantity::Length, 1e-3, &["mm", "millimeter"]),
    (Quantity::Length, 1e-2, &["cm", "centimeter"]),
    (Quantity::Length, 1.0, &["m", "meter", "metre", "meters", "metres"]),
    (Quantity::Length, 1e3, &["km", "kilometer", "kilometre"]),
    (Quantity::Length, 0.0254, &["in", "inch", "inches", "tommer"]),
    (Quantity::Length, 0.3048, &["ft", "feet"]),
    (Quantity::Length, 1609.344, &["mi", "miles"]),
    (Quantity::Area, 1.0, &["m2", "kvm", "kvadratmeter"]),
    (Quantity::Area, 1e4, &["ha", "hektar"]),
    (Quantity::Area, 1e6, &["km2"]),
    (Quantity::Mass, 1e-3, &["g"]),
    (Quantity::Mass, 1.0, &["kg"]),
    (Quantity::Mass, 1e3, &["t", "ton", "tonnes"]),
    (Quantity::Power, 1.0, &["w", "watt"]),
    (Quantity::Power, 1e3, &["kw"]),
    (Quantity::Power, 1e6, &["mw"]),
    (Quantity::Energy, 1.0, &["wh"]),
    (Quantity::Energy, 1e3, &["kwh"]),
    (Quantity::Energy, 1e6, &["mwh"]),
    (Quantity::Energy, 1e9 / HOUR_S, &["gj"]),
    (Quantity::Flow, 1.0, &["l/h", "l/t"]),
    (Quantity::Flow, 60.0, &["l/min"]),
    (Quantity::Flow, HOUR_S, &["l/s", "l/sek"]),
    (Quantity::Flow, 1e3 / 24.0, &["m3/d", "m3/døgn"]),
    (Quantity::Flow, 1e3, &["m3/h", "m3/t", "m3/time"]),
    (Quantity::Flow, 3.6e6, &["m3/s"]),
    (Quantity::Speed, 1.0, &["km/h", "km/t", "kmh"]),
    (Quantity::Speed, 3.6, &["m/s"]),
    (Quantity::Speed, 1.609_344, &["mph"]),
    (Quantity::Pressure, 1.0, &["pa"]),
    (Quantity::Pressure, 100.0, &["hpa", "mbar"]),
    (Quantity::Pressure, 1e3, &["kpa"]),
    (Quantity::Pressure, 1e5, &["bar"]),
    (Quantity::Pressure, 9806.65, &["mvs", "mh2o"]),
    (Quantity::Time, 1.0, &["s", "sek", "sekunder", "seconds"]),
    (Quantity::Time, 60.0, &["min", "minutter", "minutes"]),
    (Quantity::Time, HOUR_S, &["h", "timer", "hours"]),
    (Quantity::Time, DAY_S, &["d", "dage", "døgn", "days"]),
    (Quantity::Share, 1.0, &["%", "pct", "procent", "percent"]),
    (Quantity::Share, 0.1, &["‰", "promille"]),
];

/// What follows a number of things.
const COUNTS: [&str; 4] = ["stk", "antal", "pcs", "count"];

fn normalised(unit: &str) -> String {
    let unit = unit.to_lowercase().replace('³', "3").replace('²', "2").replace('º', "°");
    unit.replace([' ', '^', '.'], "")
}

fn find(unit: &str) -> Option<(Quantity, f64)> {
    // Letter case is ignored, except that milliwatts are no megawatts.
    if unit.starts_with("mW") {
        return None;
    }
    let unit = normalised(unit);
    UNITS
        .iter()
        .find(|(.., spellings)| spellings.contains(&unit.as_str()))
        .map(|(quantity, size, _)| (*quantity, *size))
}

/// Whether `text` is a unit that is known here or to the kinds.
pub fn is_unit(text: &str) -> bool {
    find(text).is_some() || unit_code(text).is_some()
}

/// The factor that converts numbers in `from` to the unit with the symbol `to`, which is empty for plain numbers.
/// `None`: they measure different things, or one is unknown.
pub fn factor(from: &str, to: &str) -> Option<f64> {
    if from == to {
        return Some(1.0);
    }
    match (find(from), find(to)) {
        (Some((quantity, from)), Some((other, to))) => (quantity == other).then_some(from / to),
        (None, None) => {
            let from = normalised(from);
            let is_count = to.is_empty() && COUNTS.contains(&from.as_str());
            (is_count || from == normalised(to)).then_some(1.0)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_units_of_one_quantity_are_converted() {
        for (from, to, expected) in [
            ("m³", "l", Some(1000.0)),
            ("Liter", "m³", Some(0.001)),
            ("KW", "W", Some(1000.0)),
            ("l/s", "m³/h", Some(3.6)),
            ("km/t", "km/h", Some(1.0)),
            ("° c", "°C", Some(1.0)),
            ("stk.", "", Some(1.0)),
            ("kg", "l", None),
            ("kWh", "kW", None),
            ("mW", "MW", None),
            ("°F", "°C", None),
            ("gal", "l", None),
            ("%", "", None),
        ] {
            assert_eq!(factor(from, to), expected, "{from} to {to}");
        }
    }
}
