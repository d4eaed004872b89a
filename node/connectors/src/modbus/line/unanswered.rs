//! The reads whose replies may still come. Pure.
//!
//! The reply to a read does not name its registers. A new connection and a transaction number do not help, since a
//! gateway passes a late serial reply to whichever request waits. But a unit answers in order, and a reply has a
//! length. So a read is never sent while one of the same table and length is unanswered. A *marker* of another length
//! goes first, and its reply shows that no earlier one will follow.

use std::time::Duration;

use tokio::time::Instant;

use crate::modbus::register::{Block, Table};

/// No reply is later than this. A unit that ignores markers is read again after this time.
const LATENESS: Duration = Duration::from_secs(60);

/// Oldest first.
#[derive(Default)]
pub(super) struct Unanswered(Vec<Read>);

struct Read {
    unit: u8,
    block: Block,
    sent_at: Instant,
}

/// In registers, or in bits, which come in whole bytes.
pub(super) fn reply_length(Block { first, count }: Block) -> usize {
    match first.table {
        Table::Coil | Table::Discrete => usize::from(count).next_multiple_of(8),
        Table::Input | Table::Holding => count.into(),
    }
}

impl Read {
    fn is_like(&self, unit: u8, block: Block) -> bool {
        self.has_table_of(unit, block) && reply_length(self.block) == reply_length(block)
    }

    fn has_table_of(&self, unit: u8, block: Block) -> bool {
        self.unit == unit && self.block.first.table == block.first.table
    }
}

impl Unanswered {
    /// What has to be read before `block`, if anything.
    pub(super) fn marker(&mut self, unit: u8, block: Block, now: Instant) -> Option<Block> {
        self.0.retain(|read| now < read.sent_at + LATENESS);
        let is_ambiguous = |block: Block| self.0.iter().any(|read| read.is_like(unit, block));
        if !is_ambiguous(block) {
            return None;
        }
        (1..=u16::MAX).map(|count| Block { count, ..block }).find(|marker| !is_ambiguous(*marker))
    }

    pub(super) fn note_request(&mut self, unit: u8, block: Block, now: Instant) {
        self.0.push(Read { unit, block, sent_at: now });
    }

    /// A reply counts for the oldest read that it fits, and ends those before it. An exception has no length.
    pub(super) fn note_reply(&mut self, unit: u8, block: Block, is_exception: bool) {
        let fits = |read: &Read| if is_exception { read.has_table_of(unit, block) } else { read.is_like(unit, block) };
        let Some(answered) = self.0.iter().position(fits) else { return };
        let later = self.0.split_off(answered + 1);
        self.0.retain(|read| read.unit != unit);
        self.0.extend(later);
    }
}
