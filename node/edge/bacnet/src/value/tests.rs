//! Tests of values: bytes with a known meaning, and that whatever is written reads back.

use proptest::prelude::*;

use super::*;

fn decode(bytes: &[u8]) -> Result<Value, DecodeError> {
    Value::decode(&mut Reader(bytes))
}

fn write(present: &Value, object: &str, number: f64) -> Result<Vec<u8>, Unfit> {
    let mut bytes = Vec::new();
    Written::like(present, object.parse().unwrap(), number)?.encode(&mut bytes);
    Ok(bytes)
}

#[test]
fn a_number_is_written_with_the_type_of_the_present_value() {
    assert_eq!(write(&Value::Real(0.0), "AV:1", 21.0).unwrap(), [0x44, 0x41, 0xa8, 0, 0]);
    assert_eq!(write(&Value::Enumerated(0), "BV:1", 1.0).unwrap(), [0x91, 1]);
    assert_eq!(write(&Value::Unsigned(1), "MSV:1", 0.3 / 0.1).unwrap(), [0x21, 3]);
    assert_eq!(write(&Value::Unsigned(1), "PIV:1", 255.6).unwrap(), [0x22, 1, 0]);
    assert_eq!(write(&Value::Signed(0), "IV:1", 128.0).unwrap(), [0x32, 0, 0x80]);
    assert_eq!(write(&Value::Signed(0), "IV:1", -128.0).unwrap(), [0x31, 0x80]);
    assert_eq!(write(&Value::Double(0.0), "LAV:1", 2.0).unwrap(), [0x55, 8, 0x40, 0, 0, 0, 0, 0, 0, 0]);
}

#[test]
fn a_number_that_does_not_fit_is_refused() {
    for (present, object, number) in [
        (Value::Real(0.0), "AV:1", 1e39),
        (Value::Real(0.0), "AV:1", f64::NAN),
        (Value::Enumerated(0), "BV:1", 2.0),
        (Value::Unsigned(1), "MSV:1", 0.0),
        (Value::Unsigned(1), "MSV:1", 1.5),
        (Value::Unsigned(1), "PIV:1", -1.0),
        (Value::Unsigned(1), "PIV:1", f64::NAN),
        (Value::Signed(1), "IV:1", 3e9),
        (Value::Text(String::new()), "CSV:1", 1.0),
    ] {
        assert!(write(&present, object, number).is_err(), "{number} for {object}");
    }
}

#[test]
fn a_name_is_read_in_each_common_character_set() {
    let room = Ok(Value::Text("Kök".to_owned()));
    assert_eq!(decode(&[0x75, 5, 0, b'K', 0xc3, 0xb6, b'k']), room);
    assert_eq!(decode(&[0x74, 5, b'K', 0xf6, b'k']), room);
    assert_eq!(decode(&[0x74, 0, b'K', 0xf6, b'k']), room);
    assert_eq!(decode(&[0x75, 7, 4, 0, b'K', 0, 0xf6, 0, b'k']), room);
}

#[test]
fn status_flags_are_read_from_the_highest_bit_down() {
    let flags = StatusFlags::new(&[decode(&[0x82, 4, 0b0101_0000]).unwrap()]);
    assert_eq!(flags, Some(StatusFlags { has_fault: true, is_out_of_service: true, ..StatusFlags::default() }));
    assert_eq!(decode(&[0x82, 9, 0]), Err(DecodeError::WrongLength));
}

#[test]
fn a_real_is_the_decimal_that_the_controller_shows() {
    assert_eq!(Value::Real(21.3).number(), Some(21.3));
}

#[test]
fn nesting_and_lengths_are_bounded() {
    let nested = [[0x0e; 8], [0x0f; 8]].concat();
    assert_eq!(decode(&nested), Ok(Value::Structure(nested)));
    assert_eq!(decode(&[[0x0e; 700], [0x0f; 700]].concat()), Err(DecodeError::TooDeep));
    assert_eq!(decode(&[0x0e, 0x1f]), Err(DecodeError::UnexpectedTag));
    assert_eq!(decode(&[0x75, 255, 255, 255, 255, 255]), Err(DecodeError::WrongLength));
    assert_eq!(decode(&[0x75, 254, 255, 255, 0]), Err(DecodeError::Truncated));
}

proptest! {
    #[test]
    fn a_written_number_reads_back(signed: i32, shift in 0..32_u32, real in proptest::num::f32::NORMAL) {
        let signed = signed >> shift;
        let natural = signed.cast_unsigned() >> shift;
        for value in [Value::Signed(signed.into()), Value::Unsigned(natural.into()), Value::Enumerated(natural), Value::Real(real)] {
            let bytes = write(&value, "600:1", value.number().unwrap()).unwrap();
            prop_assert_eq!(decode(&bytes), Ok(value));
        }
    }
}
