//! What a connector keeps about one of its devices.

use std::sync::Arc;

use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, DeviceAddress, Kind};
use kvarter_conventions::{DEV_EUI_LABEL, ID_LABEL, NAME_PART_BYTES_MAX, eui};
use kvarter_records::lookup::{self, moves};
use tokio::time::Instant;

use crate::last_readings::LastReadings;
use crate::naming::Naming;
use crate::observation::{Address, OFFLINE, Refusal, quoted};

/// A registered device that the connector is about to attach.
pub(crate) struct Candidate {
    pub(crate) readings: LastReadings,
    /// What the device's binding should say.
    pub(crate) request: DeviceAddress,
    /// Whether the device itself has used the address in `request`, which may otherwise be spelt wrongly.
    pub(crate) is_address_confirmed: bool,
    /// Set only for a twin that has moved to another district and has not yet been served under its new name. If it
    /// cannot be bound, the connector stores this address as its route, to record which of its names is in use.
    pub(crate) route: Option<Address>,
    /// The id of the device's sensor, if that was exchanged.
    pub(crate) sensor_id: Option<String>,
}

impl Candidate {
    /// A device without readings that has just sent a message from the address in `request`.
    pub(super) fn heard(request: DeviceAddress) -> Self {
        Self { readings: LastReadings::default(), request, is_address_confirmed: true, route: None, sensor_id: None }
    }
}

/// A device that is attached to the gateway session.
pub(super) struct Member {
    pub(super) kind: Arc<Kind>,
    pub(super) address: Address,
    /// The id after which a connector has named the device, if one has.
    own_id: Option<String>,
    spellings: Spellings,
    /// Whether the sender's id is known from the device's name, and not from a label or an exchange.
    pub(super) is_by_name: bool,
    /// Whether the connector attaches this device at startup, without waiting for a message from it.
    pub(super) is_own: bool,
    /// Whether `address` is stored in the device's twin, where a restarted connector can find it.
    pub(super) has_route: bool,
    /// Whether the connector has just registered the device and has not submitted a reading for it yet.
    pub(super) is_new: bool,
    pub(super) readings: LastReadings,
    pub(super) attached_at: Instant,
}

/// In which letter cases a device's own id has come since the device was attached.
#[derive(Clone, Copy, PartialEq)]
enum Spellings {
    None,
    Own,
    /// The device may have changed its spelling.
    Other,
    /// Both are in use, so they are two senders.
    Both,
}

/// What the connector needs to know in order to send a message to a device.
pub(crate) struct Contact {
    pub(crate) address: Address,
    /// When the last message from the device arrived.
    pub(crate) last_seen_at: Option<Timestamp>,
    /// Whether the source has reported the device as offline.
    pub(crate) is_offline: bool,
    /// What was sent to the device before this time may have been overridden by another connector.
    pub(crate) attached_at: Instant,
}

impl Member {
    pub(super) fn new(
        name: &DeviceName,
        device: &Device,
        kind: Arc<Kind>,
        candidate: Candidate,
        naming: &Naming,
    ) -> Self {
        let mut member = Self {
            kind,
            address: naming.stored_address(name, device, candidate.sensor_id.as_deref()),
            own_id: None,
            spellings: Spellings::None,
            is_by_name: false,
            is_own: lookup::names_connector(&naming.source, device),
            has_route: naming.reported_address(device).is_some(),
            is_new: false,
            readings: candidate.readings,
            attached_at: Instant::now(),
        };
        let mut owns_id = moves::is_named_by_source(device);
        if naming.bindings.contains(name) {
            member.address = naming.bound_address(name, device, &candidate.request);
            owns_id &= candidate.request.address_label == ID_LABEL;
            member.is_own = true;
            member.has_route = candidate.is_address_confirmed;
        }
        let is_labelled =
            lookup::label_of(device, DEV_EUI_LABEL).is_some_and(|id| naming.key(id) == naming.key(&member.address.id));
        member.is_by_name = naming.is_by_name() && candidate.sensor_id.is_none() && !is_labelled;
        member.own_id = owns_id.then(|| member.address.id.clone());
        let connector = naming.bindings.owner.connector.as_str();
        member.readings.overrides.resume(&member.kind, connector, &member.address, &naming.levels);
        member
    }

    /// Refuses a sender whose `id` yields the device's name, but is another one. Ids that are too long for a name are
    /// not stored in a label, and the name contains their hash.
    pub(super) fn check_id(&mut self, name: &DeviceName, id: &str) -> Result<(), Refusal> {
        let can_collide = self.is_by_name && id.len() <= NAME_PART_BYTES_MAX && eui(id).is_none();
        let Some(own_id) = self.own_id.as_ref().filter(|_| can_collide) else { return Ok(()) };
        // A source may change the case of its ids, but not from one mix of cases to another.
        let is_mixed = |id: &str| id != id.to_ascii_lowercase() && id != id.to_ascii_uppercase();
        if own_id == id || (own_id.eq_ignore_ascii_case(id) && !(is_mixed(own_id) && is_mixed(id))) {
            self.spellings = match (self.spellings, own_id == id) {
                (Spellings::None | Spellings::Own, true) => Spellings::Own,
                (Spellings::Other, true) | (Spellings::Both, _) => Spellings::Both,
                (_, false) => Spellings::Other,
            };
            if own_id == id || self.spellings != Spellings::Both {
                return Ok(());
            }
        }
        let (id, name, own_id) = (quoted(id), name.short(), quoted(own_id));
        Err(format!("{id} would be named {name}, like {own_id}: rename it, or change the label `id`"))
    }

    pub(super) fn contact(&self) -> Contact {
        Contact {
            address: self.address.clone(),
            last_seen_at: self.readings.last_seen_at,
            is_offline: self.readings.has(OFFLINE, &true.into()),
            attached_at: self.attached_at,
        }
    }

    /// Whether the device can be given desired values. Setting a property is no order.
    pub(super) fn is_steered(&self) -> bool {
        self.kind.attributes.iter().any(|attribute| attribute.writable && !attribute.property)
    }
}
