//! A map from devices to times, which finds the earliest time without a scan. A scan would be too slow, since a shard
//! may have 50,000 actors.

use std::collections::{BTreeMap, BTreeSet};

use crate::DeviceNumber;

/// At most one time per device, in microseconds since 1970.
#[derive(Default)]
pub(super) struct DeviceTimes {
    ordered: BTreeSet<(i64, DeviceNumber)>,
    by_device: BTreeMap<DeviceNumber, i64>,
}

impl DeviceTimes {
    pub(super) fn of(&self, device: DeviceNumber) -> Option<i64> {
        self.by_device.get(&device).copied()
    }

    pub(super) fn set(&mut self, device: DeviceNumber, time_us: Option<i64>) {
        if let Some(before_us) = self.by_device.remove(&device) {
            self.ordered.remove(&(before_us, device));
        }
        if let Some(time_us) = time_us {
            self.by_device.insert(device, time_us);
            self.ordered.insert((time_us, device));
        }
    }

    /// Removes the device with the earliest time, unless that is after `until_us`.
    pub(super) fn take_first(&mut self, until_us: i64) -> Option<DeviceNumber> {
        let (_, device) = self.ordered.first().copied().filter(|(time_us, _)| *time_us <= until_us)?;
        self.set(device, None);
        Some(device)
    }
}
