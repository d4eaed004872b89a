//! The start of a node: [`Cluster::start`] and its errors. `core.rs` has the order in which the stores are opened.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::runtime::Handle;

use super::{Cluster, ClusterConfig, Core, Who, identity};
use crate::checkpoint::CheckpointError;
use crate::log::LogError;
use crate::meta::VERSION_MAX;
use crate::peer::server::PeerHandler;
use crate::peer::{Expulsion, TlsRefused};
use crate::replica::{Open, Replica};
use crate::{NodeId, Opaque, Ports, ShardId, StateMachine};

/// Why a node does not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Identity(#[from] identity::IdentityError),
    #[error("the disk of {path} cannot be prepared: {source}", path = path.display())]
    Disk { path: PathBuf, source: std::io::Error },
    #[error("{shard} cannot start from its backup (`cluster.restore_from`): {reason}")]
    Restore { shard: ShardId, reason: String },
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    #[error("cannot listen on {address}: {reason}")]
    Listen { address: SocketAddr, reason: String },
    #[error("the TLS material cannot be used: {0}")]
    Tls(#[from] TlsRefused),
    /// The node's disk is not the one it had before, another process uses that disk, its certificate belongs to another
    /// node, or it belongs to another cluster.
    #[error("the cluster refuses this node: {reason}")]
    Refused { reason: String },
    #[error("{node} was removed from its cluster, and its id is never used again")]
    Removed { node: NodeId },
    /// Only [`Cluster::expelled`] returns this. Start the node again: it then waits for [`Cluster::rebuild_node`].
    #[error("the disk of {node} has gone back in time")]
    Reverted { node: NodeId },
    #[error("the cluster has version {cluster}, this program supports up to {VERSION_MAX}: start a newer one")]
    TooOld { cluster: u32 },
    /// A peer runs an older release, and the cluster's version is below [`crate::VERSION_MIN`].
    #[error("{reason}")]
    UnsupportedUpgrade { reason: String },
    #[error("the Raft settings are not valid: {reason}")]
    Raft { reason: String },
    #[error("the runtime cannot be started: {reason}")]
    Runtime { reason: String },
}

impl StartError {
    pub(super) fn of_expulsion(node: NodeId, expulsion: &Expulsion) -> Self {
        match expulsion {
            Expulsion::Removed => Self::Removed { node },
            Expulsion::UnsupportedUpgrade { reason } => Self::UnsupportedUpgrade { reason: reason.clone() },
            Expulsion::Reverted => Self::Reverted { node },
            Expulsion::Refused { reason } => Self::Refused { reason: reason.clone() },
        }
    }
}

impl Cluster {
    /// Opens the stores, joins or forms the cluster, and returns once this node has the meta group's state. Forming a
    /// cluster waits for every node of `config.initial`, without a timeout. A replica whose state is missing on this
    /// node opens later, once a peer has sent that state. A node whose disk is known to have gone back in time waits
    /// until it is rebuilt.
    ///
    /// `S` is the shards' state machine.
    pub fn start<S: StateMachine>(
        config: ClusterConfig,
        ports: Ports,
        handler: Arc<dyn PeerHandler>,
    ) -> BoxFuture<'static, Result<Arc<Self>, StartError>> {
        Self::start_of(config, ports, handler, Replica::open::<S>)
    }

    fn start_of(
        config: ClusterConfig,
        ports: Ports,
        handler: Arc<dyn PeerHandler>,
        open: Open,
    ) -> BoxFuture<'static, Result<Arc<Self>, StartError>> {
        Box::pin(async move {
            loop {
                let runtime = ports
                    .execution
                    .raft_runtime()
                    .map_err(|error| StartError::Runtime { reason: error.to_string() })?;
                let (application, stop) = (Handle::current(), runtime.stop.clone());
                let start = Core::start(config.clone(), ports.clone(), Arc::clone(&handler), open, application, stop);
                let failed = match runtime.run(start).await {
                    Ok(Ok(core)) => {
                        return Ok(Arc::new(Self { core: Opaque::new(core), runtime: Mutex::new(Some(runtime)) }));
                    }
                    Ok(Err(error)) => error,
                    Err(error) => StartError::Runtime { reason: error.to_string() },
                };
                runtime.end().await;
                match failed {
                    StartError::Reverted { .. } => {}
                    // The node's replicas have moved away, or their groups have a majority without it, so nothing on
                    // this disk is still needed.
                    StartError::Removed { node } if matches!(config.who, Who::Name(_)) => {
                        tracing::warn!(who = %config.who, %node, "removed from the cluster: joining it as a new node");
                        identity::leave(&config.data_dir, &config.who, &ports)?;
                    }
                    failed => return Err(failed),
                }
            }
        })
    }
}
