//! The interface of the replicated state: the state machine and the views of it.

use bytes::Bytes;

use crate::{LogIndex, Page, PageId, Timestamp};

/// The state that a shard replicates. `Clone` creates a view and must be cheap: keep all data in [`crate::PageTable`]s.
pub trait StateMachine: Clone + Default + Send + Sync + 'static {
    /// A decoded entry: decoded once per node, shared by `apply` and all readers of the feed.
    type Entry: Send + Sync + 'static;

    /// Decodes a committed payload. The log only has payloads that this version of the program proposes or accepts, so
    /// an error here stops the replica.
    fn decode(payload: &Bytes) -> Result<Self::Entry, DamagedBytes>;

    /// Applies a committed entry. Must be deterministic and cannot fail: no clock, no randomness, no dependence on hash
    /// order.
    fn apply(&mut self, index: LogIndex, entry: &Self::Entry);

    /// Returns the index up to which all readers of the log have read, if they keep their cursors in this state.
    /// Returns `None` if there are no such readers. Unread entries are retained for up to twice the normal retention.
    fn read_by_all(&self) -> Option<LogIndex> {
        None
    }

    /// The time of the last entry, if entries have one.
    fn last_time(&self) -> Option<Timestamp> {
        None
    }

    /// Prepares this state for a cluster that is restored from a backup, and whose log continues after `index`. The
    /// original cluster may have progressed beyond this state.
    fn inherit(&mut self, _index: LogIndex) {}

    /// All pages, in the order of their ids.
    fn pages(&self) -> Vec<Page>;

    /// Decodes a state from its encoded `pages`.
    fn restore(pages: &mut dyn Iterator<Item = (PageId, Bytes)>) -> Result<Self, DamagedBytes>;
}

/// Bytes that cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("damaged bytes: {reason}")]
pub struct DamagedBytes {
    pub reason: String,
}

/// An immutable view of the replicated state at a log index. Keep it only briefly, since any page of the state that
/// changes while the view exists has to be copied.
#[derive(Clone)]
pub struct View<S> {
    pub applied: LogIndex,
    pub state: S,
}

/// XXH3-128 hash over ids and bytes of all pages: equal for replicas with equal states.
pub(crate) fn state_hash(pages: &[Page]) -> u128 {
    let mut hasher = xxhash_rust::xxh3::Xxh3::new();
    let mut buffer = Vec::new();
    for page in pages {
        buffer.clear();
        page.encode(&mut buffer);
        hasher.update(&[page.id.table]);
        hasher.update(&page.id.number.to_le_bytes());
        hasher.update(&(buffer.len() as u64).to_le_bytes());
        hasher.update(&buffer);
    }
    hasher.digest128()
}
