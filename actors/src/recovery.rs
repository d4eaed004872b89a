//! The keys of the meta group's documents about backups and restores. Nodes write them; here only their presence counts.

/// Nobody has confirmed the restore with which the cluster began.
pub const RESTORE_WAITS: &str = "restore/waits";
/// Until somebody does, devices get nothing.
pub const ORDERS_HELD: &str = "restore/holds-orders";
/// The latest backup lacks parts.
pub const BACKUP_LACKS: &str = "backup/lacks";
/// No backup has succeeded since one failed.
pub const BACKUP_FAILED: &str = "backup/failed";
