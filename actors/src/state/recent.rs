//! The parts of a twin that readings change: reported attributes, the ring of the last readings, the version. 16
//! devices per page.
//!
//! Every reading changes this table. So a page consists of a few flat columns, which can be copied with a few
//! allocations, whatever its size. Pages are small, since a batch often changes only one device of a page.

use std::collections::BTreeMap;
use std::ops::Range;

use kvarter_cluster::{DamagedBytes, PageContent};

use crate::reading::{Reading, ReadingMark};
use crate::state::header::KindIndex;
use crate::state::page;
use crate::{AttributeNumber, DeviceNumber, message};
use kvarter_control::{Value, ValueRef};

pub(crate) const PER_PAGE: u32 = 16;

const SLOTS: usize = PER_PAGE as usize;

/// The last known value of one attribute.
#[derive(Clone, Debug, PartialEq)]
pub struct ReportedValue {
    slot: u8,
    /// 1 good, 2 uncertain, 3 out of range. Whether the value is stale depends on the reader's clock.
    pub quality: u8,
    pub attribute: AttributeNumber,
    /// For how long the value had been the same at `observed_us`, seconds. Zero unless the attribute can freeze.
    /// Or [`WITHDRAWN_S`].
    /// A duration, since it takes no room beside the fields above.
    pub(crate) unchanged_s: u32,
    pub observed_us: i64,
    pub value: Value,
}

impl ReportedValue {
    pub(crate) fn is_uncertain(&self) -> bool {
        ReadingMark(self.quality.into()).is_uncertain()
    }
}

/// [`ReportedValue::unchanged_s`] after the value of `last_us` was observed again. It counts the full seconds that the clock
/// has passed, so that fractions do not get lost.
pub(crate) fn still_unchanged_s(unchanged_s: u32, last_us: i64, observed_us: i64) -> u32 {
    let total_s = i64::from(unchanged_s) + observed_us / 1_000_000 - last_us / 1_000_000;
    u32::try_from(total_s.max(0)).unwrap_or(u32::MAX)
}

/// Identifies an observation of a device. Packed, since each twin has eight.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(Rust, packed(2))]
pub(crate) struct Observation {
    pub(crate) observed_us: i64,
    pub(crate) fingerprint: u64,
    pub(crate) attribute: AttributeNumber,
}

/// The last accepted observations of a device, to recognise duplicates.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Ring {
    observations: [Observation; Self::LENGTH as usize],
    /// Number of observations.
    length: u8,
    /// Index of the next one; if the ring is full, also of the oldest.
    next: u8,
}

impl Ring {
    const LENGTH: u8 = 8;

    pub(crate) fn push(&mut self, observation: Observation) {
        self.observations[usize::from(self.next)] = observation;
        self.next = (self.next + 1) % Self::LENGTH;
        self.length = (self.length + 1).min(Self::LENGTH);
    }

    pub(crate) fn contains(&self, observation: &Observation) -> bool {
        self.observations[..usize::from(self.length)].contains(observation)
    }

    /// Oldest first.
    fn iter(&self) -> impl Iterator<Item = &Observation> {
        let oldest = if self.length == Self::LENGTH { self.next } else { 0 };
        (0..self.length).map(move |age| &self.observations[usize::from((oldest + age) % Self::LENGTH)])
    }
}

#[derive(Clone, Copy, Default)]
struct Slot {
    /// Index of the kind plus one; 0: no device here, or a retired one.
    kind: u16,
    version: u64,
    ring: Ring,
}

#[derive(Clone, Default)]
pub(crate) struct RecentPage {
    /// Boxed, since they fill a size class of the allocator exactly, and scans do not read them.
    slots: Box<[Slot; SLOTS]>,
    /// By slot and attribute.
    reported: Vec<ReportedValue>,
    /// Where those of each slot begin in `reported`, and where the last ones end; derived.
    borders: [u32; SLOTS + 1],
    /// For uncertain attributes, by slot and attribute: the last number that was not uncertain.
    trusted: BTreeMap<(u8, AttributeNumber), f64>,
}

impl RecentPage {
    /// The kind of the device in `slot`, `None` when there is none or it is retired.
    pub(crate) fn kind(&self, slot: usize) -> Option<KindIndex> {
        self.slots[slot].kind.checked_sub(1).map(KindIndex)
    }

    pub(crate) fn version(&self, slot: usize) -> u64 {
        self.slots[slot].version
    }

    pub(crate) fn ring(&self, slot: usize) -> &Ring {
        &self.slots[slot].ring
    }

    pub(crate) fn reported(&self, slot: usize, attribute: AttributeNumber) -> Option<&ReportedValue> {
        self.find(slot, attribute).ok().map(|place| &self.reported[place])
    }

    /// The last number of an attribute that was not uncertain.
    pub(crate) fn trusted_number(&self, slot: usize, attribute: AttributeNumber) -> Option<f64> {
        let reported = self.reported(slot, attribute)?;
        if reported.is_uncertain() {
            self.trusted.get(&(slot_byte(slot), attribute)).copied()
        } else {
            reported.value.as_ref().number()
        }
    }

    /// All reported attributes of the device in `slot`, by number.
    pub(crate) fn all_reported(&self, slot: usize) -> &[ReportedValue] {
        &self.reported[self.range(slot)]
    }

    fn range(&self, slot: usize) -> Range<usize> {
        self.borders[slot] as usize..self.borders[slot + 1] as usize
    }

    fn update_borders(&mut self) {
        self.borders.fill(0);
        for reported in &self.reported {
            self.borders[usize::from(reported.slot) + 1] += 1;
        }
        for slot in 0..SLOTS {
            self.borders[slot + 1] += self.borders[slot];
        }
    }

    pub(crate) fn raise_version(&mut self, slot: usize) {
        self.slots[slot].version += 1;
    }

    pub(crate) fn register(&mut self, slot: usize, kind: KindIndex) {
        self.slots[slot].kind = kind.0 + 1;
    }

    /// Deletes everything except the version.
    pub(crate) fn retire(&mut self, slot: usize) {
        self.slots[slot] = Slot { version: self.slots[slot].version, ..Slot::default() };
        self.reported.retain(|reported| usize::from(reported.slot) != slot);
        self.update_borders();
        self.trusted.retain(|(of_slot, _), _| usize::from(*of_slot) != slot);
    }

    /// Stores an accepted reading.
    pub(crate) fn report(
        &mut self,
        slot: usize,
        attribute: AttributeNumber,
        observed_us: i64,
        value: ValueRef<'_>,
        mark: ReadingMark,
    ) {
        let observation = Observation { observed_us, fingerprint: value.fingerprint(), attribute };
        self.slots[slot].ring.push(observation);
        if mark.is_late() {
            return;
        }
        self.slots[slot].version += 1;
        match self.find(slot, attribute) {
            Ok(place) => {
                let reported = &mut self.reported[place];
                let key = (reported.slot, attribute);
                match (reported.is_uncertain(), mark.is_uncertain()) {
                    (false, true) => self.trusted.extend(reported.value.as_ref().number().map(|number| (key, number))),
                    (true, false) => drop(self.trusted.remove(&key)),
                    (false, false) | (true, true) => {}
                }
                reported.unchanged_s = if mark.is_repeated() {
                    still_unchanged_s(reported.unchanged_s, reported.observed_us, observed_us)
                } else {
                    first_unchanged_s(mark)
                };
                reported.quality = mark.quality();
                reported.observed_us = observed_us;
                match (&mut reported.value, value) {
                    // An unchanged text is not allocated again.
                    (Value::Text(old), ValueRef::Text(new)) if **old == *new => {}
                    (old, new) => *old = new.to_value(),
                }
            }
            Err(place) => {
                let reported = ReportedValue {
                    slot: slot_byte(slot),
                    quality: mark.quality(),
                    attribute,
                    unchanged_s: first_unchanged_s(mark),
                    observed_us,
                    value: value.to_value(),
                };
                // Doubling would leave a quarter of this memory unused.
                self.reported.reserve_exact(1);
                self.reported.insert(place, reported);
                self.update_borders();
            }
        }
    }

    fn find(&self, slot: usize, attribute: AttributeNumber) -> Result<usize, usize> {
        let first = self.range(slot).start;
        let found = self.all_reported(slot).binary_search_by_key(&attribute, |reported| reported.attribute);
        found.map(|index| first + index).map_err(|index| first + index)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let decoded = page::decode(bytes, |page: &message::RecentPage| page.format)?;
        let mut result = Self::default();
        if decoded.kind.len() != SLOTS || decoded.version.len() != SLOTS {
            return Err(page::damaged("a page of recent readings without 16 devices"));
        }
        for (slot, (kind, version)) in decoded.kind.iter().zip(&decoded.version).enumerate() {
            result.slots[slot].kind =
                u16::try_from(*kind).map_err(|error| page::damaged(format!("kind index: {error}")))?;
            result.slots[slot].version = *version;
        }
        let ring = decoded.ring_device.iter().zip(&decoded.ring_attribute);
        let ring = ring.zip(decoded.ring_us.iter().zip(&decoded.ring_fingerprint));
        for ((slot, attribute), (observed_us, fingerprint)) in ring {
            let slot = result.slots.get_mut(*slot as usize).ok_or_else(|| page::damaged("slot in a ring"))?;
            let attribute = attribute_from(*attribute)?;
            slot.ring.push(Observation { observed_us: *observed_us, fingerprint: *fingerprint, attribute });
        }
        result.reported = decoded
            .reported
            .unwrap_or_default()
            .iter()
            .zip(&decoded.quality)
            .map(|(reading, quality)| reported_from(&reading, *quality))
            .collect::<Result<_, _>>()?;
        result.reported.shrink_to_fit();
        result.update_borders();
        for (reported, unchanged_s) in result.reported.iter_mut().zip(decoded.unchanged_s) {
            reported.unchanged_s = unchanged_s;
        }
        for trusted in decoded.trusted {
            let slot = u8::try_from(trusted.device).map_err(|error| page::damaged(format!("trusted slot: {error}")))?;
            result.trusted.insert((slot, attribute_from(trusted.attribute)?), trusted.number);
        }
        Ok(result)
    }
}

/// In place of `unchanged_s`: the gateway has withdrawn the value, so nobody knows for how long it has lasted.
pub(crate) const WITHDRAWN_S: u32 = u32::MAX;

fn first_unchanged_s(mark: ReadingMark) -> u32 {
    if mark.is_withdrawn() { WITHDRAWN_S } else { 0 }
}

fn reported_from(reading: &Reading<'_>, quality: u32) -> Result<ReportedValue, DamagedBytes> {
    if reading.device.0 >= PER_PAGE {
        return Err(page::damaged("slot of a reported attribute"));
    }
    Ok(ReportedValue {
        slot: slot_byte(reading.device.0 as usize),
        quality: ReadingMark(quality).quality(),
        attribute: attribute_from(reading.attribute)?,
        unchanged_s: 0,
        observed_us: reading.observed_us,
        value: reading.value.ok_or_else(|| page::damaged("value of a reported attribute"))?.to_value(),
    })
}

fn attribute_from(number: u32) -> Result<AttributeNumber, DamagedBytes> {
    AttributeNumber::from_message(number).ok_or_else(|| page::damaged(format!("attribute number {number}")))
}

fn slot_byte(slot: usize) -> u8 {
    u8::try_from(slot).expect("a page has 16 slots")
}

impl PageContent for RecentPage {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let mut encoded = message::RecentPage {
            format: page::FORMAT,
            kind: self.slots.iter().map(|slot| u32::from(slot.kind)).collect(),
            version: self.slots.iter().map(|slot| slot.version).collect(),
            quality: self.reported.iter().map(|reported| u32::from(reported.quality)).collect(),
            ..Default::default()
        };
        let base_us = self.reported.iter().map(|reported| reported.observed_us).max().unwrap_or(0);
        let mut columns = message::Readings { base_us, ..Default::default() };
        for reported in &self.reported {
            let device = DeviceNumber(u32::from(reported.slot));
            columns.push(device, reported.attribute, reported.observed_us, reported.value.as_ref());
        }
        encoded.reported = Some(columns);
        if self.reported.iter().any(|reported| reported.unchanged_s > 0) {
            encoded.unchanged_s = self.reported.iter().map(|reported| reported.unchanged_s).collect();
        }
        for (&(slot, attribute), &number) in &self.trusted {
            let attribute = attribute.to_message();
            encoded.trusted.push(message::TrustedNumber { device: slot.into(), attribute, number });
        }
        for (device, slot) in (0u32..).zip(&*self.slots) {
            for observation in slot.ring.iter() {
                encoded.ring_device.push(device);
                encoded.ring_attribute.push(observation.attribute.to_message());
                encoded.ring_us.push(observation.observed_us);
                encoded.ring_fingerprint.push(observation.fingerprint);
            }
        }
        page::append(&encoded, buffer);
    }
}
