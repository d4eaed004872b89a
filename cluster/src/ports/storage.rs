//! The storage port: what survives the process, in files and the database of the checkpoints.
//!
//! It has two implementations: a real disk (`ports/disk.rs`) and a simulated one (`ports/memory.rs`). In both, a power
//! cut may lose data that is not synced, in any order.

use std::any::Any;
use std::io;
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use bytes::Bytes;

/// Niceness of low-priority threads: beside other threads they get a tenth of a processor.
const NICENESS: i32 = 10;

/// Stores files and databases under paths.
pub trait Storage: Send + Sync + 'static {
    /// Whether calls to this storage block the thread, as on a real disk. Calls to a storage that does not block need
    /// no separate thread, and [`Storage::sync_time`] returns the simulated duration of its syncs.
    fn blocks(&self) -> bool;

    /// For a simulated disk whose calls do not block: how long the next sync of the log should appear to take on
    /// tokio's clock.
    fn sync_time(&self) -> Duration {
        Duration::ZERO
    }

    /// Creates `directory` and its parents where they are missing. Durable on return.
    fn create_directory(&self, directory: &Path) -> io::Result<()>;

    fn exists(&self, path: &Path) -> io::Result<bool>;

    /// The file at `path`; `NotFound` if there is none.
    fn open(&self, path: &Path) -> io::Result<Box<dyn StoredFile>>;

    /// The file at `path`, created if there is none. Its name is durable once its directory is synced.
    fn create(&self, path: &Path) -> io::Result<Box<dyn StoredFile>>;

    /// Like [`Storage::create`], for a file that is written sequentially and rarely read.
    fn create_for_appending(&self, path: &Path) -> io::Result<Box<dyn StoredFile>> {
        self.create(path)
    }

    /// Renames a file or a database within its directory, replacing an existing one. Durable once the directory is
    /// synced.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file or a database. Durable once its directory is synced.
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Makes the names in `directory` durable.
    fn sync_directory(&self, directory: &Path) -> io::Result<()>;

    /// Returns a real directory with the same file names as `directory`, for libraries that list directories without
    /// this port.
    fn listing(&self, directory: &Path) -> io::Result<Listing>;

    /// Opens or creates the database in `directory`, whose name is durable on return. Detects damage as far as
    /// possible.
    fn open_database(&self, directory: &Path) -> Result<Arc<dyn Database>, DatabaseError>;

    /// Free and total space of the disk with `directory`.
    fn space(&self, directory: &Path) -> io::Result<Space>;

    /// Whether the syncs so far were really durable. This is false only after a simulated power cut, when the process
    /// keeps running on its old disk. It must acknowledge nothing then, so it checks this after each sync.
    fn is_alive(&self) -> bool {
        true
    }

    /// Ends the process after a disk error, since the content of the disk is unknown and nothing may be acknowledged
    /// any more. On a simulated disk this returns, and the test ends the process.
    fn fail(&self, reason: &str);
}

/// An open file. Offsets and lengths in bytes.
pub trait StoredFile: Send + Sync {
    /// Fills `buffer` from `offset` on and returns the bytes read: fewer than requested only at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;

    /// Writes all of `bytes`. After an error some of them may be written.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;

    fn length(&self) -> io::Result<u64>;

    fn set_length(&self, length: u64) -> io::Result<()>;

    /// Reserves `length` bytes from `offset` on and extends the file accordingly, if the file system can do that.
    fn allocate(&self, offset: u64, length: u64) -> io::Result<()>;

    /// Makes written data and the length durable.
    fn sync(&self) -> io::Result<()>;
}

/// Ordered maps of bytes, called trees, each with a name.
pub trait Database: Send + Sync + 'static {
    /// The tree `name`, created if there is none.
    fn tree(&self, name: &str) -> Result<Box<dyn Tree>, DatabaseError>;

    /// The names of the trees. Empty ones may be missing.
    fn tree_names(&self) -> Vec<String>;

    /// Makes all applied batches of all trees durable.
    fn flush(&self) -> Result<(), DatabaseError>;
}

/// A tree of a database. Its values must not exceed 96 KiB.
pub trait Tree: Send {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, DatabaseError>;

    /// All entries whose keys start with `prefix`, in order.
    fn scan<'a>(&'a self, prefix: &[u8]) -> Box<dyn Iterator<Item = Result<(Bytes, Bytes), DatabaseError>> + 'a>;

    /// Changes all keys of `batch` or none, even in a power cut.
    fn apply(&self, batch: Batch) -> Result<(), DatabaseError>;
}

/// Keys with their new values; `None` removes a key.
pub type Batch = Vec<(Vec<u8>, Option<Vec<u8>>)>;

/// Why a call to a database failed.
#[derive(Debug, thiserror::Error)]
pub enum DatabaseError {
    /// The database's content is damaged, and cannot be relied on.
    #[error("damaged: {0}")]
    Damaged(String),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// A real directory that exists as long as this value.
pub struct Listing {
    pub directory: PathBuf,
    /// Deletes the directory when dropped, if it is temporary.
    pub held: Option<Box<dyn Any + Send + Sync>>,
}

/// Free and total space of a disk, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Space {
    /// Space that this process may still use.
    pub free: u64,
    pub total: u64,
}

/// All bytes of `file`.
pub(crate) fn read_to_end(file: &dyn StoredFile) -> io::Result<Vec<u8>> {
    let length = usize::try_from(file.length()?).map_err(io::Error::other)?;
    let mut bytes = vec![0; length];
    let read = file.read_at(&mut bytes, 0)?;
    bytes.truncate(read);
    Ok(bytes)
}

/// Runs `calls` to `storage` on a blocking thread. If the runtime stops before they begin, this never returns instead
/// of failing, since the caller is about to stop too and the disk has not failed.
pub(crate) async fn off_threads<T: Send + 'static>(
    storage: &dyn Storage,
    calls: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    if !storage.blocks() {
        return Ok(calls());
    }
    match tokio::task::spawn_blocking(calls).await {
        Err(error) if error.is_cancelled() => std::future::pending().await,
        made => made.map_err(io::Error::other),
    }
}

/// Runs low-priority `calls` to `storage` on a thread with low priority, and waits for it.
pub(crate) fn in_no_hurry<T: Send>(storage: &dyn Storage, calls: impl Fn() -> T + Sync) -> T {
    if !storage.blocks() {
        return calls();
    }
    let unhurried = || {
        // On Linux this permanently lowers the priority of only this thread and the threads that it starts.
        if let Err(error) = rustix::process::nice(NICENESS) {
            tracing::debug!(%error, "low-priority work runs with normal priority");
        }
        calls()
    };
    thread::scope(|scope| match thread::Builder::new().spawn_scoped(scope, unhurried) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| resume_unwind(panic)),
        // The system cannot create another thread now, so run the calls here with normal priority.
        Err(_) => calls(),
    })
}

/// Runs `calls` to `storage` on the current thread, while the runtime's other tasks move to another one.
pub(crate) fn in_place<T>(storage: &dyn Storage, calls: impl FnOnce() -> T) -> T {
    if storage.blocks() { tokio::task::block_in_place(calls) } else { calls() }
}
