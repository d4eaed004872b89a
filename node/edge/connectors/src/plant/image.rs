//! What a poll has read from a plant, in the terms of its protocol. Pure.
//!
//! The steering never looks inside an image. It only asks whether the plant shows what was written.

use std::fmt::{Debug, Display};
use std::time::Duration;

use tokio::time::Instant;

/// The contents that one poll has read, such as Modbus registers. Contents that could not be read are absent.
pub(crate) trait Image: Clone + Default + PartialEq + 'static {
    /// What one request reads.
    type Block: Copy + PartialEq + Debug + Display;
    /// The answer to a read.
    type Reply;
    /// What one request writes: a place in the plant, and its contents.
    type Write: Clone + PartialEq + Debug;
    type Memory: Memory<Self>;

    fn add_reply(&mut self, block: Self::Block, reply: Self::Reply);

    fn has_read(&self, block: Self::Block) -> bool;

    /// Returns the contents that were read at the place of `write`. The result equals `write` if the plant has it.
    fn shown(&self, write: &Self::Write) -> Option<Self::Write>;

    /// Records an acknowledged write to a place that was read.
    fn apply(&mut self, write: &Self::Write);

    /// Returns whether the whole block was read as zeros, which some plants show while they start.
    fn is_blank(&self, block: Self::Block) -> bool;

    /// Returns the block that shows the effect of `write`.
    fn block_of(write: &Self::Write) -> Self::Block;

    fn is_same_place(one: &Self::Write, other: &Self::Write) -> bool;

    /// Formats the contents of a write for a message.
    fn contents_text(write: &Self::Write) -> String;

    fn contains(&self, write: &Self::Write) -> bool {
        self.shown(write).as_ref() == Some(write)
    }
}

/// The latest known contents of the blocks from which writes are computed (the `basis`). They let the connector hand a
/// plant back while its polls fail.
pub(crate) trait Memory<I: Image>: Default {
    fn note_reply(&mut self, basis: &[I::Block], block: I::Block, reply: &I::Reply, now: Instant);

    fn note_write(&mut self, basis: &[I::Block], write: &I::Write, now: Instant);

    /// Merges `other` into this memory, keeping the newer contents.
    fn merge(&mut self, other: &Self);

    /// Copies the remembered contents of `block` into `image`, except those older than `age_max`.
    fn recall(&self, block: I::Block, age_max: Duration, now: Instant, image: &mut I);
}

/// The memory of a protocol whose writes do not depend on what the plant has.
impl<I: Image> Memory<I> for () {
    fn note_reply(&mut self, _: &[I::Block], _: I::Block, _: &I::Reply, _: Instant) {}

    fn note_write(&mut self, _: &[I::Block], _: &I::Write, _: Instant) {}

    fn merge(&mut self, (): &Self) {}

    fn recall(&self, _: I::Block, _: Duration, _: Instant, _: &mut I) {}
}
