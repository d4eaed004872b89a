//! Which backups are kept, and the removal of what only the others need. Another town's backups are never touched.

use std::collections::BTreeSet;

use super::files::Objects;
use super::manifest::Manifest;
use super::state;

const DAY_US: i64 = 24 * 3_600 * 1_000_000;
/// Every backup of this time is kept, and before it the last one of each day.
const ALL_KEPT_US: i64 = 2 * DAY_US;

#[derive(Clone, Copy, Debug)]
pub struct Retention {
    /// How far the town can go back.
    pub days: u32,
    /// If set, only this many of the present cluster's backups are kept, whatever their age.
    pub count: Option<usize>,
}

/// Removes the backups that are not kept, and returns the others. The last of `manifests` was just taken.
///
/// Finding the files that no backup needs reads all lists, so it is done once a day, unless `is_urgent`.
pub(super) async fn apply(
    objects: Objects<'_>,
    manifests: Vec<Manifest>,
    retention: Retention,
    is_urgent: bool,
) -> anyhow::Result<Vec<Manifest>> {
    let [.., before, newest] = &manifests[..] else { return Ok(manifests) };
    let now_us = newest.began_us;
    let is_new_day = day(before) != day(newest);
    let is_kept = are_kept(&manifests, retention);
    let (mut kept, mut old) = (Vec::new(), Vec::new());
    for (manifest, is_kept) in manifests.into_iter().zip(is_kept) {
        if is_kept { kept.push(manifest) } else { old.push(manifest) }
    }
    for manifest in &old {
        objects.vault.delete(&manifest.name()).await?;
    }
    for piece in pieces(&old).difference(&pieces(&kept)) {
        objects.vault.delete(piece).await?;
    }
    if is_urgent || is_new_day {
        // A backup that still runs has stored objects that no manifest names yet.
        sweep(objects, &kept, if is_urgent { i64::MAX } else { now_us - DAY_US }).await?;
    }
    Ok(kept)
}

/// For each of `manifests`, which are ordered by time.
fn are_kept(manifests: &[Manifest], retention: Retention) -> Vec<bool> {
    let Some(newest) = manifests.last() else { return Vec::new() };
    let span_us = i64::from(retention.days) * DAY_US;
    let mut seen_days = BTreeSet::new();
    let mut own_count = 0;
    let mut reaches_back = span_us == 0;
    let is_kept = |manifest: &Manifest| {
        let is_own = manifest.cluster == newest.cluster;
        // An unconfirmed restore may be the wrong one.
        if manifest.town() != newest.town() || (newest.is_unconfirmed && !is_own) {
            return true;
        }
        own_count += usize::from(is_own);
        if let Some(count) = retention.count.filter(|_| is_own) {
            return own_count <= count;
        }
        let is_last_of_day = seen_days.insert((manifest.cluster.clone(), day(manifest)));
        let age_us = newest.began_us - manifest.began_us;
        if age_us <= span_us {
            return is_last_of_day || age_us <= ALL_KEPT_US;
        }
        // One more has the state at the beginning of the span.
        let is_needed = is_last_of_day && !reaches_back && retention.count.is_none();
        reaches_back |= is_needed;
        is_needed
    };
    let mut newest_first: Vec<bool> = manifests.iter().rev().map(is_kept).collect();
    newest_first.reverse();
    newest_first
}

/// In UTC.
fn day(manifest: &Manifest) -> i64 {
    manifest.began_us.div_euclid(DAY_US)
}

fn pieces(manifests: &[Manifest]) -> BTreeSet<String> {
    manifests.iter().flat_map(Manifest::pieces).map(|piece| piece.name.clone()).collect()
}

/// Deletes the objects from before `until_us` that none of the `kept` backups names, also those of interrupted ones.
async fn sweep(objects: Objects<'_>, kept: &[Manifest], until_us: i64) -> anyhow::Result<()> {
    let mut needed = pieces(kept);
    for manifest in kept.iter().filter(|manifest| manifest.town() == objects.town) {
        let mut unread = manifest.lists.clone();
        unread.retain(|_, name| needed.insert(name.clone()));
        for (part, list) in objects.lists(&unread).await? {
            needed.extend(list.files.iter().flat_map(|file| objects.of_file(part, file)).map(|(name, _)| name));
        }
    }
    let shards: BTreeSet<u32> = kept.iter().flat_map(|manifest| manifest.shards.keys().copied()).collect();
    for folder in shards.into_iter().map(state::folder).chain([objects.folder()]) {
        for object in objects.vault.objects(&folder).await? {
            if object.modified_us < until_us && !needed.contains(&object.name) {
                objects.vault.delete(&object.name).await?;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_US: i64 = DAY_US / 24;
    const MONTH: Retention = Retention { days: 30, count: None };

    fn keep(manifests: &mut Vec<Manifest>, retention: Retention) {
        let mut is_kept = are_kept(manifests, retention).into_iter();
        manifests.retain(|_| is_kept.next() == Some(true));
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
}
