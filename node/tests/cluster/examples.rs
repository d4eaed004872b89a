//! The Rust client's example for integrators, as it is today and as the last release had it.
use crate::test_harness::ProcessCluster;

#[expect(dead_code, reason = "`main` is for those who run it by itself")]
#[path = "../../api/examples/lamp.rs"]
mod lamp;
#[expect(dead_code, reason = "`main` is for those who run it by itself")]
#[path = "../released/0.3.0/lamp.rs"]
mod released_lamp;

#[tokio::test(flavor = "multi_thread")]
async fn the_example_dims_its_lamp() {
    let cluster = ProcessCluster::single().await;
    let lamp = cluster.register("harbour/lamp-9", "luminaire").await;
    assert_eq!(lamp::connect(cluster.client(), &lamp).await.unwrap().to_string(), "40");
    let lamp = cluster.register("quay/lamp-9", "luminaire").await;
    assert_eq!(released_lamp::connect(cluster.client(), &lamp).await.unwrap().to_string(), "40");
}
