//! The power of lamps by the meter of the cabinet that feeds them.
//!
//! A reading with the lamps at one level is a point of the cabinet's curve. A reading with different levels is not,
//! since the brighter lamps are often the larger ones. It shows which share of the curve each lamp has.

use kvarter_control::kinds::{Cabinet, Luminaire, cabinet, lighting};
use kvarter_control::{Scope, Service as _, Twin, mean};

use super::power::{Curve, LEVEL_MARGIN, is_since_level, rating_w, store, stored};
use super::{Lighting, own_minimum};

/// Lamps count as being at one level if this fraction of them is. Of fifty, one is often late or set by a person.
const COMMON_MIN: f64 = 0.9;

/// Shares stay while they explain a reading within this fraction, the accuracy of a meter of class 1.
const ERROR_MAX: f64 = 0.01;

/// Learns from the meter if it `may_learn`. Returns the cabinet's curve and each lamp's share of it, or `None` while
/// the readings do not determine them.
pub(super) fn learn(
    scope: &mut Scope<'_, Lighting>,
    cabinet: Twin<'_, Cabinet>,
    lamps: &[Twin<'_, Luminaire>],
    may_learn: bool,
) -> Option<(Curve, Vec<f64>)> {
    let mut curve = stored(scope, cabinet);
    if may_learn && let Some((levels, watts)) = reading(scope, cabinet, lamps) {
        observe(scope, &mut curve, lamps, &levels, watts);
        store(scope, cabinet, curve);
    }
    let floor = scope.setting(lighting::MINIMUM_LEVEL).unwrap_or_default();
    let of_others = scope.setting(lighting::OTHER_LAMPS_MINIMUM).unwrap_or(100.0);
    let minima: Vec<f64> = lamps.iter().map(|lamp| own_minimum(*lamp).unwrap_or(of_others).max(floor)).collect();
    // Equal shares give the right sum only for lamps that are dimmed alike.
    let equal = || common_level(&minima).map(|_| equal_shares(lamps));
    let shares = learned_shares(scope, lamps).or_else(|| rated_shares(lamps)).or_else(equal)?;
    curve.has_swing().then_some((curve, shares))
}

/// Changes the curve, or stores shares that apply from the next decision on.
fn observe(
    scope: &mut Scope<'_, Lighting>,
    curve: &mut Curve,
    lamps: &[Twin<'_, Luminaire>],
    levels: &[f64],
    watts: f64,
) {
    let mean_level = mean(levels.iter().copied()).unwrap_or_default();
    curve.is_unlit = curve.is_too_low(mean_level, watts);
    // Weak full light is learnt even so. Beside a wrong reading of it, all right ones would look unlit for ever.
    let is_full = common_level(levels).is_some_and(|level| level >= 100.0 - LEVEL_MARGIN);
    if curve.is_unlit && (!is_full || curve.is_as_off(watts)) {
        return;
    }
    let learned = learned_shares(scope, lamps);
    let assumed = rated_shares(lamps).unwrap_or_else(|| equal_shares(lamps));
    let shares = learned.as_ref().unwrap_or(&assumed);
    let by_level_w: Vec<f64> = levels.iter().map(|level| curve.watts(*level)).collect();
    let error_w = watts - weighted_sum(shares, &by_level_w);
    if let Some(level) = common_level(levels) {
        // The curve corrects for the few lamps at other levels. At full light, a late report would then add a gain.
        let is_corrected = curve.has_swing() && level < 100.0 - LEVEL_MARGIN;
        curve.observe(level, if is_corrected { (curve.watts(level) + error_w).max(0.0) } else { watts });
        return;
    }
    let is_explained = learned.is_some() && error_w.abs() <= ERROR_MAX * watts;
    if is_explained || !curve.has_swing() {
        return;
    }
    let Some(shares) = fit(shares, &by_level_w, watts).or_else(|| fit(&assumed, &by_level_w, watts)) else { return };
    for (lamp, share) in lamps.iter().copied().zip(shares) {
        let mut own = stored(scope, lamp);
        own.share = Some(share);
        store(scope, lamp, own);
    }
}

/// The lamps' levels, and the cabinet's power at these levels in watts.
fn reading(
    scope: &Scope<'_, Lighting>,
    cabinet: Twin<'_, Cabinet>,
    lamps: &[Twin<'_, Luminaire>],
) -> Option<(Vec<f64>, f64)> {
    let levels: Option<Vec<f64>> = lamps.iter().map(|lamp| lamp.dimming_level()).collect();
    let watts = 1_000.0 * cabinet.total_active_power()?;
    let observed = cabinet.observed(cabinet::TOTAL_ACTIVE_POWER)?;
    // Lamps repeat their levels at other times than the cabinet reports, so a new reading counts, too.
    let is_new = scope.now.since(observed) < Lighting::PERIOD;
    let is_settled = lamps.iter().all(|lamp| is_since_level(Some(observed), *lamp));
    (is_new || is_settled).then_some((levels?, watts))
}

/// The level that nearly all lamps have.
fn common_level(levels: &[f64]) -> Option<f64> {
    let mut sorted = levels.to_vec();
    sorted.sort_by(f64::total_cmp);
    let middle = *sorted.get(sorted.len() / 2)?;
    let count = levels.iter().filter(|level| (*level - middle).abs() <= LEVEL_MARGIN).count();
    (count as f64 >= COMMON_MIN * levels.len() as f64).then_some(middle)
}

/// The least change of `shares` after which they explain `watts`, and still add up to 1. `by_level_w` has the cabinet's
/// curve at each lamp's level. `None`: a lamp would draw nothing, so the reading does not belong to these levels.
fn fit(shares: &[f64], by_level_w: &[f64], watts: f64) -> Option<Vec<f64>> {
    let mean_w = weighted_sum(shares, by_level_w);
    let squares: Vec<f64> = by_level_w.iter().map(|own_w| (own_w - mean_w).powi(2)).collect();
    let per_w = (watts - mean_w) / weighted_sum(shares, &squares);
    let scale = |(share, own_w): (&f64, &f64)| share * (1.0 + per_w * (own_w - mean_w));
    let fitted: Vec<f64> = shares.iter().zip(by_level_w).map(scale).collect();
    fitted.iter().all(|share| share.is_normal() && *share > 0.0).then_some(fitted)
}

fn weighted_sum(shares: &[f64], values: &[f64]) -> f64 {
    shares.iter().zip(values).map(|(share, value)| share * value).sum()
}

fn learned_shares(scope: &Scope<'_, Lighting>, lamps: &[Twin<'_, Luminaire>]) -> Option<Vec<f64>> {
    in_proportion(lamps.iter().map(|lamp| stored(scope, *lamp).share))
}

fn rated_shares(lamps: &[Twin<'_, Luminaire>]) -> Option<Vec<f64>> {
    in_proportion(lamps.iter().map(|lamp| rating_w(*lamp)))
}

fn equal_shares(lamps: &[Twin<'_, Luminaire>]) -> Vec<f64> {
    vec![1.0 / lamps.len() as f64; lamps.len()]
}

/// `None` if a weight is missing.
fn in_proportion(weights: impl Iterator<Item = Option<f64>>) -> Option<Vec<f64>> {
    let weights: Vec<f64> = weights.collect::<Option<_>>()?;
    let total: f64 = weights.iter().sum();
    Some(weights.into_iter().map(|weight| weight / total).collect())
}
