//! Recognises the first reading of a new meter that reports under the old meter's id.
//!
//! A person may enter an exchange before the meters are swapped. Until then, the old meter's readings keep their old
//! offset. The first reading that does not continue them shows the swap, for all counters of the device. If the old
//! meter has reported in between, the exchange then moves to just after its last reading.
//!
//! A zero may be the new meter's first count, or a false reading of the old one. It shows the swap provisionally, so
//! that the total is right in both cases. If the next other count continues the old meter's, the wait resumes.

use std::collections::BTreeMap;

use kvarter_conventions::time::DAY_US;

use super::counts::{is_below, plausible_use};
use crate::message::{ContinuedCounter, ProvisionalSwap, Sensor};
use crate::twins::decide::Decider;
use crate::twins::decide::readings::is_valid_and_in_range;
use crate::twins::reading::Reading;
use crate::{Attribute, AttributeNumber, DeviceNumber, TwinRef};

/// How long the old meter may go on reporting if no starting count is stated. Without this limit, a new meter that was
/// preset to the old one's count would never be recognised.
const SWAP_DELAY_MAX_US: i64 = 7 * DAY_US;
/// A count is taken to follow another one if it is higher by at most this share of the plausible use. With a larger
/// share, more new meters would be mistaken for the old one.
const USE_SHARE: f64 = 0.05;
/// If a starting count is stated, the old meter's count may change by this share of the distance to it.
const DISTANCE_SHARE: f64 = 0.1;

#[derive(Clone, Copy)]
pub(super) struct OldReading {
    observed_us: i64,
    count: f64,
}

/// The last reading of each old meter's counter in the part of a batch that has been checked.
pub(super) type OldReadings = BTreeMap<(DeviceNumber, AttributeNumber), OldReading>;

impl Decider<'_> {
    /// Returns the device's sensor after the swap, if `reading` is the first of an awaited meter. Also returns the
    /// sensor if `reading` confirms or refutes a provisional swap.
    pub(super) fn swapped(&self, reading: &Reading<'_>, in_batch: &mut OldReadings) -> Option<Sensor> {
        let (attribute, counter) = self.counter_of(reading)?;
        let (twin, kind) = self.device_with_kind(reading.device)?;
        let sensor = twin.sensor().filter(|sensor| sensor.awaits_meter || sensor.provisional_swap.is_some())?;
        if self.is_before_exchange(reading) || !is_valid_and_in_range(kind, reading, self.now.0) {
            return None;
        }
        let last_of = |attribute: &Attribute, counter: &ContinuedCounter| {
            let checked = in_batch.get(&(reading.device, attribute.number)).copied();
            checked.or_else(|| self.old_reading(twin, attribute, counter))
        };
        let next = OldReading { observed_us: reading.observed_us, count: reading.value?.number()? };
        if let Some(swap) = &sensor.provisional_swap {
            if next.count == 0.0 {
                return None;
            }
            let count = counter.old_reading.unwrap_or(counter.old_count);
            if !continues(attribute, counter, OldReading { observed_us: sensor.exchanged_us, count }, next) {
                return Some(Sensor { provisional_swap: None, ..sensor.clone() });
            }
            in_batch.insert((reading.device, attribute.number), next);
            return Some(awaiting_again(sensor, swap));
        }
        let at_exchange = OldReading { observed_us: sensor.exchanged_us - 1, count: counter.old_count };
        let last = last_of(attribute, counter).unwrap_or(at_exchange);
        let is_late = next.observed_us < last.observed_us && last.observed_us <= self.now.0;
        if is_late {
            return None;
        }
        let has_start = sensor.counters.values().any(|counter| counter.new_count.is_some());
        let is_overdue = !has_start && last.observed_us - sensor.exchanged_us > SWAP_DELAY_MAX_US;
        if !is_overdue && continues(attribute, counter, last, next) {
            in_batch.insert((reading.device, attribute.number), next);
            return None;
        }
        let mut swapped = Sensor { awaits_meter: false, ..sensor.clone() };
        for (name, counter) in &mut swapped.counters {
            let last = kind.attribute_named(name).and_then(|attribute| last_of(attribute, counter));
            if let Some(last) = last.filter(|last| last.observed_us >= sensor.exchanged_us) {
                counter.old_count = counter.old_count.max(last.count);
                counter.old_reading = Some(last.count);
            }
        }
        swapped.exchanged_us = (last.observed_us + 1).clamp(sensor.exchanged_us, next.observed_us);
        if next.count == 0.0 {
            let unstated = sensor.counters.iter().filter(|(_, counter)| counter.new_count.is_none());
            let unstated_starts = unstated.map(|(name, _)| name.clone()).collect();
            swapped.provisional_swap = Some(ProvisionalSwap { unstated_starts });
        }
        Some(swapped)
    }

    /// The old meter's final count, including what it has counted since the exchange was entered.
    pub(super) fn old_count_so_far(&self, twin: TwinRef<'_>, attribute: &Attribute, counter: &ContinuedCounter) -> f64 {
        let awaits_meter = twin.sensor().is_some_and(|sensor| sensor.awaits_meter);
        match self.old_reading(twin, attribute, counter) {
            Some(last) if awaits_meter && self.has_reported(twin, attribute) => counter.old_count.max(last.count),
            _ => counter.old_count,
        }
    }

    fn old_reading(&self, twin: TwinRef<'_>, attribute: &Attribute, counter: &ContinuedCounter) -> Option<OldReading> {
        let (observed_us, _) = self.latest(twin.number(), attribute.number)?;
        let total = self.last_total(twin.number(), attribute).filter(|total| *total >= 0.0)?;
        Some(OldReading { observed_us, count: total - counter.old_offset })
    }
}

/// Takes back a provisional `swap`, and the starting counts that readings have set since.
fn awaiting_again(sensor: &Sensor, swap: &ProvisionalSwap) -> Sensor {
    let mut sensor = Sensor { awaits_meter: true, provisional_swap: None, ..sensor.clone() };
    for (name, counter) in &mut sensor.counters {
        if swap.unstated_starts.contains(name) {
            counter.new_count = None;
        }
    }
    sensor
}

/// Whether `next` is a further reading of the old meter.
fn continues(attribute: &Attribute, counter: &ContinuedCounter, last: OldReading, next: OldReading) -> bool {
    let end = last.count.max(counter.old_count);
    let use_max = plausible_use(attribute, last.count, next.observed_us - last.observed_us);
    let has_changed = is_below(last.count, next.count, counter.old_offset);
    let follows = |start: f64| start <= next.count && (last.count < start || next.count - start <= USE_SHARE * use_max);
    let change_max = match counter.new_count {
        Some(start) if has_changed && follows(start) => return false,
        Some(start) => use_max.min(DISTANCE_SHARE * (end - start).abs()),
        None => USE_SHARE * use_max,
    };
    let lowest = last.count.max(end - change_max);
    !is_below(next.count, lowest, counter.old_offset) && !is_below(end + change_max, next.count, counter.old_offset)
}
