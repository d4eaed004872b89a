//! What a shard knows about the sources of its devices: the connectors and gateways through which they report.
//!
//! A source may serve several shards, so no shard can tell whether it has fallen silent. Each shard therefore says when
//! it last heard each source, and marks the conditions that mean a loss of contact. The alarm service compares these
//! answers, and uses [`share`] to turn the conditions of a silent source into one.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use kvarter_control::kinds::alarm::text;
use kvarter_conventions::time::SECOND_US;

use super::silence::{self, Silent};
use super::silent_hours::is_about_contact;
use super::subjects::STATION_DEVICES_MAX;
use super::{Keys, Scan, gateways};
use crate::StreamId;
use crate::message::{Condition, ConditionSubject, LostContact, SourceContact};
use crate::twins::state::{Stream, TwinRef};

/// The rule of the alarm that the devices of a silent source share.
pub(crate) const SHARED_RULE: &str = gateways::SILENT;
/// The rules of the kind `connector` which say that its source delivers nothing.
pub(crate) const CONNECTOR_RULES: [&str; 3] = ["source_failing", "connector_gone", "delivery_failed"];
/// A connector of plants marks the last values of an unreachable device as uncertain, which meets this rule.
const UNCERTAIN_RULE: &str = "uncertain";

/// Precedes the name of a connector, so that the cause of its alarm is not taken for a twin.
const CONNECTOR_PREFIX: &str = "connector ";

/// If a connector has more silent devices than this in one shard, they share an alarm even if others still report. A
/// condition for each of them might not fit into the shard's answer.
const SINGLE_CONDITIONS_MAX: usize = 1_000;

/// A device that gets its readings in deliveries must stay silent for this fraction of its timeout (an eighth) before
/// it raises an alarm. In that time, a connector that has returned can store the deliveries that were waiting.
const CATCH_UP_PARTS: i64 = 8;

/// What a shard has heard through one gateway stream.
#[derive(Clone, Copy, Default)]
pub(super) struct StreamContact {
    /// The number of devices that should report regularly.
    pub(super) devices: u32,
    /// The latest sign of life of any device.
    pub(super) last_us: Option<i64>,
}

/// The name of a connector as a source, and as the cause of its alarm.
pub(super) fn of_connector(connector: &str) -> String {
    format!("{CONNECTOR_PREFIX}{connector}")
}

/// Names the source of a stream. The name outlasts a restart, unless the stream has none stored.
fn of_stream(id: StreamId, stream: &Stream) -> String {
    if stream.is_connector {
        of_connector(&stream.gateway)
    } else if stream.gateway.is_empty() {
        gateways::cause(id, stream)
    } else {
        format!("{} {}", stream.client, stream.gateway)
    }
}

/// Names the source of a twin: that of its stream, or else the connector that it is bound to.
pub(super) fn of_twin(twin: TwinRef<'_>) -> Option<String> {
    match twin.session() {
        Some(id) => Some(of_stream(id, twin.state.stream(id)?)),
        None => twin.binding().filter(|binding| !binding.connector.is_empty()).map(|it| of_connector(&it.connector)),
    }
}

impl Scan<'_> {
    /// Says when each source was last heard in this shard. One source may be listed several times.
    pub(super) fn source_contacts(&self, silent: &[Silent<'_>]) -> Vec<SourceContact> {
        let mut contacts = Vec::new();
        for (id, heard) in self.gateways.heard() {
            // A gateway of a single device is left out, since a town may have very many of those.
            let Some(stream) = self.state.stream(id).filter(|it| it.is_connector || heard.devices > 1) else {
                continue;
            };
            let source = of_stream(id, stream);
            let cause = if stream.is_connector { source.clone() } else { gateways::cause(id, stream) };
            contacts.push(SourceContact {
                source,
                cause,
                devices: heard.devices,
                heard_us: heard.last_us.unwrap_or(0),
            });
        }
        let mut unattached = BTreeMap::<String, SourceContact>::new();
        for device in silent.iter().filter(|device| device.twin.session().is_none()) {
            let Some(source) = of_twin(device.twin) else { continue };
            let new = SourceContact { source: source.clone(), cause: source.clone(), ..SourceContact::default() };
            let contact = unattached.entry(source).or_insert(new);
            contact.devices += 1;
            contact.heard_us = contact.heard_us.max(device.last_us.unwrap_or(0));
        }
        contacts.extend(unattached.into_values());
        contacts
    }

    /// Marks the conditions that the failure of a source could explain.
    pub(super) fn mark_lost_contacts(&self, conditions: &mut [Condition], silent: &[Silent<'_>]) {
        let silent: HashMap<&str, &Silent<'_>> = silent.iter().map(|device| (device.twin.name(), device)).collect();
        let unreachable = conditions.iter().filter(|condition| is_about_contact(&condition.rule));
        let unreachable: BTreeSet<String> = unreachable.map(|condition| condition.cause.clone()).collect();
        for condition in conditions {
            let Some(twin) = self.state.device_named(&condition.cause) else {
                self.mark_delivered_group(condition, &silent);
                continue;
            };
            let rule = condition.rule.as_str();
            let device = silent.get(twin.name()).filter(|device| device.rules.iter().any(|it| it.name == rule));
            let mut contact = LostContact::default();
            let is_lost = if gateways::is_connector(twin) {
                CONNECTOR_RULES.contains(&rule)
            } else if let Some(device) = device {
                contact.timeout_us = device.expectation.silent_after_us();
                // Silent hours do not count. Otherwise the nightly pause of a source would explain a dead device.
                let last_us = silence::since_us(twin, device.kind);
                let overdue_us = self.kinds[twin.kind()].overdue_at_us(twin, last_us, contact.timeout_us);
                contact.since_us = overdue_us.saturating_sub(contact.timeout_us);
                contact.is_delivered = self.kinds[twin.kind()].is_delivered(twin);
                if contact.is_delivered {
                    condition.lasting_s = catch_up_s(device);
                }
                true
            } else {
                is_about_contact(rule) || (rule == UNCERTAIN_RULE && unreachable.contains(twin.name()))
            };
            if is_lost && !twin.is_out_of_service() {
                condition.lost_contact = of_twin(twin).map(|source| LostContact { source, ..contact });
            }
        }
    }

    /// Marks the condition of a group of unconnected devices, if they all get their readings in deliveries of one source.
    fn mark_delivered_group(&self, condition: &mut Condition, silent: &HashMap<&str, &Silent<'_>>) {
        if silence::kind_of_group(&condition.cause).is_none() {
            return;
        }
        let Some(first) = condition.members.first().and_then(|name| silent.get(name.as_str())) else { return };
        let Some(source) = of_twin(first.twin) else { return };
        let is_of_source = |device: &&Silent<'_>| {
            self.kinds[device.twin.kind()].is_delivered(device.twin) && of_twin(device.twin).as_ref() == Some(&source)
        };
        if condition.members.iter().all(|name| silent.get(name.as_str()).is_some_and(is_of_source)) {
            condition.lasting_s = catch_up_s(first);
            condition.lost_contact = Some(LostContact { source, is_delivered: true, ..LostContact::default() });
        }
    }
}

fn catch_up_s(device: &Silent<'_>) -> u32 {
    u32::try_from(device.expectation.silent_after_us() / CATCH_UP_PARTS / SECOND_US).unwrap_or(u32::MAX)
}

/// Whether `condition` says that devices are silent which get their readings in deliveries, such as nightly files.
pub(crate) fn is_about_delivered(condition: &Condition) -> bool {
    condition.lost_contact.as_ref().is_some_and(|contact| contact.is_delivered)
}

/// Replaces the conditions of each connector that has too many silent devices by one. Devices that already have an
/// `active` alarm keep it.
pub(super) fn share_excess(conditions: &mut Vec<Condition>, contacts: &[SourceContact], active: &Keys<'_>) {
    let mut counts = BTreeMap::<&str, usize>::new();
    for source in conditions.iter().filter_map(|condition| source_of_new_silence(condition, active)) {
        *counts.entry(source).or_default() += 1;
    }
    counts.retain(|_, count| *count > SINGLE_CONDITIONS_MAX);
    let connectors = contacts.iter().filter(|contact| contact.source.starts_with(CONNECTOR_PREFIX));
    let crowded: BTreeSet<&str> =
        connectors.map(|contact| contact.source.as_str()).filter(|source| counts.contains_key(*source)).collect();
    for source in crowded {
        let parts: Vec<Condition> =
            conditions.extract_if(.., |condition| source_of_new_silence(condition, active) == Some(source)).collect();
        let is_delivered = parts.iter().all(is_about_delivered);
        let lost_contact = Some(LostContact { source: source.to_owned(), is_delivered, ..LostContact::default() });
        conditions.push(Condition { lost_contact, ..share(source, text::SOURCE_SILENT, &parts) });
    }
}

/// The source of the device that `condition` calls silent, unless the condition already has an `active` alarm.
fn source_of_new_silence<'c>(condition: &'c Condition, active: &Keys<'_>) -> Option<&'c str> {
    let contact = condition.lost_contact.as_ref().filter(|contact| contact.timeout_us > 0)?;
    let has_alarm = active.contains(&(&*condition.rule, &*condition.cause));
    (!has_alarm).then_some(contact.source.as_str())
}

/// Returns the names of the devices that `parts` are about, and the number of further devices that they only count.
pub(crate) fn devices_of(parts: &[Condition]) -> (BTreeSet<&str>, usize) {
    let mut names = BTreeSet::new();
    let mut unnamed = 0;
    for part in parts {
        if part.rule != SHARED_RULE {
            names.insert(part.cause.as_str());
        }
        names.extend(part.members.iter().map(String::as_str));
        unnamed += (part.member_count as usize).saturating_sub(part.members.len());
    }
    (names, unnamed)
}

/// Builds the one condition that stands for `parts`, whose devices have lost contact through the source `cause`.
pub(crate) fn share(cause: &str, text: &str, parts: &[Condition]) -> Condition {
    let mut shared = Condition::new(SHARED_RULE, "high", cause, text);
    shared.labels = parts.first().map(|part| part.labels.clone()).unwrap_or_default();
    shared.lasting_s = parts.iter().map(|part| part.lasting_s).min().unwrap_or(0);
    shared.recovery_s = parts.iter().map(|part| part.recovery_s).max().unwrap_or(0);
    for part in parts {
        shared.keep_labels_of(part);
        shared.raise_severity(&part.severity);
    }
    let (names, unnamed) = devices_of(parts);
    names.into_iter().for_each(|name| shared.add_member(name));
    shared.member_count = shared.member_count.saturating_add(u32::try_from(unnamed).unwrap_or(u32::MAX));

    let subjects = || parts.iter().flat_map(|part| &part.subjects);
    if shared.member_count <= STATION_DEVICES_MAX {
        shared.subjects = subjects().cloned().collect();
    } else if let Some(first) = subjects().next() {
        // The first device links the condition to the alarm of an earlier stream, which has the device as a member.
        let needs = first.needs.iter().chain([&first.name]).cloned().collect();
        let alive_s = subjects().map(|subject| subject.alive_s).max().unwrap_or(0);
        shared.subjects.push(ConditionSubject { name: cause.to_owned(), alive_s, needs, ..Default::default() });
    }
    shared
}
