//! Maps a source's device id to the name of a twin, and builds the registration of a new device.
//!
//! A sender that has a binding belongs to that twin. For any other, the twin is found by its sensor's id or else by its
//! name, and is then bound. A sender that has a DevEUI beside its id goes by that DevEUI if a listed device has it.

use std::collections::{BTreeMap, HashSet};
use std::hash::Hasher as _;
use std::sync::Arc;

use kvarter_api::v1::{Device, Kind, KindClass, Point, Twin};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_conventions::{ID_LABEL, NAME_PART_BYTES_MAX, last_part, name_part, short};
use kvarter_kit::printable;
use kvarter_records::kinds::connector::text;

use crate::bindings::{Bindings, Owner};
use crate::connector::{Description, Kinds, kind_named};
use crate::health;
use crate::observation::{Address, Observation, Refusal, quoted, shortened};
use crate::senders::Senders;

/// The label with the name of the connector that registered a device.
pub(crate) const CONNECTOR_LABEL: &str = "connector";

const LABEL_BYTES_MAX: usize = 64;
pub(crate) const TITLE_BYTES_MAX: usize = 128;

/// The settings for all devices that the connector registers.
pub(crate) struct Template {
    pub(crate) labels: BTreeMap<String, String>,
    pub(crate) location: Option<Point>,
    /// Whether the connector registers new devices at all.
    pub(crate) registers: bool,
}

pub(crate) struct Naming {
    pub(crate) district: Option<String>,
    /// Whether messages can name a district other than `district`.
    has_districts: bool,
    /// Whether two senders in different districts can have the same id.
    pub(crate) has_local_ids: bool,
    /// Whether the devices have no sender's id, since the connector polls them at addresses from their properties or at
    /// their tags, or polls a folder for their files.
    pub(crate) is_polled: bool,
    /// The label that gives a device its tag, if the connector polls tags. See [`Description::address_label`].
    pub(crate) tag_label: Option<&'static str>,
    /// See [`Description::levels`].
    pub(crate) levels: Vec<String>,
    /// Whether messages identify physical sensors, so that the connector must track which device has which sensor.
    pub(crate) has_sensor_ids: bool,
    pub(crate) senders: Senders,
    pub(crate) bindings: Bindings,
    /// The EUIs of senders for which a search of the whole city has found a device.
    pub(crate) listed_euis: HashSet<String>,
    kinds: Kinds,
    template: Template,
}

impl Naming {
    pub(crate) fn new(
        owner: Owner,
        district: Option<String>,
        description: &Description,
        id_label: Option<String>,
        kinds: Kinds,
        template: Template,
    ) -> Self {
        Self {
            district,
            has_districts: description.has_districts,
            has_local_ids: id_label.is_none() && (description.has_districts || !description.also_in.is_empty()),
            is_polled: description.has_no_senders || !description.served_kinds.is_empty(),
            tag_label: description.address_label,
            levels: description.levels.clone(),
            has_sensor_ids: id_label.is_some() || description.has_sensor_ids,
            senders: Senders::new(id_label),
            bindings: Bindings::new(owner),
            listed_euis: HashSet::new(),
            kinds,
            template,
        }
    }

    /// Updates which device has which sensor, and returns whether anything changed. `has_unknown` means that a message
    /// has come from a sender without a twin.
    pub(crate) async fn refresh(&mut self, client: &Client, has_unknown: bool) -> Result<bool, ApiError> {
        if !self.has_sensor_ids {
            return Ok(false);
        }
        let district = self.only_district().map(str::to_owned);
        Box::pin(self.senders.refresh(client, district.as_deref(), has_unknown)).await
    }

    /// The name of the observation's device, which need not be registered.
    pub(crate) fn name(&self, observation: &Observation) -> Result<DeviceName, Refusal> {
        if let Some(bound) = self.bindings.device_of(&self.sender_of(observation)) {
            return Ok(bound.clone());
        }
        let name = self.unbound_name(observation)?;
        match self.bindings.sender_id(&name) {
            Some(other) => Err(text::bound_to_address(name.short(), shortened(other))),
            None => Ok(name),
        }
    }

    /// Returns the observation [by its DevEUI](Observation::by_dev_eui) if a device is known to have that, or to have
    /// had it. A twin that has the sender's own id takes precedence if it is bound, labelled with that id, or
    /// `is_served`, because it has the history and the desired values.
    pub(crate) fn by_known_dev_eui(
        &self,
        observation: &Observation,
        is_served: impl Fn(&DeviceName) -> bool,
    ) -> Option<Observation> {
        let dev_eui = observation.dev_eui.as_deref()?;
        let is_bound = |observation: &Observation| self.bindings.device_of(&self.sender_of(observation)).is_some();
        let own = self.name(observation).ok();
        let has_precedence =
            |own: &DeviceName| is_bound(observation) || is_served(own) || self.by_sensor(observation) == Ok(Some(own));
        if own.as_ref().is_some_and(has_precedence) {
            return None;
        }
        let other = observation.by_dev_eui()?;
        let is_labelled = match self.by_sensor(&other) {
            Ok(found) => found.is_some() && found != own.as_ref(),
            Err(_former_or_shared) => true,
        };
        (is_labelled || is_bound(&other) || self.bindings.former_device_of(dev_eui).is_some()).then_some(other)
    }

    fn unbound_name(&self, observation: &Observation) -> Result<DeviceName, Refusal> {
        let id = &observation.address.id;
        match (self.by_sensor(observation)?, &self.senders.label) {
            (Some(name), _) => Ok(name.clone()),
            (None, Some(label)) => Err(text::not_labelled(shortened(id), label)),
            (None, None) => match self.bindings.former_device_of(id) {
                Some(device) => Err(text::former_sensor(shortened(id), device.short())),
                None => name_in(observation.district.as_ref().or(self.district.as_ref()), id),
            },
        }
    }

    /// Returns the device whose sensor sent the observation, if known. Fails if the sender is a sensor that has been
    /// replaced.
    pub(crate) fn by_sensor(&self, observation: &Observation) -> Result<Option<&DeviceName>, Refusal> {
        let district = observation.district.as_deref().map(name_part);
        self.senders.find(&observation.address.id, district.as_deref().or(self.only_district()))
    }

    /// Returns whether any device has, or used to have, the sensor with this id.
    pub(crate) fn has_device_with(&self, id: &str) -> bool {
        let observation =
            Observation { address: Address { id: id.to_owned(), parts: Vec::new() }, ..Observation::default() };
        self.senders.find(id, None) != Ok(None) || self.bindings.is_given(&self.sender_of(&observation))
    }

    /// The registration of a device that is seen for the first time, with its kind.
    pub(crate) fn registration(
        &self,
        name: &DeviceName,
        observation: &Observation,
    ) -> Result<(Device, &Arc<Kind>), Refusal> {
        if !self.template.registers {
            return Err(text::registers_none(name.short()));
        }
        // The name may come from the binding of a device that has been retired since.
        if self.unbound_name(observation).as_ref() != Ok(name) {
            return Err(text::retired(name.short()));
        }
        let kind = observation.kind.as_ref().ok_or_else(|| text::without_kind(name.short()))?;
        let kind = kind_named(&self.kinds, kind)?;
        let doubted = |doubt| format!("{}; {doubt}", text::doubted_kind(name.short(), &kind.name));
        observation.confirm(kind).map_err(doubted)?;
        let Address { id, parts } = &observation.address;
        let mut labels: BTreeMap<_, _> = parts.iter().cloned().collect();
        if id != last_part(name.as_str()) {
            labels.insert(ID_LABEL.to_owned(), id.clone());
        }
        labels.retain(|_, value| value.len() <= LABEL_BYTES_MAX);
        labels.extend(self.template.labels.clone());
        let device = Device {
            name: name.to_string(),
            kind: kind.name.clone(),
            location: observation.location.or(self.template.location),
            labels,
            title: observation.title.as_ref().map(|title| printable(title, TITLE_BYTES_MAX)),
            ..Device::default()
        };
        Ok((device, kind))
    }

    pub(crate) fn only_district(&self) -> Option<&str> {
        self.district.as_deref().filter(|_| !self.has_districts)
    }

    /// Returns why the sender of `observation` must not report for the registered device `name`, if there is a reason.
    pub(crate) fn attach_refusal(&self, name: &DeviceName, twin: &Twin, observation: &Observation) -> Option<Refusal> {
        let device = twin.device.as_ref()?;
        let refusal = match &twin.binding {
            Some(binding) => self.binding_refusal(device, binding, observation),
            None => self.unbound_refusal(name, twin),
        };
        refusal.or_else(|| self.kind_refusal(device))
    }

    pub(crate) fn kind_refusal(&self, Device { name, kind, .. }: &Device) -> Option<Refusal> {
        let refusal = || format!("{} is a {kind}, which was no kind of device when the connector started", short(name));
        (!self.kinds.contains_key(kind)).then(refusal)
    }

    pub(crate) fn is_by_name(&self) -> bool {
        self.senders.label.is_none()
    }

    pub(crate) fn kinds(&self) -> &Kinds {
        &self.kinds
    }

    pub(crate) fn connector(&self) -> &str {
        self.template.labels.get(CONNECTOR_LABEL).map_or("", String::as_str)
    }
}

/// Returns whether a connector may send readings for twins of this kind. It may for real devices, but not for the twins
/// of services, of connectors, or of data records such as alarms.
pub(crate) fn is_for_sources(kind: &Kind) -> bool {
    matches!(kind.class(), KindClass::Device | KindClass::Unspecified) && kind.name != health::KIND
}

/// Returns whether devices of this kind can be given orders. Setting a property is no order.
pub(crate) fn is_steerable(kind: &Kind) -> bool {
    !kind.commands.is_empty() || kind.attributes.iter().any(|attribute| attribute.writable && !attribute.property)
}

pub(crate) fn name_in(district: Option<&String>, id: &str) -> Result<DeviceName, Refusal> {
    let district = district.ok_or(text::WITHOUT_DISTRICT)?;
    let mut device = name_part(id);
    // Long ids, such as URNs, often differ only at the end. So a truncated name gets a hash of the whole id.
    if id.len() > NAME_PART_BYTES_MAX {
        let mut hash = fnv::FnvHasher::default();
        hash.write(id.as_bytes());
        let suffix = format!("-{:016x}", hash.finish());
        device.truncate(NAME_PART_BYTES_MAX - suffix.len());
        device += &suffix;
    }
    DeviceName::new(&name_part(district), &device)
        .map_err(|_malformed| format!("{} in {} cannot be made a device's name", quoted(id), quoted(district)))
}

#[cfg(test)]
pub(crate) mod tests {
    use kvarter_api::v1::DeviceAddress;

    use super::*;
    use crate::senders::label_of;

    fn name(id: &str) -> Result<String, Refusal> {
        name_in(Some(&"Indre By".to_owned()), id).map(|name| name.short())
    }

    #[test]
    fn ids_become_names_as_in_imported_lists() {
        assert_eq!(name("Køkken/Lampe 1").as_deref(), Ok("indre-by/koekken-lampe-1"));
        assert!(name("§").unwrap_err().contains("cannot be made a device's name"));
    }

    #[test]
    fn the_label_of_ids_is_found_however_its_name_is_written() {
        let device = Device { labels: [("dev_eui".to_owned(), "24E1".to_owned())].into(), ..Device::default() };
        assert_eq!(
            ["deveui", "DevEUI", "eui"].map(|label| label_of(&device, label)),
            [Some("24E1"), Some("24E1"), None]
        );
    }

    pub(crate) fn naming(connector: &str, id_label: Option<&str>) -> Naming {
        let labels = [(CONNECTOR_LABEL.to_owned(), connector.to_owned())].into();
        let template = Template { labels, location: None, registers: true };
        let owner = Owner {
            connector: DeviceName::new("quay", connector).unwrap(),
            client: "client:pumps".to_owned(),
            protocol: "mqtt",
            expected_delay_s: 0,
        };
        Naming::new(owner, None, &Description::default(), id_label.map(str::to_owned), Kinds::default(), template)
    }

    /// The naming of a connector whose orders to pumps go to a topic with the level `site`.
    pub(crate) fn naming_of_sites() -> Naming {
        let pump = Kind { commands: vec![kvarter_api::v1::CommandKind::default()], ..Kind::default() };
        let kinds = [("pump".to_owned(), Arc::new(pump))].into();
        Naming { levels: vec!["site".to_owned()], kinds, ..naming("pumps", None) }
    }

    pub(crate) fn pump(labels: &[(&str, &str)]) -> Device {
        let labels = labels.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Device { name: DeviceName::in_full("quay/pump-1"), labels, ..Device::default() }
    }

    #[test]
    fn a_sender_goes_by_its_dev_eui_only_if_a_device_has_that_and_none_has_its_id() {
        const DEV_EUI: &str = "24e124713d320001";
        let observation = Observation {
            address: Address { id: "lamp-1".to_owned(), parts: Vec::new() },
            dev_eui: Some(DEV_EUI.to_owned()),
            district: Some("quay".to_owned()),
            ..Observation::default()
        };
        let bind = |naming: &mut Naming, name: &str, address: &str| {
            let request = DeviceAddress { address: address.to_owned(), ..DeviceAddress::default() };
            naming.note_binding(&DeviceName::from_short(name).unwrap(), &request).unwrap();
        };
        let mut naming = naming("lamps", None);
        assert_eq!(naming.by_known_dev_eui(&observation, |_| false), None);

        bind(&mut naming, "park/listed", DEV_EUI);
        let listed = naming.by_known_dev_eui(&observation, |_| false).unwrap();
        assert_eq!(naming.name(&listed).unwrap().short(), "park/listed");
        assert_eq!(naming.by_known_dev_eui(&observation, |name| name.short() == "quay/lamp-1"), None);

        bind(&mut naming, "quay/lamp-1", "lamp-1");
        assert_eq!(naming.by_known_dev_eui(&observation, |_| false), None);
    }

    #[test]
    fn long_ids_that_differ_at_their_end_get_different_names() {
        let long = "urn:ngsi-ld:NoiseLevelObserved:".repeat(3);
        assert_ne!(name(&format!("{long}1")).unwrap(), name(&format!("{long}2")).unwrap());
    }
}
