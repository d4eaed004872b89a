//! Signed values in devices that have only unsigned numbers, such as a power with "charge" or "discharge". Pure.

use kvarter_api::v1::{Attribute, ValueType};
use serde::Deserialize;

use super::down::Target;
use super::file::DirectionKeys;
use super::register_map::Content;
use super::slot::Slot;
use crate::modbus::register::Registers;

/// The codes by which a separate direction register gives the sign of a value, such as charging or discharging.
#[derive(Clone, Copy, Debug)]
pub(super) struct DirectionCodes {
    positive: u64,
    negative: u64,
    zero: u64,
}

/// The part of a signed value that is written to an unsigned register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum SignedPart {
    Magnitude,
    /// The value if it is positive, and 0 if it is negative.
    Positive,
    /// The magnitude of a negative value, and 0 for a positive one.
    Negative,
}

/// The order of the writes when a signed value is split over several registers. This order keeps a battery's power
/// between the old and the new value at all times, even if a write fails.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SignedWrite {
    LowerPart,
    Direction,
    HigherPart,
}

impl DirectionCodes {
    pub(super) fn new(keys: &DirectionKeys, slot: Slot) -> Result<Self, String> {
        let content = |written: &str| slot.literal(written).map_err(|cause| format!("in `direction`, {cause}"));
        let positive = content(&keys.positive)?;
        let negative = content(&keys.negative)?;
        if positive == negative {
            return Err("in `direction`, `positive` and `negative` must differ".to_owned());
        }
        Ok(Self { positive, negative, zero: keys.zero.as_deref().map_or(Ok(positive), content)? })
    }

    pub(super) fn content(self, value: f64) -> u64 {
        if value > 0.0 {
            self.positive
        } else if value < 0.0 {
            self.negative
        } else {
            self.zero
        }
    }

    /// Returns the sign (1, -1 or 0) that a register's content stands for, or `None` if the content is not a known
    /// code.
    pub(super) fn sign(self, content: u64) -> Option<f64> {
        [1.0, -1.0, 0.0].into_iter().find(|sign| self.content(*sign) == content)
    }
}

impl SignedPart {
    pub(super) fn of(self, value: f64) -> f64 {
        match self {
            Self::Positive if value < 0.0 => 0.0,
            Self::Negative if value > 0.0 => 0.0,
            _ => value.abs(),
        }
    }
}

/// Sorts the writes of a signed value that is split over several registers into the safe order of [`SignedWrite`],
/// provided that all those registers can be read back. Other writes keep their positions.
pub(super) fn sort_signed_writes(contents: &mut [Content], targets: &[Target], registers: &Registers) {
    let mut places = Vec::new();
    let mut writes = Vec::new();
    for (place, (slot, wanted)) in contents.iter().copied().enumerate() {
        let Some(target) = targets.iter().find(|target| target.slot == slot && target.splits_sign()) else { continue };
        let Some(words) = registers.words(slot.block()).filter(|_| target.is_read_back) else { return };
        let write = if target.direction.is_some() {
            SignedWrite::Direction
        } else if target.number(wanted).abs() <= target.number(slot.content(&words)).abs() {
            SignedWrite::LowerPart
        } else {
            SignedWrite::HigherPart
        };
        places.push(place);
        writes.push((write, (slot, wanted)));
    }
    writes.sort_by_key(|(write, _)| *write);
    for (place, (_, content)) in places.into_iter().zip(writes) {
        contents[place] = content;
    }
}

/// Checks that the unsigned registers to which an attribute is written preserve its sign. Otherwise a battery could
/// discharge when it should charge.
pub(super) fn check_parts(parts: &[SignedPart], has_direction: bool) -> Result<(), String> {
    if parts.contains(&SignedPart::Magnitude) && !has_direction {
        return Err("down: `part: magnitude` needs another target with `direction`".to_owned());
    }
    if parts.contains(&SignedPart::Positive) != parts.contains(&SignedPart::Negative) {
        return Err("down: it needs a target with `part: positive` and one with `part: negative`".to_owned());
    }
    Ok(())
}

pub(super) fn check_has_sign(attribute: &Attribute) -> Result<(), String> {
    match attribute.r#type() {
        ValueType::Number | ValueType::Integer => Ok(()),
        _ => Err("only numbers can have `direction` or `part`".to_owned()),
    }
}
