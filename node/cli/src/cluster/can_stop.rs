//! `kvarter cluster can-stop`: whether all shards keep a healthy majority when a node stops.

use std::time::Duration;

use kvarter_api::Client;
use kvarter_api::v1::{ClusterStatus, NodeStatus, ShardStatus};
use kvarter_kit::output::Output;
use serde_json::json;
use tokio::time::Instant;

use super::nodes::{NodeWord, POLL_INTERVAL, name};
use super::status::{first_of, shard_name};
use super::trouble::troubles;
use crate::call::succeed_if;

/// With fewer replicas, a shard stops when one node fails.
pub(crate) const REPLICAS_MIN: usize = 3;

/// Checks `node`, or each node if it is `None`. Repeats the check for up to `wait` while it fails.
pub(super) async fn run(client: &Client, output: Output, node: Option<NodeWord>, wait: Duration) -> anyhow::Result<()> {
    let begun = Instant::now();
    loop {
        let status = client.cluster_status().await?;
        let found = node.as_ref().map(|word| word.find(&status)).transpose()?;
        let shards = endangered(&status, found);
        if shards.is_empty() || begun.elapsed() >= wait {
            let json = json!({
                "node": found.map(|node| node.id),
                "can_stop": shards.is_empty(),
                "endangered_shards": shards,
                "verified": true,
            });
            output.print(&json, verdict(&status, found, &shards))?;
            return succeed_if(shards.is_empty());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// A shard with fewer replicas stops with any of them. Waiting does not change that, so it is no reason to refuse.
fn is_redundant(shard: &ShardStatus) -> bool {
    shard.replicas.len() >= REPLICAS_MIN
}

/// The shards that have no healthy majority without `node`, or without some node if it is `None`.
fn endangered(status: &ClusterStatus, node: Option<&NodeStatus>) -> Vec<u32> {
    let is_meant = |id: u64| node.is_none_or(|node| node.id == id);
    let needs_it = |shard: &ShardStatus| shard.needed_nodes.iter().copied().any(is_meant);
    status.shards.iter().filter(|shard| is_redundant(shard) && needs_it(shard)).map(|shard| shard.shard).collect()
}

fn verdict(status: &ClusterStatus, node: Option<&NodeStatus>, endangered: &[u32]) -> String {
    if endangered.is_empty() {
        let mut lines = vec![format!("{} can be stopped", node.map_or_else(|| "any one node".to_owned(), name))];
        if !status.shards.iter().all(is_redundant) {
            lines.push("note: shards with fewer than three replicas do not work while one is stopped".to_owned());
        }
        return lines.join("\n");
    }
    let shards: Vec<String> = endangered.iter().copied().map(shard_name).collect();
    let mut paragraphs = vec![format!(
        "{}: these shards would have no majority that is up to date and connected: {}",
        node.map_or_else(|| "NOT EVERY NODE can be stopped".to_owned(), |node| format!("DO NOT STOP {}", name(node))),
        first_of(&shards)
    )];
    paragraphs.extend(troubles(status));
    paragraphs.join("\n\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status() -> ClusterStatus {
        let node = |id: u64| NodeStatus {
            id,
            name: format!("kv{id}"),
            api_address: format!("kv{id}.example:7400"),
            reachable: true,
            ..NodeStatus::default()
        };
        let shard = ShardStatus { shard: 1, leader: Some(1), replicas: vec![1, 2, 3], ..ShardStatus::default() };
        ClusterStatus { nodes: (1..=3).map(node).collect(), shards: vec![shard], ..ClusterStatus::default() }
    }

    fn can_stop(status: &ClusterStatus) -> [bool; 3] {
        let word = |text: &str| text.parse::<NodeWord>().unwrap();
        ["1", "kv2", "kv3.example"].map(|text| endangered(status, Some(word(text).find(status).unwrap())).is_empty())
    }

    #[test]
    fn a_node_that_a_shard_needs_cannot_be_stopped_although_all_answer() {
        let mut status = status();
        assert!(endangered(&status, None).is_empty());
        status.shards[0].needed_nodes = vec![2];
        assert_eq!(can_stop(&status), [true, false, true]);
        assert_eq!(endangered(&status, None), [1]);
    }

    #[test]
    fn a_shard_with_one_replica_does_not_block_a_stop_for_ever() {
        let mut status = status();
        status.shards[0].replicas = vec![1];
        status.shards[0].needed_nodes = vec![1];
        assert_eq!(can_stop(&status), [true; 3]);
        assert!(verdict(&status, None, &[]).contains("fewer than three replicas"));
    }
}
