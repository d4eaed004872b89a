//! Delays a round briefly, so that the entries which several groups propose on one tick share a sync.
//!
//! Only entries of a tick wait, and only for groups that also had one a tick earlier. Any other operation starts the
//! round at once. Deliberately not here: when ticks happen, which the application decides.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// A round waits for at most this part of a tick. The timers of the leaders differ by a millisecond or two.
const WAIT_PART: u32 = 8;

/// An entry that was proposed on a tick.
#[derive(Clone, Copy, Debug)]
pub(super) struct TickEntry {
    pub(super) group: u64,
    /// Time between two ticks.
    pub(super) period: Duration,
}

/// The state of the flusher's next round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Round {
    #[default]
    Empty,
    /// Waits at most this long for the entries of further groups.
    Incomplete(Duration),
    Ready,
}

#[derive(Default)]
struct Arrivals {
    round: Round,
    /// When each group last had an entry of a tick.
    last: BTreeMap<u64, Instant>,
}

impl Arrivals {
    /// `None`: an operation that must not wait.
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

/// Shared by the flusher and its senders.
#[derive(Default)]
pub(super) struct SharedSync {
    arrivals: Mutex<Arrivals>,
    thread_ready: Condvar,
    task_ready: Notify,
}

impl SharedSync {
    /// Records an operation, which `enqueue` passes to the flusher. `None`: it must not wait.
    pub(super) fn add(&self, entry: Option<TickEntry>, enqueue: impl FnOnce()) {
        let mut arrivals = self.arrivals.lock();
        arrivals.add(entry, Instant::now());
        // Under the lock, so that a round that is ready has all its operations.
        enqueue();
        let is_ready = arrivals.round == Round::Ready;
        drop(arrivals);
        if is_ready {
            self.thread_ready.notify_one();
            self.task_ready.notify_waiters();
        }
    }

    /// Blocks until the round is ready, or has waited long enough.
    pub(super) fn wait_blocking(&self) {
        let mut arrivals = self.arrivals.lock();
        if let Round::Incomplete(wait) = arrivals.round {
            self.thread_ready.wait_for(&mut arrivals, wait);
        }
    }

    /// Like [`Self::wait_blocking`], for a task.
    pub(super) async fn wait(&self) {
        let ready = self.task_ready.notified();
        let round = self.arrivals.lock().round;
        if let Round::Incomplete(wait) = round {
            timeout(wait, ready).await.ok();
        }
    }

    /// A round is written. Operations that are still queued keep its state.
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

    /// The state after each operation of a round, `after` a tick on which groups 1 to 3 had entries.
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
    fn a_round_waits_for_the_groups_of_the_last_tick() {
        assert_eq!(states(PERIOD, &[Some(2), Some(3), Some(1)]), [WAITING, WAITING, Round::Ready]);
    }

    #[test]
    fn no_other_operation_waits_for_the_entries_of_a_tick() {
        assert_eq!(states(PERIOD, &[Some(2), None, Some(3)]), [WAITING, Round::Ready, Round::Ready]);
    }

    #[test]
    fn groups_that_are_quiet_or_out_of_step_are_not_awaited() {
        for after in [PERIOD / 2, PERIOD * 2] {
            assert_eq!(states(after, &[Some(1)]), [Round::Ready]);
        }
    }
}
