//! Reports outside the regular schedule: delayed ones, those of devices that restart after a blackout, and those of
//! streets, which never change.
use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::plan::Ordinal;
use super::scenario::Restart;
use crate::device::DeviceIndex;
use crate::signal::TimedReading;

/// Readings that arrive late, in the order of arrival. Their memory is bounded by the share of late reports, their
/// maximum delay and the city's rate.
#[derive(Clone, Debug, Default)]
pub(super) struct Delayed {
    /// By arrival and number, so that readings with the same arrival keep their order.
    readings: BTreeMap<(Timestamp, u64), TimedReading>,
    /// Readings added so far.
    count: u64,
}

impl Delayed {
    pub(super) fn put(&mut self, arrives: Timestamp, readings: impl Iterator<Item = TimedReading>) {
        for reading in readings {
            self.count += 1;
            self.readings.insert((arrives, self.count), reading);
        }
    }

    pub(super) fn due(&self) -> Option<Timestamp> {
        self.readings.first_key_value().map(|((arrives, _), _)| *arrives)
    }

    pub(super) fn take(&mut self) -> Option<TimedReading> {
        self.readings.pop_first().map(|(_, reading)| reading)
    }
}

/// Devices that restart one after the other, evenly over a time span.
#[derive(Clone, Debug)]
pub(super) struct Restarting {
    restart: Restart,
    devices: u32,
    next: u32,
}

impl Restarting {
    pub(super) fn new(restart: Restart, devices: u32) -> Self {
        Self { restart, devices, next: 0 }
    }

    pub(super) fn due(&self) -> Option<Timestamp> {
        let share = f64::from(self.next) / f64::from(self.devices);
        let after = crate::city::fault_profile::milliseconds(self.restart.spread.as_secs_f64() * share);
        (self.next < self.devices).then(|| self.restart.at + after)
    }

    /// The blackout, the next device, and when that restarts.
    pub(super) fn take(&mut self) -> Option<(Restart, DeviceIndex, Timestamp)> {
        let due = self.due()?;
        self.next += 1;
        Some((self.restart, DeviceIndex(self.next - 1), due))
    }
}

/// The segments of the streets, each of which reports once after the start.
#[derive(Clone, Debug)]
pub(super) struct Introductions {
    start: Timestamp,
    segments: Ordinal,
    next: Ordinal,
}

/// Slow enough that the reports of a large town hardly add to its load.
const BETWEEN_INTRODUCTIONS: SignedDuration = SignedDuration::from_millis(50);

impl Introductions {
    pub(super) fn new(start: Timestamp, segments: Ordinal) -> Self {
        Self { start, segments, next: 0 }
    }

    pub(super) fn due(&self) -> Option<Timestamp> {
        let after = BETWEEN_INTRODUCTIONS * i32::try_from(self.next).unwrap_or(i32::MAX);
        (self.next < self.segments).then(|| self.start + after)
    }

    /// The next segment.
    pub(super) fn take(&mut self) -> Ordinal {
        self.next += 1;
        self.next - 1
    }
}
