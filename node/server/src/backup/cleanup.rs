//! Deletes the backups that have expired, and the objects that no other backup needs.
//!
//! Danger: an object may only be considered unneeded if every manifest and file list could be read, and no other backup
//! is running.

use std::collections::BTreeSet;

use anyhow::Context as _;
use futures::future::try_join_all;
use kvarter_conventions::time::DAY_US;

use super::files::Objects;
use super::inventory::{BackupInventory, foreign_note};
use super::manifest::{self, MANIFESTS, Manifest};
use super::{Retention, Vault, retention, running, state};

/// Number of objects that are deleted between two checks for other running backups.
const DELETIONS_AT_ONCE: usize = 16;

const POSTPONED: &str = "warning: the deletion of old backups is left to a later one, since another backup is running, \
    or was killed in the last five minutes";
const OVERTAKEN: &str = "warning: another backup was taken during this one, and may keep erased or damaged data of \
    earlier ones: repeat the backup with --full";
const UNKNOWN_NEEDS: &str = "warning: the files of expired backups stay until each damaged manifest has expired, or you \
    have deleted it";
const UNKNOWN_PERIOD: &str = "warning: backups of an earlier release stay beyond 30 days, since they do not say how long \
    the town keeps them: give the regular backups --keep-days, or --regular for the default";
const UNCONFIRMED: &str = "warning: the backups from before the restore stay until `kvarter restore confirm`";

/// Whether a backup has deleted everything that was due for deletion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Deletion {
    #[default]
    Done,
    /// Deleting was not safe, for example because another backup was running. A later backup catches up.
    Postponed,
    /// The store has refused a deletion, has kept a deleted object, or did not answer.
    Failed,
}

#[derive(Default)]
pub(super) struct CleanupOutcome {
    pub(super) deletion: Deletion,
    /// Messages about what was not deleted, and why.
    pub(super) notes: Vec<String>,
}

impl CleanupOutcome {
    pub(super) fn failed(error: &anyhow::Error) -> Self {
        let warning = format!(
            "warning: old backups cannot be deleted, so they keep erased personal data and take ever more room. Check \
             that the credentials allow deleting, and that no lock or retention rule of the store forbids it: {error:#}"
        );
        Self { deletion: Deletion::Failed, notes: vec![warning] }
    }

    fn postpone(&mut self, warning: &str) {
        self.deletion = Deletion::Postponed;
        self.notes.push(warning.to_owned());
    }
}

/// Which of the objects that no backup refers to are deleted. Finding them requires reading all file lists.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sweep {
    Nothing,
    /// Delete only unreferenced objects that were not written within a day of `store_us`, the time by the store's
    /// clock. Newer ones may belong to a running backup of an earlier release, which does not announce itself with a
    /// marker object.
    Old {
        store_us: i64,
    },
    All,
}

pub(super) struct Cleanup<'a> {
    pub(super) objects: Objects<'a>,
    pub(super) retention: Option<Retention>,
    /// The number of the backup that was just taken. That backup is never deleted.
    pub(super) taken: i64,
    /// The time against which the age of backups is measured: the cluster's time, ignoring any clock jump that is still
    /// in doubt.
    pub(super) confirmed_us: i64,
    pub(super) sweep: Sweep,
}

impl Cleanup<'_> {
    /// Deletes expired backups and unneeded objects, and leaves the remaining backups in `inventory`.
    pub(super) async fn run(&self, inventory: &mut BackupInventory) -> anyhow::Result<CleanupOutcome> {
        let mut outcome = CleanupOutcome::default();
        inventory.refresh(self.objects.vault).await?;
        let known = inventory.numbers().collect();
        let mut expired = match self.retention {
            Some(retention) => retention.expired(inventory, self.objects.town, self.confirmed_us),
            None => retention::expired_by_default(inventory, self.objects.town, self.confirmed_us),
        };
        expired.remove(&self.taken);
        let is_by_hand = inventory.manifests.iter().any(|it| it.number() == self.taken && !it.is_regular);
        if is_by_hand && self.retention.is_none() {
            let spared = retention::of_unknown_period(inventory, self.objects.town);
            if !expired.is_disjoint(&spared) {
                expired = &expired - &spared;
                outcome.postpone(UNKNOWN_PERIOD);
            }
        }
        if !self.delete(expired.iter().copied().map(manifest::name_of).collect(), &known).await? {
            outcome.postpone(POSTPONED);
            return Ok(outcome);
        }
        let old: Vec<_> = inventory.manifests.extract_if(.., |it| expired.contains(&it.number())).collect();
        inventory.damaged.retain(|damaged| !expired.contains(&damaged.number));
        let kept: Vec<_> = inventory.manifests.iter().filter(|it| it.town() == self.objects.town).collect();
        if self.sweep == Sweep::All && kept.iter().any(|it| it.number() > self.taken) {
            outcome.postpone(OVERTAKEN);
        }
        let is_unconfirmed = kept.last().is_some_and(|newest| newest.is_unconfirmed);
        let has_earlier_cluster = kept.windows(2).any(|pair| pair[0].cluster != pair[1].cluster);
        if self.retention.is_some_and(|retention| retention.days == 0) && is_unconfirmed && has_earlier_cluster {
            outcome.postpone(UNCONFIRMED);
        }
        if !inventory.damaged.is_empty() {
            outcome.postpone(UNKNOWN_NEEDS);
            return Ok(outcome);
        }

        let mut unneeded = &pieces(&old) - &pieces(&inventory.manifests);
        if self.sweep != Sweep::Nothing {
            unneeded.extend(self.find_unnamed(&inventory.manifests, &mut outcome).await?);
        }
        if !self.delete(Vec::from_iter(unneeded), &known).await? {
            outcome.postpone(POSTPONED);
        }
        Ok(outcome)
    }

    /// Deletes the objects `names`. Stops and returns `false` as soon as it finds a running backup, or a finished one
    /// that is not in `known`.
    async fn delete(&self, names: Vec<String>, known: &BTreeSet<i64>) -> anyhow::Result<bool> {
        let vault = self.objects.vault;
        for names in names.chunks(DELETIONS_AT_ONCE) {
            // Look for running backups first, and then for new manifests. A backup is marked as running until after it
            // has written its manifest, so it cannot be missed by both checks.
            if running::is_any_running(vault).await? {
                return Ok(false);
            }
            let manifests = vault.list(MANIFESTS).await?;
            if manifests.iter().filter_map(|name| manifest::number_of(name)).any(|number| !known.contains(&number)) {
                return Ok(false);
            }
            try_join_all(names.iter().map(|name| vault.delete(name))).await?;
        }
        Ok(true)
    }

    /// Finds the objects that none of the `kept` backups refers to, including those left by interrupted backups.
    async fn find_unnamed(&self, kept: &[Manifest], outcome: &mut CleanupOutcome) -> anyhow::Result<Vec<String>> {
        let mut needed = pieces(kept);
        let mut folders: BTreeSet<_> =
            kept.iter().flat_map(|it| it.shards.keys().copied()).map(state::folder).collect();
        match self.needed_files(kept).await {
            Ok(files) => {
                needed.extend(files);
                folders.insert(self.objects.folder());
            }
            Err(error) if Vault::is_out_of_order(&error) => return Err(error),
            Err(error) => {
                outcome.postpone(&format!("warning: no file is deleted while a list cannot be read: {error:#}"))
            }
        }
        let mut unnamed = Vec::new();
        for folder in folders {
            for object in self.objects.vault.objects(&folder).await? {
                if !state::is_piece(&object.name) && !self.objects.is_own(&object.name) {
                    outcome.notes.push(foreign_note(&object.name));
                } else if !needed.contains(&object.name) && self.sweep.covers(object.modified_us) {
                    unnamed.push(object.name);
                }
            }
        }
        Ok(unnamed)
    }

    async fn needed_files(&self, kept: &[Manifest]) -> anyhow::Result<BTreeSet<String>> {
        let of_town = kept.iter().filter(|manifest| manifest.town() == self.objects.town);
        let lists: BTreeSet<_> = of_town.flat_map(|manifest| &manifest.lists).collect();
        let mut needed = BTreeSet::new();
        for (part, name) in lists {
            needed.insert(name.clone());
            let list = self.objects.list(name).await.with_context(|| {
                let users = kept.iter().filter(|manifest| manifest.lists.get(part) == Some(name));
                let manifests: Vec<String> = users.map(Manifest::name).collect();
                format!("wait until its backups have expired, or delete {}", manifests.join(", "))
            })?;
            needed.extend(self.objects.of_list(*part, &list));
        }
        Ok(needed)
    }
}

impl Sweep {
    fn covers(self, modified_us: i64) -> bool {
        match self {
            Self::Nothing => false,
            Self::Old { store_us } => (store_us - modified_us).abs() > DAY_US,
            Self::All => true,
        }
    }
}

fn pieces(manifests: &[Manifest]) -> BTreeSet<String> {
    manifests.iter().flat_map(Manifest::pieces).map(|piece| piece.name.clone()).collect()
}

#[cfg(test)]
mod tests;
