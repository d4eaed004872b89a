//! Background work: checkpoints, retention of the log, and handovers of leaderships.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;
use tokio::time::Instant;

use super::retention::{Samples, later};
use super::{
    Core, disk, health, latest_meta, migration, moves, naming, preferred_leaders, reach, rebuild, scrubbing,
    succession, timekeeping,
};
use crate::calendar::far_clocks;
use crate::shard::Raft;
use crate::{LogIndex, NodeId, ShardHandle, ShardId, Timestamp};

const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
const CHECKPOINT_TIMEOUT: Duration = Duration::from_secs(60);
const RETENTION_INTERVAL: Duration = Duration::from_secs(10);
/// Minimum number of retention checks per retention period. This shortens the interval if the period is very short.
const RETENTION_CHECKS_MIN: u32 = 8;
/// Interval between retention checks while the disk is full.
const RETENTION_INTERVAL_FULL: Duration = Duration::from_secs(2);
/// Entries that a slow reader still needs are retained for up to this multiple of the normal retention.
const READERS_WAIT: u32 = 2;
const CLOCK_INTERVAL: Duration = Duration::from_millis(500);
/// Longest wait for the peers to learn that this node no longer leads. They probe twice a second, so all reachable ones
/// know by then.
const UNFIT_KNOWN_MAX: Duration = Duration::from_secs(1);
/// A follower that lacks more entries than this would not catch up during a handover, which then costs an election.
const TRANSFER_LAG_MAX: u64 = 16;

pub(super) fn start(core: &Arc<Core>) {
    core.spawn(checkpoint(Arc::clone(core)));
    core.spawn(retain(Arc::clone(core)));
    core.spawn(health::keep_reporting(Arc::clone(core)));
    core.spawn(preferred_leaders::spread_leaders(Arc::clone(core)));
    core.spawn(follow_on_a_wrong_clock(Arc::clone(core)));
    let stored_time = handles(core).iter().filter_map(|shard| shard.replica.last_time()).max();
    core.spawn(timekeeping::keep_record(Arc::clone(core), stored_time));
    core.spawn(moves::drive(Arc::clone(core)));
    core.spawn(naming::report_location(Arc::clone(core)));
    core.spawn(rebuild::store_peer_rounds(Arc::clone(core)));
    core.spawn(succession::succeed(Arc::clone(core)));
    core.spawn(reach::hand_over_while_unlinked(Arc::clone(core)));
    core.spawn(latest_meta::follow_leader(Arc::clone(core)));
}

pub(super) fn handles(core: &Core) -> Vec<ShardHandle> {
    core.shards.borrow().values().cloned().collect()
}

/// Writes the checkpoints that are due, one shard at a time. On a full disk this writes only the meta group's, and
/// leaves the shards to [`retain`].
async fn checkpoint(core: Arc<Core>) {
    loop {
        tokio::time::sleep(CHECKPOINT_INTERVAL).await;
        checkpoint_group(&core.meta).await;
        if core.disk.borrow().is_full {
            continue;
        }
        for shard in handles(&core) {
            checkpoint_group(&shard).await;
        }
    }
}

async fn checkpoint_group(group: &ShardHandle) {
    if group.replica.is_checkpoint_due() {
        write_checkpoint(group).await;
    }
}

async fn write_checkpoint(group: &ShardHandle) {
    let before = group.replica.checkpoint();
    if group.applied() <= before || group.raft.trigger().snapshot().await.is_err() {
        return;
    }
    let written = async {
        while group.replica.checkpoint() == before {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    if tokio::time::timeout(CHECKPOINT_TIMEOUT, written).await.is_err() {
        tracing::warn!(shard = %group.id(), "a checkpoint is not done after {CHECKPOINT_TIMEOUT:?}");
    }
    group.replica.merge_checkpoint().await;
}

/// Writes a checkpoint, then purges the log up to it, or to `upto` if that is lower.
pub(super) async fn compact(group: &ShardHandle, upto: LogIndex) {
    write_checkpoint(group).await;
    purge(group, upto).await;
}

/// Purges the group's log up to `upto`, but never past its checkpoint.
async fn purge(group: &ShardHandle, upto: LogIndex) {
    let upto = upto.min(group.replica.checkpoint());
    if upto >= group.first_index() && upto.0 > 0 && group.raft.trigger().purge_log(upto.0).await.is_err() {
        tracing::debug!(shard = %group.id(), "the group is stopping");
    }
}

/// Purges the logs by age, entries and bytes, never past a checkpoint.
async fn retain(core: Arc<Core>) {
    // The application reads no log before that version, and would miss the entries that expire while it waits.
    migration::wait_for_version_min(&core).await;
    let mut seen = Instant::now();
    let age = core.config.retention_age;
    let now = core.peers.calendar.earliest().unwrap_or_else(|| core.ports.clock.now());
    let mut limits = Limits { now, age, entries_max: 0, over: Vec::new(), is_disk_full: false };
    let interval = RETENTION_INTERVAL.min(age / RETENTION_CHECKS_MIN);
    let is_full = || core.disk.borrow().is_full;
    let mut scrub_from = limits.now;
    loop {
        tokio::time::sleep(if is_full() { RETENTION_INTERVAL_FULL } else { interval }).await;
        // Measure the age of entries with the monotonic clock. The cluster's confirmed time stands still after a jump
        // of the wall clocks, and erased values must leave the files even then.
        let elapsed = seen.elapsed();
        seen += elapsed;
        let recorded = core.peers.calendar.record().map(|record| Timestamp(record.earliest_us));
        limits.now = recorded.unwrap_or(later(limits.now, elapsed));
        scrub_from = scrub_from.min(later(limits.now, age));
        if scrub_from <= limits.now {
            scrub_from = scrubbing::scrub_if_due(&core, limits.now).await;
        }
        let groups = handles(&core);
        limits.entries_max = core.config.retention_entries / (groups.len() as u64 + 1);
        limits.over = core.log.purge_files(is_full()).unwrap_or_else(|error| {
            tracing::error!(%error, "old log files cannot be dropped");
            Vec::new()
        });
        if is_full() {
            // Measure again, since deleting log files may have freed enough space.
            disk::measure_free_space(&core).await;
        }
        limits.is_disk_full = is_full();
        if limits.is_disk_full {
            limits.over = groups.iter().map(ShardHandle::id).collect();
        }
        retain_group(&core.meta, &limits).await;
        for group in groups {
            retain_group(&group, &limits).await;
        }
    }
}

/// The limits that decide how many old entries each Raft log keeps.
struct Limits {
    now: Timestamp,
    age: Duration,
    entries_max: u64,
    /// Groups whose old entries use more bytes than the retention allows, or than the disk can spare.
    over: Vec<ShardId>,
    is_disk_full: bool,
}

async fn retain_group(group: &ShardHandle, limits: &Limits) {
    let applied = group.applied();
    let mut samples = Samples::decode(&group.log.samples()).unwrap_or_else(|error| {
        tracing::error!(shard = %group.id(), %error, "the samples of the log's age are unreadable, and start again");
        Samples::default()
    });
    samples.forget_after(limits.now);
    if samples.add(limits.now, applied, limits.age.saturating_mul(READERS_WAIT)) {
        group.log.note_samples(samples.encode());
    }
    let checkpoint = group.replica.checkpoint();
    if limits.is_disk_full {
        // A checkpoint needs disk space for its journal, so write one only after the log is purged up to the previous
        // checkpoint.
        let is_purged = checkpoint.0 == 0 || group.first_index() > checkpoint;
        if is_purged {
            checkpoint_group(group).await;
        }
    } else if samples.older_than(limits.now, limits.age) > checkpoint {
        // The log has expired entries after the last checkpoint, so write one to let them be purged. An idle group
        // would otherwise keep its old entries and old state for ever.
        write_checkpoint(group).await;
    }
    let old = |times: u32| {
        let surplus = applied.0.saturating_sub(limits.entries_max.saturating_mul(u64::from(times)));
        LogIndex(surplus).max(samples.older_than(limits.now, limits.age.saturating_mul(times)))
    };
    let mut upto = old(1);
    if let Some(read) = group.replica.read_by_all() {
        // A slow reader delays the purge, but only up to a limit.
        upto = upto.min(read).max(old(READERS_WAIT));
    }
    if limits.over.contains(&group.id()) {
        // The group's log uses too much disk space, so purge at least its older half.
        upto = upto.max(LogIndex(group.first_index().0.midpoint(applied.0)));
    }
    purge(group, upto).await;
}

/// Returns how many entries each other voter lags behind this leader, or `u64::MAX` if it has not answered yet.
/// Learners are left out, since they cannot lead.
pub(super) fn lags(raft: &Raft) -> Vec<(NodeId, u64)> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let last = metrics.last_log_index.unwrap_or(0);
    let Some(replication) = &metrics.replication else { return Vec::new() };
    let voters: BTreeSet<u64> = metrics.membership_config.voter_ids().collect();
    replication
        .iter()
        .filter(|(node, _)| **node != metrics.id && voters.contains(node))
        .map(|(node, matched)| (NodeId(*node), matched.as_ref().map_or(u64::MAX, |id| last.saturating_sub(id.index()))))
        .collect()
}

pub(super) async fn hand_over(group: &ShardHandle, to: NodeId) {
    tracing::debug!(shard = %group.id(), %to, "the leadership is handed over");
    if group.raft.trigger().transfer_leader(to.0).await.is_err() {
        tracing::debug!(shard = %group.id(), "the group is stopping");
    }
}

/// Returns a test for whether a node may be handed a leadership now: it answers, is fit to lead, and its clock is close
/// to the others'. If this node has a wrong clock or has stalled, an unfit node that has not stalled also qualifies, as
/// the lesser evil.
pub(super) fn may_lead(core: &Core) -> impl Fn(NodeId) -> bool {
    let far = far_clocks(&core.peers.clocks_ahead());
    let own_is_far = far.contains(&core.node());
    move |node| {
        let is_better = || (own_is_far || core.peers.is_stalled(core.node())) && !core.peers.is_stalled(node);
        let is_fit = || core.peers.is_fit(node) || is_better();
        core.peers.is_reachable(node) && !far.contains(&node) && is_fit()
    }
}

/// Whether `node` reports that it can call a majority of the voters of `group`, each within `round_trip_max`. A
/// handover to a node that cannot do so leaves the group without a leader until the next election. Only voters that
/// can call `node` in turn count, since they must forward requests to it (`cluster/reach.rs`).
pub(super) fn calls_majority(core: &Core, group: &ShardHandle, node: NodeId, round_trip_max: Duration) -> bool {
    let membership = Arc::clone(&group.raft.metrics().borrow_watched().membership_config);
    let is_linked = |voter| core.peers.can_call_within(node, voter, round_trip_max) && core.peers.can_call(voter, node);
    membership.membership().get_joint_config().iter().all(|voters| {
        let linked = voters.iter().filter(|voter| is_linked(NodeId(**voter)));
        linked.count() > voters.len() / 2
    })
}

/// Whether `node` has the disk and the links to lead `group` steadily. A leader that still serves yields only to such a
/// node, so that the rules for disks, links and preferred leaders do not undo each other's handovers.
pub(super) fn is_sound(core: &Core, group: &ShardHandle, node: NodeId) -> bool {
    !core.peers.has_slow_disk(node) && calls_majority(core, group, node, core.config.round_trip_max())
}

pub(super) fn is_caught_up(group: &ShardHandle, follower: NodeId) -> bool {
    lags(&group.raft).iter().any(|(node, lag)| *node == follower && *lag <= TRANSFER_LAG_MAX)
}

/// Hands over all leaderships while this node's clock is far from the others'.
async fn follow_on_a_wrong_clock(core: Arc<Core>) {
    let mut was_far = false;
    loop {
        tokio::time::sleep(CLOCK_INTERVAL).await;
        let ahead_us = core.peers.clocks_ahead();
        let is_far = far_clocks(&ahead_us).contains(&core.node());
        if is_far && !was_far {
            tracing::error!(?ahead_us, "this node's clock is wrong: it leads no shard until the clock is corrected");
        }
        if is_far {
            give_up_leaders_once(&core, |_, _| true).await;
        }
        was_far = is_far;
    }
}

/// Hands each leadership of this node to the reachable replica with the smallest lag. Returns when none is left and the
/// other nodes know that. Otherwise they would still call this node after it has stopped, and wait for a timeout.
pub(super) async fn give_up_leaders(core: &Core) {
    let mut given_up = Instant::now();
    loop {
        if give_up_leaders_once(core, |_, _| true).await {
            given_up = Instant::now();
        } else if core.peers.know_unfit() || given_up.elapsed() >= UNFIT_KNOWN_MAX {
            return;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Tries once to hand over each leadership of this node to a node that `is_wanted`. Returns whether any handover was
/// started.
pub(super) async fn give_up_leaders_once(core: &Core, is_wanted: impl Fn(&ShardHandle, NodeId) -> bool) -> bool {
    let mut left = give_up_leader(core, &core.meta, &is_wanted).await;
    for group in handles(core) {
        left |= give_up_leader(core, &group, &is_wanted).await;
    }
    left
}

/// Starts to hand over the leadership of `group`. Returns `false` if this node does not lead it, or no other node may.
async fn give_up_leader(core: &Core, group: &ShardHandle, is_wanted: impl Fn(&ShardHandle, NodeId) -> bool) -> bool {
    if group.leadership().borrow().leader != Some(core.node()) {
        return false;
    }
    let may_lead = may_lead(core);
    let candidates = lags(&group.raft).into_iter().filter(|(node, _)| may_lead(*node) && is_wanted(group, *node));
    let is_cut_off = |node| !calls_majority(core, group, node, Duration::MAX);
    let best = candidates.min_by_key(|(node, lag)| (is_cut_off(*node), !core.peers.is_fit(*node), *lag));
    let Some((to, _)) = best else { return false };
    hand_over(group, to).await;
    true
}
