//! Estimates whether a shard has a quorum, from which of its replicas answer this node. Asking the leader is not
//! enough: a leader that is cut off still believes that it leads.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;

use super::Core;
use crate::peer::REACHABLE_WITHIN;
use crate::{NodeId, ShardId};

/// Returns for how long too few replicas of `shard` have answered to form a quorum, or `None` if enough answer.
pub(super) fn silence(core: &Core, shard: ShardId) -> Option<Duration> {
    let voters: Vec<BTreeSet<NodeId>> = match core.group(shard) {
        Some(group) => {
            let metrics = group.raft.metrics();
            let metrics = metrics.borrow_watched();
            let joint = metrics.membership_config.membership().get_joint_config();
            joint.iter().map(|voters| voters.iter().copied().map(NodeId).collect()).collect()
        }
        // This node has no replica, but a peer reports that it leads the shard. A peer does that only while a quorum
        // answers it.
        None if core.peers.leader(shard).is_some() => return None,
        None => vec![core.meta_view.borrow().shards.get(&shard)?.replicas.iter().copied().collect()],
    };
    let silences = voters.iter().filter_map(|voters| of_majority(voters.iter().map(|node| core.peers.silence(*node))));
    silences.max().filter(|silence| *silence >= REACHABLE_WITHIN)
}

/// Returns the time since a majority last answered, given the time since each voter did.
fn of_majority(silences: impl Iterator<Item = Duration>) -> Option<Duration> {
    let mut silences: Vec<_> = silences.collect();
    silences.sort_unstable();
    silences.get(silences.len() / 2).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_last_answered_when_its_longest_silent_member_did() {
        let of = |silences: &[u64]| of_majority(silences.iter().copied().map(Duration::from_secs));
        assert_eq!(of(&[]), None);
        assert_eq!(of(&[0]), Some(Duration::ZERO));
        assert_eq!(of(&[9, 0]), Some(Duration::from_secs(9)));
        assert_eq!(of(&[9, 0, 1]), Some(Duration::from_secs(1)));
        assert_eq!(of(&[9, 0, 7, 1]), Some(Duration::from_secs(7)));
    }
}
