//! When the devices of a kind report: evenly spread over the interval, without storing anything per device.
//!
//! A [`Beat`] counts its intervals from 1970. Within an interval, its devices report at equal distances, in an order
//! that jumps across the city, so that a district's devices do not all report at once. The next due report is computed
//! in constant time.
use jiff::{SignedDuration, Timestamp};

use super::complaints;
use super::plan::{Ordinal, Plan, UTILITIES};
use crate::signal::{Signal, SimulatedKind};

const SIZES_INTERVAL: SignedDuration = SignedDuration::from_mins(15);

/// The regular reports of one kind at one interval.
#[derive(Clone, Debug)]
pub(crate) struct Beat {
    pub(crate) kind: SimulatedKind,
    /// The signals in each report.
    pub(crate) signals: Vec<Signal>,
    interval_ms: i64,
    devices: i64,
    /// Coprime to the number of devices.
    stride: i64,
    /// The next turn: number of the interval since 1970, and position within it.
    cycle: i64,
    turn: i64,
}

impl Beat {
    /// For `devices` devices, which must be above 0. The first turn is the first one not before `start`.
    pub(crate) fn new(
        kind: SimulatedKind,
        signals: Vec<Signal>,
        interval: SignedDuration,
        devices: u32,
        start: Timestamp,
    ) -> Self {
        let devices = i64::from(devices.max(1));
        let interval_ms = interval.as_secs() * 1_000;
        let start_ms =
            start.as_microsecond().div_euclid(1_000) + i64::from(start.as_microsecond().rem_euclid(1_000) > 0);
        let cycle = start_ms.div_euclid(interval_ms);
        let mut beat = Self { kind, signals, interval_ms, devices, stride: stride(devices), cycle, turn: 0 };
        // The distance between turns is rounded down, so the first estimate may be one too low.
        beat.turn = start_ms.rem_euclid(interval_ms) * devices / interval_ms;
        while beat.due_ms() < start_ms {
            beat.advance();
        }
        beat
    }

    pub(crate) fn interval(&self) -> SignedDuration {
        SignedDuration::from_millis(self.interval_ms)
    }

    pub(crate) fn due(&self) -> Timestamp {
        Timestamp::from_millisecond(self.due_ms()).unwrap_or(Timestamp::MAX)
    }

    /// Advances to the next turn, and returns the number of its device among those of its kind.
    pub(crate) fn next_turn(&mut self) -> Ordinal {
        let ordinal = u32::try_from(self.turn * self.stride % self.devices).expect("below the number of devices");
        self.advance();
        ordinal
    }

    fn due_ms(&self) -> i64 {
        self.cycle * self.interval_ms + self.turn * self.interval_ms / self.devices
    }

    fn advance(&mut self) {
        self.turn += 1;
        if self.turn >= self.devices {
            self.turn = 0;
            self.cycle += 1;
        }
    }
}

/// About 0.618 of `devices`, and coprime to it.
fn stride(devices: i64) -> i64 {
    let common = |mut one: i64, mut other: i64| {
        while other != 0 {
            (one, other) = (other, one % other);
        }
        one
    };
    let golden = (devices * 618 / 1_000).max(1);
    (golden..).find(|stride| common(*stride, devices) == 1).unwrap_or(1)
}

/// A [`Beat`] for each kind and interval that has signals and devices.
pub(super) fn beats(plan: &Plan, signals: &[Signal], start: Timestamp) -> Vec<Beat> {
    let mut beats: Vec<Beat> = Vec::new();
    // Streets report only once.
    for signal in signals.iter().filter(|signal| signal.kind() != SimulatedKind::RoadSegment) {
        let (kind, interval) = (signal.kind(), interval(*signal));
        match beats.iter_mut().find(|beat| beat.kind == kind && beat.interval() == interval) {
            Some(beat) => beat.signals.push(*signal),
            None if plan.count(kind) > 0 => {
                beats.push(Beat::new(kind, vec![*signal], interval, plan.count(kind), start));
            }
            None => {}
        }
    }
    beats.iter_mut().for_each(|beat| beat.signals.sort_by_key(|signal| place_in_report(*signal)));
    beats
}

fn interval(signal: Signal) -> SignedDuration {
    match signal {
        _ if signal.kind() == SimulatedKind::CitizenReports => complaints::CHECK_INTERVAL,
        // A junction reports these together.
        Signal::TrafficSignalCyclePhase | Signal::TrafficSignalPhaseLanes | Signal::TrafficSignalPhaseGreenMin => {
            Signal::TrafficSignalLaneArrivals.interval()
        }
        // A vehicle decides itself which of these a report has.
        _ if signal.kind() == SimulatedKind::FleetVehicle && !signal.is_writable() => {
            Signal::FleetVehicleLocation.interval()
        }
        _ if signal.kind() == SimulatedKind::WaterPipe => signal.interval(),
        _ if UTILITIES.iter().any(|(kind, _)| *kind == signal.kind()) => signal.interval().min(SIZES_INTERVAL),
        _ => signal.interval(),
    }
}

/// Order within a report. What stands and comes at a junction is last: programs decide when it arrives.
fn place_in_report(signal: Signal) -> u8 {
    match signal {
        Signal::TrafficSignalPhaseLanes => 1,
        Signal::TrafficSignalLaneCounts => 2,
        Signal::TrafficSignalLaneArrivals => 3,
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn beat(devices: u32, start_s: i64) -> Beat {
        let start = Timestamp::from_second(start_s).unwrap();
        Beat::new(SimulatedKind::Noise, vec![], SignedDuration::from_mins(5), devices, start)
    }

    proptest! {
        #[test]
        fn in_an_interval_each_device_has_one_turn(devices in 1..3_000_u32, start_s in 0..2_000_000_000_i64) {
            let mut beat = beat(devices, start_s);
            let turns: Vec<_> = (0..devices).map(|_| (beat.due(), beat.next_turn())).collect();
            let all: BTreeSet<u32> = turns.iter().map(|(_, ordinal)| *ordinal).collect();
            prop_assert_eq!(all.len(), devices as usize);
            prop_assert!(turns.is_sorted_by_key(|(due, _)| *due));
            let (start, end) = (Timestamp::from_second(start_s).unwrap(), turns[turns.len() - 1].0);
            prop_assert!(turns[0].0 >= start && end < start + beat.interval());
        }

        #[test]
        fn a_beat_that_starts_later_has_the_same_turns_as_one_that_started_earlier(devices in 1..500_u32, later_s in 0..900_i64) {
            let (mut whole, start_s) = (beat(devices, 1_000_000), 1_000_000 + later_s);
            while whole.due() < Timestamp::from_second(start_s).unwrap() {
                whole.next_turn();
            }
            let mut rest = beat(devices, start_s);
            for _ in 0..20 {
                prop_assert_eq!((rest.due(), rest.next_turn()), (whole.due(), whole.next_turn()));
            }
        }
    }
}
