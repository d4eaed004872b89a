//! Attribute values as text for people.

mod setting;
mod typed;

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, Point, Value, ValueType, value};
use kvarter_conventions::unit_symbol;
use serde_json::{Value as Json, json};

pub use kvarter_kit::arguments::{kind_name, parse_kind_name};
pub use setting::{parse_setting, show_setting};
pub use typed::{check_length, read, read_row, show};

/// Reads `name=value`. The value is read by `parse_as` once the kind is known.
pub fn parse_assignment(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write name=value, e.g. dimmingLevel=40")?;
    if name.is_empty() {
        return Err("the name before `=` is empty".to_owned());
    }
    Ok((name.to_owned(), value.to_owned()))
}

/// An interval or a delay as people type it. Zero is `auto`.
pub fn interval(seconds: u32) -> String {
    match seconds {
        0 => setting::AUTO.to_owned(),
        _ => kvarter_conventions::duration_text(std::time::Duration::from_secs(seconds.into())),
    }
}

/// Reads the value `typed` for `name`, one of `attributes`. Ranges, lengths and enum values are left to the cluster, since
/// readings and conditions may exceed them. If the name is not among them, the text determines the type.
pub fn parse_as(attributes: &[Attribute], name: &str, typed: &str, zone: &TimeZone) -> anyhow::Result<Value> {
    let Some(attribute) = attributes.iter().find(|attribute| attribute.name == name) else { return Ok(parse(typed)) };
    let text = unquoted(typed).unwrap_or(typed);
    let error = match read(attribute, text, zone) {
        Ok(value) => return Ok(value),
        Err(error) => anyhow::anyhow!("`{name}`: {error}"),
    };
    match attribute.r#type() {
        ValueType::Number | ValueType::Integer => {
            let digits = text.trim().trim_end_matches(unit_symbol(&attribute.unit)).trim_end();
            parse_number(&digits.replacen(',', ".", 1)).map(Value::from).ok_or(error)
        }
        ValueType::List if !attribute.columns.is_empty() => Err(error),
        ValueType::Text | ValueType::Enum | ValueType::List | ValueType::Geometry => Ok(text.into()),
        ValueType::Boolean | ValueType::Point | ValueType::Unspecified => Ok(parse(typed)),
    }
}

fn unquoted(text: &str) -> Option<&str> {
    text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'))
}

/// The value that a text looks like: `true`, `40`, `2.5`, `56.16,10.2` (a place), or text. In quotes it is always text.
pub fn parse(text: &str) -> Value {
    let kind = match text {
        "true" => value::Kind::Boolean(true),
        "false" => value::Kind::Boolean(false),
        _ => {
            if let Some(quoted) = unquoted(text) {
                value::Kind::Text(quoted.to_owned())
            } else if let Ok(integer) = text.parse() {
                value::Kind::Integer(integer)
            } else if let Some(number) = parse_number(text) {
                value::Kind::Number(number)
            } else if let Some(point) = parse_point(text) {
                value::Kind::Point(point)
            } else {
                value::Kind::Text(text.to_owned())
            }
        }
    };
    Value { kind: Some(kind) }
}

/// Reads the option `--at`.
pub fn parse_place(text: &str) -> Result<Point, &'static str> {
    parse_point(text).ok_or("write latitude,longitude in degrees, e.g. 56.15,10.21")
}

fn parse_point(text: &str) -> Option<Point> {
    let (latitude, longitude) = text.split_once(',')?;
    Some(Point { latitude: parse_number(latitude)?, longitude: parse_number(longitude)? })
}

/// Whether the attribute's cells are numbers, with a decimal mark and perhaps a unit.
pub fn is_quantity(attribute: &Attribute) -> bool {
    matches!(attribute.r#type(), ValueType::Number | ValueType::Integer) && !attribute.time
}

/// A finite decimal number; `inf` and `nan` are texts here.
pub fn parse_number(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| number.is_finite())
}

/// Formats a value for people; empty for no value.
pub fn display(value: Option<&Value>) -> String {
    match value.and_then(|value| value.kind.as_ref()) {
        Some(value::Kind::Number(number)) => number.to_string(),
        Some(value::Kind::Integer(integer)) => integer.to_string(),
        Some(value::Kind::Boolean(boolean)) => boolean.to_string(),
        Some(value::Kind::Text(text)) => text.clone(),
        Some(value::Kind::Point(point)) => place(point),
        None => String::new(),
    }
}

/// The sentence of a reason: in English, or else in any language. `None`: the value is no reason.
pub fn sentence(sentences: &BTreeMap<String, String>) -> Option<String> {
    Some(sentences.get("en").or_else(|| sentences.values().next())?.replace(char::is_control, " "))
}

pub fn place(point: &Point) -> String {
    format!("{:.6},{:.6}", point.latitude, point.longitude)
}

/// Unlike [`kvarter_kit::value_to_json`], it writes a number with its fraction, as in `40.0`.
pub fn to_json(value: Option<&Value>) -> Json {
    match value.and_then(|value| value.kind.as_ref()) {
        Some(value::Kind::Number(number)) => json!(number),
        _ => value.map_or(Json::Null, kvarter_kit::value_to_json),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_type_of_a_value_is_inferred_from_its_text() {
        let kind = |text: &str| parse(text).kind.expect("a value");
        assert_eq!(kind("true"), value::Kind::Boolean(true));
        assert_eq!(kind("-40"), value::Kind::Integer(-40));
        assert_eq!(kind("2.50"), value::Kind::Number(2.5));
        assert_eq!(kind("56.16,10.2"), value::Kind::Point(Point { latitude: 56.16, longitude: 10.2 }));
        for (typed, text) in [("\"40\"", "40"), ("on", "on"), ("", ""), ("NaN", "NaN"), ("a=b", "a=b")] {
            assert_eq!(kind(typed), value::Kind::Text(text.to_owned()));
        }
    }

    #[test]
    fn a_value_for_a_text_attribute_is_always_read_as_text() {
        let attribute =
            |name: &str, of: ValueType| Attribute { name: name.to_owned(), r#type: of.into(), ..Attribute::default() };
        let attributes = [attribute("description", ValueType::Text), attribute("level", ValueType::Number)];
        let read = |name: &str, typed: &str| {
            parse_as(&attributes, name, typed, &TimeZone::UTC).unwrap().kind.expect("a value")
        };
        for (typed, text) in [("4711", "4711"), ("007", "007"), ("true", "true"), ("\"a b\"", "a b"), ("\"", "\"")] {
            assert_eq!(read("description", typed), value::Kind::Text(text.to_owned()));
        }
        assert_eq!(read("level", "40"), value::Kind::Number(40.0));
        assert_eq!(read("unknown", "40"), value::Kind::Integer(40));
    }

    #[test]
    fn an_assignment_needs_a_name_and_an_equals_sign() {
        assert_eq!(parse_assignment("a=b=c"), Ok(("a".to_owned(), "b=c".to_owned())));
        assert!(parse_assignment("level").is_err());
        assert!(parse_assignment("=4").is_err());
    }
}
