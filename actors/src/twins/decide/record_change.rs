//! A change to the values of a record (a twin without a device). It is the input to the rules that protect voting
//! rounds ([`super::rounds`]) and access links ([`super::links`]).
//!
//! Both registrations and patches are checked in this form, including those from imports and services.

use kvarter_control::AttributeKey;

use crate::twins::state::desired_values::{DesiredValue, Place};
use crate::{Attribute, Kind, TwinRef, TwinValue};

pub(super) struct RecordChange<'a> {
    pub(super) kind: &'a Kind,
    /// `{district}/{device}`
    pub(super) name: &'a str,
    /// The record before the change, or `None` if it is new.
    pub(super) known: Option<TwinRef<'a>>,
    pub(super) set: &'a [DesiredValue],
    pub(super) ended: &'a [Place],
    /// Whether the record's title, location or labels change.
    pub(super) is_redescribed: bool,
    pub(super) is_of_portal: bool,
}

impl<'a> RecordChange<'a> {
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
