//! Converts between the values of points and those of attributes. Pure.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use kvarter_api::v1::{Attribute, ValueType};
use kvarter_conventions::unit_symbol;
use serde_json::Value as Json;

use super::file::{RuleKeys, TargetKeys};
use crate::observation::Refusal;
use crate::plant::scale::{Scale, fit_value};
use crate::values::{number, rounded, shown};

/// Two floats are the same value if they differ by no more than this fraction, since plants keep only 32 bits.
const FLOAT_PRECISION: f64 = 1e-6;

#[derive(Clone, Debug)]
pub(super) struct Codec {
    scale: Scale,
    /// A lookup table of the point's values, each with the attribute's value.
    values: Vec<(Json, Json)>,
    /// What a value that the table lacks becomes: an attribute's value when reading, and a point's when writing.
    otherwise: Option<Json>,
    rounds: bool,
    value_type: ValueType,
    /// The values of a numeric attribute.
    range: RangeInclusive<f64>,
    is_percentage: bool,
    /// The bit of the point's value that is read, or `None` for the whole value.
    bit: Option<u32>,
}

impl Codec {
    pub(super) fn for_reading(keys: &RuleKeys) -> Result<Self, String> {
        if keys.values.is_empty() && keys.r#else.is_some() {
            return Err("`else` needs `values`".to_owned());
        }
        if keys.bit.is_some_and(|bit| bit >= u64::BITS) {
            return Err("`bit` must be from 0 to 63".to_owned());
        }
        let scale = Scale::new(keys.factor, keys.offset, keys.unit.clone())?;
        Ok(Self { rounds: keys.round, bit: keys.bit, ..Self::new(scale, &keys.values, keys.r#else.clone())? })
    }

    /// A target without a table of its own inherits the conversion of the `rule` that reads the attribute.
    pub(super) fn for_writing(keys: &TargetKeys, rule: &RuleKeys) -> Result<Self, String> {
        let own = Scale::new(keys.factor, keys.offset, keys.unit.clone())?;
        if keys.take.is_some() || !keys.values.is_empty() {
            return Self::new(own, &keys.values, keys.take.clone());
        }
        let values = if own.is_stated() || rule.bit.is_some() { &keys.values } else { &rule.values };
        Self::new(own.inherit(rule.factor, rule.offset, rule.unit.as_deref())?, values, None)
    }

    fn new(scale: Scale, values: &BTreeMap<String, Json>, otherwise: Option<Json>) -> Result<Self, String> {
        scale.check_beside_table(!values.is_empty() || otherwise.is_some())?;
        let values = values.iter().map(|(key, value)| (literal(key), value.clone())).collect();
        Ok(Self {
            scale,
            values,
            otherwise,
            rounds: false,
            value_type: ValueType::Unspecified,
            range: f64::MIN..=f64::MAX,
            is_percentage: false,
            bit: None,
        })
    }

    /// Adopts the attribute's type and unit.
    pub(super) fn fit(&mut self, attribute: &Attribute) -> Result<(), String> {
        self.value_type = attribute.r#type();
        if matches!(self.value_type, ValueType::Point | ValueType::List | ValueType::Geometry) {
            return Err("a point cannot hold an attribute of its type".to_owned());
        }
        self.range = attribute.minimum.unwrap_or(f64::MIN)..=attribute.maximum.unwrap_or(f64::MAX);
        self.is_percentage = unit_symbol(&attribute.unit) == "%";
        self.rounds |= self.value_type == ValueType::Integer;
        self.scale.fit(attribute)?;
        self.values.iter_mut().try_for_each(|(_, value)| fit_value(value, attribute))
    }

    /// Like [`Codec::fit`], for a codec whose `otherwise` is a value of the attribute.
    pub(super) fn fit_for_reading(&mut self, attribute: &Attribute) -> Result<(), String> {
        self.fit(attribute)?;
        self.otherwise.iter_mut().try_for_each(|value| fit_value(value, attribute))
    }

    /// Returns the codec for a point whose unit the plant states.
    pub(super) fn for_unit(&self, unit: &str) -> Result<Cow<'_, Self>, Refusal> {
        let scale = if self.has_amounts() { self.scale.for_unit(unit)? } else { None };
        Ok(scale.map_or(Cow::Borrowed(self), |scale| Cow::Owned(Self { scale, ..self.clone() })))
    }

    /// Returns contents that a point with this `range` must be able to hold, or else the mapping cannot work. Of the
    /// numbers, any one is enough, since a plant may be smaller than the kind allows. A percentage must reach 50.
    pub(super) fn needed_contents(&self, range: Option<&RangeInclusive<f64>>) -> impl Iterator<Item = Json> {
        let mut values = Vec::new();
        if self.has_amounts() {
            let held = range.map_or(0.0, |range| self.scale.up(range.start().midpoint(*range.end())));
            values.push(Json::from(held.clamp(*self.range.start(), *self.range.end())));
            values.extend(self.is_percentage.then(|| Json::from(50.0)));
        } else if self.value_type == ValueType::Boolean {
            values.extend([false, true].map(Json::from));
        }
        let listed = self.values.iter().map(|(content, _)| content).chain(&self.otherwise).cloned();
        listed.chain(values.into_iter().filter_map(|value| self.encode(&value).ok()))
    }

    fn has_amounts(&self) -> bool {
        let is_numeric = matches!(self.value_type, ValueType::Number | ValueType::Integer);
        is_numeric && self.values.is_empty() && self.otherwise.is_none() && self.bit.is_none()
    }

    /// Converts a point's value to that of the attribute.
    pub(super) fn decode(&self, content: &Json) -> Result<Json, Refusal> {
        let content = &bit_of(content, self.bit)?;
        if !self.values.is_empty() {
            let listed = self.values.iter().find(|(key, _)| is_same(key, content)).map(|(_, value)| value);
            let lacks = || format!("the mapping's `values` lack {}; add it, or `else`", shown(content));
            return listed.or(self.otherwise.as_ref()).cloned().ok_or_else(lacks);
        }
        match (self.value_type, magnitude(content).or_else(|| number(content))) {
            (ValueType::Enum, _) if !content.is_string() => {
                Err(format!("the plant has the code {}, so the mapping needs `values`", shown(content)))
            }
            (ValueType::Boolean, Some(number)) => Ok((number != 0.0).into()),
            (ValueType::Number | ValueType::Integer | ValueType::Unspecified, Some(number)) => {
                let value = self.scale.up(without_float_noise(number));
                let value = if self.rounds { value.round() } else { value };
                rounded(value).ok_or_else(|| format!("{} is too large", shown(content)))
            }
            _ => Ok(content.clone()),
        }
    }

    /// Converts a desired value to what is written to the point.
    pub(super) fn encode(&self, desired: &Json) -> Result<Json, Refusal> {
        let listed = self.values.iter().find(|(_, value)| value == desired).map(|(key, _)| key);
        if let Some(content) = listed.or(self.otherwise.as_ref()) {
            return Ok(content.clone());
        }
        if !self.values.is_empty() {
            return Err(format!("the mapping's `values` lack {}", shown(desired)));
        }
        match desired.as_f64() {
            Some(value) => rounded(self.scale.down(value)).ok_or_else(|| format!("{} is too large", shown(desired))),
            None => Ok(desired.clone()),
        }
    }

    /// Returns the number that a point's value stands for, with the offset removed, unless the point holds codes.
    pub(super) fn amount(&self, content: &Json) -> Option<f64> {
        let has_codes = !self.values.is_empty() || self.otherwise.is_some();
        if has_codes { None } else { Some(content.as_f64()? - self.scale.down(0.0)) }
    }
}

/// Returns one bit of a status word as 0 or 1, or all of `content` if no bit is named.
pub(super) fn bit_of(content: &Json, bit: Option<u32>) -> Result<Json, Refusal> {
    let Some(bit) = bit else { return Ok(content.clone()) };
    let word = content.as_u64().or_else(|| content.as_i64().map(i64::cast_unsigned));
    let word = word.ok_or_else(|| format!("`bit` needs a whole number, and the plant has {}", shown(content)))?;
    Ok((word.checked_shr(bit).unwrap_or(0) & 1).into())
}

/// Returns whether a point that shows `shown` has received `written`, as far as its type can hold that.
pub(super) fn has_received(shown: &Json, written: &Json) -> bool {
    match written.as_f64() {
        Some(number) if shown.is_i64() || shown.is_u64() => is_same(shown, &number.round().into()),
        _ => is_same(shown, written),
    }
}

/// Compares two values of points, in which `true` equals 1 and `false` equals 0.
pub(super) fn is_same(one: &Json, other: &Json) -> bool {
    let Some((left, right)) = magnitude(one).zip(magnitude(other)) else { return one == other };
    let is_float = one.is_f64() && other.is_number();
    let tolerance = if is_float { FLOAT_PRECISION * left.abs().max(right.abs()) } else { 0.0 };
    (left - right).abs() <= tolerance
}

/// Reads a number or a boolean as such, and anything else as text.
pub(super) fn literal(text: &str) -> Json {
    let parsed = serde_json::from_str::<Json>(&text.to_ascii_lowercase()).ok();
    parsed.filter(|json| json.is_number() || json.is_boolean()).unwrap_or_else(|| text.into())
}

pub(super) fn magnitude(content: &Json) -> Option<f64> {
    content.as_f64().or_else(|| content.as_bool().map(f64::from))
}

/// Turns 21.299999237060547, which is how a 32-bit float holds 21.3, back into 21.3. Other numbers stay as they are.
fn without_float_noise(number: f64) -> f64 {
    #[expect(clippy::cast_possible_truncation, reason = "the next line tests whether 32 bits hold the number")]
    let short = number as f32;
    let has_fraction = f64::from(short).to_bits() == number.to_bits() && number.fract() != 0.0;
    if has_fraction { short.to_string().parse().unwrap_or(number) } else { number }
}
