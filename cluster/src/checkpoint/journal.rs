//! The checkpoint journal: a file that makes any number of changes to a database tree atomic.
//!
//! # The problem
//!
//! A checkpoint may change every page of a shard, and after a crash there must be either the old checkpoint or the new
//! one. `sled` has atomic batches, but a batch needs several times its own size in memory. Small batches need little
//! memory, but a crash between two of them would leave a mix of two checkpoints.
//!
//! # The approach
//!
//! The journal is a redo log. A checkpoint writes its changes to `state.journal-new`, syncs the file, and renames it to
//! `state.journal`. The rename is the commit point: once it is durable, the Raft log may be purged up to the
//! checkpoint. Later, [`merge`] applies the journal to the database in batches of 128 changes, and then deletes it.
//! Each change sets or removes one key, so a merge that a crash interrupted can simply start again from the beginning.
//! The database is synced after each batch, because `sled` reuses disk space as soon as it believes the replacement to
//! be durable, and its own flush does not make it so.
//!
//! The file is a sequence of `JournalBatch` messages. Each is preceded by its length and its XXH3 checksum, both of 8
//! bytes, little-endian.
//!
//! # Invariants
//!
//! - A node has at most one journal, for one shard, and merges it before any other change to the database.
//! - The stored state is the database with the journal applied on top. Reading combines the two in memory, and writes
//!   nothing. So a node whose disk is too full for a merge can still start and purge its log.
//! - The first change of a checkpoint removes the checkpoint's header, and the last one writes it. A half-merged tree
//!   therefore has no header, and is never taken for a checkpoint.
//! - A damaged journal makes every merge fail, and the running node exits. The next start deletes the journal, and
//!   finds a complete checkpoint or none. The replica then recovers from its log or from a peer.
//!
//! `docs/decisions/journal.md` has the alternatives and the measurements.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64;

use super::directories::{remove, sync_names};
use crate::{Batch, Database, DatabaseError, Storage, StoredFile, wire};

/// Maximum number of changes in one batch, which makes at most 1 MiB. The database holds a leaf in memory for each
/// change, and a longer sync would delay the log.
pub(super) const BATCH_CHANGES_MAX: usize = 128;
const FINISHED: &str = "journal";
const UNFINISHED: &str = "journal-new";
/// Size of the length and checksum that precede each batch.
const HEAD_BYTES: u64 = 16;

/// A journal that is being written.
pub(super) struct Journal<'a> {
    storage: &'a dyn Storage,
    /// The first of the database's two directories. The journal's file names are derived from it.
    directory: PathBuf,
    file: Box<dyn StoredFile>,
    length: u64,
    batch: wire::JournalBatch,
}

impl<'a> Journal<'a> {
    /// Begins a journal for changes to `tree`. The previous journal must already have been merged.
    pub(super) fn create(storage: &'a dyn Storage, directory: &Path, tree: String) -> io::Result<Self> {
        let file = storage.create(&directory.with_extension(UNFINISHED))?;
        let batch = wire::JournalBatch { tree, changes: Vec::new() };
        Ok(Self { storage, directory: directory.to_owned(), file, length: 0, batch })
    }

    pub(super) fn append(&mut self, changes: Batch) -> io::Result<()> {
        for (key, value) in changes {
            if self.batch.changes.len() == BATCH_CHANGES_MAX {
                self.write_batch()?;
            }
            self.batch.changes.push(wire::JournalChange { key: key.into(), value: value.map(Bytes::from) });
        }
        Ok(())
    }

    /// Commits all appended changes atomically. They are durable on return.
    pub(super) fn commit(mut self) -> io::Result<()> {
        self.write_batch()?;
        self.storage.rename(&self.directory.with_extension(UNFINISHED), &self.directory.with_extension(FINISHED))?;
        sync_names(self.storage, &self.directory)
    }

    fn write_batch(&mut self) -> io::Result<()> {
        let body = self.batch.encode_to_vec();
        self.batch.changes.clear();
        let length = body.len() as u64;
        self.file.write_at(&[length.to_le_bytes(), xxh3_64(&body).to_le_bytes()].concat(), self.length)?;
        self.file.write_at(&body, self.length + HEAD_BYTES)?;
        self.length += HEAD_BYTES + length;
        self.file.sync()
    }
}

/// The last change of each key.
pub(super) type Changes = BTreeMap<Bytes, Option<Bytes>>;
type Item = Result<(Bytes, Bytes), DatabaseError>;

/// Deletes a journal that was not finished.
pub(super) fn drop_unfinished(storage: &dyn Storage, directory: &Path) -> io::Result<()> {
    remove(storage, &directory.with_extension(UNFINISHED))
}

/// Checks the journal at startup. Deletes a damaged journal, and makes an intact one durable, since the log will be
/// purged in reliance on it.
pub(super) fn recover(storage: &dyn Storage, directory: &Path) -> Result<(), DatabaseError> {
    let finished = directory.with_extension(FINISHED);
    if !storage.exists(&finished)? {
        return Ok(());
    }
    match visit(storage, &finished, |_| Ok(())) {
        Err(DatabaseError::Damaged(_)) => {
            tracing::error!(?directory, "the journal of the checkpoints is damaged: its checkpoint is lost");
            storage.remove(&finished)?;
        }
        checked => checked?,
    }
    Ok(sync_names(storage, directory)?)
}

/// Applies the committed journal to `database`, then deletes it and any unfinished journal. The result is durable on
/// return. A damaged journal is not deleted, so every merge fails until the next start.
pub(super) fn merge(storage: &dyn Storage, directory: &Path, database: &dyn Database) -> Result<(), DatabaseError> {
    let finished = directory.with_extension(FINISHED);
    if storage.exists(&finished)? {
        visit(storage, &finished, |batch| {
            let changes = batch.changes.into_iter().map(|change| (change.key.into(), change.value.map(Vec::from)));
            database.tree(&batch.tree)?.apply(changes.collect())?;
            database.flush()
        })?;
        storage.remove(&finished)?;
    } else if !storage.exists(&directory.with_extension(UNFINISHED))? {
        return Ok(());
    }
    drop_unfinished(storage, directory)?;
    Ok(sync_names(storage, directory)?)
}

/// Whether a merge might change `tree`: a journal exists, and it either belongs to that tree or cannot be read.
pub(super) fn may_change(storage: &dyn Storage, directory: &Path, tree: &str) -> io::Result<bool> {
    let finished = directory.with_extension(FINISHED);
    if !storage.exists(&finished)? {
        return Ok(false);
    }
    let file = storage.open(&finished)?;
    Ok(read_batch(&*file, 0, file.length()?)?.is_none_or(|(batch, _)| batch.tree == tree))
}

/// Returns the journal's changes to `tree`, without applying them.
pub(super) fn changes(storage: &dyn Storage, directory: &Path, tree: &str) -> Result<Changes, DatabaseError> {
    let mut changes = Changes::new();
    if may_change(storage, directory, tree)? {
        visit(storage, &directory.with_extension(FINISHED), |batch| {
            changes.extend(batch.changes.into_iter().map(|change| (change.key, change.value)));
            Ok(())
        })?;
    }
    Ok(changes)
}

/// The `stored` items as they would be after `changes`, in the order of their keys.
pub(super) fn overlay(stored: impl Iterator<Item = Item>, changes: Changes) -> impl Iterator<Item = Item> {
    let mut stored = stored.peekable();
    let mut changes = changes.into_iter().peekable();
    std::iter::from_fn(move || {
        loop {
            let change = match stored.peek() {
                Some(Ok((next, _))) => changes.next_if(|(key, _)| key <= next),
                Some(Err(_)) => None,
                None => changes.next(),
            };
            let Some((key, value)) = change else { return stored.next() };
            stored.next_if(|item| item.as_ref().is_ok_and(|(next, _)| *next == key));
            if let Some(value) = value {
                return Some(Ok((key, value)));
            }
        }
    })
}

/// Passes each batch of the journal at `path` to `take`, and fails at the first damaged batch.
fn visit(
    storage: &dyn Storage,
    path: &Path,
    mut take: impl FnMut(wire::JournalBatch) -> Result<(), DatabaseError>,
) -> Result<(), DatabaseError> {
    let file = storage.open(path)?;
    let end = file.length()?;
    let mut offset = 0;
    while offset < end {
        let Some((batch, next)) = read_batch(&*file, offset, end)? else {
            return Err(DatabaseError::Damaged(format!("the journal cannot be read at byte {offset}")));
        };
        take(batch)?;
        offset = next;
    }
    Ok(())
}

/// Returns the batch at `offset` and the offset of the next batch, or `None` if the batch is damaged.
fn read_batch(file: &dyn StoredFile, offset: u64, end: u64) -> io::Result<Option<(wire::JournalBatch, u64)>> {
    let mut head = [[0; 8]; 2];
    file.read_at(head.as_flattened_mut(), offset)?;
    let [length, checksum] = head.map(u64::from_le_bytes);
    let start = offset + HEAD_BYTES;
    let next = start.saturating_add(length);
    if next > end {
        return Ok(None);
    }
    let mut body = vec![0; usize::try_from(length).map_err(io::Error::other)?];
    file.read_at(&mut body, start)?;
    if xxh3_64(&body) != checksum {
        return Ok(None);
    }
    Ok(wire::JournalBatch::decode(Bytes::from(body)).ok().map(|batch| (batch, next)))
}
