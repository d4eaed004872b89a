//! Start here: [`Cluster::start`] opens the stores and joins or forms the cluster.
//!
//! The Raft cores, their transport and the background tasks run on a separate runtime, so that a busy application
//! cannot make a leader miss its heartbeats.
//!
//! - `cluster/config.rs`: the node's settings
//! - `cluster/start.rs`: the start of a node, and its errors
//! - `cluster/core.rs`: the state that these tasks share, and the order in which it is opened
//! - `cluster/formation.rs`, `cluster/joining.rs`, `cluster/naming.rs`: forming and joining a cluster, ids of named
//!   nodes
//! - `cluster/health.rs`: which links and replicas of the cluster work
//! - `cluster/local_replicas.rs`, `cluster/opening.rs`: which groups are open here, and how one is opened
//! - `cluster/latest_meta.rs`, `cluster/reach.rs`: the meta group's state and the shards' leaders across broken links
//! - `cluster/migration.rs`: a cluster whose version is too low for this release
//! - `cluster/moves.rs`: changes of the groups' members
//! - `cluster/progress.rs`: detection of work that hangs
//! - `cluster/rebuild.rs`: replacement of a node whose disk has gone back in time
//! - `cluster/upkeep.rs`, `cluster/retention.rs`: checkpoints, retention, handovers
//! - `cluster/preferred_leaders.rs`: the return of shards to their preferred leaders
//! - `cluster/scrubbing.rs`: removal of old data from the files
//! - `cluster/timekeeping.rs`: the meta group's record of the time

mod config;
mod core;
mod disk;
mod formation;
mod health;
mod identity;
mod joining;
mod latest_meta;
mod local_replicas;
mod migration;
mod moves;
mod naming;
mod opening;
mod preferred_leaders;
mod progress;
mod quorum;
mod reach;
mod rebuild;
mod retention;
mod scrubbing;
mod start;
mod succession;
mod timekeeping;
mod upkeep;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::watch;

pub use self::config::{ClusterConfig, InitialNode, Who};
pub(crate) use self::core::Core;
pub use self::disk::DiskState;
pub use self::naming::FOUNDERS;
pub use self::progress::Pulse;
pub use self::start::StartError;
use crate::meta::{MetaError, MetaView, NodeRecord};
use crate::peer::{Expulsion, PortTls, TlsIdentity, TlsRefused, never_sent};
use crate::ports::RaftRuntime;
use crate::wire::{self, meta_change::Change};
use crate::{Backup, Calendar, Clock as _, LogIndex, NodeId, Opaque, Ports, ShardHandle, ShardId, Term, Timestamp};

/// How long [`Cluster::answering`] waits for each node.
const ANSWER_WAIT: Duration = Duration::from_millis(300);

/// Why a peer did not answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The request was certainly not delivered.
    #[error("{node} cannot be reached: {reason}")]
    Unreachable { node: NodeId, reason: String },
    /// The request may or may not have been delivered.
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
    pub fn node(&self) -> NodeId {
        self.core.node()
    }

    /// Returns the node's interfaces to clock, randomness, network and disk. The clock is the [`Calendar`], the time on
    /// which the nodes agree, and not the machine's wall clock.
    pub fn ports(&self) -> &Ports {
        &self.core.ports
    }

    /// Returns how long deleted data can stay on disk. Once an entry has been applied for this long, the data that it
    /// removed from the state is in no file of this node.
    pub fn scrubbed_within(&self) -> Duration {
        self.core.config.retention_age.saturating_mul(scrubbing::RETENTIONS_MAX)
    }

    /// Whether a scrub (the periodic rewrite that removes deleted data from the files) is due, but has failed or lacks
    /// disk space. The bound of [`Self::scrubbed_within`] does not hold meanwhile.
    pub fn is_scrub_put_off(&self) -> bool {
        self.core.is_scrub_put_off.load(Ordering::Relaxed)
    }

    /// The newest state of the meta group that this node knows.
    pub fn meta(&self) -> Arc<MetaView> {
        Arc::clone(&self.core.latest_meta.view.borrow())
    }

    /// The meta group's state with everything that was committed before the call. Fails after five seconds.
    pub fn read_meta(&self) -> BoxFuture<'_, Result<Arc<MetaView>, MetaError>> {
        Box::pin(latest_meta::read(&self.core))
    }

    /// Waits until [`Self::meta`] is up to date after a start: for a few seconds at most, and only if a peer runs.
    /// Until then it may be older than what this node knew before its restart.
    pub fn catch_up_meta(&self) -> BoxFuture<'_, ()> {
        Box::pin(latest_meta::catch_up(&self.core))
    }

    /// Whether the cluster version is about to rise: no operator has pinned it, and all members answer and support a
    /// higher one.
    pub fn is_version_rising(&self, meta: &MetaView) -> bool {
        meta.next_version(|node| self.core.peers.version(node)).is_some()
    }

    /// Returns the release number that `node` last reported. It is empty if the node has not answered.
    pub fn release(&self, node: NodeId) -> String {
        self.core.peers.release(node)
    }

    /// Returns a receiver that is notified of each change of the meta group's state.
    pub fn meta_changes(&self) -> watch::Receiver<Arc<MetaView>> {
        self.core.latest_meta.view.subscribe()
    }

    /// Returns the shard of `district`. A new district is assigned to the shard with the fewest districts.
    pub fn assign_district<'a>(&'a self, district: &'a str) -> BoxFuture<'a, Result<ShardId, MetaError>> {
        Box::pin(async move {
            if let Some(shard) = self.meta().districts.get(district) {
                return Ok(*shard);
            }
            let assigned = wire::DistrictAssigned { district: district.to_owned(), shard: 0 };
            Ok(ShardId(self.core.meta_client.change(Change::District(assigned)).await?.shard))
        })
    }

    /// Atomically stores application data (documents) by key in the meta group, and returns the new version of the
    /// documents. `None` removes a key. Fails if `expected_version` is given and is not the current version.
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

    /// Removes `node`: its replicas move to other nodes, then it loses its membership for ever. Returns once the
    /// removal is decided; [`Cluster::meta`] shows the progress. Idempotent.
    ///
    /// Fails with `NotFound` if there never was such a node, and with `Refused` if too few nodes would be left for the
    /// replicas.
    pub fn remove_node(&self, node: NodeId) -> BoxFuture<'_, Result<(), MetaError>> {
        Box::pin(async move {
            let leaving = wire::NodeLeaving { node: node.0 };
            self.core.meta_client.change(Change::Leaving(leaving)).await.map(|_changed| ())
        })
    }

    /// Returns a full backup of the local replica of `shard` or, if `after` is given, only the later entries. Returns
    /// `None` if this node lacks the replica or some of those entries.
    pub fn back_up(&self, shard: ShardId, after: Option<LogIndex>) -> BoxFuture<'_, Option<Backup>> {
        Box::pin(async move { self.core.group(shard)?.back_up(after).await })
    }

    /// Declares that the disk of `node` is lost, so that the next node with the same name replaces it at once. The node
    /// must have a name. Idempotent. If the node returns with its disk, the declaration is revoked.
    pub fn declare_lost(&self, node: NodeId) -> BoxFuture<'_, Result<(), MetaError>> {
        Box::pin(async move {
            if self.is_running(node) {
                let name = self.meta().nodes.get(&node).map_or_else(|| node.to_string(), NodeRecord::name_or_id);
                return Err(MetaError::Refused { reason: format!("{name} answers: its disk is not lost") });
            }
            let lost = wire::NodeLost { node: node.0 };
            self.core.meta_client.change(Change::Lost(lost)).await.map(|_changed| ())
        })
    }

    /// Whether the peer `node` last told this node or another one that its disk has gone back in time. Such a node
    /// counts as unreachable.
    pub fn is_reverted(&self, node: NodeId) -> bool {
        !self.core.peers.witnesses_of_reversion(node).is_empty()
    }

    /// Makes `node`, whose disk has gone back in time, delete its replicas and join as a new node. Returns once it has
    /// the order. Fails with `Refused` unless it has a name, runs, and each of its groups has a healthy majority
    /// without it.
    pub fn rebuild_node(&self, node: NodeId) -> BoxFuture<'_, Result<(), MetaError>> {
        Box::pin(rebuild::order(self, node))
    }

    /// Waits until this node no longer belongs to its cluster, and returns the reason. The caller should then stop the
    /// node.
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

    /// The leader of `shard`, or of the meta group, as in [`ShardHandle::leadership`]. Without a replica, or with a
    /// stale one that knows no leader, as other nodes have recently reported.
    pub fn leader(&self, shard: ShardId) -> Option<(NodeId, Term)> {
        let Some(group) = self.core.group(shard) else { return self.core.peers.leader(shard) };
        let leadership = *group.leadership().borrow();
        match leadership.leader {
            Some(leader) => Some((leader, leadership.term)),
            None if group.is_stale() => self.core.peers.leader(shard),
            None => None,
        }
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

    /// Probes all other nodes, and returns those that answer. A node that is slow to answer is included if it answered
    /// within the last 2 s.
    pub async fn answering(&self) -> BTreeSet<NodeId> {
        let answers = self.core.peers.nodes().into_iter().map(async |node| {
            let answer = tokio::time::timeout(ANSWER_WAIT, self.core.peers.identify(node)).await;
            let is_there = answer.map_or_else(|_elapsed| self.is_reachable(node), |answer| answer.is_ok());
            is_there.then_some(node)
        });
        futures::future::join_all(answers).await.into_iter().flatten().collect()
    }

    /// Uses this TLS identity for all new connections, incoming and outgoing. On an error, the old identity stays in
    /// use.
    pub fn renew_identity(&self, identity: TlsIdentity) -> Result<(), TlsRefused> {
        let _on_raft_runtime = self.core.raft_runtime.enter();
        let fresh = PortTls::for_nodes(&identity, self.calendar())?;
        self.core.peers.renew(identity)?;
        self.core.peer_tls.take_over(fresh);
        Ok(())
    }

    /// Sends an application request to another node, and waits for its answer. While the direct link is broken, the
    /// request passes through a third node.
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

    /// Returns the latest time that enough nodes' clocks, or an operator, have confirmed. Use it for irreversible
    /// actions: data that was due by then may be deleted, erased or counted.
    pub fn confirmed_time(&self) -> Timestamp {
        self.calendar().confirmed()
    }

    pub fn calendar(&self) -> &Arc<Calendar> {
        &self.core.peers.calendar
    }

    /// Confirms the new time after a jump of all clocks, on behalf of an operator. Fails with `Refused` if the nodes'
    /// clocks are not close to `time`.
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

    /// Whether `node` last reported that it is drained, which means that it hands over its leaderships and accepts
    /// none.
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

    /// Publishes `notice`, opaque bytes of the application, to all other nodes. It replaces the previous notice.
    pub fn set_notice(&self, notice: Bytes) {
        self.core.peers.set_notice(notice);
    }

    /// Returns the application data that `node` last published with `set_notice`, even if the node no longer answers.
    /// The result is empty if the node has published nothing.
    pub fn notice(&self, node: NodeId) -> Bytes {
        self.core.peers.notice(node)
    }

    /// Writes a checkpoint of the local replica of `shard`, or of the meta group, now. Then purges its log up to
    /// `upto`, or up to the checkpoint if that is lower. Retention does the same when it is due. Returns `false` if
    /// this node has no such replica.
    pub fn compact(&self, shard: ShardId, upto: LogIndex) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let Some(group) = self.core.group(shard) else { return false };
            upkeep::compact(&group, upto).await;
            true
        })
    }

    /// Hands all leaderships to other replicas, and never accepts one again. Returns when that is done and the other
    /// nodes know it, or after `deadline`.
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
            // Record the removal now. A removed node gets no more entries, so its log may lack its own removal, and its
            // next start would use the old identity.
            let Core { config, ports, peers, .. } = &**self.core;
            if let (Who::Name(_), Some(Expulsion::Removed)) = (&config.who, peers.standing.expulsion())
                && let Err(error) = identity::leave(&config.data_dir, &config.who, ports)
            {
                tracing::error!(%error, "the node cannot record that it was removed");
            }
        })
    }
}
