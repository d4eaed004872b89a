//! Plans the power of each battery for a day, by price, CO2 and the district's peak.

use kvarter_control::kinds::{ElectricityPrice, grid};
use kvarter_control::{HOUR_S, Scope, mean};

use super::battery::Battery;
use super::{Grid, PLAN_S, Site};
use crate::prices::{NO_PRICES, by_quarter, coming_prices};
use crate::rate::DailyRates;
use crate::storage::{self, Choice};

/// Length of a plan.
const HOURS: usize = 24;

/// Each battery is planned against the plans of the others, so all are planned this many times.
const ROUNDS: usize = 2;

/// Efficiency of charging and of discharging, 0 to 1.
const EFFICIENCY: f64 = 0.92;

/// Share of an unusual load that is still there an hour later.
const PERSISTENCE: f64 = 0.6;

/// The cost of moving a kWh into or out of a battery, in mean prices.
const WEAR: f64 = 0.1;

/// A plan chooses from this many powers in each direction.
const POWER_STEPS: i32 = 12;

/// Lower bound of the mean load by which the cost of peaks is divided, kW.
const MEAN_LOAD_MIN_KW: f64 = 0.1;

/// Costs are in mean prices of a kWh.
struct Costs {
    /// Of a kWh in each hour, with its CO2.
    energy: Vec<f64>,
    /// Of the square of the district's load in kW, for an hour.
    peak: f64,
    /// The worth of a kWh that is left at the end.
    stored: f64,
}

/// The hours of one battery.
struct Schedule {
    site: Site,
    load_kw: Vec<f64>,
    discharge_kw: Vec<f64>,
}

impl Grid {
    /// Learns the current load, and sets what each battery and its site are to do until the next plan.
    pub(super) fn plan(&mut self, scope: &mut Scope<'_, Self>, load_kw: f64, batteries: &mut [Battery<'_>]) {
        let hour = scope.local_hour(scope.now);
        let span_h = (scope.now.seconds() - self.planned_s).clamp(PLAN_S, HOUR_S) / HOUR_S;
        self.planned_s = scope.now.seconds();
        let forecast = |usual: &mut DailyRates, current: f64| {
            usual.observe(hour, current, span_h);
            extrapolate(usual, hour, current)
        };
        let co2 = match current_co2(scope) {
            Some(co2) => forecast(&mut self.co2, co2),
            None => by_quarter(&scope.forecast().co2, scope.now, scope.forecast().fixed_co2)
                .into_iter()
                .step_by(4)
                .collect(),
        };
        let mut district_kw = forecast(&mut self.load, load_kw);
        let costs = Costs::new(scope, &co2, &district_kw);

        let mut schedules = Vec::new();
        for battery in batteries.iter() {
            let mut site = scope.item(battery.twin).cloned().unwrap_or_default();
            let load_kw = forecast(&mut site.load, battery.load_kw);
            schedules.push(Schedule { site, load_kw, discharge_kw: vec![0.0; HOURS] });
        }
        for _ in 0..ROUNDS.min(batteries.len()) {
            for (battery, schedule) in batteries.iter().zip(&mut schedules) {
                schedule.optimise(battery, &costs, &mut district_kw);
            }
        }
        for (battery, Schedule { mut site, discharge_kw, .. }) in batteries.iter_mut().zip(schedules) {
            battery.desire(discharge_kw[0]);
            site.planned_kw = battery.load_kw - discharge_kw[0];
            scope.store(battery.twin, site);
        }
    }
}

/// Says in `fallback` what the plans of the batteries have to ignore.
pub(super) fn report_missing_forecasts(scope: &mut Scope<'_, Grid>, batteries: &[Battery<'_>]) {
    if batteries.is_empty() {
        return;
    }
    if coming_prices(scope, None).is_empty() {
        scope.report_fallback(&format!("{NO_PRICES}, so batteries ignore them"));
    }
    let has_co2 = current_co2(scope).is_some()
        || !by_quarter(&scope.forecast().co2, scope.now, scope.forecast().fixed_co2).is_empty();
    if !has_co2 && scope.setting(grid::CO2_WEIGHT) > Some(0.0) {
        scope.report_fallback("no `co2Intensity` is known, so batteries ignore it");
    }
}

fn current_co2(scope: &Scope<'_, Grid>) -> Option<f64> {
    scope.twins::<ElectricityPrice>().into_iter().find_map(|market| market.co2_intensity())
}

/// The values from `hour` on: the usual ones, and a fading part of what is unusual now.
fn extrapolate(usual: &DailyRates, hour: i64, current: f64) -> Vec<f64> {
    let unusual = std::iter::successors(Some(current - usual.at(hour)), |unusual| Some(unusual * PERSISTENCE));
    (hour..).zip(unusual).take(HOURS).map(|(hour, unusual)| usual.at(hour) + unusual).collect()
}

impl Costs {
    fn new(scope: &Scope<'_, Grid>, co2: &[f64], district_kw: &[f64]) -> Self {
        let co2_weight = scope.setting(grid::CO2_WEIGHT).unwrap_or_default();
        let peak_weight = scope.setting(grid::PEAK_WEIGHT).unwrap_or_default();
        let prices = coming_prices(scope, None);
        let mean_kw = mean(district_kw.iter().map(|load_kw| load_kw.abs())).unwrap_or_default();
        Self {
            energy: relative(&prices).zip(relative(co2)).map(|(price, co2)| price + co2_weight * co2).collect(),
            peak: peak_weight / mean_kw.max(MEAN_LOAD_MIN_KW),
            stored: (1.0 + co2_weight) * EFFICIENCY,
        }
    }
}

/// For each hour, as a multiple of the mean; 1 if there are none.
fn relative(values: &[f64]) -> impl Iterator<Item = f64> {
    let mean = mean(values.iter().map(|value| value.abs())).filter(|mean| *mean > 0.0);
    (0..HOURS).map(move |hour| mean.map_or(1.0, |mean| values[hour] / mean))
}

impl Schedule {
    /// Finds the cheapest powers. `district_kw` is the load with the schedules of all batteries, and is updated.
    fn optimise(&mut self, battery: &Battery<'_>, costs: &Costs, district_kw: &mut [f64]) {
        let choice = |hour: usize, discharge_kw: f64| {
            // What is fed back earns nothing.
            let bought_kw = (self.load_kw[hour] - discharge_kw).max(0.0);
            let total_kw = (district_kw[hour] + self.discharge_kw[hour] - discharge_kw).max(0.0);
            let taken_kwh = if discharge_kw > 0.0 { discharge_kw / EFFICIENCY } else { discharge_kw * EFFICIENCY };
            let cost = costs.energy[hour] * bought_kw + costs.peak * total_kw * total_kw + WEAR * discharge_kw.abs();
            Choice { change: -taken_kwh / battery.band_kwh, cost }
        };
        let powers_kw: Vec<_> = self.load_kw.iter().map(|load_kw| candidates_kw(battery, *load_kw)).collect();
        let choices = |hour: usize| powers_kw[hour].iter().map(|power_kw| choice(hour, *power_kw)).collect();
        let steps: Vec<Vec<Choice>> = (0..HOURS).map(choices).collect();
        let best = storage::plan(battery.level, &steps, costs.stored * battery.band_kwh);
        for (hour, index) in best.into_iter().enumerate() {
            let discharge_kw = powers_kw[hour][index];
            district_kw[hour] += self.discharge_kw[hour] - discharge_kw;
            self.discharge_kw[hour] = discharge_kw;
        }
    }
}

/// The powers that a plan chooses from: more small ones than large ones, and the one that meets the load.
fn candidates_kw(battery: &Battery<'_>, load_kw: f64) -> Vec<f64> {
    let shares = (-POWER_STEPS..=POWER_STEPS).map(|step| f64::from(step) / f64::from(POWER_STEPS));
    let powers_kw = shares.map(|share| share * share.abs() * battery.rating_kw);
    powers_kw.chain([load_kw.clamp(-battery.rating_kw, battery.rating_kw)]).collect()
}
