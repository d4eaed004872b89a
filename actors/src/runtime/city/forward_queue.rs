//! Limits the requests that this node has forwarded to another one, and that are not answered yet.
//!
//! Once a request has left this node, a timeout leaves its outcome unknown. So further requests wait here, where they
//! can still be refused as certainly not applied. The rules of a shard's inbox decide which of them may wait.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use kvarter_cluster::NodeId;
use prost::Message;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout};

use crate::runtime::shard::{Admission, InboxBounds, RequestOrigin};
use crate::{Criticality, message};

/// Maximum number of unanswered requests to one node. The receiver handles several times as many calls at once, so
/// they do not wait there, and leave room for deliveries and feeds.
const FORWARDED_MAX: usize = 1_000;
/// Further unanswered requests that must be vital, so that an operator's command does not wait behind a flood.
const VITAL_FORWARDED_MAX: usize = 256;

/// Limits for the requests that wait to be forwarded to one node.
const QUEUED_MAX: usize = 16_384;
const QUEUED_BYTES_MAX: usize = 64 << 20;
const QUEUE_WAIT_MAX: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct ForwardQueues(Mutex<BTreeMap<NodeId, Arc<ForwardQueue>>>);

impl ForwardQueues {
    pub(super) fn of(&self, node: NodeId) -> Arc<ForwardQueue> {
        Arc::clone(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(node).or_default())
    }
}

pub(super) struct ForwardQueue {
    slots: Semaphore,
    vital_slots: Semaphore,
    admission: Arc<Admission>,
}

impl Default for ForwardQueue {
    fn default() -> Self {
        let bounds = InboxBounds { requests_max: QUEUED_MAX, bytes_max: QUEUED_BYTES_MAX, wait_max: QUEUE_WAIT_MAX };
        Self {
            slots: Semaphore::new(FORWARDED_MAX),
            vital_slots: Semaphore::new(VITAL_FORWARDED_MAX),
            admission: Arc::new(Admission::new(bounds)),
        }
    }
}

impl ForwardQueue {
    /// Waits for a slot, which the caller holds until `request` is answered. Returns `None` if the request must be
    /// refused. It waits for at most half of the time until `deadline`, which leaves the other half for the answer.
    pub(super) async fn slot(&self, request: &message::ShardRequest, deadline: Instant) -> Option<SemaphorePermit<'_>> {
        if let Ok(slot) = self.slots.try_acquire() {
            return Some(slot);
        }
        let now = Instant::now();
        let criticality = Criticality::of(request);
        let _queued = self.admission.admit_from(RequestOrigin::of(request), criticality, request.encoded_len(), now)?;
        let free = async {
            tokio::select! {
                biased;
                slot = self.slots.acquire() => slot.ok(),
                slot = self.vital_slots.acquire(), if criticality == Criticality::Vital => slot.ok(),
            }
        };
        let wait_max = QUEUE_WAIT_MAX.min(deadline.saturating_duration_since(now) / 2);
        timeout(wait_max, free).await.ok().flatten()
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use kvarter_cluster::ShardId;

    use super::*;
    use crate::twins::request::samples;

    #[tokio::test(start_paused = true)]
    async fn a_request_waits_briefly_for_a_slot_and_a_vital_one_does_not_wait() {
        let queue = ForwardQueue::default();
        let read = message::ShardRequest::new(ShardId(1), samples::read_twin("a/lamp"));
        let vital = message::ShardRequest::new(ShardId(1), samples::acknowledge(0, "c1", 1));
        let within = |seconds| Instant::now() + Duration::from_secs(seconds);
        let taken = queue.slots.try_acquire_many(FORWARDED_MAX.try_into().unwrap()).unwrap();
        assert!(queue.slot(&vital, within(3)).now_or_never().flatten().is_some());

        for (deadline_s, wait) in [(1, Duration::from_millis(500)), (30, QUEUE_WAIT_MAX)] {
            let begin = Instant::now();
            assert!(queue.slot(&read, within(deadline_s)).await.is_none());
            assert_eq!(begin.elapsed(), wait);
        }

        let mut waiting = Box::pin(queue.slot(&read, within(3)));
        assert!(waiting.as_mut().now_or_never().is_none());
        drop(taken);
        assert!(waiting.await.is_some());
    }
}
