//! A main road and a side road with a signal that has a fixed plan of its own: once with radar, and once with loops.

use std::collections::VecDeque;
use std::time::Duration;

use kvarter_control::kinds::TrafficSignal;
use kvarter_control::kinds::traffic_signal::{
    CONTROL_MODE, CROSSING_CALLS, CROSSING_PHASES, CYCLE_PHASE, ControlMode, EMERGENCY_ROUTE, FAULT_LEVEL, FaultLevel,
    LANE_ARRIVALS, LANE_COUNTS, LANE_LAYOUT, LOOP_STATES, PHASE_GREEN_MIN, PHASE_LANES,
};
use kvarter_control::test_harness::Harness;
use serde_json::json;

use super::Plant;

/// Time to detect a fault, and for the signal's own plan to clear the queues.
const RECOVERY: Duration = Duration::from_mins(15);

pub(crate) const SIGNAL: &str = "north";
pub(crate) const LOOP_SIGNAL: &str = "south";
pub(crate) const MAIN: usize = 0;
pub(crate) const SIDE: usize = 1;

/// One car leaves a green road in each step.
const STEP_S: u32 = 2;
const CHANGE_S: u32 = 6;
const GREEN_MIN_S: u32 = 6;
/// Cars are seen this long before they reach the stop line, and at most so many.
const SIGHT_S: u32 = 10;
const SIGHT_CARS: usize = 20;

/// Each road has a loop at the stop line, and one where cars come into sight.
const LAYOUT: &str = r#"[1, "1", "", 1, 2, 118, 50, 2, "2", "", 3, 4, 118, 50]"#;
/// A pedestrian comes this often, and walks beside the side road.
const PEDESTRIAN_INTERVAL_S: u32 = 90;

pub(crate) struct Crossing {
    name: &'static str,
    is_called: bool,
    /// Nobody can leave, also during green.
    pub(crate) is_blocked: bool,
    pub(crate) roads: [Road; 2],
    second: u32,
    /// The road that has green, or gets it next.
    green: usize,
    green_from_s: u32,
}

#[derive(Debug, Default)]
pub(crate) struct Road {
    /// Chance of a new car in a step, percent.
    pub(crate) traffic: u32,
    /// Its green in the signal's own plan.
    planned_s: u32,
    /// When each car reaches the stop line.
    cars: VecDeque<u32>,
    entered: u64,
    counted: u64,
    red_s: u32,
    /// Its detector neither sees nor counts.
    pub(crate) is_dead: bool,
    pub(crate) red_max_s: u32,
    pub(crate) queue_max: usize,
    /// Of all its cars together.
    pub(crate) waited_s: f64,
}

impl Crossing {
    /// `name` is [`SIGNAL`], which has radar, or [`LOOP_SIGNAL`].
    pub(crate) fn new(harness: &mut Harness, name: &'static str) -> Self {
        harness.register::<TrafficSignal>(name, None);
        harness.set(name, PHASE_GREEN_MIN, "[6, 6]");
        if name == LOOP_SIGNAL {
            harness.set(name, LANE_LAYOUT, LAYOUT);
            harness.set(name, CROSSING_PHASES, r#"["2"]"#);
        }
        let road = |traffic, planned_s| Road { traffic, planned_s, ..Road::default() };
        let roads = [road(36, 40), road(18, 20)];
        Self { name, is_called: false, is_blocked: false, roads, second: 0, green: MAIN, green_from_s: 0 }
    }

    pub(crate) fn play(&mut self, harness: &mut Harness, time: Duration) {
        for _ in 0..time.as_secs() / u64::from(STEP_S) {
            harness.advance(Duration::from_secs(STEP_S.into()));
            self.step(harness);
            harness.run();
        }
    }

    fn step(&mut self, harness: &mut Harness) {
        let name = self.name;
        self.switch(harness.in_force(name, CYCLE_PHASE));
        self.second += STEP_S;
        let is_changing = self.second < self.green_from_s;
        for (index, road) in self.roads.iter_mut().enumerate() {
            road.step(self.second, index == self.green && !is_changing && !self.is_blocked);
        }
        harness.report(name, CYCLE_PHASE, if is_changing { 0 } else { i64::try_from(self.green + 1).unwrap() });
        if name == LOOP_SIGNAL {
            self.report_loops(harness);
        } else {
            self.report_radar(harness);
        }
    }

    fn report_radar(&self, harness: &mut Harness) {
        let counts = self.roads.each_ref().map(|road| road.counted);
        let arrivals = self.roads.each_ref().map(|road| road.arrivals(self.second));
        harness.report(SIGNAL, CONTROL_MODE, ControlMode::Control);
        harness.report(SIGNAL, FAULT_LEVEL, FaultLevel::None);
        harness.report(SIGNAL, EMERGENCY_ROUTE, 0);
        harness.report(SIGNAL, PHASE_LANES, r#"["20", "02"]"#);
        harness.report(SIGNAL, LANE_COUNTS, &json!(counts).to_string());
        harness.report(SIGNAL, LANE_ARRIVALS, &json!(arrivals).to_string());
    }

    fn report_loops(&mut self, harness: &mut Harness) {
        let is_pressed = self.is_called || self.second.is_multiple_of(PEDESTRIAN_INTERVAL_S);
        self.is_called = is_pressed && self.roads[SIDE].red_s > 0;
        let states = self.roads.each_ref().map(|road| road.loop_states(self.second));
        harness.report(LOOP_SIGNAL, LOOP_STATES, &json!(states.as_flattened()).to_string());
        harness.report(LOOP_SIGNAL, CROSSING_CALLS, &json!([self.is_called]).to_string());
    }

    fn switch(&mut self, desired: Option<i64>) {
        let green_s = self.second.saturating_sub(self.green_from_s);
        let is_over = match desired {
            Some(phase) => usize::try_from(phase) != Ok(self.green + 1),
            None => green_s >= self.roads[self.green].planned_s,
        };
        if is_over && green_s >= GREEN_MIN_S {
            self.green = if self.green == MAIN { SIDE } else { MAIN };
            self.green_from_s = self.second + CHANGE_S;
        }
    }
}

impl Road {
    fn step(&mut self, second: u32, is_green: bool) {
        let chance = xxhash_rust::xxh3::xxh3_64_with_seed(&second.to_le_bytes(), self.traffic.into()) % 100;
        if chance < self.traffic.into() {
            self.cars.push_back(second + SIGHT_S);
            self.entered += u64::from(!self.is_dead);
        }
        if is_green && self.cars.pop_front_if(|arrives_s| *arrives_s <= second).is_some() && !self.is_dead {
            self.counted += 1;
        }
        self.red_s = if is_green { 0 } else { self.red_s + STEP_S };
        self.waited_s += f64::from(STEP_S) * self.standing(second) as f64;
        self.red_max_s = self.red_max_s.max(self.red_s);
        self.queue_max = self.queue_max.max(self.cars.len());
    }

    fn standing(&self, second: u32) -> usize {
        self.cars.partition_point(|arrives_s| *arrives_s <= second)
    }

    /// The stop-line loop, which counts a car as it arrives, and the advance loop.
    fn loop_states(&self, second: u32) -> [serde_json::Value; 4] {
        let is_occupied = self.standing(second) > 0 && !self.is_dead;
        // Those behind the advance loop have not reached it.
        let behind = self.cars.len().saturating_sub(SIGHT_CARS) as u64;
        let entered = if self.is_dead { self.entered } else { self.entered - behind };
        let is_full = self.standing(second) >= SIGHT_CARS && !self.is_dead;
        [json!(self.counted + u64::from(is_occupied)), json!(is_occupied), json!(entered), json!(is_full)]
    }

    fn arrivals(&self, second: u32) -> String {
        let seen = self.cars.iter().take(if self.is_dead { 0 } else { SIGHT_CARS });
        seen.map(|arrives_s| arrives_s.saturating_sub(second).to_string()).collect::<Vec<_>>().join(" ")
    }
}

pub(super) type Crossings = Vec<Crossing>;

impl Plant for Crossings {
    const RULE: &str =
        "No road has red for more than 120 s or a queue of more than 30 cars, from 15 minutes after a fault.";
    const STEPS_BEFORE_FAULT: usize = 150;
    const STEPS_WITH_FAULT: usize = 600;

    fn build(harness: &mut Harness) -> Self {
        vec![Crossing::new(harness, SIGNAL), Crossing::new(harness, LOOP_SIGNAL)]
    }

    fn step(&mut self, harness: &mut Harness) {
        // Signals are steered one by one, so playing the healthy one beside the faulty one would only take time.
        let is_healthy = |crossing: &Crossing| harness.faulty_twin().is_some_and(|faulty| faulty != crossing.name);
        if let Some(healthy) = self.iter().position(is_healthy) {
            harness.retire(self.remove(healthy).name);
        }
        harness.advance(Duration::from_secs(STEP_S.into()));
        for crossing in self {
            crossing.step(harness);
        }
    }

    fn check(&self, harness: &Harness) -> Result<(), String> {
        if harness.fault_age().is_some_and(|age| age < RECOVERY) {
            return Ok(());
        }
        let mut roads = self.iter().flat_map(|crossing| &crossing.roads);
        match roads.find(|road| road.red_s > 120 || road.cars.len() > 30) {
            Some(road) => Err(format!("{} cars have had red for {} s", road.cars.len(), road.red_s)),
            None => Ok(()),
        }
    }
}
