//! Lets a restarted connector reach the devices that it could not bind, because another gateway serves them too.
//!
//! Such a device names the connector in a label or in its `route`, which also has the address of its last message.

use std::collections::BTreeMap;

use kvarter_api::v1::{Device, Route, SourceAddress, Twin, TwinFilter};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_conventions::{ID_LABEL, last_part};
use kvarter_kit::{log, through_outages};
use kvarter_records::lookup::{self, CONNECTOR_LABEL, label_of, moves};

use crate::bindings::spelt_for_topics;
use crate::directory::{Candidate, Directory};
use crate::health;
use crate::last_readings::LastReadings;
use crate::listing::list;
use crate::naming::Naming;
use crate::observation::Address;

impl Naming {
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
        // A twin that has moved before it was ever served has only a likely address, which may be another device's.
        let unserved = Vec::from_iter(devices.iter().filter(|(_, candidate)| candidate.route.is_some()));
        let addresses = Vec::from_iter(unserved.iter().map(|(name, candidate)| SourceAddress {
            id: if self.is_polled { last_part(name.as_str()) } else { &candidate.request.address }.to_owned(),
            district: name.district().to_owned(),
            ..SourceAddress::default()
        }));
        let histories = through_outages(|| client.find_devices(&self.source, &addresses)).await?;
        let names = Vec::from_iter(unserved.into_iter().map(|(name, _)| name.clone()));
        for (name, history) in names.into_iter().zip(histories) {
            if history.periods.last().is_none_or(|present| present.name != name.as_str()) {
                devices.remove(&name);
            }
        }
        Ok(devices)
    }

    fn own_device(&self, twin: &Twin) -> Option<Candidate> {
        let device = twin.device.as_ref().filter(|_| twin.binding.is_none())?;
        let name = moves::name_for(twin, self.only_district())?;
        let is_own = device.kind != health::KIND && lookup::names_connector(&self.source, device);
        let served_as = moves::served_as(twin);
        // The stored address of a twin that was served under another of its names may be another sender's here.
        if !is_own || moves::attach_refusal(&name, twin).is_some() || served_as.as_ref().is_some_and(|it| *it != name) {
            return None;
        }
        let sensor_id = self.exchanged_id(twin);
        Some(Candidate {
            readings: LastReadings::of(twin),
            request: self.binding_request(&name, device, &self.stored_address(&name, device, sensor_id.as_deref())),
            is_address_confirmed: self.reported_address(device).is_some(),
            route: served_as.is_none().then(Address::default),
            sensor_id,
        })
    }

    /// The id of the device's sensor, if that was exchanged and the source's messages have such ids.
    pub(crate) fn exchanged_id(&self, twin: &Twin) -> Option<String> {
        lookup::exchanged_id(twin).filter(|_| self.source.has_sensor_ids).map(str::to_owned)
    }

    /// Returns the twin's registration with `address` stored in its `route` field, so that the connector can still
    /// reach the device after a restart.
    fn with_route(&self, known_as: &DeviceName, twin: &Twin, address: &Address) -> Option<Device> {
        let mut stored = serde_json::to_value(address).expect("an address has only texts");
        if twin.names().next()? != *known_as {
            stored[moves::LATER_NAME] = known_as.short().into();
        }
        let route = Some(Route { gateway: self.connector().to_owned(), address: stored.to_string() });
        let Device { name, kind, location, labels, .. } = twin.device.clone()?;
        Some(Device { name, kind, location, labels, route, ..Device::default() })
    }

    /// Returns the address of an unbound device that has sent nothing since the connector started. `name` may be a
    /// former name of the device.
    pub(crate) fn stored_address(&self, name: &DeviceName, device: &Device, sensor_id: Option<&str>) -> Address {
        let labelled = label_of(device, lookup::sensor_label(&self.source));
        let has_id = |address: &Address, id: &str| self.key(id) == self.key(&address.id);
        let is_of_device = |address: &Address| {
            labelled.is_some_and(|id| has_id(address, id))
                || lookup::name_in(name.district(), &address.id).as_ref() == Ok(name)
        };
        let labels = || device.labels.clone().into_iter().collect();
        match (self.reported_address(device), sensor_id.or(labelled.filter(|_| !self.is_by_name()))) {
            (Some(reported), Some(id)) if has_id(&reported, id) => reported,
            (Some(reported), None) if is_of_device(&reported) => reported,
            // A new sensor is expected to keep the other parts of the address, such as a LoRaWAN application.
            (Some(reported), Some(id)) => Address { id: spelt_for_topics(id), ..reported },
            (None, Some(id)) => Address { id: spelt_for_topics(id), parts: labels() },
            (_, None) => {
                let id = label_of(device, ID_LABEL).unwrap_or_else(|| last_part(name.as_str()));
                Address { id: id.to_owned(), parts: labels() }
            }
        }
    }

    /// Returns the address that this connector stored in the device's `route` field when the device sent a message.
    pub(crate) fn reported_address(&self, device: &Device) -> Option<Address> {
        let route = device.route.as_ref().filter(|route| route.gateway == self.connector())?;
        serde_json::from_str(&route.address).ok().filter(|address: &Address| !address.id.is_empty())
    }
}

impl Directory<'_> {
    /// Marks devices as served by this connector, by storing each candidate's `route` in its twin.
    /// Candidates without one are skipped. A candidate is removed from the map if storing its address
    /// fails.
    pub(crate) async fn store_first_routes(
        &self,
        candidates: &mut BTreeMap<DeviceName, Candidate>,
        naming: &Naming,
    ) -> Result<(), ApiError> {
        let claims = candidates.iter().filter(|(_, candidate)| candidate.route.is_some());
        let names: Vec<_> = claims.map(|(name, _)| name.clone()).collect();
        let routed = |name: &DeviceName, twin: &Twin| {
            let address = candidates.get(name)?.route.as_ref()?;
            naming.with_route(name, twin, address).filter(|_| moves::attach_refusal(name, twin).is_none())
        };
        let errors = through_outages(|| self.rewrite(&names, routed)).await?;
        for name in names {
            let error = errors.get(&name).map_or("the twin has changed meanwhile", String::as_str);
            if !error.is_empty() {
                candidates.remove(&name);
                self.refuse(name, format!("its route cannot be stored: {error}"));
            }
        }
        Ok(())
    }

    /// Reads these twins, and registers each again as changed by `edit`. Returns each registration's error, empty on
    /// success. After an outage, retry the whole call: a registration built from an old read would undo what people
    /// have changed since.
    async fn rewrite(
        &self,
        names: &[DeviceName],
        edit: impl Fn(&DeviceName, &Twin) -> Option<Device>,
    ) -> Result<BTreeMap<DeviceName, String>, ApiError> {
        if names.is_empty() {
            return Ok(BTreeMap::new());
        }
        let twins = through_outages(|| self.client.twins_following(names)).await?;
        let edited = twins.iter().filter_map(|(name, twin)| Some((name.clone(), edit(name, twin)?)));
        let (names, devices): (Vec<_>, Vec<_>) = edited.unzip();
        let errors = self.client.register(devices).await?.into_iter().map(|outcome| outcome.error);
        Ok(names.into_iter().zip(errors).collect())
    }

    /// Stores new addresses of attached devices. Returns each device's error, which is empty on success.
    pub(crate) async fn store_routes(
        &self,
        addresses: &BTreeMap<DeviceName, Address>,
        naming: &Naming,
    ) -> Result<BTreeMap<DeviceName, String>, ApiError> {
        let names: Vec<_> = addresses.keys().filter(|name| !naming.bindings.contains(name)).cloned().collect();
        let routed = |name: &DeviceName, twin: &Twin| {
            let address = addresses.get(name)?;
            self.readdress(name, address, twin)?;
            naming.with_route(name, twin, address)
        };
        self.rewrite(&names, routed).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::naming::tests::{naming, pump};

    fn routed(naming: &Naming, labels: &[(&str, &str)], address: &Address) -> Device {
        let twin = Twin { device: Some(pump(labels)), ..Twin::default() };
        naming.with_route(&twin.names().next().unwrap(), &twin, address).unwrap()
    }

    fn is_own(naming: &Naming, device: &Device) -> bool {
        lookup::names_connector(&naming.source, device)
    }

    fn address_of(naming: &Naming, device: &Device) -> Address {
        naming.stored_address(&device.name.parse().unwrap(), device, None)
    }

    #[test]
    fn a_device_belongs_to_the_connector_of_its_route_and_has_the_address_of_its_last_message() {
        let (old, new) = (naming("old", None), naming("new", None));
        let address = Address { id: "Pump_1".to_owned(), parts: vec![("application".to_owned(), "town".to_owned())] };
        assert!(is_own(&old, &pump(&[(CONNECTOR_LABEL, "old")])));
        let moved = routed(&new, &[(CONNECTOR_LABEL, "old")], &address);
        assert_eq!(moved.route.as_ref().unwrap().address, r#"{"id":"Pump_1","parts":[["application","town"]]}"#);
        assert!(is_own(&new, &moved) && !is_own(&old, &moved));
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
