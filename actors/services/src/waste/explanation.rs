//! Explains for each bin why it is on a tour or on none, and for each truck what it does.

use kvarter_control::kinds::waste::reason;
use kvarter_control::{Reason, Scope, Time, kinds};
use kvarter_conventions::last_part;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::Waste;
use super::bin::{Bin, Horizon};
use super::schedule::{DayPlan, Schedule};
use super::town::Town;
use super::truck::Truck;
use crate::clock::time;
use crate::dispatch::{Dispatcher, Roster, has_depot_and_shift};

pub(super) struct Explanation<'a> {
    pub(super) town: &'a Town<'a>,
    pub(super) roster: &'a Roster<'a>,
    pub(super) dispatcher: &'a Dispatcher,
    pub(super) schedule: &'a Schedule,
    /// Of the connected trucks' tours.
    pub(super) horizon: Horizon,
}

impl Explanation<'_> {
    pub(super) fn publish(&self, scope: &mut Scope<'_, Waste>) {
        let dispatched = self.roster.planned();
        let emptyings = self.schedule.emptyings();
        for bin in &self.town.bins {
            let planned = emptyings.get(&bin.id).into_iter().flatten().find(|it| it.is_ahead(self.town.now_s));
            let reason = if bin.is_inaccessible {
                reason::inaccessible()
            } else if let Some((stop, crew)) = dispatched.get(bin.twin.full_name()) {
                let truck = crew.vehicle.name();
                let at_s = self.dispatcher.arrival_s(stop);
                at_s.map_or_else(|| reason::on_tour(truck), |at_s| self.on_tour(bin, self.horizon, truck, at_s))
            } else if let Some(emptying) = planned {
                self.on_tour(
                    bin,
                    emptying.plan.horizon(),
                    last_part(scope.name_of(&emptying.tour.truck)),
                    emptying.at_s(),
                )
            } else {
                self.on_no_tour(scope, bin)
            };
            scope.explain(bin.twin, reason);
        }
        for truck in &self.town.trucks {
            scope.explain(truck.twin, self.of_truck(truck));
        }
    }

    fn on_tour(&self, bin: &Bin<'_>, horizon: Horizon, truck: &str, at_s: f64) -> Reason<kinds::Waste> {
        let rules = self.town.rules;
        let at = time(at_s);
        if !bin.is_known || bin.is_doubted() {
            reason::unknown_level(truck, at)
        } else if bin.is_full(self.town.now_s) {
            reason::full(truck, at)
        } else if bin.would_overflow(horizon) {
            reason::overflows(bin.rate * 100.0, full_hour(bin), truck, at)
        } else if let Some(percent) = bin.reached_threshold(at_s) {
            reason::threshold(percent, truck, at)
        } else if bin.is_overdue(at_s, rules) {
            reason::overdue(rules.days_max, truck, at)
        } else {
            reason::on_the_way(bin.rate * 100.0, full_hour(bin), truck, at)
        }
    }

    fn on_no_tour(&self, scope: &Scope<'_, Waste>, bin: &Bin<'_>) -> Reason<kinds::Waste> {
        let rules = self.town.rules;
        let next = self.schedule.next.as_ref();
        let horizon = next.map_or(self.horizon, DayPlan::horizon);
        let Some(visit) = bin.visit(bin.reached_level(horizon), rules) else { return reason::no_location() };
        if bin.is_burning {
            return reason::burning();
        }
        let trucks: Vec<&Truck<'_>> = self.town.trucks.iter().filter(|truck| truck.could_serve(&visit)).collect();
        if trucks.is_empty() {
            return reason::no_truck(bin.waste_kind().name());
        }
        if bin.is_known && !bin.is_due(horizon.begin_s, rules) && !bin.would_overflow(horizon) {
            return reason::can_wait(bin.rate * 100.0, full_hour(bin));
        }
        let tours = next.into_iter().flat_map(|plan| &plan.tours);
        let could_serve = |name: &str| trucks.iter().any(|truck| truck.twin.full_name() == name);
        let tours: Vec<_> = tours.filter(|tour| could_serve(scope.name_of(&tour.truck))).collect();
        if tours.is_empty() && !trucks.iter().any(|truck| truck.is_on_duty) {
            reason::no_shift()
        } else if !tours.is_empty() && !tours.iter().any(|tour| tour.has_time_left()) {
            reason::shifts_full()
        } else {
            reason::not_worth(bin.rate * 100.0)
        }
    }

    fn of_truck(&self, truck: &Truck<'_>) -> Reason<kinds::Waste> {
        let name = truck.twin.full_name();
        let crew = self.roster.crew(name);
        let driven = crew.filter(|crew| !crew.ahead.is_empty()).and_then(|crew| crew.expected());
        let ahead =
            || self.schedule.tours_of(truck).map(|(_, tour)| tour).filter(|tour| tour.is_ahead(self.town.now_s));
        if crew.is_some_and(|crew| crew.is_held) {
            reason::held()
        } else if let Some(tour) = driven {
            reason::driving(tour.length_m / 1e3, time(tour.end_s))
        } else if let Some(tour) = ahead().find(|tour| !tour.stops.is_empty()) {
            reason::planned_tour(tour.stops.len() as f64, tour.length_m / 1e3, time(tour.begin_s))
        } else if truck.is_on_duty || ahead().next().is_some() {
            reason::idle()
        } else if truck.is_connected || has_depot_and_shift(truck.twin) {
            reason::off_duty()
        } else {
            reason::incomplete()
        }
    }
}

/// The end of the hour in which the bin becomes full. Minutes would change the reason with each reading.
fn full_hour(bin: &Bin<'_>) -> Time {
    time((bin.reaches_s(1.0) / HOUR_S).ceil() * HOUR_S)
}
