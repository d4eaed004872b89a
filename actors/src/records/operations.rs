//! Validates writes to the records of the operations centre (playbooks, incidents and public warnings), and to open
//! data sets, schedules, rotas and trials. It checks both the content and the caller's permissions. Pure.
//!
//! The `operations` service and the scheduler act with the cluster's permissions. So a caller who writes a record that
//! triggers an action must have the permission for that action. Deliberately not here: the service and the scheduler
//! themselves.

mod data_set;
mod playbook;
mod rota;
mod schedule;
mod trial;
mod warning;

use std::collections::BTreeMap;

use kvarter_access::{Permission, Rights};
use kvarter_control::kinds::{self, incident, incident_entry, incident_step};
use kvarter_control::playbook::Playbook;
use kvarter_control::{AttributeKey, Value, ValueRef};
use kvarter_model::parse_playbook;

pub(crate) use self::playbook::read_playbook;
pub use self::schedule::check_may_schedule;
use crate::{Catalog, Kind, Priority, ShardState, TwinRef, message};

/// Attributes that identify the built-in kinds. The name of a kind is not enough, since a town may have an older custom
/// kind with the same name.
const PLAYBOOK: AttributeKey = kinds::playbook::DOCUMENT.key;
const WARNING: AttributeKey = kinds::warning::MESSAGE_TYPE.key;
const DATA_SET: AttributeKey = kinds::data_set::PUBLISHED_KIND.key;
const OTHERS: [AttributeKey; 3] = [incident::PLAYBOOK.key, incident_step::ACTION.key, incident_entry::EVENT.key];

pub(crate) fn is_of_operations(kind: &Kind) -> bool {
    kind.is_schedule()
        || kind.is_rota()
        || kind.is_trial()
        || [DATA_SET, PLAYBOOK, WARNING].into_iter().chain(OTHERS).any(|key| kind.has(key))
}

/// A registration, patch or retirement of a record that this module validates.
pub(crate) struct RecordWrite<'a> {
    kind: &'a Kind,
    name: &'a str,
    known: Option<TwinRef<'a>>,
    /// The written values by attribute name. `None` removes the value.
    values: BTreeMap<&'a str, Option<ValueRef<'a>>>,
    /// The patch request, or `None` for a registration or a retirement.
    patch: Option<&'a message::PatchDesired>,
    /// The labels that the record has after the write.
    labels: &'a BTreeMap<String, String>,
}

impl<'a> RecordWrite<'a> {
    /// Builds the `RecordWrite` for a request that registers a record. Returns `None` if records of `kind` need no
    /// validation by this module.
    pub(crate) fn of_registration(
        kind: &'a Kind,
        device: &'a message::DeviceRegistration,
        known: Option<TwinRef<'a>>,
    ) -> Option<Self> {
        let values = device.properties.iter().map(|(name, value)| (name.as_str(), ValueRef::from_message(value)));
        is_of_operations(kind).then(|| Self {
            kind,
            name: &device.name,
            known,
            values: values.collect(),
            patch: None,
            labels: &device.labels,
        })
    }

    pub(crate) fn of_patch(kind: &'a Kind, patch: &'a message::PatchDesired, known: TwinRef<'a>) -> Option<Self> {
        let set = patch.set.iter().map(|it| (it.name.as_str(), it.value.as_ref().and_then(ValueRef::from_message)));
        let values = patch.clear.iter().map(|name| (name.as_str(), None)).chain(set);
        is_of_operations(kind).then(|| Self {
            kind,
            name: &patch.name,
            known: Some(known),
            values: values.collect(),
            patch: Some(patch),
            labels: known.labels(),
        })
    }

    /// Describes a retirement, which can also trigger an action: if a warning's cancellation is retired, the warning is
    /// in force again.
    pub(crate) fn of_retirement(kind: &'a Kind, name: &'a str, known: TwinRef<'a>) -> Option<Self> {
        is_of_operations(kind).then(|| Self {
            kind,
            name,
            known: Some(known),
            values: BTreeMap::new(),
            patch: None,
            labels: known.labels(),
        })
    }

    pub(crate) fn check_content(&self, catalog: &Catalog, state: &ShardState, now_s: f64) -> Result<(), String> {
        if self.patch.is_some_and(|patch| patch.set.len() + patch.clear.len() > self.values.len()) {
            return Err("an attribute is named twice".to_owned());
        }
        if self.kind.has(DATA_SET) {
            return data_set::check(self, catalog);
        }
        if self.kind.is_schedule() {
            return schedule::check(self, catalog);
        }
        if self.kind.is_trial() {
            return trial::check(self, catalog, state);
        }
        if self.kind.is_rota() {
            return rota::check(self, catalog);
        }
        if self.kind.has(WARNING) {
            return warning::check(self, now_s);
        }
        if !self.kind.has(PLAYBOOK) {
            return Ok(());
        }
        // Allow a playbook's document at only one priority. Otherwise a second document could wait at a lower priority,
        // escape the permission check, and come into force later.
        if self.patch.is_some_and(|patch| patch.priority != Priority::Operator.to_message()) {
            return Err("a playbook is written with the priority `operator`".to_owned());
        }
        if self.value(PLAYBOOK.name).is_some() {
            let record = Playbook::record(&read_playbook(self.text(PLAYBOOK.name), catalog)?.name);
            if record != self.name {
                return Err(format!("this document belongs in the record `{record}`"));
            }
        }
        Ok(())
    }

    pub(crate) fn check_rights(&self, rights: &Rights, state: &ShardState) -> Result<(), String> {
        if self.kind.has(DATA_SET) {
            return data_set::check_rights(rights);
        }
        if self.kind.is_trial() {
            return trial::check_rights(self, rights, state);
        }
        if self.kind.is_rota() {
            // A rota controls no device, so the permission to edit its record is enough.
            return Ok(());
        }
        // Ignore the caller's vendor role. A vendor may only set temporary values that override nobody else's, and
        // incident steps and schedules do not keep to these limits.
        let rights = rights.without_vendor();
        if self.kind.is_schedule() {
            return schedule::check_rights(self, &rights, state);
        }
        if !self.kind.has(PLAYBOOK) {
            let text = "to lead incidents and release warnings, you need the role operator or admin for the whole city";
            return require(rights.allows_everywhere(Permission::Steer), text);
        }
        if !rights.allows_everywhere(Permission::EditRecords) {
            return Err("to change playbooks, you need the permission `edit-records` for the whole city".to_owned());
        }
        // Check the playbook's stored document as well as the new one, because a write that only changes the status can
        // activate the stored one.
        let stored = self.stored(PLAYBOOK.name).and_then(Value::text);
        let documents = stored.into_iter().chain([self.text(PLAYBOOK.name)]);
        let steps = documents.filter_map(|document| parse_playbook(document).ok()).flat_map(|playbook| playbook.steps);
        match steps.filter_map(|step| step.set).find(|set| !rights.allows_for_kind(Permission::Steer, &set.kind)) {
            Some(set) => Err(format!(
                "this playbook sets values of the kind `{}`: you need the permission `steer` for all such devices, as an operator or admin",
                set.kind
            )),
            None => Ok(()),
        }
    }

    fn value(&self, attribute: &str) -> Option<ValueRef<'a>> {
        *self.values.get(attribute)?
    }

    /// The text that this request writes to `attribute`, or an empty string if it writes none.
    fn text(&self, attribute: &str) -> &'a str {
        if let Some(ValueRef::Text(text)) = self.value(attribute) { text } else { "" }
    }

    fn stored(&self, attribute: &str) -> Option<&'a Value> {
        self.known?.in_force(self.kind.attribute_named(attribute)?.number)
    }
}

fn require(holds: bool, fault: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(fault.to_owned()) }
}
