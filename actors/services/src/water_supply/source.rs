//! Protects the minimum level of the tanks from which pumps draw.

use kvarter_control::kinds::{WaterPump, WaterTank, water_pump, water_supply, water_tank};
use kvarter_control::{Scope, Service as _, Twin};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::plan::{Band, LEVEL_INTERVAL, level_min};
use super::station::flow_m3_h;
use super::tank::Tank;
use super::{Pump, WaterSupply};

/// The source of `pump`, once a person has chosen its minimum. An upgrade must not stop pumps for an assumed one.
fn source_of<'a>(scope: &Scope<'a, WaterSupply>, pump: Pump<'_>) -> Option<Twin<'a, WaterTank>> {
    let source: Twin<'a, WaterTank> = scope.linked(pump, water_pump::SOURCE_TANK)?;
    (source.has_own(water_tank::LEVEL_MIN) || !scope.is_assumed(water_supply::LEVEL_MIN)).then_some(source)
}

/// The water that a source has above its minimum; `None` if that is not known.
fn spare_m3(scope: &Scope<'_, WaterSupply>, source: Twin<'_, WaterTank>) -> Option<f64> {
    if scope.item(source).is_some_and(Tank::has_faulty_level) {
        return None;
    }
    Some((source.level()? - level_min(scope, source)?) / 100.0 * source.capacity()?)
}

/// Whether one of the `pumps` draws from a tank that cannot be protected.
pub(super) fn is_unknown(scope: &Scope<'_, WaterSupply>, pumps: &[Pump<'_>]) -> bool {
    pumps.iter().filter_map(|pump| source_of(scope, *pump)).any(|source| spare_m3(scope, source).is_none())
}

/// Whether one of the `pumps` draws from a tank that is below its band.
pub(super) fn is_low(scope: &Scope<'_, WaterSupply>, pumps: &[Pump<'_>]) -> bool {
    let mut sources = pumps.iter().filter_map(|pump| source_of(scope, *pump));
    sources.any(|source| source.level().is_some_and(|level| level < Band::of(scope, source).low))
}

/// The source of `pump`, if it would fall below its minimum before the next decision. `started` are the pumps of the same
/// tank that are to run already.
pub(super) fn exhausted_by<'a>(
    scope: &Scope<'a, WaterSupply>,
    tank: &Tank,
    pump: Pump<'_>,
    started: &[Pump<'_>],
) -> Option<Twin<'a, WaterTank>> {
    let source = source_of(scope, pump)?;
    let learnt_m3_h = tank.lifts(1).get(1).map(|lift| lift.flow_m3_h);
    let mut drawn_m3_h = 0.0;
    for other in scope.all::<WaterPump>() {
        let present_m3_h = flow_m3_h(other).unwrap_or_default();
        if other.refers_to(water_pump::TANK, source) {
            drawn_m3_h -= present_m3_h;
        }
        if !other.refers_to(water_pump::SOURCE_TANK, source) {
            continue;
        }
        if started.iter().chain([&pump]).any(|it| it.name() == other.name()) {
            drawn_m3_h += present_m3_h.max(other.rated_flow().or(learnt_m3_h).unwrap_or_default());
        } else if other.target(water_pump::TANK) != pump.target(water_pump::TANK) || scope.is_released(other) {
            drawn_m3_h += present_m3_h;
        }
    }
    let hours = (WaterSupply::PERIOD + LEVEL_INTERVAL).as_secs_f64() / HOUR_S;
    (spare_m3(scope, source)? <= drawn_m3_h.max(0.0) * hours).then_some(source)
}
