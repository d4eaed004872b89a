//! Finds the twins of senders that are not attached yet, and registers those that have none.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use kvarter_api::v1::{Device, ErrorReason, Twin};
use kvarter_api::{ApiError, DeviceName};
use kvarter_conventions::short;
use kvarter_kit::through_outages;
use kvarter_records::kinds::connector::text;
use kvarter_records::lookup::{CONNECTOR_LABEL, moves};
use tokio::time::Instant;

use super::{CONNECTOR_DEVICES_MAX, Candidate, Directory, Entries};
use crate::bindings::watch::BoundTwin;
use crate::last_readings::LastReadings;
use crate::naming::Naming;
use crate::observation::{Observation, Refusal};

/// Maximum number of districts in which a connector registers devices until it is restarted. The limit exists because a
/// district can never be removed.
const CONNECTOR_DISTRICTS_MAX: usize = 100;
/// How long the connector remembers that a device is unregistered or refused, before it asks the cluster again.
const ABSENCE_AGE_MAX: Duration = Duration::from_secs(5);

impl Directory<'_> {
    /// Attaches the devices of these observations that are not attached yet. An unregistered device is registered
    /// first, provided that its values show it to be of the expected kind.
    pub(crate) async fn prepare(
        &self,
        seen: &[(&DeviceName, &Observation)],
        naming: &mut Naming,
    ) -> Result<(), ApiError> {
        let mut unknown = self.entries().unknown(seen, naming);
        if unknown.is_empty() {
            return Ok(());
        }
        // Read the twins first, because registering an existing device would replace the labels and location that a
        // person has set.
        let names: Vec<_> = unknown.keys().cloned().collect();
        let observations: HashMap<_, _> = seen.iter().copied().collect();
        let mut found = BTreeMap::new();
        for (name, twin) in through_outages(|| self.client.twins_following(&names)).await? {
            unknown.remove(&name);
            let Some(observation) = observations.get(&name) else { continue };
            match self.candidate(&name, &twin, observation, naming) {
                Ok(candidate) => drop(found.insert(name, candidate)),
                Err(refusal) => self.refuse(name, refusal),
            }
        }
        unknown.keys().for_each(|retired| naming.bindings.remove(retired));
        let new_devices = self.entries().note_missing(unknown);
        let registered = self.register(new_devices).await?;
        for (name, device) in &registered {
            let request = naming.binding_request(name, device, &observations[name].address);
            found.insert(name.clone(), Candidate::heard(request));
            naming.answers.forget(&naming.source_address(observations[name]));
        }
        self.adopt(found, naming).await?;
        for (name, _) in &registered {
            if let Some(member) = self.entries().members.get_mut(name) {
                member.is_new = true;
                self.health.note(format_args!("registered {} as {}", name.short(), member.kind.name));
            }
        }
        Ok(())
    }

    /// Checks that the sender of `observation` may report for `twin`, which it knows as `name`.
    fn candidate(
        &self,
        name: &DeviceName,
        twin: &Twin,
        observation: &Observation,
        naming: &mut Naming,
    ) -> Result<Candidate, Refusal> {
        if let Some(refusal) = naming.attach_refusal(name, twin, observation) {
            return Err(refusal);
        }
        let device = twin.device.as_ref().ok_or_else(|| text::retired(name.short()))?;
        // The device may be known here under another of its names. The gateway session goes on with the new one.
        for other in twin.names().filter(|other| other != name) {
            self.forget(&other);
            naming.bindings.remove(&other);
        }
        let request = match BoundTwin::of(twin) {
            Some(bound) if bound.has_reported && !bound.binding.address.is_empty() => naming.completed_request(&bound),
            _ => naming.binding_request(name, device, &observation.address),
        };
        let needs_route = moves::served_as(twin).as_ref() != Some(name);
        let route = needs_route.then(|| observation.address.clone());
        let sensor_id = naming.exchanged_id(twin);
        Ok(Candidate { readings: LastReadings::of(twin), route, sensor_id, ..Candidate::heard(request) })
    }

    /// Registers `devices` and returns those that the cluster accepted.
    async fn register(&self, devices: Vec<Device>) -> Result<Vec<(DeviceName, Device)>, ApiError> {
        let mut registered = Vec::new();
        let registrations = match through_outages(|| self.client.register(devices.clone())).await {
            // A node is short of memory. The connector goes on, since its other devices must still get their orders.
            Err(error) if error.reason() == Some(ErrorReason::Limit) => {
                for name in devices.iter().filter_map(|device| device.name.parse::<DeviceName>().ok()) {
                    let refusal = format!("{} cannot be registered: {error}", name.short());
                    self.entries().refuse(name, refusal);
                }
                Vec::new()
            }
            registrations => registrations?,
        };
        for (registration, device) in registrations.into_iter().zip(devices) {
            let Ok(name) = registration.name.parse::<DeviceName>() else { continue };
            if registration.error.is_empty() {
                registered.push((name, device));
            } else if !registration.moved_to.is_empty() {
                let refusal = format!(
                    "{} has moved to {}, which is unavailable, retired or outside of this connector's role",
                    name.short(),
                    short(&registration.moved_to)
                );
                self.entries().refuse(name, refusal);
            } else {
                let refusal = registration_refusal(&name.short(), &device.kind, &registration.error);
                self.entries().refuse(name, refusal);
            }
        }
        Ok(registered)
    }
}

/// Says why the cluster may have refused to register a device, and what to do about it.
fn registration_refusal(name: &str, kind: &str, error: &str) -> String {
    format!(
        "{name} cannot be registered: {error}. If the role `gateway` lacks the kind `{kind}`, run `kvarter edge enrol` \
         again, or `kvarter role grant`. If it exists, its label `{CONNECTOR_LABEL}` may name another connector"
    )
}

impl Entries {
    /// Returns the devices that must be looked up in the cluster, each with its registration if the connector may
    /// register it.
    fn unknown(
        &mut self,
        seen: &[(&DeviceName, &Observation)],
        naming: &Naming,
    ) -> BTreeMap<DeviceName, Option<Device>> {
        if self.absent_since.elapsed() > ABSENCE_AGE_MAX {
            self.absent = HashMap::new();
            self.absent_since = Instant::now();
        }
        let mut unknown = BTreeMap::new();
        for (name, observation) in seen.iter().filter(|(name, _)| !self.members.contains_key(name)) {
            if self.members.len() + unknown.len() >= CONNECTOR_DEVICES_MAX {
                break;
            }
            match (self.absent.get(name), naming.registration(name, observation).ok()) {
                (None | Some(None), Some((device, _))) => drop(unknown.insert((*name).clone(), Some(device))),
                (None, None) => drop(unknown.entry((*name).clone()).or_default()),
                (Some(_), _) => {}
            }
        }
        unknown
    }

    /// Records that these devices are not registered, and returns the registrations to make for them. A registration is
    /// left out if it would exceed the number of districts in which a connector may register devices.
    fn note_missing(&mut self, missing: BTreeMap<DeviceName, Option<Device>>) -> Vec<Device> {
        let mut devices = Vec::new();
        for (name, registration) in missing {
            let districts = &mut self.districts_registered_in;
            let has_capacity = districts.len() < CONNECTOR_DISTRICTS_MAX || districts.contains(name.district());
            match registration {
                Some(device) if has_capacity => {
                    districts.insert(name.district().to_owned());
                    devices.push(device);
                }
                Some(_) => {
                    let refusal = format!(
                        "the connector has registered devices in {CONNECTOR_DISTRICTS_MAX} districts, which is its \
                         limit"
                    );
                    self.refuse(name, refusal);
                }
                None => drop(self.absent.insert(name, None)),
            }
        }
        devices
    }
}

#[cfg(test)]
mod tests {
    use super::registration_refusal;

    #[test]
    fn a_refused_registration_names_the_kind_and_the_command_that_grants_it() {
        let refusal = registration_refusal("transit/bus-line-2a", "bus_line", "not allowed");
        assert!(refusal.contains("lacks the kind `bus_line`, run `kvarter edge enrol`"), "{refusal}");
    }
}
