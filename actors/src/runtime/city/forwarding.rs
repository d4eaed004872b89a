//! Lets a caller find out whether its request was forwarded to another node, and to which one.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use kvarter_cluster::NodeId;

/// Records the node to which a call was forwarded, once that node has answered as a shard's leader. Clones share the
/// value. For a call to several shards, it is any one of their leaders.
#[derive(Clone, Debug, Default)]
pub struct Forwarding {
    /// The id of the node that answered, or 0 for none, since node ids start at 1.
    node: Arc<AtomicU64>,
}

impl Forwarding {
    /// Returns the remote leader that answered, or `None` if this node answered or there is no answer yet.
    pub fn leader(&self) -> Option<NodeId> {
        match self.node.load(Ordering::Relaxed) {
            0 => None,
            node => Some(NodeId(node)),
        }
    }

    pub(super) fn answered_by(&self, node: NodeId) {
        self.node.store(node.0, Ordering::Relaxed);
    }
}
