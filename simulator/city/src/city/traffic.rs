//! Cars at the junctions with signals: they arrive, queue, pass, and drive on to the next junction.
//!
//! Start at [`Traffic::advance`]. `layout` has the junctions, `control` their lights. A lane is a queue of cars, each
//! with the second in which it reaches the stop line. Nothing here depends on when it is asked.
mod control;
mod coordination;
mod junction;
mod layout;

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::plan::{Ordinal, Plan};
use crate::draw::{Draw, Subject};
use coordination::timetables;
use junction::{BICYCLES, CARS, Junction, Lane, Pace, Vehicle};
use layout::{LaneUse, layouts};

/// Cars drive for at least this long before anybody asks, seconds.
const WARM_UP_S: i64 = 15 * 60;
/// For how long and how often the lanes of the phases are sent, seconds. Reports can get lost, so a change is sent
/// twice.
const REPORTED_FOR_S: i64 = 4;
const REPORTED_EVERY_S: i64 = 300;

/// The share of vehicles that are buses behind their timetable. Assumed.
const LATE_BUSES: f64 = 0.005;
/// Bicycles for each car, where they have a track. Assumed.
const BICYCLES_PER_CAR: f64 = 0.4;

/// The traffic of a city.
#[derive(Clone, Debug, Default)]
pub(crate) struct Traffic {
    seed: u64,
    start_s: i64,
    /// The next second to simulate.
    next_s: i64,
    /// By ordinal of the signal.
    pub(super) junctions: Vec<Junction>,
    /// The approaches that lead over a segment.
    over: BTreeMap<u32, Vec<(usize, usize)>>,
}

/// The conditions at a junction.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Conditions {
    /// Traffic as a multiple of the mean.
    pub(crate) flow: f64,
    pub(crate) has_power: bool,
}

/// Cars over an approach in the last five minutes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Passage {
    pub(crate) cars: f64,
    pub(crate) length_m: f64,
    /// Mean time from the previous junction, with the wait at this one.
    pub(crate) travel_s: f64,
}

/// The vehicles that stand in a lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LaneQueue {
    pub standing: usize,
    /// For how long the first of them has waited for green.
    pub red_s: i64,
}

impl Traffic {
    /// The junctions of `plan`, without cars at `start`.
    pub(crate) fn new(plan: &Plan, start: Timestamp) -> Self {
        let layouts = layouts(plan);
        let timetables = timetables(&layouts);
        let both = layouts.into_iter().zip(timetables);
        let junctions: Vec<Junction> = both.map(|(layout, timetables)| Junction::new(layout, timetables)).collect();
        let mut over: BTreeMap<u32, Vec<(usize, usize)>> = BTreeMap::new();
        for (number, junction) in junctions.iter().enumerate() {
            for (arm, approach) in junction.layout.arms.iter().enumerate() {
                for segment in &approach.segments {
                    over.entry(*segment).or_default().push((number, arm));
                }
            }
        }
        let minute = (start.as_second() - WARM_UP_S).div_euclid(60);
        Self { seed: plan.seed, start_s: start.as_second(), next_s: minute * 60, junctions, over }
    }

    /// Whether there is anything to simulate before `at`.
    pub(crate) fn is_behind(&self, at: Timestamp) -> bool {
        !self.junctions.is_empty() && self.next_s <= at.as_second()
    }

    /// Leaves out the time until shortly before `at`: the five minutes of a [`Passage`], and two for the queues to form.
    pub(crate) fn skip_towards(&mut self, at: Timestamp) {
        self.next_s = self.next_s.max((at.as_second() - 7 * 60).div_euclid(60) * 60);
    }

    /// Simulates the seconds up to `at`. `conditions` gives those of a junction at the beginning of a minute.
    pub(crate) fn advance(&mut self, at: Timestamp, mut conditions: impl FnMut(Ordinal, Timestamp) -> Conditions) {
        // After a long pause, the cars from before it have left.
        let earliest = (at.as_second() - 4 * WARM_UP_S).div_euclid(60) * 60;
        self.next_s = self.next_s.max(earliest);
        while self.next_s <= at.as_second() {
            if self.next_s % 60 == 0 {
                let minute = Timestamp::from_second(self.next_s).unwrap_or(at);
                for (junction, ordinal) in self.junctions.iter_mut().zip(0..) {
                    junction.conditions = conditions(ordinal, minute);
                }
                self.begin_minute();
            }
            self.tick();
            self.next_s += 1;
        }
    }

    /// Adds the cars that come from outside in the next minute.
    fn begin_minute(&mut self) {
        let (seed, now_s) = (self.seed, self.next_s);
        for (number, junction) in self.junctions.iter_mut().enumerate() {
            junction.begin_minute(now_s);
            for arm in 0..junction.layout.arms.len() {
                let cars = junction.layout.arms[arm].fresh_per_h * junction.conditions.flow / 60.0;
                let mut draw = Draw::new(seed, Subject::Traffic, id(number, arm), now_s);
                for arrives_s in arrivals(&mut draw, cars, now_s, &CARS) {
                    let vehicle = if draw.chance(LATE_BUSES) { Vehicle::LateBus } else { Vehicle::Car };
                    junction.enter(arm, arrives_s, draw.share(), vehicle);
                }
                let mut draw = Draw::new(seed, Subject::Bicycles, id(number, arm), now_s);
                for arrives_s in arrivals(&mut draw, cars * BICYCLES_PER_CAR, now_s, &BICYCLES) {
                    junction.enter(arm, arrives_s, draw.share(), Vehicle::Bicycle);
                }
            }
        }
    }

    fn tick(&mut self) {
        let mut leaving = Vec::new();
        for number in 0..self.junctions.len() {
            let full = self.full_exits(number);
            self.junctions[number].tick(self.next_s, full, |exit, vehicle| {
                leaving.push((number, exit, vehicle));
            });
        }
        for (number, exit, vehicle) in leaving {
            let Some((next, arm)) = self.junctions[number].layout.arms[exit].to else { continue };
            let approach = &self.junctions[next].layout.arms[arm];
            let (subject, travel_s) = match vehicle {
                Vehicle::Bicycle => (Subject::Bicycles, approach.cycle_s),
                Vehicle::Car | Vehicle::LateBus => (Subject::Traffic, approach.travel_s),
            };
            let arrives_s = self.next_s + travel_s;
            let mut draw = Draw::new(self.seed, subject, id(next, arm), -arrives_s);
            if draw.chance(approach.kept) {
                self.junctions[next].enter(arm, arrives_s, draw.share(), vehicle);
            }
        }
    }

    /// One bit for each arm of a junction behind which the street is full.
    fn full_exits(&self, number: usize) -> u32 {
        let arms = self.junctions[number].layout.arms.iter().enumerate();
        let full = arms.filter(|(_, arm)| arm.to.is_some_and(|(next, arm)| self.junctions[next].is_full(arm)));
        full.fold(0, |bits, (arm, _)| bits | 1 << arm)
    }

    /// What a sensor at a segment has counted. `None` if no signal is ahead.
    pub(crate) fn passage(&self, segment: u32, sensor: Ordinal) -> Option<Passage> {
        let approaches = self.over.get(&segment)?;
        let (number, arm) = approaches[sensor as usize % approaches.len()];
        let (junction, approach) = (&self.junctions[number], &self.junctions[number].layout.arms[arm]);
        let (cars, waited_s) = junction.recent(arm, self.next_s - 1);
        let travel_s = approach.travel_s as f64 + waited_s as f64 / f64::from(cars.max(1));
        Some(Passage { cars: f64::from(cars), length_m: approach.length_m, travel_s })
    }

    /// Whether the cars on a segment are those of a junction.
    pub(crate) fn leads_over(&self, segment: u32) -> bool {
        self.over.contains_key(&segment)
    }

    /// Ends a request for a phase.
    pub(crate) fn release_phase(&mut self, signal: Ordinal) {
        self.junctions[signal as usize].control.follow_plan();
    }

    /// The fixed plan in use; 0 while a service decides the phase.
    pub(crate) fn plan(&self, signal: Ordinal) -> usize {
        self.junctions[signal as usize].plan()
    }

    /// The phase with green, from 1; 0 during a change.
    pub(crate) fn phase(&self, signal: Ordinal) -> usize {
        self.junctions[signal as usize].control.green().map_or(0, |phase| phase + 1)
    }

    /// For each incoming lane of a junction, the seconds until each car in sight reaches the stop line; 0 for those that
    /// stand.
    pub(crate) fn lane_arrivals(&self, signal: Ordinal) -> Vec<String> {
        let now_s = self.next_s - 1;
        let junction = &self.junctions[signal as usize];
        let lanes = junction.lanes.iter().zip(&junction.layout.lanes).enumerate();
        let arrivals = |(number, (lane, own)): (usize, (&Lane, &LaneUse))| {
            let bicycle = if junction.layout.is_main_route(number) { "r" } else { "c" };
            lane.arrivals(now_s, own.pace(), bicycle)
        };
        lanes.map(arrivals).collect()
    }

    pub(crate) fn lane_queues(&self, signal: Ordinal) -> Vec<LaneQueue> {
        self.junctions[signal as usize].lanes.iter().map(|lane| lane.queue(self.next_s - 1)).collect()
    }

    pub(crate) fn is_main_route(&self, signal: Ordinal, lane: usize) -> bool {
        self.junctions[signal as usize].layout.is_main_route(lane)
    }

    /// For each incoming lane, the cars that have passed since the start.
    pub(crate) fn lane_counts(&self, signal: Ordinal) -> Vec<u32> {
        self.junctions[signal as usize].lanes.iter().map(|lane| lane.passed).collect()
    }

    /// For each phase, a digit for each lane: 2 if all its cars may go, 1 if some, 0 if none may or their exits are
    /// full. `None` if that is known: it is sent after a change, after the start, and every five minutes.
    pub(crate) fn phase_lanes(&self, signal: Ordinal) -> Option<Vec<String>> {
        let junction = &self.junctions[signal as usize];
        let is_reported = self.is_reported(junction.changed_s);
        is_reported.then(|| junction.layout.phases.iter().map(|lanes| junction.digits(*lanes)).collect())
    }

    /// For each phase, its shortest green in seconds; `None` as above.
    pub(crate) fn greens_min_s(&self, signal: Ordinal) -> Option<&[i64]> {
        self.is_reported(self.start_s).then(|| &*self.junctions[signal as usize].layout.greens_min_s)
    }

    /// Whether what changed at this second is reported now.
    fn is_reported(&self, changed_s: i64) -> bool {
        let now_s = self.next_s - 1;
        now_s - changed_s.max(self.start_s) < REPORTED_FOR_S || now_s.rem_euclid(REPORTED_EVERY_S) < REPORTED_FOR_S
    }

    /// Length of the fixed plan's cycle.
    pub(crate) fn cycle_s(&self, signal: Ordinal) -> f64 {
        self.junctions[signal as usize].timetable().cycle_s as f64
    }

    /// Cars that stand at a junction.
    #[cfg(test)]
    fn standing(&self) -> usize {
        let lanes = self.junctions.iter().flat_map(|junction| &junction.lanes);
        lanes.map(|lane| lane.cars.iter().filter(|car| car.arrives_s < self.next_s).count()).sum()
    }
}

/// The seconds of a minute in which vehicles come into sight and later reach the stop line, ascending.
fn arrivals(draw: &mut Draw, mean: f64, minute_s: i64, pace: &Pace) -> Vec<i64> {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a count of vehicles")]
    let count = draw.count(mean) as u32;
    let mut arrivals: Vec<i64> = (0..count).map(|_| minute_s + pace.seen_s + i64::from(draw.below(60))).collect();
    arrivals.sort_unstable();
    arrivals
}

/// Identifies an approach in draws.
fn id(junction: usize, arm: usize) -> u32 {
    u32::try_from(junction * 32 + arm).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests;
