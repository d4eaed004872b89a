//! Checkpoints with a journal of several batches: crashes, damage, scrubbing, and the bytes of both formats.

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;
use crate::ports::storage::read_to_end;
use crate::store_tests::log_id;
use crate::{MemoryStorage, PageTable, StorageOperation};

const SHARD: ShardId = ShardId(1);
const DIRECTORY: &str = "/node/state";
const JOURNAL: &str = "/node/state.journal";

type Table = PageTable<Content>;
/// The index of a checkpoint, and its pages.
type Found = Option<(u64, Vec<(PageId, Bytes)>)>;

#[derive(Clone, Default)]
struct Content(Vec<u8>);

impl crate::PageContent for Content {
    fn encode(&self, buffer: &mut Vec<u8>) {
        buffer.extend_from_slice(&self.0);
    }
}

fn open(storage: &MemoryStorage) -> CheckpointStore {
    storage.create_directory(Path::new("/node")).unwrap();
    CheckpointStore::open(Arc::new(storage.clone()), Path::new(DIRECTORY)).unwrap()
}

/// Returns the table after the entry at `index` has changed all pages. There are enough pages for two batches of a
/// journal.
fn table(index: u8) -> Table {
    let mut table = Table::default();
    for number in 0..150 {
        table.page_mut(number + u32::from(index), LogIndex(index.into())).0 = vec![index];
    }
    table
}

/// Writes a checkpoint with the pages that the entry at `index` has changed.
fn write(store: &CheckpointStore, index: u64, table: &Table) -> Written {
    let pages: Vec<_> = table.pages(0).collect();
    store.write(SHARD, Some(log_id(1, index)), &StoredMembership::default(), &pages, Some(LogIndex(index - 1))).unwrap()
}

fn found(store: &CheckpointStore) -> Found {
    store.read(SHARD).unwrap().map(|checkpoint| (checkpoint.last.unwrap().index(), checkpoint.pages))
}

fn expected(index: u64, table: &Table) -> Found {
    Some((index, table.iter().map(|(number, page)| (PageId { table: 0, number }, page.0.clone().into())).collect()))
}

fn has_journal(storage: &MemoryStorage) -> bool {
    [JOURNAL, "/node/state.journal-new"].iter().any(|path| storage.exists(Path::new(path)).unwrap())
}

/// Copies of the disk before each operation of `work`, and after the last.
fn moments(storage: &MemoryStorage, work: impl FnOnce()) -> Vec<MemoryStorage> {
    let disk = storage.copy();
    let operations = Arc::new(Mutex::new(Vec::<StorageOperation>::new()));
    let recorded = Arc::clone(&operations);
    storage.set_hook(move |operation| {
        recorded.lock().push(operation.clone());
        Ok(())
    });
    work();
    storage.remove_hook();
    let mut moments = vec![disk.copy()];
    for operation in operations.lock().drain(..) {
        disk.make(operation).unwrap();
        moments.push(disk.copy());
    }
    moments
}

#[test]
fn a_crash_at_any_step_leaves_the_old_checkpoint_or_the_new_one_and_no_journal() {
    let storage = MemoryStorage::new();
    let store = open(&storage);
    write(&store, 1, &table(1));
    store.merge().unwrap();
    let old = expected(1, &table(1));
    let new = expected(2, &table(2));
    let writing = moments(&storage, || assert_eq!(write(&store, 2, &table(2)).bytes, 150));
    let merging = moments(&storage, || store.merge().unwrap());
    for (disks, possible) in [(writing, [&old, &new]), (merging, [&new, &new])] {
        for (step, disk) in (0..).zip(disks) {
            for after in [disk.copy(), disk.crash(step), disk.crash(!step)] {
                let store = open(&after);
                let first = found(&store);
                assert!(possible.contains(&&first), "step {step}");
                assert!(
                    found(&open(&after.copy().crash(step))) == first,
                    "step {step}, and a power cut before the merge"
                );
                store.merge().unwrap();
                assert!(!has_journal(&after), "step {step}");
                assert!(found(&open(&after.crash(step))) == first, "step {step}, and another power cut");
            }
        }
    }
}

#[test]
fn incremental_checkpoints_equal_the_state_across_restarts() {
    let mut random = StdRng::seed_from_u64(1);
    let mut storage = MemoryStorage::new();
    let mut store = open(&storage);
    let mut table = Table::default();
    for index in 1..=60 {
        for _ in 0..3 {
            let number = random.random_range(0..6);
            if random.random_bool(0.3) {
                table.remove(number);
            } else {
                table.page_mut(number, LogIndex(index)).0 = vec![random.random(); random.random_range(1..20_000)];
            }
        }
        let written = write(&store, index, &table);
        let copy = storage.copy();
        let reader = open(&copy);
        assert!(found(&reader) == expected(index, &table), "entry {index}");
        assert_eq!(reader.read(SHARD).unwrap().unwrap().bytes, written.checkpoint_bytes);
        match random.random_range(0..6) {
            0 => (storage, store) = (copy, reader),
            1 => store = open(&storage),
            _ => {}
        }
    }
}

#[test]
fn a_damaged_journal_fails_every_use_and_a_start_finds_the_old_checkpoint_or_none() {
    for is_first_batch in [true, false] {
        let storage = MemoryStorage::new();
        let store = open(&storage);
        write(&store, 1, &table(1));
        write(&store, 2, &table(2));
        let file = storage.open(Path::new(JOURNAL)).unwrap();
        file.write_at(&[0xff], if is_first_batch { 7 } else { file.length().unwrap() - 30 }).unwrap();
        assert_eq!(found(&open(&storage.copy())), expected(1, &table(1)));
        assert!(store.rewrite().is_err());
        assert!(store.merge().is_err(), "also if another use has met the damage first");
        assert!(store.read(SHARD).is_err());
        let store = open(&storage);
        assert_eq!(found(&store), if is_first_batch { expected(1, &table(1)) } else { None });
        write(&store, 3, &table(3));
        assert_eq!(found(&store), expected(3, &table(3)));
    }
}

#[test]
fn a_checkpoint_can_be_read_at_any_step_of_its_merge_without_using_disk_space() {
    let storage = MemoryStorage::new();
    let store = open(&storage);
    write(&store, 1, &table(1));
    write(&store, 2, &table(2));
    for disk in moments(&storage, || store.merge().unwrap()) {
        let before = (disk.used(), has_journal(&disk));
        let store = open(&disk);
        assert_eq!(found(&store), expected(2, &table(2)));
        assert!(store.read(ShardId(2)).unwrap().is_none());
        store.forget(ShardId(2)).unwrap();
        assert_eq!((disk.used(), has_journal(&disk)), before);
    }
}

#[test]
fn an_unfinished_journal_is_dropped_before_the_store_opens() {
    let storage = MemoryStorage::new();
    storage.create_directory(Path::new("/node")).unwrap();
    Journal::create(&storage, Path::new(DIRECTORY), "t".to_owned()).unwrap();
    assert!(has_journal(&storage));
    CheckpointStore::drop_unfinished(&storage, Path::new(DIRECTORY)).unwrap();
    assert!(!has_journal(&storage));
}

#[test]
fn scrubbing_and_forgetting_leave_no_journal() {
    let storage = MemoryStorage::new();
    let store = open(&storage);
    write(&store, 1, &table(1));
    store.rewrite().unwrap();
    assert!(!has_journal(&storage));
    assert_eq!(found(&store), expected(1, &table(1)));
    write(&store, 2, &table(2));
    store.forget(SHARD).unwrap();
    assert_eq!(storage.crash(1).used(), 0);
}

#[test]
fn a_page_in_the_large_parts_of_earlier_programs_is_read_and_replaced() {
    let storage = MemoryStorage::new();
    let store = open(&storage);
    let part = vec![7; 90 << 10];
    let value = [&xxhash_rust::xxh3::xxh3_64(&part).to_le_bytes(), &part[..]].concat();
    // An encoded checkpoint header as earlier releases wrote it: format 1, last entry 1, no members, one page, and no
    // overall checksum.
    let header = b"\x08\x01\x12\x02\x18\x01\x1a\x02\x12\x00\x20\x01".to_vec();
    let stored = [(&b"header"[..], header), (b"p\0\0\0\0\x05\0\0", value.clone()), (b"p\0\0\0\0\x05\0\x01", value)];
    let tree = storage.open_database(Path::new(DIRECTORY)).unwrap().tree("shard-1").unwrap();
    tree.apply(stored.into_iter().map(|(key, value)| (key.to_vec(), Some(value))).collect()).unwrap();
    let mut table = Table::default();
    table.page_mut(5, LogIndex(1)).0 = part.repeat(2);
    assert!(found(&store) == expected(1, &table));
    table.page_mut(5, LogIndex(2)).0 = vec![8];
    write(&store, 2, &table);
    assert_eq!(found(&store), expected(2, &table));
}

#[test]
fn the_encoding_of_the_journal_is_stable() {
    let storage = MemoryStorage::new();
    storage.create_directory(Path::new("/node")).unwrap();
    let mut journal = Journal::create(&storage, Path::new(DIRECTORY), "t".to_owned()).unwrap();
    journal.append(vec![(b"a".to_vec(), Some(b"b".to_vec())), (b"c".to_vec(), None)]).unwrap();
    journal.commit().unwrap();
    let body = b"\x0a\x01t\x12\x06\x0a\x01a\x12\x01b\x12\x03\x0a\x01c";
    let bytes = [&16u64.to_le_bytes(), &xxhash_rust::xxh3::xxh3_64(body).to_le_bytes(), &body[..]].concat();
    assert_eq!(read_to_end(&*storage.open(Path::new(JOURNAL)).unwrap()).unwrap(), bytes);
}
