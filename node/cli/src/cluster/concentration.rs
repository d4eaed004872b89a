//! Warnings about machines and zones that hold the majority of a shard. The answering node finds them.

use std::collections::BTreeMap;

use kvarter_api::v1::{ClusterStatus, NodeStatus, ShardStatus};
use kvarter_kit::counted;

use super::nodes::name;
use super::status::first_of;

pub(crate) const REMEDY: &str = "spread the nodes evenly over at least three machines and zones; the replicas follow automatically. \
    In Kubernetes, set `minMachines`, and delete one of these pods when a machine is free";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Holder<'a> {
    Machine(&'a str),
    Zone(&'a str),
}

impl<'a> Holder<'a> {
    fn of(shard: &'a ShardStatus) -> Option<Self> {
        match (shard.majority_machine.as_str(), shard.majority_zone.as_str()) {
            ("", "") => None,
            ("", zone) => Some(Self::Zone(zone)),
            (machine, _) => Some(Self::Machine(machine)),
        }
    }

    fn has(self, node: &NodeStatus) -> bool {
        self == Holder::Machine(&node.machine) || self == Holder::Zone(&node.zone)
    }
}

/// One line for each such machine or zone.
pub(crate) fn warnings(status: &ClusterStatus) -> Vec<String> {
    let mut held: BTreeMap<Holder<'_>, Vec<u32>> = BTreeMap::new();
    for shard in &status.shards {
        if let Some(holder) = Holder::of(shard) {
            held.entry(holder).or_default().push(shard.shard);
        }
    }
    held.into_iter().map(|(holder, shards)| warning(status, holder, &shards)).collect()
}

fn warning(status: &ClusterStatus, holder: Holder<'_>, shards: &[u32]) -> String {
    let place = match holder {
        Holder::Machine(machine) => format!("machine {machine}"),
        Holder::Zone(zone) => format!("zone {zone}"),
    };
    let nodes: Vec<_> = status.nodes.iter().filter(|node| holder.has(node)).map(name).collect();
    // The meta group has the number 0, and comes first.
    let groups = match shards {
        [0] => "the meta group".to_owned(),
        [0, others @ ..] => format!("{} and of the meta group", counted(others.len(), "shard")),
        _ => counted(shards.len(), "shard"),
    };
    format!("{place} ({}) holds the majority of {groups}: writes stop if it fails", first_of(&nodes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_machine_or_zone_is_named_once_with_its_nodes() {
        let node = |name: &str, machine: &str| NodeStatus {
            name: name.to_owned(),
            machine: machine.to_owned(),
            zone: "north".to_owned(),
            ..NodeStatus::default()
        };
        let mut status = ClusterStatus {
            nodes: vec![node("k-0", "a"), node("k-1", "b"), node("k-2", "a")],
            shards: (0..4).map(|shard| ShardStatus { shard, ..ShardStatus::default() }).collect(),
            ..ClusterStatus::default()
        };
        assert_eq!(warnings(&status), [""; 0]);
        for shard in &mut status.shards[..3] {
            shard.majority_machine = "a".to_owned();
        }
        status.shards[3].majority_zone = "north".to_owned();
        let expected = [
            "machine a (k-0, k-2) holds the majority of 2 shards and of the meta group: writes stop if it fails",
            "zone north (k-0, k-1, k-2) holds the majority of 1 shard: writes stop if it fails",
        ];
        assert_eq!(warnings(&status), expected);
    }
}
