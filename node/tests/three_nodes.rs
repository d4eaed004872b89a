//! The real program on three nodes, once. All other tests with processes are in `cluster`, which the gate runs.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
use std::time::Duration;

use kvarter_api::v1::Device;
use kvarter_api::{ClientConfig, DeviceName, Profile};
use kvarter_cluster::Ports;
use kvarter_local::{connected, start_logged};
use kvarter_node::dev::{Home, HomeOptions};
use kvarter_testing::WAIT_MAX;
use tokio::process::Child;

fn start(home: &Home, node: u64) -> Child {
    let mut command = home.cluster().node_command(node, env!("CARGO_BIN_EXE_kvarter").as_ref(), None);
    // The machine may be busy, and its disk nearly full.
    command.env("KVARTER_NODE__CLUSTER__HEARTBEAT_MS", "1000");
    command.env("KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MIN_MS", "2000");
    command.env("KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MAX_MS", "3000");
    command.env("KVARTER_NODE__DISK__FREE_MIN_PERCENT", "0");
    start_logged(&mut command, &home.cluster().node_log(node)).unwrap()
}

fn client_config(home: &Home) -> ClientConfig {
    ClientConfig {
        deadline: WAIT_MAX,
        attempt_deadline: WAIT_MAX,
        attempts_max: u32::MAX,
        connect_deadline: WAIT_MAX,
        keep_alive_deadline: WAIT_MAX,
        ..Profile::load(&home.cluster().client_profile()).unwrap().client_config().unwrap()
    }
}

#[tokio::test]
async fn three_processes_form_a_cluster_and_keep_a_device_when_its_leader_is_killed() {
    kvarter_testing::use_ring();
    let dir = tempfile::tempdir().unwrap();
    let options = HomeOptions { clean: false, nodes: 3, shards: 1, random: &*Ports::system().random, map: None };
    let home = Home::open(dir.path(), &options).unwrap();
    let mut nodes = [1, 2, 3].map(|node| start(&home, node));
    let client = connected(client_config(&home), WAIT_MAX).await.unwrap();

    // This kind needs the cluster's latest version, which a new cluster has with its first answer.
    assert_eq!(client.kind("schedule").await.unwrap().name, "schedule");
    let name = DeviceName::from_short("quay/lamp-1").unwrap();
    let lamp = Device { name: name.to_string(), kind: "luminaire".to_owned(), ..Device::default() };
    client.register(vec![lamp]).await.unwrap();

    let leader = async || client.cluster_status().await.unwrap().shards.last()?.leader;
    let leader = kvarter_testing::eventually("the shard has a leader", leader).await;
    nodes[usize::try_from(leader).unwrap() - 1].kill().await.unwrap();
    let twin = client.twin(&name, Duration::ZERO).await.unwrap().twin.unwrap();
    assert_eq!(twin.device.unwrap().kind, "luminaire");
}
