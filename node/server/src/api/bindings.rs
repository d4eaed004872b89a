//! ConnectorService: the bindings of devices to connectors. A device's shard decides and stores its binding. This module
//! adds what needs a view of several shards: the client of a connector, the other users of a sensor or a point, and
//! the device that an address means.

mod lookup;
mod points;
mod sensors;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use kvarter_access::{Scope, Subject};
use kvarter_actors::message::{
    self, BindingAction, ChangeBindings, ConnectorBinding, ConnectorStatus, Failure, NamedBinding,
};
use kvarter_actors::version::SAFE_DEFAULTS_VERSION;
use kvarter_actors::{connector_denial, may_read_new_connector};
use kvarter_api::v1::connector_service_server::ConnectorService;
use kvarter_api::v1::{
    BindDevicesRequest, BindingOutcome, BindingOutcomes, BindingRevision, BindingState, ClaimDevicesRequest,
    ConfirmPlantsRequest, DeclareMissingInputsRequest, DeclarePointsRequest, DeviceAddress, DeviceInputs, DevicePlant,
    FindDevicesRequest, FindDevicesResponse, FindSensorsRequest, FindSensorsResponse, GetBindingRevisionRequest,
    RecordPlantsRequest, YieldDevicesRequest,
};
use kvarter_cluster::ShardId;
use kvarter_conventions::{DeviceName, SENSOR_CHECK_PERIOD};
use kvarter_records::Kind as _;
use kvarter_records::kinds::Connector;
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::twin::plant_from_public;
use crate::api::twins::batch;
use crate::api::{ask, name, status};
use crate::audit::Outcome;

/// Maximum number of devices or ids in one request.
const DEVICES_MAX: usize = 1_000;
/// A shard that takes longer to state its revision is left out, so that it does not hide the changes in the others.
const REVISION_DEADLINE: Duration = Duration::from_secs(1);

/// A device, and what a request states about its binding.
type Asked = (DeviceName, ConnectorBinding);

pub(crate) struct Connectors;

#[tonic::async_trait]
impl ConnectorService for Connectors {
    async fn bind_devices(&self, request: Request<BindDevicesRequest>) -> Result<Response<BindingOutcomes>, Status> {
        let (caller, request) = Caller::of(request)?;
        let BindDevicesRequest { devices, connector, client, confirmed, dry_run } = request;
        let has_levels = devices.iter().any(|device| !device.address_parts.is_empty());
        if has_levels && !caller.catalog().knows(SAFE_DEFAULTS_VERSION) {
            return Err(status::limit(
                caller.catalog().refusal("stating the levels of a topic", SAFE_DEFAULTS_VERSION),
            ));
        }
        let (mut owner, status) = owner_named(&caller, &connector).await?;
        if !client.is_empty() {
            owner.client = parse_client(&client)?;
        }
        let asked = |device: DeviceAddress| {
            let address = device.address.trim().to_owned();
            let binding = ConnectorBinding { address, address_parts: device.address_parts, ..owner.clone() };
            Ok((name::parse_device(&device.device, "devices.device")?, binding))
        };
        let devices: Vec<Asked> = devices.into_iter().map(asked).collect::<Result<_, Status>>()?;
        sensors::check_are_free(&caller, &devices).await?;
        let new_connector = status.into();
        let template = ChangeBindings { confirmed, dry_run, new_connector, ..request_to(BindingAction::Bind) };
        let awaits_connector = !dry_run && readdresses_connected(&caller, &devices).await?;
        let outcomes = change(&caller, devices, template).await?;
        // An order that the caller gives next must not go to the old address, which may be another plant's by then.
        if awaits_connector {
            tokio::time::sleep(SENSOR_CHECK_PERIOD).await;
        }
        Ok(Response::new(BindingOutcomes { outcomes, is_unknown_connector: status == ConnectorStatus::Unknown }))
    }

    async fn claim_devices(&self, request: Request<ClaimDevicesRequest>) -> Result<Response<BindingOutcomes>, Status> {
        let (caller, request) = Caller::of(request)?;
        let own = ConnectorBinding {
            protocol: request.protocol,
            expected_delay_s: request.expected_delay_s,
            ..named(&request.connector)?
        };
        let asked = |device: DeviceAddress| {
            let DeviceAddress { device, address, address_parts, address_district, address_label } = device;
            let binding = ConnectorBinding { address, address_parts, address_district, address_label, ..own.clone() };
            Ok((name::parse_device(&device, "devices.device")?, binding))
        };
        let devices = request.devices.into_iter().map(asked).collect::<Result<_, Status>>()?;
        change(&caller, devices, request_to(BindingAction::Claim)).await.map(response)
    }

    async fn yield_devices(&self, request: Request<YieldDevicesRequest>) -> Result<Response<BindingOutcomes>, Status> {
        let (caller, request) = Caller::of(request)?;
        let own = named(&request.connector)?;
        let names = name::parse_distinct_devices(&request.names, "names")?;
        let devices = names.into_iter().map(|name| (name, own.clone())).collect();
        change(&caller, devices, request_to(BindingAction::Yield)).await.map(response)
    }

    async fn declare_points(
        &self,
        request: Request<DeclarePointsRequest>,
    ) -> Result<Response<BindingOutcomes>, Status> {
        let (caller, request) = Caller::of(request)?;
        points::declare(&caller, request).await.map(response)
    }

    async fn declare_missing_inputs(
        &self,
        request: Request<DeclareMissingInputsRequest>,
    ) -> Result<Response<BindingOutcomes>, Status> {
        let (caller, request) = Caller::of(request)?;
        let own = named(&request.connector)?;
        let asked = |device: DeviceInputs| {
            let binding = ConnectorBinding { missing_inputs: device.attributes, ..own.clone() };
            Ok((name::parse_device(&device.device, "devices.device")?, binding))
        };
        let devices = request.devices.into_iter().map(asked).collect::<Result<_, Status>>()?;
        change(&caller, devices, request_to(BindingAction::DeclareMissingInputs)).await.map(response)
    }

    async fn record_plants(&self, request: Request<RecordPlantsRequest>) -> Result<Response<BindingOutcomes>, Status> {
        let (caller, request) = Caller::of(request)?;
        let own = named(&request.connector)?;
        let asked = |DevicePlant { device, plant }: DevicePlant| {
            let binding = ConnectorBinding { plant: plant.map(plant_from_public), ..own.clone() };
            Ok((name::parse_device(&device, "devices.device")?, binding))
        };
        let devices = request.devices.into_iter().map(asked).collect::<Result<_, Status>>()?;
        change(&caller, devices, request_to(BindingAction::RecordPlants)).await.map(response)
    }

    async fn confirm_plants(
        &self,
        request: Request<ConfirmPlantsRequest>,
    ) -> Result<Response<BindingOutcomes>, Status> {
        let (caller, request) = Caller::of(request)?;
        let names = name::parse_distinct_devices(&request.names, "names")?;
        let devices = names.into_iter().map(|name| (name, ConnectorBinding::default())).collect();
        let template = ChangeBindings { confirmed: request.new_equipment, ..request_to(BindingAction::ConfirmPlants) };
        change(&caller, devices, template).await.map(response)
    }

    async fn get_binding_revision(
        &self,
        request: Request<GetBindingRevisionRequest>,
    ) -> Result<Response<BindingRevision>, Status> {
        let (caller, _) = Caller::of(request)?;
        let caller = caller.with_deadline(REVISION_DEADLINE);
        let read = async |shard: ShardId| {
            let read = caller.ask(shard, message::ReadBindingRevision {}).await.ok()?;
            Some((shard.0, read.revision))
        };
        let shards = join_all(caller.shards().into_iter().map(read)).await.into_iter().flatten().collect();
        Ok(Response::new(BindingRevision { has_bindings: true, shards }))
    }

    async fn find_devices(
        &self,
        request: Request<FindDevicesRequest>,
    ) -> Result<Response<FindDevicesResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let addresses = lookup::find(&caller, request).await?;
        Ok(Response::new(FindDevicesResponse { addresses }))
    }

    async fn find_sensors(
        &self,
        request: Request<FindSensorsRequest>,
    ) -> Result<Response<FindSensorsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let sensors = sensors::find(&caller, &request.ids).await?;
        Ok(Response::new(FindSensorsResponse { sensors }))
    }
}

/// Whether one of the devices is connected, and is to get another address.
async fn readdresses_connected(caller: &Caller, devices: &[Asked]) -> Result<bool, Status> {
    let addressed = || devices.iter().filter(|(_, asked)| !asked.address.is_empty());
    let (twins, _) = batch::read(caller, &Vec::from_iter(addressed().map(|(name, _)| name.clone())), None).await?;
    Ok(addressed().any(|(name, asked)| {
        let binding = twins.get(&name.short()).filter(|twin| twin.connected).and_then(|twin| twin.binding.as_ref());
        binding.is_some_and(|present| present.address != asked.address)
    }))
}

fn request_to(action: BindingAction) -> ChangeBindings {
    ChangeBindings { action: action.into(), ..ChangeBindings::default() }
}

fn response(outcomes: Vec<BindingOutcome>) -> Response<BindingOutcomes> {
    Response::new(BindingOutcomes { outcomes, is_unknown_connector: false })
}

fn named(connector: &str) -> Result<ConnectorBinding, Status> {
    let connector = name::parse_device(connector, "connector")?.short();
    Ok(ConnectorBinding { connector, ..ConnectorBinding::default() })
}

fn parse_client(typed: &str) -> Result<String, Status> {
    match Subject::parse(typed) {
        Ok(client @ Subject::Client(_)) => Ok(client.to_string()),
        _ => Err(status::invalid("client", "write a client, such as `client:pumps`")),
    }
}

/// Returns the connector that a person means by `typed`, with the client that runs it, and its status. A
/// connector's twin is bound to that connector, and may have another name, for example after a move.
///
/// Fails unless the caller may read that twin, because a binding reaches all equipment behind the connector.
async fn owner_named(caller: &Caller, typed: &str) -> Result<(ConnectorBinding, ConnectorStatus), Status> {
    if typed.is_empty() {
        return Ok((ConnectorBinding::default(), ConnectorStatus::Ready));
    }
    let name = name::parse_device(typed, "connector")?;
    let (twins, _) = batch::read(caller, std::slice::from_ref(&name), None).await?;
    let mut own_twins: Vec<_> = twins.into_values().filter(|twin| twin.kind == Connector::NAME).collect();
    if own_twins.is_empty() {
        own_twins = twins_of_connector(caller, &name).await?;
    }
    if own_twins.is_empty() {
        check_may_await(caller, &name).await?;
    }
    let owner = match own_twins.iter().find_map(|twin| twin.binding.as_deref()) {
        Some(binding) => ConnectorBinding { protocol: binding.protocol.clone(), ..binding.owner() },
        None => named(typed)?,
    };
    Ok((owner, status_of(&own_twins)))
}

/// Checks that the caller, which sees no twin of `connector`, will see it when the connector has started.
async fn check_may_await(caller: &Caller, connector: &DeviceName) -> Result<(), Status> {
    // The twin may also have moved out of the caller's scope.
    if may_read_new_connector(caller.rights(), &connector.short())
        && twins_of_connector(&caller.as_reader_of(Scope::default()), connector).await?.is_empty()
    {
        return Ok(());
    }
    Err(status::of_failure(&connector_denial(&connector.short())))
}

/// Lists the connector's own twins that `reader` may read.
async fn twins_of_connector(reader: &Caller, connector: &DeviceName) -> Result<Vec<message::Twin>, Status> {
    let filter = Some(Box::new(message::TwinFilter { connector: connector.short(), ..Default::default() }));
    let list = message::ListTwins { kind: Connector::NAME.to_owned(), filter, ..Default::default() };
    let lists = reader.shards().into_iter().map(|shard| reader.all_twins(shard, list.clone()));
    Ok(try_join_all(lists).await?.concat())
}

fn status_of(own_twins: &[message::Twin]) -> ConnectorStatus {
    match own_twins.iter().find(|twin| twin.connected).map(message::Twin::hand_back) {
        Some(message::HandBack::Impossible) => ConnectorStatus::CannotHandBack,
        Some(_) => ConnectorStatus::Ready,
        None if own_twins.is_empty() => ConnectorStatus::Unknown,
        None => ConnectorStatus::Stopped,
    }
}

/// Sends the `devices` to their shards in copies of `template`, and returns their outcomes in order.
async fn change(caller: &Caller, devices: Vec<Asked>, template: ChangeBindings) -> Result<Vec<BindingOutcome>, Status> {
    status::check_count("devices", devices.len(), DEVICES_MAX, "devices")?;
    let not_found = |(name, _): &Asked| message::BindingOutcome {
        state: message::BindingState::Refused.into(),
        failure: Some(Failure::device_not_found(&name.short())),
        warning: String::new(),
    };
    let mut outcomes: Vec<_> = devices.iter().map(not_found).collect();
    let mut by_district = BTreeMap::<&str, Vec<usize>>::new();
    for (index, (name, _)) in devices.iter().enumerate() {
        by_district.entry(name.district()).or_default().push(index);
    }
    let ask_district = async |(district, indexes): (&str, Vec<usize>)| {
        let Ok(shard) = caller.shard_of_devices_in(district).await else { return Ok(Vec::new()) };
        let named = |(name, binding): &Asked| NamedBinding { name: name.short(), binding: Some(binding.clone()) };
        let devices = indexes.iter().map(|index| named(&devices[*index])).collect();
        let changed = caller.ask(shard, ChangeBindings { devices, ..template.clone() }).await?;
        if changed.outcomes.len() != indexes.len() {
            return Err(ask::unexpected(shard));
        }
        Ok(Vec::from_iter(indexes.into_iter().zip(changed.outcomes)))
    };
    let mut asking = Vec::new();
    for district in by_district {
        asking.push(ask_district(district));
    }
    let answers = try_join_all(asking).await?;
    for (index, outcome) in answers.into_iter().flatten() {
        outcomes[index] = outcome;
    }
    audit(caller, &template, &devices, &outcomes);
    let to_public = |((name, _), outcome): (&Asked, message::BindingOutcome)| BindingOutcome {
        device: name.to_string(),
        state: BindingState::try_from(outcome.state).unwrap_or_default().into(),
        error: outcome.failure.map(|failure| failure.message).unwrap_or_default(),
        warning: outcome.warning,
    };
    Ok(devices.iter().zip(outcomes).map(to_public).collect())
}

/// Records what a person has changed, and what anybody was denied. Connectors repeat their calls at each start.
fn audit(caller: &Caller, request: &ChangeBindings, devices: &[Asked], outcomes: &[message::BindingOutcome]) {
    let is_routine = request.dry_run
        || !matches!(request.action(), BindingAction::Bind | BindingAction::Yield | BindingAction::ConfirmPlants);
    let audited = caller.audit().items();
    for ((name, _), outcome) in devices.iter().zip(outcomes) {
        let outcome = match outcome.state() {
            _ if outcome.failure.as_ref().is_some_and(|failure| failure.is_denial) => Outcome::Denied,
            _ if is_routine => continue,
            message::BindingState::Done | message::BindingState::Waiting => Outcome::Done,
            _ => Outcome::Refused,
        };
        audited.note(name.as_str(), outcome);
    }
}

/// Lists the twins of the whole city that pass `filter`. Danger: this ignores the caller's rights.
async fn search(caller: &Caller, filter: message::TwinFilter) -> Result<Vec<message::Twin>, Status> {
    let reader = caller.as_reader_of(Scope::default());
    let list = message::ListTwins { filter: Some(Box::new(filter)), ..Default::default() };
    let lists = caller.shards().into_iter().map(|shard| reader.all_twins(shard, list.clone()));
    Ok(try_join_all(lists).await?.concat())
}
