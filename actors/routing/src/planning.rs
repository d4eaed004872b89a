//! The search for tours with the least sum of length, lateness, and prizes that are not collected.
//!
//! It removes strings of neighbouring visits, inserts them again where they cost least, and accepts the result by
//! simulated annealing: the method known as slack induction by string removals. It counts its effort instead of reading
//! a clock, so it runs in short parts, ends within seconds, and finds the same tours on a slow machine.

mod model;
mod route;
mod sharing;

use std::sync::Arc;

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::problem::{Problem, Tour};
use model::Model;
use route::{Insertion, Route};

/// Effort is about the number of distances that are read. This much takes a few milliseconds.
const PART_EFFORT: usize = 2_000_000;
const EFFORT_MAX: f64 = 1.5e9;
const BRIEF_EFFORT_MAX: f64 = 2e7;
const ROUNDS_PER_TASK: usize = 150;

const NEIGHBOURS: usize = 60;
const STRINGS_MAX: usize = 3;
const STRING_NODES_MAX: usize = 10;
/// Share of the rounds that insert one task whatever its prize: a remote group can be worth a way that none of its tasks
/// is worth alone.
const VENTURES: f64 = 0.1;
/// A round that is worse by this share of a mean leg is accepted with the probability 1/e: at first, and at last.
const HEAT: (f64, f64) = (0.5, 0.01);

pub struct Planning {
    model: Model,
    /// By task, the nearest ones.
    neighbours: Vec<Vec<usize>>,
    /// Tasks that the first tours have not considered yet, the next one last.
    waiting: Vec<usize>,
    current: Solution,
    best: Solution,
    rounds: usize,
    effort: usize,
    effort_max: f64,
    /// The work is yet to be shared.
    will_share: bool,
    random: Xoshiro256PlusPlus,
}

#[derive(Clone, Default)]
struct Solution {
    /// By vehicle; empty until the distances are known.
    routes: Vec<Arc<Route>>,
    /// By task.
    vehicles: Vec<Option<usize>>,
    prizes_m: f64,
}

impl Planning {
    pub fn new(problem: Problem) -> Self {
        let tasks = &problem.tasks;
        let mut waiting: Vec<usize> = (0..tasks.len()).collect();
        waiting.sort_by(|one, other| tasks[*one].prize_m.total_cmp(&tasks[*other].prize_m));
        waiting.sort_by_key(|task| tasks[*task].vehicle.is_some());
        Self {
            current: Solution::default(),
            best: Solution::default(),
            model: Model::new(problem),
            neighbours: Vec::new(),
            waiting,
            rounds: 0,
            effort: 0,
            effort_max: EFFORT_MAX,
            will_share: false,
            random: Xoshiro256PlusPlus::seed_from_u64(0),
        }
    }

    /// Ends after some tens of milliseconds, with longer tours.
    #[must_use]
    pub fn brief(self) -> Self {
        Self { effort_max: BRIEF_EFFORT_MAX, ..self }
    }

    /// Shares the work among the vehicles by the lengths of their shifts, unless that is a long way for little work. The
    /// same tasks are served, and the search takes twice as long.
    #[must_use]
    pub fn shared(self) -> Self {
        Self { will_share: true, ..self }
    }

    /// Searches for a few milliseconds. Returns a tour for each vehicle once the search has ended.
    pub fn advance(&mut self) -> Option<Vec<Tour>> {
        let (mut prepared, end) = (0, self.effort + PART_EFFORT);
        let (vehicles, tasks) = (self.model.problem.vehicles.len(), self.model.nodes.len());
        while self.effort + prepared < end {
            let rounds = (self.rounds + 1) as f64 / (ROUNDS_PER_TASK * tasks + 1) as f64;
            let progress = rounds.max(self.effort as f64 / self.effort_max);
            if vehicles == 0 {
                return Some(Vec::new());
            } else if let Some(effort) = self.model.measure().or_else(|| self.find_neighbours()) {
                prepared += effort;
            } else if self.current.routes.is_empty() {
                self.current = Solution::empty(&self.model);
            } else if let Some(task) = self.next_waiting() {
                self.current.insert(&self.model, task, 1.0, &mut self.effort);
            } else if self.best.routes.is_empty() {
                self.best = self.current.clone();
            } else if progress < 1.0 {
                self.improve(HEAT.0 * (HEAT.1 / HEAT.0).powf(progress));
            } else if self.will_share {
                self.will_share = false;
                self.begin_sharing();
                return None;
            } else {
                return Some(self.best.routes.iter().map(|route| route.tour(&self.model)).collect());
            }
        }
        None
    }

    /// Searches to the end.
    pub fn finish(mut self) -> Vec<Tour> {
        loop {
            if let Some(tours) = self.advance() {
                return tours;
            }
        }
    }

    /// A backlog of late tasks can use up the effort. Those with the lowest prizes are then left to a later search, unless
    /// a vehicle has begun them.
    fn next_waiting(&mut self) -> Option<usize> {
        let has_effort = (self.effort as f64) < self.effort_max;
        self.waiting.pop_if(|task| has_effort || self.model.problem.tasks[*task].vehicle.is_some())
    }

    /// Those of one more task. Returns the effort; `None` once all are known.
    fn find_neighbours(&mut self) -> Option<usize> {
        let nodes = &self.model.nodes;
        let metres = self.model.metres(0, nodes.get(self.neighbours.len())?.end - 1);
        let mut tasks: Vec<usize> = (0..nodes.len()).collect();
        // Tasks at one place have different neighbours then, so that none is left out.
        tasks.rotate_left(self.neighbours.len());
        tasks.sort_by_cached_key(|task| metres[nodes[*task].end - 1].to_bits());
        self.neighbours.push(tasks[..NEIGHBOURS.min(tasks.len())].to_vec());
        Some(10 * nodes.len())
    }

    fn improve(&mut self, heat: f64) {
        let mut next = self.current.clone();
        let mut open = self.ruin(&mut next);
        self.sort(&mut open);
        let mut worth = if self.random.random_bool(VENTURES) { open.len() as f64 } else { 1.0 };
        for task in open {
            next.insert(&self.model, task, std::mem::replace(&mut worth, 1.0), &mut self.effort);
        }
        let leg_m =
            next.routes.iter().map(|route| route.outcome.length_m).sum::<f64>() / self.model.visits.len() as f64;
        if next.cost_m() < self.best.cost_m() {
            self.best = next.clone();
        }
        if next.cost_m() < self.current.cost_m() - heat * leg_m * (1.0 - self.random.random::<f64>()).ln() {
            self.current = next;
        }
        self.rounds += 1;
        self.effort += 1_000 + self.neighbours.len() / 4;
    }

    /// Removes some strings near a random task. Returns their tasks, and near ones that no vehicle had.
    fn ruin(&mut self, solution: &mut Solution) -> Vec<usize> {
        let (model, random) = (&self.model, &mut self.random);
        let (mut open, mut strings) = (Vec::new(), random.random_range(1..=STRINGS_MAX));
        for &task in &self.neighbours[random.random_range(0..self.neighbours.len())] {
            let Some(vehicle) = solution.vehicles[task] else {
                open.extend((open.len() < 2 * STRING_NODES_MAX && !open.contains(&task)).then_some(task));
                continue;
            };
            if strings == 0 {
                break;
            }
            strings -= 1;
            let route = Arc::clone(&solution.routes[vehicle]);
            let index = route.nodes.iter().position(|node| model.task_of(*node) == Some(task));
            let length = random.random_range(1..=STRING_NODES_MAX);
            let first = index.expect("the route has its tasks").saturating_sub(random.random_range(0..length));
            let before = open.len();
            for task in route.nodes.iter().skip(first).take(length).filter_map(|node| model.task_of(*node)) {
                if solution.vehicles[task].take().is_some() {
                    solution.prizes_m -= model.problem.tasks[task].prize_m;
                    open.push(task);
                }
            }
            solution.routes[vehicle] = Arc::new(route.without(model, &open[before..]));
            self.effort += 6 * route.nodes.len();
        }
        open
    }

    /// Draws one of several orders of insertion.
    fn sort(&mut self, open: &mut [usize]) {
        let (model, order) = (&self.model, self.random.random_range(0..8));
        let tasks = &model.problem.tasks;
        let rank = |task: &usize| match order {
            0 | 1 => tasks[*task].visits[0].load,
            2 | 3 => f64::from(model.metres(0, model.ends(0).0)[model.nodes[*task].start]),
            4 => tasks[*task].prize_m,
            _ => 0.0,
        };
        open.shuffle(&mut self.random);
        open.sort_by(|one, other| rank(other).total_cmp(&rank(one)));
        open.sort_by_key(|task| tasks[*task].vehicle.is_none());
    }
}

impl Solution {
    fn empty(model: &Model) -> Self {
        let route = |vehicle| Route::new(model, vehicle, <[_; 2]>::from(model.ends(vehicle)).into());
        let routes = (0..model.problem.vehicles.len()).map(route).map(Arc::new).collect();
        Self { routes, vehicles: vec![None; model.nodes.len()], prizes_m: 0.0 }
    }

    fn cost_m(&self) -> f64 {
        self.routes.iter().map(|route| route.outcome.cost_m).sum::<f64>() - self.prizes_m
    }

    /// Inserts a task where it costs least, unless that is more than `worth` times its prize.
    fn insert(&mut self, model: &Model, task: usize, worth: f64, effort: &mut usize) {
        let own = &model.problem.tasks[task];
        let (mut best, mut best_m) = (None, if own.vehicle.is_some() { f64::INFINITY } else { worth * own.prize_m });
        for (vehicle, route) in self.routes.iter().enumerate() {
            if let Some(insertion) = route.insertion(model, task, best_m, effort) {
                (best, best_m) = (Some((vehicle, insertion)), insertion.cost_m);
            }
        }
        if let Some((vehicle, insertion)) = best {
            self.assign(model, task, vehicle, insertion);
            *effort += 4 * self.routes[vehicle].nodes.len();
        }
    }

    fn assign(&mut self, model: &Model, task: usize, vehicle: usize, insertion: Insertion) {
        self.routes[vehicle] = Arc::new(self.routes[vehicle].with(model, task, insertion));
        self.vehicles[task] = Some(vehicle);
        self.prizes_m += model.problem.tasks[task].prize_m;
    }
}

#[cfg(test)]
mod tests;
