//! How the work of a running part goes: whether it fails, and whether it waits for a thread that hangs.

use std::fmt::Display;
use std::future::poll_fn;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::ensure;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::sync::watch;
use tokio::time::timeout;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// An attempt that fails sooner does not interrupt a lasting failure.
const ATTEMPT_GRACE: Duration = Duration::from_secs(5);

/// Notifies a supervisor of failures that the part retries by itself. If they last, a standby may get the part.
#[derive(Clone, Default)]
pub struct WorkStatus(watch::Sender<Option<String>>);

impl WorkStatus {
    pub fn succeed(&self) {
        self.0.send_replace(None);
    }

    /// Holds until the next success, or a long [`attempt`](Self::attempt).
    pub fn fail(&self, cause: impl Display) {
        self.0.send_replace(Some(format!("{cause:#}")));
    }

    /// Runs `work`, and withdraws an earlier failure if it takes long, so that the supervisor lets it finish.
    pub async fn attempt<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = Box::pin(work);
        if let Ok(done) = timeout(ATTEMPT_GRACE, &mut work).await {
            return done;
        }
        self.succeed();
        work.await
    }

    pub fn failure(&self) -> Option<String> {
        self.0.borrow().clone()
    }
}

/// Fails if nothing wakes `work` for `silence_max` of running time, as when it waits for a file on a dead mount. Slow
/// work may take any time. The part should end with the error, since the blocked thread remains.
pub async fn unless_stuck<T>(silence_max: Duration, work: impl Future<Output = T>) -> anyhow::Result<T> {
    let silent_checks = AtomicU32::new(0);
    let mut work = Box::pin(work);
    // The set polls it only when it was woken itself, and not whenever its task is.
    let mut watched = FuturesUnordered::from_iter([poll_fn(|ctx| {
        silent_checks.store(0, Ordering::Relaxed);
        work.as_mut().poll(ctx)
    })]);
    loop {
        if let Ok(done) = timeout(CHECK_INTERVAL, watched.select_next_some()).await {
            return Ok(done);
        }
        let silence = CHECK_INTERVAL * silent_checks.fetch_add(1, Ordering::Relaxed);
        ensure!(silence < silence_max, "it has made no progress for {} s: check its storage", silence.as_secs());
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::MINUTE;
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_long_running_attempt_clears_the_previous_failure() {
        let status = WorkStatus::default();
        status.fail("no space");
        status.attempt(sleep(ATTEMPT_GRACE / 2)).await;
        assert_eq!(status.failure().as_deref(), Some("no space"));
        timeout(MINUTE, status.attempt(sleep(MINUTE * 2))).await.unwrap_err();
        assert_eq!(status.failure(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_work_may_take_any_time_but_work_that_stands_still_fails() {
        let began = Instant::now();
        let work = async {
            for _file in 0..20 {
                sleep(MINUTE / 2).await;
            }
            std::future::pending::<()>().await;
        };
        unless_stuck(MINUTE, work).await.unwrap_err();
        assert_eq!(began.elapsed().as_secs() / 60, 11);
    }
}
