//! A problem as numbered nodes with distances between them.

use std::ops::Range;

use kvarter_conventions::Point;

use crate::problem::{Problem, Visit};
use crate::streets::{Access, Streets};

/// The nodes are the visits of all tasks, and then a start and an end for each vehicle. Its end is its depot, if it has
/// one.
pub(super) struct Model {
    pub(super) problem: Problem,
    /// Each with its task.
    pub(super) visits: Vec<(Visit, usize)>,
    /// By task.
    pub(super) nodes: Vec<Range<usize>>,
    /// All tasks only collect something, at any time. Then a detour is the whole cost of an insertion.
    pub(super) is_plain: bool,
    /// By vehicle, the factor of [`Model::strain_m`]. Zero until the work is shared.
    pub(super) strain: Vec<f64>,
    points: Vec<Point>,
    /// The first so many points, with their access to the streets.
    places: Vec<(Point, Option<Access>)>,
    tables: Vec<Table>,
    /// By vehicle.
    table_of: Vec<usize>,
}

/// For the vehicles that are barred from the same areas.
struct Table {
    streets: Streets,
    /// From each node to each node.
    metres: Vec<Vec<f32>>,
    /// To each node from each node, so that an insertion reads two rows. Empty if it would equal `metres`.
    inbound: Vec<Vec<f32>>,
    /// By task.
    admits: Vec<bool>,
}

impl Model {
    /// It has no distances until [`Model::measure`] has returned `None`.
    pub(super) fn new(problem: Problem) -> Self {
        let (mut visits, mut nodes) = (Vec::new(), Vec::new());
        for (number, task) in problem.tasks.iter().enumerate() {
            nodes.push(visits.len()..visits.len() + task.visits.len());
            visits.extend(task.visits.iter().map(|visit| (*visit, number)));
        }
        let is_plain =
            |visit: &Visit| visit.load >= 0.0 && visit.earliest_s.is_infinite() && visit.latest_s.is_infinite();
        let is_plain =
            problem.tasks.iter().all(|task| task.vehicle.is_none() && matches!(&*task.visits, [one] if is_plain(one)));
        let ends = problem.vehicles.iter().flat_map(|vehicle| [vehicle.place, vehicle.depot.unwrap_or(vehicle.place)]);
        let points: Vec<_> = visits.iter().map(|(visit, _)| visit.place).chain(ends).collect();
        let (mut tables, mut table_of) = (Vec::new(), Vec::new());
        for (number, vehicle) in problem.vehicles.iter().enumerate() {
            let alike = problem.vehicles[..number].iter().position(|other| other.barred == vehicle.barred);
            table_of.push(alike.map_or(tables.len(), |other| table_of[other]));
            if alike.is_none() {
                let streets = problem.streets.avoiding(&vehicle.barred);
                let admits = problem.tasks.iter().map(|task| task.visits.iter().all(|it| streets.admits(it.place)));
                let inbound = if streets.is_symmetric() { Vec::new() } else { vec![Vec::new(); points.len()] };
                tables.push(Table { admits: admits.collect(), streets, metres: Vec::new(), inbound });
            }
        }
        let strain = vec![0.0; problem.vehicles.len()];
        Self { problem, visits, nodes, is_plain, strain, points, places: Vec::new(), tables, table_of }
    }

    /// Finds some of the distances, and returns the effort; `None` once all are known.
    pub(super) fn measure(&mut self) -> Option<usize> {
        let streets = &self.problem.streets;
        if let Some(point) = self.points.get(self.places.len()) {
            self.places.push((*point, streets.access(*point)));
            return Some(streets.edge_count() / 4);
        }
        let table = self.tables.iter_mut().find(|table| table.metres.len() < self.places.len())?;
        let is_open_end = |node: usize| {
            let of_vehicles = node.checked_sub(self.visits.len());
            of_vehicles.is_some_and(|node| node % 2 == 1 && self.problem.vehicles[node / 2].depot.is_none())
        };
        let from = table.metres.len();
        let row = table.streets.distances_m(&self.places, from).enumerate();
        #[expect(clippy::cast_possible_truncation, reason = "centimetres are enough")]
        let row = row.map(|(to, metres)| if is_open_end(from) || is_open_end(to) { 0.0 } else { metres as f32 });
        let row: Vec<_> = row.collect();
        for (column, metres) in table.inbound.iter_mut().zip(&row) {
            column.reserve_exact(row.len() - from);
            column.push(*metres);
        }
        table.metres.push(row);
        Some(20 * (streets.edge_count() + self.places.len()))
    }

    /// The start and the end of a vehicle.
    pub(super) fn ends(&self, vehicle: usize) -> (usize, usize) {
        let start = self.visits.len() + 2 * vehicle;
        (start, start + 1)
    }

    /// From a node to each node.
    pub(super) fn metres(&self, vehicle: usize, from: usize) -> &[f32] {
        &self.tables[self.table_of[vehicle]].metres[from]
    }

    /// To a node from each node.
    pub(super) fn metres_to(&self, vehicle: usize, to: usize) -> &[f32] {
        let table = &self.tables[self.table_of[vehicle]];
        table.inbound.get(to).unwrap_or(&table.metres[to])
    }

    /// What it counts that a vehicle works for so long.
    pub(super) fn strain_m(&self, vehicle: usize, worked_s: f64) -> f64 {
        self.strain[vehicle] * worked_s.powi(4)
    }

    pub(super) fn task_of(&self, node: usize) -> Option<usize> {
        self.visits.get(node).map(|(_, task)| *task)
    }

    pub(super) fn may_serve(&self, vehicle: usize, task: usize) -> bool {
        let own = &self.problem.tasks[task];
        let is_accepted = self.problem.vehicles[vehicle].body.accepts(own.visits[0].kinds);
        own.vehicle.map_or(is_accepted && self.tables[self.table_of[vehicle]].admits[task], |only| only == vehicle)
    }
}
