//! Per-caller limits on this node: calls per second, readings per second, and open streams. They keep one greedy client
//! from slowing down the others. Admins of the whole city are not limited.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::message::Failure;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep};
use tonic::Status;

use crate::api::status;
use crate::config;

/// Burst size: a caller that was idle may spend this much time's worth of its rate at once.
const BURST: Duration = Duration::from_secs(2);
/// A refusal is delayed by this long, so that a client that ignores it cannot keep the node busy with further calls.
const REFUSAL_DELAY: Duration = Duration::from_millis(250);

/// The rate limiters and stream limits of all callers, by subject.
pub(super) struct Allowances {
    settings: config::Access,
    by_subject: Mutex<BTreeMap<String, Arc<Allowance>>>,
}

struct Allowance {
    calls: Rate,
    readings: Rate,
    streams: Arc<Semaphore>,
}

/// One call's handle to its caller's limits. For a streaming call, it holds one of the caller's stream permits.
pub(super) struct Share {
    allowance: Arc<Allowance>,
    _stream: Option<OwnedSemaphorePermit>,
}

impl Allowances {
    pub(super) fn new(settings: config::Access) -> Self {
        Self { settings, by_subject: Mutex::default() }
    }

    /// Admits a call and charges `calls` units of the caller's rate for it, or refuses it as OVERLOADED.
    pub(super) async fn take(&self, subject: &str, calls: u32, is_stream: bool) -> Result<Share, Status> {
        let config::Access { calls_per_second, streams_max, .. } = self.settings;
        let allowance = self.of(subject);
        let text = if !allowance.calls.try_spend(calls, Instant::now()) {
            format!(
                "{subject} makes more than {calls_per_second} calls a second on this node (`access.calls_per_second`)"
            )
        } else if let Ok(stream) = is_stream.then(|| Arc::clone(&allowance.streams).try_acquire_owned()).transpose() {
            return Ok(Share { allowance, _stream: stream });
        } else {
            format!("{subject} has {streams_max} open streams on this node already (`access.streams_max`)")
        };
        sleep(REFUSAL_DELAY).await;
        Err(status::of_failure(&Failure::overloaded(text, REFUSAL_DELAY)))
    }

    fn of(&self, subject: &str) -> Arc<Allowance> {
        let mut by_subject = self.by_subject.lock();
        if let Some(known) = by_subject.get(subject) {
            return Arc::clone(known);
        }
        let now = Instant::now();
        by_subject.retain(|_, it| Arc::strong_count(it) > 1 || !it.calls.is_idle(now) || !it.readings.is_idle(now));
        let allowance = Arc::new(Allowance {
            calls: Rate::new(self.settings.calls_per_second, now),
            readings: Rate::new(self.settings.readings_per_second, now),
            streams: Arc::new(Semaphore::new(self.settings.streams_max)),
        });
        by_subject.insert(subject.to_owned(), Arc::clone(&allowance));
        allowance
    }
}

impl Share {
    /// Charges `count` readings to the caller's rate. If the caller has sent too many, returns when it may send more.
    pub(super) fn spend_readings(&self, count: usize) -> Option<Instant> {
        self.allowance.readings.spend(u32::try_from(count).unwrap_or(u32::MAX), Instant::now())
    }
}

/// A rate limiter that uses the generic cell rate algorithm (GCRA).
struct Rate {
    /// The time that one unit costs: one second divided by the rate.
    interval: Duration,
    /// The time at which all units spent so far are paid off (the theoretical arrival time in GCRA).
    paid_at: Mutex<Instant>,
}

impl Rate {
    fn new(per_second: u32, now: Instant) -> Self {
        Self { interval: Duration::from_secs(1) / per_second, paid_at: Mutex::new(now) }
    }

    fn is_idle(&self, now: Instant) -> bool {
        *self.paid_at.lock() <= now
    }

    /// Spends `count` units and returns true, unless the burst is already used up.
    fn try_spend(&self, count: u32, now: Instant) -> bool {
        let is_within = *self.paid_at.lock() < now + BURST;
        if is_within {
            self.spend(count, now);
        }
        is_within
    }

    /// Spends `count` units unconditionally. If that exceeds the burst, returns when more may be spent.
    fn spend(&self, count: u32, now: Instant) -> Option<Instant> {
        let mut paid_at = self.paid_at.lock();
        *paid_at = now.max(*paid_at) + self.interval * count;
        (*paid_at > now + BURST).then(|| *paid_at - BURST)
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    fn allowances() -> Allowances {
        let grants = Vec::new();
        Allowances::new(config::Access { grants, calls_per_second: 10, readings_per_second: 1_000, streams_max: 2 })
    }

    #[test]
    fn a_caller_far_above_its_rate_is_limited_to_the_rate_plus_one_burst() {
        let begin = Instant::now();
        let rate = Rate::new(100, begin);
        let admitted = (0..10_000).filter(|ms| rate.try_spend(1, begin + Duration::from_millis(*ms))).count();
        assert_eq!(admitted, 100 * 10 + 100 * 2);
    }

    #[test]
    fn readings_above_the_burst_delay_the_caller() {
        let begin = Instant::now();
        let rate = Rate::new(1_000, begin);
        assert_eq!(rate.spend(2_000, begin), None);
        assert_eq!(rate.spend(500, begin), Some(begin + Duration::from_millis(500)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_caller_at_its_limit_of_streams_does_not_limit_another() {
        let allowances = allowances();
        let open = async |subject| allowances.take(subject, 1, true).await.map_err(|status| status.code());
        let (first, _second) = (open("client:a").await, open("client:a").await);
        assert_eq!(open("client:a").await.err(), Some(Code::ResourceExhausted));
        assert_eq!(open("client:b").await.err(), None);
        drop(first);
        assert_eq!(open("client:a").await.err(), None);
    }
}
