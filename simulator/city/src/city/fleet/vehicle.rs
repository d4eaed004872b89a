//! A truck or a van: it drives along the streets to each of its stops, and needs time there.
use std::collections::VecDeque;

use jiff::Timestamp;
use kvarter_conventions::Point;
use kvarter_routing::{Action, Stop, StopId, Streets};

use crate::city::plan::{Ordinal, Plan};
use crate::signal::SimulatedKind;

/// Served stops that it reports, beyond those of its list.
const REMEMBERED: usize = 20;

#[derive(Clone, Debug)]
pub struct FleetVehicle {
    pub is_truck: bool,
    pub place: Point,
    /// Litres; of waste, before it is compacted. Crews take a bin that is fuller than was expected, too.
    pub capacity: f64,
    /// The local hours at which its shift begins and ends, on every day.
    pub shift: (f64, f64),
    /// The stops that it has yet to serve.
    pub ahead: VecDeque<Stop>,
    pub(crate) emission_class: u8,
    pub(crate) load: f64,
    pub(crate) driven_m: f64,
    pub(crate) served: Vec<StopId>,
    /// The start, or when it last served a stop.
    pub(crate) changed: Timestamp,
    /// The points up to the next stop, the nearest last; `None` before it has set off.
    way: Option<Vec<Point>>,
    /// Since it reached `place`.
    spent_s: f64,
}

impl FleetVehicle {
    pub(super) fn new(plan: &Plan, ordinal: Ordinal, start: Timestamp) -> Self {
        let is_truck = ordinal < plan.trucks();
        let van_shift = if plan.is_live { (0.0, 24.0) } else { (6.0, 22.0) };
        Self {
            is_truck,
            place: plan.place_of(SimulatedKind::FleetVehicle, ordinal).point(),
            capacity: if is_truck { 60_000.0 } else { 8_000.0 },
            shift: if is_truck { (6.0, 14.0) } else { van_shift },
            ahead: VecDeque::new(),
            emission_class: if is_truck { 6 } else { [9, 6, 5][ordinal as usize % 3] },
            load: 0.0,
            driven_m: 0.0,
            served: Vec::new(),
            changed: start,
            way: None,
            spent_s: 0.0,
        }
    }

    pub(super) fn follow(&mut self, stops: Vec<Stop>) {
        let recent = self.served.split_off(self.served.len().saturating_sub(REMEMBERED));
        self.served.retain(|id| stops.iter().any(|stop| stop.id == *id));
        self.served.extend(recent);
        let ahead: VecDeque<Stop> = stops.into_iter().filter(|stop| !self.served.contains(&stop.id)).collect();
        if ahead.front().map(|stop| stop.place) != self.ahead.front().map(|stop| stop.place) {
            (self.way, self.spent_s) = (None, 0.0);
        }
        self.ahead = ahead;
    }

    /// Works for a short time that ends at `at`. Returns the metres driven, and the stop that it has served.
    pub(super) fn go_on(
        &mut self,
        streets: &Streets,
        at: Timestamp,
        time_s: f64,
        speed_m_s: f64,
    ) -> (f64, Option<Stop>) {
        let Some(stop) = self.ahead.front() else { return (0.0, None) };
        let way = self.way.get_or_insert_with(|| streets.way(self.place, stop.place).into_iter().rev().collect());
        let before_m = self.driven_m;
        self.spent_s += time_s;
        while let Some(next) = way.pop_if(|next| self.place.distance_m(*next) <= self.spent_s * speed_m_s) {
            let metres = std::mem::replace(&mut self.place, next).distance_m(next);
            self.spent_s -= metres / speed_m_s;
            self.driven_m += metres;
        }
        let stand_s = match stop.action {
            Action::Empty => 60.0,
            Action::PickUp | Action::Deliver => 120.0,
            Action::Unload => 600.0,
            Action::Wait => 0.0,
        };
        if !way.is_empty() || self.spent_s.min(at.as_second().saturating_sub(stop.not_before_s) as f64) < stand_s {
            return (self.driven_m - before_m, None);
        }
        self.served.push(stop.id);
        (self.way, self.spent_s, self.changed) = (None, 0.0, at);
        (self.driven_m - before_m, self.ahead.pop_front())
    }
}
