//! The keys of the meta group's documents about backups and restores. The node writes these documents; this crate only
//! checks whether they exist.

use kvarter_cluster::{MetaView, ShardId};

/// Key of the document that exists until an operator confirms the restore from which the cluster was started.
pub const RESTORE_WAITS: &str = "restore/waits";
/// Key of the document that exists while nothing may be sent to devices, because no operator has confirmed the restore
/// yet.
pub const ORDERS_HELD: &str = "restore/holds-orders";
/// Key of the document that lists the devices that a restored cluster has yet to take out of service again. While it
/// exists, nothing is sent to any device.
pub const PENDING_REPAIRS: &str = "restore/repairs";
/// Key of the document that exists if the latest backup is incomplete, and lists what is missing.
pub const BACKUP_LACKS: &str = "backup/lacks";
/// Key of the document that exists from a failed backup until the next successful one.
pub const BACKUP_FAILED: &str = "backup/failed";

const PENDING_MOVES_PREFIX: &str = "restore/moves/";

/// The key of a document that exists while devices that moved to this restored shard may still have their old twins.
/// Nothing is sent to any device during that time.
pub fn pending_moves(shard: ShardId) -> String {
    format!("{PENDING_MOVES_PREFIX}{}", shard.0)
}

/// Whether any shard has [`pending_moves`].
pub fn has_pending_moves(meta: &MetaView) -> bool {
    meta.documents.keys().any(|key| key.starts_with(PENDING_MOVES_PREFIX))
}
