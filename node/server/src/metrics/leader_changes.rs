//! Counts the leader changes of shards, and keeps the latest. Frequent changes are a sign of an unstable cluster.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use kvarter_actors::City;
use kvarter_api::v1::LeaderChange;
use kvarter_cluster::{NodeId, ShardId};
use opentelemetry::metrics::Meter;
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_stream::wrappers::WatchStream;
use tokio_stream::{StreamExt, StreamMap};

use crate::api::timestamp;

const KEPT: usize = 50;

/// The latest leader changes that this node has seen. Clones share the same list.
#[derive(Clone, Default)]
pub(crate) struct LeaderChanges(Arc<Mutex<VecDeque<LeaderChange>>>);

impl LeaderChanges {
    /// Returns the latest leader changes, newest first.
    pub(crate) fn latest(&self) -> Vec<LeaderChange> {
        self.0.lock().iter().cloned().collect()
    }

    fn note(&self, change: LeaderChange) {
        let mut changes = self.0.lock();
        changes.push_front(change);
        changes.truncate(KEPT);
    }
}

/// The last known leader of a shard.
#[derive(Default)]
struct Last {
    leader: Option<NodeId>,
    /// Since when the shard has had no leader, if it has none now.
    lost: Option<Instant>,
}

/// Counts the leader changes that this node's replicas see, on `meter`, and notes them in `latest`.
pub(crate) async fn count_leader_changes(meter: Meter, city: City, latest: LeaderChanges) {
    let changes = meter
        .u64_counter("kvarter.shard.leader_changes")
        .with_description("Leader changes seen by this node's replica, the first leader included")
        .build();
    let mut replicas = WatchStream::new(city.cluster().shards());
    let mut leaderships = StreamMap::new();
    let mut leaders: BTreeMap<ShardId, Last> = BTreeMap::new();
    loop {
        tokio::select! {
            placed = replicas.next() => {
                let Some(placed) = placed else { return };
                leaders.retain(|id, _| placed.contains_key(id));
                placed.keys().for_each(|id| changes.add(0, &[super::shard(*id)]));
                let seen = placed.iter().map(|(id, replica)| (*id, WatchStream::new(replica.leadership())));
                leaderships = seen.collect();
            }
            Some((id, leadership)) = leaderships.next() => {
                let last = leaders.entry(id).or_default();
                let (from, lost) = (last.leader, last.lost);
                if !last.see(leadership.leader, Instant::now()) {
                    continue;
                }
                changes.add(1, &[super::shard(id)]);
                if let (Some(from), Some(to)) = (from, leadership.leader) {
                    latest.note(LeaderChange {
                        shard: id.0,
                        from: from.0,
                        to: to.0,
                        time: Some(timestamp(city.cluster().ports().clock.now().0)),
                        without_leader: lost.and_then(|lost| lost.elapsed().try_into().ok()),
                    });
                }
            }
        }
    }
}

impl Last {
    /// Notes the current `leader`, and returns whether it differs from the last known one. Losing a leader is not yet a
    /// change.
    fn see(&mut self, leader: Option<NodeId>, now: Instant) -> bool {
        if leader.is_none() {
            self.lost = self.lost.or(Some(now));
            return false;
        }
        self.lost = None;
        std::mem::replace(&mut self.leader, leader) != leader
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_that_comes_back_is_no_change() {
        let mut last = Last::default();
        let seen = [None, Some(1), None, Some(1), Some(2), Some(2), Some(1)];
        let changes = seen.map(|leader| last.see(leader.map(NodeId), Instant::now()));
        assert_eq!(changes, [false, true, false, false, true, false, true]);
    }
}
