//! Decides whether a device's silent hours explain that it sends nothing, or that contact with it is lost.
//!
//! Silent hours only delay new alarm conditions. Whether an active alarm has ended is judged without them, so they
//! clear no alarm.

use kvarter_conventions::time::{MINUTE_US, SECOND_US};

use super::rules::KindRules;
use super::{plants, silence};
use crate::twins::state::TwinRef;

/// The alarm rules by which a gateway reports that a device does not answer, besides those of plants.
const CONTACT_RULES: [&str; 2] = ["offline", "station_offline"];

/// Contact that is lost this shortly before silent hours counts as lost during them. No alarm is raised sooner anyway.
const EARLY_LOSS_US: i64 = 30 * SECOND_US;

/// After its silent hours, a device has its usual timeout to come back into contact, but no more than this.
const RETURN_MAX_US: i64 = 15 * MINUTE_US;

pub(super) fn is_about_contact(rule: &str) -> bool {
    CONTACT_RULES.contains(&rule) || plants::is_unreachable(rule)
}

impl KindRules<'_> {
    /// The time after which the device has been quiet for longer than `timeout_us`, not counting its silent hours.
    pub(crate) fn overdue_at_us(&self, twin: TwinRef<'_>, since_us: i64, timeout_us: i64) -> i64 {
        match twin.silent_times(self.catalog) {
            Some(times) => times.overdue_at_us(since_us, timeout_us),
            None => since_us.saturating_add(timeout_us),
        }
    }

    pub(super) fn is_overdue(&self, twin: TwinRef<'_>, since_us: i64, timeout_us: i64, now_us: i64) -> bool {
        // The first comparison spares most devices the calculation of their silent hours.
        now_us.saturating_sub(since_us) > timeout_us && now_us > self.overdue_at_us(twin, since_us, timeout_us)
    }

    /// If contact with the device was lost during its silent hours, returns the time by which it should be back.
    pub(crate) fn return_due_us(&self, twin: TwinRef<'_>, lost_us: i64) -> Option<i64> {
        let end_us = twin.silent_times(self.catalog)?.end_us(lost_us.saturating_add(EARLY_LOSS_US))?;
        Some(end_us + self.silent_after_us(twin).map_or(RETURN_MAX_US, |after_us| after_us.min(RETURN_MAX_US)))
    }

    /// Whether the device may still be out of contact, which it has been since `lost_us`.
    pub(super) fn may_be_away(&self, twin: TwinRef<'_>, lost_us: i64, now_us: i64) -> bool {
        self.return_due_us(twin, lost_us).is_some_and(|due_us| now_us <= due_us)
    }

    /// Whether the alarm rule `rule` only says that the device does not answer, and its silent hours explain that.
    pub(super) fn excuses(&self, rule: &str, twin: TwinRef<'_>, now_us: i64) -> bool {
        is_about_contact(rule) && self.may_be_away(twin, silence::since_us(twin, self.kind), now_us)
    }
}
