//! What a scan needs to know about renames and moves, so that the alarms of a device continue.
//!
//! A request names devices as their alarms last did. The shard reports the names that are outdated, and
//! [`super::survey`] asks again with the present ones.

use std::collections::HashMap;

use kvarter_cluster::Timestamp;
use kvarter_conventions::DeviceId;
use kvarter_conventions::time::{DAY_US, MINUTE_US, SECOND_US};

use super::references;
use super::rules::KindRules;
use crate::DeviceNumber;
use crate::kind::{AlarmRule, Trigger};
use crate::message::{ActiveAlarm, Departure, OutdatedName};
use crate::twins::doubts::is_derived_by_service;
use crate::twins::state::{ShardState, TwinRef};

/// The shards answer one survey within this time of each other. A device that moves meanwhile may be in two answers, or
/// in none.
pub(super) const SURVEY_MAX_US: i64 = 15 * SECOND_US;

/// For this long after a move, a service's values do not end an alarm, since the service has too few readings.
const RELEARNING_MIN_US: i64 = 15 * MINUTE_US;
/// For this long after a move, an alarm waits for a derived value that is missing.
const RELEARNING_MAX_US: i64 = DAY_US;

/// The active alarms that devices are members of: the cause of each, by its rule and the member's name.
pub(super) struct Memberships<'a>(HashMap<(&'a str, &'a str), &'a str>);

impl<'a> Memberships<'a> {
    pub(super) fn new(active: &[&'a ActiveAlarm]) -> Self {
        let members = active.iter().flat_map(|alarm| alarm.members.iter().map(move |member| (*alarm, member)));
        Self(members.map(|(alarm, member)| ((&*alarm.rule, &**member), &*alarm.cause)).collect())
    }

    pub(super) fn cause<'s>(&'s self, rule: &'s str, member: &'s str) -> Option<&'s str> {
        self.0.get(&(rule, member)).copied()
    }
}

/// Whether an alarm of this rule follows the device that its cause names. A broken reference is about the name itself.
pub(crate) fn follows_device(rule: &str) -> bool {
    rule != references::RULE
}

/// The twin that an alarm with this rule and cause follows.
pub(super) fn source<'a>(rule: &str, cause: &str, state: &'a ShardState) -> Option<TwinRef<'a>> {
    if follows_device(rule) { state.device_named(cause) } else { None }
}

/// Returns the alarms that this shard can check, and the outdated names among the causes and members of all alarms.
pub(super) fn split_off_outdated<'a>(
    active: &'a [ActiveAlarm],
    state: &ShardState,
) -> (Vec<&'a ActiveAlarm>, Vec<OutdatedName>) {
    let mut current = Vec::new();
    let mut outdated = Vec::new();
    for alarm in active {
        if follows_device(&alarm.rule) && is_outdated(&alarm.cause, alarm.device_id, state) {
            outdated.push(OutdatedName { name: alarm.cause.clone(), device_id: alarm.device_id });
        } else {
            current.push(alarm);
        }
        let members = alarm.members.iter().filter(|member| is_outdated(member, 0, state));
        outdated.extend(members.map(|member| OutdatedName { name: member.clone(), device_id: 0 }));
    }
    (current, outdated)
}

fn is_outdated(name: &str, device_id: u64, state: &ShardState) -> bool {
    match state.device_named(name) {
        Some(twin) => DeviceId::from_message(device_id).is_some_and(|id| twin.id() != Some(id)),
        None => state.name_record(name).is_some_and(|record| record.next_names().next().is_some()),
    }
}

/// The ids of the devices whose move to another district is pending, or began within the time of one survey.
pub(super) fn leaving(state: &ShardState, now: Timestamp) -> Vec<u64> {
    let is_recent = |departure: &&Departure| {
        let is_young = now.0.saturating_sub(departure.time_us) < SURVEY_MAX_US;
        (departure.is_pending() || is_young) && departure.new_district().is_some()
    };
    let ids = state.departures().filter(is_recent).filter_map(|departure| state.id_of(DeviceNumber(departure.device)));
    ids.map(|id| DeviceId::to_message(Some(id))).collect()
}

/// Whether `rule` watches a derived value that the device has lost in a move, and that cannot be trusted again yet.
pub(super) fn awaits_derived_value(rule: &AlarmRule, rules: &KindRules<'_>, twin: TwinRef<'_>, now: Timestamp) -> bool {
    let (Trigger::Beyond { attribute, .. } | Trigger::Is { attribute, .. }) = rule.trigger else { return false };
    let Some(attribute) = rules.kind.attribute(attribute).filter(|it| it.derived && rules.may_get(twin, it)) else {
        return false;
    };
    let Some(arrived_us) = twin.arrived_us() else { return false };
    let age_us = now.0.saturating_sub(arrived_us);
    if twin.value(attribute).is_none() {
        age_us < RELEARNING_MAX_US
    } else {
        is_derived_by_service(attribute) && age_us < RELEARNING_MIN_US
    }
}
