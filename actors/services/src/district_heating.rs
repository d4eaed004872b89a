//! District heating: the lowest supply temperature that serves the worst-placed customer.
//!
//! `sources` loads the cheapest sources first. `cooling` makes work orders for installations that cool their water badly.
//! `supply_sensor` notices a faulty supply temperature.

mod cooling;
mod sources;
mod supply_sensor;

use std::time::Duration;

use kvarter_control::kinds::district_heating::{reason, text};
use kvarter_control::kinds::{self, HeatMeter, HeatPlant, Weather, district_heating, heat_meter, heat_plant};
use kvarter_control::{
    AttributeKey, Correction, DeviceReference, Kind as _, Reading, Scope, Service, Twin, mean, stored_times,
};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use crate::names::first_few;
use crate::rate::{DailyRates, DayHour, Rate};
use cooling::{Cooling, Installation};
use supply_sensor::{DEVIATION_MAX_K, SupplySensor};

/// Plant and sources return to their own control this long after the last decision.
const HOLD: Duration = Duration::from_hours(1);

/// The service's period, hours.
const PERIOD_H: f64 = 0.25;

/// Heat that a cubic metre of water carries for each degree, kWh.
const WATER_KWH: f64 = 1.163;

/// The supply is planned for this long, hours: two in which water may travel to the last customer, and two in which the
/// supply can rise. Assumed.
const AHEAD_H: i64 = 4;

/// A customer's temperature counts for this long: meters report hourly.
const METER_AGE_MAX: Duration = Duration::from_mins(90);

/// The water that a meter reports left the plant within this many periods: its travel and [`METER_AGE_MAX`].
const SUPPLIES_MAX: usize = 14;

/// Share of the pumps' highest flow that is planned with.
const FLOW_USED: f64 = 0.9;

/// Without the plant's readings, the supply rises in each period by this share of what the coldest customer lacks.
const RISE_SHARE: f64 = 0.15;

/// Bypasses keep a flow up at which water cools little more than this on its way, kelvin. A higher loss is planned with only
/// when it is measured. Tuned.
const LOSS_MAX_K: f64 = 24.0;

/// A large loss is planned with a surcharge, which doubles a loss of this size, kelvin. At a low demand, a little sunshine
/// takes a large share of the flow, and the hotter supply that answers it slows the flow further. Tuned.
const LOSS_DOUBLED_K: f64 = 35.0;

/// A valid supply temperature is no more than this below a customer's, kelvin. Assumed.
const DIFFERENCE_MAX_K: f64 = 12.0;

/// A customer this much colder than all others has a faulty meter or service pipe, kelvin. Assumed.
const GAP_MAX_K: f64 = 8.0;

/// With fewer meters, the warmer one may be the faulty one.
const COMPARED_MIN: usize = 3;

/// Water does not warm on its way. Meters have drifted if one in so many, and at least two, read this many kelvin more
/// than the plant has supplied, which is three times a heat meter's usual error.
const WARMER_EVERY: usize = 10;
const WARMER_MAX_K: f64 = 1.5;

/// The plant then follows its local control until that has not been seen for this long, hours.
const DISTRUST_H: f64 = 24.0;

/// The coldest customer is to get this much more than is promised, kelvin.
const RESERVE_K: f64 = 0.5;

/// The coldest of so many customers is ignored: its meter or its service pipe may be at fault.
const IGNORED_EVERY: usize = 100;

/// The outdoor temperature without a weather station, °C: a cold day.
const DEFAULT_OUTDOOR_C: f64 = -10.0;

/// The limits of `supplySetpoint` in its kind: its range, °C, and its change in one period, kelvin.
const SUPPLY_MIN_C: f64 = 60.0;
const SUPPLY_MAX_C: f64 = 95.0;
const CHANGE_MAX_K: f64 = 1.0;

/// Step of the set point, kelvin.
const STEP_K: f64 = 0.25;

type Plant<'a> = Twin<'a, HeatPlant>;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct DistrictHeating {
    /// From the plant to the coldest customer, degrees, times the flow: water cools the more, the slower it flows.
    #[prost(message, required, tag = "1")]
    loss: Rate,
    #[prost(message, required, tag = "2")]
    power_kw: DailyRates,
    #[prost(double, tag = "3")]
    legacy_margin_k: f64,
    /// The meter of the coldest customer.
    #[prost(oneof = "DeviceReference", tags = "4")]
    coldest_meter: Option<DeviceReference<4>>,
    /// How much warmer the next customer was.
    #[prost(double, tag = "5")]
    coldest_gap_k: f64,
    /// Until then the sources are not limited, microseconds since 1970.
    #[prost(sint64, tag = "6")]
    shortfall_until_us: i64,
    #[prost(message, optional, tag = "7")]
    supply_sensor: Option<SupplySensor>,
    /// The plant's set point in the last [`SUPPLIES_MAX`] periods, the newest first, °C.
    #[prost(double, repeated, tag = "8")]
    supplies_c: Vec<f64>,
    /// What the coldest customer had when `coldest_gap_k` was measured, °C.
    #[prost(double, tag = "9")]
    coldest_c: f64,
    #[prost(message, optional, tag = "10")]
    cooling: Option<Cooling>,
    /// For how much longer the customers' meters are not trusted, hours.
    #[prost(double, tag = "15")]
    distrust_h: f64,
}

stored_times!(DistrictHeating { shortfall_until_us: limit(sources::SHORTFALL_H * HOUR_S), supply_sensor: nested });

impl Service for DistrictHeating {
    type Kind = kinds::DistrictHeating;
    type Item = Installation;
    const PERIOD: Duration = Duration::from_mins(15);
    const RUNS_WITH: &[&str] = &[HeatPlant::NAME, HeatMeter::NAME];
    const SENSORS: &[AttributeKey] = &[heat_meter::RETURN_TEMPERATURE.key];
    const READS: &[AttributeKey] =
        &[heat_meter::RETURN_TEMPERATURE.key, heat_meter::FORWARD_TEMPERATURE.key, heat_meter::FLOW.key];

    fn on_reading(&mut self, reading: &Reading<'_>, installation: &mut Installation) {
        self.cooling.get_or_insert_default().on_reading(reading, installation);
    }

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        self.steer_plant(scope);
        self.cooling.get_or_insert_default().check(scope);
    }

    fn correct_times(&mut self, correction: &mut Correction) {
        correction.nested(self);
    }
}

impl DistrictHeating {
    /// Does nothing in a district that has only meters.
    fn steer_plant(&mut self, scope: &mut Scope<'_, Self>) {
        let plants = scope.all::<HeatPlant>();
        let Some(plant) = plants.first().copied() else { return };
        if plants.len() > 1 {
            scope.report_problem(text::too_many_plants(plant.name(), plants.len()));
        }
        for other in &plants[1..] {
            scope.explain(*other, reason::other_plant(plant.name()));
        }
        if let Some(fault) = self.supply_sensor.get_or_insert_default().check(plant) {
            scope.leave_out(plant, fault);
            // Without a valid supply temperature, a shortfall could not be seen.
            sources::lift_limits(scope, 0.0, text::SUPPLY_NOT_TRUSTED);
        } else if plants.len() == 1
            && let Some(fault) = self.check_customers(scope, plant)
        {
            scope.leave_out(plant, &fault);
            sources::lift_limits(scope, 0.0, text::SUPPLY_NOT_TRUSTED);
            if let Some(setpoint_c) = plant.supply_setpoint() {
                self.track_supply(setpoint_c, scope.elapsed);
            }
        } else {
            self.set_supply(scope, plant);
            self.load_sources(scope, plant);
        }
        if let Some(power_kw) = plant.power() {
            scope.report(district_heating::POWER, power_kw.round());
        }
    }

    /// Returns the fault, after the plant's name, if meters have lately shown warmer water than the plant has supplied.
    fn check_customers(&mut self, scope: &Scope<'_, Self>, plant: Plant<'_>) -> Option<String> {
        self.distrust_h = (self.distrust_h - scope.elapsed.as_secs_f64() / HOUR_S).max(0.0);
        if let (Some(supply_c), Some(setpoint_c)) = (plant.supply_temperature(), plant.supply_setpoint())
            && self.supplies_c.len() == SUPPLIES_MAX
        {
            let warmest_c =
                self.supplies_c.iter().copied().fold(setpoint_c, f64::max) + (supply_c - setpoint_c).max(0.0);
            let mut meters = scope.twins::<HeatMeter>();
            meters.retain(|meter| forward_c(scope, *meter).is_some());
            let is_warmer = |meter: &Twin<'_, HeatMeter>| forward_c(scope, *meter) > Some(warmest_c + WARMER_MAX_K);
            let warmer: Vec<&str> = meters.iter().copied().filter(is_warmer).map(Twin::name).collect();
            if warmer.len() >= (meters.len() / WARMER_EVERY).max(2) {
                self.distrust_h = DISTRUST_H;
                return Some(text::with_meters(text::CUSTOMERS_TOO_WARM, first_few(&warmer)));
            }
        }
        (self.distrust_h > 0.0).then(|| text::CUSTOMERS_TOO_WARM.to_owned())
    }

    fn set_supply(&mut self, scope: &mut Scope<'_, Self>, plant: Plant<'_>) {
        let Some(current_c) = plant.ordered(heat_plant::SUPPLY_SETPOINT).or(plant.supply_setpoint()) else {
            scope.explain(plant, reason::unknown_setpoint());
            return scope.fall_back(plant, text::NO_SETPOINT);
        };
        let wanted_c = self.wanted_supply_c(scope, plant, current_c);
        // Without the setting, the plant is released.
        let limit_c = scope.setting(district_heating::SUPPLY_TEMPERATURE_MAX).unwrap_or(SUPPLY_MAX_C);
        let rounded_c = ((wanted_c / STEP_K).ceil() * STEP_K).min(limit_c);
        let reachable_c = rounded_c.clamp(current_c - CHANGE_MAX_K, current_c + CHANGE_MAX_K);
        scope.set_for(plant, heat_plant::SUPPLY_SETPOINT, reachable_c.clamp(SUPPLY_MIN_C, SUPPLY_MAX_C), HOLD);
    }

    fn wanted_supply_c(&mut self, scope: &mut Scope<'_, Self>, plant: Plant<'_>, current_c: f64) -> f64 {
        if is_without_demand(scope) {
            scope.explain(plant, reason::no_demand(current_c));
            return current_c;
        }
        let Some(coldest_c) = self.coldest_c(scope) else { return heat_curve_c(scope, plant) };
        let promised_c = scope.setting(district_heating::CUSTOMER_TEMPERATURE).unwrap_or_default();
        if let Some(lowest_c) = self.lowest_supply_c(scope, plant, current_c, coldest_c, promised_c) {
            return lowest_c;
        }
        scope.fall_back(plant, text::LACKS_READINGS);
        scope.explain(plant, reason::lacks_readings(coldest_c));
        current_c + RISE_SHARE * (promised_c + 2.0 * RESERVE_K - coldest_c).max(0.0)
    }

    /// Learns from the present state, and returns the supply that is enough until its water has arrived.
    fn lowest_supply_c(
        &mut self,
        scope: &mut Scope<'_, Self>,
        plant: Plant<'_>,
        current_c: f64,
        coldest_c: f64,
        promised_c: f64,
    ) -> Option<f64> {
        let hour = scope.local_hour(scope.now);
        // A supply that is far colder than what customers get is a faulty reading.
        let supply_c = plant.supply_temperature().filter(|supply_c| *supply_c > coldest_c - DIFFERENCE_MAX_K)?;
        let setpoint_c = plant.supply_setpoint().unwrap_or(current_c);
        // A supply far below its set point is a fault of the sensor or of a source, and must not be learnt.
        if supply_c < setpoint_c - DEVIATION_MAX_K {
            return None;
        }
        let return_c = plant.return_temperature()?;
        let flow_m3_h = plant.flow().filter(|flow| *flow > 0.0)?;
        let power_kw = plant.power().filter(|power| *power > 0.0)?;
        let usable_m3_h = plant.flow_max().filter(|flow| *flow > 0.0).map(|flow| FLOW_USED * flow);
        // The loss is counted from the set point, so an offset of the plant's sensor or controller leaves nobody cold.
        let (sent_min_c, sent_max_c) = self.track_supply(setpoint_c, scope.elapsed);
        // The water left with some supply in that range, so only a loss outside of it corrects what was learnt.
        // Against the present supply, the loss would look too small while the supply falls.
        let expected_c = self.loss.known().map_or(sent_max_c, |loss| coldest_c + loss / flow_m3_h);
        let sent_c = expected_c.clamp(sent_min_c, sent_max_c);
        let measured_k = sent_c - coldest_c;
        self.loss.observe(measured_k * flow_m3_h * PERIOD_H, PERIOD_H);
        self.power_kw.observe_in(DayHour::new(hour, scope.days()), power_kw, PERIOD_H);
        let usual_kw = |hour: i64| self.power_kw.expected_in(DayHour::new(hour, scope.days()));
        let demands = (hour..=hour + AHEAD_H).map(|later| usual_kw(later) / usual_kw(hour));
        let demands: Vec<f64> = demands.map(|demand| demand.clamp(0.5, 2.0)).collect();
        let demand_min = demands.iter().copied().reduce(f64::min)?;
        let demand_max = demands.iter().copied().reduce(f64::max)?;
        let expected_k = (self.loss.mean / (flow_m3_h * demand_min)).max(measured_k);
        let surcharged_k = expected_k * (1.0 + (expected_k / LOSS_DOUBLED_K).powi(2));
        let loss_k = surcharged_k.min(LOSS_MAX_K).max(measured_k);
        let for_customers_c = promised_c + RESERVE_K + loss_k;
        let for_pumps_c = usable_m3_h.map_or(0.0, |usable| return_c + demand_max * power_kw / WATER_KWH / usable);
        let reason = match usable_m3_h {
            Some(usable_m3_h) if for_pumps_c > for_customers_c => reason::pumps(for_pumps_c, usable_m3_h),
            _ => reason::customers(for_customers_c, loss_k, promised_c),
        };
        scope.explain(plant, reason);
        Some(for_customers_c.max(for_pumps_c))
    }

    /// Adds the present supply, and returns the lowest and the highest one of the last periods.
    fn track_supply(&mut self, supply_c: f64, elapsed: Duration) -> (f64, f64) {
        let periods = usize::try_from(elapsed.as_secs() / Self::PERIOD.as_secs()).unwrap_or(SUPPLIES_MAX);
        self.supplies_c.splice(..0, std::iter::repeat_n(supply_c, periods.clamp(1, SUPPLIES_MAX)));
        self.supplies_c.truncate(SUPPLIES_MAX);
        let supplies_c = self.supplies_c.iter().copied();
        (supplies_c.clone().fold(supply_c, f64::min), supplies_c.fold(supply_c, f64::max))
    }

    /// What the worst-placed customer gets. While its meter is silent or ignored, it stays as far below the next one as it
    /// was.
    fn coldest_c(&mut self, scope: &mut Scope<'_, Self>) -> Option<f64> {
        scope.refresh(&mut self.coldest_meter);
        let mut meters = scope.twins::<HeatMeter>();
        // Water that stands still cools, whatever the plant does.
        meters.retain(|meter| meter.flow() != Some(0.0));
        let mut forwards: Vec<_> = meters.iter().filter_map(|it| Some((forward_c(scope, *it)?, it.name()))).collect();
        forwards.sort_by(|(one_c, _), (other_c, _)| one_c.total_cmp(other_c));
        let rank = forwards.len() / IGNORED_EVERY;
        forwards.drain(..rank);
        let ignored = ignore_outlier(scope, &mut forwards);
        let (coldest_c, name) = *forwards.first()?;
        let known = scope.referenced(&self.coldest_meter);
        if known.is_some_and(|meter| forward_c(scope, meter).is_none() || ignored == Some(meter.name())) {
            return Some(coldest_c - self.coldest_gap_k);
        }
        // A value that stays the same may be frozen, and would distort the gap.
        if known.map(Twin::name) != Some(name) || coldest_c != self.coldest_c {
            self.coldest_meter = scope.find::<HeatMeter>(name).map(Twin::reference);
            self.coldest_c = coldest_c;
            let next_c = forwards.get(1).map_or(coldest_c, |(next_c, _)| *next_c);
            self.coldest_gap_k = (next_c - coldest_c).min(GAP_MAX_K);
        }
        Some(coldest_c)
    }
}

/// What a customer gets, if its meter has reported that lately.
fn forward_c(scope: &Scope<'_, DistrictHeating>, meter: Twin<'_, HeatMeter>) -> Option<f64> {
    let age = scope.now.since(meter.observed(heat_meter::FORWARD_TEMPERATURE)?);
    if age <= METER_AGE_MAX { meter.forward_temperature() } else { None }
}

/// Whether customers report, but none draws water, as in a summer night.
fn is_without_demand(scope: &Scope<'_, DistrictHeating>) -> bool {
    let mut meters = scope.twins::<HeatMeter>();
    meters.retain(|meter| forward_c(scope, *meter).is_some());
    !meters.is_empty() && meters.iter().all(|meter| meter.flow() == Some(0.0))
}

/// Removes and names the first of `forwards`, which are in rising order, if it is far colder than all others.
fn ignore_outlier<'a>(scope: &mut Scope<'_, DistrictHeating>, forwards: &mut Vec<(f64, &'a str)>) -> Option<&'a str> {
    let [(coldest_c, name), (next_c, _), ..] = forwards[..] else { return None };
    if forwards.len() < COMPARED_MIN || next_c - coldest_c <= GAP_MAX_K {
        return None;
    }
    forwards.remove(0);
    scope.report_problem_in_any_mode(text::too_cold(name, next_c - coldest_c));
    Some(name)
}

/// The supply without readings of customers.
fn heat_curve_c(scope: &mut Scope<'_, DistrictHeating>, plant: Plant<'_>) -> f64 {
    let outdoor_c = mean(scope.twins::<Weather>().iter().filter_map(|station| station.temperature()));
    let how = if outdoor_c.is_some() { text::HEAT_CURVE } else { text::AS_IN_FROST };
    let meters: Vec<&str> = scope.twins::<HeatMeter>().into_iter().map(Twin::name).collect();
    let what = if meters.is_empty() { how.to_owned() } else { text::with_meters(how, first_few(&meters)) };
    scope.fall_back(plant, &what);
    let outdoor_c = outdoor_c.unwrap_or(DEFAULT_OUTDOOR_C);
    let frost_k = -outdoor_c.min(0.0);
    let supply_c = scope.setting(district_heating::FALLBACK_TEMPERATURE).unwrap_or_default() + frost_k;
    scope.explain(plant, reason::heat_curve(supply_c, outdoor_c));
    supply_c
}

#[cfg(test)]
mod tests;
