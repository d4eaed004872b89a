//! The reported values of the devices of one page, in 20 bytes each. Texts and rare fields have their own columns.

use std::ops::Range;
use std::sync::Arc;

use kvarter_control::{SensorPace, ValueRef, point_bits, point_from_bits};

use super::SLOTS;
use crate::AttributeNumber;
use crate::twins::state::reported::{ReportedValue, TwinValue};

/// Texts up to this size are shared between the devices of a page. The values of enums are shorter than this.
const SHARED_TEXT_BYTES: usize = 32;

/// How many of a page's texts are searched for an equal one: four per device. This bounds the time to store a reading.
const SEARCHED_TEXTS: usize = 4 * SLOTS;

/// Number of bits for a value's quality code, which is at most 3. The other six bits of `pace_and_quality` hold a
/// `SensorPace`.
const QUALITY_BITS: u8 = 2;
const QUALITY_MASK: u8 = (1 << QUALITY_BITS) - 1;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Number,
    Integer,
    Boolean,
    Text,
    Point,
}

#[derive(Clone, Copy)]
#[repr(Rust, packed(4))]
struct Row {
    observed_us: i64,
    /// The bits of the value or, for a text, its index in `ValueColumns::texts`.
    bits: u64,
    attribute: AttributeNumber,
    form: Form,
    pace_and_quality: u8,
}

impl Row {
    fn text_index(&self) -> Option<usize> {
        (self.form == Form::Text).then(|| text_index(self.bits))
    }
}

#[derive(Clone, Default)]
pub(super) struct ValueColumns {
    /// The values, sorted by their device's index in the page (its slot), and then by attribute.
    rows: Vec<Row>,
    /// For each device of the page, the index in `rows` at which its values begin, followed by the end of the last
    /// device's values. A device has at most 4,095 attributes.
    borders: [u16; SLOTS + 1],
    /// One element for each row whose value is a text.
    texts: Vec<Arc<str>>,
    /// For each row, how many seconds its value has been unchanged, which is used to detect frozen sensors. The vector
    /// stays empty as long as all elements would be 0.
    unchanged_s: Vec<u32>,
}

impl ValueColumns {
    pub(super) fn with_capacity(rows: usize) -> Self {
        Self { rows: Vec::with_capacity(rows), ..Self::default() }
    }

    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    /// The range of `rows` that holds the values of the device at index `slot` of the page.
    #[inline]
    pub(super) fn range(&self, slot: usize) -> Range<usize> {
        self.borders[slot].into()..self.borders[slot + 1].into()
    }

    /// Returns the index of an attribute's row, or as the error the index where that row would be inserted.
    #[inline]
    pub(super) fn find(&self, slot: usize, attribute: AttributeNumber) -> Result<usize, usize> {
        let range = self.range(slot);
        let first = range.start;
        let found = self.rows[range].binary_search_by_key(&attribute, |row| row.attribute);
        found.map(|index| first + index).map_err(|index| first + index)
    }

    #[inline]
    pub(super) fn at(&self, index: usize) -> ReportedValue<'_> {
        let Row { observed_us, bits, attribute, form, pace_and_quality } = self.rows[index];
        let quality = pace_and_quality & QUALITY_MASK;
        let pace = SensorPace::from_bits(pace_and_quality >> QUALITY_BITS);
        let value = match form {
            Form::Number => ValueRef::Number(f64::from_bits(bits)),
            Form::Integer => ValueRef::Integer(bits.cast_signed()),
            Form::Boolean => ValueRef::Boolean(bits == 1),
            Form::Text => ValueRef::Text(&self.texts[text_index(bits)]),
            Form::Point => ValueRef::Point(point_from_bits(bits)),
        };
        let unchanged_s = self.unchanged_s.get(index).copied().unwrap_or(0);
        ReportedValue { quality, attribute, unchanged_s, pace, observed_us, value: TwinValue(value) }
    }

    /// Replaces or inserts a reported value of the device at index `slot`. `found` is what [`Self::find`] returned for
    /// its attribute.
    pub(super) fn put(&mut self, slot: usize, found: Result<usize, usize>, reported: ReportedValue<'_>) {
        let ReportedValue { quality, attribute, unchanged_s, pace, observed_us, value } = reported;
        let old_text = found.ok().and_then(|index| self.rows[index].text_index());
        let (form, bits) = match value.as_ref() {
            ValueRef::Number(number) => (Form::Number, number.to_bits()),
            ValueRef::Integer(integer) => (Form::Integer, integer.cast_unsigned()),
            ValueRef::Boolean(boolean) => (Form::Boolean, u64::from(boolean)),
            ValueRef::Text(text) => (Form::Text, self.put_text(old_text, text) as u64),
            ValueRef::Point(point) => (Form::Point, point_bits(point)),
        };
        let pace_and_quality = (pace.to_bits() << QUALITY_BITS) | (quality & QUALITY_MASK);
        let row = Row { observed_us, bits, attribute, form, pace_and_quality };
        let (Ok(index) | Err(index)) = found;
        if found.is_ok() {
            self.rows[index] = row;
        } else {
            self.insert_row(slot, index, row);
        }
        if let Some(old_text) = old_text
            && form != Form::Text
        {
            self.remove_text(old_text);
        }
        if unchanged_s > 0 && self.unchanged_s.is_empty() {
            self.unchanged_s = vec![0; self.rows.len()];
        }
        if let Some(stored_s) = self.unchanged_s.get_mut(index) {
            *stored_s = unchanged_s;
        }
    }

    pub(super) fn change_times(&mut self, slot: usize, change: impl Fn(i64) -> i64) {
        for index in self.range(slot) {
            self.rows[index].observed_us = change(self.rows[index].observed_us);
        }
    }

    /// Deletes all values of the device at index `slot` of the page.
    pub(super) fn clear(&mut self, slot: usize) {
        self.remove(slot, self.range(slot));
    }

    /// Deletes the rows in `range`, which must be those of the device at index `slot`.
    pub(super) fn remove(&mut self, slot: usize, range: Range<usize>) {
        for index in range.clone() {
            if let Some(text) = self.rows[index].text_index() {
                self.remove_text(text);
            }
        }
        if !self.unchanged_s.is_empty() {
            self.unchanged_s.drain(range.clone());
        }
        let removed = u16::try_from(self.rows.drain(range).len()).expect("a device has at most 4,095 attributes");
        self.borders[slot + 1..].iter_mut().for_each(|border| *border -= removed);
    }

    fn insert_row(&mut self, slot: usize, index: usize, row: Row) {
        insert_exactly(&mut self.rows, index, row);
        if !self.unchanged_s.is_empty() {
            insert_exactly(&mut self.unchanged_s, index, 0);
        }
        self.borders[slot + 1..].iter_mut().for_each(|border| *border += 1);
    }

    /// Replaces the text at `old`, or adds one, and returns its index.
    fn put_text(&mut self, old: Option<usize>, text: &str) -> usize {
        let Some(index) = old else {
            let index = self.texts.len();
            let text = self.share(text);
            insert_exactly(&mut self.texts, index, text);
            return index;
        };
        if *self.texts[index] != *text {
            self.texts[index] = self.share(text);
        }
        index
    }

    /// Returns a reference to an equal text of this page if one is found, and otherwise a copy of `text`.
    fn share(&self, text: &str) -> Arc<str> {
        if text.len() > SHARED_TEXT_BYTES {
            return text.into();
        }
        let equal = self.texts.iter().take(SEARCHED_TEXTS).find(|known| ***known == *text);
        equal.map_or_else(|| text.into(), Arc::clone)
    }

    fn remove_text(&mut self, index: usize) {
        self.texts.remove(index);
        for row in self.rows.iter_mut().filter(|row| row.text_index() > Some(index)) {
            row.bits -= 1;
        }
    }
}

#[inline]
fn text_index(bits: u64) -> usize {
    usize::try_from(bits).expect("it was an index")
}

/// Inserts `item` without reserving spare capacity. Doubling would leave a quarter of the column's memory unused on
/// average.
fn insert_exactly<T>(column: &mut Vec<T>, index: usize, item: T) {
    column.reserve_exact(1);
    column.insert(index, item);
}
