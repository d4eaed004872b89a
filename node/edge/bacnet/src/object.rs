//! The identifiers of objects, and the ways in which people and vendors' tools write them.

use std::fmt;
use std::str::FromStr;

const INSTANCE_BITS: u32 = 22;
/// No object has this instance. In a request for a device object, it means the device that receives the request.
const INSTANCE_WILDCARD: u32 = (1 << INSTANCE_BITS) - 1;
const TYPE_MAX: u16 = 1023;

/// The number, the standard name and the usual abbreviations of each type that has a name here. Others go by number.
const TYPES: &[(u16, &str, &[&str])] = &[
    (0, "analog-input", &["ai"]),
    (1, "analog-output", &["ao"]),
    (2, "analog-value", &["av"]),
    (3, "binary-input", &["bi"]),
    (4, "binary-output", &["bo"]),
    (5, "binary-value", &["bv"]),
    (6, "calendar", &[]),
    (7, "command", &[]),
    (8, "device", &["dev"]),
    (9, "event-enrollment", &[]),
    (10, "file", &[]),
    (11, "group", &[]),
    (12, "loop", &[]),
    (13, "multi-state-input", &["mi", "msi"]),
    (14, "multi-state-output", &["mo", "mso"]),
    (15, "notification-class", &[]),
    (16, "program", &[]),
    (17, "schedule", &[]),
    (19, "multi-state-value", &["mv", "msv"]),
    (20, "trend-log", &[]),
    (23, "accumulator", &["acc"]),
    (24, "pulse-converter", &[]),
    (29, "structured-view", &[]),
    (40, "characterstring-value", &["csv"]),
    (45, "integer-value", &["iv"]),
    (46, "large-analog-value", &["lav"]),
    (48, "positive-integer-value", &["piv"]),
    (54, "lighting-output", &["lo"]),
    (55, "binary-lighting-output", &["blo"]),
    (56, "network-port", &[]),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ObjectType(u16);

/// An object identifier, written as `analog-input:3`, `AI:3`, `AI3`, `analogInput,3`, or with the type's number as
/// `0:3`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ObjectId(pub(crate) u32);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidObject {
    #[error("write an object as its type and its instance (0 to 4194302), such as analog-input:3 or AI:3")]
    Instance,
    #[error("`{0}` is not a known object type: write one such as analog-input, AV or multi-state-value, or its number")]
    Type(String),
}

impl ObjectType {
    pub const DEVICE: Self = Self(8);

    /// Whether its present value is 0 (inactive) or 1 (active).
    pub fn is_binary(self) -> bool {
        matches!(self.0, 3..=5)
    }

    /// Whether its present value is the number of a state, which counts from 1.
    pub fn is_multi_state(self) -> bool {
        matches!(self.0, 13 | 14 | 19)
    }

    /// Whether it is an analog, binary or multi-state input, whose present value is read-only while it is in service.
    pub fn is_input(self) -> bool {
        matches!(self.0, 0 | 3 | 13)
    }

    /// Whether it is an analog, binary or multi-state output.
    pub fn is_output(self) -> bool {
        matches!(self.0, 1 | 4 | 14)
    }

    fn named(text: &str) -> Option<Self> {
        if let Ok(number) = text.parse() {
            return (number <= TYPE_MAX).then_some(Self(number));
        }
        let letters = |name: &str| name.replace(['-', '_', ' '], "").to_ascii_lowercase();
        let wanted = letters(text);
        let found = TYPES.iter().find(|(_, name, short)| letters(name) == wanted || short.contains(&wanted.as_str()));
        found.map(|(number, ..)| Self(*number))
    }
}

impl ObjectId {
    /// The device object of whichever device receives the request.
    pub(crate) const THIS_DEVICE: Self = Self((ObjectType::DEVICE.0 as u32) << INSTANCE_BITS | INSTANCE_WILDCARD);

    pub fn object_type(self) -> ObjectType {
        ObjectType(u16::try_from(self.0 >> INSTANCE_BITS).expect("ten bits remain"))
    }

    pub fn instance(self) -> u32 {
        self.0 & INSTANCE_WILDCARD
    }
}

impl FromStr for ObjectId {
    type Err = InvalidObject;

    fn from_str(text: &str) -> Result<Self, InvalidObject> {
        let text = text.trim();
        let before = text.trim_end_matches(|it: char| it.is_ascii_digit());
        let instance = text[before.len()..].parse::<u32>().ok().filter(|it| *it < INSTANCE_WILDCARD);
        let name = before.trim_end().strip_suffix([':', ',']).unwrap_or(before).trim_end();
        // After another sign, as in `AI:-3` or `AI:1.5`, the digits are not the whole instance.
        let Some(instance) = instance.filter(|_| name.ends_with(char::is_alphanumeric)) else {
            return Err(InvalidObject::Instance);
        };
        let object_type = ObjectType::named(name).ok_or_else(|| InvalidObject::Type(name.to_owned()))?;
        Ok(Self(u32::from(object_type.0) << INSTANCE_BITS | instance))
    }
}

impl fmt::Display for ObjectType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match TYPES.iter().find(|(number, ..)| *number == self.0) {
            Some((_, name, _)) => f.write_str(name),
            None => write!(f, "{}", self.0),
        }
    }
}

impl fmt::Display for ObjectId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.object_type(), self.instance())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_is_understood_as_people_write_it() {
        for written in ["analog-input:3", "AI:3", "ai3", "AI 3", "analogInput,3", "ANALOG_INPUT, 3", "0:3", "AI:003"] {
            assert_eq!(written.parse::<ObjectId>().unwrap().to_string(), "analog-input:3", "{written}");
        }
        assert_eq!("MSV:4194302".parse(), Ok(ObjectId(19 << 22 | 4_194_302)));
        assert_eq!("600:1".parse::<ObjectId>().unwrap().to_string(), "600:1");
    }

    #[test]
    fn an_object_that_could_be_misread_is_refused() {
        for written in
            ["", "3", "AI", "AI:", "AI:-3", "AI:1.5", "AI:4194303", "AI:99999999999", "1024:1", "AX:1", "AI:1:2"]
        {
            assert!(written.parse::<ObjectId>().is_err(), "{written}");
        }
    }
}
