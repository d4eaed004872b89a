//! Opens a group: its log, its state from the checkpoint or else from a peer, then its Raft core.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use openraft::errors::Fatal;
use openraft::storage::RaftLogStorage as _;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::StartError;
use crate::checkpoint::CheckpointStore;
use crate::log::{GroupLog, LogStore};
use crate::peer::Peers;
use crate::peer::acked_index::Promises;
use crate::peer::freshness::{FreshnessReporter, Stamper};
use crate::peer::network::Network;
use crate::peer::server::{Groups, PeerServer};
use crate::peer::snapshot;
use crate::ports::storage::off_threads;
use crate::raft::{self, Tick};
use crate::replica::{Open, Replica, ReplicaStore};
use crate::shard::{Leadership, failure, follow_leadership};
use crate::{LogIndex, NodeId, Opaque, Ports, ShardHandle, ShardId, backup};

const FETCH_PAUSE: Duration = Duration::from_secs(1);
/// A leader stops waiting for the outcome of a proposal after this many lease periods. The other replicas elect a new
/// leader within two.
const OUTCOME_LEASES: u32 = 5;

/// The resources that are needed to open a Raft group.
pub(super) struct Opening {
    pub(super) node: NodeId,
    pub(super) log: Arc<LogStore>,
    pub(super) checkpoints: CheckpointStore,
    pub(super) ports: Ports,
    pub(super) raft_config: Arc<openraft::Config>,
    /// The common schedule on which the Raft timers of all groups fire.
    pub(super) tick: Tick,
    pub(super) staleness_max: Duration,
    pub(super) peers: Arc<Peers>,
    pub(super) groups: Groups,
    pub(super) tasks: TaskTracker,
    pub(super) stop: CancellationToken,
}

/// A group's data on this node's disk, before its Raft core starts.
pub(super) struct Stored {
    shard: ShardId,
    log: GroupLog,
    replica: Arc<Replica>,
}

impl Stored {
    /// Whether this disk never had any data of the group.
    pub(super) fn is_new(&self) -> bool {
        self.log.last().is_none() && self.replica.last().is_none()
    }

    /// Loads the state from the backup in `directory`. All of the group's initial `replicas` do the same.
    pub(super) async fn restore(&mut self, directory: &Path, replicas: &[NodeId]) -> io::Result<()> {
        backup::restore(&self.replica, &mut self.log, directory, replicas).await
    }

    /// Whether the log continues from the checkpointed state without a gap. There is a gap if the checkpoint was lost
    /// or damaged after old log entries were purged.
    pub(super) fn is_whole(&self) -> bool {
        self.replica.last().map(|last| last.index()) >= self.log.purged().map(|purged| purged.index())
    }
}

impl Opening {
    /// Reads the data of `shard` on this disk.
    pub(super) async fn read(&self, shard: ShardId, open: Open) -> Result<Stored, StartError> {
        let log = self.log.group(shard)?;
        let checkpoints = self.checkpoints.clone();
        let storage = Arc::clone(&checkpoints.storage);
        let replica = off_threads(&*storage, move || open(shard, checkpoints))
            .await
            .map_err(|error| StartError::Runtime { reason: error.to_string() })??;
        Ok(Stored { shard, log, replica })
    }

    /// Fetches the state that `stored` lacks from another of its `replicas`. Retries for ever, since the replica cannot
    /// reconstruct the state alone. The local log and vote are kept.
    pub(super) async fn complete(&self, stored: &Stored, replicas: &[NodeId]) {
        let shard = stored.shard;
        let applied_min = LogIndex(stored.log.purged().map_or(0, |purged| purged.index()));
        while !stored.is_whole() {
            for node in replicas.iter().copied().filter(|node| *node != self.node) {
                match snapshot::fetch(&self.peers, &stored.replica, node, shard, applied_min).await {
                    Ok(snapshot) => match stored.replica.install(snapshot).await {
                        Ok(()) => {
                            tracing::info!(%shard, %node, "the lost state was fetched");
                            return;
                        }
                        Err(error) => tracing::warn!(%shard, %error, "a fetched state cannot be stored"),
                    },
                    Err(status) => tracing::warn!(%shard, %node, %status, "a replica did not send its state"),
                }
            }
            tracing::warn!(%shard, "the local state is lost and no other replica sends it: the shard does not start");
            tokio::time::sleep(FETCH_PAUSE).await;
        }
    }

    /// Starts the Raft core on `stored`, whose log must continue from its state without a gap.
    pub(super) async fn start(&self, stored: Stored) -> Result<ShardHandle, StartError> {
        let Stored { shard, mut log, replica } = stored;
        let raft_error = |reason: String| StartError::Raft { reason };
        if let Some(last) = replica.last().filter(|_| log.last() < replica.last()) {
            // The state came from a peer and is ahead of the log, so purge the log: its entries are either included in
            // the state or were never committed. The Raft core would do that itself for a log that is merely shorter,
            // but refuses to start on one with a conflicting entry at the state's index.
            log.purge(last).await.map_err(|error| raft_error(error.to_string()))?;
        }
        let reporter = FreshnessReporter::default();
        let network = Network {
            shard,
            log: log.clone(),
            peers: Arc::clone(&self.peers),
            promises: Promises::default(),
            reporter: reporter.clone(),
        };
        let store = ReplicaStore(Arc::clone(&replica));
        let raft = openraft::Raft::new(self.node.0, Arc::clone(&self.raft_config), network, log.clone(), store);
        let raft = raft::seeded(self.ports.random.next_u64(), self.tick.lead(raft));
        let raft = Opaque::new(raft.await.map_err(|fatal| raft_error(fatal.to_string()))?);
        reporter.follow(raft.metrics());
        let stamper = Stamper::new(self.ports.random.next_u64());
        let server = PeerServer { shard, raft: raft.clone(), replica: Arc::clone(&replica), log: log.clone(), stamper };
        self.groups.write().insert(shard, Arc::new(server));
        let (published, leadership) = tokio::sync::watch::channel(Leadership::default());
        let (node, peers) = (self.node, Arc::clone(&self.peers));
        let claims = peers.leader_claims();
        let knows_time = move |voters| peers.knows_time(voters);
        let (core, stop, storage) = (raft.clone(), self.stop.clone(), Arc::clone(&self.ports.storage));
        self.tasks.spawn(async move {
            follow_leadership(core.clone(), node, shard, claims, published, knows_time, stop.clone()).await;
            match failure(&core).filter(|_| !stop.is_cancelled()) {
                None => {}
                Some(Fatal::Panicked) => storage.fail(&format!("the Raft core of {shard} panicked")),
                // Do not end the process. An entry that stops this replica also stops the shard's other replicas, at
                // every start, so exiting would take down all their nodes and the other shards with them.
                Some(fatal) => tracing::error!(%shard, %fatal, "the replica has stopped: restart the node"),
            }
        });
        let outcome_timeout = Duration::from_millis(self.raft_config.election_timeout_max) * OUTCOME_LEASES;
        Ok(ShardHandle {
            shard,
            node,
            raft,
            replica,
            log,
            leadership,
            outcome_timeout,
            staleness_max: self.staleness_max,
            opened_at: Instant::now(),
        })
    }
}
