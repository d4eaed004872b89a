//! Whether a part's thread hangs. The task that runs the part beats, and its supervisor checks.
//!
//! Checks are counted, not time, so a process that was suspended as a whole does not hang.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::sleep;

use super::TICK;

const BEAT_INTERVAL: Duration = Duration::from_secs(1);
/// A thread that uses CPU time may be silent so many times as long. It may be reading a large timetable.
const BUSY_FACTOR: u32 = 15;
/// The index of `utime` in `proc_pid_stat(5)`, among the fields after the thread's name. `stime` follows it.
const USER_TIME_FIELD: usize = 11;

#[derive(Clone, Default)]
pub(super) struct ThreadPulse {
    beats: Arc<AtomicU64>,
    /// The thread's `stat`, if the system has `/proc`.
    stat: Arc<OnceLock<PathBuf>>,
}

impl ThreadPulse {
    /// The part's thread calls it first.
    pub(super) fn enter(&self) {
        if let Ok(thread) = std::fs::read_link("/proc/thread-self") {
            self.stat.get_or_init(|| Path::new("/proc").join(thread).join("stat"));
        }
    }

    /// Each beat also passes through a task, since the part may have worker threads.
    pub(super) async fn beat(&self) -> ! {
        let mut pauses = JoinSet::new();
        loop {
            self.beats.fetch_add(1, Ordering::Relaxed);
            pauses.spawn(sleep(BEAT_INTERVAL));
            pauses.join_next().await;
        }
    }

    /// 0 while the part reads its settings.
    pub(super) fn beats(&self) -> u64 {
        self.beats.load(Ordering::Relaxed)
    }

    pub(super) fn cpu_ticks(&self) -> Option<u64> {
        let stat = std::fs::read_to_string(self.stat.get()?).ok()?;
        let (_, fields) = stat.rsplit_once(')')?;
        fields.split_whitespace().skip(USER_TIME_FIELD).take(2).map(|ticks| ticks.parse::<u64>().ok()).sum()
    }
}

/// What a supervisor has seen of a pulse. Pure.
#[derive(Default)]
pub(super) struct PulseWatch {
    beats: u64,
    cpu_ticks: Option<u64>,
    /// Since the last beat.
    silent: Duration,
    /// Since the last beat or use of the CPU.
    idle: Duration,
}

impl PulseWatch {
    /// Call it once in each [`TICK`].
    pub(super) fn check(&mut self, beats: u64, cpu_ticks: impl FnOnce() -> Option<u64>) {
        if beats != self.beats {
            *self = Self { beats, ..Self::default() };
            return;
        }
        self.silent += TICK;
        let cpu_ticks = if self.silent > BEAT_INTERVAL { cpu_ticks() } else { None };
        self.idle = if cpu_ticks == self.cpu_ticks { self.idle + TICK } else { Duration::ZERO };
        self.cpu_ticks = cpu_ticks;
    }

    /// For how long the thread has been silent, if it hangs.
    pub(super) fn hang(&self, timeout: Duration) -> Option<Duration> {
        (self.idle >= timeout || self.silent >= timeout * BUSY_FACTOR).then_some(self.silent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Both functions get the number of the check.
    fn hangs_after_s(beats: fn(u64) -> u64, cpu_ticks: fn(u64) -> Option<u64>) -> Option<u64> {
        let mut watch = PulseWatch::default();
        (0..10_000).find_map(|check| {
            watch.check(beats(check), || cpu_ticks(check));
            watch.hang(Duration::from_secs(20)).map(|silent| silent.as_secs())
        })
    }

    #[test]
    fn a_blocked_thread_counts_as_hung_soon_an_endless_loop_later_and_a_slow_thread_never() {
        assert_eq!(hangs_after_s(|_| 1, |_| Some(7)), Some(21));
        assert_eq!(hangs_after_s(|_| 1, |_| None), Some(20));
        assert_eq!(hangs_after_s(|_| 1, Some), Some(300));
        assert_eq!(hangs_after_s(|check| check / 60, |_| Some(7)), None);
        assert_eq!(hangs_after_s(|check| check / 1_000, Some), None);
    }
}
