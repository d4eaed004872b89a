//! Operation of the cluster.

use std::time::Duration;

use prost_types::Timestamp;
use tonic::Streaming;

use super::Client;
use crate::error::ApiError;
use crate::v1::{
    BackUpShardRequest, BackUpShardResponse, ClusterStatus, ConfirmBackupKeyRequest, ConfirmRestoreRequest,
    ConfirmTimeRequest, CreatePersonalLinkRequest, DeclareNodeLostRequest, DrainNodeRequest, FinishUpgradeRequest,
    FinishUpgradeResponse, GetClusterStatusRequest, GetNodeReportRequest, HoldUpgradeRequest, ListBackupFilesRequest,
    ListBackupFilesResponse, ListLocalActorsRequest, ListLocalActorsResponse, ListLocalReplicasRequest,
    ListLocalReplicasResponse, LogOutRequest, MapUpdate, NodeReport, NodeStatus, NoteBackupRequest,
    NotePortalStoreRequest, OpenPageRequest, PersonalLink, ReadBackupFileRequest, ReadBackupFileResponse,
    RebuildNodeRequest, RemoveNodeRequest, Restore, WatchMapRequest,
};

impl ClusterStatus {
    /// The id of the town.
    pub fn town_id(&self) -> &str {
        &self.town
    }

    /// The restore that waits for [`Client::confirm_restore`].
    pub fn unconfirmed_restore(&self) -> Option<&Restore> {
        self.restores.last().filter(|restore| restore.confirm_time.is_none())
    }

    /// Whether the cluster was restored, and sends no orders to devices until [`Client::confirm_restore`] is called.
    pub fn is_holding_back_orders(&self) -> bool {
        self.unconfirmed_restore().is_some_and(|restore| restore.holds_orders)
    }
}

impl NodeStatus {
    /// Whether any node knows that this one runs.
    pub fn is_known_to_run(&self) -> bool {
        self.reachable || self.running
    }
}

impl Client {
    /// Gets the status of the cluster, as the answering node sees it.
    pub async fn cluster_status(&self) -> Result<ClusterStatus, ApiError> {
        self.call(None, GetClusterStatusRequest {}).await
    }

    /// The tag of the language that the town's staff write beside English.
    pub async fn local_language(&self) -> Result<String, ApiError> {
        Ok(self.cluster_status().await?.local_language)
    }

    /// Removes a node permanently; its replicas move first. Returns when the removal is decided.
    pub async fn remove_node(&self, node: u64) -> Result<(), ApiError> {
        self.call(None, RemoveNodeRequest { node }).await.map(|_removed| ())
    }

    /// Declares the disk of a node with a name lost: the next node that joins under this name replaces it.
    pub async fn declare_node_lost(&self, node: u64) -> Result<(), ApiError> {
        self.call(None, DeclareNodeLostRequest { node }).await.map(|_declared| ())
    }

    /// Makes a node whose disk has gone back in time delete its replicas and join as a new node.
    pub async fn rebuild_node(&self, node: u64) -> Result<(), ApiError> {
        self.call(None, RebuildNodeRequest { node }).await.map(|_ordered| ())
    }

    /// Holds the cluster's version until [`Client::finish_upgrade`], so that nodes can return to their present program.
    pub async fn hold_upgrade(&self) -> Result<(), ApiError> {
        self.call(None, HoldUpgradeRequest {}).await.map(|_held| ())
    }

    /// Ends the hold, so that the version rises once all nodes support a higher one. That cannot be undone.
    pub async fn finish_upgrade(&self) -> Result<FinishUpgradeResponse, ApiError> {
        self.call(None, FinishUpgradeRequest {}).await
    }

    /// Drains a node, so that it leads no shards, or undoes that. Returns when the node has received it.
    pub async fn drain_node(&self, node: u64, undo: bool) -> Result<(), ApiError> {
        self.call(None, DrainNodeRequest { node, undo }).await.map(|_drained| ())
    }

    /// Streams the answering node's state of a shard, or with `after` only what was applied after that index. Choose
    /// the node with [`Client::only`].
    pub async fn back_up_shard(
        &self,
        shard: u32,
        after: Option<u64>,
    ) -> Result<Streaming<BackUpShardResponse>, ApiError> {
        self.open(None, BackUpShardRequest { shard, after }).await.map(|(_node, parts)| parts)
    }

    /// Records that a backup of all shards, begun at `begin_time`, is complete.
    pub async fn note_backup(&self, begin_time: Timestamp) -> Result<(), ApiError> {
        self.note_backup_outcome(NoteBackupRequest { begin_time: Some(begin_time), ..Default::default() }).await
    }

    /// The same for one that may be partial, or have failed.
    pub async fn note_backup_outcome(&self, outcome: NoteBackupRequest) -> Result<(), ApiError> {
        self.call(None, outcome).await.map(|_noted| ())
    }

    /// Says that the backups' key with the digest `key_id` has a copy outside of the servers, which ends an alarm.
    pub async fn confirm_backup_key(&self, key_id: String) -> Result<(), ApiError> {
        self.call(None, ConfirmBackupKeyRequest { key_id }).await.map(drop)
    }

    /// Records whether a portal keeps failing to delete in its store, which raises or ends an alarm.
    pub async fn note_portal_store(&self, report: NotePortalStoreRequest) -> Result<(), ApiError> {
        self.call(None, report).await.map(|_noted| ())
    }

    /// The answering node's files of a shard's history, or without `shard` those of the audit log.
    pub async fn backup_files(&self, shard: Option<u32>) -> Result<ListBackupFilesResponse, ApiError> {
        self.call(None, ListBackupFilesRequest { shard }).await
    }

    /// Streams a file that the same node has listed in [`Client::backup_files`].
    pub async fn read_backup_file(
        &self,
        request: ReadBackupFileRequest,
    ) -> Result<Streaming<ReadBackupFileResponse>, ApiError> {
        self.open(None, request).await.map(|(_node, parts)| parts)
    }

    /// Confirms that the restore with which this cluster began is the right one.
    pub async fn confirm_restore(&self) -> Result<Restore, ApiError> {
        self.call(None, ConfirmRestoreRequest {}).await
    }

    /// Confirms that the nodes' clocks are right, which ends the wait after a jump. Fails unless they show about
    /// `time`.
    pub async fn confirm_time(&self, time: std::time::SystemTime) -> Result<(), ApiError> {
        self.call(None, ConfirmTimeRequest { time: Some(time.into()) }).await.map(drop)
    }

    /// Makes a link that opens the answering node's page in one browser, within `valid_for`. With `control`, its user may
    /// change things in this client's name.
    pub async fn open_page(&self, control: bool, valid_for: Duration) -> Result<String, ApiError> {
        let valid_time = valid_for.try_into().ok();
        self.call(None, OpenPageRequest { control, valid_time }).await.map(|opened| opened.address)
    }

    /// Makes a link that gives `person` a lasting session, if it is opened within `valid_for`.
    pub async fn personal_link(&self, person: &str, valid_for: Duration) -> Result<PersonalLink, ApiError> {
        let valid_time = valid_for.try_into().ok();
        self.call(None, CreatePersonalLinkRequest { person: person.to_owned(), valid_time }).await
    }

    /// Ends this client's session, which is a person's.
    pub async fn log_out(&self) -> Result<(), ApiError> {
        self.call(None, LogOutRequest {}).await.map(drop)
    }

    /// Streams where everything in the city is and how it is, then what changes.
    pub async fn watch_map(&self) -> Result<Streaming<MapUpdate>, ApiError> {
        self.open(None, WatchMapRequest {}).await.map(|(_node, updates)| updates)
    }

    /// Gets diagnostics of the answering node for support. Choose the node with [`Client::only`].
    pub async fn node_report(&self) -> Result<NodeReport, ApiError> {
        self.call(None, GetNodeReportRequest {}).await
    }

    /// Lists the supervision trees of the shards that the answering node leads. Choose the node with [`Client::only`].
    pub async fn local_actors(&self) -> Result<ListLocalActorsResponse, ApiError> {
        self.call(None, ListLocalActorsRequest {}).await
    }

    /// Lists the replicas on the answering node. Choose the node with [`Client::only`]. `with_hash` reads the whole
    /// state.
    pub async fn local_replicas(&self, with_hash: bool) -> Result<ListLocalReplicasResponse, ApiError> {
        self.call(None, ListLocalReplicasRequest { with_hash }).await
    }
}
