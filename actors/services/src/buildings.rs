//! Buildings: heats each one for the hours in which it is used, and ventilates it by its CO2.
//!
//! `occupancy` and `closed_days` say when a building is used. `heating` learns how fast it warms and cools, so it starts as
//! late and stops as early as comfort allows; `plan` looks a day ahead with that. `thermometer` notices a temperature
//! that has jumped or drifted. `savings` estimates the gain against the `baseline`, with a heat `balance` that `fit` learns from metered
//! energy. `size` bounds meters and ratings.

mod balance;
mod baseline;
mod closed_days;
mod comfort;
mod fit;
mod heating;
mod occupancy;
mod plan;
mod savings;
mod size;
mod thermometer;
mod ventilation;

use std::time::Duration;

use kvarter_control::kinds::building::{ENERGY_CONSUMED, PEOPLE_OCCUPANCY, TEMPERATURE_SETPOINT};
use kvarter_control::kinds::buildings::{reason, text};
use kvarter_control::kinds::{self, Building, Weather, buildings, electricity_meter, heat_meter};
use kvarter_control::{
    AttributeKey, Correction, Gain, Gains, Kind as _, Mode, Reason, Scope, Service, TrialDesign, Twin, mean,
};
use prost::Message;

use crate::prices::{PRICES, coming_prices};
use closed_days::ClosedDays;
use comfort::Comfort;
use heating::{Conditions, TOLERANCE_K, ThermalModel};
use occupancy::{Occupancy, Schedule};
use thermometer::Thermometer;

/// Buildings return to their local control when the service has not renewed their values for this long.
const HOLD: Duration = Duration::from_hours(1);

/// Above this outdoor temperature, a heat pump may be cooling, °C.
const HEATING_WEATHER_MAX_C: f64 = 12.0;

/// A price is low or high when it differs by this share from the mean of the next hours.
const PRICE_SWING: f64 = 0.2;
const PRICE_HOURS: usize = 3;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Buildings {
    #[prost(message, required, tag = "1")]
    gains: Gains,
}

/// What all buildings of a district share in one decision.
struct District {
    closed_days: ClosedDays,
    outdoor_c: Option<f64>,
    sun_w_m2: Option<f64>,
    swing: Option<PriceSwing>,
}

/// A clear difference between the price of electricity now and in the next hours, EUR/MWh.
#[derive(Clone, Copy)]
struct PriceSwing {
    current: f64,
    later: f64,
}

/// The decision about the heating of one building.
struct Heating {
    is_heated: bool,
    setpoint_c: f64,
    /// If it is trusted.
    indoor_c: Option<f64>,
    occupancy: Occupancy,
    conditions: Conditions,
}

impl Service for Buildings {
    type Kind = kinds::Buildings;
    type Item = ThermalModel;
    const PERIOD: Duration = Duration::from_mins(5);
    const RUNS_WITH: &[&str] = &[Building::NAME];
    const SENSORS: &[AttributeKey] = &[kinds::building::TEMPERATURE.key];
    const READS: &[AttributeKey] = &[PEOPLE_OCCUPANCY.key, PRICES];
    // A light building settles in a day, and eight weeks then give nine pairs. `settlingDays` asks for more.
    const TRIAL: Option<TrialDesign> = Some(TrialDesign {
        settling_days: 1,
        measured_days: 2,
        gains_money: false,
        meters: &[ENERGY_CONSUMED.key, electricity_meter::TOTAL_ACTIVE_ENERGY_IMPORT.key, heat_meter::ENERGY.key],
        side_effects: &[buildings::COMFORT_SHARE.key, buildings::TEMPERATURE_IN_USE.key],
    });

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let prices = coming_prices(scope, None);
        let stations = scope.twins::<Weather>();
        let forecast = scope.forecast();
        let now_s = scope.now.seconds();
        let measured_c = mean(stations.iter().filter_map(|station| station.temperature()));
        let measured_w_m2 = mean(stations.iter().filter_map(|station| station.solar_radiation()));
        let district = District {
            closed_days: ClosedDays::read(scope),
            outdoor_c: measured_c.or_else(|| forecast.temperatures.at(now_s)),
            sun_w_m2: measured_w_m2.or_else(|| forecast.solar_radiation.at(now_s)),
            swing: PriceSwing::of(&prices),
        };
        let mut heated = 0;
        let mut settling_days = 1;
        let mut gain = Gain::of(0.0);
        let mut comfort = Comfort::default();
        for building in scope.twins::<Building>() {
            let mut model = scope.item(building).cloned().unwrap_or_default();
            let heating = district.heat(scope, building, &mut model);
            ventilation::ventilate(scope, building, heating.occupancy.is_used);
            gain += savings::estimate(scope, building, &mut model, &heating, &district);
            comfort.observe(scope, building, &heating);
            heated += usize::from(heating.is_heated);
            settling_days = settling_days.max(model.settling_days());
            scope.store(building, model);
        }
        if prices.is_empty() {
            scope.report_fallback(text::NO_PRICES);
        }
        if district.outdoor_c.is_none() {
            scope.report_fallback(text::NO_OUTDOOR_TEMPERATURE);
        }
        occupancy::report_learning(scope);
        comfort.report(scope);
        baseline::report(scope);
        scope.report_count(buildings::HEATED_BUILDINGS, heated);
        scope.report_count(buildings::SETTLING_DAYS, settling_days);
        scope.count_gain(&mut self.gains, gain);
    }

    fn correct_item_times(item: &mut Self::Item, correction: &mut Correction) {
        correction.nested(item);
    }
}

impl District {
    fn heat(
        &self,
        scope: &mut Scope<'_, Buildings>,
        building: Twin<'_, Building>,
        model: &mut ThermalModel,
    ) -> Heating {
        let schedule = Schedule::of(scope, building, &self.closed_days);
        let occupancy = schedule.now();
        let conditions = Conditions::of(scope, building, self.outdoor_c);
        let needs_heat = model.is_heated && self.outdoor_c.is_some_and(|outdoor_c| outdoor_c < HEATING_WEATHER_MAX_C);
        let thermometer = model.thermometer.get_or_insert_default();
        thermometer.observe(building, needs_heat);
        let indoor_c = trusted_indoor_c(scope, building, *thermometer);
        let is_heated = if scope.runs_baseline() {
            baseline::heats(scope, occupancy)
        } else {
            model.must_heat(indoor_c, model.is_heated, occupancy, conditions)
        };
        // A building that follows its own control shows nothing about the service's starts and stops.
        let is_steered = scope.mode() == Mode::Automatic && building.overridden(TEMPERATURE_SETPOINT).is_none();
        model.learn(scope.now.seconds(), is_heated, indoor_c.filter(|_| is_steered), conditions);

        let offset_k = if scope.runs_baseline() { 0.0 } else { self.swing.map_or(0.0, PriceSwing::offset_k) };
        let setpoint_c = (conditions.setpoint_c(is_heated, occupancy, offset_k) * 1_000.0).round() / 1_000.0;
        let heating = Heating { is_heated, setpoint_c, indoor_c, occupancy, conditions };
        scope.set_for(building, TEMPERATURE_SETPOINT, setpoint_c, HOLD);
        scope.explain(building, self.reason(scope, building, model, &heating));
        let fixed_lead_h = scope.runs_baseline().then(|| baseline::lead_h(scope));
        plan::publish(scope, building, &plan::make(model, &schedule, &heating, fixed_lead_h));
        heating
    }

    fn reason(
        &self,
        scope: &Scope<'_, Buildings>,
        building: Twin<'_, Building>,
        model: &ThermalModel,
        heating: &Heating,
    ) -> Reason<kinds::Buildings> {
        let Heating { is_heated, setpoint_c, occupancy, conditions, .. } = *heating;
        if scope.runs_baseline() {
            return reason::trial(setpoint_c);
        }
        let opens = scope.in_hours(occupancy.opens_in_h);
        match (is_heated, occupancy.is_open_or_used()) {
            (true, true) => self.comfort_reason(scope, building, setpoint_c),
            (true, false) => reason::preheats(setpoint_c, opens, model.warming_h(conditions.outdoor_c)),
            (false, true) => reason::stops_early(setpoint_c, scope.in_hours(occupancy.closes_in_h)),
            (false, false) if occupancy.opens_in_h.is_finite() => reason::opens_later(setpoint_c, opens),
            (false, false) if self.closed_days.is_holiday(building, self.closed_days.today) => {
                reason::holiday(setpoint_c)
            }
            (false, false) => reason::closed(setpoint_c),
        }
    }

    fn comfort_reason(
        &self,
        scope: &Scope<'_, Buildings>,
        building: Twin<'_, Building>,
        setpoint_c: f64,
    ) -> Reason<kinds::Buildings> {
        match self.swing {
            Some(PriceSwing { current, later }) if later > current => reason::stores_heat(setpoint_c, current, later),
            Some(PriceSwing { current, later }) => reason::defers_heat(setpoint_c, current, later),
            None if building.co2().is_none() || building.air_flow().is_none() => reason::in_use_without_co2(setpoint_c),
            None => reason::in_use(setpoint_c, ventilation::limit_ppm(scope, building)),
        }
    }
}

impl PriceSwing {
    fn of(prices: &[f64]) -> Option<Self> {
        let (&current, coming) = prices.split_first()?;
        let later = mean(coming.iter().take(PRICE_HOURS).copied())?;
        let is_swing = (later - current).abs() > PRICE_SWING * later.abs().max(current.abs());
        is_swing.then_some(Self { current, later })
    }

    /// A building stores heat before more expensive hours, and uses it before cheaper ones.
    fn offset_k(self) -> f64 {
        TOLERANCE_K * (self.later - self.current).signum()
    }
}

/// Names a building that has no such temperature.
fn trusted_indoor_c(
    scope: &mut Scope<'_, Buildings>,
    building: Twin<'_, Building>,
    thermometer: Thermometer,
) -> Option<f64> {
    let cause = match building.temperature() {
        None => text::UNKNOWN,
        Some(_) if thermometer.reads_too_high() => text::JUMPED,
        Some(_) if thermometer.has_drifted() => text::DRIFTED,
        Some(indoor_c) => return Some(indoor_c),
    };
    scope.fall_back(building, &text::usual_hours(cause));
    None
}

#[cfg(test)]
mod tests;
