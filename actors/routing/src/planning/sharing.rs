//! The second search, which shares the tasks that the first one has chosen among the vehicles.
//!
//! Each vehicle's working time then counts as the way that it could drive in it, times the cube of how busy it is compared
//! with the busiest vehicle of the first search. The sum is least for even shares. With a lower power, the further trip
//! from the depot would outweigh the relief even for hours of work.

use std::sync::Arc;

use super::model::Model;
use super::route::Route;
use super::{Planning, Solution};

/// The prize of a chosen task: more than any way and any strain.
const CHOSEN_M: f64 = 1e8;

impl Planning {
    pub(super) fn begin_sharing(&mut self) {
        let vehicles = &self.model.problem.vehicles;
        let shifts_s: Vec<f64> = vehicles.iter().map(|vehicle| (vehicle.until_s - vehicle.from_s).max(0.0)).collect();
        let mut busiest = 0.0_f64;
        for ((route, vehicle), shift_s) in self.best.routes.iter().zip(vehicles).zip(&shifts_s) {
            if *shift_s > 0.0 {
                busiest = busiest.max((route.outcome.end_s - vehicle.from_s) / shift_s);
            }
        }
        let working = shifts_s.iter().filter(|shift_s| **shift_s > 0.0).count();
        let chosen = self.best.tasks_in_order(&self.model);
        if working < 2 || chosen.len() < 2 || busiest <= 0.0 {
            return;
        }
        let speed_m_s = self.model.problem.speed_m_s;
        let strain = |shift_s: &f64| if *shift_s > 0.0 { speed_m_s / (busiest * shift_s).powi(3) } else { 0.0 };
        self.model.strain = shifts_s.iter().map(strain).collect();
        for (task, vehicle) in self.model.problem.tasks.iter_mut().zip(&self.best.vehicles) {
            task.prize_m = if vehicle.is_some() { CHOSEN_M } else { f64::NEG_INFINITY };
        }
        self.best.prizes_m = CHOSEN_M * chosen.len() as f64;
        for (vehicle, route) in self.best.routes.iter_mut().enumerate() {
            *route = Arc::new(Route::new(&self.model, vehicle, route.nodes.clone()));
        }
        self.rounds = 0;
        self.effort = 0;
        self.current = Solution::divided(&self.model, &chosen, &shifts_s, &mut self.effort);
    }
}

impl Solution {
    fn tasks_in_order(&self, model: &Model) -> Vec<usize> {
        let begun = |node: &usize| model.task_of(*node).filter(|task| model.nodes[*task].start == *node);
        self.routes.iter().flat_map(|route| &route.nodes).filter_map(begun).collect()
    }

    /// Gives each vehicle a stretch of `tasks`, as far as it can take them. The search alone would leave a vehicle idle,
    /// since no single task is worth its way from the depot.
    fn divided(model: &Model, tasks: &[usize], shifts_s: &[f64], effort: &mut usize) -> Self {
        let mut solution = Self::empty(model);
        let task_s = shifts_s.iter().sum::<f64>() / tasks.len() as f64;
        let mut vehicle = 0;
        let mut left_s = shifts_s[0];
        for &task in tasks {
            while left_s < task_s / 2.0 && vehicle + 1 < shifts_s.len() {
                vehicle += 1;
                left_s += shifts_s[vehicle];
            }
            left_s -= task_s;
            match solution.routes[vehicle].insertion(model, task, CHOSEN_M, effort) {
                Some(insertion) => solution.assign(model, task, vehicle, insertion),
                None => solution.insert(model, task, 1.0, effort),
            }
        }
        solution
    }
}
