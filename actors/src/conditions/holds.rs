//! Conditions for people's holds that ended early because the clocks jumped ahead.

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::DAY_US;

use crate::AttributeNumber;
use crate::kind::Kind;
use crate::message::Condition;
use crate::state::TwinRef;

/// The alarm ends after this time, or when a person sets the attribute again.
const SHOWN_US: i64 = DAY_US;

/// The conditions for a twin's holds that ended early. All holds of one attribute in one district share an alarm, whose
/// members are their devices.
pub(super) fn ended_early(kind: &Kind, twin: TwinRef<'_>, now: Timestamp) -> impl Iterator<Item = Condition> {
    let shown =
        twin.twin.expired_holds.early().filter(move |hold| now.0.saturating_sub(hold.found_early_us) < SHOWN_US);
    shown.filter_map(move |hold| {
        let attribute = &kind.attribute(AttributeNumber::from_message(hold.attribute)?)?.name;
        let cause = format!("{} {attribute}", district_of_short(twin.name()));
        let mut condition = Condition::new("hold_ended_early", "high", &cause, &text::holds_ended_early(attribute));
        condition.add_twin(twin);
        Some(condition)
    })
}
