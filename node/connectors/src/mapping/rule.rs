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
    /// Of the result, if it is not that of the attribute.
    pub(super) unit: Option<String>,
    /// How far a result may be outside of its attribute's range, and count as the nearest bound.
    #[serde(default)]
    pub(super) tolerance: f64,
    /// To whole numbers, in both directions.
    #[serde(default)]
    pub(super) round: bool,
    /// The attribute's value for each of the device's.
    #[serde(default)]
    pub(super) values: BTreeMap<String, Json>,
    /// Where a desired value goes, within `down.fields`. Default: the last part of `pointer`.
    pub(super) down: Option<Pointer>,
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

    /// The attribute's value for the device's.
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

    /// The device's value for the attribute's; `None` if the table lacks it.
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

/// YAML reads `on` without quotes as `true`.
fn is_same(in_table: &Json, desired: &Json) -> bool {
    match in_table {
        Json::Bool(in_table) => boolean(desired) == Some(*in_table),
        _ => text(in_table) == text(desired),
    }
}
