//! The alarm condition for a district in which a person must choose the price of electricity.

use kvarter_control::kinds::District;
use kvarter_control::{DistrictPrice, Kind as _};

use super::rules::KindRules;
use crate::kind::Kind;
use crate::message::Condition;
use crate::service::{DistrictTwins, price_members};
use crate::twins::state::TwinRef;

/// Delay before the alarm is raised, since a person who adds a price needs a moment to make the choice.
const LASTING_S: u32 = 60;

pub(super) fn is_district(kind: &Kind) -> bool {
    kind.name == District::NAME
}

/// Returns the alarm condition for the record of a district that has several prices and no choice, or whose chosen price
/// is gone. Returns `None` for other records.
pub(super) fn not_chosen(rules: &KindRules<'_>, record: TwinRef<'_>) -> Option<Condition> {
    let name = record.name();
    if !is_district(rules.kind) || name != DistrictPrice::record_name(name) {
        return None;
    }
    let members = price_members(record.state, name);
    let twins = DistrictTwins { state: record.state, catalog: rules.catalog, service: name, members: &members };
    let text = DistrictPrice::of(&twins, name).request_for_choice(name)?;
    Some(Condition { lasting_s: LASTING_S, ..Condition::new("price_not_chosen", "medium", name, &text) })
}
