//! The records of trials in a shard's state. A trial measures a service's savings by alternating the service with the
//! town's previous control. Plans and analysis are in [`kvarter_trial`].
//!
//! Attributes are read by their numbers, so that a running trial does not depend on the catalog.

use kvarter_control::AttributeKey;
use kvarter_control::kinds::trial::{PLAN, STATUS, Status};
use kvarter_trial::{Counter, KIND, TrialPlan, service_of};

use crate::{AttributeNumber, ShardState, TwinRef};

/// Whether the trial is neither finished nor stopped.
pub(crate) fn is_active(record: TwinRef<'_>) -> bool {
    text(record, STATUS.key) == Some(Status::Active.name())
}

pub(crate) fn plan(record: TwinRef<'_>) -> Option<TrialPlan> {
    TrialPlan::parse(text(record, PLAN.key)?).ok()
}

fn text(record: TwinRef<'_>, key: AttributeKey) -> Option<&str> {
    record.in_force(AttributeNumber::from_message(key.number)?)?.text()
}

/// Whether this twin stores a trial of the service `{district}/{service}`. A trial is an experiment that switches a
/// service on and off to measure what it saves.
pub(crate) fn is_of(record: TwinRef<'_>, service: &str) -> bool {
    service_of(record.name()).is_some_and(|(own, _)| own == service)
}

/// The active trial of `service`. A service has at most one.
pub(crate) fn active_of<'a>(state: &'a ShardState, service: &str) -> Option<TwinRef<'a>> {
    state.of_kind_beside(KIND, service).find(|record| is_active(*record) && is_of(*record, service))
}

/// Returns the twins that currently serve as meters for `counter`, an energy attribute that the trial's plan measures.
pub(crate) fn meters<'a>(
    state: &'a ShardState,
    plan: &'a TrialPlan,
    counter: &'a Counter,
) -> impl Iterator<Item = TwinRef<'a>> {
    state.of_kind_beside(&counter.kind, &plan.service).filter(move |twin| counter.selects(twin.name()))
}

/// The name by which a trial knows a meter: the one that the meter had when the trial's `record` was written.
pub(crate) fn meter_name<'a>(record: TwinRef<'_>, meter: TwinRef<'a>) -> &'a str {
    let former = meter.names_before_renames().find(|former| former.until_us > record.registered_us());
    former.map_or(meter.name(), |former| &former.name)
}
