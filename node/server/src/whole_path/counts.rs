//! Counts what readings cost on three nodes, and the memory of a twin. `--nocapture` prints the counts.
//!
//! Time is simulated and all nodes share the test's thread, so a busy machine changes nothing. Deliberately not here:
//! checkpoints and files of history, which need longer loads, and the clients' HTTP/2 and TLS.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::future::join_all;
use kvarter_actors::{DeviceNumber, ShardState};
use kvarter_api::v1::twin_service_client::TwinServiceClient;
use kvarter_api::v1::{
    BatchRegisterDevicesRequest, ConnectRequest, Device, Point, Reading, ReadingBatch, Value, connect_request,
    connect_response, reading,
};
use kvarter_cluster::{LogIndex, ShardId, StateMachine as _, StorageOperation};
use tokio::runtime::{Builder, Runtime};
use tokio::time::{Instant, interval, interval_at, sleep, timeout};

use super::test_harness::{SimulatedCluster, SimulatedNode};
use super::{HOUR_END_US, TestGateway};

/// The expected costs. All but the last are per 1,000 readings. The test prints these lines for pasting; when you raise
/// a count, give the reason in the commit.
const STORED: [(&str, f64); 9] = [
    ("single readings: entries", 158.7),
    ("single readings: syncs", 169.7),
    ("single readings: messages", 1_380.9),
    ("single readings: allocations", 79_172.7),
    ("batches: entries", 7.8),
    ("batches: syncs", 21.2),
    ("batches: messages", 76.0),
    ("batches: allocations", 3_219.0),
    ("bytes of a filled twin", 671.9),
];
const TOLERANCE_PERCENT: f64 = 3.0;

const SHARDS: [ShardId; 3] = [ShardId(1), ShardId(2), ShardId(3)];
/// Number of gateways, each with its own district. Each node serves one gateway of each shard.
const GATEWAYS: u32 = 9;
const GATEWAY_METERS: u32 = 128;
/// The numbers of all attributes that a meter reports. Its property `upstream` is set at registration instead.
const ATTRIBUTES: [u32; 7] = [1, 2, 3, 4, 5, 6, 151];
const GRANTS: [&str; 2] = ["admin=client:admin", "gateway=client:meters --kind electricity_meter --about-people"];

/// Simulated duration of a disk sync, as on a fast disk. If syncs took no time, log entries would never be batched into
/// one sync.
const SYNC_TIME: Duration = Duration::from_millis(1);
/// Pause before each load, so that earlier work has ended.
const REST: Duration = Duration::from_secs(1);
/// Timeout in simulated time, which only a hung test reaches.
const WAIT_MAX: Duration = Duration::from_secs(60);

/// A pattern of load, in which the gateways take turns sending batches without waiting for acknowledgements.
#[derive(Clone, Copy)]
struct Load {
    batch_readings: u32,
    gateway_batches: u32,
    /// Time between one gateway's batch and the next gateway's.
    pause: Duration,
}

/// The initial load, which gives each meter a value for all its attributes.
const FILL: Load = Load { batch_readings: GATEWAY_METERS, gateway_batches: 7, pause: Duration::from_millis(10) };
/// A load of single readings: 1,000 per second, for two seconds.
const SINGLE: Load = Load { batch_readings: 1, gateway_batches: 222, pause: Duration::from_millis(1) };
const BATCHES: Load = Load { batch_readings: 128, gateway_batches: 8, pause: Duration::from_millis(10) };

#[test]
fn readings_and_twins_cost_no_more_than_the_stored_counts() {
    let runtime = simulated_runtime();
    let _context = runtime.enter();
    let started = timeout(WAIT_MAX, Box::pin(MeteredTown::start()));
    let mut town = runtime.block_on(started).expect("the cluster starts, and its leaders are spread");
    town.count(&runtime, FILL);
    let mut counts = Vec::new();
    counts.extend(town.count(&runtime, SINGLE));
    counts.extend(town.count(&runtime, BATCHES));
    counts.push(runtime.block_on(Box::pin(town.twin_bytes())));

    let mut exceeded = Vec::new();
    for ((name, stored), count) in STORED.into_iter().zip(counts) {
        println!("    ({name:?}, {count:.1}),");
        if count > stored * (1.0 + TOLERANCE_PERCENT / 100.0) {
            exceeded.push(format!("{name}: {count:.1} instead of {stored:.1}"));
        }
    }
    assert!(exceeded.is_empty(), "remove the new cost, or change `STORED` in {}: {exceeded:#?}", file!());
}

fn simulated_runtime() -> Runtime {
    let mut builder = Builder::new_current_thread();
    // Seed the runtime, so that `select!` polls its branches in a reproducible order.
    #[cfg(tokio_unstable)]
    builder.rng_seed(tokio::runtime::RngSeed::from_bytes(b"counts"));
    builder.enable_all().start_paused(true).build().unwrap()
}

struct MeteredTown {
    cluster: SimulatedCluster,
    gateways: Vec<TestGateway>,
    syncs: Arc<AtomicU64>,
}

impl MeteredTown {
    async fn start() -> Self {
        let cluster = Box::pin(SimulatedCluster::start(3, Instant::now(), &GRANTS)).await;
        let syncs = Arc::new(AtomicU64::new(0));
        cluster.nodes.iter().for_each(|node| count_syncs(node, Arc::clone(&syncs)));
        let mut polls = interval(REST);
        while !cluster.nodes.iter().all(knows_final_leaders) {
            polls.tick().await;
        }

        let mut gateways = Vec::new();
        for district in 0..GATEWAYS {
            let node = &cluster.nodes[district as usize / SHARDS.len()];
            let devices: Vec<_> = (0..GATEWAY_METERS).map(|alias| meter(district, alias)).collect();
            let names = devices.iter().map(|device| device.name.clone()).collect();
            let mut twins = TwinServiceClient::new(node.api_as("client:admin"));
            twins.batch_register_devices(BatchRegisterDevicesRequest { devices, ..Default::default() }).await.unwrap();
            gateways.push(TestGateway::connect(node.api_as("client:meters"), names).await);
        }
        // A cluster stores the town's place only once, so that must not count as a cost of readings.
        while !cluster.nodes.iter().all(knows_town_place) {
            polls.tick().await;
        }
        Self { cluster, gateways, syncs }
    }

    /// Runs `load`, and returns the log entries, syncs, messages and allocations that it caused per 1,000 readings.
    fn count(&mut self, runtime: &Runtime, load: Load) -> [f64; 4] {
        runtime.block_on(sleep(REST));
        let entries_before = self.entries();
        let syncs_before = self.syncs.load(Ordering::Relaxed);
        let messages_before = self.cluster.network.messages();
        let turns = (0..).zip(&mut self.gateways);
        let reports = join_all(turns.map(|(turn, gateway)| Box::pin(report(gateway, load, turn))));
        let allocations = allocation_counter::measure(|| {
            runtime.block_on(timeout(WAIT_MAX, reports)).expect("all readings are stored");
        });
        let counts = [
            self.entries() - entries_before,
            self.syncs.load(Ordering::Relaxed) - syncs_before,
            self.cluster.network.messages() - messages_before,
            allocations.count_total,
        ];
        assert!(!counts.contains(&0), "something was not counted: {counts:?}");
        let readings = GATEWAYS * load.gateway_batches * load.batch_readings;
        counts.map(|count| count as f64 * 1_000.0 / f64::from(readings))
    }

    /// Returns the total number of applied log entries in all shards, by each shard's most advanced replica.
    fn entries(&self) -> u64 {
        let applied = |shard: ShardId| {
            let replicas = self.cluster.nodes.iter().map(|node| node.city.cluster().shard(shard).unwrap());
            replicas.map(|replica| replica.applied().0).max().unwrap()
        };
        SHARDS.into_iter().map(applied).sum()
    }

    /// Measures the memory per twin. It rebuilds the shards' states from their logs, since a node's own states cannot
    /// be separated from its other memory.
    async fn twin_bytes(&self) -> f64 {
        let city = &self.cluster.nodes[0].city;
        let mut bytes = 0;
        let mut filled = 0;
        for shard in SHARDS {
            let applied = city.cluster().shard(shard).unwrap().applied();
            let mut feed = city.feed(shard, LogIndex(0));
            let mut entries = Vec::new();
            while feed.position() < applied {
                entries.extend(timeout(WAIT_MAX, feed.next()).await.expect("the log has more entries").unwrap());
            }
            let mut state = ShardState::default();
            let applying = || entries.iter().for_each(|entry| state.apply(entry.index, &entry.facts));
            bytes += allocation_counter::measure(applying).bytes_current;
            let meters = state.of_kind("electricity_meter", DeviceNumber(0));
            filled += meters.filter(|twin| twin.reported().count() >= ATTRIBUTES.len()).count();
        }
        assert_eq!(filled, (GATEWAYS * GATEWAY_METERS) as usize);
        bytes as f64 / f64::from(GATEWAYS * GATEWAY_METERS)
    }
}

fn count_syncs(node: &SimulatedNode, syncs: Arc<AtomicU64>) {
    use StorageOperation::{Flush, Sync, SyncDirectory};
    node.machine.host.disk.set_sync_time(SYNC_TIME);
    node.machine.host.disk.set_hook(move |operation| {
        if matches!(operation, Sync { .. } | SyncDirectory { .. } | Flush { .. }) {
            syncs.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    });
}

fn knows_town_place(node: &SimulatedNode) -> bool {
    node.city.catalog().borrow().town().place.is_some()
}

/// Whether, as far as `node` knows, each shard is led by its first replica. That replica is the preferred leader, so
/// leadership will not move again.
fn knows_final_leaders(node: &SimulatedNode) -> bool {
    let cluster = node.city.cluster();
    SHARDS.into_iter().all(|shard| {
        let preferred = cluster.meta().shards.get(&shard).map(|placed| placed.replicas[0]);
        cluster.leader(shard).is_some_and(|(leader, _term)| Some(leader) == preferred)
    })
}

fn meter(district: u32, alias: u32) -> Device {
    Device {
        name: format!("districts/harbour-{district}/devices/electricity-meter-{alias}"),
        kind: "electricity_meter".to_owned(),
        location: Some(Point { latitude: 55.68, longitude: 12.57 }),
        title: Some(format!("Havnegade {alias}")),
        properties: [("upstream".to_owned(), Value::from(format!("harbour-{district}/transformer")))].into(),
        ..Device::default()
    }
}

/// Returns the reading that a gateway sends as its `number`th. All its meters report one attribute, and then all report
/// the next.
fn reading_of(number: u32) -> Reading {
    let attribute = ATTRIBUTES[(number / GATEWAY_METERS) as usize % ATTRIBUTES.len()];
    let value = match attribute {
        4 => reading::Value::Number(50.0),
        5 => reading::Value::Number(0.9),
        6 => reading::Value::Boolean(true),
        151 => reading::Value::Boolean(false),
        _ => reading::Value::Number(f64::from(number)),
    };
    let observed_us = HOUR_END_US + i64::from(number) * 1_000;
    Reading { alias: number % GATEWAY_METERS, attribute, observed_us, value: Some(value) }
}

/// Sends a gateway's part of `load`, and returns when it is stored.
async fn report(gateway: &mut TestGateway, load: Load, turn: u32) {
    let TestGateway { requests, responses, sequence, stored } = gateway;
    let first = u32::try_from(*stored).unwrap();
    let end = first + load.gateway_batches * load.batch_readings;
    let sending = async {
        let mut ticks = interval_at(Instant::now() + load.pause * turn, load.pause * GATEWAYS);
        for from in (first..end).step_by(load.batch_readings as usize) {
            ticks.tick().await;
            *sequence += 1;
            let readings = (from..from + load.batch_readings).map(reading_of).collect();
            let message = connect_request::Message::Readings(ReadingBatch {
                sequence: *sequence,
                readings,
                ..Default::default()
            });
            requests.send(ConnectRequest { message: Some(message) }).await.unwrap();
        }
    };
    let receiving = async {
        while *stored < u64::from(end) {
            let response = responses.message().await.unwrap().expect("the stream stays open");
            if let Some(connect_response::Message::Acknowledged(acknowledged)) = response.message {
                assert!(acknowledged.rejections.is_empty(), "{acknowledged:?}");
                *stored = acknowledged.totals.expect("the devices are attached").stored;
            }
        }
    };
    tokio::join!(sending, receiving);
}
