//! Waste collection: sends trucks to the bins that may overflow before the next round.
//!
//! The probability of an overflow, from `bin_forecast` and summed over that time, is the prize of a bin; `dispatch` finds
//! the tours that collect the most prizes for their length. `schedule` plans the next working day ahead, for trucks
//! without a gateway. What no tour can do becomes a work order.

mod bin;
mod explanation;
mod ledger;
mod orders;
mod schedule;
mod town;
mod truck;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_control::kinds::fleet_vehicle::{NEXT_SHIFT, ServiceProvided};
use kvarter_control::kinds::waste::{reason, text};
use kvarter_control::kinds::waste_container::FILLING_LEVEL;
use kvarter_control::kinds::{self, FleetVehicle, Tour, WasteContainer, WorkOrder, Zone, waste};
use kvarter_control::{AttributeKey, Correction, Gains, Kind as _, Mode, Reach, Scope, Service};
use kvarter_conventions::time::as_f64::{DAY_S, HOUR_S};
use kvarter_routing::{Action, Stop, StopId};
use prost::Message;

use crate::dispatch::{
    Conditions, Crew, Dispatcher, Errand, Errands, Roster, STOPS_MAX, driving_saved, has_depot_and_shift,
};
use bin::{Bin, Horizon, Rules, bit};
use explanation::Explanation;
use ledger::Ledger;
use schedule::Schedule;
use town::Town;
use truck::Truck;

/// Open ones, since all records of the city share the capacity of one district.
const ORDERS_MAX: usize = 200;

/// A truck that has finished gets another tour if so many bins are on none that would overflow for so long, and are
/// above this level.
const LEFT_MAX: usize = 10;
const LEFT_DAYS: f64 = 0.25;
const LEFT_LEVEL: f64 = 0.5;
/// A bin that has not reported for longer is named as silent, as in `bin_forecast`. The kind cannot declare this age,
/// since it is counted in the vehicles' time.
const SILENT_MAX_S: f64 = 2.0 * DAY_S;
/// Bounds the stored state, of which each takes 12 bytes. The plans of two days take up to 132,000 more.
const EMPTIED_MAX: usize = 30_000;
/// Precision of the stored times of emptyings.
const RESOLUTION_S: f64 = 128.0;

/// A truck's next shift is looked for within so many days, which covers the holidays around Christmas.
const BREAK_DAYS_MAX: i64 = 21;

#[derive(Message)]
pub(crate) struct Waste {
    #[prost(message, required, tag = "1")]
    dispatcher: Dispatcher,
    /// When crews emptied the bins whose sensors have not shown it yet: seconds since 1970, by the checksum of their keys.
    #[prost(btree_map = "fixed32, float", tag = "2")]
    emptied_s: BTreeMap<u32, f32>,
    /// How often a truck has finished while too many bins were left.
    #[prost(uint64, tag = "3")]
    further_tours: u64,
    /// The day of the last round of connected trucks: local, since 1970.
    #[prost(double, tag = "4")]
    round_day: f64,
    /// Bins that needed a work order when the tours were last current.
    #[prost(uint64, tag = "5")]
    orders_needed: u64,
    #[prost(message, required, tag = "6")]
    schedule: Schedule,
    #[prost(message, required, tag = "7")]
    ledger: Ledger,
    #[prost(message, required, tag = "8")]
    gains: Gains,
}

impl Service for Waste {
    type Kind = kinds::Waste;
    type Item = ();
    const REACH: Reach = Reach::City;
    const PERIOD: Duration = Duration::from_secs(10);
    const RUNS_WITH: &[&str] = &[FleetVehicle::NAME];
    const SENSORS: &[AttributeKey] = &[FILLING_LEVEL.key];
    const ALSO_SEES: &[&str] = &[kinds::Link::NAME, kinds::Logbook::NAME, Zone::NAME];
    const KEEPS: &[&str] = &[Tour::NAME, WorkOrder::NAME];

    fn needs(&self, kind: &str) -> bool {
        self.dispatcher.needs(kind)
    }

    fn period(&self) -> Duration {
        if self.schedule.is_searching() { Duration::ZERO } else { self.dispatcher.period().unwrap_or(Self::PERIOD) }
    }

    /// Trucks may be waiting for the first search, and people for the second.
    fn compute(&mut self) -> bool {
        self.dispatcher.compute() || self.schedule.compute() || self.ledger.compute()
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        self.dispatcher.configure(scope.setting(waste::PERIOD), scope.setting(waste::SPEED));
        let Some(mut roster) = self.dispatcher.roster(scope, ServiceProvided::GarbageCollection) else {
            self.schedule.end_search();
            if scope.mode() == Mode::Off {
                self.ledger.is_whole = false;
            }
            return;
        };
        self.schedule.refresh_trucks(scope);
        self.schedule.begin_day(roster.local_clock.day(roster.now_s));
        let town = self.read_town(scope, &roster);
        let horizon = self.schedule_round(&town, &roster);
        self.count_gain(scope, &town, &roster, horizon);
        let is_current = self.dispatch(scope, &town, &mut roster, horizon);
        let is_dispatching = !is_current && roster.on_duty() > 0;
        let is_planned = if is_dispatching && self.schedule.may_plan_sheets_for_today(&town) {
            // Two searches at once would hand out the same bins.
            self.schedule.end_search();
            false
        } else {
            self.plan_ahead(scope, &town, &roster)
        };
        let has_sheets = self.schedule.plans().any(|plan| plan.binding_tours().next().is_some());
        if is_current && (roster.on_duty() > 0 || (has_sheets && is_planned)) {
            self.orders_needed = orders::keep(scope, &town, &self.bins_on_tours(&town, &roster)) as u64;
        }
        if self.orders_needed > ORDERS_MAX as u64 {
            scope.report_problem(text::too_many_orders(ORDERS_MAX, self.orders_needed));
        }
        name_unserved_bins(scope, &town);
        roster.publish(scope);
        self.schedule.publish(scope, &town);
        // During a search, a bin without a tour has no reason yet.
        if is_current && is_planned {
            let dispatcher = &self.dispatcher;
            Explanation { town: &town, roster: &roster, dispatcher, schedule: &self.schedule, horizon }.publish(scope);
        }
        scope.report(waste::PLANNING, !is_current);
        scope.report(waste::PLANNING_AHEAD, !is_planned);
        scope.report_count(waste::VEHICLES_ON_DUTY, roster.on_duty());
        scope.report_count(waste::VEHICLES_IN_BARRED_ZONES, roster.in_barred_zones());
        scope.report_count(waste::PLANNED_BINS, self.bins_on_tours(&town, &roster).len());
        scope.report_count(waste::FULL_BINS, town.bins.iter().filter(|bin| bin.is_full(town.now_s)).count());
    }

    fn correct_times(&mut self, correction: &mut Correction) {
        let now_s = correction.now.seconds();
        #[expect(clippy::cast_possible_truncation, reason = "as in `note_emptyings`")]
        let rounded_s = now_s as f32;
        self.emptied_s.values_mut().for_each(|at_s| *at_s = at_s.min(rounded_s));
        if self.round_day > now_s / DAY_S + 1.0 {
            self.round_day = 0.0;
        }
        correction.nested(&mut self.schedule);
    }
}

impl Waste {
    fn read_town<'a>(&mut self, scope: &mut Scope<'a, Self>, roster: &Roster<'a>) -> Town<'a> {
        let is_automatic = scope.mode() == Mode::Automatic;
        let twins = scope.twins::<WasteContainer>();
        let mut bins: Vec<Bin<'a>> =
            twins.into_iter().map(|twin| Bin::read(twin, roster.now_s, roster.local_clock)).collect();
        self.note_emptyings(scope, &bins, roster);
        if self.emptied_s.len() == EMPTIED_MAX {
            scope.report_problem(text::too_many_emptyings(EMPTIED_MAX));
        }
        for bin in &mut bins {
            bin.is_inaccessible = roster.phones.inaccessible.contains(bin.twin.full_name());
            if bin.twin.observed(FILLING_LEVEL).is_some_and(|observed| roster.now_s - observed.seconds() > SILENT_MAX_S)
            {
                scope.fall_back(bin.twin, text::SILENT);
            }
            if let Some(emptied_s) = self.emptied_s.get(&bin.twin.key().checksum()) {
                *bin = bin.emptied(f64::from(*emptied_s));
            }
        }
        let rules = Rules {
            days_max: scope.setting(waste::DAYS_MAX).unwrap_or(f64::INFINITY),
            overflow_day_m: scope.setting(waste::OVERFLOW_DISTANCE).unwrap_or_default() * 1e3,
            stand_s: scope.setting(waste::STOP_TIME).unwrap_or_default(),
        };
        let mut conditions = self.dispatcher.conditions();
        conditions.is_brief |= roster.is_playback;
        // A crew with a fixed shift is paid for it in any case. Other trucks drive only if that is shorter.
        let with_shifts = roster.vehicles.iter().filter(|vehicle| has_depot_and_shift(**vehicle)).count();
        conditions.shares_work = with_shifts > 1 && scope.setting(waste::SHARE_WORK) == Some(true);
        let trucks = roster.vehicles.iter().map(|vehicle| Truck::read(*vehicle, roster)).collect();
        Town { now_s: roster.now_s, local_clock: roster.local_clock, is_automatic, rules, conditions, bins, trucks }
    }

    /// For connected trucks. Makes today the day of a round if one is due and a crew can drive it.
    fn schedule_round(&mut self, town: &Town<'_>, roster: &Roster<'_>) -> Horizon {
        let day = town.today() as f64;
        let days_apart = town.days_between_rounds();
        if !(0.0..days_apart).contains(&(day - self.round_day)) && roster.on_duty() > 0 {
            self.round_day = day;
        }
        let next_shift_s = |crew: &Crew<'_>| {
            let mut fixed =
                (1..=BREAK_DAYS_MAX).filter_map(|days| town.local_clock.fixed_shift(crew.vehicle, town.today() + days));
            crew.vehicle.number(NEXT_SHIFT).or_else(|| Some(fixed.next()?.begin_s))
        };
        let shifts_s = roster.crews.iter().filter_map(next_shift_s);
        let next_shift_s = shifts_s.filter(|at_s| *at_s > town.now_s + HOUR_S).reduce(f64::min);
        let next_shift_s = next_shift_s.unwrap_or(town.now_s + DAY_S);
        let days_after_shift = self.round_day + days_apart - town.local_clock.day(next_shift_s) as f64;
        let next_round_s = next_shift_s + days_after_shift.max(0.0) * DAY_S;
        Horizon { begin_s: town.now_s, is_round: day == self.round_day, next_round_s }
    }

    /// Gives connected trucks their stops. Returns whether these are the ones for the present situation.
    fn dispatch(
        &mut self,
        scope: &mut Scope<'_, Self>,
        town: &Town<'_>,
        roster: &mut Roster<'_>,
        horizon: Horizon,
    ) -> bool {
        let all_kinds = town.bins.iter().fold(0, |kinds, bin| kinds | bit(bin.waste_kind()));
        for truck in &town.trucks {
            let is_same = |crew: &&mut Crew<'_>| crew.vehicle.full_name() == truck.twin.full_name();
            let Some(crew) = roster.crews.iter_mut().find(is_same) else { continue };
            crew.body = truck.body;
            // A truck does not report which kinds it has aboard.
            if truck.twin.cargo_volume().is_some_and(|litres| litres > 0.0) {
                crew.body.aboard = all_kinds & truck.body.accepted;
            }
        }
        let on_sheets = self.schedule.sheets_of_today();
        let bins: Vec<Bin<'_>> =
            town.bins.iter().filter(|bin| !bin.is_inaccessible && !on_sheets.contains_key(&bin.id)).copied().collect();
        let errands = errands(roster, &bins, horizon, town.rules);
        self.further_tours += u64::from(needs_further_tour(roster, &bins, horizon, town.rules));
        let reporting = town.bins_with_level();
        // A search at midnight without a crew would only delay the one for the first shift.
        let day = if roster.on_duty() > 0 { town.today() as f64 } else { 0.0 };
        let occasion = (town.bins.len(), reporting, self.further_tours, day.to_bits());
        let conditions = Conditions { shares_work: town.conditions.shares_work, ..self.dispatcher.conditions() };
        self.dispatcher.dispatch(scope, roster, &errands, &conditions, occasion)
    }

    /// Returns whether the tours of today and of the next working day are those for the present situation.
    fn plan_ahead(&mut self, scope: &mut Scope<'_, Self>, town: &Town<'_>, roster: &Roster<'_>) -> bool {
        let plan_hour = scope.setting(waste::PLAN_TIME).unwrap_or_default();
        let dispatched = roster.planned().into_keys().collect();
        let surroundings = self.dispatcher.hash_surroundings(scope, ());
        let is_planned = self.schedule.plan(town, plan_hour, &dispatched, self.round_day, surroundings);
        if let Some(plan) = self.schedule.next.as_ref().filter(|plan| plan.left_out > 0) {
            scope.report_problem(text::too_many_stops(plan.left_out, STOPS_MAX));
        }
        is_planned
    }

    fn count_gain(&mut self, scope: &mut Scope<'_, Self>, town: &Town<'_>, roster: &Roster<'_>, horizon: Horizon) {
        let saved_m = self.ledger.begin_day(town, scope.is_time_confirmed());
        let gain = driving_saved(saved_m, scope.setting(waste::KILOMETRE_COST), scope.setting(waste::KILOMETRE_CO2));
        scope.count_gain(&mut self.gains, gain);
        if town.is_automatic {
            self.ledger.driven_m += self.dispatcher.driven_m(roster);
        }
        let round_days = scope.setting(waste::ROUND_DAYS).unwrap_or_default();
        let baseline =
            if round_days > 0.0 { reason::baseline_common_rounds(round_days) } else { reason::baseline_own_rounds() };
        scope.report_baseline(baseline);
        if town.bins.len() > STOPS_MAX {
            scope.report_fallback(&text::no_gain(STOPS_MAX));
        } else {
            self.ledger.estimate(town, self.schedule.today.as_ref(), horizon, round_days);
        }
    }

    /// The ids of the bins that connected trucks, or crews with sheets, have yet to empty.
    fn bins_on_tours(&self, town: &Town<'_>, roster: &Roster<'_>) -> BTreeSet<u64> {
        let dispatched = roster.planned();
        let mut on_sheets = self.schedule.emptyings();
        on_sheets.retain(|_, emptyings| emptyings.iter().any(|it| it.tour.is_sheet && it.is_ahead(town.now_s)));
        let is_on_tour =
            |bin: &&Bin<'_>| dispatched.contains_key(bin.twin.full_name()) || on_sheets.contains_key(&bin.id);
        town.bins.iter().filter(is_on_tour).map(|bin| bin.id).collect()
    }

    /// Remembers what crews have emptied, by their reports or their sheets, and forgets what a later forecast has
    /// confirmed or refuted.
    fn note_emptyings(&mut self, scope: &Scope<'_, Self>, bins: &[Bin<'_>], roster: &Roster<'_>) {
        #[expect(clippy::cast_possible_truncation, reason = "to two minutes")]
        let rounded = |at_s: f64| at_s as f32;
        let sheets = self.schedule.sheets_of_today();
        let midnight_s = roster.local_clock.time_s(roster.local_clock.day(roster.now_s), 0.0);
        let mut emptyings = Vec::new();
        for bin in bins {
            let key = bin.twin.key().checksum();
            let on_sheet = sheets.get(&bin.id);
            let by_sheet_s = on_sheet.and_then(|emptying| emptying.done_s(scope, bin, roster)).map(rounded);
            // Today's sheet is evaluated anew in each run, since its driver may contradict it.
            let is_settled = |at_s: &f32| on_sheet.is_none() || f64::from(*at_s) < midnight_s - RESOLUTION_S;
            let known_s = self.emptied_s.get(&key).copied().filter(is_settled);
            let Some(emptied_s) = by_sheet_s.into_iter().chain(known_s).reduce(f32::max) else { continue };
            if bin.twin.forecast_at().is_none_or(|at_s| at_s <= f64::from(emptied_s) + RESOLUTION_S) {
                emptyings.push((key, emptied_s));
            }
        }
        let served = roster.just_served(Action::Empty).map(|stop| scope.key_of(&stop.subject).checksum());
        emptyings.extend(served.map(|key| (key, rounded(roster.now_s))));
        emptyings.sort_by(|(_, one_s), (_, other_s)| one_s.total_cmp(other_s));
        let too_many = emptyings.len().saturating_sub(EMPTIED_MAX);
        self.emptied_s = emptyings.into_iter().skip(too_many).collect();
    }
}

/// Such bins are on no tour however full they are, often because a truck's property was mistyped.
fn name_unserved_bins(scope: &mut Scope<'_, Waste>, town: &Town<'_>) {
    if town.trucks.is_empty() {
        return;
    }
    for bin in &town.bins {
        let Some(visit) = bin.visit(1.0, town.rules) else { continue };
        if !town.trucks.iter().any(|truck| truck.could_serve(&visit)) {
            scope.fall_back(bin.twin, text::FITS_NO_TRUCK);
        }
    }
}

/// Whether a truck has just finished while many urgent bins are on no tour.
fn needs_further_tour(roster: &Roster<'_>, bins: &[Bin<'_>], horizon: Horizon, rules: Rules) -> bool {
    if !roster.crews.iter().any(|crew| crew.is_idle() && !crew.just_served.is_empty()) {
        return false;
    }
    let planned = roster.planned();
    let is_urgent =
        |bin: &&Bin<'_>| bin.spared_days(horizon, rules) > LEFT_DAYS && bin.level(roster.now_s) > LEFT_LEVEL;
    bins.iter().filter(is_urgent).filter(|bin| !planned.contains_key(bin.twin.full_name())).count() >= LEFT_MAX
}

fn errands<'a>(roster: &Roster<'_>, bins: &[Bin<'a>], horizon: Horizon, rules: Rules) -> Errands<'a> {
    let planned = roster.planned();
    let mut errands = Errands::new();
    for bin in bins {
        let name = bin.twin.full_name();
        let mut bin = *bin;
        bin.is_on_tour = planned.contains_key(name);
        let Some(task) = bin.task(horizon, rules) else { continue };
        let new_id = || StopId::of(&format!("empty {} {}", bin.twin.key(), roster.now_s));
        let id = planned.get(name).map_or_else(new_id, |(stop, _)| stop.id);
        let stops = task.visits.into_iter().map(|visit| (Stop::new(id, Action::Empty, name, visit.place), visit));
        errands.insert(name, Errand { stops: stops.collect(), prize_m: task.prize_m, carrier: None });
    }
    errands
}

#[cfg(test)]
mod tests;
