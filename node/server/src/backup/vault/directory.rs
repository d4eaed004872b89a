//! Lists a vault that is a local directory. The listing of `object_store` is not used, since it fails at the first name
//! that it cannot represent, such as the `Icon\r` files of macOS.

use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use anyhow::Context as _;
use kvarter_conventions::time::SECOND_US;

use super::Object;
use crate::backup::manifest::{self, MANIFESTS};
use crate::backup::state;

/// Lists the files at or below `path`, with names relative to `root`. Follows symbolic links, and does blocking I/O.
///
/// In the folders for backup manifests and shard state, an unrelated entry that cannot be read is listed as an empty
/// file instead of causing an error.
pub(super) fn objects(root: &Path, path: &Path) -> anyhow::Result<Vec<Object>> {
    let folder = path.strip_prefix(root)?.to_string_lossy();
    let mut found = walk(root, path, folder == MANIFESTS || folder.starts_with(state::FOLDER_PREFIX))?;
    found.retain(|object| !is_unfinished(&object.name));
    Ok(found)
}

/// Lists the names of the entries in `path`, without opening them. Only a directory has any.
pub(super) fn entries(path: &Path) -> io::Result<Vec<String>> {
    match std::fs::read_dir(path) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(Vec::new()),
        entries => entries?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect(),
    }
}

/// Deletes what interrupted writes have left below `path`, and lists the other files. A write that is going on there
/// then fails.
pub(super) fn tidy(root: &Path, path: &Path) -> anyhow::Result<Vec<Object>> {
    let mut found = walk(root, path, false)?;
    for object in found.extract_if(.., |object| is_unfinished(&object.name)) {
        match std::fs::remove_file(root.join(&object.name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            removed => removed.context(object.name)?,
        }
    }
    Ok(found)
}

fn walk(root: &Path, path: &Path, tolerates_foreign: bool) -> anyhow::Result<Vec<Object>> {
    let named = || path.display().to_string();
    let metadata = match std::fs::metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        metadata => metadata.with_context(named)?,
    };
    let mut found = Vec::new();
    let name = path.strip_prefix(root)?.to_string_lossy().into_owned();
    if metadata.is_dir() {
        let entries: io::Result<Vec<_>> = std::fs::read_dir(path).and_then(Iterator::collect);
        for entry in entries.with_context(named)? {
            let name = format!("{name}/{}", entry.file_name().to_string_lossy());
            match walk(root, &entry.path(), false) {
                Err(_unreadable)
                    if tolerates_foreign && manifest::number_of(&name).is_none() && !state::is_piece(&name) =>
                {
                    found.push(Object { name, bytes: 0, modified_us: 0 });
                }
                below => found.extend(below?),
            }
        }
    } else if metadata.is_file() {
        let modified_us = metadata.mtime().saturating_mul(SECOND_US).saturating_add(metadata.mtime_nsec() / 1_000);
        found.push(Object { name, bytes: metadata.len(), modified_us });
    }
    Ok(found)
}

/// Whether `name` is a temporary file of `object_store`, which writes to `NAME#1` and then renames it.
fn is_unfinished(name: &str) -> bool {
    name.rsplit_once('#').is_some_and(|(_, attempt)| attempt.parse::<u64>().is_ok())
}
