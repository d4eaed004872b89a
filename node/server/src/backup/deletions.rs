//! Records the places in which deletions fail: those of backups, and the stores of portals. Each place has its own
//! documents in the meta group, so that a success in one place cannot hide a failure in another.
//!
//! The key of such a document is one of the prefixes below, followed by the place's id. Its content is a time.

use bytes::Bytes;
use kvarter_actors::recovery::{DELETION_KEEPS_FAILING, PORTAL_CANNOT_DELETE};
use kvarter_api::v1::{NoteBackupRequest, NotePortalStoreRequest};
use kvarter_cluster::{Cluster, MetaError, MetaView};
use kvarter_conventions::time::{DAY_US, HOUR_US};

use super::latest::{encoded, time_us};

/// The documents with the time of the first backup that failed to delete old backups. Each exists until a backup to its
/// place succeeds in that.
const UNDELETED: &str = "backup/undeleted/";
/// The same for the first backup that postponed the deletion.
const POSTPONED: &str = "backup/deletion-postponed/";
const OF_BACKUPS: [&str; 3] = [UNDELETED, POSTPONED, DELETION_KEEPS_FAILING];
/// A deletion that backups have postponed for this long counts as one that keeps failing.
const POSTPONED_MAX_US: i64 = 6 * HOUR_US;
/// A place without a backup for this long is no longer in use, so no success there could end its alarm. This is longer
/// than the time between monthly backups.
pub(super) const UNUSED_PLACE_US: i64 = 35 * DAY_US;
/// The same for a portal's store, about which a running portal reports every hour.
const UNUSED_STORE_US: i64 = DAY_US;

/// The new content of a document. `None` removes it.
pub(super) type DocumentChange = (String, Option<Bytes>);

/// Returns since when backups to any place have failed to delete old backups, in microseconds since 1970.
pub(crate) fn undeleted_us(meta: &MetaView) -> Option<i64> {
    places(meta, UNDELETED).filter_map(|place| noted_us(meta, UNDELETED, place)).min()
}

/// Returns since when backups to any place have postponed the deletion of old backups, in microseconds since 1970.
pub(crate) fn postponed_us(meta: &MetaView) -> Option<i64> {
    places(meta, POSTPONED).filter_map(|place| noted_us(meta, POSTPONED, place)).min()
}

/// Whether `key` is that of one of this module's documents.
pub(super) fn is_document(key: &str) -> bool {
    key.starts_with(PORTAL_CANNOT_DELETE) || OF_BACKUPS.iter().any(|prefix| key.starts_with(*prefix))
}

/// Returns the changes that record what became of the deletion of old backups, and that forget unused places.
pub(super) fn after_backup(
    meta: &MetaView,
    outcome: &NoteBackupRequest,
    began_us: i64,
    now_us: i64,
) -> Vec<DocumentChange> {
    let own = outcome.place_id.as_str();
    let last_noted_us = |place: &str| OF_BACKUPS.iter().filter_map(|prefix| noted_us(meta, prefix, place)).max();
    // The call was repeated, or a later backup to the same place has already reported.
    if last_noted_us(own).is_some_and(|last_us| (began_us..=now_us).contains(&last_us)) {
        return Vec::new();
    }
    let mut changes = failure_changes(meta, outcome, began_us);
    for prefix in OF_BACKUPS {
        for place in places(meta, prefix) {
            let has_ended = if place == own {
                outcome.deletion_failed == Some(false)
            } else {
                last_noted_us(place).is_none_or(|last_us| began_us.saturating_sub(last_us) > UNUSED_PLACE_US)
            };
            if has_ended {
                changes.push((format!("{prefix}{place}"), None));
            }
        }
    }
    changes
}

/// Returns the changes that record a failed or a postponed deletion.
fn failure_changes(meta: &MetaView, outcome: &NoteBackupRequest, began_us: i64) -> Vec<DocumentChange> {
    let place = outcome.place_id.as_str();
    let dated = |prefix: &str, at_us: i64| (format!("{prefix}{place}"), Some(encoded(at_us)));
    let first_failure_us = noted_us(meta, UNDELETED, place);
    match outcome.deletion_failed {
        Some(true) if first_failure_us.is_some() => vec![dated(DELETION_KEEPS_FAILING, began_us)],
        Some(true) => vec![dated(UNDELETED, began_us)],
        None if outcome.deletion_postponed => {
            // A time in the future comes from a wrong clock, and must not put off the alarm.
            let since_us = noted_us(meta, POSTPONED, place).unwrap_or(began_us).min(began_us);
            if began_us - since_us < POSTPONED_MAX_US {
                return vec![dated(POSTPONED, since_us)];
            }
            vec![dated(UNDELETED, first_failure_us.unwrap_or(since_us)), dated(DELETION_KEEPS_FAILING, began_us)]
        }
        Some(false) | None => Vec::new(),
    }
}

/// Records whether a portal keeps failing to delete in its store, and forgets unused stores.
pub(crate) async fn note_portal_store(cluster: &Cluster, report: &NotePortalStoreRequest) -> Result<(), MetaError> {
    let changes = after_portal_report(&cluster.meta(), report, cluster.ports().clock.now().0);
    if changes.is_empty() {
        return Ok(());
    }
    cluster.put_documents(changes, None).await.map(|_version| ())
}

fn after_portal_report(meta: &MetaView, report: &NotePortalStoreRequest, now_us: i64) -> Vec<DocumentChange> {
    let key = |place: &str| format!("{PORTAL_CANNOT_DELETE}{place}");
    let mut changes = Vec::new();
    if report.deletions_fail {
        changes.push((key(&report.place_id), Some(encoded(now_us))));
    }
    for place in places(meta, PORTAL_CANNOT_DELETE) {
        let has_ended = if place == report.place_id {
            !report.deletions_fail
        } else {
            let last_us = noted_us(meta, PORTAL_CANNOT_DELETE, place);
            last_us.is_none_or(|last_us| now_us.saturating_sub(last_us) > UNUSED_STORE_US)
        };
        if has_ended {
            changes.push((key(place), None));
        }
    }
    changes
}

/// The ids of the places that have a document with `prefix`.
fn places<'a>(meta: &'a MetaView, prefix: &'static str) -> impl Iterator<Item = &'a str> {
    meta.documents.keys().filter_map(move |key| key.strip_prefix(prefix))
}

fn noted_us(meta: &MetaView, prefix: &str, place: &str) -> Option<i64> {
    time_us(meta, &format!("{prefix}{place}"))
}
