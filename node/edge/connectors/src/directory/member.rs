//! What a connector keeps about one of its devices.

use std::sync::Arc;

use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, DeviceAddress, Kind};
use kvarter_conventions::ID_LABEL;
use tokio::time::Instant;

use crate::last_readings::LastReadings;
use crate::naming::Naming;
use crate::observation::{Address, OFFLINE};
use crate::unbound::is_named_by_source;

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
}

/// A device that is attached to the gateway session.
pub(super) struct Member {
    pub(super) kind: Arc<Kind>,
    pub(super) address: Address,
    /// Whether a connector registered the device with the id in `address`. If so, this is known to be the id that the
    /// device itself uses in its messages.
    pub(super) owns_id: bool,
    /// Whether the connector attaches this device at startup, without waiting for a message from it.
    pub(super) is_own: bool,
    /// Whether `address` is stored in the device's twin, where a restarted connector can find it.
    pub(super) has_route: bool,
    /// Whether the connector has just registered the device and has not submitted a reading for it yet.
    pub(super) is_new: bool,
    pub(super) readings: LastReadings,
    pub(super) attached_at: Instant,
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
            address: naming.stored_address(name, device),
            owns_id: is_named_by_source(device),
            is_own: naming.is_own(device),
            has_route: naming.reported_address(device).is_some(),
            is_new: false,
            readings: candidate.readings,
            attached_at: Instant::now(),
        };
        if naming.bindings.contains(name) {
            member.address = naming.bound_address(name, device, &candidate.request);
            member.owns_id &= candidate.request.address_label == ID_LABEL;
            member.is_own = true;
            member.has_route = candidate.is_address_confirmed;
        }
        let connector = naming.bindings.owner.connector.as_str();
        member.readings.overrides.resume(&member.kind, connector, &member.address, &naming.levels);
        member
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
