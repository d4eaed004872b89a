//! Tests of replies: what they mean, which request they answer, and that no damage to one causes a panic.

use proptest::prelude::*;
use proptest::sample::Index;

use super::*;
use crate::{frame, fuzzing};

/// The present value 21 of analog-input:3, and the error `unknown-property` for element 12 of its priority array.
const TWO_PROPERTIES: &[u8] = &[
    0x30, 7, 14, 0x0c, 0, 0, 0, 3, 0x1e, 0x29, 85, 0x4e, 0x44, 0x41, 0xa8, 0, 0, 0x4f, 0x29, 87, 0x39, 12, 0x5e, 0x91,
    2, 0x91, 32, 0x5f, 0x1f,
];

fn reply(apdu: &[u8]) -> Option<Reply> {
    match Message::decode(apdu) {
        Ok(Message::Reply(InvokeId(7), reply)) => reply.ok(),
        _ => None,
    }
}

fn references(object: &str) -> Vec<Reference> {
    let object = object.parse().unwrap();
    vec![Property::PRESENT_VALUE.of(object), Property::PRIORITY_ARRAY.of(object).element(12)]
}

#[test]
fn each_property_of_an_answer_has_its_value_or_its_error() {
    let contents = [Ok(vec![Value::Real(21.0)]), Err(Refusal::Error { class: 2, code: 32 })];
    assert_eq!(reply(TWO_PROPERTIES).unwrap().outcome, Ok(references("AI:3").into_iter().zip(contents).collect()));
}

#[test]
fn a_reply_answers_only_the_request_that_it_echoes() {
    let reply = reply(TWO_PROPERTIES).unwrap();
    assert!(reply.answers(&Request::ReadMultiple(references("AI:3"))));
    assert!(!reply.answers(&Request::ReadMultiple(references("AI:4"))));
    assert!(!reply.answers(&Request::ReadMultiple(references("AI:3")[..1].to_vec())));
    assert!(!reply.answers(&Request::Read(references("AI:3")[0])));
}

#[test]
fn an_answer_that_is_cut_off_answers_nothing() {
    let request = Request::ReadMultiple(references("AI:3"));
    for length in 0..TWO_PROPERTIES.len() {
        assert!(!reply(&TWO_PROPERTIES[..length]).is_some_and(|it| it.answers(&request)), "{length}");
    }
}

#[test]
fn a_segment_and_an_oversized_answer_count_as_too_long() {
    assert_eq!(reply(&[0x3c, 7, 0, 4, 14, 0x0c]).unwrap().outcome, Err(Refusal::TOO_LONG));
    assert_eq!(reply(&[TWO_PROPERTIES, &[0; APDU_BYTES_MAX]].concat()).unwrap().outcome, Err(Refusal::TOO_LONG));
}

proptest! {
    #[test]
    fn no_bytes_cause_a_panic(bytes: Vec<u8>) {
        fuzzing::datagram(&bytes);
        fuzzing::datagram(&[&TWO_PROPERTIES[..12], &bytes, &[0x4f, 0x1f]].concat());
    }

    #[test]
    fn no_damage_to_a_datagram_causes_a_panic(changes in prop::collection::vec(any::<(Index, u8)>(), 1..4)) {
        let mut datagram = frame::encode(None, false, TWO_PROPERTIES);
        for (index, byte) in changes {
            *index.get_mut(&mut datagram) = byte;
        }
        fuzzing::datagram(&datagram);
    }
}
