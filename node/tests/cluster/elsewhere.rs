//! The feed on nodes that have no replica of a shard.
use kvarter_api::Client;
use kvarter_api::v1::{ErrorReason, Fact, Position, SubscribeRequest, fact};
use tokio::time::timeout;

use crate::feed;
use crate::members::is_at_rest;
use crate::sensors::Sensors;
use crate::test_harness::{ProcessCluster, TIMEOUT};

/// The facts after `cursors` until `devices` devices were retired, sorted by position. Facts about connections are left
/// out, because they list the devices that a stream has when they are read.
async fn until_retired(client: &Client, cursors: &[Position], devices: usize) -> Vec<Fact> {
    let request = SubscribeRequest { cursors: cursors.to_vec(), ..SubscribeRequest::default() };
    let mut feed = client.subscribe(request).await.expect("a subscription");
    let mut facts = Vec::new();
    let is_retired = |fact: &&Fact| matches!(fact.fact, Some(fact::Fact::DeviceRetired(_)));
    while facts.iter().filter(is_retired).count() < devices {
        let message = timeout(TIMEOUT, feed.next()).await;
        let message = message.unwrap_or_else(|_| panic!("the feed stands still behind {} facts", facts.len()));
        let received = message.expect("a message").facts.into_iter();
        facts.extend(received.filter(|fact| !matches!(fact.fact, Some(fact::Fact::ConnectivityChanged(_)))));
    }
    facts.sort_by_key(|fact| fact.position.map(|at| (at.shard, at.index, at.ordinal)));
    facts
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_serves_the_same_facts_including_those_of_retired_devices() {
    let mut cluster = ProcessCluster::start().await;
    cluster.join(4);
    let is_spread = async || {
        let status = cluster.client().cluster_status().await.ok()?;
        let joined = status.nodes.iter().find(|node| node.id == 4)?;
        (joined.replicas == 3 && is_at_rest(&status)).then_some(())
    };
    cluster.eventually("every node lacks one of four shards", is_spread).await;
    let ahead = Position { shard: 1, index: 1_000_000, ordinal: 0 };
    for node in [1, 2, 3, 4] {
        let request = SubscribeRequest { cursors: vec![ahead], ..SubscribeRequest::default() };
        let refused = cluster.only(node).subscribe(request).await.expect_err("no feed is so long");
        assert_eq!(refused.reason(), Some(ErrorReason::Invalid), "node {node}: {refused}");
    }

    let mut sensors = Sensors::connect(cluster.client()).await;
    let cursors = feed::cursors(cluster.client()).await;
    sensors.report().await;
    for device in sensors.devices() {
        cluster.client().retire(device).await.expect("retired");
    }
    let devices = sensors.devices().len();
    let expected = until_retired(&cluster.only(1), &cursors, devices).await;
    assert_eq!(expected.len(), 2 * devices, "a reading and the end of each device");
    for node in [2, 3, 4] {
        let facts = until_retired(&cluster.only(node), &cursors, devices).await;
        assert!(facts == expected, "node {node} tells {facts:?}, node 1 {expected:?}");
    }
}
