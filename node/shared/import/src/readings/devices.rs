//! Keeps the cluster's answers to which devices a file means.
//!
//! The reader calls no cluster. [`Devices`] notes the texts for which it has no answer yet, and the file is read again
//! after those are looked up. The first attempt is only a [survey](super::survey), which usually finds them all.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{AddressHistory, AddressPeriod, AddressSource, Kind, Sensor, SourceAddress, Twin};
use kvarter_api::{ADDRESS_BYTES_MAX, Client, DeviceName, DistrictName};
use kvarter_conventions::{DeviceId, district_of, last_part, name_part};
use kvarter_records::conversion::microseconds;

use super::series::Series;
use crate::devices::Heading;

/// Maximum number of different texts that name devices in the files of one import.
const ADDRESSES_MAX: usize = 2_000_000;

#[derive(Default)]
pub struct Devices {
    pub(super) kinds: Vec<Kind>,
    source: AddressSource,
    /// By district and id. An error says why the address means no device at any time.
    answers: HashMap<(String, String), Result<Option<Registered>, String>>,
    /// The twins that have had another name or sensor, or are retired, by their names and ids.
    changed: HashMap<(DeviceName, String), Twin>,
    missed: Mutex<Missed>,
}

/// What the cluster has yet to be asked.
#[derive(Default)]
struct Missed {
    /// Each is a district and an id.
    addresses: BTreeSet<(String, String)>,
    kinds: BTreeSet<String>,
}

/// The device that an address means. For an address that has meant several, it is the last.
pub(super) struct Registered {
    /// The device's present name, or its last one if it is retired.
    pub(super) name: DeviceName,
    pub(super) device_id: String,
    /// Index in [`Devices::kinds`].
    pub(super) kind: usize,
    pub(super) retired_us: Option<i64>,
    pub(super) known_as: DeviceName,
    /// Whether the file has given the name, which other devices may have had before.
    pub(super) is_found_by_name: bool,
    /// If the address has meant different things: the end of each period, and its device or why it has none.
    periods: Vec<(i64, Result<Self, String>)>,
}

impl Registered {
    /// Returns the device that the address meant at this time.
    pub(super) fn at(&self, time_us: i64) -> Result<&Self, &str> {
        let period = self.periods.iter().find(|(until_us, _)| time_us < *until_us);
        period.map_or(Ok(self), |(_, device)| device.as_ref().map_err(String::as_str))
    }
}

impl Devices {
    /// Only the devices count that are or were in `district`, or that are bound to `connector`.
    pub async fn new(
        client: &Client,
        district: Option<&DistrictName>,
        connector: Option<&DeviceName>,
    ) -> anyhow::Result<Self> {
        let source = AddressSource {
            connector: connector.map(DeviceName::to_string).unwrap_or_default(),
            district: district.map(DistrictName::district).unwrap_or_default().to_owned(),
            is_file: true,
            ..AddressSource::default()
        };
        Ok(Self { kinds: client.kinds().await?, source, ..Self::default() })
    }

    /// Calls `read` until it has had an answer for each device that it has looked for.
    pub async fn read_with<T>(
        &mut self,
        client: &Client,
        read: impl Fn(&Self) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        loop {
            let result = read(self);
            if !self.has_missed() {
                return result;
            }
            drop(result);
            self.look_up_missed(client).await?;
        }
    }

    /// Whether a file has to be read again after [`Self::look_up_missed`].
    pub fn has_missed(&self) -> bool {
        !self.missed().addresses.is_empty()
    }

    pub(super) fn has_answers(&self) -> bool {
        !self.answers.is_empty()
    }

    /// Fails if the files name more devices than can be looked up.
    pub fn check_count(&self) -> anyhow::Result<()> {
        let count = self.answers.len() + self.missed().addresses.len();
        ensure!(count <= ADDRESSES_MAX, "it names more than {ADDRESSES_MAX} different devices: split it");
        Ok(())
    }

    pub async fn look_up_missed(&mut self, client: &Client) -> anyhow::Result<()> {
        self.check_count()?;
        let addresses = self.take_missed();
        for addresses in addresses.chunks(kvarter_api::ADDRESSES_MAX) {
            let histories = client.find_devices(&self.source, addresses).await?;
            ensure!(histories.len() == addresses.len(), "the cluster has not answered for each device");
            addresses.iter().zip(histories).try_for_each(|(address, history)| self.add(address, history))?;
        }
        Ok(())
    }

    fn take_missed(&mut self) -> Vec<SourceAddress> {
        let addresses = std::mem::take(&mut self.missed().addresses);
        let kinds = Vec::from_iter(self.missed().kinds.iter().cloned());
        self.source.kinds = kinds;
        addresses.into_iter().map(|(district, id)| SourceAddress { id, district, ..SourceAddress::default() }).collect()
    }

    fn add(&mut self, address: &SourceAddress, mut history: AddressHistory) -> anyhow::Result<()> {
        // The kind of a retired device may have been deleted.
        for period in &mut history.periods {
            period.twin.take_if(|twin| self.kind_of(twin).is_none());
        }
        let last = history.periods.iter().rfind(|period| period.twin.is_some());
        let answer = if let Some(last) = last {
            let mut found = self.registered(last)?;
            for period in history.periods.iter().filter(|_| history.periods.len() > 1) {
                let device = period.twin.is_some().then(|| self.registered(period)).transpose()?;
                let reason = match period.refusal.as_str() {
                    "" => format!("at that time, `{}` was no device of this kind within the caller's role", address.id),
                    refusal => refusal.to_owned(),
                };
                let device = device.filter(|device| device.kind == found.kind).ok_or(reason);
                found.periods.push((period.end_time.map_or(i64::MAX, microseconds), device));
            }
            Ok(Some(found))
        } else {
            history.periods.into_iter().map(|period| period.refusal).rfind(|it| !it.is_empty()).map_or(Ok(None), Err)
        };
        self.answers.insert((address.district.clone(), address.id.clone()), answer);
        Ok(())
    }

    fn registered(&mut self, period: &AddressPeriod) -> anyhow::Result<Registered> {
        let twin = period.twin.as_ref().context("the period has no device")?;
        let (name, kind) = twin.names().last().zip(self.kind_of(twin)).context("the cluster's answer is malformed")?;
        if twin.sensor.is_some() || !twin.former_names.is_empty() || twin.retire_time.is_some() {
            self.changed.insert((name.clone(), twin.device_id.clone()), twin.clone());
        }
        Ok(Registered {
            name,
            device_id: twin.device_id.clone(),
            kind,
            retired_us: twin.retire_time.map(microseconds),
            known_as: period.name.parse()?,
            is_found_by_name: period.is_by_name,
            periods: Vec::new(),
        })
    }

    fn kind_of(&self, twin: &Twin) -> Option<usize> {
        self.kinds.iter().position(|kind| twin.device.as_ref().is_some_and(|device| device.kind == kind.name))
    }

    fn missed(&self) -> MutexGuard<'_, Missed> {
        self.missed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that the file has an attribute of `kind`, so that the lookup prefers such devices.
    pub(super) fn prefer(&self, kind: &Kind) {
        self.missed().kinds.insert(kind.name.clone());
    }

    fn changed(&self, series: &Series) -> Option<&Twin> {
        self.changed.get(&(series.device.clone(), series.device_id.clone()))
    }

    pub(super) fn is_retired(&self, series: &Series) -> bool {
        self.changed(series).is_some_and(|twin| twin.retire_time.is_some())
    }

    /// Whether the files name a device of a kind that is about people.
    pub(super) fn has_personal_device(&self) -> bool {
        self.answers.values().flatten().flatten().any(|device| self.kinds[device.kind].is_about_people())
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

    /// `id` may begin with its district. Otherwise `district` gives it, unless that is empty. Fails if several devices
    /// fit. An address that has not been looked up yet is noted, and counts as unknown.
    pub(super) fn find(&self, id: &str, district: &str) -> Result<Option<&Registered>, String> {
        if id.is_empty() || id.len().max(district.len()) > ADDRESS_BYTES_MAX {
            return Ok(None);
        }
        let address = (district.to_owned(), id.to_owned());
        if let Some(answer) = self.answers.get(&address) {
            return answer.as_ref().map(Option::as_ref).map_err(String::clone);
        }
        let mut missed = self.missed();
        if missed.addresses.len() <= ADDRESSES_MAX {
            missed.addresses.insert(address);
        }
        Ok(None)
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
        let id = text.parse::<DeviceId>().ok()?.to_string();
        self.find(&id, "").ok()?.filter(|device| device.device_id == id)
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
}

#[cfg(test)]
impl Devices {
    /// Does what [`Self::read_with`] does, for a cluster that has these `kinds` and `twins`.
    pub(super) fn read_in<T>(
        kinds: &[Kind],
        twins: &[kvarter_records::lookup::KnownDevice],
        district: &str,
        read: impl Fn(&Self) -> T,
    ) -> T {
        let source = AddressSource { district: district.to_owned(), is_file: true, ..AddressSource::default() };
        let mut devices = Self { kinds: kinds.to_vec(), source, ..Self::default() };
        loop {
            let result = read(&devices);
            if !devices.has_missed() {
                return result;
            }
            for address in devices.take_missed() {
                let history = kvarter_records::lookup::find(&devices.source, &address, &Vec::from_iter(twins));
                devices.add(&address, history).unwrap();
            }
        }
    }
}
