//! Estimates the vehicles in each lane from induction loops, which only count and say whether they are occupied.
//!
//! A vehicle enters the estimate at the advance loop and leaves it at the stop line. Loops miss vehicles, and vehicles
//! change lanes, so the estimate is corrected whenever a green lane is seen to be empty or a lane is seen to be full.
//! One failed loop of a lane is replaced here. A lane whose loops both fail is left to `junction::detector`.

use prost::Message;
use serde_json::Value;

use kvarter_control::kinds::signals::text;

use super::junction::{HEADWAY_S, Lane, LoopSight};
use super::layout::LaneLayout;
use crate::whole::whole;

/// A vehicle may reach the stop line this much earlier than expected, seconds.
const EARLY_S: f64 = 2.0;
/// A lane is empty when its stop line has been free during green for this long, seconds: two headways.
const EMPTY_AFTER_S: f64 = 4.0;
/// The queue has reached a loop that is occupied for this long without a count, seconds.
const COVERED_AFTER_S: f64 = 4.0;
/// A loop that is occupied for longer is stuck, or has a parked car on it, seconds: more than the longest red.
const STUCK_AFTER_S: f64 = 150.0;
/// It is reported as failed after this time, seconds, so that a short blockage raises no alarm.
const FAILED_AFTER_S: f64 = 600.0;
/// A loop is not used after it has missed this many vehicles in a row.
const MISSED_UNUSED: f64 = 12.0;
/// It is reported as failed after this many.
const MISSED_FAILED: f64 = 40.0;
/// Without an advance loop, so many vehicles are expected behind each that leaves, until the lane is seen to be empty.
const FOLLOWERS: f64 = 1.0;
/// Length of a queue for each vehicle, metres.
const SPACING_M: f64 = 7.0;
/// The estimated queue is at most this long, vehicles: the farthest advance loop has room for about so many.
const QUEUE_MAX: f64 = 45.0;
/// The rate of vehicles that pass no advance loop is averaged over this time, seconds.
const UNSEEN_S: f64 = 300.0;
/// The split of a shared advance loop is averaged over this time, seconds.
const SPLIT_S: f64 = 1_800.0;

/// A row of `loopStates`.
#[derive(Clone, Copy, Debug)]
pub(super) struct LoopState {
    count: u64,
    is_occupied: bool,
}

/// The loops and the estimated queues of a junction.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Loops {
    #[prost(message, repeated, tag = "1")]
    loops: Vec<Loop>,
    /// One for each lane.
    #[prost(message, repeated, tag = "2")]
    queues: Vec<Queue>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct Loop {
    #[prost(uint64, tag = "1")]
    count: u64,
    #[prost(bool, tag = "2")]
    is_occupied: bool,
    /// How long it has been occupied without a count.
    #[prost(double, tag = "3")]
    covered_s: f64,
    /// Vehicles that the other loop of its lane has counted since its own last count.
    #[prost(double, tag = "4")]
    missed: f64,
}

/// Vehicles may be fractions, since lanes share advance loops.
#[derive(Clone, PartialEq, Message)]
struct Queue {
    /// Vehicles that should have reached the stop line, and were not counted there yet.
    #[prost(double, tag = "1")]
    waiting: f64,
    /// The first to arrive comes first.
    #[prost(message, repeated, tag = "2")]
    approaching: Vec<Group>,
    /// How long the lane has had green with a free stop line.
    #[prost(double, tag = "3")]
    free_s: f64,
    /// Vehicles a second that pass no advance loop, such as those from a side street.
    #[prost(double, tag = "4")]
    unseen_rate: f64,
    /// Vehicles that have left lately, and in all.
    #[prost(double, tag = "5")]
    recent: f64,
    #[prost(double, tag = "6")]
    departed: f64,
    /// As in [`LoopSight`].
    #[prost(double, tag = "7")]
    moved: f64,
}

/// The vehicles of one count of an advance loop.
#[derive(Clone, Copy, PartialEq, Message)]
struct Group {
    /// Time until they reach the stop line.
    #[prost(double, tag = "1")]
    arrival_s: f64,
    #[prost(double, tag = "2")]
    vehicles: f64,
}

/// The rows of `loopStates`, which must have all loops of the `layout`. An error follows the signal's name.
pub(super) fn states(cells: &[Value], layout: &[LaneLayout]) -> Result<Vec<LoopState>, String> {
    let state = |row: &[Value]| Some(LoopState { count: row[0].as_u64()?, is_occupied: row.get(1)?.as_bool()? });
    let states: Option<Vec<LoopState>> = cells.chunks(2).map(state).collect();
    let states = states.ok_or(text::INVALID_LOOPS)?;
    match layout.iter().flat_map(LaneLayout::loops).find(|index| *index >= states.len()) {
        Some(index) => Err(text::lacks_loop(index + 1)),
        None => Ok(states),
    }
}

impl Loops {
    /// With empty lanes.
    pub(super) fn new(layout: &[LaneLayout], states: &[LoopState]) -> Self {
        let loops = states.iter().map(|state| Loop { count: state.count, ..Loop::default() }).collect();
        Self { loops, queues: vec![Queue::default(); layout.len()] }
    }

    /// Begins again with empty lanes after a gap in the readings. A failed loop stays so if it has not changed meanwhile.
    pub(super) fn resume(&mut self, layout: &[LaneLayout], states: &[LoopState]) {
        let before = std::mem::replace(self, Self::new(layout, states));
        for ((new, known), state) in self.loops.iter_mut().zip(before.loops).zip(states) {
            if known.has_failed() && known.count == state.count && known.is_occupied == state.is_occupied {
                *new = known;
            }
        }
    }

    /// Whether it has as many lanes and loops. The other methods need that.
    pub(super) fn fits(&self, layout: &[LaneLayout], states: &[LoopState]) -> bool {
        self.queues.len() == layout.len() && self.loops.len() == states.len()
    }

    /// `phase` is the index of the one that shows green.
    pub(super) fn observe(
        &mut self,
        layout: &[LaneLayout],
        states: &[LoopState],
        phase: Option<usize>,
        elapsed_s: f64,
    ) {
        let counted = self.loops.iter_mut().zip(states).map(|(known, state)| known.observe(*state, elapsed_s));
        let counted: Vec<f64> = counted.collect();
        let count_of = |index: Option<usize>| index.map_or(0.0, |index| counted[index]);
        for (index, lane) in layout.iter().enumerate() {
            let entered = count_of(lane.advance_loop) * self.split(layout, index);
            self.queues[index].advance(elapsed_s, entered, lane.travel_s);
        }
        // Each lane's own vehicles leave before a neighbour may claim them.
        let depart = |(queue, lane): (&mut Queue, &LaneLayout)| queue.depart(count_of(lane.stop_loop));
        let unexpected: Vec<f64> = self.queues.iter_mut().zip(layout).map(depart).collect();
        for (index, vehicles) in unexpected.into_iter().enumerate() {
            let has_advance_loop = self.healthy_loop(layout[index].advance_loop).is_some();
            let vehicles = if has_advance_loop { vehicles } else { count_of(layout[index].stop_loop) };
            self.account_for(vehicles, layout, index, elapsed_s);
        }
        for (index, lane) in layout.iter().enumerate() {
            let is_green = phase.is_some_and(|phase| lane.has_green_in(phase));
            let has_departure = count_of(lane.stop_loop) > 0.0;
            let is_free = !has_departure && !self.is_at_line(lane);
            let has_followers = has_departure && self.healthy_loop(lane.advance_loop).is_none();
            let nearest = self.healthy_loop(lane.stop_loop).and(lane.stop_loop).or(lane.advance_loop);
            let queue = &mut self.queues[index];
            queue.moved = count_of(nearest);
            if has_followers {
                queue.waiting = queue.waiting.max(FOLLOWERS);
            }
            queue.free_s = if is_green && is_free { queue.free_s + elapsed_s } else { 0.0 };
            self.correct(lane, index, elapsed_s);
        }
    }

    /// The share of its advance loop's vehicles that a lane gets: as at the stop lines, and even at first.
    fn split(&self, layout: &[LaneLayout], index: usize) -> f64 {
        let sharing =
            self.queues.iter().zip(layout).filter(|(_, lane)| lane.advance_loop == layout[index].advance_loop);
        (self.queues[index].recent + 1.0) / sharing.map(|(queue, _)| queue.recent + 1.0).sum::<f64>()
    }

    /// Vehicles that left a lane without being expected there have changed lanes, or have passed no advance loop.
    fn account_for(&mut self, mut vehicles: f64, layout: &[LaneLayout], index: usize, elapsed_s: f64) {
        let lane = &layout[index];
        if let Some(advance) = lane.advance_loop {
            self.loops[advance].missed += vehicles;
        }
        if self.healthy_loop(lane.advance_loop).is_some() {
            let beside = self.queues.iter_mut().zip(layout).filter(|(_, other)| other.approach == lane.approach);
            vehicles = beside.fold(vehicles, |vehicles, (queue, _)| queue.remove(vehicles));
        }
        let rate = &mut self.queues[index].unseen_rate;
        *rate += (vehicles - *rate * elapsed_s) / UNSEEN_S;
    }

    /// Empties a lane that is seen to be empty, and fills one that is seen to have a queue.
    fn correct(&mut self, lane: &LaneLayout, index: usize, elapsed_s: f64) {
        let has_stop_loop = self.healthy_loop(lane.stop_loop).is_some();
        let advance = self.healthy_loop(lane.advance_loop);
        let is_at_line = self.is_at_line(lane);
        let queue = &mut self.queues[index];
        // A queue may also begin just behind the stop-line loop.
        if is_at_line || advance.is_none() {
            queue.waiting += queue.unseen_rate * elapsed_s;
        }
        let before = queue.waiting;
        if !has_stop_loop && queue.free_s > 0.0 {
            queue.depart(queue.waiting.min(elapsed_s / HEADWAY_S));
        } else if queue.free_s >= EMPTY_AFTER_S {
            queue.waiting = 0.0;
        }
        if let (Some(stop), Some(_)) = (lane.stop_loop, advance) {
            self.loops[stop].missed += before - queue.waiting;
        }
        let is_full = advance.is_some_and(|advance| advance.covered_s >= COVERED_AFTER_S);
        if is_full && (is_at_line || !has_stop_loop) {
            let approaching: f64 = queue.approaching.iter().map(|group| group.vehicles).sum();
            queue.waiting = queue.waiting.max(lane.distance_m / SPACING_M - approaching);
        }
        queue.waiting = queue.waiting.min(QUEUE_MAX);
    }

    /// The loop with an index. `None`: the lane has none, or it has failed.
    fn healthy_loop(&self, index: Option<usize>) -> Option<Loop> {
        Some(self.loops[index?]).filter(|known| known.missed < MISSED_UNUSED && known.covered_s < STUCK_AFTER_S)
    }

    /// Whether a vehicle is on the stop-line loop. It has been counted, but has not left.
    fn is_at_line(&self, lane: &LaneLayout) -> bool {
        self.healthy_loop(lane.stop_loop).is_some_and(|stop| stop.is_occupied)
    }

    /// The vehicles of each lane, as a radar would report them.
    pub(super) fn lanes(&self, layout: &[LaneLayout]) -> Vec<Lane> {
        let estimate = |(queue, lane): (&Queue, &LaneLayout)| {
            let is_at_line = self.is_at_line(lane);
            let is_covered = |index: usize| self.loops[index].covered_s >= COVERED_AFTER_S;
            let sight = LoopSight {
                counted: lane.loops().map(|index| self.loops[index].count).fold(0, u64::wrapping_add),
                is_at_line,
                moved: queue.moved,
                is_full: lane.advance_loop.is_some() && lane.loops().all(is_covered),
                travel_s: whole(lane.travel_s),
            };
            Lane { arrivals_s: queue.arrivals_s(is_at_line), loops: Some(sight), ..Lane::EMPTY }
        };
        self.queues.iter().zip(layout).map(estimate).collect()
    }

    /// The vehicles that have left each lane so far.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a count")]
    pub(super) fn departures(&self) -> Vec<u64> {
        self.queues.iter().map(|queue| queue.departed as u64).collect()
    }

    /// The loops that have certainly failed, from 1.
    pub(super) fn failed(&self) -> impl Iterator<Item = usize> {
        (1..).zip(&self.loops).filter(|(_, known)| known.has_failed()).map(|(number, _)| number)
    }
}

impl Loop {
    fn has_failed(self) -> bool {
        self.missed >= MISSED_FAILED || self.covered_s >= FAILED_AFTER_S
    }

    /// Returns the new vehicles. A count that began again, or rose by more than a vehicle a second, is ignored.
    fn observe(&mut self, state: LoopState, elapsed_s: f64) -> f64 {
        let rise = u32::try_from(state.count.saturating_sub(self.count)).map_or(f64::INFINITY, f64::from);
        // One more may have been counted twice.
        let vehicles = if rise <= elapsed_s.ceil() + 1.0 { rise } else { 0.0 };
        self.count = state.count;
        self.is_occupied = state.is_occupied;
        self.covered_s = if state.is_occupied && vehicles == 0.0 { self.covered_s + elapsed_s } else { 0.0 };
        if vehicles > 0.0 {
            self.missed = 0.0;
        }
        vehicles
    }
}

impl Queue {
    /// Lets time pass, in the middle of which vehicles have `entered` at the advance loop.
    fn advance(&mut self, elapsed_s: f64, entered: f64, travel_s: f64) {
        self.recent *= 1.0 - elapsed_s / SPLIT_S;
        for group in &mut self.approaching {
            group.arrival_s -= elapsed_s;
        }
        if entered > 0.0 {
            self.approaching.push(Group { arrival_s: travel_s - elapsed_s / 2.0, vehicles: entered });
        }
        let arrived = self.approaching.extract_if(.., |group| group.arrival_s <= 0.0);
        self.waiting += arrived.map(|group| group.vehicles).sum::<f64>();
    }

    /// Returns how many of the vehicles were not expected.
    fn depart(&mut self, vehicles: f64) -> f64 {
        self.recent += vehicles;
        self.departed += vehicles;
        self.remove(vehicles)
    }

    /// Removes vehicles that can be at the stop line by now, and returns how many were lacking.
    fn remove(&mut self, mut vehicles: f64) -> f64 {
        let near = self.approaching.iter_mut().filter(|group| group.arrival_s <= EARLY_S);
        for present in std::iter::once(&mut self.waiting).chain(near.map(|group| &mut group.vehicles)) {
            let removed = vehicles.min(*present);
            *present -= removed;
            vehicles -= removed;
        }
        vehicles
    }

    /// Of whole vehicles: each arrives when the fractions add up to half of it.
    fn arrivals_s(&self, is_at_line: bool) -> Vec<u32> {
        let mut vehicles = self.waiting + f64::from(u8::from(is_at_line));
        let mut arrivals_s = vec![0; whole(vehicles.round()) as usize];
        for group in &self.approaching {
            vehicles += group.vehicles;
            arrivals_s.resize(whole(vehicles.round()) as usize, whole(group.arrival_s));
        }
        arrivals_s
    }
}

#[cfg(test)]
mod tests;
