//! How the raw content of a device's registers becomes the value of an attribute. Pure.

use std::collections::BTreeMap;

use kvarter_api::v1::{Attribute, ValueType};
use serde_json::Value as Json;

use super::address::integer;
use super::direction::{DirectionCodes, check_has_sign};
use super::file::RuleKeys;
use super::slot::{Defaults, Slot, Type};
use crate::modbus::register::Table;
use crate::plant::scale::{Scale, fit_value, needs_values};
use crate::values::{rounded, text};

/// A lookup table from register contents to attribute values.
pub(super) type Values = BTreeMap<u64, Json>;

#[derive(Clone, Debug)]
pub(super) struct Rule {
    pub(super) slot: Slot,
    /// The register contents that the device uses to mean "no value".
    missing: Vec<u64>,
    /// The "no value" markers that are compared with the whole registers, even if this rule reads only some of their
    /// bits.
    missing_whole: Vec<u64>,
    pub(super) scale: Scale,
    rounds: bool,
    values: Values,
    otherwise: Option<Json>,
    /// If set, this rule's register gives only a sign (a direction of flow). The sign is applied to the value that the
    /// attribute's following rules read.
    pub(super) direction: Option<DirectionCodes>,
}

#[derive(Debug, PartialEq)]
pub(super) enum Reading {
    Value(Json),
    /// The sign (1, -1 or 0) to apply to the value that the attribute's following rules read.
    Sign(f64),
    /// The register contains a "no value" marker, or a float that is NaN or infinite.
    Missing,
    /// The register contains this number, which is not listed in the rule's `values` or `direction`.
    Unlisted(f64),
}

impl Rule {
    /// Builds a rule from its keys. The last parameter is the file-wide `missing` key, which applies unless the rule
    /// has its own.
    pub(super) fn new(
        keys: &RuleKeys,
        defaults: Defaults,
        default_missing: &BTreeMap<Type, Json>,
    ) -> Result<Self, String> {
        let slot = Slot::new(keys.slot(), defaults)?;
        let is_register = matches!(slot.first.table, Table::Input | Table::Holding);
        let default = if is_register && keys.missing.is_none() { default_missing.get(&slot.r#type) } else { None };
        let rule = Self {
            slot,
            missing: sentinels(keys.missing.as_ref(), slot)?,
            missing_whole: sentinels(default, slot.whole())?,
            scale: Scale::new(keys.factor, keys.offset, keys.unit.clone())?,
            rounds: keys.round,
            values: values(&keys.values, slot)?,
            otherwise: keys.r#else.clone(),
            direction: keys.direction.as_ref().map(|keys| DirectionCodes::new(keys, slot)).transpose()?,
        };
        if rule.direction.is_some() && (rule.scale.is_stated() || !rule.values.is_empty() || !keys.down.0.is_empty()) {
            return Err("a rule with `direction` gives only a sign: put the other keys into the next rule".to_owned());
        }
        if rule.values.is_empty() && rule.otherwise.is_some() {
            return Err("`else` needs `values`".to_owned());
        }
        if !rule.values.is_empty() && rule.scale.is_stated() {
            return Err("it has both `values` and `factor`, `offset` or `unit`; a list of two rules can".to_owned());
        }
        Ok(rule)
    }

    /// Returns a copy of this rule that reads another address or word order.
    pub(super) fn with_slot(&self, slot: Slot) -> Self {
        Self { slot, ..self.clone() }
    }

    /// Returns whether this rule can leave the value to a later rule in the list.
    pub(super) fn may_pass(&self) -> bool {
        self.direction.is_some() || (!self.values.is_empty() && self.otherwise.is_none())
    }

    /// Adopts the attribute's type and unit, or returns why the rule cannot be used for that attribute.
    pub(super) fn fit(&mut self, attribute: &Attribute) -> Result<(), String> {
        if self.direction.is_some() {
            return check_has_sign(attribute);
        }
        self.scale.fit(attribute)?;
        match attribute.r#type() {
            ValueType::Integer => self.rounds = true,
            ValueType::Boolean if self.values.is_empty() => {
                self.values.insert(0, false.into());
                self.otherwise = Some(true.into());
            }
            ValueType::Enum if self.values.is_empty() => return Err(needs_values(attribute)),
            ValueType::Number | ValueType::Boolean | ValueType::Enum | ValueType::Text => {}
            _ => return Err("registers cannot hold an attribute of its type".to_owned()),
        }
        self.values.values_mut().chain(&mut self.otherwise).try_for_each(|value| fit_value(value, attribute))
    }

    /// Decodes the `words` of the registers that the rule's slot covers.
    pub(super) fn read(&self, words: &[u16]) -> Reading {
        let content = self.slot.content(words);
        let number = self.slot.decode(content);
        let is_sentinel =
            self.missing.contains(&content) || self.missing_whole.contains(&self.slot.whole().content(words));
        if is_sentinel || !number.is_finite() {
            return Reading::Missing;
        }
        if let Some(direction) = self.direction {
            return direction.sign(content).map_or(Reading::Unlisted(number), Reading::Sign);
        }
        if !self.values.is_empty() {
            let value = self.values.get(&content).or(self.otherwise.as_ref());
            return value.cloned().map_or(Reading::Unlisted(number), Reading::Value);
        }
        let value = self.scale.up(number);
        rounded(if self.rounds { value.round() } else { value }).map_or(Reading::Missing, Reading::Value)
    }
}

pub(super) fn values(written: &BTreeMap<String, Json>, slot: Slot) -> Result<Values, String> {
    let mut values = Values::new();
    for (key, value) in written {
        let content = slot.literal(key).map_err(|cause| format!("in `values`, {cause}"))?;
        if values.insert(content, value.clone()).is_some() {
            return Err(format!("`values` has {} twice", slot.decode(content)));
        }
    }
    Ok(values)
}

/// Parses the `missing` key, which is one "no value" marker or a list of them, into register contents.
fn sentinels(written: Option<&Json>, slot: Slot) -> Result<Vec<u64>, String> {
    let list: &[Json] = match written {
        None => &[],
        Some(Json::Array(list)) => list.as_slice(),
        Some(one) => std::slice::from_ref(one),
    };
    let mut contents = Vec::new();
    for sentinel in list {
        let sentinel = text(sentinel).ok_or("`missing` must be a number, or a list of numbers")?;
        contents.push(slot.literal(&sentinel).map_err(|cause| format!("in `missing`, {cause}"))?);
        // YAML has already turned a literal such as 0xFF7FFFFF into a number. It may have meant the bits of a float, so
        // accept that too.
        if slot.r#type.is_float() {
            contents.extend(integer(&sentinel).and_then(|bits| u64::try_from(bits).ok()));
        }
    }
    Ok(contents)
}
