//! The journal: a file that makes any number of changes of a tree atomic, while the database gets them in small batches.
//!
//! The changes count once the file has its name. [`merge`] then applies them, and starts again after a crash. The file is
//! a sequence of batches, each after its length and its checksum. `docs/decisions/journal.md` has the reasons.

use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64;

use super::directories::{remove, sync_names};
use crate::{Batch, Database, DatabaseError, Storage, StoredFile, wire};

/// Changes in one batch: at most 1 MiB. The database holds a leaf for each, and a longer sync would delay the log.
pub(super) const BATCH_CHANGES_MAX: usize = 128;
const FINISHED: &str = "journal";
const UNFINISHED: &str = "journal-new";
/// Length and checksum of a batch.
const HEAD_BYTES: u64 = 16;

/// A journal that is being written.
pub(super) struct Journal<'a> {
    storage: &'a dyn Storage,
    /// The first directory of the database.
    directory: PathBuf,
    file: Box<dyn StoredFile>,
    length: u64,
    batch: wire::JournalBatch,
}

impl<'a> Journal<'a> {
    /// The previous journal must be merged.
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

    /// Makes all changes count. Durable on return.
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

/// How a merge has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Merged {
    /// Also if there was no journal.
    Whole,
    /// The database has only the batches before the damage.
    UpToDamage,
}

/// Applies the journal to `database`, and deletes it, and also an unfinished one. Durable on return.
pub(super) fn merge(storage: &dyn Storage, directory: &Path, database: &dyn Database) -> Result<Merged, DatabaseError> {
    let finished = directory.with_extension(FINISHED);
    let unfinished = directory.with_extension(UNFINISHED);
    let merged = if storage.exists(&finished)? {
        apply(&*storage.open(&finished)?, database)?
    } else if storage.exists(&unfinished)? {
        Merged::Whole
    } else {
        return Ok(Merged::Whole);
    };
    remove(storage, &finished)?;
    remove(storage, &unfinished)?;
    sync_names(storage, directory)?;
    Ok(merged)
}

fn apply(file: &dyn StoredFile, database: &dyn Database) -> Result<Merged, DatabaseError> {
    let end = file.length()?;
    let mut offset = 0;
    while offset < end {
        let Some((batch, next)) = read_batch(file, offset, end)? else { return Ok(Merged::UpToDamage) };
        let changes = batch.changes.into_iter().map(|change| (change.key.into(), change.value.map(Vec::from)));
        database.tree(&batch.tree)?.apply(changes.collect())?;
        database.flush()?;
        offset = next;
    }
    Ok(Merged::Whole)
}

/// The batch at `offset` and the offset of the next one, unless it is damaged.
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
