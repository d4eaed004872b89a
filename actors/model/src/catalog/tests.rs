//! The built-in kinds, and the rules for a kind.

use kvarter_conventions::unit_symbol;

use super::*;
use crate::AttributeNumber;
use crate::kind::{ValueError, ValueType};
use kvarter_control::kinds::SOURCES;
use kvarter_control::{Value, ValueRef};

const LAMP: &str = "
name: lamp
description: d
source: s
attributes:
  - {number: 2, name: power, type: number, unit: WTT, minimum: 0, maximum: 100, writable: true}
  - {number: 1, name: state, type: enum, values: ['on', 'off']}
commands:
  - {name: dim, arguments: [{name: level, type: integer, maximum: 100}]}
safe_state: {power: 5}
";

#[test]
fn the_built_in_kinds_are_valid_and_survive_their_documents() {
    let written = SOURCES.iter().map(|(name, _, yaml)| Kind::from_yaml(yaml).expect(name));
    let written: Catalog = written.map(fieldbus::added_to).collect();
    let catalog = Catalog::built_in();
    assert!(catalog.kinds().eq(written.kinds()) && catalog.kinds().count() == SOURCES.len());
    let documents = catalog.kinds().map(|kind| (kind.document_key(), kind.to_document())).collect();
    let stored = Catalog::default().updated(&documents).unwrap();
    assert!(catalog.kinds().eq(stored.kinds()));
    let luminaire = catalog.kind("luminaire").unwrap();
    assert_eq!(luminaire.attribute(AttributeNumber(2)).unwrap().name, "activePower");
    assert_eq!(luminaire.safe_state["dimmingLevel"], Value::Number(100.0));
}

#[test]
fn a_retired_kind_can_be_looked_up_but_is_not_current() {
    let lamp = Kind::from_yaml(LAMP).unwrap();
    let before = Catalog::default().updated(&[(lamp.document_key(), lamp.to_document())].into()).unwrap();
    let retired = Kind { is_retired: true, ..lamp };
    let catalog = before.updated(&[(retired.document_key(), retired.to_document())].into()).unwrap();
    assert_eq!(catalog.kind("lamp").map(AsRef::as_ref), Some(&retired));
    assert_eq!(catalog.current("lamp"), None);
}

#[test]
fn attributes_are_found_by_number_whether_dense_or_not() {
    let mut kind = Kind::from_yaml(LAMP).unwrap();
    assert_eq!(kind.attribute(AttributeNumber(1)).unwrap().name, "state");
    kind.attributes[1].number = AttributeNumber(900);
    assert_eq!(kind.attribute(AttributeNumber(900)).unwrap().name, "power");
    assert!(kind.attribute(AttributeNumber(2)).is_none());
    assert!(kind.attribute(AttributeNumber(0)).is_none());
}

#[test]
fn a_kind_that_breaks_a_rule_is_refused_with_the_item() {
    for (from, to, expected) in [
        ("name: lamp", "name: Lamp", "name: must match"),
        ("number: 1", "number: 0", "attribute `state`: number must be 1 to 4095"),
        ("number: 1", "number: 2", "name or number is used twice"),
        ("name: power", "name: state", "name or number is used twice"),
        ("minimum: 0", "minimum: 200", "minimum and maximum"),
        (
            "unit: WTT",
            "unit: watts",
            "attribute `power`: unit is not known: write a symbol such as °C, or a UN/CEFACT common code such as CEL",
        ),
        ("type: enum, values: ['on', 'off']", "type: enum", "only an enum has values"),
        ("['on', 'off']", "['on', 'on']", "values must be at most 256 and differ"),
        ("{power: 5}", "{power: 500}", "safe state `power`: out of range"),
        ("{power: 5}", "{power: x}", "safe state `power`: wrong type"),
        ("{power: 5}", "{light: 5}", "is not an attribute"),
        ("type: integer, maximum: 100", "type: text, maximum: 100", "command `dim`: only numbers"),
        ("writable: true", "writeable: true", "there is no field `writeable`"),
    ] {
        assert!(LAMP.contains(from));
        let error = Kind::from_yaml(&LAMP.replace(from, to)).expect_err(to).to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn units_are_written_as_symbols_or_codes_and_stored_as_codes() {
    let lamp = |unit: &str| {
        Kind::from_yaml(&LAMP.replace("WTT", unit).replace("type: integer,", &format!("type: integer, unit: {unit},")))
    };
    assert_eq!(lamp("W").unwrap(), lamp("WTT").unwrap());
    assert_eq!(lamp("°C").unwrap().commands[0].arguments[0].unit, "CEL");
    // Stored kinds may have such a unit, new ones may not.
    let old = lamp("foo").unwrap();
    assert_eq!(old.check_units(Some(&old)), Ok(()));
    assert!(old.check_units(Some(&lamp("W").unwrap())).is_err() && old.check_units(None).is_err());
    for kind in Catalog::built_in().kinds() {
        let arguments = kind.commands.iter().flat_map(|command| &command.arguments);
        let mut units = kind.attributes.iter().chain(arguments).map(|one| one.unit.as_str());
        // A currency is shown by its code.
        let lacks_symbol = |unit: &&str| !["", "EUR"].contains(unit) && unit_symbol(unit) == *unit;
        assert_eq!(units.find(lacks_symbol), None, "{}", kind.name);
    }
}

#[test]
fn a_kind_may_be_extended_but_not_changed() {
    let old = Kind::from_yaml(LAMP).unwrap();
    let more = LAMP.replace("commands:", "  - {number: 9, name: extra, type: text}\ncommands:");
    Kind::from_yaml(&more).unwrap().check_extension(&old).unwrap();
    Kind::from_yaml(&LAMP.replace("['on', 'off']", "['on', 'off', low]")).unwrap().check_extension(&old).unwrap();
    for (from, to, expected) in [
        ("number: 2", "number: 3", "is missing or has another number"),
        ("name: state", "name: stand", "has another name"),
        ("type: number, ", "type: integer, ", "has another type"),
        ("unit: WTT", "unit: KWT", "has another unit"),
        ("['on', 'off']", "['on']", "lacks a value"),
        ("name: dim", "name: bright", "command `dim`: is missing"),
        ("arguments: [{name: level, type: integer, maximum: 100}]", "arguments: []", "another number of arguments"),
    ] {
        let error =
            Kind::from_yaml(&LAMP.replace(from, to)).expect(to).check_extension(&old).expect_err(to).to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_value_is_checked_against_the_type_and_range_of_its_attribute() {
    let kind = Kind::from_yaml(LAMP).unwrap();
    let (state, power) = (&kind.attributes[0], &kind.attributes[1]);
    assert_eq!(power.value_type, ValueType::Number);
    let integer = power.check(ValueRef::Integer(7)).unwrap();
    assert_eq!((integer.value, integer.is_in_range), (ValueRef::Number(7.0), true));
    assert!(!power.check(ValueRef::Number(100.5)).unwrap().is_in_range);
    assert_eq!(power.check(ValueRef::Number(f64::NAN)), Err(ValueError::NotANumber));
    assert_eq!(power.check(ValueRef::Number(f64::INFINITY)), Err(ValueError::NotANumber));
    assert_eq!(power.check(ValueRef::Boolean(true)), Err(ValueError::WrongType));
    assert_eq!(state.check(ValueRef::Text("dim")), Err(ValueError::UnknownValue));
    let refusal = state.accept(Some(&ValueRef::Text("dim").to_value().to_message()));
    assert_eq!(refusal, Err("`state`: not one of on, off".to_owned()));
    let level = &kind.commands[0].arguments[0];
    assert_eq!(level.check(ValueRef::Number(5.0)), level.check(ValueRef::Integer(5)));
    assert!(!level.check(ValueRef::Number(101.0)).unwrap().is_in_range);
    for number in [5.5, 1e300, f64::NAN, f64::INFINITY] {
        assert_eq!(level.check(ValueRef::Number(number)), Err(ValueError::WrongType), "{number}");
    }
}
