//! Bounds the age of a follower's state. This works although messages may be delayed for any time, a leader may have
//! lost its quorum without knowing it, and wall clocks cannot be trusted.
//!
//! ```text
//!  follower                                leader
//!     stamp s ───── answer to an append ───► received at r
//!                                            a quorum confirmed it at q; by then all committed was at or below c
//!     as of s - (r - q) ◄─── next append ─── (c, s, r - q)
//! ```
//! Each side uses only its own steady clock. The stamp was taken before it was received, so everything committed at
//! `s - (r - q)` was committed at `q`: a follower that has applied `c` has all of it. Every delay is counted in full:
//! the follower's because it compares with its own stamp, the leader's because `q` does not advance.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use openraft::async_runtime::Instant as _;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::metrics::RaftMetrics;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::raft::Types;
use crate::{LogIndex, NodeId, wire};

type MetricsReceiver = openraft::alias::WatchReceiverOf<Types, RaftMetrics<Types>>;

/// At `at` this node certainly led; everything that was committed by then is at or below `committed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Confirmed {
    pub(crate) at: Instant,
    pub(crate) committed: LogIndex,
}

impl Confirmed {
    /// The last confirmation, by the Raft core's metrics. `None`: it does not lead, no quorum has answered yet, or it
    /// has committed nothing in its term, and so does not know its predecessor's commits.
    pub(crate) fn of(metrics: &RaftMetrics<Types>) -> Option<Self> {
        let committed = metrics.cluster_committed.as_ref()?;
        if !metrics.state.is_leader() || committed.committed_leader_id().term != metrics.vote.leader_id().term {
            return None;
        }
        let now = Instant::now();
        let at = now.checked_sub(metrics.last_quorum_acked?.elapsed())?;
        Some(Self { at, committed: LogIndex(committed.index()) })
    }
}

/// The leader's side, for one group: what it reports to its followers. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct FreshnessReporter {
    metrics: Arc<OnceLock<MetricsReceiver>>,
    /// The last stamp of each follower, and when it was received.
    stamps: Arc<Mutex<BTreeMap<NodeId, (wire::Stamp, Instant)>>>,
}

impl FreshnessReporter {
    /// Reports from now on what the group's Raft core publishes, and nothing before.
    pub(crate) fn follow(&self, metrics: MetricsReceiver) {
        drop(self.metrics.set(metrics));
    }

    pub(super) fn keep(&self, from: NodeId, stamp: Option<wire::Stamp>) {
        if let Some(stamp) = stamp {
            self.stamps.lock().insert(from, (stamp, Instant::now()));
        }
    }

    pub(super) fn word(&self, to: NodeId) -> wire::QuorumWord {
        // First the stamp: the confirmation may be later.
        let stamped = self.stamps.lock().get(&to).copied();
        let confirmed = self.metrics.get().and_then(|metrics| Confirmed::of(&metrics.borrow_watched()));
        word(stamped, confirmed)
    }
}

/// The report for a follower, given its last stamp and when that was received.
fn word(stamped: Option<(wire::Stamp, Instant)>, confirmed: Option<Confirmed>) -> wire::QuorumWord {
    let (Some((stamp, received)), Some(confirmed)) = (stamped, confirmed) else { return wire::QuorumWord::default() };
    let age = received.saturating_duration_since(confirmed.at);
    let age_us = u64::try_from(age.as_nanos().div_ceil(1_000)).unwrap_or(u64::MAX);
    wire::QuorumWord { committed: confirmed.committed.0, stamp: Some(stamp), age_us }
}

/// The follower's side, for one replica: creates stamps, and interprets the reports that return them.
#[derive(Clone, Copy)]
pub(crate) struct Stamper {
    /// Random, so that a replica does not accept stamps from before a restart.
    replica: u64,
    begun: Instant,
}

impl Stamper {
    pub(crate) fn new(replica: u64) -> Self {
        Self { replica, begun: Instant::now() }
    }

    pub(super) fn stamp(&self, now: Instant) -> wire::Stamp {
        let elapsed = now.saturating_duration_since(self.begun);
        wire::Stamp { replica: self.replica, elapsed_us: u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX) }
    }

    /// What a report means here. `None`: nothing, for example if its stamp is another replica's.
    pub(super) fn read(&self, word: &wire::QuorumWord, now: Instant) -> Option<Confirmed> {
        let stamp = word.stamp.filter(|stamp| stamp.replica == self.replica)?;
        let taken = self.begun.checked_add(Duration::from_micros(stamp.elapsed_us)).filter(|taken| *taken <= now)?;
        Some(Confirmed {
            at: taken.checked_sub(Duration::from_micros(word.age_us))?,
            committed: LogIndex(word.committed),
        })
    }
}

#[cfg(test)]
mod tests;
