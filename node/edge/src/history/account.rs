//! The totals of one file's records, and checks of their order. Pure.

use kvarter_api::v1::{HistoryFooter, HistoryHeader, Position, history_record::Record};
use prost_types::Timestamp;

use super::{FORMAT, place};

/// Why a record is not allowed in its place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Misplaced {
    #[error("it does not begin with a header")]
    NoHeader,
    #[error("its header is for another shard or position than its name")]
    OtherName,
    #[error("it has format {format}, but this version reads format {FORMAT}")]
    OtherFormat { format: u32 },
    #[error("a second header")]
    SecondHeader,
    #[error("a record after the footer")]
    BehindFooter,
    #[error("a position of another shard")]
    OtherShard,
    #[error("a position that does not follow the one before it")]
    NotInOrder,
    #[error("the footer has a wrong number of facts or gaps")]
    OtherCount,
}

/// A file up to its last accepted record.
#[derive(Clone, Debug)]
pub struct Account {
    pub header: HistoryHeader,
    /// The file covers everything up to here.
    pub next: Position,
    pub facts: u64,
    pub gaps: u64,
    pub(super) is_sealed: bool,
}

impl Account {
    pub(crate) fn begin(header: HistoryHeader) -> Result<Self, Misplaced> {
        if header.format != FORMAT {
            return Err(Misplaced::OtherFormat { format: header.format });
        }
        let next = header.first.unwrap_or_default();
        if next.shard != header.shard {
            return Err(Misplaced::OtherShard);
        }
        Ok(Self { header, next, facts: 0, gaps: 0, is_sealed: false })
    }

    /// Accepts the next record, or changes nothing.
    pub(crate) fn take(&mut self, record: &Record) -> Result<(), Misplaced> {
        if self.is_sealed {
            return Err(Misplaced::BehindFooter);
        }
        match record {
            Record::Header(_) => return Err(Misplaced::SecondHeader),
            Record::Facts(facts) => {
                let mut last = self.next;
                for fact in &facts.facts {
                    let position = fact.position.unwrap_or_default();
                    self.check_shard(position)?;
                    // Several facts may share a position, but only within one record.
                    if place(position) <= place(self.next) || place(position) < place(last) {
                        return Err(Misplaced::NotInOrder);
                    }
                    last = position;
                }
                self.advance(last, facts.next)?;
                self.facts += facts.facts.len() as u64;
            }
            Record::Gap(gap) => {
                let from = gap.from.unwrap_or_default();
                self.check_shard(from)?;
                if place(from) < place(self.next) {
                    return Err(Misplaced::NotInOrder);
                }
                self.advance(from, gap.to)?;
                self.gaps += 1;
            }
            Record::Footer(footer) => {
                if (footer.facts, footer.gaps) != (self.facts, self.gaps) {
                    return Err(Misplaced::OtherCount);
                }
                self.advance(self.next, footer.next)?;
                self.is_sealed = true;
            }
        }
        Ok(())
    }

    /// Records that the feed advanced without anything for this file.
    pub(super) fn pass(&mut self, next: Position) -> Result<(), Misplaced> {
        self.advance(self.next, Some(next))
    }

    fn advance(&mut self, least: Position, next: Option<Position>) -> Result<(), Misplaced> {
        let next = next.unwrap_or_default();
        self.check_shard(next)?;
        if place(next) < place(least) {
            return Err(Misplaced::NotInOrder);
        }
        self.next = next;
        Ok(())
    }

    fn check_shard(&self, position: Position) -> Result<(), Misplaced> {
        if position.shard == self.header.shard { Ok(()) } else { Err(Misplaced::OtherShard) }
    }

    /// The footer that would seal the file now.
    pub(crate) fn footer(&self, now: Timestamp) -> HistoryFooter {
        HistoryFooter { facts: self.facts, gaps: self.gaps, next: Some(self.next), seal_time: Some(now) }
    }

    /// The file covers everything after this position, up to `next`.
    pub fn first(&self) -> Position {
        self.header.first.unwrap_or_default()
    }
}
