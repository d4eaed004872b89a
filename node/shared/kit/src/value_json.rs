//! Values of attributes as the JSON that foreign systems get. Pure.

use kvarter_api::v1::{Value, value};
use serde_json::{Value as Json, json};

/// Above this, an `f64` no longer holds every whole number.
const EXACT_MAX: f64 = 9e15;

pub fn value_to_json(value: &Value) -> Json {
    match &value.kind {
        Some(value::Kind::Number(number)) => json_number(*number),
        Some(value::Kind::Integer(integer)) => json!(integer),
        Some(value::Kind::Boolean(boolean)) => json!(boolean),
        Some(value::Kind::Text(text)) => json!(text),
        Some(value::Kind::Point(point)) => json!({ "latitude": point.latitude, "longitude": point.longitude }),
        None => Json::Null,
    }
}

/// Without a fraction if it has none, since devices often take only integers.
pub fn json_number(number: f64) -> Json {
    whole(number).map_or_else(|| json!(number), Json::from)
}

#[expect(clippy::cast_possible_truncation, reason = "it is whole, and small enough")]
pub fn whole(number: f64) -> Option<i64> {
    (number.fract() == 0.0 && number.abs() < EXACT_MAX).then_some(number as i64)
}
