//! Detects work on this node that has stalled. Each watched task regularly signals a [`Pulse`], and a task on the Raft
//! runtime checks the pulses.
//!
//! Missed checks are counted instead of elapsed time, so a process that was suspended as a whole does not count as
//! stalled. After a stall, `cluster/disk.rs` hands over the leaderships. `docs/decisions/hangs.md` has the reasons.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep};

use super::{Cluster, Core, upkeep};
use crate::{LogIndex, NodeId, ShardHandle, ShardId};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// A watched task counts as stalled once it has shown no progress for this many checks in a row.
const STALL_CHECKS: u32 = 15;
/// After a stall, a node waits this long before it leads again. Otherwise a node that stalls often would take its
/// leaderships back each time.
const RECOVERY: Duration = Duration::from_secs(30);

/// A watchdog handle with which a task shows that it makes progress. The task is watched until all clones are dropped.
#[derive(Clone)]
pub struct Pulse {
    missed_checks: Arc<AtomicU32>,
}

impl Pulse {
    /// Signals progress. Call this at least every few seconds from the task that does the work, also while that task is
    /// idle or waits for peers.
    pub fn beat(&self) {
        self.missed_checks.store(0, Ordering::Relaxed);
    }
}

#[derive(Default)]
pub(super) struct Pulses {
    /// The watched tasks, each with its name and its count of missed checks.
    watched: Mutex<Vec<(String, Weak<AtomicU32>)>>,
    checked_at: Mutex<Option<Instant>>,
    /// Time of the last check that found a stall.
    stalled_at: Mutex<Option<Instant>>,
}

impl Pulses {
    pub(super) fn has_stalled_recently(&self) -> bool {
        self.stalled_at.lock().is_some_and(|at| at.elapsed() < RECOVERY)
    }

    fn add(&self, work: String) -> Pulse {
        let missed_checks = Arc::default();
        self.watched.lock().push((work, Arc::downgrade(&missed_checks)));
        Pulse { missed_checks }
    }

    /// Counts one check for all watched tasks, and returns the names of those that have stalled.
    fn check(&self) -> Vec<String> {
        let mut stalled = Vec::new();
        self.watched.lock().retain(|(work, missed_checks)| {
            let Some(missed_checks) = missed_checks.upgrade() else { return false };
            if missed_checks.fetch_add(1, Ordering::Relaxed) >= STALL_CHECKS {
                stalled.push(work.clone());
            }
            true
        });
        *self.checked_at.lock() = Some(Instant::now());
        if !stalled.is_empty() {
            *self.stalled_at.lock() = Some(Instant::now());
        }
        stalled
    }

    /// Whether the checks have stopped running, which means that the Raft runtime itself hangs.
    fn is_check_overdue(&self) -> bool {
        self.checked_at.lock().is_some_and(|at| at.elapsed() > CHECK_INTERVAL * STALL_CHECKS)
    }
}

impl Cluster {
    /// Starts to watch a task of the application, which is called `work` in log messages. If the task stalls, the node
    /// hands over its leaderships.
    pub fn pulse(&self, work: String) -> Pulse {
        self.core.pulses.add(work)
    }

    /// Whether `node` has stalled, according to its last report. The local node also counts as stalled for a moment
    /// after its process was suspended, but never after [`Self::shutdown`].
    pub fn is_stalled(&self, node: NodeId) -> bool {
        let Core { peers, pulses, stop, .. } = &**self.core;
        if node != self.node() {
            return peers.is_stalled(node);
        }
        !stop.is_cancelled() && (pulses.is_check_overdue() || peers.is_stalled(node))
    }
}

pub(super) fn start(core: &Arc<Core>, application: &Handle) {
    let scheduled = beat_while_scheduled(core.pulses.add("the application's runtime".to_owned()));
    core.tasks.spawn_on(core.stop.clone().run_until_cancelled_owned(scheduled), application);
    core.spawn(beat_while_raft_answers(Arc::clone(core)));
    core.spawn(check(Arc::clone(core)));
}

async fn beat_while_scheduled(pulse: Pulse) {
    loop {
        sleep(CHECK_INTERVAL).await;
        pulse.beat();
    }
}

/// Signals progress as long as the Raft cores answer. Each core is asked in turn, since with several threads one may
/// hang while the others run.
async fn beat_while_raft_answers(core: Arc<Core>) {
    let pulse = core.pulses.add("a Raft core".to_owned());
    for turn in (0..usize::MAX).cycle() {
        sleep(CHECK_INTERVAL).await;
        let groups = groups(&core);
        // Ignore an error: it means that the core has ended, which is not a hang.
        drop(groups[turn % groups.len()].raft.with_raft_state(|_| ()).await);
        pulse.beat();
    }
}

async fn check(core: Arc<Core>) {
    let mut backlogs = BTreeMap::new();
    loop {
        sleep(CHECK_INTERVAL).await;
        backlogs = next_backlogs(&core, backlogs);
        let stalled = core.pulses.check();
        let was_stalled = core.peers.is_stalled(core.node());
        let is_stalled = !stalled.is_empty();
        core.peers.set_stalled(is_stalled);
        if is_stalled && !was_stalled {
            tracing::error!(?stalled, "this node makes no progress: it hands over its leaderships");
        } else if was_stalled && !is_stalled {
            tracing::warn!("this node makes progress again");
        }
    }
}

/// A watchdog for each Raft group that has entries to apply, keyed by the group and its applied index. It is dropped
/// when that index rises, so it reports a stall only if the group stops applying entries.
type Backlogs = BTreeMap<(ShardId, LogIndex), Pulse>;

fn next_backlogs(core: &Core, mut before: Backlogs) -> Backlogs {
    let mut backlogs = Backlogs::new();
    for group in groups(core).into_iter().filter(should_apply) {
        let position = (group.id(), group.applied());
        let watch = || core.pulses.add(format!("applying the log of {}", group.id()));
        backlogs.insert(position, before.remove(&position).unwrap_or_else(watch));
    }
    backlogs
}

/// Whether the replica has committed entries that it is expected to apply now. This excludes a replica that a bad entry
/// has stopped, since it would stop again after a restart. It also excludes a replica that may be installing a
/// snapshot, which takes long.
fn should_apply(group: &ShardHandle) -> bool {
    let metrics = group.raft.metrics();
    let metrics = metrics.borrow_watched();
    let is_behind = metrics.local_committed.is_some_and(|committed| committed.index() > group.applied().0);
    is_behind && metrics.running_state.is_ok() && !group.replica.is_writing_checkpoint()
}

fn groups(core: &Core) -> Vec<ShardHandle> {
    let mut groups = upkeep::handles(core);
    groups.push(core.meta.clone());
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn overdue_checks_are_detected_and_do_not_mark_any_task_as_stalled() {
        let pulses = Pulses::default();
        let _pulse = pulses.add("a shard".to_owned());
        pulses.check();
        sleep(Duration::from_secs(600)).await;
        assert!(pulses.is_check_overdue());
        assert!(pulses.check().is_empty());
        assert!(!pulses.is_check_overdue() && !pulses.has_stalled_recently());
    }
}
