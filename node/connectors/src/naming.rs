//! Maps a source's device id to the name of a twin, and builds the registration of a new device.

pub(crate) mod moves;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher as _;
use std::sync::Arc;

use kvarter_api::v1::{AttributeCondition, Comparison, Device, Kind, KindClass, Point, Route, Twin, TwinFilter};
use kvarter_api::{ApiError, Client, DeviceName, DistrictName, TwinSelection};
use kvarter_conventions::{
    DRILL_LABEL, ID_LABEL, NAME_PART_BYTES_MAX, is_in_drill_district, last_part, name_part, short,
};
use kvarter_kit::{log, or_empty, printable, through_outages};
use kvarter_records::kinds::connector::{self, text};

use crate::connector::{CITY, Kinds, kind_named};
use crate::health;
use crate::last_readings::LastReadings;
use crate::observation::{Address, Observation, Refusal, quoted, shortened};
use crate::senders::{Senders, label_of, spelt_for_topics};

/// The label with the name of the connector that registered a device.
pub(crate) const CONNECTOR_LABEL: &str = "connector";

const LABEL_BYTES_MAX: usize = 64;
const TITLE_BYTES_MAX: usize = 128;

/// The settings for all devices that the connector registers.
pub(crate) struct Template {
    pub(crate) labels: BTreeMap<String, String>,
    pub(crate) location: Option<Point>,
    /// Whether the connector registers new devices at all.
    pub(crate) registers: bool,
}

/// A registered device that the connector is about to attach.
#[derive(Default)]
pub(crate) struct Candidate {
    pub(crate) readings: LastReadings,
    /// Set only for a twin that has moved to another district and has not yet been served under its new name. Before
    /// attaching the twin, the connector stores this address in it, to record which of its names is in use.
    pub(crate) claim: Option<Address>,
}

/// What a connector stores in a twin so that it can reach the device after a restart. It is kept as JSON in the twin's
/// `route.address`.
#[derive(serde::Serialize, serde::Deserialize)]
struct StoredAddress {
    /// The device's address at the source. Empty if the device has not reported yet, and only `later_name` had to be
    /// stored.
    #[serde(flatten)]
    address: Address,
    /// For a twin that has moved, the name (`{district}/{device}`) under which the connector serves it. `None` if the
    /// connector uses the twin's original name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    later_name: Option<String>,
}

impl StoredAddress {
    fn of(route: &Route) -> Option<Self> {
        serde_json::from_str(&route.address).ok()
    }
}

pub(crate) struct Naming {
    district: Option<String>,
    /// Whether messages can name a district other than `district`.
    has_districts: bool,
    /// Whether messages identify physical sensors, so that the connector must track which device has which sensor.
    pub(crate) has_sensor_ids: bool,
    pub(crate) senders: Senders,
    kinds: Kinds,
    template: Template,
}

impl Naming {
    pub(crate) fn new(
        district: Option<String>,
        has_districts: bool,
        id_label: Option<String>,
        kinds: Kinds,
        template: Template,
    ) -> Self {
        let has_sensor_ids = id_label.is_some();
        let senders = Senders::new(id_label);
        Self { district, has_districts, has_sensor_ids, senders, kinds, template }
    }

    /// Updates which device has which sensor, and returns whether anything changed. `has_unknown` means that a message
    /// has come from a sender without a twin.
    pub(crate) async fn refresh(&mut self, client: &Client, has_unknown: bool) -> Result<bool, ApiError> {
        if !self.has_sensor_ids {
            return Ok(false);
        }
        let district = self.only_district().map(str::to_owned);
        Box::pin(self.senders.refresh(client, district.as_deref(), has_unknown)).await
    }

    /// The name of the observation's device, which need not be registered.
    pub(crate) fn name(&self, observation: &Observation) -> Result<DeviceName, Refusal> {
        let id = &observation.address.id;
        match (self.by_sensor(observation)?, &self.senders.label) {
            (Some(name), _) => Ok(name.clone()),
            (None, Some(label)) => Err(text::not_labelled(shortened(id), label)),
            (None, None) => name_in(observation.district.as_ref().or(self.district.as_ref()), id),
        }
    }

    /// Returns the device whose sensor sent the observation, if known. Fails if the sender is a sensor that has been
    /// replaced.
    pub(crate) fn by_sensor(&self, observation: &Observation) -> Result<Option<&DeviceName>, Refusal> {
        let district = observation.district.as_deref().map(name_part);
        self.senders.find(&observation.address.id, district.as_deref().or(self.only_district()))
    }

    /// Returns the name of a possible duplicate of the twin `found`, which was matched to the sender by its `dev_eui`
    /// label. Earlier versions of Kvarter registered such duplicates, and named them after the sender's id.
    ///
    /// Returns `None` if `found` itself has that name, if it was matched in another way, or if the sensor of either
    /// twin was exchanged.
    pub(crate) fn own_name(&self, observation: &Observation, found: &DeviceName) -> Option<DeviceName> {
        let id = &observation.address.id;
        if !self.is_by_name() || !self.senders.is_sensor_of(found, id) || self.senders.exchanged_id(found).is_some() {
            return None;
        }
        let own = name_in(observation.district.as_ref().or(self.district.as_ref()), id).ok()?;
        (own != *found && self.senders.exchanged_id(&own).is_none()).then_some(own)
    }

    /// Returns whether any device has, or used to have, the sensor with this id.
    pub(crate) fn has_device_with(&self, id: &str) -> bool {
        self.senders.find(id, None) != Ok(None)
    }

    /// The registration of a device that is seen for the first time, with its kind.
    pub(crate) fn registration(
        &self,
        name: &DeviceName,
        observation: &Observation,
    ) -> Result<(Device, &Arc<Kind>), Refusal> {
        if !self.template.registers {
            return Err(text::registers_none(name.short()));
        }
        let kind = observation.kind.as_ref().ok_or_else(|| text::without_kind(name.short()))?;
        let kind = kind_named(&self.kinds, kind)?;
        let doubted = |doubt| format!("{}; {doubt}", text::doubted_kind(name.short(), &kind.name));
        observation.confirm(kind).map_err(doubted)?;
        let Address { id, parts } = &observation.address;
        let mut labels: BTreeMap<_, _> = parts.iter().cloned().collect();
        if id != last_part(name.as_str()) {
            labels.insert(ID_LABEL.to_owned(), id.clone());
        }
        labels.retain(|_, value| value.len() <= LABEL_BYTES_MAX);
        labels.extend(self.template.labels.clone());
        let device = Device {
            name: name.to_string(),
            kind: kind.name.clone(),
            location: observation.location.or(self.template.location),
            labels,
            title: observation.title.as_ref().map(|title| printable(title, TITLE_BYTES_MAX)),
            ..Device::default()
        };
        Ok((device, kind))
    }

    pub(crate) fn only_district(&self) -> Option<&str> {
        self.district.as_deref().filter(|_| !self.has_districts)
    }

    /// Returns why this connector must not attach a registered device, if there is a reason. Attaching a device wrongly
    /// would take it from its own connector, because desired values go to the gateway that attached it last.
    pub(crate) fn attach_refusal(&self, name: &DeviceName, twin: &Twin) -> Option<Refusal> {
        if let Some(refusal) = moves::attach_refusal(name, twin) {
            return Some(refusal);
        }
        let device = twin.device.as_ref()?;
        let name = short(&device.name);
        match device.labels.get(CONNECTOR_LABEL) {
            _ if !self.kinds.contains_key(&device.kind) => {
                Some(format!("{name} is a {}, which was no kind of device when the connector started", device.kind))
            }
            Some(other) if is_connected(twin) && self.connector() != other => Some(text::served_by_other(name, other)),
            _ => None,
        }
    }

    pub(crate) fn is_by_name(&self) -> bool {
        self.senders.label.is_none()
    }

    pub(crate) fn kinds(&self) -> &Kinds {
        &self.kinds
    }

    fn connector(&self) -> &str {
        self.template.labels.get(CONNECTOR_LABEL).map_or("", String::as_str)
    }

    /// Returns whether the device belongs to this connector. A device can name a connector in its `route` (how it is
    /// reached) and in a label. The route takes precedence, because the label dates from the device's registration.
    pub(crate) fn is_own(&self, device: &Device) -> bool {
        let routed = device.route.as_ref().map(|route| &route.gateway);
        routed.or(device.labels.get(CONNECTOR_LABEL)).is_some_and(|name| name == self.connector())
    }

    /// Returns the devices that name this connector in their `route` field or in a label. The connector may attach them
    /// without waiting for their next message.
    pub(crate) async fn own_devices(
        &self,
        client: &Client,
        skips_connected: bool,
    ) -> Result<BTreeMap<DeviceName, Candidate>, ApiError> {
        let labels = [(CONNECTOR_LABEL.to_owned(), self.connector().to_owned())].into();
        let labelled = TwinFilter { labels, ..TwinFilter::default() };
        let routed = TwinFilter { route_gateway: self.connector().to_owned(), ..TwinFilter::default() };
        let own = |twin: &Twin| if skips_connected && is_connected(twin) { None } else { self.own_device(twin) };
        let mut devices = BTreeMap::new();
        for filter in [labelled, routed] {
            devices.extend(list(client, self.only_district(), filter, own).await?);
        }
        for namesake in self.running_namesakes(client).await? {
            log(format_args!(
                "warning: {} has this connector's name, so the devices of its district are left to it until they \
                 report here. Give one of them another --name",
                namesake.short()
            ));
            devices.retain(|name, _| name.district() != namesake.district());
        }
        Ok(devices)
    }

    /// Returns the running connectors in other districts that have the same name. A connector that serves all districts
    /// cannot distinguish their devices from its own.
    async fn running_namesakes(&self, client: &Client) -> Result<Vec<DeviceName>, ApiError> {
        if self.only_district().is_some() {
            return Ok(Vec::new());
        }
        let home = self.district.as_deref().unwrap_or(CITY);
        let selection = TwinSelection { kind: Some(health::KIND.to_owned()), ..TwinSelection::default() };
        let mut twins = or_empty(through_outages(|| client.twins(selection.clone()).collect()).await)?;
        twins.retain(|twin| is_connected(twin) && twin.device.as_ref().is_some_and(|device| self.is_own(device)));
        Ok(twins.iter().filter_map(|twin| twin.names().next()).filter(|name| name.district() != home).collect())
    }

    fn own_device(&self, twin: &Twin) -> Option<Candidate> {
        let device = twin.device.as_ref()?;
        let name = moves::name_for(twin, self.only_district())?;
        if device.kind == health::KIND || !self.is_own(device) || moves::attach_refusal(&name, twin).is_some() {
            return None;
        }
        let readings = LastReadings::of(twin);
        if let Some(served) = moves::served_as(twin) {
            // Skip a moved twin that was served under a different one of its names. Its stored address is valid in the
            // district of that name, and may belong to a different sender in this district.
            return (served == name).then_some(Candidate { readings, claim: None });
        }
        let address = self.stored_address(&name, device);
        let message = Observation { address, district: Some(name.district().to_owned()), ..Observation::default() };
        (self.name(&message) == Ok(name)).then_some(Candidate { readings, claim: Some(Address::default()) })
    }

    /// Returns the names of other connectors for the same source that are not running. This connector may be meant to
    /// replace them.
    pub(crate) async fn stopped_connectors(&self, client: &Client, source: &str) -> Result<Vec<String>, ApiError> {
        let stopped = |twin: &Twin| {
            let name =
                twin.device.as_ref().filter(|device| device.kind == health::KIND)?.labels.get(CONNECTOR_LABEL)?;
            let is_local = self.only_district().is_none_or(|district| originates_in(twin, district));
            (is_local && !is_connected(twin) && name != self.connector()).then(|| name.clone())
        };
        let filter = with_source(source);
        Ok(list(client, self.only_district(), filter, stopped).await?.into_iter().map(|(_, name)| name).collect())
    }

    /// Returns the twin's registration with `address` stored in its `route` field, so that the connector can still
    /// reach the device after a restart.
    pub(crate) fn with_route(&self, known_as: &DeviceName, twin: &Twin, address: &Address) -> Option<Device> {
        let later_name = (twin.names().next()? != *known_as).then(|| known_as.short());
        let stored = StoredAddress { address: address.clone(), later_name };
        let address = serde_json::to_string(&stored).expect("an address has only texts");
        let route = Some(Route { gateway: self.connector().to_owned(), address });
        let Device { name, kind, location, labels, .. } = twin.device.clone()?;
        Some(Device { name, kind, location, labels, route, ..Device::default() })
    }

    /// Returns the address of a device that has sent nothing since the connector started. `name` may be a former name
    /// of the device.
    pub(crate) fn stored_address(&self, name: &DeviceName, device: &Device) -> Address {
        if let Some(address) = self.routed_address(name, device) {
            return address;
        }
        let id = match self.only_id(name, device) {
            Some(id) => spelt_for_topics(id),
            None => label_of(device, ID_LABEL).unwrap_or_else(|| last_part(name.as_str())).to_owned(),
        };
        Address { id, parts: device.labels.clone().into_iter().collect() }
    }

    /// Returns the id under which a device sends messages, if that id is not derived from the twin's name. It is the id
    /// of the device's replacement sensor, or else the value of the label that is configured to hold ids.
    fn only_id<'a>(&'a self, name: &DeviceName, device: &'a Device) -> Option<&'a str> {
        self.senders.exchanged_id(name).or_else(|| label_of(device, self.senders.label.as_ref()?))
    }

    /// Returns the address that this connector stored in the device's `route` field when the device sent a message.
    pub(crate) fn reported_address(&self, device: &Device) -> Option<Address> {
        let route = device.route.as_ref().filter(|route| route.gateway == self.connector())?;
        Some(StoredAddress::of(route)?.address).filter(|address| !address.id.is_empty())
    }

    /// Returns the address that this connector stored in the device's `route` field. Returns `None` if there is none,
    /// or if a message from that address would not be assigned to the twin `name`.
    fn routed_address(&self, name: &DeviceName, device: &Device) -> Option<Address> {
        let address = self.reported_address(device)?;
        match self.only_id(name, device) {
            Some(id) if self.senders.key(id) == self.senders.key(&address.id) => Some(address),
            // The sensor was replaced, so use the new id. Keep the other parts of the address, such as a LoRaWAN
            // application, since they are expected to stay the same.
            Some(id) => Some(Address { id: spelt_for_topics(id), ..address }),
            None => self.leads_to(&address.id, name).then_some(address),
        }
    }

    fn leads_to(&self, id: &str, name: &DeviceName) -> bool {
        self.senders.is_sensor_of(name, id) || name_in(Some(&name.district().to_owned()), id).as_ref() == Ok(name)
    }
}

/// Returns whether a connector may send readings for twins of this kind. It may for real devices, but not for the twins
/// of services, of connectors, or of data records such as alarms.
pub(crate) fn is_for_sources(kind: &Kind) -> bool {
    matches!(kind.class(), KindClass::Device | KindClass::Unspecified) && kind.name != health::KIND
}

/// Returns whether the device was registered by a connector, and is still served under its original name and not under
/// one that it got by a move.
pub(crate) fn is_named_by_source(device: &Device) -> bool {
    device.labels.contains_key(CONNECTOR_LABEL) && later_name(device).is_none()
}

fn later_name(device: &Device) -> Option<String> {
    StoredAddress::of(device.route.as_ref()?)?.later_name
}

fn originates_in(twin: &Twin, district: &str) -> bool {
    twin.names().next().is_some_and(|name| name.district() == district)
}

fn with_source(source: &str) -> TwinFilter {
    let source = AttributeCondition {
        attribute: connector::SOURCE.key.name.to_owned(),
        comparison: Comparison::Equal.into(),
        value: Some(source.into()),
    };
    TwinFilter { r#where: vec![source], ..TwinFilter::default() }
}

fn is_connected(twin: &Twin) -> bool {
    twin.connectivity.is_some_and(|connectivity| connectivity.connected)
}

/// Lists the devices of a district, or of the whole city, that pass `filter`, each with what `keep` extracts from its
/// twin.
///
/// A city-wide list excludes the copies of devices that are made for drills (rehearsals). A district's list includes
/// the devices that have moved away. A moved device is listed under the name by which the connector knows it, so a move
/// changes nothing for the connector.
pub(crate) async fn list<T>(
    client: &Client,
    district: Option<&str>,
    filter: TwinFilter,
    keep: impl Fn(&Twin) -> Option<T>,
) -> Result<Vec<(DeviceName, T)>, ApiError> {
    let selection = TwinSelection {
        district: district.and_then(|district| DistrictName::new(district).ok()),
        class: KindClass::Device,
        filter,
        ..TwinSelection::default()
    };
    let named = |twin: &Twin| moves::name_for(twin, district).zip(keep(twin));
    let listing = async || {
        let mut pages = client.twins(selection.clone());
        let mut devices: Vec<(DeviceName, T)> = Vec::new();
        while let Some(mut page) = pages.next().await? {
            if district.is_none() {
                page.retain(|twin| !twin.device.as_ref().is_some_and(is_drill_copy));
            }
            devices.extend(page.iter().filter_map(&named));
        }
        if let Some(district) = district {
            devices.extend(moved_away(client, district, &selection).await?.iter().filter_map(&named));
        }
        // Remove duplicates: a device that moves during the listing can appear under both names.
        let mut seen = BTreeSet::new();
        devices.retain(|(name, _)| seen.insert(name.clone()));
        Ok(devices)
    };
    or_empty(through_outages(listing).await)
}

/// Returns the `known` devices that a listing missed because they were being moved.
pub(crate) async fn missed_by<T>(
    client: &Client,
    listed: &[(DeviceName, T)],
    known: impl Iterator<Item = &DeviceName>,
) -> Result<BTreeMap<DeviceName, Twin>, ApiError> {
    let listed: BTreeSet<_> = listed.iter().map(|(name, _)| name).collect();
    let names: Vec<_> = known.filter(|name| !listed.contains(name)).cloned().collect();
    let mut twins = through_outages(|| client.twins_following_all(&names)).await?;
    twins.retain(|_, twin| !twin.former_names.is_empty() && !twin.names().any(|name| listed.contains(&name)));
    Ok(twins)
}

/// Returns the twins that would match `selection` if they had not moved out of `district`.
async fn moved_away(client: &Client, district: &str, selection: &TwinSelection) -> Result<Vec<Twin>, ApiError> {
    let filter = TwinFilter { former_district: district.to_owned(), ..selection.filter.clone() };
    let anywhere = TwinSelection { district: None, filter, ..selection.clone() };
    let mut twins = client.twins(anywhere).collect().await?;
    // Older nodes ignore the `former_district` filter, so drop the twins that have never moved.
    twins.retain(|twin| !twin.former_names.is_empty());
    Ok(twins)
}

/// Returns whether the device is a copy of a real device that was made for a drill (a rehearsal). A copy may have the
/// labels of its original, but has no route. The district alone is not enough to tell, because drills of connectors
/// register their own devices there.
fn is_drill_copy(device: &Device) -> bool {
    is_in_drill_district(&device.name) && device.labels.contains_key(DRILL_LABEL) && device.route.is_none()
}

fn name_in(district: Option<&String>, id: &str) -> Result<DeviceName, Refusal> {
    let district = district.ok_or(text::WITHOUT_DISTRICT)?;
    let mut device = name_part(id);
    // Long ids, such as URNs, often differ only at the end. So a truncated name gets a hash of the whole id.
    if id.len() > NAME_PART_BYTES_MAX {
        let mut hash = fnv::FnvHasher::default();
        hash.write(id.as_bytes());
        let suffix = format!("-{:016x}", hash.finish());
        device.truncate(NAME_PART_BYTES_MAX - suffix.len());
        device += &suffix;
    }
    DeviceName::new(&name_part(district), &device)
        .map_err(|_malformed| format!("{} in {} cannot be made a device's name", quoted(id), quoted(district)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(id: &str) -> Result<String, Refusal> {
        name_in(Some(&"Indre By".to_owned()), id).map(|name| name.short())
    }

    #[test]
    fn ids_become_names_as_in_imported_lists() {
        assert_eq!(name("Køkken/Lampe 1").as_deref(), Ok("indre-by/koekken-lampe-1"));
        assert!(name("§").unwrap_err().contains("cannot be made a device's name"));
    }

    #[test]
    fn the_label_of_ids_is_found_however_its_name_is_written() {
        let device = Device { labels: [("dev_eui".to_owned(), "24E1".to_owned())].into(), ..Device::default() };
        assert_eq!(
            ["deveui", "DevEUI", "eui"].map(|label| label_of(&device, label)),
            [Some("24E1"), Some("24E1"), None]
        );
    }

    pub(super) fn naming(connector: &str, id_label: Option<&str>) -> Naming {
        let labels = [(CONNECTOR_LABEL.to_owned(), connector.to_owned())].into();
        let template = Template { labels, location: None, registers: true };
        Naming::new(None, false, id_label.map(str::to_owned), Kinds::default(), template)
    }

    pub(super) fn pump(labels: &[(&str, &str)]) -> Device {
        let labels = labels.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Device { name: DeviceName::in_full("quay/pump-1"), labels, ..Device::default() }
    }

    fn routed(naming: &Naming, labels: &[(&str, &str)], address: &Address) -> Device {
        let twin = Twin { device: Some(pump(labels)), ..Twin::default() };
        naming.with_route(&twin.names().next().unwrap(), &twin, address).unwrap()
    }

    fn address_of(naming: &Naming, device: &Device) -> Address {
        naming.stored_address(&device.name.parse().unwrap(), device)
    }

    #[test]
    fn a_device_belongs_to_the_connector_of_its_route_and_has_the_address_of_its_last_message() {
        let (old, new) = (naming("old", None), naming("new", None));
        let address = Address { id: "Pump_1".to_owned(), parts: vec![("application".to_owned(), "town".to_owned())] };
        assert!(old.is_own(&pump(&[(CONNECTOR_LABEL, "old")])));
        let moved = routed(&new, &[(CONNECTOR_LABEL, "old")], &address);
        assert_eq!(moved.route.as_ref().unwrap().address, r#"{"id":"Pump_1","parts":[["application","town"]]}"#);
        assert!(new.is_own(&moved) && !old.is_own(&moved));
        assert_eq!(address_of(&new, &moved), address);
    }

    #[test]
    fn a_route_to_another_device_is_not_followed() {
        let address = |id: &str| Address { id: id.to_owned(), parts: Vec::new() };
        let by_name = naming("pumps", None);
        assert_eq!(address_of(&by_name, &routed(&by_name, &[], &address("pump-2"))).id, "pump-1");
        let by_label = naming("pumps", Some("serial"));
        let replaced = routed(&by_label, &[("serial", "new")], &address("old"));
        assert_eq!(address_of(&by_label, &replaced).id, "new");
    }

    #[test]
    fn long_ids_that_differ_at_their_end_get_different_names() {
        let long = "urn:ngsi-ld:NoiseLevelObserved:".repeat(3);
        assert_ne!(name(&format!("{long}1")).unwrap(), name(&format!("{long}2")).unwrap());
    }
}
