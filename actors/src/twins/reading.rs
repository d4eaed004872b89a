//! Readings in columns: filling and reading [`message::Readings`].

use bytes::Bytes;
use kvarter_conventions::time::SECOND_US;

use crate::{AttributeNumber, DeviceNumber, message};
use kvarter_control::{SensorPace, ValueRef, point_bits, point_from_bits};

/// Maximum size in bytes of one batch of readings in a shard's log entry. A gateway's largest request just fits, even
/// if all its readings are for the same shard.
pub const PART_BYTES_MAX: usize = 4_200 * 1024;

/// Approximate size of a reading in an entry, bytes, without its text.
pub const READING_BYTES: usize = 22;

/// Added to the number of an attribute in `SubmitReadings` to mark the reading as uncertain.
pub const UNCERTAIN_OFFSET: u32 = 1_000_000_000;

/// A device's clock counts as wrong if it is more than this far ahead of the shard's time.
const CLOCK_AHEAD_MAX_US: i64 = 10 * SECOND_US;

const NO_VALUE: u32 = 0;
const NUMBER: u32 = 1;
const INTEGER: u32 = 2;
const BOOLEAN: u32 = 3;
const TEXT: u32 = 4;
const POINT: u32 = 5;

/// One reading, which is one row of the columns in `message::Readings`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Reading<'a> {
    pub device: DeviceNumber,
    /// The attribute number as it was received. The device's kind may not have it.
    pub attribute: u32,
    /// Microseconds since 1970.
    pub observed_us: i64,
    /// The value, or `None` if it is missing or cannot be decoded.
    pub value: Option<ValueRef<'a>>,
}

impl Reading<'_> {
    /// Whether a reading with this time, accepted at `now_us` or earlier, comes from a clock that is ahead.
    pub(crate) fn is_ahead(observed_us: i64, now_us: i64) -> bool {
        observed_us > now_us.saturating_add(CLOCK_AHEAD_MAX_US)
    }
}

/// The quality and the flags (such as late or imported) of an accepted reading, packed into the `u32` that the log
/// stores in `ReadingsReported.mark`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadingMark(pub u32);

impl ReadingMark {
    const GOOD: u32 = 1;
    const UNCERTAIN: u32 = 2;
    const OUT_OF_RANGE: u32 = 3;
    const SIGN_OF_LIFE: u32 = 8;
    const LATE: u32 = 16;
    const IMPORTED: u32 = 32;
    const REPEATED: u32 = 64;
    const SHARED: u32 = 128;
    const WITHDRAWN: u32 = 256;
    const AFTER_GAP: u32 = 512;
    const DELIVERED: u32 = 1 << 10;
    const CORRECTION: u32 = 1 << 11;
    const ESTIMATED: u32 = 1 << 12;
    const RESTORED: u32 = 1 << 13;
    const SUMMED: u32 = 1 << 14;
    const DELAYED: u32 = 1 << 21;
    const AFTER_SILENT_HOURS: u32 = 1 << 22;
    /// If this flag is set, the highest byte of the mark holds the new [`SensorPace`]: how long the sensor may repeat a
    /// value before it counts as frozen.
    const PACED: u32 = 1 << 23;

    pub fn new(is_in_range: bool, is_late: bool) -> Self {
        let quality = if is_in_range { Self::GOOD } else { Self::OUT_OF_RANGE };
        Self(if is_late { quality + Self::LATE } else { quality })
    }

    /// The mark of an old reading that was imported from a file. It counts as late.
    pub(crate) fn imported(is_in_range: bool) -> Self {
        Self(Self::new(is_in_range, true).0 + Self::IMPORTED)
    }

    /// Marks an imported reading that is also part of another import.
    pub(crate) fn shared(self) -> Self {
        Self(self.0 | Self::SHARED)
    }

    /// Marks a counter value that follows a gap or a correction: the use since the previous value is not counted.
    pub(crate) fn after_gap(self) -> Self {
        Self(self.0 | Self::AFTER_GAP)
    }

    pub fn is_after_gap(self) -> bool {
        self.0 & Self::AFTER_GAP != 0
    }

    /// Marks a reading that a connector has delivered in a file. Unlike a gateway's, its time says nothing about the
    /// present.
    pub(crate) fn delivered(self) -> Self {
        Self(self.0 | Self::DELIVERED)
    }

    pub fn is_delivered(self) -> bool {
        self.0 & Self::DELIVERED != 0
    }

    /// The mark of an imported reading that enters its twin after all. `evaluated` is the mark that a gateway's reading
    /// would get.
    pub(crate) fn entering_twin(self, evaluated: Self) -> Self {
        Self(evaluated.0 | (self.0 & (Self::AFTER_GAP | Self::ESTIMATED | Self::SUMMED)))
    }

    /// Marks a delivered or revised reading that replaces the earlier readings of its time.
    pub(crate) fn correction(self) -> Self {
        Self(self.0 | Self::CORRECTION)
    }

    pub fn is_correction(self) -> bool {
        self.0 & Self::CORRECTION != 0
    }

    /// Marks a count that a supplier has estimated. It is uncertain for twins and services, but history counts it.
    pub(crate) fn estimated(self) -> Self {
        Self(self.0 | Self::ESTIMATED)
    }

    pub fn is_estimated(self) -> bool {
        self.0 & Self::ESTIMATED != 0
    }

    /// Marks a count that was summed from the use which a file states. History takes that use as true.
    pub(crate) fn summed(self) -> Self {
        Self(self.0 | Self::SUMMED)
    }

    pub fn is_summed(self) -> bool {
        self.0 & Self::SUMMED != 0
    }

    /// Whether the reading only carries a correction of use, and its count is no news.
    pub fn is_count_of_correction(self) -> bool {
        self.is_correction() && self.is_late() && (self.is_summed() || self.is_after_gap())
    }

    /// Marks a value that a twin gets back when a delivery is undone. History has it already. Services get it like a
    /// delivered reading, and so learn that the later ones are void.
    pub(crate) fn restored(self) -> Self {
        Self(self.0 | Self::RESTORED | Self::DELIVERED)
    }

    pub fn is_restored(self) -> bool {
        self.0 & Self::RESTORED != 0
    }

    /// Whether services receive the reading. They receive all readings that update a twin, and imported readings
    /// unless another import has them too.
    pub(crate) fn is_for_services(self) -> bool {
        !self.is_late() || self.0 & (Self::IMPORTED | Self::SHARED) == Self::IMPORTED
    }

    pub fn is_good(self) -> bool {
        u32::from(self.quality()) == Self::GOOD
    }

    /// Changes the quality to *uncertain*, unless the reading is out of range.
    pub(crate) fn doubted(self) -> Self {
        if self.is_good() { Self(self.0 - Self::GOOD + Self::UNCERTAIN) } else { self }
    }

    /// Marks the reading as uncertain, and as withdrawn by its gateway, which no longer has a good value. A reading
    /// that is out of range keeps its mark.
    pub(crate) fn withdrawn(self) -> Self {
        let doubted = self.doubted();
        if doubted.is_uncertain() { Self((doubted.0 & !Self::REPEATED) | Self::WITHDRAWN) } else { self }
    }

    /// Marks the reading as a sign of life, from which replicas learn the device's reporting interval.
    pub(crate) fn sign_of_life(self) -> Self {
        Self(self.0 | Self::SIGN_OF_LIFE)
    }

    pub(crate) fn is_sign_of_life(self) -> bool {
        self.0 & Self::SIGN_OF_LIFE != 0
    }

    /// Marks a sign of life that follows silent hours, so that replicas learn nothing from the pause before it.
    pub(crate) fn after_silent_hours(self) -> Self {
        Self(self.0 | Self::AFTER_SILENT_HOURS)
    }

    pub(crate) fn is_after_silent_hours(self) -> bool {
        self.0 & Self::AFTER_SILENT_HOURS != 0
    }

    /// Marks a sign of life of a device with an expected delay, so that replicas do not count the wait for its arrival.
    pub(crate) fn delayed(self) -> Self {
        Self(self.0 | Self::DELAYED)
    }

    pub(crate) fn is_delayed(self) -> bool {
        self.0 & Self::DELAYED != 0
    }

    pub(crate) fn is_withdrawn(self) -> bool {
        self.0 & Self::WITHDRAWN != 0
    }

    /// Marks a reading that repeats the twin's value, so that replicas count how long the value has been unchanged.
    pub(crate) fn repeated(self) -> Self {
        Self(self.0 | Self::REPEATED)
    }

    /// Adds the sensor's newly learned pace (how long it may repeat a value before it counts as frozen), for replicas
    /// to store.
    pub(crate) fn with_pace(self, pace: SensorPace) -> Self {
        Self(self.0 | Self::PACED | u32::from_be_bytes([pace.to_bits(), 0, 0, 0]))
    }

    /// The sensor's newly learned pace (how long it may repeat a value), or `None` if the reading does not change it.
    pub(crate) fn pace(self) -> Option<SensorPace> {
        (self.0 & Self::PACED != 0).then(|| SensorPace::from_bits(self.0.to_be_bytes()[0]))
    }

    pub(crate) fn is_repeated(self) -> bool {
        self.0 & Self::REPEATED != 0
    }

    pub fn is_uncertain(self) -> bool {
        u32::from(self.quality()) == Self::UNCERTAIN
    }

    pub fn is_imported(self) -> bool {
        self.0 & Self::IMPORTED != 0
    }

    /// Whether the reading is only stored in the log and does not update the twin, because the twin has a newer value
    /// or the reading was imported.
    pub fn is_late(self) -> bool {
        self.0 & Self::LATE != 0
    }

    /// The reading's quality: 1 good, 2 uncertain, 3 out of range.
    pub fn quality(self) -> u8 {
        (self.0 & 0x7) as u8
    }
}

impl message::ReadingsReported {
    /// Groups consecutive readings of the same device, and yields them with their marks. The readings of a group are
    /// decoded lazily, so skipping a group is cheap.
    pub(crate) fn runs(
        &self,
    ) -> impl Iterator<Item = (DeviceNumber, impl Iterator<Item = (Reading<'_>, ReadingMark)>)> {
        let devices = self.readings.as_ref().map_or(&[][..], |readings| &readings.device);
        let marked = |row: usize| Some((self.readings.as_ref()?.reading(row)?, ReadingMark(*self.mark.get(row)?)));
        let mut end = 0;
        devices.chunk_by(u32::eq).map(move |run| {
            end += run.len();
            (DeviceNumber(run[0]), (end - run.len()..end).filter_map(marked))
        })
    }
}

impl message::Readings {
    /// Number of readings.
    pub fn len(&self) -> usize {
        self.device.len()
    }

    pub fn is_empty(&self) -> bool {
        self.device.is_empty()
    }

    /// Approximate size of the readings in an entry, bytes.
    pub fn payload_bytes(&self) -> usize {
        READING_BYTES * self.len() + self.texts.iter().map(Bytes::len).sum::<usize>()
    }

    /// Whether all columns have the same length.
    pub fn is_rectangular(&self) -> bool {
        [self.attribute.len(), self.offset_us.len(), self.r#type.len(), self.value.len()]
            .iter()
            .all(|length| *length == self.device.len())
    }

    /// The reading in row `row`, `None` after the end of the shortest column.
    pub fn reading(&self, row: usize) -> Option<Reading<'_>> {
        let bits = *self.value.get(row)?;
        let value = match *self.r#type.get(row)? {
            NUMBER => Some(ValueRef::Number(f64::from_bits(bits))),
            INTEGER => Some(ValueRef::Integer(bits.cast_signed())),
            BOOLEAN => (bits <= 1).then_some(ValueRef::Boolean(bits == 1)),
            TEXT => self.text(bits).map(ValueRef::Text),
            POINT => Some(ValueRef::Point(point_from_bits(bits))),
            _ => None,
        };
        Some(Reading {
            device: DeviceNumber(*self.device.get(row)?),
            attribute: *self.attribute.get(row)?,
            observed_us: self.base_us.saturating_add(*self.offset_us.get(row)?),
            value,
        })
    }

    fn text(&self, index: u64) -> Option<&str> {
        str::from_utf8(self.texts.get(usize::try_from(index).ok()?)?).ok()
    }

    /// The bytes of the value in row `row`, if it is a text.
    pub(crate) fn text_bytes(&self, row: usize) -> Option<&Bytes> {
        if *self.r#type.get(row)? != TEXT {
            return None;
        }
        self.texts.get(usize::try_from(*self.value.get(row)?).ok()?)
    }

    /// All readings in order.
    pub fn iter(&self) -> impl Iterator<Item = Reading<'_>> {
        (0..self.len()).map_while(|row| self.reading(row))
    }

    /// Appends a reading. Set `base_us` close to the observation times first, so that the offsets are small.
    pub fn push(&mut self, device: DeviceNumber, attribute: AttributeNumber, observed_us: i64, value: ValueRef<'_>) {
        let (value_type, bits) = match value {
            ValueRef::Number(number) => (NUMBER, number.to_bits()),
            ValueRef::Integer(integer) => (INTEGER, integer.cast_unsigned()),
            ValueRef::Boolean(boolean) => (BOOLEAN, u64::from(boolean)),
            ValueRef::Text(text) => {
                return self.push_text(device, attribute, observed_us, Bytes::copy_from_slice(text.as_bytes()));
            }
            ValueRef::Point(point) => (POINT, point_bits(point)),
        };
        self.push_row(device, attribute, observed_us, value_type, bits);
    }

    /// Appends a reading whose value is `text`, without copying the text.
    pub fn push_text(&mut self, device: DeviceNumber, attribute: AttributeNumber, observed_us: i64, text: Bytes) {
        self.push_row(device, attribute, observed_us, TEXT, self.texts.len() as u64);
        self.texts.push(text);
    }

    /// Appends a reading that has no value, so that the shard rejects and counts it.
    pub fn push_without_value(&mut self, device: DeviceNumber, attribute: AttributeNumber, observed_us: i64) {
        self.push_row(device, attribute, observed_us, NO_VALUE, 0);
    }

    fn push_row(
        &mut self,
        device: DeviceNumber,
        attribute: AttributeNumber,
        observed_us: i64,
        value_type: u32,
        bits: u64,
    ) {
        self.device.push(device.0);
        self.attribute.push(attribute.to_message());
        self.offset_us.push(observed_us.saturating_sub(self.base_us));
        self.r#type.push(value_type);
        self.value.push(bits);
    }

    /// Appends the readings of `other`. Their times must be representable as offsets from this `base_us`.
    pub(crate) fn append(&mut self, other: Self) {
        let base_us = self.base_us;
        let rebased = |offset_us: &i64| other.base_us.saturating_add(*offset_us).saturating_sub(base_us);
        self.offset_us.extend(other.offset_us.iter().map(rebased));
        let texts = self.texts.len() as u64;
        let values = other.value.iter().zip(&other.r#type);
        self.value.extend(values.map(|(bits, value_type)| if *value_type == TEXT { bits + texts } else { *bits }));
        self.device.extend(other.device);
        self.attribute.extend(other.attribute);
        self.r#type.extend(other.r#type);
        self.texts.extend(other.texts);
    }

    /// Reserves capacity for `additional` more readings.
    pub fn reserve(&mut self, additional: usize) {
        self.device.reserve(additional);
        self.attribute.reserve(additional);
        self.offset_us.reserve(additional);
        self.r#type.reserve(additional);
        self.value.reserve(additional);
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::Point;

    use super::*;

    #[test]
    fn pushed_readings_are_read_back_unchanged() {
        let values = [
            ValueRef::Number(-1.5),
            ValueRef::Integer(-7),
            ValueRef::Boolean(true),
            ValueRef::Text("on"),
            ValueRef::Point(Point { latitude_e7: -561_500_000, longitude_e7: 102_000_000 }),
        ];
        let mut readings = message::Readings { base_us: 1_000_000, ..Default::default() };
        for value in values {
            readings.push(DeviceNumber(3), AttributeNumber(9), 999_999, value);
        }
        assert!(readings.is_rectangular());
        let back: Vec<_> = readings.iter().map(|reading| (reading.observed_us, reading.value.unwrap())).collect();
        assert_eq!(back, values.map(|value| (999_999, value)));
    }

    #[test]
    fn a_value_of_an_unknown_type_is_none() {
        let mut readings = message::Readings::default();
        readings.push(DeviceNumber(0), AttributeNumber(1), 0, ValueRef::Text("x"));
        readings.texts[0] = Bytes::from_static(&[0xff]);
        assert_eq!(readings.reading(0).unwrap().value, None);
        readings.texts.clear();
        assert_eq!(readings.reading(0).unwrap().value, None);
        readings.r#type[0] = 77;
        assert_eq!(readings.reading(0).unwrap().value, None);
    }
}
