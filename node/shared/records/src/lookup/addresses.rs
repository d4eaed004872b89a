//! The addresses that one device has and has had, and how addresses are compared.

use std::hash::Hasher as _;
use std::ops::Range;

use kvarter_api::DeviceName;
use kvarter_api::v1::{AddressSource, ConnectorBinding, Device, EarlierAddress, Twin};
use kvarter_conventions::{DEV_EUI_LABEL, ID_LABEL, NAME_PART_BYTES_MAX, eui, last_part, name_part, sensor_key};

use super::moves::is_named_by_source;
use crate::conversion::{microseconds, shortened};
use crate::kinds::connector::text;

/// The label with the name of the connector that registered a device.
pub const CONNECTOR_LABEL: &str = "connector";

/// An address, and the times at which a device had it.
pub(super) type DatedAddress<'a> = (&'a str, Range<i64>);

/// Returns the form in which a source's ids are compared. With `id_label`, separators do not matter either.
pub fn address_key(source: &AddressSource, id: &str) -> String {
    // Other keys are cut to the length of a name, and long ids often differ only at their end.
    if id.len() > NAME_PART_BYTES_MAX {
        return id.to_owned();
    }
    if source.id_label.is_empty() || eui(id).is_some() {
        return sensor_key(id);
    }
    id.chars().filter(|character| character.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns the name that a new device with this `id` gets.
pub fn name_in(district: &str, id: &str) -> Result<DeviceName, String> {
    if district.is_empty() {
        return Err(text::WITHOUT_DISTRICT.to_owned());
    }
    let mut device = name_part(id);
    // Long ids, such as URNs, often differ only at the end. So a truncated name gets a hash of the whole id.
    if id.len() > NAME_PART_BYTES_MAX {
        let mut hash = fnv::FnvHasher::default();
        hash.write(id.as_bytes());
        let suffix = format!("-{:016x}", hash.finish());
        device.truncate(NAME_PART_BYTES_MAX - suffix.len());
        device += &suffix;
    }
    DeviceName::new(&name_part(district), &device).map_err(|_malformed| {
        format!("`{}` in `{}` cannot be made a device's name", shortened(id), shortened(district))
    })
}

/// Looks up a label, tolerating other spellings of its name. An import turns the column `DevEUI` into the label
/// `dev_eui`, and people write `deveui`.
pub fn label_of<'d>(device: &'d Device, label: &str) -> Option<&'d str> {
    let letters = |name: &str| name.replace(['_', '-', ' '], "").to_ascii_lowercase();
    let alike = || device.labels.iter().find(|(name, _)| letters(name) == letters(label)).map(|(_, value)| value);
    device.labels.get(label).or_else(alike).map(String::as_str)
}

/// The name of the label that has the ids of the source's sensors.
pub fn sensor_label(source: &AddressSource) -> &str {
    if source.id_label.is_empty() { DEV_EUI_LABEL } else { &source.id_label }
}

/// The id of the device's sensor, if an exchange has stated one.
pub fn exchanged_id(twin: &Twin) -> Option<&str> {
    twin.sensor.as_ref().map(|sensor| sensor.id.as_str()).filter(|id| !id.is_empty())
}

/// Whether an unbound device names the source's connector, in its route or else in a label. The route takes precedence,
/// because the label dates from the device's registration.
pub fn names_connector(source: &AddressSource, device: &Device) -> bool {
    let routed = device.route.as_ref().map(|route| &route.gateway);
    routed.or(device.labels.get(CONNECTOR_LABEL)).is_some_and(|name| name == last_part(&source.connector))
}

/// Returns the address of a device that a person has bound without stating one. The source knows it as `name`.
pub fn default_address<'a>(
    source: &AddressSource,
    name: &'a DeviceName,
    device: &'a Device,
    exchanged_id: Option<&'a str>,
) -> Option<&'a str> {
    let is_by_name = source.id_label.is_empty();
    let named = label_of(device, ID_LABEL).unwrap_or(last_part(name.as_str()));
    // A source that has named a twin after an id other than an EUI does not address it by its DevEUI.
    let keeps_name = is_by_name && is_named_by_source(device) && eui(named).is_none();
    let labelled = if keeps_name { None } else { label_of(device, sensor_label(source)) };
    exchanged_id.or(labelled).or(is_by_name.then_some(named))
}

/// When an exchange first gave the device another id, if one has. Before cluster version 13, only the time of the last
/// exchange was stored.
pub(super) fn replaced_us(twin: &Twin) -> Option<i64> {
    let sensor = twin.sensor.as_ref().filter(|sensor| !sensor.former_ids.is_empty())?;
    let first = sensor.earlier_ids.first().and_then(|first| first.start_time.or(first.end_time));
    first.or(sensor.exchange_time).map(microseconds)
}

/// The ids of the device's sensors, if an exchange has stated one. The present id is the last.
pub(super) fn sensor_ids(twin: &Twin) -> Vec<DatedAddress<'_>> {
    let Some((sensor, present)) = twin.sensor.as_ref().zip(exchanged_id(twin)) else { return Vec::new() };
    let replaced_us = replaced_us(twin).unwrap_or(i64::MIN);
    let is_undated = |id: &&String| sensor.earlier_ids.iter().all(|earlier| earlier.address != **id);
    let undated = sensor.former_ids.iter().filter(is_undated).map(|id| (id.as_str(), i64::MIN..replaced_us));
    let since_us = sensor.earlier_ids.last().and_then(|last| last.end_time).map_or(replaced_us, microseconds);
    undated.chain(sensor.earlier_ids.iter().map(dated)).chain([(present, since_us..i64::MAX)]).collect()
}

/// The addresses that `binding` has had. The last is `present`.
pub(super) fn bound_addresses<'a>(
    twin: &'a Twin,
    binding: &'a ConnectorBinding,
    present: &'a str,
) -> impl Iterator<Item = DatedAddress<'a>> {
    let of_sensor = sensor_ids(twin).pop().filter(|(id, _)| sensor_key(id) == sensor_key(present));
    let since_us = binding.address_time.map(microseconds).or(of_sensor.map(|(_, times)| times.start));
    binding.earlier_addresses.iter().map(dated).chain([(present, since_us.unwrap_or(i64::MIN)..i64::MAX)])
}

fn dated(earlier: &EarlierAddress) -> DatedAddress<'_> {
    let since_us = earlier.start_time.map_or(i64::MIN, microseconds);
    (&earlier.address, since_us..earlier.end_time.map_or(i64::MAX, microseconds))
}
