//! Decides which nodes vote in the meta group. All other nodes are learners in it.

use std::collections::BTreeSet;

use super::Layout;
use crate::NodeId;

/// Maximum number of voters in the meta group. More would slow down each commit, but not help the cluster survive a
/// larger loss of nodes.
const VOTERS_MAX: usize = 5;

/// Chooses the nodes that should vote in the meta group: an odd number, spread over as many zones and machines as
/// possible, and as close to the current `voters` as possible. If there are only two nodes, both vote, so that each has
/// all the data.
pub(crate) fn meta_voters(layout: &Layout, voters: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
    let candidates = layout.sites.iter().filter(|(node, site)| {
        // A node that is unreachable or has a full disk may remain a voter, but is not made one.
        !site.is_leaving && (site.may_receive || voters.contains(node))
    });
    let candidates: Vec<NodeId> = candidates.map(|(node, _)| *node).collect();
    let count = match candidates.len() {
        few @ 0..=2 => few,
        many => (many - (many + 1) % 2).min(VOTERS_MAX),
    };
    let mut chosen: Vec<NodeId> = Vec::new();
    while chosen.len() < count {
        let next = candidates
            .iter()
            .copied()
            .filter(|node| !chosen.contains(node))
            .min_by_key(|node| (layout.crowding(*node, &chosen), !voters.contains(node), *node));
        let Some(next) = next else { break };
        chosen.push(next);
    }
    chosen.into_iter().collect()
}
