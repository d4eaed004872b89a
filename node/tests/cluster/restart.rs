//! All nodes stop at once.
use crate::feed;
use crate::replicas;
use crate::sensors::Sensors;
use crate::test_harness::{NODES, ProcessCluster};

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_readings_survive_the_death_of_all_nodes() {
    let mut cluster = ProcessCluster::start().await;
    let cursors = feed::cursors(cluster.client()).await;
    let mut sensors = Sensors::connect(cluster.client()).await;
    for _ in 0..20 {
        sensors.send_round().await;
    }
    sensors.acknowledged().await;
    cluster.kill_each(&NODES).await;
    cluster.bring_back(&NODES).await;
    sensors.check_twins(cluster.client()).await;
    // The stream continues too, since its sequence numbers survived.
    sensors.report().await;
    sensors.check_twins(cluster.client()).await;
    feed::check(cluster.client(), &cursors, &sensors.observations()).await;
    replicas::check_equal(&cluster, &NODES).await;
}
