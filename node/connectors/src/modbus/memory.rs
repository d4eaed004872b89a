//! The latest known contents of the registers from which a device's writes are computed. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::register::{Block, Register, Registers};

/// The content of each register, with the time at which it was read or its write was acknowledged.
#[derive(Default)]
pub(super) struct RegisterMemory(BTreeMap<Register, (Instant, u16)>);

impl RegisterMemory {
    pub(super) fn insert(&mut self, first: Register, words: &[u16], now: Instant) {
        for (address, word) in (first.address..=u16::MAX).zip(words) {
            self.0.insert(Register { address, ..first }, (now, *word));
        }
    }

    /// Merges `other` into this memory, keeping the newer content of each register.
    pub(super) fn merge(&mut self, other: &Self) {
        for (register, others) in &other.0 {
            let own = self.0.entry(*register).or_insert(*others);
            *own = (*own).max(*others);
        }
    }

    /// Copies the remembered contents of `block` into `registers`, except those older than `age_max`.
    pub(super) fn recall(&self, block: Block, age_max: Duration, now: Instant, registers: &mut Registers) {
        let known = self.0.range(block.first..);
        for (register, (at, word)) in known.take_while(|(first, _)| block.overlaps(Block { first: **first, count: 1 }))
        {
            if now - *at <= age_max {
                registers.insert(*register, &[*word]);
            }
        }
    }
}
