//! Plans the power of each battery for a day, by price, CO2 and the transformer's peak.
//!
//! Each later step has a low and a high load, and the battery is assumed to react once it knows which. So a plan keeps
//! free capacity for unexpected sun, and energy for unexpected load.

use kvarter_control::Scope;
use kvarter_control::kinds::battery::PLAN;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::area::Area;
use super::battery::Battery;
use super::costs::{Costs, Loads};
use super::outlook::OutlookStep;
use super::purpose::{Moment, Purpose, Weighed};
use super::{Grid, Site, Station, load};
use crate::prices::QUARTER;
use crate::storage;

/// Each battery is planned against the plans of the others, so all are planned this many times.
const ROUNDS: usize = 2;

/// The low and the high load differ from the expected one by this many mean errors. That is more than an hour's
/// deviation, since the errors of a day go together, and the plan treats them as independent.
const SPREAD: f64 = 2.2;

/// A plan chooses from this many powers in each direction, and for the present from more.
const POWER_STEPS: u8 = 8;
const PRESENT_POWER_STEPS: u8 = 24;

/// A battery can always rest, so no gain justifies leaving its band.
const EXCESS_COST: f64 = 1e12;

/// With the costs at each 5 % of the band.
type Future = storage::Future<21>;

/// The steps of one battery.
struct Schedule<'b, 'a> {
    battery: &'b Battery<'a>,
    site: Site,
    load_kw: Vec<f64>,
    /// How far the low and the high load are from the expected one.
    error_kw: Vec<f64>,
    discharge_kw: Vec<f64>,
    /// After the first step.
    future: Future,
}

impl Station {
    /// Learns the current load, and sets what each battery and its site are to do until the next plan.
    pub(super) fn plan(
        &mut self,
        scope: &mut Scope<'_, Grid>,
        area: Area<'_>,
        load_kw: f64,
        batteries: &mut [Battery<'_>],
    ) {
        let span_h = (scope.now.seconds() - self.planned_s).clamp(QUARTER.as_secs_f64(), HOUR_S) / HOUR_S;
        self.planned_s = scope.now.seconds();
        let steps = self.profiles.forecast_steps(scope, span_h);
        let demand_kw = load::expect(&mut self.load, &mut self.sun, &steps, load_kw, span_h).load_kw;
        let bands_kwh = batteries.iter().map(|battery| battery.band_kwh).sum();
        let costs = Costs::new(scope, &steps, &demand_kw, area.limit_kw(), bands_kwh);
        // They hold from now on.
        self.comparison.terms = steps[0].terms;

        let mut schedules: Vec<_> = batteries.iter().map(|it| Schedule::new(scope, it, &steps, span_h)).collect();
        let mut transformer_kw = demand_kw.clone();
        let rounds = ROUNDS.min(schedules.len());
        for _ in 0..rounds {
            schedules.iter_mut().for_each(|schedule| schedule.optimise(&costs, &mut transformer_kw));
        }
        for _ in 0..rounds {
            schedules.iter_mut().for_each(|schedule| schedule.refine_present(&costs, &mut transformer_kw));
        }
        self.advise(&schedules, &costs, transformer_kw[0]);

        let sites: Vec<Site> = schedules.into_iter().map(|it| it.publish(scope, &costs, &demand_kw)).collect();
        for (battery, site) in batteries.iter_mut().zip(sites) {
            battery.follow(&site);
            scope.store(battery.twin, site);
        }
    }

    /// Gives the comparison what the batteries would do now with the charge that they would have by following advice.
    fn advise(&mut self, schedules: &[Schedule<'_, '_>], costs: &Costs<'_>, mut transformer_kw: f64) {
        for schedule in schedules {
            let Some(simulated) = self.comparison.batteries.get_mut(&schedule.battery.twin.key()) else {
                continue;
            };
            transformer_kw += schedule.discharge_kw[0];
            simulated.advised_kw = schedule.present_kw(costs, transformer_kw, simulated.advised_level);
            transformer_kw -= simulated.advised_kw;
        }
    }
}

impl<'b, 'a> Schedule<'b, 'a> {
    /// Learns the current load of the battery's site.
    fn new(scope: &Scope<'_, Grid>, battery: &'b Battery<'a>, steps: &[OutlookStep], span_h: f64) -> Self {
        let mut site = scope.item(battery.twin).cloned().unwrap_or_default();
        let sun = site.sun.get_or_insert_default();
        let expected = load::expect(&mut site.load, sun, steps, battery.load_kw, span_h);
        let error = site.error.get_or_insert_default();
        error.observe(steps[0].hour.number, expected.residual_kw.abs(), span_h);
        let error_kw = steps.iter().map(|step| SPREAD * error.at(step.hour.number)).collect();
        let future = Future::ending(0.0, EXCESS_COST);
        Self { battery, site, load_kw: expected.load_kw, error_kw, discharge_kw: vec![0.0; steps.len()], future }
    }

    /// Finds the cheapest powers. `transformer_kw` is the load with the schedules of all batteries, and is updated.
    fn optimise(&mut self, costs: &Costs<'_>, transformer_kw: &mut [f64]) {
        let battery = self.battery;
        let others_kw: Vec<f64> = transformer_kw.iter().zip(&self.discharge_kw).map(|(all, own)| all + own).collect();
        let options = |step: usize, error_kw: f64| {
            let loads = Loads { site_kw: self.load_kw[step] + error_kw, transformer_kw: others_kw[step] + error_kw };
            let powers_kw = candidates_kw(battery, loads.site_kw, POWER_STEPS);
            (costs.choices(battery, step, loads, &powers_kw), powers_kw)
        };
        let mut futures = vec![Future::ending(costs.stored * battery.band_kwh, EXCESS_COST)];
        for step in (1..costs.steps.len()).rev() {
            let error_kw = self.error_kw[step];
            let cases = [-error_kw, error_kw].map(|error_kw| options(step, error_kw).0);
            futures.push(futures[futures.len() - 1].before(&cases));
        }
        futures.reverse();
        let mut level = battery.level.clamp(0.0, 1.0);
        for (step, future) in futures.iter().enumerate() {
            let (choices, powers_kw) = options(step, 0.0);
            let (best, _) = future.best(level, &choices);
            level = (level + choices[best].change).clamp(0.0, 1.0);
            self.discharge_kw[step] = powers_kw[best];
            transformer_kw[step] = others_kw[step] - powers_kw[best];
        }
        self.future = futures[0];
    }

    /// Chooses the power of the first step again, more finely and against the latest choices of the others.
    fn refine_present(&mut self, costs: &Costs<'_>, transformer_kw: &mut [f64]) {
        let others_kw = transformer_kw[0] + self.discharge_kw[0];
        self.discharge_kw[0] = self.present_kw(costs, others_kw, self.battery.level);
        transformer_kw[0] = others_kw - self.discharge_kw[0];
    }

    /// The best power of the first step. `transformer_kw` is the load without this battery.
    fn present_kw(&self, costs: &Costs<'_>, transformer_kw: f64, level: f64) -> f64 {
        let loads = Loads { site_kw: self.battery.load_kw, transformer_kw };
        let powers_kw = candidates_kw(self.battery, loads.site_kw, PRESENT_POWER_STEPS);
        let choices = costs.choices(self.battery, 0, loads, &powers_kw);
        powers_kw[self.future.best(level.clamp(0.0, 1.0), &choices).0]
    }

    /// Publishes the plan, and returns the site with what it is to do. `demand_kw` is the load without all batteries.
    fn publish(self, scope: &mut Scope<'_, Grid>, costs: &Costs<'_>, demand_kw: &[f64]) -> Site {
        let begins = costs.steps.iter().map(|step| step.begin);
        let rows = if scope.runs_baseline() { Vec::new() } else { begins.zip(self.discharge_kw.clone()).collect() };
        scope.publish_plan(self.battery.twin, PLAN, rows);
        let weighed: Vec<_> = demand_kw.iter().enumerate().map(|(step, kw)| self.weigh(costs, step, *kw)).collect();
        Site {
            planned_kw: self.battery.load_kw - self.discharge_kw[0],
            purpose: Some(Purpose::of(&weighed)),
            ..self.site
        }
    }

    fn weigh(&self, costs: &Costs<'_>, step: usize, demand_kw: f64) -> Weighed {
        let OutlookStep { begin, terms, .. } = costs.steps[step];
        let energy = &costs.energy[step];
        let discharge_kw = self.discharge_kw[step];
        // Whether most of the battery's power changes what the site exports.
        let is_exporting = self.load_kw[step] - discharge_kw / 2.0 < 0.0;
        let moment = Moment {
            time_us: begin.0,
            discharge_kw,
            price: if is_exporting { terms.export_price } else { terms.price }.unwrap_or_default(),
            co2: terms.co2.unwrap_or_default(),
            demand_kw,
            is_exporting,
        };
        Weighed {
            moment,
            price: if is_exporting { energy.export_price } else { energy.price },
            co2: if is_exporting { 0.0 } else { energy.co2 },
            peak: costs.of_peak(demand_kw),
        }
    }
}

/// The powers that a plan chooses from: rest, more small powers than large ones, and the one that meets the load.
fn candidates_kw(battery: &Battery<'_>, load_kw: f64, steps: u8) -> Vec<f64> {
    let mut powers_kw = vec![0.0, load_kw.clamp(-battery.rating_kw, battery.rating_kw)];
    for step in 1..=steps {
        let power_kw = (f64::from(step) / f64::from(steps)).powi(2) * battery.rating_kw;
        powers_kw.extend([power_kw, -power_kw]);
    }
    powers_kw
}
