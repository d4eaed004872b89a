//! The 16 slots of a commandable object. The filled slot with the lowest number gives the present value.

use std::fmt;

use crate::value::Value;

const SLOTS: u8 = 16;
/// A binary object copies each new state into this slot, for its minimum on time or off time.
const MINIMUM_TIME: u8 = 6;

/// A slot that the client may write. The slots for life safety (1 and 2) and for the protection of equipment (5 and 6)
/// cannot be expressed, so no code can write or clear them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Priority(u8);

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidPriority {
    #[error("a priority is a number from 1 to 16")]
    OutOfRange,
    #[error(
        "the priorities 1 and 2 are reserved for life safety, and 5 and 6 protect equipment: choose another, such as 12"
    )]
    Reserved,
}

#[derive(Clone, Debug, PartialEq)]
pub struct PriorityArray(Vec<Value>);

impl Priority {
    /// The default priority yields to staff on site (8), and overrides the controller's programs (usually 14 to 16).
    pub const DEFAULT: Self = Self(12);

    pub fn new(number: u8) -> Result<Self, InvalidPriority> {
        match number {
            1 | 2 | 5 | 6 => Err(InvalidPriority::Reserved),
            1..=SLOTS => Ok(Self(number)),
            _ => Err(InvalidPriority::OutOfRange),
        }
    }

    pub fn number(self) -> u8 {
        self.0
    }
}

impl fmt::Display for Priority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl PriorityArray {
    /// `None` unless there are 16 values.
    pub fn new(values: Vec<Value>) -> Option<Self> {
        (values.len() == usize::from(SLOTS)).then_some(Self(values))
    }

    /// `None` if the slot is empty.
    pub fn slot(&self, priority: Priority) -> Option<&Value> {
        self.filled().find(|(number, _)| *number == priority.0).map(|(_, value)| value)
    }

    /// The numbers and values of the filled slots, the one in effect first.
    pub fn filled(&self) -> impl Iterator<Item = (u8, &Value)> {
        (1..=SLOTS).zip(&self.0).filter(|(_, value)| **value != Value::Null)
    }

    /// The first filled slot that outranks `priority`. A minimum time counts only while it delays a value of `priority`.
    pub fn above(&self, priority: Priority) -> Option<(u8, &Value)> {
        let is_harmless = |number, value| number == MINIMUM_TIME && self.slot(priority).is_none_or(|own| own == value);
        self.filled().find(|(number, value)| !is_harmless(*number, *value)).filter(|(number, _)| *number < priority.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slots_for_life_safety_and_equipment_protection_cannot_be_written() {
        let allowed: Vec<_> = (0..=u8::MAX).filter(|number| Priority::new(*number).is_ok()).collect();
        assert_eq!(allowed, [3, 4, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]);
    }

    #[test]
    fn a_minimum_time_overrides_our_slot_only_with_another_value() {
        let above = |filled: &[(usize, u32)]| {
            let mut values = vec![Value::Null; 16];
            for (slot, state) in filled {
                values[slot - 1] = Value::Enumerated(*state);
            }
            PriorityArray::new(values).unwrap().above(Priority::DEFAULT).map(|(slot, _)| slot)
        };
        assert_eq!(above(&[(6, 1), (12, 1)]), None);
        assert_eq!(above(&[(6, 1), (16, 1)]), None);
        assert_eq!(above(&[(6, 1), (12, 0)]), Some(6));
        assert_eq!(above(&[(6, 1), (8, 1), (12, 1)]), Some(8));
    }

    #[test]
    fn only_a_slot_with_a_lower_number_overrides_ours() {
        let mut values = vec![Value::Null; 16];
        values[11] = Value::Real(0.0);
        values[15] = Value::Real(21.0);
        let array = PriorityArray::new(values.clone()).unwrap();
        assert_eq!(array.slot(Priority::DEFAULT), Some(&Value::Real(0.0)));
        assert_eq!(array.above(Priority::DEFAULT), None);
        values[7] = Value::Real(23.0);
        assert_eq!(PriorityArray::new(values).unwrap().above(Priority::DEFAULT), Some((8, &Value::Real(23.0))));
    }
}
