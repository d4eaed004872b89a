//! The settings with which a node starts: [`ClusterConfig`].

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;

use crate::NodeId;
use crate::peer::{REACHABLE_WITHIN, TlsIdentity};

/// One of the nodes that form the cluster.
#[derive(Clone, Debug)]
pub struct InitialNode {
    pub id: NodeId,
    /// `host:port` at which the other nodes reach this node.
    pub peer_address: String,
}

/// The configured identity of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Who {
    /// The node keeps this id as long as it keeps its disk.
    Id(NodeId),
    /// The cluster assigns an id, and a new one when the node returns with another disk.
    Name(String),
}

/// This node's settings.
#[derive(Clone)]
pub struct ClusterConfig {
    pub who: Who,
    /// The highest cluster version that the node announces. Only simulations of upgrades set less than
    /// [`crate::VERSION_MAX`].
    pub version_max: u32,
    pub zone: String,
    /// Name of the machine on which the node runs, or empty if it is unknown.
    pub machine: String,
    pub data_dir: PathBuf,
    pub peer_listen: SocketAddr,
    /// `host:port` under which peers reach this node.
    pub peer_address: String,
    /// `host:port` of the public API, advertised to all nodes.
    pub api_address: String,
    /// The nodes that form the cluster, the same list on each. Empty if this node is configured with a name instead of
    /// a fixed id.
    pub initial: Vec<InitialNode>,
    /// Addresses (`host:port`) of members that can admit this node if it is not one of `initial`. A node that is
    /// configured with a name instead of a fixed id lists all nodes here, including itself. If none of them is in a
    /// cluster yet, the first three form one.
    pub join: Vec<String>,
    /// Directory of the backup from which the cluster starts when it is formed.
    pub restore_from: Option<PathBuf>,
    /// How long a new node waits before it replaces an unreachable node that has the same name. With `None`, it does so
    /// only on an operator's command.
    pub replace_silent_after: Option<Duration>,
    /// Number of shards when the cluster is formed without a backup.
    pub shards: u32,
    /// The documents, by key, that a cluster has from its first entry on, if it is formed without a backup.
    pub first_documents: Vec<(String, Bytes)>,
    /// Replicas of each shard. A formed cluster takes a higher value once all its members have it.
    pub replication_factor: usize,
    pub tls: TlsIdentity,
    pub heartbeat: Duration,
    pub election_timeout_min: Duration,
    /// Upper bound of the election timeout, and also the duration of a leader's lease.
    pub election_timeout_max: Duration,
    /// Bytes of log that the node retains for readers of committed entries (the feed).
    pub retention_bytes: u64,
    /// Number of log entries that the node retains for readers of committed entries (the feed).
    pub retention_entries: u64,
    pub retention_age: Duration,
    /// Minimum of free disk space. A node with less leads no shard and accepts no data. 0 disables the check.
    pub disk_free_min_percent: u8,
    /// Size of the ballast, a file that is deleted to let the node start on a full disk. 0 disables it.
    pub ballast_bytes: u64,
    /// The process exits if a sync of the log takes longer than this.
    pub sync_timeout: Duration,
}

impl ClusterConfig {
    /// The longest round trip between two nodes at which leaders are stable. A vote must be answered well within the
    /// shortest election timeout, and two consecutive heartbeats within the leader's lease, which is the longest.
    pub fn round_trip_max(&self) -> Duration {
        let for_votes = self.election_timeout_min * 2 / 3;
        let for_heartbeats = self.election_timeout_max.saturating_sub(self.heartbeat) / 2;
        for_votes.min(for_heartbeats)
    }

    /// A replica is up to date while it is at most this stale. No leader confirms any replica during an election, which
    /// takes up to two of the longest election timeouts.
    pub(super) fn staleness_max(&self) -> Duration {
        REACHABLE_WITHIN + self.election_timeout_max * 2
    }
}
