//! Faults that a measurement injects into chosen sensors and actuators. Random faults of all devices are in
//! `fault_profile`.
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use jiff::Timestamp;

use super::SimulatedCity;
use crate::device::DeviceIndex;
use crate::measure::Site;
use crate::signal::{Signal, SimulatedKind, Value};

/// A fault lasts from its injection on. That of a sensor changes only what is reported: local controls have their own
/// switches and thermostats.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    /// The attribute is no longer reported.
    Silent,
    /// The last value is repeated, without noise.
    Frozen,
    /// A number reads zero.
    Zero,
    /// A number is off by this much, in its unit.
    Jump(f64),
    /// The error of a number grows by this much in an hour.
    Drift(f64),
    /// In a traffic signal's list of lanes, only those of its first phase see vehicles.
    SideRoadsUnseen,
    /// A pump, heat source, heat pump or battery gives nothing. It still reports, and accepts desired values.
    Tripped,
    /// The actuator is switched to its local control, and ignores desired values for the attribute.
    IgnoresOrders,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Faults {
    injected: BTreeMap<(DeviceIndex, Signal), Injected>,
    tripped: BTreeSet<DeviceIndex>,
    /// When a lamp is defective, a bin burns, a water main leaks, or the road of a traffic sensor is flooded.
    pub(super) breakdowns: BTreeMap<DeviceIndex, Range<Timestamp>>,
    /// When a lamp is healthy because a crew has repaired it.
    pub(super) repairs: BTreeMap<DeviceIndex, Range<Timestamp>>,
}

#[derive(Clone, Debug)]
struct Injected {
    fault: Fault,
    since: Timestamp,
    /// The last correct reading.
    before: Option<Value>,
}

impl Faults {
    pub(crate) fn is_tripped(&self, device: DeviceIndex) -> bool {
        self.tripped.contains(&device)
    }

    pub(crate) fn is_broken(&self, device: DeviceIndex, at: Timestamp) -> bool {
        self.breakdowns.get(&device).is_some_and(|span| span.contains(&at))
    }

    pub(crate) fn is_repaired(&self, device: DeviceIndex, at: Timestamp) -> bool {
        self.repairs.get(&device).is_some_and(|span| span.contains(&at))
    }

    pub(super) fn ignores_orders(&self, device: DeviceIndex, signal: Signal) -> bool {
        self.injected.get(&(device, signal)).is_some_and(|injected| injected.fault == Fault::IgnoresOrders)
    }

    /// What the device of `site` reports instead of the correct `value`.
    pub(crate) fn distort(&self, site: &Site<'_>, signal: Signal, value: Value) -> Option<Value> {
        let Some(Injected { fault, since, before }) = self.injected.get(&(site.device, signal)) else {
            return Some(value);
        };
        match *fault {
            Fault::Silent => None,
            Fault::Frozen => before.clone(),
            Fault::Zero => Some(value.changed(signal, |_| 0.0)),
            Fault::Jump(error) => Some(value.changed(signal, |number| number + error)),
            Fault::Drift(error_per_h) => {
                let error = error_per_h * site.hours_since(*since);
                Some(value.changed(signal, |number| number + error))
            }
            Fault::SideRoadsUnseen => without_side_roads(site, &value, before.as_ref()?),
            Fault::Tripped | Fault::IgnoresOrders => Some(value),
        }
    }
}

/// On side roads, the lists of vehicles are empty and the counters stand still.
fn without_side_roads(site: &Site<'_>, now: &Value, before: &Value) -> Option<Value> {
    let items = |list: &Value| match list {
        Value::Text(text) => serde_json::from_str::<Vec<serde_json::Value>>(text).ok(),
        _ => None,
    };
    let mut lanes = items(now)?;
    for (lane, before) in items(before)?.into_iter().enumerate() {
        if !site.city.traffic.is_main_route(site.ordinal, lane) {
            lanes[lane] = if before.is_string() { "".into() } else { before };
        }
    }
    Some(Value::Text(serde_json::Value::from(lanes).to_string().into()))
}

impl SimulatedCity {
    pub(crate) fn inject(&mut self, device: DeviceIndex, signal: Signal, fault: Fault, at: Timestamp) {
        let before = self.inspect(device, at, |site| site.reading(signal));
        self.settle(device, at);
        if fault == Fault::Tripped {
            self.faults.tripped.insert(device);
        }
        if fault == Fault::IgnoresOrders {
            self.release(device, signal, at);
            if let (SimulatedKind::EvCharger, ordinal) = self.plan.role(device) {
                let charger = &mut self.chargers[ordinal as usize];
                charger.limit_w = charger.rating_w;
            }
        }
        self.faults.injected.insert((device, signal), Injected { fault, since: at, before });
    }

    /// Advances a device to `at` without any report, and reads its state.
    pub(crate) fn inspect<T>(&mut self, device: DeviceIndex, at: Timestamp, read: impl FnOnce(&Site<'_>) -> T) -> T {
        self.registers.extend(at, &self.course);
        self.run_utilities(at);
        self.advance_charger(device, at);
        if matches!(self.plan.role(device).0, SimulatedKind::TrafficSignal | SimulatedKind::TrafficFlowSensor) {
            self.drive(at);
        }
        let sky = self.sky(at);
        read(&Site::new(self, device, at, &sky))
    }
}
