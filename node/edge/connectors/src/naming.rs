//! Maps the address of a sender to the name of a twin, and builds the registration of a new device.
//!
//! The connector guesses nothing. Its [`Bindings`] have the senders of its own devices, and need no cluster. For any
//! other sender it asks the cluster, and keeps the [`answers`] for a few seconds.

mod answers;

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_api::v1::{AddressPeriod, AddressSource, Device, Kind, KindClass, Point, Twin};
use kvarter_api::{ADDRESS_BYTES_MAX, ApiError, Client, DeviceName};
use kvarter_conventions::{ID_LABEL, last_part, short};
use kvarter_kit::{printable, time};
use kvarter_records::kinds::connector::text;
use kvarter_records::lookup::{self, CONNECTOR_LABEL, moves};

use self::answers::Answers;
use crate::bindings::{Bindings, Owner};
use crate::connector::{Description, Kinds, kind_named};
use crate::health;
use crate::observation::{Address, Dating, Observation, Refusal, shortened};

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
    /// What the cluster needs to know to look an address up.
    pub(crate) source: AddressSource,
    /// Whether the devices have no sender's id, since the connector polls them at addresses from their properties or at
    /// their tags, or polls a folder for their files.
    pub(crate) is_polled: bool,
    /// The label that gives a device its tag, if the connector polls tags. See [`Description::address_label`].
    pub(crate) tag_label: Option<&'static str>,
    /// See [`Description::levels`].
    pub(crate) levels: Vec<String>,
    pub(crate) bindings: Bindings,
    pub(crate) answers: Answers,
    kinds: Kinds,
    template: Template,
}

/// Returns the name under which the connector serves the device with these names, if it does.
type Members<'a> = dyn Fn(&[DeviceName]) -> Option<DeviceName> + 'a;

impl Naming {
    pub(crate) fn new(
        owner: Owner,
        district: Option<String>,
        description: &Description,
        id_label: Option<String>,
        kinds: Kinds,
        template: Template,
    ) -> Self {
        let source = AddressSource {
            connector: owner.connector.to_string(),
            district: district.clone().filter(|_| !description.has_districts).unwrap_or_default(),
            has_local_ids: id_label.is_none() && (description.has_districts || !description.also_in.is_empty()),
            has_sensor_ids: id_label.is_some() || description.has_sensor_ids,
            id_label: id_label.unwrap_or_default(),
            ..AddressSource::default()
        };
        Self {
            district,
            source,
            is_polled: description.has_no_senders || !description.served_kinds.is_empty(),
            tag_label: description.address_label,
            levels: description.levels.clone(),
            bindings: Bindings::new(owner),
            answers: Answers::default(),
            kinds,
            template,
        }
    }

    /// Asks the cluster about the senders that are not those of `members`. Returns the members that the cluster has
    /// named although their bindings here have other addresses.
    pub(crate) async fn look_up<'a>(
        &mut self,
        client: &Client,
        observations: impl Iterator<Item = &'a Observation>,
        members: &Members<'_>,
    ) -> Result<Vec<DeviceName>, ApiError> {
        let mut unknown = Vec::new();
        for observation in observations.filter(|_| !self.is_polled) {
            let bound = self.bound_device(observation).map(|(name, _)| name.clone());
            match bound {
                // The device may have been retired, and its address given to another one.
                Some(name) if members(std::slice::from_ref(&name)).is_none() => self.bindings.remove(&name),
                Some(name) if self.bindings.had_address(&name, observation.time) => continue,
                _ => {}
            }
            let address = self.source_address(observation);
            if address.id.len().max(address.district.len()) <= ADDRESS_BYTES_MAX {
                unknown.push(address);
            }
        }
        let found = self.answers.renew(client, &self.source, unknown).await?;
        let members = found.iter().filter_map(|twin| members(&Vec::from_iter(twin.names())));
        Ok(members.filter(|name| self.bindings.contains(name)).collect())
    }

    /// Returns the device of an observation, which need not be registered, and sets the observation's `dating`. Call
    /// [`Self::look_up`] first. If the device is known by the sender's DevEUI, the observation is changed
    /// [to go by that](Observation::by_dev_eui).
    pub(crate) fn name(&self, observation: &mut Observation, members: &Members<'_>) -> Result<DeviceName, Refusal> {
        if self.is_polled {
            return lookup::name_in(&self.source_address(observation).district, &observation.address.id);
        }
        let bound =
            self.bound_device(observation).filter(|(name, _)| self.bindings.had_address(name, observation.time));
        let (name, is_by_dev_eui) = match bound {
            Some((name, is_by_dev_eui)) => (name.clone(), is_by_dev_eui),
            None => self.answered_device(observation, members)?,
        };
        if is_by_dev_eui && let Some(by_dev_eui) = observation.by_dev_eui() {
            *observation = by_dev_eui;
        }
        // An answer may be a few seconds old, and orders must not follow it to an address that the device has left.
        let is_bound_sender = || self.bindings.device_of(&self.sender_of(observation)) == Some(&name);
        match self.bindings.sender_id(&name) {
            Some(other) if observation.dating != Dating::EarlierSender && !is_bound_sender() => {
                Err(text::bound_to_address(name.short(), shortened(other)))
            }
            _ => Ok(name),
        }
    }

    /// Returns the device that is bound to the observation's sender, and whether that is by its DevEUI.
    fn bound_device(&self, observation: &Observation) -> Option<(&DeviceName, bool)> {
        let by_dev_eui = || self.bindings.device_of(&self.sender(observation.dev_eui.as_ref()?, ""));
        let by_id = self.bindings.device_of(&self.sender_of(observation));
        by_id.map(|name| (name, false)).or_else(|| Some((by_dev_eui()?, true)))
    }

    fn answered_device(
        &self,
        observation: &mut Observation,
        members: &Members<'_>,
    ) -> Result<(DeviceName, bool), Refusal> {
        let too_long = || format!("an id has at most {ADDRESS_BYTES_MAX} bytes");
        let period = self.answer(observation).ok_or_else(too_long)?;
        let name: DeviceName = period.name.parse().map_err(|_empty| printable(&period.refusal, usize::MAX))?;
        let Some(twin) = &period.twin else { return Ok((name, false)) };
        let member = members(&Vec::from_iter(twin.names()));
        let present = self.answers.period(&self.source_address(observation), None);
        if present.is_some_and(|present| present.name != period.name) {
            observation.dating = Dating::EarlierSender;
            let former = || text::former_sensor(shortened(&observation.address.id), name.short());
            return Ok((member.ok_or_else(former)?, period.is_by_dev_eui));
        }
        let exchanged_at = twin.sensor.as_ref().and_then(|sensor| sensor.exchange_time).map(time::from_message);
        if observation.time.is_some() && observation.time < exchanged_at {
            observation.dating = Dating::BeforeExchange;
        }
        Ok((member.filter(|member| self.bindings.contains(member)).unwrap_or(name), period.is_by_dev_eui))
    }

    /// What the cluster has said about the observation's sender at the observation's time.
    fn answer(&self, observation: &Observation) -> Option<&AddressPeriod> {
        self.answers.period(&self.source_address(observation), observation.time)
    }

    /// Returns the id by which a person can give the observation's sender to a device, unless a device has or had it.
    pub(crate) fn unassigned_id<'a>(&self, observation: &'a Observation) -> Option<&'a str> {
        let answer = self.answer(observation);
        let is_assigned =
            answer.is_some_and(|it| it.is_assigned) || self.bindings.is_given(&self.sender_of(observation));
        let dev_eui = observation.dev_eui.as_ref().filter(|_| answer.is_some_and(|it| it.is_by_dev_eui));
        (self.source.has_sensor_ids && !is_assigned).then(|| dev_eui.unwrap_or(&observation.address.id).as_str())
    }

    /// Returns the form in which the source's ids are compared.
    pub(crate) fn key(&self, id: &str) -> String {
        lookup::address_key(&self.source, id)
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
        // The device that had this sender has just been retired.
        if !self.answer(observation).is_some_and(|answer| answer.twin.is_none() && answer.name == name.as_str()) {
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
        Some(self.source.district.as_str()).filter(|district| !district.is_empty())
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

    /// Returns why this connector must not attach an unbound device, if there is a reason. The device's orders would go to
    /// the gateway that attached it last.
    fn unbound_refusal(&self, name: &DeviceName, twin: &Twin) -> Option<Refusal> {
        if let Some(refusal) = moves::attach_refusal(name, twin) {
            return Some(refusal);
        }
        let device = twin.device.as_ref()?;
        let other = device.labels.get(CONNECTOR_LABEL).filter(|other| *other != self.connector())?;
        twin.is_connected().then(|| text::served_by_other(short(&device.name), other))
    }

    pub(crate) fn kind_refusal(&self, Device { name, kind, .. }: &Device) -> Option<Refusal> {
        let refusal = || format!("{} is a {kind}, which was no kind of device when the connector started", short(name));
        (!self.kinds.contains_key(kind)).then(refusal)
    }

    pub(crate) fn is_by_name(&self) -> bool {
        self.source.id_label.is_empty()
    }

    pub(crate) fn kinds(&self) -> &Kinds {
        &self.kinds
    }

    pub(crate) fn connector(&self) -> &str {
        last_part(&self.source.connector)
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

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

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
}
