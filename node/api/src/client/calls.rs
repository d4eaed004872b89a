//! The methods of the API: the response of each, and whether it can be repeated.

use futures::future::BoxFuture;
use tonic::{Request, Response, Status, Streaming};

use super::call::{Call, Repeat};
use crate::endpoints::transport::Transport;
use crate::{ANSWER_BYTES_MAX, ApiError, Client, v1};

macro_rules! calls {
    ($($module:ident::$client:ident { $($method:ident($request:ident) -> $answer:ty: $repeat:ident,)* })*) => {$($(
        impl Call for v1::$request {
            type Answer = $answer;
            const REPEAT: Repeat = Repeat::$repeat;
            const CLIENT_TYPE: &'static str = stringify!($client);
            const REQUEST_TYPE: &'static str = stringify!($request);

            fn put(transport: Transport, request: Request<Self>) -> BoxFuture<'static, Result<Response<$answer>, Status>> {
                let mut client = v1::$module::$client::new(transport).max_decoding_message_size(ANSWER_BYTES_MAX);
                Box::pin(async move { client.$method(request).await })
            }

            fn call<'a>(self, client: &'a Client, district: Option<&'a str>) -> BoxFuture<'a, Result<$answer, ApiError>> {
                Box::pin(client.call_with_retries(district, self))
            }
        }
    )*)*};
}

calls! {
    twin_service_client::TwinServiceClient {
        batch_register_devices(BatchRegisterDevicesRequest) -> v1::BatchRegisterDevicesResponse: IdempotentWrite,
        get_twin(GetTwinRequest) -> v1::GetTwinResponse: Read,
        batch_get_twins(BatchGetTwinsRequest) -> v1::BatchGetTwinsResponse: Read,
        list_twins(ListTwinsRequest) -> v1::ListTwinsResponse: Read,
        get_twin_history(GetTwinHistoryRequest) -> v1::TwinHistory: Search,
        // A late repeat might undo what another caller set ...
        patch_desired(PatchDesiredRequest) -> v1::PatchDesiredResponse: Write,
        // ... or retire a device that was registered again.
        retire_device(RetireDeviceRequest) -> v1::RetireDeviceResponse: Write,
    }
    connector_service_client::ConnectorServiceClient {
        // A late repeat might undo a colleague's step.
        bind_devices(BindDevicesRequest) -> v1::BindingOutcomes: Write,
        claim_devices(ClaimDevicesRequest) -> v1::BindingOutcomes: IdempotentWrite,
        yield_devices(YieldDevicesRequest) -> v1::BindingOutcomes: IdempotentWrite,
        declare_points(DeclarePointsRequest) -> v1::BindingOutcomes: IdempotentWrite,
        declare_missing_inputs(DeclareMissingInputsRequest) -> v1::BindingOutcomes: IdempotentWrite,
        record_plants(RecordPlantsRequest) -> v1::BindingOutcomes: IdempotentWrite,
        // A late repeat might end a newer override.
        confirm_plants(ConfirmPlantsRequest) -> v1::BindingOutcomes: Write,
        get_binding_revision(GetBindingRevisionRequest) -> v1::BindingRevision: Read,
        find_devices(FindDevicesRequest) -> v1::FindDevicesResponse: Read,
        find_sensors(FindSensorsRequest) -> v1::FindSensorsResponse: Read,
    }
    sensor_service_client::SensorServiceClient {
        exchange_sensor(ExchangeSensorRequest) -> v1::ExchangeSensorResponse: Write,
    }
    availability_service_client::AvailabilityServiceClient {
        // A late repeat might undo a colleague's step.
        take_out_of_service(TakeOutOfServiceRequest) -> v1::AvailabilityChange: Write,
        put_back_in_service(PutBackInServiceRequest) -> v1::AvailabilityChange: Write,
        set_exemption(SetExemptionRequest) -> v1::SetExemptionResponse: Write,
    }
    open_data_service_client::OpenDataServiceClient {
        list_published_twins(ListPublishedTwinsRequest) -> v1::ListTwinsResponse: Read,
        get_published_history(GetPublishedHistoryRequest) -> v1::TwinHistory: Search,
        batch_get_published_history(BatchGetPublishedHistoryRequest) -> v1::BatchGetPublishedHistoryResponse: LongSearch,
    }
    move_service_client::MoveServiceClient {
        move_devices(MoveDevicesRequest) -> v1::MoveDevicesResponse: SearchAndWrite,
        list_dependents(ListDependentsRequest) -> v1::ListDependentsResponse: Search,
        free_name(FreeNameRequest) -> v1::FreeNameResponse: Write,
    }
    history_service_client::HistoryServiceClient {
        read_history(ReadHistoryRequest) -> Streaming<v1::ReadHistoryResponse>: Read,
        get_summary_policy(GetSummaryPolicyRequest) -> v1::SummaryPolicy: Read,
        update_summary_policy(UpdateSummaryPolicyRequest) -> v1::SummaryPolicy: LongWrite,
    }
    command_service_client::CommandServiceClient {
        issue_command(IssueCommandRequest) -> v1::Command: IdempotentWrite,
        issue_commands(IssueCommandsRequest) -> Streaming<v1::IssueCommandsProgress>: IdempotentWrite,
        get_command(GetCommandRequest) -> v1::Command: Read,
        cancel_command(CancelCommandRequest) -> v1::Command: IdempotentWrite,
        watch_command(WatchCommandRequest) -> Streaming<v1::Command>: Read,
    }
    order_service_client::OrderServiceClient {
        preview_order(PreviewOrderRequest) -> v1::OrderPreview: Search,
        start_order(StartOrderRequest) -> v1::Order: IdempotentWrite,
        get_order(GetOrderRequest) -> v1::Order: Read,
        list_orders(ListOrdersRequest) -> v1::ListOrdersResponse: Read,
        halt_order(HaltOrderRequest) -> v1::Order: IdempotentWrite,
        undo_order(UndoOrderRequest) -> v1::Order: IdempotentWrite,
    }
    rota_service_client::RotaServiceClient {
        list_rotas(ListRotasRequest) -> v1::ListRotasResponse: Read,
        put_rota(PutRotaRequest) -> v1::PutRotaResponse: Write,
        remove_rota(RemoveRotaRequest) -> v1::RemoveRotaResponse: Write,
        route_alarm(RouteAlarmRequest) -> v1::RouteAlarmResponse: Read,
    }
    schedule_service_client::ScheduleServiceClient {
        put_schedule(PutScheduleRequest) -> v1::PutScheduleResponse: LongWrite,
        preview_schedule(PreviewScheduleRequest) -> v1::SchedulePreview: Search,
        get_schedule(GetScheduleRequest) -> v1::StoredSchedule: Read,
        list_schedules(ListSchedulesRequest) -> v1::ListSchedulesResponse: Read,
        pause_schedule(PauseScheduleRequest) -> v1::PauseScheduleResponse: IdempotentWrite,
        // A repeat would find it removed.
        remove_schedule(RemoveScheduleRequest) -> v1::RemoveScheduleResponse: Write,
    }
    formula_service_client::FormulaServiceClient {
        // A late repeat might undo a colleague's change.
        put_formula(PutFormulaRequest) -> v1::Formula: LongWrite,
        preview_formula(PreviewFormulaRequest) -> v1::FormulaPreview: Search,
        list_formulas(ListFormulasRequest) -> v1::ListFormulasResponse: Read,
        remove_formula(RemoveFormulaRequest) -> v1::RemoveFormulaResponse: Write,
        release_formula(ReleaseFormulaRequest) -> v1::Formula: Write,
        list_formula_inputs(ListFormulaInputsRequest) -> v1::ListFormulaInputsResponse: Search,
    }
    town_service_client::TownServiceClient {
        get_town_settings(GetTownSettingsRequest) -> v1::TownSettings: Read,
        // A late repeat might undo a colleague's change.
        update_town_settings(UpdateTownSettingsRequest) -> v1::TownSettings: LongWrite,
        update_calendar(UpdateCalendarRequest) -> v1::TownCalendar: Write,
        get_service_settings(GetServiceSettingsRequest) -> v1::ServiceSettings: Read,
    }
    trial_service_client::TrialServiceClient {
        start_trial(StartTrialRequest) -> v1::StartTrialResponse: SearchAndWrite,
        stop_trial(StopTrialRequest) -> v1::Trial: IdempotentWrite,
        get_trial(GetTrialRequest) -> v1::Trial: Read,
        list_trials(ListTrialsRequest) -> v1::ListTrialsResponse: Read,
    }
    import_service_client::ImportServiceClient {
        // History counts a repeated reading once.
        import_readings(ImportReadingsRequest) -> v1::ImportReadingsResponse: IdempotentWrite,
        extend_import(ExtendImportRequest) -> v1::ImportReadingsResponse: IdempotentWrite,
        list_imports(ListImportsRequest) -> v1::ListImportsResponse: Read,
        undo_import(UndoImportRequest) -> v1::UndoImportResponse: LongWrite,
        check_registrations(CheckRegistrationsRequest) -> v1::CheckRegistrationsResponse: Read,
    }
    feed_service_client::FeedServiceClient {
        subscribe(SubscribeRequest) -> Streaming<v1::FeedMessage>: Read,
    }
    map_service_client::MapServiceClient {
        watch_map(WatchMapRequest) -> Streaming<v1::MapUpdate>: Read,
    }
    page_service_client::PageServiceClient {
        open_page(OpenPageRequest) -> v1::OpenPageResponse: IdempotentWrite,
        // A repeat leaves a session whose link nobody has.
        create_personal_link(CreatePersonalLinkRequest) -> v1::PersonalLink: IdempotentWrite,
        log_out(LogOutRequest) -> v1::LogOutResponse: IdempotentWrite,
    }
    kind_service_client::KindServiceClient {
        get_kind(GetKindRequest) -> v1::Kind: Read,
        list_kinds(ListKindsRequest) -> v1::ListKindsResponse: Read,
        recognise_texts(RecogniseTextsRequest) -> v1::RecogniseTextsResponse: Read,
        put_kind(PutKindRequest) -> v1::Kind: IdempotentWrite,
        delete_kind(DeleteKindRequest) -> v1::DeleteKindResponse: IdempotentWrite,
    }
    service_steps_client::ServiceStepsClient {
        get_service_state(GetServiceStateRequest) -> v1::ServiceState: Read,
        get_service_inputs(GetServiceInputsRequest) -> v1::ServiceInputs: Read,
        // A repeat of an applied step is refused: callers must get the service's state.
        step_service(StepServiceRequest) -> v1::StepServiceResponse: Write,
    }
    service_results_client::ServiceResultsClient {
        check_inputs(CheckInputsRequest) -> v1::CheckInputsResponse: LongSearch,
        list_gains(ListGainsRequest) -> v1::ListGainsResponse: LongSearch,
    }
    warning_service_client::WarningServiceClient {
        list_warnings(ListWarningsRequest) -> v1::ListWarningsResponse: Read,
        prepare_warning(PrepareWarningRequest) -> v1::PreparedWarning: Read,
    }
    access_service_client::AccessServiceClient {
        get_caller(GetCallerRequest) -> v1::Caller: Read,
        get_person(GetPersonRequest) -> v1::Person: Read,
        list_bindings(ListBindingsRequest) -> v1::ListBindingsResponse: Read,
        // A late repeat might undo what another admin revoked.
        grant_role(GrantRoleRequest) -> v1::GrantRoleResponse: Write,
        revoke_role(RevokeRoleRequest) -> v1::RevokeRoleResponse: IdempotentWrite,
        explain_access(ExplainAccessRequest) -> v1::AccessExplanation: Read,
        list_credentials(ListCredentialsRequest) -> v1::ListCredentialsResponse: Read,
        add_credential(AddCredentialRequest) -> v1::Credential: IdempotentWrite,
        revoke_credentials(RevokeCredentialsRequest) -> v1::RevokeCredentialsResponse: IdempotentWrite,
        erase_personal_data(ErasePersonalDataRequest) -> v1::Erasure: LongWrite,
        declare_personal(DeclarePersonalRequest) -> v1::DeclarePersonalResponse: LongWrite,
        erase_readings(EraseReadingsRequest) -> v1::EraseReadingsResponse: LongWrite,
        disclose_personal_data(DisclosePersonalDataRequest) -> v1::Disclosure: Search,
    }
    audit_service_client::AuditServiceClient {
        list_audit_entries(ListAuditEntriesRequest) -> v1::ListAuditEntriesResponse: Search,
    }
    cluster_admin_client::ClusterAdminClient {
        get_cluster_status(GetClusterStatusRequest) -> v1::ClusterStatus: Read,
        list_local_replicas(ListLocalReplicasRequest) -> v1::ListLocalReplicasResponse: Read,
        list_local_actors(ListLocalActorsRequest) -> v1::ListLocalActorsResponse: Read,
        get_node_report(GetNodeReportRequest) -> v1::NodeReport: Read,
        back_up_shard(BackUpShardRequest) -> Streaming<v1::BackUpShardResponse>: Read,
        list_backup_files(ListBackupFilesRequest) -> v1::ListBackupFilesResponse: Search,
        read_backup_file(ReadBackupFileRequest) -> Streaming<v1::ReadBackupFileResponse>: Search,
        confirm_time(ConfirmTimeRequest) -> v1::ConfirmTimeResponse: IdempotentWrite,
        confirm_restore(ConfirmRestoreRequest) -> v1::Restore: IdempotentWrite,
        note_backup(NoteBackupRequest) -> v1::NoteBackupResponse: IdempotentWrite,
        confirm_backup_key(ConfirmBackupKeyRequest) -> v1::ConfirmBackupKeyResponse: IdempotentWrite,
        note_portal_store(NotePortalStoreRequest) -> v1::NotePortalStoreResponse: IdempotentWrite,
        remove_node(RemoveNodeRequest) -> v1::RemoveNodeResponse: IdempotentWrite,
        hold_upgrade(HoldUpgradeRequest) -> v1::HoldUpgradeResponse: IdempotentWrite,
        // It waits for the merge of the built-in kinds, which a repeat would restart.
        finish_upgrade(FinishUpgradeRequest) -> v1::FinishUpgradeResponse: LongWrite,
        declare_node_lost(DeclareNodeLostRequest) -> v1::DeclareNodeLostResponse: IdempotentWrite,
        rebuild_node(RebuildNodeRequest) -> v1::RebuildNodeResponse: IdempotentWrite,
        drain_node(DrainNodeRequest) -> v1::DrainNodeResponse: IdempotentWrite,
    }
}
