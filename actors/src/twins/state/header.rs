//! The shard's header: small counters and tables that change with nearly every entry. One page.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_cluster::{DamagedBytes, PageContent};

use crate::twins::state::page;
use crate::{Class, message};

/// Counters in the replicated state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShardCounters {
    /// Number of devices, without retired ones.
    pub devices: u64,
    pub readings_stored: u64,
    pub readings_late: u64,
    pub readings_duplicate: u64,
    pub readings_rejected: u64,
    pub commands_issued: u64,
    pub commands_succeeded: u64,
    pub commands_open: u64,
}

/// Index of a kind in the header, by which twins refer to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct KindIndex(pub(crate) u16);

#[derive(Clone, Default)]
pub(crate) struct Header {
    pub(crate) epoch: u64,
    pub(crate) time_us: i64,
    pub(crate) next_device: u32,
    pub(crate) streams_expired_us: i64,
    pub(crate) counters: ShardCounters,
    pub(crate) has_ids: bool,
    /// Whether every label `not_personal` in the shard was set by an admin.
    pub(crate) guards_declarations: bool,
    /// Number of renames so far. It helps to order the departures from one name.
    pub(crate) renames: u64,
    /// Rises when a binding changes without the knowledge of its connector, which then lists its devices again.
    pub(crate) binding_revision: u64,
    kinds: Arc<Vec<Arc<str>>>,
    districts: Population,
    records: Population,
}

/// Number of twins, without retired ones, by district.
type Population = Arc<BTreeMap<Box<str>, u32>>;

impl Header {
    pub(crate) fn kind(&self, index: KindIndex) -> Option<&Arc<str>> {
        self.kinds.get(usize::from(index.0))
    }

    pub(crate) fn districts_with_records(&self) -> impl Iterator<Item = &str> {
        self.records.keys().map(|district| &**district)
    }

    /// The index of `kind`, or `None` if no twin of this shard ever had that kind.
    pub(crate) fn kind_index(&self, kind: &str) -> Option<KindIndex> {
        let index = self.kinds.iter().position(|known| **known == *kind)?;
        u16::try_from(index).ok().map(KindIndex)
    }

    /// The index of `kind`, assigned on first use.
    pub(crate) fn intern_kind(&mut self, kind: &str) -> KindIndex {
        self.kind_index(kind).unwrap_or_else(|| {
            Arc::make_mut(&mut self.kinds).push(kind.into());
            KindIndex(u16::try_from(self.kinds.len() - 1).expect("a catalog has fewer than 65,536 kinds"))
        })
    }

    /// Number of devices in each district.
    pub(crate) fn districts(&self) -> impl Iterator<Item = (&str, u32)> {
        self.districts.iter().map(|(district, devices)| (&**district, *devices))
    }

    /// Number of twins of `class` in `district`; services are not counted.
    pub(crate) fn count_of(&self, class: Class, district: &str) -> u32 {
        match class {
            Class::Device => self.districts.get(district).copied().unwrap_or(0),
            Class::Record => self.records.get(district).copied().unwrap_or(0),
            Class::Service => 0,
        }
    }

    /// Updates the counts after a twin of `class` was added to `district` (`has_come`) or removed from it.
    pub(crate) fn count(&mut self, class: Class, district: &str, has_come: bool) {
        let change = |count: u32| if has_come { count + 1 } else { count.saturating_sub(1) };
        let count = change(self.count_of(class, district));
        let population = match class {
            Class::Device => &mut self.districts,
            Class::Record => &mut self.records,
            Class::Service => return,
        };
        match Arc::make_mut(population) {
            population if count == 0 => drop(population.remove(district)),
            population => drop(population.insert(district.into(), count)),
        }
        self.counters.devices = self.districts.values().copied().map(u64::from).sum();
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let page = page::decode(bytes, |page: &message::HeaderPage| page.format)?;
        Ok(Self {
            epoch: page.epoch,
            time_us: page.time_us,
            next_device: page.next_device,
            streams_expired_us: page.streams_expired_us,
            has_ids: page.has_ids,
            guards_declarations: page.guards_declarations,
            renames: page.renames,
            binding_revision: page.binding_revision,
            counters: ShardCounters {
                devices: page.districts.values().copied().map(u64::from).sum(),
                readings_stored: page.readings_stored,
                readings_late: page.readings_late,
                readings_duplicate: page.readings_duplicate,
                readings_rejected: page.readings_rejected,
                commands_issued: page.commands_issued,
                commands_succeeded: page.commands_succeeded,
                commands_open: page.commands_open,
            },
            kinds: Arc::new(page.kinds.into_iter().map(Into::into).collect()),
            districts: population_from(page.districts),
            records: population_from(page.records),
        })
    }
}

fn population_from(districts: BTreeMap<String, u32>) -> Population {
    Arc::new(districts.into_iter().map(|(district, twins)| (district.into(), twins)).collect())
}

fn population_to_message(population: &Population) -> BTreeMap<String, u32> {
    population.iter().map(|(district, twins)| (district.to_string(), *twins)).collect()
}

impl PageContent for Header {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let page = message::HeaderPage {
            format: page::FORMAT,
            epoch: self.epoch,
            time_us: self.time_us,
            next_device: self.next_device,
            streams_expired_us: self.streams_expired_us,
            has_ids: self.has_ids,
            guards_declarations: self.guards_declarations,
            renames: self.renames,
            binding_revision: self.binding_revision,
            kinds: self.kinds.iter().map(|kind| kind.to_string()).collect(),
            districts: population_to_message(&self.districts),
            records: population_to_message(&self.records),
            readings_stored: self.counters.readings_stored,
            readings_late: self.counters.readings_late,
            readings_duplicate: self.counters.readings_duplicate,
            readings_rejected: self.counters.readings_rejected,
            commands_issued: self.counters.commands_issued,
            commands_succeeded: self.counters.commands_succeeded,
            commands_open: self.counters.commands_open,
        };
        page::append(&page, buffer);
    }
}
