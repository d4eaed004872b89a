//! Stores the addresses of unbound devices as routes in their twins, so that a restarted connector finds them.

use std::collections::BTreeMap;

use kvarter_api::v1::{Device, Twin};
use kvarter_api::{ApiError, DeviceName};
use kvarter_kit::through_outages;

use super::moves;
use crate::directory::{Candidate, Directory};
use crate::naming::Naming;
use crate::observation::Address;

impl Directory<'_> {
    /// Marks devices as served by this connector, by storing each candidate's `route` in its twin.
    /// Candidates without one are skipped. A candidate is removed from the map if storing its address
    /// fails.
    pub(crate) async fn store_first_routes(
        &self,
        candidates: &mut BTreeMap<DeviceName, Candidate>,
        naming: &Naming,
    ) -> Result<(), ApiError> {
        let claims = candidates.iter().filter(|(_, candidate)| candidate.route.is_some());
        let names: Vec<_> = claims.map(|(name, _)| name.clone()).collect();
        let routed = |name: &DeviceName, twin: &Twin| {
            let address = candidates.get(name)?.route.as_ref()?;
            naming.with_route(name, twin, address).filter(|_| moves::attach_refusal(name, twin).is_none())
        };
        let errors = through_outages(|| self.rewrite(&names, routed)).await?;
        for name in names {
            let error = errors.get(&name).map_or("the twin has changed meanwhile", String::as_str);
            if !error.is_empty() {
                candidates.remove(&name);
                self.refuse(name, format!("its route cannot be stored: {error}"));
            }
        }
        Ok(())
    }

    /// Reads these twins, and registers each again as changed by `edit`. Returns each registration's error, empty on
    /// success. After an outage, retry the whole call: a registration built from an old read would undo what people
    /// have changed since.
    async fn rewrite(
        &self,
        names: &[DeviceName],
        edit: impl Fn(&DeviceName, &Twin) -> Option<Device>,
    ) -> Result<BTreeMap<DeviceName, String>, ApiError> {
        if names.is_empty() {
            return Ok(BTreeMap::new());
        }
        let twins = through_outages(|| self.client.twins_following(names)).await?;
        let edited = twins.iter().filter_map(|(name, twin)| Some((name.clone(), edit(name, twin)?)));
        let (names, devices): (Vec<_>, Vec<_>) = edited.unzip();
        let errors = self.client.register(devices).await?.into_iter().map(|outcome| outcome.error);
        Ok(names.into_iter().zip(errors).collect())
    }

    /// Stores new addresses of attached devices. Returns each device's error, which is empty on success.
    pub(crate) async fn store_routes(
        &self,
        addresses: &BTreeMap<DeviceName, Address>,
        naming: &Naming,
    ) -> Result<BTreeMap<DeviceName, String>, ApiError> {
        let names: Vec<_> = addresses.keys().filter(|name| !naming.bindings.contains(name)).cloned().collect();
        let routed = |name: &DeviceName, twin: &Twin| {
            let address = addresses.get(name)?;
            self.readdress(name, address, twin)?;
            naming.with_route(name, twin, address)
        };
        self.rewrite(&names, routed).await
    }
}
