//! Keeps the epochs of a stream's deliveries growing when its town is restored.
//!
//! A restored shard goes on from the epoch in its backup. A ledger that has seen a later one would ignore all its deliveries.

/// More than the elections in the life of a cluster.
const EPOCHS_PER_CLUSTER: u64 = 1 << 40;

#[derive(Debug)]
pub(super) struct Epochs {
    cluster: Option<String>,
    offset: u64,
}

impl Epochs {
    pub(super) fn new(cluster: Option<String>) -> Self {
        Self { cluster, offset: 0 }
    }

    /// Takes the cluster of a new connection.
    pub(super) fn resume(&mut self, cluster: Option<&str>) {
        let Some(cluster) = cluster else { return };
        if self.cluster.replace(cluster.to_owned()).is_some_and(|before| before != cluster) {
            self.offset = self.offset.saturating_add(EPOCHS_PER_CLUSTER);
        }
    }

    pub(super) fn continued(&self, epoch: u64) -> u64 {
        epoch.saturating_add(self.offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_cluster_outranks_all_earlier_epochs() {
        let mut epochs = Epochs::new(None);
        for cluster in [Some("first"), None, Some("first")] {
            epochs.resume(cluster);
            assert_eq!(epochs.continued(9), 9);
        }
        epochs.resume(Some("restored"));
        assert!(epochs.continued(1) > 9 && epochs.continued(2) > epochs.continued(1));
    }
}
