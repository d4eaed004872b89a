//! A registration, patch or retirement of a record, as the rules see it. Those of imports and services have this form too.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::{AttributeKey, Value, ValueRef};

use super::require;
use crate::message::{DeviceRegistration, PatchDesired};
use crate::twins::state::desired_values::{DesiredValue, Place};
use crate::{Attribute, Kind, Priority, TwinRef, TwinValue};

#[derive(Clone, Copy)]
pub(crate) struct RecordWrite<'a> {
    pub(super) kind: &'a Kind,
    /// `{district}/{device}`
    pub(super) name: &'a str,
    /// The record before the write, or `None` if it is new.
    pub(super) known: Option<TwinRef<'a>>,
    /// A retirement has neither a registration nor a patch.
    pub(super) registration: Option<&'a DeviceRegistration>,
    pub(super) patch: Option<&'a PatchDesired>,
    /// These three are empty until the shard has decided [what the write changes](Self::changing).
    pub(super) set: &'a [DesiredValue],
    ended: &'a [Place],
    pub(super) is_redescribed: bool,
}

impl<'a> RecordWrite<'a> {
    pub(crate) fn of_registration(kind: &'a Kind, device: &'a DeviceRegistration, known: Option<TwinRef<'a>>) -> Self {
        Self { registration: Some(device), ..Self::new(kind, &device.name, known) }
    }

    pub(crate) fn of_patch(kind: &'a Kind, patch: &'a PatchDesired, known: TwinRef<'a>) -> Self {
        Self { patch: Some(patch), ..Self::new(kind, &patch.name, Some(known)) }
    }

    /// A retirement can also trigger an action: if a warning's cancellation is retired, the warning is in force again.
    pub(crate) fn of_retirement(kind: &'a Kind, name: &'a str, known: TwinRef<'a>) -> Self {
        Self::new(kind, name, Some(known))
    }

    fn new(kind: &'a Kind, name: &'a str, known: Option<TwinRef<'a>>) -> Self {
        Self { kind, name, known, registration: None, patch: None, set: &[], ended: &[], is_redescribed: false }
    }

    /// `is_redescribed` says whether the record's title, location or labels change.
    pub(crate) fn changing(self, set: &'a [DesiredValue], ended: &'a [Place], is_redescribed: bool) -> Self {
        Self { set, ended, is_redescribed, ..self }
    }

    pub(super) fn is_of_portal(&self) -> bool {
        self.patch.is_some_and(|patch| patch.is_of_portal)
    }

    /// The labels that the record has after the write.
    pub(super) fn labels(&self) -> &'a BTreeMap<String, String> {
        let written = self.registration.map(|device| &device.labels);
        written.or(self.known.map(TwinRef::labels)).expect("only a registration has no record before it")
    }

    /// The written values by attribute name. `None` removes the value.
    pub(super) fn values(&self) -> impl Iterator<Item = (&'a str, Option<ValueRef<'a>>)> {
        let properties = self.registration.into_iter().flat_map(|device| &device.properties);
        let cleared = self.patch.into_iter().flat_map(|patch| &patch.clear).map(|name| (name.as_str(), None));
        let set = self.patch.into_iter().flat_map(|patch| &patch.set);
        let set = set.map(|it| (it.name.as_str(), it.value.as_ref().and_then(ValueRef::from_message)));
        properties.map(|(name, value)| (name.as_str(), ValueRef::from_message(value))).chain(cleared).chain(set)
    }

    pub(super) fn names_an_attribute_twice(&self) -> bool {
        let mut names = BTreeSet::new();
        !self.values().all(|(name, _)| names.insert(name))
    }

    /// Whether the request sets or removes `attribute`.
    pub(super) fn names(&self, attribute: &str) -> bool {
        self.values().any(|(name, _)| name == attribute)
    }

    pub(super) fn value(&self, attribute: &str) -> Option<ValueRef<'a>> {
        self.values().filter(|(name, _)| *name == attribute).last()?.1
    }

    /// The text that the request writes to `attribute`, or an empty string if it writes none.
    pub(super) fn text(&self, attribute: &str) -> &'a str {
        if let Some(ValueRef::Text(text)) = self.value(attribute) { text } else { "" }
    }

    pub(super) fn stored(&self, attribute: &str) -> Option<&'a Value> {
        self.known?.in_force(self.kind.attribute_named(attribute)?.number)
    }

    /// The value that the request writes, or else the stored one.
    pub(super) fn resulting(&self, attribute: &str) -> Option<ValueRef<'a>> {
        if self.names(attribute) { self.value(attribute) } else { self.stored(attribute).map(Value::as_ref) }
    }

    /// Refuses other priorities and time-limited values, since another value could then come into force later without
    /// any check. `what` is the record's sort, such as `a trial`.
    pub(super) fn check_is_lasting(&self, what: &str) -> Result<(), String> {
        let is_lasting = self.patch.is_none_or(|it| it.priority == Priority::Operator.to_message() && it.for_ms == 0);
        require(is_lasting, &format!("{what} is written with the priority `operator`, and without a hold time"))
    }

    pub(super) fn check_writes_nothing_derived(&self, what: &str) -> Result<(), String> {
        let is_derived = |name: &&str| self.kind.attribute_named(name).is_some_and(|attribute| attribute.derived);
        let derived = self.values().map(|(name, _)| name).filter(is_derived).min();
        derived.map_or(Ok(()), |name| Err(format!("only the cluster writes `{name}` of {what}")))
    }

    /// The values in `set` that differ from the ones that they replace. The same value, set by somebody else, does not
    /// count as different.
    pub(super) fn new_values(&self) -> impl Iterator<Item = &'a DesiredValue> {
        let replaced = |desired: &DesiredValue| Some(&self.known?.twin.desired_values.at(&desired.place())?.value);
        self.set.iter().filter(move |desired| replaced(desired) != Some(&desired.value))
    }

    /// The attributes that get a new value or lose one, at any priority.
    pub(super) fn attributes(&self) -> impl Iterator<Item = &'a Attribute> {
        let set = self.new_values().map(|desired| desired.attribute);
        set.chain(self.ended.iter().map(|place| place.attribute)).filter_map(|number| self.kind.attribute(number))
    }

    /// The name of the first changed attribute that is among `keys`.
    pub(super) fn first_of(&self, keys: &[AttributeKey]) -> Option<&'a str> {
        let mut names = self.attributes().map(|attribute| attribute.name.as_str());
        names.find(|name| keys.iter().any(|key| key.name == *name))
    }

    /// Returns the new desired value by which this change sets the attribute `key` to `text`, if any. It is returned
    /// even if a value of higher priority overrides it.
    pub(super) fn setting(&self, key: AttributeKey, text: &str) -> Option<&'a DesiredValue> {
        let number = self.kind.attribute_named(key.name)?.number;
        self.new_values().find(|desired| desired.attribute == number && desired.value.text() == Some(text))
    }

    pub(super) fn before(&self, key: AttributeKey) -> Option<TwinValue<'a>> {
        stored(self.kind, self.known?, key)
    }

    /// The attribute's text before the change, or an empty string if it had none.
    pub(super) fn text_before(&self, key: AttributeKey) -> &'a str {
        self.before(key).and_then(TwinValue::text).unwrap_or_default()
    }

    /// The text in force after the change; empty if there is none.
    pub(super) fn text_after(&self, key: AttributeKey) -> String {
        let mut desired_values = self.known.map(|known| known.twin.desired_values.clone()).unwrap_or_default();
        self.ended.iter().for_each(|place| desired_values.end(place));
        self.set.iter().for_each(|desired| desired_values.put(desired.clone()));
        let number = self.kind.attribute_named(key.name).map(|attribute| attribute.number);
        let in_force = desired_values.in_force().find(|desired| Some(desired.attribute) == number);
        in_force.and_then(|desired| desired.value.text()).unwrap_or_default().to_owned()
    }
}

/// Returns the value of the attribute `key` in `record`: the desired value in force, or else the value that a service
/// has computed.
pub(super) fn stored<'a>(kind: &Kind, record: TwinRef<'a>, key: AttributeKey) -> Option<TwinValue<'a>> {
    record.value(kind.attribute_named(key.name)?)
}
