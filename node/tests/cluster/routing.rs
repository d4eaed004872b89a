//! A client that learns which node leads.
use std::time::Duration;

use kvarter_api::v1::Attachment;
use kvarter_api::{Client, ClientConfig, DeviceName, GatewayEvent, GatewayOptions, GatewayStream};
use tokio::time::timeout;

use crate::metrics::{page, samples};
use crate::test_harness::{NODES, ProcessCluster, TIMEOUT, set};

const CALLS: usize = 20;

/// Number of requests that the running nodes have forwarded.
async fn forwarded(cluster: &ProcessCluster, nodes: &[u64]) -> f64 {
    let mut sum = 0.0;
    for node in nodes {
        sum += samples(&page(cluster.admin(*node)).await, "kvarter_requests_forwarded_total", "").iter().sum::<f64>();
    }
    sum
}

/// Reads the twin until no read of a series was forwarded, since leaders may still change for a while.
async fn reads_without_detour(cluster: &ProcessCluster, nodes: &[u64], client: &Client, device: &DeviceName) {
    let is_direct = async || {
        let before = forwarded(cluster, nodes).await;
        for _ in 0..CALLS {
            client.twin(device, Duration::ZERO).await.ok()?;
        }
        (forwarded(cluster, nodes).await == before).then_some(())
    };
    cluster.eventually("reads go to the leader", is_direct).await;
}

/// A device, and the preferred leader of its shard. That stays in office while it waits for a processor of a busy machine.
async fn steady_cluster() -> (ProcessCluster, DeviceName, u64) {
    let cluster = ProcessCluster::start_with(|settings| {
        set(settings, "cluster", "election_timeout_min_ms", 3_000);
        set(settings, "cluster", "election_timeout_max_ms", 5_000);
    })
    .await;
    let device = cluster.register("harbour/sensor-1", "air_quality").await;
    let preferred = async || {
        let status = cluster.client().cluster_status().await.ok()?;
        let district = status.districts.iter().find(|it| it.name == "districts/harbour")?;
        let shard = status.shards.iter().find(|it| it.shard == district.shard)?;
        shard.leader.filter(|leader| shard.replicas.first() == Some(leader))
    };
    let leader = cluster.eventually("the preferred node leads", preferred).await;
    (cluster, device, leader)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_calls_the_hinted_leader_and_follows_it() {
    let (mut cluster, device, leader) = steady_cluster().await;
    let follower = NODES.into_iter().find(|node| *node != leader).unwrap();

    // It knows only the follower, which names the leader.
    let endpoint = cluster.config().endpoints[usize::try_from(follower - 1).unwrap()].clone();
    let client =
        Client::connect(ClientConfig { endpoints: vec![endpoint], ..cluster.config() }).await.expect("a client");
    let before = forwarded(&cluster, &[follower]).await;
    client.twin(&device, Duration::ZERO).await.expect("a twin");
    // A node also forwards requests of its own.
    assert!(forwarded(&cluster, &[follower]).await > before, "the first read");
    reads_without_detour(&cluster, &NODES, &client, &device).await;

    // A client limited to one node calls only that one.
    let before = forwarded(&cluster, &NODES).await;
    for _ in 0..CALLS {
        cluster.only(follower).twin(&device, Duration::ZERO).await.expect("a twin");
    }
    assert!(forwarded(&cluster, &NODES).await >= before + 20.0);

    cluster.kill(leader).await;
    let left = NODES.into_iter().filter(|node| *node != leader).collect::<Vec<_>>();
    reads_without_detour(&cluster, &left, &client, &device).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_stream_moves_to_the_node_that_leads_its_devices() {
    let (cluster, device, leader) = steady_cluster().await;
    let address = &cluster.config().endpoints[usize::try_from(leader - 1).unwrap()];
    // The streams of a new client begin on different nodes in turn, so two of them on nodes that do not lead. The
    // harness's client may still avoid a node that did not listen yet when it connected.
    let client = Client::connect(cluster.config()).await.expect("a client");
    let mut moved = 0;
    let mut streams = Vec::new();
    for _ in NODES {
        let (stream, events) = GatewayStream::open(&client, GatewayOptions::default()).await.expect("opened");
        stream.attach(vec![Attachment { alias: 0, device: device.to_string(), first: false }]).await.expect("attached");
        streams.push((stream, events));
    }
    while moved < NODES.len() - 1 {
        let any = futures::future::select_all(streams.iter_mut().map(|(_, events)| Box::pin(events.next())));
        let (next, ..) = timeout(TIMEOUT, any).await.expect("a stream moves");
        match next.expect("the streams live") {
            GatewayEvent::Resumed { endpoint } => {
                assert_eq!(&endpoint, address);
                moved += 1;
            }
            GatewayEvent::Moving => {}
            other => panic!("{other:?}"),
        }
    }
}
