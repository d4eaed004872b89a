//! Decides how often a map polls the shards, and when it sends an empty message as a keepalive. This module does no
//! I/O.

use std::time::Duration;

const PAUSE_MIN: Duration = Duration::from_secs(1);
/// Maximum pause between two polls. After a longer silence, the web page assumes that the node is dead.
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// A pause lasts at least this many times as long as the preceding poll took.
const PAUSE_PER_READ: u32 = 10;
/// A map with this many rows waits the maximum time between two polls, since a larger map costs the nodes and all
/// clients more. The pause grows with the square of the rows, so half as many rows give 1.25 s.
const LARGE_MAP_ROWS: f64 = 1_000_000.0;
/// If nothing changes, an empty keepalive message is sent, so that clients never go this long without a message.
const QUIET_MAX: Duration = PAUSE_MAX.saturating_add(PAUSE_MIN);

pub(super) struct Pace {
    /// The time until the next poll of the shards.
    pub(super) pause: Duration,
    /// The time since the last message to the watchers.
    quiet: Duration,
}

impl Pace {
    pub(super) fn new() -> Self {
        Self { pause: PAUSE_MIN, quiet: Duration::ZERO }
    }

    /// Sets the pause after a read of the shards that took `read`. Returns whether watchers get a message now.
    pub(super) fn on_read(&mut self, read: Duration, rows: usize, has_changes: bool) -> bool {
        self.quiet += self.pause + read;
        let size = rows as f64 / LARGE_MAP_ROWS;
        let for_size = PAUSE_MAX.mul_f64(size * size);
        self.pause = for_size.max(read * PAUSE_PER_READ).clamp(PAUSE_MIN, PAUSE_MAX);
        let is_message_due = has_changes || self.quiet + self.pause >= QUIET_MAX;
        if is_message_due {
            self.quiet = Duration::ZERO;
        }
        is_message_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_or_slow_map_is_refreshed_less_often() {
        let pause_ms = |read_ms, rows| {
            let mut pace = Pace::new();
            pace.on_read(Duration::from_millis(read_ms), rows, true);
            pace.pause.as_millis()
        };
        let pauses_ms = [1_000, 400_000, 500_000, 1_000_000, 3_000_000].map(|rows| pause_ms(10, rows));
        assert_eq!(pauses_ms, [1_000, 1_000, 1_250, 5_000, 5_000]);
        assert_eq!(pause_ms(300, 1_000), 3_000);
    }

    #[test]
    fn a_quiet_map_sends_an_empty_message_about_every_five_seconds_at_any_pace() {
        let reads_with_message = |read_ms| {
            let mut pace = Pace::new();
            (1..=10).filter(|_| pace.on_read(Duration::from_millis(read_ms), 1_000, false)).collect::<Vec<_>>()
        };
        assert_eq!(reads_with_message(10), [5, 10]);
        assert_eq!(reads_with_message(460), Vec::from_iter(1..=10));
    }
}
