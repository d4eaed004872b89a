//! The unit of a part of a formula, as a product of powers of symbols. Units are compared, and never converted.

use std::collections::BTreeMap;
use std::fmt;

use kvarter_conventions::{unit_code, unit_symbol};

/// Symbols that stand for a product, so that energy divided by power is a time.
const PRODUCTS: [(&str, [&str; 2]); 3] = [("kWh", ["kW", "h"]), ("MWh", ["MW", "h"]), ("Wh", ["W", "h"])];
const POWERS: [(char, i32); 4] = [('²', 2), ('2', 2), ('³', 3), ('3', 3)];
/// A plain digit is a power only after a length or a time, since it belongs to symbols such as `kgCO2`.
const LENGTHS: [&str; 5] = ["mm", "cm", "dm", "m", "km"];
const TIMES: [&str; 4] = ["s", "min", "h", "d"];
const SYMBOL_BYTES_MAX: usize = 24;
const CELSIUS: &str = "°C";
const KELVIN: &str = "K";

/// The default has no dimension.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Unit(BTreeMap<String, i32>);

impl Unit {
    /// The unit of an attribute, which is a UN/CEFACT code or the symbol of a formula's result.
    pub(super) fn of_code(code: &str) -> Self {
        let symbol = unit_symbol(code);
        // A code without a known symbol is opaque.
        if symbol == code && code.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit()) {
            return Self((!code.is_empty()).then(|| (code.to_owned(), 1)).into_iter().collect());
        }
        Self::parse(symbol).unwrap_or_default()
    }

    /// Reads a symbol such as `kWh/m2` or `kW*h/m³/K`.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let is_of_symbol = |sign: char| sign.is_alphanumeric() || "/*·°%€^ ".contains(sign);
        if text.len() > SYMBOL_BYTES_MAX || !text.chars().all(is_of_symbol) {
            return Err(format!("`{text}` is no unit: write a symbol such as kWh or m3/h"));
        }
        let mut unit = Self::default();
        for (index, part) in text.split('/').enumerate() {
            for factor in part.split(['*', '·']).map(str::trim).filter(|factor| !["", "1"].contains(factor)) {
                unit.add(factor, if index == 0 { 1 } else { -1 });
            }
        }
        Ok(unit)
    }

    fn add(&mut self, factor: &str, sign: i32) {
        let factor = unit_code(factor).map_or(factor, unit_symbol);
        let raised = POWERS.iter().find_map(|(suffix, power)| Some((factor.strip_suffix(*suffix)?, *power)));
        let raised = raised
            .filter(|(symbol, _)| factor.ends_with(['²', '³']) || [&LENGTHS[..], &TIMES].concat().contains(symbol));
        let general =
            factor.split_once('^').and_then(|(symbol, power)| Some((symbol, power.parse::<u8>().ok()?.into())));
        let (symbol, power) = general.or(raised).unwrap_or((factor, 1));
        let product = PRODUCTS.iter().find(|(name, _)| *name == symbol);
        for base in product.map_or(std::slice::from_ref(&symbol), |(_, bases)| bases) {
            self.raise(base, sign * power);
        }
    }

    fn raise(&mut self, symbol: &str, power: i32) {
        let known = self.0.entry(symbol.to_owned()).or_default();
        *known = known.saturating_add(power);
        self.0.retain(|_, power| *power != 0);
    }

    /// Whether it is a time, or a number for each time.
    pub(super) fn is_time(&self) -> bool {
        self.0.len() == 1 && TIMES.iter().any(|time| self.0.contains_key(*time))
    }

    /// The product with `other`, or with `sign` −1 the quotient.
    pub(super) fn times(&self, other: &Self, sign: i32) -> Self {
        let mut product = self.clone();
        other.0.iter().for_each(|(symbol, power)| product.raise(symbol, power.saturating_mul(sign)));
        product
    }

    /// The unit of a sum, or with `is_difference` of a difference. `None`: the units do not match.
    pub(super) fn plus(&self, other: &Self, is_difference: bool) -> Option<Self> {
        let is = |unit: &Self, symbol: &str| unit.0.len() == 1 && unit.0.get(symbol) == Some(&1);
        if is(self, CELSIUS) && is(other, CELSIUS) && is_difference {
            return Some(Self([(KELVIN.to_owned(), 1)].into()));
        }
        if is(self, KELVIN) && is(other, CELSIUS) && !is_difference {
            return Some(other.clone());
        }
        (self == other || is(self, CELSIUS) && is(other, KELVIN)).then(|| self.clone())
    }

    /// As [`crate::Attribute::unit`] has it: the code, or the symbol if there is no code.
    pub(super) fn code(&self) -> String {
        let symbol = self.to_string();
        unit_code(&symbol).map_or(symbol, str::to_owned)
    }
}

impl fmt::Display for Unit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut unit = self.clone();
        for (name, [power, hour]) in PRODUCTS {
            let sign = unit.0.get(power).map_or(0, |power| power.signum());
            if sign != 0 && unit.0.get(hour).is_some_and(|hours| hours.signum() == sign) {
                unit.raise(power, -sign);
                unit.raise(hour, -sign);
                unit.raise(name, sign);
            }
        }
        let side = |sign: i32| {
            let factors = unit.0.iter().filter(move |(_, power)| power.signum() == sign);
            factors.map(|(symbol, power)| match power.unsigned_abs() {
                1 => symbol.clone(),
                2 => format!("{symbol}²"),
                3 => format!("{symbol}³"),
                power => format!("{symbol}^{power}"),
            })
        };
        let above = side(1).collect::<Vec<_>>().join("·");
        let below: String = side(-1).map(|factor| format!("/{factor}")).collect();
        write!(f, "{}{below}", if above.is_empty() && !below.is_empty() { "1" } else { &above })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_known_unit_keeps_its_code() {
        for (code, symbol) in kvarter_conventions::unit_symbols().filter(|(_, symbol)| !symbol.is_empty()) {
            assert_eq!(Unit::of_code(code).code(), code, "{symbol}");
        }
        assert_eq!(["C62", "", "X32"].map(|code| Unit::of_code(code).code()), ["", "", "X32"]);
    }

    #[test]
    fn factors_cancel() {
        let quotient = |above, below| Unit::of_code(above).times(&Unit::of_code(below), -1).code();
        assert_eq!(quotient("KWH", "KWT"), "HUR");
        assert_eq!(quotient("MTQ", "MQH"), "HUR");
        assert_eq!(quotient("KWH", "MTK"), "kWh/m²");
        assert_eq!(quotient("kWh/m²", "KWH"), "1/m²");
        assert_eq!(quotient("EUR", "KWH"), "EUR/kWh");
        assert_eq!(Unit::parse("kgCO2/m2").unwrap().to_string(), "kgCO2/m²");
    }
}
