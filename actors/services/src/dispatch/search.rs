//! A search for tours that runs in short parts between the decisions of a service, and keeps its result.

use kvarter_routing::{Planning, Problem, Streets, Task, Tour, Vehicle};

/// Stops in one search; the errands with the lowest prizes wait for a later one.
pub(crate) const STOPS_MAX: usize = 3_000;
/// Assumed.
const UNLOAD_S: f64 = 600.0;

/// What all searches of a run have in common.
#[derive(Clone)]
pub(crate) struct Conditions {
    pub(crate) streets: Streets,
    pub(crate) speed_m_s: f64,
    /// Time passes so fast that a thorough search would be out of date at its end.
    pub(crate) is_brief: bool,
    pub(crate) shares_work: bool,
}

pub(crate) enum Search {
    Running(Box<Planning>),
    Ended(Vec<Tour>),
}

impl Search {
    pub(crate) fn new(conditions: &Conditions, vehicles: Vec<Vehicle>, tasks: Vec<Task>, steps_max: usize) -> Self {
        let streets = conditions.streets.clone();
        let problem =
            Problem { streets, speed_m_s: conditions.speed_m_s, unload_s: UNLOAD_S, steps_max, vehicles, tasks };
        let mut planning = Planning::new(problem);
        if conditions.is_brief {
            planning = planning.brief();
        }
        if conditions.shares_work {
            planning = planning.shared();
        }
        Self::Running(Box::new(planning))
    }

    /// Searches for some milliseconds; returns whether there is more to do.
    pub(crate) fn advance(&mut self) -> bool {
        if let Self::Running(planning) = self
            && let Some(tours) = planning.advance()
        {
            *self = Self::Ended(tours);
        }
        self.tours().is_none()
    }

    /// By vehicle, once it has ended.
    pub(crate) fn tours(&self) -> Option<&[Tour]> {
        if let Self::Ended(tours) = self { Some(tours) } else { None }
    }
}
