//! Compares the replicas of each shard.
use std::collections::{BTreeMap, BTreeSet};

use crate::test_harness::{ProcessCluster, SHARDS};

/// Waits until the replicas of each shard on all `members` were seen at one common index. State hashes must be equal
/// whenever two replicas were seen at the same index.
pub(crate) async fn check_equal(cluster: &ProcessCluster, members: &[u64]) {
    // Hash and nodes by shard and index.
    let mut seen: BTreeMap<(u32, u64), (String, BTreeSet<u64>)> = BTreeMap::new();
    let check = async || {
        for node in members.iter().copied() {
            let answer = cluster.only(node).local_replicas(true).await.ok()?;
            for replica in answer.replicas {
                let at = (replica.shard, replica.applied_index);
                let (hash, nodes) = seen.entry(at).or_insert_with(|| (replica.state_hash.clone(), BTreeSet::new()));
                assert_eq!(*hash, replica.state_hash, "node {node} and {nodes:?} at shard and index {at:?}");
                nodes.insert(node);
            }
        }
        let complete = seen.iter().filter(|(_, (_, nodes))| nodes.len() == members.len()).map(|((shard, _), _)| *shard);
        let complete = complete.filter(|shard| *shard > 0).collect::<BTreeSet<_>>();
        (complete.len() == usize::try_from(SHARDS).unwrap()).then_some(())
    };
    cluster.eventually("all replicas at one index", check).await;
}
