//! The head that a pipe or valve loses at a flow, and that a pump adds, with the formulas of EPANET's manual.

use super::model::{LinkKind, PressureLink, PumpCurve, Setting, Valve};
use super::options::{Formula, Options};
use crate::inp::interpolate;

pub(super) const GRAVITY_M_S2: f64 = 9.81;
const HAZEN_WILLIAMS_EXPONENT: f64 = 1.852;
/// Smaller flows are computed as this one, which keeps all slopes finite.
const FLOW_MIN_M3_S: f64 = 1e-7;
/// A link without resistance has this slope, so that its flow follows from the heads.
const SLOPE_MIN: f64 = 1e-5;
/// The Reynolds numbers between which a flow becomes turbulent.
const LAMINAR_MAX: f64 = 2_000.0;
const TURBULENT_MIN: f64 = 4_000.0;
/// Roughness is converted for this velocity at least: a pipe without flow has no equivalent.
const CONVERSION_MIN_M_S: f64 = 0.1;

#[derive(Clone, Copy)]
pub(super) struct Loss {
    pub(super) head_m: f64,
    /// Metres for one more m³/s; above 0.
    pub(super) slope: f64,
}

impl Loss {
    /// `resistance` times a power of the flow, in the flow's direction.
    fn power(resistance: f64, exponent: f64, flow: f64) -> Self {
        let per_flow = (resistance * flow.abs().max(FLOW_MIN_M3_S).powf(exponent - 1.0)).max(SLOPE_MIN);
        Self { head_m: per_flow * flow, slope: exponent * per_flow }
    }
}

/// Of a link that is open, and that does not hold a pressure or a flow. That of a pump is negative.
pub(super) fn loss(options: &Options<'_>, link: &PressureLink<'_>, setting: Setting, flow: f64) -> Loss {
    let minor = |coefficient: f64| Loss::power(coefficient / (2.0 * GRAVITY_M_S2 * link.area_m2().powi(2)), 2.0, flow);
    match (&link.kind, setting) {
        (LinkKind::Pipe { length_m, roughness, .. }, _) => {
            let friction = friction(options, link, *length_m, *roughness, flow);
            if link.minor_loss == 0.0 {
                return friction;
            }
            let minor = minor(link.minor_loss);
            Loss { head_m: friction.head_m + minor.head_m, slope: friction.slope + minor.slope }
        }
        (LinkKind::Pump { curve, .. }, Setting::Value(speed)) => pump(curve, speed, flow),
        (LinkKind::Pump { curve, .. }, _) => pump(curve, 1.0, flow),
        (LinkKind::Emitter { coefficient, exponent }, _) => {
            Loss::power(coefficient.powf(-1.0 / exponent), 1.0 / exponent, flow)
        }
        (LinkKind::Valve(Valve::General(curve)), _) => {
            let (head_m, slope) = interpolate(curve, flow.abs());
            Loss { head_m: head_m.copysign(flow), slope: slope.max(SLOPE_MIN) }
        }
        (LinkKind::Valve(Valve::Throttle), Setting::Value(coefficient)) => minor(coefficient),
        (LinkKind::Valve(Valve::Positional(curve)), Setting::Value(percent)) => {
            let share = (interpolate(curve, percent).0 / 100.0).clamp(1e-6, 1.0);
            minor(link.minor_loss / share.powi(2))
        }
        (LinkKind::Valve(Valve::Breaking), Setting::Value(head_m)) if minor(link.minor_loss).head_m.abs() < head_m => {
            Loss { head_m, slope: SLOPE_MIN }
        }
        (LinkKind::Valve(_), _) => minor(link.minor_loss),
    }
}

/// The Hazen-Williams coefficient with which a pipe has the same friction at this flow.
pub(super) fn hazen_williams_coefficient(
    options: &Options<'_>,
    link: &PressureLink<'_>,
    roughness: f64,
    flow: f64,
) -> f64 {
    if options.formula == Formula::HazenWilliams {
        return roughness;
    }
    let length_m = 1_000.0;
    let flow = flow.abs().max(CONVERSION_MIN_M_S * link.area_m2());
    let head_m = friction(options, link, length_m, roughness, flow).head_m;
    flow * (hazen_williams_resistance(link, length_m, 1.0) / head_m).powf(1.0 / HAZEN_WILLIAMS_EXPONENT)
}

fn hazen_williams_resistance(link: &PressureLink<'_>, length_m: f64, coefficient: f64) -> f64 {
    10.667 * length_m / coefficient.powf(HAZEN_WILLIAMS_EXPONENT) / link.diameter_m.powf(4.871)
}

fn friction(options: &Options<'_>, link: &PressureLink<'_>, length_m: f64, roughness: f64, flow: f64) -> Loss {
    let diameter_m = link.diameter_m;
    match options.formula {
        Formula::HazenWilliams => {
            Loss::power(hazen_williams_resistance(link, length_m, roughness), HAZEN_WILLIAMS_EXPONENT, flow)
        }
        Formula::ChezyManning => Loss::power(10.24 * roughness.powi(2) * length_m / diameter_m.powf(5.333), 2.0, flow),
        Formula::DarcyWeisbach => {
            let resistance = length_m / diameter_m / (2.0 * GRAVITY_M_S2 * link.area_m2().powi(2));
            let reynolds_per_flow = diameter_m / link.area_m2() / options.viscosity_m2_s;
            let reynolds = flow.abs() * reynolds_per_flow;
            if reynolds <= LAMINAR_MAX {
                return Loss::power(resistance * 64.0 / reynolds_per_flow, 1.0, flow);
            }
            let swamee_jain =
                |reynolds: f64| 0.25 / (roughness / diameter_m / 3.7 + 5.74 / reynolds.powf(0.9)).log10().powi(2);
            let factor = if reynolds >= TURBULENT_MIN {
                swamee_jain(reynolds)
            } else {
                interpolate(&[(LAMINAR_MAX, 64.0 / LAMINAR_MAX), (TURBULENT_MIN, swamee_jain(TURBULENT_MIN))], reynolds)
                    .0
            };
            Loss::power(resistance * factor, 2.0, flow)
        }
    }
}

/// By the affinity laws, flow grows with the speed and head with its square.
fn pump(curve: &PumpCurve, speed: f64, flow: f64) -> Loss {
    let flow = flow / speed;
    let below = |shutoff_m: f64, drop: Loss| Loss { head_m: drop.head_m - shutoff_m, slope: drop.slope };
    let nominal = match curve {
        PumpCurve::ConstantPower(power) => {
            let flow = flow.max(FLOW_MIN_M3_S);
            Loss { head_m: -power / flow, slope: power / flow.powi(2) }
        }
        // EPANET fits a power function to one point, and to three that begin at no flow.
        PumpCurve::Points(points) => match points[..] {
            [(design, head_m)] => below(4.0 / 3.0 * head_m, Loss::power(head_m / 3.0 / design.powi(2), 2.0, flow)),
            [(0.0, shutoff_m), (flow_1, head_1), (flow_2, head_2)] => {
                let exponent = ((shutoff_m - head_2) / (shutoff_m - head_1)).ln() / (flow_2 / flow_1).ln();
                below(shutoff_m, Loss::power((shutoff_m - head_1) / flow_1.powf(exponent), exponent, flow))
            }
            _ => {
                let (head_m, slope) = interpolate(points, flow);
                Loss { head_m: -head_m, slope: -slope }
            }
        },
    };
    Loss { head_m: nominal.head_m * speed * speed, slope: (nominal.slope * speed).max(SLOPE_MIN) }
}
