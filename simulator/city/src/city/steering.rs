//! Traffic signals, buses and storm pumps of a city: how they go on, and how devices return to their local control.
use jiff::Timestamp;

use super::SimulatedCity;
use super::plan::Ordinal;
use super::traffic::Conditions;
use crate::causes::Causes;
use crate::device::DeviceIndex;
use crate::measure::{Site, water};
use crate::signal::{Signal, SimulatedKind};

impl SimulatedCity {
    /// Simulates the cars up to `at`.
    pub(crate) fn drive(&mut self, at: Timestamp) {
        if !self.traffic.is_behind(at) {
            return;
        }
        let mut traffic = std::mem::take(&mut self.traffic);
        traffic.advance(at, |signal, minute| {
            let sky = self.sky(minute);
            let device = self.plan.device(SimulatedKind::TrafficSignal, signal);
            let causes = Site::new(self, device, minute, &sky).causes;
            Conditions { flow: causes.flow, has_power: causes.has_power }
        });
        self.traffic = traffic;
    }

    /// Lets the buses drive up to `at`.
    pub(crate) fn drive_buses(&mut self, at: Timestamp) {
        if !self.buses.is_behind(at) {
            return;
        }
        let mut buses = std::mem::take(&mut self.buses);
        buses.advance(at, |moment| Causes::of(&self.sky(moment), &self.course.effect(moment, 0.5)));
        self.buses = buses;
    }

    /// Lets the level switch of a storm pump open or close.
    pub(super) fn switch_storm_pump(&mut self, pump: DeviceIndex, at: Timestamp) {
        let sky = self.sky(at);
        let is_closed = water::is_switch_closed(&Site::new(self, pump, at, &sky));
        if is_closed == self.switched_on.contains(&pump) {
            return;
        }
        self.settle(pump, at);
        if is_closed {
            self.switched_on.insert(pump);
        } else {
            self.switched_on.remove(&pump);
        }
    }

    /// Ends a desired value. A charger keeps its last limit, since it cannot know what its connection has left.
    pub(crate) fn release(&mut self, device: DeviceIndex, signal: Signal, at: Timestamp) {
        self.watch(at);
        self.registers.extend(at, &self.course);
        self.settle(device, at);
        self.setpoints.release(device, signal);
        let (_, ordinal) = self.plan.role(device);
        match signal {
            Signal::TrafficSignalCyclePhase => {
                self.drive(at);
                self.traffic.release_phase(ordinal);
            }
            Signal::BusDepartures => {
                self.drive_buses(at);
                self.buses.hold(ordinal, "", at);
            }
            Signal::TrafficSignalCurrentTimePlan => self.steer(ordinal, signal, 0.0, at),
            _ => {}
        }
    }

    /// Applies a desired value to a traffic signal.
    pub(super) fn steer(&mut self, ordinal: Ordinal, signal: Signal, number: f64, at: Timestamp) {
        self.drive(at);
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a small whole number")]
        let number = number as usize;
        let junction = &mut self.traffic.junctions[ordinal as usize];
        match signal {
            Signal::TrafficSignalCyclePhase => junction.request_phase(number),
            Signal::TrafficSignalCurrentTimePlan => junction.want_plan(number),
            Signal::TrafficSignalEmergencyRoute => junction.want_route(number),
            _ => {}
        }
    }
}
