//! Tests the whole path of a reading, from a gateway's message to a service's result and a file of history.
//!
//! `.ci/instructions` counts this test's instructions for two values of `KVARTER_READINGS`. Both runs last equally long in
//! simulated time, so periodic work cancels out. Nothing here may depend on real time.
//!
//! `commands` tests the path of a command. `counts` measures the cost of readings on three nodes. `failover` tests
//! readings, roles and the hand-back of devices to local control when a node fails.

mod backups;
mod barrier;
mod broken_links;
mod commands;
mod counts;
mod erased_files;
mod erasures;
mod exports;
mod failover;
mod file_formats;
mod lookup;
mod moves;
mod names;
mod new_kinds;
mod reused_names;
mod roles;
mod room;
mod steering;
mod test_harness;

use std::time::Duration;

use axum::Router;
use kvarter_api::v1::device_gateway_client::DeviceGatewayClient;
use kvarter_api::v1::twin_service_client::TwinServiceClient;
use kvarter_api::v1::{
    AttachDevices, Attachment, BatchRegisterDevicesRequest, ConnectRequest, ConnectResponse, Device, GetTwinRequest,
    OpenStream, Reading, ReadingBatch, Value, connect_request, connect_response, reading,
};
use kvarter_history::{Search, Series};
use kvarter_testing::WAIT_MAX;
use opentelemetry_sdk::trace::{Sampler, SdkTracerProvider};
use tokio::sync::mpsc;
use tokio::time::{Instant, interval_at, sleep_until, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

use self::test_harness::SimulatedCluster;

const BINS: u32 = 256;
/// Number of readings in one round, in which every waste bin reports three numbers and a text.
const ROUND_READINGS: u32 = 4 * BINS;
const BATCH_READINGS: usize = 128;
const BATCH_INTERVAL: Duration = Duration::from_millis(10);
const GRANTS: [&str; 2] = ["admin=client:admin", "gateway=client:bins --district quay --kind waste_container"];

/// 2026-06-01 00:00 UTC. History writes a file at the first entry of an hour.
const HOUR_END_US: i64 = 1_780_272_000_000_000;
/// Observation time of the first round of readings. It is five minutes before the end of the hour, so that the service
/// that evaluates them has finished its period when the hour ends.
const OBSERVED_US: i64 = HOUR_END_US - 300_000_000;
/// The simulated time for each phase of a test: starting the cluster and its services, sending the rounds, and awaiting
/// results.
const PHASE: Duration = Duration::from_secs(4);

#[tokio::test(start_paused = true)]
async fn readings_reach_a_service_and_a_file_of_history() {
    let readings = counted_work("KVARTER_READINGS").unwrap_or(ROUND_READINGS);
    assert!(readings.is_multiple_of(ROUND_READINGS), "KVARTER_READINGS must be a multiple of {ROUND_READINGS}");
    let rounds = readings / ROUND_READINGS;
    let hour_end = Instant::now() + 2 * PHASE;
    let started = SimulatedCluster::start(1, hour_end, &GRANTS);
    let cluster = timeout(PHASE, Box::pin(started)).await.expect("the cluster starts");
    let node = &cluster.nodes[0];
    let mut twins = TwinServiceClient::new(node.api_as("client:admin"));
    let bin = |alias| Device { name: name(alias), kind: "waste_container".to_owned(), ..Device::default() };
    twins
        .batch_register_devices(BatchRegisterDevicesRequest {
            devices: (0..BINS).map(bin).collect(),
            ..Default::default()
        })
        .await
        .unwrap();

    let mut ticks = interval_at(hour_end - PHASE, BATCH_INTERVAL);
    ticks.tick().await;
    let mut gateway = TestGateway::connect(node.api_as("client:bins"), (0..BINS).map(name).collect()).await;
    for round in 0..rounds {
        let observed_us = OBSERVED_US + i64::from(round) * 100_000;
        let readings: Vec<_> = (0..BINS).flat_map(|alias| readings_of(alias, round, observed_us)).collect();
        for batch in readings.chunks(BATCH_READINGS) {
            ticks.tick().await;
            gateway.report(batch).await;
        }
    }
    assert!(Instant::now() < hour_end, "{readings} readings do not fit into {PHASE:?}");
    assert_eq!(gateway.stored, u64::from(readings));

    sleep_until(hour_end).await;
    gateway.report(&readings_of(0, rounds, HOUR_END_US)).await;
    sleep_until(hour_end + PHASE).await;

    let service = GetTwinRequest { name: "districts/quay/devices/bin-forecast".to_owned(), consistency: None };
    let service = twins.get_twin(service).await.unwrap().into_inner().twin.unwrap();
    assert_eq!(service.value("fullByTomorrow"), Some(&Value::from(i64::from(BINS / 2))));
    let files = node.history_files();
    let series = Series { device: "quay/bin-0", attribute: "status" };
    let found = Search::new(&files, Vec::new(), series, &|| false).page(OBSERVED_US..HOUR_END_US).unwrap();
    assert_eq!(found.points.len(), rounds as usize);
}

/// Reads from the environment `variable` how much work a test should do. The variable is set only when CI counts the
/// test's CPU instructions. The test then runs alone in its process, so this also installs a global tracer provider
/// that samples nothing, unless `KVARTER_TRACING` is `off`.
fn counted_work(variable: &str) -> Option<u32> {
    let count = std::env::var(variable).ok()?.parse().unwrap();
    if std::env::var("KVARTER_TRACING").as_deref() != Ok("off") {
        let sampler = Sampler::ParentBased(Box::new(Sampler::TraceIdRatioBased(0.0)));
        opentelemetry::global::set_tracer_provider(SdkTracerProvider::builder().with_sampler(sampler).build());
    }
    Some(count)
}

fn name(alias: u32) -> String {
    format!("districts/quay/devices/bin-{alias}")
}

/// Returns one bin's readings for a round: fill level, temperature, status and battery level. Every second bin is
/// nearly full.
fn readings_of(alias: u32, round: u32, observed_us: i64) -> [Reading; 4] {
    let level = if alias.is_multiple_of(2) { 0.9 } else { 0.1 };
    let status = if (alias + round).is_multiple_of(5) { "lidOpen" } else { "ok" };
    let drift = f64::from(alias + round) / 10_000.0;
    let reading = |attribute, value| Reading { alias, attribute, observed_us, value: Some(value) };
    [
        reading(1, reading::Value::Number(level + drift)),
        reading(2, reading::Value::Number(15.0 + drift)),
        reading(3, reading::Value::Text(status.to_owned())),
        reading(7, reading::Value::Number(90.0 - drift)),
    ]
}

/// The client's end of a stream to which devices are attached.
struct TestGateway {
    requests: mpsc::Sender<ConnectRequest>,
    responses: Streaming<ConnectResponse>,
    sequence: u64,
    /// Total number of this stream's readings that the shard has stored.
    stored: u64,
}

impl TestGateway {
    /// Opens a new stream and attaches the devices `names`. A device's alias is its index in `names`.
    async fn connect(api: Router, names: Vec<String>) -> Self {
        Self::open(api, OpenStream::default(), names).await
    }

    async fn open(api: Router, open: OpenStream, names: Vec<String>) -> Self {
        let (requests, rx) = mpsc::channel(1);
        let responses = DeviceGatewayClient::new(api).connect(ReceiverStream::new(rx)).await.unwrap().into_inner();
        let gateway = Self { requests, responses, sequence: 0, stored: 0 };
        let devices = (0..).zip(names).map(|(alias, device)| Attachment { alias, device, first: false }).collect();
        gateway.send(connect_request::Message::Open(open)).await;
        gateway.send(connect_request::Message::Attach(AttachDevices { devices })).await;
        gateway
    }

    async fn send(&self, message: connect_request::Message) {
        self.requests.send(ConnectRequest { message: Some(message) }).await.unwrap();
    }

    async fn response(&mut self) -> connect_response::Message {
        let response = timeout(WAIT_MAX, self.responses.message()).await.expect("a response").unwrap();
        response.expect("the stream stays open").message.unwrap()
    }

    async fn send_readings(&mut self, readings: &[Reading]) {
        self.sequence += 1;
        let batch = ReadingBatch { sequence: self.sequence, readings: readings.to_vec(), ..Default::default() };
        self.send(connect_request::Message::Readings(batch)).await;
    }

    /// Sends `readings` as one batch, and waits until they are acknowledged.
    async fn report(&mut self, readings: &[Reading]) {
        self.send_readings(readings).await;
        loop {
            if let connect_response::Message::Acknowledged(acknowledged) = self.response().await {
                self.stored = acknowledged.totals.expect("the devices are attached").stored;
                return;
            }
        }
    }
}
