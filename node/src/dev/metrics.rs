//! The state and metrics of the cluster, collected from all of its nodes.
use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::{ClusterStatus, Kind, ReplicaStatus, Twin};
use kvarter_api::{Client, ConnectError, headline, headline_text};
use kvarter_cluster::{NodeId, ShardId};
use kvarter_local::Nodes;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

use super::home::Home;

/// Between two observations of the cluster.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Deadline of a call that any node may answer.
const ANSWER_MAX: Duration = Duration::from_secs(2);
/// Maximum age of metrics: high enough for every node to answer.
const STALENESS_MAX: Duration = Duration::from_secs(1);
/// Maximum wait until the shards have a leader again.
const SETTLE_MAX: Duration = Duration::from_secs(60);
const SETTLE_PAUSE: Duration = Duration::from_millis(200);

/// The cluster at one moment.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ClusterMetrics {
    /// Nodes that answered.
    pub(super) nodes: u64,
    /// Without the meta group.
    pub(super) shards: u64,
    pub(super) shards_with_leader: u64,
    /// Shards led, by node.
    pub(super) leaders: BTreeMap<NodeId, u64>,
    pub(super) devices: u64,
    pub(super) commands_issued: u64,
    pub(super) commands_succeeded: u64,
    pub(super) commands_open: u64,
    /// The headline value of each kind of service, over all districts; `None` if the services did not answer in time.
    pub(super) services: Option<BTreeMap<String, Headline>>,
}

/// The sum of a service's main attribute.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Headline {
    pub(super) text: String,
    pub(super) value: f64,
}

#[derive(Clone)]
pub(super) struct Observer {
    cluster: Client,
    pub(super) nodes: Nodes,
}

impl Observer {
    pub(super) fn new(cluster: &Client, home: &Home) -> Result<Self, ConnectError> {
        let addresses: Vec<String> = home.nodes().map(|node| home.addresses(node).api.to_string()).collect();
        Ok(Self { cluster: cluster.clone(), nodes: Nodes::new(cluster, &addresses)? })
    }

    /// Observes the cluster repeatedly, until it is dropped.
    pub(super) async fn watch(self, metrics: watch::Sender<ClusterMetrics>) {
        let mut ticks = interval(POLL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            // When no node answers, the last values stay. The supervision reports that the nodes are down.
            if let Some(mut fresh) = self.poll(ANSWER_MAX).await {
                fresh.services = fresh.services.or_else(|| metrics.borrow().services.clone());
                metrics.send_replace(fresh);
            }
        }
    }

    /// The cluster now, with the services' values if they arrive within `wait_max`; `None` if no node answers.
    async fn poll(&self, wait_max: Duration) -> Option<ClusterMetrics> {
        let statuses = self.nodes.ask(async |node| node.cluster_status().await);
        let replicas = self.nodes.ask(async |node| node.local_replicas(false).await);
        let services = async { tokio::try_join!(self.cluster.kinds(), self.cluster.services(None, STALENESS_MAX)) };
        let services = timeout(wait_max, Box::pin(services));
        let (statuses, replicas, services) = tokio::join!(statuses, replicas, services);
        let mut metrics = ClusterMetrics { nodes: statuses.len() as u64, ..ClusterMetrics::default() };
        metrics.add_status(statuses.first()?);
        metrics.add_replicas(replicas.into_iter().flat_map(|answer| answer.replicas));
        if let Ok(Ok((kinds, services))) = services {
            metrics.services = Some(headlines(&kinds, &services));
        }
        Some(metrics)
    }

    /// The cluster once every shard has a leader again and the services answer, since a node may have just failed.
    /// After a time limit, the cluster in its current state.
    pub(super) async fn settled(&self) -> Option<ClusterMetrics> {
        let give_up = Instant::now() + SETTLE_MAX;
        loop {
            match self.poll(SETTLE_MAX).await {
                Some(metrics) if metrics.shards_with_leader == metrics.shards && metrics.services.is_some() => {
                    return Some(metrics);
                }
                unsettled if Instant::now() >= give_up => return unsettled,
                Some(_) | None => sleep(SETTLE_PAUSE).await,
            }
        }
    }
}

impl ClusterMetrics {
    fn add_status(&mut self, status: &ClusterStatus) {
        for shard in status.shards.iter().filter(|shard| shard.shard != ShardId::META.0) {
            self.shards += 1;
            if let Some(leader) = shard.leader {
                self.shards_with_leader += 1;
                *self.leaders.entry(NodeId(leader)).or_default() += 1;
            }
        }
    }

    /// Counts each shard once, by its most advanced replica.
    fn add_replicas(&mut self, replicas: impl Iterator<Item = ReplicaStatus>) {
        let mut ahead: BTreeMap<u32, ReplicaStatus> = BTreeMap::new();
        for replica in replicas {
            let is_ahead = ahead.get(&replica.shard).is_none_or(|other| other.applied_index < replica.applied_index);
            if is_ahead {
                ahead.insert(replica.shard, replica);
            }
        }
        for replica in ahead.into_values() {
            self.devices += replica.devices;
            self.commands_issued += replica.commands_issued;
            self.commands_succeeded += replica.commands_succeeded;
            self.commands_open += replica.commands_open;
        }
    }
}

/// The sums of the services' main attributes, by kind.
fn headlines(kinds: &[Kind], services: &[Twin]) -> BTreeMap<String, Headline> {
    let mut headlines: BTreeMap<String, Headline> = BTreeMap::new();
    for service in services {
        let name = service.device.as_ref().map(|device| device.kind.as_str()).unwrap_or_default();
        let kind = kinds.iter().find(|kind| kind.name == name);
        let Some((kind, metric)) = kind.and_then(|kind| Some((kind, headline(kind)?))) else { continue };
        let reported = service.reported.iter().find(|reported| reported.attribute == metric.name);
        let sum = headlines.entry(name.to_owned()).or_default();
        sum.value += reported.and_then(|reported| reported.value.as_ref()?.number()).unwrap_or(0.0);
        sum.text = headline_text(kind, sum.value);
    }
    headlines
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::ShardStatus;

    use super::*;

    #[test]
    fn the_meta_group_is_not_counted_as_a_shard() {
        let shard = |shard, leader| ShardStatus { shard, leader, ..ShardStatus::default() };
        let shards = vec![shard(0, Some(1)), shard(1, Some(2)), shard(2, None), shard(3, Some(2))];
        let mut metrics = ClusterMetrics::default();
        metrics.add_status(&ClusterStatus { shards, ..ClusterStatus::default() });
        assert_eq!((metrics.shards, metrics.shards_with_leader), (3, 2));
        assert_eq!(metrics.leaders, [(NodeId(2), 2)].into());
    }

    #[test]
    fn a_shard_counts_once_by_its_newest_replica() {
        let replica =
            |shard, applied_index, devices| ReplicaStatus { shard, applied_index, devices, ..ReplicaStatus::default() };
        let mut metrics = ClusterMetrics::default();
        metrics.add_replicas([replica(1, 5, 10), replica(1, 9, 20), replica(1, 8, 15), replica(2, 1, 3)].into_iter());
        assert_eq!(metrics.devices, 23);
    }
}
