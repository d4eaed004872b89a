//! A copy of something in the cluster. It is read when it is asked for and too old, once for all who ask meanwhile.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::ClusterClock;
use kvarter_kit::time;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout_at};
use tokio_util::task::TaskTracker;

use crate::Problem;

/// Visitors wait this long for a read, and then get the old copy.
const WAIT: Duration = Duration::from_secs(2);
/// The same while there is no copy.
const FIRST_WAIT: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

pub(crate) struct Snapshot<T> {
    pub(crate) value: Arc<T>,
    pub(crate) read_at: Timestamp,
}

impl<T> Clone for Snapshot<T> {
    fn clone(&self) -> Self {
        Self { value: Arc::clone(&self.value), read_at: self.read_at }
    }
}

impl<T> std::ops::Deref for Snapshot<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

/// The result of a read.
pub(super) struct Fetched<T> {
    pub(super) value: T,
    pub(super) fresh_for: Duration,
    /// Minimum time until the next read, even if the copy is expired.
    pub(super) pause: Duration,
}

pub(super) struct Cached<T>(watch::Sender<State<T>>);

struct State<T> {
    copy: Option<Snapshot<T>>,
    /// The number of the portal's own writes when the last read began.
    writes: u64,
    fresh_until: Instant,
    paused_until: Instant,
    reading_since: Option<Instant>,
}

impl<T> Default for Cached<T> {
    fn default() -> Self {
        let now = Instant::now();
        Self(watch::Sender::new(State {
            copy: None,
            writes: 0,
            fresh_until: now,
            paused_until: now,
            reading_since: None,
        }))
    }
}

impl<T: Send + Sync + 'static> Cached<T> {
    /// The copy at any age, without a read.
    pub(super) fn peek(&self) -> Option<Snapshot<T>> {
        self.0.borrow().copy.clone()
    }

    /// A higher number of `writes` expires the copy. `read` goes on if the visitor leaves.
    pub(super) async fn get(
        &self,
        tasks: &TaskTracker,
        clock: &ClusterClock,
        writes: u64,
        read: impl Future<Output = Result<Fetched<T>, Problem>> + Send + 'static,
    ) -> Result<Snapshot<T>, Problem> {
        if self.0.send_if_modified(|state| state.begin(writes)) {
            let state = self.0.clone();
            let paused_until = state.borrow().paused_until;
            let clock = clock.clone();
            tasks.spawn(async move {
                sleep_until(paused_until).await;
                let read_at = time::of(&clock);
                let fetched = read.await;
                state.send_modify(|state| state.finish(fetched.ok(), read_at));
            });
        }
        let deadline = self.0.borrow().deadline();
        if let Some(deadline) = deadline {
            drop(timeout_at(deadline, self.0.subscribe().wait_for(|state| state.deadline() != Some(deadline))).await);
        }
        self.0.borrow().copy.clone().ok_or(Problem::Unavailable)
    }
}

impl<T> State<T> {
    /// Returns whether the caller is to read.
    fn begin(&mut self, writes: u64) -> bool {
        let now = Instant::now();
        let is_old = now >= self.fresh_until || writes > self.writes;
        let is_due = is_old && self.reading_since.is_none() && self.paused_until < now + WAIT / 4;
        if is_due {
            self.reading_since = Some(now);
            self.writes = self.writes.max(writes);
        }
        is_due
    }

    fn deadline(&self) -> Option<Instant> {
        Some(self.reading_since? + if self.copy.is_some() { WAIT } else { FIRST_WAIT })
    }

    fn finish(&mut self, fetched: Option<Fetched<T>>, read_at: Timestamp) {
        let now = Instant::now();
        self.reading_since = None;
        self.fresh_until = now;
        self.paused_until = now + RETRY_PAUSE;
        if let Some(fetched) = fetched {
            self.copy = Some(Snapshot { value: Arc::new(fetched.value), read_at });
            self.fresh_until = now + fetched.fresh_for;
            self.paused_until = now + fetched.pause;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::sleep;

    use super::*;

    const FRESH: Duration = Duration::from_secs(10);

    async fn get(cached: &Cached<u32>, writes: u64, answer: Result<u32, Problem>) -> Result<u32, Problem> {
        let read = async { answer.map(|value| Fetched { value, fresh_for: FRESH, pause: RETRY_PAUSE }) };
        cached.get(&TaskTracker::new(), &ClusterClock::default(), writes, read).await.map(|snapshot| *snapshot)
    }

    #[tokio::test(start_paused = true)]
    async fn all_visitors_share_one_read_and_writes_expire_it_only_after_its_pause() {
        let cached = Cached::default();
        assert_eq!(join_all((0..1000).map(|visitor| get(&cached, 0, Ok(visitor)))).await, vec![Ok(0); 1000]);
        assert_eq!(get(&cached, 1, Ok(1)).await, Ok(0));
        sleep(RETRY_PAUSE).await;
        assert_eq!(get(&cached, 0, Ok(2)).await, Ok(0));
        assert_eq!(get(&cached, 1, Ok(3)).await, Ok(3));
    }

    #[tokio::test(start_paused = true)]
    async fn the_old_copy_serves_while_the_cluster_fails_or_hangs() {
        let cached = Cached::default();
        for (answer, shown) in
            [(Err(Problem::Busy), Err(Problem::Unavailable)), (Ok(1), Ok(1)), (Err(Problem::Busy), Ok(1))]
        {
            assert_eq!(get(&cached, 0, answer).await, shown);
            sleep(FRESH).await;
        }
        let began = Instant::now();
        for _visitor in 0..3 {
            assert_eq!(
                *cached.get(&TaskTracker::new(), &ClusterClock::default(), 0, std::future::pending()).await.unwrap(),
                1
            );
        }
        assert_eq!(began.elapsed(), WAIT);
    }
}
