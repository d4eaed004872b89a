//! The messages that the client sends (clauses 15.5, 15.7, 15.9 and 16.10 of the standard).

use crate::object::ObjectId;
use crate::priority::Priority;
use crate::property::{Property, Reference};
use crate::tag::{Tag, unsigned_bytes};
use crate::value::Written;

pub(crate) const READ_PROPERTY: u8 = 12;
pub(crate) const READ_PROPERTY_MULTIPLE: u8 = 14;
pub(crate) const WRITE_PROPERTY: u8 = 15;
/// A Who-Is request. It needs no instance range, since it goes to one device.
pub(crate) const WHO_IS: [u8; 2] = [0x10, 8];
/// A confirmed request that accepts no segments, and answers of up to 1476 bytes.
const HEADER: [u8; 2] = [0x00, 0x05];

/// The number by which a reply names its request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct InvokeId(pub(crate) u8);

#[derive(Clone, Debug)]
pub(crate) enum Request {
    Read(Reference),
    ReadMultiple(Vec<Reference>),
    /// Writes the present value, which is the only property that the client can change.
    Write {
        object: ObjectId,
        value: Written,
        priority: Option<Priority>,
    },
}

impl Request {
    pub(crate) fn service(&self) -> u8 {
        match self {
            Self::Read(_) => READ_PROPERTY,
            Self::ReadMultiple(_) => READ_PROPERTY_MULTIPLE,
            Self::Write { .. } => WRITE_PROPERTY,
        }
    }

    /// The properties that the answer must have, in order.
    pub(crate) fn references(&self) -> &[Reference] {
        match self {
            Self::Read(reference) => std::slice::from_ref(reference),
            Self::ReadMultiple(references) => references,
            Self::Write { .. } => &[],
        }
    }

    pub(crate) fn encode(&self, id: InvokeId) -> Vec<u8> {
        let mut out = [HEADER, [id.0, self.service()]].concat();
        match self {
            Self::Read(reference) => {
                encode_object(reference.object, &mut out);
                encode_property(*reference, 1, &mut out);
            }
            Self::ReadMultiple(references) => {
                for of_object in references.chunk_by(|one, next| one.object == next.object) {
                    encode_object(of_object[0].object, &mut out);
                    Tag::Opening(1).encode(&mut out);
                    of_object.iter().for_each(|reference| encode_property(*reference, 0, &mut out));
                    Tag::Closing(1).encode(&mut out);
                }
            }
            Self::Write { object, value, priority } => {
                encode_object(*object, &mut out);
                encode_property(Property::PRESENT_VALUE.of(*object), 1, &mut out);
                Tag::Opening(3).encode(&mut out);
                value.encode(&mut out);
                Tag::Closing(3).encode(&mut out);
                if let Some(priority) = priority {
                    Tag::Context(4, &[priority.number()]).encode(&mut out);
                }
            }
        }
        out
    }
}

fn encode_object(object: ObjectId, out: &mut Vec<u8>) {
    Tag::Context(0, &object.0.to_be_bytes()).encode(out);
}

/// The property has the tag `number`, and its index has the next one.
fn encode_property(reference: Reference, number: u8, out: &mut Vec<u8>) {
    Tag::Context(number, &unsigned_bytes(reference.property.0.into())).encode(out);
    if let Some(index) = reference.index {
        Tag::Context(number + 1, &unsigned_bytes(index.into())).encode(out);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_is_a_null_and_not_a_zero() {
        let write =
            |value| Request::Write { object: "AV:1".parse().unwrap(), value, priority: Some(Priority::DEFAULT) };
        let start = [0x00, 0x05, 7, 15, 0x0c, 0x00, 0x80, 0x00, 0x01, 0x19, 85, 0x3e];
        let end = [0x3f, 0x49, 12];
        assert_eq!(write(Written::Null).encode(InvokeId(7)), [&start[..], &[0x00], &end].concat());
        assert_eq!(write(Written::Real(0.0)).encode(InvokeId(7)), [&start[..], &[0x44, 0, 0, 0, 0], &end].concat());
    }
}
