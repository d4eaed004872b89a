//! The messages that the client receives, and whether one answers a given request.

use crate::controller::Content;
use crate::object::{ObjectId, ObjectType};
use crate::property::{Property, Reference};
use crate::refusal::Refusal;
use crate::request::{InvokeId, READ_PROPERTY, READ_PROPERTY_MULTIPLE, Request, WRITE_PROPERTY};
use crate::tag::{DecodeError, Reader, Tag};
use crate::value::Value;

/// What each request states as the longest answer that it accepts.
const APDU_BYTES_MAX: usize = 1476;
/// The types of messages, in the upper half of the first byte.
const UNCONFIRMED: u8 = 1;
const SIMPLE_ACK: u8 = 2;
const COMPLEX_ACK: u8 = 3;
const ERROR: u8 = 5;
const REJECT: u8 = 6;
const ABORT: u8 = 7;
const SEGMENTED: u8 = 0x08;
const I_AM: u8 = 0;

#[derive(Debug, PartialEq)]
pub(crate) enum Message {
    /// A device names its device object.
    IAm(ObjectId),
    Reply(InvokeId, Result<Reply, DecodeError>),
    /// A request or a notification, which the client does not serve.
    Other,
}

#[derive(Debug, PartialEq)]
pub(crate) struct Reply {
    /// Rejections and aborts name no service.
    service: Option<u8>,
    /// The acknowledgement of a write has no properties.
    pub(crate) outcome: Result<Vec<(Reference, Content)>, Refusal>,
}

impl Message {
    pub(crate) fn decode(apdu: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader(apdu);
        let first = reader.byte()?;
        match first >> 4 {
            UNCONFIRMED if reader.byte()? == I_AM => match Value::decode(&mut reader)? {
                Value::Object(device) if device.object_type() == ObjectType::DEVICE => Ok(Self::IAm(device)),
                _ => Err(DecodeError::UnexpectedTag),
            },
            COMPLEX_ACK if first & SEGMENTED != 0 || apdu.len() > APDU_BYTES_MAX => {
                Ok(Self::Reply(InvokeId(reader.byte()?), Ok(Reply::refusing(Refusal::TOO_LONG))))
            }
            pdu_type @ (SIMPLE_ACK | COMPLEX_ACK | ERROR | REJECT | ABORT) => {
                Ok(Self::Reply(InvokeId(reader.byte()?), Reply::decode(pdu_type, reader)))
            }
            _ => Ok(Self::Other),
        }
    }
}

impl Reply {
    fn refusing(refusal: Refusal) -> Self {
        Self { service: None, outcome: Err(refusal) }
    }

    fn decode(pdu_type: u8, mut reader: Reader<'_>) -> Result<Self, DecodeError> {
        let choice = reader.byte()?;
        let outcome = match (pdu_type, choice) {
            (REJECT, reason) => return Ok(Self::refusing(Refusal::Reject(reason))),
            (ABORT, reason) => return Ok(Self::refusing(Refusal::Abort(reason))),
            (ERROR, _) => {
                // Some devices wrap the error, as the standard does for other services.
                reader.take(Tag::Opening(0));
                Err(decode_error(&mut reader)?)
            }
            (SIMPLE_ACK, WRITE_PROPERTY) => Ok(Vec::new()),
            (COMPLEX_ACK, READ_PROPERTY) => Ok(vec![decode_property(&mut reader)?]),
            (COMPLEX_ACK, READ_PROPERTY_MULTIPLE) => Ok(decode_properties(&mut reader)?),
            _ => return Err(DecodeError::UnexpectedTag),
        };
        Ok(Self { service: Some(choice), outcome })
    }

    /// Gives the error of an object without results to each property that `request` asks of that object.
    pub(crate) fn completed(mut self, request: &Request) -> Self {
        let Ok(properties) = &mut self.outcome else { return self };
        for (echo, content) in std::mem::take(properties) {
            if echo.property == Property::ALL {
                let asked = request.references().iter().skip(properties.len());
                properties.extend(asked.take_while(|it| it.object == echo.object).map(|it| (*it, content.clone())));
            } else {
                properties.push((echo, content));
            }
        }
        self
    }

    /// Whether the reply has the service and exactly the properties of `request`.
    pub(crate) fn answers(&self, request: &Request) -> bool {
        let is_echo = |properties: &Vec<(Reference, Content)>| {
            let asked = request.references();
            asked.len() == properties.len()
                && asked.iter().zip(properties).all(|(it, (echo, _))| it.is_echoed_by(*echo))
        };
        self.service.is_none_or(|service| service == request.service())
            && self.outcome.as_ref().ok().is_none_or(is_echo)
    }
}

fn decode_error(reader: &mut Reader<'_>) -> Result<Refusal, DecodeError> {
    match (Value::decode(reader)?, Value::decode(reader)?) {
        (Value::Enumerated(class), Value::Enumerated(code)) => Ok(Refusal::Error { class, code }),
        _ => Err(DecodeError::UnexpectedTag),
    }
}

fn decode_property(reader: &mut Reader<'_>) -> Result<(Reference, Content), DecodeError> {
    let object = ObjectId(reader.field(0)?);
    let reference = Reference { object, property: Property(reader.field(1)?), index: reader.optional_field(2) };
    reader.require(Tag::Opening(3))?;
    Ok((reference, Ok(Value::decode_list(reader, 3)?)))
}

fn decode_properties(reader: &mut Reader<'_>) -> Result<Vec<(Reference, Content)>, DecodeError> {
    let mut properties = Vec::new();
    while !reader.0.is_empty() {
        let object = ObjectId(reader.field(0)?);
        reader.require(Tag::Opening(1))?;
        // Some controllers answer for an unknown object with an empty list of results.
        if reader.take(Tag::Closing(1)) {
            properties.push((Property::ALL.of(object), Err(Refusal::NO_SUCH_OBJECT)));
            continue;
        }
        while !reader.take(Tag::Closing(1)) {
            let reference = Reference { object, property: Property(reader.field(2)?), index: reader.optional_field(3) };
            if reader.take(Tag::Opening(4)) {
                properties.push((reference, Ok(Value::decode_list(reader, 4)?)));
            } else {
                reader.require(Tag::Opening(5))?;
                properties.push((reference, Err(decode_error(reader)?)));
                reader.require(Tag::Closing(5))?;
            }
        }
    }
    Ok(properties)
}

#[cfg(test)]
mod tests;
