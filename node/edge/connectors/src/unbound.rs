//! How a connector finds its devices without bindings: from their labels, their routes and their former names.
//!
//! These rules apply only to unbound devices, so they also decide which devices a connector binds.

pub(crate) mod moves;
mod routes;

use std::collections::BTreeMap;

use kvarter_api::v1::{AttributeCondition, Comparison, Device, Route, Twin, TwinFilter};
use kvarter_api::{ApiError, Client, DeviceName, TwinSelection};
use kvarter_conventions::{ID_LABEL, last_part, short};
use kvarter_kit::{log, or_empty, through_outages};
use kvarter_records::kinds::connector::{self, text};

use crate::connector::CITY;
use crate::directory::Candidate;
use crate::health;
use crate::last_readings::LastReadings;
use crate::listing::list;
use crate::naming::{CONNECTOR_LABEL, Naming, name_in};
use crate::observation::{Address, Observation, Refusal};
use crate::senders::{label_of, spelt_for_topics};

/// What a connector stores in a twin so that it can reach the device after a restart. It is kept as JSON in the twin's
/// `route.address`.
#[derive(serde::Serialize, serde::Deserialize)]
struct StoredAddress {
    /// The device's address at the source. Empty if the device has not reported yet, and only `later_name` had to be
    /// stored.
    #[serde(flatten)]
    address: Address,
    /// For a twin that has moved, the name (`{district}/{device}`) under which the connector serves it. `None` if the
    /// connector uses the twin's original name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    later_name: Option<String>,
}

impl StoredAddress {
    fn of(route: &Route) -> Option<Self> {
        serde_json::from_str(&route.address).ok()
    }
}

impl Naming {
    /// Returns why this connector must not attach an unbound device, if there is a reason. The device's orders would go to
    /// the gateway that attached it last.
    pub(crate) fn unbound_refusal(&self, name: &DeviceName, twin: &Twin) -> Option<Refusal> {
        if let Some(refusal) = moves::attach_refusal(name, twin) {
            return Some(refusal);
        }
        let device = twin.device.as_ref()?;
        let other = device.labels.get(CONNECTOR_LABEL).filter(|other| *other != self.connector())?;
        twin.is_connected().then(|| text::served_by_other(short(&device.name), other))
    }

    /// Returns the name of a possible duplicate of the twin `found`, which was matched to the sender by its `dev_eui`
    /// label. Earlier versions of Kvarter registered such duplicates, and named them after the sender's id.
    ///
    /// Returns `None` if `found` itself has that name, if it was matched in another way, or if the sensor of either
    /// twin was exchanged.
    pub(crate) fn own_name(&self, observation: &Observation, found: &DeviceName) -> Option<DeviceName> {
        let id = &observation.address.id;
        if !self.is_by_name() || !self.senders.is_sensor_of(found, id) || self.senders.exchanged_id(found).is_some() {
            return None;
        }
        let own = name_in(observation.district.as_ref().or(self.district.as_ref()), id).ok()?;
        (own != *found && self.senders.exchanged_id(&own).is_none()).then_some(own)
    }

    /// Returns whether the device belongs to this connector. A device can name a connector in its `route` (how it is
    /// reached) and in a label. The route takes precedence, because the label dates from the device's registration.
    pub(crate) fn is_own(&self, device: &Device) -> bool {
        let routed = device.route.as_ref().map(|route| &route.gateway);
        routed.or(device.labels.get(CONNECTOR_LABEL)).is_some_and(|name| name == self.connector())
    }

    /// Returns the unbound devices that name this connector in their `route` field or in a label. The connector may attach them
    /// without waiting for their next message.
    pub(crate) async fn own_devices(
        &self,
        client: &Client,
        skips_connected: bool,
    ) -> Result<BTreeMap<DeviceName, Candidate>, ApiError> {
        let labels = [(CONNECTOR_LABEL.to_owned(), self.connector().to_owned())].into();
        let labelled = TwinFilter { labels, ..TwinFilter::default() };
        let routed = TwinFilter { route_gateway: self.connector().to_owned(), ..TwinFilter::default() };
        let own = |twin: &Twin| if skips_connected && twin.is_connected() { None } else { self.own_device(twin) };
        let mut devices = BTreeMap::new();
        for filter in [labelled, routed] {
            devices.extend(list(client, self.only_district(), filter, own).await?);
        }
        for namesake in self.running_namesakes(client).await? {
            log(format_args!(
                "warning: {} has this connector's name, so the devices of its district are left to it until they \
                 report here. Give one of them another --name",
                namesake.short()
            ));
            devices.retain(|name, _| name.district() != namesake.district());
        }
        Ok(devices)
    }

    /// Returns the running connectors in other districts that have the same name. A connector that serves all districts
    /// cannot distinguish their devices from its own.
    async fn running_namesakes(&self, client: &Client) -> Result<Vec<DeviceName>, ApiError> {
        if self.only_district().is_some() {
            return Ok(Vec::new());
        }
        let home = self.district.as_deref().unwrap_or(CITY);
        let selection = TwinSelection { kind: Some(health::KIND.to_owned()), ..TwinSelection::default() };
        let mut twins = or_empty(through_outages(|| client.twins(selection.clone()).collect()).await)?;
        twins.retain(|twin| twin.is_connected() && twin.device.as_ref().is_some_and(|device| self.is_own(device)));
        Ok(twins.iter().filter_map(|twin| twin.names().next()).filter(|name| name.district() != home).collect())
    }

    fn own_device(&self, twin: &Twin) -> Option<Candidate> {
        let device = twin.device.as_ref().filter(|_| twin.binding.is_none())?;
        let name = moves::name_for(twin, self.only_district())?;
        if device.kind == health::KIND || !self.is_own(device) || moves::attach_refusal(&name, twin).is_some() {
            return None;
        }
        let address = self.stored_address(&name, device);
        let candidate = Candidate {
            readings: LastReadings::of(twin),
            request: self.binding_request(&name, device, &address),
            is_address_confirmed: self.reported_address(device).is_some(),
            route: None,
        };
        if let Some(served) = moves::served_as(twin) {
            // Skip a moved twin that was served under a different one of its names. Its stored address is valid in the
            // district of that name, and may belong to a different sender in this district.
            return (served == name).then_some(candidate);
        }
        let message = Observation { address, district: Some(name.district().to_owned()), ..Observation::default() };
        (self.name(&message) == Ok(name)).then_some(Candidate { route: Some(Address::default()), ..candidate })
    }

    /// Returns the names of other connectors for the same source that are not running. This connector may be meant to
    /// replace them.
    pub(crate) async fn stopped_connectors(&self, client: &Client, source: &str) -> Result<Vec<String>, ApiError> {
        let stopped = |twin: &Twin| {
            let name =
                twin.device.as_ref().filter(|device| device.kind == health::KIND)?.labels.get(CONNECTOR_LABEL)?;
            let is_local = self.only_district().is_none_or(|district| originates_in(twin, district));
            (is_local && !twin.is_connected() && name != self.connector()).then(|| name.clone())
        };
        let filter = with_source(source);
        Ok(list(client, self.only_district(), filter, stopped).await?.into_iter().map(|(_, name)| name).collect())
    }

    /// Returns the twin's registration with `address` stored in its `route` field, so that the connector can still
    /// reach the device after a restart.
    pub(crate) fn with_route(&self, known_as: &DeviceName, twin: &Twin, address: &Address) -> Option<Device> {
        let later_name = (twin.names().next()? != *known_as).then(|| known_as.short());
        let stored = StoredAddress { address: address.clone(), later_name };
        let address = serde_json::to_string(&stored).expect("an address has only texts");
        let route = Some(Route { gateway: self.connector().to_owned(), address });
        let Device { name, kind, location, labels, .. } = twin.device.clone()?;
        Some(Device { name, kind, location, labels, route, ..Device::default() })
    }

    /// Returns the address of a device that has sent nothing since the connector started. `name` may be a former name
    /// of the device.
    pub(crate) fn stored_address(&self, name: &DeviceName, device: &Device) -> Address {
        if let Some(address) = self.routed_address(name, device) {
            return address;
        }
        let id = match self.only_id(name, device) {
            Some(id) => spelt_for_topics(id),
            None => label_of(device, ID_LABEL).unwrap_or_else(|| last_part(name.as_str())).to_owned(),
        };
        Address { id, parts: device.labels.clone().into_iter().collect() }
    }

    /// Returns the id under which a device sends messages, if that id is not derived from the twin's name. It is the id
    /// of the device's replacement sensor, or else the value of the label that is configured to hold ids.
    fn only_id<'a>(&'a self, name: &DeviceName, device: &'a Device) -> Option<&'a str> {
        self.senders.exchanged_id(name).or_else(|| label_of(device, self.senders.label.as_ref()?))
    }

    /// Returns the address that this connector stored in the device's `route` field when the device sent a message.
    pub(crate) fn reported_address(&self, device: &Device) -> Option<Address> {
        let route = device.route.as_ref().filter(|route| route.gateway == self.connector())?;
        Some(StoredAddress::of(route)?.address).filter(|address| !address.id.is_empty())
    }

    /// Returns the address that this connector stored in the device's `route` field. Returns `None` if there is none,
    /// or if a message from that address would not be assigned to the twin `name`.
    fn routed_address(&self, name: &DeviceName, device: &Device) -> Option<Address> {
        let address = self.reported_address(device)?;
        match self.only_id(name, device) {
            Some(id) if self.senders.key(id) == self.senders.key(&address.id) => Some(address),
            // The sensor was replaced, so use the new id. Keep the other parts of the address, such as a LoRaWAN
            // application, since they are expected to stay the same.
            Some(id) => Some(Address { id: spelt_for_topics(id), ..address }),
            None => self.leads_to(&address.id, name).then_some(address),
        }
    }

    fn leads_to(&self, id: &str, name: &DeviceName) -> bool {
        self.senders.is_sensor_of(name, id) || name_in(Some(&name.district().to_owned()), id).as_ref() == Ok(name)
    }
}

/// Returns whether the device was registered by a connector, and is still served under its original name and not under
/// one that it got by a move.
pub(crate) fn is_named_by_source(device: &Device) -> bool {
    device.labels.contains_key(CONNECTOR_LABEL) && later_name(device).is_none()
}

fn later_name(device: &Device) -> Option<String> {
    StoredAddress::of(device.route.as_ref()?)?.later_name
}

fn originates_in(twin: &Twin, district: &str) -> bool {
    twin.names().next().is_some_and(|name| name.district() == district)
}

fn with_source(source: &str) -> TwinFilter {
    let source = AttributeCondition {
        attribute: connector::SOURCE.key.name.to_owned(),
        comparison: Comparison::Equal.into(),
        value: Some(source.into()),
    };
    TwinFilter { r#where: vec![source], ..TwinFilter::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::naming::tests::{naming, pump};

    fn routed(naming: &Naming, labels: &[(&str, &str)], address: &Address) -> Device {
        let twin = Twin { device: Some(pump(labels)), ..Twin::default() };
        naming.with_route(&twin.names().next().unwrap(), &twin, address).unwrap()
    }

    fn address_of(naming: &Naming, device: &Device) -> Address {
        naming.stored_address(&device.name.parse().unwrap(), device)
    }

    #[test]
    fn a_device_belongs_to_the_connector_of_its_route_and_has_the_address_of_its_last_message() {
        let (old, new) = (naming("old", None), naming("new", None));
        let address = Address { id: "Pump_1".to_owned(), parts: vec![("application".to_owned(), "town".to_owned())] };
        assert!(old.is_own(&pump(&[(CONNECTOR_LABEL, "old")])));
        let moved = routed(&new, &[(CONNECTOR_LABEL, "old")], &address);
        assert_eq!(moved.route.as_ref().unwrap().address, r#"{"id":"Pump_1","parts":[["application","town"]]}"#);
        assert!(new.is_own(&moved) && !old.is_own(&moved));
        assert_eq!(address_of(&new, &moved), address);
    }

    #[test]
    fn a_route_to_another_device_is_not_followed() {
        let address = |id: &str| Address { id: id.to_owned(), parts: Vec::new() };
        let by_name = naming("pumps", None);
        assert_eq!(address_of(&by_name, &routed(&by_name, &[], &address("pump-2"))).id, "pump-1");
        let by_label = naming("pumps", Some("serial"));
        let replaced = routed(&by_label, &[("serial", "new")], &address("old"));
        assert_eq!(address_of(&by_label, &replaced).id, "new");
    }
}
