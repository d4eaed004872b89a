//! What can be wrong with the disk that a node finds at its start.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_disk_damage_occurs_within_five_rounds() {
        let damages: Vec<_> = (1..=5).map(Damage::of_round).collect();
        assert_eq!(damages, Damage::ALL);
        assert_eq!(Damage::of_round(6), Damage::ALL[0]);
    }
}
