//! The meta group: the Raft group with the cluster's own records.
//!
//! [`MetaView`] is its state and applies changes; `meta/decide.rs` decides on them, `meta/admission.rs` on new nodes,
//! `meta/client.rs` requests them from any node, `meta/encoding.rs` has their format. `placement.rs` decides where
//! replicas belong.

mod admission;
mod client;
mod decide;
mod encoding;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;

use crate::wire::meta_change::Change;
use crate::{
    ClusterId, DamagedBytes, DiskId, LogIndex, NodeId, Page, PageId, PageTable, ShardHandle, ShardId, StateMachine,
    wire,
};

pub(crate) use client::MetaClient;
pub(crate) use encoding::{node_from_wire, node_to_wire};

/// The highest cluster version that this release supports. Increase it for data that earlier releases cannot read, and
/// write such data only if [`MetaView::version`] allows it: the cluster's version rises once every member supports the
/// new one.
pub const VERSION_MAX: u32 = 13;
/// The lowest cluster version at which the application runs, which is that of release 0.3.0. See
/// `cluster/migration.rs` for a cluster with a lower one.
pub const VERSION_MIN: u32 = 12;
/// Nodes that support this cluster version read the documents in the entry that forms a cluster.
pub(crate) const FIRST_DOCUMENTS_VERSION: u32 = 13;

/// The key in the meta group's `documents` that an operator sets to pin the cluster version. The version does not rise
/// while the key exists. It is an ordinary document, so releases that predate this feature can store it too. See
/// `node/docs/decisions/upgrade-hold.md`.
const HOLD_DOCUMENT: &str = "kinds/upgrade_hold";

/// The `expect` message for fields that `apply` decodes, and that were validated when their entry was decoded.
const CHECKED: &str = "it was checked when it was decoded";

/// The meta group's record of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeRecord {
    pub id: NodeId,
    /// The node's configured name, or empty if it has a configured id instead. A new node with the same name replaces
    /// this one.
    pub name: String,
    pub disk: DiskId,
    pub zone: String,
    /// Name of the machine on which the node runs, or empty if it is unknown.
    pub machine: String,
    /// `host:port` at which the other nodes reach this node.
    pub peer_address: String,
    /// `host:port` of the public API.
    pub api_address: String,
    /// Whether the node is being removed. Its replicas then move to other nodes, and it gets no new ones.
    pub is_leaving: bool,
    /// Whether the node's disk was declared lost. The next node with the same name then replaces it at once.
    pub is_lost: bool,
}

impl NodeRecord {
    /// What messages for people call the node, such as `kv2`, or `node-2` if it has no name.
    pub fn name_or_id(&self) -> String {
        if self.name.is_empty() { self.id.to_string() } else { self.name.clone() }
    }
}

/// How far a shard's replicas are from the nodes that are planned for them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The shard is new, and its group has not started on its initial replicas yet.
    Founding,
    /// The group is moving from its previous nodes to the planned ones.
    Moving,
    /// The group has exactly the planned replicas.
    Settled,
}

/// The placement of a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardRecord {
    /// The nodes that should have a replica. The first is the preferred leader.
    pub replicas: Vec<NodeId>,
    /// Nodes that may still have a replica, and are to lose it.
    pub leaving: Vec<NodeId>,
    pub phase: Phase,
    /// Increases whenever the shard gets a new placement.
    pub version: u64,
}

impl ShardRecord {
    /// Whether `node` may have a replica.
    pub fn is_on(&self, node: NodeId) -> bool {
        self.replicas.contains(&node) || self.leaving.contains(&node)
    }

    fn place(&mut self, replicas: Vec<NodeId>) {
        let before = std::mem::replace(&mut self.replicas, replicas);
        self.leaving.extend(before.iter().copied());
        self.leaving.retain(|node| !self.replicas.contains(node));
        self.leaving.sort_unstable();
        self.leaving.dedup();
        let is_same_set = before.len() == self.replicas.len() && before.iter().all(|node| self.replicas.contains(node));
        if !is_same_set {
            self.phase = Phase::Moving;
        }
        self.version += 1;
    }
}

/// The state of the meta group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetaView {
    /// The cluster's id. Absent until the cluster is formed.
    pub cluster: Option<ClusterId>,
    pub nodes: BTreeMap<NodeId, NodeRecord>,
    /// The ids of removed nodes, with the ids of their disks. Neither id is ever used again.
    pub removed: BTreeMap<NodeId, DiskId>,
    pub shards: BTreeMap<ShardId, ShardRecord>,
    pub districts: BTreeMap<String, ShardId>,
    /// The application's cluster-wide data, as opaque values (documents) by key.
    pub documents: BTreeMap<String, Bytes>,
    /// Increases with every change of `documents`.
    pub documents_version: u64,
    /// The replication factor, or zero if it was not recorded.
    replication_factor: u32,
    /// The cluster version, or zero if it was never raised.
    version: u32,
    /// Whether the cluster was restored, so that the initial replicas of each shard start from a backup.
    pub(crate) is_restored: bool,
    pub(crate) time: Option<wire::TimeRecord>,
}

/// Why the meta group was not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetaError {
    /// No leader answered. The change was certainly not applied.
    #[error("the meta group has no leader that answers: {reason}")]
    Unavailable { reason: String },
    /// The change may or may not have been applied.
    #[error("whether the change of the meta group commits is unknown")]
    Unknown,
    /// The application's data in the meta group (its documents) no longer has the expected version. The change was
    /// certainly not applied.
    #[error("the documents changed meanwhile")]
    Conflict,
    /// The named item does not exist. The change was certainly not applied.
    #[error("{reason}")]
    NotFound { reason: String },
    /// The change was certainly not applied, and repeating it will not help.
    #[error("{reason}")]
    Refused { reason: String },
}

impl MetaView {
    /// Number of replicas that each shard gets, if there are enough nodes.
    pub fn replication_factor(&self) -> usize {
        // The earliest versions did not store the factor. In such clusters it is the number of replicas that the shards
        // have.
        let most = || self.shards.values().map(|shard| shard.replicas.len()).max().unwrap_or(1);
        if self.replication_factor > 0 { self.replication_factor as usize } else { most() }
    }

    /// Returns the replication factor to which the cluster should rise: the lowest that its staying members have
    /// `configured`, if that is higher.
    pub(crate) fn next_replication_factor(&self, configured: impl Fn(NodeId) -> u32) -> Option<u32> {
        let lowest = self.staying().map(|node| configured(node.id)).min()?;
        (lowest as usize > self.replication_factor()).then_some(lowest)
    }

    /// Returns the cluster version. Data in the formats of this version may be written, since every member can read it.
    pub fn version(&self) -> u32 {
        self.version.max(1)
    }

    /// Whether an operator has pinned the cluster version, so that nodes can still be downgraded to an older release.
    pub fn is_version_held(&self) -> bool {
        self.documents.contains_key(HOLD_DOCUMENT)
    }

    /// Whether the cluster version has been set. A new cluster sets it in the log entry after the one that forms the
    /// cluster.
    pub(crate) fn has_version(&self) -> bool {
        self.version > 0
    }

    /// Returns the version to which the cluster can be raised, given the highest one that each member supports. Returns
    /// `None` if an operator has pinned the version, or if some member's version is unknown or not higher.
    pub(crate) fn next_version(&self, known: impl Fn(NodeId) -> Option<u32>) -> Option<u32> {
        let lowest = self.nodes.keys().map(|node| known(*node).unwrap_or(0)).min()?;
        (lowest > self.version() && !self.is_version_held()).then_some(lowest)
    }

    /// Number of shards of which `node` may have a replica.
    pub fn replicas_on(&self, node: NodeId) -> usize {
        self.shards.values().filter(|shard| shard.is_on(node)).count()
    }

    /// Nodes that keep their replicas and may get more.
    pub(crate) fn staying(&self) -> impl Iterator<Item = &NodeRecord> {
        self.nodes.values().filter(|node| !node.is_leaving)
    }

    /// The node with this `name`, unless it is leaving.
    pub fn named(&self, name: &str) -> Option<&NodeRecord> {
        self.staying().find(|node| !name.is_empty() && node.name == name)
    }

    /// The member with this disk.
    pub(crate) fn on_disk(&self, disk: DiskId) -> Option<&NodeRecord> {
        self.nodes.values().find(|node| node.disk == disk)
    }

    /// An id that no node ever had.
    fn next_node(&self) -> NodeId {
        let highest = self.nodes.keys().chain(self.removed.keys()).max();
        NodeId(highest.map_or(1, |node| node.0 + 1))
    }

    fn apply(&mut self, change: &wire::MetaChange) {
        match &change.change {
            Some(Change::Formed(formed)) if self.cluster.is_none() => self.form(formed),
            Some(Change::District(assigned)) => {
                self.districts.entry(assigned.district.clone()).or_insert(ShardId(assigned.shard));
            }
            Some(Change::Documents(put)) => {
                for document in &put.documents {
                    match &document.content {
                        Some(content) => self.documents.insert(document.key.clone(), content.clone()),
                        None => self.documents.remove(&document.key),
                    };
                }
                self.documents_version += 1;
            }
            Some(Change::Admitted(admitted)) => {
                let node = admitted.node.clone().map(|node| node_from_wire(node).expect(CHECKED)).expect(CHECKED);
                if let Some(replaced) = self.nodes.get_mut(&NodeId(admitted.replaces)) {
                    replaced.is_leaving = true;
                }
                if !self.removed.contains_key(&node.id) {
                    self.nodes.entry(node.id).or_insert(node);
                }
            }
            Some(Change::Lost(lost)) => {
                if let Some(node) = self.nodes.get_mut(&NodeId(lost.node)) {
                    node.is_lost = true;
                }
            }
            Some(Change::Described(described)) => {
                let reported = described.node.clone().map(|node| node_from_wire(node).expect(CHECKED)).expect(CHECKED);
                if let Some(node) = self.nodes.get_mut(&reported.id).filter(|node| node.disk == reported.disk) {
                    let (name, is_leaving) = (std::mem::take(&mut node.name), node.is_leaving);
                    *node = NodeRecord { name, is_leaving, is_lost: false, ..reported };
                }
            }
            Some(Change::Leaving(leaving)) => {
                if let Some(node) = self.nodes.get_mut(&NodeId(leaving.node)) {
                    node.is_leaving = true;
                }
            }
            Some(Change::Removed(removed)) => {
                if let Some(node) = self.nodes.remove(&NodeId(removed.node)) {
                    self.removed.insert(node.id, node.disk);
                }
            }
            Some(Change::Placed(placed)) => {
                if let Some(shard) = self.shards.get_mut(&ShardId(placed.shard)) {
                    shard.place(placed.replicas.iter().copied().map(NodeId).collect());
                }
            }
            Some(Change::Settled(settled)) => {
                let shard = self.shards.get_mut(&ShardId(settled.shard));
                if let Some(shard) = shard.filter(|shard| shard.version == settled.version) {
                    shard.phase = Phase::Settled;
                    shard.leaving.clear();
                }
            }
            Some(Change::VersionRaised(raised)) => self.version = self.version().max(raised.version),
            Some(Change::TimeRecorded(recorded)) => self.time = recorded.record,
            Some(Change::ReplicationRaised(raised)) => self.replication_factor = raised.factor,
            // Ignore a second `Formed` entry, since the cluster already exists.
            Some(Change::Formed(_)) | None => {}
        }
    }

    fn form(&mut self, formed: &wire::ClusterFormed) {
        let nodes = formed.nodes.iter().cloned().map(|node| node_from_wire(node).expect(CHECKED));
        self.cluster = Some(ClusterId(encoding::id_from_bytes(&formed.cluster).expect(CHECKED)));
        self.nodes = nodes.map(|node| (node.id, node)).collect();
        self.shards = formed.shards.iter().cloned().map(encoding::shard_from_wire).collect();
        self.replication_factor = formed.replication_factor;
        let before = Self::decode(formed.restored.clone()).expect(CHECKED);
        (self.districts, self.version) = (before.districts, before.version);
        (self.documents, self.documents_version) = (before.documents, before.documents_version);
        let first = formed.documents.iter().filter_map(|first| Some((first.key.clone(), first.content.clone()?)));
        self.documents.extend(first);
        self.time = before.time;
        self.is_restored = !formed.restored.is_empty();
    }

    /// Returns the shard with the fewest districts. The lowest id wins a tie.
    fn least_loaded(&self) -> Option<ShardId> {
        let load = |shard: ShardId| self.districts.values().filter(|assigned| **assigned == shard).count();
        self.shards.keys().copied().min_by_key(|shard| (load(*shard), *shard))
    }
}

/// The meta group's state machine. Its whole state is stored as a single page.
#[derive(Clone, Default)]
pub(crate) struct MetaState {
    page: PageTable<Arc<MetaView>>,
}

impl MetaState {
    pub(crate) fn view(&self) -> Arc<MetaView> {
        self.page.page(0).cloned().unwrap_or_default()
    }
}

impl ShardHandle {
    /// The state in this replica, which must belong to the meta group.
    pub(crate) fn meta(&self) -> Arc<MetaView> {
        self.view::<MetaState>().state.view()
    }
}

impl StateMachine for MetaState {
    type Entry = wire::MetaChange;

    fn decode(payload: &Bytes) -> Result<wire::MetaChange, DamagedBytes> {
        let damaged = |reason: String| DamagedBytes { reason };
        let change = wire::MetaChange::decode(payload.clone()).map_err(|error| damaged(error.to_string()))?;
        match &change.change {
            Some(known) => encoding::check(known)?,
            // An empty entry is valid: the leader commits one to settle the outcome of an earlier change.
            None if payload.is_empty() => {}
            None => return Err(damaged("a change of an unknown type".to_owned())),
        }
        Ok(change)
    }

    fn apply(&mut self, index: LogIndex, change: &wire::MetaChange) {
        Arc::make_mut(self.page.page_mut(0, index)).apply(change);
    }

    fn pages(&self) -> Vec<Page> {
        self.page.pages(0).collect()
    }

    fn restore(pages: &mut dyn Iterator<Item = (PageId, Bytes)>) -> Result<Self, DamagedBytes> {
        let mut state = Self::default();
        for (id, bytes) in pages {
            *state.page.page_mut(id.number, LogIndex(0)) = Arc::new(MetaView::decode(bytes)?);
        }
        Ok(state)
    }
}
