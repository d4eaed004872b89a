//! Converts a value to the exact type of a node, since servers refuse any other.
use std::ops::RangeInclusive;

use opcua::types::{Variant, VariantScalarTypeId as Type};

use crate::UaValue;

/// A number is rounded to the nearest that the type has. `None` if the value is outside the type's range, or of another
/// sort. The numbers 0 and 1 count as booleans, and the reverse.
pub(crate) fn convert(value: &UaValue, target: Type) -> Option<Variant> {
    match value {
        UaValue::Null => None,
        UaValue::Text(text) => (target == Type::String).then(|| text.as_str().into()),
        UaValue::Boolean(is_set) => convert_number(f64::from(u8::from(*is_set)), target),
        UaValue::Integer(number) if target == Type::Int64 => Some(Variant::Int64(*number)),
        UaValue::Integer(number) if target == Type::UInt64 => u64::try_from(*number).ok().map(Variant::UInt64),
        UaValue::Integer(number) => convert_number(*number as f64, target),
        UaValue::Number(number) => convert_number(*number, target),
    }
}

/// The numbers that a type holds, or `None` if it holds none.
pub(crate) fn range_of(data_type: Type) -> Option<RangeInclusive<f64>> {
    Some(match data_type {
        Type::Boolean => 0.0..=1.0,
        Type::SByte => i8::MIN.into()..=i8::MAX.into(),
        Type::Byte => 0.0..=u8::MAX.into(),
        Type::Int16 => i16::MIN.into()..=i16::MAX.into(),
        Type::UInt16 => 0.0..=u16::MAX.into(),
        Type::Int32 => i32::MIN.into()..=i32::MAX.into(),
        Type::UInt32 => 0.0..=u32::MAX.into(),
        Type::Int64 => i64::MIN as f64..=i64::MAX as f64,
        Type::UInt64 => 0.0..=u64::MAX as f64,
        Type::Float => f32::MIN.into()..=f32::MAX.into(),
        Type::Double => f64::MIN..=f64::MAX,
        _ => return None,
    })
}

fn convert_number(number: f64, target: Type) -> Option<Variant> {
    if !number.is_finite() {
        return None;
    }
    match target {
        Type::Boolean => (number == 0.0 || number == 1.0).then(|| (number == 1.0).into()),
        Type::SByte => whole::<i8>(number),
        Type::Byte => whole::<u8>(number),
        Type::Int16 => whole::<i16>(number),
        Type::UInt16 => whole::<u16>(number),
        Type::Int32 => whole::<i32>(number),
        Type::UInt32 => whole::<u32>(number),
        Type::Int64 => whole::<i64>(number),
        Type::UInt64 => whole::<u64>(number),
        Type::Float => number.to_string().parse::<f32>().ok().filter(|float| float.is_finite()).map(Variant::from),
        Type::Double => Some(number.into()),
        _ => None,
    }
}

fn whole<T: TryFrom<i128> + Into<Variant>>(number: f64) -> Option<Variant> {
    let whole: i128 = format!("{:.0}", number.round()).parse().ok()?;
    T::try_from(whole).ok().map(Into::into)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_rounded_to_the_type() {
        assert_eq!(convert(&UaValue::Number(54.5), Type::UInt16), Some(Variant::UInt16(55)));
        assert_eq!(convert(&UaValue::Number(-0.2), Type::Byte), Some(Variant::Byte(0)));
        assert_eq!(convert(&UaValue::Number(0.1), Type::Float), Some(Variant::Float(0.1)));
        assert_eq!(convert(&UaValue::Boolean(true), Type::Int32), Some(Variant::Int32(1)));
    }

    #[test]
    fn a_value_that_does_not_fit_is_refused() {
        let numbers = [
            (65_536.0, Type::UInt16),
            (-1.0, Type::UInt64),
            (127.5, Type::SByte),
            (2.0_f64.powi(63), Type::Int64),
            (1e39, Type::Float),
            (2.0, Type::Boolean),
            (f64::NAN, Type::Double),
            (1.0, Type::String),
        ];
        for (number, target) in numbers {
            assert_eq!(convert(&UaValue::Number(number), target), None, "{number} as {target}");
        }
        assert_eq!(convert(&UaValue::Text("1".to_owned()), Type::Int32), None);
        assert_eq!(convert(&UaValue::Null, Type::Double), None);
    }
}
