//! Compares the length of each day's tours with that of fixed rounds.
//!
//! While the service advises, the town's own rounds empty the bins, so the advised tours alone would be too short. The
//! ledger then follows imagined bins, which fill at the learnt rates and are emptied only by the service's tours.

use std::collections::BTreeMap;

use kvarter_control::Unstored;
use kvarter_routing::{Task, TourStep, Vehicle};
use prost::Message;

use super::bin::{Bin, Horizon, PRIZE_MAX_M};
use super::schedule::DayPlan;
use super::town::{DaySearch, Town};
use super::truck::Truck;
use crate::dispatch::{Conditions, SHIFT_S, Shift};

/// Days between the emptyings of a bin in fixed rounds. Each is a multiple of the one before, so rounds coincide.
const INTERVALS: [f64; 4] = [1.0, 2.0, 4.0, 8.0];

/// The account of one local day.
#[derive(Message)]
pub(super) struct Ledger {
    /// Since 1970.
    #[prost(int64, tag = "1")]
    day: i64,
    #[prost(bool, tag = "2")]
    is_automatic: bool,
    /// The service has run in this mode since the day began. Other days are not counted.
    #[prost(bool, tag = "3")]
    pub(super) is_whole: bool,
    /// By connected trucks.
    #[prost(double, tag = "4")]
    pub(super) driven_m: f64,
    /// The baseline less the sheets, or less the imagined tours. `None` until it is known, and on days without work.
    #[prost(double, optional, tag = "5")]
    balance_m: Option<f64>,
    #[prost(message, required, tag = "6")]
    searches: Unstored<Option<Searches>>,
    /// By id, when each imagined bin was empty. After a failover they begin with the true levels.
    #[prost(message, required, tag = "7")]
    imagined_s: Unstored<BTreeMap<u64, f64>>,
}

struct Searches {
    /// Each with how often it is driven on a mean working day.
    rounds: Vec<(DaySearch, f64)>,
    /// For the imagined bins.
    advice: Option<DaySearch>,
}

impl Ledger {
    /// Returns the metres that were saved on the day before, in the first run of a day.
    pub(super) fn begin_day(&mut self, town: &Town<'_>, is_time_confirmed: bool) -> f64 {
        self.is_whole &= self.is_automatic == town.is_automatic;
        let today = town.today();
        if today == self.day {
            return 0.0;
        }
        // A jump of the clocks has cut the day short.
        self.is_whole &= today == self.day + 1 || today > self.day && is_time_confirmed;
        let saved_m = self.balance_m.filter(|_| self.is_whole).map_or(0.0, |balance_m| balance_m - self.driven_m);
        let is_whole = today == self.day + 1;
        let imagined_s = if town.is_automatic { Unstored::default() } else { std::mem::take(&mut self.imagined_s) };
        *self = Self { day: today, is_automatic: town.is_automatic, is_whole, imagined_s, ..Self::default() };
        saved_m
    }

    /// Estimates the day once it is known to be a working day. `plan` is today's, `horizon` that of connected trucks, and
    /// `round_days` the setting.
    pub(super) fn estimate(&mut self, town: &Town<'_>, plan: Option<&DayPlan>, horizon: Horizon, round_days: f64) {
        let is_working_day = plan.is_some() || town.trucks.iter().any(|truck| truck.is_on_duty);
        if !self.is_whole || !is_working_day || self.balance_m.is_some() {
            return;
        }
        if let Some(searches) = self.searches.0.take_if(|searches| searches.has_ended()) {
            let rounds_m: f64 = searches.rounds.iter().map(|(round, frequency)| frequency * length_m(round)).sum();
            let sheets_m: f64 = plan.into_iter().flat_map(DayPlan::binding_tours).map(|tour| tour.length_m).sum();
            self.balance_m = Some(rounds_m - searches.advice.as_ref().map_or(sheets_m, length_m));
            searches.advice.iter().for_each(|advice| self.empty_imagined(advice));
        } else if self.searches.0.is_none() {
            let horizon = plan.map_or(horizon, DayPlan::horizon);
            let advice = (!town.is_automatic).then(|| self.advise(town, horizon));
            self.searches.0 = Some(Searches { rounds: fixed_rounds(town, round_days), advice });
        }
    }

    /// Searches for some milliseconds; returns whether there is more to do.
    pub(super) fn compute(&mut self) -> bool {
        let Some(Searches { rounds, advice }) = &mut self.searches.0 else { return false };
        rounds.iter_mut().map(|(round, _)| round).chain(advice).any(|day| day.search.advance())
    }

    fn advise(&mut self, town: &Town<'_>, horizon: Horizon) -> DaySearch {
        let before = std::mem::take(&mut self.imagined_s.0);
        let mut tasks = Vec::new();
        for bin in &town.bins {
            let empty_s = before.get(&bin.id).copied().unwrap_or_else(|| bin.reaches_s(0.0));
            self.imagined_s.0.insert(bin.id, empty_s);
            let imagined = bin.emptied(empty_s).measured(horizon.begin_s);
            tasks.extend(imagined.task(horizon, town.rules).map(|task| (bin.id, task)));
        }
        let from_now = Shift { begin_s: town.now_s, end_s: town.now_s + SHIFT_S };
        let vehicle =
            |truck: &Truck<'_>| truck.vehicle(truck.shift(self.day).or(truck.is_on_duty.then_some(from_now))?);
        DaySearch::new(&town.conditions, town.trucks.iter().filter_map(vehicle).collect(), tasks)
    }

    fn empty_imagined(&mut self, advice: &DaySearch) {
        for tour in advice.search.tours().unwrap_or_default() {
            for (step, arrival) in tour.steps.iter().zip(&tour.arrivals) {
                if let TourStep::Visit { task, .. } = *step {
                    self.imagined_s.0.insert(advice.bins[task], arrival.at_s);
                }
            }
        }
    }
}

impl Searches {
    fn has_ended(&self) -> bool {
        self.rounds.iter().map(|(round, _)| round).chain(&self.advice).all(|day| day.search.tours().is_some())
    }
}

/// A search for each round, and how often that is driven on a mean working day. A round also takes the bins with shorter
/// intervals. Its trucks have no end of shift and share no work, which favours the baseline.
fn fixed_rounds(town: &Town<'_>, round_days: f64) -> Vec<(DaySearch, f64)> {
    let interval = |bin: &Bin<'_>| if round_days > 0.0 { round_days } else { suitable_interval(bin) };
    let mut intervals: Vec<f64> = town.bins.iter().map(interval).collect();
    intervals.sort_by(f64::total_cmp);
    intervals.dedup();
    let working_days = (1..=7).filter(|days| town.first_shift_s(town.today() + days).is_some()).count();
    let working_share = if working_days == 0 { 1.0 } else { working_days as f64 / 7.0 };
    let frequency = |days: f64| (1.0 / (days * working_share)).min(1.0);
    let endless = Shift { begin_s: 0.0, end_s: f64::INFINITY };
    let vehicles: Vec<Vehicle> = town.trucks.iter().filter_map(|truck| truck.vehicle(endless)).collect();
    let conditions = Conditions { shares_work: false, ..town.conditions.clone() };
    let task = |bin: &Bin<'_>| {
        let visit = bin.visit(bin.rate * interval(bin), town.rules)?;
        Some((bin.id, Task { visits: vec![visit], prize_m: PRIZE_MAX_M, vehicle: None }))
    };
    let round = |(index, days): (usize, &f64)| {
        let tasks = town.bins.iter().filter(|bin| interval(bin) <= *days).filter_map(task).collect();
        let larger_rounds = intervals.get(index + 1).copied().map_or(0.0, frequency);
        (DaySearch::new(&conditions, vehicles.clone(), tasks), frequency(*days) - larger_rounds)
    };
    intervals.iter().enumerate().map(round).collect()
}

/// The longest one in which the bin does not overflow if it fills by one standard deviation more than usual.
fn suitable_interval(bin: &Bin<'_>) -> f64 {
    INTERVALS.into_iter().rfind(|days| bin.rate * days + bin.deviation * days.sqrt() <= 1.0).unwrap_or(INTERVALS[0])
}

fn length_m(day: &DaySearch) -> f64 {
    day.search.tours().unwrap_or_default().iter().map(|tour| tour.length_m).sum()
}
