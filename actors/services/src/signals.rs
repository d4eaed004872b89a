//! Adaptive traffic signals: each junction shows the phase with which the cars that stand and come wait least.
//!
//! [`junction`] has the rule, and [`loops`] estimates the vehicles where there is no radar. This file reads what signals
//! report, leaves out those that must not be steered, and sets the phase to show.

mod explanation;
mod fixed_plan;
mod junction;
mod layout;
mod loops;

use std::borrow::Cow;
use std::time::Duration;

use kvarter_control::kinds::signals::{reason, text};
use kvarter_control::kinds::traffic_signal::{
    CONTROL_MODE, CROSSING_CALLS, CROSSING_PHASES, CURRENT_TIME_PLAN, CYCLE_PHASE, ControlMode, FAULT_LEVEL,
    FaultLevel, LANE_ARRIVALS, LANE_COUNTS, LANE_LAYOUT, LOOP_STATES, PHASE_LANES,
};
use kvarter_control::kinds::{self, TrafficSignal, signals};
use kvarter_control::{
    AttributeKey, Correction, Gain, Gains, Kind as _, Mode, Reading, Reason, Scope, Service, Time, Twin,
};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;
use serde::Deserialize;

use self::junction::{Crossing, Junction, Lane, Passage, Passed, Priority};
use self::loops::Loops;
use crate::names::first_few;

/// Without a new desired phase for this time, a signal returns to its own plan.
const PHASE_HOLD: Duration = Duration::from_secs(30);

/// Older observations do not change the phase, seconds.
const SEEN_MAX_S: f64 = 10.0;

/// A vehicle in sight has had green, and so was counted, after this time, seconds.
const UNCOUNTED_MAX_S: f64 = 150.0;

/// Half-life of what the mean waiting time counts.
const WAITING_HALF_LIFE_S: f64 = 1_800.0;

/// What a car that has to stop loses on top of the time it stands, seconds. Assumed.
const STOP_S: f64 = 4.0;
/// The same for a bicycle on a main route, where bicycles should not have to stop. Assumed.
const ROUTE_STOP_S: f64 = 20.0;
/// So many cars count as much as one of these. Assumed; a bus carries that many people.
const LATE_BUS: f64 = 15.0;
const EMERGENCY_VEHICLE: f64 = 200.0;

/// While it advises, the service expects to save this share of the wait under a fixed plan. Assumed.
const EXPECTED_SAVING: f64 = 0.3;

/// Cars at the signals of a district, with those of the last hour counting most.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Signals {
    #[prost(message, required, tag = "4")]
    cars: Passed,
    #[prost(message, required, tag = "5")]
    bicycles: Passed,
    /// Hours that cars stood less than with fixed plans, since the service began.
    #[prost(double, tag = "3")]
    saved_h: f64,
    #[prost(message, required, tag = "6")]
    gains: Gains,
    /// Seconds that cars stood at controlled signals since the last decision, and that they would have with fixed plans.
    #[prost(double, tag = "7")]
    waited_s: f64,
    #[prost(double, tag = "8")]
    fixed_plan_wait_s: f64,
}

/// What the detectors of a signal give.
enum Sight {
    /// It has none, and always runs its own plan.
    NoDetectors,
    /// Its readings are old for lack of traffic. It may report only on change.
    Quiet,
    /// Why it is left out; follows its name.
    Failed(String),
    Lanes(Vec<Lane>),
}

impl Service for Signals {
    type Kind = kinds::Signals;
    type Item = Junction;
    const PERIOD: Duration = Duration::from_secs(2);
    const RUNS_WITH: &[&str] = &[TrafficSignal::NAME];
    const SENSORS: &[AttributeKey] = &[LANE_ARRIVALS.key, LOOP_STATES.key];
    const READS: &[AttributeKey] =
        &[CYCLE_PHASE.key, CROSSING_CALLS.key, PHASE_LANES.key, LANE_COUNTS.key, LANE_ARRIVALS.key];

    fn on_reading(&mut self, reading: &Reading<'_>, junction: &mut Junction) {
        let now_s = reading.observed.seconds();
        if let Some(phase) = reading.get(CYCLE_PHASE) {
            junction.set_phase(u32::try_from(phase).unwrap_or_default(), now_s);
        } else if let Some(calls) = reading.get(CROSSING_CALLS) {
            junction.set_calls(&calls_of(calls), now_s);
        } else if junction.loops.is_none() {
            self.on_radar_reading(reading, junction);
        }
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let mut junctions = 0;
        let mut waiting = 0;
        let mut failed_detectors = Vec::new();
        for signal in scope.all::<TrafficSignal>() {
            let mut junction = scope.item(signal).cloned().unwrap_or_default();
            let sight = self.sight(signal, &mut junction, scope.now);
            junction.is_controlled = false;
            match sight {
                Sight::NoDetectors => {
                    if signal.observed(LOOP_STATES).is_some() {
                        scope.fall_back(signal, text::NO_LAYOUT);
                    }
                    leave_alone(scope, signal, reason::no_detectors());
                }
                Sight::Quiet => {
                    scope.fall_back(signal, text::NO_TRAFFIC);
                    failed_detectors.extend(name_failed_detectors(signal, &junction));
                    leave_alone(scope, signal, reason::no_traffic());
                    junctions += 1;
                }
                Sight::Failed(cause) => scope.leave_out(signal, &text::own_plan(cause)),
                Sight::Lanes(lanes) => {
                    junctions += 1;
                    waiting += lanes.iter().map(Lane::standing).sum::<usize>();
                    // Detectors under a standing queue soon look faulty, so the gridlock is named first.
                    let is_gridlocked = junction.is_gridlocked() && reported_fault(signal).is_none();
                    match check(signal, &junction, &lanes) {
                        _ if is_gridlocked => scope.leave_out(signal, text::GRIDLOCK),
                        Err(fault) => scope.leave_out(signal, &text::not_controlled(fault)),
                        Ok(crossings) => {
                            for doubt in junction.doubts() {
                                scope.fall_back(signal, &doubt);
                            }
                            failed_detectors.extend(name_failed_detectors(signal, &junction));
                            steer(scope, signal, &mut junction, &lanes, &crossings);
                        }
                    }
                }
            }
            if scope.item(signal).unwrap_or(&Junction::default()) != &junction {
                scope.store(signal, junction);
            }
        }
        if !failed_detectors.is_empty() {
            scope.report_problem_in_any_mode(text::failed_detectors(first_few(&failed_detectors)));
        }
        self.count_gain(scope);
        scope.report(signals::TIME_SAVED, self.saved_h);
        scope.report_count(signals::JUNCTIONS, junctions);
        scope.report_count(signals::CARS_WAITING, waiting);
        if let Some(waiting_s) = self.cars.waiting_s() {
            scope.report(signals::WAITING_TIME, waiting_s);
        }
        if let Some(waiting_s) = self.bicycles.waiting_s() {
            scope.report(signals::BICYCLE_WAITING_TIME, waiting_s);
        }
    }

    fn correct_item_times(item: &mut Self::Item, correction: &mut Correction) {
        correction.nested(item);
    }
}

impl Signals {
    fn on_radar_reading(&mut self, reading: &Reading<'_>, junction: &mut Junction) {
        if let Some(phases) = reading.get(PHASE_LANES) {
            junction.set_phases(items(phases).iter().map(|Text(lanes)| &**lanes));
        } else if let Some(counts) = reading.get(LANE_COUNTS) {
            junction.set_counts(&items(counts));
        } else if let Some(arrivals) = reading.get(LANE_ARRIVALS) {
            // Signals report it last, so the others are of the same moment.
            let passage = junction.observe(&lanes(arrivals), reading.observed.seconds());
            self.add(passage, junction);
        }
    }

    fn add(&mut self, passage: Passage, junction: &Junction) {
        let kept = 0.5f64.powf(passage.elapsed_s / WAITING_HALF_LIFE_S);
        self.cars.add(passage.cars, kept);
        self.bicycles.add(passage.bicycles, kept);
        self.saved_h += (passage.fixed_plan_wait_s - passage.cars.waited_s) / HOUR_S;
        if junction.is_controlled {
            self.waited_s += passage.cars.waited_s;
            self.fixed_plan_wait_s += passage.fixed_plan_wait_s;
        }
    }

    fn sight(&mut self, signal: Twin<'_, TrafficSignal>, junction: &mut Junction, now: Time) -> Sight {
        let layout = signal.cells(LANE_LAYOUT);
        if !layout.is_empty() {
            return self.loop_sight(signal, junction, &layout).unwrap_or_else(Sight::Failed);
        }
        if junction.loops.is_some() {
            junction.forget_lanes();
            return Sight::NoDetectors;
        }
        if signal.observed(LANE_ARRIVALS).is_none() {
            return Sight::NoDetectors;
        }
        let occupied_since_s = junction.occupied_since_s;
        let has_old_counts = signal.lane_counts().is_none() && signal.observed(LANE_COUNTS).is_some();
        let has_little_traffic = occupied_since_s.is_none_or(|since_s| now.seconds() - since_s < UNCOUNTED_MAX_S);
        match signal.lane_arrivals() {
            None if is_alive(signal) && occupied_since_s.is_none() => Sight::Quiet,
            None => Sight::Failed(text::ARRIVALS_STOPPED.to_owned()),
            Some(_) if is_alive(signal) && has_old_counts && has_little_traffic => Sight::Quiet,
            Some(arrivals) => Sight::Lanes(lanes(arrivals)),
        }
    }

    /// Loops are read here and not on each reading, since they mean nothing without the properties of their signal.
    fn loop_sight(
        &mut self,
        signal: Twin<'_, TrafficSignal>,
        junction: &mut Junction,
        layout: &[serde_json::Value],
    ) -> Result<Sight, String> {
        let layout = layout::lanes(layout)?;
        let observed = signal.observed(LOOP_STATES).ok_or(text::NO_LOOPS_YET)?;
        if signal.loop_states().is_none() {
            let is_quiet = is_alive(signal) && junction.occupied_since_s.is_none();
            return if is_quiet { Ok(Sight::Quiet) } else { Err(text::LOOPS_STOPPED.to_owned()) };
        }
        let states = loops::states(&signal.cells(LOOP_STATES), &layout)?;
        let phases = layout::phase_lanes(&layout, &layout::crossings(&signal.cells(CROSSING_PHASES))?);
        junction.set_phases(phases.iter().map(String::as_str));
        let (lanes, passage) = junction.observe_loops(&layout, &states, observed.seconds());
        self.add(passage, junction);
        Ok(Sight::Lanes(lanes))
    }

    /// While it advises, the detectors show the wait under the signals' own plans, and not under its control.
    fn count_gain(&mut self, scope: &mut Scope<'_, Self>) {
        let is_automatic = scope.mode() == Mode::Automatic;
        let saved_s =
            if is_automatic { self.fixed_plan_wait_s - self.waited_s } else { EXPECTED_SAVING * self.waited_s };
        self.fixed_plan_wait_s = 0.0;
        self.waited_s = 0.0;
        let hours = saved_s / HOUR_S;
        let eur = scope.setting(signals::TIME_VALUE).map(|eur_per_hour| eur_per_hour * hours);
        scope.count_gain(&mut self.gains, Gain { eur, ..Gain::of(hours) });
        scope.report_baseline(reason::baseline_fixed_plans());
    }
}

/// Whether it reports its phase and no fault, so that a lack of traffic can explain old readings of its detectors.
fn is_alive(signal: Twin<'_, TrafficSignal>) -> bool {
    signal.cycle_phase().is_some() && reported_fault(signal).is_none()
}

/// A fault that the signal itself reports.
fn reported_fault(signal: Twin<'_, TrafficSignal>) -> Option<String> {
    if signal.control_mode() == Some(ControlMode::Failure) {
        return Some(text::in_state(CONTROL_MODE.key.name, ControlMode::Failure.name()));
    }
    let level = signal.fault_level().filter(|level| matches!(level, FaultLevel::Major | FaultLevel::Critical))?;
    Some(text::in_state(FAULT_LEVEL.key.name, level.name()))
}

/// Returns the crossings of a healthy signal, or else what somebody must repair before it can be steered.
fn check(signal: Twin<'_, TrafficSignal>, junction: &Junction, lanes: &[Lane]) -> Result<Vec<Crossing>, String> {
    if let Some(fault) = reported_fault(signal) {
        return Err(fault);
    }
    if paused_mode(signal).is_some() {
        return Ok(Vec::new());
    }
    let has_loops = junction.loops.is_some();
    let needed = [
        (CYCLE_PHASE.key, signal.cycle_phase().is_some()),
        (PHASE_LANES.key, has_loops || signal.phase_lanes().is_some()),
        (LANE_COUNTS.key, has_loops || signal.lane_counts().is_some()),
    ];
    if let Some((lacking, _)) = needed.iter().find(|(_, is_known)| !is_known) {
        return Err(text::not_current(lacking.name));
    }
    if let Some(fault) = junction.fault(lanes) {
        return Err(fault);
    }
    junction.crossings(layout::crossings(&signal.cells(CROSSING_PHASES))?)
}

/// An empty junction does not show that they work again, so they are also named while there is no traffic.
fn name_failed_detectors(signal: Twin<'_, TrafficSignal>, junction: &Junction) -> Vec<String> {
    let lanes = junction.failed_lanes().map(|lane| text::lane(signal.name(), lane));
    let loops = junction.loops.iter().flat_map(Loops::failed);
    lanes.chain(loops.map(|number| text::detector_loop(signal.name(), number))).collect()
}

/// The signal's operating state, unless it is in normal operation or reports none.
fn paused_mode(signal: Twin<'_, TrafficSignal>) -> Option<ControlMode> {
    signal.control_mode().filter(|mode| *mode != ControlMode::Control)
}

/// Sets the phase of a healthy signal, or leaves it to its own control for a while.
fn steer(
    scope: &mut Scope<'_, Signals>,
    signal: Twin<'_, TrafficSignal>,
    junction: &mut Junction,
    lanes: &[Lane],
    crossings: &[Crossing],
) {
    if let Some(mode) = paused_mode(signal) {
        scope.fall_back(signal, &text::not_controlled(text::in_state(CONTROL_MODE.key.name, mode.name())));
        return leave_alone(scope, signal, reason::not_in_operation());
    }
    if let Some(route) = signal.emergency_route().filter(|route| *route > 0) {
        return leave_alone(scope, signal, reason::emergency_route(route as f64));
    }
    if let Some(plan) = signal.overridden(CURRENT_TIME_PLAN).filter(|plan| *plan > 0) {
        return leave_alone(scope, signal, reason::chosen_plan(plan as f64));
    }
    if junction.is_idle() {
        scope.fall_back(signal, text::NO_VEHICLES);
        return leave_alone(scope, signal, reason::no_traffic());
    }
    junction.set_greens_min(&items(signal.phase_green_min().unwrap_or_default()));
    junction.is_controlled = !scope.is_released(signal);
    let is_seen = scope.now.seconds() - junction.seen_s <= SEEN_MAX_S;
    let wait_max_s = scope.setting(signals::PEDESTRIAN_WAIT_MAX).unwrap_or(f64::INFINITY);
    if is_seen && let Some(choice) = junction.choose(lanes, crossings, wait_max_s) {
        scope.set_for(signal, CYCLE_PHASE, choice.phase.into(), PHASE_HOLD);
        explanation::explain(scope, signal, choice);
    }
}

/// Leaves a healthy signal to its own control.
fn leave_alone(scope: &mut Scope<'_, Signals>, signal: Twin<'_, TrafficSignal>, reason: Reason<kinds::Signals>) {
    scope.unset(signal, CYCLE_PHASE);
    scope.explain(signal, reason);
}

/// Whatever is not clearly free counts as a call, so that no pedestrian is overlooked.
fn calls_of(list: &str) -> Vec<bool> {
    items::<serde_json::Value>(list).iter().map(|call| *call != false && *call != 0).collect()
}

/// An item of a list, which is copied only if it has escapes.
#[derive(Default, Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

/// An item of another type counts as empty or 0.
fn items<'a, T: Deserialize<'a> + Default>(list: &'a str) -> Vec<T> {
    serde_json::from_str(list).unwrap_or_else(|_mixed| {
        let items: Vec<serde_json::Value> = serde_json::from_str(list).unwrap_or_default();
        items.into_iter().map(|item| T::deserialize(item).unwrap_or_default()).collect()
    })
}

/// Entries such as `0 b7`. What has no number is left out.
fn lanes(list: &str) -> Vec<Lane> {
    items(list).iter().map(|Text(vehicles)| lane(vehicles)).collect()
}

fn lane(vehicles: &str) -> Lane {
    let vehicles = vehicles.split_ascii_whitespace().filter_map(|vehicle| {
        let (mark, arrival_s) = vehicle.split_at(vehicle.find(|sign: char| sign.is_ascii_digit())?);
        Some((mark, arrival_s.parse::<u32>().ok()?))
    });
    let mut sum = Lane { weight: 0.0, stop_s: 0.0, has_bicycles_alone: true, ..Lane::EMPTY };
    for (mark, arrival_s) in vehicles {
        let (priority, weight) = match mark {
            "b" => (Priority::LateBus, LATE_BUS),
            "e" => (Priority::Emergency, EMERGENCY_VEHICLE),
            _ => (Priority::Normal, 1.0),
        };
        sum.priority = sum.priority.max(priority);
        sum.arrivals_s.push(arrival_s);
        sum.weight += weight;
        sum.stop_s += if mark == "r" { ROUTE_STOP_S } else { weight * STOP_S };
        sum.has_bicycles_alone &= matches!(mark, "c" | "r");
    }
    match sum.arrivals_s.len() {
        0 => Lane::EMPTY,
        count => Lane { weight: sum.weight / count as f64, stop_s: sum.stop_s / count as f64, ..sum },
    }
}

#[cfg(test)]
mod tests;
