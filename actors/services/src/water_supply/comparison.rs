//! Estimates what the plan gains over level switches.
//!
//! Each tank has a counterpart with the same use and the learnt pumps. It has level switches while the service steers the
//! real tank, and follows the plan while the service only advises.

use kvarter_control::{Gain, HOUR_S, Mode, Scope};
use prost::Message;

use super::plan::Situation;
use super::tank::{Lift, Tank};
use super::{Pump, WaterSupply};
use crate::prices::electricity_saved;

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Counterpart {
    #[prost(bool, tag = "1")]
    has_switches: bool,
    /// How much more it holds than the real tank.
    #[prost(double, tag = "2")]
    extra_m3: f64,
    /// This and the following: of the period since the last decision.
    #[prost(uint32, tag = "3")]
    running: u32,
    #[prost(double, optional, tag = "4")]
    price: Option<f64>,
    #[prost(bool, tag = "5")]
    is_expensive: bool,
}

/// Since the last decision; `None` until the tank is learnt.
pub(super) fn gain(
    scope: &Scope<'_, WaterSupply>,
    real: Situation,
    tank: &mut Tank,
    pumps: &[Pump<'_>],
) -> Option<Gain> {
    if !tank.has_learnt() {
        return None;
    }
    let has_switches = scope.mode() == Mode::Automatic;
    let known = tank.counterpart.filter(|known| known.has_switches == has_switches);
    let hours = if known.is_some() { scope.elapsed.as_secs_f64() / HOUR_S } else { 0.0 };
    let before = known.unwrap_or_default();
    let lifts = tank.lifts(real.pumps);
    let learnt_pumps = lifts.len() - 1;
    let running = usize::try_from(before.running).ok()?.min(learnt_pumps);
    let measured = Lift::of(pumps);

    let extra_m3 = before.extra_m3 + (lifts[running].flow_m3_h - measured.flow_m3_h) * hours;
    let level = (real.level + 100.0 * extra_m3 / real.capacity_m3).clamp(0.0, 100.0);
    let extra_m3 = (level - real.level) / 100.0 * real.capacity_m3;
    let own = Situation { level, pumps: learnt_pumps, running, has_low_pressure: false, ..real };
    let next = if has_switches { switched_on(&own) } else { own.plan(tank).pumps() };
    let price = own.price_of(0);
    let is_expensive = price.is_some_and(|price| price > own.mean_price());
    tank.counterpart =
        Some(Counterpart { has_switches, extra_m3, running: u32::try_from(next).ok()?, price, is_expensive });

    let extra_kwh = (lifts[running].power_kw - measured.power_kw) * hours;
    let saved_kwh = if has_switches { extra_kwh } else { -extra_kwh };
    Some(Gain {
        amount: if before.is_expensive { saved_kwh } else { 0.0 },
        eur: before.price.map(|eur_per_mwh| saved_kwh * eur_per_mwh / 1_000.0),
        co2_kg: electricity_saved(scope, saved_kwh).co2_kg,
    })
}

/// How many pumps level switches run. They divide the band evenly: each pump stops where the one before it starts.
fn switched_on(situation: &Situation) -> usize {
    let band = situation.band;
    let step = band.width() / (situation.pumps + 1) as f64;
    let is_on = |index: &usize| {
        let stop = band.high - step * *index as f64;
        situation.level < if *index < situation.running { stop } else { stop - step }
    };
    (0..situation.pumps).filter(is_on).count()
}
