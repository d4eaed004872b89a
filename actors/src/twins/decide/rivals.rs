//! Keeps two services from taking turns on the same attribute of a device.
//!
//! All services have the same priority. The one that has a value keeps the attribute until that value ends, or until it
//! leaves the mode `automatic`. The other service's values and commands are refused, which raises its alarm
//! `service_refused`. Bounds do not compete, and playbooks may take an attribute from any service.

use kvarter_control::playbook;
use kvarter_conventions::HolderKind;

use crate::message::{self, Failure, FailureReason};
use crate::twins::decide::{Decider, sets};
use crate::twins::state::desired_values::Place;
use crate::{Class, Priority};

impl Decider<'_> {
    /// Fails with `CONFLICT` if a service other than `service` steers this attribute of `device`.
    pub(super) fn check_has_no_rival(&self, service: &str, device: &str, attribute: &str) -> Result<(), Failure> {
        let Some(rival) = self.steering_service(device, attribute) else { return Ok(()) };
        if rival == service || rival == playbook::SERVICE || service == playbook::SERVICE {
            return Ok(());
        }
        // A device that is out of service or exempt refuses the service for that reason.
        if self.scratch.device_named(device).is_some_and(|twin| twin.exclusion(service).is_some()) {
            return Ok(());
        }
        let text = format!("`{rival}` also sets `{attribute}`, and keeps it: exempt the device from one of the two");
        Err(Failure::new(FailureReason::Conflict, text))
    }

    /// Refuses a command of `service` if another service holds one of the attributes that it sets.
    pub(super) fn check_command_has_no_rival(
        &self,
        service: &str,
        command: &message::IssueCommand,
    ) -> Result<(), Failure> {
        let kind = self.scratch.device_named(&command.name).and_then(|twin| self.catalog.kind(twin.kind()));
        let mut attributes = kind.into_iter().flat_map(|kind| sets(kind, &command.action));
        attributes.try_for_each(|(_, attribute)| self.check_has_no_rival(service, &command.name, &attribute.name))
    }

    fn steering_service(&self, device: &str, attribute: &str) -> Option<&str> {
        let twin = self.scratch.device_named(device).filter(|twin| twin.twin.identity.class == Class::Device)?;
        let attribute = self.catalog.kind(twin.kind())?.attribute_named(attribute)?;
        let holder = &twin.twin.desired_values.at(&Place::exact(attribute.number, Priority::Service))?.holder;
        // The twin of a city-wide service may be in another shard. Its values end soon after it stops steering.
        let has_stopped = self.scratch.device_named(holder.as_str()).is_some_and(|it| !self.is_automatic(it.number()));
        (holder.kind() == HolderKind::Service && !has_stopped).then_some(holder.as_str())
    }
}
