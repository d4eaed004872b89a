//! Whether the node is alive or should be restarted. This is the answer of `/livez`, and the condition for systemd's
//! watchdog.

use std::sync::{Arc, OnceLock, Weak};

use kvarter_cluster::Cluster;

/// The node's liveness check. Call it from a task on the node's runtime, so that a hung runtime gives no answer.
#[derive(Clone, Default)]
pub struct Liveness(Arc<OnceLock<Weak<Cluster>>>);

impl Liveness {
    /// Returns false only if the node has stalled. It is alive while it restores, replays its log or waits for its
    /// peers, however long that takes.
    pub fn is_alive(&self) -> bool {
        let cluster = self.0.get().and_then(Weak::upgrade);
        cluster.is_none_or(|cluster| !cluster.is_stalled(cluster.node()))
    }

    pub(crate) fn follow(&self, cluster: &Arc<Cluster>) {
        self.0.get_or_init(|| Arc::downgrade(cluster));
    }
}
