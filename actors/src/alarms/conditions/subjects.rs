//! Determines the subjects of an alarm condition: the devices, gateways or parts of `kvarter edge` that it is about.
//!
//! Only conditions that can share a cause with others get subjects: a loss of contact, an implausible sensor, or a
//! consequence of these. The `alarms` service compares subjects to group alarms. The alarm of a condition without
//! subjects is always notified.

use std::collections::BTreeSet;

use kvarter_control::kinds::{self, connector, part, receiver};
use kvarter_control::{Kind as _, ValueRef, resolve};
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::SECOND_US;
use kvarter_model::fieldbus::modbus;
use kvarter_model::part::RECORD_PREFIX;

use super::{Scan, gateways, plants, silence, sources};
use crate::kind::{Class, Kind};
use crate::message::{Condition, ConditionSubject};
use crate::twins::state::TwinRef;
use crate::twins::station;
use crate::{ReportedValue, TwinValue};

const SOURCE_FAILING: &str = "source_failing";
/// The alarm rules whose alarms can be grouped with others about the same device. The rule that fires first when a
/// device stops reporting is grouped too. The rules that fire after a longer silence are reminders, and are not
/// grouped. The rules of [`plants::is_unserved`] count too.
const DEVICE_RULES: [&str; 6] =
    ["offline", "station_offline", "uncertain", "out_of_range", "ignored", "not_handed_back"];
/// The attributes by which a gateway reports that it has lost a device.
const OFFLINE: [&str; 2] = ["offline", "stationOffline"];

/// The label on a connector's twin that holds the name under which `kvarter edge` runs the connector.
const CONNECTOR_LABEL: &str = "connector";
/// A key that is shared by the alarms about components of `kvarter edge` (such as connectors and notifiers), so that
/// these alarms can be grouped. The components run in the same processes, and so fail together.
const EDGE: &str = "edge";

/// An alarm that covers more devices than this is too large to be explained by the alarms of single devices.
pub(super) const STATION_DEVICES_MAX: u32 = 20;
/// Maximum length of a chain of `upstream` references that is followed. This also ends a cycle.
const UPSTREAM_DEPTH_MAX: usize = 4;

/// A gateway may report the loss of a device up to this long after it happened. That report is not a sign of life of
/// the device.
const LOSS_REPORT_S: i64 = 120;
/// An upstream device still counts as the cause of a device's silence if it last reported at most this much later than
/// that device. This is the typical reporting interval of lamps and cabinets.
const UPSTREAM_LEAD_S: i64 = 900;
/// How long a service's problem may last after its cause, such as a failed sensor, has ended. It is longer than the
/// period of any service that controls devices.
const SERVICE_RECOVERY_S: u32 = 1_200;

impl<'a> Scan<'a> {
    pub(crate) fn add_subjects(&self, conditions: &mut [Condition]) {
        let failing = conditions.iter().filter(|condition| condition.rule == SOURCE_FAILING);
        let failing: BTreeSet<String> = failing.filter_map(|it| gateway(self.twin_named(&it.cause)?.0)).collect();
        for condition in conditions {
            condition.subjects = self.subjects(condition).unwrap_or_default();
            if !condition.subjects.is_empty() {
                condition.recovery_s = self.recovery_s(condition).unwrap_or_default();
            }
            if plants::is_unreachable(&condition.rule) {
                // If a connector reaches none of its devices, their network has failed. Link the devices to that
                // connector, so that their alarms can be grouped.
                for subject in &mut condition.subjects {
                    subject.links.extend(subject.needs.iter().filter(|it| failing.contains(*it)).cloned());
                }
            }
        }
    }

    fn subjects(&self, condition: &Condition) -> Option<Vec<ConditionSubject>> {
        let rule = condition.rule.as_str();
        if [gateways::GONE, gateways::SILENT].contains(&rule) {
            return Some(self.of_members(condition));
        }
        let (twin, kind) = self.twin_named(&condition.cause)?;
        let of_edge = |renewed_at| ConditionSubject {
            links: vec![EDGE.to_owned()],
            ..subject(twin.name(), seconds(twin, kind, renewed_at))
        };
        match rule {
            "service_problem" | "schedule_problem" => self.of_problem(&condition.text, twin, kind),
            "part_down" => Some(vec![of_edge(part::RENEWED_AT.key.name)]),
            "unserved" => Some(vec![of_edge(receiver::RENEWED_AT.key.name)]),
            SOURCE_FAILING => {
                let accepted_s = seconds(twin, kind, connector::LAST_ACCEPTED_AT.key.name);
                Some(vec![subject(&gateway(twin)?, accepted_s.saturating_sub(LOSS_REPORT_S))])
            }
            _ if self.is_first_silence(rule, twin) || DEVICE_RULES.contains(&rule) || plants::is_unserved(rule) => {
                let mut subjects = self.of_members(condition);
                subjects.push(self.of_device(twin, kind));
                Some(subjects)
            }
            _ => None,
        }
    }

    /// How many seconds an alarm condition may last after its cause has ended, for example until a device's next
    /// report. Returns `None` if the alarm service's minimum is enough.
    fn recovery_s(&self, condition: &Condition) -> Option<u32> {
        if condition.rule == "service_problem" {
            return Some(SERVICE_RECOVERY_S);
        }
        let is_gateway = condition.rule == gateways::SILENT;
        let (twin, _) = self.twin_named(if is_gateway { condition.members.first()? } else { &condition.cause })?;
        if !is_gateway && !self.is_first_silence(&condition.rule, twin) {
            return None;
        }
        // The silence timeout is three reporting intervals, so the next report is due within half of it.
        u32::try_from(self.kinds[twin.kind()].silent_after_us(twin)? / 2_000_000).ok()
    }

    fn is_first_silence(&self, rule: &str, twin: TwinRef<'_>) -> bool {
        self.kinds[twin.kind()].expectation(twin).is_some_and(|expectation| expectation.first_rule().name == rule)
    }

    /// Describes the devices that an alarm condition covers, for grouping alarms: one subject for each device if there
    /// are few, otherwise one for all.
    fn of_members(&self, condition: &Condition) -> Vec<ConditionSubject> {
        let members: Vec<_> = condition.members.iter().filter_map(|name| self.twin_named(name)).collect();
        let mut subjects: Vec<ConditionSubject> = if condition.member_count <= STATION_DEVICES_MAX {
            members.iter().map(|(twin, kind)| self.of_device(*twin, kind)).collect()
        } else {
            let latest_s = members.iter().map(|(twin, kind)| alive_s(*twin, kind)).max();
            vec![subject(&condition.cause, latest_s.unwrap_or_default())]
        };
        if let Some((twin, _)) = members.iter().find(|(twin, _)| twin.kind() == kinds::Connector::NAME)
            && let Some(name) = twin.labels().get(CONNECTOR_LABEL)
        {
            let part = format!("{RECORD_PREFIX}{name}");
            subjects.iter_mut().for_each(|subject| subject.links.push(part.clone()));
        }
        subjects
    }

    fn of_device(&self, twin: TwinRef<'a>, kind: &'a Kind) -> ConditionSubject {
        let own_s = alive_s(twin, kind);
        let mut links = Vec::from_iter(station::served_by(twin, kind));
        if let Some(ValueRef::Text(address)) = value(twin, kind, modbus::ADDRESS)
            && !address.is_empty()
        {
            links.push(format!("{} {address}", district_of_short(twin.name())));
            // The units behind one Modbus gateway may lie in several districts.
            links.extend(sources::of_twin(twin).map(|source| format!("{source} {address}")));
        }
        links.extend(twin.binding().and_then(plants::server_of));
        let upstream = |(twin, kind): &(TwinRef<'a>, &'a Kind)| self.twin_named(&twin.target(kind, "upstream")?);
        let chain = std::iter::successors(Some((twin, kind)), upstream).skip(1).take(UPSTREAM_DEPTH_MAX);
        // Follow the chain only while the upstream devices have fallen silent too. One that still reports, or that
        // never reported, cannot explain this device's silence.
        let stopped = chain.take_while(|(twin, kind)| {
            twin.last_sign_of_life_us(kind).is_some() && alive_s(*twin, kind) <= own_s + UPSTREAM_LEAD_S
        });
        links.extend(stopped.map(|(twin, _)| twin.name().to_owned()));
        let rules = &self.kinds[twin.kind()];
        let is_doubted = rules.uncertain(twin).is_some() || rules.out_of_range(twin).is_some();
        ConditionSubject {
            needs: Vec::from_iter(gateway(twin)),
            links,
            location: twin.location().map(Into::into),
            is_doubted,
            ..subject(twin.name(), own_s)
        }
    }

    /// Describes the devices that the problem text of a service or a schedule names, for grouping alarms. Returns
    /// `None` if the text also lists a problem that is not about a device.
    fn of_problem(&self, text: &str, owner: TwinRef<'_>, kind: &Kind) -> Option<Vec<ConditionSubject>> {
        let mut text = text.to_owned();
        for input in kind.inputs.iter().filter(|input| input.without.contains(';')) {
            text = text.replace(input.without.trim_end_matches('.'), "");
        }
        let mut subjects = Vec::new();
        for problem in text.split("; ") {
            let mut named = leading_words(problem).map(|word| self.of_input(word, owner));
            subjects.push(named.next()??);
            subjects.extend(named.flatten());
        }
        Some(subjects)
    }

    /// Describes the device `name`, which the problem message of the service or schedule `owner` mentions, for grouping
    /// alarms. A service also stops controlling a healthy pump whose station (its level sensor or tank) has failed. The
    /// result then describes that station.
    fn of_input(&self, name: &str, owner: TwinRef<'_>) -> Option<ConditionSubject> {
        let Some((twin, kind)) = self.twin_named(&resolve(name, owner.name())) else {
            // A city-wide service may also name devices of other shards, which are known here only by name.
            return name.contains('/').then(|| subject(name, 0));
        };
        if kind.class != Class::Device {
            return None;
        }
        let own = self.of_device(twin, kind);
        let station = station::served_by(twin, kind).and_then(|station| self.twin_named(&station));
        let station = station.map(|(twin, kind)| self.of_device(twin, kind));
        Some(station.filter(|station| station.is_doubted || station.alive_s < own.alive_s).unwrap_or(own))
    }

    fn twin_named(&self, name: &str) -> Option<(TwinRef<'a>, &'a Kind)> {
        let twin = self.state.device_named(name)?;
        Some((twin, self.kinds.get(twin.kind())?.kind))
    }
}

/// Extracts the device names from a service's problem message, which is stored only as text. Each comma-separated item
/// starts with a name, as in "a, b: `level` is missing" or "a is dry, b is dry".
fn leading_words(problem: &str) -> impl Iterator<Item = &str> {
    problem.split(", ").filter_map(|item| item.split([' ', ':']).next())
}

fn subject(name: &str, alive_s: i64) -> ConditionSubject {
    ConditionSubject { name: name.to_owned(), alive_s, ..ConditionSubject::default() }
}

fn alive_s(twin: TwinRef<'_>, kind: &Kind) -> i64 {
    let last_s = silence::since_us(twin, kind) / SECOND_US;
    let is_offline = OFFLINE.iter().any(|name| value(twin, kind, name) == Some(ValueRef::Boolean(true)));
    // Move the time back if the last report may only be the gateway announcing that it has lost the device. For
    // example, the connectors of plants repeat a lost device's last values as uncertain.
    let is_measured = |it: &ReportedValue<'_>| kind.attribute(it.attribute).is_some_and(|known| !known.derived);
    let is_lost = twin.reported().any(|it| it.is_uncertain() && is_measured(&it));
    if is_offline || is_lost { last_s - LOSS_REPORT_S } else { last_s }
}

fn gateway(twin: TwinRef<'_>) -> Option<String> {
    let id = twin.session()?;
    Some(gateways::cause(id, twin.state.stream(id)?))
}

fn value<'t>(twin: TwinRef<'t>, kind: &Kind, attribute: &str) -> Option<ValueRef<'t>> {
    let attribute = kind.attribute_named(attribute)?;
    twin.value(attribute).map(TwinValue::as_ref).or_else(|| Some(twin.in_force(attribute.number)?.as_ref()))
}

/// The time in seconds that `attribute` holds, or the twin's registration time if it has no value.
fn seconds(twin: TwinRef<'_>, kind: &Kind, attribute: &str) -> i64 {
    match value(twin, kind, attribute) {
        Some(ValueRef::Integer(time_s)) => time_s,
        _ => twin.registered_us() / SECOND_US,
    }
}
