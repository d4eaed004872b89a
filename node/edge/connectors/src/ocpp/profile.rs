//! Expresses an outlet's charging limits (its allowance) as OCPP charging profiles, in each of the forms that a station
//! may accept. Pure.
//!
//! The best form stacks two `TxDefaultProfile`s: the current limits, which expire, on top of the safe state, which does
//! not. The station then behaves correctly without the connector, both in the running transaction and in the next one.

use jiff::{SignedDuration, Timestamp};
use kvarter_kit::json_number;
use serde_json::{Value as Json, json};

use super::allowance::{Allowance, LOWEST_A, VOLTS};
use super::call::{CentralCall, time};
use super::clock;
use super::frame::OcppVersion;

/// The base for the ids of `TxProfile`s. It is above the ids of all `TxDefaultProfile`s.
const TRANSACTION_IDS: u32 = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, serde::Serialize)]
pub(super) enum RateUnit {
    #[serde(rename = "A")]
    Amperes,
    #[serde(rename = "W")]
    Watts,
}

/// One way to express charging limits as OCPP profiles. Stations differ in which forms they accept.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct ProfileForm {
    pub(super) unit: RateUnit,
    pub(super) stack: Stack,
    /// Whether the limit is sent as a `TxProfile`, which ends with the running transaction.
    pub(super) is_of_transaction: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Stack {
    /// The limit is stacked on a profile with the fallback limit (the safe state). That profile has relative times, so
    /// it needs no clock and also works after a power cut.
    OnRelative,
    OnAbsolute,
    /// A single profile, whose last period has the fallback limit (the safe state).
    Flat,
    /// Two stacked OCPP profiles of the kind `Relative`. Their periods restart with each transaction, so only `validTo`
    /// can end the charging limit.
    Relative,
    /// One OCPP profile of the kind `Relative` with the charging limit. The limit lasts until the connector ends it.
    RelativeFlat,
}

/// The charging profiles that an outlet can have at once: a lower and an upper `TxDefaultProfile`, and a `TxProfile`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Slot {
    Lower,
    Upper,
    Transaction,
}

/// The outlet that profiles are built for, and its circumstances.
pub(super) struct Recipient {
    pub(super) version: OcppVersion,
    pub(super) outlet: u32,
    /// The id of the running transaction.
    pub(super) transaction: Option<String>,
    pub(super) now: Timestamp,
    /// How far the station's clock is ahead.
    pub(super) clock_lead: SignedDuration,
}

pub(super) struct Profiles {
    pub(super) safe: Option<CentralCall>,
    pub(super) limit: CentralCall,
}

impl ProfileForm {
    /// Returns the ways to express a limit as charging profiles that a station with these settings may accept, best
    /// first. Watts are preferred where supported, because they need no assumed voltage.
    pub(super) fn candidates(units: Option<&str>, stack_level_max: Option<&str>) -> Vec<Self> {
        let units = match units.unwrap_or_default() {
            "" => vec![RateUnit::Amperes, RateUnit::Watts],
            // The setting says "Power" or "W" if watts are supported, and "Current" or "A" otherwise.
            stated if stated.contains(['w', 'W']) => vec![RateUnit::Watts, RateUnit::Amperes],
            // Never try watts here: a station that misread them as amperes would confirm the limit and in effect have
            // none.
            _ => vec![RateUnit::Amperes],
        };
        let stacks = [Stack::OnRelative, Stack::OnAbsolute, Stack::Flat, Stack::Relative, Stack::RelativeFlat];
        let mut forms = Vec::new();
        for unit in units {
            forms.extend(stacks.map(|stack| Self { unit, stack, is_of_transaction: false }));
            forms.extend([Stack::Flat, Stack::RelativeFlat].map(|stack| Self { unit, stack, is_of_transaction: true }));
        }
        forms.retain(|form| stack_level_max != Some("0") || !form.is_stacked());
        forms
    }

    pub(super) fn is_stacked(self) -> bool {
        !matches!(self.stack, Stack::Flat | Stack::RelativeFlat)
    }

    /// Given that a station accepts this form of charging profile, returns the form that it most likely accepts for a
    /// `TxProfile`, which limits only the running transaction.
    pub(super) fn for_transaction(self) -> Self {
        let is_relative = matches!(self.stack, Stack::Relative | Stack::RelativeFlat);
        Self { stack: if is_relative { Stack::RelativeFlat } else { Stack::Flat }, is_of_transaction: true, ..self }
    }
}

impl RateUnit {
    /// Converts a power to this unit, rounded down to whole watts or to tenths of an ampere per phase.
    pub(super) fn rate(self, power_w: f64, phases: u8) -> f64 {
        let current_a = (power_w * 10.0 / (VOLTS * f64::from(phases))).floor() / 10.0;
        match self {
            Self::Watts => power_w.floor(),
            Self::Amperes if current_a < LOWEST_A => 0.0,
            Self::Amperes => current_a,
        }
    }
}

impl Recipient {
    /// Builds the OCPP charging profiles for an outlet's limits. Returns `None` if there is no limit.
    pub(super) fn profiles(&self, allowance: &Allowance, form: ProfileForm) -> Option<Profiles> {
        let allowance = allowance.clone().leased_at(self.now).at(self.now);
        let first = *allowance.holds.first()?;
        // Start the schedule in the past, so that it also applies if the station's clock is slightly behind or has just
        // been corrected.
        let start = self.by_station_clock(self.now).min(self.now) - clock::TOLERANCE;
        let after_start_s = |time: Timestamp| self.by_station_clock(time).as_second() - start.as_second();
        let period = |start_s: i64, power_w| {
            let limit = json_number(form.unit.rate(power_w, allowance.phases));
            let mut period = json!({ "startPeriod": start_s, "limit": limit });
            // Without `numberPhases`, a station assumes three phases.
            if allowance.phases == 1 {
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
        let mut periods = Vec::new();
        let mut end = None;
        for hold in &allowance.holds {
            periods.push(period(end.map_or(0, after_start_s), hold.limit_w));
            end = hold.until;
        }
        if let (Stack::Flat, Some(last), Some(safe_w)) = (form.stack, end, allowance.safe_w) {
            periods.push(period(after_start_s(last), safe_w));
            end = None;
        }
        let (mut schedule, valid_to) = match form.stack {
            Stack::RelativeFlat => (relative(&periods[..1]), None),
            Stack::Relative => (relative(&periods[..1]), first.until),
            Stack::OnRelative if first.until.is_none() => (relative(&periods), None),
            Stack::OnRelative | Stack::OnAbsolute | Stack::Flat => (absolute(&periods), end),
        };
        if let Some(end) = valid_to.filter(|_| form.stack != Stack::Relative) {
            schedule["duration"] = after_start_s(end).into();
        }
        let safe = match (form.stack, allowance.safe_w) {
            (Stack::OnRelative | Stack::Relative, Some(safe_w)) => Some(relative(&[period(0, safe_w)])),
            (Stack::OnAbsolute, Some(safe_w)) => Some(absolute(&[period(0, safe_w)])),
            _ => None,
        };
        let slot = match (form.is_of_transaction, form.is_stacked()) {
            (true, _) => Slot::Transaction,
            (false, true) => Slot::Upper,
            (false, false) => Slot::Lower,
        };
        let safe = safe.map(|schedule| self.set(Slot::Lower, schedule, None));
        Some(Profiles { safe, limit: self.set(slot, schedule, valid_to) })
    }

    pub(super) fn clear(&self, slot: Slot) -> CentralCall {
        let field = if self.version == OcppVersion::V16 { "id" } else { "chargingProfileId" };
        ("ClearChargingProfile", json!({ field: self.profile_id(slot) }))
    }

    fn by_station_clock(&self, time: Timestamp) -> Timestamp {
        time.checked_add(self.clock_lead).unwrap_or(time)
    }

    /// Returns the fixed profile id of a slot, so that a new profile replaces the previous one in that slot.
    fn profile_id(&self, slot: Slot) -> u32 {
        match slot {
            Slot::Lower => 2 * self.outlet - 1,
            Slot::Upper => 2 * self.outlet,
            Slot::Transaction => TRANSACTION_IDS + self.outlet,
        }
    }

    fn set(&self, slot: Slot, mut schedule: Json, end: Option<Timestamp>) -> CentralCall {
        let id = self.profile_id(slot);
        let kind = if schedule["startSchedule"].is_null() { "Relative" } else { "Absolute" };
        let purpose = if slot == Slot::Transaction { "TxProfile" } else { "TxDefaultProfile" };
        let level = u32::from(slot == Slot::Upper);
        let mut profile =
            json!({ "stackLevel": level, "chargingProfilePurpose": purpose, "chargingProfileKind": kind });
        if let Some(end) = end {
            profile["validTo"] = time(self.by_station_clock(end)).into();
        }
        if let (Slot::Transaction, Some(id)) = (slot, &self.transaction) {
            profile["transactionId"] = match (self.version, id.parse::<i32>()) {
                (OcppVersion::V16, Ok(number)) => number.into(),
                _ => id.as_str().into(),
            };
        }
        let payload = match self.version {
            OcppVersion::V16 => {
                profile["chargingProfileId"] = id.into();
                profile["chargingSchedule"] = schedule;
                json!({ "connectorId": self.outlet, "csChargingProfiles": profile })
            }
            OcppVersion::V201 => {
                schedule["id"] = id.into();
                profile["id"] = id.into();
                profile["chargingSchedule"] = json!([schedule]);
                json!({ "evseId": self.outlet, "chargingProfile": profile })
            }
        };
        ("SetChargingProfile", payload)
    }
}
