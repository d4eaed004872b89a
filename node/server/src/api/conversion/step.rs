//! Converts the inputs and steps of services that run outside the cluster. A step is one batch of decisions that a
//! service commits. Used by the API and by replays.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_actors::{Catalog, ValueType, failed_step, message};
use kvarter_api::v1::{
    Device, DeviceAttributes, DeviceReason, DeviceValues, InputTwin, IssueCommandRequest, Position, ServiceInputs,
    StepGain, StepServiceRequest, Value,
};
use kvarter_cluster::ShardId;
use kvarter_control::{GAIN_METRICS, REASON, stored_reason};
use kvarter_conventions::DeviceName;
use tonic::Status;

use crate::api::conversion::{self, command, twin, value};
use crate::api::{name, status};

/// Default duration of the lease that makes one instance of an external service the active one. If that instance dies,
/// a standby that asks every few seconds takes over in less than 30 s.
const LEASE_DEFAULT: Duration = Duration::from_secs(20);
/// Maximum duration of an external service's lease. It is shorter than the time without activity after which a service
/// counts as failed.
const LEASE_MAX: Duration = Duration::from_secs(60);
const HOLDER_BYTES_MAX: usize = 128;

pub(crate) fn check_is_external(catalog: &Catalog, kind: &str) -> Result<(), Status> {
    if catalog.runs_inside(kind) {
        return Err(status::invalid("kind", format!("`{kind}` runs in the cluster itself")));
    }
    Ok(())
}

pub fn inputs_to_public(read: message::TrustedInputsRead) -> ServiceInputs {
    let values = |values: Vec<message::NamedValue>| {
        values.into_iter().filter_map(|named| Some((named.name, value::to_public(named.value?)))).collect()
    };
    let twin = |twin: message::TrustedTwin| InputTwin {
        device: DeviceName::in_full(&twin.name),
        kind: twin.kind,
        values: values(twin.values),
        released: twin.is_released,
        device_id: kvarter_conventions::DeviceId::to_public(twin.id),
    };
    ServiceInputs {
        twins: read.twins.into_iter().map(twin).collect(),
        mode: read.mode,
        settings: values(read.settings),
        out_of_service: read.out_of_service.iter().map(|name| DeviceName::in_full(name)).collect(),
    }
}

/// Validates and converts a step (one batch of decisions) of the external service `service`, which lives in `shard`.
pub fn step_from_public(
    request: StepServiceRequest,
    service: &DeviceName,
    shard: ShardId,
    catalog: &Catalog,
) -> Result<message::StepService, Status> {
    check_is_external(catalog, &request.kind)?;
    let StepServiceRequest { kind, holder, expected_step, .. } = request;
    if holder.len() > HOLDER_BYTES_MAX || holder.contains(char::is_control) {
        return Err(status::invalid("holder", format!("must be one line of at most {HOLDER_BYTES_MAX} bytes")));
    }
    if !request.failure.is_empty() {
        if holder.is_empty() {
            return Err(status::invalid("failure", "needs a `holder`"));
        }
        return Ok(message::StepService {
            holder,
            expected_step,
            ..failed_step(&service.short(), &kind, &request.failure)
        });
    }
    let mut derived = Vec::new();
    for (index, about) in request.derived.into_iter().enumerate() {
        let (name, metrics) = of_device(about, service, &format!("derived[{index}]"))?;
        derived.push(message::DeviceFigures { name, figures: metrics });
    }
    for (index, given) in request.reasons.into_iter().enumerate() {
        derived.push(reason(given, service, &kind, catalog, &format!("reasons[{index}]"))?);
    }
    let gains =
        request.gains.iter().map(|given| gain(given, service, &kind, catalog)).collect::<Result<Vec<_>, _>>()?;
    let observed = request.observe_time.map(conversion::microseconds);
    if observed.is_none() && !(request.figures.is_empty() && derived.is_empty() && gains.is_empty()) {
        return Err(status::invalid("observe_time", "is required with figures, derived values, reasons and a gain"));
    }
    Ok(message::StepService {
        name: service.short(),
        kind,
        expected: Some(position(request.expected, shard, "expected")?),
        cursor: Some(position(request.cursor, shard, "cursor")?),
        state: request.state,
        wishes: patches(request.wishes, service)?,
        releases: releases(request.releases, service)?,
        commands: orders(request.commands, service)?,
        figures: values(request.figures, "figures")?,
        observed_us: observed.unwrap_or_default(),
        derived,
        records: records(request.records)?,
        replay_us: request.replay_time.map(conversion::microseconds),
        holder,
        expected_step,
        lease_ms: lease_ms(request.lease_time)?,
        gains,
        ..Default::default()
    })
}

fn lease_ms(time: Option<prost_types::Duration>) -> Result<u32, Status> {
    let lease = time.map_or(Ok(LEASE_DEFAULT), Duration::try_from).ok().filter(|lease| *lease <= LEASE_MAX);
    let lease = lease.ok_or_else(|| status::invalid("lease_time", format!("is not between 0 and {LEASE_MAX:?}")))?;
    Ok(u32::try_from(lease.as_millis()).expect("at most a minute"))
}

/// Converts the reason that a service gives for a decision into a value of the device's attribute `reason`.
fn reason(
    given: DeviceReason,
    service: &DeviceName,
    kind: &str,
    catalog: &Catalog,
    field: &str,
) -> Result<message::DeviceFigures, Status> {
    let DeviceReason { device, code, arguments } = given;
    let template = catalog.kind(kind).and_then(|kind| kind.reasons.get(&code)?.values().next());
    let template =
        template.ok_or_else(|| status::invalid(field, format!("the kind `{kind}` has no reason `{code}`")))?;
    let arguments = values(arguments, field)?.into_iter();
    let arguments =
        arguments.filter_map(|it| Some((it.name, kvarter_control::Value::from_message(&it.value?)?))).collect();
    let stored = stored_reason(kind, &code, template, &arguments).map_err(|problem| status::invalid(field, problem))?;
    let metrics = values([(REASON.to_owned(), stored.as_str().into())].into(), field)?;
    Ok(message::DeviceFigures { name: neighbour(&device, service, &format!("{field}.device"))?, figures: metrics })
}

fn gain(gain: &StepGain, service: &DeviceName, kind: &str, catalog: &Catalog) -> Result<message::StepGain, Status> {
    let counted = catalog.kind(kind).filter(|kind| !kind.baseline.is_empty());
    let total = counted.and_then(|kind| kind.attribute_named(GAIN_METRICS[0]));
    if total.is_none_or(|total| total.value_type != ValueType::Number) {
        return Err(status::invalid(
            "gains",
            format!("the kind `{kind}` needs a `baseline`, and `gain` of the type number"),
        ));
    }
    let amounts = GAIN_METRICS.into_iter().zip([Some(gain.amount), gain.money_eur, gain.co2_kg]);
    let amounts: BTreeMap<_, _> = amounts.filter_map(|(name, amount)| Some((name.to_owned(), amount?))).collect();
    if amounts.values().any(|amount| !amount.is_finite()) {
        return Err(status::invalid("gains", "an amount is not finite"));
    }
    let device = if gain.device.is_empty() { String::new() } else { neighbour(&gain.device, service, "gains.device")? };
    Ok(message::StepGain { device, amounts })
}

fn patches(devices: Vec<DeviceValues>, service: &DeviceName) -> Result<Vec<message::PatchDesired>, Status> {
    let patch = |(index, device): (usize, DeviceValues)| {
        let field = format!("wishes[{index}]");
        let for_ms = twin::hold_time_from_public(device.hold_time, &format!("{field}.hold_time"))?;
        let (name, set) = of_device(device, service, &field)?;
        Ok(message::PatchDesired { name, set, for_ms, ..Default::default() })
    };
    devices.into_iter().enumerate().map(patch).collect()
}

fn releases(devices: Vec<DeviceAttributes>, service: &DeviceName) -> Result<Vec<message::PatchDesired>, Status> {
    let patch = |(index, release): (usize, DeviceAttributes)| {
        let name = neighbour(&release.device, service, &format!("releases[{index}].device"))?;
        Ok(message::PatchDesired { name, clear: release.attributes, ..Default::default() })
    };
    devices.into_iter().enumerate().map(patch).collect()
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

/// Returns the device's short name, `{district}/{device}`, and its converted values.
fn of_device(
    device: DeviceValues,
    service: &DeviceName,
    field: &str,
) -> Result<(String, Vec<message::NamedValue>), Status> {
    Ok((neighbour(&device.device, service, &format!("{field}.device"))?, values(device.values, field)?))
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

/// Returns the short name of the device `name`. The device must be in the service's district, since other districts may
/// be in other shards.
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
        step_from_public(request, &service, ShardId(3), &Catalog::built_in())
            .map_or_else(|status| status.message().to_owned(), |_| String::new())
    }

    #[test]
    fn an_invalid_step_is_refused_with_the_name_of_the_wrong_field() {
        assert_eq!(refusal(|_| {}), "", "whatever time it names");
        assert!(refusal(|step| step.kind = "lighting".to_owned()).starts_with("kind: "));
        assert!(
            refusal(|step| step.cursor = Some(Position { shard: 2, index: 9, ordinal: 0 })).starts_with("cursor: ")
        );
        let patch = |step: &mut StepServiceRequest| {
            let device = "districts/harbour/devices/lamp".to_owned();
            step.wishes = vec![DeviceValues { device, ..Default::default() }];
        };
        assert!(refusal(patch).starts_with("wishes[0].device: "));
        assert!(refusal(|step| step.gains = vec![StepGain::default()]).starts_with("gains: "));
        assert!(refusal(|step| step.reasons = vec![DeviceReason::default()]).starts_with("reasons[0]: "));
        assert!(refusal(|step| step.failure = "an error".to_owned()).starts_with("failure: "));
        assert!(refusal(|step| step.lease_time = Duration::from_secs(61).try_into().ok()).starts_with("lease_time: "));
    }
}
