//! A city that has to reach the present quickly: its devices report together at single moments, and what moves by the
//! second begins only in the present.
use std::ops::Range;

use jiff::{SignedDuration, Timestamp};

use super::SimulatedCity;
use super::beat::beats;
use super::buses::Buses;
use super::fleet::Fleet;
use super::plan::Ordinal;
use super::reports::Introductions;
use super::traffic::Traffic;
use crate::device::DeviceIndex;
use crate::signal::{Signal, SimulatedKind, TimedReading};

/// A device of the kind breaks down so long after the present has begun, and is repaired after the second time.
const BREAKDOWNS: [(Signal, SignedDuration, SignedDuration); 2] = [
    (Signal::LuminaireStatus, SignedDuration::from_secs(60), SignedDuration::from_hours(72)),
    (Signal::WasteContainerStatus, SignedDuration::from_secs(150), SignedDuration::from_mins(30)),
];

/// No defect of a lamp lasts longer, so it does not return after its repair.
const REPAIR_LASTS: SignedDuration = SignedDuration::from_hours(30 * 24);

impl SimulatedCity {
    /// Appends what all devices of their kinds report about `signals` at `at`, without faults of transport.
    pub(crate) fn report_together(&mut self, signals: &[Signal], at: Timestamp, readings: &mut Vec<TimedReading>) {
        self.registers.extend(at, &self.course);
        self.run_utilities(at);
        self.traffic.skip_towards(at);
        for signals in signals.chunk_by(|one, next| one.kind() == next.kind()) {
            let kind = signals[0].kind();
            for ordinal in 0..self.plan.count(kind) {
                let device = self.plan.device(kind, ordinal);
                if kind == SimulatedKind::Pump {
                    self.switch_storm_pump(device, at);
                }
                self.measure(device, signals, (at, at), readings);
            }
        }
    }

    /// Starts junctions, buses and vehicles at `now`, and the regular reports after it.
    pub(crate) fn begin_present(&mut self, now: Timestamp) {
        self.registers.extend(now, &self.course);
        self.beats = beats(&self.plan, &Signal::ALL, now + SignedDuration::from_millis(1));
        self.introductions = Introductions::new(now, 0);
        self.traffic = Traffic::new(&self.plan, now);
        self.buses = Buses::new(&self.plan, now);
        self.fleet = Fleet::new(&self.plan, now).with_recent_orders();
        self.drive_fleet(now);
        for (status, after, lasting) in BREAKDOWNS {
            self.break_down(status, now + after, now + after + lasting);
        }
    }

    /// One device is broken for a span of time, if the city has it. Only its regular reports show that.
    pub(crate) fn damage(&mut self, kind: SimulatedKind, ordinal: Ordinal, span: Range<Timestamp>) {
        if ordinal < self.plan.count(kind) {
            self.faults.breakdowns.insert(self.plan.device(kind, ordinal), span);
        }
    }

    /// Ends the defect of a lamp, which reports that.
    pub(crate) fn repair_lamp(&mut self, lamp: DeviceIndex, at: Timestamp, readings: &mut Vec<TimedReading>) {
        self.settle(lamp, at);
        self.faults.repairs.insert(lamp, at..at + REPAIR_LASTS);
        self.measure(lamp, &[Signal::LuminaireStatus, Signal::LuminaireActivePower], (at, at), readings);
    }

    /// One device is broken between two moments, and reports its `status` at both.
    fn break_down(&mut self, status: Signal, from: Timestamp, to: Timestamp) {
        let device = self.plan.device(status.kind(), self.plan.count(status.kind()) / 3);
        self.faults.breakdowns.insert(device, from..to);
        for at in [from, to] {
            let mut readings = Vec::new();
            self.measure(device, &[status], (at, at), &mut readings);
            self.delayed.put(at, readings.into_iter());
        }
    }
}
