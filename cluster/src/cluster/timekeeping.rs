//! Synchronises this node's [`crate::Calendar`] with the time record in the meta group, which serves to detect jumps of
//! all clocks.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::{Core, latest_meta};
use crate::clock::MINUTE_US;
use crate::wire::meta_change::Change;
use crate::wire::{TimeRecord, TimeRecorded};
use crate::{MetaError, Timestamp};

const INTERVAL: Duration = Duration::from_millis(500);
/// The time record in the meta group is renewed when it is this old. The record counts how long the cluster has been
/// running, and a crash loses up to this much of that count.
const RECORD_AGE_US: u64 = MINUTE_US.unsigned_abs();
/// A warning is logged each time that renewing the time record has failed this many times in a row. Fewer failures may
/// be just a change of leader.
const FAILURES_PER_WARNING: u64 = 20;
/// An operator can confirm the time after a clock jump only by giving a time that is this close to the nodes' clocks.
const CONFIRMATION_TOLERANCE: Duration = Duration::from_mins(10);

/// Keeps this node's view of the cluster's time in sync with the replicated record that serves to detect clock jumps.
/// Runs as long as the node does. `stored_time` is the latest timestamp in the shards with which the node started.
pub(super) async fn keep_record(core: Arc<Core>, stored_time: Option<Timestamp>) {
    // Wait for an up-to-date read of the meta group, since the record in the local replica may be months old.
    while latest_meta::read(&core).await.is_err() {
        tokio::time::sleep(INTERVAL).await;
    }
    let calendar = &core.peers.calendar;
    let mut views = core.latest_meta.view.subscribe();
    let mut adopted = None;
    let mut failures: u64 = 0;
    loop {
        let meta = Arc::clone(&views.borrow());
        calendar.set_members(meta.nodes.len());
        match meta.time {
            None => calendar.begin_record(&core.peers.clocks_us(), stored_time),
            Some(stored) if adopted != meta.time => calendar.adopt(stored),
            Some(_) => {}
        }
        adopted = meta.time;
        core.peers.compare_clocks();
        let leads = core.meta.leadership().borrow().is_ready;
        if leads && let Err(error) = renew(&core, meta.time).await {
            failures += 1;
            if failures.is_multiple_of(FAILURES_PER_WARNING) {
                tracing::warn!(%error, failures, "the record of the time cannot be stored");
            } else {
                tracing::debug!(%error, "the record of the time will be stored later");
            }
        } else {
            failures = 0;
        }
        // Wake up as soon as a new record of the cluster's time arrives here. This node adds the time that has
        // elapsed since it read the record, so any delay in reading it would go uncounted.
        let deadline = Instant::now() + INTERVAL;
        while views.borrow_and_update().time == adopted {
            match tokio::time::timeout_at(deadline, views.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_closed)) => return,
                Err(_elapsed) => break,
            }
        }
    }
}

async fn renew(core: &Core, stored: Option<TimeRecord>) -> Result<(), MetaError> {
    let Some(record) = core.peers.calendar.record() else { return Ok(()) };
    if stored.is_some_and(|stored| stored.earliest_us.abs_diff(record.earliest_us) < RECORD_AGE_US) {
        return Ok(());
    }
    let recorded = TimeRecorded { record: Some(record), replaces: stored, is_confirmation: false };
    core.meta_client.change(Change::TimeRecorded(recorded)).await.map(drop)
}

pub(super) async fn confirm(core: &Core, time: Timestamp) -> Result<(), MetaError> {
    core.peers.compare_clocks();
    let shown = core.peers.calendar.shown();
    if Duration::from_micros(shown.0.abs_diff(time.0)) > CONFIRMATION_TOLERANCE {
        let reason = format!(
            "the clocks of the nodes differ from yours by more than {} minutes: correct the wrong ones first",
            CONFIRMATION_TOLERANCE.as_secs() / 60
        );
        return Err(MetaError::Refused { reason });
    }
    let record = TimeRecord::confirmed_at(shown.0);
    let recorded = TimeRecorded { record: Some(record), replaces: None, is_confirmation: true };
    core.meta_client.change(Change::TimeRecorded(recorded)).await.map(drop)
}
