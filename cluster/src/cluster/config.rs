//! The settings with which a node starts: [`ClusterConfig`].

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::NodeId;
use crate::peer::TlsIdentity;

/// One of the nodes that form the cluster.
#[derive(Clone, Debug)]
pub struct InitialNode {
    pub id: NodeId,
    /// `host:port`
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
    /// Empty: unknown.
    pub machine: String,
    pub data_dir: PathBuf,
    pub peer_listen: SocketAddr,
    /// `host:port` under which peers reach this node.
    pub peer_address: String,
    /// `host:port` of the public API, advertised to all nodes.
    pub api_address: String,
    /// The nodes that form the cluster, the same list on each. Empty for a node with a name.
    pub initial: Vec<InitialNode>,
    /// `host:port` of members that admit this node when it is not one of `initial`. For a node with a name, those of
    /// all nodes including its own: if none is in a cluster, the first three form one.
    pub join: Vec<String>,
    /// Directory of the backup from which the cluster starts when it is formed.
    pub restore_from: Option<PathBuf>,
    /// After this time a node with a name replaces an unreachable one with the same name; `None`: only on an operator's
    /// command.
    pub replace_silent_after: Option<Duration>,
    /// Number of shards when the cluster is formed without a backup.
    pub shards: u32,
    pub replication_factor: usize,
    pub tls: TlsIdentity,
    pub heartbeat: Duration,
    pub election_timeout_min: Duration,
    /// Also the leader's lease.
    pub election_timeout_max: Duration,
    /// Bytes of log kept per node for the feed.
    pub retention_bytes: u64,
    /// Entries of log kept per node for the feed.
    pub retention_entries: u64,
    pub retention_age: Duration,
    /// Minimum of free disk space; a node with less leads no shard and accepts no data. 0: no minimum.
    pub disk_free_min_percent: u8,
    /// Bytes reserved on the disk, for a start when it is full. 0: none.
    pub ballast_bytes: u64,
    /// The process exits if a sync of the log takes longer.
    pub sync_timeout: Duration,
}
