//! Follows a held device to another address: the new one gets its desired values at once. The old one is handed back as
//! a retired device is, with its kind's safe state or else a release. The same applies to the place to which an earlier
//! process has sent a hold, if the mapping or the address has changed since.

use kvarter_api::DeviceName;
use kvarter_api::v1::{Kind, Value};
use kvarter_conventions::sensor_key;
use kvarter_kit::{printable, time};

use super::on_site::OVERRIDDEN;
use super::{Expiring, Outbox, Recipient};
use crate::directory::Contact;
use crate::mapping::{Retraction, Timing};
use crate::observation::{Address, Refusal, quoted};

/// Maximum length of the cause in a device's record.
const CAUSE_BYTES: usize = 400;

/// A last message for the address that a device had while it was held. The cluster does not know of it.
pub(super) struct Farewell {
    device: DeviceName,
    address: Address,
    order: LastOrder,
}

#[derive(Debug, PartialEq)]
enum LastOrder {
    Release(Vec<String>),
    SafeState(Vec<(String, Value)>),
    /// What an earlier process has stored for an attribute.
    Stored(String, Retraction),
}

/// Returns what hands the held `attributes` back. A release goes first, because it may concern the whole device.
fn last_orders(kind: Option<&Kind>, attributes: Vec<String>) -> Vec<LastOrder> {
    let kind = kind.filter(|kind| kind.safe_after_s > 0);
    let (mut released, mut safe_values) = (Vec::new(), Vec::new());
    for attribute in attributes {
        match kind.and_then(|kind| kind.safe_state.get(&attribute)) {
            Some(value) => safe_values.push((attribute, value.clone())),
            None => released.push(attribute),
        }
    }
    let release = (!released.is_empty()).then_some(LastOrder::Release(released));
    let safe_state = (!safe_values.is_empty()).then_some(LastOrder::SafeState(safe_values));
    release.into_iter().chain(safe_state).collect()
}

impl Recipient {
    /// Makes all values due again if the device has another id or other `levels` now, or was attached anew. Returns the
    /// old address with the attributes that are still held there.
    fn follow(&mut self, contact: Contact, levels: &[String]) -> Option<(Address, Vec<String>)> {
        let Contact { address, attached_at, .. } = contact;
        let has_other_level = self.address.differing_level(&address, levels).is_some();
        let mut left = None;
        if has_other_level || self.address.source_id() != address.source_id() {
            self.holds.renew_values();
            self.noted.clear();
            let attributes: Vec<_> = self.holds.unreleased().map(str::to_owned).collect();
            if !attributes.is_empty() && (has_other_level || sensor_key(&self.address.id) != sensor_key(&address.id)) {
                left = Some((self.address.clone(), attributes));
            }
        }
        if self.attached_at != Some(attached_at) {
            *self = Self { attached_at: Some(attached_at), ..Self::default() };
        }
        self.address = address;
        left
    }
}

impl Outbox<'_> {
    pub(super) fn follow_contact(&mut self, device: &DeviceName, contact: Contact) {
        let recipient = self.devices.entry(device.clone()).or_default();
        let left = recipient.follow(contact, &self.levels);
        let owed = self.directory.with_readings(device, |last| last.overrides.owed.take()).flatten();
        let Some((address, attributes)) = left else {
            let Some(owed) = owed else { return };
            let has_moved = !owed.is_at(&recipient.address, &self.levels);
            for (attribute, retraction) in owed.retractions {
                if has_moved || retraction.place != self.mapping.place(&attribute) {
                    self.note_other_changes(device, [attribute.as_str()].into_iter());
                    let order = LastOrder::Stored(attribute, retraction);
                    self.farewells.push_back(Farewell { device: device.clone(), address: owed.address.clone(), order });
                }
            }
            return;
        };
        self.note_other_changes(device, attributes.iter().map(String::as_str));
        let orders = last_orders(self.directory.kind_of(device).as_deref(), attributes);
        let farewell = |order| Farewell { device: device.clone(), address: address.clone(), order };
        self.farewells.extend(orders.into_iter().map(farewell));
    }

    /// Notes for the device's record where its values have gone. The record changes only if that is a new place.
    pub(super) fn note_places(&mut self, device: &DeviceName) {
        let Some(Recipient { holds, noted, address, .. }) = self.devices.get_mut(device) else { return };
        let Some(kind) = self.directory.kind_of(device) else { return };
        let connector = self.directory.owner.connector.as_str();
        for attribute in holds.unreleased() {
            if noted.iter().all(|it| it != attribute) {
                noted.push(attribute.to_owned());
                let retraction = self.mapping.retraction(address, &kind, attribute);
                self.directory.with_readings(device, |last| {
                    last.overrides.note_place(connector, address, &self.levels, attribute, retraction);
                });
            }
        }
    }

    /// Returns `None` if the message could end the hold of another connector, or of another device that has the
    /// address now.
    pub(super) fn farewell_message(&self, farewell: &Farewell) -> Option<Result<Expiring, Refusal>> {
        let Farewell { device, address, order } = farewell;
        let is_held_there = |(name, it): (&DeviceName, &Recipient)| {
            let is_there =
                it.address.id == address.id && self.mapping.envelope(&it.address) == self.mapping.envelope(address);
            is_there && self.directory.is_member(name) && it.holds.unreleased().next().is_some()
        };
        let is_of_other_mapping =
            matches!(order, LastOrder::Stored(attribute, stored) if stored.place != self.mapping.place(attribute));
        if self.directory.has_lost(device) || (!is_of_other_mapping && self.devices.iter().any(is_held_there)) {
            return None;
        }
        if self.directory.is_overridden(device) {
            return Some(Err(OVERRIDDEN.to_owned()));
        }
        let now = time::of(self.directory.client.clock());
        let timing = Timing { now, deadline: None, until: None, appends: false };
        let downlink = match order {
            LastOrder::Release(attributes) => {
                let releasable = attributes.iter().map(String::as_str).filter(|it| self.mapping.can_release(it));
                if releasable.clone().next().is_none() {
                    return Some(Err("the mapping has no `down.release` for its values".to_owned()));
                }
                self.mapping.release(address, releasable, timing)
            }
            LastOrder::Stored(_, retraction) => self.mapping.retract(address, retraction),
            LastOrder::SafeState(values) => {
                let values = values.iter().map(|(attribute, value)| (attribute.as_str(), value));
                self.mapping.desired(address, values, timing)
            }
        };
        Some(downlink.map(|downlink| (downlink, None)))
    }

    /// A failed one is not repeated, since the hardware at an old address is usually gone. It may also still follow the
    /// hold, so the device has the alarm `not_handed_back` until an operator confirms it.
    pub(super) fn finish_farewell(&self, Farewell { device, address, order }: &Farewell, result: Result<(), Refusal>) {
        if let LastOrder::Stored(attribute, retraction) = order {
            self.directory.with_readings(device, |last| last.overrides.forget_place(address, attribute, retraction));
        }
        let named = |refusal| format!("its old address {} was not handed back: {refusal}", quoted(&address.id));
        let result = result.map_err(named);
        if let Err(problem) = &result {
            self.directory.with_readings(device, |last| last.overrides.leave_behind(printable(problem, CAUSE_BYTES)));
        }
        self.count(device, &result);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jiff::Timestamp;
    use tokio::time::Instant;

    use super::*;
    use crate::mapping::DownRules;
    use crate::mqtt::holds::{Hold, Subject};

    #[test]
    fn the_old_address_gets_the_safe_state_of_its_kind_and_a_release_for_the_rest() {
        let full_light = ("dimmingLevel".to_owned(), Value::from(100.0));
        let lamp = Kind { safe_state: [full_light.clone()].into(), safe_after_s: 900, ..Kind::default() };
        let orders = last_orders(Some(&lamp), vec!["dimmingLevel".to_owned(), "colour".to_owned()]);
        assert_eq!(orders, [LastOrder::Release(vec!["colour".to_owned()]), LastOrder::SafeState(vec![full_light])]);
    }

    #[test]
    fn new_hardware_gets_a_value_at_once_and_the_old_hardware_a_release() {
        let rules = DownRules { repeat_after: Duration::from_hours(1), states_end: false, replaces: false };
        let hold = Hold {
            attribute: "speed".to_owned(),
            value: 80.0_f64.into(),
            until: None,
            is_released: false,
            is_persons: true,
            is_emergency_stop: false,
            is_reported: false,
        };
        let now = Timestamp::UNIX_EPOCH;
        let attached_at = Instant::now();
        let mut recipient = Recipient::default();
        let mut released: Vec<String> = Vec::new();
        let is_sent = ["old", "old", "new", "new"].map(|id| {
            let address = Address { id: id.to_owned(), parts: Vec::new() };
            let contact = Contact { address, last_seen_at: None, is_offline: false, attached_at };
            released.extend(recipient.follow(contact, &[]).map(|(address, _)| address.id));
            recipient.holds.update(vec![hold.clone()], rules, now);
            let draft = recipient.holds.take(Subject::Values, None, rules, now);
            recipient.holds.settle(Subject::Values, true, now);
            draft.is_some()
        });
        assert_eq!(is_sent, [true, false, true, false]);
        assert_eq!(released, ["old"]);
    }
}
