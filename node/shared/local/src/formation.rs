//! Waits until the nodes have formed a cluster: all of them answer and see each other, and every shard has a leader.
use std::time::Duration;

use futures::future::join_all;
use kvarter_api::v1::ClusterStatus;
use kvarter_api::{ApiError, Client, ClientConfig, ConnectError};
use tokio::time::{Instant, sleep, timeout};

/// Between two checks: short, since measurements include it in the time of a start, and long enough not to slow the
/// nodes.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Deadline of one call to one node, so that a dead node does not delay the check.
const ANSWER_MAX: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Missing {
    #[error("{nodes} of {of} nodes answer")]
    Answers { nodes: usize, of: usize },
    #[error("node-{node} cannot reach all other nodes")]
    Connections { node: u64 },
    #[error("node-{node} knows of no shards")]
    Shards { node: u64 },
    #[error("node-{node} sees {shards} shards without a leader")]
    Leaders { node: u64, shards: usize },
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the cluster has not formed within {} s: {missing}", waited.as_secs())]
pub struct NotFormed {
    pub waited: Duration,
    /// At the last check.
    pub missing: Missing,
}

/// A client of a cluster that is starting, once one of its nodes listens.
pub async fn connected(config: ClientConfig, within: Duration) -> Result<Client, ConnectError> {
    let give_up = Instant::now() + within;
    // The client's own pauses between attempts grow.
    let hasty = ClientConfig { deadline: Duration::ZERO, ..config.clone() };
    loop {
        match Client::connect(hasty.clone()).await {
            Ok(_) => return Client::connect(config).await,
            Err(ConnectError::Unreachable { .. }) if Instant::now() < give_up => sleep(POLL_INTERVAL).await,
            Err(error) => return Err(error),
        }
    }
}

/// The nodes of a cluster, each with a client of its own.
#[derive(Clone, Debug)]
pub struct Nodes {
    clients: Vec<Client>,
}

impl Nodes {
    /// `addresses` are those of the nodes' public API.
    pub fn new<'a>(cluster: &Client, addresses: impl IntoIterator<Item = &'a String>) -> Result<Self, ConnectError> {
        let clients = addresses.into_iter().map(|address| cluster.only(address));
        Ok(Self { clients: clients.collect::<Result<_, _>>()? })
    }

    /// Each of `clients` must call only one node.
    pub fn of(clients: Vec<Client>) -> Self {
        Self { clients }
    }

    /// One client per node, in the order of the addresses.
    pub fn clients(&self) -> &[Client] {
        &self.clients
    }

    /// Calls all nodes concurrently, and leaves out those that do not answer within two seconds.
    pub async fn ask<T>(&self, question: impl AsyncFn(&Client) -> Result<T, ApiError>) -> Vec<T> {
        let answers = self.clients.iter().map(|node| timeout(ANSWER_MAX, question(node)));
        join_all(answers).await.into_iter().flatten().flatten().collect()
    }

    /// Returns when the nodes have formed a cluster, with the status from one of them.
    pub async fn formed(&self, within: Duration) -> Result<ClusterStatus, NotFormed> {
        self.formed_without(|_| 0, within).await
    }

    /// Like [`Nodes::formed`], but does not wait for removed nodes. The nodes' ids must count from 1 without a gap.
    pub async fn formed_without_removed(&self, within: Duration) -> Result<ClusterStatus, NotFormed> {
        let ids = 1..=self.clients.len() as u64;
        self.formed_without(|status| status.removed_nodes.iter().filter(|&id| ids.contains(id)).count(), within).await
    }

    /// `count_absent` counts the nodes that need not answer.
    async fn formed_without(
        &self,
        count_absent: impl Fn(&ClusterStatus) -> usize,
        within: Duration,
    ) -> Result<ClusterStatus, NotFormed> {
        let give_up = Instant::now() + within;
        loop {
            let mut statuses = self.ask(async |node| node.cluster_status().await).await;
            let absent = statuses.iter().map(&count_absent).max().unwrap_or(0);
            match (missing(self.clients.len().saturating_sub(absent), &statuses), statuses.pop()) {
                (None, Some(status)) => return Ok(status),
                (Some(missing), _) if Instant::now() >= give_up => return Err(NotFormed { waited: within, missing }),
                _ => sleep(POLL_INTERVAL).await,
            }
        }
    }
}

fn missing(of: usize, statuses: &[ClusterStatus]) -> Option<Missing> {
    let nodes = statuses.len();
    if nodes < of.max(1) {
        return Some(Missing::Answers { nodes, of });
    }
    statuses.iter().find_map(|status| {
        let node = status.answered_by;
        let reaches = |id| status.nodes.iter().any(|node| node.id == id && node.reachable);
        let without_leader = status.shards.iter().filter(|shard| shard.leader.is_none()).count();
        if !statuses.iter().all(|other| reaches(other.answered_by)) {
            Some(Missing::Connections { node })
        } else if status.shards.iter().all(|shard| shard.shard == 0) {
            // The meta group exists first.
            Some(Missing::Shards { node })
        } else if without_leader > 0 {
            Some(Missing::Leaders { node, shards: without_leader })
        } else {
            None
        }
    })
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{NodeStatus, ShardStatus};

    use super::*;

    fn status(answered_by: u64, leader: Option<u64>) -> ClusterStatus {
        let node = |id| NodeStatus { id, reachable: true, ..NodeStatus::default() };
        let shard = |shard, leader| ShardStatus { shard, leader, ..ShardStatus::default() };
        ClusterStatus {
            nodes: (1..=3).map(node).collect(),
            shards: vec![shard(0, Some(1)), shard(1, leader)],
            answered_by,
            ..ClusterStatus::default()
        }
    }

    #[test]
    fn a_cluster_has_formed_when_every_node_sees_every_leader() {
        let all = [status(1, Some(2)), status(2, Some(2)), status(3, Some(2))];
        assert_eq!(missing(3, &all), None);
        assert_eq!(missing(3, &all[..2]), Some(Missing::Answers { nodes: 2, of: 3 }));
        let behind = [status(1, Some(2)), status(2, Some(2)), status(3, None)];
        assert_eq!(missing(3, &behind), Some(Missing::Leaders { node: 3, shards: 1 }));
        let mut cut_off = all.clone();
        cut_off[1].nodes[0].reachable = false;
        assert_eq!(missing(3, &cut_off), Some(Missing::Connections { node: 2 }));
        let mut young = all.clone();
        young[2].shards.truncate(1);
        assert_eq!(missing(3, &young), Some(Missing::Shards { node: 3 }));
    }

    #[test]
    fn formation_ignores_nodes_that_do_not_take_part() {
        let mut without_third = [status(1, Some(2)), status(2, Some(2))];
        for status in &mut without_third {
            status.nodes[2].reachable = false;
        }
        assert_eq!(missing(2, &without_third), None);
    }
}
