//! The keys of the meta group's documents about backups and restores. The node writes these documents; this crate only
//! checks whether they exist.

use kvarter_cluster::{MetaView, ShardId};

/// Exists until somebody confirms the restore from which the cluster was started.
pub const RESTORE_WAITS: &str = "restore/waits";
/// Exists while nothing may be sent to devices because the restore is not confirmed.
pub const ORDERS_HELD: &str = "restore/holds-orders";
/// Lists the devices that a restored cluster has yet to take out of service again. While it exists, nothing is sent to
/// any device.
pub const PENDING_REPAIRS: &str = "restore/repairs";
/// Exists if the latest backup is incomplete, and lists the missing parts.
pub const BACKUP_LACKS: &str = "backup/lacks";
/// Exists from a failed backup until the next successful one.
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
