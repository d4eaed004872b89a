//! Trace spans for a stream's sampled batches of readings. Each lasts from the batch's arrival to its last
//! acknowledgement.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{ReadingBatch, ReadingsAcknowledged};
use kvarter_cluster::ShardId;
use kvarter_trace::{Span, SpanKind};

use super::stream::Stream;

struct BatchSpan {
    span: Span,
    /// The shards that have not acknowledged the batch yet. `None` stands for readings of devices that are not
    /// attached.
    shards: BTreeSet<Option<ShardId>>,
}

/// The open spans, by batch sequence number. The stream's limit on unacknowledged readings bounds their number.
#[derive(Default)]
pub(super) struct BatchSpans(BTreeMap<u64, BatchSpan>);

impl BatchSpans {
    pub(super) fn start(&mut self, batch: &ReadingBatch, stream: &Stream) {
        let span = Span::entry("store readings", SpanKind::Consumer, &batch.traceparent);
        if span.is_sampled() {
            span.set_number("kvarter.readings", batch.readings.len());
            let shards = batch.readings.iter().map(|reading| stream.shard_of(reading.alias)).collect();
            self.0.insert(batch.sequence, BatchSpan { span, shards });
        }
    }

    /// Returns the `traceparent` for the request that submits the batches up to `sequence` to `shard`. A request can be
    /// in only one trace, so it joins that of the first sampled batch. The other batches' spans get a link to that
    /// batch's span.
    pub(super) fn on_submit(&self, shard: ShardId, sequence: u64) -> String {
        let mut submitted = self.0.range(..=sequence).filter(|(_, batch)| batch.shards.contains(&Some(shard)));
        let Some((_, first)) = submitted.next() else { return String::new() };
        submitted.for_each(|(_, batch)| batch.span.link(&first.span));
        first.span.traceparent()
    }

    pub(super) fn on_acknowledged(&mut self, acknowledged: &ReadingsAcknowledged) {
        let Some(batch) = self.0.get_mut(&acknowledged.sequence) else { return };
        if let Some(rejection) = acknowledged.rejections.first() {
            batch.span.fail(rejection.reason().as_str_name().trim_start_matches("READING_REJECTION_REASON_"));
        }
        batch.shards.remove(&acknowledged.shard.map(ShardId));
        if batch.shards.is_empty() {
            self.0.remove(&acknowledged.sequence);
        }
    }
}

/// Marks the spans of unacknowledged batches as failed. The gateway sends those batches again on its next connection.
impl Drop for BatchSpans {
    fn drop(&mut self) {
        self.0.values().for_each(|batch| batch.span.fail("disconnected"));
    }
}
