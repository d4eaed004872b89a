//! Decides whether the nodes' clocks can be trusted enough to delete data as expired. After a large jump of the clocks,
//! they cannot. Pure.

use std::time::Duration;

use crate::wire::TimeRecord;

/// If all clocks jump by more than this, no data is destroyed until an operator confirms the new time or, after a jump
/// forward, `JUMP_WAIT` has passed. A long outage of the whole cluster looks the same as such a jump.
const JUMP_MAX: Duration = Duration::from_hours(24);
/// After all clocks have jumped forward, the new time is trusted automatically once the cluster has run for this long.
const JUMP_WAIT: Duration = Duration::from_hours(72);

/// A jump of all clocks by more than a day that has not been confirmed yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Jump {
    /// The clocks jumped forward. The cluster follows them, but destroys no data until it has run for `wait` longer.
    Forward { wait: Duration },
    /// The clocks jumped back. The cluster does not follow them, because data stamped with their time would look old
    /// once they are corrected.
    Back,
}

impl TimeRecord {
    pub(crate) fn confirmed_at(time_us: i64) -> Self {
        Self { confirmed_us: time_us, earliest_us: time_us, jump_us: 0, waited_us: 0 }
    }

    /// Advances the record by `time_us` of running time, as measured by the monotonic clock.
    pub(super) fn run(&mut self, time_us: i64) {
        self.earliest_us += time_us;
        self.waited_us += time_us;
    }

    /// Records that enough nodes' clocks show `time_us`, and returns whether that time may be used to delete expired
    /// data. After a large jump forward, it returns false until a waiting period has passed.
    pub(super) fn witness(&mut self, time_us: i64) -> bool {
        let jump_us = time_us.saturating_sub(self.earliest_us);
        if is_jump(self.jump_us, jump_us) {
            self.jump_us = jump_us;
            self.waited_us = 0;
        }
        let has_waited = self.jump() == Some(Jump::Forward { wait: Duration::ZERO });
        let is_confirmed = !is_jump(self.earliest_us, time_us) || has_waited;
        if is_confirmed {
            *self = Self::confirmed_at(time_us);
        }
        is_confirmed
    }

    /// Returns the cluster's time when the clocks show `time_us`. That is the same time, except that a large jump back
    /// is not followed.
    pub(super) fn followed_us(&self, time_us: i64) -> i64 {
        if is_jump(self.earliest_us, time_us) { time_us.max(self.earliest_us) } else { time_us }
    }

    pub(super) fn jump(&self) -> Option<Jump> {
        let waited = Duration::from_micros(self.waited_us.unsigned_abs());
        match self.jump_us {
            ..0 => Some(Jump::Back),
            0 => None,
            1.. => Some(Jump::Forward { wait: JUMP_WAIT.saturating_sub(waited) }),
        }
    }
}

fn is_jump(from_us: i64, to_us: i64) -> bool {
    Duration::from_micros(from_us.abs_diff(to_us)) > JUMP_MAX
}
