//! What a connector knows of the devices that are bound to it: which sender belongs to which twin. Pure.
//!
//! [`addresses`] converts between bindings and the addresses of a source, and [`watch`] reads the bindings from the cluster.
//! [`freeze`] keeps a process that was frozen from acting on what it knew before.

mod addresses;
pub(crate) mod freeze;
pub(crate) mod watch;

use std::collections::HashMap;

use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_api::v1::ConnectorBinding;

pub(crate) use self::addresses::spelt_for_topics;
use self::watch::BoundTwin;

/// A connector as bindings name it.
#[derive(Clone, Debug)]
pub(crate) struct Owner {
    pub(crate) connector: DeviceName,
    /// The subject as which this process calls the cluster.
    pub(crate) client: String,
    pub(crate) protocol: &'static str,
    /// How old its readings may be when they arrive, in seconds; zero: they have no delay.
    pub(crate) expected_delay_s: u32,
}

/// What a binding means for one connector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ownership {
    Own,
    /// A person has given the device to another connector. This one has to stop serving it, and to confirm that.
    Lost,
    Foreign,
}

impl Owner {
    pub(crate) fn ownership(&self, binding: &ConnectorBinding) -> Ownership {
        let is_named = |binding: &ConnectorBinding| binding.connector == self.connector.as_str();
        // If only the client has changed, the name alone does not tell the old process from the new one.
        let is_same_client = |previous: &ConnectorBinding| [&self.client, &binding.client].contains(&&previous.client);
        let was_own =
            |previous: &ConnectorBinding| is_named(previous) && (!is_named(binding) || is_same_client(previous));
        // A device that has come back counts as lost too, since another connector has written to it meanwhile.
        if binding.previous.iter().any(was_own) || is_named(binding) && binding.next.is_some() {
            Ownership::Lost
        } else if is_named(binding) {
            Ownership::Own
        } else {
            Ownership::Foreign
        }
    }
}

/// A sender at the source, in the form in which senders are compared.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Sender {
    /// Empty if the id alone identifies the sender.
    district: String,
    /// Empty if the device has no sender.
    key: String,
}

struct Bound {
    sender: Sender,
    /// The sender's id as the binding spells it.
    id: String,
    /// Whether the device has the sender by a person's choice, and is not just named after it.
    is_given: bool,
}

pub(crate) struct Bindings {
    pub(crate) owner: Owner,
    devices: HashMap<DeviceName, Bound>,
    by_sender: HashMap<Sender, DeviceName>,
    /// Since when a device has had its address, as in [`BoundTwin`].
    address_times: HashMap<DeviceName, Timestamp>,
}

impl Bindings {
    pub(crate) fn new(owner: Owner) -> Self {
        Self { owner, devices: HashMap::new(), by_sender: HashMap::new(), address_times: HashMap::new() }
    }

    pub(crate) fn device_of(&self, sender: &Sender) -> Option<&DeviceName> {
        self.by_sender.get(sender)
    }

    /// Whether the device had its present address at `time`. `None` means the present.
    pub(crate) fn had_address(&self, name: &DeviceName, time: Option<Timestamp>) -> bool {
        time.zip(self.address_times.get(name)).is_none_or(|(time, since)| *since <= time)
    }

    pub(crate) fn note_address_time(&mut self, name: &DeviceName, twin: &BoundTwin) {
        self.address_times.extend(twin.address_time.map(|since| (name.clone(), since)));
    }

    pub(crate) fn contains(&self, name: &DeviceName) -> bool {
        self.devices.contains_key(name)
    }

    /// Returns the id of a bound device's sender, if it has one.
    pub(crate) fn sender_id(&self, name: &DeviceName) -> Option<&str> {
        self.devices.get(name).filter(|bound| !bound.sender.key.is_empty()).map(|bound| bound.id.as_str())
    }

    /// Whether a person has assigned this sender to a device.
    pub(crate) fn is_given(&self, sender: &Sender) -> bool {
        self.device_of(sender).is_some_and(|name| self.devices[name].is_given)
    }

    /// The bound devices, in any order.
    pub(crate) fn names(&self) -> impl Iterator<Item = &DeviceName> {
        self.devices.keys()
    }

    fn insert(&mut self, name: DeviceName, bound: Bound) {
        self.remove(&name);
        if !bound.sender.key.is_empty() {
            self.by_sender.insert(bound.sender.clone(), name.clone());
        }
        self.devices.insert(name, bound);
    }

    pub(crate) fn remove(&mut self, name: &DeviceName) {
        if let Some(bound) = self.devices.remove(name)
            && self.device_of(&bound.sender) == Some(name)
        {
            self.by_sender.remove(&bound.sender);
        }
    }

    pub(crate) fn clear(&mut self) {
        self.devices.clear();
        self.by_sender.clear();
        self.address_times.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn binding(connector: &str, client: &str) -> ConnectorBinding {
        let connector = DeviceName::in_full(connector);
        ConnectorBinding { connector, client: client.to_owned(), ..ConnectorBinding::default() }
    }

    fn ownership(binding: &ConnectorBinding) -> Ownership {
        let connector = DeviceName::from_short("quay/old").unwrap();
        Owner { connector, client: "a".to_owned(), protocol: "mqtt", expected_delay_s: 0 }.ownership(binding)
    }

    #[test]
    fn a_connector_loses_a_device_as_soon_as_a_successor_is_named() {
        let (old, new) = (binding("quay/old", "a"), binding("quay/new", "a"));
        assert_eq!([&old, &new].map(ownership), [Ownership::Own, Ownership::Foreign]);
        let asked = ConnectorBinding { next: Some(Box::new(new.clone())), ..old.clone() };
        let forced = ConnectorBinding { previous: vec![old.clone(), binding("quay/between", "a")], ..new };
        let returned = ConnectorBinding { previous: vec![old.clone()], ..old };
        assert_eq!([&asked, &forced, &returned].map(ownership), [Ownership::Lost; 3]);
    }

    #[test]
    fn after_a_change_of_the_client_only_the_new_process_keeps_the_device() {
        let changed =
            |from, to| ConnectorBinding { previous: vec![binding("quay/old", from)], ..binding("quay/old", to) };
        assert_eq!([&changed("a", "b"), &changed("b", "a")].map(ownership), [Ownership::Lost, Ownership::Own]);
    }
}
