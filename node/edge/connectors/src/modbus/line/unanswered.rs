//! Tracks the requests whose replies may still arrive, so that a late reply is never taken for a newer one. Pure.
//!
//! The reply to a read does not say which registers it contains. Neither a new connection nor a transaction id helps,
//! because a gateway passes a late serial reply to whichever request is waiting.
//!
//! But a unit answers in order, and a reply has a length. So a read is never sent while another read of the same table
//! and length is unanswered. A *marker*, a read of a different length, is sent first. Its reply proves that no earlier
//! reply will follow. The echo of a write proves the same.

use std::time::Duration;

use tokio::time::Instant;

use crate::modbus::register::{Block, Table};

/// Requests that have been unanswered for this long are forgotten, on the assumption that no reply arrives later.
/// Otherwise a unit that ignores marker reads (extra reads that rule out a late reply) could never be read again.
const LATENESS: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Unanswered {
    /// The unanswered requests, oldest first.
    open: Vec<OpenRequest>,
    /// The last block that was read successfully for each unit, table and length. These blocks are preferred for marker
    /// reads (extra reads that rule out a late reply), because some units ignore reads of other registers.
    answered: Vec<(u8, Block)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sent {
    Read(Block),
    /// A write, with the address that its reply echoes.
    Write(u16),
}

struct OpenRequest {
    unit: u8,
    sent: Sent,
    sent_at: Instant,
}

/// Returns the number of values in the reply to a read: registers, or bits rounded up to whole bytes.
pub(super) fn reply_length(Block { first, count }: Block) -> usize {
    match first.table {
        Table::Coil | Table::Discrete => usize::from(count).next_multiple_of(8),
        Table::Input | Table::Holding => count.into(),
    }
}

fn is_alike(one: Block, other: Block) -> bool {
    one.first.table == other.first.table && reply_length(one) == reply_length(other)
}

impl OpenRequest {
    /// Returns whether a reply that matches `sent` could also belong to this request. An exception has no length or
    /// address to tell them apart.
    fn fits(&self, unit: u8, sent: Sent, is_exception: bool) -> bool {
        let fits = match (self.sent, sent) {
            (Sent::Read(own), Sent::Read(other)) if is_exception => own.first.table == other.first.table,
            (Sent::Read(own), Sent::Read(other)) => is_alike(own, other),
            (Sent::Write(own), Sent::Write(other)) => is_exception || own == other,
            _ => false,
        };
        self.unit == unit && fits
    }
}

impl Unanswered {
    /// Returns a marker if a late reply to an earlier request could be mistaken for the reply to `block`. A marker is a
    /// read of a different length that is sent first. Registers that the unit is known to have are preferred for it.
    pub(super) fn marker(&mut self, unit: u8, block: Block, now: Instant) -> Option<Block> {
        self.forget_old(now);
        let open_like = |block: &Block| self.open.iter().filter(|it| it.fits(unit, Sent::Read(*block), false)).count();
        if open_like(&block) == 0 {
            return None;
        }
        let answered = self.answered.iter().filter(|(other, _)| *other == unit).map(|(_, block)| *block);
        let shorter = (1..block.count).map(|count| Block { count, ..block });
        let present = answered.chain(shorter).filter(|marker| !is_alike(*marker, block));
        let mut longer = (block.count..=u16::MAX).map(|count| Block { count, ..block });
        present.min_by_key(open_like).or_else(|| longer.find(|marker| open_like(marker) == 0))
    }

    pub(super) fn note_request(&mut self, unit: u8, sent: Sent, now: Instant) {
        self.forget_old(now);
        self.open.push(OpenRequest { unit, sent, sent_at: now });
    }

    /// Attributes a reply to the oldest open request that it matches, and closes the unit's earlier requests too.
    pub(super) fn note_reply(&mut self, unit: u8, sent: Sent, is_exception: bool) {
        if !is_exception && let Sent::Read(block) = sent {
            self.answered.retain(|(other, known)| *other != unit || !is_alike(*known, block));
            self.answered.push((unit, block));
        }
        let Some(answered) = self.open.iter().position(|it| it.fits(unit, sent, is_exception)) else { return };
        let later = self.open.split_off(answered + 1);
        self.open.retain(|request| request.unit != unit);
        self.open.extend(later);
    }

    fn forget_old(&mut self, now: Instant) {
        self.open.retain(|request| now < request.sent_at + LATENESS);
    }
}
