//! The spans of a stream's sampled batches of readings, from their arrival to their last acknowledgement.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{ReadingBatch, ReadingsAcknowledged};
use kvarter_cluster::ShardId;
use kvarter_trace::{Span, SpanKind};

use super::stream::Stream;

struct BatchSpan {
    span: Span,
    /// Those that have yet to answer. `None` stands for readings of devices that are not attached.
    shards: BTreeSet<Option<ShardId>>,
}

/// By sequence. The stream's limit on unacknowledged readings bounds them.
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

    /// The trace for the request that submits the batches up to `sequence` to `shard`: that of the first sampled batch.
    /// The others get a link to it.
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

/// The gateway sends these batches again on its next connection.
impl Drop for BatchSpans {
    fn drop(&mut self) {
        self.0.values().for_each(|batch| batch.span.fail("disconnected"));
    }
}
