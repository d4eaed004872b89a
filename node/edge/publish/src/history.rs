//! Reads the spans that have changed from history, for many devices at once, and queues their revisions.
//!
//! A span is read after the fact that names it, and from its shard's leader. So its revision includes all readings that
//! were queued before it. It may also include later changes, whose own revisions follow.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::ApiError;
use kvarter_api::Client;
use kvarter_api::v1::{ErasedSpan, ErrorReason, ReadHistoryRequest};
use kvarter_conventions::time::DAY_US;
use kvarter_kit::{through_outages, time};
use kvarter_model::version::STATED_USE_VERSION;
use tokio::time::Instant;

use crate::delivery::DeliveryQueue;
use crate::revision::{ChangedSpan, RevisionCause, RevisionPager};

/// The most names that one call may have.
const NAMES_MAX: usize = 1_000;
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
    /// Whether an attribute is a counter, by its kind and its name.
    counters: BTreeMap<(String, String), bool>,
    /// Whether all nodes say which readings have expired, and answer from a leader. Those of release 0.3.0 do neither.
    is_upgraded: bool,
}

impl<'a> ChangedSpans<'a> {
    pub(crate) fn new(client: &'a Client) -> Self {
        Self { client, batches: BTreeMap::new(), count: 0, due: None, counters: BTreeMap::new(), is_upgraded: false }
    }

    pub(crate) fn due(&self) -> Option<Instant> {
        self.due.map(|due| if self.count >= NAMES_MAX { Instant::now() } else { due })
    }

    pub(crate) async fn add(&mut self, mut change: ChangedSpan) -> anyhow::Result<()> {
        let is_counter = self.is_counter(&change).await?;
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
        Ok(())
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
            for changes in Vec::from_iter(batch.into_values()).chunks(NAMES_MAX) {
                let names = BTreeSet::from_iter(changes.iter().map(|change| change.device.clone()));
                let by_name = ReadHistoryRequest { names: Vec::from_iter(names), ..request(&key, changes) };
                // The devices that a read by name misses have been renamed, moved or retired since the change.
                for change in Box::pin(self.read(by_name, changes, queue)).await? {
                    let alone = std::slice::from_ref(&change);
                    let by_id = ReadHistoryRequest { device_id: change.device_id.clone(), ..request(&key, alone) };
                    let is_unreadable = !Box::pin(self.read(by_id, alone, queue)).await?.is_empty();
                    // An erased span is empty, so its withdrawal needs no right to the device.
                    if is_unreadable && change.cause == RevisionCause::Erased {
                        queue.send_revisions(RevisionPager::new(change, false).finish()).await?;
                    }
                }
            }
        }
        self.count = 0;
        self.due = None;
        Ok(())
    }

    /// Returns the `changes` of the devices that are not in the answer. For a span that was missed, it adds all erasures
    /// of the device, since nothing says when they were made.
    async fn read(
        &mut self,
        request: ReadHistoryRequest,
        changes: &[ChangedSpan],
        queue: &DeliveryQueue,
    ) -> anyhow::Result<Vec<ChangedSpan>> {
        let answer = through_outages(|| self.client.read_history(request.clone())).await;
        let Some((_outline, mut stream)) = if_readable(answer)? else { return Ok(changes.to_vec()) };
        let mut unread: BTreeMap<_, _> = changes.iter().map(|change| (change.device_id.as_str(), change)).collect();
        let mut pager: Option<RevisionPager> = None;
        let mut device_id = String::new();
        let mut erasures = Vec::new();
        while let Some(message) = stream.next().await? {
            for device in message.devices {
                if device.device_id != device_id {
                    queue.send_revisions(pager.map(RevisionPager::finish).unwrap_or_default()).await?;
                    let change = unread.remove(device.device_id.as_str());
                    pager = change.map(|change| RevisionPager::new(change.clone(), request.with_neighbours));
                    if let Some(missed) = change.filter(|change| change.cause.is_missed()) {
                        let spans = device.attributes.iter().flat_map(|history| &history.erased_spans);
                        erasures.extend(spans.filter_map(|span| erasure(missed, span)));
                        if !self.is_upgraded {
                            pager = pager.map(RevisionPager::with_unknown_losses);
                        }
                    }
                    device_id = device.device_id;
                }
                if let Some((pager, history)) = pager.as_mut().zip(device.attributes.into_iter().next()) {
                    queue.send_revisions(pager.add(history)).await?;
                }
            }
        }
        queue.send_revisions(pager.map(RevisionPager::finish).unwrap_or_default()).await?;
        for erasure in erasures {
            Box::pin(self.add(erasure)).await?;
        }
        Ok(unread.into_values().cloned().collect())
    }

    /// Returns whether the changed attribute is a counter. It asks history, since a kind may leave that to the
    /// attribute's unit. Returns false if the publisher may no longer read the device.
    pub(crate) async fn is_counter(&mut self, change: &ChangedSpan) -> anyhow::Result<bool> {
        let key = (change.kind.name.clone(), change.attribute.clone());
        if !self.counters.contains_key(&key) {
            let request = ReadHistoryRequest {
                device_id: change.device_id.clone(),
                attributes: vec![change.attribute.clone()],
                ..ReadHistoryRequest::default()
            };
            let answer = Box::pin(through_outages(|| self.client.read_history(request.clone()))).await;
            let kinds = if_readable(answer)?.map(|(outline, _stream)| outline.kinds).unwrap_or_default();
            let attribute = kinds.iter().flat_map(|kind| &kind.attributes).next();
            self.counters.extend(attribute.map(|attribute| (key.clone(), attribute.summary == "counter")));
        }
        Ok(self.counters.get(&key) == Some(&true))
    }
}

/// The request for the spans of `changes`, without its devices.
fn request(key: &BatchKey, changes: &[ChangedSpan]) -> ReadHistoryRequest {
    let span = changes.iter().map(|change| change.span.clone()).reduce(|one, other| hull(&one, &other));
    let span = span.expect("no batch is empty");
    ReadHistoryRequest {
        attributes: vec![key.attribute.clone()],
        begin_time: Some(time::to_message(span.start)),
        end_time: Some(time::to_message(span.end)),
        with_neighbours: key.has_neighbours,
        linearizable: true,
        ..ReadHistoryRequest::default()
    }
}

fn erasure(missed: &ChangedSpan, span: &ErasedSpan) -> Option<ChangedSpan> {
    let span = time::from_message(span.begin_time?)..time::from_message(span.end_time?);
    Some(ChangedSpan { span, cause: RevisionCause::Erased, ..missed.clone() })
}

fn hull(one: &Range<Timestamp>, other: &Range<Timestamp>) -> Range<Timestamp> {
    one.start.min(other.start)..one.end.max(other.end)
}

/// `None` if the right to the device has been withdrawn since the feed named it.
pub(crate) fn if_readable<T>(answer: Result<T, ApiError>) -> anyhow::Result<Option<T>> {
    match answer {
        Err(error) if matches!(error.reason(), Some(ErrorReason::NotFound | ErrorReason::Forbidden)) => Ok(None),
        answer => Ok(Some(answer?)),
    }
}
