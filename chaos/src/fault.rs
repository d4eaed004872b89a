//! The nodes that a drill's fault affects, and what can be wrong with their disks. `drill/fault_injection` has the faults.
use std::cmp::Reverse;
use std::fmt;

/// The disk that a node finds instead of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Damage {
    /// A bit is flipped in the log's record of syncs, after the last acknowledged entry. Damage in an entry itself is
    /// detected when it is read.
    FlippedLog,
    /// The end of the log is missing, including the last acknowledged entries.
    ShortLog,
    /// One bit is flipped in each 64 KiB of the checkpoints.
    FlippedCheckpoint,
    WipedDisk,
    /// The disk that a node with the same id had in another cluster.
    ForeignDisk,
}

impl Damage {
    /// In the order of the rounds.
    pub(crate) const ALL: [Self; 5] =
        [Self::FlippedLog, Self::ShortLog, Self::FlippedCheckpoint, Self::WipedDisk, Self::ForeignDisk];

    pub(crate) fn of_round(round: u32) -> Self {
        Self::ALL[round.saturating_sub(1) as usize % Self::ALL.len()]
    }

    /// Whether the node must exit and be refused by its peers, because it cannot know what it has acknowledged.
    /// Otherwise it must recover, from its own data or a peer's.
    pub(crate) fn is_refused(self) -> bool {
        match self {
            Self::FlippedCheckpoint => false,
            Self::FlippedLog | Self::ShortLog | Self::WipedDisk | Self::ForeignDisk => true,
        }
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::FlippedLog => "a flipped bit in its log",
            Self::ShortLog => "a log without its end",
            Self::FlippedCheckpoint => "flipped bits in its checkpoints",
            Self::WipedDisk => "an empty disk",
            Self::ForeignDisk => "a disk of another cluster",
        })
    }
}

/// The nodes that one fault affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Victims {
    /// One node after the other; a round has one fault for each.
    EachInTurn,
    All,
    /// The node that leads most shards when the fault begins; among equals, the one with the lowest id.
    BusiestLeader,
}

impl Victims {
    /// Number of faults in one round, for a cluster of `nodes` nodes.
    pub(crate) fn strikes_per_round(self, nodes: usize) -> usize {
        match self {
            Self::EachInTurn => nodes,
            Self::All | Self::BusiestLeader => 1,
        }
    }

    /// Ids of the nodes that fault number `strike` of a round affects, counted from 0. `leaders` has the current leader
    /// of each shard.
    pub(crate) fn choose(self, strike: usize, nodes: &[u64], leaders: &[u64]) -> Vec<u64> {
        match self {
            Self::EachInTurn => nodes.iter().skip(strike).take(1).copied().collect(),
            Self::All => nodes.to_vec(),
            Self::BusiestLeader => {
                let led = |node: u64| leaders.iter().filter(|leader| **leader == node).count();
                let busiest = nodes.iter().chain(leaders).copied().max_by_key(|node| (led(*node), Reverse(*node)));
                busiest.into_iter().collect()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODES: [u64; 3] = [1, 2, 5];

    #[test]
    fn disks_are_damaged_in_every_way_within_five_rounds() {
        let damages: Vec<_> = (1..=5).map(Damage::of_round).collect();
        assert_eq!(damages, Damage::ALL);
        assert_eq!(Damage::of_round(6), Damage::ALL[0]);
    }

    #[test]
    fn each_node_has_its_turn_in_a_round() {
        let strikes = 0..Victims::EachInTurn.strikes_per_round(NODES.len());
        let struck: Vec<_> = strikes.map(|strike| Victims::EachInTurn.choose(strike, &NODES, &[1])).collect();
        assert_eq!(struck, [[1], [2], [5]]);
    }

    #[test]
    fn all_nodes_are_struck_at_once() {
        assert_eq!(Victims::All.strikes_per_round(3), 1);
        assert_eq!(Victims::All.choose(0, &NODES, &[1]), NODES);
    }

    #[test]
    fn the_busiest_leader_is_chosen_and_of_equals_the_first() {
        let choose = |leaders: &[u64]| Victims::BusiestLeader.choose(0, &NODES, leaders);
        assert_eq!(choose(&[1, 5, 5, 2]), [5]);
        assert_eq!(choose(&[5, 2, 2, 5]), [2]);
        assert_eq!(choose(&[]), [1]);
    }
}
