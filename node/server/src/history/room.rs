//! How much of the disk readings and summaries may take, and when they may be deleted for lack of it.
//!
//! Without a limit in the settings, history takes what the disk can spare. The room is never less than what the files
//! already take. So another program that fills the disk deletes no history at once: only each new file displaces the
//! oldest ones. Nothing is deleted early before the node has complained of the shortage for [`NOTICE`].

use std::time::Duration;

use kvarter_cluster::DiskState;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::Config;

/// Readings and summaries may each take this much, or a quarter of a smaller disk, even if other data fill the disk.
const ASSURED_BYTES: u64 = 2 << 30;
/// History stops growing this many percentage points before the disk counts as full.
const MARGIN_PERCENT: u64 = 2;
/// Readings without a limit leave at least this much more of the disk free, so that they give way to everything else.
const HEADROOM_PERCENT: u64 = 8;
/// The node may complain once the files take this much of their room.
const NEARLY_FULL_PERCENT: u64 = 80;
/// Time for a complaint to become an alarm and to reach a receiver.
const NOTICE: Duration = Duration::from_secs(15);

/// The room for a node's readings, or for its summaries.
pub(super) struct Room {
    /// The limit in the settings, or `u64::MAX`.
    setting: u64,
    /// The share of the disk that stays free in any case.
    free_percent: u64,
    /// If present, so much more stays free, or [`HEADROOM_PERCENT`] if that is more.
    headroom_bytes: Option<u64>,
    short_since: Mutex<Option<Instant>>,
}

impl Room {
    pub(super) fn for_readings(config: &Config) -> Self {
        // A scrub needs room for a second copy of the log.
        let headroom_bytes = (config.history.bytes == 0).then_some(config.retention.bytes);
        Self::new(config.history.bytes, config.disk.free_min_percent, headroom_bytes)
    }

    pub(super) fn for_summaries(config: &Config) -> Self {
        Self::new(config.history.summary_bytes, config.disk.free_min_percent, None)
    }

    fn new(setting: u64, free_min_percent: u8, headroom_bytes: Option<u64>) -> Self {
        Self {
            setting: if setting == 0 { u64::MAX } else { setting },
            free_percent: u64::from(free_min_percent) + MARGIN_PERCENT,
            headroom_bytes,
            short_since: Mutex::default(),
        }
    }

    /// Returns the limit for files that take `used` bytes. `others` has what each other shard's files take, and is
    /// empty if `used` is that of the whole node.
    pub(super) fn limit(&self, disk: DiskState, used: u64, others: Vec<u64>) -> u64 {
        let shards = others.len() as u64 + 1;
        let percent = disk.total_bytes / 100;
        let headroom = self.headroom_bytes.map_or(0, |bytes| bytes.max(percent * HEADROOM_PERCENT));
        let spare = disk.free_bytes.saturating_sub(percent * self.free_percent + headroom);
        let assured = ASSURED_BYTES.min(disk.total_bytes / 4) / shards;
        // History may take only half of the free disk space, since the Raft log needs it more.
        let growth = spare.max(assured.saturating_sub(used)).min(disk.free_bytes / 2 / shards);
        share(self.setting, others).min(used + growth)
    }

    /// Whether the node's files, which take `used` bytes, lack room. `will_exceed` says whether they are going to exceed
    /// a limit that they nearly fill. The first such answer begins the notice.
    pub(super) fn is_short(&self, disk: DiskState, used: u64, will_exceed: impl FnOnce(u64) -> bool) -> bool {
        let limit = self.limit(disk, used, Vec::new());
        let is_nearly_full = used > limit / 100 * NEARLY_FULL_PERCENT;
        let is_short = is_nearly_full && (used >= limit || will_exceed(limit));
        let mut since = self.short_since.lock();
        *since = is_short.then(|| since.unwrap_or_else(Instant::now));
        is_short
    }

    /// Returns `limit` once the shortage has lasted for the notice, and no limit until then.
    pub(super) fn after_notice(&self, limit: u64) -> u64 {
        let is_announced = self.short_since.lock().is_some_and(|since| since.elapsed() >= NOTICE);
        if is_announced { limit } else { u64::MAX }
    }
}

/// Returns one shard's share of `total` bytes, given what the `others` use. Each other shard is counted with what it
/// uses, but with no more than an equal share. So a busy shard can use the space that quiet shards do not need, and
/// gives it back as they grow.
fn share(total: u64, mut others: Vec<u64>) -> u64 {
    others.sort_unstable();
    let mut left = total;
    for (taken, used) in others.iter().enumerate() {
        let sharing = others.len() - taken + 1;
        left -= (left / sharing as u64).min(*used);
    }
    left
}

#[cfg(test)]
mod tests {
    use super::*;

    const GB: u64 = 1_000_000_000;

    fn disk(free_gb: u64) -> DiskState {
        DiskState { free_bytes: free_gb * GB, total_bytes: 100 * GB, ..DiskState::default() }
    }

    fn default_room() -> Room {
        Room::new(0, 5, Some(2 * GB))
    }

    #[test]
    fn a_shard_gets_what_others_do_not_need_and_never_less_than_an_equal_share() {
        let shares = [vec![], vec![0, 0], vec![10, 20], vec![10, 90], vec![90, 90]].map(|others| share(90, others));
        assert_eq!(shares, [90, 90, 60, 40, 30]);
    }

    #[test]
    fn readings_grow_with_the_disk_unless_they_have_a_limit() {
        assert_eq!(default_room().limit(disk(20), 70 * GB, Vec::new()), 75 * GB);
        assert_eq!(Room::new(30 * GB, 5, None).limit(disk(60), 29 * GB, Vec::new()), 30 * GB);
        assert_eq!(Room::new(0, 5, None).limit(disk(10), GB * 3, Vec::new()), 6 * GB, "summaries outlast readings");
    }

    #[test]
    fn other_data_on_the_disk_stop_the_growth_of_history_but_do_not_shrink_it() {
        assert_eq!(default_room().limit(disk(3), 50 * GB, Vec::new()), 50 * GB);
        assert_eq!(default_room().limit(disk(9), GB, Vec::new()), ASSURED_BYTES);
        assert!(!default_room().is_short(disk(0), 0, |_| true));
    }

    #[test]
    fn nearly_full_room_is_short_only_if_the_files_will_exceed_it() {
        let is_short = |free_gb, needed_gb| default_room().is_short(disk(free_gb), 60 * GB, |it| needed_gb * GB > it);
        assert_eq!(
            [is_short(35, 500), is_short(25, 65), is_short(25, 75), is_short(15, 0)],
            [false, false, true, true]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_limit_applies_only_after_the_shortage_has_lasted_for_the_notice() {
        let room = Room::new(GB, 5, None);
        assert!(room.is_short(disk(50), 2 * GB, |_| false));
        assert_eq!(room.after_notice(GB), u64::MAX);
        tokio::time::advance(NOTICE).await;
        assert!(room.is_short(disk(50), 2 * GB, |_| false));
        assert_eq!(room.after_notice(GB), GB);
        assert!(!room.is_short(disk(50), GB / 2, |_| true));
        assert_eq!(room.after_notice(GB), u64::MAX);
    }
}
