//! Checks a write to the record of an on-call rota.

use kvarter_control::kinds::rota::{DUTY_PLAN, STATUS};
use kvarter_schedule::rota::{DutyPlan, RECORD_PREFIX, Rota};

use super::{RecordContext, RecordWrite};

pub(super) fn check(write: &RecordWrite<'_>, ctx: RecordContext<'_>) -> Result<(), String> {
    if !write.name.starts_with(RECORD_PREFIX) {
        return Err(format!("the name of a rota's record begins with `{RECORD_PREFIX}`"));
    }
    write.check_is_lasting("a rota")?;
    for name in [STATUS.key.name, DUTY_PLAN.key.name] {
        if write.resulting(name).is_none() {
            return Err(format!("a rota needs its `{name}`: see `kvarter rota --help`"));
        }
    }
    if write.value(DUTY_PLAN.key.name).is_some() {
        let plan = write.text(DUTY_PLAN.key.name);
        Rota::read(&DutyPlan::parse(plan)?, ctx.catalog.calendar())?;
    }
    Ok(())
}
