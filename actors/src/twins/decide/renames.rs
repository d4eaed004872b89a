//! Renames a device within its district.
//!
//! The twin keeps its number, so its readings, desired values, commands, repair, sessions and the data of services stay
//! as they are. The old name leads to the new one, as after a move. Gateways are not notified, since they may go on
//! using the old name.

use kvarter_access::Rights;

use crate::message::{self, Departure, Failure, fact::Fact};
use crate::twins::decide::Decider;
use crate::{DesiredValue, DeviceNumber};

impl Decider<'_> {
    /// Gives a device the name `departure.to`, or fails if that name is not available.
    pub(super) fn rename(&mut self, departure: &Departure, rights: &Rights) -> Result<(), Failure> {
        self.authorization(rights).check_new_names(std::slice::from_ref(departure)).remove(0)?;
        let kind = self.admit(departure, 0)?.kind;
        let twin = self.required_device(&departure.from)?;
        let description = twin.description();
        let desired: Vec<_> = twin.desired_values().iter().map(DesiredValue::to_message).collect();
        let former_names = departure.copy.as_ref().map(|copy| copy.former_names.clone()).unwrap_or_default();
        let forwarding = Some(Departure { copy: None, streams: Vec::new(), ..departure.clone() });
        self.push(Fact::DeviceRenamed(message::DeviceRenamed { forwarding, former_names }));
        // The next two facts change nothing. They describe the device to subscribers of the feed that know it by name.
        self.push(Fact::DeviceRegistered(message::DeviceRegistered {
            device: departure.device,
            name: departure.to.clone(),
            kind: departure.kind.clone(),
            ..description.into()
        }));
        if !desired.is_empty() {
            let restated = message::DesiredChanged { device: departure.device, set: desired, ..Default::default() };
            self.push(Fact::DesiredRestated(restated));
        }
        self.set_new_properties(DeviceNumber(departure.device), departure, kind);
        Ok(())
    }
}
