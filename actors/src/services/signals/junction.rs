//! The rule for one junction: some plans are played forward in a queue model, and the first step of the one with the
//! least waiting is taken.
//!
//! Start at [`Junction::choose`]. The model is corrected by measurements: a lane that has green, but whose cars cannot
//! leave, counts with its measured flow. Otherwise a phase with blocked cars would never end. The signal itself
//! makes amber and clearance and keeps the least green; here they are only taken into account.

mod model;

use prost::Message;

use self::model::{Model, Step};
use crate::services::signals::fixed_plan;

/// Amber and clearance between two phases, seconds (BEK 426/2023, § 238: amber 4 s).
const CHANGE_S: u32 = 5;
/// Shortest green, seconds (the same), if the signal reports none.
pub(super) const GREEN_MIN_S: u32 = 6;
/// Between two cars that leave a lane, seconds.
const HEADWAY_S: f64 = 1.8;
/// The same for bicycles, of which two ride side by side.
const BICYCLES_HEADWAY_S: f64 = 1.0;
/// How far plans are played forward, seconds.
const HORIZON_S: u32 = 80;
/// For how long plans keep the present phase, seconds.
const KEEPS_S: [u32; 5] = [0, 4, 8, 14, 22];
/// For how long they keep the next one.
const GREENS_S: [u32; 4] = [6, 10, 16, 24];
/// So many plans are continued with another phase.
const CONTINUED: usize = 4;
/// A phase whose cars have waited for this long is next, seconds.
const WAIT_MAX_S: f64 = 120.0;
/// Flows are measured after this many seconds of green, and averaged over as many.
const FLOW_S: f64 = 5.0;
/// Arrivals are averaged over this many seconds. After so long without observations, all is measured anew.
const RATE_S: f64 = 300.0;

/// What is remembered of a junction.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Junction {
    /// Time of the last observation, seconds since 1970, like all moments here.
    #[prost(double, tag = "1")]
    seen_s: f64,
    /// How long it has been observed, at most [`RATE_S`].
    #[prost(double, tag = "2")]
    known_s: f64,
    /// The phase that shows green, from 1; 0 while it changes.
    #[prost(uint32, tag = "3")]
    phase: u32,
    #[prost(double, tag = "4")]
    phase_since_s: f64,
    #[prost(message, repeated, tag = "5")]
    phases: Vec<Phase>,
    #[prost(message, repeated, tag = "6")]
    lanes: Vec<Flow>,
}

#[derive(Clone, PartialEq, Message)]
struct Phase {
    /// A digit for each lane: 2 if all its movements may go, 1 if some, 0 if none.
    #[prost(string, tag = "1")]
    lanes: String,
    /// When it was green, or nobody waited for it.
    #[prost(double, tag = "2")]
    served_s: f64,
    /// Its shortest green, seconds.
    #[prost(uint32, tag = "3")]
    green_min_s: u32,
}

#[derive(Clone, PartialEq, Message)]
struct Flow {
    /// Cars in sight at the last observation.
    #[prost(uint32, tag = "1")]
    cars: u32,
    /// The signal's count of cars, now and at the last observation.
    #[prost(uint64, tag = "2")]
    counted: u64,
    #[prost(uint64, tag = "3")]
    counted_before: u64,
    /// Cars that come into sight each second.
    #[prost(double, tag = "4")]
    rate: f64,
    /// Measured while the lane has green: 1 as the model expects, 0 if nobody can leave.
    #[prost(double, tag = "5")]
    flow: f64,
    /// Whether bicycles have it for themselves.
    #[prost(bool, tag = "6")]
    is_cycle_track: bool,
}

/// The cars that a signal sees in a lane.
#[derive(Clone, Debug, Default)]
pub(super) struct Lane {
    /// Seconds until each reaches the stop line; 0 for those that stand.
    pub(super) arrivals_s: Vec<u32>,
    /// How much their waiting counts on average, compared with that of a car.
    pub(super) weight: f64,
    /// What a vehicle that has to stop loses on average, on top of the time it stands, seconds.
    pub(super) stop_s: f64,
    /// All of them are bicycles.
    pub(super) has_bicycles_alone: bool,
}

/// What happened since the last observation.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Passage {
    pub(super) elapsed_s: f64,
    pub(super) cars: Passed,
    /// Those on cycle tracks.
    pub(super) bicycles: Passed,
    /// Seconds that the cars that passed would have stood at a signal with a good fixed plan.
    pub(super) usual_s: f64,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Passed {
    /// Vehicles that passed the stop lines.
    #[prost(double, tag = "1")]
    pub(super) count: f64,
    /// Seconds that all together stood.
    #[prost(double, tag = "2")]
    pub(super) waited_s: f64,
}

impl Lane {
    pub(super) fn standing(&self) -> usize {
        self.arrivals_s.iter().filter(|arrival_s| **arrival_s == 0).count()
    }

    fn cars(&self) -> u32 {
        u32::try_from(self.arrivals_s.len()).unwrap_or(u32::MAX)
    }
}

impl Passed {
    /// The mean for one. Signals count whole vehicles: until the first has passed, nothing is known.
    pub(super) fn waiting_s(self) -> Option<f64> {
        (self.count >= 1.0).then(|| self.waited_s / self.count)
    }

    /// Adds what came later, and counts the older by `kept`.
    pub(super) fn add(&mut self, later: Self, kept: f64) {
        self.count = self.count * kept + later.count;
        self.waited_s = self.waited_s * kept + later.waited_s;
    }
}

impl Flow {
    fn headway_s(&self) -> f64 {
        if self.is_cycle_track { BICYCLES_HEADWAY_S } else { HEADWAY_S }
    }
}

impl Phase {
    /// The part of a lane's cars that it serves, 0 to 1.
    fn share(&self, lane: usize) -> f64 {
        match self.lanes.as_bytes().get(lane) {
            Some(b'2') => 1.0,
            Some(b'1') => 0.5,
            _ => 0.0,
        }
    }
}

impl Junction {
    pub(super) fn seen_s(&self) -> f64 {
        self.seen_s
    }

    pub(super) fn set_phase(&mut self, phase: f64, now_s: f64) {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the kind allows 0 to 64")]
        let phase = phase as u32;
        if phase != self.phase {
            (self.phase, self.phase_since_s) = (phase, now_s);
        }
    }

    pub(super) fn set_phases<'a>(&mut self, lanes: impl ExactSizeIterator<Item = &'a str>) {
        self.set_phase_count(lanes.len());
        self.phases.iter_mut().zip(lanes).for_each(|(phase, lanes)| lanes.clone_into(&mut phase.lanes));
    }

    /// Shortest greens by phase, seconds.
    pub(super) fn set_greens_min(&mut self, greens_min_s: &[u64]) {
        self.set_phase_count(greens_min_s.len());
        for (phase, green_min_s) in self.phases.iter_mut().zip(greens_min_s) {
            phase.green_min_s = u32::try_from(*green_min_s).unwrap_or(GREEN_MIN_S).clamp(GREEN_MIN_S, HORIZON_S);
        }
    }

    fn set_phase_count(&mut self, count: usize) {
        self.phases.resize(count, Phase { served_s: self.seen_s, green_min_s: GREEN_MIN_S, ..Phase::default() });
    }

    pub(super) fn set_counts(&mut self, counts: &[u64]) {
        self.lanes.resize(counts.len(), Flow { flow: 1.0, ..Flow::default() });
        self.lanes.iter_mut().zip(counts).for_each(|(lane, counted)| lane.counted = *counted);
    }

    /// Learns from what stands and comes now. Phase, phases and counts are those of the same moment.
    pub(super) fn observe(&mut self, seen: &[Lane], now_s: f64) -> Passage {
        let elapsed_s = now_s - std::mem::replace(&mut self.seen_s, now_s);
        let is_new = !(0.0..RATE_S).contains(&elapsed_s);
        if is_new {
            (self.known_s, self.phase_since_s) = (0.0, now_s);
            self.phases.iter_mut().for_each(|phase| phase.served_s = now_s);
            self.lanes.iter_mut().for_each(|lane| (lane.rate, lane.flow) = (0.0, 1.0));
        }
        let current = self.current().cloned().unwrap_or_default();
        for (number, phase) in (1..).zip(&mut self.phases) {
            let waits = |(lane, seen): (usize, &Lane)| {
                seen.standing() > 0 && phase.share(lane) > 0.0 && current.share(lane) < 1.0
            };
            if number == self.phase || !seen.iter().enumerate().any(waits) {
                phase.served_s = now_s;
            }
        }
        let mut passage = Passage::default();
        let has_passed = self.lanes.iter().any(|lane| lane.counted > lane.counted_before);
        let usual_s = if has_passed { self.usual_s() } else { Vec::new() };
        let known_s = (self.known_s + elapsed_s).min(RATE_S);
        let is_flowing = now_s - self.phase_since_s >= FLOW_S + elapsed_s;
        for (number, (lane, seen)) in self.lanes.iter_mut().zip(seen).enumerate() {
            let cars = seen.cars();
            // A count that began again tells nothing.
            let left = lane.counted.saturating_sub(std::mem::replace(&mut lane.counted_before, lane.counted));
            let left = f64::from(u32::try_from(left).unwrap_or(0).min(100));
            let came = left + f64::from(cars) - f64::from(std::mem::replace(&mut lane.cars, cars));
            if is_new || elapsed_s <= 0.0 {
                continue;
            }
            if cars > 0 {
                lane.is_cycle_track = seen.has_bicycles_alone;
            }
            let standing = f64::from(u32::try_from(seen.standing()).unwrap_or(u32::MAX));
            let passed = Passed { count: left, waited_s: elapsed_s * standing };
            if lane.is_cycle_track {
                passage.bicycles.add(passed, 1.0);
            } else {
                passage.cars.add(passed, 1.0);
                passage.usual_s += left * usual_s.get(number).unwrap_or(&0.0);
            }
            lane.rate += (came / elapsed_s - lane.rate) * elapsed_s / known_s;
            if !is_flowing || current.share(number) == 0.0 {
                lane.flow = 1.0;
                continue;
            }
            let flow = if seen.standing() > 0 { (left * lane.headway_s() / elapsed_s).min(2.0) } else { 1.0 };
            lane.flow = (lane.flow + (flow - lane.flow) * (elapsed_s / FLOW_S).min(1.0)).min(1.0);
        }
        if !is_new {
            (self.known_s, passage.elapsed_s) = (known_s, elapsed_s);
        }
        passage
    }

    /// The phase to show now. `None`: it is changing, or unknown.
    pub(super) fn choose(&self, lanes: &[Lane]) -> Option<u32> {
        let current = usize::try_from(self.phase.checked_sub(1)?).ok().filter(|phase| *phase < self.phases.len())?;
        if self.seen_s - self.phase_since_s < f64::from(self.phases[current].green_min_s) {
            return Some(self.phase);
        }
        let longest = (1..).zip(&self.phases).min_by(|one, other| one.1.served_s.total_cmp(&other.1.served_s));
        if let Some((phase, _)) = longest.filter(|(_, phase)| self.seen_s - phase.served_s >= WAIT_MAX_S) {
            return Some(phase);
        }
        let model = Model::new(self, lanes, current);
        let others = |phase: usize| (0..self.phases.len()).filter(move |other| *other != phase);
        let steps = others(current).flat_map(|phase| KEEPS_S.map(|after_s| Step { after_s, phase }));
        let mut plans: Vec<(f64, Step)> = steps.map(|step| (model.cost(current, &[step]), step)).collect();
        plans.sort_by(|one, other| one.0.total_cmp(&other.0));
        plans.truncate(CONTINUED);
        let continued = plans.iter().flat_map(|(cost, first)| {
            let seconds = others(first.phase).flat_map(|phase| GREENS_S.map(|after_s| Step { after_s, phase }));
            let costs = seconds.map(|second| model.cost(current, &[*first, second]));
            std::iter::once(*cost).chain(costs).map(|cost| (cost, *first)).collect::<Vec<_>>()
        });
        let best = continued.min_by(|one, other| one.0.total_cmp(&other.0));
        let stay = model.cost(current, &[Step { after_s: HORIZON_S, phase: current }]);
        let change = best.filter(|(cost, first)| *cost < stay && first.after_s == 0);
        Some(change.and_then(|(_, first)| u32::try_from(first.phase + 1).ok()).unwrap_or(self.phase))
    }

    /// How long a car of each lane would stand with a fixed plan.
    fn usual_s(&self) -> Vec<f64> {
        let lanes = 0..self.lanes.len();
        let shares = self.phases.iter().map(|phase| lanes.clone().map(|lane| phase.share(lane)).collect());
        // Fixed plans are made for cars.
        let rate = |lane: &Flow| if lane.is_cycle_track { 0.0 } else { lane.rate.max(0.0) };
        let rates: Vec<f64> = self.lanes.iter().map(rate).collect();
        let greens_min_s: Vec<f64> = self.phases.iter().map(|phase| phase.green_min_s.into()).collect();
        fixed_plan::waiting_s(&shares.collect::<Vec<_>>(), &rates, &greens_min_s)
    }

    fn current(&self) -> Option<&Phase> {
        self.phases.get(usize::try_from(self.phase.checked_sub(1)?).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CARS: Lane = Lane { arrivals_s: Vec::new(), weight: 1.0, stop_s: 4.0, has_bicycles_alone: false };

    /// Two lanes with a phase each, seen every 2 s; returns the phases chosen.
    fn play(seconds: u32, mut lanes: impl FnMut(u32) -> [Vec<u32>; 2]) -> Vec<u32> {
        let mut junction = Junction::default();
        junction.set_phase(1.0, 1_000.0);
        junction.set_phases(["20", "02"].into_iter());
        junction.set_counts(&[0, 0]);
        let decide = |second: u32| {
            let seen = lanes(second).map(|arrivals_s| Lane { arrivals_s, ..CARS });
            let now_s = 1_000.0 + f64::from(second);
            junction.observe(&seen, now_s);
            let phase = junction.choose(&seen).unwrap();
            junction.set_phase(f64::from(phase), now_s);
            phase
        };
        (0..seconds).step_by(2).map(decide).collect()
    }

    #[test]
    fn green_goes_to_those_who_wait_after_the_least_green() {
        let phases = play(12, |_| [vec![], vec![0, 0, 3]]);
        assert_eq!(phases, [1, 1, 1, 2, 2, 2]);
    }

    #[test]
    fn a_phase_stays_for_cars_that_are_about_to_arrive() {
        assert!(play(30, |_| [vec![1, 2, 3, 4, 5, 6], vec![9]]).iter().all(|phase| *phase == 1));
    }

    #[test]
    fn a_late_bus_is_worth_more_than_some_cars() {
        let mut junction = Junction::default();
        junction.set_phases(["20", "02"].into_iter());
        junction.set_counts(&[0, 0]);
        junction.set_phase(1.0, 1_000.0);
        let cars = Lane { arrivals_s: vec![1, 3, 5, 7], ..CARS };
        let choice = |weight| {
            let seen = [cars.clone(), Lane { arrivals_s: vec![6], weight, ..CARS }];
            let mut junction = junction.clone();
            junction.observe(&seen, 1_000.0);
            junction.observe(&seen, 1_010.0);
            junction.choose(&seen)
        };
        assert_eq!((choice(1.0), choice(10.0)), (Some(1), Some(2)));
    }

    #[test]
    fn bicycles_on_a_main_route_need_not_stop_for_a_few_cars() {
        let cars = || Lane { arrivals_s: vec![4, 6, 8], ..CARS };
        let choice = |stop_s| {
            let group = Lane { arrivals_s: vec![9, 10, 10, 11], stop_s, has_bicycles_alone: true, ..CARS };
            let seen = [cars(), group];
            let mut junction = Junction::default();
            junction.set_phases(["20", "02"].into_iter());
            junction.set_counts(&[0, 0]);
            junction.set_phase(1.0, 1_000.0);
            junction.observe(&seen, 1_000.0);
            junction.observe(&seen, 1_010.0);
            junction.choose(&seen)
        };
        assert_eq!((choice(0.0), choice(20.0)), (Some(1), Some(2)));
    }

    #[test]
    fn pedestrians_have_time_to_cross() {
        let mut junction = Junction::default();
        junction.set_phases(["20", "02"].into_iter());
        junction.set_greens_min(&[13, 6]);
        junction.set_counts(&[0, 0]);
        junction.set_phase(1.0, 1_000.0);
        let seen = [Lane::default(), Lane { arrivals_s: vec![0; 9], ..CARS }];
        let choices = [0.0, 6.0, 12.0, 13.0].map(|second| {
            junction.observe(&seen, 1_000.0 + second);
            junction.choose(&seen)
        });
        assert_eq!(choices, [Some(1), Some(1), Some(1), Some(2)]);
    }

    #[test]
    fn a_lane_that_stays_green_loses_nothing_by_the_change() {
        let mut junction = Junction::default();
        junction.set_phases(["20", "22"].into_iter());
        junction.set_counts(&[0, 0]);
        junction.set_phase(1.0, 1_000.0);
        let seen = [vec![0; 10], vec![0]].map(|arrivals_s| Lane { arrivals_s, ..CARS });
        junction.observe(&seen, 1_000.0);
        junction.set_counts(&[3, 0]);
        junction.observe(&seen, 1_006.0);
        assert_eq!(junction.choose(&seen), Some(2));
    }

    #[test]
    fn nobody_waits_for_ever_beside_a_busy_road() {
        let phases = play(200, |_| [vec![0; 20], vec![0]]);
        let first = phases.iter().position(|phase| *phase == 2).unwrap();
        assert!(first <= 61, "it was red for {} s", 2 * first);
    }

    #[test]
    fn a_green_whose_cars_cannot_leave_is_given_up() {
        // The counts of lane 1 never rise.
        let phases = play(40, |_| [vec![0; 8], vec![0; 3]]);
        assert!(phases.contains(&2), "{phases:?}");
    }

    #[test]
    fn malformed_readings_keep_the_phase() {
        let mut junction = Junction::default();
        assert_eq!(junction.choose(&[]), None);
        junction.set_phase(3.0, 0.0);
        junction.set_phases(["x"].into_iter());
        junction.observe(&[Lane { arrivals_s: vec![u32::MAX], ..CARS }], 50.0);
        assert_eq!(junction.choose(&[Lane::default()]), None, "the phase that shows is not described");
        junction.set_phase(1.0, 0.0);
        assert_eq!(junction.choose(&[Lane::default()]), Some(1));
    }
}
