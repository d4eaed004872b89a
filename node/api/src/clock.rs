//! The cluster's time as a client knows it from responses. The clock of the client's own machine may be wrong.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::time::Instant;
use tonic::metadata::MetadataMap;

use crate::TIME_KEY;

/// The machine's clock is used while it is this close to the cluster's time.
const TOLERANCE: Duration = Duration::from_secs(3);
/// A smaller change of the estimate is ignored, so that varying latency does not reorder readings.
const JITTER: Duration = Duration::from_secs(1);

/// From [`Client::clock`](crate::Client::clock). Clones share it. The default is the machine's clock.
#[derive(Clone, Debug, Default)]
pub struct ClusterClock(Arc<Mutex<Source>>);

#[derive(Clone, Copy, Debug, Default)]
enum Source {
    #[default]
    Unknown,
    Response(Sample),
    MachineOnly,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    time: SystemTime,
    received: Instant,
    /// `time` may have been this old when it was received.
    round_trip: Duration,
}

impl Sample {
    fn now(self) -> SystemTime {
        self.time + self.received.elapsed()
    }

    fn agrees_with(self, time: SystemTime, tolerance: Duration) -> bool {
        let earliest = self.now();
        earliest <= time + tolerance && time <= earliest + self.round_trip + tolerance
    }
}

impl ClusterClock {
    /// The machine's time, unless the latest response contradicts it: then the time of that response, advanced by the
    /// monotonic clock.
    ///
    /// It can jump in both directions. Before you destroy something, ask for the confirmed time in the cluster's status.
    pub fn now(&self) -> SystemTime {
        self.correction().unwrap_or_else(machine_time)
    }

    /// For simulations, whose clock differs on purpose: it is neither corrected nor sent to the nodes from now on.
    pub fn keep_machine_time(&self) {
        *self.source() = Source::MachineOnly;
    }

    /// The cluster's time, if the machine's clock differs from it.
    pub(crate) fn correction(&self) -> Option<SystemTime> {
        let Source::Response(sample) = *self.source() else { return None };
        (!sample.agrees_with(machine_time(), TOLERANCE)).then(|| sample.now())
    }

    /// Adds the machine's uncorrected time, so that the node can raise an alarm about it.
    pub(crate) fn stamp(&self, request: &mut MetadataMap) {
        if !matches!(*self.source(), Source::MachineOnly) {
            let time = machine_time().duration_since(UNIX_EPOCH).unwrap_or_default();
            request.insert(TIME_KEY, u64::try_from(time.as_micros()).unwrap_or(u64::MAX).into());
        }
    }

    pub(crate) fn on_response(&self, response: &MetadataMap, sent: Instant) {
        let Some(time) = time_in(response) else { return };
        let sample = Sample { time, received: Instant::now(), round_trip: sent.elapsed() };
        match &mut *self.source() {
            Source::MachineOnly => {}
            Source::Response(known) if sample.agrees_with(known.now(), JITTER) => {
                known.round_trip = known.round_trip.min(sample.round_trip);
            }
            source => *source = Source::Response(sample),
        }
    }

    fn source(&self) -> MutexGuard<'_, Source> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn time_in(response: &MetadataMap) -> Option<SystemTime> {
    let time_us = response.get(TIME_KEY)?.to_str().ok()?.parse().ok()?;
    UNIX_EPOCH.checked_add(Duration::from_micros(time_us))
}

#[expect(clippy::disallowed_methods, reason = "the client's only reading of the wall clock")]
fn machine_time() -> SystemTime {
    SystemTime::now()
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::DAY;
    use tokio::time::advance;

    use super::*;

    async fn respond(clock: &ClusterClock, time: SystemTime, round_trip: Duration) {
        let sent = Instant::now();
        advance(round_trip).await;
        let mut response = MetadataMap::new();
        response.insert(TIME_KEY, u64::try_from(time.duration_since(UNIX_EPOCH).unwrap().as_micros()).unwrap().into());
        clock.on_response(&response, sent);
    }

    #[tokio::test(start_paused = true)]
    async fn the_clock_follows_the_cluster_in_both_directions_and_keeps_running_without_it() {
        let clock = ClusterClock::default();
        for time in [UNIX_EPOCH + 90_000 * DAY, UNIX_EPOCH + 9_000 * DAY] {
            respond(&clock, time, Duration::ZERO).await;
            advance(DAY).await;
            assert_eq!(clock.now(), time + DAY);
            respond(&clock, time + DAY, DAY).await;
            assert_eq!(clock.now(), time + 2 * DAY, "a late response does not set it back");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn latency_alone_causes_no_clock_correction() {
        let clock = ClusterClock::default();
        respond(&clock, machine_time() - DAY, 2 * DAY).await;
        assert_eq!(clock.correction(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_simulated_clock_is_neither_corrected_nor_sent() {
        let clock = ClusterClock::default();
        clock.keep_machine_time();
        respond(&clock, UNIX_EPOCH, Duration::ZERO).await;
        let mut request = MetadataMap::new();
        clock.stamp(&mut request);
        assert_eq!((clock.correction(), request.len()), (None, 0));
    }
}
