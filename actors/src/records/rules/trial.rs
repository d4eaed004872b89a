//! Checks a write to the record of a trial, an experiment that measures a service's savings. The plan is written once,
//! and afterwards people can only stop the trial.

use kvarter_access::{Permission, Rights, Target};
use kvarter_control::kinds::trial::{PLAN, STATUS, Status};
use kvarter_control::{Mode, Value};
use kvarter_conventions::last_part;
use kvarter_trial::{Counter, METERS_MAX, TrialPlan, record_name, service_of};

use super::{RecordContext, RecordWrite};
use crate::message::Failure;
use crate::records::trials;
use crate::twins::setting;
use crate::{Catalog, ShardState, TwinRef};

pub(super) fn check(write: &RecordWrite<'_>, ctx: RecordContext<'_>) -> Result<(), String> {
    write.check_is_lasting("a trial")?;
    write.check_writes_nothing_derived("a trial")?;
    let Some(record) = write.known else { return check_start(write, ctx.catalog, ctx.state) };
    let changes = |name: &str| write.resulting(name) != write.stored(name).map(Value::as_ref);
    if changes(PLAN.key.name) {
        return Err(format!("the plan of `{}` is fixed: stop the trial, and start another one", write.name));
    }
    if !changes(STATUS.key.name) {
        return Ok(());
    }
    if !trials::is_active(record) {
        return Err(format!("`{}` has ended, and cannot change: start another trial", write.name));
    }
    if write.text(STATUS.key.name) != Status::Stopped.name() {
        return Err("people can only stop a trial: see `kvarter trial stop`".to_owned());
    }
    Ok(())
}

fn check_start(write: &RecordWrite<'_>, catalog: &Catalog, state: &ShardState) -> Result<(), String> {
    if write.text(STATUS.key.name) != Status::Active.name() {
        return Err("a new trial has the status `active`: start it with `kvarter trial start`".to_owned());
    }
    let plan = TrialPlan::parse(write.text(PLAN.key.name)).map_err(|error| error.to_string())?;
    let service = plan.service.as_str();
    if service_of(write.name).is_none_or(|(own, _)| own != service) {
        return Err(format!("a trial of `{service}` has a name such as `{}`", record_name(service, 1)));
    }
    let twin = state.device_named(service).filter(|twin| catalog.runs_inside(twin.kind()));
    let Some(kind) = twin.and_then(|twin| catalog.kind(twin.kind())) else {
        return Err(format!("there is no built-in service `{service}`: see `kvarter service list`"));
    };
    if setting::mode(kind, twin) != Mode::Automatic {
        return Err(format!("a trial needs the mode `automatic`: set `{service}` to it first"));
    }
    if let Some(other) = trials::active_of(state, service) {
        return Err(format!("`{service}` is in the trial `{}`: wait for its end, or stop it", other.name()));
    }
    let mut count = 0;
    for counter in &plan.counters {
        count += count_meters(&plan, counter, catalog, state)?;
    }
    if count > METERS_MAX {
        return Err(format!("this trial would measure {count} counters, at most {METERS_MAX}: name fewer meters"));
    }
    Ok(())
}

fn count_meters(plan: &TrialPlan, counter: &Counter, catalog: &Catalog, state: &ShardState) -> Result<usize, String> {
    let Counter { kind, attribute, twins } = counter;
    let stored = catalog.kind(kind).and_then(|kind| kind.attribute_named(attribute));
    if stored.is_none_or(|stored| stored.unit != "KWH") {
        return Err(format!("a {kind} has no counter `{attribute}` in kWh: choose other meters"));
    }
    let found: Vec<&str> = trials::meters(state, plan, counter).map(|twin| last_part(twin.name())).collect();
    if let Some(name) = twins.iter().find(|name| !found.contains(&name.as_str())) {
        return Err(format!("the district has no {kind} `{name}`: choose other meters"));
    }
    if found.is_empty() {
        return Err(format!("the district has no {kind}: choose other meters"));
    }
    Ok(found.len())
}

/// Checks that the caller may configure the trial's service and read its meters, since a trial switches the service and
/// reveals the meter readings. An invalid name or plan passes here, because [`check`] refuses it.
pub(super) fn check_rights(write: &RecordWrite<'_>, rights: &Rights, state: &ShardState) -> Result<(), String> {
    let Some((service, _)) = service_of(write.name) else { return Ok(()) };
    let kind = last_part(&service).replace('-', "_");
    let may_configure = match state.device_named(&service) {
        Some(twin) => rights.allows(Permission::Configure, twin.access_target()),
        None => rights.allows(Permission::Configure, Target::without_labels(&service, &kind)),
    };
    if !may_configure {
        return Err(format!(
            "you lack the permission `configure` for `{service}`: that needs the role engineer or admin, with a scope \
             that contains it"
        ));
    }
    let Ok(plan) = TrialPlan::parse(write.text(PLAN.key.name)) else { return Ok(()) };
    let is_unreadable = |counter: &&Counter| {
        trials::meters(state, &plan, counter).any(|twin| !rights.allows(Permission::Read, twin.access_target()))
    };
    match plan.counters.iter().find(is_unreadable) {
        Some(counter) => Err(format!("you lack the permission `read` for meters of the kind `{}`", counter.kind)),
        None => Ok(()),
    }
}

/// Nobody may delete an unwelcome result.
pub(super) fn refusal_to_retire(trial: TwinRef<'_>) -> Failure {
    let text = format!("`{}` is a trial, and is kept for ten years: end it with `kvarter trial stop`", trial.name());
    Failure::invalid("name", text)
}
