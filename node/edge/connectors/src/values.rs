//! Converts between the JSON of foreign messages and the values of attributes. Pure.

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Point, Value, ValueType, value};
use kvarter_kit::{json_number, whole};
use serde_json::{Value as Json, json};

use crate::observation::{Refusal, is_same_name, listed, quoted};

const TRUE: [&str; 4] = ["true", "on", "yes", "1"];
const FALSE: [&str; 4] = ["false", "off", "no", "0"];
/// The maximum length of a text if its attribute's `bytes_max` is 0.
const TEXT_BYTES_DEFAULT: usize = 256;

pub(crate) fn from_json(json: &Json, attribute: &Attribute) -> Result<Value, Refusal> {
    let (value, expected) = match attribute.r#type() {
        ValueType::Number | ValueType::Integer if attribute.time => (seconds(json).map(Value::from), "a time"),
        ValueType::Number => (number(json).map(Value::from), "a number"),
        ValueType::Integer => (json.as_i64().or_else(|| whole(number(json)?)).map(Value::from), "a whole number"),
        ValueType::Boolean => (boolean(json).map(Value::from), "true or false"),
        ValueType::Text => (text(json).map(Value::from), "a text"),
        ValueType::Enum => return choice(json, attribute),
        ValueType::Point => (point(json).map(|point| Value { kind: Some(value::Kind::Point(point)) }), "a place"),
        ValueType::List => (json.is_array().then(|| json.to_string().into()), "a list"),
        ValueType::Geometry => (json.is_object().then(|| json.to_string().into()), "a GeoJSON geometry"),
        ValueType::Unspecified => (None, "of a type that this version knows"),
    };
    let value = value.ok_or_else(|| format!("{} is not {expected}", shown(json)))?;
    let bytes_max = if attribute.bytes_max == 0 { TEXT_BYTES_DEFAULT } else { attribute.bytes_max as usize };
    match value.text().map_or(0, str::len) {
        bytes if bytes > bytes_max => Err(format!("it has {bytes} bytes, and the limit is {bytes_max}")),
        _ => Ok(value),
    }
}

/// Rounds a computed number to nine decimals, so that 57 × 0.01 is 0.57. Returns `None` if it is too large.
pub(crate) fn rounded(number: f64) -> Option<Json> {
    let rounded = (number * 1e9).round() / 1e9;
    rounded.is_finite().then(|| json_number(rounded))
}

/// Returns a warning if the cluster will store `value` as out of range, which often means that the device uses another
/// unit.
pub(crate) fn out_of_range(value: &Value, attribute: &Attribute) -> Option<String> {
    let number = value.number()?;
    let bound = match (attribute.minimum, attribute.maximum) {
        (Some(minimum), _) if number < minimum => format!("below {minimum}"),
        (_, Some(maximum)) if number > maximum => format!("above {maximum}"),
        _ => return None,
    };
    Some(format!(
        "{} is {number}, which is {bound}: services will not use it. If its unit differs, give it a `factor` in a \
         mapping file",
        attribute.name
    ))
}

/// Reads a finite number from a JSON number, or from a string with a decimal point or comma.
pub(crate) fn number(json: &Json) -> Option<f64> {
    let number = json.as_f64().or_else(|| json.as_str()?.trim().replacen(',', ".", 1).parse().ok());
    number.filter(|number| number.is_finite())
}

/// Converts a JSON string, number or boolean to text.
pub(crate) fn text(json: &Json) -> Option<String> {
    match json {
        Json::String(text) => Some(text.clone()),
        Json::Number(number) => {
            Some(number.as_f64().and_then(whole).map_or_else(|| number.to_string(), |it| it.to_string()))
        }
        Json::Bool(boolean) => Some(boolean.to_string()),
        Json::Null | Json::Array(_) | Json::Object(_) => None,
    }
}

pub(crate) fn shown(json: &Json) -> String {
    quoted(&text(json).unwrap_or_else(|| json.to_string()))
}

/// Parses a GeoJSON point, or an object with `latitude` and `longitude`.
pub(crate) fn point(json: &Json) -> Option<Point> {
    let part = |names: &[&str]| names.iter().find_map(|name| json.pointer(name));
    place(part(&["/coordinates/1", "/latitude", "/lat"])?, part(&["/coordinates/0", "/longitude", "/lon", "/lng"])?)
}

/// Parses coordinates. Returns `None` if they are invalid or 0, 0, which GPS receivers send before they have a fix.
pub(crate) fn place(latitude: &Json, longitude: &Json) -> Option<Point> {
    let point = Point { latitude: number(latitude)?, longitude: number(longitude)? };
    let is_on_earth = point.latitude.abs() <= 90.0 && point.longitude.abs() <= 180.0;
    (is_on_earth && point != Point::default()).then_some(point)
}

pub(crate) fn boolean(json: &Json) -> Option<bool> {
    let text = text(json)?;
    let is_one_of = |words: [&str; 4]| words.iter().any(|word| word.eq_ignore_ascii_case(text.trim()));
    (is_one_of(TRUE) || is_one_of(FALSE)).then(|| is_one_of(TRUE))
}

fn seconds(json: &Json) -> Option<i64> {
    let written = || Some(json.as_str()?.parse::<Timestamp>().ok()?.as_second());
    number(json).and_then(|seconds| whole(seconds.round())).or_else(written)
}

fn choice(json: &Json, attribute: &Attribute) -> Result<Value, Refusal> {
    let mut choices = attribute.values.iter();
    let chosen = match json {
        Json::Bool(wanted) => choices.find(|choice| boolean(&json!(choice)) == Some(*wanted)),
        _ => text(json).and_then(|text| {
            choices.clone().find(|choice| **choice == text).or_else(|| choices.find(|it| is_same_name(it, &text)))
        }),
    };
    let known = || listed(attribute.values.iter().map(String::as_str));
    chosen.map(|choice| choice.as_str().into()).ok_or_else(|| format!("{} is not one of {}", shown(json), known()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_harness::attribute;

    #[test]
    fn values_are_read_as_devices_write_them() {
        let state =
            Attribute { values: ["on", "off", "lidOpen"].map(str::to_owned).into(), ..attribute("a", ValueType::Enum) };
        let time = Attribute { time: true, ..attribute("a", ValueType::Integer) };
        for (attribute, json, expected) in [
            (attribute("a", ValueType::Number), json!(" 21,5"), Value::from(21.5)),
            (attribute("a", ValueType::Integer), json!(3.0), 3.into()),
            (attribute("a", ValueType::Boolean), json!("OFF"), false.into()),
            (attribute("a", ValueType::Boolean), json!(1.0), true.into()),
            (attribute("a", ValueType::List), json!([1, 2.5]), "[1,2.5]".into()),
            (state.clone(), json!("LID_OPEN"), "lidOpen".into()),
            (state, json!(false), "off".into()),
            (time, json!("1970-01-01T01:01:00+01:00"), 60.into()),
        ] {
            assert_eq!(from_json(&json, &attribute), Ok(expected), "{json}");
        }
    }

    #[test]
    fn values_of_another_type_or_size_are_refused() {
        let refusal = |json: Json, of| from_json(&json, &attribute("a", of)).unwrap_err();
        assert_eq!(refusal(json!("NaN"), ValueType::Number), "`NaN` is not a number");
        assert_eq!(refusal(json!("1,234.5"), ValueType::Number), "`1,234.5` is not a number");
        assert_eq!(refusal(json!(2.5), ValueType::Integer), "`2.5` is not a whole number");
        assert_eq!(refusal(json!("x".repeat(257)), ValueType::Text), "it has 257 bytes, and the limit is 256");
    }
}
