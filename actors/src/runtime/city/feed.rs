//! Reads a shard's feed, the sequence of its committed log entries. The entries come from the local replica while it
//! has them, and otherwise from other replicas, through `remote_feed`.

use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::{Cluster, FeedError, FeedReader, LogIndex, ShardHandle, ShardId};
use kvarter_conventions::Backoff;
use tokio::time::{Instant, sleep};

use crate::message::{Failure, FailureReason};
use crate::runtime::city::Inner;
use crate::runtime::city::call::Unserved;
use crate::runtime::city::remote_feed::RemoteFeed;
use crate::{ShardState, message::Facts};

/// Maximum number of entries returned by one read of the local replica.
const ENTRIES_MAX: usize = 256;

const RETRY_BACKOFF: Backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_secs(2) };

/// Maximum number of times that all replicas are tried before the caller gets an error.
const ROUNDS_MAX: u32 = 5;

/// How long to wait for an unreachable replica, which may still have entries that the others have purged. After this
/// time, the reader gets the error `GONE`.
const GONE_TIMEOUT: Duration = Duration::from_secs(30);

/// How often a reader that waits for the local replica checks whether the leader has left that replica behind.
const LEFT_BEHIND_INTERVAL: Duration = Duration::from_secs(1);

/// One committed log entry of a shard: its index, and the state changes (facts) that it records.
#[derive(Clone, Debug)]
pub struct FeedEntry {
    pub index: LogIndex,
    pub facts: Arc<Facts>,
}

impl From<kvarter_cluster::FeedEntry<ShardState>> for FeedEntry {
    fn from(local: kvarter_cluster::FeedEntry<ShardState>) -> Self {
        Self { index: local.index, facts: local.entry }
    }
}

/// The range of a shard's committed log entries that have not been purged, and so can still be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeedBounds {
    /// First retained entry, or the next one if all are purged. From here on, each entry is retained by some replica.
    pub first: LogIndex,
    /// Last entry that some replica has applied.
    pub applied: LogIndex,
}

impl FeedBounds {
    /// Combines the ranges of several replicas into the newest range without a gap. Returns `None` if `kept` is empty.
    pub(super) fn joined(mut kept: Vec<Self>) -> Option<Self> {
        kept.sort_by_key(|bounds| std::cmp::Reverse(bounds.applied));
        kept.into_iter().reduce(|known, next| {
            let is_next = next.applied.0 + 1 >= known.first.0;
            if is_next { Self { first: known.first.min(next.first), ..known } } else { known }
        })
    }
}

/// Reads the entries of one shard in order.
pub struct CityFeed {
    inner: Arc<Inner>,
    shard: ShardId,
    position: LogIndex,
    /// The reader of the local replica, or `None` while another replica serves the feed.
    local: Option<FeedReader<ShardState>>,
    /// Shared with this node's other readers while another replica serves the feed.
    remote: Option<Arc<RemoteFeed>>,
    /// The log index after which reading this node's log has failed with a storage error, if it has.
    unreadable: Option<LogIndex>,
    /// Since when a majority of the replicas has been reporting that it lacks the next entries.
    gone_since: Option<Instant>,
}

impl CityFeed {
    pub(crate) fn new(inner: Arc<Inner>, shard: ShardId, position: LogIndex) -> Self {
        Self { inner, shard, position, local: None, remote: None, unreadable: None, gone_since: None }
    }

    /// The log index up to which all entries have been returned. It also advances over entries without facts.
    pub fn position(&self) -> LogIndex {
        // The local reader may be ahead of `self.position`. While it waits, it skips log entries that record no state
        // change, even in a call that is later cancelled.
        self.local.as_ref().map_or(self.position, |reader| reader.position().max(self.position))
    }

    /// Returns the next entries, waiting until there is at least one. Cancel safe.
    ///
    /// Fails with `GONE` if no replica retains the entries after [`CityFeed::position`], or if a majority does not and
    /// the others have not answered for half a minute. Fails with `NOT_LEADER` if no replica that may have the entries
    /// answers at the moment. In that case, the next call continues from the same position.
    pub async fn next(&mut self) -> Result<Vec<FeedEntry>, Failure> {
        loop {
            self.come_home();
            let entries = if self.local.is_some() { self.next_local().await? } else { self.next_remote().await? };
            if !entries.is_empty() {
                return Ok(entries);
            }
        }
    }

    /// Switches back to the local replica once it has the next entries. A replica that is still catching up or is
    /// left behind is not used, and a damaged log is not read twice at the same position.
    fn come_home(&mut self) {
        let is_unreadable = self.unreadable == Some(self.position);
        if self.local.is_some() || is_unreadable || self.inner.cluster.is_left_behind(self.shard) {
            return;
        }
        let handle = self.inner.cluster.shard(self.shard);
        let has_next =
            |handle: &ShardHandle| handle.first_index().0 <= self.position.0 + 1 && handle.applied() >= self.position;
        if let Some(handle) = handle.filter(has_next) {
            self.local = Some(handle.feed(self.position));
            self.remote = None;
        }
    }

    async fn next_local(&mut self) -> Result<Vec<FeedEntry>, Failure> {
        let Some(reader) = &mut self.local else { return Ok(Vec::new()) };
        let read = tokio::select! {
            biased;
            read = reader.next(ENTRIES_MAX) => Some(read),
            () = left_behind(&self.inner.cluster, self.shard) => None,
        };
        let Some(read) = read else {
            self.position = reader.position();
            self.local = None;
            return Ok(Vec::new());
        };
        match read {
            Ok(entries) => {
                self.position = reader.position();
                Ok(entries.into_iter().map(FeedEntry::from).collect())
            }
            // The entries, or the whole replica, are no longer on this node.
            Err(FeedError::Gone { .. } | FeedError::Stopped { .. }) => {
                self.local = None;
                self.next_remote().await
            }
            Err(error @ FeedError::Storage { .. }) => {
                tracing::error!(position = %self.position, %error, "another replica is to serve the feed");
                (self.local, self.unreadable) = (None, Some(self.position));
                self.next_remote().await
            }
        }
    }

    /// Reads entries from another replica. Returns an empty list if no new entries arrived for a while.
    async fn next_remote(&mut self) -> Result<Vec<FeedEntry>, Failure> {
        let remote = Arc::clone(self.remote.get_or_insert_with(|| self.inner.remote_feed(self.shard)));
        let mut rounds = 0;
        let stretch = loop {
            match remote.read(self.position).await {
                Ok(stretch) => break stretch,
                Err(Unserved { failure, .. }) if failure.reason() == FailureReason::Gone => return Err(failure),
                Err(Unserved { failure, is_gone_at_most: true }) => {
                    let since = *self.gone_since.get_or_insert_with(Instant::now);
                    if since.elapsed() >= GONE_TIMEOUT {
                        let text = format!(
                            "{}: the entries after {} are gone: {}",
                            self.shard, self.position, failure.message
                        );
                        return Err(Failure::new(FailureReason::Gone, text));
                    }
                }
                Err(Unserved { failure, .. }) if rounds >= ROUNDS_MAX => return Err(failure),
                Err(_unanswered) => self.gone_since = None,
            }
            rounds += 1;
            sleep(RETRY_BACKOFF.delay(rounds, self.inner.cluster.ports().random.next_u64())).await;
        };
        self.gone_since = None;
        let entries = stretch.entries_after(self.position);
        self.position = stretch.through;
        Ok(entries)
    }
}

/// Completes when the leader of `shard` has left the local replica behind.
async fn left_behind(cluster: &Cluster, shard: ShardId) {
    loop {
        sleep(LEFT_BEHIND_INTERVAL).await;
        if cluster.is_left_behind(shard) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_joined_bounds_of_replicas_have_no_gap() {
        let joined = |kept: &[(u64, u64)]| {
            let kept =
                kept.iter().map(|(first, applied)| FeedBounds { first: LogIndex(*first), applied: LogIndex(*applied) });
            FeedBounds::joined(kept.collect()).map(|bounds| (bounds.first.0, bounds.applied.0))
        };
        assert_eq!(joined(&[]), None);
        assert_eq!(joined(&[(40, 98), (30, 100), (45, 99)]), Some((30, 100)));
        assert_eq!(joined(&[(1, 39), (40, 100)]), Some((1, 100)));
        // A replica that was down for a long time has only old entries. They are left out, since a gap follows them.
        assert_eq!(joined(&[(1, 20), (40, 100)]), Some((40, 100)));
    }
}
