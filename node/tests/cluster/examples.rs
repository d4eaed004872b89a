//! The Rust client's example for integrators, as it is today and as it was released.
use crate::test_harness::ProcessCluster;

#[expect(dead_code, reason = "`main` is for those who run it by itself")]
#[path = "../../api/examples/lamp.rs"]
mod lamp;
#[expect(dead_code, reason = "`main` is for those who run it by itself")]
#[path = "../released/ac5f61d/lamp.rs"]
mod released_lamp;
#[expect(dead_code, reason = "`main` is for those who run it by itself")]
#[path = "../released/0.2.0/lamp.rs"]
mod released_lamp_0_2_0;
#[expect(dead_code, reason = "`main` is for those who run it by itself")]
#[path = "../released/b6e6a86c/lamp.rs"]
mod released_lamp_with_gateway;
#[expect(dead_code, reason = "`main` is for those who run it by itself")]
#[path = "../released/8de8d1ff/lamp.rs"]
mod released_lamp_with_hand_back;

#[tokio::test(flavor = "multi_thread")]
async fn the_example_dims_its_lamp() {
    let cluster = ProcessCluster::single().await;
    let lamp = cluster.register("harbour/lamp-9", "luminaire").await;
    assert_eq!(lamp::connect(cluster.client(), &lamp).await.unwrap().to_string(), "40");
    let lamp = cluster.register("quay/lamp-9", "luminaire").await;
    assert_eq!(released_lamp::connect(cluster.client(), &lamp).await.unwrap().to_string(), "40");
    let lamp = cluster.register("pier/lamp-9", "luminaire").await;
    assert_eq!(released_lamp_with_gateway::connect(cluster.client(), &lamp).await.unwrap().to_string(), "40");
    let lamp = cluster.register("dock/lamp-9", "luminaire").await;
    assert_eq!(released_lamp_with_hand_back::connect(cluster.client(), &lamp).await.unwrap().to_string(), "40");
    let lamp = cluster.register("wharf/lamp-9", "luminaire").await;
    assert_eq!(released_lamp_0_2_0::connect(cluster.client(), &lamp).await.unwrap().to_string(), "40");
}
