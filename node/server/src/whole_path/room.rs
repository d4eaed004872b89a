//! Tests a node that lacks room: on its disk, in its memory, or for its history.

use std::time::Duration;

use axum::Router;
use kvarter_actors::alarm_text;
use kvarter_api::v1::twin_service_client::TwinServiceClient;
use kvarter_api::v1::{
    BatchRegisterDevicesRequest, Device, GetTwinHistoryRequest, ListTwinsRequest, PatchDesiredRequest, Priority, Twin,
    TwinHistory, Value, connect_response,
};
use kvarter_cluster::ShardId;
use kvarter_conventions::DeviceName;
use kvarter_conventions::time::DAY_US;
use kvarter_history::{Draft, SegmentStore};
use kvarter_records::patch;
use kvarter_testing::eventually;
use tokio::time::{Instant, sleep, sleep_until};
use tonic::{Code, Status};

use super::exports::{COUNTER, add_meter};
use super::test_harness::{SimulatedCluster, SimulatedNode};
use super::{HOUR_END_US, TestGateway};
use crate::api::timestamp;
use crate::test_harness::TestNode;

const ADMIN: [&str; 1] = ["admin=client:admin"];
const PUMP: &str = "districts/quay/devices/pump";

async fn register(api: Router, name: &str, kind: &str) -> Result<(), Status> {
    let devices = vec![Device { name: DeviceName::in_full(name), kind: kind.to_owned(), ..Device::default() }];
    let request = BatchRegisterDevicesRequest { devices, ..Default::default() };
    TwinServiceClient::new(api).batch_register_devices(request).await.map(drop)
}

async fn alarm_about(api: Router, complaint: &str) -> Option<Twin> {
    let request =
        ListTwinsRequest { parent: "districts/-".to_owned(), kind: "alarm".to_owned(), ..ListTwinsRequest::default() };
    let alarms = TwinServiceClient::new(api).list_twins(request).await.unwrap().into_inner().twins;
    alarms.into_iter().find(|alarm| format!("{alarm:?}").contains(complaint))
}

#[tokio::test(start_paused = true)]
async fn a_node_without_disk_space_or_memory_delivers_a_stop_and_raises_alarms() {
    let cluster = Box::pin(SimulatedCluster::start(1, Instant::now(), &ADMIN)).await;
    let SimulatedNode { city, machine, .. } = &cluster.nodes[0];
    let api = || cluster.nodes[0].api_as("client:admin");
    let mut twins = TwinServiceClient::new(api());
    register(api(), "quay/pump", "pump").await.unwrap();
    let disk = &machine.host.disk;
    let filler = kvarter_cluster::Storage::create(disk, &machine.config.data_dir.join("filler")).unwrap();
    filler.set_length(64 << 20).unwrap();
    disk.set_capacity(Some(disk.used() * 100 / 96));
    eventually("the disk is full", async || city.cluster().disk().borrow().is_full).await;
    city.set_memory_short(true);
    assert_eq!(register(api(), "quay/other", "pump").await.unwrap_err().code(), Code::ResourceExhausted);

    let stop =
        PatchDesiredRequest { priority: Priority::Emergency.into(), ..patch(PUMP, [("speed", Value::from(0.0))]) };
    twins.patch_desired(stop).await.unwrap();
    let mut gateway = TestGateway::connect(api(), vec![PUMP.to_owned()]).await;
    while !matches!(gateway.response().await, connect_response::Message::Desired(it) if !it.attributes.is_empty()) {}

    city.cluster().complain(vec![alarm_text::DISK_FULL.to_owned(), alarm_text::HISTORY_LACKS_ROOM.to_owned()]);
    eventually("an alarm about history", async || alarm_about(api(), alarm_text::HISTORY_LACKS_ROOM).await).await;
    let alarm = eventually("an alarm about the disk", async || alarm_about(api(), alarm_text::DISK_FULL).await).await;
    let now_s = Value::from(city.cluster().ports().clock.now().0 as f64 / 1e6);
    twins.patch_desired(patch(&alarm.device.unwrap().name, [("acknowledgedAt", now_s)])).await.unwrap();
    register(api(), "city/receiver-duty", "receiver").await.unwrap();

    disk.set_capacity(None);
    city.set_memory_short(false);
    eventually("devices are accepted", async || register(api(), "quay/other", "pump").await.is_ok()).await;
}

#[tokio::test(start_paused = true)]
async fn a_node_starts_on_a_disk_without_a_free_byte_and_accepts_a_stop() {
    let mut cluster = Box::pin(SimulatedCluster::start(1, Instant::now(), &ADMIN)).await;
    register(cluster.nodes[0].api_as("client:admin"), "quay/pump", "pump").await.unwrap();
    let machine = cluster.cut_power(0).await;
    machine.host.disk.set_capacity(Some(machine.host.disk.used()));
    cluster.restart(machine).await;

    let stop =
        PatchDesiredRequest { priority: Priority::Emergency.into(), ..patch(PUMP, [("speed", Value::from(0.0))]) };
    TwinServiceClient::new(cluster.nodes[0].api_as("client:admin")).patch_desired(stop).await.unwrap();
}

async fn history_of(node: &SimulatedNode, district: &str) -> TwinHistory {
    let request = GetTwinHistoryRequest {
        name: DeviceName::in_full(&format!("{district}/meter")),
        attribute: COUNTER.to_owned(),
        begin_time: Some(timestamp(HOUR_END_US - DAY_US)),
        raw: true,
        ..GetTwinHistoryRequest::default()
    };
    TwinServiceClient::new(node.api_as("client:admin")).get_twin_history(request).await.unwrap().into_inner()
}

#[tokio::test(start_paused = true)]
async fn readings_beyond_the_limit_stay_until_an_alarm_can_be_sent_and_answers_then_name_the_cut() {
    let hour_end = Instant::now() + Duration::from_secs(600);
    let mut cluster = Box::pin(SimulatedCluster::start(1, hour_end, &ADMIN)).await;
    let mut machine = cluster.cut_power(0).await;
    machine.config.history.bytes = 1;
    machine.config.history.file_rows = 100;
    cluster.restart(machine).await;
    let node = &cluster.nodes[0];
    for district in ["hill", "quay", "park", "mill"] {
        add_meter(node.api_as("client:admin"), district).await;
    }
    sleep(Duration::from_secs(10)).await;
    let early = history_of(node, "hill").await;
    assert!(!early.points.is_empty() && early.cut_until_time.is_none());

    let is_cut = async || Some(history_of(node, "hill").await).filter(|history| history.cut_until_time.is_some());
    assert_eq!(eventually("the cut", is_cut).await.points, []);
}

#[tokio::test(start_paused = true)]
async fn files_of_a_shard_that_has_left_are_deleted_once_its_replicas_have_them() {
    let hour_end = Instant::now() + Duration::from_secs(60);
    let mut cluster = Box::pin(SimulatedCluster::start_with_replicas(3, 2, hour_end, &ADMIN)).await;
    let shard = ShardId(1);
    let replicas = cluster.nodes[0].city.cluster().meta().shards[&shard].replicas.clone();
    let former = cluster.nodes.iter().position(|node| !replicas.contains(&node.city.cluster().node())).unwrap();
    let machine = cluster.cut_power(former).await;
    let dir = TestNode::history_dir(machine.dir.path(), shard);
    let mut draft = Draft::after(0);
    draft.reach(1, HOUR_END_US - DAY_US);
    SegmentStore::open(&dir).unwrap().add(&draft).unwrap();
    cluster.restart(machine).await;
    for district in ["hill", "quay", "park"] {
        add_meter(cluster.nodes[0].api_as("client:admin"), district).await;
    }
    sleep(Duration::from_secs(30)).await;
    assert!(dir.exists(), "the replicas have written no file yet");

    sleep_until(hour_end).await;
    eventually("the files are deleted", async || !dir.exists()).await;
}
