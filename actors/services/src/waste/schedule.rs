//! The tours of the next working day, which are planned from the day before, and kept until their day ends. A day
//! that has begun without tours, as when the service is switched on, gets them for what is left of its shifts.
//!
//! They are published as derived attributes of trucks and bins. So they also exist while the service advises, and are
//! never delivered to a truck. A connected truck gets its stops from `dispatch` on the day, with the levels of that day.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash as _, Hasher};

use kvarter_control::kinds::{fleet_vehicle, waste_container};
use kvarter_control::{DeviceReference, Scope, Unstored, stored_times};
use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};
use kvarter_routing::{StopId, Tour, TourStep};
use prost::Message;
use serde_json::{Value, json};

use super::Waste;
use super::bin::{Bin, Horizon};
use super::town::{DaySearch, Town};
use super::truck::Truck;
use crate::clock::time;
use crate::dispatch::{Roster, Shift};
use crate::whole::whole;

/// The tours are planned again at this interval, up to the setting `planTime`. Each plan is a reading of its bins.
const REPLAN_S: f64 = 6.0 * HOUR_S;
/// A shift with less time left is too short for a further bin and the way to it. Assumed.
const TIME_LEFT_MIN_S: f64 = 0.5 * HOUR_S;
/// A tour that is planned during its shift begins at the next multiple of this time.
const LATE_BEGIN_S: f64 = 0.25 * HOUR_S;

#[derive(Message)]
pub(super) struct Schedule {
    #[prost(message, optional, tag = "1")]
    pub(super) today: Option<DayPlan>,
    #[prost(message, optional, tag = "2")]
    pub(super) next: Option<DayPlan>,
    /// The last day that has begun with a plan for a round.
    #[prost(int64, tag = "3")]
    round_day: i64,
    #[prost(message, required, tag = "4")]
    draft: Unstored<Option<Draft>>,
}

stored_times!(Schedule { next: discard });

/// Times are seconds since 1970.
#[derive(Clone, PartialEq, Message)]
pub(super) struct DayPlan {
    /// Local, since 1970.
    #[prost(int64, tag = "1")]
    day: i64,
    /// Hash of what it was planned for.
    #[prost(fixed64, tag = "2")]
    situation: u64,
    #[prost(double, tag = "3")]
    planned_s: f64,
    /// The service was not automatic when it was planned.
    #[prost(bool, tag = "4")]
    is_advice: bool,
    /// This and the next two: as in [`Horizon`].
    #[prost(double, tag = "5")]
    begin_s: f64,
    #[prost(bool, tag = "6")]
    is_round: bool,
    #[prost(double, tag = "7")]
    next_round_s: f64,
    /// One for each truck with a shift.
    #[prost(message, repeated, tag = "8")]
    pub(super) tours: Vec<PlannedTour>,
    /// Bins for which the search had no capacity.
    #[prost(uint64, tag = "9")]
    pub(super) left_out: u64,
}

stored_times!(DayPlan { planned_s: forget });

#[derive(Clone, PartialEq, Message)]
pub(super) struct PlannedTour {
    #[prost(oneof = "DeviceReference", tags = "1")]
    pub(super) truck: Option<DeviceReference<1>>,
    /// The truck is not connected, so its crew drives by this tour.
    #[prost(bool, tag = "2")]
    pub(super) is_sheet: bool,
    #[prost(double, tag = "3")]
    pub(super) begin_s: f64,
    #[prost(double, tag = "4")]
    end_s: f64,
    #[prost(double, tag = "5")]
    shift_end_s: f64,
    #[prost(double, tag = "6")]
    pub(super) length_m: f64,
    #[prost(message, repeated, tag = "7")]
    pub(super) stops: Vec<PlannedStop>,
}

/// Up to 22 bytes. Times are seconds since its tour began.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct PlannedStop {
    #[prost(fixed64, tag = "1")]
    bin: u64,
    #[prost(uint32, tag = "2")]
    after_s: u32,
    #[prost(uint32, tag = "3")]
    percent: u32,
    /// If the truck unloads next.
    #[prost(uint32, optional, tag = "4")]
    unloading_s: Option<u32>,
}

/// A bin's stop in a plan.
#[derive(Clone, Copy)]
pub(super) struct Emptying<'a> {
    pub(super) plan: &'a DayPlan,
    pub(super) tour: &'a PlannedTour,
    stop: PlannedStop,
}

/// A plan whose tours have no stops yet.
struct Draft {
    plan: DayPlan,
    search: DaySearch,
    /// As they are expected on its day: by id, the level when the first shift begins, and the rate.
    levels: BTreeMap<u64, (f64, f64)>,
}

impl Schedule {
    /// Makes the next plan today's once its day has begun.
    pub(super) fn begin_day(&mut self, today: i64) {
        if let Some(plan) = self.next.take_if(|plan| plan.day <= today) {
            if plan.is_round {
                self.round_day = plan.day;
            }
            self.today = Some(plan);
        }
        self.today.take_if(|plan| plan.day != today);
        if self.round_day > today {
            self.round_day = 0;
        }
    }

    /// Plans today or the next working day again if that is due. Returns whether the plans are those for the present
    /// situation.
    ///
    /// `dispatched`: the bins on the tours of connected trucks. `round_day`: the last round of these trucks.
    pub(super) fn plan(
        &mut self,
        town: &Town<'_>,
        plan_hour: f64,
        dispatched: &BTreeSet<&str>,
        round_day: f64,
        mut surroundings: impl Hasher + Clone,
    ) -> bool {
        let today = town.today();
        let next_day = town.working_day_from(today + 1).map(|(day, _)| day);
        // After a search, the next one waits for a period, so that searches do not fill a processor.
        let is_free = self.draft.0.is_none();
        self.finish_search(town, next_day);
        let round_day = round_day.max(self.round_day as f64);

        let shifts = shifts_left(town);
        let is_open = self.is_today_open(town);
        if is_open && shifts.is_empty() {
            // Its trucks have lost their shifts.
            self.today.take_if(|plan| plan.is_late(town) && plan.has_stops());
        } else if is_open {
            let mut hasher = surroundings.clone();
            shifts.iter().for_each(|(_, shift)| shift.begin_s.to_bits().hash(&mut hasher));
            let situation = situation(town, today, hasher);
            if self.today.as_ref().is_none_or(|plan| plan.situation != situation) {
                if is_free {
                    let is_free_bin = |bin: &&Bin<'_>| !dispatched.contains(bin.twin.full_name());
                    let bins: Vec<Bin<'_>> = town.bins.iter().filter(is_free_bin).copied().collect();
                    // A round that was due today is still due in a new plan for today.
                    let round_day = if round_day < today as f64 { round_day } else { 0.0 };
                    self.draft.0 = Some(Draft::new(town, &bins, &shifts, today, round_day, situation));
                }
                return false;
            }
        }

        let Some(day) = next_day else {
            self.next = None;
            self.end_search();
            return true;
        };
        let plans_left = ((town.local_clock.time_s(day - 1, plan_hour) - town.now_s) / REPLAN_S).ceil();
        (day, whole(plans_left)).hash(&mut surroundings);
        if let Some(plan) = self.today.as_ref().filter(|plan| plan.is_late(town) && !plan.is_advice && plan.has_stops())
        {
            plan.situation.hash(&mut surroundings);
        }
        let situation = situation(town, day, surroundings);
        let is_current = self.next.as_ref().is_some_and(|plan| plan.situation == situation);
        if !is_current && is_free {
            let bins = self.after_today(town, dispatched);
            let shifts: Vec<_> = town.trucks.iter().filter_map(|truck| Some((truck, truck.shift(day)?))).collect();
            self.draft.0 = Some(Draft::new(town, &bins, &shifts, day, round_day, situation));
        }
        is_current
    }

    /// Whether a truck without a gateway may still get a new tour for today, also from a search that has begun.
    pub(super) fn may_plan_sheets_for_today(&self, town: &Town<'_>) -> bool {
        let draft = self.draft.0.as_ref().filter(|draft| draft.plan.day == town.today());
        let has_draft = draft.is_some_and(|draft| draft.plan.tours.iter().any(|tour| tour.is_sheet));
        self.is_today_open(town) && (has_draft || shifts_left(town).iter().any(|(truck, _)| !truck.is_connected))
    }

    /// Takes the plan of a search that has ended, if it is still wanted.
    fn finish_search(&mut self, town: &Town<'_>, next_day: Option<i64>) {
        let Some(draft) = self.draft.0.take_if(|draft| draft.search.search.tours().is_some()) else { return };
        if Some(draft.plan.day) == next_day {
            self.next = Some(draft.finish());
        } else if draft.plan.day == town.today() && self.is_today_open(town) {
            if draft.plan.is_round {
                self.round_day = draft.plan.day;
            }
            self.today = Some(draft.finish());
        }
    }

    /// Whether today may get other tours. Those that were planned before today may be printed, so they stay, unless
    /// they were only advice. Later ones stay once the first has begun.
    fn is_today_open(&self, town: &Town<'_>) -> bool {
        let Some(plan) = &self.today else { return true };
        let has_begun = plan.tours.iter().any(|tour| !tour.stops.is_empty() && tour.begin_s <= town.now_s);
        (plan.is_advice && town.is_automatic) || (plan.is_late(town) && !has_begun)
    }

    /// The bins as they will be once today's tours are driven.
    fn after_today<'a>(&self, town: &Town<'a>, dispatched: &BTreeSet<&str>) -> Vec<Bin<'a>> {
        // Nobody has had the time to hand out advice from today.
        let today = self.today.iter().filter(|plan| !(plan.is_advice && plan.is_late(town)));
        let ahead = today.flat_map(DayPlan::emptyings).filter(|(_, it)| it.is_ahead(town.now_s));
        let ahead: BTreeMap<u64, Emptying<'_>> = ahead.collect();
        let expected = |bin: &Bin<'a>| match ahead.get(&bin.id) {
            _ if bin.is_inaccessible => *bin,
            Some(emptying) => bin.emptied(emptying.at_s()),
            None if dispatched.contains(bin.twin.full_name()) => bin.emptied(town.now_s),
            None => *bin,
        };
        town.bins.iter().map(expected).collect()
    }

    /// Searches for some milliseconds; returns whether there is more to do.
    pub(super) fn compute(&mut self) -> bool {
        self.draft.0.as_mut().is_some_and(|draft| draft.search.search.advance())
    }

    pub(super) fn end_search(&mut self) {
        self.draft.0 = None;
    }

    pub(super) fn is_searching(&self) -> bool {
        self.draft.0.is_some()
    }

    /// Today's first.
    pub(super) fn plans(&self) -> impl Iterator<Item = &DayPlan> {
        self.today.iter().chain(&self.next)
    }

    /// By the id of the bin, today's first.
    pub(super) fn emptyings(&self) -> BTreeMap<u64, Vec<Emptying<'_>>> {
        let mut emptyings: BTreeMap<u64, Vec<Emptying<'_>>> = BTreeMap::new();
        for (bin, emptying) in self.plans().flat_map(DayPlan::emptyings) {
            emptyings.entry(bin).or_default().push(emptying);
        }
        emptyings
    }

    /// By the id of the bin, its stop on the sheet that a crew drives today.
    pub(super) fn sheets_of_today(&self) -> BTreeMap<u64, Emptying<'_>> {
        self.today.iter().flat_map(DayPlan::emptyings).filter(|(_, it)| it.tour.is_binding(it.plan)).collect()
    }

    pub(super) fn publish(&self, scope: &mut Scope<'_, Waste>, town: &Town<'_>) {
        let emptyings = self.emptyings();
        for bin in &town.bins {
            let cells: Vec<Value> =
                emptyings.get(&bin.id).into_iter().flatten().flat_map(|it| it.cells(scope)).collect();
            if !cells.is_empty() || bin.twin.planned_emptyings().is_some() {
                scope.derive(bin.twin, waste_container::PLANNED_EMPTYINGS, &Value::Array(cells).to_string());
            }
        }
        let registered: BTreeSet<u64> = town.bins.iter().map(|bin| bin.id).collect();
        for truck in &town.trucks {
            let tours = self.tours_of(truck);
            let cells: Vec<Value> = tours.flat_map(|(plan, tour)| tour.cells(plan, &registered)).collect();
            if !cells.is_empty() || truck.twin.planned_tours().is_some() {
                scope.derive(truck.twin, fleet_vehicle::PLANNED_TOURS, &Value::Array(cells).to_string());
            }
        }
    }

    /// Gives the trucks of all plans their present names.
    pub(super) fn refresh_trucks(&mut self, scope: &Scope<'_, Waste>) {
        let drafted = self.draft.0.as_mut().map(|draft| &mut draft.plan);
        for plan in self.today.iter_mut().chain(&mut self.next).chain(drafted) {
            plan.tours.iter_mut().for_each(|tour| scope.refresh(&mut tour.truck));
        }
    }

    /// Today's first.
    pub(super) fn tours_of<'a>(&'a self, truck: &'a Truck<'a>) -> impl Iterator<Item = (&'a DayPlan, &'a PlannedTour)> {
        self.plans().filter_map(move |plan| Some((plan, plan.tours.iter().find(|tour| truck.twin.is(&tour.truck))?)))
    }
}

impl DayPlan {
    pub(super) fn horizon(&self) -> Horizon {
        Horizon { begin_s: self.begin_s, is_round: self.is_round, next_round_s: self.next_round_s }
    }

    /// Whether it was planned on its own day.
    fn is_late(&self, town: &Town<'_>) -> bool {
        town.local_clock.day(self.planned_s) == self.day
    }

    fn has_stops(&self) -> bool {
        self.tours.iter().any(|tour| !tour.stops.is_empty())
    }

    /// The tours that crews drive by their sheets.
    pub(super) fn binding_tours(&self) -> impl Iterator<Item = &PlannedTour> {
        self.tours.iter().filter(|tour| tour.is_binding(self))
    }

    /// Each with the id of its bin.
    fn emptyings(&self) -> impl Iterator<Item = (u64, Emptying<'_>)> {
        self.tours.iter().flat_map(move |tour| {
            tour.stops.iter().map(move |stop| (stop.bin, Emptying { plan: self, tour, stop: *stop }))
        })
    }
}

impl PlannedTour {
    pub(super) fn has_time_left(&self) -> bool {
        self.shift_end_s - self.end_s >= TIME_LEFT_MIN_S
    }

    /// Whether some of it is yet to be driven. A connected truck gets other stops when its shift begins.
    pub(super) fn is_ahead(&self, now_s: f64) -> bool {
        now_s < if self.is_sheet { self.end_s } else { self.begin_s }
    }

    fn is_binding(&self, plan: &DayPlan) -> bool {
        self.is_sheet && !plan.is_advice
    }

    /// Its row of `plannedTours`.
    fn cells(&self, plan: &DayPlan, registered: &BTreeSet<u64>) -> [Value; 6] {
        let status = match (plan.is_advice, self.is_sheet) {
            (true, _) => "advice",
            (false, false) => "forecast",
            (false, true) => "binding",
        };
        let bins = self.stops.iter().filter(|stop| registered.contains(&stop.bin)).count();
        let km = (self.length_m / 100.0).round() / 10.0;
        [seconds(self.begin_s), seconds(self.end_s), json!(bins), json!(km), json!(status), seconds(plan.planned_s)]
    }
}

impl Emptying<'_> {
    pub(super) fn at_s(&self) -> f64 {
        self.tour.begin_s + f64::from(self.stop.after_s)
    }

    pub(super) fn is_ahead(&self, now_s: f64) -> bool {
        self.tour.is_ahead(now_s) && now_s < self.at_s()
    }

    /// When `bin` was emptied: by its driver's marks once there are any today, and otherwise by the plan.
    pub(super) fn done_s(&self, scope: &Scope<'_, Waste>, bin: &Bin<'_>, roster: &Roster<'_>) -> Option<f64> {
        let truck = scope.name_of(&self.tour.truck);
        if roster.phones.last_stop(truck).is_some() || roster.phones.inaccessible.contains(bin.twin.full_name()) {
            let stop = StopId::on_sheet(&bin.twin.key().to_string(), whole(self.at_s().round()).into());
            return roster.phones.served_s(truck, stop);
        }
        (self.at_s() <= roster.now_s).then(|| self.at_s())
    }

    /// Its row of `plannedEmptyings`.
    fn cells(&self, scope: &Scope<'_, Waste>) -> [Value; 5] {
        let unloading_s = self.stop.unloading_s.map_or(0.0, |after_s| self.tour.begin_s + f64::from(after_s));
        let truck = json!(scope.name_of(&self.tour.truck));
        [seconds(self.at_s()), truck, json!(self.stop.percent), seconds(unloading_s), seconds(self.plan.planned_s)]
    }
}

impl Draft {
    /// `round_day`: that of the last round.
    fn new(
        town: &Town<'_>,
        bins: &[Bin<'_>],
        shifts: &[(&Truck<'_>, Shift)],
        day: i64,
        round_day: f64,
        situation: u64,
    ) -> Self {
        let begin_s = shifts.iter().map(|(_, shift)| shift.begin_s).fold(f64::INFINITY, f64::min);
        let horizon = town.horizon(day, begin_s, round_day);
        let mut tours = Vec::new();
        let mut vehicles = Vec::new();
        for (truck, shift) in shifts {
            let Some(vehicle) = truck.vehicle(*shift) else { continue };
            tours.push(PlannedTour {
                truck: Some(truck.twin.reference()),
                is_sheet: !truck.is_connected,
                begin_s: vehicle.from_s,
                shift_end_s: vehicle.until_s,
                ..PlannedTour::default()
            });
            vehicles.push(vehicle);
        }
        let tasks = bins.iter().filter_map(|bin| Some((bin.id, bin.task(horizon, town.rules)?))).collect();
        let search = DaySearch::new(&town.conditions, vehicles, tasks);
        let plan = DayPlan {
            day,
            situation,
            planned_s: town.now_s,
            is_advice: !town.is_automatic,
            begin_s: horizon.begin_s,
            is_round: horizon.is_round,
            next_round_s: horizon.next_round_s,
            tours,
            left_out: search.left_out as u64,
        };
        let levels = bins.iter().map(|bin| (bin.id, (bin.level(horizon.begin_s), bin.rate))).collect();
        Self { plan, search, levels }
    }

    fn finish(self) -> DayPlan {
        let mut plan = self.plan.clone();
        for (planned, found) in plan.tours.iter_mut().zip(self.search.search.tours().unwrap_or_default()) {
            planned.end_s = found.end_s;
            planned.length_m = found.length_m;
            planned.stops = self.stops(found, planned.begin_s);
        }
        plan
    }

    fn stops(&self, tour: &Tour, begin_s: f64) -> Vec<PlannedStop> {
        let mut stops: Vec<PlannedStop> = Vec::new();
        for (step, arrival) in tour.steps.iter().zip(&tour.arrivals) {
            let after_s = whole((arrival.at_s - begin_s).round());
            if let TourStep::Visit { task, .. } = *step {
                let bin = self.search.bins[task];
                let (level, rate) = self.levels[&bin];
                let level = level + rate * (arrival.at_s - self.plan.begin_s) / DAY_S;
                let percent = whole((level.min(1.0) * 100.0).round());
                stops.push(PlannedStop { bin, after_s, percent, unloading_s: None });
            } else if let Some(last) = stops.last_mut() {
                last.unloading_s = Some(after_s);
            }
        }
        stops
    }
}

/// What is left of today's shifts. During its shift, a truck with a gateway or a phone gets its stops from `dispatch`.
fn shifts_left<'t, 'a>(town: &'t Town<'a>) -> Vec<(&'t Truck<'a>, Shift)> {
    let left = |truck: &'t Truck<'a>| {
        let shift = truck.shift(town.today())?;
        if shift.begin_s > town.now_s {
            return Some((truck, shift));
        }
        let begin_s = ((town.now_s / LATE_BEGIN_S).floor() + 1.0) * LATE_BEGIN_S;
        let needs_sheet = !truck.is_connected && !truck.is_on_duty;
        (needs_sheet && shift.end_s - begin_s >= TIME_LEFT_MIN_S).then_some((truck, Shift { begin_s, ..shift }))
    };
    town.trucks.iter().filter_map(left).collect()
}

/// Completes a hash of everything whose change needs new tours for `day` at once. Levels are not part of it, except for
/// a bin's first one.
fn situation(town: &Town<'_>, day: i64, mut hasher: impl Hasher) -> u64 {
    [town.bins_with_level(), town.bins_with_forecast()].hash(&mut hasher);
    for bin in &town.bins {
        let place = bin.twin.place().map(|place| [place.latitude_e7, place.longitude_e7]);
        (bin.id, place, bin.waste_kind(), bin.is_burning).hash(&mut hasher);
        [bin.twin.bin_capacity(), bin.twin.bin_fullness_threshold()].map(|it| it.map(f64::to_bits)).hash(&mut hasher);
    }
    for bin in town.bins.iter().filter(|bin| bin.is_inaccessible) {
        bin.id.hash(&mut hasher);
    }
    for truck in &town.trucks {
        truck.hash(day, &mut hasher);
    }
    let (rules, conditions) = (town.rules, &town.conditions);
    [rules.days_max, rules.overflow_day_m, rules.stand_s, conditions.speed_m_s].map(f64::to_bits).hash(&mut hasher);
    conditions.shares_work.hash(&mut hasher);
    hasher.finish()
}

/// A cell with a time.
fn seconds(at_s: f64) -> Value {
    json!(time(at_s.round()).0 / SECOND_US)
}
