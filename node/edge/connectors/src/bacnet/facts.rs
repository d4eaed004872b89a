//! Turns the properties that describe an object into [`PointFacts`]. Pure.

use std::ops::RangeInclusive;

use kvarter_bacnet::{Content, ObjectId, Property, Refusal, Value, unit_symbol};
use kvarter_kit::unit::is_unit;

use super::sample::unless_empty;
use crate::named_points::PointFacts;

/// Returns the properties whose contents [`of_object`] takes. The present value comes first, and gives the type.
pub(super) fn properties(object: ObjectId) -> &'static [Property] {
    match object.object_type() {
        object_type if object_type.is_binary() => &[Property::PRESENT_VALUE],
        object_type if object_type.is_multi_state() => &[Property::PRESENT_VALUE, Property::NUMBER_OF_STATES],
        _ => &[Property::PRESENT_VALUE, Property::UNITS, Property::MIN_PRES_VALUE, Property::MAX_PRES_VALUE],
    }
}

pub(super) fn of_object(object: ObjectId, contents: &[Content]) -> PointFacts {
    if unless_empty(&contents[0]).is_err_and(Refusal::is_lasting) {
        return PointFacts::default();
    }
    let stated = |property| {
        let index = properties(object).iter().position(|it| *it == property)?;
        contents[index].as_ref().ok()?.first()
    };
    let number = |property| stated(property)?.number().filter(|number| number.is_finite());
    let of_type = type_range(object, stated(Property::PRESENT_VALUE));
    let low = number(Property::MIN_PRES_VALUE).unwrap_or(f64::MIN);
    let high = number(Property::MAX_PRES_VALUE).or(number(Property::NUMBER_OF_STATES)).unwrap_or(f64::MAX);
    let range = of_type.map(|of_type| {
        let narrowed = low.max(*of_type.start())..=high.min(*of_type.end());
        // A controller whose limits were never set may state 0 for both.
        if low >= high || narrowed.is_empty() { of_type } else { narrowed }
    });
    let symbol = match stated(Property::UNITS) {
        Some(Value::Enumerated(number)) => unit_symbol(*number),
        _ => None,
    };
    let input_refusal = || "an input cannot be written, so use a value or an output object".to_owned();
    PointFacts {
        unit: symbol.filter(|symbol| is_unit(symbol)).map(str::to_owned),
        is_unit_unanswered: properties(object).iter().zip(contents).any(is_unanswered_unit),
        range,
        usual_range: None,
        is_text: matches!(stated(Property::PRESENT_VALUE), Some(Value::Text(_))),
        unwritable: object.object_type().is_input().then(input_refusal),
    }
}

fn is_unanswered_unit((property, content): (&Property, &Content)) -> bool {
    *property == Property::UNITS && matches!(content, Err(Refusal::Unanswered))
}

/// Returns the numbers that the client can write to an object with this present value.
fn type_range(object: ObjectId, present: Option<&Value>) -> Option<RangeInclusive<f64>> {
    match present {
        _ if object.object_type().is_binary() => Some(0.0..=1.0),
        _ if object.object_type().is_multi_state() => Some(1.0..=u32::MAX.into()),
        Some(Value::Boolean(_)) => Some(0.0..=1.0),
        Some(Value::Unsigned(_) | Value::Enumerated(_)) => Some(0.0..=u32::MAX.into()),
        Some(Value::Signed(_)) => Some(i32::MIN.into()..=i32::MAX.into()),
        Some(Value::Real(_)) => Some(f32::MIN.into()..=f32::MAX.into()),
        Some(Value::Double(_)) => Some(f64::MIN..=f64::MAX),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The object lacks the properties that follow the `values`.
    fn facts(object: &str, values: &[Value]) -> PointFacts {
        let object = object.parse().unwrap();
        let mut contents: Vec<_> = values.iter().map(|value| Ok(vec![value.clone()])).collect();
        contents.resize(properties(object).len(), Err(Refusal::Error { class: 2, code: 32 }));
        of_object(object, &contents)
    }

    #[test]
    fn only_a_unit_that_kvarter_knows_is_stated() {
        let unit = |number| facts("AI:1", &[Value::Real(4500.0), Value::Enumerated(number)]).unit;
        assert_eq!([47, 62].map(unit), [Some("W".to_owned()), Some("°C".to_owned())]);
        assert_eq!([95, 104, 60_000].map(unit), [None, None, None]);
    }

    #[test]
    fn a_unit_that_has_not_come_is_not_taken_for_none() {
        let contents = [Ok(vec![Value::Real(4500.0)]), Err(Refusal::Unanswered), Ok(Vec::new()), Ok(Vec::new())];
        assert!(of_object("AI:1".parse().unwrap(), &contents).is_unit_unanswered);
        assert!(!facts("AI:1", &[Value::Real(4500.0)]).is_unit_unanswered);
    }

    #[test]
    fn the_range_of_a_type_is_narrowed_by_the_limits_that_the_object_states() {
        let limited = |present, low, high| facts("AV:1", &[present, Value::Enumerated(95), low, high]).range;
        assert_eq!(limited(Value::Real(20.0), Value::Real(15.0), Value::Real(25.0)), Some(15.0..=25.0));
        assert_eq!(limited(Value::Unsigned(3), Value::Null, Value::Unsigned(9)), Some(0.0..=9.0));
        let unset = limited(Value::Signed(3), Value::Signed(0), Value::Signed(0));
        assert_eq!(unset, Some(-2_147_483_648.0..=2_147_483_647.0));
        assert_eq!(facts("MSV:1", &[Value::Unsigned(2), Value::Unsigned(3)]).range, Some(1.0..=3.0));
        assert_eq!(facts("BO:1", &[Value::Enumerated(1)]).range, Some(0.0..=1.0));
    }

    #[test]
    fn inputs_and_texts_are_recognised_and_an_unknown_object_has_no_facts() {
        assert!(facts("BI:1", &[Value::Enumerated(1)]).unwritable.is_some());
        assert_eq!(
            facts("CSV:1", &[Value::Text("auto".to_owned())]),
            PointFacts { is_text: true, ..PointFacts::default() }
        );
        assert_eq!(facts("BI:1", &[]), PointFacts::default());
    }
}
