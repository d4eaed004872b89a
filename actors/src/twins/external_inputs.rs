//! Checks the inputs (sensor values) of services that run outside the cluster, in the same way as for built-in
//! services. Pure.
//!
//! An external service calls [`read`] to get its inputs before it decides. When the service commits its decisions, the
//! shard checks the inputs again with a [`Guard`]. So the checks also apply to a service that never calls `read`.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::{WorkOrder, work_order};
use kvarter_control::{Inspection, Kind as _, ResultSources, Time, TwinId, Twins, Value};
use kvarter_conventions::DeviceId;
use prost::Message as _;

use crate::kind::{Attribute, Class, Kind, Mode};
use crate::message::{self, Failure};
use crate::service::{DistrictTwins, shortened};
use crate::twins::doubts::Trust;
use crate::twins::setting;
use crate::{AttributeNumber, Catalog, DeviceNumber, ShardState, TwinRef};

/// Maximum size of a response. Clients accept messages of 4 MiB, and the names become longer in the public API.
const ANSWER_BYTES_MAX: usize = 2 << 20;

/// Restricts one step (batch of decisions) of an external service: devices whose inputs failed their checks must not be
/// controlled. The default restricts nothing.
#[derive(Default)]
pub(crate) struct Guard {
    /// The devices that the service must leave to their local control, by name. Each is listed with the attributes for
    /// which the service still has desired values.
    released: BTreeMap<String, Vec<String>>,
    /// Updates to the data that the shard stores for this service about each device. The input checks use that data to
    /// track devices that deviate from their desired values.
    pub(crate) items: Vec<message::ServiceItem>,
    /// New texts for the service's status attributes `fallback` and `problem`. They combine the findings of the input
    /// checks with any text that the service itself reported.
    texts: Vec<(AttributeNumber, Value)>,
    distrust: Distrust,
}

/// Where an external service lacks the inputs for its results.
#[derive(Default)]
struct Distrust {
    /// The devices that are released for a failed input, and those whose measured inputs have all failed.
    devices: BTreeSet<TwinId>,
    /// The kinds of which the service reads measurements.
    measured_kinds: BTreeSet<String>,
    /// A required input has failed on all devices, or all measurements have.
    is_total: bool,
    /// The devices that have lost a measured input, with the time of the last loss.
    losses: BTreeMap<TwinId, Time>,
    /// When an input was last lost on all devices, if it still is.
    loss_everywhere: Option<Time>,
}

impl Distrust {
    /// `devices` are those that are released for a failed input.
    fn new(twins: &DistrictTwins<'_>, service: &Kind, mut devices: BTreeSet<TwinId>, now: Time) -> Self {
        let are_all_released = |kind: &str| {
            let ids = twins.of_kind(kind);
            !ids.is_empty() && ids.iter().all(|id| devices.contains(id))
        };
        let lacks_required = service.inputs.iter().any(|input| input.required && are_all_released(&input.kind));
        let sources = ResultSources::declared(twins, &service.inputs);
        let measured_kinds: BTreeSet<String> =
            twins.members.keys().filter(|kind| sources.include_kind(kind)).cloned().collect();
        let mut losses = BTreeMap::new();
        for id in measured_kinds.iter().flat_map(|kind| twins.of_kind(kind)) {
            if sources.failure_on(twins, id, now).is_some() {
                devices.insert(id);
            } else if let Some((_, _, time)) = sources.last_loss_on(twins, id, now) {
                losses.insert(id, time);
            }
        }
        let is_total = lacks_required || sources.have_all_failed(twins, now);
        Self { devices, measured_kinds, is_total, losses, loss_everywhere: sources.last_loss_everywhere(twins, now) }
    }
}

impl Guard {
    pub(crate) fn new(
        state: &ShardState,
        catalog: &Catalog,
        kind: &Kind,
        step: &message::StepService,
        mode: Mode,
    ) -> Self {
        let members = members(state, kind, &step.name);
        let twins = DistrictTwins { state, catalog, service: &step.name, members: &members };
        let clock = Time(state.time().0);
        let now = input_time(clock, step.replay_us);
        let mut inspection = Inspection::new(&twins, &kind.inputs, &step.name, now);
        // A device that ignores its orders still measures, so this comes before the check of obedience.
        let distrust = Distrust::new(&twins, kind, inspection.released.clone(), now);
        let items = check_obedience(&mut inspection, &twins, kind, now);

        let own_text = |attribute: &Attribute| {
            let metric = step.figures.iter().find(|metric| metric.name == attribute.name)?;
            let value = Value::from_message(metric.value.as_ref()?)?;
            value.text().filter(|text| !text.is_empty()).map(str::to_owned)
        };
        let mut texts = Vec::new();
        if let Some(attribute) = kind.fallback_attribute() {
            texts.push((attribute.number, inspection.fallback(&step.name, own_text(attribute), &[]).as_str().into()));
        }
        if let Some(attribute) = kind.problem_attribute() {
            let mut problems = Vec::from_iter(own_text(attribute));
            if mode == Mode::Automatic {
                problems.extend(inspection.problems(&step.name, clock));
            }
            texts.push((attribute.number, shortened(problems.join("; ")).as_str().into()));
        }

        let with_attributes = |id: &TwinId| {
            let attributes = twins.steered_attributes(*id).into_iter().map(str::to_owned);
            (twins.identity(*id).name.to_owned(), attributes.collect())
        };
        Self { released: inspection.released.iter().map(with_attributes).collect(), items, texts, distrust }
    }

    /// How far `service` can trust the inputs of the results that it has on a device, or on its own twin.
    pub(crate) fn trust(&self, twin: TwinRef<'_>, service: &str) -> Trust {
        let Distrust { devices, measured_kinds, is_total, losses, loss_everywhere } = &self.distrust;
        let id = TwinId(twin.number().0);
        let is_measured = measured_kinds.contains(twin.kind());
        if devices.contains(&id) || twin.exclusion(service).is_some() || *is_total && !is_measured {
            return Trust::Lost;
        }
        let loss = if is_measured { losses.get(&id).copied() } else { *loss_everywhere };
        loss.map_or(Trust::Full, |since| Trust::Partial { since })
    }

    /// Refuses a desired value or a command for a device that the input checks have released to its local control.
    pub(crate) fn check(&self, device: &str) -> Result<(), Failure> {
        if self.released.contains_key(device) {
            let text = format!("`{device}` is released to its local control: see the service's `fallback`");
            return Err(Failure::new(message::FailureReason::Held, text));
        }
        Ok(())
    }

    /// The names of the devices that the service must leave to their local control, as a result of the input checks.
    pub(crate) fn released(&self) -> impl Iterator<Item = &str> {
        self.released.keys().map(String::as_str)
    }

    /// Returns patches that end the service's desired values on the devices that it must no longer control.
    pub(crate) fn releases(&self) -> impl Iterator<Item = message::PatchDesired> {
        let steered = self.released.iter().filter(|(_, attributes)| !attributes.is_empty());
        steered.map(|(name, clear)| message::PatchDesired {
            name: name.clone(),
            clear: clear.clone(),
            ..Default::default()
        })
    }

    /// Sets the status attributes `fallback` and `problem` in the `metrics` that a service reports, so that they
    /// include the findings of the input checks.
    pub(crate) fn explain(&self, metrics: &mut Vec<(AttributeNumber, Value)>) {
        metrics.retain(|(attribute, _)| self.texts.iter().all(|(replaced, _)| replaced != attribute));
        metrics.extend(self.texts.iter().cloned());
    }
}

/// Refuses to withdraw a work order whose device is out of service. The service sees no measurements of that device,
/// which does not show that the fault is over.
pub(crate) fn check_withdrawal(
    state: &ShardState,
    catalog: &Catalog,
    patch: &message::PatchDesired,
) -> Result<(), Failure> {
    let (status, withdrawn) = work_order::STATUS.with(work_order::Status::Withdrawn);
    let withdraws = |named: &message::NamedValue| named.name == status && named.value == Some(withdrawn.to_message());
    if !patch.set.iter().any(withdraws) {
        return Ok(());
    }
    let order = state.device_named(&patch.name).filter(|twin| twin.kind() == WorkOrder::NAME);
    let device = order.and_then(|order| order.target(catalog.kind(WorkOrder::NAME)?, work_order::DEVICE.key.name));
    device.and_then(|name| state.device_named(&name)).map_or(Ok(()), TwinRef::check_in_service)
}

/// Returns a service's mode, settings and trusted inputs, and which devices are released to their local control or out
/// of service.
pub(crate) fn read(
    state: &ShardState,
    catalog: &Catalog,
    clock: Timestamp,
    request: &message::ReadTrustedInputs,
) -> Result<message::TrustedInputsRead, Failure> {
    let kind = catalog.current(&request.kind).filter(|kind| kind.class == Class::Service);
    let kind = kind.ok_or_else(|| Failure::invalid("kind", format!("`{}` is not a service kind", request.kind)))?;
    let members = members(state, kind, &request.name);
    let twins = DistrictTwins { state, catalog, service: &request.name, members: &members };
    let now = input_time(Time(clock.0), request.replay_us);
    let mut inspection = Inspection::new(&twins, &kind.inputs, &request.name, now);
    check_obedience(&mut inspection, &twins, kind, now);
    let trusted_twin = |id: TwinId| {
        let identity = twins.identity(id);
        let inputs = kind.inputs.iter().filter(|input| input.kind == identity.kind);
        // An attribute may have become personal after it was declared as an input.
        let attribute = |name: &str| catalog.kind(identity.kind)?.attribute_named(name);
        let inputs = inputs.filter(|input| !attribute(&input.attribute).is_some_and(Attribute::is_personal));
        let values = inputs.filter_map(|input| {
            let value = Some(input.trusted_value(&twins, id, now)?.to_message());
            Some(message::NamedValue { name: input.attribute.clone(), value, ..Default::default() })
        });
        message::TrustedTwin {
            name: identity.name.to_owned(),
            kind: identity.kind.to_owned(),
            values: values.collect(),
            is_released: inspection.released.contains(&id),
            id: DeviceId::to_message(state.id_of(DeviceNumber(id.0))),
        }
    };
    let ids = members.values().flatten().map(|number| TwinId(number.0));
    // Ignore a twin of another kind under the service's name: its attributes have other meanings, and may be personal.
    let own = state.device_named(&request.name).filter(|twin| twin.kind() == kind.name);
    let value_of = |name: &str| {
        // Before its first step, a service has no twin that could inherit the town's values.
        let inherited = if own.is_none() { catalog.town().inherited(&kind.name, &request.name, name) } else { None };
        inherited.or_else(|| setting::value(kind, own, name)).cloned()
    };
    let mode = value_of(Mode::ATTRIBUTE);
    let answer = message::TrustedInputsRead {
        twins: ids.map(trusted_twin).collect(),
        mode: Mode::named(mode.as_ref().map(Value::as_ref)).name().to_owned(),
        settings: settings(kind, value_of),
        out_of_service: out_of_service(state, catalog, &request.name),
    };
    if answer.encoded_len() > ANSWER_BYTES_MAX {
        let text = format!(
            "the inputs of `{}` have more than {ANSWER_BYTES_MAX} bytes: declare fewer, or divide the district",
            request.name
        );
        return Err(Failure::invalid("kind", text));
    }
    Ok(answer)
}

/// The names of the devices in the district of `service` that are out of service. They are of any kind, since the
/// service can follow the readings of all.
fn out_of_service(state: &ShardState, catalog: &Catalog, service: &str) -> Vec<String> {
    let kinds = catalog.kinds().filter(|kind| kind.class == Class::Device);
    let devices = kinds.flat_map(|kind| state.of_kind_beside(&kind.name, service));
    devices.filter(|twin| twin.is_out_of_service()).map(|twin| twin.name().to_owned()).collect()
}

fn settings(kind: &Kind, value_of: impl Fn(&str) -> Option<Value>) -> Vec<message::NamedValue> {
    let writable = kind.attributes.iter().filter(|attribute| attribute.writable && attribute.name != Mode::ATTRIBUTE);
    let with_value = |attribute: &Attribute| {
        let value = Some(value_of(&attribute.name)?.to_message());
        Some(message::NamedValue { name: attribute.name.clone(), value, ..Default::default() })
    };
    writable.filter_map(with_value).collect()
}

/// Returns the time against which the age of a service's inputs is measured. That is `clock`, or `replay_us` if the
/// service is replaying recorded data, but never later than `clock`.
fn input_time(clock: Time, replay_us: Option<i64>) -> Time {
    replay_us.map_or(clock, |replay_us| Time(replay_us.clamp(0, clock.0.max(0))))
}

/// The devices in the service's district of those kinds that its inputs name.
fn members(state: &ShardState, kind: &Kind, service: &str) -> BTreeMap<String, BTreeSet<DeviceNumber>> {
    let mut members = BTreeMap::new();
    for kind in kinds_seen_by(kind) {
        let numbers = || state.of_kind_beside(kind, service).map(|twin| twin.number()).collect();
        members.entry(kind.to_owned()).or_insert_with(numbers);
    }
    members
}

/// The kinds of a service's inputs, and the kinds of the devices that return to local control when an input fails. A
/// kind may appear several times.
pub(crate) fn kinds_seen_by(service: &Kind) -> impl Iterator<Item = &str> {
    service.inputs.iter().flat_map(|input| {
        let released = input.releases.iter().map(|entry| entry.split_once('.').map_or(&**entry, |(kind, _)| kind));
        released.chain((!input.setting).then_some(&*input.kind))
    })
}

/// Releases the devices that ignore their desired values. Returns the service's per-device data (items) that this has
/// changed.
fn check_obedience<'a>(
    inspection: &mut Inspection<'a>,
    twins: &'a DistrictTwins<'_>,
    kind: &'a Kind,
    now: Time,
) -> Vec<message::ServiceItem> {
    let stored = |id: TwinId| twins.state.item(twins.service, DeviceNumber(id.0)).map_or(&[][..], |item| &item[..]);
    let changed = inspection.check_external_obedience(&kind.inputs, now, stored);
    let items = changed.into_iter().map(|(id, item)| message::ServiceItem { device: id.0, value: item.into() });
    items.collect()
}
