//! Takes one backup: the state, then the files of each part, then the manifest, with which it begins to exist.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{bail, ensure};
use kvarter_api::Client;
use kvarter_cluster::ShardId;
use kvarter_conventions::portal_store::{self, VOTE_SEALED_KEY};
use kvarter_history::range;

use super::contents::{self, Contents};
use super::files::{File, FileList, Objects, Part, Progress};
use super::manifest::Manifest;
use super::sources::{Copier, Listing};
use super::{Retention, Vault, retention, state, time};

pub struct TakeOptions {
    pub retention: Retention,
    /// Reuse nothing of earlier backups.
    pub is_whole: bool,
    pub portal_store: Option<String>,
    /// Files and directories with settings.
    pub included: Vec<PathBuf>,
}

pub struct Taken {
    pub contents: Contents,
    pub added: Added,
    /// Whether a part that was asked for could not be read.
    pub has_failed_part: bool,
}

/// What a backup added to the vault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Added {
    pub pieces: u64,
    /// How many of the pieces are whole states.
    pub states: u64,
    pub bytes: u64,
}

/// Takes a backup at `now_us`, and removes those that are no longer to be kept.
pub async fn take(
    client: &Client,
    vault: &Vault,
    now_us: i64,
    options: &TakeOptions,
    progress: &Progress,
) -> anyhow::Result<Taken> {
    ensure!(
        options.included.is_empty() || vault.is_encrypted(),
        "settings have secrets, so --include needs --key-file"
    );
    let status = client.cluster_status().await?;
    let mut manifest = Manifest::new(&status, now_us);
    let mut manifests = Manifest::all(vault).await?;
    check_place(vault, &manifests, &manifest)?;
    let before = manifests.iter().rfind(|before| before.cluster == status.cluster).cloned().unwrap_or_default();

    // The meta group is last, so that it has every district and kind of the shards.
    let mut shards = BTreeMap::new();
    for shard in status.shards.iter().rev() {
        let replicas = state::replicas(client, &status, shard)?;
        let earlier = before.shards.get(&shard.shard).filter(|_| !options.is_whole).map_or(&[][..], Vec::as_slice);
        manifest.shards.insert(shard.shard, state::take(vault, &replicas, shard.shard, earlier, now_us).await?);
        shards.insert(shard.shard, replicas);
    }

    let objects = Objects { vault, town: status.town_id(), progress };
    let stored: BTreeSet<_> = vault.list(&objects.folder()).await?.into_iter().collect();
    let mut copier =
        Copier { objects, stored: if options.is_whole { BTreeSet::new() } else { stored }, added_bytes: 0 };
    let mut earlier = before.lists;
    if before.cluster.is_empty() {
        // A restored cluster has the store of the one before it, also if that is not filled yet.
        let of_town = manifests.iter().rev().filter(|other| other.town() == manifest.town());
        earlier
            .extend(of_town.filter_map(|other| Some((Part::Portal, other.lists.get(&Part::Portal)?.clone()))).take(1));
    }
    let earlier = objects.lists(&earlier).await?;
    let lists = copy_files(&mut copier, &mut manifest, shards, earlier, options).await;
    for (part, list) in &lists {
        manifest.lists.insert(*part, objects.put_list(list, |name| copier.stored.contains(name)).await?);
    }
    vault.put(&manifest.name(), serde_json::to_vec_pretty(&manifest)?).await?;

    remove_destroyed_keys(objects, &lists[&Part::Portal]).await?;
    manifests.push(manifest.clone());
    let kept = retention::apply(objects, manifests, options.retention, options.is_whole).await?;
    let new_pieces = || manifest.pieces().filter(|piece| piece.began_us == now_us);
    let added = Added {
        pieces: new_pieces().count() as u64,
        states: manifest.shards.values().filter(|pieces| pieces.first().is_some_and(|it| it.began_us == now_us)).count()
            as u64,
        bytes: new_pieces().map(|piece| piece.bytes).sum::<u64>() + copier.added_bytes,
    };
    let contents = contents::of(vault, &kept, &manifest, &lists);
    Ok(Taken { contents, added, has_failed_part: lists.values().any(|list| list.failure.is_some()) })
}

fn check_place(vault: &Vault, manifests: &[Manifest], next: &Manifest) -> anyhow::Result<()> {
    let Some(newest) = manifests.last() else { return Ok(()) };
    if manifests.iter().all(|manifest| manifest.town() != next.town()) {
        bail!(
            "{vault} has the backups of another town, {}, the newest of {}. This cluster belongs to the town {}. If it \
             was started empty by mistake, use `kvarter restore`; otherwise give it a place of its own",
            newest.town(),
            time(newest.began_us),
            next.town()
        );
    }
    ensure!(newest.began_us < next.began_us, "the newest backup is from the future, {}", time(newest.began_us));
    Ok(())
}

/// A part that fails keeps its `earlier` files, and stops no other. `shards` has the replicas of each.
async fn copy_files(
    copier: &mut Copier<'_>,
    manifest: &mut Manifest,
    mut shards: BTreeMap<u32, Vec<Client>>,
    mut earlier: BTreeMap<Part, FileList>,
    options: &TakeOptions,
) -> BTreeMap<Part, FileList> {
    let nodes = shards.remove(&ShardId::META.0).unwrap_or_default();
    let listings = shards.into_iter().map(|(shard, replicas)| Listing::of(shard, replicas, copier.objects.progress));
    let listings = futures::future::try_join_all(listings).await.map_err(|error| format!("{error:#}"));
    let listed = || listings.iter().flatten().map(|listing| &listing.listed);
    manifest.devices = listings.is_ok().then(|| listed().map(|listed| listed.devices).sum());
    manifest.revoked_links = listed().flat_map(|listed| listed.revoked_links.clone()).collect();
    let named: Vec<String> = listed().flat_map(|listed| listed.portal_files.clone()).collect();

    let mut copied = BTreeMap::new();
    match &listings {
        Ok(listings) => {
            let earlier_files = |part| earlier.get(&part).map_or(&[][..], |list| &list.files);
            let files = copier.history(listings, &manifest.cluster).await;
            copied.insert(Part::History, files.map(|files| with_gaps_filled(files, earlier_files(Part::History))));
            let files = match &options.portal_store {
                Some(place) => copier.portal_store(place).await,
                None => Ok(Vec::new()),
            };
            copied.insert(Part::Portal, files.map(|files| with_vanished(files, earlier_files(Part::Portal), &named)));
        }
        Err(failure) => {
            copied.extend([Part::History, Part::Portal].map(|part| (part, Err(anyhow::anyhow!("{failure}")))))
        }
    }
    if let Some(node) = nodes.first() {
        copied.insert(Part::Audit, copier.audit(node).await);
    }
    if !options.included.is_empty() {
        copied.insert(Part::Settings, copier.settings(&options.included).await);
    }
    let list = |(part, copied): (Part, anyhow::Result<Vec<File>>)| {
        let named = if part == Part::Portal { named.clone() } else { Vec::new() };
        let failure = copied.as_ref().err().map(|error| format!("{error:#}"));
        let files = copied.unwrap_or_else(|_failure| earlier.remove(&part).unwrap_or_default().files);
        (part, FileList { files, named, failure })
    };
    copied.into_iter().map(list).collect()
}

/// Adds the `earlier` files of history that fit between two of these. The nodes' copies may be damaged.
fn with_gaps_filled(mut files: Vec<File>, earlier: &[File]) -> Vec<File> {
    let entries = |file: &File| range(Path::new(&file.path)).unwrap_or_default();
    let fits = |file: &&File| {
        let (before, after) = files.split_at(files.partition_point(|other| other.path < file.path));
        let Some((before, after)) = before.last().zip(after.first()) else { return false };
        let is_one_shard = Path::new(&before.path).parent() == Path::new(&after.path).parent();
        is_one_shard && entries(before).1 < entries(file).0 && entries(file).1 < entries(after).0
    };
    let lost: Vec<_> = earlier.iter().filter(fits).cloned().collect();
    files.extend(lost);
    files.sort_by(|one, other| one.path.cmp(&other.path));
    files
}

/// Adds the `earlier` files that the state still needs, or their tombstones. The store may have been lost.
fn with_vanished(mut files: Vec<File>, earlier: &[File], named: &[String]) -> Vec<File> {
    let named: BTreeSet<&str> = named.iter().map(String::as_str).collect();
    let present: BTreeSet<String> = files.iter().map(|file| file.path.clone()).collect();
    let is_needed = |file: &&File| match portal_store::erased_by(&file.path) {
        Some(_) => true,
        None => named.contains(&*file.path) && !present.contains(&portal_store::tombstone(&file.path)),
    };
    files.extend(earlier.iter().filter(|file| !present.contains(&file.path)).filter(is_needed).cloned());
    files.sort_by(|one, other| one.path.cmp(&other.path));
    files
}

/// Deletes the sealed keys that a portal has destroyed, whichever backups have them.
async fn remove_destroyed_keys(objects: Objects<'_>, store: &FileList) -> anyhow::Result<()> {
    let erased = store.files.iter().filter_map(|file| portal_store::erased_by(&file.path));
    let keys = erased.filter(|path| portal_store::vote_extension(path) == Some(VOTE_SEALED_KEY));
    let prefixes: Vec<_> = keys.map(|path| objects.prefix(Part::Portal, path)).collect();
    if prefixes.is_empty() {
        return Ok(());
    }
    for name in objects.vault.list(&objects.folder()).await? {
        if prefixes.iter().any(|prefix| name.starts_with(prefix)) {
            objects.vault.delete(&name).await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_photo_stays_in_the_next_backup_unless_it_was_deleted_on_purpose_or_is_not_needed() {
        let files =
            |paths: &[&str]| paths.iter().map(|path| File { path: (*path).to_owned(), ..File::default() }).collect();
        let earlier: Vec<File> = files(&["erased/old.jpg", "deleted.jpg", "lost.jpg", "orphan.jpg"]);
        let named = ["deleted.jpg", "lost.jpg"].map(str::to_owned);
        let next = with_vanished(files(&["erased/deleted.jpg"]), &earlier, &named);
        assert_eq!(next, files(&["erased/deleted.jpg", "erased/old.jpg", "lost.jpg"]));
    }

    #[test]
    fn a_file_of_history_that_the_nodes_have_lost_stays_but_one_that_they_have_pruned_does_not() {
        let files = |ranges: &[(u64, u64)]| -> Vec<File> {
            let file = |range| File { path: format!("s/{}", kvarter_history::file_name(range)), ..File::default() };
            ranges.iter().copied().map(file).collect()
        };
        let next = with_gaps_filled(files(&[(3, 4), (7, 9)]), &files(&[(1, 2), (3, 4), (5, 6), (7, 8)]));
        assert_eq!(next, files(&[(3, 4), (5, 6), (7, 9)]));
    }

    #[test]
    fn a_place_takes_a_restored_cluster_of_its_town_and_no_other_town() {
        let directory = tempfile::tempdir().unwrap();
        let vault = Vault::open_plain(directory.path().to_str().unwrap()).unwrap();
        let released = Manifest { town: None, ..Manifest::sample("t", 1) };
        check_place(&vault, std::slice::from_ref(&released), &Manifest::sample("restored", 2)).unwrap();
        let empty = Manifest { town: Some("empty".to_owned()), ..Manifest::sample("empty", 2) };
        let refusal = check_place(&vault, &[released], &empty).unwrap_err().to_string();
        assert!(refusal.contains("backups of another town, t,"), "{refusal}");
    }
}
