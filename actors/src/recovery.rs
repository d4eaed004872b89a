//! The keys of the meta group's documents about backups and restores. The node writes these documents; this crate only
//! reads them.

use kvarter_cluster::{MetaView, ShardId};

/// Key of the document that exists until an operator confirms the restore from which the cluster was started.
pub const RESTORE_WAITS: &str = "restore/waits";
/// Key of the document that exists while nothing may be sent to devices, because no operator has confirmed the restore
/// yet.
pub const ORDERS_HELD: &str = "restore/holds-orders";
/// Key of the cluster-wide document that lists the repairs and emergency stops that a restored cluster has yet to
/// repeat. While the document exists, nothing is sent to any device.
pub const PENDING_REPAIRS: &str = "restore/repairs";
/// Key of the document with the time of the latest backup, as a `google.protobuf.Timestamp`.
pub const LATEST_BACKUP: &str = "backup/latest";
/// Key of the document that says since when the cluster expects backups, in microseconds since 1970 as a decimal text.
pub const BACKUPS_EXPECTED: &str = "backup/expected-since";
/// Key of the document that exists if the latest backup is not encrypted, and the operator has not declined that.
pub const BACKUP_UNENCRYPTED: &str = "backup/unencrypted";
/// Key of the document that exists if the process that took the latest backup also runs the public portal.
pub const BACKUP_BESIDE_PORTAL: &str = "backup/beside-portal";
/// The beginning of the key of a document for each encryption key of backups of which no admin has confirmed a copy.
pub const BACKUP_KEY_UNCONFIRMED: &str = "backup/key-unconfirmed/";
/// Key of the document that exists if the latest backup is incomplete, and lists what is missing.
pub const BACKUP_LACKS: &str = "backup/lacks";
/// Key of the document that exists from a failed backup until the next successful one.
pub const BACKUP_FAILED: &str = "backup/failed";
/// The beginning of the key of a document for each place in which backups have twice failed to delete old backups, or
/// have postponed that for hours. It exists until a backup to that place succeeds in deleting.
pub const DELETION_KEEPS_FAILING: &str = "backup/deletion-keeps-failing/";
/// The beginning of the key of a document for each store in which a portal keeps failing to delete a photo or a key.
pub const PORTAL_CANNOT_DELETE: &str = "portal/cannot-delete/";

const PENDING_MOVES_PREFIX: &str = "restore/moves/";

/// Returns the key of a cluster-wide marker that is set after a restore. The marker exists while devices that moved to
/// `shard` may still have a second twin under their old name. Nothing is sent to any device during that time.
pub fn pending_moves(shard: ShardId) -> String {
    format!("{PENDING_MOVES_PREFIX}{}", shard.0)
}

/// Whether, after a restore, any moved device may still have a second twin under its old name.
pub fn has_pending_moves(meta: &MetaView) -> bool {
    meta.documents.keys().any(|key| key.starts_with(PENDING_MOVES_PREFIX))
}
