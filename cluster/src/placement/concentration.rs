//! Finds the machine or zone that holds the majority of a group, so that its loss would stop the group.

use std::collections::BTreeSet;

use super::{Layout, meta_voters};
use crate::{MetaView, NodeId, ShardId};

/// The zone of a node whose settings name none.
const UNKNOWN_ZONE: &str = "default";

/// Nodes that can fail together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FailureDomain {
    Machine(String),
    Zone(String),
}

impl MetaView {
    /// Returns the machine, or else the zone, that holds a majority of the replicas of `shard`. Ignores unknown
    /// machines and zones, and shards with a single replica. For the meta group, it considers the nodes that vote when
    /// all nodes are healthy.
    pub fn concentration(&self, shard: ShardId) -> Option<FailureDomain> {
        let voters: Vec<NodeId> = if shard == ShardId::META {
            let layout = Layout::of(self, |_| true, |_| 0);
            meta_voters(&layout, &BTreeSet::new()).into_iter().collect()
        } else {
            self.shards.get(&shard)?.replicas.clone()
        };
        let nodes = || voters.iter().filter_map(|node| self.nodes.get(node));
        let machines: Vec<_> = nodes().map(|node| node.machine.as_str()).collect();
        if let Some(machine) = majority(&machines).filter(|machine| !machine.is_empty()) {
            return Some(FailureDomain::Machine(machine.to_owned()));
        }
        let zones: Vec<_> = nodes().map(|node| node.zone.as_str()).collect();
        let zone = majority(&zones).filter(|zone| *zone != UNKNOWN_ZONE)?;
        Some(FailureDomain::Zone(zone.to_owned()))
    }
}

/// Returns the name that makes up more than half of `names`. Returns `None` if there is no such name, or if `names` has
/// fewer than two elements.
fn majority<'a>(names: &[&'a str]) -> Option<&'a str> {
    if names.len() < 2 {
        return None;
    }
    names.iter().copied().find(|name| names.iter().filter(|other| *other == name).count() > names.len() / 2)
}
