//! Chooses the node for a call: the last known leader of the district's shard, otherwise any.

use std::sync::{Arc, PoisonError};

use tonic::metadata::MetadataMap;

use super::Client;
use crate::LEADER_KEY;
use crate::endpoints::EndpointId;
use crate::error::ApiError;

impl Client {
    /// The node to call for `district`; `None`: the call is not about a single district.
    pub(super) fn choose(&self, district: Option<&str>) -> EndpointId {
        let routed = district.filter(|_| self.config().routes_to_leaders).and_then(|district| {
            let id = self.routes().find(district)?;
            self.endpoints().is_fit(id).then_some(id)
        });
        routed.unwrap_or_else(|| self.endpoints().pick())
    }

    /// Remembers the leader for `district` from the metadata of a response by `id`.
    pub(super) fn learn(&self, district: Option<&str>, id: EndpointId, metadata: &MetadataMap) {
        let Some(district) = district.filter(|_| self.config().routes_to_leaders) else { return };
        let leader = metadata.get(LEADER_KEY).map(|address| address.to_str().unwrap_or_default());
        let route = match leader {
            None => Some(id),
            Some(address) => self.named(address),
        };
        if let Some(route) = route {
            self.routes().remember(district, route);
        }
    }

    /// Avoids `id` for a while, and forgets that it leads any district until a response names it again. It may be gone,
    /// and calls to an unused address wait for long.
    pub(crate) fn leave(&self, id: EndpointId) {
        self.endpoints().failed(id);
        self.routes().forget_node(id);
    }

    /// The node at `address`, which another one named as leader, if it can be called now. A new one must first pass a
    /// test connection.
    pub(crate) fn fit_leader(&self, address: &str) -> Option<EndpointId> {
        let leader = self.named(address).filter(|_| self.config().routes_to_leaders)?;
        self.endpoints().is_fit(leader).then_some(leader)
    }

    /// Forgets the leader for `district` if the error may be caused by the node.
    pub(super) fn unlearn(&self, district: Option<&str>, error: &ApiError) {
        if let Some(district) = district.filter(|_| error.is_about_node()) {
            self.routes().forget(district);
        }
    }

    /// The node at `address`. Starts a test connection to a new one: no call waits for an address that cannot be
    /// reached from here.
    pub(super) fn named(&self, address: &str) -> Option<EndpointId> {
        let named = self.endpoints().named(address, self.config())?;
        if named.is_to_probe {
            let shared = Arc::downgrade(&self.shared);
            let mut probes = self.shared.probes.lock().unwrap_or_else(PoisonError::into_inner);
            while probes.try_join_next().is_some() {}
            probes.spawn(async move {
                if let Some(shared) = shared.upgrade() {
                    let reached = shared.endpoints.dial(named.id).await;
                    shared.endpoints.probed(named.id, reached.is_ok());
                }
            });
        }
        Some(named.id)
    }

    fn routes(&self) -> std::sync::MutexGuard<'_, crate::routes::Routes> {
        self.shared.routes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
