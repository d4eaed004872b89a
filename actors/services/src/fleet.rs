//! Fleets: gives jobs with time windows to vehicles, and sends idle ones to where jobs usually come.
//!
//! `dispatch` finds the tours. The progress of a job follows from the stops that vehicles report as served, and is
//! written to the job's record.

mod job;
mod saving;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_control::kinds::fleet::text;
use kvarter_control::kinds::fleet_vehicle::ServiceProvided;
use kvarter_control::kinds::{self, FleetVehicle, Tour, Zone, fleet};
use kvarter_control::{Correction, Gains, Kind as _, Mode, Reach, Reason, Scope, Service, message, stored_times};
use kvarter_conventions::Point;
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_routing::{Action, Stop, StopId};
use prost::Message;

use crate::clock::time;
use crate::dispatch::{Crew, Dispatcher, Errands, Roster, driving_saved, is_connected};
use crate::rate::Rate;
use job::Job;

/// Tours are planned again after this time, since traffic delays them.
const REPLAN_S: f64 = 300.0;

/// Demand is learnt for cells of about a kilometre, and for parts of the day.
const CELL_E7: i32 = 100_000;
const PART_H: f64 = 4.0;
/// Bounds the stored state, of which each takes up to 60 bytes.
const CELLS_MAX: usize = 8_000;
/// Each hour, the busiest so many are kept, which leaves room for new cells.
const CELLS_KEPT: usize = CELLS_MAX * 9 / 10;
/// An idle vehicle drives this far for one more expected job an hour. Assumed.
const JOB_AN_HOUR_M: f64 = 1_000.0;
/// A vehicle stops in the street, which may be in the next cell. It is not sent to a place that is nearer than this.
const POST_NEAR_M: f64 = 200.0;

#[derive(Message)]
pub(crate) struct Fleet {
    #[prost(message, required, tag = "1")]
    dispatcher: Dispatcher,
    #[prost(message, repeated, tag = "2")]
    demands: Vec<Demand>,
    /// The hour whose jobs are being counted, since 1970.
    #[prost(double, tag = "3")]
    hour: f64,
    /// The registration of the newest job whose gain is counted, microseconds since 1970.
    #[prost(int64, tag = "4")]
    counted_us: i64,
    #[prost(message, required, tag = "5")]
    gains: Gains,
}

stored_times!(Fleet { counted_us: restart });

/// The jobs that begin in one cell, in one part of the day.
#[derive(Clone, PartialEq, Message)]
struct Demand {
    /// Where the latest began: vehicles can stop there.
    #[prost(message, required, tag = "1")]
    place: message::Point,
    #[prost(double, tag = "2")]
    part: f64,
    /// For an hour.
    #[prost(message, required, tag = "3")]
    rate: Rate,
    #[prost(uint32, tag = "4")]
    jobs_this_hour: u32,
}

impl Service for Fleet {
    type Kind = kinds::Fleet;
    type Item = ();
    const REACH: Reach = Reach::City;
    const PERIOD: Duration = Duration::from_secs(5);
    const RUNS_WITH: &[&str] = &[FleetVehicle::NAME];
    const ALSO_SEES: &[&str] = &[kinds::Job::NAME, kinds::Link::NAME, kinds::Logbook::NAME, Zone::NAME];
    const KEEPS: &[&str] = &[Tour::NAME];

    fn needs(&self, kind: &str) -> bool {
        self.dispatcher.needs(kind)
    }

    fn period(&self) -> Duration {
        self.dispatcher.period().unwrap_or(Self::PERIOD)
    }

    fn compute(&mut self) -> bool {
        self.dispatcher.compute()
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        self.dispatcher.configure(scope.setting(fleet::PERIOD), scope.setting(fleet::SPEED));
        let Some(mut roster) = self.dispatcher.roster(scope, ServiceProvided::CargoTransport) else { return };
        self.learn(&roster);
        if self.demands.len() >= CELLS_KEPT {
            scope.report_problem_in_any_mode(text::too_many_areas(CELLS_KEPT));
        }
        let jobs: Vec<Job<'_>> = scope.twins().into_iter().filter_map(|job| Job::read(scope, &roster, job)).collect();
        let mut errands: Errands<'_> =
            jobs.iter().filter_map(|job| Some((job.twin.full_name(), job.errand(scope, &roster)?))).collect();
        let complete: BTreeSet<&str> = errands.keys().copied().collect();
        errands.retain(|job, _| !roster.phones.inaccessible.contains(*job));
        let stops = errands.values().flat_map(|errand| &errand.stops).map(|(stop, _)| stop);
        let occasion = (Stop::encode(stops), (roster.now_s / REPLAN_S).floor().to_bits());
        let conditions = self.dispatcher.conditions();
        let is_current = self.dispatcher.dispatch(scope, &mut roster, &errands, &conditions, occasion);
        let posted_m = if is_current { self.post_idle(&mut roster) } else { 0.0 };
        self.count_gain(scope, &roster, &jobs, posted_m);
        for vehicle in roster.vehicles.iter().copied() {
            let crew = roster.crew(vehicle.full_name()).filter(|crew| crew.is_by_phone || is_connected(vehicle));
            scope.explain(vehicle, crew.map_or_else(fleet::reason::incomplete, explanation));
        }
        roster.publish(scope);
        let planned = roster.planned();
        for job in &jobs {
            let name = job.twin.full_name();
            let vehicle = planned.get(name).map(|(_, crew)| crew.vehicle.full_name());
            job.publish(scope, complete.contains(name), vehicle);
        }
        scope.report(fleet::PLANNING, !is_current);
        scope.report_count(fleet::VEHICLES_ON_DUTY, roster.on_duty());
        scope.report_count(fleet::VEHICLES_IN_BARRED_ZONES, roster.in_barred_zones());
        scope.report_count(fleet::PLANNED_JOBS, planned.len());
        scope.report_count(fleet::WAITING_JOBS, jobs.len().saturating_sub(planned.len()));
        scope.report_count(fleet::LATE_JOBS, jobs.iter().filter(|job| job.is_late(roster.now_s)).count());
    }

    fn correct_times(&mut self, correction: &mut Correction) {
        correction.nested(self);
    }
}

impl Fleet {
    /// Counts the jobs that are on a tour for the first time, and the straight ways of vans to where they are to wait.
    fn count_gain(&mut self, scope: &mut Scope<'_, Self>, roster: &Roster<'_>, jobs: &[Job<'_>], posted_m: f64) {
        let planned = roster.planned();
        let twins = jobs.iter().map(|job| job.twin);
        let new: Vec<_> =
            twins.filter(|job| job.registered().0 > self.counted_us && planned.contains_key(job.full_name())).collect();
        self.counted_us = new.iter().map(|job| job.registered().0).fold(self.counted_us, i64::max);
        // Advice moves no van, so each run would count the same way again.
        let posted_m = if scope.mode() == Mode::Automatic { posted_m } else { 0.0 };
        let saved_m = saving::saved_m(roster, &new.iter().map(|job| job.full_name()).collect(), posted_m);
        let gain = driving_saved(saved_m, scope.setting(fleet::KILOMETRE_COST), scope.setting(fleet::KILOMETRE_CO2));
        scope.count_gain(&mut self.gains, gain);
        scope.report_baseline(fleet::reason::baseline_separate_trips());
    }

    fn learn(&mut self, roster: &Roster<'_>) {
        let hour = (roster.now_s / HOUR_S).floor();
        if hour != self.hour {
            self.end_hour();
            self.hour = hour;
        }
        for stop in roster.just_served(Action::PickUp) {
            self.count_job(stop.place);
        }
    }

    fn end_hour(&mut self) {
        let part = part_of(self.hour);
        for demand in self.demands.iter_mut().filter(|demand| demand.part == part) {
            demand.rate.observe(demand.jobs_this_hour.into(), 1.0);
            demand.jobs_this_hour = 0;
        }
        self.demands.sort_by(|one, other| other.rate.mean.total_cmp(&one.rate.mean));
        self.demands.truncate(CELLS_KEPT);
    }

    fn count_job(&mut self, place: Point) {
        let part = part_of(self.hour);
        let is_same = |demand: &&mut Demand| demand.part == part && cell(demand.place.into()) == cell(place);
        if let Some(demand) = self.demands.iter_mut().find(is_same) {
            demand.place = place.into();
            demand.jobs_this_hour += 1;
        } else if self.demands.len() < CELLS_MAX {
            let rate = Rate::assumed(0.0, 0.0, 1.0);
            self.demands.push(Demand { place: place.into(), part, rate, jobs_this_hour: 1 });
        }
    }

    /// Sends each idle vehicle to where it can expect most jobs, shared with those that wait there, if that is worth the
    /// way. Returns the sum of their straight ways.
    fn post_idle(&self, roster: &mut Roster<'_>) -> f64 {
        let mut posted_m = 0.0;
        let post = |crew: &Crew<'_>| match &crew.ahead[..] {
            [] if crew.is_on_duty => Some(cell(crew.place)),
            [stop] if stop.action == Action::Wait => Some(cell(stop.place)),
            _ => None,
        };
        let mut waiting: BTreeMap<_, f64> = BTreeMap::new();
        roster.crews.iter().filter_map(post).for_each(|cell| *waiting.entry(cell).or_default() += 1.0);
        for crew in roster.crews.iter_mut().filter(|crew| crew.is_idle()) {
            let here = cell(crew.place);
            *waiting.entry(here).or_default() -= 1.0;
            let gains = self.demands.iter().filter(|demand| demand.part == part_of(self.hour)).map(|demand| {
                let place = Point::from(demand.place);
                let share = demand.rate.mean / (1.0 + waiting.get(&cell(place)).unwrap_or(&0.0));
                let way_m = if cell(place) == here { 0.0 } else { place.distance_m(crew.place) };
                (share * JOB_AN_HOUR_M - way_m, place)
            });
            let gains = gains.filter(|(gain_m, place)| *gain_m > 0.0 && crew.may_enter(*place));
            let place = gains.max_by(|one, other| one.0.total_cmp(&other.0)).map_or(crew.place, |(_, place)| place);
            *waiting.entry(cell(place)).or_default() += 1.0;
            if cell(place) != here && place.distance_m(crew.place) > POST_NEAR_M {
                let id = StopId::of(&format!("wait {} {}", crew.vehicle.key(), roster.now_s));
                crew.ahead.push(Stop::new(id, Action::Wait, "", place));
                posted_m += place.distance_m(crew.place);
            }
        }
        posted_m
    }
}

fn explanation(crew: &Crew<'_>) -> Reason<kinds::Fleet> {
    let jobs = crew.ahead.iter().filter(|stop| stop.action == Action::Deliver).count();
    match crew.expected() {
        _ if crew.is_held => fleet::reason::held(),
        Some(tour) if jobs > 0 => fleet::reason::driving(jobs as f64, tour.length_m / 1e3, time(tour.end_s)),
        _ if !crew.is_on_duty => fleet::reason::off_duty(),
        _ if crew.ahead.is_empty() => fleet::reason::idle(),
        _ => fleet::reason::posted(),
    }
}

fn cell(place: Point) -> (i32, i32) {
    (place.latitude_e7.div_euclid(CELL_E7), place.longitude_e7.div_euclid(CELL_E7))
}

fn part_of(hour: f64) -> f64 {
    (hour % 24.0 / PART_H).floor()
}

#[cfg(test)]
mod tests;
