//! The claims of devices on the text by which a file names a device.
//!
//! People write files, so a device answers to all that they may know it by: its names, its label `id`, its sensors and
//! its title. Only the devices count that have had a name in the source's district, or that are bound to the source.

use std::collections::BTreeMap;

use kvarter_api::DeviceName;
use kvarter_api::v1::{AddressSource, SourceAddress};
use kvarter_conventions::{DEV_EUI_LABEL, ID_LABEL, last_part, name_part, sensor_key};

use super::addresses::{bound_addresses, sensor_ids};
use super::claim::{ALWAYS, Claim, Clue};
use super::{FILES_PROTOCOL, KnownDevice};

pub(super) fn claims<'a>(
    source: &AddressSource,
    address: &SourceAddress,
    devices: &[&'a KnownDevice],
) -> Vec<Claim<'a>> {
    if let Some(device) = devices.iter().find(|device| device.twin.device_id == address.id && !device.is_hidden) {
        return vec![Claim::new(device, false).guess(Clue::PermanentId, ALWAYS)];
    }
    let mut claims =
        with_district(&address.id).map_or_else(Vec::new, |(district, id)| claims_in(source, &district, &id, devices));
    if claims.iter().any(|claim| claim.is_by_name && claim.clue != Clue::Retired) {
        claims.retain(|claim| claim.is_by_name);
    }
    // An id such as `12/3` has a slash of its own.
    if claims.is_empty() { claims_in(source, &address.district, &address.id, devices) } else { claims }
}

/// Splits a text that may begin with a district.
pub(super) fn with_district(text: &str) -> Option<(String, String)> {
    match DeviceName::from_typed(text) {
        Ok(name) => Some((name.district().to_owned(), last_part(name.as_str()).to_owned())),
        Err(_) => text.split_once('/').map(|(district, id)| (district.to_owned(), id.to_owned())),
    }
}

fn claims_in<'a>(source: &AddressSource, district: &str, id: &str, devices: &[&'a KnownDevice]) -> Vec<Claim<'a>> {
    let district = name_part(district);
    let mut claims = Vec::from_iter(devices.iter().flat_map(|device| claims_of(device, source, &district, id)));
    // A device that the caller may not see counts only so that the meter's earlier place does not get its rows.
    claims.retain(|claim| claim.is_given || !claim.device.is_hidden);
    let has_kind = |claim: &Claim<'_>| source.kinds.iter().any(|kind| kind == claim.device.kind());
    if claims.iter().any(has_kind) {
        claims.retain(has_kind);
    }
    if claims.iter().filter(|claim| claim.clue == Clue::Title).count() > 1 {
        claims.retain(|claim| claim.clue != Clue::Title);
    }
    let mut bearers = BTreeMap::<_, Vec<_>>::new();
    for claim in claims.extract_if(.., |claim| claim.is_by_name) {
        bearers.entry(claim.name.clone()).or_default().push(claim);
    }
    claims.extend(bearers.into_values().flat_map(in_succession));
    claims
}

/// Divides all time among the claims on one name, each of which ends when its device left that name. The time before a
/// device got the name is its own too, since old readings are imported under present names.
fn in_succession(mut bearers: Vec<Claim<'_>>) -> Vec<Claim<'_>> {
    bearers.sort_by_key(|claim| claim.times.end);
    // A device that is bound to the source keeps its rows, unless a later bearer is bound to it too.
    if let Some(last_own) = bearers.iter().rposition(|claim| claim.is_own) {
        bearers.truncate(last_own + 1);
    }
    let Some(last) = bearers.last().cloned() else { return bearers };
    bearers.retain(|claim| claim.device.kind() == last.device.kind());
    let clue = match last.times.end {
        i64::MAX => last.clue,
        _ if last.device.retired_us().is_none() => Clue::FormerName,
        _ => Clue::Retired,
    };
    let count = bearers.len();
    let mut since_us = i64::MIN;
    for (index, claim) in bearers.iter_mut().enumerate() {
        let until_us = if index + 1 == count { i64::MAX } else { claim.times.end };
        *claim = Claim { is_own: last.is_own, ..claim.guess(clue, since_us..until_us) };
        since_us = until_us;
    }
    bearers
}

fn claims_of<'a>(known: &'a KnownDevice, source: &AddressSource, district: &str, id: &str) -> Vec<Claim<'a>> {
    let twin = &known.twin;
    let binding = twin.binding.as_deref();
    let is_bound = binding.is_some_and(|it| !it.connector.is_empty() && it.connector == source.connector);
    // A person imports the same suppliers' files, and so has to find the same meters.
    let own_binding = binding.filter(|it| is_bound || (source.connector.is_empty() && it.protocol == FILES_PROTOCOL));
    let is_in = |name: &DeviceName, district: &str| district.is_empty() || name.district() == district;
    let is_local = |name: &DeviceName| is_in(name, district) && is_in(name, &source.district);
    let is_distant = !known.names().any(|(name, _)| is_local(&name));
    let is_bound_here = |name: &DeviceName| is_bound && (is_in(name, district) || district == source.district);
    let names = Vec::from_iter(known.names().filter(|(name, _)| is_local(name) || (is_distant && is_bound_here(name))));
    let Some(device) = twin.device.as_ref().filter(|_| !names.is_empty()) else { return Vec::new() };

    let plain = Claim { is_distant, ..Claim::new(known, own_binding.is_some()) };
    let (as_name, key) = (name_part(id), sensor_key(id));
    let mut claims = Vec::new();
    for (name, until_us) in names.into_iter().filter(|(name, _)| last_part(name.as_str()) == as_name) {
        let clue = if id == as_name { Clue::Id } else { Clue::Name };
        claims.push(Claim { name: Some(name), is_by_name: true, ..plain.guess(clue, i64::MIN..until_us) });
    }
    let has_id = |other: &str| !key.is_empty() && sensor_key(other) == key;
    for (_, times) in sensor_ids(twin).into_iter().filter(|(other, _)| has_id(other)) {
        claims.push(plain.guess(Clue::Sensor, times.start..i64::MAX));
        // The id of the first sensor is only the name or the label that the device had then.
        claims.extend((times.start > i64::MIN).then(|| plain.given(Clue::Id, times)));
    }
    if let Some(binding) = own_binding {
        let addresses = bound_addresses(twin, binding, &binding.address).filter(|(other, _)| has_id(other));
        claims.extend(addresses.map(|(_, times)| plain.given(Clue::Binding, times)));
    }
    if device.labels.get(ID_LABEL).is_some_and(|label| label == id) {
        claims.push(plain.guess(Clue::Id, ALWAYS));
    }
    let address = twin.binding.as_ref().map(|binding| &binding.address);
    if claims.is_empty() && device.labels.get(DEV_EUI_LABEL).into_iter().chain(address).any(|other| has_id(other)) {
        claims.push(plain.guess(Clue::Sensor, ALWAYS));
    }
    if known.retired_us().is_some() {
        for claim in claims.iter_mut().filter(|claim| !claim.is_by_name) {
            if claim.is_given {
                claim.times.end = claim.end_us();
            } else {
                claim.clue = Clue::Retired;
            }
        }
    } else if device.title.as_deref() == Some(id) {
        claims.push(plain.guess(Clue::Title, ALWAYS));
    }
    claims
}
