//! Limits which connectors may bind a plant by themselves.
//!
//! A connector finds unbound devices by their labels, routes, address properties and sensor ids. A caller that writes those
//! thereby chooses equipment behind that connector. So the twin remembers the connectors to which all of these authors
//! could have bound it, and a claim by any other is refused. A person with the right to that connector can still bind it.

use kvarter_access::Rights;
use kvarter_conventions::district_of_short;

use super::handover::check_old_address;
use crate::message::{self, Claimants, Failure, FailureReason, fact::Fact, shard_reply::Reply};
use crate::twins::authorization::{ADDRESS_PROPERTIES, connector_districts};
use crate::twins::decide::Decider;
use crate::version::SAFE_DEFAULTS_VERSION;
use crate::{Class, Description, Kind, TwinRef};

impl Decider<'_> {
    /// Restricts the claimants in `description` to the connectors that its latest author, who has `rights`, may use.
    pub(in crate::twins::decide) fn restrict_claimants(
        &self,
        description: &mut Description,
        kind: &Kind,
        rights: &Rights,
    ) {
        if !kind.is_plant() || !self.catalog.knows(SAFE_DEFAULTS_VERSION) {
            return;
        }
        let Some(own) = connector_districts(rights) else { return };
        match &mut description.claimants {
            Some(claimants) => claimants.districts.retain(|district| own.contains(district)),
            None => description.claimants = Some(Box::new(Claimants { districts: own.into_iter().collect() })),
        }
    }

    /// Records that a caller with `rights` has changed an address property or the sensor of the device `name`.
    pub(in crate::twins::decide) fn note_author(&mut self, name: &str, rights: &Rights) {
        let device = self.scratch.find(name).and_then(|number| self.device_with_kind(number));
        let Some((twin, kind)) = device else { return };
        let mut description = twin.description();
        self.restrict_claimants(&mut description, kind, rights);
        if description != twin.description() {
            self.push(Fact::DeviceRegistered(message::DeviceRegistered {
                device: twin.number().0,
                name: twin.name().to_owned(),
                kind: twin.kind().to_owned(),
                class: Class::Device.to_message(),
                ..description.into()
            }));
        }
    }

    /// Decides a caller's patch, which may give the device another address.
    pub(in crate::twins::decide) fn patch_as(
        &mut self,
        patch: &message::PatchDesired,
        rights: &Rights,
    ) -> Result<Reply, Failure> {
        let names = || patch.set.iter().map(|named| &named.name).chain(&patch.clear);
        if !names().any(|name| ADDRESS_PROPERTIES.contains(&name.as_str())) {
            return self.patch_desired(patch);
        }
        let twin = self.scratch.required(&patch.name)?;
        let device = twin.number();
        if twin.binding().is_some() {
            check_old_address(twin, self.kind_of(twin)?).map_err(|text| Failure::invalid("set", text))?;
        }
        let mut reply = self.patch_desired(patch)?;
        self.note_author(&patch.name, rights);
        if let Reply::DesiredPatched(patched) = &mut reply {
            patched.version = self.version(device);
        }
        Ok(reply)
    }
}

/// Refuses to let `connector` bind a device by what somebody without the right to that connector has written.
pub(super) fn check_claimant(twin: TwinRef<'_>, connector: &str) -> Result<(), Failure> {
    let is_listed = |claimants: &Claimants| claimants.districts.iter().any(|it| it == district_of_short(connector));
    if twin.twin.identity.claimants().is_none_or(is_listed) {
        return Ok(());
    }
    let text = format!(
        "`{0}` has its labels or its address from somebody who may not use the connector `{connector}`: if it is that \
         connector's device, run `kvarter twin bind {0} --connector {connector}`",
        twin.name()
    );
    Err(Failure::new(FailureReason::Conflict, text))
}
