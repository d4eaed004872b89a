//! A moved twin has several names, but connectors serve it under only one of them. Start at [`known_as`].
//!
//! Without this rule, two senders with the same id in different districts would share a twin after the districts are
//! merged, and both would get its orders.

use std::collections::BTreeSet;

use anyhow::{bail, ensure};
use kvarter_api::v1::{Twin, TwinFilter, Value};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_conventions::KNOWN_AS_LABEL;
use kvarter_kit::through_outages;
use kvarter_records::kinds::connector::{self, text};

use super::{later_name, originates_in, with_source};
use crate::health;
use crate::listing::list;
use crate::naming::Naming;
use crate::observation::Refusal;

/// Returns the name under which connectors serve the twin. If it moved before any connector served it, that is its
/// current name. A label can select another of its names.
pub(crate) fn known_as(twin: &Twin) -> Option<DeviceName> {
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
pub(crate) fn served_as(twin: &Twin) -> Option<DeviceName> {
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
pub(crate) fn name_for(twin: &Twin, district: Option<&str>) -> Option<DeviceName> {
    let is_local = |name: &DeviceName| district.is_none_or(|district| name.district() == district);
    known_as(twin).filter(is_local).or_else(|| twin.names().filter(is_local).last())
}

/// Returns why no connector may attach the twin as `name`, if there is a reason.
pub(crate) fn attach_refusal(name: &DeviceName, twin: &Twin) -> Option<Refusal> {
    let present = twin.names().last()?.short();
    let known = known_as(twin)?;
    if known != *name {
        let moved = if known.short() == present { name.short() } else { present };
        return Some(text::known_by_other_name(moved, known.short(), name.short()));
    }
    let served = served_as(twin)?;
    (served != *name && twin.is_connected()).then(|| text::served_by_other_name(present, served.short()))
}

/// A device that has moved into the connector's district, but that connectors still serve under its name in the
/// district `home`.
struct Arrival {
    home: String,
    /// Whether the device is disconnected, and belongs to a connector with the same name as this one.
    awaits_namesake: bool,
}

impl Naming {
    /// Fails if this connector's devices were moved to another district, and someone seems to have changed its
    /// `--district` to follow them. If devices in the new district already have the same ids, they would then get the
    /// readings of the moved devices.
    pub(crate) async fn check_district(
        &self,
        client: &Client,
        own_twin: &DeviceName,
        source: &str,
    ) -> anyhow::Result<()> {
        let Some(district) = self.only_district() else { return Ok(()) };
        let own = through_outages(|| client.twins_following(std::slice::from_ref(own_twin))).await?;
        let own = own.get(own_twin).filter(|twin| originates_in(twin, district));
        if own.is_some_and(|twin| has_source(twin, source)) {
            return Ok(());
        }
        let arrivals = list(client, Some(district), TwinFilter::default(), |twin| self.arrival(twin, district)).await?;
        let homes: BTreeSet<_> = arrivals.iter().map(|(_, arrival)| arrival.home.as_str()).collect();
        for &home in &homes {
            if let Some(old) = self.predecessor(client, home, source).await? {
                bail!(
                    "devices have moved from {home} to {district}, and this connector has the source of \
                     theirs, {}. If it has the same senders, keep `--district {home}`: a connector follows moved \
                     devices. If its senders have the ids of {district}, it needs a --name of its own, and the old \
                     connector must be running or retired",
                    old.short()
                );
            }
        }
        ensure!(
            homes.is_empty() || !own.is_some_and(Twin::is_connected),
            "{} runs with another source. If this source has the devices that moved to {district}, keep their old \
             --district, or they get the orders of other devices. A further connector needs a --name of its own",
            own_twin.short()
        );
        // Also check the devices themselves, because the old connector's twin may have been retired.
        if let Some((device, Arrival { home, .. })) = arrivals.iter().find(|(_, arrival)| arrival.awaits_namesake) {
            bail!(
                "{} has moved from {home}, and waits for a connector with this name. If this source has that device, \
                 keep `--district {home}`. Otherwise first start its connector with the source that it had, or \
                 retire the device",
                device.short()
            );
        }
        Ok(())
    }

    fn arrival(&self, twin: &Twin, district: &str) -> Option<Arrival> {
        let home = known_as(twin)?.district().to_owned();
        let has_arrived = home != district && twin.names().last()?.district() == district;
        let awaits_namesake = !twin.is_connected() && self.is_own(twin.device.as_ref()?);
        has_arrived.then_some(Arrival { home, awaits_namesake })
    }

    /// Returns the current twin name of a connector that this one seems to replace: one that was created in the
    /// district `home` and reads from the same `source`.
    async fn predecessor(&self, client: &Client, home: &str, source: &str) -> Result<Option<DeviceName>, ApiError> {
        let replaced = |twin: &Twin| {
            let device = twin.device.as_ref().filter(|device| device.kind == health::KIND)?;
            // A running connector with our name also counts, because a rolling update starts the successor first.
            let is_replaced = !twin.is_connected() || self.is_own(device);
            if is_replaced && originates_in(twin, home) { twin.names().last() } else { None }
        };
        let mut connectors = list(client, Some(home), with_source(source), replaced).await?;
        Ok(connectors.pop().map(|(_, name)| name))
    }
}

fn has_source(twin: &Twin, source: &str) -> bool {
    twin.value(connector::SOURCE.key.name).and_then(Value::text) == Some(source)
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Connectivity, FormerName};

    use super::*;
    use crate::naming::tests::{naming, pump};
    use crate::observation::Address;

    /// Builds a twin that has moved twice. `connected` is `None` if no gateway has ever attached it.
    fn moved(labels: &[(&str, &str)], connected: Option<bool>) -> Twin {
        let former = |name: &str| FormerName { name: DeviceName::in_full(name), ..FormerName::default() };
        let change_time = Some(std::time::UNIX_EPOCH.into());
        Twin {
            device: Some(pump(labels)),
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
            let device = naming("pumps", None).with_route(&name, &twin, &Address::default());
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
