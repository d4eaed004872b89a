//! The methods of the API: the response of each, and whether it can be repeated.

use tonic::transport::Channel;
use tonic::{Request, Response, Status, Streaming};

use super::call::{Call, Repeat};
use crate::ANSWER_BYTES_MAX;
use crate::v1::access_service_client::AccessServiceClient;
use crate::v1::audit_service_client::AuditServiceClient;
use crate::v1::cluster_admin_client::ClusterAdminClient;
use crate::v1::command_service_client::CommandServiceClient;
use crate::v1::feed_service_client::FeedServiceClient;
use crate::v1::import_service_client::ImportServiceClient;
use crate::v1::kind_service_client::KindServiceClient;
use crate::v1::map_service_client::MapServiceClient;
use crate::v1::open_data_service_client::OpenDataServiceClient;
use crate::v1::order_service_client::OrderServiceClient;
use crate::v1::page_service_client::PageServiceClient;
use crate::v1::service_control_client::ServiceControlClient;
use crate::v1::service_steps_client::ServiceStepsClient;
use crate::v1::twin_service_client::TwinServiceClient;
use crate::v1::{
    AccessExplanation, AddCredentialRequest, BackUpShardRequest, BackUpShardResponse, BatchGetTwinsRequest,
    BatchGetTwinsResponse, BatchRegisterDevicesRequest, BatchRegisterDevicesResponse, Caller, CancelCommandRequest,
    ClusterStatus, Command, Credential, DeclareNodeLostRequest, DeclareNodeLostResponse, DeleteKindRequest,
    DeleteKindResponse, DrainNodeRequest, DrainNodeResponse, ErasePersonalDataRequest, Erasure, ExplainAccessRequest,
    FeedMessage, GetCallerRequest, GetClusterStatusRequest, GetCommandRequest, GetKindRequest, GetNodeReportRequest,
    GetPersonRequest, GetServiceInputsRequest, GetServiceStateRequest, GetTwinHistoryRequest, GetTwinRequest,
    GetTwinResponse, GrantRoleRequest, GrantRoleResponse, ImportReadingsRequest, ImportReadingsResponse,
    IssueCommandRequest, IssueCommandsProgress, IssueCommandsRequest, Kind, ListBindingsRequest, ListBindingsResponse,
    ListCredentialsRequest, ListCredentialsResponse, ListKindsRequest, ListKindsResponse, ListLocalActorsRequest,
    ListLocalActorsResponse, ListLocalReplicasRequest, ListLocalReplicasResponse, ListTwinsRequest, ListTwinsResponse,
    MapUpdate, NodeReport, NoteBackupRequest, NoteBackupResponse, OpenPageRequest, OpenPageResponse,
    PatchDesiredRequest, PatchDesiredResponse, Person, PutKindRequest, RemoveNodeRequest, RemoveNodeResponse,
    RetireDeviceRequest, RetireDeviceResponse, RevokeCredentialsRequest, RevokeCredentialsResponse, RevokeRoleRequest,
    RevokeRoleResponse, Service, ServiceInputs, ServiceState, SetServiceModeRequest, StepServiceRequest,
    StepServiceResponse, SubscribeRequest, TwinHistory, WatchCommandRequest, WatchMapRequest,
};
use crate::v1::{CreatePersonalLinkRequest, LogOutRequest, LogOutResponse, PersonalLink};
use crate::v1::{ExtendImportRequest, ListImportsRequest, ListImportsResponse, UndoImportRequest, UndoImportResponse};
use crate::v1::{
    GetOrderRequest, HaltOrderRequest, ListOrdersRequest, ListOrdersResponse, Order, OrderPreview, PreviewOrderRequest,
    StartOrderRequest, UndoOrderRequest,
};
use crate::v1::{GetPublishedHistoryRequest, ListPublishedTwinsRequest};

macro_rules! calls {
    ($($client:ident { $($method:ident($request:ty) -> $answer:ty: $repeat:ident,)* })*) => {$($(
        impl Call for $request {
            type Answer = $answer;
            const REPEAT: Repeat = Repeat::$repeat;

            async fn put(channel: Channel, request: Request<Self>) -> Result<Response<$answer>, Status> {
                $client::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX).$method(request).await
            }
        }
    )*)*};
}

calls! {
    TwinServiceClient {
        batch_register_devices(BatchRegisterDevicesRequest) -> BatchRegisterDevicesResponse: IdempotentWrite,
        get_twin(GetTwinRequest) -> GetTwinResponse: Read,
        batch_get_twins(BatchGetTwinsRequest) -> BatchGetTwinsResponse: Read,
        list_twins(ListTwinsRequest) -> ListTwinsResponse: Read,
        get_twin_history(GetTwinHistoryRequest) -> TwinHistory: Search,
        // A late repeat might undo what another caller set ...
        patch_desired(PatchDesiredRequest) -> PatchDesiredResponse: Write,
        // ... or retire a device that was registered again.
        retire_device(RetireDeviceRequest) -> RetireDeviceResponse: Write,
    }
    OpenDataServiceClient {
        list_published_twins(ListPublishedTwinsRequest) -> ListTwinsResponse: Read,
        get_published_history(GetPublishedHistoryRequest) -> TwinHistory: Search,
    }
    CommandServiceClient {
        issue_command(IssueCommandRequest) -> Command: IdempotentWrite,
        issue_commands(IssueCommandsRequest) -> Streaming<IssueCommandsProgress>: IdempotentWrite,
        get_command(GetCommandRequest) -> Command: Read,
        cancel_command(CancelCommandRequest) -> Command: IdempotentWrite,
        watch_command(WatchCommandRequest) -> Streaming<Command>: Read,
    }
    OrderServiceClient {
        preview_order(PreviewOrderRequest) -> OrderPreview: Search,
        start_order(StartOrderRequest) -> Order: IdempotentWrite,
        get_order(GetOrderRequest) -> Order: Read,
        list_orders(ListOrdersRequest) -> ListOrdersResponse: Read,
        halt_order(HaltOrderRequest) -> Order: IdempotentWrite,
        undo_order(UndoOrderRequest) -> Order: IdempotentWrite,
    }
    ImportServiceClient {
        // History counts a repeated reading once.
        import_readings(ImportReadingsRequest) -> ImportReadingsResponse: IdempotentWrite,
        extend_import(ExtendImportRequest) -> ImportReadingsResponse: IdempotentWrite,
        list_imports(ListImportsRequest) -> ListImportsResponse: Read,
        undo_import(UndoImportRequest) -> UndoImportResponse: IdempotentWrite,
    }
    FeedServiceClient {
        subscribe(SubscribeRequest) -> Streaming<FeedMessage>: Read,
    }
    MapServiceClient {
        watch_map(WatchMapRequest) -> Streaming<MapUpdate>: Read,
    }
    PageServiceClient {
        open_page(OpenPageRequest) -> OpenPageResponse: IdempotentWrite,
        // A repeat leaves a session whose link nobody has.
        create_personal_link(CreatePersonalLinkRequest) -> PersonalLink: IdempotentWrite,
        log_out(LogOutRequest) -> LogOutResponse: IdempotentWrite,
    }
    ServiceControlClient {
        set_service_mode(SetServiceModeRequest) -> Service: Write,
    }
    KindServiceClient {
        get_kind(GetKindRequest) -> Kind: Read,
        list_kinds(ListKindsRequest) -> ListKindsResponse: Read,
        put_kind(PutKindRequest) -> Kind: IdempotentWrite,
        delete_kind(DeleteKindRequest) -> DeleteKindResponse: IdempotentWrite,
    }
    ServiceStepsClient {
        get_service_state(GetServiceStateRequest) -> ServiceState: Read,
        get_service_inputs(GetServiceInputsRequest) -> ServiceInputs: Read,
        // A repeat of an applied step is refused: callers must get the service's state.
        step_service(StepServiceRequest) -> StepServiceResponse: Write,
    }
    AccessServiceClient {
        get_caller(GetCallerRequest) -> Caller: Read,
        get_person(GetPersonRequest) -> Person: Read,
        list_bindings(ListBindingsRequest) -> ListBindingsResponse: Read,
        // A late repeat might undo what another admin revoked.
        grant_role(GrantRoleRequest) -> GrantRoleResponse: Write,
        revoke_role(RevokeRoleRequest) -> RevokeRoleResponse: IdempotentWrite,
        explain_access(ExplainAccessRequest) -> AccessExplanation: Read,
        list_credentials(ListCredentialsRequest) -> ListCredentialsResponse: Read,
        add_credential(AddCredentialRequest) -> Credential: IdempotentWrite,
        revoke_credentials(RevokeCredentialsRequest) -> RevokeCredentialsResponse: IdempotentWrite,
        erase_personal_data(ErasePersonalDataRequest) -> Erasure: LongWrite,
    }
    AuditServiceClient {
        list_audit_entries(crate::v1::ListAuditEntriesRequest) -> crate::v1::ListAuditEntriesResponse: Search,
    }
    ClusterAdminClient {
        get_cluster_status(GetClusterStatusRequest) -> ClusterStatus: Read,
        list_local_replicas(ListLocalReplicasRequest) -> ListLocalReplicasResponse: Read,
        list_local_actors(ListLocalActorsRequest) -> ListLocalActorsResponse: Read,
        get_node_report(GetNodeReportRequest) -> NodeReport: Read,
        back_up_shard(BackUpShardRequest) -> Streaming<BackUpShardResponse>: Read,
        list_backup_files(crate::v1::ListBackupFilesRequest) -> crate::v1::ListBackupFilesResponse: Search,
        read_backup_file(crate::v1::ReadBackupFileRequest) -> Streaming<crate::v1::ReadBackupFileResponse>: Search,
        confirm_restore(crate::v1::ConfirmRestoreRequest) -> crate::v1::Restore: IdempotentWrite,
        note_backup(NoteBackupRequest) -> NoteBackupResponse: IdempotentWrite,
        remove_node(RemoveNodeRequest) -> RemoveNodeResponse: IdempotentWrite,
        declare_node_lost(DeclareNodeLostRequest) -> DeclareNodeLostResponse: IdempotentWrite,
        drain_node(DrainNodeRequest) -> DrainNodeResponse: IdempotentWrite,
    }
}
