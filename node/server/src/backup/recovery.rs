//! Plans one restore and reads what it will bring back. `recovery/destinations.rs` writes the result.
//!
//! Each node computes the restore independently, so everything that reaches its replicas must depend only on the
//! backups and on [`Wanted`].

mod destinations;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path};

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use futures::TryStreamExt as _;
use futures::future::LocalBoxFuture;
use kvarter_actors::Catalog;
use kvarter_actors::recovery::pending_moves;
use kvarter_api::v1::Restore;
use kvarter_cluster::{MetaBackup, ShardId};
use kvarter_conventions::portal_store::{self, TOWN, VOTE_SEALED_KEY};
use serde::Serialize;

use super::choice::{self, Choice};
use super::contents::{self, Contents, OF_EARLIER_RELEASE};
use super::files::{File, FileList, Objects, Part, Progress, short_digest};
use super::inventory::{BackupInventory, DamagedBackup};
use super::later::{self, Documents, OtherBackup};
use super::manifest::Manifest;
use super::state::{self, State};
use super::town::Town;
use super::{Vault, kinds, links, repairs, time};
use crate::api::timestamp;
use crate::history;

#[derive(Clone, Debug, Default)]
pub struct Wanted {
    /// The time to restore, in microseconds since 1970, or `None` for the latest state.
    pub until_us: Option<i64>,
    /// A prefix of the id of the installation (town) to restore. `None` selects the installation that took the last
    /// backup before `until_us`.
    pub town: Option<String>,
    pub holds_orders: bool,
    /// A new id for the restored installation. It is set when restoring a separate copy, so that nothing in the real
    /// installation accepts that copy as its own cluster.
    pub new_town: Option<String>,
}

pub struct Recovery {
    vault: Vault,
    progress: Progress,
    wanted: Wanted,
    manifests: Vec<Manifest>,
    choice: Choice,
    lists: BTreeMap<Part, FileList>,
    town: Town,
    /// The encoded state of the meta group for the new cluster. It still lacks `town`, the record of the installation's
    /// id and restores.
    meta: Bytes,
    catalog: Catalog,
    notes: Vec<String>,
    /// Whether any state that was read has entries dated after their backup, which means that a clock was wrong.
    has_wrong_dates: bool,
}

/// The backup of a shard that a restore reads.
#[derive(Clone, Debug, Serialize)]
pub struct RestoredShard {
    pub shard: u32,
    pub bytes: u64,
    /// When the backup that this shard is restored from began. The restored state also includes that backup's log
    /// entries from after this time, up to the requested time.
    pub began_us: i64,
}

impl Recovery {
    /// Chooses the backups, and reads their file lists and the meta group.
    pub fn open(vault: Vault, wanted: Wanted, progress: Progress) -> LocalBoxFuture<'static, anyhow::Result<Self>> {
        Box::pin(async move {
            let mut inventory = BackupInventory::read(&vault).await?;
            check_latest(&inventory, &wanted)?;
            let (choice, earlier, later) = loop {
                let choice = Choice::of(&inventory.manifests, wanted.town.as_deref(), wanted.until_us);
                let choice =
                    choice.with_context(|| [inventory.notes(), vec![vault.to_string()]].concat().join("\n"))?;
                match read_others(&vault, &choice).await {
                    Ok((earlier, later)) => break (choice, earlier, later),
                    Err(damaged) if Vault::is_out_of_order(&damaged.error) => return Err(damaged.error),
                    Err(damaged) => {
                        inventory.manifests.retain(|manifest| manifest.number() != damaged.number);
                        inventory.damaged.push(damaged);
                    }
                }
            };
            let mut notes = inventory.notes();
            let manifests = inventory.manifests;
            let objects = Objects { vault: &vault, town: choice.main().town(), progress: &progress };
            let lists = read_lists(objects, &choice, &mut notes).await?;
            let mut meta = read_meta(&vault, choice.main()).await.with_context(|| match &choice.earlier {
                Some(earlier) => format!("the backup after that of {}", time(earlier.began_us)),
                None => "the first backup".to_owned(),
            })?;
            // Build the catalog before going back in time, since it is also needed to read the entries after the
            // requested time.
            let catalog = Catalog::default().updated(&meta.documents)?;
            if let Some(until_us) = wanted.until_us {
                notes.extend(go_back(&mut meta.documents, &choice, earlier.as_ref(), until_us)?);
            }
            notes.extend(later::carry_over(&mut meta.documents, wanted.until_us, earlier.as_ref(), &later)?);
            links::store_revoked(&manifests, choice.main().town(), &mut meta.documents);
            notes.extend(repairs::carry_over(&manifests, choice.main().town(), meta.version(), &mut meta.documents));
            let shards = choice.shards.keys().copied().map(ShardId).filter(|shard| *shard != ShardId::META);
            meta.documents.extend(shards.map(|shard| (pending_moves(shard), Bytes::new())));

            let state_time = Some(timestamp(state_us(&choice, wanted.until_us)));
            let mut town = Town::of(&meta.documents);
            town.id = wanted.new_town.clone().unwrap_or_else(|| choice.main().town().to_owned());
            town.restores.push(Restore { state_time, holds_orders: wanted.holds_orders, confirm_time: None });
            let used = choice.shards.values().chain(&choice.later).map(|manifest| manifest.began_us);
            town.origin = short_digest(format!("{town:?} {:?} {:?}", used.collect::<Vec<_>>(), wanted.until_us));
            let meta = meta.encode().into();
            Ok(Self {
                vault,
                progress,
                wanted,
                manifests,
                choice,
                lists,
                town,
                meta,
                catalog,
                notes,
                has_wrong_dates: false,
            })
        })
    }

    /// Describes what the restore contains. Damaged files still count as present until an attempt to read them has
    /// revealed the damage.
    pub fn contents(&self) -> Contents {
        let contents = contents::of(&self.vault, &self.manifests, self.choice.main(), &self.lists);
        Contents { time_us: state_us(&self.choice, self.wanted.until_us), ..contents }
    }

    /// Returns when the most recent backup of this installation began, in microseconds since 1970.
    pub fn latest_us(&self) -> i64 {
        self.choice.later.last().unwrap_or(self.choice.main()).began_us
    }

    /// If the backup storage has backups of more than one installation (town), returns a description of those
    /// installations.
    pub fn several_towns(&self) -> Option<String> {
        (choice::last_of_each_town(&self.manifests).len() > 1).then(|| choice::towns(&self.manifests))
    }

    /// Returns the notes and warnings that an operator should read before the restore.
    pub fn notes(&self) -> Vec<String> {
        let main = self.choice.main();
        let state_us = state_us(&self.choice, self.wanted.until_us);
        let mut notes = Vec::new();
        if let Some(until_us) = self.wanted.until_us.filter(|until_us| *until_us > state_us) {
            notes.push(format!("No backup has the state at {}; the last one before it is used.", time(until_us)));
            if main.began_us > until_us {
                notes.push(format!(
                    "The next backup is dated {}; --at with that time restores it.",
                    time(main.began_us)
                ));
            }
        }
        if self.has_wrong_dates && self.wanted.until_us.is_some() {
            notes.push(
                "A clock was wrong: changes that are dated after their backup count as made before it.".to_owned(),
            );
        }
        if let Some(restored_us) = main.restored_to_us.last() {
            notes.push(format!("This is the state of a cluster that was itself restored to {}.", time(*restored_us)));
        }
        for later in self.choice.later.iter().filter(|later| later.holds_orders) {
            notes.push(format!("The backup of {} is of a restore that nobody confirmed.", time(later.began_us)));
        }
        if self.wanted.until_us.is_some() && self.choice.later.last().unwrap_or(main).devices.is_none() {
            notes.push("The last backup lists no revoked links of drivers and crews: revoke them again.".to_owned());
        }
        notes.extend(self.notes.iter().cloned());
        notes
    }

    /// Whether files were found to be missing or damaged, or could not be read when the backup was taken.
    pub fn has_failures(&self) -> bool {
        self.lists.values().any(|list| list.failure.is_some())
    }

    /// Whether the backup has any files of the citizens' web portal, apart from the file that holds the installation's
    /// id.
    pub fn has_portal_files(&self) -> bool {
        self.portal_files().iter().any(|file| file.path != TOWN)
    }

    pub fn has_sealed_keys(&self) -> bool {
        self.portal_files().iter().any(|file| portal_store::vote_extension(&file.path) == Some(VOTE_SEALED_KEY))
    }

    pub fn shards(&self) -> Vec<RestoredShard> {
        let restored = |(shard, manifest): (&u32, &Manifest)| {
            let bytes = manifest.shards[shard].iter().map(|piece| piece.bytes).sum();
            RestoredShard { shard: *shard, bytes, began_us: manifest.began_us }
        };
        self.choice.shards.iter().map(restored).collect()
    }

    /// Reads and checks the state of all shards, without which a restore is impossible.
    pub fn verify_state(&mut self) -> LocalBoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            for shard in self.choice.shards.keys() {
                let state = self.state(*shard).await?;
                self.has_wrong_dates |= state.has_wrong_dates;
            }
            Ok(())
        })
    }

    /// Reads and checks the state and all files of the restore.
    pub fn verify(&mut self) -> LocalBoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            self.verify_state().await?;
            for part in [Part::History, Part::Audit, Part::Portal, Part::Settings] {
                let files = if part == Part::Portal { self.portal_files() } else { self.files(part) };
                self.each_file(part, files, |_file, _content| Ok(())).await?;
            }
            Ok(())
        })
    }

    fn objects(&self) -> Objects<'_> {
        Objects { vault: &self.vault, town: self.choice.main().town(), progress: &self.progress }
    }

    async fn state(&self, shard: u32) -> anyhow::Result<State> {
        state::read(&self.vault, shard, &self.choice.shards[&shard].shards[&shard], self.wanted.until_us).await
    }

    fn files(&self, part: Part) -> Vec<File> {
        self.lists.get(&part).map(|list| list.files.clone()).unwrap_or_default()
    }

    /// Returns the files of the portal's store, except those that a tombstone marks as deleted.
    fn portal_files(&self) -> Vec<File> {
        let mut files = self.files(Part::Portal);
        let erased: BTreeSet<_> =
            files.iter().filter_map(|file| portal_store::erased_by(&file.path)).map(str::to_owned).collect();
        files.retain(|file| !erased.contains(&file.path));
        files
    }

    /// Reads `files` and calls `each` with their content. A damaged file is recorded and skipped.
    async fn each_file(
        &mut self,
        part: Part,
        files: Vec<File>,
        mut each: impl FnMut(&File, Vec<u8>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let mut damaged = Vec::new();
        let mut contents = Box::pin(self.objects().read(part, files));
        while let Some((file, content)) = contents.try_next().await? {
            let stays_inside = Path::new(&file.path).components().all(|part| matches!(part, Component::Normal(_)));
            match content {
                Some(content) if stays_inside => each(&file, content).with_context(|| file.path.clone())?,
                _ => damaged.push(file),
            }
        }
        drop(contents);
        self.note_damage(part, &damaged);
        Ok(())
    }

    fn note_damage(&mut self, part: Part, damaged: &[File]) {
        for file in damaged {
            let objects = self.objects().of_file(part, file).into_iter().map(|(name, _)| name);
            let objects = objects.collect::<Vec<_>>().join(", ");
            self.notes
                .push(format!("warning: {} is damaged or gone; it is stored as {objects}", described(part, file)));
        }
        let Some((first, list)) = damaged.first().zip(self.lists.get_mut(&part)) else { return };
        let paths: BTreeSet<_> = damaged.iter().map(|file| &file.path).collect();
        list.files.retain(|file| !paths.contains(&file.path));
        list.failure = Some(format!(
            "files are damaged or gone, such as {}; `kvarter backup --full` copies them again, and so does \
             an ordinary backup if the alarm `backup_damaged` has reported them",
            described(part, first)
        ));
    }
}

/// Names the backup's copy of a file, and says what the file is, since a path such as `town` explains nothing.
fn described(part: Part, file: &File) -> String {
    let what = match part {
        Part::History => "the history file",
        Part::Audit => "the audit log file",
        Part::Portal if file.is_photo() => "the photo",
        Part::Portal => "the portal's file",
        Part::Settings => "the settings file",
    };
    format!("the copy of {what} `{}`", file.path)
}

/// Fails if the latest state was requested but the latest backup is damaged, so that an older state is never restored
/// silently.
fn check_latest(inventory: &BackupInventory, wanted: &Wanted) -> anyhow::Result<()> {
    let Some(DamagedBackup { number, error }) = inventory.damaged.last() else { return Ok(()) };
    let is_of_town = |it: &&Manifest| wanted.town.as_ref().is_none_or(|town| it.town().starts_with(town));
    let intact = inventory.manifests.iter().filter(is_of_town).max_by_key(|it| (!it.holds_orders, it.number()));
    let Some(intact) = intact else { bail!("{error:#}") };
    ensure!(
        wanted.until_us.is_some() || intact.number() > *number,
        "the latest backup is damaged. For the one before it, use --at {}: {error:#}",
        time(intact.began_us)
    );
    Ok(())
}

/// Sets the kinds in the meta group's `documents` back to how they were at `until_us`. Also corrects wrong dates of
/// roles, so that the roles can be set back afterwards. Returns warnings.
fn go_back(
    documents: &mut Documents,
    choice: &Choice,
    earlier: Option<&OtherBackup>,
    until_us: i64,
) -> anyhow::Result<Vec<String>> {
    let main = choice.main();
    match choice.earlier.as_ref().zip(earlier) {
        Some((before, saved)) if main.began_us > until_us => {
            later::correct_dates(documents, &saved.documents, before)?;
            let baseline = kinds::baseline(&saved.documents, &(before.began_us..=before.copied_us()), until_us);
            kinds::go_back(documents, &baseline, &(before.began_us..=main.copied_us()), until_us)
        }
        _ => {
            let saved = documents.clone();
            later::correct_dates(documents, &saved, main)?;
            let copying_us = main.began_us..=main.copied_us();
            kinds::go_back(documents, &kinds::baseline(&saved, &copying_us, until_us), &copying_us, until_us)
        }
    }
}

/// The time up to which all shards are restored.
fn state_us(choice: &Choice, until_us: Option<i64>) -> i64 {
    choice.shards.values().map(|manifest| manifest.began_us).chain(until_us).min().unwrap_or_default()
}

async fn read_meta(vault: &Vault, manifest: &Manifest) -> anyhow::Result<MetaBackup> {
    let pieces = manifest.shards.get(&ShardId::META.0).context("a backup lacks the meta group")?;
    Ok(MetaBackup::decode(state::read(vault, ShardId::META.0, pieces, None).await?.bytes)?)
}

/// Reads the meta group's documents from the backups before and after the chosen one.
async fn read_others(vault: &Vault, choice: &Choice) -> Result<(Option<OtherBackup>, Vec<OtherBackup>), DamagedBackup> {
    let mut others = Vec::new();
    for manifest in choice.earlier.iter().chain(&choice.later) {
        let began_us = manifest.began_us;
        let documents = read_meta(vault, manifest)
            .await
            .map_err(|error| DamagedBackup { number: manifest.number(), error })?
            .documents;
        others.push(OtherBackup { began_us, restored_to_us: choice.parted_us(manifest), documents });
    }
    let later = others.split_off(usize::from(choice.earlier.is_some()));
    let mut earlier = others.pop();
    let following_us = later.iter().map(|later| later.began_us).fold(choice.main().began_us, i64::min);
    // A restore erases again the personal data that was erased since the backup before the chosen one. If that earlier
    // backup is dated after the ones that follow it, its date is wrong, so reset the date to repeat all erasures.
    if let Some(earlier) = earlier.as_mut().filter(|earlier| earlier.began_us > following_us) {
        earlier.began_us = 0;
    }
    Ok((earlier, later))
}

/// Reads the file lists for a restore. Each shard's history comes from the same backup as its state.
async fn read_lists(
    objects: Objects<'_>,
    choice: &Choice,
    notes: &mut Vec<String>,
) -> anyhow::Result<BTreeMap<Part, FileList>> {
    let mut lists = objects.lists(&choice.main().lists).await?;
    for (shard, manifest) in choice.shards.iter().filter(|(_, manifest)| manifest.number() != choice.main().number()) {
        let own = objects.lists(&manifest.lists).await?.remove(&Part::History);
        let Some(history) = lists.get_mut(&Part::History) else { break };
        let own = own.unwrap_or(FileList { failure: Some(OF_EARLIER_RELEASE.to_owned()), ..FileList::default() });
        history.files.retain(|file| !is_of_shard(file, *shard));
        history.files.extend(own.files.into_iter().filter(|file| is_of_shard(file, *shard)));
        history.failure = history.failure.take().or(own.failure);
    }
    for manifest in &choice.later {
        let later = objects.lists(&manifest.lists).await?;
        for (part, list) in later.iter().filter(|(part, _)| **part != Part::History) {
            let warning = |failure| format!("warning: a later backup lacks files of the {}: {failure}", part.title());
            notes.extend(list.failure.as_ref().map(warning));
        }
        add_later(&mut lists, later);
    }
    Ok(lists)
}

fn is_of_shard(file: &File, shard: u32) -> bool {
    Path::new(&file.path).starts_with(history::folder(ShardId(shard)))
}

/// Adds a later backup's audit log, web portal files and settings to the files to restore, since a restore does not set
/// these back in time. The later backup also fills in for any of the three that the chosen backup failed to copy.
fn add_later(lists: &mut BTreeMap<Part, FileList>, mut later: BTreeMap<Part, FileList>) {
    lists.extend(later.remove_entry(&Part::Settings).filter(|(_, settings)| settings.failure.is_none()));
    for part in [Part::Audit, Part::Portal] {
        let Some((list, later)) = lists.get_mut(&part).zip(later.remove(&part)) else { continue };
        if later.failure.is_none() && list.failure.take().is_some() && list.named.is_empty() {
            list.named = later.named;
        }
        let mut files: BTreeMap<_, _> = list.files.drain(..).map(|file| (file.path.clone(), file)).collect();
        for file in later.files {
            let is_shorter_log = part == Part::Audit && files.get(&file.path).is_some_and(|it| it.bytes > file.bytes);
            if !is_shorter_log {
                files.insert(file.path.clone(), file);
            }
        }
        list.files = files.into_values().collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_file_is_named_with_what_it_is() {
        let of_portal = |path: &str| described(Part::Portal, &File { path: path.to_owned(), ..File::default() });
        assert_eq!(of_portal("town"), "the copy of the portal's file `town`");
        assert_eq!(of_portal("report-1.a.jpg"), "the copy of the photo `report-1.a.jpg`");
    }

    #[test]
    fn only_damage_to_the_latest_backup_stops_a_restore_of_the_latest_state() {
        let mut inventory = BackupInventory::default();
        inventory.manifests.push(Manifest::sample("a", 0));
        inventory.damaged.push(DamagedBackup { number: 1, error: anyhow::anyhow!("its name") });
        let refusal = check_latest(&inventory, &Wanted::default()).unwrap_err().to_string();
        assert!(refusal.ends_with("--at 1970-01-01T00:00:00Z: its name"), "{refusal}");
        check_latest(&inventory, &Wanted { until_us: Some(0), ..Wanted::default() }).unwrap();
        inventory.manifests.push(Manifest::sample("a", 2));
        check_latest(&inventory, &Wanted::default()).unwrap();
    }
}
