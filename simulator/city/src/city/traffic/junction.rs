//! One junction: cars enter its lanes, wait, and pass when they have green.
use std::collections::VecDeque;
use std::fmt::Write;

use super::control::{Control, HEADWAY_S, Timetable};
use super::coordination::PLANNED;
use super::layout::{LaneUse, Layout};
use super::{Conditions, LaneQueue};

/// What is particular to the vehicles of a lane.
#[derive(Debug)]
pub(super) struct Pace {
    /// They are seen this long before they reach the stop line, seconds: 150 m.
    pub(super) seen_s: i64,
    /// Those that stand within 150 m.
    standing_max: usize,
    /// Seconds of driving for the length of a standing one.
    length_s: f64,
    /// Seconds between two that pass.
    headway_s: i64,
}

/// At 50 km/h.
pub(super) const CARS: Pace = Pace { seen_s: 11, standing_max: 21, length_s: 0.5, headway_s: HEADWAY_S };
/// At 20 km/h, two side by side.
pub(super) const BICYCLES: Pace = Pace { seen_s: 27, standing_max: 150, length_s: 0.2, headway_s: 1 };

/// Seconds between two cars while the signals are dark.
const DARK_HEADWAY_S: i64 = 5;
/// The last five minutes, and the current one.
const MINUTES: usize = 6;

#[derive(Clone, Debug)]
pub(crate) struct Junction {
    pub(super) layout: Layout,
    timetables: [Timetable; PLANNED.len()],
    pub(super) control: Control,
    pub(super) lanes: Vec<Lane>,
    /// By arm and minute: cars that passed, and seconds that they waited.
    pub(super) passed: Vec<[(u32, i64); MINUTES]>,
    pub(super) conditions: Conditions,
    /// One bit for each exit behind which the street is full, and the second of its last change.
    full: u32,
    pub(super) changed_s: i64,
    /// The fixed plan that somebody wants; 0 for none.
    plan: usize,
    /// The emergency route in use; 0 for none. Each route needs one phase.
    route: usize,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Lane {
    /// By the second in which they reach the stop line.
    pub(super) cars: VecDeque<Car>,
    /// From when on the next car may pass.
    free_s: i64,
    /// The last second in which it had green.
    green_s: i64,
    /// Since the beginning.
    pub(super) passed: u32,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Car {
    pub(super) arrives_s: i64,
    exit: usize,
    vehicle: Vehicle,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Vehicle {
    Car,
    /// It asks the signals for priority.
    LateBus,
    Bicycle,
}

impl Junction {
    pub(super) fn new(layout: Layout, timetables: [Timetable; PLANNED.len()]) -> Self {
        Self {
            timetables,
            control: Control::default(),
            lanes: vec![Lane::default(); layout.lanes.len()],
            passed: vec![[(0, 0); MINUTES]; layout.arms.len()],
            conditions: Conditions { flow: 1.0, has_power: true },
            full: 0,
            changed_s: i64::MIN / 2,
            plan: 0,
            route: 0,
            layout,
        }
    }

    /// Forgets the cars that passed six minutes ago.
    pub(super) fn begin_minute(&mut self, second: i64) {
        self.passed.iter_mut().for_each(|minutes| minutes[slot(second)] = (0, 0));
    }

    /// Cars that passed from an arm in the last five whole minutes, and the seconds that they waited.
    pub(super) fn recent(&self, arm: usize, second: i64) -> (u32, i64) {
        let minutes = self.passed[arm].iter().enumerate().filter(|(minute, _)| *minute != slot(second));
        minutes.fold((0, 0), |(cars, waited_s), (_, minute)| (cars + minute.0, waited_s + minute.1))
    }

    /// Gives green to a phase, from 1, as soon as the rules allow it. A wanted plan ignores this.
    pub(crate) fn request_phase(&mut self, phase: usize) {
        if self.plan == 0 && (1..=self.layout.phases.len()).contains(&phase) {
            self.control.request_phase(phase - 1);
        }
    }

    /// Switches to a fixed plan, which ignores requests for a phase; 0 permits them again.
    pub(crate) fn want_plan(&mut self, plan: usize) {
        self.plan = plan;
        if plan > 0 {
            self.control.follow_plan();
        }
    }

    /// Gives green along an emergency route; 0 ends it.
    pub(crate) fn want_route(&mut self, route: usize) {
        self.route = route;
        if route == 0 {
            self.control.follow_plan();
        }
    }

    /// The fixed plan in use; 0 while a phase is requested.
    pub(super) fn plan(&self) -> usize {
        if self.control.is_steered() { 0 } else { self.plan.max(1) }
    }

    /// Plan 1 follows the time of day, 2 is for the rush hour, 3 for the night.
    pub(super) fn timetable(&self) -> &Timetable {
        let by_traffic = PLANNED.iter().position(|flow| self.conditions.flow <= *flow).unwrap_or(2);
        &self.timetables[match self.plan {
            0 | 1 => by_traffic,
            2 => 2,
            3 => 0,
            _ => 1,
        }]
    }

    /// Adds a car to the emptiest lane from which it can leave as it wants; `share` (0 to 1) decides the way.
    pub(super) fn enter(&mut self, arm: usize, arrives_s: i64, mut share: f64, vehicle: Vehicle) {
        let exits = &self.layout.arms[arm].exits;
        let wanted = exits.iter().position(|part| {
            share -= part;
            share < 0.0
        });
        let exit = wanted.unwrap_or(usize::from(arm == 0));
        let open = self.layout.lanes.iter().enumerate();
        let is_bicycle = vehicle == Vehicle::Bicycle;
        let open = open
            .filter(|(_, lane)| lane.arm == arm && lane.exits & 1 << exit != 0 && lane.is_cycle_track == is_bicycle);
        if let Some((lane, _)) = open.min_by_key(|(lane, _)| self.lanes[*lane].cars.len()) {
            let cars = &mut self.lanes[lane].cars;
            let place = cars.partition_point(|car| car.arrives_s <= arrives_s);
            cars.insert(place, Car { arrives_s, exit, vehicle });
        }
    }

    pub(super) fn is_full(&self, arm: usize) -> bool {
        let lanes = self.layout.lanes.iter().zip(&self.lanes);
        let lanes = lanes.filter(|(lane, _)| lane.arm == arm && !lane.is_cycle_track);
        lanes.map(|(_, lane)| lane.cars.len()).sum::<usize>() >= self.layout.arms[arm].capacity
    }

    /// For each lane, whether a phase serves it.
    pub(super) fn digits(&self, phase: u32) -> String {
        let digit = |(number, lane): (usize, &LaneUse)| match lane.exits & !self.full {
            _ if phase & 1 << number == 0 => '0',
            _ if lane.is_cycle_track => '2',
            0 => '0',
            open if open == lane.exits => '2',
            _ => '1',
        };
        self.layout.lanes.iter().enumerate().map(digit).collect()
    }

    /// One second: changes the lights, and lets cars pass. `full` has one bit for each exit that is full.
    pub(super) fn tick(&mut self, second: i64, full: u32, mut leave: impl FnMut(usize, Vehicle)) {
        if full != self.full {
            (self.full, self.changed_s) = (full, second);
        }
        let mut control = std::mem::take(&mut self.control);
        if self.route > 0 && !self.layout.phases.is_empty() {
            control.request_phase((self.route - 1) % self.layout.phases.len());
        }
        let green = control.green().map_or(0, |phase| self.layout.phases.get(phase).copied().unwrap_or(0));
        control.step(second, self.timetable(), || {
            let stands = |lane: &Lane| lane.cars.front().is_some_and(|car| car.arrives_s < second);
            (0..).zip(&self.lanes).any(|(number, lane)| green & 1 << number == 0 && stands(lane))
        });
        self.control = control;
        let green = self.control.green().map_or(0, |phase| self.layout.phases.get(phase).copied().unwrap_or(0));
        for (number, lane) in (0..).zip(&mut self.lanes) {
            let (is_dark, own) = (!self.conditions.has_power, self.layout.lanes[number]);
            let headway_s = own.pace().headway_s;
            if !is_dark && green & 1 << number == 0 {
                // The first car of a queue needs time to start.
                lane.free_s = second + headway_s;
                continue;
            }
            lane.green_s = second;
            let Some(car) = lane.cars.front().copied() else { continue };
            if car.arrives_s > second || lane.free_s > second || full & 1 << car.exit != 0 && !own.is_cycle_track {
                continue;
            }
            lane.cars.pop_front();
            lane.passed += 1;
            lane.free_s = second + if is_dark { DARK_HEADWAY_S } else { headway_s };
            if !own.is_cycle_track {
                let (cars, waited_s) = &mut self.passed[own.arm][slot(second)];
                (*cars, *waited_s) = (*cars + 1, *waited_s + second - car.arrives_s);
            }
            leave(car.exit, car.vehicle);
        }
    }
}

impl LaneUse {
    pub(super) fn pace(self) -> &'static Pace {
        if self.is_cycle_track { &BICYCLES } else { &CARS }
    }
}

impl Lane {
    pub(super) fn queue(&self, now_s: i64) -> LaneQueue {
        let waits_since_s = self.cars.front().map_or(now_s, |car| car.arrives_s.max(self.green_s));
        let standing = self.cars.partition_point(|car| car.arrives_s <= now_s);
        LaneQueue { standing, red_s: (now_s - waits_since_s).max(0) }
    }

    /// Whole seconds with a space between, ascending. `b` marks a late bus, `bicycle` a bicycle.
    pub(super) fn arrivals(&self, now_s: i64, pace: &Pace, bicycle: &str) -> String {
        let (mut standing, mut text) = (0, String::new());
        for (number, car) in self.cars.iter().enumerate() {
            // It stops at the end of the queue, before the stop line.
            #[expect(clippy::cast_possible_truncation, reason = "some seconds")]
            let ahead_s = (standing as f64 * pace.length_s) as i64;
            let left_s = if standing == number { car.arrives_s - now_s - ahead_s } else { car.arrives_s - now_s };
            if left_s > pace.seen_s || standing >= pace.standing_max {
                break;
            }
            standing += usize::from(left_s <= 0);
            let gap = if text.is_empty() { "" } else { " " };
            let mark = match car.vehicle {
                Vehicle::Car => "",
                Vehicle::LateBus => "b",
                Vehicle::Bicycle => bicycle,
            };
            write!(text, "{gap}{mark}{}", left_s.max(0)).expect("a string takes what is written to it");
        }
        text
    }
}

/// Where the minute of a second is counted.
fn slot(second: i64) -> usize {
    usize::try_from(second.div_euclid(60).rem_euclid(MINUTES as i64)).expect("below the minutes")
}
