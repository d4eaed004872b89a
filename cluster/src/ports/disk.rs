//! The storage port on a real disk, with `sled` as its database.
//!
//! Three properties of `sled` shape this module:
//!
//! - Its own flush is not durable, so [`SledDatabase`] syncs the database file itself.
//! - It puts a leaf that is larger than a quarter of a segment into a separate file, which is never synced. A leaf has
//!   up to 17 values, hence the large segments and the size limit for the values of a [`Tree`].
//! - It reuses segments as soon as it believes their replacements to be durable, except within the current batch.
//!   Callers must therefore flush after each batch.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use self::direct::DirectFile;
use super::storage::{Batch, Database, DatabaseError, Listing, Space, Storage, StoredFile, Tree};

mod direct;

/// Number of extra reads of each key, which make `sled` evict cached leaves sooner. Each of the 256 parts of its cache
/// evicts only after 64 accesses, so one pass over the database would leave up to 16,000 leaves in memory.
const EVICTING_READS: usize = 8;

pub(super) struct DiskStorage;

impl Storage for DiskStorage {
    fn blocks(&self) -> bool {
        true
    }

    fn create_directory(&self, directory: &Path) -> io::Result<()> {
        let is_missing = |path: &&Path| !path.as_os_str().is_empty() && !path.exists();
        let missing = directory.ancestors().take_while(is_missing).count();
        fs::create_dir_all(directory)?;
        directory.ancestors().skip(1).take(missing).try_for_each(|above| self.sync_directory(above))
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        path.try_exists()
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn StoredFile>> {
        Ok(Box::new(OpenOptions::new().read(true).write(true).open(path)?))
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn StoredFile>> {
        Ok(Box::new(OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?))
    }

    fn create_for_appending(&self, path: &Path) -> io::Result<Box<dyn StoredFile>> {
        match DirectFile::create_new(path)? {
            Some(file) => Ok(Box::new(file)),
            None => self.create(path),
        }
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
    }

    fn sync_directory(&self, directory: &Path) -> io::Result<()> {
        // The parent of a relative path with one component is the empty path, which means the current directory.
        let directory = if directory.as_os_str().is_empty() { Path::new(".") } else { directory };
        File::open(directory)?.sync_all()
    }

    fn listing(&self, directory: &Path) -> io::Result<Listing> {
        Ok(Listing { directory: directory.to_owned(), held: None })
    }

    fn open_database(&self, directory: &Path) -> Result<Arc<dyn Database>, DatabaseError> {
        let database = open_sled(directory).map_err(DatabaseError::from)?;
        self.sync_directory(directory)?;
        if let Some(above) = directory.parent() {
            self.sync_directory(above)?;
        }
        Ok(Arc::new(SledDatabase { database, file: directory.join("db") }))
    }

    fn space(&self, directory: &Path) -> io::Result<Space> {
        let statistics = rustix::fs::statvfs(directory)?;
        Ok(Space { free: statistics.f_bavail * statistics.f_frsize, total: statistics.f_blocks * statistics.f_frsize })
    }

    fn fail(&self, reason: &str) {
        tracing::error!(reason, "the content of the disk is unknown: the process exits");
        std::process::abort();
    }
}

impl StoredFile for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            match std::os::unix::fs::FileExt::read_at(self, &mut buffer[filled..], offset + filled as u64) {
                Ok(0) => break,
                Ok(read) => filled += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(filled)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.write_all_at(bytes, offset)
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        self.set_len(length)
    }

    fn allocate(&self, offset: u64, length: u64) -> io::Result<()> {
        match rustix::fs::fallocate(self, rustix::fs::FallocateFlags::empty(), offset, length) {
            Ok(()) | Err(rustix::io::Errno::OPNOTSUPP) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_data()
    }
}

struct SledDatabase {
    database: sled::Db,
    file: PathBuf,
}

impl Database for SledDatabase {
    fn tree(&self, name: &str) -> Result<Box<dyn Tree>, DatabaseError> {
        Ok(Box::new(self.database.open_tree(name)?))
    }

    fn tree_names(&self) -> Vec<String> {
        self.database.tree_names().iter().map(|name| String::from_utf8_lossy(name).into_owned()).collect()
    }

    fn flush(&self) -> Result<(), DatabaseError> {
        self.database.flush()?;
        Ok(File::open(&self.file)?.sync_data()?)
    }
}

impl Tree for sled::Tree {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, DatabaseError> {
        Ok(sled::Tree::get(self, key)?.map(Bytes::from_owner))
    }

    fn scan<'a>(&'a self, prefix: &[u8]) -> Box<dyn Iterator<Item = Result<(Bytes, Bytes), DatabaseError>> + 'a> {
        Box::new(self.scan_prefix(prefix).map(|item| {
            let (key, value) = item?;
            evict(self, &key)?;
            Ok((Bytes::from_owner(key), Bytes::from_owner(value)))
        }))
    }

    fn apply(&self, batch: Batch) -> Result<(), DatabaseError> {
        let mut changes = sled::Batch::default();
        let mut keys = Vec::with_capacity(batch.len());
        for (key, value) in batch {
            match value {
                Some(value) => changes.insert(&*key, value),
                None => changes.remove(&*key),
            }
            keys.push(key);
        }
        self.apply_batch(changes)?;
        keys.iter().try_for_each(|key| evict(self, key))?;
        collect_garbage(keys.len());
        Ok(())
    }
}

/// Makes `sled` evict other leaves from its cache, by reading `key` several more times.
fn evict(tree: &sled::Tree, key: &[u8]) -> sled::Result<()> {
    (0..EVICTING_READS).try_for_each(|_| tree.contains_key(key).map(drop))
}

/// Frees the old versions of the tree nodes that `sled` has changed, which take several times the memory of a batch. By
/// itself `sled` frees them only during later calls, and there are none until the next checkpoint.
fn collect_garbage(changes: usize) {
    // Crossbeam's epoch-based collector can free an object only two rounds after its deletion was requested.
    const ROUNDS_MIN: usize = 4;
    // A round of the collector frees up to 512 objects, and each change leaves a few behind.
    const CHANGES_PER_ROUND: usize = 16;
    for _ in 0..ROUNDS_MIN + changes / CHANGES_PER_ROUND {
        crossbeam_epoch::pin().flush();
    }
}

/// Opens the database and reads all of it: `sled` detects some damage only when reading, and then may panic.
fn open_sled(directory: &Path) -> sled::Result<sled::Db> {
    let open = || {
        let database = sled::Config::new()
            .path(directory)
            .flush_every_ms(None)
            .cache_capacity(16 << 20)
            .segment_size(8 << 20)
            .mode(sled::Mode::HighThroughput)
            .open()?;
        for name in database.tree_names() {
            let tree = database.open_tree(name)?;
            for key in tree.iter().keys() {
                evict(&tree, &key?)?;
            }
        }
        Ok(database)
    };
    let panicked = |_panic| Err(sled::Error::ReportableBug("it panicked".to_owned()));
    std::panic::catch_unwind(open).unwrap_or_else(panicked)
}

impl From<sled::Error> for DatabaseError {
    fn from(error: sled::Error) -> Self {
        match error {
            sled::Error::Io(error) => Self::Io(error),
            // These errors mean that the stored bytes are damaged. They do not come from the disk or from another
            // process.
            sled::Error::Corruption { .. } | sled::Error::Unsupported(_) | sled::Error::ReportableBug(_) => {
                Self::Damaged(error.to_string())
            }
            sled::Error::CollectionNotFound(_) => Self::Io(io::Error::other(error)),
        }
    }
}
