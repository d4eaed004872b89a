//! Reports the photos and keys that the store keeps failing to delete, since they are personal data or secrets.
//!
//! Nothing is retried here. The code that wants a file deleted tries again, and first checks that this is still right.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::NotePortalStoreRequest;
use kvarter_conventions::time::MINUTE;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::Store;
use crate::{Portal, secret};

/// A deletion keeps failing if it fails again this long after its first failure.
const LASTING: Duration = MINUTE;
const CHECK_PAUSE: Duration = Duration::from_secs(10);
/// A portal that has just started does not know what failed before. By this time, it has tried those deletions again.
const SETTLING: Duration = Duration::from_mins(2);
/// An unchanged report is repeated after this time, since a restored cluster has forgotten it.
const REPEAT_PAUSE: Duration = Duration::from_hours(1);
/// The length of the id under which the cluster knows the store.
const PLACE_ID_CHARS: usize = 32;

/// The files whose last deletion has failed, by name.
#[derive(Default)]
pub(super) struct Undeleted(Mutex<BTreeMap<String, FailedDeletion>>);

struct FailedDeletion {
    first: Instant,
    is_lasting: bool,
}

impl Undeleted {
    /// Records the outcome of an attempt to delete the file `name`.
    pub(super) fn note(&self, name: &str, is_deleted: bool) {
        let mut files = self.0.lock();
        if is_deleted {
            files.remove(name);
            return;
        }
        let failed =
            files.entry(name.to_owned()).or_insert(FailedDeletion { first: Instant::now(), is_lasting: false });
        failed.is_lasting = failed.first.elapsed() >= LASTING;
    }

    /// Whether deletions keep failing, in a portal that has had the use of its store for `used_for`. Returns `None` if
    /// that is not known yet, so that a restart does not end the alarm.
    fn verdict(&self, used_for: Duration) -> Option<bool> {
        let files = self.0.lock();
        if files.values().any(|failed| failed.is_lasting) {
            return Some(true);
        }
        let is_in_doubt = used_for < SETTLING || files.values().any(|failed| failed.first.elapsed() < SETTLING);
        (!is_in_doubt).then_some(false)
    }

    fn lasting(&self) -> Vec<String> {
        self.0.lock().iter().filter(|(_, failed)| failed.is_lasting).map(|(name, _)| name.clone()).collect()
    }
}

/// Shows the files whose deletion keeps failing in a metric and in the log, and tells the cluster, which raises an alarm.
pub(crate) async fn watch(portal: &Portal) -> ! {
    let store = &portal.store;
    let place_id: String = secret::digest([store.place.as_str()]).chars().take(PLACE_ID_CHARS).collect();
    let mut claimed_since = Instant::now();
    let mut reported: Option<(bool, Instant)> = None;
    loop {
        sleep(CHECK_PAUSE).await;
        if !store.is_claimed() {
            claimed_since = Instant::now();
            continue;
        }
        let names = remaining(store).await;
        portal.metrics.undeleted_files.set(names.len() as i64);
        let Some(deletions_fail) = store.undeleted.verdict(claimed_since.elapsed()) else { continue };
        if reported.is_some_and(|(last, at)| last == deletions_fail && at.elapsed() < REPEAT_PAUSE) {
            continue;
        }
        let report = NotePortalStoreRequest { place_id: place_id.clone(), deletions_fail };
        if portal.city.note_store(report).await.is_err() {
            continue;
        }
        reported = Some((deletions_fail, Instant::now()));
        if let Some(name) = names.first() {
            kvarter_kit::log(format_args!("cannot delete {name} from {}: allow deleting in that store", store.place));
        }
    }
}

/// Returns the files whose deletion keeps failing, except those that another portal or a person has deleted meanwhile.
async fn remaining(store: &Store) -> Vec<String> {
    for name in store.undeleted.lasting() {
        if store.has(&name).await == Ok(false) {
            store.undeleted.note(&name, true);
        }
    }
    store.undeleted.lasting()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Problem;
    use crate::store::tests::claimed;

    #[tokio::test(start_paused = true)]
    async fn a_deletion_that_keeps_failing_is_reported_until_the_file_is_gone() {
        let directory = tempfile::tempdir().unwrap();
        let store = claimed(&directory);
        store.write("photo.jpg", "a face").await.unwrap();
        // A file in the place of the tombstones' directory stops the erasure, even for root.
        store.write("erased", "").await.unwrap();
        assert_eq!(store.erase("photo.jpg").await, Err(Problem::Unavailable));
        assert_eq!(remaining(&store).await, [""; 0]);
        assert_eq!(store.undeleted.verdict(SETTLING), None);

        tokio::time::advance(LASTING).await;
        assert_eq!(store.erase("photo.jpg").await, Err(Problem::Unavailable));
        assert_eq!(remaining(&store).await, ["photo.jpg"]);
        assert_eq!(store.undeleted.verdict(Duration::ZERO), Some(true));

        std::fs::remove_file(directory.path().join("photo.jpg")).unwrap();
        assert_eq!(remaining(&store).await, [""; 0]);
        assert_eq!(store.undeleted.verdict(SETTLING), Some(false));
        assert_eq!(store.undeleted.verdict(Duration::ZERO), None, "a restart ends the alarm");
    }
}
