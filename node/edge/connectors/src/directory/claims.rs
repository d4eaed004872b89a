//! Keeps a connector's devices in step with their bindings: it binds those that have none, attaches those that a person
//! has given to it, and gives up those that it has lost. [`named`] binds the devices that a file names.

mod named;

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::{BindingOutcome, BindingState, DeviceAddress, Twin};
use kvarter_api::{ApiError, DeviceName};
use kvarter_kit::through_outages;

use super::{Candidate, Directory};
use crate::bindings::Ownership;
use crate::bindings::watch::BoundTwin;
use crate::naming::{Naming, is_steerable};
use crate::observation::Address;

/// Pause before the connector confirms that it has stopped. In this time a write that was under way reaches its device, and
/// the connector's copies on other servers notice the loss too.
const LAST_WRITE_TIME: Duration = Duration::from_secs(1);

impl Directory<'_> {
    /// Binds the `candidates`. One that belongs to another connector is removed. One that another gateway serves too stays
    /// unbound, so that neither of them loses it before a person has decided.
    pub(super) async fn claim(
        &self,
        candidates: &mut BTreeMap<DeviceName, Candidate>,
        naming: &mut Naming,
    ) -> Result<(), ApiError> {
        let requests: Vec<_> = candidates.values().map(|candidate| candidate.request.clone()).collect();
        let outcomes = through_outages(|| self.send_claims(&requests)).await?;
        let mut outcomes = outcomes.into_iter();
        candidates.retain(|name, candidate| {
            let outcome = outcomes.next().unwrap_or_default();
            let result = match outcome.state() {
                BindingState::Done => {
                    candidate.route = None;
                    naming.note_binding(name, &candidate.request)
                }
                BindingState::Contested => Ok(()),
                _ => Err(outcome.error),
            };
            result.map_err(|refusal| self.refuse(name.clone(), refusal)).is_ok()
        });
        Ok(())
    }

    async fn send_claims(&self, requests: &[DeviceAddress]) -> Result<Vec<BindingOutcome>, ApiError> {
        self.client
            .claim_devices(&self.owner.connector, self.owner.protocol, self.owner.expected_delay_s, requests)
            .await
    }

    /// Takes a complete listing of the devices whose bindings name this connector.
    pub(crate) async fn follow_listing(&self, listed: Vec<BoundTwin>, naming: &mut Naming) -> Result<(), ApiError> {
        naming.bindings.clear();
        naming.answers.clear();
        self.claim_own_twin().await?;
        self.follow(listed, naming).await?;
        self.bind_unbound(naming).await.map(drop)
    }

    /// Binds the connector's own twin, so that the connector keeps it after a move, and people can give devices to its client.
    async fn claim_own_twin(&self) -> Result<(), ApiError> {
        let name = std::slice::from_ref(self.health.twin());
        let twins = through_outages(|| self.client.twins_following(name)).await?;
        let is_claimed = |twin: &Twin| {
            twin.binding.as_ref().is_some_and(|it| it.client == self.owner.client && it.protocol == self.owner.protocol)
        };
        let devices = twins.into_values().filter(|twin| !is_claimed(twin)).filter_map(|twin| twin.device);
        let requests: Vec<_> =
            devices.map(|device| DeviceAddress { device: device.name, ..Default::default() }).collect();
        through_outages(|| self.send_claims(&requests)).await.map(drop)
    }

    /// Tries again to bind the attached devices that have no binding. Returns those that other gateways serve too.
    pub(crate) async fn bind_unbound(&self, naming: &mut Naming) -> Result<Vec<DeviceName>, ApiError> {
        let unbound: Vec<_> =
            self.entries().members.keys().filter(|name| !naming.bindings.contains(name)).cloned().collect();
        self.reread(&unbound, naming).await
    }

    /// Reads the twins of attached devices, and follows their bindings or makes them. Returns those that stay unbound. A
    /// retired device stays attached, so that it still gets its release.
    pub(crate) async fn reread(&self, names: &[DeviceName], naming: &mut Naming) -> Result<Vec<DeviceName>, ApiError> {
        let mut bound = Vec::new();
        let mut unbound = BTreeMap::new();
        for (name, twin) in through_outages(|| self.client.twins_following_all(names)).await? {
            match BoundTwin::of(&twin) {
                Some(twin) => {
                    // Another of these devices may have got this one's address.
                    naming.bindings.remove(&name);
                    bound.push(twin);
                }
                None => unbound.extend(self.attached_candidate(&name, &twin, naming).map(|it| (name, it))),
            }
        }
        self.follow(bound, naming).await?;
        self.claim(&mut unbound, naming).await?;
        Ok(unbound.into_keys().filter(|name| !naming.bindings.contains(name)).collect())
    }

    fn attached_candidate(&self, name: &DeviceName, twin: &Twin, naming: &Naming) -> Option<Candidate> {
        let request = naming.binding_request(name, twin.device.as_ref()?, &self.contact(name)?.address);
        Some(Candidate::heard(request))
    }

    async fn follow(&self, mut twins: Vec<BoundTwin>, naming: &mut Naming) -> Result<(), ApiError> {
        // If a person has given one sender to two devices, the one that is served already keeps it.
        twins.sort_by_cached_key(|twin| {
            (self.member_name(&twin.names).is_none(), !twin.is_connected, !twin.has_reported)
        });
        let mut new = BTreeMap::new();
        let mut lost = Vec::new();
        for twin in twins {
            let name = self.member_name(&twin.names).unwrap_or_else(|| twin.name().clone());
            let ownership = self.owner.ownership(&twin.binding);
            if ownership == Ownership::Own {
                new.extend(self.follow_own(&name, twin, naming).map(|candidate| (name, candidate)));
                continue;
            }
            self.give_up(&name);
            naming.bindings.remove(&name);
            if ownership == Ownership::Lost {
                lost.push(twin.device.name);
            }
        }
        if !lost.is_empty() {
            tokio::time::sleep(LAST_WRITE_TIME).await;
            through_outages(|| self.client.yield_devices(&self.owner.connector, &lost)).await?;
        }
        self.adopt(new, naming).await
    }

    /// Takes the address of one of the connector's own devices from its binding. Returns the device if it has to be attached.
    fn follow_own(&self, name: &DeviceName, twin: BoundTwin, naming: &mut Naming) -> Option<Candidate> {
        let request = naming.completed_request(&twin);
        let noted = naming.kind_refusal(&twin.device).map_or_else(|| naming.note_binding(name, &request), Err);
        if let Err(refusal) = noted {
            self.health.keep_refusal(&name.short(), &refusal);
            self.give_up(name);
            return None;
        }
        naming.bindings.note_address_time(name, &twin);
        // Without an address the device gets no new session. A present one goes on, so that the device gets its release.
        if request.address.is_empty() && !naming.is_polled {
            return None;
        }
        let mut is_address_confirmed = twin.has_reported && request.address == twin.binding.address;
        let present = self.entries().members.get(name).map(|member| member.address.clone());
        if let Some(present) = present {
            let bound = naming.bound_address(name, &twin.device, &request);
            let has_level = |level: &String| {
                twin.binding.address_parts.get(level).is_none_or(|value| present.part(level) == Some(value))
            };
            let is_plant = self.kind_of(name).is_some_and(|kind| is_steerable(&kind));
            let keeps_levels = !is_plant || naming.levels.iter().all(has_level);
            if keeps_levels && naming.key(&present.id) == naming.key(&bound.id) {
                if twin.binding.address.is_empty() && !naming.is_polled {
                    self.entries().unrouted.insert(name.clone(), present);
                }
                return None;
            }
            // The cluster sends the holds again to a device that is attached anew, so they reach the new address.
            self.forget(name);
            self.gateway.remove(name);
            is_address_confirmed = false;
        }
        let candidate = Candidate {
            readings: twin.readings,
            request,
            is_address_confirmed,
            route: None,
            sensor_id: twin.sensor_id,
        };
        (!(self.skips_connected && twin.is_connected)).then_some(candidate)
    }

    /// Returns the name under which a device with these `names` is attached, if it is.
    pub(crate) fn member_name(&self, names: &[DeviceName]) -> Option<DeviceName> {
        names.iter().rev().find(|name| self.is_member(name)).cloned()
    }

    /// Stops serving those of the `listed` devices that are not this connector's own any more.
    pub(crate) fn give_up_others(&self, listed: &[BoundTwin]) {
        let others = listed.iter().filter(|twin| self.owner.ownership(&twin.binding) != Ownership::Own);
        others.flat_map(|twin| &twin.names).for_each(|name| self.give_up(name));
    }

    /// Stops serving a device that belongs to another connector now. The device is not handed back, since its holds
    /// continue there.
    pub(crate) fn give_up(&self, name: &DeviceName) {
        if self.contact(name).is_some() {
            self.forget(name);
            self.gateway.remove(name);
            self.entries().lost.insert(name.clone());
            self.losses.notify_waiters();
            self.health.note(format_args!("stops serving {}, whose binding has changed", name.short()));
        }
    }

    /// Whether nothing more may be written to the device, not even a release.
    pub(crate) fn has_lost(&self, name: &DeviceName) -> bool {
        self.entries().lost.contains(name)
    }

    /// Waits until [`Directory::has_lost`] is true.
    pub(crate) async fn loss_of(&self, name: &DeviceName) {
        loop {
            let loss = self.losses.notified();
            if self.has_lost(name) {
                return;
            }
            loss.await;
        }
    }

    /// Lets the connector serve a lost device again, because it has no binding any more.
    pub(crate) fn forget_loss(&self, name: &DeviceName) {
        self.entries().lost.remove(name);
    }

    /// Stores new addresses of bound devices. Returns each device's error, which is empty on success.
    pub(super) async fn store_bound_addresses(
        &self,
        addresses: &BTreeMap<DeviceName, Address>,
        naming: &Naming,
    ) -> Result<BTreeMap<DeviceName, String>, ApiError> {
        let names: Vec<_> = addresses.keys().filter(|name| naming.bindings.contains(name)).cloned().collect();
        let mut requests = BTreeMap::new();
        for (name, twin) in self.client.twins_following(&names).await? {
            let Some(mut bound) = BoundTwin::of(&twin) else { continue };
            let address = &addresses[&name];
            if self.readdress(&name, address, &twin).is_some() {
                bound.binding.address_parts = address.parts.iter().cloned().collect();
                bound.binding.address.clone_from(&address.id);
                requests
                    .insert(name, DeviceAddress { address: address.id.clone(), ..naming.completed_request(&bound) });
            }
        }
        let (names, requests): (Vec<_>, Vec<_>) = requests.into_iter().unzip();
        let outcomes = self.send_claims(&requests).await?;
        Ok(names.into_iter().zip(outcomes.into_iter().map(|outcome| outcome.error)).collect())
    }
}
