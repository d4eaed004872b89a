//! The alarm condition for a schedule that cannot control its devices, as the scheduler has reported it.

use kvarter_control::kinds::schedule::PROBLEM;

use crate::kind::Kind;
use crate::message::Condition;
use crate::twins::state::TwinRef;

/// Delay before a schedule's problem raises an alarm. It covers a single implausible reading, and a schedule that is
/// created shortly before its devices.
const PROBLEM_DELAY_S: u32 = 60;

/// Returns the alarm condition for a schedule that reports a problem. Returns `None` for a schedule that works, and for
/// other records.
pub(super) fn problem(kind: &Kind, record: TwinRef<'_>) -> Option<Condition> {
    if !kind.is_schedule() {
        return None;
    }
    let reported = record.reported_attribute(kind.attribute_named(PROBLEM.key.name)?.number)?;
    let text = reported.value.text().filter(|text| !text.is_empty())?;
    Some(Condition { lasting_s: PROBLEM_DELAY_S, ..Condition::new("schedule_problem", "high", record.name(), text) })
}
