//! Finds the records that staff have discarded: rejected reports and ideas, and what belonged to them.

use kvarter_control::Kind as _;
use kvarter_control::Value;
use kvarter_control::kinds::{WorkOrder, work_order};
use kvarter_conventions::citizens::DISCARDED;
use kvarter_conventions::last_part;

use crate::twins::setting;
use crate::{Catalog, DeviceNumber, ShardState, TwinRef};

/// Name prefix of the work orders that the `reports` service creates.
const REPORT_WORK_PREFIX: &str = "work-report-";

pub(crate) fn discarded<'a>(state: &'a ShardState, catalog: &Catalog, district: &str) -> Vec<TwinRef<'a>> {
    let mut records = with_status(state, catalog, district, WorkOrder::NAME, &["withdrawn"]);
    records.retain(|order| last_part(order.name()).starts_with(REPORT_WORK_PREFIX));
    for (kind, statuses) in DISCARDED {
        records.extend(with_status(state, catalog, district, kind, statuses));
    }
    records.retain(|record| record.twin.until_us.is_some());
    records
}

/// Returns the district's records of a built-in `kind` that have one of `statuses`. Returns none if operators have
/// defined their own kind with that name.
pub(crate) fn with_status<'a>(
    state: &'a ShardState,
    catalog: &Catalog,
    district: &str,
    kind: &str,
    statuses: &[&str],
) -> Vec<TwinRef<'a>> {
    let Some(kind) = catalog.kind(kind).filter(|_| !catalog.shadows_built_in(kind)) else { return Vec::new() };
    let has_status = |record: &TwinRef<'_>| {
        let status = setting::value(kind, Some(*record), work_order::STATUS.key.name).and_then(Value::text);
        status.is_some_and(|status| statuses.contains(&status))
    };
    state.of_kind_in(&kind.name, district, DeviceNumber(0)).filter(has_status).collect()
}
