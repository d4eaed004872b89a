//! Chooses which of the backups in a vault a restore uses. Pure.
//!
//! A vault may contain backups of several clusters of one installation (town), since each restore starts a new cluster.
//! Backups taken by earlier releases may even belong to several towns.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use kvarter_cluster::ShardId;

use super::manifest::{Manifest, Piece};
use super::{time, timeline};

#[derive(Debug)]
pub(super) struct Choice {
    /// For each shard, the backup from which its state is restored. All of them are backups of the same cluster.
    pub(super) shards: BTreeMap<u32, Manifest>,
    /// The backup that the same cluster took just before the one from which the meta group is restored.
    pub(super) earlier: Option<Manifest>,
    /// Backups taken after the one from which the meta group is restored, oldest first. Each restore starts a new
    /// cluster, and only the last backup of each cluster is included.
    pub(super) later: Vec<Manifest>,
}

impl Choice {
    /// Chooses the backups for the state at `until_us`, or for the latest state. `town` selects the installation to
    /// restore, and defaults to that of the last backup before that time.
    pub(super) fn of(manifests: &[Manifest], town: Option<&str>, until_us: Option<i64>) -> anyhow::Result<Self> {
        ensure!(!manifests.is_empty(), "there is no backup");
        let is_of_town = |manifest: &&Manifest| town.is_none_or(|town| manifest.town().starts_with(town));
        let of_town: Vec<_> = manifests.iter().filter(is_of_town).collect();
        let Some(oldest_us) = of_town.iter().map(|manifest| manifest.began_us).min() else {
            bail!("there is no backup of that town, only {}", towns(manifests))
        };
        let before = &of_town[..until_us.map_or(of_town.len(), |until_us| count_until(&of_town, until_us))];
        // Prefer backups of clusters that have actually controlled the devices. A restored cluster that was still
        // waiting for an operator's confirmation may have the wrong state.
        let Some(newest) = before.iter().rfind(|manifest| !manifest.holds_orders).or(before.last()) else {
            bail!("no backup reaches back that far: the oldest is of {}", time(oldest_us));
        };
        let own: Vec<_> = manifests.iter().filter(|manifest| manifest.cluster == newest.cluster).collect();
        let following = &own[own.partition_point(|manifest| manifest.number() <= newest.number())..];
        let mut shards = BTreeMap::new();
        for shard in newest.shards.keys() {
            let unreached_us = until_us.filter(|until_us| *until_us > newest.began_us);
            let reaching = unreached_us.and_then(|until_us| first_reaching(following, *shard, until_us));
            shards.insert(*shard, reaching.unwrap_or(newest).clone());
        }
        let number = shards.get(&ShardId::META.0).context("the backup lacks the meta group")?.number();
        let later = manifests.iter().filter(|manifest| manifest.town() == newest.town() && manifest.number() > number);
        let by_cluster: BTreeMap<_, _> = later.map(|manifest| (&manifest.cluster, manifest)).collect();
        let mut later: Vec<_> = by_cluster.into_values().cloned().collect();
        later.sort_by_key(Manifest::number);
        let earlier = own.into_iter().rfind(|manifest| manifest.number() < number).cloned();
        Ok(Self { shards, earlier, later })
    }

    /// Returns the backup from which the meta group is restored: the first one that covers the requested time, or else
    /// the last one.
    pub(super) fn main(&self) -> &Manifest {
        &self.shards[&ShardId::META.0]
    }

    /// Returns the time at which the histories of the chosen cluster and the cluster of `other` diverge. Each restore
    /// goes back to some time, and this is the earliest such time among the restores that only one of the two has been
    /// through. Returns `None` if they have been through the same restores.
    pub(super) fn parted_us(&self, other: &Manifest) -> Option<i64> {
        let (own, others) = (&self.main().restored_to_us, &other.restored_to_us);
        let shared = own.iter().zip(others).take_while(|(own, other)| own == other).count();
        own[shared..].iter().chain(&others[shared..]).copied().min()
    }
}

/// Returns how many of the backups had been taken at `until_us`. Giving the exact date of a backup selects that backup,
/// even if its date is wrong.
fn count_until(manifests: &[&Manifest], until_us: i64) -> usize {
    let dates_us: Vec<_> = manifests.iter().map(|manifest| manifest.began_us).collect();
    match dates_us.iter().rposition(|date_us| *date_us == until_us) {
        Some(index) => index + 1,
        None => timeline::count_until(&dates_us, until_us),
    }
}

/// Returns the first backup after `until_us` from which the shard's state at that time can be reconstructed.
fn first_reaching<'a>(following: &[&'a Manifest], shard: u32, until_us: i64) -> Option<&'a Manifest> {
    // Any later backup will do for the meta group. Districts and kinds are only ever added to it, so it has everything
    // that the shards need.
    let has_begun = |pieces: &Vec<Piece>| {
        shard == ShardId::META.0 || pieces.first().is_some_and(|state| state.began_us <= until_us)
    };
    let mut reaching = following.iter().copied().take_while(|manifest| manifest.began_us >= until_us);
    reaching.find(|manifest| manifest.shards.get(&shard).is_some_and(has_begun))
}

/// Returns the last backup of each installation (town), by its id.
pub(super) fn last_of_each_town(manifests: &[Manifest]) -> BTreeMap<&str, &Manifest> {
    manifests.iter().map(|manifest| (manifest.town(), manifest)).collect()
}

/// Describes each installation (town) by the date and size of its last backup, to help an operator recognise it.
pub(super) fn towns(manifests: &[Manifest]) -> String {
    let line = |(town, last): (&str, &Manifest)| {
        let bytes: u64 = last.pieces().map(|piece| piece.bytes).sum();
        format!("{town} (last backup {}, with {bytes} bytes of state)", time(last.began_us))
    };
    last_of_each_town(manifests).into_iter().map(line).collect::<Vec<_>>().join(" and ")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a backup of the meta group and one shard, whose state was last copied in full at `state_us`.
    fn backup(cluster: &str, began_us: i64, state_us: i64) -> Manifest {
        let mut manifest = Manifest { began_us, ..Manifest::sample(cluster, state_us) };
        manifest.shards.insert(0, Vec::new());
        manifest
    }

    fn chosen(manifests: &[Manifest], until_us: Option<i64>) -> (String, i64, Vec<i64>) {
        let choice = Choice::of(manifests, None, until_us).unwrap();
        let later = choice.later.iter().map(|manifest| manifest.began_us).collect();
        (choice.main().cluster.clone(), choice.shards[&1].began_us, later)
    }

    #[test]
    fn a_time_is_restored_from_the_next_backup_unless_its_full_state_is_newer() {
        let manifests = [backup("a", 10, 10), backup("a", 20, 10), backup("a", 30, 30), backup("a", 40, 30)];
        assert_eq!(chosen(&manifests, Some(15)), ("a".to_owned(), 20, vec![40]));
        assert_eq!(chosen(&manifests, Some(25)), ("a".to_owned(), 20, vec![40]));
        assert_eq!(chosen(&manifests, None), ("a".to_owned(), 40, vec![]));
        assert!(Choice::of(&manifests, None, Some(5)).unwrap_err().to_string().contains("reaches back"));
    }

    #[test]
    fn the_backups_of_a_restore_that_nobody_confirmed_are_not_the_latest_state() {
        let wrong = Manifest { restored_to_us: vec![12], holds_orders: true, ..backup("wrong", 30, 30) };
        let mut manifests = vec![backup("lost", 10, 10), backup("lost", 20, 10), wrong.clone()];
        assert_eq!(chosen(&manifests, None), ("lost".to_owned(), 20, vec![30]));
        assert_eq!(Choice::of(&manifests, None, None).unwrap().parted_us(&wrong), Some(12));
        manifests.push(backup("wrong", 40, 30));
        assert_eq!(chosen(&manifests, None).0, "wrong");
        assert_eq!(chosen(&manifests, Some(25)), ("lost".to_owned(), 20, vec![40]));
    }

    #[test]
    fn a_backup_that_is_dated_in_the_future_outranks_no_later_one() {
        let after = |began_us| Manifest { number: Some(999 + began_us), ..backup("a", began_us, 30) };
        let manifests = [backup("a", 10, 10), backup("a", 999, 999), after(30), after(40)];
        for until_us in [None, Some(35), Some(50), Some(2_000)] {
            assert_eq!(chosen(&manifests, until_us), ("a".to_owned(), 40, vec![]), "{until_us:?}");
        }
        assert_eq!(chosen(&manifests, Some(15)), ("a".to_owned(), 10, vec![40]));
        assert_eq!(chosen(&manifests, Some(999)), ("a".to_owned(), 999, vec![40]));
    }
}
