//! Limits solar plants and wind turbines, so that what is fed back does not overload the transformer.

use kvarter_control::kinds::grid::reason;
use kvarter_control::kinds::{self, Solar, WindTurbine, solar, wind_turbine};
use kvarter_control::{Reason, Scope, Twin};

use super::area::Area;
use super::{Grid, HOLD};

struct Plant<'a> {
    twin: PlantTwin<'a>,
    /// If it is not measured, the most that its limit allows.
    power_kw: f64,
    is_measured: bool,
    peak_kw: f64,
}

#[derive(Clone, Copy)]
enum PlantTwin<'a> {
    Solar(Twin<'a, Solar>),
    Wind(Twin<'a, WindTurbine>),
}

/// Lets the plants of an area together give so much that it exports at most its limit. `drawn_kw` is what the transformer
/// is expected to carry with their present power.
pub(super) fn limit<'a>(scope: &mut Scope<'a, Grid>, area: Area<'a>, drawn_kw: Option<f64>) {
    let solar = area.twins(scope, solar::TRANSFORMER).into_iter().map(PlantTwin::Solar);
    let wind = area.twins(scope, wind_turbine::TRANSFORMER).into_iter().map(PlantTwin::Wind);
    let twins: Vec<_> = solar.chain(wind).collect();
    // The plants that are limited below get another reason.
    twins.iter().for_each(|twin| twin.explain(scope, reason::cannot_curtail()));
    let Some((drawn_kw, limit_kw)) = drawn_kw.zip(area.limit_kw()) else { return };
    let headroom_kw = drawn_kw + limit_kw;
    let plants = twins.into_iter().filter_map(Plant::read);
    let (measured, unmeasured): (Vec<_>, Vec<_>) = plants.partition(|plant| plant.is_measured);
    // Plants without a reading may give nothing, so the others must make the whole cut. A rise is shared.
    let is_shared = headroom_kw > 0.0 && !measured.is_empty() && !unmeasured.is_empty();
    let group_headroom_kw = if is_shared { headroom_kw / 2.0 } else { headroom_kw };
    limit_group(scope, &measured, group_headroom_kw, limit_kw);
    limit_group(scope, &unmeasured, group_headroom_kw, limit_kw);
}

/// Each plant gives way by its share of the power, and may rise by its share of the peak powers.
fn limit_group(scope: &mut Scope<'_, Grid>, plants: &[Plant<'_>], headroom_kw: f64, limit_kw: f64) {
    let total_kw: f64 = plants.iter().map(|plant| plant.power_kw).sum();
    let total_peak_kw: f64 = plants.iter().map(|plant| plant.peak_kw).sum();
    let has_ample_headroom = headroom_kw >= total_kw;
    let must_fall = headroom_kw < 0.0 && total_kw > 0.0;
    for plant in plants {
        let share = if must_fall { plant.power_kw / total_kw } else { plant.peak_kw / total_peak_kw };
        let allowed = (100.0 * (plant.power_kw + share * headroom_kw) / plant.peak_kw).floor();
        let percent = if has_ample_headroom && plant.is_measured { 100.0 } else { allowed.clamp(0.0, 100.0) };
        match plant.twin {
            PlantTwin::Solar(twin) => scope.set_for(twin, solar::POWER_LIMIT, percent, HOLD),
            PlantTwin::Wind(twin) => scope.set_for(twin, wind_turbine::POWER_LIMIT, percent, HOLD),
        }
        let reason = if percent < 100.0 { reason::curtailed(percent, limit_kw) } else { reason::not_curtailed() };
        plant.twin.explain(scope, reason);
    }
}

impl PlantTwin<'_> {
    fn explain(self, scope: &mut Scope<'_, Grid>, reason: Reason<kinds::Grid>) {
        match self {
            Self::Solar(twin) => scope.explain(twin, reason),
            Self::Wind(twin) => scope.explain(twin, reason),
        }
    }
}

impl<'a> Plant<'a> {
    /// `None`: its peak power is unknown, so a limit in percent has no meaning.
    fn read(twin: PlantTwin<'a>) -> Option<Self> {
        let (measured_kw, peak_kw, limit_percent) = match twin {
            PlantTwin::Solar(it) => {
                (it.active_power(), it.nominal_peak_power_generation(), it.setting(solar::POWER_LIMIT))
            }
            PlantTwin::Wind(it) => {
                (it.active_power(), it.nominal_peak_power_generation(), it.setting(wind_turbine::POWER_LIMIT))
            }
        };
        let peak_kw = peak_kw.filter(|peak_kw| *peak_kw > 0.0)?;
        let allowed_kw = peak_kw * limit_percent.unwrap_or(100.0) / 100.0;
        let power_kw = measured_kw.unwrap_or(allowed_kw).max(0.0);
        Some(Self { twin, power_kw, is_measured: measured_kw.is_some(), peak_kw })
    }
}
