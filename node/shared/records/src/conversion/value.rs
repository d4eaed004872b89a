//! Values and places.

use kvarter_api::v1::{self, value};
use kvarter_control::ValueRef;
use kvarter_conventions::Point;
use kvarter_model::{TEXTS_BYTES_MAX, message};

use super::Invalid;

pub fn to_public(value: message::Value) -> v1::Value {
    let kind = value.kind.map(|kind| match kind {
        message::value::Kind::Number(number) => value::Kind::Number(number),
        message::value::Kind::Integer(integer) => value::Kind::Integer(integer),
        message::value::Kind::Boolean(boolean) => value::Kind::Boolean(boolean),
        message::value::Kind::Text(text) => value::Kind::Text(text),
        message::value::Kind::Point(point) => value::Kind::Point(point_to_public(point.into())),
    });
    v1::Value { kind }
}

pub fn borrowed(value: &v1::Value) -> Option<ValueRef<'_>> {
    Some(match value.kind.as_ref()? {
        value::Kind::Number(number) => ValueRef::Number(*number),
        value::Kind::Integer(integer) => ValueRef::Integer(*integer),
        value::Kind::Boolean(boolean) => ValueRef::Boolean(*boolean),
        value::Kind::Text(text) => ValueRef::Text(text),
        value::Kind::Point(point) => ValueRef::Point(point_from_public(point)?),
    })
}

/// The value under `field` of a request: finite, on Earth, and short enough for twins.
pub fn from_public(value: Option<v1::Value>, field: &str) -> Result<message::Value, Invalid> {
    let kind = value.and_then(|value| value.kind).ok_or_else(|| Invalid::new(field, "no value"))?;
    let kind = match kind {
        value::Kind::Number(number) if !number.is_finite() => {
            return Err(Invalid::new(field, format!("{number} is not a finite number")));
        }
        value::Kind::Number(number) => message::value::Kind::Number(number),
        value::Kind::Integer(integer) => message::value::Kind::Integer(integer),
        value::Kind::Boolean(boolean) => message::value::Kind::Boolean(boolean),
        value::Kind::Text(text) if text.len() > TEXTS_BYTES_MAX => {
            let problem = format!("{} bytes of text, at most {TEXTS_BYTES_MAX} are allowed", text.len());
            return Err(Invalid::new(field, problem));
        }
        value::Kind::Text(text) => message::value::Kind::Text(text),
        value::Kind::Point(point) => message::value::Kind::Point(place_from_public(&point, field)?),
    };
    Ok(message::Value { kind: Some(kind) })
}

/// The place under `field` of a request.
pub fn place_from_public(point: &v1::Point, field: &str) -> Result<message::Point, Invalid> {
    let place = point_from_public(point).filter(|point| point.is_on_earth()).map(message::Point::from);
    place.ok_or_else(|| {
        let problem = format!("latitude {}, longitude {} is not a valid location", point.latitude, point.longitude);
        Invalid::new(field, problem)
    })
}

/// `None` if a coordinate is not a number. Places that are not on Earth are passed on.
#[inline]
pub fn point_from_public(point: &v1::Point) -> Option<Point> {
    Point::from_degrees(point.latitude, point.longitude)
}

pub fn point_to_public(point: Point) -> v1::Point {
    v1::Point { latitude: point.latitude(), longitude: point.longitude() }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn places_keep_their_resolution(latitude in -90.0..=90.0, longitude in -180.0..=180.0) {
            let point = point_from_public(&v1::Point { latitude, longitude }).expect("a place on Earth");
            let back = point_to_public(point);
            prop_assert!((back.latitude - latitude).abs() <= 0.51e-7);
            prop_assert!((back.longitude - longitude).abs() <= 0.51e-7);
            prop_assert_eq!(point_from_public(&back), Some(point));
        }

        #[test]
        fn texts_and_integers_pass_unchanged(text in ".{0,60}", integer: i64) {
            for kind in [value::Kind::Text(text.clone()), value::Kind::Integer(integer)] {
                let value = v1::Value { kind: Some(kind) };
                prop_assert_eq!(to_public(from_public(Some(value.clone()), "value").expect("a good value")), value);
            }
        }
    }

    #[test]
    fn values_that_no_twin_can_store_are_refused() {
        let point = |latitude, longitude| value::Kind::Point(v1::Point { latitude, longitude });
        for kind in [
            value::Kind::Number(f64::NAN),
            value::Kind::Number(f64::INFINITY),
            value::Kind::Text("x".repeat(TEXTS_BYTES_MAX + 1)),
            point(90.1, 0.0),
            point(0.0, f64::NAN),
        ] {
            assert!(from_public(Some(v1::Value { kind: Some(kind) }), "value").is_err());
        }
        assert!(from_public(Some(v1::Value { kind: None }), "value").is_err());
        assert!(from_public(None, "value").is_err());
    }
}
