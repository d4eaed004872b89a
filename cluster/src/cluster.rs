//! Start here: [`Cluster::start`] opens the stores and joins or forms the cluster.
//!
//! Raft cores, their transport and the upkeep run on a runtime of their own, so that a busy application does not cost a
//! leader its leadership.
//!
//! - `cluster/config.rs`: the node's settings
//! - `cluster/core.rs`: what these tasks share, and the order in which it is opened
//! - `cluster/formation.rs`, `cluster/joining.rs`, `cluster/naming.rs`: forming and joining a cluster, ids of named
//!   nodes
//! - `cluster/local_replicas.rs`, `cluster/opening.rs`: which groups are open here, and how one is opened
//! - `cluster/moves.rs`: changes of the groups' members
//! - `cluster/progress.rs`: detection of work that hangs
//! - `cluster/upkeep.rs`, `cluster/retention.rs`: checkpoints, retention, distribution of leaders
//! - `cluster/scrubbing.rs`: removal of old data from the files
//! - `cluster/timekeeping.rs`: the meta group's record of the time

mod config;
mod core;
mod disk;
mod formation;
mod identity;
mod joining;
mod local_replicas;
mod moves;
mod naming;
mod opening;
mod progress;
mod quorum;
mod retention;
mod scrubbing;
mod succession;
mod timekeeping;
mod upkeep;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;

pub use self::config::{ClusterConfig, InitialNode, Who};
pub(crate) use self::core::Core;
pub use self::disk::DiskState;
pub use self::naming::FOUNDERS;
pub use self::progress::Pulse;
use crate::checkpoint::CheckpointError;
use crate::log::LogError;
use crate::meta::{MetaError, MetaView, VERSION_MAX};
use crate::peer::server::PeerHandler;
use crate::peer::{Expulsion, PortTls, TlsIdentity, TlsRefused, never_sent};
use crate::ports::RaftRuntime;
use crate::replica::{Open, Replica};
use crate::wire::{self, meta_change::Change};
use crate::{
    Backup, Calendar, Clock as _, LogIndex, NodeId, Opaque, Ports, ShardHandle, ShardId, StateMachine, Term, Timestamp,
};

/// How long [`Cluster::answering`] waits for each node.
const ANSWER_WAIT: Duration = Duration::from_millis(300);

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
    /// Its disk is not the one it had, another process uses that disk, its certificate belongs to another node, or it
    /// belongs to another cluster.
    #[error("the cluster refuses this node: {reason}")]
    Refused { reason: String },
    #[error("{node} was removed from its cluster, and its id is never used again")]
    Removed { node: NodeId },
    #[error("the cluster has version {cluster}, this program supports up to {VERSION_MAX}: start a newer one")]
    TooOld { cluster: u32 },
    #[error("the Raft settings are not valid: {reason}")]
    Raft { reason: String },
    #[error("the runtime cannot be started: {reason}")]
    Runtime { reason: String },
}

impl StartError {
    fn of_expulsion(node: NodeId, expulsion: &Expulsion) -> Self {
        match expulsion {
            Expulsion::Removed => Self::Removed { node },
            Expulsion::Refused { reason } => Self::Refused { reason: reason.clone() },
        }
    }
}

/// Why a peer did not answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// Certainly not delivered.
    #[error("{node} cannot be reached: {reason}")]
    Unreachable { node: NodeId, reason: String },
    /// Perhaps delivered.
    #[error("no answer from {node} in time")]
    Unknown { node: NodeId },
}

type Shards = BTreeMap<ShardId, ShardHandle>;

/// A running node's part in the cluster.
pub struct Cluster {
    core: Opaque<Arc<Core>>,
    runtime: Mutex<Option<RaftRuntime>>,
}

/// Methods return boxed futures, so they are compiled once, here, and not again in each crate that awaits them.
impl Cluster {
    /// Opens the stores, joins or forms the cluster, and returns once the meta group is known here. Forming waits for
    /// every node of `config.initial`, without limit. A shard without its local state opens later, once a peer has sent
    /// it.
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
                    // Its replicas had moved before: nothing on this disk is needed.
                    StartError::Removed { node } if matches!(config.who, Who::Name(_)) => {
                        tracing::warn!(who = %config.who, %node, "removed from the cluster: joining it as a new node");
                        identity::leave(&config.data_dir, &config.who, &ports)?;
                    }
                    failed => return Err(failed),
                }
            }
        })
    }

    pub fn node(&self) -> NodeId {
        self.core.node()
    }

    /// Their clock is the [`Calendar`].
    pub fn ports(&self) -> &Ports {
        &self.core.ports
    }

    /// What an entry removes from a state is in no file of this node when the entry has been applied for this long.
    pub fn scrubbed_within(&self) -> Duration {
        self.core.config.retention_age.saturating_mul(scrubbing::RETENTIONS_MAX)
    }

    /// Whether a scrub is due but has failed or lacks room. [`Self::scrubbed_within`] does not hold meanwhile.
    pub fn is_scrub_put_off(&self) -> bool {
        self.core.is_scrub_put_off.load(Ordering::Relaxed)
    }

    /// The meta group's state as this node has applied it.
    pub fn meta(&self) -> Arc<MetaView> {
        Arc::clone(&self.core.meta_view.borrow())
    }

    /// The meta group's state with everything that was committed before the call. Fails after five seconds.
    pub fn read_meta(&self) -> BoxFuture<'_, Result<Arc<MetaView>, MetaError>> {
        Box::pin(self.core.meta_client.read())
    }

    /// Whether the version is about to rise: it is not held, and all members answer and support a higher one.
    pub fn is_version_rising(&self, meta: &MetaView) -> bool {
        meta.next_version(|node| self.core.peers.version(node)).is_some()
    }

    /// The release number of the program of `node`, as last reported. Empty: it has not answered, or is older than 0.2.0.
    pub fn release(&self, node: NodeId) -> String {
        self.core.peers.release(node)
    }

    /// Follows the meta group's state.
    pub fn meta_changes(&self) -> watch::Receiver<Arc<MetaView>> {
        self.core.meta_view.subscribe()
    }

    /// The shard of `district`; on first use, the one with the fewest districts.
    pub fn assign_district<'a>(&'a self, district: &'a str) -> BoxFuture<'a, Result<ShardId, MetaError>> {
        Box::pin(async move {
            if let Some(shard) = self.meta().districts.get(district) {
                return Ok(*shard);
            }
            let assigned = wire::DistrictAssigned { district: district.to_owned(), shard: 0 };
            Ok(ShardId(self.core.meta_client.change(Change::District(assigned)).await?.shard))
        })
    }

    /// Stores documents (`None` removes one), all or none, and returns the new version. Refused unless the current
    /// version is `expected_version`.
    pub fn put_documents(
        &self,
        documents: Vec<(String, Option<Bytes>)>,
        expected_version: Option<u64>,
    ) -> BoxFuture<'_, Result<u64, MetaError>> {
        Box::pin(async move {
            let documents = documents.into_iter().map(|(key, content)| wire::Document { key, content }).collect();
            let put = wire::DocumentsPut { documents, expected_version };
            self.core.meta_client.change(Change::Documents(put)).await?.documents_version.ok_or(MetaError::Conflict)
        })
    }

    /// Removes `node`: its replicas move to other nodes, then it loses its membership for ever. Returns once that is
    /// decided; [`Cluster::meta`] shows the progress. Idempotent.
    ///
    /// `NotFound`: there never was such a node. `Refused`: too few nodes would be left for the replicas.
    pub fn remove_node(&self, node: NodeId) -> BoxFuture<'_, Result<(), MetaError>> {
        Box::pin(async move {
            let leaving = wire::NodeLeaving { node: node.0 };
            self.core.meta_client.change(Change::Leaving(leaving)).await.map(|_changed| ())
        })
    }

    /// A backup of the local replica of `shard`, or with `after` of later entries; `None`: some are not here.
    pub fn back_up(&self, shard: ShardId, after: Option<LogIndex>) -> BoxFuture<'_, Option<Backup>> {
        Box::pin(async move { self.core.group(shard)?.back_up(after).await })
    }

    /// Declares the disk of `node`, which must have a name, lost: the next node with that name replaces it at once.
    /// Idempotent. If the node returns with its disk, that revokes the declaration.
    pub fn declare_lost(&self, node: NodeId) -> BoxFuture<'_, Result<(), MetaError>> {
        Box::pin(async move {
            if self.is_reachable(node) {
                return Err(MetaError::Refused { reason: format!("{node} answers: its disk is not lost") });
            }
            let lost = wire::NodeLost { node: node.0 };
            self.core.meta_client.change(Change::Lost(lost)).await.map(|_changed| ())
        })
    }

    /// Waits until this node no longer belongs to its cluster, and returns why: then stop it.
    pub async fn expelled(&self) -> StartError {
        StartError::of_expulsion(self.node(), self.core.peers.standing.expelled().await)
    }

    /// Local replicas, without the meta group. Changes when shards are placed on this node or leave it.
    pub fn shards(&self) -> watch::Receiver<BTreeMap<ShardId, ShardHandle>> {
        self.core.shards.subscribe()
    }

    pub fn shard(&self, id: ShardId) -> Option<ShardHandle> {
        self.core.shards.borrow().get(&id).cloned()
    }

    /// The leader of `shard`, or of the meta group, as far as the local replica knows; without a replica, as other
    /// nodes reported within the last 2 s.
    pub fn leader(&self, shard: ShardId) -> Option<(NodeId, Term)> {
        let Some(group) = self.core.group(shard) else { return self.core.peers.leader(shard) };
        let leadership = *group.leadership().borrow();
        leadership.leader.map(|leader| (leader, leadership.term))
    }

    /// The state of the node's disk, updated once a second.
    pub fn disk(&self) -> watch::Receiver<DiskState> {
        self.core.disk.subscribe()
    }

    /// Calls `observer` with the duration of each write to the log from now on. One write and sync covers the waiting
    /// entries of all groups. Only the first observer is used. It runs on the log's writer and must not block.
    pub fn observe_syncs(&self, observer: impl Fn(Duration) + Send + Sync + 'static) {
        if !self.core.log.observe_syncs(observer) {
            tracing::warn!("the syncs of the log were observed already");
        }
    }

    /// Whether `node` answered within the last 2 s.
    pub fn is_reachable(&self, node: NodeId) -> bool {
        self.core.peers.is_reachable(node)
    }

    /// The other nodes that answer now, or if they are slow, did so within the last 2 s.
    pub async fn answering(&self) -> BTreeSet<NodeId> {
        let answers = self.core.peers.nodes().into_iter().map(async |node| {
            let answer = tokio::time::timeout(ANSWER_WAIT, self.core.peers.identify(node)).await;
            let is_there = answer.map_or_else(|_elapsed| self.is_reachable(node), |answer| answer.is_ok());
            is_there.then_some(node)
        });
        futures::future::join_all(answers).await.into_iter().flatten().collect()
    }

    /// Time since `node` answered; if it never did, since this process started.
    pub fn silence(&self, node: NodeId) -> Duration {
        self.core.peers.silence(node)
    }

    /// For how long too few replicas of `shard`, or of the meta group, have answered this node to commit anything, even
    /// if a node still believes that it leads; `None`: enough do.
    pub fn stopped_for(&self, shard: ShardId) -> Option<Duration> {
        quorum::silence(&self.core, shard)
    }

    /// Uses this identity for all new connections, incoming and outgoing. An error changes nothing.
    pub fn renew_identity(&self, identity: TlsIdentity) -> Result<(), TlsRefused> {
        let _on_raft_runtime = self.core.raft_runtime.enter();
        let fresh = PortTls::for_nodes(&identity, self.calendar())?;
        self.core.peers.renew(identity)?;
        self.core.peer_tls.take_over(fresh);
        Ok(())
    }

    /// Round trip of the last probe of `node`; `None` while it does not answer.
    pub fn round_trip(&self, node: NodeId) -> Option<Duration> {
        self.core.peers.round_trip(node)
    }

    /// Sends an application request to another node, and waits for its answer.
    pub fn call(&self, node: NodeId, request: Bytes, deadline: Duration) -> BoxFuture<'_, Result<Bytes, CallError>> {
        Box::pin(async move {
            let unreachable = |reason: &str| CallError::Unreachable { node, reason: reason.to_owned() };
            let line = self.core.peers.line(node).map_err(|status| unreachable(status.message()))?;
            match tokio::time::timeout(deadline, line.call(request)).await {
                Ok(Ok(response)) => Ok(response),
                // Only a refused connection is certain: a broken one may have delivered the request.
                Ok(Err(status)) if never_sent(&status) => Err(unreachable(status.message())),
                Ok(Err(_)) | Err(_) => Err(CallError::Unknown { node }),
            }
        })
    }

    /// The meta group's applied index and the hash of its state.
    pub fn meta_hash(&self) -> (LogIndex, u128) {
        self.core.meta.state_hash()
    }

    /// Makes this node hand over its leaderships and accept none, as long as another replica can lead. Lasts until it
    /// is revoked or the process ends. Replicas stay.
    pub fn set_drained(&self, is_drained: bool) {
        tracing::info!(is_drained, "the drain setting of this node has changed");
        self.core.peers.set_drained(is_drained || self.core.draining.is_cancelled());
    }

    /// What was due by this time may be deleted, erased or counted.
    pub fn confirmed_time(&self) -> Timestamp {
        self.calendar().confirmed()
    }

    pub fn calendar(&self) -> &Arc<Calendar> {
        &self.core.peers.calendar
    }

    /// Ends the wait after a jump of all clocks. `Refused`: they do not show about `time`.
    pub fn confirm_time(&self, time: Timestamp) -> BoxFuture<'_, Result<(), MetaError>> {
        Box::pin(timekeeping::confirm(&self.core, time))
    }

    /// How far the clock of `node` is ahead of the cluster's time, microseconds, if that is known.
    pub fn clock_offset_us(&self, node: NodeId) -> Option<i64> {
        let own_us = self.calendar().wall().0 - self.calendar().now().0;
        Some(self.core.peers.clocks_ahead().get(&node)?.saturating_add(own_us))
    }

    /// Whether this node's clock is far from those of most others, as far as they are known. Such a node is about to
    /// lose its leaderships.
    pub fn is_clock_wrong(&self) -> bool {
        self.core.peers.is_clock_wrong()
    }

    /// Whether `node` is drained, as last reported.
    pub fn is_drained(&self, node: NodeId) -> bool {
        self.core.peers.is_drained(node)
    }

    /// Reports problems of this node to all nodes, for operators. They have no other effect.
    pub fn complain(&self, complaints: Vec<String>) {
        self.core.peers.complain(complaints);
    }

    /// Problems of `node`, as last reported.
    pub fn complaints(&self, node: NodeId) -> Vec<String> {
        self.core.peers.complaints(node)
    }

    /// Tells the programs of all other nodes something, instead of what was told before.
    pub fn set_notice(&self, notice: Bytes) {
        self.core.peers.set_notice(notice);
    }

    /// What the program of `node` told last, also while it does not answer. Empty: nothing.
    pub fn notice(&self, node: NodeId) -> Bytes {
        self.core.peers.notice(node)
    }

    /// Writes a checkpoint of the local replica of `shard`, or of the meta group, now, then purges its log up to
    /// `upto`, or to the checkpoint if that is lower. Retention does the same when it is due. `false`: there is no
    /// replica here.
    pub fn compact(&self, shard: ShardId, upto: LogIndex) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let Some(group) = self.core.group(shard) else { return false };
            upkeep::compact(&group, upto).await;
            true
        })
    }

    /// Hands all leaderships to other replicas, and accepts none again. Returns when done, and known to the others, or
    /// after `deadline`.
    pub fn transfer_leaders(&self, deadline: Duration) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.core.draining.cancel();
            self.core.peers.set_drained(true);
            self.core.peers.set_fit(false);
            if tokio::time::timeout(deadline, upkeep::give_up_leaders(&self.core)).await.is_err() {
                tracing::warn!("some leaderships could not be handed over in time");
            }
        })
    }

    /// Stops the groups, syncs and closes the stores. Idempotent.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(runtime) = self.runtime.lock().take() else { return };
            let core = Arc::clone(&self.core);
            if let Err(error) = runtime.run(async move { core.shutdown().await }).await {
                tracing::error!(%error, "the cluster did not stop cleanly");
            }
            runtime.end().await;
            // A removed node gets no more entries, so its log may lack its removal, and its next start would use the
            // old identity.
            let Core { config, ports, peers, .. } = &**self.core;
            if let (Who::Name(_), Some(Expulsion::Removed)) = (&config.who, peers.standing.expulsion())
                && let Err(error) = identity::leave(&config.data_dir, &config.who, ports)
            {
                tracing::error!(%error, "the node cannot record that it was removed");
            }
        })
    }
}
