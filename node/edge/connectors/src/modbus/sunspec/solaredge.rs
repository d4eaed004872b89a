//! Reads SolarEdge batteries. They are not in any SunSpec model, although the inverter's power includes theirs. Pure.
//!
//! The registers are those that evcc and WillCodeForCats/solaredge-modbus-multi read. They are never written.

use super::point::{Poll, Section, holding, text};
use crate::modbus::register::Block;

/// The id of a battery's [`Section`], which has no header. No SunSpec model has this id.
pub(super) const BATTERY: u16 = 0;
/// The first register of each battery that an inverter can have.
const BASES: [u16; 3] = [0xE100, 0xE200, 0xE400];

/// Register offsets of a battery's strings.
const MAKER: usize = 0;
const SERIAL_NUMBER: usize = 0x30;
/// Register offsets of a battery's floats, which are in Wh, W or percent. The power is positive while the battery
/// charges.
const CAPACITY: u16 = 0x42;
const CHARGE_MAX: u16 = 0x44;
const DISCHARGE_MAX: u16 = 0x46;
const POWER: u16 = 0x74;
const HEALTH: u16 = 0x82;
const CHARGE: u16 = 0x84;

/// Finds the batteries of one inverter. The results are kept when the inverter is scanned again, so that a failed read
/// does not make a battery disappear.
#[derive(Clone, Debug, Default)]
pub(super) struct BatterySearch {
    /// The inverter's serial number.
    inverter: String,
    /// For each of [`BASES`], the serial number of its battery.
    found: [Option<String>; 3],
}

impl BatterySearch {
    pub(super) fn begin(&mut self, inverter: &str) {
        if self.inverter != inverter {
            *self = Self { inverter: inverter.to_owned(), ..Self::default() };
        }
    }

    /// Returns the block that identifies battery `index`, or `None` after the last possible battery.
    pub(super) fn block(index: usize) -> Option<Block> {
        BASES.get(index).map(|base| holding(*base, CAPACITY + 2))
    }

    /// Handles the reply to the read of [`Self::block`].
    pub(super) fn take(&mut self, index: usize, words: &[u16]) {
        let string = |offset: usize| words.get(offset..offset + 16).map(text).unwrap_or_default();
        let capacity_wh = words.get(usize::from(CAPACITY)..).and_then(float);
        // Check the maker's name too, because a battery may report a capacity of 0
        // (WillCodeForCats/solaredge-modbus-multi#961).
        let is_present = capacity_wh.is_some_and(|capacity_wh| capacity_wh > 0.0 || !string(MAKER).is_empty());
        let serial_number = string(SERIAL_NUMBER);
        let is_copy = !serial_number.is_empty() && self.found[..index].iter().flatten().any(|it| *it == serial_number);
        self.found[index] = (is_present && !is_copy).then_some(serial_number);
    }

    pub(super) fn sections(&self) -> impl Iterator<Item = Section> {
        let present = BASES.into_iter().zip(&self.found).filter(|(_, found)| found.is_some());
        present.map(|(address, _)| Section { id: BATTERY, address, length: CHARGE + 2 })
    }
}

/// The requests that poll the battery at `base`.
pub(super) fn blocks(base: u16) -> Vec<Block> {
    let floats = |first: u16, last: u16| holding(base + first, last + 2 - first);
    vec![floats(CAPACITY, DISCHARGE_MAX), floats(POWER, CHARGE)]
}

pub(super) fn discharge_w(poll: Poll<'_>) -> Option<f64> {
    Some(-numbers(poll, POWER)?.iter().sum::<f64>())
}

pub(super) fn capacity_wh(poll: Poll<'_>) -> Option<f64> {
    total_rating(poll, CAPACITY)
}

pub(super) fn ratings_w(poll: Poll<'_>) -> Vec<f64> {
    [CHARGE_MAX, DISCHARGE_MAX].into_iter().filter_map(|offset| total_rating(poll, offset)).collect()
}

pub(super) fn charge_percent(poll: Poll<'_>) -> Option<f64> {
    mean(poll, CHARGE)
}

pub(super) fn health_percent(poll: Poll<'_>) -> Option<f64> {
    mean(poll, HEALTH).filter(|percent| *percent > 0.0)
}

/// Returns the mean of a percentage over all batteries, weighted by their capacity.
fn mean(poll: Poll<'_>, offset: u16) -> Option<f64> {
    let percents = numbers(poll, offset)?;
    if let [only] = percents[..] {
        return Some(only);
    }
    let weighted = percents.iter().zip(numbers(poll, CAPACITY)?).map(|(percent, capacity_wh)| percent * capacity_wh);
    Some(weighted.sum::<f64>() / capacity_wh(poll)?)
}

fn total_rating(poll: Poll<'_>, offset: u16) -> Option<f64> {
    let ratings = numbers(poll, offset)?;
    ratings.iter().all(|rating| *rating > 0.0).then(|| ratings.iter().sum())
}

/// Returns the float at `offset` for each battery, or `None` if there is no battery or one of them has no value.
fn numbers(poll: Poll<'_>, offset: u16) -> Option<Vec<f64>> {
    let batteries = poll.sections.iter().filter(|section| section.id == BATTERY);
    let number = |battery: &Section| float(&poll.registers.words(holding(battery.address + offset, 2))?);
    batteries.map(number).collect::<Option<Vec<_>>>().filter(|numbers| !numbers.is_empty())
}

/// Decodes a SolarEdge float. The low word comes first, and the largest magnitudes mean "no value".
fn float(words: &[u16]) -> Option<f64> {
    let &[low, high] = words else { return None };
    let number = f32::from_bits((u32::from(high) << 16) | u32::from(low));
    (number.abs() < f32::MAX).then_some(number.into())
}
