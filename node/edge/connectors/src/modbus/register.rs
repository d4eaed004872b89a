//! Addresses and contents of registers, as they are on the wire. Pure.

use std::collections::BTreeMap;
use std::fmt;

use super::memory::RegisterMemory;
use crate::plant::image::Image;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Table {
    Coil,
    Discrete,
    Input,
    Holding,
}

/// A register, a coil or a discrete input.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Register {
    pub(crate) table: Table,
    /// The address on the wire, counted from 0.
    pub(crate) address: u16,
}

/// Adjacent registers that one request reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Block {
    pub(crate) first: Register,
    pub(crate) count: u16,
}

/// What one request writes. A coil is 0 or 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Write {
    pub(crate) first: Register,
    pub(crate) words: Vec<u16>,
}

/// What one poll has read. A coil or a discrete input is 0 or 1. A block that has failed is absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Registers(BTreeMap<Register, u16>);

impl Registers {
    pub(crate) fn insert(&mut self, first: Register, words: &[u16]) {
        for (address, word) in (first.address..=u16::MAX).zip(words) {
            self.0.insert(Register { address, ..first }, *word);
        }
    }

    /// Returns the contents of a block, or `None` unless all its registers were read.
    pub(crate) fn words(&self, Block { first, count }: Block) -> Option<Vec<u16>> {
        let word = |offset| self.0.get(&Register { address: first.address.checked_add(offset)?, ..first }).copied();
        (0..count).map(word).collect()
    }
}

impl Image for Registers {
    type Block = Block;
    type Reply = Vec<u16>;
    type Write = Write;
    type Memory = RegisterMemory;

    fn add_reply(&mut self, block: Block, words: Vec<u16>) {
        self.insert(block.first, &words);
    }

    fn has_read(&self, block: Block) -> bool {
        self.words(block).is_some()
    }

    fn shown(&self, write: &Write) -> Option<Write> {
        Some(Write { first: write.first, words: self.words(write.block())? })
    }

    fn apply(&mut self, write: &Write) {
        self.insert(write.first, &write.words);
    }

    fn is_blank(&self, block: Block) -> bool {
        self.words(block).is_some_and(|words| words.iter().all(|word| *word == 0))
    }

    fn block_of(write: &Write) -> Block {
        write.block()
    }

    fn is_same_place(one: &Write, other: &Write) -> bool {
        one.first == other.first
    }

    fn contents_text(write: &Write) -> String {
        format!("{:?}", write.words)
    }
}

impl Block {
    pub(crate) fn overlaps(self, other: Self) -> bool {
        let end = |block: Self| u32::from(block.first.address) + u32::from(block.count);
        let later = self.first.address.max(other.first.address);
        self.first.table == other.first.table && u32::from(later) < end(self).min(end(other))
    }
}

impl fmt::Display for Block {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Register { table, address } = self.first;
        let table = match table {
            Table::Coil => "coil",
            Table::Discrete => "discrete",
            Table::Input => "input",
            Table::Holding => "holding",
        };
        match self.count {
            0 | 1 => write!(formatter, "{table} {address} (counted from 0)"),
            count => write!(formatter, "{table} {address} to {} (counted from 0)", address.saturating_add(count - 1)),
        }
    }
}

impl Write {
    pub(crate) fn block(&self) -> Block {
        Block { first: self.first, count: u16::try_from(self.words.len()).expect("a value has few words") }
    }
}
