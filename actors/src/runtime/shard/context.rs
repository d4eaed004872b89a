//! The dependencies of a shard that this node leads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use kvarter_cluster::{ShardHandle, ShardId, Term, Timestamp};
use ractor::ActorRef;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

use crate::DeviceNumber;
use crate::runtime::city::Inner;
use crate::runtime::shard::admission::Admission;
use crate::runtime::shard::{Inbox, ShardMessage};

/// Counters for the actors and decisions of this node, for all its shards together.
#[derive(Debug, Default)]
pub(crate) struct NodeCounters {
    /// Number of device actors that panicked or returned an error.
    pub(crate) failed: AtomicU64,
    /// Number of requests and sweeps that panicked while they were decided.
    pub(crate) defects: AtomicU64,
    /// Total computing time of each kind of service.
    pub(crate) service_times: Mutex<BTreeMap<&'static str, Duration>>,
    /// Devices that are quarantined now.
    pub(crate) quarantined: watch::Sender<BTreeMap<ShardId, BTreeSet<DeviceNumber>>>,
    /// The last failure of each scheduler that keeps failing.
    pub(crate) failing_schedulers: watch::Sender<BTreeMap<ShardId, String>>,
}

impl NodeCounters {
    pub(crate) fn add_service_time(&self, kind: &'static str, time: Duration) {
        let mut times = self.service_times.lock().unwrap_or_else(PoisonError::into_inner);
        *times.entry(kind).or_default() += time;
    }
}

/// Shared by the actors of a shard while this node leads it: the shard's own actor, and those of its devices and
/// services.
pub(crate) struct ShardContext {
    pub(crate) handle: ShardHandle,
    pub(crate) term: Term,
    pub(crate) city: Arc<Inner>,
    pub(crate) admission: Arc<Admission>,
    /// The tasks of this leadership, and the token that stops them when it ends.
    pub(crate) tasks: TaskTracker,
    pub(crate) stop: CancellationToken,
    /// A token that the city's shutdown waits for. Killed actors end some time after their supervisor, and keep the
    /// stores open until then. This must be the last field, so that it is dropped last.
    pub(crate) _in_use: TaskTrackerToken,
}

impl ShardContext {
    /// The cluster's time.
    pub(crate) fn now(&self) -> Timestamp {
        self.city.cluster.ports().clock.now()
    }

    pub(crate) fn random(&self) -> u64 {
        self.city.cluster.ports().random.next_u64()
    }

    /// The inbox of the shard, for callers and services.
    pub(crate) fn inbox(&self, actor: ActorRef<ShardMessage>) -> Inbox {
        Inbox::new(actor, Arc::clone(&self.admission))
    }
}
