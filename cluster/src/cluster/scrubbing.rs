//! Scrubbing: rewrites the log and checkpoint files once in each retention period, so that data deleted from the state
//! also disappears from the disk.
//!
//! `docs/decisions/scrubbing.md` derives how long that can take.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::retention::later;
use super::{Core, disk, upkeep};
use crate::clock::to_micros;
use crate::log::Scrub;
use crate::ports::storage::{in_no_hurry, off_threads};
use crate::{NodeId, Timestamp};

/// Number of log retention periods after which a deleted value is gone from all files: two because slow readers keep
/// log entries, one until the files are next rewritten, and one as a margin for delays in both.
pub(super) const RETENTIONS_MAX: u32 = 4;

/// Free space that copying the checkpoints needs, as a multiple of their size. The database's files are larger than
/// their content.
const SPACE_FACTOR: u64 = 3;
/// A scrub that keeps failing is retried this many times per retention period.
const ATTEMPTS: u32 = 16;
/// Nodes are spread by their ids over this many start times in the log's retention period, so that they do not all
/// rewrite their files at once.
const PHASES: u32 = 8;

/// Scrubs the log and the checkpoints, if they are due. Returns the earliest time at which to call this again.
pub(super) async fn scrub_if_due(core: &Arc<Core>, now: Timestamp) -> Timestamp {
    let age = core.config.retention_age;
    let stored = core.log.last_scrub();
    let mut last = stored.unwrap_or_else(|| before_first(core.node(), now, age));
    // Cap the stored times at the present, since the clock may have been set back.
    (last.at, last.copied_at) = (last.at.min(now), last.copied_at.min(now));
    let mut failures = Vec::new();
    if later(last.at, age) <= now {
        match scrub_log(core, last.closed).await {
            Ok(closed) => (last.at, last.closed) = (now, closed),
            Err(reason) => failures.push(reason),
        }
    }
    if later(last.copied_at, age) <= now {
        match copy_checkpoints(core).await {
            Ok(()) => last.copied_at = now,
            Err(reason) => failures.push(reason),
        }
    }
    if stored != Some(last)
        && let Err(error) = core.log.store_scrub(last).await
    {
        tracing::debug!(%error, "the node is stopping");
    }
    core.is_scrub_put_off.store(!failures.is_empty(), Ordering::Relaxed);
    if failures.is_empty() {
        return now;
    }
    let pause = age / ATTEMPTS;
    tracing::error!(?failures, "erased and expired data stay in the files; retrying in {pause:?}");
    later(now, pause)
}

/// Returns a made-up previous scrub for a node that has never scrubbed. Its time depends on the node's id and is never
/// in the future, so the first scrub can come early but not late.
fn before_first(node: NodeId, now: Timestamp, age: Duration) -> Scrub {
    let phase = u32::try_from(node.0 % u64::from(PHASES)).expect("it is below PHASES");
    let early_us = to_micros(age / PHASES * phase);
    let at = Timestamp(now.0.saturating_sub(early_us));
    Scrub { at, closed: 0, copied_at: at }
}

/// Removes purged entries from the log's files. This also closes the current log file and returns its number, so that
/// the next call can delete that file.
async fn scrub_log(core: &Arc<Core>, closed_before: u64) -> Result<u64, String> {
    require_free_space(core, core.log.scrub_bytes_needed(), "the log").await?;
    core.log.scrub(closed_before).map_err(|error| error.to_string())
}

async fn copy_checkpoints(core: &Arc<Core>) -> Result<(), String> {
    let shards: u64 = upkeep::handles(core).iter().map(|group| group.replica.checkpoint_bytes()).sum();
    let bytes = shards + core.meta.replica.checkpoint_bytes();
    require_free_space(core, bytes * SPACE_FACTOR, "the checkpoints").await?;
    let checkpoints = core.checkpoints.clone();
    let rewritten =
        off_threads(&*core.ports.storage, move || in_no_hurry(&*checkpoints.storage, || checkpoints.rewrite()));
    rewritten.await.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
}

async fn require_free_space(core: &Arc<Core>, bytes: u64, what: &str) -> Result<(), String> {
    disk::measure_free_space(core).await;
    let spare = core.disk.borrow().spare_bytes(core.config.disk_free_min_percent);
    if spare < bytes {
        return Err(format!("rewriting {what} needs {bytes} bytes, but the disk has {spare} above its reserve"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DiskState;

    #[test]
    fn a_scrub_may_not_use_the_reserved_disk_space() {
        let disk = |free_bytes| DiskState { free_bytes, total_bytes: 1_000, ..DiskState::default() };
        assert_eq!([40, 60, 100].map(|free| disk(free).spare_bytes(5)), [0, 0, 40]);
        assert_eq!(disk(7).spare_bytes(0), 7, "no reserve is kept");
        assert_eq!(DiskState { is_full: true, ..disk(100) }.spare_bytes(5), 0);
    }

    #[test]
    fn nodes_scrub_at_different_times_within_one_period() {
        let age = Duration::from_secs(8);
        let first = |node| later(before_first(NodeId(node), Timestamp(0), age).at, age).0 / 1_000_000;
        assert_eq!([1, 2, 3, 7, 8].map(first), [7, 6, 5, 1, 8]);
    }
}
