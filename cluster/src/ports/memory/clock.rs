//! A wall clock that follows tokio's time, and so stands still while that is paused.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use tokio::time::Instant;

use crate::ports::{Clock, Timestamp};

pub struct SimulatedClock {
    at: Instant,
    shows: Timestamp,
    ahead_us: AtomicI64,
}

impl SimulatedClock {
    /// Creates a clock that reads `shows` at the instant `at`, which may be in the future.
    pub fn new(at: Instant, shows: Timestamp) -> Self {
        Self { at, shows, ahead_us: AtomicI64::new(0) }
    }

    /// Sets the clock ahead of the correct time by this much. 0 makes it correct again.
    pub fn set_ahead_us(&self, ahead_us: i64) {
        self.ahead_us.store(ahead_us, Ordering::Relaxed);
    }
}

impl Clock for SimulatedClock {
    fn now(&self) -> Timestamp {
        let microseconds = |time: Duration| i64::try_from(time.as_micros()).expect("a simulation is short");
        let after_us = microseconds(self.at.elapsed());
        let before_us = microseconds(self.at.saturating_duration_since(Instant::now()));
        Timestamp(self.shows.0 + after_us - before_us + self.ahead_us.load(Ordering::Relaxed))
    }
}
