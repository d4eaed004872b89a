//! Gives the devices of a silent source one alarm. Pure. Start at [`Outages::share_conditions`].
//!
//! A source is a connector or a gateway. The shards report each silent device by itself, and say when they last heard
//! each source. Only here do the answers of all shards meet. [`SourcePauses`] decides whether a source explains the
//! silence of a device.
//!
//! A connector that delivers old readings, such as nightly files, raises its own alarm when a delivery is missing. That
//! alarm stands for all of its silent devices. Without it, a device has a fault of its own if it has fallen behind the
//! connector's other devices.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::kinds::alarm::text;
use kvarter_conventions::time::{HOUR_US, SECOND_US};

use super::pauses::{SilenceCause, SourcePauses};
use super::sources::Source;
use crate::alarms::conditions::{CONNECTOR_RULES, SHARED_RULE, devices_of, is_about_delivered, share};
use crate::message::{Condition, SourceContact};

/// Devices that a source calls unreachable share an alarm if they are all of its devices, and at least this many. Fewer
/// are usually one station, and their own alarms say more.
const UNREACHABLE_DEVICES_MIN: usize = 4;
/// The pauses of a source are forgotten once no shard has mentioned it for this long.
const MEMORY_US: i64 = HOUR_US;

/// The pauses of each source, by its name. They are not stored, so a new leader has to watch the sources again.
#[derive(Default)]
pub(super) struct Outages(BTreeMap<String, SourcePauses>);

impl Outages {
    /// Returns the `found` conditions, with one in place of those that a silent source explains. `active` has the keys
    /// of the active alarms.
    pub(super) fn share_conditions(
        &mut self,
        found: Vec<Condition>,
        contacts: &[SourceContact],
        active: &BTreeSet<String>,
        now_us: i64,
    ) -> Vec<Condition> {
        let contacts = totals(contacts);
        let mut conditions = Vec::new();
        let mut by_source = BTreeMap::<String, Vec<Condition>>::new();
        for condition in found {
            let source = condition.lost_contact.as_ref().map(|lost| lost.source.clone());
            match source.filter(|source| contacts.contains_key(source.as_str())) {
                Some(source) => by_source.entry(source).or_default().push(condition),
                None => conditions.push(condition),
            }
        }
        // A time in the future means that the clocks were turned back.
        self.0.retain(|_, pauses| (0..MEMORY_US).contains(&now_us.saturating_sub(pauses.checked_us)));
        for contact in contacts.values() {
            let has_alarm = active.contains(&Source { name: &contact.cause, id: None }.key(SHARED_RULE));
            let new = || SourcePauses::new(contact.heard_us, has_alarm, now_us);
            let pauses = self.0.entry(contact.source.clone()).or_insert_with(new);
            pauses.note(contact.heard_us, has_alarm, now_us);
            if let Some(lost) = by_source.remove(&contact.source) {
                conditions.extend(WatchedSource { contact, pauses, has_alarm, active }.conditions(lost));
            }
        }
        conditions
    }
}

/// Adds up what the shards have heard of each source. The cause is that of the stream which was heard last.
fn totals(contacts: &[SourceContact]) -> BTreeMap<&str, SourceContact> {
    let mut totals = BTreeMap::<&str, SourceContact>::new();
    for contact in contacts {
        let total = totals.entry(&contact.source).or_insert_with(|| SourceContact { devices: 0, ..contact.clone() });
        total.devices += contact.devices;
        if contact.heard_us > total.heard_us {
            total.heard_us = contact.heard_us;
            total.cause.clone_from(&contact.cause);
        }
    }
    totals
}

struct WatchedSource<'a> {
    contact: &'a SourceContact,
    pauses: &'a SourcePauses,
    /// Whether the alarm that the source's devices share is active.
    has_alarm: bool,
    active: &'a BTreeSet<String>,
}

impl WatchedSource<'_> {
    /// Returns what remains of the conditions that mean a loss of contact through this source.
    fn conditions(&self, lost: Vec<Condition>) -> Vec<Condition> {
        let (mut of_connector, of_devices): (Vec<Condition>, Vec<Condition>) =
            lost.into_iter().partition(|condition| CONNECTOR_RULES.contains(&condition.rule.as_str()));
        let reaches_none = self.reaches_none(&of_devices);
        let mut conditions = Vec::new();
        let mut parts = Vec::new();
        let mut has_returned = true;
        for condition in of_devices {
            let silence = self.explain(&condition, reaches_none);
            let keeps_alarm = self.is_active(&condition) || (self.has_alarm && silence != SilenceCause::Own);
            if is_about_delivered(&condition) && !of_connector.is_empty() && !keeps_alarm {
                continue;
            }
            has_returned &= silence != SilenceCause::WithSource;
            if silence == SilenceCause::Own {
                conditions.push(condition);
            } else {
                parts.push(condition);
            }
        }
        if !parts.is_empty() {
            let text = if has_returned { text::SOURCE_RETURNED } else { text::SOURCE_SILENT };
            let shared = share(&self.contact.cause, text, &parts);
            // The connector's own alarm and the shared one say the same, so the earlier of them stands for both.
            match of_connector.iter().position(|condition| self.is_active(condition)) {
                Some(index) if !self.has_alarm => of_connector[index].merge(shared),
                _ => {
                    let is_raised = self.has_alarm || shared.lasting_s == 0;
                    of_connector.retain(|condition| !is_raised || self.is_active(condition));
                    conditions.push(shared);
                }
            }
        }
        conditions.extend(of_connector);
        conditions
    }

    fn explain(&self, condition: &Condition, reaches_none: bool) -> SilenceCause {
        if condition.rule == SHARED_RULE {
            return SilenceCause::WithSource;
        }
        // A device keeps the alarm that it has. The only device of a source cannot be told from the source.
        if self.is_active(condition) || self.contact.devices < 2 {
            return SilenceCause::Own;
        }
        match &condition.lost_contact {
            _ if reaches_none => SilenceCause::WithSource,
            Some(lost) if lost.timeout_us > 0 && lost.is_delivered => {
                // The devices of one delivery need not end at the same time, so a small difference says nothing.
                let behind_us = self.contact.heard_us.saturating_sub(lost.since_us);
                let has_fallen_behind = behind_us > i64::from(condition.lasting_s) * SECOND_US;
                if has_fallen_behind { SilenceCause::Own } else { SilenceCause::WithSource }
            }
            Some(lost) if lost.timeout_us > 0 => self.pauses.explain(lost.since_us, lost.timeout_us, self.has_alarm),
            _ => SilenceCause::Own,
        }
    }

    /// Whether the source calls devices unreachable, and has lost contact with all the others too.
    fn reaches_none(&self, lost: &[Condition]) -> bool {
        let devices = self.contact.devices as usize;
        let is_unreachable = |condition: &Condition| {
            let has_no_timeout = condition.lost_contact.as_ref().is_some_and(|it| it.timeout_us == 0);
            has_no_timeout && condition.rule != SHARED_RULE && !is_about_delivered(condition)
        };
        if devices < UNREACHABLE_DEVICES_MIN || !lost.iter().any(is_unreachable) {
            return false;
        }
        let (names, unnamed) = devices_of(lost);
        names.len() + unnamed >= devices
    }

    fn is_active(&self, condition: &Condition) -> bool {
        self.active.contains(&condition.key())
    }
}
