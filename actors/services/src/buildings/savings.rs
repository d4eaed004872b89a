//! Estimates the energy that a building saves against the `baseline`.
//!
//! The building's heat balance runs twice, with the service's set points and air flow, and with the baseline's. Neither run
//! uses the measured temperature, so that errors of the model do not count as savings.

use kvarter_control::kinds::building::{
    AIR_FLOW, ENERGY_CONSUMED, FAN_RATING, HEAT_PUMP_POWER, TEMPERATURE, TEMPERATURE_SETPOINT, YEARLY_HEAT,
};
use kvarter_control::kinds::buildings::text;
use kvarter_control::kinds::{Building, buildings};
use kvarter_control::{Gain, Mode, Scope, Time, Twin};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use super::balance::{BalanceStep, HeatBalance, Temperatures};
use super::fit::Fit;
use super::heating::{ABOVE_OUTDOOR_MIN_K, Conditions, ThermalModel};
use super::ventilation::{OUTDOOR_PPM, fans_kw, settled_percent};
use super::{Buildings, District, Heating, baseline, size};
use crate::prices::electricity_saved;
use crate::rate::Rate;

/// Kelvin hours between indoors and outdoors on a day of winter. A heat pump's rate remembers two weeks of these.
const WINTER_DAY_K_H: f64 = 20.0 * 24.0;

/// The same in a Danish year, for the days with heating: about 2,900 degree days below 17 °C, and 3 K more on 230 days.
/// Assumed.
const YEAR_K_H: f64 = 3_600.0 * 24.0;

/// A heat pump that draws nothing in rooms this far below the set point that they report has failed, kelvin.
const UNHEATED_K: f64 = 1.0;

/// A meter that has read too much is ignored for this long, hours: in a wrong unit, its low readings look plausible.
const DISTRUST_H: f64 = 24.0;

/// A building that is silent for longer may have no power, or get no orders, hours. It reports at least once an hour.
const SILENCE_MAX_H: f64 = 3.0;

/// A building ignores its order if it still reports a set point that is higher by this, kelvin, after this many hours.
const ROUNDING_K: f64 = 0.5;
const FOLLOWS_WITHIN_H: f64 = 0.25;

#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Comparison {
    /// The modelled indoor temperatures under the service and under the baseline.
    #[prost(double, tag = "1")]
    own_c: f64,
    #[prost(double, tag = "2")]
    fixed_c: f64,
    /// Whether the service heats the modelled building.
    #[prost(bool, tag = "3")]
    is_heated: bool,
    /// Kilowatts of the heat pump for each kelvin above the outdoor temperature. It serves until the balance is learnt.
    #[prost(message, required, tag = "4")]
    heat_pump: Rate,
    /// How much colder the walls are than `own_c` and `fixed_c`.
    #[prost(double, tag = "5")]
    own_behind_k: f64,
    #[prost(double, tag = "6")]
    fixed_behind_k: f64,
    /// At the last decision.
    #[prost(double, optional, tag = "7")]
    co2_ppm: Option<f64>,
    /// What is left of [`DISTRUST_H`].
    #[prost(double, tag = "8")]
    distrust_h: f64,
    /// How long the reported set point has been above the ordered one.
    #[prost(double, tag = "9")]
    above_order_h: f64,
}

/// What the service and the baseline each give a building.
#[derive(Clone, Copy)]
struct Controls {
    own: f64,
    fixed: f64,
}

/// What a building is heated with.
#[derive(Clone, Copy)]
enum Energy {
    Electricity,
    BoughtHeat,
}

/// The gain since the last decision. What an operator holds gains nothing.
pub(super) fn estimate(
    scope: &mut Scope<'_, Buildings>,
    building: Twin<'_, Building>,
    model: &mut ThermalModel,
    heating: &Heating,
    district: &District,
) -> Gain {
    let hours = scope.elapsed.as_secs_f64() / HOUR_S;
    let air = air_shares(scope, building, heating.occupancy.is_used);
    let fans_saved_kw = fans_kw(building, air.fixed).zip(fans_kw(building, air.own)).map(|(fixed, own)| fixed - own);
    if fans_saved_kw.is_none() && building.air_flow().is_some() {
        let too_high = building.fan_rating().map(|_| text::too_high(FAN_RATING.key.name));
        scope.remark_on_gain(building, too_high.as_deref().unwrap_or(text::NO_FAN_RATING));
    }
    let mut gain = electricity_saved(scope, fans_saved_kw.unwrap_or(0.0) * hours);

    let comfort_c = heating.conditions.comfort_c;
    let start = Comparison { own_c: comfort_c, fixed_c: comfort_c, ..Comparison::default() };
    let mut comparison = model.comparison.unwrap_or(start);
    let step = comparison.step(building, heating, district, hours);
    comparison.learn(building, &mut model.fit, heating.indoor_c, step, scope.now);
    let setpoints_c = comparison.setpoints_c(scope, building, model, heating);
    if let Some(step) = step {
        match comparison.balance(scope, building, model, heating.conditions) {
            Some((balance, energy)) => {
                let saved_kwh = comparison.advance(&balance, setpoints_c, air, step);
                gain += energy.saved(scope, if has_failed(building, energy) { 0.0 } else { saved_kwh });
            }
            None => scope.remark_on_gain(building, &comparison.lack(building)),
        }
    }
    model.comparison = Some(comparison);
    if gain.amount != 0.0 && is_silent(building, scope.now) {
        scope.remark_on_gain(building, text::SILENT);
        return Gain::of(0.0);
    }
    gain
}

impl Comparison {
    /// `None` without the outdoor temperature, since summer would count like winter.
    fn step(
        &mut self,
        building: Twin<'_, Building>,
        heating: &Heating,
        district: &District,
        hours: f64,
    ) -> Option<BalanceStep> {
        let before_ppm = self.co2_ppm;
        self.co2_ppm = building.co2();
        let air = building.air_flow().unwrap_or(0.0) / 100.0;
        let step = BalanceStep {
            hours,
            outdoor_c: district.outdoor_c?,
            sun_w_m2: district.sun_w_m2.unwrap_or(0.0),
            is_used: heating.occupancy.is_used,
            co2_removed_ppm: self.co2_ppm.map_or(0.0, |co2_ppm| air * (co2_ppm - OUTDOOR_PPM)),
            co2_rise_ppm: self.co2_ppm.zip(before_ppm).map_or(0.0, |(now, before)| now - before),
        };
        (hours > 0.0).then_some(step)
    }

    fn setpoints_c(
        &mut self,
        scope: &Scope<'_, Buildings>,
        building: Twin<'_, Building>,
        model: &ThermalModel,
        heating: &Heating,
    ) -> Controls {
        let Heating { occupancy, conditions, .. } = *heating;
        let fixed = conditions.setpoint_c(baseline::heats(scope, occupancy), occupancy, 0.0);
        // Advice is for a building that its own control keeps warm, and would start too late for a colder one.
        self.is_heated = model.must_heat(Some(self.own_c), self.is_heated, occupancy, conditions);
        if let Some(held_c) = building.overridden(TEMPERATURE_SETPOINT) {
            self.fixed_c = self.own_c;
            self.fixed_behind_k = self.own_behind_k;
            return Controls { own: held_c, fixed: held_c };
        }
        match scope.mode() {
            Mode::Automatic => {
                Controls { own: self.kept_setpoint_c(scope, building).unwrap_or(heating.setpoint_c), fixed }
            }
            Mode::Advise | Mode::Off => Controls { own: conditions.setpoint_c(self.is_heated, occupancy, 0.0), fixed },
        }
    }

    /// The set point of a building that ignores a lower order. It is released only hours later.
    fn kept_setpoint_c(&mut self, scope: &Scope<'_, Buildings>, building: Twin<'_, Building>) -> Option<f64> {
        let reported_c = building.temperature_setpoint()?;
        if building.ordered(TEMPERATURE_SETPOINT).is_none_or(|ordered_c| reported_c <= ordered_c + ROUNDING_K) {
            self.above_order_h = 0.0;
            return None;
        }
        self.above_order_h += scope.elapsed.as_secs_f64() / HOUR_S;
        let age_h = scope.now.since(building.observed(TEMPERATURE_SETPOINT)?).as_secs_f64() / HOUR_S;
        (self.above_order_h - age_h > FOLLOWS_WITHIN_H).then_some(reported_c)
    }

    /// The fitted one, or else one from the heat pump's mean power or from `yearlyHeat`.
    fn balance(
        &self,
        scope: &mut Scope<'_, Buildings>,
        building: Twin<'_, Building>,
        model: &ThermalModel,
        conditions: Conditions,
    ) -> Option<(HeatBalance, Energy)> {
        let simple = |loss_kw_k: f64| {
            let time_constant_h = model.time_constant_h();
            let warming_k = time_constant_h / model.warming_h(conditions.outdoor_c);
            let above_k = (conditions.comfort_c - conditions.outdoor_c).max(0.0);
            HeatBalance::simple(loss_kw_k, time_constant_h, loss_kw_k * (above_k + warming_k))
        };
        if let (None, Some(yearly_kwh)) = (self.heat_pump.known(), size::yearly_heat_kwh(building)) {
            return Some((simple(yearly_kwh / YEAR_K_H), Energy::BoughtHeat));
        }
        if let Some(balance) = model.fit.as_ref().and_then(Fit::balance) {
            return Some((balance, Energy::Electricity));
        }
        let balance = simple(self.heat_pump.known()?);
        scope.remark_on_gain(building, text::NO_HEAT_BALANCE);
        Some((balance, Energy::Electricity))
    }

    /// Runs both controls for a step, and returns how much more the baseline draws, kWh.
    fn advance(&mut self, balance: &HeatBalance, setpoints_c: Controls, air: Controls, step: BalanceStep) -> f64 {
        let mut own = Temperatures { rooms_c: self.own_c, walls_behind_k: self.own_behind_k };
        let mut fixed = Temperatures { rooms_c: self.fixed_c, walls_behind_k: self.fixed_behind_k };
        let own_kwh = balance.heat(&mut own, setpoints_c.own, air.own, step);
        let fixed_kwh = balance.heat(&mut fixed, setpoints_c.fixed, air.fixed, step);
        self.own_c = own.rooms_c;
        self.fixed_c = fixed.rooms_c;
        self.own_behind_k = own.walls_behind_k;
        self.fixed_behind_k = fixed.walls_behind_k;
        fixed_kwh - own_kwh
    }

    /// Learns from the building's meters. One that reads too much discards all that was learnt from them.
    fn learn(
        &mut self,
        building: Twin<'_, Building>,
        fit: &mut Option<Fit>,
        indoor_c: Option<f64>,
        step: Option<BalanceStep>,
        now: Time,
    ) {
        let is_power_too_high = building.heat_pump_power() > Some(size::heating_max_kw(building));
        let is_count_too_high =
            fit.as_mut().zip(step).is_some_and(|(fit, step)| fit.keeps_jumping(building, step, now));
        if is_power_too_high || is_count_too_high {
            self.distrust_h = DISTRUST_H;
            self.heat_pump = Rate::default();
            *fit = None;
        }
        if self.distrust_h > 0.0 {
            self.distrust_h -= step.map_or(0.0, |step| step.hours);
            return;
        }
        let is_metered = building.heat_pump_power().is_some() || building.energy_consumed().is_some();
        if is_metered || fit.is_some() {
            fit.get_or_insert_default().observe(building, indoor_c, step, now);
        }
        if let Some(step) = step {
            self.learn_heat_pump(building, step);
        }
    }

    /// Why the building has no heat balance, after its name.
    fn lack(&self, building: Twin<'_, Building>) -> String {
        if building.yearly_heat().is_some() {
            text::too_high(YEARLY_HEAT.key.name)
        } else if self.distrust_h <= 0.0 {
            text::NO_METERED_HEAT.to_owned()
        } else if building.heat_pump_power().is_some() {
            text::too_high(HEAT_PUMP_POWER.key.name)
        } else {
            text::too_high(ENERGY_CONSUMED.key.name)
        }
    }

    fn learn_heat_pump(&mut self, building: Twin<'_, Building>, step: BalanceStep) {
        let Some((power_kw, indoor_c)) = building.heat_pump_power().zip(building.temperature()) else { return };
        let above_k = indoor_c - step.outdoor_c;
        // A building without a heat pump may report zero.
        let has_heat_pump = power_kw > 0.0 || self.heat_pump.known().is_some();
        if has_heat_pump && above_k > ABOVE_OUTDOOR_MIN_K {
            self.heat_pump.observe(power_kw * step.hours / WINTER_DAY_K_H, above_k * step.hours / WINTER_DAY_K_H);
        }
    }
}

impl Energy {
    fn saved(self, scope: &Scope<'_, Buildings>, energy_kwh: f64) -> Gain {
        match self {
            Self::Electricity => electricity_saved(scope, energy_kwh),
            Self::BoughtHeat => {
                let eur = scope.setting(buildings::HEAT_PRICE).map(|eur_per_mwh| energy_kwh * eur_per_mwh / 1_000.0);
                Gain { amount: energy_kwh, eur, co2_kg: None }
            }
        }
    }
}

fn is_silent(building: Twin<'_, Building>, now: Time) -> bool {
    let attributes = [TEMPERATURE, TEMPERATURE_SETPOINT, AIR_FLOW, HEAT_PUMP_POWER, ENERGY_CONSUMED];
    let latest = attributes.into_iter().filter_map(|attribute| building.observed(attribute)).max();
    latest.is_none_or(|latest| now.since(latest).as_secs_f64() / HOUR_S > SILENCE_MAX_H)
}

fn has_failed(building: Twin<'_, Building>, energy: Energy) -> bool {
    let temperatures = building.temperature().zip(building.temperature_setpoint());
    let is_cold = temperatures.is_some_and(|(indoor_c, setpoint_c)| indoor_c < setpoint_c - UNHEATED_K);
    matches!(energy, Energy::Electricity) && is_cold && building.heat_pump_power() == Some(0.0)
}

/// Shares of the full flow. Both are the same unless the service sets it.
fn air_shares(scope: &Scope<'_, Buildings>, building: Twin<'_, Building>, is_used: bool) -> Controls {
    let own_percent = match scope.mode() {
        Mode::Automatic => building.air_flow(),
        Mode::Advise | Mode::Off => settled_percent(scope, building, is_used),
    };
    let own = own_percent.unwrap_or(0.0) / 100.0;
    let have_fans_failed = own <= 0.0 && building.ordered(AIR_FLOW) > Some(0.0);
    let is_set = own_percent.is_some() && !have_fans_failed && building.overridden(AIR_FLOW).is_none();
    Controls { own, fixed: if is_set { baseline::air_percent(scope, is_used) / 100.0 } else { own } }
}
