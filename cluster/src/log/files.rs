//! The storage port as `raft-engine`'s file system. The benchmark includes this file.
//!
//! The engine lists, creates, locks and syncs its directory in the real file system, bypassing this adapter. So it is
//! given a real directory with the same file names. New names in the storage port are synced here, together with the
//! next file that is synced.
//!
//! A file that the engine deletes is kept and reused as its next new file, since a sync is faster if the blocks are
//! already allocated.
//!
//! The engine deletes a file as soon as its content is replaced, even by a write that is not synced. A power cut would
//! then lose both versions, so the file for new entries is synced before each deletion.

use std::ffi::OsStr;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use raft_engine::env::{FileSystem, Handle, Permission, WriteExt};

use crate::{Listing, Storage, StoredFile};

/// `raft-engine` detects a full disk by this word in an error message, and then continues to write in an existing file.
const FULL: &str = "nospace";

/// Extension of the files to which `raft-engine` appends new entries. It numbers these files, and uses the number to
/// recognise old data in a reused file.
const LOG: &str = "raftlog";
/// Extension of log files that are kept for reuse. `raft-engine` ignores such files.
const SPARE: &str = "spare";

/// The files of one log.
pub(super) struct Files {
    directory: Arc<Directory>,
    listing: Listing,
    spares: Mutex<Spares>,
}

/// Log files that `raft-engine` asked to delete, but that are kept to be reused as new log files.
struct Spares {
    paths: Vec<PathBuf>,
    max: usize,
}

struct Directory {
    storage: Arc<dyn Storage>,
    path: PathBuf,
    has_new_names: AtomicBool,
    /// The file to which new entries are appended. The engine syncs it before it switches to another file.
    active: Mutex<Weak<LogFile>>,
}

impl Files {
    pub(super) fn open(storage: Arc<dyn Storage>, path: &Path) -> io::Result<Self> {
        storage.create_directory(path)?;
        let listing = storage.listing(path)?;
        let mut paths = Vec::new();
        for entry in std::fs::read_dir(&listing.directory)? {
            let name = entry?.file_name();
            if has_extension(Path::new(&name), SPARE) {
                paths.push(path.join(name));
            }
        }
        let directory = Directory {
            storage,
            path: path.to_owned(),
            has_new_names: AtomicBool::new(false),
            active: Mutex::default(),
        };
        let spares = Mutex::new(Spares { max: paths.len(), paths });
        Ok(Self { directory: Arc::new(directory), listing, spares })
    }

    /// From now on keeps at most `max` files for reuse, and deletes the others.
    pub(super) fn keep_spares(&self, max: usize) -> io::Result<()> {
        let mut spares = self.spares.lock();
        spares.max = max;
        while spares.paths.len() > max
            && let Some(spare) = spares.paths.pop()
        {
            self.directory.storage.remove(&spare)?;
        }
        Ok(())
    }

    /// The directory in the real file system in which `raft-engine` is opened. It mirrors the names of the log's files.
    pub(super) fn listing(&self) -> &Path {
        &self.listing.directory
    }
}

impl Directory {
    /// Maps a `path` that `raft-engine` uses to the path of the same file in `storage`.
    fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.path.join(name))
    }

    /// Syncs the file to which `raft-engine` appends. An error ends the process, because the next sync would not report
    /// the error again.
    fn sync_active(&self) -> io::Result<()> {
        let Some(active) = self.active.lock().upgrade() else { return Ok(()) };
        let _alone = active.syncing.lock();
        active.file.sync().inspect_err(|error| self.storage.fail(&format!("the log cannot be synced: {error}")))
    }
}

impl FileSystem for Files {
    type Handle = LogFile;
    type Reader = Cursor;
    type Writer = Cursor;

    fn create<P: AsRef<Path>>(&self, path: P) -> io::Result<LogFile> {
        let path = self.directory.resolve(path.as_ref())?;
        let storage = &self.directory.storage;
        let spare = if has_extension(&path, LOG) { self.spares.lock().paths.pop() } else { None };
        let file = match spare {
            Some(spare) => {
                storage.rename(&spare, &path)?;
                storage.open(&path)?
            }
            None => storage.create_for_appending(&path)?,
        };
        self.directory.has_new_names.store(true, Ordering::Release);
        Ok(LogFile::new(file, &path, &self.directory))
    }

    fn open<P: AsRef<Path>>(&self, path: P, _permission: Permission) -> io::Result<LogFile> {
        let file = self.directory.storage.open(&self.directory.resolve(path.as_ref())?)?;
        Ok(LogFile::new(file, path.as_ref(), &self.directory))
    }

    fn delete<P: AsRef<Path>>(&self, path: P) -> io::Result<()> {
        let path = self.directory.resolve(path.as_ref())?;
        self.directory.sync_active()?;
        let mut spares = self.spares.lock();
        if !has_extension(&path, LOG) || spares.paths.len() >= spares.max {
            return self.directory.storage.remove(&path);
        }
        let spare = path.with_extension(SPARE);
        self.directory.storage.rename(&path, &spare)?;
        spares.paths.push(spare);
        Ok(())
    }

    fn rename<P: AsRef<Path>>(&self, from: P, to: P) -> io::Result<()> {
        let (from, to) = (self.directory.resolve(from.as_ref())?, self.directory.resolve(to.as_ref())?);
        self.directory.storage.rename(&from, &to)?;
        self.directory.has_new_names.store(true, Ordering::Release);
        Ok(())
    }

    fn new_reader(&self, file: Arc<LogFile>) -> io::Result<Cursor> {
        Ok(Cursor { file, offset: 0 })
    }

    fn new_writer(&self, file: Arc<LogFile>) -> io::Result<Cursor> {
        // Mark the file as active now, so that it is synced before any deletion: a killed process may have left
        // unsynced writes in it.
        file.activate();
        Ok(Cursor { file, offset: 0 })
    }
}

fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension() == Some(OsStr::new(extension))
}

pub(super) struct LogFile {
    file: Box<dyn StoredFile>,
    directory: Arc<Directory>,
    is_for_new_entries: bool,
    /// Prevents concurrent syncs of this file. Of two concurrent syncs, only one might see an I/O error, while the
    /// other would falsely report success.
    syncing: Mutex<()>,
}

impl LogFile {
    fn new(file: Box<dyn StoredFile>, path: &Path, directory: &Arc<Directory>) -> Self {
        let is_for_new_entries = has_extension(path, LOG);
        Self { file, directory: Arc::clone(directory), is_for_new_entries, syncing: Mutex::new(()) }
    }

    fn activate(self: &Arc<Self>) {
        if self.is_for_new_entries {
            *self.directory.active.lock() = Arc::downgrade(self);
        }
    }
}

impl Handle for LogFile {
    fn truncate(&self, offset: usize) -> io::Result<()> {
        self.file.set_length(offset as u64)
    }

    fn file_size(&self) -> io::Result<usize> {
        usize::try_from(self.file.length()?).map_err(io::Error::other)
    }

    fn sync(&self) -> io::Result<()> {
        let _alone = self.syncing.lock();
        self.file.sync()?;
        if self.directory.has_new_names.swap(false, Ordering::AcqRel) {
            self.directory.storage.sync_directory(&self.directory.path)?;
        }
        Ok(())
    }
}

/// A position in a file.
pub(super) struct Cursor {
    file: Arc<LogFile>,
    offset: u64,
}

impl Read for Cursor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.file.read_at(buffer, self.offset)?;
        self.offset += read as u64;
        Ok(read)
    }
}

impl Write for Cursor {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.activate();
        self.file.file.write_at(bytes, self.offset).map_err(|error| match error.kind() {
            io::ErrorKind::StorageFull => io::Error::new(io::ErrorKind::StorageFull, FULL),
            _ => error,
        })?;
        self.offset += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for Cursor {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let target = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::Current(by) => self.offset.checked_add_signed(by),
            SeekFrom::End(by) => self.file.file.length()?.checked_add_signed(by),
        };
        self.offset = target.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.offset)
    }
}

impl WriteExt for Cursor {
    fn truncate(&mut self, offset: usize) -> io::Result<()> {
        self.file.file.set_length(offset as u64)?;
        self.offset = offset as u64;
        Ok(())
    }

    fn allocate(&mut self, offset: usize, size: usize) -> io::Result<()> {
        self.file.file.allocate(offset as u64, size as u64)
    }
}
