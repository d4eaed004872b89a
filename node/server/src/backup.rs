//! Backups and restores of a whole town, which is one installation that keeps its id across restores. Start at [`take`]
//! and [`Recovery`]. The reasons are in `node/docs/decisions/backup.md`.
//!
//! A backup is a `manifest` that refers to pieces of each shard's `state`, and to lists of `files`. The files are the
//! history, the audit log, the portal's store and settings, and are copied from their `sources`. Everything is stored
//! in a `vault`, which is a directory or an object store. A backup reuses what the earlier backups in the `inventory`
//! have stored there, and copies only `replicas` that keep up.
//!
//! `cleanup` deletes the backups that `retention` does not keep, unless another backup is `running`. `contents`
//! describes what a backup contains and lacks. A `verification` reads the newest backup again, to find damage.
//!
//! A restore first makes its `choice` among the backups on the `timeline`. It undoes later changes of `kinds`, and
//! carries over the revocations of `later` backups, including revoked `links` and ongoing `repairs`. It then writes the
//! result to a node's directory for `staging`.
//!
//! `town`, `latest`, `deletions` and `precautions` hold what the cluster itself knows about its restores and backups.

mod choice;
mod cleanup;
mod contents;
pub(crate) mod deletions;
mod files;
mod inventory;
mod kinds;
mod later;
pub(crate) mod latest;
pub(crate) mod links;
mod manifest;
pub(crate) mod moves;
pub(crate) mod precautions;
mod recovery;
pub(crate) mod repairs;
mod replicas;
mod retention;
mod running;
mod sources;
pub(crate) mod staging;
mod state;
mod take;
#[cfg(test)]
mod test_harness;
mod timeline;
pub(crate) mod town;
mod vault;
mod verification;

use std::str::FromStr as _;

use kvarter_conventions::time::SECOND_US;
use prost_types::Timestamp;

pub use cleanup::Deletion;
pub use contents::{Contents, PartContents};
pub use files::Progress;
pub use inventory::has_backups;
pub use recovery::{Recovery, RestoredShard, Wanted};
pub use retention::Retention;
pub use take::{Added, TakeOptions, Taken, take};
pub use vault::Vault;
pub use verification::{VerificationPace, VerificationRecord, Verifier};

/// Parses a time in RFC 3339 format, and returns it in microseconds since 1970.
pub fn moment(text: &str) -> Result<i64, String> {
    let time = Timestamp::from_str(text)
        .map_err(|_malformed| "a time looks like 2026-12-18T21:30:00Z, or 2026-12-18T22:30:00+01:00".to_owned())?;
    Ok(time.seconds * SECOND_US + i64::from(time.nanos / 1_000))
}

/// Formats microseconds since 1970 as a time in RFC 3339 format.
pub fn time(micros: i64) -> String {
    crate::api::timestamp(micros).to_string()
}
