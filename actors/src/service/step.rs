//! Turns the decisions of a service into a step, the request that commits them to the shard.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::{Change, Decisions, DesiredChange, NewRecord, Twins, Value};
use kvarter_trace::{Span, SpanKind};

use crate::message::{self, PatchDesired};
use crate::twins::decide::accept_desired;
use crate::{Catalog, Kind};

/// Begins the trace of a step of `{district}/{service}`, if the sampler chooses it.
pub(super) fn start_span(service: &str) -> Span {
    let span = Span::entry("service step", SpanKind::Internal, "");
    span.set("kvarter.service", service);
    span
}

/// Removes the decisions that the catalog's kinds cannot store. During an upgrade, the cluster still has the kinds of
/// the older release. `name` is that of the service's twin.
pub(super) fn fit_to_catalog(decisions: &mut Decisions, name: &str, service: &Kind, catalog: &Catalog) {
    decisions.metrics.retain(|metric, _| service.attribute_named(metric).is_some());
    if let Some(metrics) = decisions.doubted.get_mut(name) {
        metrics.retain(|(metric, _)| service.attribute_named(metric).is_some());
    }
    let unknown = decisions.records.extract_if(.., |record| catalog.current(record.kind).is_none());
    let unknown: BTreeSet<String> = unknown.map(|record| record.name).collect();
    decisions.desired.retain(|change| !unknown.contains(&change.twin));
}

/// Removes the desired values that the devices' shards would refuse from `changes`, and returns the reasons. Checking
/// here reports invalid values even for a service that only gives advice, whose values are never sent to those shards.
pub(super) fn remove_invalid(changes: &mut Vec<DesiredChange>, twins: &dyn Twins, catalog: &Catalog) -> Vec<String> {
    let refusal = |one: &DesiredChange| {
        let Change::Set { value, .. } = &one.change else { return None };
        let kind = catalog.kind(twins.identity(twins.find(&one.twin)?).kind)?;
        let reason = accept_desired(kind, &named(&one.attribute, value), &one.twin).err()?;
        Some(format!("{}: {reason}", one.twin))
    };
    let mut refusals = Vec::new();
    changes.retain(|one| refusal(one).map(|text| refusals.push(text)).is_none());
    refusals
}

/// Builds a step that contains only these changes. Consecutive changes of one twin are combined, so that they are
/// applied atomically.
pub(super) fn with_desired(changes: impl IntoIterator<Item = DesiredChange>) -> message::StepService {
    let mut step = message::StepService::default();
    for DesiredChange { twin, attribute, change } in changes {
        match change {
            Change::Set { value, hold } => {
                let for_ms = hold.map_or(0, |hold| u64::try_from(hold.as_millis()).unwrap_or(u64::MAX));
                patch_of(&mut step.wishes, twin, for_ms).set.push(named(&attribute, &value));
            }
            Change::SetSafeState(value) => patch_of(&mut step.safe_states, twin, 0).set.push(named(&attribute, &value)),
            Change::Release => patch_of(&mut step.releases, twin, 0).clear.push(attribute),
        }
    }
    step
}

/// Returns the last patch if it is for the same twin and has the same duration, and otherwise appends a new one.
fn patch_of(patches: &mut Vec<PatchDesired>, name: String, for_ms: u64) -> &mut PatchDesired {
    if patches.last().is_none_or(|last| last.name != name || last.for_ms != for_ms) {
        patches.push(PatchDesired { name, for_ms, ..Default::default() });
    }
    patches.last_mut().expect("there is one")
}

pub(super) fn registrations(records: Vec<NewRecord>) -> Vec<message::DeviceRegistration> {
    let registration = |NewRecord { name, kind, location, labels }| message::DeviceRegistration {
        name,
        kind: kind.to_owned(),
        location: location.map(Into::into),
        labels,
        ..Default::default()
    };
    records.into_iter().map(registration).collect()
}

pub(super) fn derived(
    twins: impl IntoIterator<Item = (String, Vec<(&'static str, Value)>)>,
) -> Vec<message::DeviceFigures> {
    let of_twin = |(name, values): (String, Vec<(&str, Value)>)| message::DeviceFigures {
        name,
        figures: values.iter().map(|(attribute, value)| named(attribute, value)).collect(),
    };
    twins.into_iter().map(of_twin).collect()
}

pub(super) fn metrics(metrics: &BTreeMap<&'static str, Value>) -> Vec<message::NamedValue> {
    metrics.iter().map(|(name, value)| named(name, value)).collect()
}

pub(super) fn named(name: &str, value: &Value) -> message::NamedValue {
    message::NamedValue { name: name.to_owned(), value: Some(value.to_message()), ..Default::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::ListedTwins;

    #[test]
    fn values_that_other_shards_would_refuse_are_removed_and_named() {
        let catalog = Catalog::built_in();
        let lamp = [message::Twin { name: "a/lamp".into(), kind: "luminaire".into(), ..Default::default() }];
        let set = |(attribute, value): (&str, Value)| DesiredChange {
            twin: "a/lamp".into(),
            attribute: attribute.into(),
            change: Change::Set { value, hold: None },
        };
        let valid = ("minimumLevel", Value::Number(10.0));
        let mut changes =
            [("dimmingLevel", "bright".into()), ("brightness", Value::Number(1.0)), valid.clone()].map(set).to_vec();
        let refusals = remove_invalid(&mut changes, &ListedTwins::new(&lamp, &catalog, "city/waste"), &catalog);
        assert_eq!(changes, [set(valid)]);
        assert_eq!(
            refusals,
            ["a/lamp: `dimmingLevel`: wrong type", "a/lamp: a luminaire has no attribute `brightness`"]
        );
    }
}
