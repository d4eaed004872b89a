//! Alarm conditions for holds (desired values that a person has set) that cannot reach their device, or that expired too
//! early because the clocks jumped ahead.

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::DAY_US;

use super::rules::KindRules;
use crate::kind::{Class, Kind};
use crate::message::Condition;
use crate::twins::state::TwinRef;
use crate::twins::state::desired_values::Bound;
use crate::{Attribute, AttributeNumber};

pub(super) const RULE: &str = "hold_ended_early";
pub(super) const UNDELIVERED: &str = "hold_undelivered";

/// Delay before a hold without a gateway raises an alarm, since people may set a value before they start the gateway.
const UNDELIVERED_LASTING_S: u32 = 120;

/// How long the alarm about a desired value that expired too early lasts. It ends sooner if a person sets the attribute
/// again.
const SHOWN_US: i64 = DAY_US;

/// Returns an alarm condition for each desired value that a person set on `twin` and that expired too early because of
/// a clock jump. There is one alarm per district and attribute, which lists the affected devices.
pub(super) fn ended_early(kind: &Kind, twin: TwinRef<'_>, now: Timestamp) -> impl Iterator<Item = Condition> {
    let shown =
        twin.twin.expired_holds.early().filter(move |hold| now.0.saturating_sub(hold.found_early_us) < SHOWN_US);
    shown.filter_map(move |hold| {
        let attribute = &kind.attribute(AttributeNumber::from_message(hold.attribute)?)?.name;
        let cause = format!("{} {attribute}", district_of_short(twin.name()));
        let mut condition = Condition::new(RULE, "high", &cause, &text::holds_ended_early(attribute));
        condition.add_twin(twin);
        Some(condition)
    })
}

/// Returns the alarm condition for a person's hold on a device that no gateway serves. A device whose gateway is merely
/// disconnected is covered by the alarm about that gateway.
pub(super) fn undelivered(rules: &KindRules<'_>, twin: TwinRef<'_>) -> Option<Condition> {
    let attribute = unwatched(rules, twin)?;
    let (is_connected, _) = twin.connectivity();
    if is_connected {
        return None;
    }
    let condition = Condition::of_twin(UNDELIVERED, "high", twin, &text::hold_undelivered(&attribute.name));
    Some(Condition { lasting_s: UNDELIVERED_LASTING_S, ..condition })
}

/// The first attribute that a person holds, if no alarm about a lost gateway would cover the device.
pub(super) fn unwatched<'k>(rules: &KindRules<'k>, twin: TwinRef<'_>) -> Option<&'k Attribute> {
    let kind = rules.kind;
    let hold = twin.desired_values().iter().find(|it| it.is_order() && it.bound == Bound::Exact && it.steers(kind))?;
    let has_gateway = twin.session().is_some() || twin.awaits_gateway() && !twin.is_out_of_service();
    let is_watched = has_gateway && !twin.has_reported_only_properties(kind);
    if kind.class != Class::Device || is_watched || rules.lacks_gateway(twin) {
        return None;
    }
    kind.attribute(hold.attribute)
}
