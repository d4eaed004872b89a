//! The two charging profiles of an outlet: its limit, which ends, above its safe state, which does not. Pure.
//!
//! Both are `TxDefaultProfile`s, so that they hold for the running transaction and for the next one.

use std::time::SystemTime;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{DesiredValue, Priority, Twin, Value};
use serde_json::{Value as Json, json};

use super::call::{CentralCall, time};
use super::frame::OcppVersion;
use crate::values::json_number;

pub(super) const LIMIT: &str = "chargingLimit";
/// A limit is sent again after this time.
pub(super) const RENEWAL: SignedDuration = SignedDuration::from_mins(5);
/// For how long a limit above the safe state holds.
const HIGH_VALIDITY: SignedDuration = SignedDuration::from_mins(15);
/// For a lower one. When Kvarter is gone, all outlets have fallen to their safe states before any rises to it.
const LOW_VALIDITY: SignedDuration = SignedDuration::from_mins(30);
/// A schedule starts this much earlier, so that it holds at once at a station whose clock is behind.
const CLOCK_LAG: SignedDuration = SignedDuration::from_mins(5);
/// Between a phase and the neutral conductor (EN 50160).
const VOLTS: f64 = 230.0;
/// A car cannot be offered less (IEC 61851).
const LOWEST_A: f64 = 6.0;
/// 32 A on one phase.
const ONE_PHASE_W: f64 = 7_400.0;

#[derive(Clone, Copy, Debug, PartialEq, serde::Serialize)]
pub(super) enum RateUnit {
    #[serde(rename = "A")]
    Amperes,
    #[serde(rename = "W")]
    Watts,
}

/// One way to write profiles.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct ProfileForm {
    pub(super) unit: RateUnit,
    pub(super) stack: Stack,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Stack {
    /// The safe state needs no clock, so it holds after a power cut, too.
    OnRelative,
    OnAbsolute,
    /// One profile, whose second period is the safe state.
    Flat,
}

/// What an outlet may draw.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Allowance {
    pub(super) limit_w: f64,
    /// When the limit's hold ends.
    pub(super) until: Option<Timestamp>,
    pub(super) safe_w: f64,
    pub(super) phases: u8,
}

impl ProfileForm {
    /// Those that a station with these settings may accept, the best first. Watts need no assumed voltage.
    pub(super) fn candidates(units: Option<&str>, stack_level_max: Option<&str>) -> Vec<Self> {
        let units = match units.unwrap_or_default() {
            "" => vec![RateUnit::Amperes, RateUnit::Watts],
            // "Power" or "W", as against "Current" or "A".
            stated if stated.contains(['w', 'W']) => vec![RateUnit::Watts, RateUnit::Amperes],
            // If it took watts for amperes, it would confirm a limit and have none.
            _ => vec![RateUnit::Amperes],
        };
        let stacks: &[Stack] = match stack_level_max {
            Some("0") => &[Stack::Flat],
            _ => &[Stack::OnRelative, Stack::OnAbsolute, Stack::Flat],
        };
        units.into_iter().flat_map(|unit| stacks.iter().map(move |stack| Self { unit, stack: *stack })).collect()
    }
}

impl Allowance {
    /// `None`: nothing limits the outlet. `kind_safe_w` is for an outlet without a safe state of its own.
    pub(super) fn desired_by(twin: &Twin, kind_safe_w: f64) -> Option<Self> {
        let desired = twin.desired.iter().find(|desired| desired.attribute == LIMIT)?;
        let until = desired.until_time.and_then(|until| Timestamp::try_from(SystemTime::try_from(until).ok()?).ok());
        Some(Self { until, ..Self::with_limit(watts(desired)?, twin, kind_safe_w) })
    }

    pub(super) fn with_limit(limit_w: f64, twin: &Twin, kind_safe_w: f64) -> Self {
        let is_safe_state =
            |it: &&DesiredValue| it.attribute == LIMIT && it.priority() == Priority::Default && it.until_time.is_none();
        let own_safe_w = twin.desired.iter().chain(&twin.outranked).find(is_safe_state).and_then(watts);
        let property = |name| twin.value(name).and_then(Value::number);
        // Three phases are the safe guess: they give the lower current.
        let has_one_phase = property("powerRating").is_some_and(|rating_w| rating_w <= ONE_PHASE_W)
            && property("powerMin").is_none_or(|lowest_w| lowest_w < 2.0 * LOWEST_A * VOLTS);
        let safe_w = own_safe_w.unwrap_or(kind_safe_w.min(limit_w));
        Self { limit_w, until: None, safe_w, phases: if has_one_phase { 1 } else { 3 } }
    }

    /// Rounded down to whole watts, or to tenths of an ampere on each phase.
    pub(super) fn rate(&self, power_w: f64, unit: RateUnit) -> f64 {
        let current_a = (power_w * 10.0 / (VOLTS * f64::from(self.phases))).floor() / 10.0;
        match unit {
            RateUnit::Watts => power_w.floor(),
            RateUnit::Amperes if current_a < LOWEST_A => 0.0,
            RateUnit::Amperes => current_a,
        }
    }

    pub(super) fn end(&self, now: Timestamp) -> Timestamp {
        let validity = if self.limit_w > self.safe_w { HIGH_VALIDITY } else { LOW_VALIDITY };
        self.until.unwrap_or(Timestamp::MAX).clamp(now, now + validity)
    }

    /// The calls that set it, lowest stack level first. The last one has the limit.
    pub(super) fn calls(
        &self,
        version: OcppVersion,
        outlet: u32,
        form: ProfileForm,
        now: Timestamp,
    ) -> Vec<CentralCall> {
        let start = now - CLOCK_LAG;
        let end = self.end(now);
        let duration_s = end.as_second() - start.as_second();
        let period = |start_s: i64, power_w| {
            let mut period = json!({ "startPeriod": start_s, "limit": json_number(self.rate(power_w, form.unit)) });
            // Without it, a station assumes three.
            if self.phases == 1 {
                period["numberPhases"] = 1.into();
            }
            period
        };
        let relative = |periods: &[Json]| json!({ "chargingRateUnit": form.unit, "chargingSchedulePeriod": periods });
        let absolute = |periods: &[Json]| {
            let mut schedule = relative(periods);
            schedule["startSchedule"] = time(start).into();
            schedule
        };
        let lowest = match form.stack {
            Stack::OnRelative => relative(&[period(0, self.safe_w)]),
            Stack::OnAbsolute => absolute(&[period(0, self.safe_w)]),
            Stack::Flat => absolute(&[period(0, self.limit_w), period(duration_s, self.safe_w)]),
        };
        let mut calls = vec![set(version, outlet, 0, lowest, None)];
        if form.stack != Stack::Flat {
            let mut limit = absolute(&[period(0, self.limit_w)]);
            limit["duration"] = duration_s.into();
            calls.push(set(version, outlet, 1, limit, Some(end)));
        }
        calls
    }
}

fn watts(desired: &DesiredValue) -> Option<f64> {
    desired.value.as_ref()?.number()
}

/// A profile replaces the one with its id.
fn profile_id(outlet: u32, level: u32) -> u32 {
    2 * outlet + level - 1
}

fn set(version: OcppVersion, outlet: u32, level: u32, mut schedule: Json, end: Option<Timestamp>) -> CentralCall {
    let id = profile_id(outlet, level);
    let kind = if schedule["startSchedule"].is_null() { "Relative" } else { "Absolute" };
    let mut profile =
        json!({ "stackLevel": level, "chargingProfilePurpose": "TxDefaultProfile", "chargingProfileKind": kind });
    if let Some(end) = end {
        profile["validTo"] = time(end).into();
    }
    let payload = match version {
        OcppVersion::V16 => {
            profile["chargingProfileId"] = id.into();
            profile["chargingSchedule"] = schedule;
            json!({ "connectorId": outlet, "csChargingProfiles": profile })
        }
        OcppVersion::V201 => {
            schedule["id"] = id.into();
            profile["id"] = id.into();
            profile["chargingSchedule"] = json!([schedule]);
            json!({ "evseId": outlet, "chargingProfile": profile })
        }
    };
    ("SetChargingProfile", payload)
}

pub(super) fn clear(version: OcppVersion, outlet: u32, level: u32) -> CentralCall {
    let field = if version == OcppVersion::V16 { "id" } else { "chargingProfileId" };
    ("ClearChargingProfile", json!({ field: profile_id(outlet, level) }))
}
