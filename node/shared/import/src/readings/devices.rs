//! Finds the device that a file means by an id, a name or a former name.

use std::collections::{BTreeSet, HashMap};

use anyhow::ensure;
use kvarter_api::v1::{Kind, KindClass, ListTwinsRequest, Sensor, Twin, TwinFilter};
use kvarter_api::{Client, DeviceName, DistrictName};
use kvarter_conventions::{DeviceId, ID_LABEL, bearer_at, district_of, last_part, name_part};
use kvarter_records::conversion::microseconds;

use super::ALL_DISTRICTS;
use super::series::Series;
use crate::devices::{DEV_EUI_LABEL, Heading};

const PAGE_SIZE: u32 = 1_000;

#[derive(Default)]
pub struct Devices {
    pub(super) kinds: Vec<Kind>,
    /// If set, only the names in this district are known.
    district: Option<String>,
    all: Vec<Registered>,
    /// Indexes in `all`, by the id that `twin import` has kept as a label, and by the last part of the name.
    by_id: HashMap<String, Vec<usize>>,
    by_name: HashMap<String, Vec<usize>>,
    /// By DevEUI, by the ids of exchanged sensors and by the address of the binding, each in the form of a name. They
    /// count only if no id or name fits.
    by_sensor_id: HashMap<String, Vec<usize>>,
    /// A title counts only if it is unique, and no id or name fits.
    by_title: HashMap<String, Vec<usize>>,
    /// The names of retired devices, like `by_name`. They count only if no registered device fits.
    by_retired_name: HashMap<String, Vec<usize>>,
    by_device_id: HashMap<DeviceId, usize>,
    bearers: HashMap<DeviceName, Vec<usize>>,
    /// The twins that have had another name or sensor, by their names and ids.
    changed: HashMap<(DeviceName, String), Twin>,
}

/// A device under one of the names that it has had.
#[derive(Clone)]
pub(super) struct Registered {
    /// The device's present name, or its last one if it is retired.
    pub(super) name: DeviceName,
    pub(super) device_id: String,
    /// Index in [`Devices::kinds`].
    pub(super) kind: usize,
    pub(super) retired_us: Option<i64>,
    pub(super) known_as: DeviceName,
    /// When the device left the name `known_as`, or `i64::MAX` if it still has it.
    until_us: i64,
    /// Whether a file that leads here has given the name, which other devices may have had before.
    pub(super) is_found_by_name: bool,
}

impl Devices {
    /// Lists the devices of the city, or those that are or were in `district`.
    pub async fn list(client: &Client, district: Option<DistrictName>) -> anyhow::Result<Self> {
        let mut devices = Self::new(client.kinds().await?, district.as_ref().map(DistrictName::district));
        devices.add_listed(client, false).await?;
        ensure!(!devices.all.is_empty(), "no device is registered: register them first, with `kvarter twin import`");
        devices.add_listed(client, true).await?;
        Ok(devices)
    }

    pub(super) fn new(kinds: Vec<Kind>, district: Option<&str>) -> Self {
        Self { kinds, district: district.map(str::to_owned), ..Self::default() }
    }

    async fn add_listed(&mut self, client: &Client, retired: bool) -> anyhow::Result<()> {
        let everywhere = ListTwinsRequest {
            parent: ALL_DISTRICTS.to_owned(),
            class: KindClass::Device.into(),
            page_size: PAGE_SIZE,
            retired,
            ..ListTwinsRequest::default()
        };
        let Some(district) = self.district.clone() else { return self.add_pages(client, everywhere, |_| true).await };
        let parent = DistrictName::from_typed(&district)?.to_string();
        self.add_pages(client, ListTwinsRequest { parent, ..everywhere.clone() }, |_| true).await?;
        let filter = Some(TwinFilter { former_district: district.clone(), ..TwinFilter::default() });
        let has_left = |twin: &Twin| twin.names().last().is_some_and(|name| name.district() != district);
        self.add_pages(client, ListTwinsRequest { filter, ..everywhere }, has_left).await
    }

    async fn add_pages(
        &mut self,
        client: &Client,
        mut request: ListTwinsRequest,
        is_wanted: impl Fn(&Twin) -> bool,
    ) -> anyhow::Result<()> {
        loop {
            let page = client.twin_page(request.clone()).await?;
            page.twins.iter().filter(|twin| is_wanted(twin)).try_for_each(|twin| self.add(twin))?;
            if page.next_page_token.is_empty() {
                return Ok(());
            }
            request.page_token = page.next_page_token;
        }
    }

    pub(super) fn add(&mut self, twin: &Twin) -> anyhow::Result<()> {
        let Some(device) = &twin.device else { return Ok(()) };
        // Its kind was added after the kinds were listed.
        let Some(kind) = self.kinds.iter().position(|kind| kind.name == device.kind) else { return Ok(()) };
        let name: DeviceName = device.name.parse()?;
        if twin.sensor.is_some() || !twin.former_names.is_empty() {
            self.changed.insert((name.clone(), twin.device_id.clone()), twin.clone());
        }
        let retired_us = twin.retire_time.map(microseconds);
        let former = twin.former_names.iter().map(|former| (&former.name, former.end_time.map_or(0, microseconds)));
        for (known_as, until_us) in former.chain([(&device.name, retired_us.unwrap_or(i64::MAX))]) {
            let known_as: DeviceName = known_as.parse()?;
            if self.district.as_ref().is_some_and(|district| district != known_as.district()) {
                continue;
            }
            let registered = Registered {
                name: name.clone(),
                device_id: twin.device_id.clone(),
                kind,
                retired_us,
                known_as,
                until_us,
                is_found_by_name: false,
            };
            let index = self.all.len();
            self.all.push(registered.clone());
            self.by_device_id.extend(twin.device_id.parse::<DeviceId>().ok().map(|id| (id, index)));
            self.bearers.entry(registered.known_as.clone()).or_default().push(index);
            let by_name = if retired_us.is_some() { &mut self.by_retired_name } else { &mut self.by_name };
            by_name.entry(last_part(registered.known_as.as_str()).to_owned()).or_default().push(self.all.len());
            self.all.push(Registered { is_found_by_name: true, ..registered });
            if retired_us.is_some() {
                continue;
            }
            if let Some(id) = device.labels.get(ID_LABEL) {
                self.by_id.entry(id.clone()).or_default().push(index);
            }
            let exchanged = twin.sensor.iter().flat_map(|sensor| sensor.former_ids.iter().chain([&sensor.id]));
            let address = twin.binding.as_ref().map(|binding| &binding.address);
            for id in exchanged.chain(address).chain(device.labels.get(DEV_EUI_LABEL)).filter(|id| !id.is_empty()) {
                self.by_sensor_id.entry(name_part(id)).or_default().push(index);
            }
            if let Some(title) = &device.title {
                self.by_title.entry(title.clone()).or_default().push(index);
            }
        }
        Ok(())
    }

    fn changed(&self, series: &Series) -> Option<&Twin> {
        self.changed.get(&(series.device.clone(), series.device_id.clone()))
    }

    pub(super) fn is_retired(&self, series: &Series) -> bool {
        self.with_device_id(&series.device_id).is_some_and(|device| device.retired_us.is_some())
    }

    pub(super) fn is_about_people(&self, series: &Series) -> bool {
        self.with_device_id(&series.device_id).is_some_and(|device| self.kinds[device.kind].is_about_people())
    }

    /// The sensor of the device of `series`, if it was exchanged.
    pub(super) fn sensor(&self, series: &Series) -> Option<&Sensor> {
        self.changed(series)?.sensor.as_deref()
    }

    /// The name under which the device of `series` was registered. Unlike its present name, this one never changes.
    pub(super) fn first_name<'a>(&'a self, series: &'a Series) -> &'a str {
        let first = self.changed(series).and_then(|twin| twin.former_names.first());
        first.map_or(series.device.as_str(), |first| &first.name)
    }

    /// When the device of `series` last came from another district, if it has.
    pub(super) fn moved_us(&self, series: &Series) -> Option<i64> {
        let is_elsewhere = |name: &str| district_of(name) != district_of(series.device.as_str());
        let last = self.changed(series)?.former_names.iter().rfind(|former| is_elsewhere(&former.name))?;
        last.end_time.map(microseconds)
    }

    /// `id` may begin with its district. Otherwise `district` gives it, unless that is empty. Former names count only if
    /// no present one fits. Fails if several devices fit.
    pub(super) fn find(&self, id: &str, district: &str) -> Result<Option<&Registered>, String> {
        if let Some(found) = self.with_device_id(id) {
            return Ok(Some(found));
        }
        let mut found = match DeviceName::from_typed(id) {
            Ok(name) => self.named(last_part(name.as_str()), name.district()),
            Err(_) => id.split_once('/').map(|(district, id)| self.named(id, district)).unwrap_or_default(),
        };
        if found.is_empty() {
            // An id such as `12/3` has a slash of its own.
            found = self.named(id, district);
        }
        match found[..] {
            [first, second, ..] => Err(format!(
                "`{id}` may be {} or {}: choose with --district, or write DISTRICT/DEVICE",
                first.known_as.short(),
                second.known_as.short()
            )),
            _ => Ok(found.pop()),
        }
    }

    /// Whether all of `heading` names a device, as `Bridge (North)` may, so that no part of it is a unit. With `only`, it
    /// must name that device.
    pub(super) fn is_whole_name(&self, heading: &str, only: Option<&str>) -> bool {
        let name = |id: &str| self.find(id, "").ok().flatten().map(|device| &device.name);
        // Names have no signs, so `north (%)` finds `north` too.
        let parts = Heading::new(heading);
        let has_sign_as_unit = parts.unit.is_some() && name_part(&parts.name) == name_part(heading);
        !has_sign_as_unit && name(heading).is_some_and(|found| only.is_none_or(|only| name(only) == Some(found)))
    }

    /// Finds the device whose permanent id is `text`.
    pub(super) fn with_device_id(&self, text: &str) -> Option<&Registered> {
        Some(&self.all[*self.by_device_id.get(&text.parse().ok()?)?])
    }

    /// Whether `device` has or had the name `text`, which may lack its district.
    pub(super) fn has_had_name(&self, device: &Registered, text: &str) -> bool {
        let twin = self.changed.get(&(device.name.clone(), device.device_id.clone()));
        let former = twin.into_iter().flat_map(|twin| &twin.former_names).map(|former| former.name.as_str());
        let mut names = former.chain([device.name.as_str()]);
        match DeviceName::from_typed(text) {
            Ok(typed) => names.any(|name| name == typed.as_str()),
            Err(_) => names.any(|name| last_part(name) == name_part(text)),
        }
    }

    /// Returns the device that a row with this time means: the one of the same kind that had the name of `found` then.
    pub(super) fn at<'a>(&'a self, found: &'a Registered, time_us: i64) -> &'a Registered {
        if !found.is_found_by_name {
            return found;
        }
        let bearers = self.bearers[&found.known_as].iter().map(|index| &self.all[*index]);
        let of_kind = bearers.filter(|bearer| bearer.kind == found.kind);
        bearer_at(of_kind.map(|bearer| (bearer.until_us, bearer)), time_us).unwrap_or(found)
    }

    fn named(&self, id: &str, district: &str) -> Vec<&Registered> {
        let district = name_part(district);
        let in_district = |indexes: Option<&Vec<usize>>| {
            let devices = indexes.into_iter().flatten().map(|index| &self.all[*index]);
            devices.filter(|device| district.is_empty() || device.known_as.district() == district).collect::<Vec<_>>()
        };
        // An id that is a name itself has no label.
        let exact = [in_district(self.by_name.get(id)), in_district(self.by_id.get(id))].concat();
        let named = if exact.is_empty() { in_district(self.by_name.get(&name_part(id))) } else { exact };
        let named = if named.is_empty() { in_district(self.by_sensor_id.get(&name_part(id))) } else { named };
        let titled = latest(in_district(self.by_title.get(id)));
        if !named.is_empty() {
            latest(named)
        } else if titled.len() == 1 {
            titled
        } else {
            latest(in_district(self.by_retired_name.get(&name_part(id))))
        }
    }
}

/// Keeps each device once, and only the last bearer of each name. Former names are dropped if a present one is among them.
fn latest(mut found: Vec<&Registered>) -> Vec<&Registered> {
    found.sort_by_key(|device| std::cmp::Reverse(device.until_us));
    if found.first().is_some_and(|device| device.until_us == i64::MAX) {
        found.retain(|device| device.until_us == i64::MAX);
    }
    let mut devices = BTreeSet::new();
    let mut names = BTreeSet::new();
    found.retain(|device| devices.insert(device.name.as_str()) && names.insert(device.known_as.as_str()));
    found
}
