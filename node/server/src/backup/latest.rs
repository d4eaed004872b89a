//! The outcome of the latest backups. A client takes backups and reports them to the cluster, so that operators notice
//! when they stop, fail, lack parts, or cannot delete old backups.

use bytes::Bytes;
use kvarter_actors::recovery::{BACKUP_FAILED, BACKUP_LACKS, LATEST_BACKUP};
use kvarter_api::v1::NoteBackupRequest;
use kvarter_cluster::{Cluster, MetaError, MetaView};
use prost::Message as _;
use prost_types::Timestamp;

use super::{deletions, precautions};
use crate::api::{microseconds, timestamp};

/// The key of the meta group's document with the time at which a restore was last rehearsed. Like [`LATEST_BACKUP`] and
/// [`BACKUP_FAILED`], it holds a `google.protobuf.Timestamp`. [`BACKUP_LACKS`] holds one line for each part that the
/// backup lacks, such as the history.
const REHEARSED: &str = "backup/rehearsed";

/// When the latest known backup began, microseconds since 1970.
pub(crate) fn latest_us(meta: &MetaView) -> Option<i64> {
    time_us(meta, LATEST_BACKUP)
}

/// Returns the time of a backup that failed after the latest successful one, in microseconds since 1970.
pub(crate) fn failed_us(meta: &MetaView) -> Option<i64> {
    time_us(meta, BACKUP_FAILED)
}

pub(crate) fn rehearsed_us(meta: &MetaView) -> Option<i64> {
    time_us(meta, REHEARSED)
}

pub(crate) fn missing_parts(meta: &MetaView) -> Vec<String> {
    let lines = meta.documents.get(BACKUP_LACKS).map(|lines| String::from_utf8_lossy(lines)).unwrap_or_default();
    lines.lines().map(str::to_owned).collect()
}

pub(super) fn time_us(meta: &MetaView, document: &str) -> Option<i64> {
    let noted = Timestamp::decode(meta.documents.get(document)?.as_ref());
    noted
        .inspect_err(|error| tracing::warn!(%error, document, "the time of a backup is damaged"))
        .ok()
        .map(microseconds)
}

/// Records the outcome of a backup or of a rehearsed restore. A run that began before the latest known backup counts only
/// for its precautions and for the deletions in its own place, unless that backup is dated in the future. A start time in the future counts as
/// now.
pub(crate) async fn note(cluster: &Cluster, outcome: &NoteBackupRequest) -> Result<(), MetaError> {
    let now_us = cluster.ports().clock.now().0;
    let began_us = outcome.begin_time.map_or(now_us, microseconds).min(now_us);
    let mut changes = Vec::new();
    if !outcome.rehearsed && !outcome.failed {
        changes = deletions::after_backup(&cluster.meta(), outcome, began_us, now_us);
        changes.extend(precautions::after_backup(&cluster.meta(), outcome, began_us));
    }
    let is_overtaken = latest_us(&cluster.meta()).is_some_and(|latest_us| (began_us..=now_us).contains(&latest_us));
    if !is_overtaken {
        changes.extend(documents_of(outcome, began_us).into_iter().map(|(key, content)| (key.to_owned(), content)));
    }
    if changes.is_empty() {
        return Ok(());
    }
    cluster.put_documents(changes, None).await.map(|_version| ())
}

/// Returns the new content of the documents about the latest run. `None` removes a document.
fn documents_of(outcome: &NoteBackupRequest, began_us: i64) -> Vec<(&'static str, Option<Bytes>)> {
    let began = Some(encoded(began_us));
    let lacks = Some(Bytes::from(outcome.missing_parts.join("\n"))).filter(|lines| !lines.is_empty());
    if outcome.rehearsed {
        vec![(REHEARSED, began)]
    } else if outcome.failed {
        vec![(BACKUP_FAILED, began)]
    } else {
        vec![(LATEST_BACKUP, began), (BACKUP_LACKS, lacks), (BACKUP_FAILED, None)]
    }
}

pub(super) fn encoded(time_us: i64) -> Bytes {
    timestamp(time_us).encode_to_vec().into()
}
