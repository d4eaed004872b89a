//! Passes the change of a device on to the devices whose results depend on it.

use kvarter_actors::formula::Term;

use super::changes::Change;
use super::{ChangedCounters, Due, Follower};
use crate::directory::DeviceIndex;

impl Follower {
    /// Makes the results due that depend on the `changed` devices.
    pub(super) fn spread(&mut self, changed: &[(DeviceIndex, Change)], counters: &ChangedCounters) {
        let mut common = None;
        for (device, change) in changed {
            let change = &self.with_reach(*device, *change, counters);
            if self.evaluation.directory.device(*device).life.kind == self.evaluation.formula().document.kind {
                self.make_due(*device, *change);
            }
            for dependent in self.dependents.get(device).cloned().unwrap_or_default() {
                self.make_due(dependent, *change);
            }
            if self.common_inputs.contains(device) {
                common.get_or_insert(Change::NONE).add(*change);
            }
        }
        if let Some(change) = common {
            for subject in Vec::from_iter(self.evaluation.directory.subjects()) {
                self.make_due(subject, change);
            }
        }
    }

    pub(super) fn make_due(&mut self, subject: DeviceIndex, change: Change) {
        let due = self.due.entry(subject).or_insert(Due {
            time_us: i64::MAX,
            is_held: false,
            has_only_readings: false,
            change,
        });
        let is_idle = due.time_us > i64::MIN && !due.is_held;
        due.has_only_readings = (is_idle || due.has_only_readings) && change.cause.is_none() && change != Change::NONE;
        due.change.add(change);
        if !due.is_held {
            due.time_us = i64::MIN;
        }
    }

    pub(super) fn find_dependents(&mut self) {
        let Self { evaluation, dependents, common_inputs, .. } = self;
        dependents.clear();
        common_inputs.clear();
        let current = std::cell::Cell::new(DeviceIndex(0));
        let mut walk = evaluation.walk(|device, _: &Term, is_common| {
            if is_common {
                common_inputs.insert(device);
            } else if device != current.get() {
                let known = dependents.entry(device).or_default();
                known.extend((known.last() != Some(&current.get())).then_some(current.get()));
            }
        });
        for subject in evaluation.directory.subjects() {
            current.set(subject);
            walk.subject(subject, &(i64::MIN..i64::MAX));
        }
    }
}
