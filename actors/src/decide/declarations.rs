//! Guards the label with which an admin declares a device not personal.

use std::borrow::Cow;

use kvarter_conventions::NOT_PERSONAL_LABEL;

use crate::TwinRef;
use crate::decide::Decider;
use crate::message::{DeviceRegistration, RegisterDevices};
use crate::version::SAFE_DEFAULTS_VERSION;

impl Decider<'_> {
    /// Adds the label to each registration that leaves it out, since gateways and lists do not know of it. An empty
    /// value removes it on purpose.
    pub(super) fn with_kept_declarations<'r>(&self, mut request: Cow<'r, RegisterDevices>) -> Cow<'r, RegisterDevices> {
        for index in 0..request.devices.len() {
            let device = &request.devices[index];
            let stored = self.scratch.device_named(&device.name).and_then(|twin| twin.labels().get(NOT_PERSONAL_LABEL));
            match (device.labels.get(NOT_PERSONAL_LABEL), stored) {
                (Some(given), _) if given.is_empty() => {
                    request.to_mut().devices[index].labels.remove(NOT_PERSONAL_LABEL);
                }
                (None, Some(group)) => {
                    request.to_mut().devices[index].labels.insert(NOT_PERSONAL_LABEL.to_owned(), group.clone());
                }
                _ => {}
            }
        }
        request
    }

    /// Refuses a declaration while a node of an earlier release could lead the shard, and let anybody change it.
    pub(super) fn check_declaration(&self, device: &DeviceRegistration) -> Result<(), String> {
        let known = self.scratch.device_named(&device.name);
        if device.changes_declaration(known) && !self.catalog.knows(SAFE_DEFAULTS_VERSION) {
            return Err(self.catalog.refusal("devices that are declared not personal", SAFE_DEFAULTS_VERSION));
        }
        Ok(())
    }
}

impl DeviceRegistration {
    /// Whether it sets, changes or removes the declaration of the `known` twin. A new twin inherits none.
    pub(crate) fn changes_declaration(&self, known: Option<TwinRef<'_>>) -> bool {
        self.labels.get(NOT_PERSONAL_LABEL) != known.and_then(|twin| twin.labels().get(NOT_PERSONAL_LABEL))
    }
}
