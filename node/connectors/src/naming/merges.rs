//! Keeps a district's connector from confusing its devices with those that have moved there. Start at `check_district`.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Device, Twin, TwinFilter};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_conventions::{last_part, short};
use kvarter_kit::through_outages;

use super::{CONNECTOR_LABEL, Naming, list, name_in, originates_in, routed_id, with_source};
use crate::health;

impl Naming {
    /// Finds the ids that moves into the district have made ambiguous. [`Naming::name`] refuses them, unless the twin
    /// with that name has this connector's route or label. Also finds the devices that it must not attach at its start.
    pub(crate) async fn check_district(&mut self, client: &Client, source: &str) -> anyhow::Result<()> {
        let Some(district) = self.only_district() else { return Ok(()) };
        let relevant = |twin: &Twin| (!twin.former_names.is_empty() || self.is_own_twin(twin)).then(|| twin.clone());
        let listed = list(client, Some(district), TwinFilter::default(), relevant).await?;
        let twins: Vec<_> = listed.into_iter().map(|(_, twin)| twin).collect();
        self.check_former_districts(client, source, district, &twins).await?;
        let mut ambiguous = self.ambiguous_names(&twins, district);
        let names: Vec<_> = ambiguous.keys().cloned().collect();
        let namesakes = through_outages(|| client.twins_following_all(&names)).await?;
        let is_assigned = |device: &Device| {
            self.is_own(device) || device.labels.get(CONNECTOR_LABEL).is_some_and(|name| name == self.connector())
        };
        ambiguous.retain(|name, _| !namesakes.get(name).and_then(|twin| twin.device.as_ref()).is_some_and(is_assigned));
        self.foreign = self.foreign_names(&twins, district);
        self.ambiguous = ambiguous;
        Ok(())
    }

    fn is_own_twin(&self, twin: &Twin) -> bool {
        twin.device.as_ref().is_some_and(|device| device.kind == health::KIND && self.is_own(device))
    }

    /// When a connector with this name first started in each district.
    fn first_starts(&self, twins: &[Twin]) -> BTreeMap<String, (i64, i32)> {
        let mut starts = BTreeMap::new();
        for twin in twins.iter().filter(|twin| self.is_own_twin(twin)) {
            let Some(name) = twin.names().next() else { continue };
            let start = named_at(twin, 0);
            let first = starts.entry(name.district().to_owned()).or_insert(start);
            *first = start.min(*first);
        }
        starts
    }

    /// A move changes nothing for a connector that served `district` before it.
    fn ambiguous_names(&self, twins: &[Twin], district: &str) -> BTreeMap<DeviceName, DeviceName> {
        let starts = self.first_starts(twins);
        let mut ambiguous = BTreeMap::new();
        for twin in twins.iter().filter(|twin| !has_arrived_after(twin, district, starts.get(district).copied())) {
            ambiguous
                .extend(names_before(twin, district).filter_map(|old| Some((namesake(twin, &old, district)?, old))));
        }
        ambiguous
    }

    /// A route has only the connector's name, which the connectors of several districts may share.
    fn foreign_names(&self, twins: &[Twin], district: &str) -> BTreeSet<DeviceName> {
        let starts = self.first_starts(twins);
        let mut foreign = BTreeSet::new();
        for twin in twins {
            let Some(first_name) = twin.names().next() else { continue };
            let routed = twin.device.as_ref().and_then(routed_id);
            let id = routed.as_deref().unwrap_or_else(|| last_part(first_name.as_str()));
            let has_id = |name: &DeviceName| name_in(Some(&name.district().to_owned()), id).as_ref() == Ok(name);
            let is_by_sensor =
                self.senders.is_sensor_of(&first_name, id) || self.senders.exchanged_id(&first_name).is_some();
            let is_named_here = twin.names().any(|name| name.district() == district && has_id(&name));
            // Its orders would go to the sender that has this id here.
            let is_named_elsewhere = !is_by_sensor && !is_named_here && twin.names().any(|name| has_id(&name));
            let has_new_id = is_named_here && !names_before(twin, district).any(|old| has_id(&old));
            let came_with_connector = has_arrived_after(twin, district, starts.get(district).copied())
                && names_before(twin, district).any(|old| starts.contains_key(old.district()));
            if is_named_elsewhere || (came_with_connector && !has_new_id) {
                foreign.insert(first_name);
            }
        }
        foreign
    }

    /// Fails if this connector has served `source` in another district, from which one of `twins` came under a new name.
    async fn check_former_districts(
        &self,
        client: &Client,
        source: &str,
        district: &str,
        twins: &[Twin],
    ) -> anyhow::Result<()> {
        let names = twins.iter().flat_map(|twin| names_before(twin, district));
        let homes: BTreeSet<_> = names.map(|name| name.district().to_owned()).collect();
        // The district's own connector may have the same name and source. Its restart must not wait for other shards.
        if homes.is_empty() || self.has_served(client, source, district).await? {
            return Ok(());
        }
        for home in homes {
            let Some(renaming) = twins.iter().find_map(|twin| self.renaming(twin, &home, district)) else { continue };
            if self.has_served(client, source, &home).await? {
                anyhow::bail!(
                    "{renaming}, so with `--district {district}` its sender would report for another twin and get that \
                     twin's orders. Keep `--district {home}`: the connector follows moved devices. If the senders have \
                     the new names as their ids, give the connector another --name"
                );
            }
        }
        Ok(())
    }

    async fn has_served(&self, client: &Client, source: &str, district: &str) -> Result<bool, ApiError> {
        let own_twin = |twin: &Twin| (self.is_own_twin(twin) && originates_in(twin, district)).then_some(());
        let own = list(client, Some(district), with_source(source), own_twin).await?;
        Ok(!own.is_empty())
    }

    /// Describes the move of a device that this connector may serve, if its id in `home` does not name it in `district`.
    fn renaming(&self, twin: &Twin, home: &str, district: &str) -> Option<String> {
        let device = twin.device.as_ref()?;
        let has_connector = device.route.is_some() || device.labels.contains_key(CONNECTOR_LABEL);
        if device.kind == health::KIND || (has_connector && !self.is_own(device)) {
            return None;
        }
        let old = names_before(twin, district).find(|name| name.district() == home)?;
        let is_renamed = namesake(twin, &old, district).is_some();
        is_renamed.then(|| format!("{} has moved to {}", old.short(), short(&device.name)))
    }
}

/// The names that the twin had before its first one in `district`.
fn names_before(twin: &Twin, district: &str) -> impl Iterator<Item = DeviceName> {
    let arrival = twin.names().position(|name| name.district() == district);
    twin.names().take(arrival.unwrap_or(0))
}

fn has_arrived_after(twin: &Twin, district: &str, start: Option<(i64, i32)>) -> bool {
    start.is_some_and(|start| start < named_at(twin, names_before(twin, district).count()))
}

/// The name to which the id in a twin's `old` name leads in `district`, unless that is a name of the same twin.
fn namesake(twin: &Twin, old: &DeviceName, district: &str) -> Option<DeviceName> {
    let namesake = DeviceName::new(district, last_part(old.as_str())).ok()?;
    twin.names().all(|name| name != namesake).then_some(namesake)
}

/// When the twin got the name at `index` of [`Twin::names`], as seconds and nanoseconds.
fn named_at(twin: &Twin, index: usize) -> (i64, i32) {
    let time = twin.former_names.get(index).map_or(twin.register_time, |former| former.begin_time);
    time.map_or((0, 0), |time| (time.seconds, time.nanos))
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::FormerName;
    use kvarter_records::kinds::connector::text;

    use super::*;
    use crate::naming::tests::{naming, pump};
    use crate::observation::{Address, Observation};

    #[test]
    fn only_a_renamed_device_of_its_own_keeps_a_connector_in_its_district() {
        let renaming = |old: &str, connector: &str| {
            let former_names = vec![FormerName { name: DeviceName::in_full(old), ..FormerName::default() }];
            let twin =
                Twin { device: Some(pump(&[(CONNECTOR_LABEL, connector)], None)), former_names, ..Twin::default() };
            naming("pumps", None).renaming(&twin, "north", "quay")
        };
        assert_eq!(renaming("north/pump-2", "pumps").as_deref(), Some("north/pump-2 has moved to quay/pump-1"));
        assert_eq!(renaming("north/pump-1", "pumps"), None);
        assert_eq!(renaming("north/pump-2", "other"), None);
        assert_eq!(renaming("quay/pump-2", "pumps"), None);
    }

    #[test]
    fn only_a_connector_that_is_newer_than_a_merge_refuses_the_id_of_a_renamed_device() {
        let twin = |device: Device, named_s: i64| {
            let mut twin = Twin { device: Some(device), ..Twin::default() };
            twin.register_time.get_or_insert_default().seconds = named_s;
            twin
        };
        let name = |id: &str, first_start_s: Option<i64>| {
            let former_names = vec![FormerName { name: DeviceName::in_full("north/pump-2"), ..FormerName::default() }];
            let mut twins = vec![Twin { former_names, ..twin(pump(&[], None), 20) }];
            let own = Device {
                name: DeviceName::in_full("quay/pumps"),
                kind: health::KIND.to_owned(),
                ..pump(&[(CONNECTOR_LABEL, "pumps")], None)
            };
            twins.extend(first_start_s.map(|start_s| twin(own, start_s)));
            let mut naming = naming("pumps", None);
            naming.ambiguous = naming.ambiguous_names(&twins, "quay");
            let address = Address { id: id.to_owned(), parts: Vec::new() };
            let observation = Observation { address, district: Some("quay".to_owned()), ..Observation::default() };
            naming.name(&observation).map(|name| name.short())
        };
        let refused = Err(text::ambiguous_sender("north", "quay/pump-2", "pumps"));
        assert_eq!(name("pump-2", None), refused);
        assert_eq!(name("pump-2", Some(30)), refused);
        assert_eq!(name("pump-2", Some(10)).as_deref(), Ok("quay/pump-2"));
        assert_eq!(name("pump-1", None).as_deref(), Ok("quay/pump-1"));
    }

    /// It got the last of its `names` at `named_s`, and has a route with `id`.
    fn routed(names: &[&str], id: &str, named_s: i64) -> Twin {
        let (name, former) = names.split_last().unwrap();
        let route = naming("pumps", None).route(&Address { id: id.to_owned(), parts: Vec::new() });
        let device = Device { name: DeviceName::in_full(name), ..pump(&[], Some(route)) };
        let former_names =
            former.iter().map(|old| FormerName { name: DeviceName::in_full(old), ..FormerName::default() }).collect();
        let mut twin = Twin { device: Some(device), former_names, ..Twin::default() };
        twin.register_time.get_or_insert_default().seconds = named_s;
        twin
    }

    fn is_foreign(twins: &[Twin], district: &str) -> bool {
        naming("pumps", None).foreign_names(twins, district).iter().any(|name| name.short() == "north/pump-2")
    }

    #[test]
    fn a_renamed_device_belongs_to_the_district_in_which_its_id_names_it() {
        let twins = |id: &str| [routed(&["north/pump-2", "quay/north-pump-2"], id, 20)];
        assert!(is_foreign(&twins("pump-2"), "quay"));
        assert!(!is_foreign(&twins("pump-2"), "north"));
        assert!(!is_foreign(&twins("north-pump-2"), "quay"));
        assert!(is_foreign(&twins("north-pump-2"), "north"));
    }

    #[test]
    fn a_device_that_keeps_its_id_stays_with_the_connector_that_moved_with_it() {
        let twins = |first_start_s: i64| {
            let connector = |mut twin: Twin| {
                health::KIND.clone_into(&mut twin.device.as_mut().unwrap().kind);
                twin
            };
            [
                routed(&["north/pump-2", "quay/pump-2"], "pump-2", 20),
                connector(routed(&["quay/pumps"], "pumps", first_start_s)),
                connector(routed(&["north/pumps", "quay/north-pumps"], "pumps", 20)),
            ]
        };
        assert!(is_foreign(&twins(10), "quay"));
        assert!(!is_foreign(&twins(10), "north"));
        assert!(!is_foreign(&twins(10)[..2], "quay"), "north's connector is retired");
        assert!(!is_foreign(&twins(30), "quay"), "north's connector has changed its district");
    }

    #[test]
    fn a_connector_may_return_to_the_district_that_its_devices_have_left() {
        let twin = routed(&["north/pump-2", "quay/north-pump-2"], "pump-2", 20);
        assert_eq!(naming("pumps", None).renaming(&twin, "quay", "north"), None);
    }
}
