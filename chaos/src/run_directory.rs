//! The directory of one run, with its journal and its throw-away cluster. It is locked while its runner lives, so `heal` finds
//! exactly those of runners that have ended.
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use tempfile::TempDir;

use crate::drill::{RECOVERY_MAX, Site, until};
use crate::journal::{Journal, Undo};
use crate::remote::Remote;
use crate::stage::Disks;

pub(crate) struct RunDirectory {
    path: PathBuf,
    _lock: File,
}

impl RunDirectory {
    pub(crate) fn create() -> anyhow::Result<Self> {
        let root = root()?;
        let created = std::fs::create_dir_all(&root).and_then(|()| TempDir::with_prefix_in("run-", &root));
        let created = created.with_context(|| format!("cannot write to {}; set XDG_STATE_HOME", root.display()))?;
        let directory = Self::lock(created.keep().canonicalize()?)?.context("`heal` is running")?;
        std::fs::create_dir(directory.data())?;
        Ok(directory)
    }

    /// Those whose runner was killed, or could not undo everything.
    pub(crate) fn abandoned() -> anyhow::Result<Vec<Self>> {
        let entries = std::fs::read_dir(root()?).into_iter().flatten().flatten();
        let runs = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with("run-"));
        runs.filter_map(|entry| Self::lock(entry.path()).transpose()).collect()
    }

    /// Fails if an earlier run has left something in this cluster. Healing it later would disturb a new run.
    pub(crate) fn require_healed(cluster: &Remote) -> anyhow::Result<()> {
        for directory in Self::abandoned()? {
            let is_there = |undo: &Undo| match undo {
                Undo::RemoveDevices { remote, .. } | Undo::ResumeRemote { remote, .. } => remote == cluster,
                // It may concern any cluster.
                Undo::Run { .. } => true,
                _ => false,
            };
            ensure!(
                !directory.journal().open()?.iter().any(is_there),
                "an earlier drill has not cleaned up: run `kvarter-chaos heal`"
            );
        }
        Ok(())
    }

    /// `None` if another process has it.
    fn lock(path: PathBuf) -> anyhow::Result<Option<Self>> {
        let lock = File::create(path.join("lock"))?;
        match lock.try_lock() {
            Ok(()) => Ok(Some(Self { path, _lock: lock })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error.into()),
        }
    }

    pub(crate) fn site(&self) -> Site {
        Site::within(self.path.clone())
    }

    fn data(&self) -> PathBuf {
        self.site().cluster().data_dir().to_owned()
    }

    pub(crate) fn journal(&self) -> Journal {
        Journal::of(&self.data())
    }

    /// Copies the logs of the throw-away cluster.
    pub(crate) fn save_logs(&self, to: &Path) -> anyhow::Result<()> {
        std::fs::create_dir_all(to)?;
        for entry in std::fs::read_dir(self.data())?.chain(std::fs::read_dir(&self.path)?) {
            let entry = entry?;
            if entry.path().extension().is_some_and(|extension| extension == "log") {
                std::fs::copy(entry.path(), to.join(entry.file_name()))?;
            }
        }
        Ok(())
    }

    /// Undoes what its journal has left, and deletes it. It stays if that fails.
    pub(crate) async fn close(self) -> anyhow::Result<Vec<Undo>> {
        let healed = self.journal().heal().await;
        let undone =
            healed.map_err(|error| anyhow::anyhow!("{error:#}; to give up, delete {}", self.path.display()))?;
        // The cluster of a killed runner stops by itself.
        let has_stopped = async || {
            let nodes = self.site().cluster().nodes().unwrap_or_default();
            ensure!(!nodes.iter().any(|node| node.program().exists()), "the throw-away cluster still runs");
            Ok(())
        };
        until(RECOVERY_MAX, has_stopped).await?;
        Disks::of(&self.data()).remove().await?;
        std::fs::remove_dir_all(&self.path).with_context(|| format!("cannot delete {}", self.path.display()))?;
        Ok(undone)
    }
}

fn root() -> anyhow::Result<PathBuf> {
    let chosen = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    let state = chosen.or_else(|| Some(std::env::home_dir()?.join(".local/state")));
    Ok(state.context("there is no home directory for the journal; set XDG_STATE_HOME")?.join("kvarter-chaos"))
}
