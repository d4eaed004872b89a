//! Clients that do not read: a gateway that ignores its acknowledgements, and a subscriber that is too slow.
use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use kvarter_api::v1::{FeedMessage, Position, SubscribeRequest};
use kvarter_bench::LoadPlan;
use kvarter_simulator::register;
use prost::Message;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

use super::{batch, open_stream};
use crate::drill::device;
use crate::drill::fault_injection::wire;
use crate::drill::fault_injection::{Context, FaultOutcome};

const SUBSCRIBE: &str = "/kvarter.v1.FeedService/Subscribe";
const DEVICE: &str = "districts/drill-0/devices/idler";
/// Maximum time that a gateway sends without reading; the node must block it long before.
const SENDING: Duration = Duration::from_secs(8);
/// A frame that is not accepted within this time is blocked.
const STUCK: Duration = Duration::from_secs(2);
const BATCH_READINGS: u32 = 4_096;
/// HTTP/2's default. With hyper's 2 MiB, the client would buffer the acknowledgements of a million readings before
/// the node could notice that they are not read.
const WINDOW_BYTES: u32 = 65_535;
/// The node has 65,536 readings in flight and as many unread acknowledgements. The rest allows for HTTP/2's buffers.
const SENT_READINGS_MAX: u64 = 500_000;
/// Maximum memory that one such stream may use.
const GROWTH_BYTES_MAX: u64 = 256 << 20;
/// A subscriber that leaves messages unread for 10 s is disconnected.
const SLEEP: Duration = Duration::from_secs(25);
const READING_MAX: Duration = Duration::from_secs(30);

pub(super) async fn idle(ctx: Context<'_>, api: &[Endpoint]) -> anyhow::Result<FaultOutcome> {
    let mut outcome = FaultOutcome::default();
    let (Some(first), Some(last)) = (api.first(), api.last()) else { return Ok(outcome) };
    let [first, last] = [first, last].map(|node| node.clone().initial_stream_window_size(WINDOW_BYTES).connect_lazy());
    let (sent, slow) = tokio::join!(send_without_reading(ctx, &first), read_too_slowly(&last));
    let (sent, growth_bytes) = sent?;
    outcome.acts += sent + 1;
    outcome.metrics.insert("readings taken of an idle gateway", sent as f64);
    outcome.metrics.insert("MiB for an idle gateway", (growth_bytes >> 20) as f64);
    if sent > SENT_READINGS_MAX {
        outcome.violations.broken(format!("a gateway that does not read could send {sent} readings"));
    }
    if growth_bytes > GROWTH_BYTES_MAX {
        outcome.violations.broken(format!("all nodes together needed {growth_bytes} bytes more for one idle gateway"));
    }
    match slow? {
        Ok(cursors) => resume(ctx, cursors, &mut outcome).await?,
        Err(answer) => outcome.violations.broken(format!("a subscriber that does not read: {answer}")),
    }
    Ok(outcome)
}

/// Sends as fast as the node accepts. Returns the number of readings, and the nodes' additional memory.
async fn send_without_reading(ctx: Context<'_>, api: &Channel) -> anyhow::Result<(u64, u64)> {
    register(ctx.client, vec![device(DEVICE, LoadPlan::KIND)]).await?;
    let before = anonymous_bytes(ctx)?;
    let (requests, _unread) = open_stream(api, DEVICE.to_owned()).await?;
    let begin = Instant::now();
    let (mut sequence, mut sent) = (0, 0);
    while begin.elapsed() < SENDING {
        sequence += 1;
        let reserved = timeout(STUCK, requests.reserve()).await;
        let Ok(Ok(place)) = reserved else { break };
        place.send(batch(sequence, BATCH_READINGS));
        sent += u64::from(BATCH_READINGS);
    }
    let growth_bytes = anonymous_bytes(ctx)?.saturating_sub(before);
    Ok((sent, growth_bytes))
}

/// The sum over all nodes.
fn anonymous_bytes(ctx: Context<'_>) -> anyhow::Result<u64> {
    Ok(ctx.memory()?.into_iter().map(|(_, bytes)| bytes).sum())
}

/// Subscribes to everything, sleeps, then reads what is there. Returns where to resume in each shard, or the answer if
/// it is not "too slow".
async fn read_too_slowly(api: &Channel) -> anyhow::Result<Result<Vec<Position>, String>> {
    let request = SubscribeRequest { from_beginning: true, ..SubscribeRequest::default() };
    let mut messages = wire::open(api, SUBSCRIBE, tokio_stream::once(Bytes::from(request.encode_to_vec()))).await?;
    sleep(SLEEP).await;
    let mut cursors = BTreeMap::new();
    let reading = async {
        while let Some(message) = messages.message().await? {
            let message = FeedMessage::decode(message).map_err(|error| Status::internal(error.to_string()))?;
            let positions = message.beginnings.into_iter().chain(message.next);
            cursors.extend(positions.map(|position| (position.shard, position)));
        }
        Ok::<_, Status>(())
    };
    match timeout(READING_MAX, reading).await {
        Ok(Err(status)) if status.code() == Code::Aborted => Ok(Ok(cursors.into_values().collect())),
        other => Ok(Err(format!("{other:?}"))),
    }
}

/// Resumes from the last cursors. The first fact of each shard must be after its cursor, and there must be no gap.
async fn resume(ctx: Context<'_>, cursors: Vec<Position>, outcome: &mut FaultOutcome) -> anyhow::Result<()> {
    let mut open: BTreeMap<u32, Position> = cursors.iter().map(|cursor| (cursor.shard, *cursor)).collect();
    let mut subscription = ctx.client.subscribe(SubscribeRequest { cursors, ..SubscribeRequest::default() }).await?;
    let mut wrong = |answer: String| {
        outcome.violations.broken(format!("resuming a subscription that was too slow: {answer}"));
    };
    let give_up = Instant::now() + READING_MAX;
    while !open.is_empty() {
        let Ok(message) = timeout_at(give_up, subscription.next()).await else {
            wrong(format!("no facts of shards {:?}", open.keys()));
            return Ok(());
        };
        let message = message?;
        if let Some(gap) = message.gap {
            wrong(format!("a gap: {gap:?}"));
        }
        let (Some(first), Some(cursor)) =
            (message.facts.first().and_then(|fact| fact.position), open.get(&message.shard))
        else {
            continue;
        };
        if (first.index, first.ordinal) <= (cursor.index, cursor.ordinal) {
            wrong(format!("{first:?} again, behind {cursor:?}"));
        }
        open.remove(&message.shard);
    }
    Ok(())
}
