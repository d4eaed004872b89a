//! Keeps the number of alarm records within bounds.
//!
//! The `alarms` service limits the active alarms itself, so the district's limit on records never refuses an alarm.
//! Instead, cleared alarms are retired early when alarms take more than half of that limit.

use std::collections::BTreeSet;

use kvarter_conventions::district_of_short;

use crate::kind::Class;
use crate::twins::decide::Decider;
use crate::{DeviceNumber, message};

/// The kind of the alarm service, and the kind of its records.
const SERVICE: &str = "alarms";
const RECORD: &str = "alarm";

/// Maximum number of cleared alarms that one step of the alarm service retires, in addition to one for each new alarm.
/// This bounds the size of the log entry when many are in excess, as after the district's limit on twins was lowered.
const BACKLOG_MAX: usize = 1_000;

impl Decider<'_> {
    /// Retires old records (twins that hold data, such as cleared alarms) to make space for those that a service's step
    /// creates. Returns how many records the district may have.
    pub(super) fn free_capacity_for_records(&mut self, step: &message::StepService) -> u32 {
        if step.kind != SERVICE {
            self.retire_discarded(&step.records);
            return self.limits.district_devices_max;
        }
        let district = district_of_short(&step.name);
        let share = self.limits.district_devices_max as usize / 2;
        let records = self.scratch.header().map_or(0, |header| header.count_of(Class::Record, district));
        if !step.records.is_empty() && records as usize + step.records.len() > share {
            let twins = self.scratch.of_kind(RECORD, DeviceNumber(0));
            let alarms = twins.filter(|twin| district_of_short(twin.name()) == district);
            let alarms: Vec<_> = alarms.collect();
            let excess = (alarms.len() + step.records.len()).saturating_sub(share);
            let changed: BTreeSet<&str> = step.wishes.iter().map(|patch| patch.name.as_str()).collect();
            let unchanged = alarms.into_iter().filter(|alarm| !changed.contains(alarm.name()));
            let mut cleared: Vec<_> =
                unchanged.filter_map(|alarm| Some((alarm.twin.until_us?, alarm.number()))).collect();
            cleared.sort_unstable();
            cleared.truncate(excess.min(step.records.len() + BACKLOG_MAX));
            cleared.into_iter().for_each(|(_, alarm)| self.end_twin(alarm));
        }
        u32::MAX
    }
}
