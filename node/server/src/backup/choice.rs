//! Which backups of a place a restore uses. Pure.
//!
//! A place may have backups of several clusters of a town, since each restore begins a new one. Those of earlier releases
//! may even be of several towns.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use kvarter_cluster::ShardId;

use super::manifest::Manifest;
use super::time;

#[derive(Debug)]
pub(super) struct Choice {
    /// For each shard, the backup with its state. All are of one cluster.
    pub(super) shards: BTreeMap<u32, Manifest>,
    /// The backup of that cluster before the one of the meta group.
    pub(super) earlier: Option<Manifest>,
    /// The last backup of each cluster of the town, if it is later than the one of the meta group. Oldest first.
    pub(super) later: Vec<Manifest>,
}

impl Choice {
    /// For the state at `until_us`, or the latest one. Without `town`, that of the last backup before this time.
    pub(super) fn of(manifests: &[Manifest], town: Option<&str>, until_us: Option<i64>) -> anyhow::Result<Self> {
        ensure!(!manifests.is_empty(), "there is no backup");
        let of_town = || manifests.iter().filter(|manifest| town.is_none_or(|town| manifest.town().starts_with(town)));
        let Some(oldest) = of_town().next() else {
            bail!("there is no backup of that town, only {}", towns(manifests))
        };
        let before = || of_town().filter(|manifest| until_us.is_none_or(|until_us| manifest.began_us <= until_us));
        // A cluster that waits for its confirmation has not run the town, and may have the wrong state.
        let Some(newest) = before().rfind(|manifest| !manifest.holds_orders).or(before().next_back()) else {
            bail!("no backup reaches back that far: the oldest is of {}", time(oldest.began_us));
        };
        let own: Vec<_> = manifests.iter().filter(|manifest| manifest.cluster == newest.cluster).collect();
        let mut shards = BTreeMap::new();
        for shard in newest.shards.keys() {
            shards.insert(*shard, best(&own, *shard, until_us).unwrap_or(newest).clone());
        }
        let began_us = shards.get(&ShardId::META.0).context("the backup lacks the meta group")?.began_us;
        let later =
            manifests.iter().filter(|manifest| manifest.town() == newest.town() && manifest.began_us > began_us);
        let by_cluster: BTreeMap<_, _> = later.map(|manifest| (&manifest.cluster, manifest)).collect();
        let mut later: Vec<_> = by_cluster.into_values().cloned().collect();
        later.sort_by_key(|manifest| manifest.began_us);
        let earlier = own.into_iter().rfind(|manifest| manifest.began_us < began_us).cloned();
        Ok(Self { shards, earlier, later })
    }

    /// The backup of the meta group: the first that reaches the wanted time, or else the last.
    pub(super) fn main(&self) -> &Manifest {
        &self.shards[&ShardId::META.0]
    }

    /// The earliest time to which a restore went back that separates the cluster of `other` from the chosen one.
    pub(super) fn parted_us(&self, other: &Manifest) -> Option<i64> {
        let (own, others) = (&self.main().restored_to_us, &other.restored_to_us);
        let shared = own.iter().zip(others).take_while(|(own, other)| own == other).count();
        own[shared..].iter().chain(&others[shared..]).copied().min()
    }
}

/// The backup of a shard that is best for `until_us`: the first one that reaches that time, or else the last one before
/// it.
fn best<'a>(own: &[&'a Manifest], shard: u32, until_us: Option<i64>) -> Option<&'a Manifest> {
    let mut own = own.iter().copied().filter(|manifest| manifest.shards.contains_key(&shard));
    let Some(until_us) = until_us else { return own.next_back() };
    // The meta group only gains districts and kinds, so its next backup has all that the shards need.
    let has_begun = |manifest: &&Manifest| {
        shard == ShardId::META.0 || manifest.shards[&shard].first().is_some_and(|state| state.began_us <= until_us)
    };
    let reaches = own.clone().find(|manifest| manifest.began_us >= until_us && has_begun(manifest));
    reaches.or_else(|| own.rfind(|manifest| manifest.began_us <= until_us))
}

/// The last backup of each town.
pub(super) fn last_of_each_town(manifests: &[Manifest]) -> BTreeMap<&str, &Manifest> {
    manifests.iter().map(|manifest| (manifest.town(), manifest)).collect()
}

/// The towns, each with what helps to recognise it.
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

    /// With the meta group, and a state that was last copied in full at `state_us`.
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
    fn a_time_is_reached_by_the_next_backup_unless_that_has_a_newer_state() {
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
}
