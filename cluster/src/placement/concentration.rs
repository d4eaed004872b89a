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
    /// The machine, or else the zone, on which most replicas of `shard` are placed. Unknown machines and zones do not
    /// count, nor does a single replica. In the meta group, the nodes count that vote while all nodes are well.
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

/// The name that more than half of several replicas have.
fn majority<'a>(names: &[&'a str]) -> Option<&'a str> {
    if names.len() < 2 {
        return None;
    }
    names.iter().copied().find(|name| names.iter().filter(|other| *other == name).count() > names.len() / 2)
}
