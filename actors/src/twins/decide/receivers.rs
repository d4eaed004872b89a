//! Keeps the mail addresses of alarm receivers in the personal attribute `address`, and nowhere else.
//!
//! A notifier writes the address as part of the receiver's name, and a delivery error may quote it. The leader separates
//! them before it logs anything. So this also holds for released notifiers, and a notifier needs no right to read
//! personal data of receivers. Until the kind has that attribute, the address is not stored at all.

use std::borrow::Cow;

use kvarter_control::kinds::{self, alarm, receiver};
use kvarter_control::{Kind as _, Value, ValueRef};
use kvarter_conventions::addresses::{split_receiver, without_addresses};

use crate::message::{NamedValue, PatchDesired};
use crate::twins::setting;
use crate::{Attribute, DesiredValue, Kind, TwinRef};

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

/// Whether `desired` is the name or the error of a receiver, or the description of an alarm that repeats those.
pub(crate) fn is_of_notifier(twin: TwinRef<'_>, kind: &Kind, desired: &DesiredValue) -> bool {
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

/// `None` if the stored kind lacks the attribute, or if an admin has removed its mark as personal.
pub(crate) fn address_attribute(kind: &Kind) -> Option<&Attribute> {
    kind.attribute_named(receiver::ADDRESS.key.name).filter(|attribute| attribute.is_personal())
}
