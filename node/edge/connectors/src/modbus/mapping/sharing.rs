//! Decides what the mappings of two twins on one unit may both write: a remote-control switch, a timer, or different
//! bits of a register. Pure.

use super::RegisterMap;
use super::down::Feed;
use super::slot::Slot;
use crate::modbus::register::{Block, Register, Registers};
use crate::plant::image::Image as _;
use crate::plant::model::Held;

/// Why two twins on one unit cannot both be controlled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::modbus) enum Collision {
    SameRegisters,
    /// The twins share a remote-control switch or a timer, so one cannot return to local control alone. It would keep
    /// its last setpoint while the other is still controlled.
    NoHandBack,
}

impl RegisterMap {
    pub(in crate::modbus) fn collision(&self, other: &Self) -> Option<Collision> {
        let controls = self.controls.iter().filter(|control| other.controls.contains(control));
        let mut shared: Vec<Slot> = controls.map(|control| control.slot).collect();
        shared.extend(self.feed.filter(|feed| other.feed == Some(*feed)).and_then(Feed::slot));
        if self.writes_with(other, |own, others| own.overlaps(others) && !shared.contains(&own)) {
            return Some(Collision::SameRegisters);
        }
        let are_apart = shared.is_empty() || (self.hands_back_beside(other) && other.hands_back_beside(self));
        (!are_apart).then_some(Collision::NoHandBack)
    }

    /// Returns whether both maps write to the same register, even if they write different bits of it.
    pub(in crate::modbus) fn shares_register(&self, other: &Self) -> bool {
        self.writes_with(other, |own, others| own.block().overlaps(others.block()))
    }

    pub(in crate::modbus) fn written_registers(&self) -> impl Iterator<Item = Register> + use<> {
        let blocks = self.written_slots().into_iter().map(|(_, slot)| slot.block());
        blocks.flat_map(|Block { first, count }| {
            (first.address..=u16::MAX).take(count.into()).map(move |address| Register { address, ..first })
        })
    }

    /// Returns a text that is equal for two maps on one unit if they feed the same timer.
    pub(in crate::modbus) fn timer_name(&self) -> Option<String> {
        self.feed.filter(|feed| feed.slot().is_some()).map(|feed| format!("{feed:?}"))
    }

    /// Returns a copy of this map that, when it returns its device to local control, leaves alone the switches and bits
    /// that the `others` (the other twins on the unit) still need.
    pub(in crate::modbus) fn beside<'a>(&self, others: impl Iterator<Item = (&'a Self, &'a Held)>) -> Self {
        let mut map = self.clone();
        for (other, held) in others {
            if self.hands_back_beside(other) {
                map.kept.extend(&other.controls);
            }
            let contents = held.iter().filter_map(|(attribute, value)| other.contents(attribute, value).ok());
            map.kept_contents.extend(contents.flatten());
        }
        map
    }

    /// Returns the `polled` registers, with the bits that other twins on the same Modbus unit control filled in where a
    /// register read as zero. Some devices show zeros for a while, and writing those back would clear the other twins'
    /// bits.
    pub(super) fn with_kept_bits(&self, polled: &Registers) -> Registers {
        let mut registers = polled.clone();
        for (slot, content) in self.kept_contents.iter().filter(|(slot, _)| polled.is_blank(slot.block())) {
            if let Some(write) = slot.write(*content, &registers) {
                registers.insert(write.first, &write.words);
            }
        }
        registers
    }

    fn hands_back_beside(&self, other: &Self) -> bool {
        self.without_release().is_none() || self.controls.iter().any(|control| !other.controls.contains(control))
    }

    fn writes_with(&self, other: &Self, is_pair: impl Fn(Slot, Slot) -> bool) -> bool {
        let others = other.written_slots();
        self.written_slots().iter().any(|(_, own)| others.iter().any(|(_, others)| is_pair(*own, *others)))
    }
}
