//! Checkpoints: the pages of every replica's state in one database (`sled`), with the last index that they include.
//!
//! `checkpoint/parts.rs` defines the keys and values. A checkpoint is first written to a journal
//! (`checkpoint/journal.rs`), which is merged into the database before any other change. Reading does not merge, so it
//! needs no free disk space.

mod directories;
mod journal;
mod parts;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use prost::Message as _;

use crate::raft::{self, LogId, StoredMembership};
use crate::{Batch, Database, DatabaseError, LogIndex, Page, PageId, ShardId, Storage, wire};
use journal::Journal;
use parts::{PART_PREFIX, Parts};

const HEADER_KEY: &[u8] = b"header";
const FORMAT: u32 = 1;

/// Why a checkpoint cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CheckpointError {
    #[error("the checkpoints in {path} cannot be used: {reason}")]
    Storage { path: String, reason: String },
    #[error("the checkpoint of {shard} is damaged: {reason}")]
    Damaged { shard: ShardId, reason: String },
}

/// The checkpoints of all replicas of a node.
#[derive(Clone)]
pub(crate) struct CheckpointStore {
    pub(crate) storage: Arc<dyn Storage>,
    opened: Arc<Mutex<Opened>>,
    directory: PathBuf,
}

struct Opened {
    database: Arc<dyn Database>,
    /// For each shard, an index of the parts into which its checkpoint's pages are split in the database. A shard has
    /// an entry once this process has read or written its checkpoint.
    parts: BTreeMap<ShardId, Parts>,
}

/// The state of a replica, as read from its checkpoint.
pub(crate) struct Checkpoint {
    pub(crate) last: Option<LogId>,
    pub(crate) membership: StoredMembership,
    pub(crate) pages: Vec<(PageId, Bytes)>,
    /// Size of the whole checkpoint on disk.
    pub(crate) bytes: u64,
}

/// The sizes after a checkpoint was written.
pub(crate) struct Written {
    /// Size of the pages that were written.
    pub(crate) bytes: u64,
    /// Size of the whole checkpoint on disk.
    pub(crate) checkpoint_bytes: u64,
}

impl CheckpointStore {
    /// Deletes a checkpoint that the previous process did not finish, to free its disk space. The node's directory must
    /// be locked.
    pub(crate) fn drop_unfinished(storage: &dyn Storage, directory: &Path) -> io::Result<()> {
        journal::drop_unfinished(storage, directory)
    }

    /// Opens or creates the database that belongs to `directory`. A damaged database is renamed and replaced by an
    /// empty one, so the replicas are rebuilt.
    pub(crate) fn open(storage: Arc<dyn Storage>, directory: &Path) -> Result<Self, CheckpointError> {
        let database = journal::recover(&*storage, directory).and_then(|()| directories::open(&*storage, directory));
        let database = database.map_err(|error| CheckpointError::Storage {
            path: directory.display().to_string(),
            reason: error.to_string(),
        })?;
        let opened = Arc::new(Mutex::new(Opened { database, parts: BTreeMap::new() }));
        Ok(Self { storage, opened, directory: directory.to_owned() })
    }

    /// Moves the last checkpoint from the journal into the database, if it is not there yet. Blocks the thread.
    pub(crate) fn merge(&self) -> Result<(), CheckpointError> {
        self.lock_merged().map(drop).map_err(|error| self.failed(&error))
    }

    /// Copies the checkpoints to new files and deletes the old files, which still contain earlier versions of pages. No
    /// checkpoint can be written meanwhile. Blocks the thread.
    pub(crate) fn rewrite(&self) -> Result<(), CheckpointError> {
        let mut opened = self.lock_merged().map_err(|error| self.failed(&error))?;
        directories::rewrite(&*self.storage, &self.directory, &mut opened.database).map_err(|error| self.failed(&error))
    }

    /// Writes a checkpoint: stores the pages that changed after `since`, and deletes stored pages that are not in
    /// `pages`. With `since` set to `None`, it stores all pages. `pages` must be sorted by id. Blocks the thread until
    /// the checkpoint is durable.
    ///
    /// The slower half of the work is left to [`CheckpointStore::merge`], which does not need the pages.
    pub(crate) fn write(
        &self,
        shard: ShardId,
        last: Option<LogId>,
        membership: &StoredMembership,
        pages: &[Page],
        since: Option<LogIndex>,
    ) -> Result<Written, CheckpointError> {
        let header = wire::CheckpointHeader {
            format: FORMAT,
            last: last.as_ref().map(raft::log_id_to_wire),
            membership: Some(raft::stored_membership_to_wire(membership)),
            pages: pages.len() as u64,
            sum: None,
            bytes: None,
        };
        let written = self.write_pages(shard, header, pages, since).map_err(|error| self.failed(&error))?;
        if !self.storage.is_alive() {
            return Err(self.failed(&"its power was cut"));
        }
        Ok(written)
    }

    fn write_pages(
        &self,
        shard: ShardId,
        mut header: wire::CheckpointHeader,
        pages: &[Page],
        mut since: Option<LogIndex>,
    ) -> Result<Written, DatabaseError> {
        let mut opened = self.lock_merged()?;
        let mut transaction = self.begin(shard)?;
        // Remove the header first and write it last. A merge that stops at a damaged batch then leaves no checkpoint,
        // instead of a mix of two.
        transaction.append(vec![(HEADER_KEY.to_vec(), None)])?;
        let mut parts = Parts::default();
        if let Some(known) = opened.parts.remove(&shard) {
            parts = known;
        } else {
            since = None;
            for item in opened.database.tree(&tree_name(shard))?.scan(&[PART_PREFIX]) {
                let (key, value) = item?;
                if parts.note(&key, &value).is_none() {
                    transaction.append(vec![(key.to_vec(), None)])?;
                }
            }
        }
        transaction.append(parts.retain(|id| pages.binary_search_by_key(&id, |page| page.id).is_ok()))?;
        let mut buffer = Vec::new();
        let mut bytes = 0;
        for page in pages.iter().filter(|page| since.is_none_or(|since| page.changed > since)) {
            buffer.clear();
            page.encode(&mut buffer);
            bytes += buffer.len() as u64;
            transaction.append(parts.replace(page.id, &buffer))?;
        }
        let checkpoint_bytes = parts.bytes();
        header.sum = Some(parts.sum());
        header.bytes = Some(checkpoint_bytes);
        transaction.append(vec![(HEADER_KEY.to_vec(), Some(header.encode_to_vec()))])?;
        transaction.commit()?;
        opened.parts.insert(shard, parts);
        Ok(Written { bytes, checkpoint_bytes })
    }

    /// Deletes the checkpoint of `shard`, if there is one. Blocks the thread until the deletion is durable.
    pub(crate) fn forget(&self, shard: ShardId) -> Result<(), CheckpointError> {
        // Return early without merging: at startup this is called for all shards of other nodes, and the disk may be
        // too full for a merge.
        if self.is_absent(shard).map_err(|error| self.failed(&error))? {
            return Ok(());
        }
        self.delete_all(shard).map_err(|error| self.failed(&error))?;
        self.merge()
    }

    fn is_absent(&self, shard: ShardId) -> Result<bool, DatabaseError> {
        let opened = self.opened.lock();
        let name = tree_name(shard);
        let tree = opened.database.tree(&name)?;
        let is_empty = tree.scan(&[]).next().is_none();
        Ok(is_empty && !journal::may_change(&*self.storage, &self.directory, &name)?)
    }

    fn delete_all(&self, shard: ShardId) -> Result<(), DatabaseError> {
        let mut opened = self.lock_merged()?;
        opened.parts.remove(&shard);
        let tree = opened.database.tree(&tree_name(shard))?;
        let keys = tree.scan(&[]).map(|item| item.map(|(key, _)| (key.to_vec(), None)));
        let removals = keys.collect::<Result<Batch, _>>()?;
        if removals.is_empty() {
            return Ok(());
        }
        let mut transaction = self.begin(shard)?;
        transaction.append(removals)?;
        Ok(transaction.commit()?)
    }

    /// Reads the checkpoint of `shard`, if there is one. Blocks the thread.
    pub(crate) fn read(&self, shard: ShardId) -> Result<Option<Checkpoint>, CheckpointError> {
        let damaged = |reason: String| CheckpointError::Damaged { shard, reason };
        let failed = |error: DatabaseError| match error {
            DatabaseError::Damaged(reason) => damaged(reason),
            error @ DatabaseError::Io(_) => self.failed(&error),
        };
        let mut opened = self.opened.lock();
        opened.parts.remove(&shard);
        let mut changes = journal::changes(&*self.storage, &self.directory, &tree_name(shard))
            .map_err(|error| self.failed(&error))?;
        let tree = opened.database.tree(&tree_name(shard)).map_err(|error| self.failed(&error))?;
        let header = changes.remove(HEADER_KEY).map_or_else(|| tree.get(HEADER_KEY), Ok);
        let Some(header) = header.map_err(failed)? else { return Ok(None) };
        let header = wire::CheckpointHeader::decode(header.as_ref()).map_err(|error| damaged(error.to_string()))?;
        if header.format != FORMAT {
            return Err(damaged(format!("format {} is not known", header.format)));
        }
        let mut pages: Vec<(PageId, Vec<u8>)> = Vec::new();
        let mut parts = Parts::default();
        for item in journal::overlay(tree.scan(&[PART_PREFIX]), changes) {
            let (key, value) = item.map_err(failed)?;
            let (id, part) = parts.note(&key, &value).ok_or_else(|| damaged("a key is malformed".to_owned()))?;
            let Some(content) = parts::content(&value) else {
                return Err(damaged(format!("page {} of table {} fails its checksum", id.number, id.table)));
            };
            match (part, pages.last_mut()) {
                (0, _) => pages.push((id, content.to_vec())),
                (_, Some((last, bytes))) if *last == id => bytes.extend_from_slice(content),
                _ => return Err(damaged(format!("page {} of table {} lacks its start", id.number, id.table))),
            }
        }
        if pages.len() as u64 != header.pages {
            return Err(damaged(format!("{} of {} pages are there", pages.len(), header.pages)));
        }
        if header.sum.is_some_and(|expected| expected != parts.sum()) {
            return Err(damaged("pages of several checkpoints are mixed".to_owned()));
        }
        opened.parts.insert(shard, parts);
        Ok(Some(Checkpoint {
            last: header.last.map(raft::log_id_from_wire),
            membership: raft::stored_membership_from_wire(header.membership)
                .map_err(|error| damaged(error.to_string()))?,
            pages: pages.into_iter().map(|(id, bytes)| (id, Bytes::from(bytes))).collect(),
            bytes: header.bytes.unwrap_or_default(),
        }))
    }

    /// Locks the database, and merges any pending journal into it.
    fn lock_merged(&self) -> Result<MutexGuard<'_, Opened>, DatabaseError> {
        let opened = self.opened.lock();
        journal::merge(&*self.storage, &self.directory, &*opened.database)?;
        Ok(opened)
    }

    fn begin(&self, shard: ShardId) -> io::Result<Journal<'_>> {
        Journal::create(&*self.storage, &self.directory, tree_name(shard))
    }

    fn failed(&self, error: &dyn std::fmt::Display) -> CheckpointError {
        CheckpointError::Storage { path: self.directory.display().to_string(), reason: error.to_string() }
    }
}

fn tree_name(shard: ShardId) -> String {
    format!("shard-{}", shard.0)
}

#[cfg(test)]
impl CheckpointStore {
    /// Damages the last byte of one page.
    pub(crate) fn flip_byte(&self, shard: ShardId) {
        let tree = self.lock_merged().unwrap().database.tree(&tree_name(shard)).unwrap();
        let (key, value) = tree.scan(&[PART_PREFIX]).next().unwrap().unwrap();
        let mut value = value.to_vec();
        *value.last_mut().unwrap() ^= 1;
        tree.apply(vec![(key.to_vec(), Some(value))]).unwrap();
    }
}

#[cfg(test)]
mod tests;
