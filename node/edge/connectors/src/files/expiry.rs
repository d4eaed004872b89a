//! Deletes stored files from `done/` when their readings expire from history, or after `--keep-done`.
//!
//! A town may have used `done/` as its archive before files expired by default. The default therefore applies only to
//! a folder with a [`MARK`], which the connector writes while `done/` has no files. In other folders, nothing is deleted
//! until a person sets `--keep-done`, and files that outlive their readings raise an alarm.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use kvarter_conventions::time::DAY;
use kvarter_kit::counted;

use super::folder::{Folder, FolderEntry};
use super::names::{DONE, id_in};
use crate::lease::Lease;

/// The name is hidden, so that the file is not taken for a delivery.
const MARK: &str = ".done-expires";
const MARK_TEXT: &str = "Kvarter deletes the files in done/ when their readings expire, unless `keep_done` is set.\n";

/// How long stored files are kept.
#[derive(Clone, Copy)]
pub(super) enum Keep {
    Chosen(Duration),
    /// As many days as history keeps readings. `None` if the node is too old to say.
    AsHistory(Option<u32>),
}

/// Deletes the files that are too old at the time `now`. The error is a sentence for the connector's twin.
pub(super) async fn sweep(folder: &Folder, keep: Keep, now: Timestamp, lease: &Lease) -> anyhow::Result<()> {
    let failure = || format!("old files in {DONE}/ cannot be deleted");
    let mut stored = folder.list(DONE).await.with_context(failure)?;
    stored.retain(|entry| entry.is_file && id_in(&entry.name()).is_some());
    let expired = match keep {
        Keep::Chosen(time) => older_than(stored, time, now),
        Keep::AsHistory(days) => {
            let is_marked = folder.entry(Path::new(MARK)).await.with_context(failure)?.is_some();
            if !is_marked && stored.is_empty() {
                lease.held().await;
                folder.write(Path::new(MARK), MARK_TEXT.to_owned()).await.with_context(failure)?;
            }
            // Even a town that keeps no history needs a day, in which a stalled upload may continue.
            let Some(days) = days.map(|days| days.max(1)) else { return Ok(()) };
            let expired = older_than(stored, DAY * days, now);
            ensure!(
                is_marked || expired.is_empty(),
                "{DONE}/ has {} whose readings have expired, and may be an archive: set `keep_done`, such as to {days}d",
                counted(expired.len(), "file")
            );
            expired
        }
    };
    for entry in expired {
        lease.held().await;
        folder.delete(&entry.path).await.with_context(failure)?;
    }
    Ok(())
}

fn older_than(mut entries: Vec<FolderEntry>, age: Duration, now: Timestamp) -> Vec<FolderEntry> {
    let oldest_kept_us = now.as_microsecond().saturating_sub(i64::try_from(age.as_micros()).unwrap_or(i64::MAX));
    entries.retain(|entry| entry.placed_us < oldest_kept_us);
    entries
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;
    use tokio::sync::watch;

    use super::*;

    const STORED: &str = "done/monday.3f9a01c2d4e5f607.csv";
    const NINETY_DAYS: Keep = Keep::AsHistory(Some(90));

    fn store_file(dir: &TempDir) {
        std::fs::create_dir_all(dir.path().join(DONE)).unwrap();
        std::fs::write(dir.path().join(STORED), "device,time,energy\n").unwrap();
    }

    /// Returns whether the stored file is still there.
    async fn sweep_after(dir: &TempDir, keep: Keep, days: u32) -> anyhow::Result<bool> {
        let now = kvarter_kit::time::now() + DAY * days;
        sweep(&Folder::Directory(dir.path().to_owned()), keep, now, &Lease(watch::channel(true).1)).await?;
        Ok(dir.path().join(STORED).exists())
    }

    #[tokio::test]
    async fn stored_files_expire_with_their_readings() {
        let dir = tempfile::tempdir().unwrap();
        sweep_after(&dir, NINETY_DAYS, 0).await.unwrap();
        store_file(&dir);
        assert!(sweep_after(&dir, NINETY_DAYS, 89).await.unwrap());
        assert!(sweep_after(&dir, Keep::AsHistory(None), 91).await.unwrap());
        assert!(sweep_after(&dir, Keep::Chosen(DAY * 400), 91).await.unwrap());
        assert!(!sweep_after(&dir, NINETY_DAYS, 91).await.unwrap());
    }

    #[tokio::test]
    async fn a_folder_of_an_earlier_release_loses_nothing_until_a_person_has_chosen_a_time() {
        let dir = tempfile::tempdir().unwrap();
        store_file(&dir);
        assert!(sweep_after(&dir, NINETY_DAYS, 0).await.unwrap());
        let problem = sweep_after(&dir, NINETY_DAYS, 91).await.unwrap_err().to_string();
        assert!(problem.contains("set `keep_done`") && dir.path().join(STORED).exists(), "{problem}");
        assert!(!sweep_after(&dir, Keep::Chosen(DAY * 90), 91).await.unwrap());
    }
}
