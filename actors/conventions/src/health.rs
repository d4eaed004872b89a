//! The thresholds at which both nodes and `kvarter doctor` report a problem.

/// A certificate should be renewed this long before it expires.
pub const CERTIFICATE_LEFT_MIN_S: i64 = 14 * 24 * 3600;
/// Once there are backups, the latest should be younger than this.
pub const BACKUP_AGE_MAX_S: i64 = 24 * 3600;
/// A backup or rehearsal that is dated further ahead was noted while the clocks were wrong.
pub const BACKUP_AHEAD_MAX_S: i64 = 5 * 60;
