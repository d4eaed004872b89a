//! What a battery's plan minimises: the bill, CO2, the transformer's peak, and wear. Costs are in mean prices of a kWh.

use kvarter_control::Scope;
use kvarter_control::kinds::grid;

use super::Grid;
use super::battery::{Battery, EFFICIENCY, stored_kw};
use super::outlook::{OutlookStep, daily_mean};
use crate::storage::Choice;

/// The cost of moving a kWh into or out of a battery.
const WEAR: f64 = 0.05;

/// The extra cost of storing a bought kWh, for each unit of `co2Weight`, where the batteries hold all that is bought in
/// a day. Such energy is partly lost, and may take the battery capacity needed for solar power. That adds little to the
/// CO2 of a district with smaller batteries, so its cost is lower in proportion. Chosen on CityLearn's phases 1 and 2.
const BOUGHT: f64 = 5.0;

/// The extra cost of a kWh that a site buys or exports in the present step, scaled like [`BOUGHT`]. Following the load
/// saves for certain, while a later gain depends on forecasts. Chosen on spring days of CityLearn's phases 1 and 2.
const CERTAIN: f64 = 0.3;

/// The cost of a kWh above the transformer's limit, which heat pumps and cars would lack. It outweighs normal prices.
const OVERLOAD: f64 = 10.0;

/// Lower bound of the mean loads by which costs are divided, kW.
const MEAN_LOAD_MIN_KW: f64 = 0.1;

pub(super) struct Costs<'s> {
    pub(super) steps: &'s [OutlookStep],
    /// The cost of a kWh in each step.
    pub(super) energy: Vec<EnergyCost>,
    /// What the transformer carries above this is peak load.
    mean_kw: f64,
    limit_kw: f64,
    /// The cost of one more kWh, for each kW of peak load.
    peak: f64,
    /// The cost of storing a bought kWh.
    bought: f64,
    /// The extra cost of a kWh that is bought or exported now.
    certain: f64,
    /// The worth of a kWh that is left at the end.
    pub(super) stored: f64,
}

pub(super) struct EnergyCost {
    pub(super) price: f64,
    pub(super) export_price: f64,
    pub(super) co2: f64,
}

/// The loads in one step, without the battery that is planned.
#[derive(Clone, Copy)]
pub(super) struct Loads {
    pub(super) site_kw: f64,
    pub(super) transformer_kw: f64,
}

impl<'s> Costs<'s> {
    /// `demand_kw` is the transformer's load in each step without its batteries, which hold `bands_kwh` together.
    pub(super) fn new(
        scope: &Scope<'_, Grid>,
        steps: &'s [OutlookStep],
        demand_kw: &[f64],
        limit_kw: Option<f64>,
        bands_kwh: f64,
    ) -> Self {
        let co2_weight = scope.setting(grid::CO2_WEIGHT).unwrap_or_default();
        let peak_weight = scope.setting(grid::PEAK_WEIGHT).unwrap_or_default();
        let mean_kw = daily_mean(steps, demand_kw.iter().map(|load_kw| load_kw.abs()));
        let mean_bought_kw = daily_mean(steps, demand_kw.iter().map(|load_kw| load_kw.max(0.0)));
        let stored_share = (bands_kwh / (24.0 * mean_bought_kw.max(MEAN_LOAD_MIN_KW))).min(1.0);
        let mean_price = daily_mean(steps, steps.iter().map(|step| step.terms.price.map_or(0.0, f64::abs)));
        let mean_co2 = daily_mean(steps, steps.iter().map(|step| step.terms.co2.unwrap_or(0.0)));
        let relative = |value: Option<f64>, mean: f64| if mean > 0.0 { Some(value? / mean) } else { None };
        let energy = |step: &OutlookStep| EnergyCost {
            price: relative(step.terms.price, mean_price).unwrap_or(1.0),
            export_price: relative(step.terms.export_price, mean_price).unwrap_or(0.0),
            co2: co2_weight * relative(step.terms.co2, mean_co2).unwrap_or(1.0),
        };
        Self {
            steps,
            energy: steps.iter().map(energy).collect(),
            mean_kw,
            limit_kw: limit_kw.unwrap_or(f64::INFINITY),
            peak: peak_weight / mean_kw.max(MEAN_LOAD_MIN_KW),
            bought: BOUGHT * co2_weight * stored_share,
            certain: CERTAIN * co2_weight * stored_share,
            stored: (1.0 + co2_weight) * EFFICIENCY,
        }
    }

    pub(super) fn choices(&self, battery: &Battery<'_>, step: usize, loads: Loads, powers_kw: &[f64]) -> Vec<Choice> {
        let energy = &self.energy[step];
        let length_h = self.steps[step].length_h;
        let certain = if step == 0 { self.certain } else { 0.0 };
        let choice = |discharge_kw: &f64| {
            let site_kw = loads.site_kw - discharge_kw;
            let drawn_kw = loads.transformer_kw - discharge_kw;
            let peak_kw = (drawn_kw - self.mean_kw).max(0.0);
            let of_energy = site_kw * if site_kw > 0.0 { energy.price + energy.co2 } else { energy.export_price };
            let of_peak = self.peak * peak_kw * peak_kw / 2.0 + OVERLOAD * (drawn_kw - self.limit_kw).max(0.0);
            let of_storing = WEAR * discharge_kw.abs() + self.bought * site_kw.min(-discharge_kw).max(0.0);
            let change = length_h * stored_kw(*discharge_kw, EFFICIENCY) / battery.band_kwh;
            Choice { change, cost: length_h * (of_energy + of_peak + of_storing + certain * site_kw.abs()) }
        };
        powers_kw.iter().map(choice).collect()
    }

    /// What one more kWh adds to the cost of the peak at this load of the transformer.
    pub(super) fn of_peak(&self, drawn_kw: f64) -> f64 {
        let of_overload = if drawn_kw > self.limit_kw { OVERLOAD } else { 0.0 };
        self.peak * (drawn_kw - self.mean_kw).max(0.0) + of_overload
    }
}
