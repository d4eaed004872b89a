//! The thresholds at which both nodes and `kvarter doctor` report a problem.

use crate::time::DAY_S;

/// A certificate should be renewed this long before it expires.
pub const CERTIFICATE_LEFT_MIN_S: i64 = 14 * DAY_S;
/// The latest backup should be younger than this, and so should a town that has none.
pub const BACKUP_AGE_MAX_S: i64 = DAY_S;
/// A backup or rehearsal that is dated further ahead was noted while the clocks were wrong.
pub const BACKUP_AHEAD_MAX_S: i64 = 5 * 60;
/// The same as [`CERTIFICATE_LEFT_MIN_S`] for an authority, whose certificate has to reach every server and client.
pub const AUTHORITY_LEFT_MIN_S: i64 = 90 * DAY_S;
/// Begins a line before the certificates in the `ca.pem` of an extended authority. The rest of the line is the time at which
/// copies from before the extension expire, in RFC 3339. PEM parsers ignore such text (RFC 7468, section 2).
pub const EARLIER_COPIES_KEY: &str = "earlier-copies-expire: ";
