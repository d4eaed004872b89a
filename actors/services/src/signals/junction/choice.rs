//! Chooses the phase of a junction, and gives the reason. Start at [`Junction::choose`].
//!
//! Some plans are played forward in a queue model, and the first step of the one with the least delay is taken. A
//! turning phase may have to come first. The longest wait of pedestrians overrides that, and the longest red overrides all.

use super::guarantee::{self, Movement};
use super::model::{Model, PhaseChange};
use super::{Crossing, HORIZON_S, Junction, Lane, Priority};

/// For how long plans keep the present phase, seconds.
const KEEPS_S: [u32; 5] = [0, 4, 8, 14, 22];
/// For how long they keep the next one.
const GREENS_S: [u32; 4] = [6, 10, 16, 24];
/// So many plans are continued with another phase.
const CONTINUED: usize = 4;
/// A phase whose cars have waited for this long is next, seconds.
const WAIT_MAX_S: f64 = 120.0;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::signals) struct Choice {
    /// From 1.
    pub(in crate::signals) phase: u32,
    pub(in crate::signals) cause: Cause,
}

/// Lanes and crossings are indexes, from 0.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::signals) enum Cause {
    MinimumGreen {
        green_s: u32,
    },
    /// With the vehicles in the lanes of the phase, and in the others.
    LeastDelay {
        vehicles: u32,
        others: u32,
    },
    LateBus {
        lane: usize,
    },
    EmergencyVehicle {
        lane: usize,
    },
    /// The lane's detector is blind. `rate` is in vehicles a second.
    TypicalFlow {
        lane: usize,
        rate: f64,
    },
    Pedestrians {
        crossing: usize,
        waited_s: f64,
    },
    /// The lane stands still behind vehicles that wait inside the junction.
    TurningVehicles {
        lane: usize,
    },
    LongWait {
        waited_s: f64,
    },
    LaneRed {
        lane: usize,
        red_s: f64,
    },
    CrossingRed {
        crossing: usize,
        red_s: f64,
    },
}

/// A first change, and the least that cars lose with it.
#[derive(Clone, Copy)]
struct PhasePlan {
    first: PhaseChange,
    cost: f64,
}

impl Junction {
    /// The phase to show now. `None`: it is changing, or unknown. Pedestrians wait for at most `wait_max_s`.
    pub(in crate::signals) fn choose(&self, lanes: &[Lane], crossings: &[Crossing], wait_max_s: f64) -> Option<Choice> {
        let current = self.current_index()?;
        let green_s = self.phases[current].green_min_s;
        if self.seen_s - self.phase_since_s < f64::from(green_s) {
            return Some(Choice { phase: self.phase, cause: Cause::MinimumGreen { green_s } });
        }
        let mut chosen = self.overdue_phase().unwrap_or_else(|| {
            let phase = self.best_phase(current, lanes, crossings);
            (phase, self.main_demand(phase, lanes, crossings))
        });
        if !matches!(chosen.1, Cause::EmergencyVehicle { .. }) {
            chosen = self.turning_phase(current, chosen.0, lanes).unwrap_or(chosen);
            let calls = Movement::calls(crossings, wait_max_s);
            chosen = guarantee::urgent_phase(self, current, chosen.0, calls).unwrap_or(chosen);
        }
        let movements = Movement::all(self, crossings);
        let (phase, cause) = guarantee::urgent_phase(self, current, chosen.0, movements).unwrap_or(chosen);
        Some(Choice { phase: u32::try_from(phase + 1).ok()?, cause })
    }

    /// The index of the phase whose cars have waited longest, if that is too long.
    fn overdue_phase(&self) -> Option<(usize, Cause)> {
        let phases = self.phases.iter().enumerate();
        let (index, longest) = phases.min_by(|(_, one), (_, other)| one.served_s.total_cmp(&other.served_s))?;
        let waited_s = self.seen_s - longest.served_s;
        (waited_s >= WAIT_MAX_S).then_some((index, Cause::LongWait { waited_s }))
    }

    /// The index of the phase with which the plan with the least waiting begins.
    fn best_phase(&self, current: usize, lanes: &[Lane], crossings: &[Crossing]) -> usize {
        let model = Model::new(self, lanes, crossings, current);
        let others = |phase: usize| (0..self.phases.len()).filter(move |other| *other != phase);
        let by_cost = |one: &PhasePlan, other: &PhasePlan| one.cost.total_cmp(&other.cost);
        let steps = others(current).flat_map(|phase| KEEPS_S.map(|after_s| PhaseChange { after_s, phase }));
        let mut plans: Vec<PhasePlan> =
            steps.map(|first| PhasePlan { first, cost: model.cost(current, &[first]) }).collect();
        plans.sort_by(by_cost);
        plans.truncate(CONTINUED);
        let continued = |plan: &PhasePlan| {
            let seconds =
                others(plan.first.phase).flat_map(|phase| GREENS_S.map(|after_s| PhaseChange { after_s, phase }));
            let costs = seconds.map(|second| model.cost(current, &[plan.first, second]));
            PhasePlan { cost: costs.fold(plan.cost, f64::min), ..*plan }
        };
        // Plans that change later all keep the phase now, so they are only continued until one of them wins.
        let (now, later): (Vec<PhasePlan>, Vec<PhasePlan>) =
            plans.into_iter().partition(|plan| plan.first.after_s == 0);
        let Some(change) = now.iter().map(continued).min_by(by_cost) else { return current };
        let is_keeping_better = later.iter().any(|plan| plan.cost < change.cost)
            || model.cost(current, &[PhaseChange { after_s: HORIZON_S, phase: current }]) <= change.cost
            || later.iter().any(|plan| continued(plan).cost < change.cost);
        if is_keeping_better { current } else { change.first.phase }
    }

    /// What counts most among all that a phase serves.
    fn main_demand(&self, phase: usize, lanes: &[Lane], crossings: &[Crossing]) -> Cause {
        let served = (0..lanes.len().min(self.lanes.len())).filter(|lane| self.phases[phase].share(*lane) > 0.0);
        let (blind, seeing): (Vec<usize>, Vec<usize>) = served.partition(|lane| self.lanes[*lane].detector.is_blind());
        match seeing.iter().map(|lane| (lanes[*lane].priority, *lane)).max() {
            Some((Priority::Emergency, lane)) => return Cause::EmergencyVehicle { lane },
            Some((Priority::LateBus, lane)) => return Cause::LateBus { lane },
            Some((Priority::Normal, _)) | None => {}
        }
        let vehicles: u32 = seeing.iter().map(|lane| lanes[*lane].cars()).sum();
        let queue = |lane: usize| self.lanes[lane].detector.queue;
        let longest = blind.into_iter().max_by(|one, other| queue(*one).total_cmp(&queue(*other)));
        if let Some(lane) = longest.filter(|lane| queue(*lane) > f64::from(vehicles)) {
            return Cause::TypicalFlow { lane, rate: self.expected_rate(lane) };
        }
        let mut served = crossings.iter().enumerate().filter(|(_, crossing)| crossing.phases.contains(&phase));
        match served.find_map(|(index, crossing)| Some((index, crossing.waited_s?))) {
            Some((crossing, waited_s)) if vehicles == 0 => Cause::Pedestrians { crossing, waited_s },
            _ => Cause::LeastDelay { vehicles, others: lanes.iter().map(Lane::cars).sum::<u32>() - vehicles },
        }
    }
}
