//! Reads a shard's feed from other replicas, once for all readers on this node. Start at [`RemoteFeed::read`].
//!
//! A read that waits for new entries occupies a call to another node, and forwarded requests use the same stream of
//! calls. So the number of such reads must not grow with the number of readers. Readers at the same position share one
//! read. The latest answers are kept for a moment, so that readers that are slightly behind can catch up and join it.
//! Readers that are further behind take turns.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt, Shared, WeakShared};
use kvarter_cluster::{LogIndex, ShardId, StateMachine};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

use crate::ShardState;
use crate::message::{self, Failure, FailureReason};
use crate::runtime::city::call::Unserved;
use crate::runtime::city::{FeedEntry, Inner};

/// How long another replica waits for new entries before it returns an empty answer.
const WAIT_MS: u32 = 2_000;

/// Deadline for an answer from another replica.
const ANSWER_MAX: Duration = Duration::from_secs(4);

/// Maximum number of concurrent reads of one shard for readers that are behind.
const CATCH_UP_READS_MAX: usize = 4;

/// Maximum number of subscribers of one shard that look up devices at the same time.
const LOOKUPS_MAX: usize = 64;

/// How long answers are kept for other readers, and their maximum encoded size.
const RECENT_AGE_MAX: Duration = Duration::from_secs(5);
const RECENT_BYTES_MAX: usize = 4 << 20;

type Read = BoxFuture<'static, Result<Arc<Stretch>, Unserved>>;

/// The remote feed of each shard. One exists only while it has readers.
#[derive(Default)]
pub(super) struct RemoteFeeds(Mutex<BTreeMap<ShardId, Weak<RemoteFeed>>>);

pub(super) struct RemoteFeed {
    inner: Arc<Inner>,
    shard: ShardId,
    catch_up_turns: Semaphore,
    lookup_turns: Arc<Semaphore>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The unfinished reads, by the position after which they read. A read is dropped with its last reader.
    reads: BTreeMap<LogIndex, WeakShared<Read>>,
    /// The latest answers, the oldest first.
    recent: VecDeque<Arc<Stretch>>,
    recent_bytes: usize,
    /// The furthest position that an answer has reached.
    end: Option<LogIndex>,
}

/// All entries of the feed between two positions.
pub(super) struct Stretch {
    after: LogIndex,
    pub(super) through: LogIndex,
    entries: Vec<FeedEntry>,
    bytes: usize,
    received_at: Instant,
}

impl Inner {
    pub(super) fn remote_feed(self: &Arc<Self>, shard: ShardId) -> Arc<RemoteFeed> {
        let mut feeds = self.remote_feeds.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(feed) = feeds.get(&shard).and_then(Weak::upgrade) {
            return feed;
        }
        let feed = Arc::new(RemoteFeed {
            inner: Arc::clone(self),
            shard,
            catch_up_turns: Semaphore::new(CATCH_UP_READS_MAX),
            lookup_turns: Arc::new(Semaphore::new(LOOKUPS_MAX)),
            state: Mutex::default(),
        });
        feeds.insert(shard, Arc::downgrade(&feed));
        feed
    }
}

impl RemoteFeed {
    /// Returns a stretch that begins at or before `after`. It ends there if no new entries arrived for a while. Cancel
    /// safe.
    pub(super) async fn read(self: &Arc<Self>, after: LogIndex) -> Result<Arc<Stretch>, Unserved> {
        match self.recent(after) {
            Some(stretch) => Ok(stretch),
            None => self.join_read(after).await,
        }
    }

    pub(super) async fn lookup_turn(&self) -> OwnedSemaphorePermit {
        Arc::clone(&self.lookup_turns).acquire_owned().await.expect("the semaphore is never closed")
    }

    fn recent(&self, after: LogIndex) -> Option<Arc<Stretch>> {
        let mut state = self.state();
        if state.end <= Some(after) {
            return None;
        }
        state.trim();
        state.recent.iter().rfind(|stretch| (stretch.after..stretch.through).contains(&after)).cloned()
    }

    /// Returns the unfinished read after this position, and starts one if there is none.
    fn join_read(self: &Arc<Self>, after: LogIndex) -> Shared<Read> {
        let mut state = self.state();
        if let Some(read) = state.reads.get(&after).and_then(WeakShared::upgrade) {
            return read;
        }
        let feed = Arc::clone(self);
        let read: Read = Box::pin(async move {
            let outcome = feed.fetch(after).await;
            feed.state().reads.remove(&after);
            outcome
        });
        let read = read.shared();
        state.reads.retain(|_, other| other.upgrade().is_some());
        state.reads.insert(after, read.downgrade().expect("the read has not been polled"));
        read
    }

    async fn fetch(&self, after: LogIndex) -> Result<Arc<Stretch>, Unserved> {
        let is_at_end = self.state().end == Some(after);
        let _turn = if is_at_end { None } else { self.catch_up_turns.acquire().await.ok() };
        // Another read may have fetched these entries while this one waited for its turn.
        if let Some(stretch) = self.recent(after) {
            return Ok(stretch);
        }
        let read = message::ReadFeed { after: after.0, wait_ms: WAIT_MS, only_bounds: false };
        let answer = self.inner.read_feed_anywhere(self.shard, read, Instant::now() + ANSWER_MAX).await?;
        let stretch = self.decode(after, &answer).map_err(|failure| Unserved { failure, is_gone_at_most: false })?;
        let stretch = Arc::new(stretch);
        self.state().keep(&stretch);
        Ok(stretch)
    }

    fn decode(&self, after: LogIndex, answer: &message::FeedRead) -> Result<Stretch, Failure> {
        let entries = answer.entries.iter().map(|entry| {
            let facts = ShardState::decode(&entry.facts).map_err(|error| {
                let text = format!("{}: entry {} from another replica: {error}", self.shard, entry.index);
                Failure::new(FailureReason::NotLeader, text)
            })?;
            Ok(FeedEntry { index: LogIndex(entry.index), facts: Arc::new(facts) })
        });
        Ok(Stretch {
            after,
            through: after.max(LogIndex(answer.through)),
            entries: entries.collect::<Result<_, Failure>>()?,
            bytes: answer.entries.iter().map(|entry| entry.facts.len()).sum(),
            received_at: Instant::now(),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn keep(&mut self, stretch: &Arc<Stretch>) {
        self.end = self.end.max(Some(stretch.through));
        self.recent.push_back(Arc::clone(stretch));
        self.recent_bytes += stretch.bytes;
        self.trim();
    }

    fn trim(&mut self) {
        while let Some(oldest) = self.recent.front()
            && (self.recent_bytes > RECENT_BYTES_MAX || oldest.received_at.elapsed() > RECENT_AGE_MAX)
        {
            self.recent_bytes -= oldest.bytes;
            self.recent.pop_front();
        }
    }
}

impl Stretch {
    pub(super) fn entries_after(&self, position: LogIndex) -> Vec<FeedEntry> {
        self.entries.iter().filter(|entry| entry.index > position).cloned().collect()
    }
}
