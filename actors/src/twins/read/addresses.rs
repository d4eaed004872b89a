//! Selects the devices that may be meant by an address, so that a node need not read the whole city to look one up.
//!
//! This only narrows the search. `lookup` in `node/shared/records` decides, and reads no text that is not listed here.

use std::collections::BTreeMap;

use kvarter_conventions::{DEV_EUI_LABEL, DeviceId, ID_LABEL, address_hash, last_part};

use crate::TwinRef;
use crate::message::{self, AddressFilter, ConnectorBinding, DeviceLife, FormerName, Sensor};

/// The parts of a device that can have an address.
struct Addressed<'a> {
    id: u64,
    name: &'a str,
    former_names: &'a [FormerName],
    labels: &'a BTreeMap<String, String>,
    title: Option<&'a str>,
    sensor: Option<&'a Sensor>,
    binding: Option<&'a ConnectorBinding>,
}

impl AddressFilter {
    /// Returns all hashes by which this filter could select `twin`.
    pub fn hashes_of<'a>(&'a self, twin: &'a message::Twin) -> impl Iterator<Item = u64> {
        let message::Twin { id, name, former_names, labels, title, sensor, binding, .. } = twin;
        let (title, sensor, binding) = (title.as_deref(), sensor.as_deref(), binding.as_deref());
        self.hashes_in(&Addressed { id: *id, name, former_names, labels, title, sensor, binding })
    }

    pub(crate) fn selects(&self, twin: TwinRef<'_>) -> bool {
        self.has_any(&Addressed {
            id: DeviceId::to_message(twin.id()),
            name: twin.name(),
            former_names: twin.former_names(),
            labels: twin.labels(),
            title: twin.title(),
            sensor: twin.sensor(),
            binding: twin.binding(),
        })
    }

    pub(crate) fn selects_life(&self, life: &DeviceLife) -> bool {
        let DeviceLife { id, names, labels, sensor, binding, .. } = life;
        let (name, sensor, binding) = (life.last_name(), sensor.as_deref(), binding.as_deref());
        self.has_any(&Addressed { id: *id, name, former_names: names, labels, title: None, sensor, binding })
    }

    fn has_any(&self, device: &Addressed<'_>) -> bool {
        self.hashes_in(device).any(|hash| self.hashes.binary_search(&hash).is_ok())
    }

    fn hashes_in<'a>(&'a self, device: &Addressed<'a>) -> impl Iterator<Item = u64> + use<'a> {
        let names = device.former_names.iter().map(|former| former.name.as_str()).chain([device.name]).map(last_part);
        let wanted_labels = [ID_LABEL, DEV_EUI_LABEL, &self.label].map(address_hash);
        let labels = device.labels.iter().filter(move |(name, _)| wanted_labels.contains(&address_hash(name)));
        let sensors = device.sensor.into_iter().flat_map(|sensor| {
            sensor.earlier_ids.iter().map(|earlier| &earlier.address).chain(&sensor.former_ids).chain([&sensor.id])
        });
        let addresses = device.binding.into_iter().flat_map(|binding| {
            binding.earlier_addresses.iter().map(|earlier| &earlier.address).chain([&binding.address])
        });
        let others = labels.map(|(_, value)| value).chain(sensors).chain(addresses).map(String::as_str);
        let texts = names.chain(others).chain(device.title.filter(|_| self.includes_titles));
        texts.filter(|text| !text.is_empty()).map(address_hash).chain([device.id])
    }
}
