//! The latest known contents of the registers from which a device's writes are computed. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::register::{Block, Register, Registers, Write};
use crate::plant::image::Memory;

/// The content of each register, with the time at which it was read or its write was acknowledged.
#[derive(Default)]
pub(crate) struct RegisterMemory(BTreeMap<Register, (Instant, u16)>);

impl RegisterMemory {
    fn insert(&mut self, basis: &[Block], block: Block, words: &[u16], now: Instant) {
        if basis.iter().any(|basis| basis.overlaps(block)) {
            for (address, word) in (block.first.address..=u16::MAX).zip(words) {
                self.0.insert(Register { address, ..block.first }, (now, *word));
            }
        }
    }
}

impl Memory<Registers> for RegisterMemory {
    fn note_reply(&mut self, basis: &[Block], block: Block, words: &Vec<u16>, now: Instant) {
        self.insert(basis, block, words, now);
    }

    fn note_write(&mut self, basis: &[Block], write: &Write, now: Instant) {
        self.insert(basis, write.block(), &write.words, now);
    }

    fn merge(&mut self, other: &Self) {
        for (register, others) in &other.0 {
            let own = self.0.entry(*register).or_insert(*others);
            *own = (*own).max(*others);
        }
    }

    fn recall(&self, block: Block, age_max: Duration, now: Instant, registers: &mut Registers) {
        let known = self.0.range(block.first..);
        for (register, (at, word)) in known.take_while(|(first, _)| block.overlaps(Block { first: **first, count: 1 }))
        {
            if now - *at <= age_max {
                registers.insert(*register, &[*word]);
            }
        }
    }
}
