//! Stages a restored backup in a node's data directory, from which the node then forms a new cluster.
//!
//! The backup is written to `restored.part`, which is renamed to `restored` when it is complete. A node refuses to
//! start while `restored.part` exists, since it would form an empty cluster. Once the node has taken over the data,
//! `restored` is emptied.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, lchown};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use kvarter_cluster::Cluster;

use super::town::Town;
use super::{Progress, Recovery, Vault, Wanted, moment, time};
use crate::access::Uses;
use crate::config::Config;
use crate::history;

const WHOLE: &str = "restored";
const UNFINISHED: &str = "restored.part";
/// The name of the file that records which restore is staged, as a digest of the chosen backups and time. See
/// [`Town::origin`].
const ORIGIN: &str = "origin";
/// The names of the history and audit directories, both in the staging area and in the data directory.
pub(super) const HISTORY: &str = "history";
pub(super) const AUDIT: &str = "audit";
const IDENTITY: &str = "identity.json";
/// The name prefixes of everything that a node writes to its data directory.
const NODE_DATA: [&str; 8] = [IDENTITY, "log", "state", HISTORY, AUDIT, "ballast", Uses::FILE, "used-links"];

/// A restore that is still being written to a data directory.
pub(super) struct Staging {
    data_dir: PathBuf,
}

impl Staging {
    /// Creates the staging directory for a restore. `origin` is a digest that identifies the chosen backups and point
    /// in time. Files from an earlier attempt with the same `origin` are kept, and any others are deleted.
    pub(super) fn begin(data_dir: &Path, origin: &str) -> anyhow::Result<Self> {
        let (whole, unfinished) = (data_dir.join(WHOLE), data_dir.join(UNFINISHED));
        if whole.exists() && !unfinished.exists() {
            fs::rename(&whole, &unfinished)?;
        }
        fs::create_dir_all(&unfinished).with_context(|| unfinished.display().to_string())?;
        if !has_origin(&unfinished, origin) {
            empty(&unfinished)?;
            write_file(&unfinished.join(ORIGIN), origin.as_bytes())?;
        }
        Ok(Self { data_dir: data_dir.to_owned() })
    }

    pub(super) fn has(&self, path: &str) -> bool {
        self.data_dir.join(UNFINISHED).join(path).exists()
    }

    pub(super) fn write(&self, path: &str, content: &[u8]) -> anyhow::Result<()> {
        write_file(&self.data_dir.join(UNFINISHED).join(path), content)
    }

    pub(super) fn commit(self) -> anyhow::Result<()> {
        let unfinished = self.data_dir.join(UNFINISHED);
        settle(&unfinished, &fs::metadata(&self.data_dir)?)?;
        fs::rename(unfinished, self.data_dir.join(WHOLE))?;
        Ok(File::open(&self.data_dir)?.sync_all()?)
    }
}

/// Writes a file atomically, so that it is either complete or absent. Only its owner can read it.
pub(super) fn write_file(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    let write = || {
        DirBuilder::new().recursive(true).mode(0o700).create(path.parent().unwrap_or(path))?;
        let fresh = path.with_added_extension("new");
        let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&fresh)?;
        file.write_all(content)?;
        file.sync_all()?;
        fs::rename(fresh, path)
    };
    write().with_context(|| path.display().to_string())
}

/// Recursively syncs directories, and changes the ownership of files that root has written to the `owner` of the data
/// directory.
fn settle(path: &Path, owner: &fs::Metadata) -> io::Result<()> {
    let metadata = fs::symlink_metadata(path)?;
    if metadata.uid() == 0 && owner.uid() != 0 {
        lchown(path, Some(owner.uid()), Some(owner.gid()))?;
    }
    if metadata.is_dir() {
        fs::read_dir(path)?.try_for_each(|entry| settle(&entry?.path(), owner))?;
        File::open(path)?.sync_all()?;
    }
    Ok(())
}

pub(super) fn check(data_dir: &Path, replaces: bool) -> anyhow::Result<()> {
    if let Ok(lock) = File::open(data_dir.join("log/LOCK"))
        && let Err(TryLockError::WouldBlock) = lock.try_lock()
    {
        bail!("a node runs in {}: stop it first", data_dir.display());
    }
    ensure!(
        replaces || node_data(data_dir)?.is_empty(),
        "{} has the data of a node. With --replace, it is moved aside and kept",
        data_dir.display()
    );
    Ok(())
}

/// Moves a node's data into a new directory below `data_dir`. Returns that directory, or `None` if there was no data.
pub(super) fn move_aside(data_dir: &Path, now_us: i64) -> anyhow::Result<Option<PathBuf>> {
    check(data_dir, true)?;
    let names = node_data(data_dir)?;
    if names.is_empty() {
        return Ok(None);
    }
    let aside = data_dir.join(format!("replaced-{}", time(now_us).replace(':', "")));
    fs::create_dir(&aside)?;
    names.iter().try_for_each(|name| fs::rename(data_dir.join(name), aside.join(name)))?;
    Ok(Some(aside))
}

fn node_data(data_dir: &Path) -> io::Result<Vec<String>> {
    if !data_dir.exists() {
        return Ok(Vec::new());
    }
    let names = fs::read_dir(data_dir)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
    let mut names = names.collect::<io::Result<Vec<_>>>()?;
    names.retain(|name| NODE_DATA.iter().any(|known| name.starts_with(known)));
    Ok(names)
}

/// Returns the directory of the staged backup from which a new cluster starts, if there is one. If
/// `cluster.restore_from` is set, that backup is fetched first, unless this was done before.
pub(crate) async fn prepare(config: &Config) -> anyhow::Result<Option<PathBuf>> {
    let data_dir = &config.data_dir;
    let (whole, unfinished) = (data_dir.join(WHOLE), data_dir.join(UNFINISHED));
    if config.cluster.restore_from.is_empty() {
        let unfinished = unfinished.display();
        ensure!(
            !data_dir.join(UNFINISHED).exists(),
            "`kvarter restore` did not finish: run it again, or delete {unfinished}"
        );
        if !whole.exists() || fs::remove_dir(&whole).is_ok() {
            return Ok(None);
        }
    } else if !whole.exists() {
        Box::pin(fetch(config)).await.context("`cluster.restore_from`")?;
    }
    // Move the audit log and the record of used client certificates into place now, since they are opened before the
    // cluster starts.
    for name in [AUDIT, Uses::FILE] {
        if whole.join(name).exists() && !data_dir.join(IDENTITY).exists() && !data_dir.join(name).exists() {
            fs::rename(whole.join(name), data_dir.join(name))?;
        }
    }
    Ok(Some(whole))
}

async fn fetch(config: &Config) -> anyhow::Result<()> {
    let settings = &config.cluster;
    let until_us = moment(&settings.restore_at).ok();
    let wanted = Wanted { until_us, holds_orders: settings.restore_holds_orders, ..Wanted::default() };
    let progress = Progress::new(|line| tracing::info!("restoring {line}"));
    let mut recovery = Recovery::open(Vault::open(&settings.restore_from, None)?, wanted, progress).await?;
    recovery.stage(&config.data_dir).await?.commit()?;
    for line in recovery.contents().to_string().lines().map(str::to_owned).chain(recovery.notes()) {
        tracing::info!("restoring: {line}");
    }
    Ok(())
}

/// Once this node's replicas have their state, moves their history into place and deletes the rest of the staged
/// backup. The empty directory stays, so that the backup is not fetched again.
pub(crate) fn finish(data_dir: &Path, cluster: &Cluster) -> anyhow::Result<()> {
    let whole = data_dir.join(WHOLE);
    let meta = cluster.meta();
    if has_origin(&whole, &Town::of(&meta.documents).origin) {
        fs::create_dir_all(data_dir.join(HISTORY))?;
        for (shard, _) in meta.shards.iter().filter(|(_, shard)| shard.replicas.contains(&cluster.node())) {
            let folder = Path::new(HISTORY).join(history::folder(*shard));
            if whole.join(&folder).exists() && !data_dir.join(&folder).exists() {
                fs::rename(whole.join(&folder), data_dir.join(&folder))?;
            }
        }
        File::open(data_dir.join(HISTORY))?.sync_all()?;
    } else if whole.join(ORIGIN).exists() {
        tracing::warn!("the backup was NOT restored, since this node belongs to a cluster that was formed without it");
    }
    Ok(empty(&whole)?)
}

fn has_origin(directory: &Path, origin: &str) -> bool {
    fs::read(directory.join(ORIGIN)).is_ok_and(|written| written == origin.as_bytes())
}

fn empty(directory: &Path) -> io::Result<()> {
    fs::read_dir(directory)?.try_for_each(|entry| {
        let path = entry?.path();
        if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restore_resumes_its_earlier_attempt_and_keeps_the_data_that_it_replaces() {
        let directory = tempfile::tempdir().unwrap();
        let data_dir = directory.path();
        for name in [IDENTITY, "node.toml"] {
            fs::write(data_dir.join(name), "old").unwrap();
        }
        assert!(check(data_dir, false).unwrap_err().to_string().contains("--replace"));

        Staging::begin(data_dir, "monday").unwrap().write("history/a", b"rows").unwrap();
        assert!(Staging::begin(data_dir, "monday").unwrap().has("history/a"));
        let other = Staging::begin(data_dir, "tuesday").unwrap();
        assert!(!other.has("history/a"));
        let aside = move_aside(data_dir, 0).unwrap().unwrap();
        other.commit().unwrap();
        assert!(aside.join(IDENTITY).exists() && data_dir.join("node.toml").exists());
        assert!(has_origin(&data_dir.join(WHOLE), "tuesday"));
        check(data_dir, false).unwrap();
    }
}
