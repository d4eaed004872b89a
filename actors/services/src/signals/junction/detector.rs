//! Notices detectors that have failed, and estimates the traffic that they miss.
//!
//! A lane's detector is *blind* if its picture, or the counts of its loops, do not change although vehicles must have
//! come. The lane then counts with its typical share of the junction's traffic, so that the estimate follows the time
//! of day.

use prost::Message;

use kvarter_control::kinds::signals::text;

use super::{Flow, Junction, Lane};

/// A detector is blind after missing this many vehicles. With random arrivals, one gap in 3,000 is that long.
const MISSED_BLIND: f64 = 8.0;
/// Where traffic comes in bursts, only after this multiple of its longest gap. Each new picture keeps this share of that.
const GAP_MARGIN: f64 = 1.5;
const GAP_KEPT: f64 = 0.998;
/// And not before this time, seconds: other signals cause gaps of up to their longest red.
const BLIND_AFTER_S: f64 = 120.0;
/// After missing this many, it has certainly failed, or the road is closed.
const MISSED_FAILED: f64 = 40.0;
/// An estimated vehicle counts as this many when its lane turns blind, which is often only a gap in the traffic, and as
/// so many once the detector has certainly failed, since its queue may block other streets unseen. Tuned in SUMO.
const BLIND_WEIGHT: f64 = 0.5;
const FAILED_WEIGHT: f64 = 2.0;
/// A queue of this many vehicles may fill the detector's 150 m, and then looks the same while it moves.
pub(super) const QUEUE_FULL: u32 = 15;
/// The estimated queue is at most this long, vehicles: about a minute of green.
const QUEUE_MAX: f64 = 30.0;
/// A blind lane gets green for one standard deviation more than usually arrives in this time, seconds: about a cycle.
const RESERVE_S: f64 = 60.0;
/// A counter has failed when this many vehicles have left during green without a count.
const UNCOUNTED_MAX: u32 = 20;
/// A picture that is the same for this long, without a count, is no basis for steering, seconds: over two longest reds.
const INACTIVE_MAX_S: f64 = 300.0;
/// A junction without any traffic prepares for its own plan during this time, seconds.
const HAND_OVER_S: f64 = 60.0;
/// A junction runs its own plan when this share of its typical traffic has been unseen for so many seconds. The other
/// lanes then say too little about it.
const BLIND_SHARE_MAX: f64 = 2.0 / 3.0;
const BLIND_MAX_S: f64 = 600.0;
/// The typical shares are those of about this many vehicles, and are known from so many.
const SHARES_VEHICLES: f64 = 2_000.0;
const SHARES_VEHICLES_MIN: f64 = 20.0;

/// What is known about the detector of a lane.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Detector {
    /// Of the vehicles in sight, or of the counts of the loops.
    #[prost(uint64, tag = "1")]
    fingerprint: u64,
    /// How long they have been the same.
    #[prost(double, tag = "2")]
    unchanged_s: f64,
    /// The same, but only while nobody is counted and a phase could clear the lane.
    #[prost(double, tag = "3")]
    inactive_s: f64,
    /// Vehicles that should have changed the picture since.
    #[prost(double, tag = "4")]
    missed: f64,
    /// Those of them that still wait: the estimated queue of a blind lane.
    #[prost(double, tag = "5")]
    pub(super) queue: f64,
    /// The lane's vehicles among the latest of the junction.
    #[prost(double, tag = "6")]
    recent_vehicles: f64,
    /// Vehicles that have left during green since the last count.
    #[prost(uint32, tag = "7")]
    uncounted: u32,
    /// The most vehicles that it has lately seemed to miss before it saw one again.
    #[prost(double, tag = "8")]
    longest_gap: f64,
}

/// A lane between two observations.
pub(super) struct Sample<'a> {
    pub(super) seen: &'a Lane,
    pub(super) elapsed_s: f64,
    pub(super) cars_before: u32,
    /// Vehicles counted at the stop line.
    pub(super) passed: f64,
    /// Vehicles a second, by the traffic of the other lanes.
    pub(super) expected_rate: f64,
    /// The part of the lane that has green, 0 to 1.
    pub(super) green_share: f64,
    pub(super) headway_s: f64,
    /// Whether some phase serves all its movements.
    pub(super) can_clear: bool,
}

impl Detector {
    pub(super) fn observe(&mut self, sample: &Sample<'_>) {
        let cars = sample.seen.cars();
        let loops = sample.seen.loops;
        if sample.passed > 0.0 || loops.is_some() {
            self.uncounted = 0;
        } else if sample.green_share == 1.0 {
            self.uncounted = self.uncounted.saturating_add(sample.cars_before.saturating_sub(cars));
        }
        let picture = || sample.seen.arrivals_s.iter().map(|arrival_s| u64::from(*arrival_s) + 1).sum();
        let fingerprint = loops.map_or_else(picture, |loops| loops.counted);
        if fingerprint != self.fingerprint {
            // A longer one was an outage or a closed road.
            let gap = if self.missed < MISSED_FAILED { self.missed } else { 0.0 };
            let longest_gap = (self.longest_gap * GAP_KEPT).max(gap);
            *self = Self {
                fingerprint,
                longest_gap,
                recent_vehicles: self.recent_vehicles,
                uncounted: self.uncounted,
                ..Self::default()
            };
            return;
        }
        self.unchanged_s += sample.elapsed_s;
        let is_inactive = sample.passed == 0.0 && sample.can_clear && loops.is_none();
        self.inactive_s = if is_inactive { self.inactive_s + sample.elapsed_s } else { 0.0 };
        let expected = sample.expected_rate * sample.elapsed_s;
        self.missed += match cars {
            _ if loops.is_some() => expected,
            0 => expected.max(sample.passed),
            1..QUEUE_FULL => sample.passed,
            _ => 0.0,
        };
        let left = sample.green_share * sample.elapsed_s / sample.headway_s;
        self.queue = (self.queue + with_reserve(sample.expected_rate) * sample.elapsed_s - left).clamp(0.0, QUEUE_MAX);
    }

    pub(super) fn is_blind(&self) -> bool {
        self.may_be_blind() && self.missed >= (GAP_MARGIN * self.longest_gap).min(MISSED_FAILED)
    }

    fn may_be_blind(&self) -> bool {
        self.missed >= MISSED_BLIND && self.unchanged_s >= BLIND_AFTER_S
    }

    /// Whether both the vehicles in sight and the count can be trusted.
    pub(super) fn is_healthy(&self) -> bool {
        !self.is_blind() && self.uncounted < UNCOUNTED_MAX
    }

    /// How much the waiting of an estimated vehicle counts, compared with that of one in sight.
    pub(super) fn weight(&self) -> f64 {
        let certainty = ((self.missed - MISSED_BLIND) / (MISSED_FAILED - MISSED_BLIND)).clamp(0.0, 1.0);
        BLIND_WEIGHT + (FAILED_WEIGHT - BLIND_WEIGHT) * certainty
    }
}

/// Of a rate in vehicles a second. Nobody sees what random arrivals leave over in a blind lane.
fn with_reserve(rate: f64) -> f64 {
    rate + (rate / RESERVE_S).sqrt()
}

impl Junction {
    /// Learns from the vehicles that have passed in each lane. A blind detector would distort the shares.
    pub(super) fn learn_shares(&mut self, passed: &[f64]) {
        if self.lanes.iter().any(|lane| lane.detector.may_be_blind()) {
            return;
        }
        let kept = (1.0 - passed.iter().sum::<f64>() / SHARES_VEHICLES).max(0.0);
        for (lane, passed) in self.lanes.iter_mut().zip(passed) {
            lane.detector.recent_vehicles = lane.detector.recent_vehicles * kept + passed;
        }
    }

    /// Vehicles a second in a lane, by its typical share and the present traffic of the lanes that are not blind. If
    /// these are too few, its own rate.
    pub(super) fn expected_rate(&self, index: usize) -> f64 {
        let lane = &self.lanes[index];
        let mut recent_vehicles = 0.0;
        let mut rate = 0.0;
        for (other_index, other) in self.lanes.iter().enumerate() {
            if other_index != index && !other.detector.is_blind() {
                recent_vehicles += other.detector.recent_vehicles;
                rate += other.rate.max(0.0);
            }
        }
        if recent_vehicles < SHARES_VEHICLES_MIN {
            lane.rate.max(0.0)
        } else {
            rate * lane.detector.recent_vehicles / recent_vehicles
        }
    }

    /// Vehicles a second for which a blind lane gets green.
    pub(super) fn assumed_rate(&self, index: usize) -> f64 {
        with_reserve(self.expected_rate(index))
    }

    /// Whether no detector has seen a vehicle for long. The streets may be empty, or the detectors dead.
    pub(in crate::signals) fn is_idle(&self) -> bool {
        self.is_empty_for(INACTIVE_MAX_S)
    }

    pub(super) fn is_nearly_idle(&self) -> bool {
        self.is_empty_for(INACTIVE_MAX_S - HAND_OVER_S)
    }

    fn is_empty_for(&self, seconds: f64) -> bool {
        self.lanes.iter().all(|lane| lane.cars == 0 && lane.detector.unchanged_s >= seconds)
    }

    /// A fault for which no estimate makes up; follows the signal's name.
    pub(super) fn detector_fault(&self) -> Option<String> {
        let is_stuck = |lane: &Flow| lane.cars > 0 && lane.detector.inactive_s >= INACTIVE_MAX_S;
        if let Some(index) = self.lanes.iter().position(is_stuck) {
            return Some(text::lane_stuck(index + 1));
        }
        let detectors = || self.lanes.iter().map(|lane| &lane.detector);
        let is_long_blind =
            |detector: &&Detector| detector.missed >= MISSED_FAILED && detector.unchanged_s >= BLIND_MAX_S;
        let unseen: f64 = detectors().filter(is_long_blind).map(|detector| detector.recent_vehicles).sum();
        let recent_vehicles: f64 = detectors().map(|detector| detector.recent_vehicles).sum();
        let attribute = if self.loops.is_some() { "loopStates" } else { "laneArrivals" };
        (unseen > BLIND_SHARE_MAX * recent_vehicles).then(|| text::misses_traffic(attribute))
    }

    /// The lanes whose detectors have certainly failed, from 1.
    pub(in crate::signals) fn failed_lanes(&self) -> impl Iterator<Item = usize> {
        let has_failed = |detector: &Detector| detector.is_blind() && detector.missed >= MISSED_FAILED;
        (1..).zip(&self.lanes).filter(move |(_, lane)| has_failed(&lane.detector)).map(|(number, _)| number)
    }

    /// How lanes with doubtful detectors are served; each text follows the signal's name.
    pub(in crate::signals) fn doubts(&self) -> Vec<String> {
        let recent_vehicles: f64 = self.lanes.iter().map(|lane| lane.detector.recent_vehicles).sum();
        let mut doubts = Vec::new();
        for (number, Flow { detector, cars, .. }) in (1..).zip(&self.lanes) {
            let is_unused = *cars == 0 && detector.recent_vehicles == 0.0 && detector.unchanged_s >= BLIND_AFTER_S;
            if detector.is_blind() {
                doubts.push(text::lane_blind(number));
            } else if is_unused && recent_vehicles >= SHARES_VEHICLES_MIN {
                doubts.push(text::lane_unused(number));
            } else if !detector.is_healthy() {
                doubts.push(text::lane_not_counted(number));
            }
        }
        doubts
    }
}
