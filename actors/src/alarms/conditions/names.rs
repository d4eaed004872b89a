//! Finds the present names of the devices that active alarms know under former ones. Start at [`Names::look_up`].

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::district_of_short;

use super::{gateways, holds, moves, silence};
use crate::Bearers;
use crate::message::{ActiveAlarm, Failure};

/// How an alarm knows a device: by a name, and by its id or 0.
pub(super) type KnownAs = (String, u64);

/// What one survey has learnt about the causes and members of active alarms that are outdated.
#[derive(Clone, Default)]
pub(crate) struct Names {
    present: BTreeMap<KnownAs, String>,
    retired: BTreeSet<KnownAs>,
    /// The causes of the alarms that have a device which no shard has checked, for example because its move is pending.
    unlocated: BTreeSet<String>,
}

impl Names {
    /// Finds the devices that had the `outdated` names. Those for which `look_up` fails stay unknown.
    pub(super) async fn look_up<Found: Future<Output = Result<BTreeMap<String, Bearers>, Failure>>>(
        outdated: BTreeSet<KnownAs>,
        look_up: impl Fn(BTreeSet<String>) -> Found,
    ) -> Self {
        // Each district has its own lookup, so that a shard which is down delays few others.
        let mut by_district = BTreeMap::<String, BTreeSet<String>>::new();
        for (name, _) in &outdated {
            by_district.entry(district_of_short(name).to_owned()).or_default().insert(name.clone());
        }
        let mut found = BTreeMap::new();
        for bearers in join_all(by_district.into_values().map(look_up)).await {
            found.extend(bearers.into_iter().flatten());
        }
        let mut names = Self::default();
        for (name, id) in outdated {
            let Some(bearers) = found.get(&name) else { continue };
            match bearers.lives().iter().rfind(|life| id == 0 || life.id == id) {
                Some(life) if life.is_retired => drop(names.retired.insert((name, id))),
                // The device is still on its way.
                Some(life) if life.last_name() == name => {}
                Some(life) => drop(names.present.insert((name, id), life.last_name().to_owned())),
                None => drop(names.retired.insert((name, id))),
            }
        }
        names
    }

    /// The present form of an alarm's cause. `device_id` is the one that the alarm has, or 0.
    pub(crate) fn cause<'a>(&'a self, rule: &str, cause: &'a str, device_id: u64) -> &'a str {
        if moves::follows_device(rule) { self.present(cause, device_id) } else { cause }
    }

    pub(crate) fn member<'a>(&'a self, name: &'a str) -> &'a str {
        self.present(name, 0)
    }

    fn present<'a>(&'a self, name: &'a str, device_id: u64) -> &'a str {
        if self.present.is_empty() {
            return name;
        }
        self.present.get(&(name.to_owned(), device_id)).map_or(name, String::as_str)
    }

    pub(crate) fn is_unlocated(&self, cause: &str) -> bool {
        self.unlocated.contains(cause)
    }

    /// Gives the `active` alarms the present names. Returns whether any name has changed.
    pub(super) fn update(&mut self, active: &mut [ActiveAlarm]) -> bool {
        if self.present.is_empty() {
            return false;
        }
        let mut causes: BTreeSet<String> = active.iter().map(|alarm| alarm.cause.clone()).collect();
        for alarm in active.iter_mut() {
            alarm.members = alarm.members.iter().map(|member| self.member(member).to_owned()).collect();
            alarm.member = self.member(&alarm.member).to_owned();
            if let Some(cause) = cause_in_district_of_members(alarm)
                && causes.insert(cause.clone())
            {
                self.present.insert((alarm.cause.clone(), 0), cause);
            }
        }
        for alarm in active {
            alarm.cause = self.cause(&alarm.rule, &alarm.cause, alarm.device_id).to_owned();
        }
        true
    }

    /// Notes the alarms that still have an `outdated` name, unless that is the name of a retired device.
    pub(super) fn note_unlocated(&mut self, active: &[ActiveAlarm], outdated: &BTreeSet<KnownAs>) {
        let missing: BTreeSet<(&str, u64)> =
            outdated.difference(&self.retired).map(|(name, id)| (&**name, *id)).collect();
        let is_unlocated = |alarm: &&ActiveAlarm| {
            missing.contains(&(&*alarm.cause, alarm.device_id))
                || alarm.members.iter().any(|member| missing.contains(&(&**member, 0)))
        };
        self.unlocated = active.iter().filter(is_unlocated).map(|alarm| alarm.cause.clone()).collect();
    }
}

/// Some shared alarms have a district in their cause. If all members of such an alarm are in one district, this returns
/// the cause with that district.
fn cause_in_district_of_members(alarm: &ActiveAlarm) -> Option<String> {
    let district = district_of_short(alarm.members.first()?);
    if alarm.members.iter().any(|member| district_of_short(member) != district) {
        return None;
    }
    match (alarm.rule.as_str(), alarm.cause.split_once(' ')) {
        (gateways::GONE, None) => Some(district.to_owned()),
        (holds::RULE, Some((_, attribute))) => Some(format!("{district} {attribute}")),
        _ => silence::kind_of_group(&alarm.cause).map(|kind| text::group(kind, district)),
    }
}
