//! Finds the shard of a district and the nodes that serve it.

use std::time::Duration;

use kvarter_actors::City;
use kvarter_cluster::{NodeId, ShardId};
use tokio::time::timeout;
use tonic::Status;

use crate::api::status;

/// How long to wait for an unknown district. One that another node has just created is known here within this time.
pub(crate) const DISTRICT_WAIT: Duration = Duration::from_millis(500);

/// The shard of the existing district `{district}`.
///
/// Waits for an unknown district, since the caller may have just created it through another node.
pub(crate) async fn shard_of(city: &City, district: &str) -> Result<ShardId, Status> {
    let mut changes = city.cluster().meta_changes();
    drop(timeout(DISTRICT_WAIT, changes.wait_for(|meta| meta.districts.contains_key(district))).await);
    city.shard_of(district).ok_or_else(|| status::no_district(district))
}

/// The shard of `district`, if this node leads it.
pub(crate) fn led_shard(city: &City, district: &str) -> Option<ShardId> {
    let shard = city.shard_of(district)?;
    let (leader, _term) = city.cluster().leader(shard)?;
    (leader == city.cluster().node()).then_some(shard)
}

/// All shards with devices, by id.
pub(crate) fn shards(city: &City) -> Vec<ShardId> {
    city.cluster().meta().shards.keys().copied().filter(|shard| *shard != ShardId::META).collect()
}

/// `host:port` where clients reach the public API of `node`.
pub(crate) fn api_address(city: &City, node: NodeId) -> Option<String> {
    city.cluster().meta().nodes.get(&node).map(|node| node.api_address.clone())
}

/// The node that leads most of `shards`, if it is not this one.
pub(crate) fn leader_elsewhere(city: &City, shards: impl Iterator<Item = ShardId>) -> Option<NodeId> {
    let leaders: Vec<_> = shards.map(|shard| city.cluster().leader(shard).map(|(leader, _term)| leader)).collect();
    majority(&leaders).filter(|leader| *leader != city.cluster().node())
}

/// The node that leads more than half of the shards, if there is one.
fn majority(leaders: &[Option<NodeId>]) -> Option<NodeId> {
    let count = |node| leaders.iter().filter(|leader| **leader == Some(node)).count();
    leaders.iter().flatten().copied().find(|node| 2 * count(*node) > leaders.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_leader_must_lead_more_than_half_of_the_shards() {
        let [one, two] = [Some(NodeId(1)), Some(NodeId(2))];
        assert_eq!(majority(&[two]), two);
        assert_eq!(majority(&[one, two, two]), two);
        assert_eq!(majority(&[one, two]), None);
        assert_eq!(majority(&[two, None, None]), None);
        assert_eq!(majority(&[]), None);
    }
}
