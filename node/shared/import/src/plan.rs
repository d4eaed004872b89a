//! What an import would change: its twins, checked as their shards would check them, and compared with the cluster's.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::{self, Device, RegistrationOutcome, Twin};
use kvarter_api::{Client, DeviceName, DistrictName, TwinSelection};
use kvarter_conventions::short;
use kvarter_kit::or_empty;
use kvarter_kit::progress::Progress;
use kvarter_model::{Class, Kind, check_description, message};
use kvarter_records::Kind as _;
use kvarter_records::conversion::{Registration, kind_from_public};
use kvarter_records::kinds::ChargingSession;
use prost::Message as _;
use serde::Serialize;

/// A request ends at this many twins or bytes.
pub(crate) const BATCH_TWINS: usize = 1_000;
pub(crate) const BATCH_BYTES: usize = 256 << 10;

pub struct ImportPlan {
    /// The new and the changed ones.
    devices: Vec<Device>,
    counts: Counts,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    pub new: usize,
    pub changed: usize,
    pub unchanged: usize,
}

/// What registering a device would do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    New,
    Changed,
    Unchanged,
}

impl Counts {
    pub(crate) fn add(&mut self, change: Change) {
        match change {
            Change::New => self.new += 1,
            Change::Changed => self.changed += 1,
            Change::Unchanged => self.unchanged += 1,
        }
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} new, {} changed, {} unchanged", self.new, self.changed, self.unchanged)
    }
}

impl ImportPlan {
    /// Changes nothing. Registered twins keep the place, labels, title and properties that `devices` leave out.
    pub async fn new(client: &Client, devices: Vec<Device>) -> anyhow::Result<Self> {
        let kinds = checking_kinds(&client.kinds().await?)?;
        let twins_max = client.cluster_status().await?.district_devices_max as usize;
        let mut by_district: BTreeMap<String, Vec<Device>> = BTreeMap::new();
        for device in devices {
            let name: DeviceName = device.name.parse()?;
            by_district.entry(name.district().to_owned()).or_default().push(device);
        }
        let mut plan = Self { devices: Vec::new(), counts: Counts::default() };
        for (district, devices) in by_district {
            let known = registered(client, &district).await?;
            let class = |device: &Device| kinds.get(&device.kind).map(|kind| kind.class);
            let all = known.values().filter_map(|twin| twin.device.as_ref());
            let all = all.chain(devices.iter().filter(|device| !known.contains_key(&device.name)));
            for (counted, what) in [(Class::Device, "devices"), (Class::Record, "records")] {
                let count = all.clone().filter(|device| class(device) == Some(counted) && shares_limit(device)).count();
                check_capacity(&district, count, what, twins_max)?;
            }
            plan.add(devices, &known, &kinds).context("nothing was changed")?;
        }
        Ok(plan)
    }

    fn add(
        &mut self,
        devices: Vec<Device>,
        known: &BTreeMap<String, Twin>,
        kinds: &BTreeMap<String, Kind>,
    ) -> anyhow::Result<()> {
        let mut names = BTreeSet::new();
        for mut device in devices {
            let name = short(&device.name);
            ensure!(names.insert(name.clone()), "`{name}` is there twice");
            let kind = kinds.get(&device.kind).with_context(|| format!("there is no kind `{}`", device.kind))?;
            let before = known.get(&device.name).map(|twin| stated(twin, kind));
            let change = compare(&mut device, before, kind)?;
            self.counts.add(change);
            if change != Change::Unchanged {
                self.devices.push(device);
            }
        }
        Ok(())
    }

    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// Registers the new and the changed twins, with progress on standard error.
    pub async fn apply(&self, client: &Client) -> anyhow::Result<()> {
        let mut done = 0;
        let mut progress = Progress::new();
        while done < self.devices.len() {
            let batch = next_batch(&self.devices[done..]);
            let state = format!("{done} of {} twins are registered", self.devices.len());
            progress.show(&state);
            let stopped = || format!("{state}; repeat the import for the rest");
            let outcomes = client.register(batch.to_vec()).await.with_context(stopped)?;
            if let Some(refused) = outcomes.iter().find(|one| one.outcome() == RegistrationOutcome::Rejected) {
                bail!("`{}` was refused: {}; {}", short(&refused.name), refused.error, stopped());
            }
            done += batch.len();
        }
        Ok(())
    }
}

/// Whether a twin counts towards its district's limit. Charging sessions have a limit of their own.
pub(crate) fn shares_limit(twin: &Device) -> bool {
    twin.kind != ChargingSession::NAME
}

/// Fails if a district may not have `count` devices or records.
pub(crate) fn check_capacity(district: &str, count: usize, what: &str, twins_max: usize) -> anyhow::Result<()> {
    ensure!(
        count <= twins_max,
        "the district `{district}` would have {count} {what}, and may have {twins_max}: use several districts, or raise \
         `city.district_devices_max`; nothing was changed"
    );
    Ok(())
}

/// Checks `device` as its shard would. It keeps the place and labels that it had `before`, where it has none.
pub(crate) fn compare(device: &mut Device, before: Option<Device>, kind: &Kind) -> anyhow::Result<Change> {
    let name = short(&device.name);
    if let Some(before) = &before {
        ensure!(before.kind == device.kind, "`{name}` is registered as a {}, not as a {}", before.kind, device.kind);
        keep_place_and_labels(device, before);
    }
    let wanted = stored_form(device.clone(), kind).with_context(|| format!("`{name}`"))?;
    Ok(match before.map(|before| has(before, &wanted)) {
        None => Change::New,
        Some(false) => Change::Changed,
        Some(true) => Change::Unchanged,
    })
}

fn next_batch(devices: &[Device]) -> &[Device] {
    let mut bytes = 0;
    let fitting = devices.iter().take(BATCH_TWINS).take_while(|device| {
        bytes += device.encoded_len();
        bytes <= BATCH_BYTES
    });
    &devices[..fitting.count().max(1)]
}

/// The cluster's kinds by name, in the form that shards check values with.
pub(crate) fn checking_kinds(kinds: &[v1::Kind]) -> anyhow::Result<BTreeMap<String, Kind>> {
    kinds.iter().map(|kind| Ok((kind.name.clone(), kind_from_public(kind)?))).collect()
}

/// The twins of a district by their full names; none if there is no such district.
async fn registered(client: &Client, district: &str) -> anyhow::Result<BTreeMap<String, Twin>> {
    let selection = TwinSelection { district: Some(DistrictName::new(district)?), ..TwinSelection::default() };
    Ok(by_name(or_empty(client.twins(selection).collect().await)?))
}

pub(crate) fn by_name(twins: Vec<Twin>) -> BTreeMap<String, Twin> {
    twins.into_iter().filter_map(|twin| Some((twin.device.as_ref()?.name.clone(), twin))).collect()
}

/// A twin as the device that would register it.
pub(crate) fn stated(twin: &Twin, kind: &Kind) -> Device {
    let mut device = twin.device.clone().unwrap_or_default();
    if kind.class == Class::Record {
        let content = twin.desired.iter().filter_map(|one| Some((one.attribute.clone(), one.value.clone()?)));
        device.properties.extend(content);
    }
    device
}

pub(crate) fn keep_place_and_labels(device: &mut Device, before: &Device) {
    device.location = device.location.or(before.location);
    for (key, value) in &before.labels {
        device.labels.entry(key.clone()).or_insert_with(|| value.clone());
    }
}

/// What a shard would store of `device`, or why it would refuse it.
fn stored_form(device: Device, kind: &Kind) -> anyhow::Result<Registration> {
    let mut registration = Registration::from_public(device, "device")?;
    let route = registration.route.as_ref().map(|route| (route.gateway.as_str(), route.address.as_str()));
    check_description(registration.location, registration.title.as_deref(), route, &registration.labels)
        .map_err(anyhow::Error::msg)?;
    for (setting, value) in registration.settings.iter() {
        setting.check(&value, kind).map_err(anyhow::Error::msg)?;
    }
    let twin = registration.name.short();
    for (name, given) in &mut registration.properties {
        let (_, value) = kind.accept_registered(name, given, &twin).map_err(anyhow::Error::msg)?;
        *given = value.map(|value| value.to_message()).unwrap_or_default();
    }
    Ok(registration)
}

/// Whether a registered device has all that is wanted.
fn has(before: Device, wanted: &Registration) -> bool {
    let Ok(before) = Registration::from_public(before, "device") else { return false };
    let has_property = |(name, value): (&String, &message::Value)| {
        before.properties.get(name).map_or(value.kind.is_none(), |known| known == value)
    };
    before.location == wanted.location
        && before.labels == wanted.labels
        && wanted.title.as_ref().is_none_or(|title| *title == before.title.unwrap_or_default())
        && wanted.settings.iter().all(|(setting, value)| value == before.settings.value(setting).unwrap_or_default())
        && wanted.properties.iter().all(has_property)
}
