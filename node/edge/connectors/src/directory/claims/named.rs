//! Binds devices that the connector has found by their names, as those in a file. It registers none.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use kvarter_api::v1::{BindingState, DeviceAddress};
use kvarter_api::{ApiError, DeviceName};
use kvarter_kit::through_outages;

use crate::directory::{DEVICES_PER_CALL, Directory};
use crate::observation::Refusal;

impl Directory<'_> {
    /// Binds those of the devices that are unbound. Returns the ones for which the connector may not report, each with
    /// the reason. As with other connectors, a device that another gateway serves too stays unbound, and gets its values.
    pub(crate) async fn claim_named(&self, names: &[DeviceName]) -> Result<BTreeMap<DeviceName, Refusal>, ApiError> {
        let request = |name: &DeviceName| DeviceAddress { device: name.to_string(), ..DeviceAddress::default() };
        let mut refusals = BTreeMap::new();
        for names in names.chunks(DEVICES_PER_CALL) {
            let requests: Vec<_> = names.iter().map(request).collect();
            let outcomes = through_outages(|| self.send_claims(&requests)).await?;
            for (name, outcome) in names.iter().zip(outcomes) {
                if !matches!(outcome.state(), BindingState::Done | BindingState::Contested) {
                    refusals.insert(name.clone(), outcome.error);
                }
            }
        }
        Ok(refusals)
    }

    /// Has devices that [`Directory::claim_named`] has bound attached to the gateway session, within a few seconds.
    pub(crate) fn attach_claimed(&self, names: &[DeviceName]) {
        if names.iter().any(|name| !self.is_member(name)) {
            self.needs_listing.store(true, Ordering::Relaxed);
        }
    }
}
