//! Frees capacity for new records by retiring [discarded](crate::records::discarded) ones before their retention ends.
//!
//! The newest discarded records are kept while there is capacity, so that their authors can see the answer, and staff
//! can undo a rejection.

use std::collections::BTreeMap;

use kvarter_conventions::district_of_short;
use kvarter_conventions::time::DAY_US;

use crate::kind::Class;
use crate::records::charging_records::{Usage, is_session};
use crate::records::discarded::discarded;
use crate::twins::decide::Decider;
use crate::{TwinRef, message};

/// Discarded records, such as rejected reports, may use up to a tenth of a district's capacity for records. Beyond
/// that, the oldest are removed.
const DISCARDED_PARTS: usize = 10;

/// A request may remove one discarded record (such as a rejected report) for each record that it adds to a district,
/// plus this many. This bounds the size of the log entry.
const BACKLOG_MAX: usize = 1_000;

impl Decider<'_> {
    /// Removes discarded records, such as rejected reports, as needed to free capacity for the new records among
    /// `twins`.
    pub(super) fn retire_discarded<'t>(&mut self, twins: impl IntoIterator<Item = &'t message::DeviceRegistration>) {
        let mut counts = BTreeMap::<&str, usize>::new();
        for twin in twins {
            let kind = self.catalog.current(&twin.kind);
            let shares_limit = kind.is_some_and(|kind| kind.class == Class::Record && !is_session(kind));
            if shares_limit && self.scratch.device_named(&twin.name).is_none() {
                *counts.entry(district_of_short(&twin.name)).or_default() += 1;
            }
        }
        for (district, new_count) in counts {
            self.retire_discarded_in(district, new_count);
        }
    }

    fn retire_discarded_in(&mut self, district: &str, new_count: usize) {
        let usage = Usage::of_other_records(&self.scratch, self.catalog, district, self.limits.district_devices_max);
        let limit = usage.limit as usize;
        let share = limit / DISCARDED_PARTS;
        let count = usage.count as usize;
        if count + new_count <= share {
            return;
        }
        let records = discarded(&self.scratch, self.catalog, district);
        let above_share = records.len().saturating_sub(share);
        let above_limit = (count + new_count).saturating_sub(limit);
        let mut oldest: Vec<_> = records.into_iter().map(|record| (self.closed_us(record), record.number())).collect();
        oldest.sort_unstable();
        oldest.truncate(above_share.max(above_limit).min(new_count + BACKLOG_MAX));
        oldest.into_iter().for_each(|(_, record)| self.end_twin(record));
    }

    fn closed_us(&self, record: TwinRef<'_>) -> Option<i64> {
        let kept_days = self.catalog.kind(record.kind())?.kept_days;
        Some(record.twin.until_us? - i64::from(kept_days) * DAY_US)
    }
}
