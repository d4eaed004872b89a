//! Keeps the mail addresses of alarm receivers in the personal attribute `address`, and nowhere else.
//!
//! A notifier writes the address as part of the receiver's name, and a delivery error may quote it. The leader separates
//! them before it logs anything. So this also holds for released notifiers, and a notifier needs no right to read
//! personal data of receivers. Until the kind has that attribute, the address is not stored at all.
//!
//! Release 0.2.0 stored those texts as they came, and copied them into alarms. The sweep corrects what it has left.

use std::borrow::Cow;

use kvarter_control::kinds::{self, alarm, receiver};
use kvarter_control::{Kind as _, Value, ValueRef};
use kvarter_conventions::addresses::{addresses_in, split_receiver, without_addresses};

use crate::message::{NamedValue, PatchDesired};
use crate::twins::decide::Decider;
use crate::twins::setting;
use crate::twins::state::desired_values::DesiredValue;
use crate::{Attribute, Catalog, DeviceNumber, Kind, ShardState, TwinRef};

/// The beginning of the name of each receiver's record.
pub(crate) const RECEIVER_PREFIX: &str = "city/receiver-";

/// Returns `request` as it is stored. If it patches a receiver, the address moves to its own attribute.
pub(super) fn with_address_apart<'r>(kind: &Kind, request: &'r PatchDesired) -> Cow<'r, PatchDesired> {
    if !kind.has(receiver::DELIVERED.key) {
        return Cow::Borrowed(request);
    }
    let mut patch = request.clone();
    let mut address = None;
    for (named, stored) in request.set.iter().zip(&mut patch.set) {
        let Some(ValueRef::Text(text)) = named.value.as_ref().and_then(ValueRef::from_message) else { continue };
        if named.name == receiver::RECEIVER.key.name {
            let (name, its_address) = split_receiver(text);
            stored.value = Some(ValueRef::Text(name).to_message());
            address = its_address;
        } else if named.name == receiver::ERROR.key.name {
            stored.value = Some(ValueRef::Text(&without_addresses(text)).to_message());
        }
    }
    if let (Some(address), Some(attribute)) = (address, address_attribute(kind)) {
        patch.set.retain(|named| named.name != attribute.name);
        let value = Some(ValueRef::Text(address).to_message());
        patch.set.push(NamedValue { name: attribute.name.clone(), value, bound: 0 });
    }
    Cow::Owned(patch)
}

impl Decider<'_> {
    /// Moves the addresses that earlier releases have stored to their own attribute, and removes them from errors and
    /// alarms.
    pub(super) fn separate_addresses(&mut self, facts_max: usize) {
        let mut changes = Vec::new();
        for (twin, kind, desired) in to_separate(&self.scratch, self.catalog).take(facts_max) {
            changes.push((twin.number(), separated(kind, desired)));
        }
        for (device, values) in changes {
            self.change_desired(device, &values, &[]);
        }
    }

    /// Stores the text `desired` again, without its addresses.
    pub(super) fn remove_addresses(&mut self, device: DeviceNumber, desired: &DesiredValue) {
        self.change_desired(device, &[redacted(desired)], &[]);
    }
}

/// Whether [`Decider::separate_addresses`] has something to do.
pub(super) fn has_addresses_to_separate(state: &ShardState, catalog: &Catalog) -> bool {
    to_separate(state, catalog).next().is_some()
}

/// The texts of notifiers that contain an address.
pub(super) fn texts_with_addresses<'a>(
    state: &'a ShardState,
    catalog: &'a Catalog,
) -> impl Iterator<Item = (TwinRef<'a>, &'a Kind, &'a DesiredValue)> {
    let mut found = Vec::new();
    for name in [kinds::Receiver::NAME, kinds::Alarm::NAME] {
        let Some(kind) = catalog.kind(name) else { continue };
        let kind: &Kind = kind;
        for twin in state.records_of_kind(name) {
            for desired in twin.desired_values() {
                let text = desired.value.text().unwrap_or_default();
                if text.contains('@') && is_of_notifier(twin, kind, desired) && has_address(kind, desired) {
                    found.push((twin, kind, desired));
                }
            }
        }
    }
    found.into_iter()
}

/// A receiver's own name stays even if it looks like an address, because rotas refer to the receiver by it.
fn has_address(kind: &Kind, desired: &DesiredValue) -> bool {
    let text = desired.value.text().unwrap_or_default();
    let is_bare_name = is_name(kind, desired) && split_receiver(text).1.is_none();
    !is_bare_name && addresses_in(text).next().is_some()
}

fn is_name(kind: &Kind, desired: &DesiredValue) -> bool {
    kind.attribute(desired.attribute).is_some_and(|it| it.name == receiver::RECEIVER.key.name)
}

/// Whether `desired` is the name or the error of a receiver, or the description of an alarm that repeats those.
pub(super) fn is_of_notifier(twin: TwinRef<'_>, kind: &Kind, desired: &DesiredValue) -> bool {
    let Some(attribute) = kind.attribute(desired.attribute) else { return false };
    if kind.has(receiver::DELIVERED.key) {
        return [receiver::RECEIVER.key.name, receiver::ERROR.key.name].contains(&attribute.name.as_str());
    }
    if kind.name != kinds::Alarm::NAME || attribute.name != alarm::DESCRIPTION.key.name {
        return false;
    }
    let source = setting::value(kind, Some(twin), alarm::ALERT_SOURCE.key.name).and_then(Value::text);
    source.is_some_and(|source| source.starts_with(RECEIVER_PREFIX))
}

/// The texts wait until the kind has a place for the address, so that an erasure can still find its receiver.
fn to_separate<'a>(
    state: &'a ShardState,
    catalog: &'a Catalog,
) -> impl Iterator<Item = (TwinRef<'a>, &'a Kind, &'a DesiredValue)> {
    let has_place = catalog.kind(kinds::Receiver::NAME).is_some_and(|kind| address_attribute(kind).is_some());
    has_place.then(|| texts_with_addresses(state, catalog)).into_iter().flatten()
}

/// The values that replace `desired`, which is a notifier's text with an address.
fn separated(kind: &Kind, desired: &DesiredValue) -> Vec<DesiredValue> {
    let (name, address) = split_receiver(desired.value.text().unwrap_or_default());
    match (address, address_attribute(kind)) {
        (Some(address), Some(attribute)) if is_name(kind, desired) => vec![
            DesiredValue { value: name.into(), ..desired.clone() },
            DesiredValue { attribute: attribute.number, value: address.into(), ..desired.clone() },
        ],
        _ => vec![redacted(desired)],
    }
}

fn redacted(desired: &DesiredValue) -> DesiredValue {
    let text = without_addresses(desired.value.text().unwrap_or_default());
    DesiredValue { value: text.as_str().into(), ..desired.clone() }
}

/// `None` if the stored kind lacks the attribute, or if an admin has removed its mark as personal.
fn address_attribute(kind: &Kind) -> Option<&Attribute> {
    kind.attribute_named(receiver::ADDRESS.key.name).filter(|attribute| attribute.is_personal())
}
