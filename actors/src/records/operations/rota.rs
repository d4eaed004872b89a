//! Checks a write to the record of an on-call rota.

use kvarter_control::kinds::rota::{DUTY_PLAN, STATUS};
use kvarter_schedule::rota::{DutyPlan, RECORD_PREFIX, Rota};

use super::RecordWrite;
use crate::{Catalog, Priority};

pub(super) fn check(write: &RecordWrite<'_>, catalog: &Catalog) -> Result<(), String> {
    if !write.name.starts_with(RECORD_PREFIX) {
        return Err(format!("the name of a rota's record begins with `{RECORD_PREFIX}`"));
    }
    // Only one priority is allowed, since a value at another priority would hide later changes.
    if write.patch.is_some_and(|patch| patch.priority != Priority::Operator.to_message() || patch.for_ms > 0) {
        return Err("a rota is written with the priority `operator`, and without a hold time".to_owned());
    }
    for name in [STATUS.key.name, DUTY_PLAN.key.name] {
        let is_kept = !write.values.contains_key(name) && write.stored(name).is_some();
        if !is_kept && write.value(name).is_none() {
            return Err(format!("a rota needs its `{name}`: see `kvarter rota --help`"));
        }
    }
    if write.value(DUTY_PLAN.key.name).is_some() {
        let plan = write.text(DUTY_PLAN.key.name);
        Rota::read(&DutyPlan::parse(plan)?, catalog.calendar())?;
    }
    Ok(())
}
