//! The values that devices were commanded to have, and their meters' state at that time.
//!
//! Only devices that received a command take memory.
use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::plan::Ordinal;
use super::registers::fitted;
use crate::device::DeviceIndex;
use crate::signal::{Signal, Value};

/// The amount that a device has accumulated (energy, charge, heat or water, depending on its kind) at its last command.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Account {
    pub(crate) at: Timestamp,
    pub(crate) amount: f64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Setpoints {
    wanted: BTreeMap<(DeviceIndex, Signal), Value>,
    accounts: BTreeMap<DeviceIndex, Account>,
    /// By cabinet: one bit for each feeder that is switched off.
    open_feeders: BTreeMap<Ordinal, u32>,
    /// Observation time of a device's last report after a command.
    reported: BTreeMap<DeviceIndex, Timestamp>,
}

impl Setpoints {
    pub(crate) fn wanted(&self, device: DeviceIndex, signal: Signal) -> Option<Value> {
        self.wanted.get(&(device, signal)).cloned()
    }

    /// The last saved account of a device; `before` is its initial amount.
    pub(crate) fn account(&self, device: DeviceIndex, before: f64) -> Account {
        self.accounts.get(&device).copied().unwrap_or(Account { at: fitted(), amount: before })
    }

    pub(crate) fn has_switched_feeders(&self) -> bool {
        !self.open_feeders.is_empty()
    }

    pub(crate) fn feeder_is_open(&self, cabinet: Ordinal, feeder: u32) -> bool {
        self.open_feeders.get(&cabinet).is_some_and(|open| open & (1 << feeder) != 0)
    }

    pub(crate) fn want(&mut self, device: DeviceIndex, signal: Signal, value: Value) {
        self.wanted.insert((device, signal), value);
    }

    pub(crate) fn release(&mut self, device: DeviceIndex, signal: Signal) {
        self.wanted.remove(&(device, signal));
    }

    pub(crate) fn settle(&mut self, device: DeviceIndex, account: Account) {
        self.accounts.insert(device, account);
    }

    /// `feeder` is below 32.
    pub(crate) fn switch_feeder(&mut self, cabinet: Ordinal, feeder: u32, is_closed: bool) {
        let open = self.open_feeders.entry(cabinet).or_default();
        if is_closed {
            *open &= !(1 << feeder);
        } else {
            *open |= 1 << feeder;
        }
    }

    /// The observation time for a device's report after a command at `at`. It is unique among the device's reports, so
    /// that none counts as a duplicate. Regular reports are at whole milliseconds.
    pub(crate) fn report_moment(&mut self, device: DeviceIndex, at: Timestamp) -> Timestamp {
        let step = SignedDuration::from_micros(1);
        let off_beat = if at.as_microsecond() % 1_000 == 0 { at + step } else { at };
        let last = self.reported.get(&device).map_or(off_beat, |last| off_beat.max(*last + step));
        self.reported.insert(device, last);
        last
    }

    /// The observation time of a regular report: `observed`, or just after the last report on a command.
    pub(crate) fn after_orders(&self, device: DeviceIndex, observed: Timestamp) -> Timestamp {
        let step = SignedDuration::from_micros(1);
        self.reported.get(&device).map_or(observed, |last| observed.max(*last + step))
    }
}
