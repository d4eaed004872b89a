//! Writes the data that a [`Recovery`] restores from a backup to its destinations: a node's data directory, the file
//! store of the portal (the citizens' website), and a directory for settings files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use futures::TryStreamExt as _;
use futures::future::LocalBoxFuture;
use kvarter_cluster::{LEFT_OUT, LogIndex, MetaBackup, ShardId, backup_file};
use kvarter_conventions::portal_store::{self, TOWN, VOTES};
use kvarter_history::{file_name, footer_of, range};

use super::{Recovery, is_of_shard};
use crate::access::Uses;
use crate::backup::files::{File, Part};
use crate::backup::sources::town_of;
use crate::backup::staging::{self, AUDIT, HISTORY, Staging};
use crate::backup::state::State;
use crate::backup::town::Ancestor;
use crate::backup::{Vault, time};
use crate::history;

impl Recovery {
    /// Refuses a data directory that a node is using. Also refuses one that has data, unless `replaces` allows moving
    /// that aside.
    pub fn check_node(data_dir: &Path, replaces: bool) -> anyhow::Result<()> {
        staging::check(data_dir, replaces)
    }

    /// Keeps the node from starting until the restored data is in `data_dir`. Otherwise the node could form an empty
    /// cluster with other empty nodes.
    pub fn reserve_node(&self, data_dir: &Path) -> anyhow::Result<()> {
        Staging::begin(data_dir, &self.town.origin).map(drop)
    }

    /// Writes the restored state to the staging area in `data_dir`. This can be repeated, even after an interruption.
    pub(in crate::backup) async fn stage(&mut self, data_dir: &Path) -> anyhow::Result<Staging> {
        let staging = Staging::begin(data_dir, &self.town.origin)?;
        let mut ancestor = Ancestor { cluster: self.choice.main().cluster.clone(), ends: BTreeMap::new() };
        let shards: Vec<u32> = self.choice.shards.keys().copied().filter(|shard| *shard != ShardId::META.0).collect();
        for shard in shards {
            let state = self.state(shard).await?;
            staging.write(&backup_file(ShardId(shard)), &state.bytes)?;
            self.stage_history(&staging, shard, &state).await?;
            ancestor.ends.insert(shard, state.end.0);
        }
        let mut town = self.town.clone();
        town.ancestors.push(ancestor);
        let mut meta = MetaBackup::decode(self.meta.clone())?;
        town.store_in(&mut meta.documents);
        staging.write(&backup_file(ShardId::META), &meta.encode())?;
        let uses = Uses::file_from_backups(
            self.choice.later.iter().chain([self.choice.main()]).map(|it| &it.certificate_uses),
        );
        staging.write(Uses::FILE, &uses)?;
        let path = |file: &File| format!("{AUDIT}/{}", file.path);
        let mut files = self.files(Part::Audit);
        files.retain(|file| !staging.has(&path(file)));
        self.each_file(Part::Audit, files, |file, content| staging.write(&path(file), &content)).await?;
        Ok(staging)
    }

    /// Prepares a stopped node to start from the restored state. Returns the directory to which its earlier data was
    /// moved, if it had any.
    pub fn fill_node<'a>(
        &'a mut self,
        data_dir: &'a Path,
        now_us: i64,
    ) -> LocalBoxFuture<'a, anyhow::Result<Option<std::path::PathBuf>>> {
        Box::pin(async move {
            let staging = self.stage(data_dir).await?;
            let replaced = staging::move_aside(data_dir, now_us)?;
            staging.commit()?;
            Ok(replaced)
        })
    }

    /// Copies a shard's history files from the backup to the staging directory, up to the end of the restored `state`.
    /// Rows after that point are cut from the last file.
    ///
    /// A file's name gives the range of log entries that it covers. The last file's range is extended to where the
    /// restored log begins, so that the history appears to have no gap.
    async fn stage_history(&mut self, staging: &Staging, shard: u32, state: &State) -> anyhow::Result<()> {
        let manifest = &self.choice.shards[&shard];
        let cut_us = self.wanted.until_us.filter(|until_us| *until_us <= manifest.began_us);
        let is_whole = self.lists.get(&Part::History).is_some_and(|list| list.failure.is_none());
        let folder = history::folder(ShardId(shard));
        let entries = |file: &File| range(Path::new(&file.path)).unwrap_or_default();
        let mut files = self.files(Part::History);
        files.retain(|file| is_of_shard(file, shard) && entries(file).0 <= state.end.0);
        // If the backup failed to copy the history, the file list comes from an older backup. The last file's range of
        // entries is then not extended, since rows really are missing after it.
        let last = files.pop_if(|last| is_whole || entries(last).1 >= state.end.0);
        let path = |file: &File| format!("{HISTORY}/{}", file.path);
        files.retain(|file| !staging.has(&path(file)));
        self.each_file(Part::History, files, |file, content| staging.write(&path(file), &content)).await?;
        let catalog = self.catalog.clone();
        self.each_file(Part::History, Vec::from_iter(last), |file, content| {
            let (first, last) = entries(file);
            let content = match cut_us.filter(|_| last > state.end.0) {
                Some(cut_us) => {
                    let content = Bytes::from(content);
                    state.cut_of_history(cut_us, LogIndex(first), footer_of(&content)?, &catalog)?.apply(content)?
                }
                None => content,
            };
            staging.write(&format!("{HISTORY}/{folder}/{}", file_name((first, state.end.0 + LEFT_OUT))), &content)
        })
        .await
    }

    /// Fails if `place`, the file store of the portal (the citizens' website), has files of another Kvarter
    /// installation, unless `replaces` is set.
    pub async fn check_portal_store(&self, place: &str, replaces: bool) -> anyhow::Result<()> {
        if replaces || !(place.contains("://") || Path::new(place).exists()) {
            return Ok(());
        }
        let store = Vault::open_plain(place)?;
        if let Some(town) = town_of(&store).await?.filter(|town| *town != self.town.id)
            && store.objects("").await?.len() > 1
        {
            bail!("{place} has files of the town {town}: name another store, or give it to this town with --replace");
        }
        Ok(())
    }

    /// Copies the backup's files to `place`, the file store of the portal (the citizens' website). Skips files that
    /// exist there or were deleted on purpose. Deletes nothing.
    pub fn fill_portal_store<'a>(&'a mut self, place: &'a str) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move {
            if !place.contains("://") {
                std::fs::create_dir_all(place).with_context(|| place.to_owned())?;
                // Only the owner may read this directory, since it will hold the secret keys for citizens' voting
                // rounds.
                DirBuilder::new().recursive(true).mode(0o700).create(Path::new(place).join(VOTES))?;
            }
            let store = Vault::open_plain(place)?;
            store.put(TOWN, self.town.id.clone().into_bytes()).await?;
            let present: BTreeSet<_> = store.objects("").await?.into_iter().map(|object| object.name).collect();
            let mut files = self.portal_files();
            files.retain(|file| {
                !present.contains(&file.path) && !present.contains(&portal_store::tombstone(&file.path))
            });
            let mut damaged = Vec::new();
            let mut contents = Box::pin(self.objects().read(Part::Portal, files));
            while let Some((file, content)) = contents.try_next().await? {
                match content {
                    Some(content) => store.put(&file.path, content).await?,
                    None => damaged.push(file),
                }
            }
            drop(contents);
            self.note_damage(Part::Portal, &damaged);
            Ok(())
        })
    }

    /// Writes each settings file below `directory`, under its original path. Only the owner can read the files.
    pub fn fill_settings<'a>(&'a mut self, directory: &'a Path) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move {
            if !self.lists.contains_key(&Part::Settings) {
                let town = self.choice.main().town();
                let other =
                    self.manifests.iter().rfind(|it| it.town() == town && it.lists.contains_key(&Part::Settings));
                let other = other.context("no backup of this town has settings")?;
                let mut lists = self.objects().lists(&other.lists).await?;
                self.notes
                    .push(format!("The settings are from {}, the last backup that has any.", time(other.began_us)));
                self.lists.extend(lists.remove_entry(&Part::Settings));
            }
            let write = |file: &File, content: Vec<u8>| staging::write_file(&directory.join(&file.path), &content);
            self.each_file(Part::Settings, self.files(Part::Settings), write).await
        })
    }
}
