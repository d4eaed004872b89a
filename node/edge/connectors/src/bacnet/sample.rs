//! Turns what a controller says of an object into a [`Sample`]. Pure.

use kvarter_bacnet::{Content, ObjectId, Priority, PriorityArray, Reading, Refusal, RequestError, StatusFlags, Value};
use serde_json::Value as Json;

use crate::named_points::Sample;

/// Takes the object's `present-value` and `status-flags`.
pub(super) fn of_value(content: &Content, flags: &Content) -> Sample {
    let Reading { value, flags } = match Reading::new(unless_empty(content), flags.clone()) {
        Ok(reading) => reading,
        Err(RequestError::Refused(refusal)) if refusal.is_lasting() => return Sample::Missing(refusal.to_string()),
        Err(error) => return Sample::Bad(error.to_string()),
    };
    let Some(json) = to_json(&value) else { return Sample::Bad(format!("the controller gives {value}")) };
    match doubt(flags) {
        Some(cause) => Sample::Uncertain { value: json, cause: cause.to_owned() },
        None => Sample::Good(json),
    }
}

/// Takes the object's `priority-array` and `status-flags`.
pub(super) fn of_slot(object: ObjectId, content: &Content, flags: &Content, priority: Priority) -> Sample {
    let array = match unless_empty(content) {
        Ok(values) => PriorityArray::new(values),
        Err(refusal) if refusal.is_unknown_property() => return Sample::NoSlot(refusal.to_string()),
        Err(refusal) if refusal.is_lasting() => return Sample::Missing(refusal.to_string()),
        Err(refusal) => return Sample::Bad(refusal.to_string()),
    };
    let Some(array) = array else { return Sample::Bad("its priority array does not have 16 slots".to_owned()) };
    // Whatever else fills the slot must not look like NULL, which would confirm a release.
    let own =
        array.slot(priority).map_or(Json::Null, |value| to_json(value).unwrap_or_else(|| value.to_string().into()));
    let higher = match (array.above(priority), flags.as_deref().ok().and_then(StatusFlags::new)) {
        (Some((slot, value)), _) => Some(format!("priority {slot} holds {value}")),
        (None, Some(flags)) if flags.is_overridden => Some("a switch on the device decides".to_owned()),
        // This flag disconnects an output from the equipment. A value object that has it still follows its slots.
        (None, Some(flags)) if flags.is_out_of_service && object.object_type().is_output() => {
            Some("the output is out of service".to_owned())
        }
        (None, _) => None,
    };
    Sample::Slot { own, higher }
}

/// Some controllers answer for an unknown object with an empty list in place of each value.
pub(super) fn unless_empty(content: &Content) -> Content {
    if content.as_ref().is_ok_and(Vec::is_empty) { Err(Refusal::NO_SUCH_OBJECT) } else { content.clone() }
}

/// Returns why a value with these flags cannot be trusted. An alarm is no such reason: the value has caused it.
pub(super) fn doubt(flags: StatusFlags) -> Option<&'static str> {
    if flags.has_fault {
        Some("the controller flags a fault")
    } else {
        flags.is_out_of_service.then_some("the object is out of service")
    }
}

fn to_json(value: &Value) -> Option<Json> {
    match value {
        Value::Boolean(value) => Some((*value).into()),
        Value::Unsigned(number) => Some((*number).into()),
        Value::Signed(number) => Some((*number).into()),
        Value::Enumerated(number) => Some((*number).into()),
        Value::Real(_) | Value::Double(_) => value.number().filter(|number| number.is_finite()).map(Json::from),
        Value::Text(text) => Some(text.as_str().into()),
        Value::Null | Value::Bits(_) | Value::Object(_) | Value::Structure(_) | Value::Other => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output() -> ObjectId {
        "AO:1".parse().unwrap()
    }

    fn flags(bits: [u8; 4]) -> Content {
        Ok(vec![Value::Bits(bits.map(|bit| bit == 1).to_vec())])
    }

    #[test]
    fn the_status_flags_become_the_quality() {
        let sample = |number, bits| of_value(&Ok(vec![Value::Real(number)]), &flags(bits));
        assert_eq!(sample(21.3, [1, 0, 1, 0]), Sample::Good(21.3.into()));
        assert!(matches!(sample(21.3, [0, 1, 0, 0]), Sample::Uncertain { .. }));
        assert!(matches!(sample(21.3, [0, 0, 0, 1]), Sample::Uncertain { .. }));
        assert!(matches!(sample(f32::NAN, [0; 4]), Sample::Bad(_)));
    }

    #[test]
    fn only_a_lasting_refusal_makes_an_object_missing() {
        let sample = |code| of_value(&Err(Refusal::Error { class: 1, code }), &flags([0; 4]));
        assert!(matches!(sample(31), Sample::Missing(_)));
        assert!(matches!(sample(25), Sample::Bad(_)));
    }

    #[test]
    fn an_empty_list_in_place_of_a_value_makes_an_object_missing() {
        let empty = Ok(Vec::new());
        assert!(matches!(of_value(&empty, &empty), Sample::Missing(_)));
        assert!(matches!(of_slot(output(), &empty, &empty, Priority::DEFAULT), Sample::Missing(_)));
    }

    #[test]
    fn an_unknown_object_is_not_taken_for_one_without_priorities() {
        let sample =
            |class, code| of_slot(output(), &Err(Refusal::Error { class, code }), &flags([0; 4]), Priority::DEFAULT);
        assert!(matches!(sample(1, 31), Sample::Missing(_)));
        assert!(matches!(sample(2, 32), Sample::NoSlot(_)));
    }

    #[test]
    fn an_output_that_is_out_of_service_is_overridden_and_a_value_is_not() {
        let sample = |object| of_slot(object, &Ok(vec![Value::Null; 16]), &flags([0, 0, 0, 1]), Priority::DEFAULT);
        assert!(matches!(sample(output()), Sample::Slot { higher: Some(_), .. }));
        assert!(matches!(sample("AV:1".parse().unwrap()), Sample::Slot { higher: None, .. }));
    }

    #[test]
    fn a_hand_switch_is_an_override_and_a_filled_slot_is_never_null() {
        let mut slots = vec![Value::Null; 16];
        slots[11] = Value::Real(f32::NAN);
        let higher = Some("a switch on the device decides".to_owned());
        let sample = of_slot(output(), &Ok(slots), &flags([0, 0, 1, 0]), Priority::DEFAULT);
        assert_eq!(sample, Sample::Slot { own: "NaN".into(), higher });
    }
}
