//! Finds out who currently overrides schedules with higher-priority desired values. It makes one search for each kind
//! of device.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_actors::{CITY, DesiredValue, message};
use kvarter_api::v1::{StoredSchedule, TwinFilter};
use kvarter_conventions::{DeviceName, district_of_short};

use super::devices::{self, CHECKED_MAX};
use super::finding::count;
use crate::api::caller::Caller;

#[derive(Default)]
struct Overrides<'a> {
    devices: BTreeSet<&'a str>,
    holders: BTreeSet<String>,
}

/// Adds the current overrides to each of `schedules`. If a search fails, its schedules are only marked as incomplete,
/// so that they can still be listed while a shard is unavailable.
pub(super) async fn add(caller: &Caller, schedules: &mut [StoredSchedule]) {
    let caller = caller.with_deadline(caller.deadline() / 4);
    let filter = TwinFilter { outranked_schedule: true, ..TwinFilter::default() };
    for (kind, district) in searches(schedules) {
        let found = devices::first(&caller, &district, &kind, &filter, CHECKED_MAX + 1).await;
        let is_complete = found.as_ref().is_ok_and(|twins| twins.len() <= CHECKED_MAX);
        let mut by_record = overrides(found.as_deref().unwrap_or_default());
        for stored in schedules.iter_mut().filter(|it| it.schedule.as_ref().is_some_and(|it| it.kind == kind)) {
            let Overrides { devices, holders } = by_record.remove(&stored.record).unwrap_or_default();
            stored.outranked_by = holders.into_iter().collect();
            stored.outranked_count = count(devices.len());
            stored.outranked_incomplete = !is_complete;
        }
    }
}

/// Returns the district to search for each kind of device. If all schedules for that kind are in one district, it is
/// that one, and otherwise `-` (all districts).
fn searches(schedules: &[StoredSchedule]) -> BTreeMap<String, String> {
    let mut searches = BTreeMap::new();
    for schedule in schedules.iter().filter_map(|stored| stored.schedule.as_ref()).filter(|it| !it.paused()) {
        let district = district_of_short(&schedule.name);
        let searched = searches.entry(schedule.kind.clone()).or_insert_with(|| district.to_owned());
        if district == CITY || searched.as_str() != district {
            "-".clone_into(searched);
        }
    }
    searches
}

/// Groups the overrides on `twins` by the full name of the overridden schedule's record.
fn overrides(twins: &[message::Twin]) -> BTreeMap<String, Overrides<'_>> {
    let mut by_record = BTreeMap::<String, Overrides<'_>>::new();
    for twin in twins {
        let desired_values: Vec<DesiredValue> = twin.desired.iter().filter_map(DesiredValue::from_message).collect();
        for (scheduled, above) in DesiredValue::outranked_schedules(&desired_values) {
            let overrides = by_record.entry(DeviceName::in_full(scheduled.holder.as_str())).or_default();
            overrides.devices.insert(&twin.name);
            overrides.holders.insert(above.caller.as_deref().unwrap_or(above.holder.as_str()).to_owned());
        }
    }
    by_record
}
