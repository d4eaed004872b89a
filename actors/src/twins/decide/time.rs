//! Writes the fact that turns the shard's time back after a clock error. Also records when people's timed desired
//! values (holds) were set and expired, which that correction needs. `apply/time.rs` explains the mechanism and applies
//! the fact.

use kvarter_cluster::Timestamp;
use kvarter_conventions::time::MINUTE_US;

use crate::message::{self, ExpiredHold, fact};
use crate::twins::decide::Decider;
use crate::twins::state::desired_values::{DesiredValue, Place};
use crate::twins::state::twins::Twin;
use crate::{Class, DeviceNumber};

const SWEEP_DELAY_MAX_US: i64 = 5 * MINUTE_US;

impl Decider<'_> {
    /// Resets the shard's time to the earlier time `to`, after a clock error. Nothing else may be added to this log
    /// entry afterwards.
    pub(crate) fn turn_back(&mut self, to: Timestamp) {
        self.now = to;
        let records = self.catalog.kinds().filter(|kind| kind.class == Class::Record);
        let turned = message::TimeTurnedBack {
            time_us: to.0,
            names_until_us: self.name_kept_until_us(),
            records_until_us: records.map(|kind| (kind.name.clone(), self.record_kept_until_us(kind))).collect(),
        };
        self.append(message::Fact { fact: Some(fact::Fact::TimeTurnedBack(turned)), ..Default::default() });
    }

    /// Returns the timestamp to store as `set_us` of a desired value. It is the current time if a person sets the value
    /// for a limited time. A value that an undo restores keeps its original timestamp.
    pub(super) fn set_us(&self, device: DeviceNumber, desired: &DesiredValue) -> i64 {
        let is_hold = desired.is_order() && desired.until_us.is_some() && !self.is_personal(device, desired);
        if is_hold && desired.set_us == 0 { self.now.0 } else { desired.set_us }
    }

    /// Returns a note for each expired desired value among `ended` that a person had set, so that an alarm can be
    /// raised if a wrong clock ended the value early. An attribute that already has such an alarm is skipped, because a
    /// new note would end the alarm.
    pub(super) fn expired_holds(&self, device: DeviceNumber, ended: &[&Place]) -> Vec<ExpiredHold> {
        let Some(twin) = self.with_noted_holds(device) else { return Vec::new() };
        let expired = ended.iter().filter_map(|place| twin.desired_values.at(place)?.expired(self.now.0));
        let new = expired.filter(|hold| twin.expired_holds.early().all(|early| early.attribute != hold.attribute));
        let found_early_us = |hold: &ExpiredHold| if self.has_skipped(hold.until_us) { self.now.0 } else { 0 };
        new.map(|hold| ExpiredHold { found_early_us: found_early_us(&hold), ..hold }).collect()
    }

    /// Whether the clocks have jumped over the expiry time `time_us`. That is assumed if the time is long ago although
    /// this node was already the leader then: without a jump, the node would have handled the expiry promptly.
    fn has_skipped(&self, time_us: i64) -> bool {
        (self.led_since_us..self.now.0.saturating_sub(SWEEP_DELAY_MAX_US)).contains(&time_us)
    }

    fn with_noted_holds(&self, device: DeviceNumber) -> Option<&Twin> {
        self.scratch.twin(device).filter(|twin| twin.identity.class != Class::Record)
    }
}
