//! Finds the devices that a connector serves only because of a role that `edge.toml` does not ask for.
//!
//! A connector keeps its rights to a bound device in any district. For a device that has moved without a binding, a
//! person grants it a role in the new district. Revoking that role would cut the device off.

use kvarter_api::v1::{Device, Twin};
use kvarter_conventions::last_part;

use crate::plan::Right;

/// The devices to which no client has rights through a binding, although a connector may serve them.
#[derive(Default)]
pub struct UnboundDevices(pub Vec<Twin>);

impl UnboundDevices {
    /// Keeps `twin` if it may need a role. A binding has no client before its connector has run, and while that runs as
    /// an admin.
    pub(crate) fn add(&mut self, twin: Twin) {
        if twin.binding.as_ref().map_or(!twin.former_names.is_empty(), |binding| binding.client.is_empty()) {
            self.0.push(twin);
        }
    }

    /// Returns the devices that the connector with this `name` would lose if it had only the `kept` rights, and not `revoked`.
    pub fn cut_off(&self, name: &str, revoked: &Right, kept: &[Right]) -> Vec<&Device> {
        let is_kept = |name: &str, device: &Device| kept.iter().any(|right| right.reports_for(name, device));
        let mut devices = Vec::new();
        for twin in &self.0 {
            let Some(device) = &twin.device else { continue };
            let is_served = match &twin.binding {
                Some(binding) => binding.client.is_empty() && last_part(&binding.connector) == name,
                // Not every connector stores a route, so a device without one may be anybody's.
                None => {
                    device.route.as_ref().is_none_or(|route| route.gateway == name)
                        && twin.former_names.iter().any(|former| is_kept(&former.name, device))
                }
            };
            if is_served && revoked.reports_for(&device.name, device) && !is_kept(&device.name, device) {
                devices.push(device);
            }
        }
        devices
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use kvarter_api::DeviceName;
    use kvarter_api::v1::{ConnectorBinding, FormerName, Route};

    use super::*;
    use crate::plan::test_harness::right;

    /// The device `bin`, which has moved from one district to another.
    pub(crate) fn moved(from: &str, to: &str) -> Twin {
        let name = |district: &str| DeviceName::in_full(&format!("{district}/bin"));
        Twin {
            device: Some(Device { name: name(to), ..Device::default() }),
            former_names: vec![FormerName { name: name(from), ..FormerName::default() }],
            ..Twin::default()
        }
    }

    /// Whether the connector `bins` of the district `north` needs its role in `quay` for `twin`.
    fn needs_role(twin: Twin) -> bool {
        let devices = UnboundDevices(vec![twin]);
        !devices.cut_off("bins", &right("gateway", &["quay"]), &[right("gateway", &["north"])]).is_empty()
    }

    #[test]
    fn a_role_is_needed_for_the_devices_that_have_moved_into_its_scope_from_the_connectors_own() {
        assert!(needs_role(moved("north", "quay")));
        assert!(!needs_role(moved("park", "quay")));
        assert!(!needs_role(moved("north", "park")));
    }

    #[test]
    fn a_device_with_the_route_of_another_connector_needs_no_role() {
        let routed = |gateway: &str| {
            let mut twin = moved("north", "quay");
            twin.device.as_mut().unwrap().route = Some(Route { gateway: gateway.to_owned(), ..Route::default() });
            twin
        };
        assert_eq!(["bins", "lamps"].map(routed).map(needs_role), [true, false]);
    }

    #[test]
    fn a_bound_device_needs_a_role_only_until_its_binding_has_a_client() {
        let bound = |connector: &str, client: &str| {
            let connector = DeviceName::in_full(connector);
            let binding = ConnectorBinding { connector, client: client.to_owned(), ..ConnectorBinding::default() };
            Twin { binding: Some(Box::new(binding)), ..moved("north", "quay") }
        };
        assert!(!needs_role(bound("north/bins", "client:edge-bins")));
        assert!(needs_role(bound("north/bins", "")));
        assert!(!needs_role(bound("north/lamps", "")));
    }
}
