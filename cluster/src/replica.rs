//! One replica's state: applied entries, checkpoints and snapshots. Only `replica/content.rs` knows the type of the
//! state machine.

mod content;

use std::any::Any;
use std::io;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::{Stream, TryStreamExt};
use openraft::EntryPayload;
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::checkpoint::{CheckpointError, CheckpointStore};
use crate::peer::freshness::Confirmed;
use crate::peer::snapshot::Snapshot;
use crate::ports::storage::{in_no_hurry, off_threads};
use crate::raft::{self, Applied, LogId, SnapshotMeta, StoredMembership, Types};
use crate::state::state_hash;
use crate::{DamagedBytes, LogIndex, ShardId, StateMachine, Storage, Timestamp};
use content::{AnyContent, Pages, Payloads};
pub(crate) use content::{AnyState, Content, Recents};

/// A checkpoint is due once a restart would have to replay this much log, or more if the state is large. Replaying it
/// takes about a tenth of a second per group.
const REPLAY_BYTES_MAX: u64 = 4 << 20;
/// The next checkpoint is not due until the log has grown by this multiple of the bytes that the last one wrote.
const LOG_PER_CHECKPOINT: u64 = 4;
/// The fixed cost of replaying one entry, expressed as the bytes of payload that take equally long.
const REPLAY_ENTRY_BYTES: u64 = 2 << 10;
/// Readers of the log (the feed) process new entries and store their cursors within this time. Older entries are
/// therefore assumed to be no longer needed.
const RECENT: Duration = Duration::from_secs(60);

/// The state of one replica, shared by the Raft core, readers, and the task that writes checkpoints.
pub(crate) struct Replica {
    shard: ShardId,
    checkpoints: CheckpointStore,
    content: Arc<dyn AnyContent>,
    position: Mutex<Position>,
    applied: watch::Sender<LogIndex>,
    /// The latest moment at which this replica is known to have been up to date: it has applied everything that was
    /// committed by then.
    fresh: Mutex<Option<Instant>>,
    /// A report of the leader whose entries were not applied when it arrived.
    awaited: Mutex<Option<Confirmed>>,
    closed: CancellationToken,
    /// Number of installed snapshots, and the first index after the last of them.
    installed: AtomicU64,
    installed_end: AtomicU64,
    installed_at: Mutex<Option<Instant>>,
    /// Held while a checkpoint is written, since building one and installing a snapshot may happen at the same time.
    writing: tokio::sync::Mutex<()>,
}

#[derive(Clone, Default)]
struct Position {
    last: Option<LogId>,
    membership: StoredMembership,
    checkpoint: Option<LogIndex>,
    /// Payload bytes that this process has applied, in total and up to the last checkpoint.
    applied_bytes: u64,
    checkpoint_applied_bytes: u64,
    /// Bytes written for the last checkpoint.
    written_bytes: u64,
    /// Size of the whole checkpoint.
    checkpoint_bytes: u64,
}

/// Why a checkpoint is written.
#[derive(Clone, Copy, Debug)]
enum Occasion {
    /// Enough entries were applied since the last checkpoint.
    Due,
    /// A snapshot of another replica replaces this replica's state.
    Installed,
}

impl Position {
    fn snapshot(self, state: Arc<dyn AnyState>) -> Snapshot {
        let meta = SnapshotMeta { last_log_id: self.last, last_membership: self.membership };
        Snapshot { meta, snapshot: state }
    }
}

/// The type of [`Replica::open`] once its state machine has been chosen, so that callers need not be generic.
pub(crate) type Open = fn(ShardId, CheckpointStore) -> Result<Arc<Replica>, CheckpointError>;

impl Replica {
    /// Restores the replica from its checkpoint. The replica is empty if the checkpoint is missing or damaged. Blocks
    /// the thread.
    pub(crate) fn open<S: StateMachine>(
        shard: ShardId,
        checkpoints: CheckpointStore,
    ) -> Result<Arc<Self>, CheckpointError> {
        let (state, position) = match stored::<S>(shard, &checkpoints) {
            Err(error @ CheckpointError::Damaged { .. }) => {
                tracing::error!(%shard, %error, "the replica is rebuilt from its log, or from a peer's state");
                (S::default(), Position::default())
            }
            restored => restored?,
        };
        let applied = position.checkpoint.unwrap_or_default();
        Ok(Arc::new(Self {
            shard,
            checkpoints,
            content: Arc::new(Content::new(applied, state)),
            position: Mutex::new(position),
            applied: watch::Sender::new(applied),
            fresh: Mutex::new(None),
            awaited: Mutex::new(None),
            closed: CancellationToken::new(),
            installed: AtomicU64::new(0),
            installed_end: AtomicU64::new(0),
            installed_at: Mutex::new(None),
            writing: tokio::sync::Mutex::default(),
        }))
    }

    /// Returns the typed state. Panics unless `S` is the state machine with which the replica was opened.
    pub(crate) fn content<S: StateMachine>(&self) -> Arc<Content<S>> {
        let content: Arc<dyn Any + Send + Sync> = Arc::clone(&self.content) as _;
        content.downcast().expect("a replica's state has one type")
    }

    pub(crate) fn shard(&self) -> ShardId {
        self.shard
    }

    /// Decodes a snapshot of the state from `pages`, and applies the later log entries in `behind` to it.
    pub(crate) fn restore(
        &self,
        pages: &mut Pages<'_>,
        behind: &mut Payloads<'_>,
    ) -> Result<Arc<dyn AnyState>, DamagedBytes> {
        self.content.restore(pages, behind)
    }

    /// The applied index, and the XXH3-128 hash over the state's pages.
    pub(crate) fn hash(&self) -> (LogIndex, u128) {
        let (applied, state) = self.content.state();
        (applied, state_hash(&state.pages()))
    }

    pub(crate) fn last_time(&self) -> Option<Timestamp> {
        self.content.last_time()
    }

    pub(crate) fn read_by_all(&self) -> Option<LogIndex> {
        self.content.read_by_all()
    }

    pub(crate) fn applied(&self) -> watch::Receiver<LogIndex> {
        self.applied.subscribe()
    }

    pub(crate) fn storage(&self) -> &dyn Storage {
        &*self.checkpoints.storage
    }

    /// Stops the subscribers that follow this replica's log, since no more entries will be applied here.
    pub(crate) fn close(&self) {
        self.closed.cancel();
    }

    /// Returns a token that is cancelled once the replica has left this node.
    pub(crate) fn closed(&self) -> &CancellationToken {
        &self.closed
    }

    /// The last entry that the state includes.
    pub(crate) fn last(&self) -> Option<LogId> {
        self.position.lock().last
    }

    /// Index of the last checkpoint.
    pub(crate) fn checkpoint(&self) -> LogIndex {
        self.position.lock().checkpoint.unwrap_or_default()
    }

    pub(crate) fn is_writing_checkpoint(&self) -> bool {
        self.writing.try_lock().is_err()
    }

    /// Size of the last checkpoint.
    pub(crate) fn checkpoint_bytes(&self) -> u64 {
        self.position.lock().checkpoint_bytes
    }

    /// Whether so much was applied since the last checkpoint that a start would take long.
    pub(crate) fn is_checkpoint_due(&self) -> bool {
        let position = self.position.lock();
        let applied = position.last.map_or(0, |last| last.index());
        // The subtraction saturates because an installed snapshot becomes the checkpoint before the applied index is
        // updated.
        let entries = applied.saturating_sub(position.checkpoint.unwrap_or_default().0);
        let bytes = position.applied_bytes - position.checkpoint_applied_bytes;
        bytes + entries * REPLAY_ENTRY_BYTES >= REPLAY_BYTES_MAX.max(LOG_PER_CHECKPOINT * position.written_bytes)
    }

    pub(crate) fn staleness(&self) -> Option<Duration> {
        self.fresh.lock().map(|fresh| fresh.elapsed())
    }

    /// Updates the replica's staleness from a report of the leader. Reports may arrive in any order, since an older one
    /// stays true. Under steady writes, each may arrive before its entries are applied, so one is kept until they are.
    pub(crate) fn record_freshness(&self, confirmed: Confirmed) {
        let applied = *self.applied.borrow();
        let mut awaited = self.awaited.lock();
        let mut reached_at = awaited.take_if(|earlier| applied >= earlier.committed).map(|earlier| earlier.at);
        if applied >= confirmed.committed {
            reached_at = reached_at.max(Some(confirmed.at));
        } else if awaited.is_none() {
            *awaited = Some(confirmed);
        }
        let mut fresh = self.fresh.lock();
        *fresh = (*fresh).max(reached_at);
    }

    fn apply_payload(&self, log_id: LogId, payload: &raft::Payload) -> io::Result<()> {
        let index = LogIndex(log_id.index());
        // Turn a panic into an error, since the Raft library would report it as a normal stop.
        std::panic::catch_unwind(AssertUnwindSafe(|| self.content.apply(index, &payload.0)))
            .map_err(|_panic| io::Error::other(format!("{}: applying entry {index} has panicked", self.shard)))?
            .map_err(|error| io::Error::other(format!("{}: entry {index} does not decode: {error}", self.shard)))?;
        self.position.lock().applied_bytes += payload.0.len() as u64;
        Ok(())
    }

    fn advance(&self, log_id: LogId, membership: Option<StoredMembership>) {
        let mut position = self.position.lock();
        position.last = Some(log_id);
        if let Some(membership) = membership {
            position.membership = membership;
        }
        drop(position);
        self.content.advance(LogIndex(log_id.index()));
    }

    /// Returns the state and its log position. They match only when called from the Raft task that applies entries,
    /// which alone changes them.
    fn current(&self) -> (Position, Arc<dyn AnyState>) {
        let position = self.position.lock().clone();
        (position, self.content.state().1)
    }

    /// Returns the current state and its log position as a Raft snapshot. Call this only from the task that applies
    /// entries, or the two may not match.
    pub(crate) fn current_snapshot(&self) -> Snapshot {
        let (position, state) = self.current();
        position.snapshot(state)
    }

    /// Replaces the state with that of a snapshot. Durable on return.
    pub(crate) async fn install(&self, snapshot: Snapshot) -> io::Result<()> {
        let Snapshot { meta, snapshot: state } = snapshot;
        let position =
            Position { last: meta.last_log_id, membership: meta.last_membership, ..self.position.lock().clone() };
        let index = position.last.map_or(LogIndex(0), |last| LogIndex(last.index()));
        self.store(position.clone(), Arc::clone(&state), Occasion::Installed).await?;
        // Block reads of the local log up to the snapshot's index before publishing that index. Otherwise a reader
        // could get local entries that were never committed.
        self.installed_end.store(index.0 + 1, Ordering::SeqCst);
        *self.installed_at.lock() = Some(Instant::now());
        let mut current = self.position.lock();
        (current.last, current.membership) = (position.last, position.membership);
        drop(current);
        self.content.replace(index, state);
        self.applied.send_replace(index);
        self.installed.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// Moves the last checkpoint from the journal, where it was first written, into the database. This is a separate
    /// step to keep the first write short: during that write, Raft holds a copy-on-write view of the state, so every
    /// page that changes has to be copied.
    pub(crate) async fn merge_checkpoint(&self) {
        let checkpoints = self.checkpoints.clone();
        let merged = off_threads(self.storage(), move || in_no_hurry(&*checkpoints.storage, || checkpoints.merge()));
        if let Err(error) = merged.await.and_then(|merged| merged.map_err(io::Error::other)) {
            self.storage().fail(&format!("the checkpoint of {} cannot be written: {error}", self.shard));
        }
    }

    /// Number of snapshots of other replicas that were installed since this one was opened.
    pub(crate) fn installed(&self) -> u64 {
        self.installed.load(Ordering::Relaxed)
    }

    /// Returns the first index after the last installed snapshot. Lower indexes cannot be read here, even while the
    /// local log still has entries there.
    pub(crate) fn installed_end(&self) -> LogIndex {
        LogIndex(self.installed_end.load(Ordering::SeqCst))
    }

    /// Whether this replica has all log entries that subscribers may still need. That is false while the replica is
    /// empty, and shortly after it has installed a snapshot.
    pub(crate) fn has_recent_entries(&self) -> bool {
        let is_filled = self.applied.borrow().0 > 0;
        is_filled && self.installed_at.lock().is_none_or(|at| at.elapsed() >= RECENT)
    }

    /// Makes `state` durable as this replica's checkpoint, unless the checkpoint is already newer.
    async fn store(&self, position: Position, state: Arc<dyn AnyState>, occasion: Occasion) -> io::Result<()> {
        let (checkpoints, shard) = (self.checkpoints.clone(), self.shard);
        let (index, applied_bytes) = (position.last.map(|last| LogIndex(last.index())), position.applied_bytes);
        let _written_alone = self.writing.lock().await;
        if index < self.position.lock().checkpoint {
            return Ok(());
        }
        let storage = Arc::clone(&checkpoints.storage);
        let written = off_threads(&*storage, move || {
            let write = |since| checkpoints.write(shard, position.last, &position.membership, &state.pages(), since);
            match occasion {
                // Write with low priority. All replicas write this checkpoint at about the same time, so it could slow
                // down a whole quorum.
                Occasion::Due => in_no_hurry(&*checkpoints.storage, || write(position.checkpoint)),
                Occasion::Installed => write(None).and_then(|written| checkpoints.merge().map(|()| written)),
            }
        })
        .await
        .and_then(|written| written.map_err(io::Error::other))
        .inspect_err(|error| storage.fail(&format!("the checkpoint of {shard} cannot be written: {error}")))?;
        let mut current = self.position.lock();
        current.checkpoint = index;
        current.checkpoint_applied_bytes = applied_bytes;
        current.written_bytes = written.bytes;
        current.checkpoint_bytes = written.checkpoint_bytes;
        Ok(())
    }
}

/// Reads the state and its log position from the checkpoint. Without a checkpoint, returns those of an empty replica.
fn stored<S: StateMachine>(shard: ShardId, checkpoints: &CheckpointStore) -> Result<(S, Position), CheckpointError> {
    let Some(checkpoint) = checkpoints.read(shard)? else { return Ok((S::default(), Position::default())) };
    let state = S::restore(&mut checkpoint.pages.into_iter())
        .map_err(|error| CheckpointError::Damaged { shard, reason: error.reason })?;
    let index = checkpoint.last.map(|last| LogIndex(last.index()));
    let (membership, checkpoint_bytes) = (checkpoint.membership, checkpoint.bytes);
    let position =
        Position { last: checkpoint.last, membership, checkpoint: index, checkpoint_bytes, ..Position::default() };
    Ok((state, position))
}

/// Adapts a replica to the Raft library's state machine trait.
pub(crate) struct ReplicaStore(pub(crate) Arc<Replica>);

/// Builds a snapshot of the state at one position.
pub(crate) struct Builder {
    replica: Arc<Replica>,
    position: Position,
    state: Arc<dyn AnyState>,
}

impl RaftSnapshotBuilder<Types> for Builder {
    type SnapshotData = Arc<dyn AnyState>;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        self.replica.store(self.position.clone(), Arc::clone(&self.state), Occasion::Due).await?;
        Ok(self.position.clone().snapshot(Arc::clone(&self.state)))
    }
}

impl RaftStateMachine<Types> for ReplicaStore {
    type SnapshotData = Arc<dyn AnyState>;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let position = self.0.position.lock();
        Ok((position.last, position.membership.clone()))
    }

    async fn apply<Entries>(&mut self, mut entries: Entries) -> io::Result<()>
    where
        Entries: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let membership = match &entry.payload {
                EntryPayload::Blank => None,
                EntryPayload::Normal(payload) => {
                    self.0.apply_payload(entry.log_id, payload)?;
                    None
                }
                EntryPayload::Membership(membership) => {
                    Some(StoredMembership::new(Some(entry.log_id), membership.clone()))
                }
            };
            self.0.advance(entry.log_id, membership);
            self.0.applied.send_replace(LogIndex(entry.log_id.index()));
            if let Some(responder) = responder {
                responder.send(Applied);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        let (position, state) = self.0.current();
        Builder { replica: Arc::clone(&self.0), position, state }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: Arc<dyn AnyState>) -> io::Result<()> {
        self.0.install(Snapshot { meta: meta.clone(), snapshot }).await
    }

    /// The current snapshot is the newest applied state, which includes at least all purged entries.
    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let (position, state) = self.0.current();
        if position.last.is_none() || position.checkpoint.is_none() {
            return Ok(None);
        }
        Ok(Some(position.snapshot(state)))
    }
}

#[cfg(test)]
mod tests;
