//! Delays a write of the log briefly, so that the entries which several groups propose on the same tick share a sync.
//!
//! A tick is a periodic timer on which the application proposes entries. Only such entries wait, and only for groups
//! that also had an entry one tick earlier. Any other operation starts the write at once. Deliberately not here: when
//! ticks happen, which the application decides.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// Leaders propose entries on a periodic timer (the tick), but their timers differ by a millisecond or two. To share a
/// sync with the other entries of its tick, a write waits for at most the tick's period divided by this.
const WAIT_PART: u32 = 8;

/// An entry that was proposed on the application's periodic tick.
#[derive(Clone, Copy, Debug)]
pub(super) struct TickEntry {
    pub(super) group: u64,
    /// Time between two ticks.
    pub(super) period: Duration,
}

/// Whether the flusher's next batch is ready to be written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Round {
    #[default]
    Empty,
    /// The batch waits at most this long for the entries of further groups.
    Incomplete(Duration),
    Ready,
}

#[derive(Default)]
struct Arrivals {
    round: Round,
    /// When each group last appended an entry that was proposed on a tick.
    last: BTreeMap<u64, Instant>,
}

impl Arrivals {
    /// Notes that a log operation has arrived, and decides whether the next batch of writes keeps waiting for other
    /// Raft groups. `entry` is `None` for an operation that must be written at once.
    fn add(&mut self, entry: Option<TickEntry>, now: Instant) {
        let Some(TickEntry { group, period }) = entry else {
            self.round = Round::Ready;
            return;
        };
        self.last.insert(group, now);
        let about_a_tick = period * 3 / 4..period * 5 / 4;
        let is_another_due = self.last.values().any(|last| about_a_tick.contains(&now.duration_since(*last)));
        let may_wait = is_another_due && self.round != Round::Ready;
        self.round = if may_wait { Round::Incomplete(period / WAIT_PART) } else { Round::Ready };
    }
}

/// Decides when the flusher writes its next batch. The flusher and its senders share it.
#[derive(Default)]
pub(super) struct SharedSync {
    arrivals: Mutex<Arrivals>,
    thread_ready: Condvar,
    task_ready: Notify,
}

impl SharedSync {
    /// Notes that a log operation has arrived, and calls `enqueue` to queue it for writing. `entry` is `None` for an
    /// operation that must be written at once.
    pub(super) fn add(&self, entry: Option<TickEntry>, enqueue: impl FnOnce()) {
        let mut arrivals = self.arrivals.lock();
        arrivals.add(entry, Instant::now());
        // Enqueue under the lock, so that all operations are in the queue when the flusher sees the batch as ready.
        enqueue();
        let is_ready = arrivals.round == Round::Ready;
        drop(arrivals);
        if is_ready {
            self.thread_ready.notify_one();
            self.task_ready.notify_waiters();
        }
    }

    /// Blocks until the next batch is ready, or has waited long enough.
    pub(super) fn wait_blocking(&self) {
        let mut arrivals = self.arrivals.lock();
        if let Round::Incomplete(wait) = arrivals.round {
            self.thread_ready.wait_for(&mut arrivals, wait);
        }
    }

    /// Waits asynchronously until the next batch of writes is ready, or has waited long enough.
    pub(super) async fn wait(&self) {
        let ready = self.task_ready.notified();
        let round = self.arrivals.lock().round;
        if let Round::Incomplete(wait) = round {
            timeout(wait, ready).await.ok();
        }
    }

    /// Resets the state after a batch was written. If operations are still queued, the state is kept for them.
    pub(super) fn end_round(&self, is_queue_empty: impl FnOnce() -> bool) {
        let mut arrivals = self.arrivals.lock();
        if is_queue_empty() {
            arrivals.round = Round::Empty;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD: Duration = Duration::from_millis(20);
    const WAITING: Round = Round::Incomplete(Duration::from_micros(2_500));

    /// Returns the batch's state after each operation. The operations arrive `after` a tick on which groups 1 to 3 had
    /// entries.
    fn states(after: Duration, groups: &[Option<u64>]) -> Vec<Round> {
        let start = Instant::now();
        let mut arrivals = Arrivals { round: Round::Empty, last: (1..=3).map(|group| (group, start)).collect() };
        let add = |group: &Option<u64>| {
            arrivals.add(group.map(|group| TickEntry { group, period: PERIOD }), start + after);
            arrivals.round
        };
        groups.iter().map(add).collect()
    }

    #[test]
    fn a_batch_waits_for_the_groups_that_wrote_on_the_previous_tick() {
        assert_eq!(states(PERIOD, &[Some(2), Some(3), Some(1)]), [WAITING, WAITING, Round::Ready]);
    }

    #[test]
    fn an_operation_that_is_not_on_a_tick_starts_the_write_at_once() {
        assert_eq!(states(PERIOD, &[Some(2), None, Some(3)]), [WAITING, Round::Ready, Round::Ready]);
    }

    #[test]
    fn groups_that_are_quiet_or_out_of_step_are_not_awaited() {
        for after in [PERIOD / 2, PERIOD * 2] {
            assert_eq!(states(after, &[Some(1)]), [Round::Ready]);
        }
    }
}
