//! A moved twin has several names, but connectors serve an unbound one under only one of them. Start at [`known_as`].
//!
//! Without this rule, two senders with the same id in different districts would share a twin after the districts are
//! merged, and both would get its orders.

use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, Twin};
use kvarter_conventions::KNOWN_AS_LABEL;

use super::CONNECTOR_LABEL;
use crate::kinds::connector::text;

/// The member of the JSON in `route.address` that has the short name under which a connector serves a moved twin. It is
/// absent if the connector uses the twin's first name.
pub const LATER_NAME: &str = "later_name";

/// Returns the name under which connectors serve the twin. If it moved before any connector served it, that is its
/// current name. A label can select another of its names.
pub fn known_as(twin: &Twin) -> Option<DeviceName> {
    let default = served_as(twin).or_else(|| twin.names().last())?;
    if twin.binding.is_some() {
        return Some(default);
    }
    let Some(chosen) = twin.device.as_ref()?.labels.get(KNOWN_AS_LABEL) else { return Some(default) };
    let is_chosen = |name: &DeviceName| name.short() == *chosen || name.district() == chosen;
    if is_chosen(&default) { Some(default) } else { twin.names().find(is_chosen).or(Some(default)) }
}

/// Returns the name under which a connector last attached the twin, or `None` if the twin has moved and was never
/// attached. Before attaching a twin under any name but its original one, a connector stores that name in the device's
/// `route` field. A bound twin has no route, and counts as served under its first name in its connector's district.
pub fn served_as(twin: &Twin) -> Option<DeviceName> {
    if let Some(connector) = twin.binding.as_ref().and_then(|binding| binding.connector.parse::<DeviceName>().ok()) {
        return twin.names().find(|name| name.district() == connector.district()).or_else(|| twin.names().last());
    }
    let first = twin.names().next();
    if twin.former_names.is_empty() {
        return first;
    }
    let device = twin.device.as_ref()?;
    let was_attached = twin.connectivity.is_some_and(|connectivity| connectivity.change_time.is_some());
    if device.route.is_none() && !was_attached {
        return None;
    }
    let stored = later_name(device);
    twin.names().find(|name| Some(name.short()) == stored).or(first)
}

/// Returns which of a moved twin's names a connector uses if it serves `district`, or the whole city if that is `None`.
/// The connector may still be forbidden to attach the twin under that name.
pub fn name_for(twin: &Twin, district: Option<&str>) -> Option<DeviceName> {
    let is_local = |name: &DeviceName| district.is_none_or(|district| name.district() == district);
    known_as(twin).filter(is_local).or_else(|| twin.names().filter(is_local).last())
}

/// Returns why no connector may attach the twin as `name`, if there is a reason.
pub fn attach_refusal(name: &DeviceName, twin: &Twin) -> Option<String> {
    let present = twin.names().last()?.short();
    let known = known_as(twin)?;
    if known != *name {
        let moved = if known.short() == present { name.short() } else { present };
        return Some(text::known_by_other_name(moved, known.short(), name.short()));
    }
    let served = served_as(twin)?;
    (served != *name && twin.is_connected()).then(|| text::served_by_other_name(present, served.short()))
}

/// Returns whether the device was registered by a connector, and is still served under its original name and not under
/// one that it got by a move.
pub fn is_named_by_source(device: &Device) -> bool {
    device.labels.contains_key(CONNECTOR_LABEL) && later_name(device).is_none()
}

fn later_name(device: &Device) -> Option<String> {
    let route: serde_json::Value = serde_json::from_str(&device.route.as_ref()?.address).ok()?;
    route[LATER_NAME].as_str().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Connectivity, FormerName, Route};

    use super::*;

    /// Builds a twin that has moved twice. `connected` is `None` if no gateway has ever attached it.
    fn moved(labels: &[(&str, &str)], connected: Option<bool>) -> Twin {
        let former = |name: &str| FormerName { name: DeviceName::in_full(name), ..FormerName::default() };
        let labels = labels.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let change_time = Some(std::time::UNIX_EPOCH.into());
        Twin {
            device: Some(Device { name: DeviceName::in_full("quay/pump-1"), labels, ..Device::default() }),
            former_names: vec![former("north/pump"), former("quay/north-pump")],
            connectivity: connected.map(|connected| Connectivity { connected, change_time, ..Connectivity::default() }),
            ..Twin::default()
        }
    }

    fn admitted(twin: &Twin) -> Vec<String> {
        twin.names().filter(|name| attach_refusal(name, twin).is_none()).map(|name| name.short()).collect()
    }

    #[test]
    fn a_served_twin_keeps_its_first_name_also_while_its_connector_is_down() {
        assert_eq!(admitted(&moved(&[], Some(true))), ["north/pump"]);
        assert_eq!(admitted(&moved(&[], Some(false))), ["north/pump"]);
    }

    #[test]
    fn a_twin_that_was_never_served_is_known_by_its_current_name_until_a_route_names_another() {
        let twin = moved(&[], None);
        assert_eq!(admitted(&twin), ["quay/pump-1"]);
        for name in twin.names() {
            let address = serde_json::json!({ LATER_NAME: name.short() }).to_string();
            let route = Some(Route { gateway: "pumps".to_owned(), address });
            let device = twin.device.clone().map(|device| Device { route, ..device });
            assert_eq!(admitted(&Twin { device, ..twin.clone() }), [name.short()]);
        }
    }

    #[test]
    fn a_label_chooses_another_name_once_the_old_connector_has_detached_the_twin() {
        let admitted = |label, connected| admitted(&moved(&[(KNOWN_AS_LABEL, label)], Some(connected)));
        assert!(admitted("quay/pump-1", true).is_empty());
        assert_eq!(admitted("quay/pump-1", false), ["quay/pump-1"]);
        assert_eq!(admitted("quay", false), ["quay/north-pump"]);
        assert_eq!(admitted("park", false), ["north/pump"]);
    }
}
