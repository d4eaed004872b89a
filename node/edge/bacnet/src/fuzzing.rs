//! The entry point of the fuzzer in `chaos/fuzz`, which the property tests use too.

use crate::frame::{self, Frame};
use crate::priority::PriorityArray;
use crate::reply::Message;
use crate::value::{StatusFlags, Written};

/// Decodes `bytes` as a datagram and, since few inputs have valid headers, also as the message within one.
pub fn datagram(bytes: &[u8]) {
    if let Ok(Frame::Application { apdu, .. }) = frame::decode(bytes) {
        message(apdu);
    }
    message(bytes);
}

fn message(apdu: &[u8]) {
    let Ok(Message::Reply(_, Ok(reply))) = Message::decode(apdu) else { return };
    let mut count = 0;
    for (reference, content) in reply.outcome.into_iter().flatten() {
        let Ok(values) = content else { continue };
        count += values.len();
        for value in &values {
            assert!(!value.to_string().contains(char::is_control));
            if let Some(Ok(written)) = value.number().map(|number| Written::like(value, reference.object, number)) {
                written.encode(&mut Vec::new());
            }
        }
        std::hint::black_box((StatusFlags::new(&values), PriorityArray::new(values)));
    }
    assert!(count <= apdu.len(), "each value takes at least a byte");
}
