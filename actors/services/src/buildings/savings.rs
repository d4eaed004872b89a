//! Estimates the energy that a building saves against fixed heating times and a constant air flow.
//!
//! The thermal model runs twice, with the service's set points and with fixed times. Neither run uses the measured
//! temperature, so that sunshine and errors of the model do not count as savings. The heat in ventilated air is left out.

use kvarter_control::kinds::building::{AIR_FLOW, TEMPERATURE_SETPOINT};
use kvarter_control::kinds::{Building, buildings};
use kvarter_control::{Gain, HOUR_S, Mode, Scope, Twin};
use prost::Message;

use super::heating::{ABOVE_OUTDOOR_MIN_K, ThermalModel};
use super::{Buildings, Heating, ventilation};
use crate::prices::electricity_saved;
use crate::rate::Rate;

/// Kelvin hours between indoors and outdoors on a day of winter. A heat pump's rate remembers two weeks of these.
const WINTER_DAY_K_H: f64 = 20.0 * 24.0;

/// The same in a Danish year, for the days with heating: about 2,900 degree days below 17 °C, and 3 K more on 230 days.
/// Assumed.
const YEAR_K_H: f64 = 3_600.0 * 24.0;

#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Comparison {
    /// The modelled indoor temperatures under the service and with fixed times.
    #[prost(double, tag = "1")]
    own_c: f64,
    #[prost(double, tag = "2")]
    fixed_c: f64,
    /// Whether the service heats the modelled building.
    #[prost(bool, tag = "3")]
    is_heated: bool,
    /// Kilowatts of the heat pump for each kelvin above the outdoor temperature.
    #[prost(message, required, tag = "4")]
    heat_pump: Rate,
}

/// The gain since the last decision. What an operator holds gains nothing.
pub(super) fn estimate(
    scope: &Scope<'_, Buildings>,
    building: Twin<'_, Building>,
    model: &mut ThermalModel,
    heating: &Heating,
    outdoor_c: Option<f64>,
) -> Gain {
    let hours = scope.elapsed.as_secs_f64() / HOUR_S;
    let comfort_c = heating.conditions.comfort_c;
    let start = Comparison { own_c: comfort_c, fixed_c: comfort_c, ..Comparison::default() };
    let mut comparison = model.comparison.unwrap_or(start);
    comparison.advance(scope, model, heating, hours);
    comparison.learn_heat_pump(building, heating.conditions.outdoor_c, hours);
    model.comparison = Some(comparison);

    let needs_heat = comfort_c > heating.conditions.outdoor_c + ABOVE_OUTDOOR_MIN_K;
    let counts = needs_heat && building.overridden(TEMPERATURE_SETPOINT).is_none();
    let saved_k_h = if counts { (comparison.fixed_c - comparison.own_c) * hours } else { 0.0 };
    let heat_pump_kwh = comparison.heat_pump.known().map(|kw_per_k| kw_per_k * saved_k_h);
    let fans_kwh = fans_saved_kw(scope, building, heating.occupancy.is_used).unwrap_or(0.0) * hours;
    let mut gain = electricity_saved(scope, heat_pump_kwh.unwrap_or(0.0) + fans_kwh);
    // Without the outdoor temperature, summer would count like winter.
    if let (None, Some(yearly_kwh), Some(_)) = (heat_pump_kwh, building.yearly_heat(), outdoor_c) {
        let heat_kwh = yearly_kwh * saved_k_h / YEAR_K_H;
        let eur = scope.setting(buildings::HEAT_PRICE).map(|eur_per_mwh| heat_kwh * eur_per_mwh / 1_000.0);
        gain += Gain { amount: heat_kwh, eur, co2_kg: None };
    }
    gain
}

impl Comparison {
    fn advance(&mut self, scope: &Scope<'_, Buildings>, model: &ThermalModel, heating: &Heating, hours: f64) {
        let Heating { is_heated, occupancy, conditions, .. } = *heating;
        // Advice is for a building that its own control keeps warm, and would start too late for a colder one.
        self.is_heated = match scope.mode() {
            Mode::Automatic => is_heated,
            Mode::Advise | Mode::Off => model.must_heat(Some(self.own_c), self.is_heated, occupancy, conditions),
        };
        let setpoint_c = conditions.setpoint_c(self.is_heated, occupancy, 0.0);
        self.own_c = model.predict_c(self.own_c, setpoint_c, conditions.outdoor_c, hours);

        let lead_h = scope.setting(buildings::PREVIOUS_LEAD).unwrap_or_default();
        let fixed_setpoint_c = conditions.setpoint_c(occupancy.opens_in_h <= lead_h, occupancy, 0.0);
        self.fixed_c = model.predict_c(self.fixed_c, fixed_setpoint_c, conditions.outdoor_c, hours);
    }

    fn learn_heat_pump(&mut self, building: Twin<'_, Building>, outdoor_c: f64, hours: f64) {
        let Some((power_kw, indoor_c)) = building.heat_pump_power().zip(building.temperature()) else { return };
        let above_k = indoor_c - outdoor_c;
        // A building without a heat pump may report zero.
        let has_heat_pump = power_kw > 0.0 || self.heat_pump.known().is_some();
        if has_heat_pump && above_k > ABOVE_OUTDOOR_MIN_K && hours > 0.0 {
            self.heat_pump.observe(power_kw * hours / WINTER_DAY_K_H, above_k * hours / WINTER_DAY_K_H);
        }
    }
}

/// By the fan laws, the power goes with the cube of the flow.
fn fans_saved_kw(scope: &Scope<'_, Buildings>, building: Twin<'_, Building>, is_used: bool) -> Option<f64> {
    if building.overridden(AIR_FLOW).is_some() {
        return None;
    }
    let own_percent = match scope.mode() {
        Mode::Automatic => building.air_flow()?,
        Mode::Advise | Mode::Off => ventilation::settled_percent(scope, building, is_used)?,
    };
    let fixed_percent = if is_used { scope.setting(buildings::PREVIOUS_AIR_FLOW)? } else { 0.0 };
    Some(building.fan_rating()? * ((fixed_percent / 100.0).powi(3) - (own_percent / 100.0).powi(3)))
}
