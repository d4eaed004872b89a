//! The methods of `Client`, in alphabetical order.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use futures::StreamExt as _;
use kvarter_api::v1::{
    AccessExplanation, AddCredentialRequest, AvailabilityChange, BackUpShardResponse, BatchGetPublishedHistoryRequest,
    BatchRegisterDevicesRequest, BindDevicesRequest, BindingOutcome, BindingOutcomes, BindingRevision, Caller,
    CheckInputsRequest, CheckRegistrationsResponse, ClusterStatus, Command, Credential, Device, DeviceAddress,
    DeviceInputs, DevicePoints, DeviceRegistration, Disclosure, Effect, ErasePersonalDataRequest, Erasure,
    ExchangeSensorRequest, ExchangeSensorResponse, ExplainAccessRequest, ExtendImportRequest, FinishUpgradeResponse,
    FoundSensor, GetPublishedHistoryRequest, GetTwinHistoryRequest, GetTwinResponse, HistoryOutline, Import,
    ImportReadingsRequest, ImportReadingsResponse, InputCheck, IssueCommandRequest, IssueCommandsRequest, Kind,
    ListAuditEntriesRequest, ListAuditEntriesResponse, ListBackupFilesResponse, ListCredentialsResponse,
    ListGainsRequest, ListImportsRequest, ListImportsResponse, ListLocalActorsResponse, ListLocalReplicasResponse,
    ListOrdersRequest, ListOrdersResponse, ListPublishedTwinsRequest, ListRotasResponse, ListTwinsRequest,
    ListTwinsResponse, ListWarningsResponse, MapUpdate, MoveDevicesRequest, MoveDevicesResponse, NodeReport,
    NoteBackupRequest, NotePortalStoreRequest, Order, OrderPlan, OrderPreview, PatchDesiredRequest,
    PatchDesiredResponse, Person, PersonalLink, PrepareWarningRequest, PreparedWarning, PreviewScheduleRequest,
    PublishedHistory, PutBackInServiceRequest, PutRotaResponse, PutScheduleResponse, ReadBackupFileRequest,
    ReadBackupFileResponse, ReadHistoryRequest, RecognisedText, Restore, RetireDeviceResponse, RevokeRoleRequest,
    RoleBinding, Rota, RouteAlarmRequest, RouteAlarmResponse, Schedule, SchedulePreview, ServiceGains, ServiceSetting,
    ServiceState, StartOrderRequest, StartTrialRequest, StartTrialResponse, StepServiceRequest, StepServiceResponse,
    StoredSchedule, SubscribeRequest, SummaryPolicy, TakeOutOfServiceRequest, TownCalendar, TownSettings, Trial, Twin,
    TwinHistory, UndoImportRequest, UndoImportResponse, UpdateCalendarRequest, UpdateSummaryPolicyRequest,
    UpdateTownSettingsRequest,
};
use kvarter_api::{
    ApiError, Client, ClientConfig, ClusterClock, CommandName, CommandWatch, CommandWaves, ConnectError, DeviceName,
    DistrictName, HistoryStream, RefusedDevice, Subscription, TlsIdentity, TwinPages, TwinSelection,
};
use prost_types::Timestamp;
use tokio::sync::watch;
use tonic::Streaming;

use super::{any, is};

async fn methods(client: &Client) {
    is::<Result<Credential, ApiError>>(client.add_credential(any::<AddCredentialRequest>()).await);
    is::<Result<ListAuditEntriesResponse, ApiError>>(client.audit_entries(any::<ListAuditEntriesRequest>()).await);
    is::<Result<Streaming<BackUpShardResponse>, ApiError>>(
        client.back_up_shard(any::<u32>(), any::<Option<u64>>()).await,
    );
    is::<Result<ListBackupFilesResponse, ApiError>>(client.backup_files(any::<Option<u32>>()).await);
    is::<Result<BindingOutcomes, ApiError>>(client.bind_devices(any::<BindDevicesRequest>()).await);
    is::<Result<BindingRevision, ApiError>>(client.binding_revision().await);
    is::<Result<Vec<RoleBinding>, ApiError>>(client.bindings(any::<&str>()).await);
    is::<Result<Caller, ApiError>>(client.caller().await);
    is::<Result<Command, ApiError>>(client.cancel_command(any::<&CommandName>()).await);
    is::<Result<Vec<InputCheck>, ApiError>>(client.check_inputs(any::<CheckInputsRequest>()).await);
    is::<Result<(), ApiError>>(client.check_may_bind_to(any::<&DeviceName>()).await);
    is::<Result<CheckRegistrationsResponse, ApiError>>(client.check_registrations(any::<Vec<Device>>()).await);
    is::<Result<(), ApiError>>(client.check_rota(any::<Rota>()).await);
    is::<Result<Vec<BindingOutcome>, ApiError>>(
        client.claim_devices(any::<&DeviceName>(), any::<&str>(), any::<u32>(), any::<&[DeviceAddress]>()).await,
    );
    is::<&ClusterClock>(client.clock());
    is::<String>(client.cluster_id());
    is::<Result<ClusterStatus, ApiError>>(client.cluster_status().await);
    is::<Result<Command, ApiError>>(client.command(any::<&CommandName>()).await);
    is::<&ClientConfig>(client.config());
    is::<Result<Restore, ApiError>>(client.confirm_restore().await);
    is::<Result<(), ApiError>>(client.confirm_time(any::<SystemTime>()).await);
    is::<Result<ListCredentialsResponse, ApiError>>(client.credentials(any::<&str>()).await);
    is::<Result<Vec<BindingOutcome>, ApiError>>(
        client.declare_missing_inputs(any::<&DeviceName>(), any::<&[DeviceInputs]>()).await,
    );
    is::<Result<(), ApiError>>(client.declare_node_lost(any::<u64>()).await);
    is::<Result<Vec<BindingOutcome>, ApiError>>(
        client.declare_points(any::<&DeviceName>(), any::<&[DevicePoints]>()).await,
    );
    is::<Result<(), ApiError>>(client.delete_kind(any::<&str>()).await);
    is::<Result<Vec<Effect>, ApiError>>(client.dependents(any::<Vec<String>>()).await);
    is::<Result<Disclosure, ApiError>>(client.disclose_personal_data(any::<&str>()).await);
    is::<Result<(), ApiError>>(client.drain_node(any::<u64>(), any::<bool>()).await);
    is::<Result<Erasure, ApiError>>(client.erase(any::<ErasePersonalDataRequest>()).await);
    is::<Result<Erasure, ApiError>>(client.erase_personal_data(any::<&str>(), any::<bool>()).await);
    is::<Result<ExchangeSensorResponse, ApiError>>(client.exchange_sensor(any::<ExchangeSensorRequest>()).await);
    is::<Result<AccessExplanation, ApiError>>(client.explain_access(any::<ExplainAccessRequest>()).await);
    is::<Result<ImportReadingsResponse, ApiError>>(client.extend_import(any::<ExtendImportRequest>()).await);
    is::<Result<Vec<FoundSensor>, ApiError>>(client.find_sensors(any::<&[String]>()).await);
    is::<Result<FinishUpgradeResponse, ApiError>>(client.finish_upgrade().await);
    is::<Result<(), ApiError>>(client.free_name(any::<&DeviceName>()).await);
    is::<Result<Vec<ServiceGains>, ApiError>>(client.gains(any::<ListGainsRequest>()).await);
    client.gate_writes(any::<watch::Receiver<bool>>());
    is::<Result<bool, ApiError>>(client.grant_role(any::<RoleBinding>()).await);
    is::<Result<Order, ApiError>>(client.halt_order(any::<&DeviceName>()).await);
    is::<bool>(client.has_written());
    is::<Result<(), ApiError>>(client.hold_upgrade().await);
    is::<Result<ImportReadingsResponse, ApiError>>(client.import_readings(any::<ImportReadingsRequest>()).await);
    is::<Result<ListImportsResponse, ApiError>>(client.imports(any::<ListImportsRequest>()).await);
    is::<Result<Command, ApiError>>(client.issue_command(any::<IssueCommandRequest>()).await);
    is::<CommandWaves>(client.issue_commands(any::<IssueCommandsRequest>()));
    client.keep_to_town(any::<&str>());
    is::<Result<Kind, ApiError>>(client.kind(any::<&str>()).await);
    is::<Result<Vec<Kind>, ApiError>>(client.kinds().await);
    is::<Result<ListLocalActorsResponse, ApiError>>(client.local_actors().await);
    is::<Result<String, ApiError>>(client.local_language().await);
    is::<Result<ListLocalReplicasResponse, ApiError>>(client.local_replicas(any::<bool>()).await);
    is::<Result<(), ApiError>>(client.log_out().await);
    is::<Vec<String>>(client.members());
    is::<Result<MoveDevicesResponse, ApiError>>(client.move_devices(any::<MoveDevicesRequest>()).await);
    is::<Result<NodeReport, ApiError>>(client.node_report().await);
    is::<Result<(), ApiError>>(client.note_backup(any::<Timestamp>()).await);
    is::<Result<(), ApiError>>(client.note_backup_outcome(any::<NoteBackupRequest>()).await);
    is::<Result<(), ApiError>>(client.note_portal_store(any::<NotePortalStoreRequest>()).await);
    is::<Result<Client, ConnectError>>(client.only(any::<&str>()));
    is::<Result<String, ApiError>>(client.open_page(any::<bool>(), any::<Duration>()).await);
    is::<Result<Order, ApiError>>(client.order(any::<&DeviceName>()).await);
    is::<Result<ListOrdersResponse, ApiError>>(client.order_page(any::<ListOrdersRequest>()).await);
    is::<Result<PatchDesiredResponse, ApiError>>(client.patch_desired(any::<PatchDesiredRequest>()).await);
    is::<Result<(), ApiError>>(client.pause_schedule(any::<&str>(), any::<bool>()).await);
    is::<Result<Person, ApiError>>(client.person(any::<&str>()).await);
    is::<Result<PersonalLink, ApiError>>(client.personal_link(any::<&str>(), any::<Duration>()).await);
    is::<Result<PreparedWarning, ApiError>>(client.prepare_warning(any::<PrepareWarningRequest>()).await);
    is::<Result<OrderPreview, ApiError>>(client.preview_order(any::<OrderPlan>()).await);
    is::<Result<SchedulePreview, ApiError>>(client.preview_schedule(any::<PreviewScheduleRequest>()).await);
    is::<Result<Vec<PublishedHistory>, ApiError>>(
        client.published_histories(any::<BatchGetPublishedHistoryRequest>()).await,
    );
    is::<Result<TwinHistory, ApiError>>(client.published_history(any::<GetPublishedHistoryRequest>()).await);
    is::<Result<ListTwinsResponse, ApiError>>(client.published_twins(any::<ListPublishedTwinsRequest>()).await);
    is::<Result<AvailabilityChange, ApiError>>(client.put_back_in_service(any::<PutBackInServiceRequest>()).await);
    is::<Result<Kind, ApiError>>(client.put_kind(any::<Kind>()).await);
    is::<Result<(), ApiError>>(client.put_rota(any::<Rota>()).await);
    is::<Result<PutScheduleResponse, ApiError>>(client.put_schedule(any::<Schedule>()).await);
    is::<Result<Streaming<ReadBackupFileResponse>, ApiError>>(
        client.read_backup_file(any::<ReadBackupFileRequest>()).await,
    );
    is::<Result<(HistoryOutline, HistoryStream), ApiError>>(client.read_history(any::<ReadHistoryRequest>()).await);
    is::<Result<(), ApiError>>(client.rebuild_node(any::<u64>()).await);
    is::<Result<Vec<RecognisedText>, ApiError>>(client.recognise_texts(any::<Vec<String>>()).await);
    is::<String>(client.refusal_by_other_town().await);
    is::<Result<Vec<DeviceRegistration>, ApiError>>(client.register(any::<Vec<Device>>()).await);
    is::<Result<Result<usize, RefusedDevice>, ApiError>>(client.register_all(any::<Vec<Device>>()).await);
    is::<Result<Vec<DeviceRegistration>, ApiError>>(client.register_batch(any::<BatchRegisterDevicesRequest>()).await);
    is::<Result<Result<usize, RefusedDevice>, ApiError>>(client.register_unless_moved(any::<Vec<Device>>()).await);
    is::<Result<(), ApiError>>(client.remove_node(any::<u64>()).await);
    is::<Result<(), ApiError>>(client.remove_rota(any::<&str>()).await);
    is::<Result<(), ApiError>>(client.remove_schedule(any::<&str>()).await);
    is::<Result<(), ConnectError>>(client.renew(any::<TlsIdentity>()));
    is::<Result<RetireDeviceResponse, ApiError>>(client.retire(any::<&DeviceName>()).await);
    is::<Vec<(DeviceName, Result<bool, ApiError>)>>(client.retire_each(any::<Vec<DeviceName>>()).collect().await);
    is::<Result<Vec<Credential>, ApiError>>(client.revoke_credentials(any::<&str>(), any::<&str>()).await);
    is::<Result<Vec<RoleBinding>, ApiError>>(client.revoke_role(any::<RevokeRoleRequest>()).await);
    is::<Result<ListRotasResponse, ApiError>>(client.rotas(any::<u32>()).await);
    is::<Result<ListRotasResponse, ApiError>>(client.rotas_with_past(any::<u32>(), any::<u32>()).await);
    is::<Result<RouteAlarmResponse, ApiError>>(client.route_alarm(any::<RouteAlarmRequest>()).await);
    is::<Result<StoredSchedule, ApiError>>(client.schedule(any::<&str>()).await);
    is::<Result<Vec<StoredSchedule>, ApiError>>(client.schedules(any::<Option<&DistrictName>>()).await);
    is::<Client>(client.separate());
    is::<Result<Vec<ServiceSetting>, ApiError>>(client.service_settings(any::<&DeviceName>()).await);
    is::<Result<ServiceState, ApiError>>(client.service_state(any::<&DeviceName>()).await);
    is::<Result<Vec<Twin>, ApiError>>(client.services(any::<Option<&DistrictName>>(), any::<Duration>()).await);
    is::<Result<(), ApiError>>(client.set_exemption(any::<&DeviceName>(), any::<&str>(), any::<bool>()).await);
    is::<Result<Order, ApiError>>(client.start_order(any::<StartOrderRequest>()).await);
    is::<Result<StartTrialResponse, ApiError>>(client.start_trial(any::<StartTrialRequest>()).await);
    is::<Result<StepServiceResponse, ApiError>>(client.step_service(any::<StepServiceRequest>()).await);
    is::<Result<Trial, ApiError>>(client.stop_trial(any::<&str>()).await);
    is::<Result<Vec<Kind>, ApiError>>(client.stored_kinds().await);
    is::<Result<PutRotaResponse, ApiError>>(client.submit_rota(any::<Rota>(), any::<bool>()).await);
    is::<Result<Subscription, ApiError>>(client.subscribe(any::<SubscribeRequest>()).await);
    is::<Result<SummaryPolicy, ApiError>>(client.summary_policy().await);
    is::<Result<AvailabilityChange, ApiError>>(client.take_out_of_service(any::<TakeOutOfServiceRequest>()).await);
    is::<Result<Vec<Twin>, ApiError>>(client.town_services().await);
    is::<Result<TownSettings, ApiError>>(client.town_settings().await);
    is::<Result<Trial, ApiError>>(client.trial(any::<&str>()).await);
    is::<Result<Vec<Trial>, ApiError>>(client.trials(any::<Option<&DistrictName>>()).await);
    is::<Result<GetTwinResponse, ApiError>>(client.twin(any::<&DeviceName>(), any::<Duration>()).await);
    is::<Result<TwinHistory, ApiError>>(client.twin_history(any::<GetTwinHistoryRequest>()).await);
    is::<Result<ListTwinsResponse, ApiError>>(client.twin_page(any::<ListTwinsRequest>()).await);
    is::<TwinPages>(client.twins(any::<TwinSelection>()));
    is::<Result<BTreeMap<DeviceName, Twin>, ApiError>>(client.twins_following(any::<&[DeviceName]>()).await);
    is::<Result<BTreeMap<DeviceName, Twin>, ApiError>>(client.twins_following_all(any::<&[DeviceName]>()).await);
    is::<Result<Vec<Twin>, ApiError>>(client.twins_named(any::<&[DeviceName]>(), any::<Duration>()).await);
    is::<Result<Vec<Twin>, ApiError>>(client.twins_with_ids(any::<&[String]>()).await);
    is::<Result<Vec<Import>, ApiError>>(client.undo_import(any::<UndoImportRequest>()).await);
    is::<Result<UndoImportResponse, ApiError>>(client.undo_import_with_report(any::<UndoImportRequest>()).await);
    is::<Result<Order, ApiError>>(client.undo_order(any::<&DeviceName>()).await);
    is::<Result<TownCalendar, ApiError>>(client.update_calendar(any::<UpdateCalendarRequest>()).await);
    is::<Result<SummaryPolicy, ApiError>>(client.update_summary_policy(any::<UpdateSummaryPolicyRequest>()).await);
    is::<Result<TownSettings, ApiError>>(client.update_town_settings(any::<UpdateTownSettingsRequest>()).await);
    is::<Result<ListWarningsResponse, ApiError>>(client.warnings(any::<String>()).await);
    is::<CommandWatch>(client.watch_command(any::<&CommandName>()));
    is::<Result<Streaming<MapUpdate>, ApiError>>(client.watch_map().await);
    is::<Result<Vec<BindingOutcome>, ApiError>>(client.yield_devices(any::<&DeviceName>(), any::<&[String]>()).await);
}
