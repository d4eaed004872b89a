//! Many concurrent calls.
use std::time::Duration;

use futures::future::join_all;
use kvarter_api::v1::ErrorReason;
use kvarter_api::{ApiError, Client, ClientConfig, DeviceName};
use kvarter_simulator::setting;

use crate::test_harness::{NODES, ProcessCluster, TIMEOUT};

/// The maximum that a node accepts on one connection.
const CALLS: u32 = 1_024;
const ROUNDS: usize = 5;

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_handles_its_maximum_of_concurrent_calls() {
    let cluster = ProcessCluster::start().await;
    let device = cluster.register("harbour/building-1", "building").await;
    let config = cluster.only(NODES[0]).config().clone();
    let once = ClientConfig { attempts_max: 1, deadline: TIMEOUT, attempt_deadline: TIMEOUT, ..config };
    let client = Client::connect(ClientConfig { keep_alive_deadline: TIMEOUT, ..once }).await.unwrap();

    for _ in 0..ROUNDS {
        let answers = join_all((0..CALLS).map(|number| patch_setpoint(&client, &device, number))).await;
        for answer in answers {
            let is_expected =
                matches!(answer, Ok(()) | Err(ApiError::NotApplied { reason: Some(ErrorReason::Overloaded), .. }));
            assert!(is_expected, "{answer:?}");
        }
    }
    assert!(client.twin(&device, Duration::ZERO).await.unwrap().twin.is_some());
}

async fn patch_setpoint(client: &Client, device: &DeviceName, number: u32) -> Result<(), ApiError> {
    let degrees = 5.0 + f64::from(number % 250) / 10.0;
    client.patch_desired(setting(device.as_str(), [("temperatureSetpoint", degrees.into())])).await.map(drop)
}
