//! Converts the counts of an exchanged meter to the twin's continuous total.
//!
//! The offset must be added exactly once, and two kinds of readings are totals already. The OCPP connector continues a
//! charger's counter by itself, so such a twin has no offset. A gateway withdraws a value by repeating the twin's total
//! as an uncertain reading, which is stored unchanged. The shard recognises both, so released connectors work too.

use kvarter_access::Rights;
use kvarter_control::ValueRef;
use kvarter_control::kinds::ev_charger::{ENERGY_ACTIVE_IMPORT_REGISTER, METER_OFFSETS};

use super::swap::OldReadings;
use super::with_sensor;
use crate::message::{self, ContinuedCounter, EarlierOffset, Sensor};
use crate::twins::decide::Decider;
use crate::twins::decide::readings::is_valid_and_in_range;
use crate::twins::reading::{Reading, UNCERTAIN_OFFSET};
use crate::{Attribute, AttributeNumber, DeviceNumber, Kind, ValueType};

/// Maximum number of earlier offsets that a counter remembers; beyond that, the oldest is dropped. The limit exists
/// because twins are stored in pages of bounded size.
const EARLIER_OFFSETS_MAX: usize = 8;

impl ContinuedCounter {
    /// The offset that is added to the new meter's readings, or `None` while its starting count is unknown.
    pub fn offset(&self) -> Option<f64> {
        Some(self.total_at_exchange() - self.new_count?)
    }

    /// All offsets before the present one, oldest first. `exchanged_us` is the time of the last exchange.
    pub fn past_offsets(&self, exchanged_us: i64) -> Vec<EarlierOffset> {
        let final_total = Some(self.total_at_exchange());
        let mut offsets = self.earlier_offsets.clone();
        offsets.push(EarlierOffset { until_us: exchanged_us, offset: self.old_offset, final_total });
        offsets.sort_by_key(|earlier| earlier.until_us);
        offsets
    }

    pub(super) fn total_at_exchange(&self) -> f64 {
        self.old_offset + self.old_count
    }

    /// Whether a replacement meter's `count` plus its offset gives a negative total. The offset is negative if the new
    /// meter started at a higher count than the old one ended, so this happens when such a meter is reset or overflows.
    pub(super) fn is_below_offset(&self, count: f64) -> bool {
        self.offset().is_some_and(|offset| (0.0..-offset).contains(&count))
    }

    /// The total for the present meter's `count`, or `None` if it would be negative. A late reading gets the offset of
    /// its time, so that it fits the totals that are stored around it.
    fn total(&self, count: f64, observed_us: i64) -> Option<f64> {
        let total = match self.earlier_offsets.iter().find(|earlier| observed_us < earlier.until_us) {
            Some(earlier) => count + earlier.offset,
            None => self.total_at_exchange() + (count - self.new_count.unwrap_or(count)),
        };
        (total >= 0.0).then_some(total)
    }
}

impl Decider<'_> {
    /// Stores the starting counts of new and restarted meters, and removes the offsets of counters that their connector
    /// continues. Returns for each reading whether it must be rejected since it is from before an exchange, or `None` if
    /// no device in `readings` ever had its sensor exchanged. A revision states what the old sensor has measured.
    pub(in crate::twins::decide) fn begin_counters(
        &mut self,
        request: &message::SubmitReadings,
        readings: &message::Readings,
        rights: &Rights,
    ) -> Option<Vec<bool>> {
        if readings.device.chunk_by(u32::eq).all(|run| self.sensor(DeviceNumber(run[0])).is_none()) {
            return None;
        }
        let mut old_readings = OldReadings::new();
        let mut are_before_exchange = Vec::with_capacity(readings.len());
        for (row, reading) in readings.iter().enumerate() {
            // A swap later in the batch moves the exchange past the old meter's readings, which stay valid.
            let is_of_old_sensor = || request.revises(row) && self.fits_old_meter(&reading);
            are_before_exchange.push(self.is_before_exchange(&reading) && !is_of_old_sensor());
            // A count that was revised downwards is no sign of another meter.
            if request.revises(row) {
                continue;
            }
            if let Some(sensor) = self.without_offset(&reading).or_else(|| self.swapped(&reading, &mut old_readings)) {
                self.store_sensor(reading.device, sensor, rights);
            }
            if let Some(sensor) = self.with_starting_count(&reading) {
                self.store_sensor(reading.device, sensor, rights);
            }
        }
        Some(are_before_exchange)
    }

    /// Whether a reading from before the last exchange is no count, or one to which the old meter's last offset applies,
    /// and which is not above its final count.
    fn fits_old_meter(&self, reading: &Reading<'_>) -> bool {
        let Some((sensor, (_, counter))) = self.sensor(reading.device).zip(self.counter_of(reading)) else {
            return true;
        };
        let has_ended_since =
            |earlier: &EarlierOffset| (reading.observed_us..sensor.exchanged_us).contains(&earlier.until_us);
        !counter.earlier_offsets.iter().any(has_ended_since)
            && reading.value.and_then(ValueRef::number).is_some_and(|count| count <= counter.old_count)
    }

    /// Stores the starting `count` of a new meter, unless it has one. `first` is the total that a delivery has for it.
    pub(in crate::twins::decide) fn start_delivered_meter(&mut self, first: &Reading<'_>, count: f64) {
        let Some((attribute, counter)) = self.counter_of(first) else { return };
        let Some((twin, total)) = self.scratch.device(first.device).zip(first.value.and_then(ValueRef::number)) else {
            return;
        };
        let Some(mut sensor) = twin.sensor().filter(|_| counter.new_count.is_none() && count.is_finite()).cloned()
        else {
            return;
        };
        // The old meter's last readings may have arrived after the exchange was entered.
        let started =
            ContinuedCounter { old_count: total - counter.old_offset, new_count: Some(count), ..counter.clone() };
        sensor.counters.insert(attribute.name.clone(), started);
        sensor.exchanged_us = sensor.exchanged_us.max(first.observed_us);
        sensor.awaits_meter = false;
        let described = with_sensor(twin, Self::storable(sensor));
        self.push(described);
    }

    fn store_sensor(&mut self, device: DeviceNumber, sensor: Sensor, rights: &Rights) {
        if self.may_report(rights, device)
            && let Some(twin) = self.scratch.device(device)
        {
            let described = with_sensor(twin, Self::storable(sensor));
            self.push(described);
        }
    }

    /// Removes from `sensor` what need not be stored: surplus offsets, and the wait for a meter if it has no counters.
    pub(super) fn storable(mut sensor: Sensor) -> Sensor {
        sensor.awaits_meter &= !sensor.counters.is_empty();
        for counter in sensor.counters.values_mut() {
            let surplus = counter.earlier_offsets.len().saturating_sub(EARLIER_OFFSETS_MAX);
            counter.earlier_offsets.drain(..surplus);
        }
        sensor
    }

    /// Whether the device's connector joins the counts of successive meters by itself, and so reports totals.
    pub(super) fn is_continued_by_connector(&self, device: DeviceNumber, kind: &Kind, counter: &str) -> bool {
        counter == ENERGY_ACTIVE_IMPORT_REGISTER.key.name
            && connector_offsets(kind).is_some_and(|offsets| self.latest(device, offsets).is_some())
    }

    /// The sensor without the offset of a charger's counter, if its connector has taken over continuing that counter.
    fn without_offset(&self, reading: &Reading<'_>) -> Option<Sensor> {
        let counter = ENERGY_ACTIVE_IMPORT_REGISTER.key.name;
        let sensor = self.sensor(reading.device).filter(|sensor| sensor.counters.contains_key(counter))?;
        let (_, kind) = self.device_with_kind(reading.device)?;
        let states_offsets = connector_offsets(kind)?.to_message() == reading.attribute;
        if !states_offsets && !self.is_continued_by_connector(reading.device, kind, counter) {
            return None;
        }
        let mut sensor = sensor.clone();
        sensor.counters.remove(counter);
        Some(sensor)
    }

    fn with_starting_count(&self, reading: &Reading<'_>) -> Option<Sensor> {
        let (attribute, counter) = self.counter_of(reading)?;
        let (twin, kind) = self.device_with_kind(reading.device)?;
        let count = reading.value?.number()?;
        let start = if counter.new_count.is_none() {
            count
        } else if counter.is_below_offset(count) && self.is_rising(reading, attribute, count) {
            // The replacement meter has been reset. Choose the starting count that makes its offset 0, so that its
            // counts are stored unchanged from now on.
            counter.total_at_exchange()
        } else {
            return None;
        };
        if self.is_before_exchange(reading) || !is_valid_and_in_range(kind, reading, self.now.0) {
            return None;
        }
        let mut sensor = twin.sensor().filter(|sensor| !sensor.awaits_meter)?.clone();
        let next = sensor.counters.get_mut(&attribute.name)?;
        let ended = |offset| EarlierOffset { until_us: reading.observed_us, offset, final_total: None };
        next.earlier_offsets.extend(counter.offset().map(ended));
        next.new_count = Some(start);
        Some(sensor)
    }

    /// Whether a meter's `count` is newer and higher than the value in its twin. That distinguishes a meter that is
    /// counting up after a reset from one that reported a spurious zero.
    fn is_rising(&self, reading: &Reading<'_>, attribute: &Attribute, count: f64) -> bool {
        self.latest(reading.device, attribute.number).is_some_and(|(last_us, _)| last_us < reading.observed_us)
            && self.last_total(reading.device, attribute).is_some_and(|last| last < count)
    }

    /// Converts the count of an exchanged meter to the continuous total. Returns `None` if the counter was never
    /// exchanged, if the count is out of range, or if the total would be negative.
    pub(in crate::twins::decide) fn continued(&self, reading: &Reading<'_>) -> Option<Reading<'static>> {
        let (attribute, counter) = self.counter_of(reading)?;
        let count = attribute.check(reading.value?).ok().filter(|checked| checked.is_in_range)?.value.number()?;
        let is_before_swap = self.sensor(reading.device)?.awaits_meter || self.is_before_exchange(reading);
        let is_old_count = is_before_swap && reading.attribute < UNCERTAIN_OFFSET;
        let total =
            if is_old_count { Some(count + counter.old_offset) } else { counter.total(count, reading.observed_us) };
        let with = |total, observed_us| Reading {
            device: reading.device,
            attribute: reading.attribute,
            observed_us,
            value: Some(ValueRef::Number(total)),
        };
        if reading.attribute >= UNCERTAIN_OFFSET
            && let Some((last_us, last)) = self.latest_number(reading.device, attribute)
            && total.is_none_or(|total| (count - last).abs() <= (total - last).abs())
        {
            // The withdrawal of the old meter's total is dated before the exchange, so that it is not mistaken for the
            // new meter's first reading.
            let is_of_old_meter = last_us < self.sensor(reading.device)?.exchanged_us;
            return Some(with(count, if is_of_old_meter { last_us + 1 } else { reading.observed_us }));
        }
        Some(with(total?, reading.observed_us))
    }

    pub(super) fn is_before_exchange(&self, reading: &Reading<'_>) -> bool {
        self.sensor(reading.device).is_some_and(|sensor| reading.observed_us < sensor.exchanged_us)
    }

    /// The time and the value of a counter's newest reading, even if it is uncertain.
    pub(super) fn latest_number(&self, device: DeviceNumber, attribute: &Attribute) -> Option<(i64, f64)> {
        let (observed_us, bits) = self.latest(device, attribute.number)?;
        let is_integer = attribute.value_type == ValueType::Integer;
        Some((observed_us, if is_integer { bits.cast_signed() as f64 } else { f64::from_bits(bits) }))
    }

    pub(super) fn last_total(&self, device: DeviceNumber, attribute: &Attribute) -> Option<f64> {
        if attribute.value_type == ValueType::Integer {
            return self.latest_number(device, attribute).map(|(_, total)| total);
        }
        self.trusted_number(device, attribute.number)
    }

    pub(super) fn counter_of(&self, reading: &Reading<'_>) -> Option<(&Attribute, &ContinuedCounter)> {
        let sensor = self.sensor(reading.device)?;
        let (_, kind) = self.device_with_kind(reading.device)?;
        let attribute = kind.attribute(AttributeNumber::from_message(reading.attribute % UNCERTAIN_OFFSET)?)?;
        Some((attribute, sensor.counters.get(&attribute.name)?))
    }

    fn sensor(&self, device: DeviceNumber) -> Option<&Sensor> {
        self.scratch.device(device)?.sensor()
    }
}

/// The attribute in which the OCPP connector keeps its own offsets, if `kind` has it.
fn connector_offsets(kind: &Kind) -> Option<AttributeNumber> {
    if kind.name != METER_OFFSETS.key.kind {
        return None;
    }
    Some(kind.attribute_named(METER_OFFSETS.key.name)?.number)
}
