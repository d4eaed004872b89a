//! What a node holds, and how far the server vouches for it.
use std::fmt;

use opcua::types::{DataValue, StatusCode, Variant};

/// A longer text is a document rather than a reading.
const TEXT_BYTES_MAX: usize = 4096;
const UNDECODABLE: &str = "it cannot be decoded; it may be a text that is not UTF-8";
/// The status codes of a missing or unusable node. They last until somebody changes the server or the node id.
const LACKS: [StatusCode; 6] = [
    StatusCode::BadAttributeIdInvalid,
    StatusCode::BadNodeIdInvalid,
    StatusCode::BadNodeIdUnknown,
    StatusCode::BadNotReadable,
    StatusCode::BadSecurityModeInsufficient,
    StatusCode::BadUserAccessDenied,
];

#[derive(Clone, Debug, PartialEq)]
pub enum UaValue {
    Null,
    Boolean(bool),
    /// The value of a node with an integer type.
    Integer(i64),
    /// A floating-point number, which is always finite.
    Number(f64),
    Text(String),
}

/// The quality of a reading. Each variant but `Good` has a reason, which is usually the name of a status code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UaStatus {
    Good,
    Uncertain(String),
    /// The node has no usable value at present.
    Bad(String),
    /// The server lacks the node, or the client can never use it.
    Missing(String),
}

/// A node's value and status. A reading has no timestamp, because the clocks of controllers are often wrong.
#[derive(Clone, Debug, PartialEq)]
pub struct UaReading {
    /// `Null` if the status is `Bad` or `Missing`.
    pub value: UaValue,
    pub status: UaStatus,
}

impl UaReading {
    pub(crate) fn without_value(status: UaStatus) -> Self {
        Self { value: UaValue::Null, status }
    }

    pub(crate) fn of(answer: DataValue) -> Self {
        let code = answer.status.unwrap_or(StatusCode::Good);
        let status = if code.is_good() {
            UaStatus::Good
        } else if code.is_uncertain() {
            UaStatus::Uncertain(status_name(code))
        } else if LACKS.contains(&code) {
            return Self::without_value(UaStatus::Missing(status_name(code)));
        } else if code == StatusCode::BadDecodingError {
            return Self::without_value(UaStatus::Bad(UNDECODABLE.to_owned()));
        } else {
            return Self::without_value(UaStatus::Bad(status_name(code)));
        };
        plain(answer.value.unwrap_or_default()).map_or_else(Self::without_value, |value| Self { value, status })
    }
}

/// Whether the server has the node, but no good value for it.
pub(crate) fn is_disturbed(answer: &DataValue) -> bool {
    answer.status.is_some_and(|code| !code.is_good() && !LACKS.contains(&code))
}

/// Vendors have codes of their own, which are given as numbers.
pub(crate) fn status_name(code: StatusCode) -> String {
    if code.validate().is_ok() { code.sub_code().name().to_owned() } else { format!("status {:#010X}", code.bits()) }
}

fn plain(variant: Variant) -> Result<UaValue, UaStatus> {
    match variant {
        Variant::Empty => Ok(UaValue::Null),
        Variant::Boolean(value) => Ok(UaValue::Boolean(value)),
        Variant::SByte(value) => Ok(UaValue::Integer(value.into())),
        Variant::Byte(value) => Ok(UaValue::Integer(value.into())),
        Variant::Int16(value) => Ok(UaValue::Integer(value.into())),
        Variant::UInt16(value) => Ok(UaValue::Integer(value.into())),
        Variant::Int32(value) => Ok(UaValue::Integer(value.into())),
        Variant::UInt32(value) => Ok(UaValue::Integer(value.into())),
        Variant::Int64(value) => Ok(UaValue::Integer(value)),
        Variant::UInt64(value) => Ok(value.try_into().map_or(UaValue::Number(value as f64), UaValue::Integer)),
        // Through its decimal form, so that 0.1 does not become 0.10000000149.
        Variant::Float(value) => number(value.to_string().parse().unwrap_or(f64::NAN)),
        Variant::Double(value) => number(value),
        Variant::String(value) => text(value.as_ref()),
        Variant::LocalizedText(value) => text(value.text.as_ref()),
        Variant::DateTime(value) => text(&value.to_rfc3339()),
        Variant::Array(_) => Err(UaStatus::Missing("it is an array".to_owned())),
        _ => Err(UaStatus::Missing("it is not a boolean, a number or a text".to_owned())),
    }
}

fn number(value: f64) -> Result<UaValue, UaStatus> {
    if !value.is_finite() {
        return Err(UaStatus::Bad("it is not a finite number".to_owned()));
    }
    Ok(UaValue::Number(value))
}

fn text(value: &str) -> Result<UaValue, UaStatus> {
    if value.len() > TEXT_BYTES_MAX {
        return Err(UaStatus::Bad("its text is too long".to_owned()));
    }
    Ok(UaValue::Text(value.to_owned()))
}

impl fmt::Display for UaValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Boolean(value) => value.fmt(f),
            Self::Integer(value) => value.fmt(f),
            Self::Number(value) => value.fmt(f),
            Self::Text(value) => write!(f, "{value:?}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reading(value: impl Into<Variant>, status: StatusCode) -> UaReading {
        UaReading::of(DataValue { value: Some(value.into()), status: Some(status), ..DataValue::null() })
    }

    fn bad(reason: &str) -> UaReading {
        UaReading::without_value(UaStatus::Bad(reason.to_owned()))
    }

    #[test]
    fn a_float_keeps_its_decimal_digits() {
        assert_eq!(reading(0.1_f32, StatusCode::Good).value, UaValue::Number(0.1));
    }

    #[test]
    fn a_value_with_a_bad_status_is_dropped() {
        assert_eq!(reading(7_i16, StatusCode::BadSensorFailure), bad("BadSensorFailure"));
        assert_eq!(reading(7_i16, StatusCode::from(0x8FFF_0000)), bad("status 0x8FFF0000"));
    }

    #[test]
    fn what_is_no_reading_is_dropped_although_the_server_calls_it_good() {
        assert_eq!(reading(f32::NAN, StatusCode::Good), bad("it is not a finite number"));
        assert_eq!(
            reading(vec![1_i32, 2], StatusCode::Good),
            UaReading::without_value(UaStatus::Missing("it is an array".to_owned()))
        );
        assert_eq!(reading("x".repeat(5000), StatusCode::Good), bad("its text is too long"));
    }
}
