//! The alarms that a device raises although it is out of service: its repair is overdue, or the hold that was kept for
//! the repair cannot reach it.

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;

use super::{connectors, holds, plants};
use crate::DesiredValue;
use crate::message::{ActiveAlarm, Condition};
use crate::twins::state::{ShardState, TwinRef};

const OVERDUE: &str = "repair_overdue";

/// The alarm rules that say that desired values do not reach a device, besides those of [`plants::is_unserved`].
const UNREACHED: [&str; 5] = [holds::UNDELIVERED, connectors::RULE, "offline", "station_offline", "quarantined"];

/// Returns the alarm condition for a device whose repair is overdue. Devices that were taken out of service together as
/// a station share one alarm.
pub(super) fn overdue(twin: TwinRef<'_>, now: Timestamp) -> Option<Condition> {
    if twin.out_of_service()?.expected_end_us > now.0 {
        return None;
    }
    let mut condition = Condition::of_twin(OVERDUE, "high", twin, text::REPAIR_OVERDUE);
    if let Some(station) = twin.station_under_repair().filter(|station| station != twin.name()) {
        condition.cause = station;
        condition.add_twin(twin);
    }
    Some(condition)
}

/// Whether an alarm is suspended because its device is out of service. It must not be cleared, since that would suggest
/// that the fault is over.
pub(super) fn is_suspended(alarm: &ActiveAlarm, state: &ShardState) -> bool {
    state.device_named(&alarm.cause).is_some_and(|twin| suspends(twin, &alarm.rule))
}

/// Whether `twin` is out of service, and therefore raises no alarm of `rule`.
pub(super) fn suspends(twin: TwinRef<'_>, rule: &str) -> bool {
    let is_unreached = UNREACHED.contains(&rule) || plants::is_unserved(rule);
    let is_raised = rule == OVERDUE || is_unreached && has_kept_hold(twin);
    twin.is_out_of_service() && !is_raised
}

pub(super) fn has_kept_hold(twin: TwinRef<'_>) -> bool {
    twin.desired_values().iter().any(DesiredValue::is_kept)
}
