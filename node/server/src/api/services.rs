//! ServiceSteps: the steps of services that run outside the cluster. They are the same as those of built-in services.

use std::collections::BTreeMap;

use kvarter_actors::{Catalog, message};
use kvarter_api::v1::service_steps_server::ServiceSteps;
use kvarter_api::v1::{
    Device, DeviceValues, GetServiceInputsRequest, GetServiceStateRequest, InputTwin, IssueCommandRequest, Position,
    RefusedWish, ServiceInputs, ServiceState, StepServiceRequest, StepServiceResponse, Value,
};
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceName;
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::{self, command, twin, value};
use crate::api::{name, status};

pub(crate) struct Services;

#[tonic::async_trait]
impl ServiceSteps for Services {
    async fn get_service_state(
        &self,
        request: Request<GetServiceStateRequest>,
    ) -> Result<Response<ServiceState>, Status> {
        let (caller, request) = Caller::of(request)?;
        let service = name::parse_device(&request.name, "name")?;
        let shard = caller.shard_of(service.district()).await?;
        let read = message::ReadService { name: service.short() };
        let message::ServiceRead { cursor, state } = caller.ask(shard, read).await?;
        let cursor = Some(conversion::position(shard, cursor.unwrap_or_default()));
        Ok(Response::new(ServiceState { cursor, state }))
    }

    async fn get_service_inputs(
        &self,
        request: Request<GetServiceInputsRequest>,
    ) -> Result<Response<ServiceInputs>, Status> {
        let (caller, request) = Caller::of(request)?;
        let service = name::parse_device(&request.name, "name")?;
        check_is_external(&caller.catalog(), &request.kind)?;
        let shard = caller.shard_of(service.district()).await?;
        let replay_us = request.replay_time.map(conversion::microseconds);
        let read = message::ReadTrustedInputs { name: service.short(), kind: request.kind, replay_us };
        let message::TrustedInputsRead { twins } = caller.ask(shard, read).await?;
        Ok(Response::new(ServiceInputs { twins: twins.into_iter().map(input_twin).collect() }))
    }

    async fn step_service(
        &self,
        request: Request<StepServiceRequest>,
    ) -> Result<Response<StepServiceResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let service = name::parse_device(&request.name, "name")?;
        let shard = caller.shard_of(service.district()).await?;
        let step = step(request, &service, shard, &caller.catalog())?;
        let devices =
            step.wishes.iter().map(|wishes| &wishes.name).chain(step.commands.iter().map(|order| &order.name));
        let devices = devices.chain(step.records.iter().map(|record| &record.name));
        let devices = devices.chain(step.derived.iter().map(|about| &about.name));
        let devices: Vec<String> = devices.map(|device| DeviceName::in_full(device)).collect();
        let message::ServiceStepTaken { steered, refused } = caller.ask(shard, step).await?;
        let refused = refused.into_iter().map(|part| RefusedWish {
            device: devices.get(part.place as usize).cloned().unwrap_or_default(),
            reason: part.failure.unwrap_or_default().message,
            attribute: part.attribute,
            transient: part.transient,
        });
        Ok(Response::new(StepServiceResponse { steered, refused: refused.collect() }))
    }
}

fn check_is_external(catalog: &Catalog, kind: &str) -> Result<(), Status> {
    if catalog.runs_inside(kind) {
        return Err(status::invalid("kind", format!("`{kind}` runs in the cluster itself")));
    }
    Ok(())
}

fn input_twin(twin: message::TrustedTwin) -> InputTwin {
    let values = twin.values.into_iter().filter_map(|named| Some((named.name, value::to_public(named.value?))));
    InputTwin {
        device: DeviceName::in_full(&twin.name),
        kind: twin.kind,
        values: values.collect(),
        released: twin.is_released,
    }
}

fn step(
    request: StepServiceRequest,
    service: &DeviceName,
    shard: ShardId,
    catalog: &Catalog,
) -> Result<message::StepService, Status> {
    check_is_external(catalog, &request.kind)?;
    let observed = request.observe_time.map(conversion::microseconds);
    if observed.is_none() && !(request.figures.is_empty() && request.derived.is_empty()) {
        return Err(status::invalid("observe_time", "is required with figures and derived values"));
    }
    let patch = |(device, set)| message::PatchDesired { name: device, set, ..Default::default() };
    let derived = |(name, figures)| message::DeviceFigures { name, figures };
    Ok(message::StepService {
        name: service.short(),
        kind: request.kind,
        expected: Some(position(request.expected, shard, "expected")?),
        cursor: Some(position(request.cursor, shard, "cursor")?),
        state: request.state,
        items: Vec::new(),
        wishes: of_devices(request.wishes, service, "wishes")?.into_iter().map(patch).collect(),
        commands: orders(request.commands, service)?,
        figures: values(request.figures, "figures")?,
        observed_us: observed.unwrap_or_default(),
        derived: of_devices(request.derived, service, "derived")?.into_iter().map(derived).collect(),
        records: records(request.records)?,
        replay_us: request.replay_time.map(conversion::microseconds),
        ..Default::default()
    })
}

fn position(position: Option<Position>, shard: ShardId, field: &str) -> Result<message::LogPosition, Status> {
    let position = position.ok_or_else(|| status::invalid(field, "is required"))?;
    if position.shard != shard.0 {
        return Err(status::invalid(
            field,
            format!("is of shard {}, but the service lives in {shard}", position.shard),
        ));
    }
    Ok(message::LogPosition { index: position.index, ordinal: position.ordinal })
}

fn values(values: BTreeMap<String, Value>, field: &str) -> Result<Vec<message::NamedValue>, Status> {
    let named = |(name, value)| {
        let value = Some(value::from_public(Some(value), &format!("{field}.{name}")).map_err(status::of_invalid)?);
        Ok(message::NamedValue { name, value, ..Default::default() })
    };
    values.into_iter().map(named).collect()
}

/// `{district}/{device}` and its values.
fn of_devices(
    devices: Vec<DeviceValues>,
    service: &DeviceName,
    field: &str,
) -> Result<Vec<(String, Vec<message::NamedValue>)>, Status> {
    let of_device = |(place, device): (usize, DeviceValues)| {
        let field = format!("{field}[{place}]");
        Ok((neighbour(&device.device, service, &format!("{field}.device"))?, values(device.values, &field)?))
    };
    devices.into_iter().enumerate().map(of_device).collect()
}

fn orders(orders: Vec<IssueCommandRequest>, service: &DeviceName) -> Result<Vec<message::IssueCommand>, Status> {
    let order = |(place, order): (usize, IssueCommandRequest)| {
        let field = |name: &str| format!("commands[{place}].{name}");
        Ok(message::IssueCommand {
            name: neighbour(&order.device, service, &field("device"))?,
            id: order.request_id,
            action: order.action,
            arguments: command::arguments_from_public(order.arguments, &field("arguments"))?,
            timeout_ms: command::timeout_from_public(order.timeout, &field("timeout"))?,
            priority: command::priority_from_public(order.priority, &field("priority"))?,
            hold_ms: None,
            is_undoable: false,
        })
    };
    orders.into_iter().enumerate().map(order).collect()
}

fn records(records: Vec<Device>) -> Result<Vec<message::DeviceRegistration>, Status> {
    let record = |(place, record)| Ok(twin::registration_from_public(record, &format!("records[{place}]"))?.1);
    records.into_iter().enumerate().map(record).collect()
}

/// The device `name`, which must be in the service's district, since others may be in other shards.
fn neighbour(name: &str, service: &DeviceName, field: &str) -> Result<String, Status> {
    let device = name::parse_device(name, field)?;
    if device.district() != service.district() {
        return Err(status::invalid(field, format!("is not in the service's district `{}`", service.district())));
    }
    Ok(device.short())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(change: fn(&mut StepServiceRequest)) -> String {
        let at = |index| Some(Position { shard: 3, index, ordinal: 0 });
        let mut request = StepServiceRequest {
            kind: "loud_reports".to_owned(),
            expected: at(4),
            cursor: at(9),
            observe_time: Some(prost_types::Timestamp { seconds: i64::MAX, nanos: i32::MAX }),
            ..StepServiceRequest::default()
        };
        change(&mut request);
        let service = DeviceName::new("yard", "loud-reports").expect("a name");
        step(request, &service, ShardId(3), &Catalog::built_in())
            .map_or_else(|status| status.message().to_owned(), |_| String::new())
    }

    #[test]
    fn a_step_is_of_its_own_service_district_and_shard() {
        assert_eq!(refusal(|_| {}), "", "whatever time it names");
        assert!(refusal(|step| step.kind = "lighting".to_owned()).starts_with("kind: "));
        assert!(
            refusal(|step| step.cursor = Some(Position { shard: 2, index: 9, ordinal: 0 })).starts_with("cursor: ")
        );
        let wish = |step: &mut StepServiceRequest| {
            let device = "districts/harbour/devices/lamp".to_owned();
            step.wishes = vec![DeviceValues { device, ..Default::default() }];
        };
        assert!(refusal(wish).starts_with("wishes[0].device: "));
    }
}
