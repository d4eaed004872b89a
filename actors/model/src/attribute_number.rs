//! The number by which stored values and messages name an attribute.

use std::fmt;

/// An attribute in its kind, 1 to [`AttributeNumber::MAX`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Deserialize)]
#[serde(transparent)]
pub struct AttributeNumber(pub u16);

impl AttributeNumber {
    pub const MAX: AttributeNumber = AttributeNumber(4095);

    /// The number in messages; `None` when no attribute can have it.
    pub fn from_message(number: u32) -> Option<Self> {
        let number = u16::try_from(number).ok()?;
        (1..=Self::MAX.0).contains(&number).then_some(Self(number))
    }

    pub fn to_message(self) -> u32 {
        u32::from(self.0)
    }
}

impl fmt::Display for AttributeNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "attribute {}", self.0)
    }
}
