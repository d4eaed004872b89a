//! Compares the solar inverters of a district with each other, and keeps a work order for each one that falls short.
//!
//! All of them have the same weather, so they are peers whatever their model. `generation` evaluates a single inverter.

use kvarter_control::kinds::work_order::{POWER_LOSS, Status};
use kvarter_control::kinds::{Solar, solar};
use kvarter_control::{Scope, Twin, mean, record_name};

use super::generation::{Generation, LOW};
use super::health::day_of;
use super::{Device, Maintenance};
use crate::work_orders::{closed_as, is_open, name_new_order, order_work_with_loss, withdraw_work};

/// The comparison needs this many inverters. If there are only two and they differ, either may have failed.
pub(super) const INVERTERS_MIN: usize = 3;
/// An inverter whose power is frozen below this is not at its limit, but produces nothing.
const CLIPPED_MIN_KW: f64 = 0.05;

/// `ended_day` is the day that has ended since the last run, if one has.
pub(super) fn compare(scope: &mut Scope<'_, Maintenance>, plants: &mut [Device<'_, Solar>], ended_day: Option<i64>) {
    let generations: Vec<_> = plants.iter().filter_map(|plant| plant.health.generation.as_ref()).collect();
    let has_peers = generations.len() >= INVERTERS_MIN;
    let reference_kwh = if has_peers { ended_day.and_then(|day| reference_kwh(&generations, day)) } else { None };
    for Device { twin, health, is_compared, .. } in plants {
        let Some(generation) = &mut health.generation else { continue };
        *is_compared = has_peers && twin.active_power().is_some();
        if generation.has_order() {
            match closed_as(scope, &generation.order) {
                Some(Status::Dismissed) => generation.dismiss_order(),
                Some(_) => generation.finish_order(),
                None => {}
            }
        }
        let had_order = generation.has_order();
        if let Some(day) = ended_day {
            generation.evaluate(day, reference_kwh);
        }
        if generation.has_order() && !had_order {
            name_order(scope, *twin, generation);
        }
        generation.excuse(excused_fraction(*twin, day_of(scope.now)));
        keep_order(scope, *twin, generation);
        if generation.has_order() {
            health.forget_usual_temperature();
        }
    }
}

/// The day's energy of an inverter whose share is 1, according to the peers that work.
///
/// A peer works unless it is low beside the best third. So two of three inverters may fail at once, while a few panels
/// that shed their snow early do not set the standard for a large roof.
fn reference_kwh(generations: &[&Generation], day: i64) -> Option<f64> {
    let is_first_day = generations.iter().all(|generation| generation.share().is_none());
    let estimate = |peer: &&Generation| Some(peer.peer_kwh(day)? / if is_first_day { 1.0 } else { peer.share()? });
    let mut estimates: Vec<f64> = generations.iter().filter_map(estimate).collect();
    if is_first_day {
        return mean(estimates.into_iter());
    }
    let peers = generations.iter().filter(|peer| peer.share().is_some() && !peer.has_order()).count();
    estimates.sort_by(|one, other| other.total_cmp(one));
    let standard = *estimates.get(peers.saturating_sub(1) / 3)?;
    mean(estimates.into_iter().filter(|estimate| *estimate >= LOW * standard))
}

/// The fraction of the inverter's energy that may be missing at present without a fault.
fn excused_fraction(inverter: Twin<'_, Solar>, today: i64) -> f64 {
    // The readings of an inverter that stays at its limit for hours are doubted as frozen, and add no energy.
    let is_clipped = inverter.active_power().is_none()
        && inverter.observed(solar::ACTIVE_POWER).is_some_and(|at| day_of(at) == today)
        && inverter.last_result(solar::ACTIVE_POWER).is_some_and(|power_kw| power_kw >= CLIPPED_MIN_KW);
    if is_clipped || inverter.is_out_of_service() {
        return 1.0;
    }
    let limits = [inverter.power_limit(), inverter.setting(solar::POWER_LIMIT)];
    1.0 - limits.into_iter().flatten().fold(100.0, f64::min) / 100.0
}

/// Each failure has a work order of its own, unless that of the last one is still open.
fn name_order(scope: &Scope<'_, Maintenance>, inverter: Twin<'_, Solar>, generation: &mut Generation) {
    if generation.order.is_empty() || !is_open(scope, &generation.order) {
        generation.orders += 1;
        let name = record_name(&format!("generation {} {}", inverter.stable_name(), generation.orders));
        generation.order = name_new_order(scope, &name);
    }
}

fn keep_order(scope: &mut Scope<'_, Maintenance>, inverter: Twin<'_, Solar>, generation: &Generation) {
    let order = &generation.order;
    if order.is_empty() {
        return;
    }
    let Some(loss) = generation.loss(inverter.name()) else { return withdraw_work(scope, order) };
    let power_kw = (1_000.0 * loss.power_kw).round() / 1_000.0;
    order_work_with_loss(scope, order, inverter, &loss.text, POWER_LOSS, Some(power_kw));
}

#[cfg(test)]
mod tests;
