//! The public items that release 0.3.0 has added.
use kvarter_api::v1::{
    BindDevicesRequest, BindingOutcome, BindingOutcomes, BindingRevision, CheckRegistrationsResponse, ClusterStatus,
    Device, DeviceAddress, DeviceInputs, DevicePoints, Disclosure, Effect, FoundSensor, ListRotasResponse, NodeStatus,
    NotePortalStoreRequest, PutRotaResponse, Rota, RouteAlarmRequest, RouteAlarmResponse, ServiceSetting, TownCalendar,
    TownSettings, Twin, UpdateCalendarRequest, UpdateTownSettingsRequest,
};
use kvarter_api::{ApiError, Client, Deliveries, DeviceName, Gateway, HandBackOptions, without_drills};

use super::{any, is};

async fn bindings(client: &Client, connector: &DeviceName) {
    type Outcomes = Result<Vec<BindingOutcome>, ApiError>;
    is::<Result<BindingOutcomes, ApiError>>(client.bind_devices(any::<BindDevicesRequest>()).await);
    is::<Result<(), ApiError>>(client.check_may_bind_to(connector).await);
    is::<Outcomes>(client.claim_devices(connector, any::<&str>(), any::<u32>(), any::<&[DeviceAddress]>()).await);
    is::<Outcomes>(client.yield_devices(connector, any::<&[String]>()).await);
    is::<Outcomes>(client.declare_points(connector, any::<&[DevicePoints]>()).await);
    is::<Outcomes>(client.declare_missing_inputs(connector, any::<&[DeviceInputs]>()).await);
    is::<Result<BindingRevision, ApiError>>(client.binding_revision().await);
    is::<Result<Vec<FoundSensor>, ApiError>>(client.find_sensors(any::<&[String]>()).await);
    is::<Result<(Gateway, Deliveries), ApiError>>(
        Gateway::open_for_connector(client, any::<HandBackOptions>(), connector).await,
    );
}

async fn calls(client: &Client) {
    is::<Result<Disclosure, ApiError>>(client.disclose_personal_data(any::<&str>()).await);
    is::<Result<(), ApiError>>(client.rebuild_node(any::<u64>()).await);
    is::<Result<(), ApiError>>(client.note_portal_store(any::<NotePortalStoreRequest>()).await);
    is::<Result<CheckRegistrationsResponse, ApiError>>(client.check_registrations(any::<Vec<Device>>()).await);
    is::<Result<ListRotasResponse, ApiError>>(client.rotas_with_past(any::<u32>(), any::<u32>()).await);
    is::<Result<PutRotaResponse, ApiError>>(client.submit_rota(any::<Rota>(), any::<bool>()).await);
    is::<Result<RouteAlarmResponse, ApiError>>(client.route_alarm(any::<RouteAlarmRequest>()).await);
    is::<Result<TownSettings, ApiError>>(client.town_settings().await);
    is::<Result<TownSettings, ApiError>>(client.update_town_settings(any::<UpdateTownSettingsRequest>()).await);
    is::<Result<TownCalendar, ApiError>>(client.update_calendar(any::<UpdateCalendarRequest>()).await);
    is::<Result<Vec<ServiceSetting>, ApiError>>(client.service_settings(any::<&DeviceName>()).await);
    is::<Result<Vec<Twin>, ApiError>>(client.twins_with_ids(any::<&[String]>()).await);
}

fn others() {
    is::<Client>(Client::within_with_seed(any::<tonic::service::Routes>(), any::<Option<u64>>()));
    is::<bool>(Client::has_written(any::<&Client>()));
    is::<bool>(ClusterStatus::is_holding_back_orders(any::<&ClusterStatus>()));
    is::<bool>(NodeStatus::is_known_to_run(any::<&NodeStatus>()));
    is::<bool>(Twin::is_connected(any::<&Twin>()));
    is::<bool>(Twin::is_in_drill_district(any::<&Twin>()));
    is::<Vec<Twin>>(without_drills(any::<Vec<Twin>>()).collect());
    is::<ApiError>(ApiError::perhaps_applied(any::<ApiError>()));
    is::<ApiError>(ApiError::for_read(any::<ApiError>()));
    is::<[&str; 2]>([Effect::BOUND, Effect::OWN_TWIN]);
    Gateway::remove(any::<&Gateway>(), any::<&DeviceName>());
}
