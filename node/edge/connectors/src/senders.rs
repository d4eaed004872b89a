//! Finds the devices that are not named after their sender's id. They are identified by the label `dev_eui`, by the
//! label that `--id-label` names, or by a recorded exchange of their sensor.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use kvarter_api::v1::{Device, Twin, TwinFilter};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_conventions::{DEV_EUI_LABEL, SENSOR_CHECK_PERIOD, eui, last_part, sensor_key};
use kvarter_records::kinds::connector::text;
use tokio::time::{Instant, timeout};

use crate::listing::{list, missed_by};
use crate::observation::{Refusal, is_same_name, shortened};
use crate::unbound::moves;

/// A message from an unknown sender makes the connector list the twins again, but no sooner than this after the last
/// listing.
const LISTING_PAUSE: Duration = Duration::from_secs(15);
/// The twins are listed again after this time at the latest, so that the connector notices when an id label has moved
/// to another device.
const LISTING_AGE_MAX: Duration = Duration::from_secs(300);
/// Timeout of the check for exchanged sensors. During an outage, messages of known senders wait this long and then
/// continue without it.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);
/// How far each check for exchanged sensors overlaps the previous one. An exchange is dated before it is committed, so
/// a check could otherwise miss it.
const CHECK_OVERLAP: Duration = Duration::from_secs(15);

#[derive(Debug, Default, PartialEq)]
struct SensorIds {
    present: String,
    /// The ids by which the device was found before its sensor was exchanged. Empty if it never was.
    former: Vec<String>,
    /// The district in which connectors know the device. After a move, this may still be its former district.
    district: String,
    has_moved: bool,
    /// Whether the device was moved before any gateway attached it.
    is_unused: bool,
}

#[derive(Default)]
pub(crate) struct Senders {
    /// The label that `--id-label` names, if given.
    pub(crate) label: Option<String>,
    devices: BTreeMap<DeviceName, SensorIds>,
    /// The devices, indexed by their current and former sensor ids in normalised form.
    by_key: HashMap<String, Vec<DeviceName>>,
    listed_at: Option<Instant>,
    /// The time up to which the connector knows of all sensors that were replaced in devices.
    checked_at: Option<Instant>,
    next_check: Option<Instant>,
}

impl Senders {
    pub(crate) fn new(label: Option<String>) -> Self {
        Self { label, ..Self::default() }
    }

    /// Lists the devices again if that is due, or if a device's sensor has changed, and returns whether it did.
    /// `has_unknown` means that a message has come from a sender without a twin.
    pub(crate) async fn refresh(
        &mut self,
        client: &Client,
        district: Option<&str>,
        has_unknown: bool,
    ) -> Result<bool, ApiError> {
        let began = Instant::now();
        let age = self.listed_at.map_or(Duration::MAX, |time| time.elapsed());
        let mut is_due = has_unknown && age > LISTING_PAUSE;
        if !is_due && self.next_check.is_some_and(|time| began < time) {
            return Ok(false);
        }
        if !is_due {
            let Some(has_changed) = self.has_changed(client, district).await else {
                self.next_check = Some(Instant::now() + LISTING_PAUSE);
                return Ok(false);
            };
            is_due = has_changed || age > LISTING_AGE_MAX;
        }
        if is_due {
            let sensor_id_within_s = if self.label.is_some() { 0 } else { u32::MAX };
            let filter = TwinFilter { sensor_id_within_s, ..TwinFilter::default() };
            let mut devices = list(client, district, filter, |twin| self.ids_of(twin)).await?;
            // Look up the known devices that the listing missed. Otherwise their senders would be registered as new
            // devices.
            let missed = missed_by(client, &devices, self.devices.keys()).await?;
            devices.extend(missed.into_iter().filter_map(|(name, twin)| Some((name, self.ids_of(&twin)?))));
            self.replace(devices);
            self.listed_at = Some(Instant::now());
        }
        self.checked_at = Some(began);
        self.next_check = Some(began + SENSOR_CHECK_PERIOD);
        Ok(is_due)
    }

    /// Returns whether any device's sensor was replaced or relabelled since the last check. Returns `None` if the
    /// cluster does not answer, or runs a version that cannot filter twins by recent sensor changes.
    async fn has_changed(&self, client: &Client, district: Option<&str>) -> Option<bool> {
        let within = self.checked_at?.elapsed() + CHECK_OVERLAP;
        let sensor_id_within_s = u32::try_from(within.as_secs()).unwrap_or(u32::MAX);
        let filter = TwinFilter { sensor_id_within_s, ..TwinFilter::default() };
        let ids = |twin: &Twin| {
            let is_filtered = twin.sensor.is_some() || twin.device.as_ref()?.labels.contains_key(DEV_EUI_LABEL);
            Some((is_filtered, self.ids_of(twin)))
        };
        let recent = timeout(CHECK_TIMEOUT, list(client, district, filter, ids)).await.ok()?.ok()?;
        let has_changed = recent.iter().any(|(name, (_, ids))| self.devices.get(name) != ids.as_ref());
        (has_changed || recent.iter().all(|(_, (is_filtered, _))| *is_filtered)).then_some(has_changed)
    }

    fn ids_of(&self, twin: &Twin) -> Option<SensorIds> {
        let device = twin.device.as_ref()?;
        let labelled = label_of(device, self.label.as_deref().unwrap_or(DEV_EUI_LABEL));
        let name = moves::known_as(twin)?;
        let exchanged = twin.sensor.as_ref().filter(|sensor| !sensor.id.is_empty());
        let mut former = Vec::new();
        if let Some(sensor) = exchanged {
            former.clone_from(&sensor.former_ids);
            // The old sensor may have been identified by the label or by the device's name, so both count as former
            // ids.
            former.extend(labelled.map(str::to_owned));
            former.push(last_part(name.as_str()).to_owned());
        }
        Some(SensorIds {
            present: exchanged.map(|sensor| sensor.id.as_str()).or(labelled)?.to_owned(),
            former,
            district: name.district().to_owned(),
            has_moved: !twin.former_names.is_empty(),
            is_unused: moves::served_as(twin).is_none(),
        })
    }

    fn replace(&mut self, devices: Vec<(DeviceName, SensorIds)>) {
        self.devices = devices.into_iter().collect();
        self.by_key.clear();
        for (name, ids) in &self.devices {
            for id in ids.former.iter().chain([&ids.present]) {
                let key = self.key(id);
                let names = self.by_key.entry(key).or_default();
                names.push(name.clone());
                names.dedup();
            }
        }
    }

    /// Returns the device that has the sensor `id`. Without `--id-label`, a device outside the sender's `district`
    /// matches only if `id` is an EUI (a globally unique hardware id), and the device has moved or its sensor was
    /// exchanged.
    pub(crate) fn find(&self, id: &str, district: Option<&str>) -> Result<Option<&DeviceName>, Refusal> {
        if self.devices.is_empty() {
            return Ok(None);
        }
        let has_moved = |name: &DeviceName| self.devices[name].has_moved;
        let is_unique = |name: &DeviceName| {
            self.label.is_some() || (eui(id).is_some() && (has_moved(name) || self.exchanged_id(name).is_some()))
        };
        let is_local = |name: &DeviceName| district.is_none_or(|district| self.devices[name].district == district);
        let named = self.by_key.get(&self.key(id)).into_iter().flatten();
        let near = named.filter(|name| is_unique(name) || is_local(name));
        let (mut present, former): (Vec<_>, Vec<_>) = near.partition(|name| self.is_sensor_of(name, id));
        // After two districts were merged, several devices may have the same serial number. Prefer the one that a
        // connector already serves in this district over those that have moved.
        let is_served_here = |name: &DeviceName| is_local(name) && !self.devices[name].is_unused;
        if present.iter().any(|name| is_served_here(name)) {
            present.retain(|name| is_served_here(name) || !has_moved(name));
        }
        match (present.as_slice(), former.first()) {
            ([name], _) => Ok(Some(*name)),
            ([one, other, ..], _) => Err(text::shared_sensor(shortened(id), one.short(), other.short())),
            ([], Some(name)) => Err(text::former_sensor(shortened(id), name.short())),
            ([], None) => Ok(None),
        }
    }

    /// Returns whether exactly one device has or had this id. Messages from such a sender do not trigger a new listing
    /// of the devices.
    pub(crate) fn is_settled(&self, id: &str) -> bool {
        self.by_key.get(&self.key(id)).is_some_and(|names| names.len() == 1)
    }

    pub(crate) fn is_sensor_of(&self, name: &DeviceName, id: &str) -> bool {
        self.devices.get(name).is_some_and(|ids| self.key(&ids.present) == self.key(id))
    }

    /// Returns the devices whose sensor was exchanged, each with its current id.
    pub(crate) fn exchanged(&self) -> impl Iterator<Item = (&DeviceName, &str)> {
        self.devices.iter().filter(|(_, ids)| !ids.former.is_empty()).map(|(name, ids)| (name, ids.present.as_str()))
    }

    /// Returns the current id of a device whose sensor was exchanged, or `None` if it never was.
    pub(crate) fn exchanged_id(&self, name: &DeviceName) -> Option<&str> {
        self.devices.get(name).filter(|ids| !ids.former.is_empty()).map(|ids| ids.present.as_str())
    }

    /// Normalises an id for comparison. With `--id-label`, letter case and separators are always ignored.
    pub(crate) fn key(&self, id: &str) -> String {
        if self.label.is_none() || eui(id).is_some() {
            return sensor_key(id);
        }
        id.chars().filter(|character| character.is_alphanumeric()).flat_map(char::to_lowercase).collect()
    }
}

/// Converts an id that a person typed to the spelling that is used in topics.
pub(crate) fn spelt_for_topics(id: &str) -> String {
    match eui(id) {
        Some(_) if id.starts_with("eui-") => id.to_ascii_lowercase(),
        Some(digits) => digits,
        None => id.to_owned(),
    }
}

/// Looks up a label, tolerating other spellings of its name. An import turns the column `DevEUI` into the label
/// `dev_eui`, and people write `deveui`.
pub(crate) fn label_of<'d>(device: &'d Device, label: &str) -> Option<&'d str> {
    let alike = || device.labels.iter().filter(|(name, _)| is_same_name(name, label)).min().map(|(_, value)| value);
    device.labels.get(label).or_else(alike).map(String::as_str)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_have_an_eui_in_lower_case() {
        let spelt = ["24:E1:24:13:6B:32:45:66", "eui-24E124136B324566", "Pump_1"].map(spelt_for_topics);
        assert_eq!(spelt, ["24e124136b324566", "eui-24e124136b324566", "Pump_1"]);
    }

    #[test]
    fn the_ids_of_a_merged_district_do_not_hide_those_of_the_destination() {
        let ids = |district: &str| SensorIds {
            present: "7".to_owned(),
            district: district.to_owned(),
            ..SensorIds::default()
        };
        let find = |label: Option<&str>, id| {
            let devices = [
                ("quay/pump", ids("quay")),
                ("quay/north-bin", SensorIds { former: vec!["bin".to_owned()], has_moved: true, ..ids("north") }),
                ("quay/spare", SensorIds { has_moved: true, is_unused: true, ..ids("quay") }),
            ];
            let mut senders = Senders::new(label.map(str::to_owned));
            senders.replace(devices.map(|(name, ids)| (DeviceName::from_short(name).unwrap(), ids)).into());
            senders.find(id, Some("quay")).map(|name| name.map(DeviceName::short))
        };
        assert_eq!(find(Some("serial"), "7"), Ok(Some("quay/pump".to_owned())));
        assert_eq!(find(None, "bin"), Ok(None));
    }

    #[test]
    fn a_sender_maps_to_the_only_device_that_currently_has_its_sensor() {
        let device = |name: &str, present: &str, former: &[&str]| {
            let former = former.iter().map(|id| (*id).to_owned()).collect();
            (
                DeviceName::from_short(name).unwrap(),
                SensorIds { present: present.to_owned(), former, district: "a".to_owned(), ..SensorIds::default() },
            )
        };
        let mut senders = Senders::new(None);
        senders.replace(vec![
            device("a/one", "24:E1:24:13:6B:32:45:66", &["old", "reused"]),
            device("a/two", "reused", &["reused"]),
            device("a/three", "twice", &[]),
            device("a/four", "twice", &[]),
        ]);
        let find = |id, district| senders.find(id, district).map(|name| name.map(DeviceName::short));
        assert_eq!(find("eui-24e124136b324566", Some("b")), Ok(Some("a/one".to_owned())));
        assert_eq!(find("reused", None), Ok(Some("a/two".to_owned())));
        assert_eq!(find("old", Some("a")), Err(text::former_sensor("old", "a/one")));
        assert_eq!(find("old", Some("b")), Ok(None));
        assert_eq!(find("twice", None), Err(text::shared_sensor("twice", "a/four", "a/three")));
    }
}
