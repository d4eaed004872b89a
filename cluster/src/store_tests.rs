//! Runs the Raft library's conformance suite on the real stores, and tests reopening them.

use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt as _;
use openraft::StorageError;
use openraft::storage::{IOFlushed, RaftLogReader as _, RaftLogStorage as _};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::type_config::TypeConfigExt as _;
use tempfile::TempDir;

use crate::checkpoint::CheckpointStore;
use crate::log::{GroupLog, LogError, LogStore};
use crate::raft::{Entry, LeaderId, LogId, Payload, Types, Vote};
use crate::replica::{Replica, ReplicaStore};
use crate::{
    DamagedBytes, LogIndex, MemoryStorage, Page, PageContent, PageId, PageTable, Ports, ShardId, StateMachine, Storage,
};

const SHARD: ShardId = ShardId(1);

/// A state machine that appends every payload to one of eight pages.
#[derive(Clone, Default)]
pub(crate) struct Payloads(PageTable<Text>);

#[derive(Clone, Default)]
pub(crate) struct Text(Vec<u8>);

impl PageContent for Text {
    fn encode(&self, buffer: &mut Vec<u8>) {
        buffer.extend_from_slice(&self.0);
    }
}

impl StateMachine for Payloads {
    type Entry = Bytes;

    fn decode(payload: &Bytes) -> Result<Bytes, DamagedBytes> {
        Ok(payload.clone())
    }

    fn apply(&mut self, index: LogIndex, entry: &Bytes) {
        let page = self.0.page_mut(u32::try_from(index.0 % 8).expect("below 8"), index);
        page.0.extend_from_slice(entry);
    }

    fn pages(&self) -> Vec<Page> {
        self.0.pages(0).collect()
    }

    fn restore(pages: &mut dyn Iterator<Item = (PageId, Bytes)>) -> Result<Self, DamagedBytes> {
        let mut state = Self::default();
        for (id, bytes) in pages {
            state.0.page_mut(id.number, LogIndex(0)).0 = bytes.to_vec();
        }
        Ok(state)
    }
}

pub(crate) fn disk() -> Arc<dyn Storage> {
    Ports::system().storage
}

/// Creates stores for the conformance suite, each on a storage of its own.
struct Stores<F>(F);

type Opened = (LogStore, Option<TempDir>);

impl<F> StoreBuilder<Types, GroupLog, ReplicaStore, Opened> for Stores<F>
where
    F: Fn() -> (Arc<dyn Storage>, PathBuf, Option<TempDir>) + Send + Sync + 'static,
{
    async fn build(&self) -> Result<(Opened, GroupLog, ReplicaStore), StorageError<Types>> {
        let (storage, path, directory) = self.0();
        let log = LogStore::open(Arc::clone(&storage), &path.join("log"), 1 << 30).unwrap();
        let checkpoints = CheckpointStore::open(storage, &path.join("state")).unwrap();
        let group = log.group(SHARD).unwrap();
        let replica = Replica::open::<Payloads>(SHARD, checkpoints).unwrap();
        Ok(((log, directory), group, ReplicaStore(replica)))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_stores_pass_the_conformance_suite() {
    let on_disk = || {
        let directory = tempfile::tempdir().unwrap();
        (disk(), directory.path().to_owned(), Some(directory))
    };
    Suite::test_all(Stores(on_disk)).await.unwrap();
}

#[tokio::test]
async fn the_stores_pass_the_conformance_suite_in_memory() {
    Suite::test_all(Stores(|| (Arc::new(MemoryStorage::new()) as _, PathBuf::from("/node"), None))).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_observer_gets_the_duration_of_each_sync() {
    let directory = tempfile::tempdir().unwrap();
    let log = LogStore::open(disk(), &directory.path().join("log"), 1 << 30).unwrap();
    let (rounds_tx, rounds) = std::sync::mpsc::channel();
    assert!(log.observe_syncs(move |took| rounds_tx.send(took).unwrap()));
    assert!(!log.observe_syncs(|_| {}), "the first observer stays");
    let mut group = log.group(SHARD).unwrap();
    for index in 0..3 {
        append(&mut group, vec![entry(1, index, b"a")]).await;
    }
    let reported: Vec<_> = rounds.try_iter().collect();
    assert!(reported.len() == 3 && reported.iter().all(|took| !took.is_zero()), "{reported:?}");
    log.close().await;
}

pub(crate) fn log_id(term: u64, index: u64) -> LogId {
    LogId::new(LeaderId { term, node_id: 1 }, index)
}

pub(crate) fn entry(term: u64, index: u64, payload: &'static [u8]) -> Entry {
    Entry { log_id: log_id(term, index), payload: openraft::EntryPayload::Normal(Payload(Bytes::from_static(payload))) }
}

fn open(directory: &TempDir) -> (LogStore, GroupLog) {
    let store = LogStore::open(disk(), &directory.path().join("log"), 1 << 30).unwrap();
    let log = store.group(SHARD).unwrap();
    (store, log)
}

async fn reopen(directory: &TempDir, store: LogStore, log: GroupLog) -> (LogStore, GroupLog) {
    drop(log);
    store.close().await;
    drop(store);
    open(directory)
}

pub(crate) async fn append(log: &mut GroupLog, entries: Vec<Entry>) {
    let (done, durable) = Types::oneshot();
    log.append(entries, IOFlushed::signal(done)).await.unwrap();
    durable.await.unwrap().unwrap();
}

async fn terms(log: &mut GroupLog) -> Vec<(u64, u64)> {
    let entries = log.try_get_log_entries(..).await.unwrap();
    entries.iter().map(|entry| (entry.log_id.committed_leader_id().term, entry.log_id.index())).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reopened_log_has_its_entries_votes_truncations_purges_and_samples() {
    let directory = tempfile::tempdir().unwrap();
    let (store, mut log) = open(&directory);
    let mut other = store.group(ShardId(2)).unwrap();
    log.save_vote(&Vote::new_committed(3, 1)).await.unwrap();
    append(&mut log, (0..10).map(|index| entry(1, index, b"first")).collect()).await;
    append(&mut other, vec![entry(7, 0, b"other")]).await;
    log.truncate_after(Some(log_id(1, 5))).await.unwrap();
    drop(other);

    let (store, mut log) = reopen(&directory, store, log).await;
    assert_eq!(terms(&mut log).await, (0..=5).map(|index| (1, index)).collect::<Vec<_>>());
    assert_eq!(log.read_vote().await.unwrap(), Some(Vote::new_committed(3, 1)));
    append(&mut log, vec![entry(2, 6, b"second")]).await;
    assert_eq!(log.samples(), b"");
    log.note_samples(b"samples".to_vec());
    log.purge(log_id(1, 2)).await.unwrap();

    let (store, mut log) = reopen(&directory, store, log).await;
    assert_eq!(terms(&mut log).await, vec![(1, 3), (1, 4), (1, 5), (2, 6)]);
    assert_eq!(log.limited_get_log_entries(3, 7).await.unwrap().len(), 4);
    assert_eq!(log.limited_get_log_entries(2, 7).await.unwrap(), vec![], "a follower would get a log with a hole");
    assert_eq!(log.samples(), b"samples");
    // Purging beyond the log's end, as after installing a snapshot, removes all entries. The vote and the samples that
    // track the age of entries stay, and the log continues after the snapshot.
    log.purge(log_id(2, 100)).await.unwrap();
    append(&mut log, vec![entry(2, 101, b"third")]).await;

    let (store, mut log) = reopen(&directory, store, log).await;
    assert_eq!(terms(&mut log).await, vec![(2, 101)]);
    assert_eq!(log.read_vote().await.unwrap(), Some(Vote::new_committed(3, 1)));
    assert_eq!(log.first_index(), 101);
    assert_eq!(log.samples(), b"samples");
    assert_eq!(terms(&mut store.group(ShardId(2)).unwrap()).await, vec![(7, 0)]);
    store.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn entries_are_readable_before_they_are_durable_and_after_they_left_memory() {
    static PAYLOAD: [u8; 100_000] = [7; 100_000];
    let directory = tempfile::tempdir().unwrap();
    let (store, mut log) = open(&directory);
    for round in 0..10 {
        let entries = (0..10).map(|offset| entry(1, round * 10 + offset, &PAYLOAD)).collect::<Vec<_>>();
        let (done, durable) = Types::oneshot();
        log.append(entries, IOFlushed::signal(done)).await.unwrap();
        assert_eq!(log.read(round * 10, u64::MAX).now_or_never().unwrap().unwrap().len(), 10);
        durable.await.unwrap().unwrap();
    }
    assert_eq!(terms(&mut log).await, (0..100).map(|index| (1, index)).collect::<Vec<_>>());
    store.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_purge_up_to_a_newer_term_also_removes_later_entries_of_the_old_term() {
    let directory = tempfile::tempdir().unwrap();
    let (store, mut log) = open(&directory);
    log.save_vote(&Vote::new(3, 1)).await.unwrap();
    append(&mut log, (0..10).map(|index| entry(1, index, b"never committed")).collect()).await;
    // Simulate installing a snapshot that ends with an entry 5 of term 2, which conflicts with the local entries of
    // term 1.
    log.purge(log_id(2, 5)).await.unwrap();
    assert_eq!(terms(&mut log).await, vec![]);
    append(&mut log, vec![entry(2, 6, b"behind it")]).await;
    assert_eq!(terms(&mut log).await, vec![(2, 6)]);

    let (store, mut log) = reopen(&directory, store, log).await;
    assert_eq!(terms(&mut log).await, vec![(2, 6)]);
    assert_eq!(log.read_vote().await.unwrap(), Some(Vote::new(3, 1)));
    store.close().await;
}

const ACKNOWLEDGED: &[u8] = b"acknowledged";

/// Returns a directory as a killed process would leave it: a copy of a store that is still open, and has acknowledged
/// three writes.
async fn killed_store() -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let (store, mut log) = open(&directory);
    for index in 0..3 {
        append(&mut log, vec![entry(1, index, ACKNOWLEDGED)]).await;
    }
    let killed = tempfile::tempdir().unwrap();
    std::fs::create_dir(killed.path().join("log")).unwrap();
    for part in ["", "log"] {
        for file in std::fs::read_dir(directory.path().join(part)).unwrap().map(Result::unwrap) {
            if file.file_type().unwrap().is_file() {
                std::fs::copy(file.path(), killed.path().join(part).join(file.file_name())).unwrap();
            }
        }
    }
    store.close().await;
    killed
}

/// The log's file, and the offset of its last entry.
fn last_entry(directory: &TempDir) -> (PathBuf, usize) {
    let files = std::fs::read_dir(directory.path().join("log")).unwrap().map(|file| file.unwrap().path());
    let file = files.filter(|file| file.extension().is_some_and(|kind| kind == "raftlog")).max().unwrap();
    let bytes = std::fs::read(&file).unwrap();
    let at = bytes.windows(ACKNOWLEDGED.len()).rposition(|window| window == ACKNOWLEDGED).unwrap();
    (file, at)
}

async fn reopened(directory: &TempDir) -> Result<usize, LogError> {
    let store = LogStore::open(disk(), &directory.path().join("log"), 1 << 30)?;
    let entries = terms(&mut store.group(SHARD)?).await.len();
    store.close().await;
    Ok(entries)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_store_reopens_with_what_it_acknowledged() {
    let directory = killed_store().await;
    for _again in 0..2 {
        assert_eq!(reopened(&directory).await.unwrap(), 3);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_log_that_lost_acknowledged_entries_does_not_open() {
    let flipped = killed_store().await;
    let (file, at) = last_entry(&flipped);
    let mut bytes = std::fs::read(&file).unwrap();
    bytes[at] ^= 1;
    std::fs::write(&file, bytes).unwrap();

    let cut = killed_store().await;
    let (file, at) = last_entry(&cut);
    std::fs::OpenOptions::new().write(true).open(file).unwrap().set_len(at as u64).unwrap();

    let removed = killed_store().await;
    std::fs::remove_dir_all(removed.path().join("log")).unwrap();

    for (directory, rounds) in [(flipped, 2), (cut, 2), (removed, 0)] {
        // The second attempt must fail too, although the engine has truncated the damaged log by then.
        for _again in 0..2 {
            let error = reopened(&directory).await.unwrap_err();
            assert!(
                matches!(error, LogError::Lost { round, acknowledged: 3, .. } if round == rounds),
                "{rounds}: {error}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_log_opens_without_its_mark_and_makes_a_new_one() {
    let directory = killed_store().await;
    let mark = directory.path().join("log.round");
    let whole = std::fs::read(&mark).unwrap();
    for torn in [whole[..7].to_vec(), [&whole[..15], &[whole[15] ^ 1]].concat()] {
        std::fs::write(&mark, torn).unwrap();
        assert_eq!(reopened(&directory).await.unwrap(), 3);
        assert_eq!(std::fs::read(&mark).unwrap().len(), whole.len());
    }
}

#[test]
fn a_checkpoint_restores_its_pages_and_a_flipped_byte_is_noticed() {
    let directory = tempfile::tempdir().unwrap();
    let mut state = Payloads::default();
    let large: Bytes = (0..300_000u32).map(|byte| byte.to_le_bytes()[0]).collect::<Vec<_>>().into();
    state.apply(LogIndex(1), &large);
    state.apply(LogIndex(2), &Bytes::from_static(b"small"));
    let store = CheckpointStore::open(disk(), directory.path()).unwrap();
    let last = |index| Some(log_id(1, index));
    store.write(SHARD, last(2), &crate::raft::StoredMembership::default(), &state.pages(), None).unwrap();
    state.apply(LogIndex(3), &Bytes::from_static(b"later"));
    let membership = crate::raft::StoredMembership::default();
    let changed = store.write(SHARD, last(3), &membership, &state.pages(), Some(LogIndex(2))).unwrap();
    let whole = store.write(ShardId(9), last(3), &membership, &state.pages(), None).unwrap();
    assert!(changed.bytes < whole.bytes);
    assert_eq!(changed.checkpoint_bytes, whole.checkpoint_bytes, "however it came about");

    let read = store.read(SHARD).unwrap().unwrap();
    assert_eq!((read.last, read.bytes), (last(3), whole.checkpoint_bytes));
    let restored = Payloads::restore(&mut read.pages.into_iter()).unwrap();
    assert_eq!(crate::state::state_hash(&restored.pages()), crate::state::state_hash(&state.pages()));

    store.flip_byte(SHARD);
    assert!(matches!(store.read(SHARD), Err(crate::CheckpointError::Damaged { .. })));
}

#[test]
fn a_checkpoint_deletes_removed_pages_even_if_the_page_count_is_unchanged() {
    let directory = tempfile::tempdir().unwrap();
    let store = CheckpointStore::open(disk(), directory.path()).unwrap();
    let stored = |shard, state: &Payloads, since| {
        store.write(shard, None, &crate::raft::StoredMembership::default(), &state.pages(), since).unwrap();
        let read = store.read(shard).unwrap().unwrap();
        (read.pages, read.bytes)
    };
    let mut state = Payloads::default();
    state.apply(LogIndex(1), &vec![7; 300_000].into());
    state.apply(LogIndex(2), &Bytes::from_static(b"removed, and written again"));
    state.apply(LogIndex(3), &Bytes::from_static(b"kept"));
    stored(SHARD, &state, None);
    state.0.remove(1);
    state.0.remove(2);
    state.apply(LogIndex(4), &Bytes::from_static(b"new"));
    state.apply(LogIndex(10), &Bytes::from_static(b"again"));
    assert_eq!(stored(SHARD, &state, Some(LogIndex(3))), stored(ShardId(9), &state, None));
}

#[test]
fn checkpoints_through_the_journal_are_read_from_the_real_database_before_and_after_their_merge() {
    let directory = tempfile::tempdir().unwrap();
    let journal = directory.path().join("state.journal");
    let store = CheckpointStore::open(disk(), &directory.path().join("state")).unwrap();
    let stored = || {
        let restored = Payloads::restore(&mut store.read(SHARD).unwrap().unwrap().pages.into_iter()).unwrap();
        crate::state::state_hash(&restored.pages())
    };
    let mut state = Payloads::default();
    for index in 1..=3u8 {
        // Each log entry removes one page of the state and replaces 150, which is enough to fill two write batches.
        state.0.remove(u32::from(index) - 1);
        for number in 0..150 {
            state.0.page_mut(number + u32::from(index), LogIndex(index.into())).0 = vec![index; 100];
        }
        let since = Some(LogIndex(u64::from(index) - 1));
        store.write(SHARD, None, &crate::raft::StoredMembership::default(), &state.pages(), since).unwrap();
        assert_eq!((stored(), journal.exists()), (crate::state::state_hash(&state.pages()), true));
        store.merge().unwrap();
        assert_eq!((stored(), journal.exists()), (crate::state::state_hash(&state.pages()), false));
    }
    store.forget(SHARD).unwrap();
    assert!(store.read(SHARD).unwrap().is_none());
}

/// The state after `entries` entries of 40 kB.
fn payloads(entries: u64) -> Payloads {
    let mut state = Payloads::default();
    for index in 1..=entries {
        let payload = (0..40_000u64).map(|byte| (byte * index % 251).to_le_bytes()[0]).collect::<Vec<_>>();
        state.apply(LogIndex(index), &payload.into());
    }
    state
}

#[test]
fn a_damaged_database_yields_a_state_that_once_existed_or_none() {
    const CHECKPOINTS: u64 = 6;
    const POSITIONS: usize = 24;
    let directory = tempfile::tempdir().unwrap();
    let store = CheckpointStore::open(disk(), directory.path()).unwrap();
    let position = |index| Some(log_id(1, index));
    for index in 1..=CHECKPOINTS {
        let since = (index > 1).then(|| LogIndex(10 * (index - 1)));
        let pages = payloads(10 * index).pages();
        store.write(SHARD, position(10 * index), &crate::raft::StoredMembership::default(), &pages, since).unwrap();
    }
    drop(store);
    let read = |file: &str| std::fs::read(directory.path().join(file)).unwrap();
    let (settings, whole) = (read("conf"), read("db"));
    let written = whole.iter().rposition(|byte| *byte != 0).unwrap();
    let mut newest = 0;
    for number in 0..POSITIONS {
        let damaged = tempfile::tempdir().unwrap();
        let state = damaged.path().join("state");
        let mut bytes = whole.clone();
        bytes[written * number / POSITIONS] ^= 4;
        std::fs::create_dir(&state).unwrap();
        std::fs::write(state.join("conf"), &settings).unwrap();
        std::fs::write(state.join("db"), bytes).unwrap();
        let Ok(Some(read)) = CheckpointStore::open(disk(), &state).unwrap().read(SHARD) else { continue };
        let index = read.last.unwrap().index();
        let restored = Payloads::restore(&mut read.pages.into_iter()).unwrap();
        let hash = |state: &Payloads| crate::state::state_hash(&state.pages());
        assert_eq!(hash(&restored), hash(&payloads(index)), "entry {index}, damaged at {number}/{POSITIONS}");
        newest += usize::from(index == 10 * CHECKPOINTS);
    }
    assert!(newest < POSITIONS, "no damage was found at all");
}
