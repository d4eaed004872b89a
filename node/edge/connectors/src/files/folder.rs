//! The watched folder, which is a [`directory`] or a path in an object store, a [`bucket`].
//!
//! Paths are relative to the folder. Errors name neither the folder nor the file, so the caller adds them.

mod bucket;
mod directory;
mod pages;
#[cfg(test)]
mod tests;

use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use kvarter_kit::part::place;
use kvarter_kit::printable;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use url::Url;

use self::bucket::Bucket;

/// A call to a directory that takes this long has met a dead mount. It is enough to copy the largest file at 1 MB/s.
const DIRECTORY_TIMEOUT: Duration = Duration::from_mins(10);
/// The longest name that file systems allow, which is also the longest title of an import.
const NAME_BYTES: usize = 255;

pub(super) enum Folder {
    Directory(PathBuf),
    Bucket(Bucket),
}

/// Something in the folder, as it was at one moment. Two entries are equal only if nothing has touched it in between.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct FolderEntry {
    pub(super) path: PathBuf,
    /// False for subfolders, links and pipes.
    pub(super) is_file: bool,
    /// Whether it is an object that cannot be read because of its key. `path` is then that whole key.
    pub(super) has_unusable_key: bool,
    pub(super) bytes: u64,
    /// When its content was written. A sender can set this time.
    pub(super) modified_us: i64,
    /// When it was last written or moved. A sender cannot set this time.
    pub(super) placed_us: i64,
    /// An object's `ETag`, since stores give times only in seconds. Empty in a directory.
    pub(super) tag: String,
}

impl FolderEntry {
    /// Some stores round the time in a listing, and cut it off for a single object. So a tag decides if there is one.
    fn is_same_as(&self, other: &Self) -> bool {
        if self.tag.is_empty() || other.tag.is_empty() { self == other } else { self.tag == other.tag }
    }

    /// Its name for people, in UTF-8 and without control characters.
    pub(super) fn name(&self) -> String {
        if self.has_unusable_key {
            return printable(&format!("\"{}\"", self.path.to_string_lossy().escape_debug()), NAME_BYTES);
        }
        printable(&self.path.file_name().unwrap_or_default().to_string_lossy(), NAME_BYTES)
    }
}

impl Folder {
    /// Touches neither the disk nor the network.
    pub(super) fn open(location: &str) -> anyhow::Result<Self> {
        place::check("folder", location).map_err(|fault| anyhow!(fault.cause))?;
        match place::directory(location) {
            Some(directory) => Ok(Self::Directory(directory.to_owned())),
            None => Ok(Self::Bucket(Bucket::open(&Url::parse(location)?, &Vec::from_iter(std::env::vars()))?)),
        }
    }

    pub(super) fn is_directory(&self) -> bool {
        matches!(self, Self::Directory(_))
    }

    /// Checks that the folder can be listed, and that files can be moved if it is a directory.
    pub(super) async fn probe(&self) -> anyhow::Result<()> {
        self.list("").await.with_context(|| format!("{self} cannot be listed"))?;
        match self {
            Self::Directory(root) => blocking(root, place::try_writing).await,
            Self::Bucket(_) => Ok(()),
        }
    }

    /// Lists a subfolder, or the folder itself if `subfolder` is empty. A subfolder that does not exist has no entries.
    pub(super) async fn list(&self, subfolder: &'static str) -> anyhow::Result<Vec<FolderEntry>> {
        match self {
            Self::Directory(root) => blocking(root, move |root| directory::list(root, subfolder)).await,
            Self::Bucket(bucket) => Box::pin(bucket.list(subfolder)).await,
        }
    }

    pub(super) async fn entry(&self, path: &Path) -> anyhow::Result<Option<FolderEntry>> {
        let path = path.to_owned();
        match self {
            Self::Directory(root) => blocking(root, move |root| directory::entry(root, &path)).await,
            Self::Bucket(bucket) => Box::pin(bucket.entry(&path)).await,
        }
    }

    /// Whether `entry` is still there, and has not been touched.
    pub(super) async fn has(&self, entry: &FolderEntry) -> anyhow::Result<bool> {
        Ok(self.entry(&entry.path).await?.is_some_and(|present| present.is_same_as(entry)))
    }

    /// Writes at most `entry.bytes` of a file to `target`. Returns `false` if the file's own permissions forbid reading it.
    pub(super) async fn download(&self, entry: &FolderEntry, target: Arc<File>) -> anyhow::Result<bool> {
        let entry = entry.clone();
        match self {
            Self::Directory(root) => blocking(root, move |root| directory::download(root, &entry, &target)).await,
            Self::Bucket(bucket) => Box::pin(bucket.download(&entry, &target)).await.map(|()| true),
        }
    }

    /// Creates the subfolder of `path` if necessary, and replaces a file that is there.
    pub(super) async fn write(&self, path: &Path, text: String) -> anyhow::Result<()> {
        let path = path.to_owned();
        match self {
            Self::Directory(root) => blocking(root, move |root| directory::write(root, &path, &text)).await,
            Self::Bucket(bucket) => Box::pin(bucket.write(&path, text)).await,
        }
    }

    /// Creates the subfolder of `to` if necessary, and replaces a file that is there.
    pub(super) async fn rename(&self, from: &Path, to: &Path) -> anyhow::Result<()> {
        let from = from.to_owned();
        let to = to.to_owned();
        match self {
            Self::Directory(root) => blocking(root, move |root| directory::rename(root, &from, &to)).await,
            Self::Bucket(bucket) => Box::pin(bucket.rename(&from, &to)).await,
        }
    }

    pub(super) async fn delete(&self, path: &Path) -> anyhow::Result<()> {
        let path = path.to_owned();
        match self {
            Self::Directory(root) => blocking(root, move |root| directory::delete(&root.join(path))).await,
            Self::Bucket(bucket) => Box::pin(bucket.delete(&path)).await,
        }
    }
}

/// It shows no secret.
impl fmt::Display for Folder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Directory(root) => write!(f, "{}", root.display()),
            Self::Bucket(bucket) => f.write_str(&bucket.address),
        }
    }
}

/// Runs `call` on another thread, so that the connector keeps its lease and reports its health meanwhile.
async fn blocking<T: Send + 'static>(
    root: &Path,
    call: impl FnOnce(&Path) -> anyhow::Result<T> + Send + 'static,
) -> anyhow::Result<T> {
    let root = root.to_owned();
    let answer = timeout(DIRECTORY_TIMEOUT, spawn_blocking(move || call(&root))).await;
    answer.context("its storage does not answer")??
}
