//! A watched folder on a file system. All calls block.
//!
//! Outsiders write to this directory, so no symbolic link in it is followed. A link could otherwise make the connector
//! quote one of the server's secrets as the reason for a refusal.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use anyhow::ensure;
use kvarter_conventions::time::SECOND_US;
use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;

use super::FolderEntry;

pub(super) fn list(root: &Path, subfolder: &str) -> anyhow::Result<Vec<FolderEntry>> {
    let subfolder = Path::new(subfolder);
    let mut entries = Vec::new();
    if has_subfolder(root, subfolder)? {
        for item in fs::read_dir(root.join(subfolder))? {
            entries.extend(entry(root, &subfolder.join(item?.file_name()))?);
        }
    }
    Ok(entries)
}

pub(super) fn entry(root: &Path, path: &Path) -> anyhow::Result<Option<FolderEntry>> {
    let micros = |seconds: i64, nanos: i64| seconds.saturating_mul(SECOND_US).saturating_add(nanos / 1_000);
    Ok(if_present(fs::symlink_metadata(root.join(path)))?.map(|metadata| FolderEntry {
        path: path.to_owned(),
        is_file: metadata.is_file(),
        has_unusable_key: false,
        bytes: metadata.len(),
        modified_us: micros(metadata.mtime(), metadata.mtime_nsec()),
        placed_us: micros(metadata.ctime(), metadata.ctime_nsec()),
        tag: String::new(),
    }))
}

pub(super) fn download(root: &Path, entry: &FolderEntry, mut target: &File) -> anyhow::Result<bool> {
    // The file may have been replaced by a link or a pipe since it was listed.
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let source = match rustix::fs::open(root.join(&entry.path), flags, Mode::empty()) {
        Err(Errno::ACCESS | Errno::PERM) => return Ok(false),
        opened => File::from(opened?),
    };
    io::copy(&mut source.take(entry.bytes), &mut target)?;
    Ok(true)
}

pub(super) fn write(root: &Path, path: &Path, text: &str) -> anyhow::Result<()> {
    create_subfolder_of(root, path)?;
    let path = root.join(path);
    delete(&path)?;
    Ok(File::create_new(path)?.write_all(text.as_bytes())?)
}

pub(super) fn rename(root: &Path, from: &Path, to: &Path) -> anyhow::Result<()> {
    create_subfolder_of(root, to)?;
    Ok(fs::rename(root.join(from), root.join(to))?)
}

pub(super) fn delete(path: &Path) -> anyhow::Result<()> {
    Ok(if_present(fs::remove_file(path)).map(drop)?)
}

/// The folder itself is never created, since a missing one may be a mount that has failed.
fn create_subfolder_of(root: &Path, path: &Path) -> anyhow::Result<()> {
    if let Some(subfolder) = path.parent()
        && !has_subfolder(root, subfolder)?
    {
        fs::create_dir(root.join(subfolder))?;
    }
    Ok(())
}

/// An empty `subfolder` is the folder itself, which may be a link.
fn has_subfolder(root: &Path, subfolder: &Path) -> anyhow::Result<bool> {
    if subfolder.as_os_str().is_empty() {
        return Ok(true);
    }
    let Some(metadata) = if_present(fs::symlink_metadata(root.join(subfolder)))? else { return Ok(false) };
    ensure!(metadata.is_dir(), "`{}` is a file or a link instead of a directory: remove it", subfolder.display());
    Ok(true)
}

fn if_present<T>(outcome: io::Result<T>) -> io::Result<Option<T>> {
    match outcome {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        outcome => outcome.map(Some),
    }
}
