//! Tracks the index up to which each follower has acknowledged entries to this leader, and refuses a follower that
//! later lacks one of them.
//!
//! The Raft library assumes that a follower keeps what it acknowledged. Otherwise it panics, or counts on missing
//! entries. That happens when a disk returns to an older state with its identity intact, for example from a copy. Such
//! an answer never reaches the library: the follower counts as unreachable until it has the entries again, or is
//! replaced. This is the second line of defence: a follower normally notices the loss itself (`peer/reversion.rs`).

use std::collections::BTreeMap;
use std::sync::Arc;

use openraft::errors::{RPCError, Unreachable};
use openraft::raft::{AppendError, AppendResult};
use parking_lot::Mutex;

use crate::raft::Types;
use crate::{LogIndex, NodeId, ShardId};

/// The acknowledged index of each follower of one group.
pub(crate) type Promises = Arc<Mutex<BTreeMap<NodeId, Promise>>>;

/// The acknowledgements of one follower to the leader of `term`.
#[derive(Debug, Default)]
pub(crate) struct Promise {
    term: u64,
    /// Index after the last acknowledged entry.
    end: u64,
    /// Whether it was logged that the follower lacks acknowledged entries.
    is_logged: bool,
}

/// A follower lacks an entry before `end`, although it acknowledged it.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{target} has lost entry {at} of {shard}, although it acknowledged all before {end}: it gets nothing more; give it an \
     empty data directory and a new id"
)]
struct Broken {
    shard: ShardId,
    target: NodeId,
    at: LogIndex,
    end: LogIndex,
}

/// Records what `target` acknowledges to the leader of `term`. Returns its answer, or an error if it has lost entries.
pub(super) fn keep(
    promises: &Promises,
    shard: ShardId,
    target: NodeId,
    term: u64,
    answer: AppendResult<Types>,
) -> Result<AppendResult<Types>, RPCError<Types>> {
    let mut promises = promises.lock();
    let acked_index = promises.entry(target).or_default();
    let (at, end) = match &answer {
        Ok(Some(last)) => {
            acked_index.extend(term, last.index() + 1);
            return Ok(answer);
        }
        Err(AppendError::Conflict { log_id: at, hint: _ }) => match acked_index.broken_at(term, at.index()) {
            Some(end) => (LogIndex(at.index()), LogIndex(end)),
            None => return Ok(answer),
        },
        Ok(None) | Err(AppendError::HigherVote(_)) => return Ok(answer),
    };
    let broken = Broken { shard, target, at, end };
    if !acked_index.is_logged {
        acked_index.is_logged = true;
        tracing::error!("{broken}");
    }
    Err(RPCError::Unreachable(Unreachable::new(&broken)))
}

impl Promise {
    fn extend(&mut self, term: u64, end: u64) {
        if term != self.term {
            // Start again in a new term: under another leader, the same indexes may have held other entries.
            *self = Self { term, ..Self::default() };
        }
        if end >= self.end {
            *self = Self { term, end, is_logged: false };
        }
    }

    /// Checks a follower that lacks entry `at`. If it had acknowledged that entry in `term`, returns the index after
    /// its last acknowledged entry.
    fn broken_at(&self, term: u64, at: u64) -> Option<u64> {
        (term == self.term && at < self.end).then_some(self.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_that_lacks_an_acknowledged_entry_is_detected() {
        let mut acked_index = Promise::default();
        assert_eq!(acked_index.broken_at(3, 7), None, "nothing was promised");
        acked_index.extend(3, 8);
        acked_index.extend(3, 6);
        assert_eq!(acked_index.broken_at(3, 8), None, "that was never acknowledged");
        assert_eq!(acked_index.broken_at(3, 7), Some(8));
        assert_eq!(acked_index.broken_at(4, 7), None, "another leader may have other entries");
        acked_index.extend(4, 2);
        assert_eq!((acked_index.broken_at(4, 2), acked_index.broken_at(4, 1)), (None, Some(2)));
    }
}
