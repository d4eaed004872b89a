//! Forecasts a load, which is negative where solar plants give more than is used.
//!
//! It is the typical load of that hour on a working day or a day off, corrected by the forecast of sun and by a
//! fading part of the current residual. The effect of the sun is learnt, so it includes plants that have no twin.

use prost::Message;

use super::outlook::OutlookStep;
use crate::rate::DailyRates;

/// What was observed so many hours ago counts a third.
const MEMORY_H: f64 = 14.0 * 24.0;

/// The sun is assumed to have no effect, with the weight of two hours that differ by 100 W/m² from the typical
/// radiation.
const ASSUMED_SQUARES: f64 = 2.0 * 100.0 * 100.0;

/// A linear regression of the residual load on the residual radiation.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct SunResponse {
    /// Sum of kW × W/m² × h.
    #[prost(double, tag = "1")]
    products: f64,
    /// Sum of (W/m²)² × h.
    #[prost(double, tag = "2")]
    squares: f64,
}

pub(super) struct Expected {
    /// For each step. The first is the current load.
    pub(super) load_kw: Vec<f64>,
    /// The part of the current load that neither the hour nor the sun explains.
    pub(super) residual_kw: f64,
}

impl SunResponse {
    fn observe(&mut self, extra_kw: f64, extra_radiation: f64, span_h: f64) {
        let kept = (-span_h / MEMORY_H).exp();
        self.products = kept * self.products + span_h * extra_kw * extra_radiation;
        self.squares = kept * self.squares + span_h * extra_radiation * extra_radiation;
    }

    fn extra_kw(self, extra_radiation: f64) -> f64 {
        extra_radiation * self.products / (self.squares + ASSUMED_SQUARES)
    }
}

/// Learns the current load, which counts for `span_h`, and forecasts that of the steps.
pub(super) fn expect(
    profile: &mut DailyRates,
    sun: &mut SunResponse,
    steps: &[OutlookStep],
    current_kw: f64,
    span_h: f64,
) -> Expected {
    let now = &steps[0];
    profile.observe_in(now.hour, current_kw, span_h);
    sun.observe(current_kw - profile.expected_in(now.hour), now.extra_radiation, span_h);
    let explained_kw = |step: &OutlookStep| profile.expected_in(step.hour) + sun.extra_kw(step.extra_radiation);
    let residual_kw = current_kw - explained_kw(now);
    let load_kw = steps.iter().map(|step| explained_kw(step) + step.persistence * residual_kw).collect();
    Expected { load_kw, residual_kw }
}
