//! Gives a signal the reason for its phase: once for each chosen phase, and not with each decision.

use std::time::Duration;

use kvarter_control::kinds::signals::reason;
use kvarter_control::kinds::traffic_signal::REASON;
use kvarter_control::kinds::{self, TrafficSignal};
use kvarter_control::{Mode, Reason, Scope, StoredReason, Twin};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::Signals;
use super::junction::{Cause, Choice};

/// The reason for a phase stays at least this long. A signal needs longer for a change and the shortest green, but advice
/// that it does not follow may change with each decision.
const KEPT: Duration = Duration::from_secs(10);

pub(super) fn explain(scope: &mut Scope<'_, Signals>, signal: Twin<'_, TrafficSignal>, choice: Choice) {
    let is_advice = scope.mode() != Mode::Automatic;
    let stored = signal.get(REASON).and_then(StoredReason::parse).filter(|stored| stored.is_advice == is_advice);
    // When it takes over, its first change may follow sooner.
    let has_taken_over = !is_advice && stored.as_ref().is_some_and(|stored| stored.code == "minimum_green");
    let explained_phase = stored.and_then(|stored| stored.arguments.get("phase")?.parse::<u32>().ok());
    let is_recent = signal.observed(REASON).is_some_and(|observed| scope.now.since(observed) < KEPT);
    if !explained_phase.is_some_and(|phase| phase == choice.phase || (is_recent && !has_taken_over)) {
        scope.explain(signal, reason_for(choice));
    }
}

fn reason_for(choice: Choice) -> Reason<kinds::Signals> {
    let phase = f64::from(choice.phase);
    let number = |index: usize| (index + 1) as f64;
    match choice.cause {
        Cause::MinimumGreen { green_s } => reason::minimum_green(phase, green_s.into()),
        Cause::LeastDelay { vehicles, others } => reason::least_delay(phase, vehicles.into(), others.into()),
        Cause::LateBus { lane } => reason::late_bus(phase, number(lane)),
        Cause::EmergencyVehicle { lane } => reason::emergency_vehicle(phase, number(lane)),
        Cause::TypicalFlow { lane, rate } => reason::usual_flow(phase, rate * HOUR_S, number(lane)),
        Cause::Pedestrians { crossing, waited_s } => reason::pedestrians(phase, waited_s, number(crossing)),
        Cause::TurningVehicles { lane } => reason::turning_vehicles(phase, number(lane)),
        Cause::LongWait { waited_s } => reason::long_wait(phase, waited_s),
        Cause::LaneRed { lane, red_s } => reason::lane_red(phase, number(lane), red_s),
        Cause::CrossingRed { crossing, red_s } => reason::crossing_red(phase, number(crossing), red_s),
    }
}
