//! The replicated state of a shard, divided into copy-on-write pages. It is the same on every replica after the same
//! log entries.
//!
//! This module has the tables and the reads; [`crate::twins::apply`] changes them. Readers keep a clone, which never changes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_access::Target;
use kvarter_cluster::{LogIndex, PageTable, Timestamp};
use kvarter_conventions::time::to_micros;

use crate::{DeviceNumber, Epoch, StreamId, message};

mod binding;
pub(crate) mod changes;
pub(crate) mod commands;
mod desired_traces;
pub(crate) mod desired_values;
mod expectation;
pub(crate) mod header;
pub(crate) mod identity;
pub(crate) mod imports;
pub(crate) mod items;
pub(crate) mod moves;
pub(crate) mod names;
pub(crate) mod page;
pub(crate) mod recent;
pub(crate) mod releases;
mod reported;
mod restore;
mod safe_state;
pub(crate) mod services;
pub(crate) mod silent_times;
mod staleness;
pub(crate) mod streams;
mod twin_ref;
pub(crate) mod twins;

pub(crate) use binding::{BACNET, MODBUS, OCPP, OPC_UA};
pub use commands::CommandState;
pub use desired_values::DesiredValue;
pub use header::ShardCounters;
pub use reported::{ReportedValue, TwinValue};
pub use services::{SERVICE_STATE_BYTES_MAX, ServiceRecord};
pub use streams::Stream;
pub use twin_ref::TwinRef;

use header::{Header, KindIndex};

/// State of a shard.
#[derive(Clone, Default)]
pub struct ShardState {
    pub(crate) header: PageTable<Header>,
    pub(crate) twins: PageTable<twins::TwinsPage>,
    pub(crate) recent: PageTable<recent::RecentPage>,
    pub(crate) commands: PageTable<commands::CommandsPage>,
    pub(crate) streams: PageTable<streams::StreamsPage>,
    pub(crate) services: PageTable<services::ServicePage>,
    pub(crate) items: PageTable<items::ItemsPage>,
    pub(crate) imports: PageTable<imports::ImportPage>,
    pub(crate) moves: PageTable<moves::MovesPage>,
    /// Index of the twins by name. Derived from `twins`.
    pub(crate) names: names::NameIndex,
    /// Index of the twins by district and kind. It is built from `twins`.
    pub(crate) groups: names::NameIndex,
    /// The page number of each service, by name. Derived from `services`.
    pub(crate) service_pages: Arc<BTreeMap<Arc<str>, u32>>,
    /// The range of entries that this state has applied. It differs between replicas, and is not stored in any page.
    applied: Option<changes::AppliedSpan>,
    /// The OpenTelemetry trace contexts of recently changed desired values. They differ between replicas, and are kept
    /// only in memory.
    pub(crate) desired_traces: desired_traces::DesiredTraces,
}

impl ShardState {
    /// Returns the shard's epoch, which counts how often a leader has taken over.
    pub fn epoch(&self) -> Epoch {
        Epoch(self.header().map_or(0, |header| header.epoch))
    }

    /// Shard time: the time of the last entry.
    pub fn time(&self) -> Timestamp {
        Timestamp(self.header().map_or(0, |header| header.time_us))
    }

    pub fn counters(&self) -> ShardCounters {
        self.header().map(|header| header.counters).unwrap_or_default()
    }

    /// Districts with devices, and their number of devices.
    pub fn districts(&self) -> impl Iterator<Item = (&str, u32)> {
        self.header().into_iter().flat_map(Header::districts)
    }

    /// Returns when the newest expired gateway stream got its id, in microseconds since 1970. An unknown stream whose
    /// id is at least that old counts as expired too.
    pub fn streams_expired_us(&self) -> i64 {
        self.header().map_or(0, |header| header.streams_expired_us)
    }

    /// The twin of a device that is not retired.
    pub fn device(&self, number: DeviceNumber) -> Option<TwinRef<'_>> {
        let twin = self.twin(number).filter(|twin| !twin.identity.is_retired)?;
        Some(TwinRef { state: self, number, twin })
    }

    /// The number of the registered device `{district}/{device}`.
    pub fn find(&self, name: &str) -> Option<DeviceNumber> {
        self.names.candidates(name).find(|number| self.twin(*number).is_some_and(|twin| *twin.identity.name == *name))
    }

    /// The registered device `{district}/{device}`.
    pub fn device_named(&self, name: &str) -> Option<TwinRef<'_>> {
        self.device(self.find(name)?)
    }

    /// Returns the registered device `name`, or a failure for the caller that says whether the device is unknown or has
    /// moved.
    pub(crate) fn required(&self, name: &str) -> Result<TwinRef<'_>, message::Failure> {
        self.device_named(name).ok_or_else(|| match self.departure(name) {
            Some(departure) => departure.refusal(),
            None => message::Failure::device_not_found(name),
        })
    }

    /// Name and kind of a device, retired or not.
    pub fn identity(&self, number: DeviceNumber) -> Option<(&str, &str)> {
        let identity = &self.twin(number)?.identity;
        Some((&identity.name, self.kind_name(identity.kind)))
    }

    /// Labels of a device; empty for one that was retired before cluster version 9.
    pub fn labels(&self, number: DeviceNumber) -> Option<&BTreeMap<String, String>> {
        Some(self.twin(number)?.identity.labels())
    }

    /// The retired twins whose names are still known, by name. If several had the same name, the latest one is
    /// returned. Scans all pages that may have retired twins.
    pub(crate) fn retired(&self) -> BTreeMap<&str, Target<'_>> {
        let pages = self.twins.iter().filter(|(_, page)| page.due_us().is_some());
        let identities = pages.flat_map(|(_, page)| page.iter().map(|(_, twin)| &twin.identity));
        let targets = identities.filter(|identity| identity.is_retired).map(|identity| Target {
            name: &identity.name,
            kind: self.kind_name(identity.kind),
            labels: identity.labels(),
        });
        targets.map(|target| (target.name, target)).collect()
    }

    /// Devices with number `from` or above that are not retired, by number.
    pub fn devices(&self, from: DeviceNumber) -> impl Iterator<Item = TwinRef<'_>> {
        self.devices_on_pages(from, |_| true)
    }

    /// Like [`Self::devices`], but only the twins of `kind`. Pages without such a twin are skipped cheaply.
    pub fn of_kind(&self, kind: &str, from: DeviceNumber) -> impl Iterator<Item = TwinRef<'_>> + use<'_> {
        let kind = self.header().and_then(|header| header.kind_index(kind));
        kind.into_iter().flat_map(move |kind| {
            let twins = self.devices_on_pages(from, move |page| page.may_have(kind));
            twins.filter(move |twin| twin.twin.identity.kind == kind)
        })
    }

    fn devices_on_pages(
        &self,
        from: DeviceNumber,
        is_wanted: impl Fn(&twins::TwinsPage) -> bool,
    ) -> impl Iterator<Item = TwinRef<'_>> {
        let (first_page, first_slot) = page::place(from.0, twins::PER_PAGE);
        let pages = self.twins.iter_from(first_page).filter(move |(_, page)| is_wanted(page));
        let twins = pages.flat_map(move |(number, page)| {
            let from = if number == first_page { first_slot } else { 0 };
            page.iter().filter(move |(slot, _)| *slot >= from).map(move |(slot, twin)| (number, slot, twin))
        });
        let present = twins.filter(|(_, _, twin)| !twin.identity.is_retired);
        present.map(|(page, slot, twin)| TwinRef { state: self, number: device_at(page, slot), twin })
    }

    /// Returns all twins, retired or not, on the storage pages that were changed after the log entry `index`. With
    /// `None`, returns every twin. Readings are stored elsewhere, so they do not count as changes.
    pub(crate) fn twins_changed_after(
        &self,
        index: Option<LogIndex>,
    ) -> impl Iterator<Item = (DeviceNumber, &twins::Twin)> {
        let pages = self.twins.changed_after(index);
        pages.flat_map(|(number, page)| page.iter().map(move |(slot, twin)| (device_at(number, slot), twin)))
    }

    /// The twins of a kind in the district of the twin `beside`.
    pub(crate) fn of_kind_beside(&self, kind: &str, beside: &str) -> impl Iterator<Item = TwinRef<'_>> {
        self.of_kind_in(kind, kvarter_conventions::district_of_short(beside), DeviceNumber(0))
    }

    /// Like [`Self::of_kind`], but only the twins in `district`, in the order of their registration.
    pub(crate) fn of_kind_in(
        &self,
        kind: &str,
        district: &str,
        from: DeviceNumber,
    ) -> impl Iterator<Item = TwinRef<'_>> {
        let numbers = self.groups.candidates(&names::group(district, kind)).filter(move |number| *number >= from);
        let twins = numbers.filter_map(|number| self.device(number));
        twins.filter(move |twin| twin.kind() == kind && kvarter_conventions::district_of_short(twin.name()) == district)
    }

    /// The number of twins in [`Self::of_kind_in`], from the index alone.
    pub(crate) fn count_of_kind_in(&self, kind: &str, district: &str) -> u32 {
        u32::try_from(self.groups.candidates(&names::group(district, kind)).count()).unwrap_or(u32::MAX)
    }

    /// Returns the twins of `kind` in all districts. The kind must describe records, which are twins without a device,
    /// such as alarms.
    pub(crate) fn records_of_kind<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = TwinRef<'a>> {
        let districts = self.header().into_iter().flat_map(Header::districts_with_records);
        districts.flat_map(move |district| self.of_kind_in(kind, district, DeviceNumber(0)))
    }

    /// Returns the connected devices to which something has to be delivered, such as an open command. A new leader
    /// starts their actors.
    pub fn live_devices(&self) -> impl Iterator<Item = DeviceNumber> {
        let retired = self.all_handed_back().filter(|twin| twin.awaits_confirmation());
        let devices = self.devices(DeviceNumber(0)).chain(retired);
        devices.filter(|twin| twin.connectivity().0 && twin.has_work()).map(TwinRef::number)
    }

    pub fn stream(&self, id: StreamId) -> Option<&Stream> {
        self.streams.page(streams::page_of(id))?.streams.get(&id)
    }

    /// All known streams, open or not.
    pub fn streams(&self) -> impl Iterator<Item = (StreamId, &Stream)> {
        self.streams.iter().flat_map(|(_, page)| page.streams.iter().map(|(id, stream)| (*id, stream)))
    }

    /// Streams that have been unused for `age`.
    pub fn streams_to_expire(&self, now: Timestamp, age: Duration) -> impl Iterator<Item = StreamId> {
        let horizon_us = now.0.saturating_sub(to_micros(age));
        self.streams().filter(move |(_, stream)| stream.used_us <= horizon_us).map(|(id, _)| id)
    }

    /// Returns what the shard stores about the service `name`, which has the form `{district}/{service}`.
    pub fn service(&self, name: &str) -> Option<&ServiceRecord> {
        self.services.page(*self.service_pages.get(name)?)?.service.as_ref()
    }

    /// The data that the service `{district}/{service}` has stored about a device.
    pub(crate) fn item(&self, service: &str, device: DeviceNumber) -> Option<&bytes::Bytes> {
        let page = self.items.page(device.0 / items::PER_PAGE)?;
        let slot = device.0 % items::PER_PAGE;
        let stored = self.service_pages.get(service).and_then(|number| page.item(slot, *number));
        stored.or_else(|| page.item(slot, items::brought_for(service)))
    }

    /// All services in the order of their names.
    pub fn services(&self) -> impl Iterator<Item = &ServiceRecord> {
        self.service_pages.values().filter_map(|number| self.services.page(*number)?.service.as_ref())
    }

    /// Returns when the next open command expires or the next stored result of a command is deleted, in microseconds
    /// since 1970.
    pub fn commands_due_us(&self) -> Option<i64> {
        self.commands.iter().filter_map(|(_, page)| page.due_us()).min()
    }

    /// The open commands whose deadline has passed at `now`, and the receipts (ended commands) whose retention is over
    /// at the time `confirmed`, with their devices.
    pub(crate) fn commands_due(
        &self,
        now: Timestamp,
        confirmed: Timestamp,
    ) -> impl Iterator<Item = (DeviceNumber, &message::CommandRecord)> {
        let pages = self.commands.iter().filter(move |(_, page)| page.due_us().is_some_and(|due_us| due_us <= now.0));
        pages.flat_map(move |(number, page)| {
            page.due(now.0, confirmed.0)
                .map(move |command| (DeviceNumber(number * commands::PER_PAGE + command.slot), command))
        })
    }

    /// Returns the next time at which a desired value expires, a twin is due to be retired, or a retired twin is due to
    /// be deleted. In microseconds since 1970.
    pub fn twins_due_us(&self) -> Option<i64> {
        self.twins.iter().filter_map(|(_, page)| page.due_us()).min()
    }

    /// The desired values that have expired, with their devices.
    pub(crate) fn desired_values_due(&self, now: Timestamp) -> impl Iterator<Item = (DeviceNumber, &DesiredValue)> {
        self.twins_due(now).flat_map(move |(device, twin)| {
            let due = twin.desired_values.all().iter().filter(move |desired| desired.is_over(now.0));
            due.map(move |desired| (device, desired))
        })
    }

    /// The twins that are due to be retired, and the retired twins whose names are due to be deleted.
    pub(crate) fn twins_over(&self, now: Timestamp) -> impl Iterator<Item = (DeviceNumber, &twins::Twin)> {
        self.twins_due(now).filter(move |(_, twin)| twin.until_us.is_some_and(|until_us| until_us <= now.0))
    }

    /// Returns every twin that shares a storage page with an expired twin or desired value. The caller must filter out
    /// those that are not due.
    fn twins_due(&self, now: Timestamp) -> impl Iterator<Item = (DeviceNumber, &twins::Twin)> {
        let pages = self.twins.iter().filter(move |(_, page)| page.due_us().is_some_and(|due_us| due_us <= now.0));
        pages.flat_map(|(number, page)| page.iter().map(move |(slot, twin)| (device_at(number, slot), twin)))
    }

    pub(crate) fn header(&self) -> Option<&Header> {
        self.header.page(0)
    }

    pub(crate) fn header_mut(&mut self, index: LogIndex) -> &mut Header {
        self.header.page_mut(0, index)
    }

    pub(crate) fn next_device(&self) -> u32 {
        self.header().map_or(0, |header| header.next_device)
    }

    pub(crate) fn kind_name(&self, index: KindIndex) -> &str {
        self.header().and_then(|header| header.kind(index)).map_or("", |kind| kind)
    }

    pub(crate) fn twin(&self, number: DeviceNumber) -> Option<&twins::Twin> {
        let (page, slot) = page::place(number.0, twins::PER_PAGE);
        self.twins.page(page)?.twin(slot)
    }

    pub(crate) fn version(&self, number: DeviceNumber) -> u64 {
        let (page, slot) = page::place(number.0, recent::PER_PAGE);
        self.recent.page(page).map_or(0, |page| page.version(slot))
    }
}

/// Returns the number of the device whose twin is stored at position `slot` of the storage page `page`.
fn device_at(page: u32, slot: usize) -> DeviceNumber {
    DeviceNumber(page * twins::PER_PAGE + u32::try_from(slot).expect("a page has 64 slots"))
}
