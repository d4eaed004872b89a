//! The limits that chargers have when they are released or the service is gone. Together they fit the connection
//! without solar power.

use kvarter_control::kinds::EvCharger;
use kvarter_control::kinds::ev_charger::CHARGING_LIMIT;
use kvarter_control::{Scope, Twin};

use super::charger::{has_car, is_silent};
use super::{Charging, THREE_PHASES_MIN_W, power_min_w};

/// Chargers get power in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// Its car depends on the safe state now.
    InUse,
    Standby,
    NeverReported,
}

/// Sets the safe state of each charger, and returns the chargers with it, watts. A limit below the lowest charging power
/// is of no use, so as many as fit get that power, and the others pause.
pub(super) fn divide<'a>(
    scope: &mut Scope<'a, Charging>,
    chargers: &[Twin<'a, EvCharger>],
    connection_w: f64,
) -> Vec<(Twin<'a, EvCharger>, f64)> {
    let fixed_w = |charger: Twin<'_, EvCharger>| charger.overridden(CHARGING_LIMIT).or_else(|| excluded_w(charger));
    let taken_w: f64 = chargers.iter().copied().filter_map(fixed_w).sum();
    let mut left_w = connection_w - taken_w;
    let mut shares: Vec<_> = chargers.iter().map(|charger| (*charger, excluded_w(*charger).unwrap_or(0.0))).collect();
    let mut ranked: Vec<_> = shares.iter_mut().collect();
    ranked.retain(|(charger, _)| fixed_w(*charger).is_none());
    ranked.sort_by_key(|(charger, _)| rank(scope, *charger));
    let mut supplied = Vec::new();
    for (charger, share_w) in ranked {
        if power_min_w(*charger) <= left_w {
            *share_w = power_min_w(*charger);
            left_w -= *share_w;
            supplied.push((*charger, share_w));
        }
    }
    let extra_w = (left_w / supplied.len().max(1) as f64).floor();
    for (charger, share_w) in supplied {
        let useful_w = THREE_PHASES_MIN_W.min(charger.power_rating().unwrap_or(f64::INFINITY));
        *share_w = share_w.max(useful_w.min(*share_w + extra_w));
    }
    for (charger, share_w) in shares.iter().copied() {
        scope.set_safe_state(charger, CHARGING_LIMIT, share_w);
    }
    shares
}

/// The limit of a charger that is out of service or exempt, which this service cannot change.
fn excluded_w(charger: Twin<'_, EvCharger>) -> Option<f64> {
    if charger.is_excluded() { charger.setting(CHARGING_LIMIT) } else { None }
}

fn rank(scope: &Scope<'_, Charging>, charger: Twin<'_, EvCharger>) -> Rank {
    if has_car(charger) && (scope.is_released(charger) || is_silent(charger, scope.now)) {
        Rank::InUse
    } else if charger.charging_state().is_some() || charger.power_active_import().is_some() {
        Rank::Standby
    } else {
        Rank::NeverReported
    }
}
