//! A public building with a heat pump and ventilation.
//!
//! Its heat is an energy balance of two lumped capacities, the rooms and the walls (Newton's law of cooling). Its CO2 is
//! the mass balance of one well-mixed room. Sizes are for each square metre of floor.
use std::ops::Range;

use super::{STEP_H, UtilityMetrics};
use crate::causes::calendar::LocalTime;
use crate::city::plan::{Ordinal, Plan};
use crate::draw::{Draw, Subject};
use crate::measure::Site;
use crate::signal::{Signal, SimulatedKind};

const PLACE_M2: f64 = 4.0;
const HEIGHT_M: f64 = 3.0;
const ROOMS_WH_K: f64 = 10.0;
const TO_WALLS_W_K: f64 = 8.0;
const HEAT_PUMP_W: f64 = 16.0;
/// A heat pump reaches this share of Carnot's efficiency, with water of this temperature.
const OF_CARNOT: f64 = 0.45;
const WATER_C: f64 = 45.0;
/// At full speed; 10 l/s for each place. By the fan laws, the power goes with the cube of the flow.
const AIR_M3_H: f64 = 9.0;
const FANS_W: f64 = 4.0;
const LEAKING_M3_H: f64 = 0.3;
/// Heat capacity of air, times what the heat recovery loses.
const AIR_WH_M3_K: f64 = 0.33 * 0.3;
const PERSON_W: f64 = 70.0;
const PERSON_CO2_M3_H: f64 = 0.018;
const OUTDOOR_PPM: f64 = 420.0;
/// Share of the sunshine on a square metre that comes in.
const WINDOWS: f64 = 0.03;

#[derive(Clone, Debug)]
pub(crate) struct Building {
    pub(crate) places: f64,
    /// Local hours in which it is used on workdays.
    hours: Range<f64>,
    is_used_on_weekends: bool,
    attendance: f64,
    loss_w_k: f64,
    walls_wh_k: f64,
    pub(crate) rooms_c: f64,
    walls_c: f64,
    pub(crate) co2_ppm: f64,
    pub(crate) heat_pump_kw: f64,
    pub(crate) fans_kw: f64,
    /// Of the heat pump and the fans, since the world began.
    pub(crate) energy_kwh: f64,
}

impl Building {
    pub(super) fn new(plan: &Plan, ordinal: Ordinal) -> Self {
        let mut build = Draw::new(plan.seed, Subject::Build, plan.device(SimulatedKind::Building, ordinal).0, 0);
        Self {
            places: build.between(50.0, 800.0).round(),
            is_used_on_weekends: plan.is_live && ordinal.is_multiple_of(3),
            attendance: build.between(0.7, 1.0),
            hours: f64::from(7 + build.below(3))..f64::from(15 + build.below(5)),
            loss_w_k: build.between(0.7, 1.3),
            walls_wh_k: build.between(15.0, 50.0),
            rooms_c: 21.0,
            walls_c: 21.0,
            co2_ppm: OUTDOOR_PPM,
            heat_pump_kw: 0.0,
            fans_kw: 0.0,
            energy_kwh: 0.0,
        }
    }

    pub(crate) fn is_open(&self, local: &LocalTime) -> bool {
        (self.is_used_on_weekends || !local.is_weekend()) && self.hours.contains(&local.hour)
    }

    /// Share of its places that are taken.
    pub(crate) fn occupancy(&self, site: &Site<'_>) -> f64 {
        if self.is_open(&site.causes.local) { (0.45 * site.causes.people).min(1.0) * self.attendance } else { 0.0 }
    }

    pub(crate) fn heat_pump_rating_kw(&self) -> f64 {
        self.kw(HEAT_PUMP_W)
    }

    pub(crate) fn fan_rating_kw(&self) -> f64 {
        self.kw(FANS_W)
    }

    pub(crate) fn setpoint_c(site: &Site<'_>) -> f64 {
        site.wanted_number(Signal::BuildingTemperatureSetpoint).unwrap_or(21.0)
    }

    /// Percent. A desired mode comes before a desired flow.
    pub(crate) fn air_flow(&self, site: &Site<'_>) -> f64 {
        let is = |mode| site.wanted(Signal::BuildingVentilationMode) == Signal::BuildingVentilationMode.choice(mode);
        let own = if self.is_open(&site.causes.local) || is("occupied") { 90.0 } else { 10.0 };
        let of_mode = [("boost", 100.0), ("unoccupied", 10.0)].into_iter().find(|(mode, _)| is(mode));
        of_mode.map(|(_, percent)| percent).or(site.wanted_number(Signal::BuildingAirFlow)).unwrap_or(own)
    }

    pub(super) fn step(&mut self, site: &Site<'_>, metrics: &mut UtilityMetrics) {
        let (weather, supplied) = (site.causes.weather, f64::from(site.causes.has_power));
        let (people, air) = (self.occupancy(site) / PLACE_M2, supplied * self.air_flow(site) / 100.0);
        let to_walls_w = TO_WALLS_W_K * (self.rooms_c - self.walls_c);
        // People open the windows of a warm building.
        let windows_w_k = if self.rooms_c > Self::setpoint_c(site).max(24.0) { 5.0 } else { 0.0 };
        let lost_w =
            (self.loss_w_k + windows_w_k + AIR_WH_M3_K * AIR_M3_H * air) * (self.rooms_c - weather.temperature);
        let free_w = people * PERSON_W + WINDOWS * weather.radiation - lost_w - to_walls_w;
        let efficiency = OF_CARNOT * (WATER_C + 273.15) / (WATER_C - weather.temperature).max(20.0);
        let rating_w = if site.is_tripped() { 0.0 } else { HEAT_PUMP_W };
        let allowed_w =
            supplied * rating_w * site.wanted_number(Signal::BuildingHeatPumpLimit).unwrap_or(100.0) / 100.0;
        // The thermostat aims to reach its set point in a quarter of an hour.
        let drawn_w =
            ((4.0 * ROOMS_WH_K * (Self::setpoint_c(site) - self.rooms_c) - free_w) / efficiency).clamp(0.0, allowed_w);
        self.rooms_c += (free_w + drawn_w * efficiency) * STEP_H / ROOMS_WH_K;
        self.walls_c += to_walls_w * STEP_H / self.walls_wh_k;
        let removed = (AIR_M3_H * air + LEAKING_M3_H) * (self.co2_ppm - OUTDOOR_PPM);
        self.co2_ppm = (self.co2_ppm + (people * PERSON_CO2_M3_H * 1e6 - removed) * STEP_H / HEIGHT_M).min(10_000.0);
        (self.heat_pump_kw, self.fans_kw) = (self.kw(drawn_w), self.kw(FANS_W * air.powi(3)));
        self.energy_kwh += (self.heat_pump_kw + self.fans_kw) * STEP_H;
        metrics.heat_pumps_kwh += self.heat_pump_kw * STEP_H;
        metrics.fans_kwh += self.fans_kw * STEP_H;
        metrics.cost_eur += (self.heat_pump_kw + self.fans_kw) * STEP_H * site.causes.price / 1_000.0;
        if people > 0.0 {
            metrics.used_h += STEP_H;
            metrics.uncomfortable_h += STEP_H * f64::from(self.rooms_c < 20.0 || self.co2_ppm > 1_000.0);
        }
    }

    fn kw(&self, w_m2: f64) -> f64 {
        w_m2 * self.places * PLACE_M2 / 1_000.0
    }
}
