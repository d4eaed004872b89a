//! Removes mail addresses from the names and errors of receivers, and from the alarms that repeat them. Releases up to
//! 0.2.0 stored those texts as they came. The sweep corrects what they have left.

use kvarter_control::Kind as _;
use kvarter_control::kinds::{self, receiver};
use kvarter_conventions::addresses::{addresses_in, split_receiver, without_addresses};

use crate::twins::decide::{Decider, address_attribute, is_of_notifier};
use crate::{Catalog, DesiredValue, DeviceNumber, Kind, ShardState, TwinRef};

impl Decider<'_> {
    /// Moves the addresses that earlier releases have stored to their own attribute, and removes them from errors and
    /// alarms.
    pub(crate) fn separate_addresses(&mut self, facts_max: usize) {
        let mut changes = Vec::new();
        for (twin, kind, desired) in to_separate(&self.scratch, self.catalog).take(facts_max) {
            changes.push((twin.number(), separated(kind, desired)));
        }
        for (device, values) in changes {
            self.change_desired(device, &values, &[]);
        }
    }

    /// Stores the text `desired` again, without its addresses.
    pub(crate) fn remove_addresses(&mut self, device: DeviceNumber, desired: &DesiredValue) {
        self.change_desired(device, &[redacted(desired)], &[]);
    }
}

/// Whether [`Decider::separate_addresses`] has something to do.
pub(crate) fn has_addresses_to_separate(state: &ShardState, catalog: &Catalog) -> bool {
    to_separate(state, catalog).next().is_some()
}

/// The texts of notifiers that contain an address.
pub(crate) fn texts_with_addresses<'a>(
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
