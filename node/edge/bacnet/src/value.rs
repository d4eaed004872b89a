//! The values of properties: how they are decoded, and how a number gets the type that an object expects.

use std::fmt;

use crate::object::ObjectId;
use crate::tag::{DecodeError, Reader, Tag, unsigned, unsigned_bytes};

/// The numbers of the application tags.
const NULL: u8 = 0;
const UNSIGNED: u8 = 2;
const SIGNED: u8 = 3;
const REAL: u8 = 4;
const DOUBLE: u8 = 5;
const TEXT: u8 = 7;
const BITS: u8 = 8;
const ENUMERATED: u8 = 9;
const OBJECT: u8 = 12;
/// The numbers of the character sets.
const UTF_8: u8 = 0;
const UCS_4: u8 = 3;
const UCS_2: u8 = 4;
/// The tolerance for whole numbers. A scaled value such as 0.3 / 0.1 has a far smaller rounding error.
const ROUNDING_MAX: f64 = 1e-6;

#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    Null,
    Boolean(bool),
    Unsigned(u64),
    Signed(i64),
    Real(f32),
    Double(f64),
    Text(String),
    Bits(Vec<bool>),
    Enumerated(u32),
    Object(ObjectId),
    /// The encoding of a structure, such as a time stamp.
    Structure(Vec<u8>),
    /// A date, a time or bytes.
    Other,
}

/// A value that the client can write.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Written {
    Null,
    Boolean(bool),
    Unsigned(u32),
    Signed(i32),
    Real(f32),
    Double(f64),
    Enumerated(u32),
}

/// What an object says about its present value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StatusFlags {
    pub is_in_alarm: bool,
    /// The value is not reliable, for example because the sensor's wire is broken.
    pub has_fault: bool,
    /// Something local to the device, such as a hand switch, has taken over.
    pub is_overridden: bool,
    /// The value is decoupled from the physical input or output.
    pub is_out_of_service: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, thiserror::Error)]
#[error("{number} does not fit the object, which takes {expected}")]
pub struct Unfit {
    number: f64,
    expected: &'static str,
}

impl Value {
    /// Reads the values up to and including the tag that closes `number`.
    pub(crate) fn decode_list(reader: &mut Reader<'_>, number: u8) -> Result<Vec<Self>, DecodeError> {
        let mut values = Vec::new();
        while !reader.take(Tag::Closing(number)) {
            values.push(Self::decode(reader)?);
        }
        Ok(values)
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let encoded = reader.0;
        let structure = |rest: &Reader<'_>| Self::Structure(encoded[..encoded.len() - rest.0.len()].to_vec());
        match reader.tag()? {
            Tag::Boolean(value) => Ok(Self::Boolean(value)),
            Tag::Application(number, content) => Self::primitive(number, content).ok_or(DecodeError::WrongLength),
            Tag::Context(..) => Ok(structure(reader)),
            Tag::Opening(number) => reader.skip_to_closing(number).map(|()| structure(reader)),
            Tag::Closing(_) => Err(DecodeError::UnexpectedTag),
        }
    }

    fn primitive(number: u8, content: &[u8]) -> Option<Self> {
        Some(match number {
            NULL => content.is_empty().then_some(Self::Null)?,
            UNSIGNED => Self::Unsigned(unsigned(content).ok()?),
            SIGNED => {
                let bits: u64 = unsigned(content).ok()?;
                let unused = 64 - 8 * content.len();
                Self::Signed((bits << unused).cast_signed() >> unused)
            }
            REAL => Self::Real(f32::from_be_bytes(content.try_into().ok()?)),
            DOUBLE => Self::Double(f64::from_be_bytes(content.try_into().ok()?)),
            TEXT => Self::Text(decode_text(*content.first()?, &content[1..])),
            BITS => {
                let (unused, bytes) = content.split_first()?;
                let count = (8 * bytes.len()).checked_sub(usize::from(*unused))?;
                Self::Bits((0..count).map(|bit| bytes[bit / 8] & (0x80 >> (bit % 8)) != 0).collect())
            }
            ENUMERATED => Self::Enumerated(unsigned(content).ok()?),
            OBJECT => Self::Object(ObjectId(u32::from_be_bytes(content.try_into().ok()?))),
            _ => Self::Other,
        })
    }

    /// The value as a number, if it is one. A REAL gives the decimal that the controller shows: 21.3, not 21.299999237.
    pub fn number(&self) -> Option<f64> {
        match *self {
            Self::Boolean(value) => Some(f64::from(value)),
            Self::Unsigned(number) => Some(number as f64),
            Self::Signed(number) => Some(number as f64),
            Self::Real(number) => number.to_string().parse().ok(),
            Self::Double(number) => Some(number),
            Self::Enumerated(number) => Some(f64::from(number)),
            Self::Null | Self::Text(_) | Self::Bits(_) | Self::Object(_) | Self::Structure(_) | Self::Other => None,
        }
    }
}

/// Older controllers label Latin-1 as UTF-8, so text that is not valid UTF-8 is read as Latin-1.
fn decode_text(character_set: u8, bytes: &[u8]) -> String {
    let character = |code: u32| char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER);
    match (character_set, str::from_utf8(bytes)) {
        (UTF_8, Ok(text)) => text.to_owned(),
        (UCS_2, _) => bytes.as_chunks().0.iter().map(|it| character(u16::from_be_bytes(*it).into())).collect(),
        (UCS_4, _) => bytes.as_chunks().0.iter().map(|it| character(u32::from_be_bytes(*it))).collect(),
        _ => bytes.iter().copied().map(char::from).collect(),
    }
}

impl Written {
    /// Gives `number` the type of `present`, the present value of `object`. An amount is rounded if its type has no
    /// fractions, but the number of a state must be whole.
    #[expect(clippy::cast_possible_truncation, reason = "the ranges are checked, and a REAL is the nearest f32")]
    pub(crate) fn like(present: &Value, object: ObjectId, number: f64) -> Result<Self, Unfit> {
        let rounded = number.is_finite().then_some(number.round() as i64);
        let natural = rounded.and_then(|it| u32::try_from(it).ok());
        let state = if (number - number.round()).abs() <= ROUNDING_MAX { natural } else { None };
        let bit = state.filter(|it| *it <= 1);
        let (written, expected) = match present {
            Value::Real(_) => {
                ((number as f32).is_finite().then_some(Self::Real(number as f32)), "a 32-bit real number")
            }
            Value::Double(_) => (number.is_finite().then_some(Self::Double(number)), "a finite number"),
            Value::Boolean(_) => (bit.map(|it| Self::Boolean(it == 1)), "0 or 1"),
            Value::Enumerated(_) if object.object_type().is_binary() => (bit.map(Self::Enumerated), "0 or 1"),
            Value::Enumerated(_) => (state.map(Self::Enumerated), "a whole number from 0"),
            Value::Unsigned(_) if object.object_type().is_multi_state() => {
                (state.filter(|it| *it >= 1).map(Self::Unsigned), "the number of a state, from 1")
            }
            Value::Unsigned(_) => (natural.map(Self::Unsigned), "a number from 0 to 4294967295"),
            Value::Signed(_) => (rounded.and_then(|it| it.try_into().ok()).map(Self::Signed), "a 32-bit whole number"),
            Value::Null | Value::Text(_) | Value::Bits(_) | Value::Object(_) | Value::Structure(_) | Value::Other => {
                (None, "no number")
            }
        };
        written.ok_or(Unfit { number, expected })
    }

    pub(crate) fn encode(self, out: &mut Vec<u8>) {
        let (number, content) = match self {
            Self::Boolean(value) => return Tag::Boolean(value).encode(out),
            Self::Null => (NULL, Vec::new()),
            Self::Unsigned(number) => (UNSIGNED, unsigned_bytes(number.into())),
            Self::Signed(number) => {
                let sign_bits = if number < 0 { number.leading_ones() } else { number.leading_zeros() };
                (SIGNED, number.to_be_bytes()[(sign_bits as usize - 1) / 8..].to_vec())
            }
            Self::Real(number) => (REAL, number.to_be_bytes().to_vec()),
            Self::Double(number) => (DOUBLE, number.to_be_bytes().to_vec()),
            Self::Enumerated(number) => (ENUMERATED, unsigned_bytes(number.into())),
        };
        Tag::Application(number, &content).encode(out);
    }
}

impl StatusFlags {
    /// `None` unless `values` is the content of the property `status-flags`.
    pub fn new(values: &[Value]) -> Option<Self> {
        let [Value::Bits(bits)] = values else { return None };
        let [is_in_alarm, has_fault, is_overridden, is_out_of_service] = *bits.first_chunk()?;
        Some(Self { is_in_alarm, has_fault, is_overridden, is_out_of_service })
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("NULL"),
            Self::Boolean(value) => value.fmt(f),
            Self::Unsigned(number) => number.fmt(f),
            Self::Signed(number) => number.fmt(f),
            Self::Real(number) => number.fmt(f),
            Self::Double(number) => number.fmt(f),
            // Control characters from a device must not reach a terminal.
            Self::Text(text) => text.replace(char::is_control, " ").fmt(f),
            Self::Bits(bits) => bits.iter().try_for_each(|bit| u8::from(*bit).fmt(f)),
            Self::Enumerated(number) => number.fmt(f),
            Self::Object(object) => object.fmt(f),
            Self::Structure(_) | Self::Other => f.write_str("(not a simple value)"),
        }
    }
}

#[cfg(test)]
mod tests;
