//! A storage in memory that can simulate a power cut, for simulations and tests. Start at [`MemoryStorage::new`].
//!
//! It uses no thread and no clock. `ports/memory/disk.rs` decides what happens to unsynced data,
//! `ports/memory/image.rs` has the stored data. A hook that is called before every operation can inject faults.
//!
//! [`SimulatedHost`] adds the other ports, for tests of whole clusters in tokio's paused time.

mod clock;
mod disk;
mod host;
mod image;
mod network;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;

use super::storage::{Batch, Database, DatabaseError, Listing, Space, Storage, StoredFile, Tree, read_to_end};
pub use clock::SimulatedClock;
use disk::Disk;
pub use host::SimulatedHost;
use image::Node;
pub use image::Operation;
pub use network::MemoryNetwork;

type Hook = Arc<dyn Fn(&Operation) -> io::Result<()> + Send + Sync>;

/// A disk in memory. Clones share it.
#[derive(Clone)]
pub struct MemoryStorage(Arc<Shared>);

struct Shared {
    blocks: bool,
    disk: Mutex<Disk>,
    settings: Mutex<Settings>,
}

#[derive(Clone, Default)]
struct Settings {
    capacity: Option<u64>,
    sync_time: Duration,
    hook: Option<Hook>,
    failed: Option<String>,
    is_dead: bool,
}

impl MemoryStorage {
    /// Creates an empty disk of unlimited size whose calls return at once.
    pub fn new() -> Self {
        Self::of(false, Disk::default(), Settings::default())
    }

    /// Creates an empty disk of unlimited size that is used like a real one, from threads that may block. A hook may
    /// therefore block, too.
    pub fn blocking() -> Self {
        Self::of(true, Disk::default(), Settings::default())
    }

    fn of(blocks: bool, disk: Disk, settings: Settings) -> Self {
        Self(Arc::new(Shared { blocks, disk: Mutex::new(disk), settings: Mutex::new(settings) }))
    }

    /// Returns the disk as it would be found after a power cut now. Synced data is kept. Unsynced data is kept, torn or
    /// lost, depending on `seed`. The new disk has the same capacity and sync time, and no hook.
    ///
    /// The old disk still works, for a process that has not noticed the power cut yet. But [`Storage::is_alive`]
    /// returns false for it, which tells the process that its syncs are no longer durable.
    #[must_use]
    pub fn crash(&self, seed: u64) -> Self {
        // Mark the disk as dead before copying it, so that the copy has everything that was synced while it was alive.
        self.0.settings.lock().is_dead = true;
        self.again(self.0.disk.lock().after_power_cut(seed))
    }

    /// The disk as it is found after only the process dies at this moment: all written data is there, synced or not.
    #[must_use]
    pub fn kill(&self) -> Self {
        self.0.settings.lock().is_dead = true;
        self.again(self.0.disk.lock().after_death())
    }

    /// A copy of the disk now; this one remains usable.
    #[must_use]
    pub fn copy(&self) -> Self {
        self.again(self.0.disk.lock().after_death())
    }

    fn again(&self, disk: Disk) -> Self {
        let settings = self.0.settings.lock();
        let (capacity, sync_time) = (settings.capacity, settings.sync_time);
        Self::of(self.0.blocks, disk, Settings { capacity, sync_time, ..Settings::default() })
    }

    /// Total capacity in bytes; `None`: unlimited.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.0.settings.lock().capacity = bytes;
    }

    /// Used bytes.
    pub fn used(&self) -> u64 {
        self.0.disk.lock().used()
    }

    /// Duration of each sync of the log from now on. Has no effect on a blocking disk, where the hook can wait instead.
    pub fn set_sync_time(&self, time: Duration) {
        self.0.settings.lock().sync_time = time;
    }

    /// Installs `hook`, which is called before every disk operation, on the same thread. If the hook returns an error,
    /// the operation fails with that error and has no effect. The hook is no longer called once the node has asked to
    /// exit (see [`MemoryStorage::failure`]).
    pub fn set_hook(&self, hook: impl Fn(&Operation) -> io::Result<()> + Send + Sync + 'static) {
        self.0.settings.lock().hook = Some(Arc::new(hook));
    }

    pub fn remove_hook(&self) {
        self.0.settings.lock().hook = None;
    }

    /// Returns why the simulated node has asked to exit, or `None` if it has not. A test should drop a node that has.
    pub fn failure(&self) -> Option<String> {
        self.0.settings.lock().failed.clone()
    }

    /// Executes a disk operation on this disk. A test can use this to replay operations recorded on another disk.
    pub fn make(&self, operation: Operation) -> io::Result<()> {
        let (hook, capacity) = {
            let settings = self.0.settings.lock();
            // Skip the hook once the node has asked to exit: a real process would be gone by now, so no more faults are
            // injected.
            (settings.hook.clone().filter(|_| settings.failed.is_none()), settings.capacity)
        };
        if let Some(hook) = hook {
            hook(&operation)?;
        }
        self.0.disk.lock().make(operation, capacity)
    }

    /// Flips a bit in each occurrence of `needle` in the files of `directory`, like the decay of an old disk, and
    /// returns the number of occurrences. Also damages synced data.
    pub fn damage(&self, directory: &Path, needle: &[u8]) -> io::Result<usize> {
        let files = self.0.disk.lock().files_in(directory);
        let mut found = 0;
        for name in files {
            let file = Storage::open(self, &directory.join(name))?;
            let bytes = read_to_end(&*file)?;
            for (offset, _) in bytes.windows(needle.len()).enumerate().filter(|(_, window)| *window == needle) {
                file.write_at(&[bytes[offset] ^ 1], offset as u64)?;
                found += 1;
            }
        }
        Ok(found)
    }
}

impl Default for MemoryStorage {
    fn default() -> Self {
        Self::new()
    }
}

impl Storage for MemoryStorage {
    fn blocks(&self) -> bool {
        self.0.blocks
    }

    fn sync_time(&self) -> Duration {
        self.0.settings.lock().sync_time
    }

    fn create_directory(&self, directory: &Path) -> io::Result<()> {
        let missing: Vec<&Path> = {
            let disk = self.0.disk.lock();
            directory.ancestors().take_while(|above| disk.node(above).is_none()).collect()
        };
        for path in missing.into_iter().rev() {
            self.make(Operation::MakeDirectory { path: path.to_owned() })?;
            if let Some(above) = path.parent() {
                self.make(Operation::SyncDirectory { path: above.to_owned() })?;
            }
        }
        Ok(())
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        Ok(self.0.disk.lock().node(path).is_some())
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn StoredFile>> {
        let file = self.0.disk.lock().open(path)?;
        Ok(Box::new(MemoryFile { storage: self.clone(), file, path: path.into() }))
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn StoredFile>> {
        if !self.exists(path)? {
            self.make(Operation::CreateFile { path: path.to_owned() })?;
        }
        self.open(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.make(Operation::Rename { from: from.to_owned(), to: to.to_owned() })
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.make(Operation::Remove { path: path.to_owned() })
    }

    fn sync_directory(&self, directory: &Path) -> io::Result<()> {
        self.make(Operation::SyncDirectory { path: directory.to_owned() })
    }

    /// Mirrors the file names of `directory` as empty files in a real temporary directory.
    fn listing(&self, directory: &Path) -> io::Result<Listing> {
        let scratch = tempfile::tempdir()?;
        for name in self.0.disk.lock().files_in(directory) {
            std::fs::File::create(scratch.path().join(name))?;
        }
        Ok(Listing { directory: scratch.path().to_owned(), held: Some(Box::new(scratch)) })
    }

    fn open_database(&self, directory: &Path) -> Result<Arc<dyn Database>, DatabaseError> {
        if !self.exists(directory)? {
            self.make(Operation::CreateDatabase { path: directory.to_owned() })?;
        }
        if let Some(above) = directory.parent() {
            self.sync_directory(above)?;
        }
        match self.0.disk.lock().node(directory) {
            Some(Node::Database(database)) => {
                Ok(Arc::new(MemoryDatabase { storage: self.clone(), database, path: directory.into() }))
            }
            _ => Err(DatabaseError::Damaged(format!("{} is no database", directory.display()))),
        }
    }

    fn space(&self, _directory: &Path) -> io::Result<Space> {
        let total = self.0.settings.lock().capacity.unwrap_or(u64::MAX);
        Ok(Space { free: total.saturating_sub(self.used()), total })
    }

    fn is_alive(&self) -> bool {
        !self.0.settings.lock().is_dead
    }

    fn fail(&self, reason: &str) {
        tracing::error!(reason, "the content of the simulated disk is unknown: its process must end");
        let mut settings = self.0.settings.lock();
        settings.is_dead = true;
        settings.failed.get_or_insert_with(|| reason.to_owned());
    }
}

struct MemoryFile {
    storage: MemoryStorage,
    file: u64,
    /// The path under which the file was opened.
    path: Arc<Path>,
}

impl StoredFile for MemoryFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.storage.0.disk.lock().read(self.file, buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let (path, bytes) = (Arc::clone(&self.path), Bytes::copy_from_slice(bytes));
        self.storage.make(Operation::Write { path, file: self.file, offset, bytes })
    }

    fn length(&self) -> io::Result<u64> {
        self.storage.0.disk.lock().length(self.file)
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        self.storage.make(Operation::SetLength { path: Arc::clone(&self.path), file: self.file, length })
    }

    fn allocate(&self, offset: u64, length: u64) -> io::Result<()> {
        let end = offset + length;
        if self.length()? < end { self.set_length(end) } else { Ok(()) }
    }

    fn sync(&self) -> io::Result<()> {
        self.storage.make(Operation::Sync { path: Arc::clone(&self.path), file: self.file })
    }
}

impl Drop for MemoryFile {
    fn drop(&mut self) {
        self.storage.0.disk.lock().close(self.file);
    }
}

struct MemoryDatabase {
    storage: MemoryStorage,
    database: u64,
    path: Arc<Path>,
}

impl Database for MemoryDatabase {
    fn tree(&self, name: &str) -> Result<Box<dyn Tree>, DatabaseError> {
        let (storage, path) = (self.storage.clone(), Arc::clone(&self.path));
        Ok(Box::new(MemoryTree { storage, database: self.database, path, name: name.to_owned() }))
    }

    fn tree_names(&self) -> Vec<String> {
        self.storage.0.disk.lock().tree_names(self.database)
    }

    fn flush(&self) -> Result<(), DatabaseError> {
        Ok(self.storage.make(Operation::Flush { path: Arc::clone(&self.path), database: self.database })?)
    }
}

struct MemoryTree {
    storage: MemoryStorage,
    database: u64,
    path: Arc<Path>,
    name: String,
}

impl Tree for MemoryTree {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, DatabaseError> {
        Ok(self.storage.0.disk.lock().get(self.database, &self.name, key))
    }

    fn scan<'a>(&'a self, prefix: &[u8]) -> Box<dyn Iterator<Item = Result<(Bytes, Bytes), DatabaseError>> + 'a> {
        Box::new(self.storage.0.disk.lock().scan(self.database, &self.name, prefix).into_iter().map(Ok))
    }

    fn apply(&self, batch: Batch) -> Result<(), DatabaseError> {
        let (path, tree) = (Arc::clone(&self.path), self.name.clone());
        Ok(self.storage.make(Operation::Apply { path, database: self.database, tree, batch })?)
    }
}

/// The parent directory of `path`.
fn directory_of(path: &Path) -> PathBuf {
    path.parent().map(Path::to_owned).unwrap_or_default()
}

#[cfg(test)]
mod tests;
