//! Determines which backups have expired. The backups of other installations (towns) never expire. Pure.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_conventions::time::DAY_US;
use serde::{Deserialize, Serialize};

use super::inventory::BackupInventory;
use super::manifest::Manifest;

/// All backups up to this age are kept. Of older ones, only the last backup of each day and the [`milestones`] are kept.
const ALL_KEPT_US: i64 = 2 * DAY_US;
/// A day with more backups by hand has them from a script that lacks `--regular`. Keeping all of those would slow down
/// every backup, since each reads all manifests.
const BY_HAND_PER_DAY: usize = 24;

/// Also stored in manifests, so fields are only ever added.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Retention {
    /// Number of days for which backups are kept, and thus how far back the town can be restored.
    pub days: u32,
    /// If set, only this many of the current cluster's backups are kept, whatever their age. If the cluster was
    /// restored from a backup, the backups taken before that restore do not count towards this limit.
    pub count: Option<usize>,
}

impl Retention {
    pub const DEFAULT: Self = Self { days: 30, count: None };

    /// Whether all earlier backups of the cluster expire.
    pub(super) fn keeps_only_newest(self) -> bool {
        self.count.map_or(self.days == 0, |count| count == 1)
    }

    /// Returns the numbers of the expired backups of the installation `town`. `confirmed_us` is the cluster's time,
    /// ignoring any clock jump that is still in doubt.
    pub(super) fn expired(self, inventory: &BackupInventory, town: &str, confirmed_us: i64) -> BTreeSet<i64> {
        let of_town: Vec<_> = inventory.manifests.iter().filter(|manifest| manifest.town() == town).collect();
        let Some((newest, earlier)) = of_town.split_last() else { return BTreeSet::new() };
        let mut expired = self.expired_before(newest, earlier, confirmed_us);
        // A damaged manifest does not reveal which installation (town) it belongs to. So damaged backups expire only if
        // all readable ones belong to this installation.
        if of_town.len() == inventory.manifests.len() && !newest.is_unconfirmed {
            let oldest = of_town.iter().find(|manifest| !expired.contains(&manifest.number())).unwrap_or(newest);
            let older = inventory.damaged.iter().map(|damaged| damaged.number).filter(|it| *it < oldest.number());
            expired.extend(older.filter(|number| self.is_beyond(oldest.began_us.min(*number), confirmed_us)));
        }
        expired
    }

    fn expired_before(self, newest: &Manifest, earlier: &[&Manifest], confirmed_us: i64) -> BTreeSet<i64> {
        let mut expired = BTreeSet::new();
        let mut beyond: Vec<&Manifest> = Vec::new();
        let mut seen_days = BTreeSet::from([(&newest.cluster, day(newest))]);
        let milestones = milestones(newest, earlier);
        let mut own_count = 1;
        let mut date_us = newest.began_us;
        for manifest in earlier.iter().rev() {
            // A backup that is dated in the future is treated as having the date of the next backup, since it is at
            // least that old.
            let is_ahead = manifest.began_us > newest.began_us;
            if !is_ahead {
                date_us = manifest.began_us;
            }
            let is_own = manifest.cluster == newest.cluster;
            own_count += usize::from(is_own);
            let is_last_of_day = seen_days.insert((&manifest.cluster, day(manifest)));
            let is_kept = match self.count {
                Some(count) if is_own => own_count <= count,
                // Until an operator confirms a restore, keep all backups from before it, since it may turn out to be
                // the wrong restore.
                _ if newest.is_unconfirmed && !is_own => true,
                _ if self.is_beyond(date_us, confirmed_us) => {
                    beyond.extend((is_last_of_day && !is_ahead).then_some(*manifest));
                    false
                }
                _ => is_last_of_day || milestones.contains(&manifest.number()) || confirmed_us - date_us <= ALL_KEPT_US,
            };
            if !is_kept {
                expired.insert(manifest.number());
            }
        }
        // Also keep the newest backup from before the retention period, since it is needed to restore the start of that
        // period.
        if let Some(last) = beyond.iter().max_by_key(|manifest| manifest.began_us)
            && self.days > 0
            && self.count.is_none()
        {
            expired.remove(&last.number());
        }
        expired
    }

    /// Whether `date_us` is older than the retention period. A retention of zero days means that the operator wants
    /// backups erased, so every date then counts as too old, whatever the clock says.
    fn is_beyond(self, date_us: i64, confirmed_us: i64) -> bool {
        self.days == 0 || confirmed_us.saturating_sub(date_us) > i64::from(self.days).saturating_mul(DAY_US)
    }
}

/// Returns the numbers of the `earlier` backups that stay for the whole retention period: those that were taken by hand,
/// and the last one before each rise of the cluster version, since no later one suits the earlier release. A backup of
/// release 0.3.0 or older does not say how it was taken, so it stays too.
fn milestones(newest: &Manifest, earlier: &[&Manifest]) -> BTreeSet<i64> {
    let mut milestones = BTreeSet::new();
    let mut by_hand_counts = BTreeMap::<i64, usize>::new();
    let mut next_version = newest.cluster_version;
    for manifest in earlier.iter().rev() {
        let by_hand_count = by_hand_counts.entry(day(manifest)).or_default();
        *by_hand_count += usize::from(!manifest.is_regular);
        let is_by_hand = !manifest.is_regular && *by_hand_count <= BY_HAND_PER_DAY;
        if is_by_hand || manifest.cluster_version.is_none() || manifest.cluster_version < next_version {
            milestones.insert(manifest.number());
        }
        next_version = manifest.cluster_version;
    }
    milestones
}

/// Returns the numbers of the backups that may have been given any retention period: those of release 0.3.0 or older, if
/// no backup of the town has recorded a period.
pub(super) fn of_unknown_period(inventory: &BackupInventory, town: &str) -> BTreeSet<i64> {
    let of_town = || inventory.manifests.iter().filter(|manifest| manifest.town() == town);
    if of_town().any(|manifest| manifest.retention.is_some()) {
        return BTreeSet::new();
    }
    of_town().filter(|manifest| manifest.cluster_version.is_none()).map(Manifest::number).collect()
}

/// Like [`Retention::expired`], for a backup that was given no retention. A backup then expires only if it does so both
/// by default and by the retention that the town has recorded last, even if that was before a restore.
pub(super) fn expired_by_default(inventory: &BackupInventory, town: &str, confirmed_us: i64) -> BTreeSet<i64> {
    let by_default = Retention::DEFAULT.expired(inventory, town, confirmed_us);
    let mut earlier = inventory.manifests.iter().rev().filter(|manifest| manifest.town() == town);
    let Some((number, recorded)) = earlier.find_map(|manifest| Some((manifest.number(), manifest.retention?))) else {
        return by_default;
    };
    let mut expired = &by_default & &recorded.expired(inventory, town, confirmed_us);
    // The record outlasts the backups before it. Otherwise, they would fall back to an older record or to the default.
    if earlier.any(|manifest| !expired.contains(&manifest.number())) {
        expired.remove(&number);
    }
    expired
}

/// Returns the day on which a backup began, counted from 1970 in UTC.
pub(super) fn day(manifest: &Manifest) -> i64 {
    manifest.began_us.div_euclid(DAY_US)
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use kvarter_conventions::time::HOUR_US;

    use super::*;

    const MONTH: Retention = Retention { days: 30, count: None };

    fn keep(manifests: &mut Vec<Manifest>, retention: Retention) {
        let confirmed_us = manifests.last().unwrap().began_us;
        keep_at(manifests, retention, confirmed_us);
    }

    fn keep_at(manifests: &mut Vec<Manifest>, retention: Retention, confirmed_us: i64) {
        let mut inventory = BackupInventory::default();
        inventory.manifests.clone_from(manifests);
        let expired = retention.expired(&inventory, "t", confirmed_us);
        manifests.retain(|manifest| !expired.contains(&manifest.number()));
    }

    /// Takes backups dated on `days`, in that order, and returns the days of those that are kept.
    fn kept_days(days: &[i64], retention: Retention, confirmed_day: i64) -> Vec<i64> {
        let backup = |(number, day)| Manifest { number: Some(number), ..Manifest::sample("a", day * DAY_US) };
        let mut manifests = (0..).zip(days.iter().copied()).map(backup).collect();
        keep_at(&mut manifests, retention, confirmed_day * DAY_US);
        manifests.iter().map(day).collect()
    }

    fn clusters(manifests: &[Manifest]) -> Vec<&str> {
        manifests.iter().map(|manifest| &*manifest.cluster).collect()
    }

    #[test]
    fn hourly_backups_always_reach_back_thirty_days_and_never_much_further() {
        let mut manifests = Vec::new();
        for hour in 0..50 * 24 {
            manifests.push(Manifest::sample("a", hour * HOUR_US));
            keep(&mut manifests, MONTH);
            let reach_us = hour * HOUR_US - manifests[0].began_us;
            assert!(hour < 32 * 24 || (30 * DAY_US..=31 * DAY_US).contains(&reach_us), "hour {hour}");
            assert!(manifests.len() <= 49 + 30, "hour {hour}");
        }
        assert!(manifests.windows(2).all(|pair| pair[1].began_us - pair[0].began_us <= DAY_US));
        assert!(manifests.windows(2).rev().take(48).all(|pair| pair[1].began_us - pair[0].began_us == HOUR_US));
        keep(&mut manifests, Retention { days: 0, count: None });
        assert_eq!(manifests.len(), 1);
    }

    /// Takes two backups on each of `days`, as `take` does. Returns the age in days of the oldest one that is kept.
    fn back_up(manifests: &mut Vec<Manifest>, cluster: &str, days: Range<i64>, retention: Option<Retention>) -> i64 {
        for half_day in days.start * 2..days.end * 2 {
            let now_us = half_day * 12 * HOUR_US;
            manifests.push(Manifest { retention, ..Manifest::sample(cluster, now_us) });
            let mut inventory = BackupInventory::default();
            inventory.manifests.clone_from(manifests);
            let expired = match retention {
                Some(retention) => retention.expired(&inventory, "t", now_us),
                None => expired_by_default(&inventory, "t", now_us),
            };
            manifests.retain(|manifest| !expired.contains(&manifest.number()));
        }
        days.end - 1 - day(&manifests[0])
    }

    #[test]
    fn a_longer_retention_also_holds_after_a_restore_and_lapses_with_its_last_backup() {
        for cluster in ["a", "restored"] {
            let mut manifests = Vec::new();
            assert_eq!(back_up(&mut manifests, "a", 0..70, Some(Retention { days: 60, count: None })), 61);
            assert_eq!(back_up(&mut manifests, cluster, 70..71, None), 61);
            assert_eq!(back_up(&mut manifests, cluster, 71..130, None), 61);
            assert_eq!(back_up(&mut manifests, cluster, 130..133, None), 31);
        }
    }

    #[test]
    fn a_recorded_count_is_kept_but_a_shorter_retention_is_not_inherited() {
        for (days, count, age) in [(30, Some(100), 49), (30, Some(4), 11), (7, None, 18)] {
            let mut manifests = Vec::new();
            back_up(&mut manifests, "a", 0..70, Some(Retention { days, count }));
            assert_eq!(back_up(&mut manifests, "a", 70..80, None), age, "{days} days, {count:?}");
        }
    }

    #[test]
    fn a_replaced_retention_does_not_return_when_backups_are_thinned_out() {
        let mut manifests = Vec::new();
        back_up(&mut manifests, "a", 0..70, Some(Retention { days: 60, count: None }));
        manifests.push(Manifest { retention: Some(MONTH), ..Manifest::sample("a", 70 * DAY_US - HOUR_US) });
        manifests.push(Manifest::sample("a", 70 * DAY_US - 1));
        for day in 70..140 {
            assert_eq!(back_up(&mut manifests, "a", day..day + 1, None), 31, "day {day}");
        }
    }

    /// Takes hourly backups for `days`, after `change` has edited each. Returns the hours of the first day that are kept.
    fn kept_of_first_day(days: i64, change: impl Fn(i64, &mut Manifest)) -> Vec<i64> {
        let mut manifests = Vec::new();
        for hour in 0..days * 24 {
            let mut manifest = Manifest::sample("a", hour * HOUR_US);
            change(hour, &mut manifest);
            manifests.push(manifest);
            keep(&mut manifests, MONTH);
        }
        manifests.iter().filter(|manifest| day(manifest) == 0).map(|manifest| manifest.began_us / HOUR_US).collect()
    }

    #[test]
    fn a_backup_by_hand_and_the_last_one_before_an_upgrade_stay_for_the_whole_period() {
        let change = |hour: i64, manifest: &mut Manifest| {
            manifest.is_regular = hour != 3;
            manifest.cluster_version = Some(if hour <= 7 { 12 } else { 13 });
        };
        assert_eq!(kept_of_first_day(30, change), [3, 7, 23]);
        assert_eq!(kept_of_first_day(33, change), [0_i64; 0]);
    }

    #[test]
    fn the_backups_of_an_earlier_release_are_not_thinned_out() {
        let change = |hour: i64, manifest: &mut Manifest| manifest.cluster_version = (hour > 2).then_some(13);
        assert_eq!(kept_of_first_day(30, change), [0, 1, 2, 23]);
    }

    #[test]
    fn the_backups_of_a_frequent_script_are_thinned_out_although_they_count_as_taken_by_hand() {
        let by_hand = |step: i64| Manifest { is_regular: false, ..Manifest::sample("a", step * HOUR_US / 4) };
        let mut manifests: Vec<_> = (0..4 * 24 * 4).map(by_hand).collect();
        keep(&mut manifests, MONTH);
        assert_eq!(manifests.iter().filter(|manifest| day(manifest) == 0).count(), BY_HAND_PER_DAY);
    }

    #[test]
    fn a_restored_cluster_does_not_displace_the_backups_of_the_lost_one() {
        let mut manifests = vec![Manifest::sample("lost", 1), Manifest::sample("lost", 2)];
        manifests.extend((3..9).map(|time_us| Manifest::sample("restored", time_us)));
        keep(&mut manifests, Retention { count: Some(1), ..MONTH });
        assert_eq!(clusters(&manifests), ["lost", "lost", "restored"]);

        manifests.push(Manifest { is_unconfirmed: true, ..Manifest::sample("restored", 99 * DAY_US) });
        keep(&mut manifests, Retention { days: 0, count: None });
        assert_eq!(clusters(&manifests), ["lost", "lost", "restored"]);
    }

    #[test]
    fn the_backups_of_another_town_stay() {
        let other = Manifest { town: None, ..Manifest::sample("other", 1) };
        let mut manifests = vec![other, Manifest::sample("a", 2), Manifest::sample("a", 99 * DAY_US)];
        keep(&mut manifests, Retention { days: 0, count: None });
        assert_eq!(clusters(&manifests), ["other", "a"]);
    }

    #[test]
    fn backups_expire_only_by_the_confirmed_time() {
        assert_eq!(kept_days(&[1, 2, 2, 400], MONTH, 2), [1, 2, 2, 400]);
        assert_eq!(kept_days(&[1, 2, 2, 400], MONTH, 400), [2, 400]);
        assert_eq!(kept_days(&[1, 400, 2], Retention { days: 0, count: None }, 0), [2]);
    }

    #[test]
    fn a_backup_with_a_wrong_date_displaces_no_other_and_expires() {
        assert_eq!(kept_days(&[1, 400, 2, 3], MONTH, 3), [1, 400, 2, 3]);
        assert_eq!(kept_days(&[1, 400, 2, 3], Retention { count: Some(2), ..MONTH }, 3), [2, 3]);
        assert_eq!(kept_days(&[1, 400, 2, 3, 33], MONTH, 33), [2, 3, 33]);
        assert_eq!(kept_days(&[360, 400, 400, 1], MONTH, 1), [360, 400, 400, 1]);
        assert_eq!(kept_days(&[360, 400, 400, 1, 401], MONTH, 401), [360, 400, 400, 401]);
    }
}
