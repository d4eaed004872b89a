//! Whether a charger can be steered, and how much of the connection is reserved for one that cannot.

use std::time::Duration;

use kvarter_control::kinds::EvCharger;
use kvarter_control::kinds::charging::text;
use kvarter_control::kinds::ev_charger::{CHARGING_LIMIT, CHARGING_STATE, ChargingState, POWER_ACTIVE_IMPORT};
use kvarter_control::{Mode, Scope, Time, Twin, stored_times};
use prost::Message;

use super::{Charging, HEADROOM, Session, power_min_w};

/// A charger that has reported neither its state nor its power for this long may not get its limits either.
const SILENCE_MAX: Duration = Duration::from_mins(20);

/// A charger that does not react to its limit for this long is left out. A new limit may take five minutes to arrive.
const RESPONSE_MAX: Duration = Duration::from_mins(6);

/// A charger whose power is this old may not have received a cut. It reports every minute, and two reports may be lost.
const POWER_AGE_MAX: Duration = Duration::from_mins(3);

/// A charger limits the current, so its power may exceed the limit by this factor at a high voltage (EN 50160).
const VOLTAGE_TOLERANCE: f64 = 1.1;

/// What a paused charger and its car may draw, watts. Assumed.
const STANDBY_W: f64 = 200.0;

/// A limit is sent only if it differs from the reported one by more than its tolerance of 10 W, watts.
const RESEND_W: f64 = 20.0;

pub(super) enum Control {
    Steered,
    Unsteered {
        reserved_w: f64,
    },
    /// It ignores orders, but reports its power. It may begin to draw up to `limit_w` at any time.
    Disobedient {
        drawn_w: f64,
        limit_w: f64,
    },
}

/// A time in which a charger has drawn more than it was allowed to.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Excess {
    /// Microseconds since 1970.
    #[prost(sint64, tag = "1")]
    since_us: i64,
    /// The highest limit in that time.
    #[prost(double, tag = "2")]
    allowed_w: f64,
}

stored_times!(Excess { since_us: restart });

/// Leaves out a charger that is silent or ignores its limit. `safe_w` is its limit when it is released, and `left_w` the
/// power that is not reserved yet.
pub(super) fn check(
    scope: &mut Scope<'_, Charging>,
    charger: Twin<'_, EvCharger>,
    session: &mut Session,
    safe_w: f64,
    left_w: f64,
) -> Control {
    let power_w = charger.power_active_import().unwrap_or_default();
    let rating_w = charger.power_rating().unwrap_or(f64::INFINITY);
    let reserve = |limit_w: f64| Control::Unsteered { reserved_w: limit_w.min(rating_w).max(power_w) };
    let excess = track_excess(scope, charger, session, safe_w);
    if let Some(override_w) = charger.overridden(CHARGING_LIMIT) {
        // The others have the rest of the connection, so it must not draw more when the override ends.
        scope.set(charger, CHARGING_LIMIT, 0.0);
        return reserve(override_w);
    }
    // A charger that is out of reach keeps the limit that it has confirmed, or the power that it had.
    let kept_w = charger.charging_limit().unwrap_or(session.power_w);
    // After its release, a charger that was steered keeps its last limit for a while, and then gets its safe state.
    let in_force_w = charger.charging_state().and(charger.setting(CHARGING_LIMIT)).unwrap_or_default();
    let released_w = kept_w.max(in_force_w).max(safe_w);
    let limit_w = released_w.min(rating_w).max(power_w);
    if scope.is_released(charger) {
        return disobedient(charger, limit_w, scope.now);
    }
    if is_silent(charger, scope.now) {
        match charger.charging_state() {
            // Many chargers send nothing while no car wants power.
            None | Some(ChargingState::Idle | ChargingState::SuspendedEv) => {
                let ordered_w = probe(scope, charger, session, if safe_w <= left_w { safe_w } else { 0.0 });
                scope.set(charger, CHARGING_LIMIT, ordered_w);
                return reserve(kept_w.max(ordered_w));
            }
            // It is about to resume unseen.
            Some(_) if charger.limit_expires() == Some(true) => {}
            Some(ChargingState::SuspendedEvse) if !fails_to_resume(scope, charger, session) => return Control::Steered,
            Some(_) => {}
        }
        scope.leave_out(charger, text::SILENT_WITH_CAR);
        return reserve(released_w);
    }
    let Some(excess) = excess else { return Control::Steered };
    let measured = charger.observed(POWER_ACTIVE_IMPORT).unwrap_or_default();
    if measured.since(Time(excess.since_us)) >= RESPONSE_MAX {
        scope.leave_out(charger, text::EXCEEDS_LIMIT);
        return disobedient(charger, limit_w, scope.now);
    }
    let is_limit_older = charger.observed(CHARGING_LIMIT).is_some_and(|confirmed| confirmed <= measured);
    if is_limit_older && exceeds(power_w, kept_w) {
        scope.set(charger, CHARGING_LIMIT, excess.allowed_w);
        return reserve(excess.allowed_w);
    }
    if scope.now.since(measured) >= POWER_AGE_MAX && exceeds(kept_w, excess.allowed_w) {
        scope.set(charger, CHARGING_LIMIT, excess.allowed_w);
        return reserve(kept_w);
    }
    // Its new limit may still be on the way.
    Control::Steered
}

/// What a released charger draws can be relied on only while it reports it, and while no car is about to start.
fn disobedient(charger: Twin<'_, EvCharger>, limit_w: f64, now: Time) -> Control {
    let is_current = charger.observed(POWER_ACTIVE_IMPORT).is_some_and(|measured| now.since(measured) < POWER_AGE_MAX);
    let (true, Some(power_w)) = (is_current, charger.power_active_import()) else {
        return Control::Unsteered { reserved_w: limit_w };
    };
    let is_steady = match charger.charging_state() {
        Some(ChargingState::Idle | ChargingState::SuspendedEv) => true,
        Some(ChargingState::Charging) => power_w > STANDBY_W,
        _ => false,
    };
    if !is_steady {
        return Control::Unsteered { reserved_w: limit_w };
    }
    Control::Disobedient { drawn_w: limit_w.min(HEADROOM * power_w), limit_w }
}

pub(super) fn has_car(charger: Twin<'_, EvCharger>) -> bool {
    charger.charging_state().is_some_and(|state| state != ChargingState::Idle)
}

pub(super) fn is_silent(charger: Twin<'_, EvCharger>, now: Time) -> bool {
    last_report(charger).is_none_or(|latest| now.since(latest) > SILENCE_MAX)
}

fn last_report(charger: Twin<'_, EvCharger>) -> Option<Time> {
    charger.observed(CHARGING_STATE).max(charger.observed(POWER_ACTIVE_IMPORT))
}

/// The limit of a free charger that is silent. One that confirms a new limit will also report a car, and pauses until
/// then. One that does not gets its safe state, with which a car can charge unseen.
fn probe(scope: &mut Scope<'_, Charging>, charger: Twin<'_, EvCharger>, session: &mut Session, safe_w: f64) -> f64 {
    let Some(kept_w) = charger.charging_limit() else { return 0.0 };
    let last_probe = session.probed_us.map(Time).filter(|probed| Some(*probed) > last_report(charger));
    let has_answered = last_probe.is_some() && charger.observed(CHARGING_LIMIT) > last_probe;
    if kept_w == 0.0 && (has_answered || safe_w == 0.0) {
        return 0.0;
    }
    let probed = if has_answered { scope.now } else { last_probe.unwrap_or(scope.now) };
    session.probed_us = Some(probed.0);
    if scope.mode() == Mode::Automatic && scope.now.since(probed) >= RESPONSE_MAX {
        scope.fall_back(charger, text::SILENT);
        if (kept_w - safe_w).abs() >= RESEND_W {
            return safe_w;
        }
        // It may have paused without confirming it, so it must be sent a limit that it has not reported.
        return if kept_w - RESEND_W >= power_min_w(charger) { kept_w - RESEND_W } else { kept_w + RESEND_W };
    }
    // Only a limit that differs has to be confirmed.
    if kept_w > 0.0 { 0.0 } else { safe_w }
}

/// Whether a paused charger stays silent although it was given power. Until then it has nothing to report.
fn fails_to_resume(scope: &Scope<'_, Charging>, charger: Twin<'_, EvCharger>, session: &mut Session) -> bool {
    let unanswered = session.resumed_us.map(Time).filter(|resumed| Some(*resumed) > last_report(charger));
    let resumed = match charger.ordered(CHARGING_LIMIT) {
        Some(0.0) => None,
        Some(_) => unanswered.or(Some(scope.now)),
        None => unanswered,
    };
    session.resumed_us = resumed.map(|resumed| resumed.0);
    resumed.is_some_and(|resumed| scope.now.since(resumed) >= RESPONSE_MAX)
}

fn exceeds(power_w: f64, limit_w: f64) -> bool {
    power_w > VOLTAGE_TOLERANCE * limit_w + STANDBY_W
}

/// Updates and returns the charger's stored excess.
fn track_excess(
    scope: &Scope<'_, Charging>,
    charger: Twin<'_, EvCharger>,
    session: &mut Session,
    safe_w: f64,
) -> Option<Excess> {
    let limit_w = charger.overridden(CHARGING_LIMIT).or(charger.ordered(CHARGING_LIMIT));
    let mut excess = session.excess.unwrap_or(Excess { since_us: scope.now.0, allowed_w: limit_w.unwrap_or(safe_w) });
    // A higher safe state does not end an excess: a slow car would stay below it without obeying.
    excess.allowed_w = excess.allowed_w.max(limit_w.unwrap_or_default());
    let power_w = charger.power_active_import().unwrap_or_default();
    let is_excessive = scope.mode() == Mode::Automatic && exceeds(power_w, excess.allowed_w);
    session.excess = is_excessive.then_some(excess);
    session.excess
}
