//! What tours are wanted for, and the tours that answer it. Times are seconds from any moment; loads have any unit.

use kvarter_conventions::Point;

use crate::geometry::Area;
use crate::streets::Streets;

/// Memory grows with the square of the visits: 36 MB for 3,000, for each distinct [`Vehicle::barred`], and twice
/// that with one-way streets.
#[derive(Clone, Debug)]
pub struct Problem {
    pub streets: Streets,
    /// Above 0.
    pub speed_m_s: f64,
    /// Time at a depot.
    pub unload_s: f64,
    /// Steps of one tour.
    pub steps_max: usize,
    pub vehicles: Vec<Vehicle>,
    pub tasks: Vec<Task>,
}

#[derive(Clone, Debug)]
pub struct Vehicle {
    /// Where its tour begins, when, and with which load.
    pub place: Point,
    pub from_s: f64,
    pub load: f64,
    /// Its tour ends by this time.
    pub until_s: f64,
    pub capacity: f64,
    /// Where it unloads when it is full, and at the end. Without one, its tour ends with its last visit.
    pub depot: Option<Point>,
    pub barred: Vec<Area>,
    pub body: Body,
}

/// Which kinds of goods a vehicle can carry. Each bit of a set is one kind.
#[derive(Clone, Copy, Debug)]
pub struct Body {
    pub accepted: u32,
    /// What it has until it first unloads.
    pub aboard: u32,
    /// Kinds that it can carry at once.
    pub compartments: u32,
}

impl Body {
    pub const ANY: Self = Self { accepted: u32::MAX, aboard: 0, compartments: u32::BITS };

    pub fn accepts(self, kinds: u32) -> bool {
        kinds & !self.accepted == 0
    }

    pub(crate) fn holds(self, kinds: u32) -> bool {
        kinds.count_ones() <= self.compartments
    }
}

/// What one vehicle does completely, or none does.
#[derive(Clone, Debug)]
pub struct Task {
    /// One, or two in this order.
    pub visits: Vec<Visit>,
    /// The longest detour that the task is worth; finite.
    pub prize_m: f64,
    /// Index of a vehicle that has begun it, and finishes it even after [`Vehicle::until_s`].
    pub vehicle: Option<usize>,
}

#[derive(Clone, Copy, Debug)]
pub struct Visit {
    pub place: Point,
    pub stand_s: f64,
    /// Negative for a delivery.
    pub load: f64,
    /// An earlier vehicle waits.
    pub earliest_s: f64,
    /// A later vehicle is late, which counts as a long detour.
    pub latest_s: f64,
    /// What it collects, as in [`Body`]; 0 if that needs no compartment.
    pub kinds: u32,
}

impl Visit {
    /// A visit at any time.
    pub fn new(place: Point, stand_s: f64, load: f64) -> Self {
        Self { place, stand_s, load, earliest_s: f64::NEG_INFINITY, latest_s: f64::INFINITY, kinds: 0 }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Tour {
    pub steps: Vec<TourStep>,
    /// By step.
    pub arrivals: Vec<Arrival>,
    pub length_m: f64,
    pub end_s: f64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Arrival {
    /// When the step begins.
    pub at_s: f64,
    /// The way from the step before.
    pub leg_m: f64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TourStep {
    /// Indexes in [`Problem::tasks`] and [`Task::visits`].
    Visit {
        task: usize,
        visit: usize,
    },
    Unload,
}
