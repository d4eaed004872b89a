//! What the mappings of two twins on one unit may both write: a control, a timer, and different bits. Pure.

use std::sync::Arc;

use super::RegisterMap;
use super::down::Feed;
use super::slot::Slot;
use crate::modbus::model::Held;
use crate::modbus::register::Registers;

/// Why two twins cannot be steered side by side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::modbus) enum Collision {
    SameRegisters,
    /// They share a control or a timer, so one would keep its last order while the other is held.
    NoHandBack,
}

impl RegisterMap {
    pub(in crate::modbus) fn collision(&self, other: &Self) -> Option<Collision> {
        let controls = self.controls.iter().filter(|control| other.controls.contains(control));
        let mut shared: Vec<Slot> = controls.map(|control| control.slot).collect();
        shared.extend(self.feed.filter(|_| self.shares_timer(other)).and_then(Feed::slot));
        if self.writes_with(other, |own, others| own.overlaps(others) && !shared.contains(&own)) {
            return Some(Collision::SameRegisters);
        }
        let are_apart = shared.is_empty() || (self.hands_back_beside(other) && other.hands_back_beside(self));
        (!are_apart).then_some(Collision::NoHandBack)
    }

    /// Also if they write different bits of it.
    pub(in crate::modbus) fn shares_register(&self, other: &Self) -> bool {
        self.writes_with(other, |own, others| own.block().overlaps(others.block()))
    }

    pub(in crate::modbus) fn shares_timer(&self, other: &Self) -> bool {
        self.feed.and_then(Feed::slot).is_some() && self.feed == other.feed
    }

    /// Its releases leave the controls and bits that these twins need for their values.
    pub(in crate::modbus) fn beside(&self, others: &[(Arc<Self>, Held)]) -> Self {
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

    /// Some devices show zeros for a while. Writing those back would clear the bits of other twins.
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
