//! How often a map asks the shards, and when it sends an empty message. Pure.

use std::time::Duration;

pub(super) const INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a look is so many times as long as the look, up to [`QUIET_MAX`].
const SHARE: u32 = 10;
/// A map of this many devices always pauses for [`QUIET_MAX`], since each look costs the nodes and all watchers more.
const LARGE_MAP_ROWS: f64 = 1_000_000.0;
/// Without changes, an empty message comes after this time.
pub(super) const QUIET_MAX: Duration = Duration::from_secs(5);

/// The pause after a look at `rows` devices. It grows with their square, so that half a million still get 1.25 s.
pub(super) fn pause_after(look: Duration, rows: usize) -> Duration {
    let size = rows as f64 / LARGE_MAP_ROWS;
    let pause = QUIET_MAX.mul_f64(size * size).max(look * SHARE);
    // A look also takes long while it waits for a shard, and pages take a longer silence for a dead node.
    pause.clamp(INTERVAL, QUIET_MAX)
}

/// Whether an empty message would be more than an [`INTERVAL`] late after the next `pause`.
pub(super) fn is_heartbeat_due(quiet: Duration, pause: Duration) -> bool {
    quiet + pause >= QUIET_MAX + INTERVAL
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_map_is_refreshed_less_often_although_its_looks_are_short() {
        let pauses_ms = [1_000, 400_000, 500_000, 1_000_000, 3_000_000]
            .map(|rows| pause_after(Duration::from_millis(10), rows).as_millis());
        assert_eq!(pauses_ms, [1_000, 1_000, 1_250, 5_000, 5_000]);
        assert_eq!(pause_after(Duration::from_millis(300), 1_000), Duration::from_secs(3));
    }

    #[test]
    fn a_quiet_map_does_not_wait_for_two_long_pauses_before_its_empty_message() {
        let long = Duration::from_millis(4_600);
        assert!(is_heartbeat_due(long, long));
        assert!(is_heartbeat_due(QUIET_MAX, INTERVAL));
        assert!(!is_heartbeat_due(long, INTERVAL));
    }
}
