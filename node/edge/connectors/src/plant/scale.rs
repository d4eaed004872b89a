//! Converts between the numbers and codes of a plant and the values of an attribute. Pure.

use kvarter_api::v1::{Attribute, ValueType};
use kvarter_conventions::unit_symbol;
use kvarter_kit::{unit, value_to_json as to_json};
use serde_json::Value as Json;

use crate::observation::quoted;
use crate::values::from_json;

/// Converts between a device's numbers and those of an attribute.
#[derive(Clone, Debug)]
pub(crate) struct Scale {
    factor: Option<f64>,
    offset: Option<f64>,
    pub(crate) unit: Option<String>,
    /// The factor that converts from `unit` to the attribute's unit.
    unit_factor: f64,
    /// The symbol of the attribute's unit. It is empty for a plain number.
    expected: String,
}

impl Scale {
    pub(crate) fn new(factor: Option<f64>, offset: Option<f64>, unit: Option<String>) -> Result<Self, String> {
        if !factor.is_none_or(f64::is_normal) || !offset.is_none_or(f64::is_finite) {
            return Err("`factor` must be a number other than 0, and `offset` a number".to_owned());
        }
        Ok(Self { factor, offset, unit, unit_factor: 1.0, expected: String::new() })
    }

    /// Completes the scale of a written value with the keys of the rule that reads the attribute.
    pub(crate) fn inherit(self, factor: Option<f64>, offset: Option<f64>, unit: Option<&str>) -> Result<Self, String> {
        Self::new(self.factor.or(factor), self.offset.or(offset), self.unit.or_else(|| unit.map(str::to_owned)))
    }

    /// Fails if the mapping states this scale and also a lookup table.
    pub(crate) fn check_beside_table(&self, has_table: bool) -> Result<(), String> {
        if has_table && self.is_stated() {
            return Err("it has both `values` or `take`, and `factor`, `offset` or `unit`".to_owned());
        }
        Ok(())
    }

    pub(crate) fn is_stated(&self) -> bool {
        self.factor.is_some() || self.offset.is_some() || self.unit.is_some()
    }

    pub(crate) fn fit(&mut self, attribute: &Attribute) -> Result<(), String> {
        if self.is_stated() && !matches!(attribute.r#type(), ValueType::Number | ValueType::Integer) {
            return Err("only numbers can have `factor`, `offset` or `unit`".to_owned());
        }
        let expected = unit_symbol(&attribute.unit);
        expected.clone_into(&mut self.expected);
        let Some(stated) = &self.unit else { return Ok(()) };
        self.unit_factor = unit::factor(unit_symbol(stated), expected).ok_or_else(|| {
            let expected = if expected.is_empty() { "a plain number" } else { expected };
            format!("{} cannot be converted to {expected}: use `factor` in place of `unit`", quoted(stated))
        })?;
        Ok(())
    }

    /// Returns the scale for a point whose unit the plant states, or `None` if this one is right for it. A mapping
    /// that has both a `unit` and a `factor` or an `offset` is believed, since a plant may state a wrong unit.
    pub(crate) fn for_unit(&self, stated: &str) -> Result<Option<Self>, String> {
        let own = self.unit.as_deref().map_or(self.expected.as_str(), unit_symbol);
        let conversion = unit::factor(stated, own);
        let converts_by = |factor: f64| conversion.is_some_and(|it| (it / factor - 1.0).abs() < 1e-3);
        let is_scaled = self.factor.is_some() || self.offset.is_some();
        let is_converted = self.offset.is_none() && self.factor.is_some_and(converts_by);
        if own.is_empty() || converts_by(1.0) || is_converted || (is_scaled && self.unit.is_some()) {
            return Ok(None);
        }
        match conversion {
            Some(unit_factor) if !self.is_stated() => Ok(Some(Self { unit_factor, ..self.clone() })),
            _ => Err(format!(
                "the plant states {}, and the mapping expects {own}: give it both a `factor` and the `unit` that results",
                quoted(stated)
            )),
        }
    }

    pub(crate) fn up(&self, number: f64) -> f64 {
        (number * self.factor.unwrap_or(1.0) + self.offset.unwrap_or(0.0)) * self.unit_factor
    }

    pub(crate) fn down(&self, value: f64) -> f64 {
        (value / self.unit_factor - self.offset.unwrap_or(0.0)) / self.factor.unwrap_or(1.0)
    }
}

/// Converts `value` to the canonical JSON form for `attribute`, so that it can be compared with a desired value.
pub(crate) fn fit_value(value: &mut Json, attribute: &Attribute) -> Result<(), String> {
    *value = to_json(&from_json(value, attribute)?);
    Ok(())
}

pub(crate) fn needs_values(attribute: &Attribute) -> String {
    let rows: Vec<_> = attribute.values.iter().enumerate().map(|(index, value)| format!("{index}: {value}")).collect();
    format!("it needs `values` with the device's numbers, such as {{{}}}", rows.join(", "))
}
