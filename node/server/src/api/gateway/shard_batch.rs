//! A shard batch collects, in columns, the readings of consecutive client batches that belong to one shard. It also
//! turns the shard's answer into acknowledgements for those batches.
//!
//! This is the hot path of ingest: a reading costs a push into each column, and texts share one buffer.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use bytes::BytesMut;
use kvarter_actors::{
    AttributeNumber, DeviceNumber, PART_BYTES_MAX, READING_BYTES, UNCERTAIN_OFFSET, ValueRef, message,
};
use kvarter_api::REQUEST_BYTES_MAX;
use kvarter_api::v1::{
    Point, Reading, ReadingBatch, ReadingOutcome, ReadingRejection, ReadingRejectionReason, ReadingTotals,
    ReadingsAcknowledged, reading, value::Kind,
};
use kvarter_cluster::ShardId;

use super::aliases::{Aliases, DEVICE_NONE};
use super::stream::{BATCH_READINGS_MAX, Ended};
use crate::api::conversion::value;

/// A gateway's batches of readings are joined into one request to a shard until the request has this size, which packs
/// well into log entries. The batch that crosses the limit is still added whole, unless the total might exceed
/// [`JOINED_BYTES_MAX`].
pub(crate) const BATCH_BYTES_FULL: usize = 512 * 1024;

/// Maximum size of a shard batch that joins several client batches. A single client batch cannot be split, so it
/// may still exceed this size.
const JOINED_BYTES_MAX: usize = 1_200 * 1024;

const _: () = assert!(
    BATCH_READINGS_MAX * READING_BYTES + REQUEST_BYTES_MAX <= PART_BYTES_MAX,
    "any batch that the API accepts fits into a shard batch of its own"
);

/// Valid range of a shard batch's base time, in microseconds. Times are stored as offsets from the first reading's
/// time, which is clamped to this range so that an absurd value does not corrupt the others.
const BASE_US: RangeInclusive<i64> = 0..=1 << 60;

/// Maximum size of the preallocated buffer for text values. It is limited because a shard may get only a small part of
/// a batch.
const TEXT_BUFFER_BYTES_MAX: usize = 32 * 1024;

/// The readings for one request to a shard. A client batch's readings for that shard are never split across shard
/// batches, so the batch's sequence number alone tells the shard whether it already has them.
#[derive(Default)]
pub(crate) struct ShardBatch {
    /// The readings in columns. Here, the column `device` holds aliases (the gateway's own numbers for its devices)
    /// instead of the shard's device numbers.
    readings: message::Readings,
    /// Preallocated buffer for the text values of further readings.
    text_buffer: BytesMut,
    /// The index of each reading within its client batch.
    indexes: Vec<u32>,
    /// The rows of `readings` that replace the values of their times.
    revised_rows: Vec<usize>,
    shares: Vec<Share>,
    bytes: usize,
    is_closed: bool,
}

/// How many readings of a shard batch came from the client batch `sequence`.
struct Share {
    sequence: u64,
    readings: usize,
}

/// The size of a batch of readings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BatchSize {
    readings: usize,
    text_bytes: usize,
}

impl BatchSize {
    pub(crate) fn of(batch: &ReadingBatch) -> Self {
        let text_bytes = |reading: &Reading| match value_of(reading) {
            Some(ValueRef::Text(text)) => text.len(),
            _ => 0,
        };
        Self { readings: batch.readings.len(), text_bytes: batch.readings.iter().map(text_bytes).sum() }
    }

    /// Returns how many bytes these readings take in a shard batch.
    fn bytes(self) -> usize {
        READING_BYTES * self.readings + self.text_bytes
    }
}

impl ShardBatch {
    /// Creates an empty shard batch with capacity for the readings of `batch`.
    pub(crate) fn with_capacity(batch: BatchSize) -> Self {
        let mut readings = message::Readings::default();
        readings.reserve(batch.readings);
        let text_buffer = BytesMut::with_capacity(batch.text_bytes.min(TEXT_BUFFER_BYTES_MAX));
        Self { readings, text_buffer, indexes: Vec::with_capacity(batch.readings), ..Self::default() }
    }

    /// Adds the reading at position `index` of the gateway's batch number `sequence`. `sequence` must not be lower than
    /// in earlier calls.
    pub(crate) fn push(&mut self, sequence: u64, index: u32, reading: &Reading) {
        match self.shares.last_mut() {
            Some(share) if share.sequence == sequence => share.readings += 1,
            _ => self.shares.push(Share { sequence, readings: 1 }),
        }
        if self.indexes.is_empty() {
            self.readings.base_us = reading.observed_us.clamp(*BASE_US.start(), *BASE_US.end());
        }
        if matches!(reading.value, Some(reading::Value::Revised(_))) {
            self.revised_rows.push(self.indexes.len());
        }
        self.indexes.push(index);
        self.bytes += READING_BYTES;
        // An impossible attribute number becomes 0, which the shard also rejects as unknown.
        let attribute = AttributeNumber::from_message(reading.attribute).unwrap_or_default();
        let alias = DeviceNumber(reading.alias);
        match value_of(reading) {
            Some(ValueRef::Text(text)) => {
                self.bytes += text.len();
                self.text_buffer.extend_from_slice(text.as_bytes());
                self.readings.push_text(alias, attribute, reading.observed_us, self.text_buffer.split().freeze());
            }
            Some(value) => self.readings.push(alias, attribute, reading.observed_us, value),
            None => self.readings.push_without_value(alias, attribute, reading.observed_us),
        }
        if let Some(marked) = uncertain_attribute(reading)
            && let Some(attribute) = self.readings.attribute.last_mut()
        {
            *attribute = marked;
        }
    }

    /// Marks the readings with the alias `forgotten` as having no device, because that alias now belongs to another
    /// device.
    pub(crate) fn forget(&mut self, forgotten: u32) {
        let under_it = self.readings.device.iter_mut().filter(|alias| **alias == forgotten);
        under_it.for_each(|alias| *alias = DEVICE_NONE);
    }

    /// Returns the aliases (the gateway's own numbers for its devices) that occur in these readings and satisfy
    /// `is_so`.
    pub(crate) fn aliases(&self, is_so: impl Fn(u32) -> bool) -> BTreeSet<u32> {
        self.readings.device.iter().copied().filter(|alias| is_so(*alias)).collect()
    }

    /// Closes the shard batch to further readings. Once it has been sent, the shard may have accepted it, so it must
    /// not grow.
    pub(crate) fn close(&mut self) {
        self.is_closed = true;
    }

    /// Returns the readings to send to the shard, with the gateway's numbers for its devices (aliases) replaced by the
    /// shard's numbers. Call this only once the shard has answered the lookup of every alias.
    pub(crate) fn readings(&self, aliases: &Aliases) -> message::Readings {
        let mut readings = self.readings.clone();
        readings.device.iter_mut().for_each(|device| *device = aliases.device(*device));
        readings
    }

    pub(crate) fn revised_rows(&self) -> Vec<u32> {
        self.revised_rows.iter().map(|row| u32::try_from(*row).expect("a shard batch is small")).collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.shares.is_empty()
    }

    /// Whether readings of the client batch `sequence` may be added to this shard batch.
    #[inline]
    pub(crate) fn takes(&self, sequence: u64, batch: BatchSize) -> bool {
        let is_same = self.shares.last().is_some_and(|share| share.sequence == sequence);
        let has_capacity = self.bytes < BATCH_BYTES_FULL && self.bytes + batch.bytes() <= JOINED_BYTES_MAX;
        !self.is_closed && (is_same || has_capacity)
    }

    /// Returns the sequence number of the last client batch in this shard batch, or 0 if it is empty.
    pub(crate) fn sequence(&self) -> u64 {
        self.shares.last().map_or(0, |share| share.sequence)
    }

    /// Turns the shard's answer into one acknowledgement for each client batch.
    pub(crate) fn acknowledge(
        self,
        shard: ShardId,
        answer: &message::ReadingsSubmitted,
    ) -> Result<Vec<ReadingsAcknowledged>, Ended> {
        if answer.outcomes.len() != self.indexes.len() {
            let (outcomes, readings) = (answer.outcomes.len(), self.indexes.len());
            return Err(Ended::OutcomesMismatch { shard, outcomes, readings });
        }
        let totals = answer.totals.as_ref().map(totals_to_public);
        let outcomes = answer.outcomes.iter().map(|outcome| outcome_to_public(*outcome));
        let mut readings = self.indexes.into_iter().zip(outcomes);
        let mut reasons = answer.rejections.iter();
        let acknowledgements = self.shares.iter().map(|share| {
            let (indexes, outcomes): (Vec<_>, Vec<_>) = readings.by_ref().take(share.readings).unzip();
            let rejected = indexes.iter().zip(&outcomes).filter(|(_, outcome)| **outcome == ReadingOutcome::Rejected);
            let rejections =
                rejected.map(|(index, _)| rejection_to_public(*index, reasons.next().copied().unwrap_or_default()));
            let rejections = rejections.collect();
            let outcomes = outcomes.into_iter().map(i32::from).collect();
            ReadingsAcknowledged {
                sequence: share.sequence,
                shard: Some(shard.0),
                indexes,
                outcomes,
                rejections,
                totals,
            }
        });
        Ok(acknowledgements.collect())
    }

    /// Removes the client batches with sequence numbers up to `through`, which the shard has already accepted, and
    /// returns their acknowledgements.
    pub(crate) fn trim(
        &mut self,
        shard: ShardId,
        through: u64,
        totals: &message::StreamTotals,
    ) -> Vec<ReadingsAcknowledged> {
        let shares = self.shares.partition_point(|share| share.sequence <= through);
        let readings: usize = self.shares[..shares].iter().map(|share| share.readings).sum();
        let mut indexes = self.indexes.drain(..readings);
        let acknowledgements = self.shares.drain(..shares).map(|share| ReadingsAcknowledged {
            sequence: share.sequence,
            shard: Some(shard.0),
            indexes: indexes.by_ref().take(share.readings).collect(),
            outcomes: vec![ReadingOutcome::AcceptedEarlier.into(); share.readings],
            totals: Some(totals_to_public(totals)),
            rejections: Vec::new(),
        });
        let acknowledgements = acknowledgements.collect();
        drop(indexes);
        // Do not remove the texts of the trimmed readings, because the column `value` refers to the remaining texts by
        // index.
        self.readings.device.drain(..readings);
        self.readings.attribute.drain(..readings);
        self.readings.offset_us.drain(..readings);
        self.readings.r#type.drain(..readings);
        self.readings.value.drain(..readings);
        self.revised_rows = self.revised_rows.iter().filter_map(|row| row.checked_sub(readings)).collect();
        acknowledgements
    }
}

/// Builds the acknowledgement that rejects readings because the gateway has not attached any device under their device
/// numbers (aliases).
pub(crate) fn unattached(sequence: u64, indexes: Vec<u32>) -> ReadingsAcknowledged {
    let outcomes = vec![ReadingOutcome::Rejected as i32; indexes.len()];
    let reason = ReadingRejectionReason::UnknownDevice.into();
    let rejections =
        indexes.iter().map(|index| ReadingRejection { index: *index, reason, ..Default::default() }).collect();
    ReadingsAcknowledged { sequence, shard: None, indexes, outcomes, rejections, totals: None }
}

fn value_of(reading: &Reading) -> Option<ValueRef<'_>> {
    Some(match reading.value.as_ref()? {
        reading::Value::Number(number) => ValueRef::Number(*number),
        reading::Value::Integer(integer) => ValueRef::Integer(*integer),
        reading::Value::Boolean(boolean) => ValueRef::Boolean(*boolean),
        reading::Value::Text(text) => ValueRef::Text(text),
        reading::Value::Point(point) => point_value(point),
        reading::Value::Uncertain(value) | reading::Value::Revised(value) => match value.kind.as_ref()? {
            Kind::Number(number) => ValueRef::Number(*number),
            Kind::Integer(integer) => ValueRef::Integer(*integer),
            Kind::Boolean(boolean) => ValueRef::Boolean(*boolean),
            Kind::Text(text) => ValueRef::Text(text),
            Kind::Point(point) => point_value(point),
        },
    })
}

/// A point that cannot be represented becomes NaN, which the shard rejects.
fn point_value(point: &Point) -> ValueRef<'static> {
    value::point_from_public(point).map_or(ValueRef::Number(f64::NAN), ValueRef::Point)
}

/// If the gateway has marked the reading as uncertain, returns its attribute number with [`UNCERTAIN_OFFSET`] added,
/// which is how shards expect it. A gateway can mark a reading by adding that offset itself, or by sending an
/// `Uncertain` value.
fn uncertain_attribute(reading: &Reading) -> Option<u32> {
    match reading.value {
        _ if reading.attribute >= UNCERTAIN_OFFSET => Some(reading.attribute),
        Some(reading::Value::Uncertain(_)) => Some(reading.attribute + UNCERTAIN_OFFSET),
        _ => None,
    }
}

fn outcome_to_public(outcome: i32) -> ReadingOutcome {
    match message::ReadingOutcome::try_from(outcome).unwrap_or_default() {
        message::ReadingOutcome::Unspecified => ReadingOutcome::Unspecified,
        message::ReadingOutcome::Stored => ReadingOutcome::Stored,
        message::ReadingOutcome::Late => ReadingOutcome::Late,
        message::ReadingOutcome::Duplicate => ReadingOutcome::Duplicate,
        message::ReadingOutcome::Rejected => ReadingOutcome::Rejected,
    }
}

fn rejection_to_public(index: u32, rejection: i32) -> ReadingRejection {
    let rejection = message::ReadingRejection::try_from(rejection).unwrap_or_default();
    let is_erased = rejection == message::ReadingRejection::Erased;
    let exact_reason = if is_erased { ReadingRejectionReason::Erased } else { ReadingRejectionReason::Unspecified };
    let reason = match rejection {
        message::ReadingRejection::Unspecified => ReadingRejectionReason::Unspecified,
        message::ReadingRejection::UnknownDevice => ReadingRejectionReason::UnknownDevice,
        message::ReadingRejection::UnknownAttribute => ReadingRejectionReason::UnknownAttribute,
        message::ReadingRejection::WrongType => ReadingRejectionReason::WrongType,
        message::ReadingRejection::NotANumber => ReadingRejectionReason::NotANumber,
        // The Python gateway of 0.3.0 ends at an unknown `reason`, and loses its waiting readings.
        message::ReadingRejection::AbsurdTime
        | message::ReadingRejection::BeforeExchange
        | message::ReadingRejection::Erased => ReadingRejectionReason::AbsurdTime,
        message::ReadingRejection::UnknownValue => ReadingRejectionReason::UnknownValue,
        message::ReadingRejection::Defect => ReadingRejectionReason::Defect,
        message::ReadingRejection::Forbidden => ReadingRejectionReason::Forbidden,
    };
    ReadingRejection { index, reason: reason.into(), exact_reason: exact_reason.into() }
}

fn totals_to_public(totals: &message::StreamTotals) -> ReadingTotals {
    let message::StreamTotals { sequence, stored, late, duplicate, rejected } = *totals;
    ReadingTotals { sequence, stored, late, duplicate, rejected }
}
