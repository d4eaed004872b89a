//! Notices that the process was frozen, as in a suspended virtual machine, and holds back its orders until it has checked
//! its bindings.
//!
//! A person takes a frozen connector for stopped, and gives its plants to another one. When it wakes, its timers are overdue,
//! so it would release those plants or feed their watchdogs before it has learnt of that.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use kvarter_api::ClusterClock;
use tokio::time::{Instant, sleep};

const TICK: Duration = Duration::from_millis(250);
/// A process that has not run for this long counts as frozen. Nobody gives a plant away in less time.
const FREEZE_MIN: Duration = Duration::from_secs(3);
/// If the bindings cannot be read within this time, the connector goes on as in any other outage.
const CHECK_WAIT_MAX: Duration = Duration::from_secs(10);

pub(crate) struct FreezeGuard {
    /// The monotonic clock stands still while a machine is suspended, so this one is watched too.
    wall_clock: ClusterClock,
    times: Mutex<Times>,
}

struct Times {
    ran_at: Instant,
    ran_at_wall: SystemTime,
    /// When the last freeze ended, unless the bindings have been checked since.
    woke_at: Option<Instant>,
}

impl FreezeGuard {
    pub(crate) fn new(wall_clock: ClusterClock) -> Self {
        let times = Times { ran_at: Instant::now(), ran_at_wall: wall_clock.now(), woke_at: None };
        Self { wall_clock, times: Mutex::new(times) }
    }

    /// Keeps a process that is merely idle from counting as frozen.
    pub(crate) async fn keep_ticking(&self) -> ! {
        loop {
            drop(self.times());
            sleep(TICK).await;
        }
    }

    /// Waits until the connector may write to its devices. It returns at once unless the process was frozen.
    pub(crate) async fn wait_until_checked(&self) {
        while self.woke_at().is_some_and(|woke_at| woke_at.elapsed() < CHECK_WAIT_MAX) {
            sleep(TICK).await;
        }
    }

    /// Returns when the last freeze ended, unless the bindings have been checked since.
    pub(crate) fn woke_at(&self) -> Option<Instant> {
        self.times().woke_at
    }

    /// Lets the connector write again, after it has given up the devices that it has lost. `woke_at` is from before it read
    /// its bindings, since a freeze after that needs another check.
    pub(crate) fn note_check(&self, woke_at: Option<Instant>) {
        self.times().woke_at.take_if(|latest| Some(*latest) == woke_at);
    }

    /// Each use looks for a freeze itself, because the order in which tasks wake is arbitrary.
    fn times(&self) -> MutexGuard<'_, Times> {
        let mut times = self.times.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        let now_wall = self.wall_clock.now();
        let pause = (now - times.ran_at).max(now_wall.duration_since(times.ran_at_wall).unwrap_or_default());
        if pause >= FREEZE_MIN {
            times.woke_at = Some(now);
        }
        times.ran_at = now;
        times.ran_at_wall = now_wall;
        times
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    async fn waited(guard: &FreezeGuard) -> Duration {
        let began = Instant::now();
        guard.wait_until_checked().await;
        began.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_check_that_began_after_the_last_freeze_ends_the_wait() {
        for (freeze_during_check, expected) in [(Duration::ZERO, Duration::ZERO), (FREEZE_MIN, CHECK_WAIT_MAX)] {
            let guard = FreezeGuard::new(ClusterClock::default());
            advance(FREEZE_MIN).await;
            let woke_at = guard.woke_at();
            advance(freeze_during_check).await;
            guard.note_check(woke_at);
            assert_eq!(waited(&guard).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_suspension_is_noticed_although_the_monotonic_clock_has_stood_still() {
        let guard = FreezeGuard::new(ClusterClock::default());
        guard.times().ran_at_wall -= FREEZE_MIN;
        assert_eq!(waited(&guard).await, CHECK_WAIT_MAX);
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_process_does_not_wait() {
        let guard = FreezeGuard::new(ClusterClock::default());
        tokio::time::timeout(FREEZE_MIN * 10, guard.keep_ticking()).await.unwrap_err();
        assert_eq!(waited(&guard).await, Duration::ZERO);
    }
}
