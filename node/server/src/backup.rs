//! Backups of a whole town, and restores. Start at [`take`] and [`Recovery`]. The reasons are in
//! `node/docs/decisions/backup.md`.
//!
//! A backup is a `manifest` that names pieces of each shard's `state`, and lists of `files`: history, the audit log, the
//! portal's store and settings, from their `sources`. It reuses what the earlier backups of the `inventory` have stored in
//! the `vault`. `cleanup` removes what `retention` does not keep, unless another backup is `running`. `contents` says what
//! a backup has and lacks. A restore makes its `choice` on the `timeline` of backups, undoes later changes of `kinds`, takes
//! over what `later` backups have revoked, also `links` and `repairs`, and fills a node's directory for `staging`.
//! `town` and `latest` are what the cluster knows of all this.

mod choice;
mod cleanup;
mod contents;
mod files;
mod inventory;
mod kinds;
mod later;
pub(crate) mod latest;
pub(crate) mod links;
mod manifest;
pub(crate) mod moves;
mod recovery;
pub(crate) mod repairs;
mod retention;
mod running;
mod sources;
pub(crate) mod staging;
mod state;
mod take;
mod timeline;
pub(crate) mod town;
mod vault;

use std::str::FromStr as _;

use kvarter_conventions::time::SECOND_US;
use prost_types::Timestamp;

pub use contents::{Contents, PartContents};
pub use files::Progress;
pub use inventory::has_backups;
pub use recovery::{Recovery, RestoredShard, Wanted};
pub use retention::Retention;
pub use take::{Added, TakeOptions, Taken, take};
pub use vault::Vault;

/// Microseconds since 1970 of a time in RFC 3339.
pub fn moment(text: &str) -> Result<i64, String> {
    let time = Timestamp::from_str(text)
        .map_err(|_malformed| "a time looks like 2026-12-18T21:30:00Z, or 2026-12-18T22:30:00+01:00".to_owned())?;
    Ok(time.seconds * SECOND_US + i64::from(time.nanos / 1_000))
}

/// RFC 3339.
pub fn time(micros: i64) -> String {
    crate::api::timestamp(micros).to_string()
}
