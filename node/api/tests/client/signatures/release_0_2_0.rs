//! The public items that release 0.2.0 has added.
use std::collections::BTreeMap;
use std::time::SystemTime;

use kvarter_api::v1::{
    AvailabilityChange, BatchGetPublishedHistoryRequest, BatchRegisterDevicesRequest, Device, DeviceRegistration,
    Effect, ErrorCause, ExchangeSensorRequest, ExchangeSensorResponse, FinishUpgradeResponse, HistoryOutline,
    ListRotasResponse, MoveDevicesRequest, MoveDevicesResponse, PublishedHistory, PutBackInServiceRequest,
    ReadHistoryRequest, ReadHistoryResponse, RecognisedText, Rota, ServiceState, StepServiceRequest,
    StepServiceResponse, SummaryPolicy, TakeOutOfServiceRequest, Twin, TwinHistory, UndoImportRequest,
    UndoImportResponse, UpdateSummaryPolicyRequest,
};
use kvarter_api::{
    ApiError, Client, ClusterClock, Deliveries, DesiredSetting, DeviceCommand, DeviceName, FieldViolation,
    HistoryStream, PUBLISHED_POINTS_MAX, ProfileError, RefusedDevice, Span, TIME_KEY, code_name,
};
use tonic::Code;

use super::{any, is};

async fn calls() {
    is::<Result<AvailabilityChange, ApiError>>(
        Client::take_out_of_service(any::<&Client>(), any::<TakeOutOfServiceRequest>()).await,
    );
    is::<Result<AvailabilityChange, ApiError>>(
        Client::put_back_in_service(any::<&Client>(), any::<PutBackInServiceRequest>()).await,
    );
    is::<Result<(), ApiError>>(
        Client::set_exemption(any::<&Client>(), any::<&DeviceName>(), any::<&str>(), any::<bool>()).await,
    );
    is::<Result<Result<usize, RefusedDevice>, ApiError>>(
        Client::register_unless_moved(any::<&Client>(), any::<Vec<Device>>()).await,
    );
    is::<Result<(), ApiError>>(Client::hold_upgrade(any::<&Client>()).await);
    is::<Result<FinishUpgradeResponse, ApiError>>(Client::finish_upgrade(any::<&Client>()).await);
    is::<Result<(), ApiError>>(Client::confirm_time(any::<&Client>(), any::<SystemTime>()).await);
    is::<Result<(HistoryOutline, HistoryStream), ApiError>>(
        Client::read_history(any::<&Client>(), any::<ReadHistoryRequest>()).await,
    );
    is::<Result<SummaryPolicy, ApiError>>(Client::summary_policy(any::<&Client>()).await);
    is::<Result<SummaryPolicy, ApiError>>(
        Client::update_summary_policy(any::<&Client>(), any::<UpdateSummaryPolicyRequest>()).await,
    );
    is::<Result<UndoImportResponse, ApiError>>(
        Client::undo_import_with_report(any::<&Client>(), any::<UndoImportRequest>()).await,
    );
    is::<Result<Vec<DeviceRegistration>, ApiError>>(
        Client::register_batch(any::<&Client>(), any::<BatchRegisterDevicesRequest>()).await,
    );
    is::<Result<Vec<RecognisedText>, ApiError>>(Client::recognise_texts(any::<&Client>(), any::<Vec<String>>()).await);
    is::<Result<MoveDevicesResponse, ApiError>>(
        Client::move_devices(any::<&Client>(), any::<MoveDevicesRequest>()).await,
    );
    is::<Result<Vec<Effect>, ApiError>>(Client::dependents(any::<&Client>(), any::<Vec<String>>()).await);
    is::<Result<(), ApiError>>(Client::free_name(any::<&Client>(), any::<&DeviceName>()).await);
    is::<Result<Vec<PublishedHistory>, ApiError>>(
        Client::published_histories(any::<&Client>(), any::<BatchGetPublishedHistoryRequest>()).await,
    );
    is::<Result<ListRotasResponse, ApiError>>(Client::rotas(any::<&Client>(), any::<u32>()).await);
    is::<Result<(), ApiError>>(Client::put_rota(any::<&Client>(), any::<Rota>()).await);
    is::<Result<(), ApiError>>(Client::check_rota(any::<&Client>(), any::<Rota>()).await);
    is::<Result<(), ApiError>>(Client::remove_rota(any::<&Client>(), any::<&str>()).await);
    is::<Result<ExchangeSensorResponse, ApiError>>(
        Client::exchange_sensor(any::<&Client>(), any::<ExchangeSensorRequest>()).await,
    );
    is::<Result<Vec<Twin>, ApiError>>(Client::town_services(any::<&Client>()).await);
    is::<Result<ServiceState, ApiError>>(Client::service_state(any::<&Client>(), any::<&DeviceName>()).await);
    is::<Result<StepServiceResponse, ApiError>>(
        Client::step_service(any::<&Client>(), any::<StepServiceRequest>()).await,
    );
    is::<Result<BTreeMap<DeviceName, Twin>, ApiError>>(
        Client::twins_following(any::<&Client>(), any::<&[DeviceName]>()).await,
    );
    is::<Result<BTreeMap<DeviceName, Twin>, ApiError>>(
        Client::twins_following_all(any::<&Client>(), any::<&[DeviceName]>()).await,
    );
}

async fn functions() {
    is::<Client>(Client::separate(any::<&Client>()));
    is::<Vec<String>>(Client::members(any::<&Client>()));
    is::<&ClusterClock>(Client::clock(any::<&Client>()));
    is::<SystemTime>(ClusterClock::now(any::<&ClusterClock>()));
    ClusterClock::keep_machine_time(any::<&ClusterClock>());
    is::<ClusterClock>(ClusterClock::clone(&ClusterClock::default()));
    is::<Result<Option<ReadHistoryResponse>, ApiError>>(HistoryStream::next(any::<&mut HistoryStream>()).await);
    TwinHistory::add_remarks(any::<&mut TwinHistory>(), any::<TwinHistory>());
    is::<Option<DeviceName>>(Twin::names(any::<&Twin>()).next());
    is::<bool>(Twin::is_in_drill_district(any::<&Twin>()));
    is::<Option<DeviceName>>(ApiError::moved_to(any::<&ApiError>()));
    is::<Option<ErrorCause>>(ApiError::error_cause(any::<&ApiError>()));
    is::<Option<DeviceName>>(FieldViolation::moved_to(any::<&FieldViolation>()));
    is::<Option<ErrorCause>>(FieldViolation::error_cause(any::<&FieldViolation>()));
    is::<bool>(ProfileError::is_about_dates(any::<&ProfileError>()));
    is::<Span>(Deliveries::take_span(any::<&mut Deliveries>()));
    is(Span::remote(any::<&str>()).around(async {}));
    is::<&'static str>(code_name(any::<Code>()));
    is::<usize>(PUBLISHED_POINTS_MAX);
    is::<&str>(TIME_KEY);
}

fn structs() {
    is::<String>(any::<DeviceCommand>().traceparent);
    is::<String>(any::<DesiredSetting>().traceparent);
}
