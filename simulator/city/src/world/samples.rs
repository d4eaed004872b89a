//! The values of a simulated village, for devices that report on a schedule of their own.
use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1;

use super::CityOptions;
use crate::city::SimulatedCity;
use crate::city::fault_profile::FaultProfile;
use crate::device::DeviceIndex;
use crate::signal::{Signal, SimulatedKind, TimedReading};

/// Many callers share one device of the village, which is measured at most this often.
const AGE_MAX: SignedDuration = SignedDuration::from_secs(1);

/// A village with healthy sensors that nobody steers.
#[derive(Clone, Debug)]
pub struct SampleTown {
    city: Box<SimulatedCity>,
    now: Timestamp,
    /// The last measurement of each device.
    measured: BTreeMap<DeviceIndex, (Timestamp, Vec<TimedReading>)>,
}

impl SampleTown {
    /// A village that measures `signals` from `start` on.
    pub fn new(seed: u64, signals: &[Signal], start: Timestamp) -> Self {
        // Vehicles move only when a dispatcher sends them.
        let signals: Vec<_> = signals.iter().copied().filter(|it| it.kind() != SimulatedKind::FleetVehicle).collect();
        let options = CityOptions { seed, fault_profile: FaultProfile::default(), ..CityOptions::default() };
        let mut city = Box::new(options.city(options.preset.name(), &signals, start));
        // Sums up the meters' past now, so that the first value does not take longer than others.
        city.report_all(&[], start, &mut Vec::new());
        Self { city, now: start, measured: BTreeMap::new() }
    }

    /// The value at `at` of the village's device that stands for `number`; `None` if there is no model of it. Time
    /// does not go back.
    pub fn value(&mut self, signal: Signal, number: u32, at: Timestamp) -> Option<v1::Value> {
        let ordinal = number.checked_rem(self.city.plan.count(signal.kind()))?;
        let device = self.city.plan.device(signal.kind(), ordinal);
        self.now = self.now.max(at);
        let (measured_at, readings) = self.measured.entry(device).or_default();
        if self.now.duration_since(*measured_at) >= AGE_MAX {
            *measured_at = self.now;
            readings.clear();
            self.city.report_all(&[device], self.now, readings);
        }
        let reading = readings.iter().find(|reading| reading.signal == signal)?;
        Some(reading.value.clone().encode(signal))
    }
}
