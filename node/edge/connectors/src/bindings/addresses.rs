//! Converts between a device's address at the source and the address in its binding. Pure.

use kvarter_api::DeviceName;
use kvarter_api::v1::{ConnectorBinding, Device, DeviceAddress, SourceAddress};
use kvarter_conventions::{ID_LABEL, eui, last_part, name_part, short};
use kvarter_records::kinds::connector::text;
use kvarter_records::lookup::{self, label_of};

use super::watch::BoundTwin;
use super::{Bound, Ownership, Sender};
use crate::mapping::TOPIC_DEVICE;
use crate::naming::{Naming, is_steerable};
use crate::observation::{Address, Observation, Refusal, is_same_name, shortened};

/// Converts an id that a person typed to the spelling that is used in topics.
pub(crate) fn spelt_for_topics(id: &str) -> String {
    match eui(id) {
        Some(_) if id.starts_with("eui-") => id.to_ascii_lowercase(),
        Some(digits) => digits,
        None => id.to_owned(),
    }
}

impl Naming {
    pub(crate) fn sender_of(&self, observation: &Observation) -> Sender {
        self.sender(&observation.address.id, &self.district_of(observation))
    }

    pub(crate) fn source_address(&self, observation: &Observation) -> SourceAddress {
        let dev_eui = observation.dev_eui.clone().unwrap_or_default();
        SourceAddress { id: observation.address.id.clone(), district: self.district_of(observation), dev_eui }
    }

    fn district_of(&self, observation: &Observation) -> String {
        observation.district.as_deref().map(name_part).or_else(|| self.district.clone()).unwrap_or_default()
    }

    pub(crate) fn sender(&self, id: &str, district: &str) -> Sender {
        if self.is_polled {
            return Sender::default();
        }
        let is_local = self.source.has_local_ids && eui(id).is_none();
        Sender { district: if is_local { district.to_owned() } else { String::new() }, key: self.key(id) }
    }

    /// Returns why the sender of `observation` must not report for a device with this binding, if there is a reason.
    pub(crate) fn binding_refusal(
        &self,
        device: &Device,
        binding: &ConnectorBinding,
        observation: &Observation,
    ) -> Option<Refusal> {
        let name = short(&device.name);
        if self.bindings.owner.ownership(binding) != Ownership::Own {
            let owner = binding.next.as_deref().unwrap_or(binding);
            let other = if owner.connector.is_empty() { owner.client.clone() } else { short(&owner.connector) };
            return Some(text::bound_to_other(name, other, self.bindings.owner.connector.short()));
        }
        let sender = self.sender_of(observation);
        let district = if binding.address_district.is_empty() { &sender.district } else { &binding.address_district };
        let is_other_sender = !binding.address.is_empty() && self.sender(&binding.address, district) != sender;
        is_other_sender.then(|| text::bound_to_address(name, shortened(&binding.address)))
    }

    /// Refuses a message for the bound plant `name` from another topic than the one at `bound`, where its orders go.
    pub(crate) fn check_levels(&self, name: &DeviceName, bound: &Address, sender: &Address) -> Result<(), Refusal> {
        let Some(level) = bound.differing_level(sender, &self.levels) else { return Ok(()) };
        let [own, other] = [bound, sender].map(|address| shortened(address.part(level).unwrap_or_default()));
        Err(format!(
            "{0} is bound to {level}={own}, not to {level}={other}. If it has moved there, run `kvarter twin bind {0} \
             --connector {1} --level {level}={other}`",
            name.short(),
            self.bindings.owner.connector.short()
        ))
    }

    /// Returns what the binding of `device` should say, given its `address`. `name` is the name from which that address
    /// may have been derived, and has the sender's district.
    pub(crate) fn binding_request(&self, name: &DeviceName, device: &Device, address: &Address) -> DeviceAddress {
        let mut request = DeviceAddress { device: device.name.clone(), ..DeviceAddress::default() };
        if self.is_polled {
            // The cluster reads a tag from its label itself, so a claim cannot store an outdated one.
            self.tag_label.unwrap_or_default().clone_into(&mut request.address_label);
            return request;
        }
        let is_labelled = |(part, value): &&(String, String)| device.labels.get(part) == Some(value);
        request.address_parts = address.parts.iter().filter(|part| !is_labelled(part)).cloned().collect();
        // Editing a label needs no right to steer, so a label only gives a level of a plant's topic its first value.
        if self.kinds().get(&device.kind).is_some_and(|kind| is_steerable(kind)) {
            for level in self.levels.iter().map(String::as_str).chain([TOPIC_DEVICE]) {
                let value = address.part(level).or(device.labels.get(level).map(String::as_str));
                request.address_parts.extend(value.map(|value| (level.to_owned(), value.to_owned())));
            }
        }
        request.address_district = self.sender(&address.id, name.district()).district;
        request.address_label = self.address_label(name, device, &address.id);
        request.address.clone_from(&address.id);
        request
    }

    /// Returns the label whose change gives the device another sender, or an empty text if there is none.
    fn address_label(&self, name: &DeviceName, device: &Device, id: &str) -> String {
        let is_id = |value: &str| id.is_empty() || self.key(value) == self.key(id);
        let wanted = lookup::sensor_label(&self.source);
        if let Some((label, _)) =
            device.labels.iter().find(|(label, value)| is_same_name(label, wanted) && is_id(value))
        {
            return label.clone();
        }
        let is_named = self.is_by_name() && is_id(label_of(device, ID_LABEL).unwrap_or(last_part(name.as_str())));
        if is_named { ID_LABEL.to_owned() } else { String::new() }
    }

    /// Returns what the binding of a listed device should say. If a person has bound the device without an address, the
    /// address is taken from its sensor, its labels or its name.
    pub(crate) fn completed_request(&self, twin: &BoundTwin) -> DeviceAddress {
        let BoundTwin { device, binding, .. } = twin;
        let local_name = twin.names.iter().find(|name| Some(name.district()) == self.district.as_deref());
        let name = local_name.unwrap_or(twin.name());
        let id = match binding.address.as_str() {
            "" => lookup::default_address(&self.source, name, device, twin.sensor_id.as_deref()).unwrap_or_default(),
            address => address,
        };
        // A person may have typed an EUI in any spelling. A message corrects this if the source spells it differently.
        let is_typed = [twin.sensor_id.as_deref(), label_of(device, &binding.address_label)].contains(&Some(id));
        let id = if is_typed || binding.address.is_empty() || !twin.has_reported {
            spelt_for_topics(id)
        } else {
            id.to_owned()
        };
        let parts = binding.address_parts.clone().into_iter().collect();
        let mut request = self.binding_request(name, device, &Address { id, parts });
        if !request.address_district.is_empty() && !binding.address_district.is_empty() {
            request.address_district.clone_from(&binding.address_district);
        }
        if request.address_label.is_empty() && binding.address_label == ID_LABEL && self.is_by_name() {
            request.address_label.clone_from(&binding.address_label);
        }
        request
    }

    /// Records that the device `name` is bound as `request` says. Fails if another device has that sender.
    pub(crate) fn note_binding(&mut self, name: &DeviceName, request: &DeviceAddress) -> Result<(), Refusal> {
        let sender = self.sender(&request.address, &request.address_district);
        if let Some(other) = self.bindings.device_of(&sender).filter(|other| *other != name) {
            return Err(text::shared_sensor(shortened(&request.address), other.short(), name.short()));
        }
        let bound = Bound { sender, id: request.address.clone(), is_given: request.address_label != ID_LABEL };
        self.bindings.insert(name.clone(), bound);
        Ok(())
    }

    /// Records the bindings of a listing before the connector starts, for a dry run and for what it loads.
    pub(crate) fn note_listing(&mut self, twins: &[BoundTwin]) {
        for twin in twins {
            if self.bindings.owner.ownership(&twin.binding) == Ownership::Own {
                // A sender that two devices have is reported when the connector starts.
                drop(self.note_binding(twin.name(), &self.completed_request(twin)));
                self.bindings.note_address_time(twin.name(), twin);
            }
        }
    }

    /// Returns the address to which the orders of a bound device go.
    pub(crate) fn bound_address(&self, name: &DeviceName, device: &Device, request: &DeviceAddress) -> Address {
        let mut parts = device.labels.clone();
        parts.extend(request.address_parts.clone());
        let id = if self.is_polled { last_part(name.as_str()) } else { &request.address };
        Address { id: id.to_owned(), parts: parts.into_iter().collect() }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::Twin;

    use super::*;
    use crate::naming::tests::{naming, naming_of_sites, pump};

    #[test]
    fn topics_have_an_eui_in_lower_case() {
        let spelt = ["24:E1:24:13:6B:32:45:66", "eui-24E124136B324566", "Pump_1"].map(spelt_for_topics);
        assert_eq!(spelt, ["24e124136b324566", "eui-24e124136b324566", "Pump_1"]);
    }

    #[test]
    fn a_level_of_a_plants_topic_is_copied_from_its_label_once_and_then_follows_only_the_binding() {
        let naming = naming_of_sites();
        let name = DeviceName::from_short("quay/pump-1").unwrap();
        let listed = |site: &str, address_parts| {
            let device = Device { kind: "pump".to_owned(), ..pump(&[("site", site), ("street", "Algade")]) };
            let binding = ConnectorBinding { address: "pump-1".to_owned(), address_parts, ..Default::default() };
            BoundTwin::of(&Twin { device: Some(device), binding: Some(Box::new(binding)), ..Twin::default() }).unwrap()
        };
        let copied = naming.completed_request(&listed("mill", Default::default())).address_parts;
        assert_eq!(copied, [("site".to_owned(), "mill".to_owned())].into());

        let edited = listed("works", copied);
        let bound = naming.bound_address(&name, &edited.device, &naming.completed_request(&edited));
        assert_eq!(bound.part("site"), Some("mill"));
        let sender =
            |site: &str| Address { id: "pump-1".to_owned(), parts: vec![("site".to_owned(), site.to_owned())] };
        assert_eq!(naming.check_levels(&name, &bound, &sender("mill")), Ok(()));
        assert!(naming.check_levels(&name, &bound, &sender("works")).unwrap_err().contains("--level site=works"));
    }

    #[test]
    fn a_claim_names_the_label_of_tags_and_two_devices_may_share_a_tag() {
        let mut naming = naming("scada", None);
        naming.is_polled = true;
        naming.tag_label = Some("tag");
        for name in ["quay/pump-1", "quay/level"] {
            let device = Device { name: DeviceName::in_full(name), ..pump(&[("dev_eui", "24e124713d320001")]) };
            let binding = ConnectorBinding { address: "Station1".to_owned(), ..ConnectorBinding::default() };
            let twin = Twin { device: Some(device), binding: Some(Box::new(binding)), ..Twin::default() };
            let twin = BoundTwin::of(&twin).unwrap();
            let request = naming.completed_request(&twin);
            assert_eq!((request.address.as_str(), request.address_label.as_str()), ("", "tag"));
            assert_eq!(naming.note_binding(twin.name(), &request), Ok(()));
        }
    }
}
