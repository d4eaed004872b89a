//! Guards the inputs of services that run outside of the cluster, with the inspection that built-in services get. Pure.
//!
//! Such a service [`read`]s its inputs before it decides. The shard checks them again with the [`Guard`] of the step, so
//! the guards also hold for a program that does not ask.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_cluster::Timestamp;
use kvarter_control::{Inspection, Time, TwinId, Twins, Value};
use prost::Message as _;

use crate::kind::{Attribute, Class, Kind, Mode};
use crate::message::{self, Failure};
use crate::service::{DistrictTwins, shortened};
use crate::{AttributeNumber, Catalog, DeviceNumber, ShardState, TwinRef, setting};

/// Clients take messages of 4 MiB, and names are longer in the API.
const ANSWER_BYTES_MAX: usize = 2 << 20;

/// What the inputs of a service mean for one of its steps. The default changes nothing.
#[derive(Default)]
pub(crate) struct Guard {
    /// The devices that the step must not steer, by name, with the attributes for which the service has values.
    released: BTreeMap<String, Vec<String>>,
    /// The changed data about devices that deviate from their desired values.
    pub(crate) items: Vec<message::ServiceItem>,
    /// The values of `fallback` and `problem`. They include what the step reports in these attributes.
    texts: Vec<(AttributeNumber, Value)>,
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
        let (inspection, items) = inspect(&twins, kind, input_time(clock, step.replay_us));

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
        Self { released: inspection.released.iter().map(with_attributes).collect(), items, texts }
    }

    /// Refuses a desired value or a command for a released device.
    pub(crate) fn check(&self, device: &str) -> Result<(), Failure> {
        if self.released.contains_key(device) {
            let text = format!("`{device}` is released to its local control: see the service's `fallback`");
            return Err(Failure::new(message::FailureReason::Held, text));
        }
        Ok(())
    }

    /// The names of the devices that the step must not steer.
    pub(crate) fn released(&self) -> impl Iterator<Item = &str> {
        self.released.keys().map(String::as_str)
    }

    /// The service's desired values that end.
    pub(crate) fn releases(&self) -> impl Iterator<Item = message::PatchDesired> {
        let steered = self.released.iter().filter(|(_, attributes)| !attributes.is_empty());
        steered.map(|(name, clear)| message::PatchDesired {
            name: name.clone(),
            clear: clear.clone(),
            ..Default::default()
        })
    }

    /// Puts the reasons into the values that the service's twin gets.
    pub(crate) fn explain(&self, metrics: &mut Vec<(AttributeNumber, Value)>) {
        metrics.retain(|(attribute, _)| self.texts.iter().all(|(replaced, _)| replaced != attribute));
        metrics.extend(self.texts.iter().cloned());
    }
}

/// The mode, the settings and the trusted inputs of a service, and the released devices.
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
    let (inspection, _) = inspect(&twins, kind, now);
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
        }
    };
    let ids = members.values().flatten().map(|number| TwinId(number.0));
    // The attributes of a twin of another kind have other meanings, and may be personal.
    let own = state.device_named(&request.name).filter(|twin| twin.kind() == kind.name);
    let answer = message::TrustedInputsRead {
        twins: ids.map(trusted_twin).collect(),
        mode: setting::mode(kind, own).name().to_owned(),
        settings: settings(kind, own),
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

fn settings(kind: &Kind, service: Option<TwinRef<'_>>) -> Vec<message::NamedValue> {
    let writable = kind.attributes.iter().filter(|attribute| attribute.writable && attribute.name != Mode::ATTRIBUTE);
    let with_value = |attribute: &Attribute| {
        let value = Some(setting::value(kind, service, &attribute.name)?.to_message());
        Some(message::NamedValue { name: attribute.name.clone(), value, ..Default::default() })
    };
    writable.filter_map(with_value).collect()
}

/// The time at which ages are measured.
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

/// The kinds of a service's inputs, and of the devices that these release. A kind may come several times.
pub(crate) fn kinds_seen_by(service: &Kind) -> impl Iterator<Item = &str> {
    service.inputs.iter().flat_map(|input| {
        let released = input.releases.iter().map(|entry| entry.split_once('.').map_or(&**entry, |(kind, _)| kind));
        released.chain([&*input.kind])
    })
}

/// Also returns the items that have changed.
fn inspect<'a>(twins: &'a DistrictTwins<'_>, kind: &'a Kind, now: Time) -> (Inspection<'a>, Vec<message::ServiceItem>) {
    let mut inspection = Inspection::new(twins, &kind.inputs, now);
    let stored = |id: TwinId| twins.state.item(twins.service, DeviceNumber(id.0)).map_or(&[][..], |item| &item[..]);
    let changed = inspection.check_external_obedience(&kind.inputs, now, stored);
    let items = changed.into_iter().map(|(id, item)| message::ServiceItem { device: id.0, value: item.into() });
    (inspection, items.collect())
}
