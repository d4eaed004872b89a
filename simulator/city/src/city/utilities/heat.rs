//! The heat network of a district: a plant with two sources, pipes that lose heat to the ground, and customers.
//!
//! Water that flows through a pipe approaches the ground's temperature exponentially, and the more so the slower it flows
//! (the steady solution of Newton's law of cooling). A customer's flow follows from its energy balance.
use std::collections::VecDeque;

use jiff::Timestamp;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::UtilityMetrics;
use crate::city::plan::{District, Ordinal, Plan};
use crate::city::registers::Sum;
use crate::draw::{Draw, Subject};
use crate::measure::Site;
use crate::signal::{Signal, SimulatedKind};

/// Mean heat of a house in kW, by the share of houses with less; the median is 16 MWh a year.
const HOUSE_KW: [(f64, f64); 5] = [(0.0, 0.5), (0.1, 0.9), (0.5, 1.8), (0.9, 3.5), (1.0, 20.0)];
/// kWh that a cubic metre of water carries per degree.
pub(crate) const WATER_KWH: f64 = 1.163;
const GROUND_C: f64 = 8.0;
pub(crate) const PROMISED_C: f64 = 60.0;
/// At the nominal flow, which cools by so many degrees, water loses this share of its warmth up to the last customer.
const NOMINAL_COOLING: f64 = 30.0;
const LOST_ON_THE_WAY: f64 = 0.15;
/// The lowest and highest flow, as multiples of the nominal flow: what bypasses maintain, and what the pumps can deliver.
const FLOW: (f64, f64) = (0.4, 2.4);
/// Share of the mean demand that pipes lose for each degree of supply and return above the ground; a fifth in all.
const LOSS_A_DEGREE: f64 = 0.2 / 95.0;
/// Share of the installations that cool badly, and how much warmer their return is.
const FAULTY: f64 = 0.1;
const FAULT_K: f64 = 16.0;

/// A factory with surplus heat warms the water first, and then a boiler.
pub(crate) const SOURCES: [Source; 2] = [
    Source { available: 0.6, temperature_max_c: 62.0, cost_eur_mwh: 10.0 },
    Source { available: 4.0, temperature_max_c: 110.0, cost_eur_mwh: 60.0 },
];
/// Without any heat, the water in pipes and radiators stays this warm.
const UNHEATED_C: f64 = 30.0;

const STEP_S: i64 = 600;
/// Water reaches the last customer after so many steps.
const TRAVEL_STEPS: u32 = 8;

#[derive(Clone, Debug)]
pub(crate) struct HeatNetwork {
    first: Ordinal,
    customers: Vec<Customer>,
    /// Of the plant in the last steps, the newest first.
    supplies_c: VecDeque<f64>,
    pub(crate) mean_kw: f64,
    pub(crate) flow_m3_h: f64,
    pub(crate) return_c: f64,
    /// What each of the [`SOURCES`] gives.
    pub(crate) sources_kw: [f64; 2],
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Source {
    /// Its highest power, as a multiple of the mean demand.
    pub(crate) available: f64,
    pub(crate) temperature_max_c: f64,
    pub(crate) cost_eur_mwh: f64,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Customer {
    pub(crate) mean_kw: f64,
    travel_steps: u32,
    /// At a supply of 70 °C.
    return_c: f64,
    is_faulty: bool,
}

impl HeatNetwork {
    pub(super) fn new(plan: &Plan, district: District) -> Self {
        let meters = plan.in_district(SimulatedKind::HeatMeter, district);
        let customer = |meter| {
            let mut build = Draw::new(plan.seed, Subject::Build, plan.device(SimulatedKind::HeatMeter, meter).0, 0);
            let (mean_kw, travel_steps) = (build.of_quantiles(&HOUSE_KW), 1 + build.below(TRAVEL_STEPS));
            Customer { mean_kw, travel_steps, return_c: build.between(31.0, 39.0), is_faulty: build.chance(FAULTY) }
        };
        let customers: Vec<Customer> = meters.clone().map(customer).collect();
        let mean_kw = customers.iter().map(|customer| customer.mean_kw).sum::<f64>().max(1.0);
        let (supplies_c, flow_m3_h) =
            (vec![75.0; TRAVEL_STEPS as usize + 1].into(), mean_kw / WATER_KWH / NOMINAL_COOLING);
        Self {
            first: meters.start,
            customers,
            supplies_c,
            mean_kw,
            flow_m3_h,
            return_c: 38.0,
            sources_kw: [0.0, mean_kw],
        }
    }

    pub(crate) fn customer(&self, meter: Ordinal) -> Customer {
        self.customers[(meter - self.first) as usize]
    }

    pub(crate) fn repair(&mut self, meter: Ordinal) {
        self.customers[(meter - self.first) as usize].is_faulty = false;
    }

    /// Without a desired value, the plant follows a heat curve.
    pub(crate) fn setpoint_c(plant: &Site<'_>) -> f64 {
        let curve = (80.0 - plant.causes.weather.temperature).clamp(75.0, 90.0);
        plant.wanted_number(Signal::HeatPlantSupplySetpoint).unwrap_or(curve)
    }

    pub(crate) fn supply_c(&self) -> f64 {
        self.supplies_c[0]
    }

    pub(crate) fn flow_max_m3_h(&self) -> f64 {
        FLOW.1 * self.nominal_m3_h()
    }

    fn nominal_m3_h(&self) -> f64 {
        self.mean_kw / WATER_KWH / NOMINAL_COOLING
    }

    /// Forward and return, at a demand relative to the mean.
    pub(crate) fn temperatures_c(&self, customer: Customer, demand: f64) -> (f64, f64) {
        let way = f64::from(customer.travel_steps) / f64::from(TRAVEL_STEPS);
        let kept = (-LOST_ON_THE_WAY * way / (self.flow_m3_h / self.nominal_m3_h()).max(FLOW.0)).exp();
        let forward_c = GROUND_C + (self.supplies_c[customer.travel_steps as usize] - GROUND_C) * kept;
        // A radiator needs a mean temperature, so a cooler supply returns warmer.
        let back_c = customer.return_c + 0.15 * demand * (70.0 - forward_c) + FAULT_K * f64::from(customer.is_faulty);
        (forward_c, back_c.min(forward_c - 8.0))
    }

    pub(super) fn is_due(&self, at: Timestamp) -> bool {
        at.as_second() % STEP_S == 0 && !self.customers.is_empty()
    }

    pub(super) fn step(&mut self, plant: &Site<'_>, metrics: &mut UtilityMetrics) {
        self.supplies_c.pop_back();
        self.supplies_c.push_front(Self::setpoint_c(plant));
        let (demand, hours) = (Sum::Heat.rate(&plant.causes), STEP_S as f64 / HOUR_S);
        let (mut flow_m3_h, mut returned, mut lost_kw, mut coldest_c) = (0.0, 0.0, 0.0, f64::INFINITY);
        for customer in &self.customers {
            let (forward_c, back_c) = self.temperatures_c(*customer, demand);
            let own_m3_h = customer.mean_kw * demand / WATER_KWH / (forward_c - back_c);
            (flow_m3_h, returned, coldest_c) =
                (flow_m3_h + own_m3_h, returned + own_m3_h * back_c, coldest_c.min(forward_c));
            lost_kw += LOSS_A_DEGREE * customer.mean_kw * (forward_c + back_c - 2.0 * GROUND_C);
        }
        // Valves and pipes need some time to settle.
        self.flow_m3_h = f64::midpoint(self.flow_m3_h, flow_m3_h.min(self.flow_max_m3_h()));
        self.return_c = returned / flow_m3_h;
        self.supplies_c[0] = self.heat_water(plant).max(UNHEATED_C);
        metrics.heat_lost_kwh += lost_kw * hours;
        metrics.heat_water_m3 += flow_m3_h * hours;
        metrics.supply_c_m3 += flow_m3_h * hours * self.supply_c();
        metrics.return_c_m3 += returned * hours;
        metrics.supplied_h += hours;
        metrics.undersupplied_h += hours * f64::from(coldest_c < PROMISED_C || flow_m3_h > self.flow_max_m3_h());
    }

    /// Returns the supply temperature. Each source heats the water up to the plant's set point, but gives no more than
    /// its own set point, if it has one.
    fn heat_water(&mut self, plant: &Site<'_>) -> f64 {
        let flow_kw_k = self.flow_m3_h * WATER_KWH;
        let ordinals = plant.city.plan.in_district(SimulatedKind::HeatSource, plant.district());
        let mut water_c = self.return_c;
        for ((source, ordinal), given_kw) in SOURCES.iter().zip(ordinals).zip(&mut self.sources_kw) {
            let site = plant.other(SimulatedKind::HeatSource, ordinal);
            let needed_kw = flow_kw_k * (Self::setpoint_c(plant).min(source.temperature_max_c) - water_c);
            let available_kw = if site.is_tripped() { 0.0 } else { source.available * self.mean_kw };
            let allowed_kw = site.wanted_number(Signal::HeatSourcePowerSetpoint).unwrap_or(available_kw);
            *given_kw = needed_kw.min(available_kw).min(allowed_kw).max(0.0);
            water_c += *given_kw / flow_kw_k;
        }
        water_c
    }
}
