//! Admission control for a shard's inbox. It limits the number, size and waiting time of requests, and reserves
//! capacity for the more critical ones.
//!
//! [`Bounds::admits`] is the pure admission rule, and [`Admission`] counts the waiting requests. An admitted request
//! holds a [`Permit`] until it is answered.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use crate::Criticality;
use crate::message::{self, shard_request::Request};

/// During a flood of more critical requests, each criticality still gets a minimum share of the inbox: its capacity
/// divided by this number.
const MINIMUM_SHARE_DIVISOR: usize = 128;
/// A small share of the inbox stays open to less critical requests during a flood of more critical ones. That share
/// closes too once the oldest request has waited this multiple of [`Bounds::wait_max`].
const MINIMUM_SHARE_WAITS: u32 = 2;

/// Where a request comes from. Gateway streams are treated separately, since a stream sends no readings until its
/// earlier requests have succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestOrigin {
    Call,
    Stream,
}

impl RequestOrigin {
    pub(crate) fn of(request: &message::ShardRequest) -> Self {
        match &request.request {
            Some(
                Request::OpenStream(_)
                | Request::AttachDevices(_)
                | Request::SubmitReadings(_)
                | Request::AcknowledgeCommands(_)
                | Request::CloseStream(_),
            ) => Self::Stream,
            _ => Self::Call,
        }
    }
}

/// Limits for the waiting requests of a shard.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    pub(crate) requests_max: usize,
    pub(crate) bytes_max: usize,
    /// Once the oldest request has waited this long, new requests are refused, since they would wait as long. The most
    /// critical ones (`Vital`), such as emergency commands, are exempt.
    pub(crate) wait_max: Duration,
}

/// Requests of a shard that wait or are being committed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Waiting {
    /// Number of requests of each criticality.
    requests: [usize; Criticality::ALL.len()],
    bytes: usize,
    /// How long the oldest request has waited.
    pub(super) longest: Duration,
}

impl Waiting {
    pub(crate) fn requests(self) -> usize {
        self.requests.iter().sum()
    }
}

impl Bounds {
    /// Whether a request of `bytes` may join the `waiting` requests. An empty inbox accepts any request that fits,
    /// whatever its criticality.
    fn admits(self, waiting: Waiting, criticality: Criticality, bytes: usize) -> bool {
        let Self { requests_max, bytes_max, wait_max } = self;
        if waiting.requests() == 0 {
            return requests_max > 0 && bytes <= bytes_max;
        }
        let (requests_max, wait_max) = if self.is_starved(waiting, criticality) {
            (requests_max, wait_max * MINIMUM_SHARE_WAITS)
        } else {
            (criticality.share_of(requests_max), criticality.share_of_time(wait_max))
        };
        waiting.requests() < requests_max
            && waiting.bytes.checked_add(bytes).is_some_and(|all| all <= criticality.share_of(bytes_max))
            && (criticality == Criticality::Vital || waiting.longest <= wait_max)
    }

    /// Whether `criticality` has less than its minimum share, while more critical requests have more than that.
    fn is_starved(self, waiting: Waiting, criticality: Criticality) -> bool {
        let minimum = self.requests_max / MINIMUM_SHARE_DIVISOR;
        let more_critical: usize = waiting.requests[criticality as usize + 1..].iter().sum();
        waiting.requests[criticality as usize] < minimum && more_critical > minimum
    }
}

/// Admission control for the inbox of one shard.
#[derive(Debug)]
pub(crate) struct Admission {
    bounds: Bounds,
    line: Mutex<Line>,
}

/// Waiting requests, in the order of arrival.
#[derive(Debug, Default)]
struct Line {
    /// The arrival time of each request, or `None` if it has been answered while an older one still waits. `left` is
    /// the sequence number of the first element.
    came: VecDeque<Option<Instant>>,
    left: u64,
    requests: [usize; Criticality::ALL.len()],
    bytes: usize,
}

impl Line {
    fn waiting(&self, now: Instant) -> Waiting {
        let first = self.came.front().copied().flatten();
        let longest = first.map_or(Duration::ZERO, |came| now.saturating_duration_since(came));
        Waiting { requests: self.requests, bytes: self.bytes, longest }
    }

    /// Adds a request that arrives `now`, and returns its sequence number.
    fn enter(&mut self, now: Instant, criticality: Criticality, bytes: usize) -> u64 {
        self.came.push_back(Some(now));
        self.requests[criticality as usize] += 1;
        self.bytes += bytes;
        self.left + self.came.len() as u64 - 1
    }

    fn leave(&mut self, place: u64, criticality: Criticality, bytes: usize) {
        let place = usize::try_from(place - self.left).expect("the line is in memory");
        self.came[place] = None;
        while self.came.pop_front_if(|came| came.is_none()).is_some() {
            self.left += 1;
        }
        self.requests[criticality as usize] -= 1;
        self.bytes -= bytes;
    }
}

impl Admission {
    pub(crate) fn new(bounds: Bounds) -> Self {
        Self { bounds, line: Mutex::default() }
    }

    /// Admits a request, or returns `None` if there is no capacity for it now. Does not wait.
    pub(crate) fn admit_from(
        self: &Arc<Self>,
        origin: RequestOrigin,
        criticality: Criticality,
        bytes: usize,
        now: Instant,
    ) -> Option<Permit> {
        let permit = self.admit(criticality, bytes, now);
        if permit.is_none() && origin == RequestOrigin::Stream && criticality == Criticality::High {
            // Let a stream's control requests, such as opening it, also use the inbox capacity that is reserved for
            // readings. That capacity is useless to a stream that cannot reopen.
            return self.admit(Criticality::Normal, bytes, now);
        }
        permit
    }

    fn admit(self: &Arc<Self>, criticality: Criticality, bytes: usize, now: Instant) -> Option<Permit> {
        let mut line = self.lock();
        if !self.bounds.admits(line.waiting(now), criticality, bytes) {
            return None;
        }
        let place = line.enter(now, criticality, bytes);
        drop(line);
        Some(Permit { admission: Arc::clone(self), place, criticality, bytes })
    }

    pub(crate) fn waiting(&self, now: Instant) -> Waiting {
        self.lock().waiting(now)
    }

    fn lock(&self) -> MutexGuard<'_, Line> {
        self.line.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A request's share of the inbox, released when dropped.
#[derive(Debug)]
pub(crate) struct Permit {
    admission: Arc<Admission>,
    place: u64,
    criticality: Criticality,
    bytes: usize,
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.admission.lock().leave(self.place, self.criticality, self.bytes);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn criticality() -> impl Strategy<Value = Criticality> {
        prop::sample::select(Criticality::ALL.to_vec())
    }

    const WAIT_MAX: Duration = Duration::from_secs(1);

    fn admission(requests_max: usize, bytes_max: usize) -> Arc<Admission> {
        Arc::new(Admission::new(Bounds { requests_max, bytes_max, wait_max: WAIT_MAX }))
    }

    #[test]
    fn low_criticality_is_refused_first() {
        let (admission, now) = (admission(20, 1_000_000), Instant::now());
        let mut permits = Vec::new();
        let mut fill = |criticality| {
            while let Some(permit) = admission.admit(criticality, 10, now) {
                permits.push(permit);
            }
            permits.len()
        };
        assert_eq!(Criticality::ALL.map(&mut fill), [10, 15, 18, 20]);
        drop(permits);
        assert_eq!(admission.waiting(now), Waiting::default());
    }

    #[test]
    fn an_empty_inbox_admits_even_the_least_critical_request() {
        let (admission, now) = (admission(1, 100), Instant::now());
        let permit = admission.admit(Criticality::Low, 100, now).expect("there is room");
        assert!(admission.admit(Criticality::Vital, 1, now).is_none());
        drop(permit);
        assert!(admission.admit(Criticality::Vital, 101, now).is_none());
    }

    #[test]
    fn a_request_that_would_wait_too_long_is_refused_unless_it_is_vital() {
        let (admission, begin) = (admission(20, 100), Instant::now());
        let first = admission.admit(Criticality::Low, 1, begin);
        let second = admission.admit(Criticality::Low, 1, begin + WAIT_MAX / 2);
        assert!(second.is_some());
        let admitted = |now| Criticality::ALL.map(|each| admission.admit(each, 1, now).is_some());
        assert_eq!(admitted(begin + WAIT_MAX * 7 / 10), [false, true, true, true]);
        assert_eq!(admitted(begin + WAIT_MAX * 2), [false, false, false, true]);
        // Once the first request is answered, the waiting time is measured from the second.
        drop(first);
        assert_eq!(admitted(begin + WAIT_MAX), [true; 4]);
    }

    #[test]
    fn a_flood_of_more_critical_requests_leaves_each_criticality_a_minimum_share() {
        let (admission, begin) = (admission(8_192, 1_000_000), Instant::now());
        let fill = |criticality, now| std::iter::from_fn(|| admission.admit(criticality, 1, now)).collect::<Vec<_>>();
        let flood = fill(Criticality::High, begin);
        assert_eq!(flood.len(), 7_373);
        assert_eq!(fill(Criticality::Normal, begin + WAIT_MAX * 3).len(), 0, "its callers would time out");
        let others = [Criticality::Low, Criticality::Normal, Criticality::Vital].map(|it| fill(it, begin + WAIT_MAX));
        assert_eq!(others.map(|permits| permits.len()), [64, 64, 691]);
    }

    #[test]
    fn a_stream_can_open_during_a_flood_of_calls() {
        let (admission, begin) = (admission(8_192, 1_000_000), Instant::now());
        let fill = |request: Request, now| {
            let request = message::ShardRequest { request: Some(request), ..message::ShardRequest::default() };
            let (origin, criticality) = (RequestOrigin::of(&request), Criticality::of(&request));
            std::iter::from_fn(|| admission.admit_from(origin, criticality, 1, now)).collect::<Vec<_>>()
        };
        let flood = fill(Request::PatchDesired(message::PatchDesired::default()), begin);
        assert_eq!(flood.len(), 7_373);
        for now in [begin, begin + WAIT_MAX] {
            assert_eq!(fill(Request::OpenStream(message::OpenStream::default()), now).len(), 64);
            assert_eq!(fill(Request::AttachDevices(message::AttachDevices::default()), now).len(), 64);
        }
    }

    proptest! {
        /// The inbox never exceeds its limits and counts its requests correctly. If it admits a request, it would also
        /// admit a more critical one of the same size. The inboxes here are too small to reserve a share for less
        /// critical requests.
        #[test]
        fn bounds_hold_and_a_higher_criticality_is_admitted_whenever_a_lower_one_is(
            requests_max in 1usize..40,
            bytes_max in 1usize..4_000,
            steps in prop::collection::vec(
                (criticality(), 0usize..500, any::<prop::sample::Index>(), any::<bool>(), 0u64..100),
                1..200,
            ),
        ) {
            let admission = admission(requests_max, bytes_max);
            let mut permits: Vec<(Instant, Permit)> = Vec::new();
            let mut now = Instant::now();
            for (criticality, bytes, which, leaves, pause_ms) in steps {
                now += Duration::from_millis(pause_ms);
                if leaves && !permits.is_empty() {
                    drop(permits.swap_remove(which.index(permits.len())));
                }
                let before = admission.waiting(now);
                let admitted = Criticality::ALL.map(|each| admission.bounds.admits(before, each, bytes));
                prop_assert!(admitted.is_sorted(), "{admitted:?}");
                let permit = admission.admit(criticality, bytes, now);
                prop_assert_eq!(permit.is_some(), admitted[criticality as usize]);
                permits.extend(permit.map(|permit| (now, permit)));
                let longest = permits.iter().map(|(came, _)| now - *came).max().unwrap_or_default();
                let bytes = permits.iter().map(|(_, permit)| permit.bytes).sum();
                let requests =
                    Criticality::ALL.map(|each| permits.iter().filter(|(_, permit)| permit.criticality == each).count());
                let expected = Waiting { requests, bytes, longest };
                prop_assert_eq!(admission.waiting(now), expected);
                prop_assert!(expected.requests() <= requests_max && expected.bytes <= bytes_max);
            }
        }
    }
}
