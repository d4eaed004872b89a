//! How one attribute is found in a message, and how its desired value is written.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value as Json;

use super::file::Pointer;
use crate::observation::{Refusal, listed};
use crate::values::{boolean, number, rounded, shown, text};

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Rule {
    pub(super) pointer: Pointer,
    pub(super) factor: Option<f64>,
    pub(super) offset: Option<f64>,
    /// The unit of the converted value, if it differs from the attribute's unit.
    pub(super) unit: Option<String>,
    /// How far a converted value may lie outside the attribute's range and still be clamped to the nearest bound.
    #[serde(default)]
    pub(super) tolerance: f64,
    /// Whether to round to whole numbers, both for readings and for desired values.
    #[serde(default)]
    pub(super) round: bool,
    /// A lookup table from the device's values to the attribute's values.
    #[serde(default)]
    pub(super) values: BTreeMap<String, Json>,
    /// The JSON pointer at which a desired value is put in a message to the device, relative to the mapping's
    /// `down.fields`. It defaults to the last segment of `pointer`.
    pub(super) down: Option<Pointer>,
    /// Whether a device may lack the attribute without an alarm. If absent, the connector judges that.
    pub(super) optional: Option<bool>,
}

impl From<Pointer> for Rule {
    fn from(pointer: Pointer) -> Self {
        Self { pointer, ..Self::default() }
    }
}

impl Rule {
    pub(super) fn is_numeric(&self) -> bool {
        self.factor.is_some() || self.offset.is_some() || self.round
    }

    /// Converts a value from the device to the attribute's value.
    pub(super) fn up(&self, found: &Json) -> Result<Json, Refusal> {
        if !self.values.is_empty() {
            let key = text(found).unwrap_or_default();
            let row = self.values.iter().find(|(known, _)| known.eq_ignore_ascii_case(&key));
            let known = || listed(self.values.keys().map(String::as_str));
            return row
                .map(|(_, value)| value.clone())
                .ok_or_else(|| format!("{} is not one of {}", shown(found), known()));
        }
        if !self.is_numeric() {
            return Ok(found.clone());
        }
        let number = number(found).ok_or_else(|| format!("{} is not a number", shown(found)))?;
        let scaled = self.rounded(number * self.factor.unwrap_or(1.0) + self.offset.unwrap_or(0.0));
        scaled.ok_or_else(|| format!("{} is too large", shown(found)))
    }

    /// Converts a desired value to the device's value. Returns `None` if the lookup table does not contain it.
    pub(super) fn down(&self, desired: &Json) -> Option<Json> {
        if !self.values.is_empty() {
            let (key, _) = self.values.iter().find(|(_, value)| is_same(value, desired))?;
            return Some(serde_json::from_str(key).unwrap_or_else(|_text| key.as_str().into()));
        }
        if !self.is_numeric() {
            return Some(desired.clone());
        }
        self.rounded((number(desired)? - self.offset.unwrap_or(0.0)) / self.factor.unwrap_or(1.0))
    }

    pub(super) fn down_pointer(&self) -> &str {
        let own = &self.pointer.0;
        self.down.as_ref().map_or_else(|| &own[own.rfind('/').unwrap_or(0)..], |down| &down.0)
    }

    fn rounded(&self, number: f64) -> Option<Json> {
        rounded(if self.round { number.round() } else { number })
    }
}

/// Compares a value of the lookup table with a desired value, allowing for YAML reading an unquoted `on` as `true`.
fn is_same(in_table: &Json, desired: &Json) -> bool {
    match in_table {
        Json::Bool(in_table) => boolean(desired) == Some(*in_table),
        _ => text(in_table) == text(desired),
    }
}
