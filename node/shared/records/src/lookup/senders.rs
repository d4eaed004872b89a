//! The claims of devices on the id in a message.
//!
//! A sender's id means something only in its district, unless it is an EUI or the source has a label for ids. A device
//! has one sender at a time, so the name and the labels of a bound or exchanged device lead only to a refusal.

use kvarter_api::DeviceName;
use kvarter_api::v1::{AddressSource, ConnectorBinding, SourceAddress};
use kvarter_conventions::{InDistrict as _, eui, last_part, name_part, sensor_id, short};

use super::addresses::{bound_addresses, replaced_us, sensor_ids};
use super::claim::{ALWAYS, Claim, Clue};
use super::{
    KnownDevice, address_key, default_address, exchanged_id, label_of, moves, name_in, names_connector, sensor_label,
};
use crate::conversion::shortened;
use crate::kinds::connector::text;

struct Sender<'a> {
    source: &'a AddressSource,
    id: &'a str,
    key: String,
    /// Empty if neither the message nor the source has one.
    district: String,
    is_eui: bool,
    /// The name that follows from the id, and the last device that has had that name.
    namesake: Option<(DeviceName, &'a KnownDevice)>,
}

pub(super) fn claims<'a>(
    source: &AddressSource,
    address: &SourceAddress,
    devices: &[&'a KnownDevice],
) -> Vec<Claim<'a>> {
    let claims_on = |sender: Sender<'_>| Vec::from_iter(devices.iter().flat_map(|device| sender.claims_of(device)));
    let by_id = Sender::new(source, &address.id, &address.district);
    let name = name_in(&address.district, &address.id).ok().filter(|_| source.id_label.is_empty());
    let mut claims = claims_on(Sender { namesake: name.and_then(|name| last_bearer(name, devices)), ..by_id });
    if address.dev_eui.is_empty() {
        return claims;
    }
    for claim in claims_on(Sender::new(source, &address.dev_eui, &address.district)) {
        // Orders are addressed by the source's own id, so a device that has both goes by that.
        let has_id =
            claims.iter().any(|it| !it.is_by_dev_eui && it.is_present() && std::ptr::eq(it.device, claim.device));
        if claim.is_given || !has_id {
            claims.push(Claim { is_by_dev_eui: true, ..claim });
        }
    }
    claims
}

fn last_bearer<'a>(name: DeviceName, devices: &[&'a KnownDevice]) -> Option<(DeviceName, &'a KnownDevice)> {
    let left_us = |device: &KnownDevice| device.names().filter(|(own, _)| *own == name).map(|(_, until)| until).max();
    let (_, last) = devices.iter().filter_map(|it| Some((left_us(it)?, *it))).max_by_key(|(until_us, _)| *until_us)?;
    (!last.freed_names.contains(&name)).then_some((name, last))
}

impl<'s> Sender<'s> {
    fn new(source: &'s AddressSource, id: &'s str, district: &str) -> Self {
        let key = address_key(source, id);
        Self { source, id, key, district: name_part(district), is_eui: eui(id).is_some(), namesake: None }
    }

    fn has_id(&self, id: &str) -> bool {
        !id.is_empty() && address_key(self.source, id) == self.key
    }

    fn claims_of<'a>(&self, device: &'a KnownDevice) -> Vec<Claim<'a>> {
        let claims = self.claims_in_life(device).unwrap_or_default();
        if device.retired_us().is_none() {
            // A device that the caller may not see counts only so that its sensor gets no second twin.
            return if device.is_hidden && !self.is_eui { Vec::new() } else { claims };
        }
        let last = claims.iter().find(|claim| claim.times.end == i64::MAX && claim.refusal.is_none());
        let refusal = || text::retired_sender(shortened(self.id));
        last.map(|claim| claim.refusing(Clue::Retired, i64::MIN, refusal())).into_iter().collect()
    }

    /// The claims of a device, as if it were not retired.
    fn claims_in_life<'a>(&self, known: &'a KnownDevice) -> Option<Vec<Claim<'a>>> {
        let twin = &known.twin;
        let known_as = moves::known_as(twin)?;
        let Some(binding) = twin.binding.as_deref() else {
            let plain = Claim { name: Some(known_as.clone()), ..Claim::new(known, false) };
            return self.claims_without_binding(&plain, &known_as);
        };
        let is_own = !binding.connector.is_empty() && binding.connector == self.source.connector;
        let plain = Claim::new(known, is_own);
        let address = match binding.address.as_str() {
            "" if is_own => default_address(self.source, &known_as, twin.device.as_ref()?, exchanged_id(twin)),
            address => Some(address),
        };
        let address = address.unwrap_or_default();
        let district = Some(binding.address_district.as_str()).filter(|district| !district.is_empty());
        let is_in_reach =
            self.is_eui || !self.source.has_local_ids || district.unwrap_or(known_as.district()) == self.district;
        let mut claims = self.claims_without_binding(&plain, &known_as)?;
        if !address.is_empty() && !(is_in_reach && self.has_id(address)) {
            let refusal = self.binding_refusal(known, binding, address);
            for claim in claims.iter_mut().filter(|claim| claim.times.end == i64::MAX && claim.refusal.is_none()) {
                *claim = plain.refusing(Clue::OtherAddress, i64::MIN, refusal.clone());
            }
        }
        let addresses = bound_addresses(twin, binding, address).filter(|(id, _)| self.has_id(id));
        if is_own && is_in_reach {
            // A label does not say since when the device has had its address.
            claims.retain(|claim| claim.is_given || claim.refusal.is_some() || !self.has_id(address));
            claims.extend(addresses.map(|(_, times)| plain.given(Clue::Binding, times)));
        } else if self.is_unique(known) {
            claims.extend(addresses.map(|(_, times)| plain.given(Clue::Id, times)));
        }
        Some(claims)
    }

    fn binding_refusal(&self, device: &KnownDevice, binding: &ConnectorBinding, address: &str) -> String {
        let name = short(device.name());
        if binding.connector == self.source.connector {
            return text::bound_to_address(name, shortened(address));
        }
        let owner = if binding.connector.is_empty() { binding.client.clone() } else { short(&binding.connector) };
        text::bound_to_other(name, owner, short(&self.source.connector))
    }

    /// Whether the id identifies a sensor in the whole city. The devices of a drill may be copies of real ones.
    fn is_unique(&self, device: &KnownDevice) -> bool {
        self.source.has_sensor_ids && self.is_eui && device.name().counts_for_town() && self.district.counts_for_town()
    }

    /// The claims that follow from a device's sensor, labels and names.
    fn claims_without_binding<'a>(&self, plain: &Claim<'a>, known_as: &DeviceName) -> Option<Vec<Claim<'a>>> {
        let (known, source) = (plain.device, self.source);
        let twin = &known.twin;
        let device = twin.device.as_ref()?;
        let is_local =
            known_as.district() == self.district || (self.district.is_empty() && known.name().counts_for_town());
        let is_listed = twin.names().any(|name| {
            if source.district.is_empty() {
                name.as_str().counts_for_town()
            } else {
                name.district() == source.district
            }
        });
        let is_near = source.has_sensor_ids && (is_local || (is_listed && !source.id_label.is_empty()));
        let is_in_reach = is_near || self.is_unique(known);
        let is_labelled = is_in_reach && label_of(device, sensor_label(source)).is_some_and(|id| self.has_id(id));
        let name = self.namesake.as_ref().filter(|(_, bearer)| std::ptr::eq(*bearer, known)).map(|(name, _)| name);

        if is_in_reach && exchanged_id(twin).is_some() {
            let mut ids = sensor_ids(twin);
            ids.retain(|(id, _)| self.has_id(id));
            if ids.is_empty() && (is_labelled || self.has_id(last_part(known_as.as_str()))) {
                ids.push((self.id, i64::MIN..replaced_us(twin).unwrap_or(i64::MIN)));
            }
            let mut claims = Vec::new();
            for (_, times) in ids {
                let refusal = text::former_sensor(shortened(self.id), short(known.name()));
                claims.push(plain.refusing(Clue::FormerSensor, times.end, refusal));
                claims.push(plain.given(Clue::Exchange, times));
            }
            if !claims.is_empty() {
                return Some(claims);
            }
        }

        let mut claims = Vec::new();
        let has_moved = !twin.former_names.is_empty();
        // After a merge of districts, several devices may have the same serial number.
        let is_newcomer = has_moved && !(is_local && moves::served_as(twin).is_some());
        let first_name = twin.former_names.first().map_or(known.name(), |first| &first.name);
        let sensor_id = sensor_id(exchanged_id(twin), &device.labels, first_name);
        if is_labelled {
            let clue = if is_near || has_moved { Clue::Id } else { Clue::Sensor };
            claims.push(Claim { is_newcomer, ..plain.guess(clue, ALWAYS) });
        } else if self.is_unique(known) && source.id_label.is_empty() && self.has_id(sensor_id) {
            claims.push(Claim { is_newcomer, ..plain.guess(Clue::Sensor, ALWAYS) });
        }
        claims.extend(name.map(|name| match moves::attach_refusal(name, twin).filter(|_| twin.binding.is_none()) {
            Some(refusal) => plain.refusing(Clue::OtherAddress, i64::MIN, refusal),
            None if names_connector(source, device) => plain.guess(Clue::ServedName, ALWAYS),
            None => plain.guess(Clue::Name, ALWAYS),
        }));
        Some(claims)
    }
}
