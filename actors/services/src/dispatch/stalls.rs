//! Notices vehicles that keep reporting but do not serve their stops, so that other vehicles get these.
//!
//! Such a vehicle gets stops again after some hours, but stays a problem until it has served one.

use std::collections::BTreeMap;

use kvarter_control::kinds::fleet_vehicle::ServiceStatus;
use kvarter_control::kinds::tour::text;
use kvarter_control::{DeviceKey, Scope, Service};
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_routing::Action;

use super::{Crew, Roster};
use crate::names::first_few;

/// A crew that has served no stop for this long has stalled. No drive within a town and no break takes longer. Assumed.
const STALLED_AFTER_S: f64 = 2.0 * HOUR_S;
/// Without stops it cannot show that it works again, so it is tried again this long after its last progress.
const RETRY_AFTER_S: f64 = 6.0 * HOUR_S;

/// Not stored: after a failover the time counts anew.
#[derive(Default)]
pub(super) struct Stalls {
    /// By vehicle, since when it has had a stop to serve and has served none.
    due_since_s: BTreeMap<DeviceKey, f64>,
}

impl Stalls {
    /// Takes the crews that have stalled off duty, if another crew can take their stops. `failed` has the vehicles
    /// that have stalled at some time, and have served no stop since.
    pub(super) fn check(&mut self, roster: &mut Roster<'_>, failed: &mut Vec<DeviceKey>) {
        let is_idle = |crew: &Crew<'_>, key: &DeviceKey| crew.vehicle.key() == *key && crew.just_served.is_empty();
        failed.retain(|key| roster.crews.iter().any(|crew| is_idle(crew, key)));
        let before = std::mem::take(&mut self.due_since_s);
        let mut stalled = Vec::new();
        for crew in roster.crews.iter().filter(|crew| crew.is_on_duty && crew.just_served.is_empty()) {
            let key = crew.vehicle.key();
            let since_s = before.get(&key).copied().unwrap_or(roster.now_s);
            let waited_s = roster.now_s - since_s;
            let has_stalled = waited_s >= STALLED_AFTER_S;
            if has_due_stop(crew, roster.now_s) || (has_stalled && waited_s < RETRY_AFTER_S) {
                self.due_since_s.insert(key.clone(), since_s);
                stalled.extend(has_stalled.then_some(key));
            }
        }
        if roster.on_duty() > stalled.len() {
            for crew in roster.crews.iter_mut().filter(|crew| stalled.contains(&crew.vehicle.key())) {
                crew.is_on_duty = false;
            }
        }
        failed.extend(stalled);
        failed.sort();
        failed.dedup();
    }
}

/// `failed` is as in [`Stalls::check`].
pub(super) fn report<S: Service>(scope: &mut Scope<'_, S>, roster: &Roster<'_>, failed: &[DeviceKey]) {
    let has_failed = |crew: &&Crew<'_>| failed.contains(&crew.vehicle.key());
    let (stalled, others): (Vec<_>, Vec<_>) = roster.crews.iter().partition(has_failed);
    if stalled.is_empty() {
        return;
    }
    let names: Vec<&str> = stalled.iter().map(|crew| crew.vehicle.full_name()).collect();
    let outcome = if others.iter().any(|crew| crew.is_on_duty) { text::RELIEVED } else { text::NOT_RELIEVED };
    scope.report_problem(text::stalled(first_few(&names), outcome));
}

/// A parked vehicle that reports no shift may be waiting for the morning, so nothing is due for it.
fn has_due_stop(crew: &Crew<'_>, now_s: f64) -> bool {
    let is_at_work =
        crew.until_s.is_some() || crew.is_by_phone || crew.vehicle.service_status() == Some(ServiceStatus::OnRoute);
    is_at_work
        && crew.ahead.first().is_some_and(|stop| stop.action != Action::Wait && stop.not_before_s as f64 <= now_s)
}
