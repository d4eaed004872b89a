//! The interfaces of a simulated node to the outside: clock and randomness. Its storage is the cluster's own
//! [`MemoryStorage`].
//!
//! [`MemoryStorage`]: kvarter_cluster::MemoryStorage

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use kvarter_cluster::{Clock, Random, Timestamp};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

/// Start time of simulations: 2026-06-01 00:00 UTC, microseconds since 1970.
const BEGIN_US: i64 = 1_780_272_000_000_000;

/// The true time, which no node knows exactly.
#[derive(Clone, Default)]
pub(super) struct Time(Arc<AtomicI64>);

impl Time {
    /// Microseconds since the simulation began.
    pub(super) fn elapsed_us(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Microseconds since 1970.
    pub(super) fn now_us(&self) -> i64 {
        BEGIN_US + self.elapsed_us()
    }

    pub(super) fn advance(&self, by: Duration) {
        self.0.store(self.after(by), Ordering::Relaxed);
    }

    /// What [`Time::elapsed_us`] returns when `time` has passed.
    pub(super) fn after(&self, time: Duration) -> i64 {
        self.elapsed_us() + i64::try_from(time.as_micros()).expect("a simulation is short")
    }
}

/// A node's clock: the true time plus an error. Clones are the same clock.
#[derive(Clone, Default)]
pub(super) struct SkewedClock {
    time: Time,
    ahead_us: Arc<AtomicI64>,
}

impl SkewedClock {
    pub(super) fn new(time: Time) -> Self {
        Self { time, ahead_us: Arc::default() }
    }

    pub(super) fn set_ahead_us(&self, ahead_us: i64) {
        self.ahead_us.store(ahead_us, Ordering::Relaxed);
    }
}

impl Clock for SkewedClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.time.now_us() + self.ahead_us.load(Ordering::Relaxed))
    }
}

pub(super) struct SeededRandom(Mutex<StdRng>);

impl SeededRandom {
    pub(super) fn new(seed: u64) -> Self {
        Self(Mutex::new(StdRng::seed_from_u64(seed)))
    }
}

impl Random for SeededRandom {
    fn next_u64(&self) -> u64 {
        self.0.lock().random()
    }
}
