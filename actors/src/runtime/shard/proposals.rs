//! Statistics and spans of the entries that this node's shards propose: how many are pending, how each ended, and how
//! long it took.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use kvarter_cluster::{LogIndex, ShardId};
use kvarter_trace::{Span, SpanKind};
use tokio::time::Instant;

use crate::runtime::shard::state::Loss;

/// The outcome of a proposed entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProposalOutcome {
    /// The entry is synced on a quorum, and applied on this node.
    Committed,
    /// The entry was certainly not applied, because another node is the leader.
    NotLeader,
    /// The entry may or may not have been applied.
    Unknown,
}

/// A proposed entry whose outcome is known.
#[derive(Clone, Copy, Debug)]
pub struct ProposalEnd {
    pub shard: ShardId,
    pub outcome: ProposalOutcome,
    /// Time since the entry was passed to the log.
    pub took: Duration,
}

type Observer = Box<dyn Fn(ProposalEnd) + Send + Sync>;

/// The proposals of a node, for all its shards together.
#[derive(Default)]
pub(crate) struct Proposals {
    pending: AtomicUsize,
    observer: OnceLock<Observer>,
}

impl Proposals {
    /// Registers `observer` to be called with each outcome. Returns `false`, and ignores it, if an observer is already
    /// registered.
    pub(crate) fn observe(&self, observer: Observer) -> bool {
        self.observer.set(observer).is_ok()
    }

    pub(crate) fn pending(&self) -> usize {
        self.pending.load(Ordering::Relaxed)
    }

    /// Records that an entry is being proposed, and starts a span for each trace that waits for it.
    pub(crate) fn begin(self: &Arc<Self>, shard: ShardId, traceparents: &[String]) -> PendingProposal {
        let spans =
            traceparents.iter().map(|parent| Span::child_of("raft commit", SpanKind::Internal, parent)).collect();
        self.pending.fetch_add(1, Ordering::Relaxed);
        PendingProposal { proposals: Arc::clone(self), shard, began: Instant::now(), spans }
    }
}

/// A proposed entry whose outcome is not known yet. Dropping it without an outcome only removes it from the pending
/// count.
pub(crate) struct PendingProposal {
    proposals: Arc<Proposals>,
    shard: ShardId,
    began: Instant,
    spans: Vec<Span>,
}

impl PendingProposal {
    pub(crate) fn end(self, outcome: &Result<LogIndex, Loss>) {
        for span in &self.spans {
            match outcome {
                Ok(index) => span.set_number("kvarter.raft.index", index.0),
                Err(Loss::NotLeader) => span.fail("NOT_LEADER"),
                Err(Loss::Unknown) => span.fail("UNKNOWN"),
            }
        }
        let outcome = match outcome {
            Ok(_) => ProposalOutcome::Committed,
            Err(Loss::NotLeader) => ProposalOutcome::NotLeader,
            Err(Loss::Unknown) => ProposalOutcome::Unknown,
        };
        if let Some(observer) = self.proposals.observer.get() {
            observer(ProposalEnd { shard: self.shard, outcome, took: self.began.elapsed() });
        }
    }
}

impl Drop for PendingProposal {
    fn drop(&mut self) {
        self.proposals.pending.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn each_outcome_is_reported_with_its_duration_and_nothing_stays_pending() {
        let proposals = Arc::new(Proposals::default());
        let (ends_tx, ends) = mpsc::channel();
        assert!(proposals.observe(Box::new(move |end| ends_tx.send((end.shard, end.outcome, end.took)).unwrap())));
        assert!(!proposals.observe(Box::new(|_| {})), "the first observer stays");
        let (first, second) = (proposals.begin(ShardId(3), &[]), proposals.begin(ShardId(4), &[]));
        let abandoned = proposals.begin(ShardId(5), &[]);
        tokio::time::advance(Duration::from_millis(7)).await;
        assert_eq!(proposals.pending(), 3);
        first.end(&Ok(LogIndex(1)));
        second.end(&Err(Loss::Unknown));
        drop(abandoned);
        assert_eq!(proposals.pending(), 0);
        let took = Duration::from_millis(7);
        let reported: Vec<_> = ends.try_iter().collect();
        let (committed, unknown) = (ProposalOutcome::Committed, ProposalOutcome::Unknown);
        assert_eq!(reported, [(ShardId(3), committed, took), (ShardId(4), unknown, took)]);
    }
}
