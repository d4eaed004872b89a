//! Identifies an alarm by the id of its device, and keeps the names in its record up to date.
//!
//! An alarm about a gateway, a node or a service has no id, and neither has one that a release before 0.3.0 stored. Such an
//! alarm is identified by the name of its source.

use std::collections::{BTreeMap, HashMap};

use kvarter_control::kinds::{self, alarm};
use kvarter_control::{TEXT_BYTES_MAX, Twin, truncate};
use kvarter_conventions::{DeviceId, district_of_short};

use super::records::{Alarm, Content};
use super::{Run, whole_seconds};
use crate::alarms::conditions::{Findings, follows_device, members};
use crate::message::{Absence, Condition};

/// The label that gives access to an alarm by the district of its devices.
const DISTRICT_LABEL: &str = "about_district";
/// Capacity of the attribute `memberKinds`.
const MEMBER_KINDS_BYTES_MAX: usize = 2_000;

/// The device, gateway or node that an alarm is about.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub(super) name: &'a str,
    pub(super) id: Option<DeviceId>,
}

impl Source<'_> {
    /// The key that identifies the alarm of `rule` for this source.
    pub(super) fn key(self, rule: &str) -> String {
        self.id.map_or_else(|| self.key_by_name(rule), |id| format!("{rule} {id}"))
    }

    /// Returns `{rule} {name}`. The name is truncated to the length that the record can store.
    pub(super) fn key_by_name(self, rule: &str) -> String {
        format!("{rule} {}", truncate(self.name, TEXT_BYTES_MAX))
    }
}

impl Condition {
    pub(super) fn source(&self) -> Source<'_> {
        Source { name: &self.cause, id: DeviceId::from_message(self.device_id) }
    }

    pub(super) fn key(&self) -> String {
        self.source().key(&self.rule)
    }
}

impl Absence {
    pub(super) fn key(&self) -> String {
        Source { name: &self.cause, id: DeviceId::from_message(self.device_id) }.key(&self.rule)
    }
}

/// Determines the present source of each record. A record without an id gets that of the device which has its source's
/// name, unless it has ended and was raised before that device got the name.
pub(super) fn identify<'a>(
    records: Vec<Twin<'a, kinds::Alarm>>,
    conditions: &[Condition],
    findings: &'a Findings,
) -> Vec<Alarm<'a>> {
    let absent = findings.absences.iter().map(|absence| (&*absence.cause, (absence.device_id, i64::MAX)));
    let found = conditions.iter().map(|condition| (&*condition.cause, (condition.device_id, condition.named_us)));
    let bearers: HashMap<&str, (u64, i64)> = absent.chain(found).filter(|(_, (id, _))| *id != 0).collect();
    let identify = |record: Twin<'a, kinds::Alarm>| {
        let rule = record.rule().unwrap_or_default();
        let mut id = record.device_id().and_then(|id| id.parse().ok());
        let mut name = record.alert_source().unwrap_or_default();
        let is_active = record.status() == Some(alarm::Status::Active);
        if is_active {
            name = findings.names.cause(rule, name, DeviceId::to_message(id));
        }
        if id.is_none()
            && follows_device(rule)
            && let Some((bearer, named_us)) = bearers.get(name)
            && (is_active || record.raised_at() >= Some(whole_seconds(*named_us)))
        {
            id = DeviceId::from_message(*bearer);
        }
        Alarm(record, Source { name, id })
    };
    records.into_iter().map(identify).collect()
}

impl Run<'_, '_> {
    /// The value that stores the id of `source`, if it has one and the cluster's kind `alarm` has the attribute.
    pub(super) fn id_content(&self, source: Source<'_>) -> Content {
        let id = source.id.filter(|_| self.stores_ids);
        id.map(|id| alarm::DEVICE_ID.with(&id.to_string())).into_iter().collect()
    }

    /// Returns the value that tells notifiers whose devices an alarm covers, if `condition` has too many to name them all.
    /// `stored` is the record's present value. A list that does not fit is stored as empty, which means unknown.
    pub(super) fn member_kinds(&self, condition: &Condition, stored: Option<&str>) -> Content {
        let names_all = condition.members.len() >= condition.member_count as usize;
        if !self.stores_member_kinds || names_all || condition.member_kinds.is_empty() {
            return Content::new();
        }
        let mut kinds = condition.member_kinds.join(" ");
        if kinds.len() > MEMBER_KINDS_BYTES_MAX {
            kinds.clear();
        }
        if stored == Some(kinds.as_str()) { Content::new() } else { vec![alarm::MEMBER_KINDS.with(&kinds)] }
    }

    /// Returns the values and labels to write so that an active alarm names its devices as they are called now. If its
    /// `condition` was found, that provides the members and the labels.
    pub(super) fn follow(
        &self,
        alarm: Alarm<'_>,
        condition: Option<&Condition>,
    ) -> (Content, Option<BTreeMap<String, String>>) {
        let mut content = if alarm.0.device_id().is_none() { self.id_content(alarm.1) } else { Content::new() };
        let name = truncate(condition.map_or(alarm.cause(), |condition| &condition.cause), TEXT_BYTES_MAX);
        let is_renamed = alarm.0.alert_source() != Some(name);
        if is_renamed {
            content.push(alarm::ALERT_SOURCE.with(name));
        }
        if self.stores_ids {
            content.extend(alarm.first_source_before(name));
        }
        if let Some(condition) = condition {
            content.extend(self.member_kinds(condition, alarm.0.member_kinds()));
            return (content, Some(condition.labels.clone()));
        }
        let known: Vec<&str> = members(alarm.0.members().unwrap_or_default()).collect();
        let mut devices: Vec<&str> = known.iter().map(|member| self.findings.names.member(member)).collect();
        if devices != known {
            content.push(member_names(&devices));
        } else if !is_renamed {
            return (content, None);
        }
        devices.extend(alarm.1.id.map(|_| name));
        let mut labels = alarm.0.labels().clone();
        let district = devices.first().map(|first| district_of_short(first));
        let is_complete = alarm.0.member_count().unwrap_or(0) <= i64::try_from(known.len()).unwrap_or(i64::MAX);
        match district.filter(|district| devices.iter().all(|device| district_of_short(device) == *district)) {
            Some(district) if is_complete => drop(labels.insert(DISTRICT_LABEL.to_owned(), district.to_owned())),
            common => labels.retain(|key, value| key != DISTRICT_LABEL || common == Some(value.as_str())),
        }
        (content, Some(labels))
    }
}

/// The value that lists as many of `names` as fit. New names may be longer than those that they replace.
fn member_names(names: &[&str]) -> (&'static str, kvarter_control::Value) {
    let mut listed = Condition::default();
    names.iter().for_each(|name| listed.add_member(name));
    alarm::MEMBERS.with(&serde_json::to_string(&listed.members).expect("texts are valid JSON"))
}
