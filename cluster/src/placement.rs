//! Decides where replicas belong, and how a group gets there. Pure: the driver in `cluster/moves.rs` calls this and
//! acts.
//!
//! - [`next_placement`] (`placement/plan.rs`): the next shard to change, and its new replicas
//! - [`meta_voters`] (`placement/voters.rs`): the nodes that vote in the meta group
//! - [`next_step`] (`placement/step.rs`): the next change of a group's membership by its leader
//! - [`MetaView::concentration`] (`placement/concentration.rs`): the machine or zone whose loss would stop a group
//!
//! None of these functions keeps any state, so a new leader can continue. `docs/decisions/placement.md` has the rules
//! and reasons.

mod concentration;
mod plan;
mod step;
#[cfg(test)]
mod tests;
mod voters;

use std::collections::{BTreeMap, BTreeSet};

use crate::meta::{MetaView, Phase, ShardRecord};
use crate::{NodeId, ShardId};

pub use concentration::FailureDomain;
pub(crate) use plan::next_placement;
pub(crate) use step::{Goal, Group, Step, next_step};
pub(crate) use voters::meta_voters;

/// A shard's weight in load balancing rises by one per this many bytes of state, which is about 80,000 devices. Smaller
/// differences are not worth a move.
const WEIGHT_BYTES: u64 = 64 << 20;

/// A node as a possible place for replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Site {
    pub(crate) zone: String,
    /// Name of the node's machine. If it is empty, the machine is unknown and the node counts as having one to itself.
    pub(crate) machine: String,
    pub(crate) is_leaving: bool,
    /// Whether the node may get more replicas. A node that is unreachable or has a full disk only keeps those that it
    /// has.
    pub(crate) may_receive: bool,
}

/// How many other replicas of a shard share a zone or a machine with a given replica, and would fail with it. Less is
/// better, and the zone counts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Crowding {
    in_zone: usize,
    on_machine: usize,
}

/// The current placement.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    pub(crate) sites: BTreeMap<NodeId, Site>,
    pub(crate) shards: BTreeMap<ShardId, ShardRecord>,
    /// The load that one replica of each shard puts on a node. A shard without an entry has weight 1.
    pub(crate) weights: BTreeMap<ShardId, u64>,
    pub(crate) replication_factor: usize,
}

impl Layout {
    /// Builds the layout from the meta group's state. `bytes` returns the size of a shard's state.
    pub(crate) fn of(view: &MetaView, may_receive: impl Fn(NodeId) -> bool, bytes: impl Fn(ShardId) -> u64) -> Self {
        let site = |node: &crate::NodeRecord| Site {
            zone: node.zone.clone(),
            machine: node.machine.clone(),
            is_leaving: node.is_leaving,
            may_receive: may_receive(node.id),
        };
        Self {
            sites: view.nodes.values().map(|node| (node.id, site(node))).collect(),
            shards: view.shards.clone(),
            weights: view.shards.keys().map(|shard| (*shard, 1 + bytes(*shard) / WEIGHT_BYTES)).collect(),
            replication_factor: view.replication_factor(),
        }
    }

    fn stays(&self, node: NodeId) -> bool {
        self.sites.get(&node).is_some_and(|site| !site.is_leaving)
    }

    /// Nodes that may get replicas.
    fn receivers(&self) -> impl Iterator<Item = NodeId> {
        self.sites.iter().filter(|(_, site)| !site.is_leaving && site.may_receive).map(|(node, _)| *node)
    }

    fn staying(&self) -> impl Iterator<Item = NodeId> {
        self.sites.iter().filter(|(_, site)| !site.is_leaving).map(|(node, _)| *node)
    }

    fn zone(&self, node: NodeId) -> &str {
        self.sites.get(&node).map_or("", |site| site.zone.as_str())
    }

    /// Number of other replicas in the zone of `node`.
    fn neighbours(&self, node: NodeId, replicas: &[NodeId]) -> usize {
        replicas.iter().filter(|other| **other != node && self.zone(**other) == self.zone(node)).count()
    }

    fn machine(&self, node: NodeId) -> Option<&str> {
        self.sites.get(&node).map(|site| site.machine.as_str()).filter(|machine| !machine.is_empty())
    }

    fn crowding(&self, node: NodeId, replicas: &[NodeId]) -> Crowding {
        let machines = replicas.iter().filter(|other| **other != node).filter_map(|other| self.machine(*other));
        let on_machine = machines.filter(|machine| Some(*machine) == self.machine(node)).count();
        Crowding { in_zone: self.neighbours(node, replicas), on_machine }
    }

    fn weight(&self, shard: ShardId) -> u64 {
        self.weights.get(&shard).copied().unwrap_or(1)
    }

    /// Total weight of the replicas that are placed on `node`.
    fn load(&self, node: NodeId) -> u64 {
        self.weight_of(|record| record.replicas.contains(&node))
    }

    /// Total weight of the shards whose preferred leader is `node`.
    fn leads(&self, node: NodeId) -> u64 {
        self.weight_of(|record| record.replicas.first() == Some(&node))
    }

    fn weight_of(&self, counts: impl Fn(&ShardRecord) -> bool) -> u64 {
        self.shards.iter().filter(|(_, record)| counts(record)).map(|(shard, _)| self.weight(*shard)).sum()
    }

    fn settled(&self) -> impl Iterator<Item = (ShardId, &ShardRecord)> {
        self.shards.iter().filter(|(_, shard)| shard.phase == Phase::Settled).map(|(shard, record)| (*shard, record))
    }

    /// Whether so many shards are being moved between nodes that no further move may start.
    fn is_busy(&self) -> bool {
        self.shards.values().filter(|shard| shard.phase == Phase::Moving).count() >= plan::MOVES_MAX
    }
}

/// `replicas` with `old` replaced by `new`.
fn with(replicas: &[NodeId], old: NodeId, new: NodeId) -> Vec<NodeId> {
    replicas.iter().map(|node| if *node == old { new } else { *node }).collect()
}

fn set(nodes: &[NodeId]) -> BTreeSet<NodeId> {
    nodes.iter().copied().collect()
}

impl Goal {
    /// Returns the target membership of a Raft group in which exactly these nodes are voters, with no learners.
    pub(crate) fn replicas(replicas: &[NodeId]) -> Self {
        Self { voters: set(replicas), learners: BTreeSet::new() }
    }
}
