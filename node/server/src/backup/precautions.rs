//! Records in the meta group which precautions the town's backups lack, so that the cluster raises alarms: since when it
//! has expected a backup, whether backups are encrypted, and whether an admin has confirmed a copy of their key.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kvarter_actors::recovery::{BACKUP_BESIDE_PORTAL, BACKUP_KEY_UNCONFIRMED, BACKUP_UNENCRYPTED, BACKUPS_EXPECTED};
use kvarter_api::v1::NoteBackupRequest;
use kvarter_cluster::{Cluster, MetaError, MetaView};

use super::deletions::{DocumentChange, UNUSED_PLACE_US};
use super::latest::{encoded, time_us};

/// Followed by a key's id, this is the key of an empty document that says that an admin has confirmed a copy.
const KEY_CONFIRMED: &str = "backup/key-confirmed/";
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Records that the cluster expects backups from now on, if `are_expected` and it has not recorded that before. It tries
/// until the meta group answers.
pub(crate) async fn expect_backups(cluster: Arc<Cluster>, are_expected: bool) {
    if !are_expected {
        return;
    }
    cluster.catch_up_meta().await;
    while !cluster.meta().documents.contains_key(BACKUPS_EXPECTED) {
        let now = Bytes::from(cluster.ports().clock.now().0.to_string());
        if let Err(error) = cluster.put_documents(vec![(BACKUPS_EXPECTED.to_owned(), Some(now))], None).await {
            tracing::debug!(%error, "the cluster has not recorded yet that it expects backups");
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Returns the changes that record how a backup is protected. An unconfirmed key has the time of its last backup, and is
/// forgotten once other backups have replaced those that need it.
pub(super) fn after_backup(meta: &MetaView, outcome: &NoteBackupRequest, began_us: i64) -> Vec<DocumentChange> {
    let is_unused = |key: &&String| {
        key.starts_with(BACKUP_KEY_UNCONFIRMED)
            && time_us(meta, key).is_none_or(|used_us| began_us.saturating_sub(used_us) > UNUSED_PLACE_US)
    };
    let mut changes: Vec<_> = meta.documents.keys().filter(is_unused).map(|key| (key.clone(), None)).collect();
    changes.push((BACKUP_UNENCRYPTED.to_owned(), outcome.lacks_encryption.then(Bytes::new)));
    changes.push((BACKUP_BESIDE_PORTAL.to_owned(), outcome.beside_portal.then(Bytes::new)));
    let key_id = &outcome.key_id;
    if !key_id.is_empty() {
        let is_confirmed = meta.documents.contains_key(&format!("{KEY_CONFIRMED}{key_id}"));
        changes.push((format!("{BACKUP_KEY_UNCONFIRMED}{key_id}"), (!is_confirmed).then(|| encoded(began_us))));
    }
    changes
}

/// Records that a key has a copy elsewhere. Returns `false` if no recorded backup has used that key.
pub(crate) async fn confirm_key(cluster: &Cluster, key_id: &str) -> Result<bool, MetaError> {
    let unconfirmed = format!("{BACKUP_KEY_UNCONFIRMED}{key_id}");
    let confirmed = format!("{KEY_CONFIRMED}{key_id}");
    let is_known = [&unconfirmed, &confirmed].into_iter().any(|key| cluster.meta().documents.contains_key(key));
    if is_known {
        cluster.put_documents(vec![(unconfirmed, None), (confirmed, Some(Bytes::new()))], None).await?;
    }
    Ok(is_known)
}
