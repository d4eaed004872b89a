//! The cluster's time, and the one answer to "may this be destroyed now?". Start at [`Calendar`].
//!
//! `calendar/clocks.rs` finds the clock that counts, `calendar/state.rs` follows it, and `calendar/record.rs` holds a
//! large jump back. `cluster/timekeeping.rs` keeps the record in the meta group. See `docs/decisions/calendar.md`.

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

/// The time on which the clocks of the nodes agree. It jumps, also back, when they are set.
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

    /// What was due by this time may be deleted, erased or counted. It is never after the cluster's time, and is zero
    /// for the first moments of a process.
    pub fn confirmed(&self) -> Timestamp {
        self.now_and_confirmed().1
    }

    /// The cluster's time and [`Self::confirmed`], from one reading of the clock.
    pub fn now_and_confirmed(&self) -> (Timestamp, Timestamp) {
        let state = self.state.lock();
        let at = Instant::now();
        let now_us = state.now_us(self.wall.now().0, at);
        (Timestamp(now_us), Timestamp(state.confirmed_us(now_us, at)))
    }

    /// The cluster's time, if stored times after it are known to be wrong. `None` at a start, and just after a jump.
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

    /// What the clocks showed at their last comparison. The cluster's time does not follow a [`Jump::Back`].
    pub(crate) fn shown(&self) -> Timestamp {
        Timestamp(self.state.lock().vote.time_us)
    }

    /// This node's own clock.
    pub(crate) fn wall(&self) -> Timestamp {
        self.wall.now()
    }

    /// The true time is not before this one.
    pub(crate) fn earliest(&self) -> Option<Timestamp> {
        let state = self.state.lock();
        state.record.map(|record| record.earliest_us).or(state.last_run_us).map(Timestamp)
    }

    pub(crate) fn record(&self) -> Option<TimeRecord> {
        self.state.lock().record
    }

    /// Continues from a record of the meta group.
    pub(crate) fn adopt(&self, record: TimeRecord) {
        self.state.lock().record = Some(record);
    }

    pub(crate) fn set_members(&self, members: usize) {
        self.state.lock().witnesses_min = members.min(2);
    }

    /// For a cluster without a record. `stored` is the time of its data, which a restored node has without having run.
    pub(crate) fn begin_record(&self, clocks_us: &[i64], stored: Option<Timestamp>) {
        self.state.lock().begin_record(clocks_us, stored.map(|time| time.0));
    }

    /// Follows what the clocks show now, this node's own first.
    pub(crate) fn compare(&self, clocks_us: &[i64]) {
        self.state.lock().compare(clocks_us, Instant::now());
    }
}
