//! A shard batch: the readings of consecutive batches that belong to one shard, in columns, and their acknowledgements.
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

/// A shard batch takes no further batch beyond this size, so that it packs well into log entries. The batch that
/// crosses the bound is still added whole, unless the shard batch might exceed [`JOINED_BYTES_MAX`].
pub(crate) const PART_BYTES_FULL: usize = 512 * 1024;

/// Only a single batch makes a larger shard batch. Leaders that support no more than cluster version 8 refuse those.
const JOINED_BYTES_MAX: usize = 1_200 * 1024;

const _: () = assert!(
    BATCH_READINGS_MAX * READING_BYTES + REQUEST_BYTES_MAX <= PART_BYTES_MAX,
    "any batch that the API accepts fits into a shard batch of its own"
);

/// The base of a shard batch's times is limited to these microseconds, so that a first reading with an absurd time does
/// not affect the others.
const BASE_US: RangeInclusive<i64> = 0..=1 << 60;

/// Texts are copied into buffers of at most this size, since a shard may get only a small part of a batch.
const TEXT_BUFFER_BYTES_MAX: usize = 32 * 1024;

/// Readings for one shard. All readings of one batch for a shard are in one shard batch, so that the batch's sequence
/// alone tells the shard whether it has them.
#[derive(Default)]
pub(crate) struct ShardBatch {
    /// Column `device` holds aliases.
    readings: message::Readings,
    /// Room for further texts.
    text_buffer: BytesMut,
    /// Index of each reading within its batch.
    indexes: Vec<u32>,
    shares: Vec<Share>,
    bytes: usize,
    is_closed: bool,
}

/// The readings of one batch in a shard batch.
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

    /// In a shard batch.
    fn bytes(self) -> usize {
        READING_BYTES * self.readings + self.text_bytes
    }
}

impl ShardBatch {
    /// An empty one with room for the readings of `batch`.
    pub(crate) fn with_capacity(batch: BatchSize) -> Self {
        let mut readings = message::Readings::default();
        readings.reserve(batch.readings);
        let text_buffer = BytesMut::with_capacity(batch.text_bytes.min(TEXT_BUFFER_BYTES_MAX));
        Self { readings, text_buffer, indexes: Vec::with_capacity(batch.readings), ..Self::default() }
    }

    /// Adds the reading numbered `index` of the batch `sequence`, which must not be below those added before.
    pub(crate) fn push(&mut self, sequence: u64, index: u32, reading: &Reading) {
        match self.shares.last_mut() {
            Some(share) if share.sequence == sequence => share.readings += 1,
            _ => self.shares.push(Share { sequence, readings: 1 }),
        }
        if self.indexes.is_empty() {
            self.readings.base_us = reading.observed_us.clamp(*BASE_US.start(), *BASE_US.end());
        }
        self.indexes.push(index);
        self.bytes += READING_BYTES;
        // Numbers that no attribute can have become 0, which is unknown too.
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

    /// Marks readings under the alias as having no device, because the alias is now used for another one.
    pub(crate) fn forget(&mut self, forgotten: u32) {
        let under_it = self.readings.device.iter_mut().filter(|alias| **alias == forgotten);
        under_it.for_each(|alias| *alias = DEVICE_NONE);
    }

    /// Its aliases that satisfy `is_so`, each once.
    pub(crate) fn aliases(&self, is_so: impl Fn(u32) -> bool) -> BTreeSet<u32> {
        self.readings.device.iter().copied().filter(|alias| is_so(*alias)).collect()
    }

    /// Accepts no further readings: from now on the shard may have these.
    pub(crate) fn close(&mut self) {
        self.is_closed = true;
    }

    /// The readings to send to the shard, once the devices of all aliases are known.
    pub(crate) fn readings(&self, aliases: &Aliases) -> message::Readings {
        let mut readings = self.readings.clone();
        readings.device.iter_mut().for_each(|device| *device = aliases.device(*device));
        readings
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.shares.is_empty()
    }

    /// Whether readings of the batch `sequence` fit.
    #[inline]
    pub(crate) fn takes(&self, sequence: u64, batch: BatchSize) -> bool {
        let is_same = self.shares.last().is_some_and(|share| share.sequence == sequence);
        let has_capacity = self.bytes < PART_BYTES_FULL && self.bytes + batch.bytes() <= JOINED_BYTES_MAX;
        !self.is_closed && (is_same || has_capacity)
    }

    /// Sequence of the last batch in it; 0 if empty.
    pub(crate) fn sequence(&self) -> u64 {
        self.shares.last().map_or(0, |share| share.sequence)
    }

    /// The acknowledgements of all its batches, from the shard's answer.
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
            let rejections = rejected.map(|(index, _)| {
                let reason = rejection_to_public(reasons.next().copied().unwrap_or_default()).into();
                ReadingRejection { index: *index, reason }
            });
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

    /// Removes the batches up to `through`, which the shard already has, and returns their acknowledgements.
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
        // The texts stay, because column `value` refers to them by position.
        self.readings.device.drain(..readings);
        self.readings.attribute.drain(..readings);
        self.readings.offset_us.drain(..readings);
        self.readings.r#type.drain(..readings);
        self.readings.value.drain(..readings);
        acknowledgements
    }
}

/// The acknowledgement of readings whose aliases are not attached.
pub(crate) fn unattached(sequence: u64, indexes: Vec<u32>) -> ReadingsAcknowledged {
    let outcomes = vec![ReadingOutcome::Rejected as i32; indexes.len()];
    let reason = ReadingRejectionReason::UnknownDevice.into();
    let rejections = indexes.iter().map(|index| ReadingRejection { index: *index, reason }).collect();
    ReadingsAcknowledged { sequence, shard: None, indexes, outcomes, rejections, totals: None }
}

fn value_of(reading: &Reading) -> Option<ValueRef<'_>> {
    Some(match reading.value.as_ref()? {
        reading::Value::Number(number) => ValueRef::Number(*number),
        reading::Value::Integer(integer) => ValueRef::Integer(*integer),
        reading::Value::Boolean(boolean) => ValueRef::Boolean(*boolean),
        reading::Value::Text(text) => ValueRef::Text(text),
        reading::Value::Point(point) => point_value(point),
        reading::Value::Uncertain(value) => match value.kind.as_ref()? {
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

/// The attribute's number with [`UNCERTAIN_OFFSET`], if the gateway has marked the reading in either way.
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

fn rejection_to_public(rejection: i32) -> ReadingRejectionReason {
    match message::ReadingRejection::try_from(rejection).unwrap_or_default() {
        message::ReadingRejection::Unspecified => ReadingRejectionReason::Unspecified,
        message::ReadingRejection::UnknownDevice => ReadingRejectionReason::UnknownDevice,
        message::ReadingRejection::UnknownAttribute => ReadingRejectionReason::UnknownAttribute,
        message::ReadingRejection::WrongType => ReadingRejectionReason::WrongType,
        message::ReadingRejection::NotANumber => ReadingRejectionReason::NotANumber,
        // Released Python gateways end with an exception at a reason that they do not know.
        message::ReadingRejection::AbsurdTime | message::ReadingRejection::BeforeExchange => {
            ReadingRejectionReason::AbsurdTime
        }
        message::ReadingRejection::UnknownValue => ReadingRejectionReason::UnknownValue,
        message::ReadingRejection::Defect => ReadingRejectionReason::Defect,
        message::ReadingRejection::Forbidden => ReadingRejectionReason::Forbidden,
    }
}

fn totals_to_public(totals: &message::StreamTotals) -> ReadingTotals {
    let message::StreamTotals { sequence, stored, late, duplicate, rejected } = *totals;
    ReadingTotals { sequence, stored, late, duplicate, rejected }
}
