//! The time on which the nodes agree, and the time up to which data may be destroyed. Start at [`Calendar`].
//!
//! # The problem
//!
//! A server can boot with any time, and its clock can be set while it runs. Expiry and erasure cannot be undone, so one
//! clock that is a year ahead must not trigger them. A Raft quorum does not solve this: two of three nodes can commit,
//! but if their clocks disagree, neither is a majority. And when all clocks are ahead, the cluster cannot tell that
//! from having been switched off for a long time.
//!
//! # The approach
//!
//! The calendar provides two times. The *cluster time* is what the node's clock port returns, and it may jump in either
//! direction. The *confirmed time* is the one to use for anything irreversible. It stands still while the cluster time
//! is in doubt.
//!
//! Each node reads the clocks of its peers with its probes, twice a second, and takes the time on which a majority of
//! the known clocks agree to within 500 ms (`calendar/clocks.rs`). Without a majority it takes the earliest plausible
//! clock, since deleting late is the lesser harm. A running node follows a jump of that result only after 10 seconds,
//! because the clocks of a cluster are not all set at the same moment. Until then it counts on with its monotonic clock
//! (`calendar/state.rs`).
//!
//! To notice a jump of all clocks, the meta group stores a *time record*: the last confirmed time, and that time plus
//! the *running time* since, which monotonic clocks measure. The sum serves as a lower bound of the true time. Clocks
//! within a day of it are confirmed, and renew the record. If they are more than a day ahead of it, the cluster time
//! follows them, but the confirmed time waits for three days of running time or for an operator. If they are more than
//! a day behind it, the cluster time does not follow until an operator confirms, because data stamped with such a time
//! would look expired once the clocks were corrected (`calendar/record.rs`). The meta group's leader stores the record
//! about once a minute (`cluster/timekeeping.rs`).
//!
//! # Invariants
//!
//! - The confirmed time is never later than the cluster time.
//! - The confirmed time is zero until the node has read the meta group's current state, since the record in its own
//!   replica may be months old.
//! - The confirmed time advances only to a time that two clocks have reached (one in a single-node cluster), or that an
//!   operator has confirmed.
//! - A node does not begin to lead a group with several voters before it knows a second clock (`peer/known.rs`).
//!
//! # Limits
//!
//! If all clocks are ahead by less than a day, data is deleted that much too early. Before the first record exists,
//! clocks that are all behind are believed. `docs/decisions/calendar.md` has the decision.

mod clocks;
mod record;
mod state;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::Instant;

pub(crate) use self::clocks::far_clocks;
pub use self::record::Jump;
use self::state::{State, Trust};
use crate::wire::TimeRecord;
use crate::{Clock, Timestamp};

/// The time on which the clocks of the nodes agree. It jumps forward or back when those clocks are set.
pub struct Calendar {
    wall: Arc<dyn Clock>,
    state: Mutex<State>,
}

impl Clock for Calendar {
    fn now(&self) -> Timestamp {
        Timestamp(self.state.lock().now_us(self.wall.now().0, Instant::now()))
    }
}

impl Calendar {
    pub(crate) fn new(wall: Arc<dyn Clock>, last_run: Option<Timestamp>) -> Self {
        let state = Mutex::new(State::new(wall.now().0, last_run.map(|time| time.0), Instant::now()));
        Self { wall, state }
    }

    /// Returns the latest time that enough nodes' clocks, or an operator, have confirmed: data that was due by then may
    /// be deleted, erased or counted. It is never later than the cluster's time, and is zero just after a start, until
    /// the node has read the meta group's time record.
    pub fn confirmed(&self) -> Timestamp {
        self.now_and_confirmed().1
    }

    /// Returns the cluster's time and [`Self::confirmed`], both from a single reading of the clock.
    pub fn now_and_confirmed(&self) -> (Timestamp, Timestamp) {
        let state = self.state.lock();
        let at = Instant::now();
        let now_us = state.now_us(self.wall.now().0, at);
        (Timestamp(now_us), Timestamp(state.confirmed_us(now_us, at)))
    }

    /// Returns the cluster's time if it is reliable enough to treat stored timestamps that lie after it as wrong.
    /// Returns `None` just after a start, and just after the clocks have jumped.
    pub fn settled(&self) -> Option<Timestamp> {
        let state = self.state.lock();
        let is_settled = matches!(state.trust, Trust::Followed | Trust::Confirmed);
        is_settled.then(|| Timestamp(state.now_us(self.wall.now().0, Instant::now())))
    }

    pub fn jump(&self) -> Option<Jump> {
        self.record()?.jump()
    }

    /// Whether no time has a majority of the known clocks.
    pub fn is_split(&self) -> bool {
        self.state.lock().vote.is_split
    }

    /// Returns the time that the nodes' clocks showed at their last comparison. It differs from the cluster's time
    /// while the clocks are set back ([`Jump::Back`]), because the cluster does not follow that jump.
    pub(crate) fn shown(&self) -> Timestamp {
        Timestamp(self.state.lock().vote.time_us)
    }

    /// This node's own clock.
    pub(crate) fn wall(&self) -> Timestamp {
        self.wall.now()
    }

    /// Returns a lower bound of the true time: the last confirmed time plus the cluster's running time since then. If
    /// this node does not know those yet, returns the time at which it last ran.
    pub(crate) fn earliest(&self) -> Option<Timestamp> {
        let state = self.state.lock();
        state.record.map(|record| record.earliest_us).or(state.last_run_us).map(Timestamp)
    }

    pub(crate) fn record(&self) -> Option<TimeRecord> {
        self.state.lock().record
    }

    /// Replaces this node's record of the last confirmed time, and of any clock jump since, with the one that the meta
    /// group has stored.
    pub(crate) fn adopt(&self, record: TimeRecord) {
        self.state.lock().record = Some(record);
    }

    pub(crate) fn set_members(&self, members: usize) {
        self.state.lock().witnesses_min = members.min(2);
    }

    /// Starts recording the confirmed time in a cluster that has no such record, if enough clocks agree. `stored` is
    /// the latest timestamp in the node's data. A node that was just restored from a backup uses it as the time at
    /// which it last ran.
    pub(crate) fn begin_record(&self, clocks_us: &[i64], stored: Option<Timestamp>) {
        self.state.lock().begin_record(clocks_us, stored.map(|time| time.0));
    }

    /// Updates the cluster's time from the current readings of all known clocks. This node's own clock comes first.
    pub(crate) fn compare(&self, clocks_us: &[i64]) {
        self.state.lock().compare(clocks_us, Instant::now());
    }
}
