//! Groups silent devices by their cause.
//!
//! A silent device whose `upstream` device is silent too becomes part of that device's alarm condition. Many devices of
//! one kind and district that have never reported, or have no gateway, form one condition, because they are usually not
//! installed yet.

use std::collections::{BTreeMap, HashMap};

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::as_u32::HOUR_S;
use kvarter_model::interval::{Expectation, IntervalSource, LEARNING_SILENT_US};

use super::Keys;
use super::moves::{Memberships, SURVEY_MAX_US};
use crate::DeviceNumber;
use crate::kind::{AlarmRule, Class, Kind};
use crate::message::Condition;
use crate::twins::state::TwinRef;

/// Name of the attribute in which a device names the other device through which it is connected or powered.
const UPSTREAM: &str = "upstream";

/// Minimum number of unconnected devices that are grouped into one alarm. Fewer get one alarm each.
const GROUP_MIN: usize = 10;

/// The time from which a twin's silence is measured: its last sign of life, or else its first registration.
pub(super) fn since_us(twin: TwinRef<'_>, kind: &Kind) -> i64 {
    twin.last_sign_of_life_us(kind).unwrap_or_else(|| twin.first_registered_us())
}

pub(super) struct Silent<'a> {
    pub(super) twin: TwinRef<'a>,
    pub(super) kind: &'a Kind,
    pub(super) expectation: Expectation<'a>,
    /// The alarm rules about missing readings whose timeout this device has exceeded. Never empty.
    pub(super) rules: Vec<&'a AlarmRule>,
    /// The device's last sign of life, or `None` if it has never reported.
    pub(super) last_us: Option<i64>,
}

impl Silent<'_> {
    fn since_us(&self) -> i64 {
        self.last_us.unwrap_or_else(|| self.twin.first_registered_us())
    }

    /// Whether the device was already silent when it moved here a moment ago. It then has an alarm, which the survey may
    /// still know under the old name.
    fn has_just_arrived(&self, now: Timestamp) -> bool {
        self.twin.arrived_us().is_some_and(|arrived_us| {
            let was_silent = arrived_us.saturating_sub(self.since_us()) > self.expectation.silent_after_us();
            was_silent && (0..SURVEY_MAX_US).contains(&now.0.saturating_sub(arrived_us))
        })
    }

    fn is_unconnected(&self) -> bool {
        self.twin.twin.identity.class == Class::Device && (self.last_us.is_none() || self.twin.session().is_none())
    }

    /// Whether this device's silence explains that of the downstream device `behind`. If `behind` still reported after
    /// this device had fallen silent, it has a fault of its own.
    fn explains(&self, behind: &Self) -> bool {
        behind
            .last_us
            .is_none_or(|last_us| last_us <= self.since_us().saturating_add(self.expectation.silent_after_us()))
    }

    fn text(&self) -> String {
        let Expectation { interval_s, source, .. } = self.expectation;
        match source {
            _ if self.last_us.is_none() => text::NEVER_REPORTED.to_owned(),
            _ if interval_s == 0 => text::SILENT.to_owned(),
            IntervalSource::Learning if self.expectation.silent_after_us() < LEARNING_SILENT_US => {
                text::SILENT.to_owned()
            }
            IntervalSource::Learning => text::SILENT_WHILE_LEARNING.to_owned(),
            IntervalSource::Steering => text::silent_input(interval_text(interval_s)),
            IntervalSource::Kind | IntervalSource::Set | IntervalSource::Learnt => {
                text::silent_with_interval(interval_text(interval_s))
            }
        }
    }

    fn condition(&self, rule: &AlarmRule, behind: &[&Self]) -> Condition {
        let mut condition = Condition::of_twin(&rule.name, &rule.severity, self.twin, &self.text());
        condition.since_us = self.since_us();
        for member in behind {
            condition.add_twin(member.twin);
            member.rules.iter().for_each(|rule| condition.raise_severity(&rule.severity));
        }
        condition.share_labels(self.twin);
        condition
    }
}

/// Formats an interval in the largest unit that represents it exactly.
fn interval_text(seconds: u32) -> String {
    match (seconds % HOUR_S, seconds % 60) {
        (0, _) => format!("{} h", seconds / HOUR_S),
        (_, 0) => format!("{} min", seconds / 60),
        _ => format!("{seconds} s"),
    }
}

/// Builds the alarm conditions for silent devices. Many devices that have no gateway or have never reported share one
/// condition. An `active` alarm keeps its form, single or shared, even if the number of such devices changes
/// or they move.
pub(super) fn by_cause(
    silent: &[Silent<'_>],
    active: &Keys<'_>,
    memberships: &Memberships<'_>,
    now: Timestamp,
) -> Vec<Condition> {
    let mut causes: BTreeMap<usize, Vec<&Silent<'_>>> = BTreeMap::new();
    for (index, root) in roots(&upstreams(silent)).into_iter().enumerate() {
        let behind = causes.entry(root).or_default();
        if root != index {
            behind.push(&silent[index]);
        }
    }
    let mut conditions = Vec::new();
    let mut groups: BTreeMap<(&str, String), Vec<Condition>> = BTreeMap::new();
    for (root, behind) in causes {
        let device = &silent[root];
        for rule in &device.rules {
            let condition = device.condition(rule, &behind);
            let name = device.twin.name();
            let joined = memberships.cause(&rule.name, name).filter(|cause| kind_of_group(cause).is_some());
            if active.contains(&(&*rule.name, name)) {
                conditions.push(condition);
            } else if joined.is_none() && device.has_just_arrived(now) {
                // A condition of another form than the device's alarm would raise a second alarm.
            } else if device.is_unconnected() {
                let cause =
                    joined.map_or_else(|| text::group(device.twin.kind(), district_of_short(name)), str::to_owned);
                groups.entry((&rule.name, cause)).or_default().push(condition);
            } else {
                conditions.push(condition);
            }
        }
    }
    for ((rule, cause), parts) in groups {
        if parts.len() >= GROUP_MIN || active.contains(&(rule, &*cause)) {
            conditions.push(group(&cause, parts));
        } else {
            conditions.extend(parts);
        }
    }
    conditions
}

/// Returns the kind of the devices if `cause` is that of a group of unconnected devices.
pub(super) fn kind_of_group(cause: &str) -> Option<&str> {
    let (kind, _) = cause.split_once(' ')?;
    let (_, district) = cause.rsplit_once(' ')?;
    (text::group(kind, district) == cause).then_some(kind)
}

fn group(cause: &str, parts: Vec<Condition>) -> Condition {
    let text = text::GROUP_NEVER_REPORTED;
    let mut group = Condition::new(&parts[0].rule, &parts[0].severity, cause, text);
    group.since_us = parts[0].since_us;
    group.labels.clone_from(&parts[0].labels);
    for part in &parts {
        group.keep_labels_of(part);
        group.add_member(&part.cause);
    }
    parts.into_iter().for_each(|part| group.merge(part));
    group
}

/// For each silent device, the index of the upstream device that explains its silence, if any.
fn upstreams(silent: &[Silent<'_>]) -> Vec<Option<usize>> {
    let indexes: HashMap<DeviceNumber, usize> =
        silent.iter().enumerate().map(|(index, device)| (device.twin.number(), index)).collect();
    let upstream = |device: &Silent<'_>| {
        let number = device.twin.state.find(&device.twin.target(device.kind, UPSTREAM)?)?;
        indexes.get(&number).copied().filter(|index| silent[*index].explains(device))
    };
    silent.iter().map(upstream).collect()
}

/// Follows `upstreams` from each index, and returns the index at which each chain ends. A cycle ends at its first index
/// that is reached. Takes linear time.
fn roots(upstreams: &[Option<usize>]) -> Vec<usize> {
    let mut roots: Vec<usize> = (0..upstreams.len()).collect();
    let mut is_visited = vec![false; upstreams.len()];
    for start in 0..upstreams.len() {
        let mut path = Vec::new();
        let mut end = start;
        while !is_visited[end] {
            is_visited[end] = true;
            path.push(end);
            end = upstreams[end].unwrap_or(end);
        }
        let root = roots[end];
        path.into_iter().for_each(|index| roots[index] = root);
    }
    roots
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_of_any_length_and_a_cycle_each_have_one_root() {
        let chain: Vec<_> = (1..1_000).map(Some).chain([None]).collect();
        assert_eq!(roots(&chain), [999; 1_000]);
        assert_eq!(roots(&[Some(1), Some(2), Some(1), Some(3), None, Some(2)]), [1, 1, 1, 3, 4, 1]);
    }
}
