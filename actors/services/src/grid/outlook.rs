//! The steps of the next 24 hours, each with its prices, CO2 and sun.

use kvarter_control::kinds::grid::text;
use kvarter_control::kinds::{Battery, grid};
use kvarter_control::{Scope, Time, mean};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use super::Grid;
use crate::prices::{QUARTER, by_quarter, coming_prices, coming_quarters, current_co2, export_quarters, quarters};
use crate::rate::{DailyRates, DayHour};

/// In so many hours, each quarter with a price of its own is a step. Later steps are hours, which saves computing time.
const FINE_HOURS: i64 = 4;

/// Share of a residual load or CO2 intensity that is still there an hour later.
const PERSISTENCE: f64 = 0.75;

/// The typical values at each hour of the day.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Profiles {
    /// Grams for a kWh.
    #[prost(message, required, tag = "1")]
    pub(crate) co2: DailyRates,
    /// As it was forecast, W/m².
    #[prost(message, required, tag = "2")]
    radiation: DailyRates,
}

/// What energy costs and earns at one time. `None`: that is unknown.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Terms {
    /// EUR/MWh.
    #[prost(double, optional, tag = "1")]
    pub(super) price: Option<f64>,
    #[prost(double, optional, tag = "2")]
    pub(super) export_price: Option<f64>,
    /// Grams for a kWh.
    #[prost(double, optional, tag = "3")]
    pub(super) co2: Option<f64>,
}

pub(super) struct OutlookStep {
    pub(super) begin: Time,
    pub(super) length_h: f64,
    pub(super) hour: DayHour,
    /// The share of the current residual that is left in this step.
    pub(super) persistence: f64,
    pub(super) terms: Terms,
    /// How much more radiation than usual is forecast, W/m²; 0 without a forecast.
    pub(super) extra_radiation: f64,
}

impl Profiles {
    /// Learns from the present, which counts for `span_h`. The first step begins with the current quarter of an hour.
    pub(super) fn forecast_steps(&mut self, scope: &Scope<'_, Grid>, span_h: f64) -> Vec<OutlookStep> {
        let forecast = scope.forecast();
        let begins: Vec<Time> = quarters(scope.now).collect();
        let hours: Vec<i64> = begins.iter().map(|begin| scope.local_hour(*begin)).collect();
        let prices = coming_quarters(scope, None);
        let export_prices = export_quarters(scope, None);
        let forecast_co2 = by_quarter(&forecast.co2, scope.now, forecast.fixed_co2);
        let residual_co2 = current_co2(scope).map(|co2| {
            self.co2.observe(hours[0], co2, span_h);
            co2 - self.co2.at(hours[0])
        });
        if let Some(radiation) = forecast.solar_radiation.at(scope.now.seconds()) {
            self.radiation.observe(hours[0], radiation, span_h);
        }

        let indices: Vec<usize> = (0..begins.len()).collect();
        let is_same_step = |one: &usize, next: &usize| {
            let is_fine = hours[*one] - hours[0] < FINE_HOURS;
            hours[*one] == hours[*next] && (!is_fine || prices.get(*one) == prices.get(*next))
        };
        let step = |quarters: &[usize]| {
            let begin = begins[quarters[0]];
            let hour = hours[quarters[0]];
            let mean_of = |values: &[f64]| mean(quarters.iter().filter_map(|index| values.get(*index).copied()));
            let persistence = PERSISTENCE.powf(begin.since(begins[0]).as_secs_f64() / HOUR_S);
            let co2 = residual_co2.map(|residual| (self.co2.at(hour) + persistence * residual).max(0.0));
            let terms = Terms {
                price: mean_of(&prices),
                export_price: mean_of(&export_prices),
                co2: co2.or_else(|| mean_of(&forecast_co2)),
            };
            let radiation = forecast.solar_radiation.at(begin.max(scope.now).seconds());
            let extra_radiation = radiation.map_or(0.0, |radiation| radiation - self.radiation.at(hour));
            let length_h = quarters.len() as f64 * QUARTER.as_secs_f64() / HOUR_S;
            OutlookStep { begin, length_h, hour: DayHour::new(hour, scope.days()), persistence, terms, extra_radiation }
        };
        indices.chunk_by(is_same_step).map(step).collect()
    }
}

/// The mean over the time of all steps.
pub(super) fn daily_mean(steps: &[OutlookStep], values: impl Iterator<Item = f64>) -> f64 {
    let total: f64 = steps.iter().zip(values).map(|(step, value)| step.length_h * value).sum();
    total / steps.iter().map(|step| step.length_h).sum::<f64>()
}

/// Reports in `fallback` what the plans of the batteries have to ignore.
pub(super) fn report_missing_forecasts(scope: &mut Scope<'_, Grid>) {
    if scope.twins::<Battery>().is_empty() {
        return;
    }
    if coming_prices(scope, None).is_empty() {
        scope.report_fallback(text::NO_PRICES);
    }
    let forecast = scope.forecast();
    let has_co2 = current_co2(scope).is_some() || !by_quarter(&forecast.co2, scope.now, forecast.fixed_co2).is_empty();
    if !has_co2 && scope.setting(grid::CO2_WEIGHT) > Some(0.0) {
        scope.report_fallback(text::NO_CO2);
    }
}
