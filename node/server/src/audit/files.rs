//! The files of the audit log in their directory. These functions do blocking I/O.
//!
//! A file is named `{day}.{changes or attempts}.{run}.jsonl`, where `run` is the random id of one process. Only that
//! process adds entries to the file, and only by appending. So every copy of a file is a prefix of the original, and
//! the longest copy is the most complete.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Take};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use parking_lot::Mutex;

use super::Entry;
use crate::api::timestamp;

/// Suffix of the empty marker file that replaces an audit file which was deleted early for lack of space.
const DELETED: &str = ".deleted";
/// An empty file that exists while entries wait in memory after a failed write. It needs no free space, and tells the
/// next process that those entries are lost.
const UNWRITTEN: &str = "unwritten";
/// The last microsecond of the year 9999. Up to then, dates sort correctly as strings.
const LATEST_US: i64 = 253_402_300_799_999_999;

pub(super) struct Files {
    directory: PathBuf,
    index: Mutex<FileIndex>,
    /// Held while a file changes, so that readers of the index do not wait for the disk.
    changing: Mutex<()>,
}

#[derive(Clone, Default)]
pub(super) struct FileIndex {
    /// The number of synced bytes in each file, by file name.
    pub(super) lengths: BTreeMap<String, u64>,
    /// The files that were deleted early for lack of space.
    pub(super) deleted: BTreeSet<String>,
}

/// Returns the UTC date of `time_us`, such as `2026-12-20`.
pub(super) fn day_of(time_us: i64) -> String {
    day_of_file(&timestamp(time_us.clamp(0, LATEST_US)).to_string()).to_owned()
}

pub(super) fn day_of_file(name: &str) -> &str {
    name.get(.."2026-12-20".len()).unwrap_or_default()
}

pub(super) fn name_for(entry: &Entry, run: u64) -> String {
    let class = if entry.is_attempt() { "attempts" } else { "changes" };
    format!("{}.{class}.{run:016x}.jsonl", day_of(entry.time_us))
}

pub(super) fn is_name(name: &str) -> bool {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-".contains(&byte));
    is_plain && name.ends_with(".jsonl") && name.find('.') == Some(day_of_file(name).len())
}

pub(super) fn has_attempts(name: &str) -> bool {
    name.contains(".attempts.")
}

impl Files {
    pub(super) fn open(directory: PathBuf) -> io::Result<Self> {
        let mut index = FileIndex::default();
        let listing = match fs::read_dir(&directory) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            listing => Some(listing?),
        };
        for file in listing.into_iter().flatten() {
            let file = file?;
            let name = file.file_name().to_string_lossy().into_owned();
            if is_name(&name) {
                index.lengths.insert(name, file.metadata()?.len());
            } else if let Some(name) = name.strip_suffix(DELETED).filter(|name| is_name(name)) {
                index.deleted.insert(name.to_owned());
            }
        }
        Ok(Self { directory, index: Mutex::new(index), changing: Mutex::default() })
    }

    /// Runs `read` on the in-memory index of the files. This does not wait for the disk.
    pub(super) fn index<T>(&self, read: impl FnOnce(&FileIndex) -> T) -> T {
        read(&self.index.lock())
    }

    /// Returns the synced length of a file, or 0 if there is no such file. This does not wait for the disk.
    pub(super) fn length(&self, name: &str) -> u64 {
        self.index(|index| index.lengths.get(name).copied().unwrap_or_default())
    }

    /// Appends and syncs `bytes` if the file ends at `offset`, and otherwise does nothing. After a failure, the retry
    /// must begin with the same bytes, since some may have been written.
    pub(super) fn append(&self, name: &str, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let _changing = self.changing.lock();
        if self.length(name) != offset {
            return Ok(());
        }
        fs::create_dir_all(&self.directory)?;
        let file = File::options().write(true).create(true).truncate(false).open(self.directory.join(name))?;
        file.write_all_at(bytes, offset)?;
        file.sync_data()?;
        if offset == 0 {
            File::open(&self.directory)?.sync_all()?;
        }
        self.index.lock().lengths.insert(name.to_owned(), offset + bytes.len() as u64);
        Ok(())
    }

    pub(super) fn is_marked_unwritten(&self) -> bool {
        self.directory.join(UNWRITTEN).exists()
    }

    /// Records whether entries are waiting that could not be written.
    pub(super) fn mark_unwritten(&self, is_so: bool) -> io::Result<()> {
        if !is_so {
            return self.remove(UNWRITTEN);
        }
        File::create(self.directory.join(UNWRITTEN))?;
        File::open(&self.directory)?.sync_all()
    }

    /// Opens a reader over the file's synced bytes from `offset` on. `name` must be in the index.
    pub(super) fn read(&self, name: &str, offset: u64) -> io::Result<Take<File>> {
        let length = self.index(|index| index.lengths.get(name).copied()).ok_or(io::ErrorKind::NotFound)?;
        let mut file = File::open(self.directory.join(name))?;
        file.seek(SeekFrom::Start(offset.min(length)))?;
        Ok(file.take(length.saturating_sub(offset)))
    }

    /// Deletes the audit files from before `first_day`. While the rest are larger than `bytes_max`, also deletes the
    /// oldest files of refused and denied calls from before `today`. Files that record changes are never deleted early,
    /// because a caller could then erase other callers' entries by making many calls.
    pub(super) fn prune(&self, first_day: &str, today: &str, bytes_max: u64) -> io::Result<()> {
        let _changing = self.changing.lock();
        let is_expired = |name: &&String| day_of_file(name) < first_day;
        while let Some(name) = self.index(|index| index.lengths.keys().next().filter(is_expired).cloned()) {
            self.remove(&name)?;
            self.index.lock().lengths.remove(&name);
        }
        while let Some(name) = self.index(|index| index.deleted.first().filter(is_expired).cloned()) {
            self.remove(&format!("{name}{DELETED}"))?;
            self.index.lock().deleted.remove(&name);
        }
        while let Some(name) = self.index(|index| index.excess(today, bytes_max)) {
            tracing::warn!(file = name, "a file of the audit log is deleted early: see `audit.bytes`");
            self.remove(&name)?;
            self.index.lock().lengths.remove(&name);
            self.index.lock().deleted.insert(name.clone());
            File::create(self.directory.join(format!("{name}{DELETED}")))?;
        }
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        match fs::remove_file(self.directory.join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }
}

impl FileIndex {
    pub(super) fn bytes(&self) -> u64 {
        self.lengths.values().sum()
    }

    /// Returns the file to delete next if the log is larger than `bytes_max`.
    fn excess(&self, today: &str, bytes_max: u64) -> Option<String> {
        if self.bytes() <= bytes_max {
            return None;
        }
        let finished = self.lengths.keys().filter(|name| day_of_file(name) < today);
        finished.filter(|name| has_attempts(name)).min().cloned()
    }
}
