//! Writes history: one open file per shard, sealed when it is large or old enough.
//!
//! An archive locks its directory, so that two processes cannot write the same files. All calls block.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions, TryLockError};
use std::path::{Path, PathBuf};
use std::time::Duration;

use kvarter_api::v1::{FeedFilter, FeedMessage, Position};
use prost_types::Timestamp;

use super::segment::Segment;
use super::{Account, HistoryError, HistoryFile, files, place, read};

const LOCK: &str = "lock";

/// When a file is sealed: at the first bound that it reaches.
#[derive(Clone, Copy, Debug)]
pub struct SegmentBounds {
    /// A file is sealed at this size. The record that crosses it is still complete in the file.
    pub bytes: u64,
    pub age: Duration,
}

/// A file that no longer changes.
#[derive(Debug)]
pub struct SealedFile {
    pub file: HistoryFile,
    pub account: Account,
}

/// A directory of history, locked for writing.
pub(crate) struct Archive {
    dir: PathBuf,
    filter: FeedFilter,
    bounds: SegmentBounds,
    /// Where shards without an open file continue.
    nexts: BTreeMap<u32, Position>,
    open: BTreeMap<u32, Segment>,
    /// The lock is held while this value lives.
    _lock: File,
}

impl Archive {
    /// Opens `dir`, and creates it if missing. An open file of an earlier process is truncated after its last complete
    /// record and continued, or sealed if it has its footer. A damaged sealed file is an error, because history must
    /// not continue after it as if it were complete.
    pub(crate) fn open(
        dir: &Path,
        filter: FeedFilter,
        bounds: SegmentBounds,
        now: Timestamp,
    ) -> Result<Self, HistoryError> {
        let failed = |reason| HistoryError::io(dir, reason);
        std::fs::create_dir_all(dir).map_err(failed)?;
        let lock = OpenOptions::new().create(true).truncate(false).write(true).open(dir.join(LOCK)).map_err(failed)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(HistoryError::Locked { dir: dir.to_owned() }),
            Err(TryLockError::Error(reason)) => return Err(failed(reason)),
        }
        let (nexts, open) = (BTreeMap::new(), BTreeMap::new());
        let mut archive = Self { dir: dir.to_owned(), filter, bounds, nexts, open, _lock: lock };
        let files = files(dir)?;
        for (place, file) in files.iter().enumerate() {
            let is_last = files.get(place + 1).is_none_or(|next| next.shard != file.shard);
            if file.is_open && !is_last {
                return Err(HistoryError::OpenBeforeOthers { path: file.path.clone() });
            }
            // To continue, only the last file and the one before an open file matter.
            let is_before_open = files.get(place + 1).is_some_and(|next| next.shard == file.shard && next.is_open);
            if is_last || is_before_open {
                archive.take_up(file.clone(), now)?;
            }
        }
        Ok(archive)
    }

    fn take_up(&mut self, file: HistoryFile, now: Timestamp) -> Result<(), HistoryError> {
        let shard = file.shard;
        let previous = self.nexts.get(&shard).copied();
        let path = file.path.clone();
        let other_filter = || HistoryError::OtherFilter { path: path.clone() };
        if !file.is_open {
            let sealed = read::<HistoryError>(&file, previous, |_| Ok(()))?.expect("a sealed file has a header");
            if sealed.account.header.filter.as_ref() != Some(&self.filter) {
                return Err(other_filter());
            }
            self.nexts.insert(shard, sealed.account.next);
            return Ok(());
        }
        let Some(segment) = Segment::resume(file, previous)? else { return Ok(()) };
        if segment.account.header.filter.as_ref() != Some(&self.filter) {
            return Err(other_filter());
        }
        if segment.account.is_sealed {
            // Its process ended just before renaming it.
            self.nexts.insert(shard, segment.seal(now)?.account.next);
        } else {
            self.open.insert(shard, segment);
        }
        Ok(())
    }

    /// Where each of `shards` continues: after the content of its files, or before the first fact.
    pub(crate) fn cursors(&self, shards: impl IntoIterator<Item = u32>) -> Vec<Position> {
        let cursor = |shard| {
            let open = self.open.get(&shard).map(|segment| segment.account.next);
            open.or_else(|| self.nexts.get(&shard).copied()).unwrap_or(Position { shard, index: 0, ordinal: 0 })
        };
        shards.into_iter().map(cursor).collect()
    }

    /// Moves the files of each shard that reach beyond its position in `firsts` to `folder`, so that the shard begins
    /// anew. Returns whether there were any. After a crash, it can be repeated.
    pub(crate) fn set_aside(&mut self, firsts: &[Position], folder: &Path) -> Result<bool, HistoryError> {
        let is_ahead = |first: &&Position| place(self.cursors([first.shard])[0]) > place(**first);
        let shards: Vec<u32> = firsts.iter().filter(is_ahead).map(|first| first.shard).collect();
        self.open.retain(|shard, _| !shards.contains(shard));
        self.nexts.retain(|shard, _| !shards.contains(shard));
        for file in files(&self.dir)?.iter().filter(|file| shards.contains(&file.shard)) {
            let moved = folder.join(file.path.file_name().expect("it was listed"));
            let done = std::fs::create_dir_all(folder).and_then(|()| std::fs::rename(&file.path, moved));
            done.map_err(|reason| HistoryError::io(&file.path, reason))?;
        }
        Ok(!shards.is_empty())
    }

    /// Writes the next message of the feed. Returns the file if this sealed it.
    pub(crate) fn take(&mut self, message: FeedMessage, now: Timestamp) -> Result<Option<SealedFile>, HistoryError> {
        let shard = message.shard;
        if !self.open.contains_key(&shard) {
            let first = self.cursors([shard])[0];
            self.open.insert(shard, Segment::create(&self.dir, first, &self.filter, now)?);
        }
        let segment = self.open.get_mut(&shard).expect("just opened");
        segment.take(message)?;
        if segment.bytes < self.bounds.bytes || !segment.has_moved() {
            return Ok(None);
        }
        self.seal(shard, now).map(Some)
    }

    /// Seals the files that are old enough.
    pub(crate) fn seal_old(&mut self, now: Timestamp) -> Result<Vec<SealedFile>, HistoryError> {
        let bound = self.bounds.age;
        let age = |segment: &Segment| age(segment.account.header.open_time.unwrap_or_default(), now);
        let is_old = |segment: &Segment| segment.has_moved() && age(segment) >= bound;
        self.seal_where(is_old, now)
    }

    /// Seals all files with any content, for an orderly end.
    pub(crate) fn seal_all(&mut self, now: Timestamp) -> Result<Vec<SealedFile>, HistoryError> {
        self.seal_where(Segment::has_moved, now)
    }

    fn seal_where(
        &mut self,
        is_due: impl Fn(&Segment) -> bool,
        now: Timestamp,
    ) -> Result<Vec<SealedFile>, HistoryError> {
        let due: Vec<_> = self.open.iter().filter(|(_, segment)| is_due(segment)).map(|(shard, _)| *shard).collect();
        due.into_iter().map(|shard| self.seal(shard, now)).collect()
    }

    fn seal(&mut self, shard: u32, now: Timestamp) -> Result<SealedFile, HistoryError> {
        let sealed = self.open.remove(&shard).expect("only open files are sealed").seal(now)?;
        self.nexts.insert(shard, sealed.account.next);
        Ok(sealed)
    }
}

/// A file that was opened while the clock was far ahead counts as old. It would otherwise stay open until that time.
fn age(opened: Timestamp, now: Timestamp) -> Duration {
    Duration::from_secs(now.seconds.abs_diff(opened.seconds))
}
