//! The nodes that one vehicle passes: what they cost, and where another task fits best.

use super::model::Model;
use crate::problem::{Arrival, Tour, TourStep};

/// A late visit counts as this detour, and each second of it as more. Assumed.
const LATE_M: f64 = 5_000.0;
const LATE_M_S: f64 = 5.0;
/// A second of overtime or a unit of overload counts as more than any prize.
const EXCESS_M: f64 = 1e9;

pub(super) struct Route {
    vehicle: usize,
    /// From the vehicle's start to its end. The end also stands between two trips.
    pub(super) nodes: Vec<usize>,
    pub(super) outcome: Outcome,
    /// From each node to the next.
    legs_m: Vec<f32>,
    trips: Vec<Trip>,
}

/// A part of a route that ends with an unloading.
#[derive(Clone, Copy, Default)]
struct Trip {
    /// Index of its last node.
    last: usize,
    /// This and the next: at its end.
    load: f64,
    kinds: u32,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Outcome {
    pub(super) length_m: f64,
    /// With lateness, excess and strain.
    pub(super) cost_m: f64,
    pub(super) end_s: f64,
    /// For visits that must not begin yet.
    waited_s: f64,
}

/// A place for a task: the index in the route behind which each of its visits comes.
#[derive(Clone, Copy)]
pub(super) struct Insertion {
    pub(super) cost_m: f64,
    behind: [usize; 2],
}

impl Route {
    /// A vehicle with a depot gets one empty trip at the end, so that an insertion can begin another.
    pub(super) fn new(model: &Model, vehicle: usize, mut nodes: Vec<usize>) -> Self {
        let own = &model.problem.vehicles[vehicle];
        nodes.dedup();
        nodes.extend(own.depot.map(|_| model.ends(vehicle).1));
        let legs_m = nodes.windows(2).map(|leg| model.metres(vehicle, leg[0])[leg[1]]).collect();
        let mut trips = Vec::new();
        let mut trip = Trip { last: 0, load: own.load, kinds: own.body.aboard };
        for (last, node) in nodes.iter().enumerate().skip(1) {
            if let Some((visit, _)) = model.visits.get(*node) {
                trip.load += visit.load;
                trip.kinds |= visit.kinds;
            } else {
                trips.push(Trip { last, ..trip });
                trip = Trip::default();
            }
        }
        Self { vehicle, outcome: drive(model, vehicle, nodes.iter().copied(), |_| {}), nodes, legs_m, trips }
    }

    pub(super) fn with(&self, model: &Model, task: usize, insertion: Insertion) -> Self {
        Self::new(model, self.vehicle, self.nodes_with(model, task, insertion.behind).collect())
    }

    pub(super) fn without(&self, model: &Model, tasks: &[usize]) -> Self {
        let stays = |node: &usize| model.task_of(*node).is_none_or(|task| !tasks.contains(&task));
        Self::new(model, self.vehicle, self.nodes.iter().copied().filter(stays).collect())
    }

    /// The cheapest insertion below `cost_max_m`. Adds to `effort` about the number of distances that it reads.
    pub(super) fn insertion(
        &self,
        model: &Model,
        task: usize,
        cost_max_m: f64,
        effort: &mut usize,
    ) -> Option<Insertion> {
        // A route has two nodes more than its tour has steps, and an insertion may add an unloading.
        let has_capacity = self.nodes.len() + model.nodes[task].len() <= model.problem.steps_max + 1;
        if !model.may_serve(self.vehicle, task) || !has_capacity && model.problem.tasks[task].vehicle.is_none() {
            return None;
        }
        let mut best = Insertion { cost_m: cost_max_m, behind: [0; 2] };
        *effort +=
            if model.is_plain { self.try_plain(model, task, &mut best) } else { self.try_any(model, task, &mut best) };
        (best.cost_m < cost_max_m).then_some(best)
    }

    fn try_plain(&self, model: &Model, task: usize, best: &mut Insertion) -> usize {
        let (problem, node) = (&model.problem, model.nodes[task].start);
        let (own, visit) = (&problem.vehicles[self.vehicle], model.visits[node].0);
        let (to_node, from_node) = (model.metres_to(self.vehicle, node), model.metres(self.vehicle, node));
        let (spare_m, mut first, mut effort) = (self.spare_m(model, task), 0, 4 * self.trips.len());
        for &Trip { last, load, kinds } in &self.trips {
            let legs = std::mem::replace(&mut first, last)..last;
            let unload_s = if load > 0.0 || own.depot.is_none() { 0.0 } else { problem.unload_s };
            let spare_m = spare_m - unload_s * problem.speed_m_s;
            if load + visit.load > own.capacity || !own.body.holds(kinds | visit.kinds) || spare_m < 0.0 {
                continue;
            }
            effort += legs.len();
            let mut shortest = Insertion { cost_m: f64::INFINITY, behind: [0; 2] };
            for leg in legs {
                let cost_m = self.detour_m(to_node, from_node, leg);
                if cost_m < shortest.cost_m {
                    shortest = Insertion { cost_m, behind: [leg; 2] };
                }
            }
            let worked_s = self.outcome.end_s - own.from_s;
            let added_s = shortest.cost_m / problem.speed_m_s + visit.stand_s + unload_s;
            let strain_m = model.strain_m(self.vehicle, worked_s + added_s) - model.strain_m(self.vehicle, worked_s);
            let cost_m = shortest.cost_m + strain_m;
            if cost_m < best.cost_m && shortest.cost_m <= spare_m {
                *best = Insertion { cost_m, ..shortest };
            }
        }
        effort
    }

    fn try_any(&self, model: &Model, task: usize, best: &mut Insertion) -> usize {
        let (first, last) = (model.nodes[task].start, model.nodes[task].end - 1);
        let (to_first, from_first) = (model.metres_to(self.vehicle, first), model.metres(self.vehicle, first));
        let (to_last, from_last) = (model.metres_to(self.vehicle, last), model.metres(self.vehicle, last));
        let (spare_m, mut effort) = (self.spare_m(model, task), self.legs_m.len());
        for one in 0..self.legs_m.len() {
            let first_m = self.detour_m(to_first, from_first, one);
            if first_m >= best.cost_m.min(spare_m) {
                continue;
            }
            for other in one..if first == last { one + 1 } else { self.legs_m.len() } {
                let detour_m = if other == one {
                    self.detour_m(to_first, from_last, one) + f64::from(from_first[last])
                } else {
                    first_m + self.detour_m(to_last, from_last, other)
                };
                effort += 1;
                // No insertion costs less than its detour.
                if detour_m < best.cost_m.min(spare_m) {
                    effort += 3 * self.nodes.len();
                    let outcome = drive(model, self.vehicle, self.nodes_with(model, task, [one, other]), |_| {});
                    let cost_m = outcome.cost_m - self.outcome.cost_m;
                    if cost_m < best.cost_m {
                        *best = Insertion { cost_m, behind: [one, other] };
                    }
                }
            }
        }
        effort
    }

    /// No longer detour for a task fits into the shift.
    fn spare_m(&self, model: &Model, task: usize) -> f64 {
        let (problem, task) = (&model.problem, &model.problem.tasks[task]);
        let busy_until_s =
            self.outcome.end_s - self.outcome.waited_s + task.visits.iter().map(|it| it.stand_s).sum::<f64>();
        let until_s = if task.vehicle.is_some() { f64::INFINITY } else { problem.vehicles[self.vehicle].until_s };
        (until_s - busy_until_s) * problem.speed_m_s
    }

    fn detour_m(&self, there: &[f32], back: &[f32], leg: usize) -> f64 {
        f64::from(there[self.nodes[leg]] + back[self.nodes[leg + 1]] - self.legs_m[leg])
    }

    fn nodes_with(&self, model: &Model, task: usize, [one, other]: [usize; 2]) -> impl Iterator<Item = usize> {
        let (before, between, after) = (&self.nodes[..=one], &self.nodes[one + 1..=other], &self.nodes[other + 1..]);
        let mut new = model.nodes[task].clone();
        before.iter().copied().chain(new.next()).chain(between.iter().copied()).chain(new).chain(after.iter().copied())
    }

    pub(super) fn tour(&self, model: &Model) -> Tour {
        let own = &model.problem.vehicles[self.vehicle];
        let step = |(leg, nodes): (usize, &[usize])| match model.task_of(nodes[1]) {
            Some(task) => Some(TourStep::Visit { task, visit: nodes[1] - model.nodes[task].start }),
            None => {
                let is_needed = model.task_of(nodes[0]).is_some() || leg == 0 && own.load > 0.0;
                (own.depot.is_some() && is_needed).then_some(TourStep::Unload)
            }
        };
        let mut arrivals = Vec::new();
        drive(model, self.vehicle, self.nodes.iter().copied(), |arrival| arrivals.push(arrival));
        let legs = self.nodes.windows(2).enumerate().zip(arrivals);
        let (steps, arrivals) = legs.filter_map(|(leg, arrival)| Some((step(leg)?, arrival))).unzip();
        Tour { steps, arrivals, length_m: self.outcome.length_m, end_s: self.outcome.end_s }
    }
}

/// What happens when a vehicle passes `nodes`, of which the first is its start. `arrive` is called for each other one.
fn drive(
    model: &Model,
    vehicle: usize,
    nodes: impl Iterator<Item = usize>,
    mut arrive: impl FnMut(Arrival),
) -> Outcome {
    let (problem, own) = (&model.problem, &model.problem.vehicles[vehicle]);
    let (mut before, mut at_s, mut load) = (model.ends(vehicle).0, own.from_s, own.load);
    let (mut length_m, mut late_m, mut excess, mut waited_s) = (0.0, 0.0, 0.0, 0.0);
    let mut kinds = own.body.aboard;
    let pace_s_m = 1.0 / problem.speed_m_s;
    nodes.skip(1).for_each(|node| {
        let leg_m = f64::from(model.metres(vehicle, std::mem::replace(&mut before, node))[node]);
        length_m += leg_m;
        at_s += leg_m * pace_s_m;
        if let Some((visit, _)) = model.visits.get(node) {
            waited_s += (visit.earliest_s - at_s).max(0.0);
            at_s = at_s.max(visit.earliest_s);
            arrive(Arrival { at_s, leg_m });
            if at_s > visit.latest_s {
                late_m += LATE_M + LATE_M_S * (at_s - visit.latest_s);
            }
            at_s += visit.stand_s;
            load += visit.load;
            kinds |= visit.kinds;
            if visit.load > 0.0 {
                excess += (load - own.capacity).max(0.0) + f64::from(!own.body.holds(kinds));
            }
        } else {
            arrive(Arrival { at_s, leg_m });
            kinds = 0;
            if own.depot.is_some() && load > 0.0 {
                (at_s, load) = (at_s + problem.unload_s, 0.0);
            }
        }
    });
    excess += (at_s - own.until_s).max(0.0);
    let strain_m = model.strain_m(vehicle, at_s - own.from_s);
    Outcome { length_m, cost_m: length_m + late_m + EXCESS_M * excess + strain_m, end_s: at_s, waited_s }
}
