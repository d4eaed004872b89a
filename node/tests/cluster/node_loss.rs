//! A node is killed while devices report.
use crate::feed;
use crate::replicas;
use crate::sensors::Sensors;
use crate::test_harness::{NODES, ProcessCluster};

#[tokio::test(flavor = "multi_thread")]
async fn the_city_goes_on_when_a_node_is_killed_and_when_it_returns() {
    let mut cluster = ProcessCluster::start().await;
    let cursors = feed::cursors(cluster.client()).await;
    let mut sensors = Sensors::connect(cluster.client()).await;
    sensors.report().await;
    for node in NODES {
        sensors.check_twins(&cluster.only(node)).await;
    }

    for node in NODES {
        for round in 0..30 {
            sensors.send_round().await;
            if round == 10 {
                cluster.kill(node).await;
            }
        }
        sensors.acknowledged().await;
        cluster.bring_back(&[node]).await;
    }
    for node in NODES {
        sensors.check_twins(&cluster.only(node)).await;
    }
    feed::check(cluster.client(), &cursors, &sensors.observations()).await;
    replicas::check_equal(&cluster, &NODES).await;
}
