//! Bounds the age of a follower's state. This works although messages may be delayed for any time, a leader may have
//! lost its quorum without knowing it, and wall clocks cannot be trusted.
//!
//! ```text
//!  follower                                leader
//!     stamp s ───── answer to an append ───► received at r
//!                                            a quorum confirmed it at q; by then all committed was at or below c
//!     as of s - (r - q) ◄─── next append ─── (c, s, r - q)
//! ```
//! Each side uses only its own monotonic clock. The follower took its timestamp before the leader received it, so the
//! moment `s - (r - q)` is not later than `q`. A follower that has applied `c` therefore has everything that was
//! committed by that moment. Every delay is counted in full: the follower's because it compares with its own timestamp,
//! and the leader's because `q` does not advance.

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

/// A moment `at` when the leader certainly led. Every entry that was committed by then has an index of at most
/// `committed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Confirmed {
    pub(crate) at: Instant,
    pub(crate) committed: LogIndex,
}

impl Confirmed {
    /// Returns the last time that a quorum confirmed this leader, from the Raft core's metrics. Returns `None` if the
    /// replica does not lead, if no quorum has answered yet, or if it has committed nothing in its term and so does not
    /// know its predecessor's commits.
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

/// The leader's side of the staleness protocol for one group. It builds the reports for the followers. Clones share
/// their state.
#[derive(Clone, Default)]
pub(crate) struct FreshnessReporter {
    metrics: Arc<OnceLock<MetricsReceiver>>,
    /// The last timestamp that each follower sent, and when it was received.
    stamps: Arc<Mutex<BTreeMap<NodeId, (wire::Stamp, Instant)>>>,
}

impl FreshnessReporter {
    /// Connects to the metrics of the group's Raft core. Until this is called, the leader cannot tell followers how
    /// stale they are.
    pub(crate) fn follow(&self, metrics: MetricsReceiver) {
        drop(self.metrics.set(metrics));
    }

    pub(super) fn keep(&self, from: NodeId, stamp: Option<wire::Stamp>) {
        if let Some(stamp) = stamp {
            self.stamps.lock().insert(from, (stamp, Instant::now()));
        }
    }

    pub(super) fn word(&self, to: NodeId) -> wire::QuorumWord {
        // Read the follower's timestamp before the quorum's last confirmation. The other order could pair a new
        // timestamp with an outdated confirmation, and overstate the follower's staleness.
        let stamped = self.stamps.lock().get(&to).copied();
        let confirmed = self.metrics.get().and_then(|metrics| Confirmed::of(&metrics.borrow_watched()));
        word(stamped, confirmed)
    }
}

/// Builds the report from which a follower computes its staleness. The report echoes the follower's last timestamp, and
/// says how long before receiving that timestamp the leader was confirmed by a quorum.
fn word(stamped: Option<(wire::Stamp, Instant)>, confirmed: Option<Confirmed>) -> wire::QuorumWord {
    let (Some((stamp, received)), Some(confirmed)) = (stamped, confirmed) else { return wire::QuorumWord::default() };
    let age = received.saturating_duration_since(confirmed.at);
    let age_us = u64::try_from(age.as_nanos().div_ceil(1_000)).unwrap_or(u64::MAX);
    wire::QuorumWord { committed: confirmed.committed.0, stamp: Some(stamp), age_us }
}

/// The follower's side of the staleness protocol for one replica. It creates timestamps, and interprets the leader's
/// reports that echo them.
#[derive(Clone, Copy)]
pub(crate) struct Stamper {
    /// A random id of this replica, so that it does not accept its own timestamps from before a restart.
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

    /// Computes from the leader's report when, on this node's clock, a quorum last confirmed the leader. Returns `None`
    /// if the report is unusable, for example because the timestamp that it echoes came from another replica.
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
