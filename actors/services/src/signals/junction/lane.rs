//! The vehicles in one lane at one moment, seen by radar or estimated from loops. Nothing here is stored.

use super::detector::QUEUE_FULL;
use crate::signals::STOP_S;

/// The cars that a signal sees in a lane.
#[derive(Clone, Debug)]
pub(in crate::signals) struct Lane {
    /// Seconds until each reaches the stop line; 0 for those that stand.
    pub(in crate::signals) arrivals_s: Vec<u32>,
    /// How much their waiting counts on average, compared with that of a car.
    pub(in crate::signals) weight: f64,
    /// What a vehicle that has to stop loses on average, on top of the time it stands, seconds.
    pub(in crate::signals) stop_s: f64,
    /// All of them are bicycles.
    pub(in crate::signals) has_bicycles_alone: bool,
    /// The highest among them.
    pub(in crate::signals) priority: Priority,
    /// `None`: a radar sees them.
    pub(in crate::signals) loops: Option<LoopSight>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::signals) enum Priority {
    Normal,
    LateBus,
    Emergency,
}

/// What is certain about a lane whose vehicles are estimated from loops.
#[derive(Clone, Copy, Debug)]
pub(in crate::signals) struct LoopSight {
    /// The sum of the counts of its loops.
    pub(in crate::signals) counted: u64,
    pub(in crate::signals) is_at_line: bool,
    /// Vehicles that were counted since the last observation, as near to the stop line as a healthy loop lies.
    pub(in crate::signals) moved: f64,
    /// All its loops are covered, the advance loop among them. They may also be stuck.
    pub(in crate::signals) is_full: bool,
    /// Vehicles that arrive later have not reached the advance loop yet.
    pub(in crate::signals) travel_s: u32,
}

impl Lane {
    pub(in crate::signals) const EMPTY: Self = Self {
        arrivals_s: Vec::new(),
        weight: 1.0,
        stop_s: STOP_S,
        has_bicycles_alone: false,
        priority: Priority::Normal,
        loops: None,
    };

    pub(in crate::signals) fn standing(&self) -> usize {
        self.arrivals_s.iter().filter(|arrival_s| **arrival_s == 0).count()
    }

    /// Whether a vehicle is seen to wait, and not only estimated to.
    pub(super) fn has_queue(&self) -> bool {
        self.loops.map_or_else(|| self.standing() > 0, |loops| loops.is_at_line)
    }

    pub(super) fn is_full(&self) -> bool {
        self.loops.map_or_else(|| self.standing() >= QUEUE_FULL as usize, |loops| loops.is_full)
    }

    pub(super) fn cars(&self) -> u32 {
        u32::try_from(self.arrivals_s.len()).unwrap_or(u32::MAX)
    }
}
