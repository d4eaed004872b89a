//! Streams that lose their connections, thousands of streams, and clients that do not read.
//!
//! `crowd` opens ten thousand gateway streams, `idlers` has streams and feeds that nobody reads; the small parts are
//! here. Not here: an expired stream, which takes longer than a drill.
mod crowd;
mod idlers;

use std::time::Duration;

use anyhow::Context as _;
use async_trait::async_trait;
use bytes::Bytes;
use futures::future::try_join_all;
use kvarter_api::v1::connect_request::Message;
use kvarter_api::v1::{AttachDevices, Attachment, ConnectRequest, OpenStream, Reading, ReadingBatch, reading};
use kvarter_api::{Client, ClientConfig};
use kvarter_bench::{Load, LoadOutcome};
use kvarter_simulator::wall_clock;
use prost::Message as _;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::transport::{Channel, Endpoint};
use tonic::{Status, Streaming};

use super::{Context, FaultOutcome, load_plan};
use crate::drill::RECOVERY_MAX;
use crate::drill::fault_injection::wire::{self, CONNECT};
use crate::drill::fault_injection::{Fault, FaultInjection};
use crate::script::busiest_leader;
use crate::target::Proxy;

/// How long gateways send over connections that are cut repeatedly.
const CUTTING: Duration = Duration::from_secs(12);
const CUT_INTERVAL: Duration = Duration::from_millis(700);
/// When the node that leads most shards is killed during this, so that some shards have no leader.
const DEATH: Duration = Duration::from_secs(3);
const DRAIN_MAX: Duration = Duration::from_secs(60);
const DEVICES: u32 = 600;
const READINGS_PER_S: f64 = 3_000.0;
const LANES: u32 = 4;

/// Gateways whose connections are cut repeatedly, thousands of streams, and streams and feeds that nobody reads.
#[derive(Debug)]
pub(crate) struct Streams;

#[async_trait(?Send)]
impl Fault for Streams {
    async fn outlast(&self, injection: &FaultInjection<'_>) -> anyhow::Result<FaultOutcome> {
        // It kills a node itself.
        misbehave(injection.ctx).await
    }
}

async fn misbehave(ctx: Context<'_>) -> anyhow::Result<FaultOutcome> {
    let mut outcome = FaultOutcome::default();
    lose_connections(ctx, &mut outcome).await?;
    ctx.health.wait_until_whole(RECOVERY_MAX).await?;
    let api = channels(ctx).await?;
    // One after the other, since their memory use on a node could not be distinguished otherwise.
    let crowd = crowd::gather(ctx, &api).await?;
    let idlers = idlers::idle(ctx, &endpoints(ctx).await?).await?;
    for part in [crowd, idlers] {
        outcome.acts += part.acts;
        outcome.metrics.extend(part.metrics);
        outcome.violations.append(part.violations);
    }
    Ok(outcome)
}

async fn channels(ctx: Context<'_>) -> anyhow::Result<Vec<Channel>> {
    Ok(endpoints(ctx).await?.iter().map(Endpoint::connect_lazy).collect())
}

async fn endpoints(ctx: Context<'_>) -> anyhow::Result<Vec<Endpoint>> {
    let tls = &ctx.client.config().tls;
    let nodes = ctx.client.cluster_status().await?.nodes;
    nodes.iter().map(|node| Ok(wire::endpoint(&node.api_address, tls)?)).collect()
}

/// Gateways send over connections that are all cut at once, and resume on other nodes with everything unacknowledged.
/// One node is killed meanwhile. Their devices' records are compared with the feed.
async fn lose_connections(ctx: Context<'_>, outcome: &mut FaultOutcome) -> anyhow::Result<()> {
    let config = ctx.client.config();
    let proxies = try_join_all(config.endpoints.iter().map(|address| Proxy::open(address.clone()))).await?;
    let endpoints = proxies.iter().map(|proxy| proxy.address().to_owned()).collect();
    let gateway = Client::connect(ClientConfig { endpoints, routes_to_leaders: false, ..config.clone() }).await?;
    let load = Load::prepare(&gateway, load_plan(ctx, "cut", DEVICES, READINGS_PER_S, LANES, CUTTING)).await?;
    ctx.subscriber.follow(load.turns()).await;
    let victim = busiest_leader(&ctx.health.leaders().await?).context("no shard has a leader")?;
    let cutting = async {
        let begin = Instant::now();
        let (mut cuts, mut is_dead) = (0_u64, false);
        while begin.elapsed() < CUTTING {
            sleep(CUT_INTERVAL).await;
            proxies.iter().for_each(Proxy::cut);
            cuts += 1;
            if !is_dead && begin.elapsed() >= DEATH {
                is_dead = true;
                ctx.cluster().kill(victim)?;
            }
        }
        anyhow::Ok(cuts)
    };
    let stop = CancellationToken::new();
    let (loaded, cuts) = tokio::join!(load.run(&stop, DRAIN_MAX, |_progress| {}), cutting);
    let LoadOutcome { report, ledgers, .. } = loaded;
    outcome.acts += cuts?;
    outcome.ledgers.extend(ledgers);
    outcome.metrics.insert("resumes", report.disconnects as f64);
    let (unanswered, failures, resumes) = (report.unanswered, report.errors, report.disconnects);
    if failures > 0 || unanswered > 0 || resumes == 0 {
        outcome.violations.broken(format!(
            "after {resumes} resumes, {unanswered} readings have no answer and {failures} streams or devices failed"
        ));
    }
    Ok(())
}

/// Opens a gateway stream with `device` under alias 0; the answers are still unread.
async fn open_stream(connection: &Channel, device: String) -> Result<(mpsc::Sender<Bytes>, Streaming<Bytes>), Status> {
    let (requests, frames) = mpsc::channel(2);
    let attach = AttachDevices { devices: vec![Attachment { alias: 0, device, first: false }] };
    for message in [Message::Open(OpenStream::default()), Message::Attach(attach)] {
        requests.try_send(frame(message)).expect("there is room for two");
    }
    Ok((requests, wire::open(connection, CONNECT, ReceiverStream::new(frames)).await?))
}

/// A batch with `readings` readings of the device under alias 0.
fn batch(sequence: u64, readings: u32) -> Bytes {
    let (now_us, value) = (wall_clock().as_microsecond(), Some(reading::Value::Number(1.0)));
    let reading = |number: u32| {
        let observed_us = now_us + i64::from(number);
        Reading { alias: 0, attribute: 1, observed_us, value: value.clone() }
    };
    frame(Message::Readings(ReadingBatch {
        sequence,
        readings: (0..readings).map(reading).collect(),
        ..Default::default()
    }))
}

fn frame(message: Message) -> Bytes {
    Bytes::from(ConnectRequest { message: Some(message) }.encode_to_vec())
}
