//! The two directories of the checkpoint database, and how the database moves from one to the other.
//!
//! The database keeps overwritten pages in its files, so the only way to remove them is to copy the database. It cannot
//! be renamed while it is open, and does not release its lock at once when it is closed. So it alternates between
//! `state` and `state.second`. The presence of the empty file `state.use-second` selects the current directory, and
//! changes only when the copy is durable.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::journal::BATCH_CHANGES_MAX;
use crate::{Batch, Database, DatabaseError, Storage};

const SECOND: &str = "second";
const USE_SECOND: &str = "use-second";

/// Opens or creates the database. A damaged one is renamed, and an empty one replaces it.
pub(super) fn open(storage: &dyn Storage, first: &Path) -> Result<Arc<dyn Database>, DatabaseError> {
    let (current, other) = current_and_other(storage, first)?;
    if storage.exists(&other)? {
        // If the last process died during a switch, the choice of directory may not be durable yet. Sync it before
        // deleting the other copy.
        sync_names(storage, first)?;
        storage.remove(&other)?;
    }
    match storage.open_database(&current) {
        Err(DatabaseError::Damaged(reason)) => {
            let aside = damaged(first, damaged_count(storage, first)? + 1);
            storage.rename(&current, &aside)?;
            tracing::error!(directory = ?current, ?aside, reason, "the checkpoints are damaged: they are set aside");
            storage.open_database(&current)
        }
        opened => opened,
    }
}

/// Replaces `database` with a copy in the other directory. Deletes the old database, and any that were set aside as
/// damaged.
pub(super) fn rewrite(
    storage: &dyn Storage,
    first: &Path,
    database: &mut Arc<dyn Database>,
) -> Result<(), DatabaseError> {
    let (current, other) = current_and_other(storage, first)?;
    remove(storage, &other)?;
    let copy = match copy(&**database, storage, &other) {
        Ok(copy) => copy,
        Err(error) => {
            remove(storage, &other)?;
            return Err(error);
        }
    };
    if let Err(error) = switch(storage, first) {
        storage.fail(&format!("it is unknown which copy of the checkpoints counts: {error}"));
        return Err(error.into());
    }
    *database = copy;
    storage.remove(&current)?;
    for number in (1..=damaged_count(storage, first)?).rev() {
        storage.remove(&damaged(first, number))?;
    }
    Ok(sync_names(storage, first)?)
}

/// Copies `database` to a new database in `directory`. The copy is durable on return.
fn copy(database: &dyn Database, storage: &dyn Storage, directory: &Path) -> Result<Arc<dyn Database>, DatabaseError> {
    let copy = storage.open_database(directory)?;
    for name in database.tree_names() {
        let (from, to) = (database.tree(&name)?, copy.tree(&name)?);
        let mut changes = from.scan(&[]).map(|item| item.map(|(key, value)| (key.to_vec(), Some(value.to_vec()))));
        loop {
            let batch = changes.by_ref().take(BATCH_CHANGES_MAX).collect::<Result<Batch, _>>()?;
            let is_last = batch.len() < BATCH_CHANGES_MAX;
            to.apply(batch)?;
            copy.flush()?;
            if is_last {
                break;
            }
        }
    }
    Ok(copy)
}

/// Makes the other directory the current one. Durable on return.
fn switch(storage: &dyn Storage, first: &Path) -> io::Result<()> {
    let choice = first.with_extension(USE_SECOND);
    if storage.exists(&choice)? {
        storage.remove(&choice)?;
    } else {
        storage.create(&choice)?.sync()?;
    }
    sync_names(storage, first)
}

fn current_and_other(storage: &dyn Storage, first: &Path) -> io::Result<(PathBuf, PathBuf)> {
    let uses_second = storage.exists(&first.with_extension(USE_SECOND))?;
    let second = first.with_extension(SECOND);
    Ok(if uses_second { (second, first.to_owned()) } else { (first.to_owned(), second) })
}

fn damaged(first: &Path, number: u32) -> PathBuf {
    first.with_extension(format!("damaged-{number}"))
}

fn damaged_count(storage: &dyn Storage, first: &Path) -> io::Result<u32> {
    let mut count = 0;
    while storage.exists(&damaged(first, count + 1))? {
        count += 1;
    }
    Ok(count)
}

pub(super) fn remove(storage: &dyn Storage, path: &Path) -> io::Result<()> {
    if storage.exists(path)? { storage.remove(path) } else { Ok(()) }
}

pub(super) fn sync_names(storage: &dyn Storage, first: &Path) -> io::Result<()> {
    first.parent().map_or(Ok(()), |above| storage.sync_directory(above))
}
