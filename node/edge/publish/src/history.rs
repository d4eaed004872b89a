//! Reads the spans that have changed from history, for many devices at once, and queues their revisions.
//!
//! A span is read after the fact that names it, and from its shard's leader. So its revision includes all readings that
//! were queued before it. It may also include later changes, whose own revisions follow.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::Client;
use kvarter_api::v1::{ErasedSpan, ReadHistoryRequest};
use kvarter_conventions::time::DAY_US;
use kvarter_kit::{through_outages, time};
use kvarter_model::version::STATED_USE_VERSION;
use tokio::time::Instant;

use crate::delivery::DeliveryQueue;
use crate::device_histories::{DeviceHistories, NAMES_MAX};
use crate::revision::{ChangedSpan, RevisionCause, RevisionPager};

/// How long a change waits for those of other devices, such as the rest of a nightly file.
const BATCH_DELAY: Duration = Duration::from_secs(1);

/// Spans with the same key are read in one call.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct BatchKey {
    attribute: String,
    cause: RevisionCause,
    has_neighbours: bool,
    /// The days since 1970 on which the spans begin and end. Erased spans have their exact microseconds, since they may
    /// be withdrawn unread, and so must not be joined.
    borders: [i64; 2],
}

/// The spans of one call, by the device's id.
type SpanBatch = BTreeMap<String, ChangedSpan>;

pub(crate) struct ChangedSpans<'a> {
    client: &'a Client,
    batches: BTreeMap<BatchKey, SpanBatch>,
    count: usize,
    /// When the spans must be read. `None` if there are none.
    due: Option<Instant>,
    /// Whether all nodes say which readings have expired, and answer from a leader. Those of release 0.3.0 do neither.
    is_upgraded: bool,
}

impl<'a> ChangedSpans<'a> {
    pub(crate) fn new(client: &'a Client) -> Self {
        Self { client, batches: BTreeMap::new(), count: 0, due: None, is_upgraded: false }
    }

    pub(crate) fn due(&self) -> Option<Instant> {
        self.due.map(|due| if self.count >= NAMES_MAX { Instant::now() } else { due })
    }

    pub(crate) fn add(&mut self, mut change: ChangedSpan) {
        let is_counter = change.kind.is_counter(&change.attribute);
        let resolution_us = if change.cause == RevisionCause::Erased { 1 } else { DAY_US };
        let key = BatchKey {
            attribute: change.attribute.clone(),
            cause: change.cause,
            has_neighbours: is_counter && !change.cause.is_missed(),
            borders: [change.span.start, change.span.end].map(|time| time.as_microsecond().div_euclid(resolution_us)),
        };
        let batch = self.batches.entry(key).or_default();
        if let Some(earlier) = batch.get(&change.device_id) {
            change.span = hull(&earlier.span, &change.span);
        }
        batch.insert(change.device_id.clone(), change);
        self.count += 1;
        self.due.get_or_insert(Instant::now() + BATCH_DELAY);
    }

    /// Forgets the waiting spans of the device and the attribute of `change`.
    pub(crate) fn discard(&mut self, change: &ChangedSpan) {
        for (_, batch) in self.batches.iter_mut().filter(|(key, _)| key.attribute == change.attribute) {
            batch.remove(&change.device_id);
        }
    }

    /// Reads all spans, and queues their revisions.
    pub(crate) async fn send(&mut self, queue: &DeliveryQueue) -> anyhow::Result<()> {
        while let Some((key, batch)) = self.batches.pop_first() {
            if key.cause.is_missed() && !self.is_upgraded {
                let status = Box::pin(through_outages(|| self.client.cluster_status())).await?;
                self.is_upgraded = status.cluster_version >= STATED_USE_VERSION;
            }
            Box::pin(self.read(&key, batch, queue)).await?;
        }
        self.count = 0;
        self.due = None;
        Ok(())
    }

    /// For a span that was missed, it adds all erasures of the device, since nothing says when they were made.
    async fn read(&mut self, key: &BatchKey, mut unread: SpanBatch, queue: &DeliveryQueue) -> anyhow::Result<()> {
        let Some(span) = unread.values().map(|change| change.span.clone()).reduce(|one, other| hull(&one, &other))
        else {
            return Ok(());
        };
        let request = ReadHistoryRequest {
            attributes: vec![key.attribute.clone()],
            begin_time: Some(time::to_message(span.start)),
            end_time: Some(time::to_message(span.end)),
            with_neighbours: key.has_neighbours,
            ..ReadHistoryRequest::default()
        };
        let names = unread.iter().map(|(id, change)| (id.clone(), change.device.clone())).collect();
        let mut histories = DeviceHistories::new(self.client, request, names);
        let mut pager: Option<RevisionPager> = None;
        while let Some((id, attributes)) = histories.next().await? {
            let Some((_, history)) = attributes.into_iter().next() else { continue };
            if let Some(change) = unread.remove(&id) {
                queue.send_revisions(pager.map(RevisionPager::finish).unwrap_or_default()).await?;
                let is_missed = change.cause.is_missed();
                for span in history.erased_spans.iter().filter(|_| is_missed) {
                    erasure(&change, span).into_iter().for_each(|erasure| self.add(erasure));
                }
                let next = RevisionPager::new(change, key.has_neighbours);
                pager = Some(if is_missed && !self.is_upgraded { next.with_unknown_losses() } else { next });
            }
            queue.send_revisions(pager.as_mut().map(|pager| pager.add(history)).unwrap_or_default()).await?;
        }
        queue.send_revisions(pager.map(RevisionPager::finish).unwrap_or_default()).await?;
        // An erased span is empty, so its withdrawal needs no right to the device.
        for change in unread.into_values().filter(|change| change.cause == RevisionCause::Erased) {
            queue.send_revisions(RevisionPager::new(change, false).finish()).await?;
        }
        Ok(())
    }
}

fn erasure(missed: &ChangedSpan, span: &ErasedSpan) -> Option<ChangedSpan> {
    let span = time::from_message(span.begin_time?)..time::from_message(span.end_time?);
    Some(ChangedSpan { span, cause: RevisionCause::Erased, ..missed.clone() })
}

pub(crate) fn hull(one: &Range<Timestamp>, other: &Range<Timestamp>) -> Range<Timestamp> {
    one.start.min(other.start)..one.end.max(other.end)
}
