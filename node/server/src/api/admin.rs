//! ClusterAdmin: lets operators inspect and manage the cluster.

use std::iter;
use std::sync::Arc;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use kvarter_access::Permission::{BackUp, ManageClients, ManageNodes, Read, Steer};
use kvarter_actors::{ActorState, City, ShardState};
use kvarter_api::v1::cluster_admin_server::ClusterAdmin;
use kvarter_api::v1::{
    ActorStatus, BackUpShardRequest, BackUpShardResponse, ClusterStatus, ConfirmBackupKeyRequest,
    ConfirmBackupKeyResponse, ConfirmRestoreRequest, ConfirmTimeRequest, ConfirmTimeResponse, DeclareNodeLostRequest,
    DeclareNodeLostResponse, DrainNodeRequest, DrainNodeResponse, FinishUpgradeRequest, FinishUpgradeResponse,
    GetClusterStatusRequest, GetNodeReportRequest, HoldUpgradeRequest, HoldUpgradeResponse, ListBackupFilesRequest,
    ListBackupFilesResponse, ListLocalActorsRequest, ListLocalActorsResponse, ListLocalReplicasRequest,
    ListLocalReplicasResponse, NodeReport, NoteBackupRequest, NoteBackupResponse, NotePortalStoreRequest,
    NotePortalStoreResponse, ReadBackupFileRequest, ReadBackupFileResponse, RebuildNodeRequest, RebuildNodeResponse,
    RemoveNodeRequest, RemoveNodeResponse, ReplicaStatus, Restore, actor_status,
};
use kvarter_cluster::{Backup, Cluster, LogIndex, NodeId, ShardHandle, ShardId, Timestamp, VERSION_MAX};
use kvarter_conventions::DeviceName;
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::microseconds;
use crate::api::roll_call::RollCall;
use crate::api::{Reporter, backup_files, status};
use crate::audit::Audit;
use crate::backup;
use crate::history::History;
use crate::metrics::LeaderChanges;

const QUARANTINED_SHOWN_MAX: usize = 100;

const BACKUP_MESSAGE_BYTES: usize = 256 << 10;
const MISSING_PARTS_MAX: usize = 16;
const PART_NAME_BYTES_MAX: usize = 64;
const PLACE_ID_BYTES_MAX: usize = 64;

type BackUpParts = BoxStream<'static, Result<BackUpShardResponse, Status>>;
type FileParts = BoxStream<'static, Result<ReadBackupFileResponse, Status>>;

pub(crate) struct Admin {
    pub(crate) history: History,
    pub(crate) audit: Audit,
    pub(crate) reporter: Reporter,
    pub(crate) roll_call: RollCall,
    pub(crate) leader_changes: LeaderChanges,
    /// Address of the web page. Empty if this node does not serve the page.
    pub(crate) page_address: String,
}

fn node_id(node: u64) -> Result<NodeId, Status> {
    if node == 0 { Err(status::invalid("node", "ids begin with 1")) } else { Ok(NodeId(node)) }
}

fn check_id(field: &'static str, id: &str) -> Result<(), Status> {
    if id.len() > PLACE_ID_BYTES_MAX {
        return Err(status::invalid(field, format!("must have at most {PLACE_ID_BYTES_MAX} bytes")));
    }
    Ok(())
}

#[tonic::async_trait]
impl ClusterAdmin for Admin {
    type BackUpShardStream = BackUpParts;
    type ReadBackupFileStream = FileParts;

    async fn get_cluster_status(
        &self,
        request: Request<GetClusterStatusRequest>,
    ) -> Result<Response<ClusterStatus>, Status> {
        let (caller, _) = Caller::of(request)?;
        Ok(Response::new(ClusterStatus {
            leader_changes: self.leader_changes.latest(),
            page_address: self.page_address.clone(),
            local_language: caller.languages().local_tag().to_owned(),
            ..caller.cluster_status(&self.roll_call).await
        }))
    }

    async fn remove_node(&self, request: Request<RemoveNodeRequest>) -> Result<Response<RemoveNodeResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let city = caller.whole_city(&[ManageNodes])?;
        let node = node_id(request.node)?;
        city.cluster().remove_node(node).await.map_err(|error| status::of_node_error(node, &error))?;
        tracing::info!(%node, "the node is being removed from the cluster");
        Ok(Response::new(RemoveNodeResponse {}))
    }

    async fn declare_node_lost(
        &self,
        request: Request<DeclareNodeLostRequest>,
    ) -> Result<Response<DeclareNodeLostResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let city = caller.whole_city(&[ManageNodes])?;
        let node = node_id(request.node)?;
        city.cluster().declare_lost(node).await.map_err(|error| status::of_node_error(node, &error))?;
        tracing::info!(%node, "the node's disk is declared lost: the next node of the same name replaces it");
        Ok(Response::new(DeclareNodeLostResponse {}))
    }

    async fn rebuild_node(
        &self,
        request: Request<RebuildNodeRequest>,
    ) -> Result<Response<RebuildNodeResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let city = caller.whole_city(&[ManageNodes])?;
        let node = node_id(request.node)?;
        city.cluster().rebuild_node(node).await.map_err(|error| status::of_node_error(node, &error))?;
        tracing::info!(%node, "the node deletes its replicas, and joins as a new node");
        Ok(Response::new(RebuildNodeResponse {}))
    }

    async fn hold_upgrade(
        &self,
        request: Request<HoldUpgradeRequest>,
    ) -> Result<Response<HoldUpgradeResponse>, Status> {
        let (caller, _) = Caller::of(request)?;
        let city = caller.whole_city(&[ManageNodes])?;
        city.hold_upgrade().await.map_err(|failure| status::of_failure(&failure))?;
        Ok(Response::new(HoldUpgradeResponse {}))
    }

    async fn finish_upgrade(
        &self,
        request: Request<FinishUpgradeRequest>,
    ) -> Result<Response<FinishUpgradeResponse>, Status> {
        let (caller, _) = Caller::of(request)?;
        let city = caller.whole_city(&[ManageNodes])?;
        let finished = city.finish_upgrade(caller.deadline()).await;
        finished.map_err(|failure| status::of_failure(&failure))?;
        let cluster_version = city.cluster().meta().version();
        Ok(Response::new(FinishUpgradeResponse { cluster_version, cluster_version_max: VERSION_MAX }))
    }

    async fn drain_node(&self, request: Request<DrainNodeRequest>) -> Result<Response<DrainNodeResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let city = caller.whole_city(&[ManageNodes])?;
        let DrainNodeRequest { node, undo } = request;
        let node = node_id(node)?;
        if !city.cluster().meta().nodes.contains_key(&node) {
            return Err(status::no_node(node));
        }
        let drained = city.drain(node, !undo, caller.deadline()).await;
        drained.map_err(|failure| status::of_failure(&failure))?;
        Ok(Response::new(DrainNodeResponse {}))
    }

    async fn back_up_shard(&self, request: Request<BackUpShardRequest>) -> Result<Response<BackUpParts>, Status> {
        let (caller, request) = Caller::of(request)?;
        let city = caller.whole_city(&[BackUp])?;
        let BackUpShardRequest { shard, after } = request;
        let (shard, cluster) = (ShardId(shard), city.cluster());
        if shard != ShardId::META && cluster.shard(shard).is_none() {
            return Err(status::no_replica(shard));
        }
        backup_files::check_keeps_up(city, shard)?;
        let backup = cluster.back_up(shard, after.map(LogIndex)).await;
        let Backup { last, parts } = backup.ok_or_else(|| status::gone("the log does not reach back to `after`"))?;
        let first = BackUpShardResponse { last_index: last.0, ..BackUpShardResponse::default() };
        let message = |content| Ok(BackUpShardResponse { content, last_index: 0 });
        let parts = parts.flat_map(move |part| match part {
            Ok(bytes) => stream::iter(split(bytes).map(message)).left_stream(),
            Err(error) => stream::iter([Err(status::gone(error.to_string()))]).right_stream(),
        });
        Ok(Response::new(caller.while_allowed(stream::iter([Ok(first)]).chain(parts).boxed())))
    }

    async fn list_backup_files(
        &self,
        request: Request<ListBackupFilesRequest>,
    ) -> Result<Response<ListBackupFilesResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let city = caller.whole_city(&[BackUp])?;
        Ok(Response::new(match request.shard {
            Some(shard) => backup_files::of_shard(city, &self.history, caller.access(), ShardId(shard))?,
            None => backup_files::of_audit(&self.audit).await,
        }))
    }

    async fn read_backup_file(&self, request: Request<ReadBackupFileRequest>) -> Result<Response<FileParts>, Status> {
        let (caller, request) = Caller::of(request)?;
        caller.whole_city(&[BackUp])?;
        let (history, audit) = (self.history.clone(), self.audit.clone());
        // Read the file inside the stream, since reading may take longer than a client waits for a stream to open.
        let read = stream::once(async move { backup_files::read(&history, &audit, request).await });
        let parts = read.flat_map(|read| match read {
            Ok((name, content)) => {
                let first = ReadBackupFileResponse { name, content: Bytes::new() };
                let rest = split(content.into()).map(|content| ReadBackupFileResponse { name: String::new(), content });
                stream::iter(iter::once(first).chain(rest).map(Ok)).left_stream()
            }
            Err(status) => stream::iter([Err(status)]).right_stream(),
        });
        Ok(Response::new(caller.while_allowed(parts.boxed())))
    }

    async fn note_backup(&self, request: Request<NoteBackupRequest>) -> Result<Response<NoteBackupResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let city = caller.whole_city(&[BackUp])?;
        if request.begin_time.is_none() && !request.failed && !request.rehearsed {
            return Err(status::invalid("begin_time", "is required"));
        }
        let parts = &request.missing_parts;
        if parts.len() > MISSING_PARTS_MAX || parts.iter().any(|part| part.len() > PART_NAME_BYTES_MAX) {
            return Err(status::invalid("missing_parts", "has too many names, or one that is too long"));
        }
        check_id("place_id", &request.place_id)?;
        check_id("key_id", &request.key_id)?;
        backup::latest::note(city.cluster(), &request).await.map_err(|error| status::of_meta_error(&error))?;
        Ok(Response::new(NoteBackupResponse {}))
    }

    async fn confirm_backup_key(
        &self,
        request: Request<ConfirmBackupKeyRequest>,
    ) -> Result<Response<ConfirmBackupKeyResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let cluster = caller.whole_city(&[ManageClients])?.cluster();
        // Another node may have just recorded the first backup with this key.
        cluster.catch_up_meta().await;
        let confirmed = backup::precautions::confirm_key(cluster, &request.key_id).await;
        if !confirmed.map_err(|error| status::of_meta_error(&error))? {
            return Err(status::not_found(
                "no backup of this town has used that key: check the copy, or take a backup",
            ));
        }
        Ok(Response::new(ConfirmBackupKeyResponse {}))
    }

    async fn note_portal_store(
        &self,
        request: Request<NotePortalStoreRequest>,
    ) -> Result<Response<NotePortalStoreResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        check_id("place_id", &request.place_id)?;
        caller.note_portal_store(&request).await?;
        Ok(Response::new(NotePortalStoreResponse {}))
    }

    async fn confirm_time(
        &self,
        request: Request<ConfirmTimeRequest>,
    ) -> Result<Response<ConfirmTimeResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let city = caller.whole_city(&[ManageNodes])?;
        let time = request.time.ok_or_else(|| status::invalid("time", "is required"))?;
        let confirmed = city.cluster().confirm_time(Timestamp(microseconds(time))).await;
        confirmed.map_err(|error| status::of_meta_error(&error))?;
        Ok(Response::new(ConfirmTimeResponse {}))
    }

    async fn confirm_restore(&self, request: Request<ConfirmRestoreRequest>) -> Result<Response<Restore>, Status> {
        let (caller, _) = Caller::of(request)?;
        let city = caller.whole_city(&[ManageNodes])?;
        if !caller.rights().without_vendor().allows_everywhere(Steer) {
            return Err(status::forbidden(
                "confirming a restore sends the backup's holds to the plants, so it also needs the role operator for the \
                 whole city: ask an admin for `kvarter role grant operator`",
            ));
        }
        if !backup::moves::wait_until_reconciled(city.cluster()).await {
            return Err(status::not_leader("not every shard has checked its moved devices yet: try again"));
        }
        caller.writes().add();
        let repeated = backup::repairs::repeat_all(city).await;
        repeated
            .map_err(|error| status::not_leader(format!("later repairs and stops are not repeated yet: {error}")))?;
        let confirmed = backup::town::confirm(city.cluster()).await.map_err(|error| status::of_meta_error(&error))?;
        confirmed.map(Response::new).ok_or_else(|| status::not_found("this cluster was not restored from a backup"))
    }

    async fn get_node_report(&self, request: Request<GetNodeReportRequest>) -> Result<Response<NodeReport>, Status> {
        let (caller, _) = Caller::of(request)?;
        let city = caller.whole_city(&[ManageNodes])?;
        let (node, files) = (city.cluster().node().0, self.reporter.files());
        Ok(Response::new(NodeReport { node, files }))
    }

    async fn list_local_actors(
        &self,
        request: Request<ListLocalActorsRequest>,
    ) -> Result<Response<ListLocalActorsResponse>, Status> {
        let (caller, _) = Caller::of(request)?;
        let city = caller.whole_city(&[Read, ManageNodes])?;
        let shards = city.actors().await.into_iter().map(actor_to_public).collect();
        Ok(Response::new(ListLocalActorsResponse { node: city.cluster().node().0, shards }))
    }

    async fn list_local_replicas(
        &self,
        request: Request<ListLocalReplicasRequest>,
    ) -> Result<Response<ListLocalReplicasResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let city = caller.whole_city(&[Read, ManageNodes])?;
        let with_hash = request.with_hash;
        let node = city.cluster().node().0;
        let (cluster, city) = (Arc::clone(city.cluster()), city.clone());
        let replicas = cluster.shards().borrow().clone();
        let read = move || {
            let meta = meta_status(&cluster, with_hash);
            let of_city = replicas.into_values().map(|replica| ReplicaStatus {
                quarantined_devices: quarantined(&city, replica.id()),
                ..replica_status(&replica, with_hash)
            });
            iter::once(meta).chain(of_city).collect()
        };
        // Run on a blocking thread, because computing a hash reads the whole state.
        let replicas = tokio::task::spawn_blocking(read).await;
        let replicas = replicas.map_err(|error| status::broken_contract(format!("a state hash failed: {error}")))?;
        Ok(Response::new(ListLocalReplicasResponse { node, replicas }))
    }
}

fn actor_to_public(actor: kvarter_actors::ActorStatus) -> ActorStatus {
    let state = match actor.state {
        ActorState::Running => actor_status::State::Running,
        ActorState::Restarting => actor_status::State::Restarting,
        ActorState::Quarantined => actor_status::State::Quarantined,
        ActorState::Stopped => actor_status::State::Stopped,
    };
    ActorStatus {
        name: actor.name,
        state: state.into(),
        restarts: actor.restarts,
        mailbox: actor.mailbox as u64,
        last_failure: actor.last_failure,
        children: actor.children.into_iter().map(actor_to_public).collect(),
    }
}

/// Splits `bytes` into chunks that fit every client's message size limit.
fn split(mut bytes: Bytes) -> impl Iterator<Item = Bytes> {
    iter::from_fn(move || Some(bytes.split_to(bytes.len().min(BACKUP_MESSAGE_BYTES))).filter(|part| !part.is_empty()))
}

/// Returns the status of this node's replica of the meta group. That group holds no devices, so only the applied index
/// and the state hash are reported.
fn meta_status(cluster: &Cluster, with_hash: bool) -> ReplicaStatus {
    let (applied, hash) = cluster.meta_hash();
    let state_hash = if with_hash { format!("{hash:032x}") } else { String::new() };
    ReplicaStatus { shard: ShardId::META.0, applied_index: applied.0, state_hash, ..ReplicaStatus::default() }
}

/// Returns the status of one replica. The state hash belongs to exactly the reported applied index, but the counters
/// may be one log entry newer.
fn replica_status(replica: &ShardHandle, with_hash: bool) -> ReplicaStatus {
    let (applied, state_hash) = if with_hash {
        let (applied, hash) = replica.state_hash();
        (applied, format!("{hash:032x}"))
    } else {
        (replica.applied(), String::new())
    };
    let counters = replica.view::<ShardState>().state.counters();
    ReplicaStatus {
        shard: replica.id().0,
        applied_index: applied.0,
        first_index: replica.first_index().0,
        devices: counters.devices,
        state_hash,
        readings_stored: counters.readings_stored,
        readings_late: counters.readings_late,
        readings_duplicate: counters.readings_duplicate,
        readings_rejected: counters.readings_rejected,
        commands_issued: counters.commands_issued,
        commands_succeeded: counters.commands_succeeded,
        commands_open: counters.commands_open,
        quarantined_devices: Vec::new(),
    }
}

/// Names of the shard's devices that are in quarantine on this node. They get no commands or desired values while this
/// node leads the shard.
fn quarantined(city: &City, shard: ShardId) -> Vec<String> {
    let devices = city.quarantined(shard).into_iter().take(QUARANTINED_SHOWN_MAX);
    let names = devices.filter_map(|device| city.device_identity(shard, device));
    names.map(|(inner, _kind)| DeviceName::in_full(&inner)).collect()
}
