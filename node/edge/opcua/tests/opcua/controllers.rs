//! A server that handles requests one after the other, and whose controllers fail.
use std::time::Duration;

use futures::future::join_all;
use kvarter_opcua::{UaClient, UaError, UaReading, UaStatus, UaValue};
use kvarter_peers::{StationFault, StationOptions};
use kvarter_testing::eventually;
use tokio::time::Instant;

use crate::test_harness::{POWER_KW, Site, node, power, reads_again};

const TIMEOUT: Duration = Duration::from_secs(3);

/// Starts a station with the pump `P1`, and the pumps `others`.
async fn start(others: &[&str]) -> (Site, UaClient) {
    let mut site = Site::start(StationOptions { needs_asyncua: true, ..StationOptions::default() }).await;
    site.station.add_pumps(others, None).unwrap();
    site.settings.timeout = TIMEOUT;
    let client = site.client();
    reads_again(&client).await;
    (site, client)
}

async fn poll(client: &UaClient, tag: &str) -> Result<Vec<UaReading>, UaError> {
    client.read(&["Setpoint", "Remote", "Heartbeat", "Speed"].map(|point| node(&format!("{tag}.{point}")))).await
}

#[tokio::test]
async fn a_healthy_pump_is_read_and_stopped_within_seconds_beside_dead_and_slow_controllers() {
    for status in ["BadNoCommunication", "Good"] {
        let others = ["D1", "D2"];
        let (site, client) = start(&others).await;
        site.station.add_fault(&StationFault::SlowValues { tags: &others, seconds: 0.8, status }).unwrap();
        let (first, healthy) = tokio::join!(join_all(others.map(|tag| poll(&client, tag))), power(&client));
        assert_eq!(healthy, Ok(UaValue::Number(POWER_KW)), "{status}");
        assert!(first.iter().all(Result::is_ok), "{first:?}");

        let polling = join_all(others.map(async |tag| poll(&client, tag).await.unwrap()));
        let steering = async {
            loop {
                let start = Instant::now();
                client.write(&node("P1.Setpoint"), UaValue::Integer(0)).await.unwrap();
                assert!(start.elapsed() < TIMEOUT, "{status}: the stop took {:?}", start.elapsed());
                assert_eq!(power(&client).await, Ok(UaValue::Number(POWER_KW)));
            }
        };
        tokio::select! {
            _ = polling => {}
            () = steering => {}
        }
        assert_eq!(site.station.counts().unwrap().sessions, 1);
    }
}

#[tokio::test]
async fn a_controller_that_blocks_the_server_for_long_fails_the_others_only_once() {
    let (site, client) = start(&["D1"]).await;
    site.station.add_fault(&StationFault::SlowValues { tags: &["D1"], seconds: 4.0, status: "BadTimeout" }).unwrap();
    let (dead, healthy) = tokio::join!(poll(&client, "D1"), power(&client));
    assert!(matches!((&dead, &healthy), (Err(UaError::Timeout(_)), Err(UaError::Timeout(_)))), "{dead:?} {healthy:?}");
    eventually("the client connects again", async || client.connect().await.is_ok()).await;
    tokio::select! {
        biased;
        dead = poll(&client, "D1") => panic!("the healthy pump has waited for the dead one: {dead:?}"),
        healthy = power(&client) => assert_eq!(healthy, Ok(UaValue::Number(POWER_KW))),
    }
}

#[tokio::test]
async fn a_controller_that_blocks_the_server_with_one_value_is_not_asked_for_a_while() {
    let (site, client) = start(&["D1"]).await;
    site.station.add_fault(&StationFault::SlowValues { tags: &["D1"], seconds: 60.0, status: "BadTimeout" }).unwrap();
    for _ in 0..2 {
        poll(&client, "D1").await.unwrap_err();
        reads_again(&client).await;
    }
    let polled = tokio::join!(poll(&client, "D1"), power(&client));
    assert_eq!(polled, (Err(UaError::Timeout(TIMEOUT)), Ok(UaValue::Number(POWER_KW))));
}

#[tokio::test]
async fn a_request_that_is_refused_as_a_whole_fails_only_the_values_that_cause_it() {
    let (site, client) = start(&["D1"]).await;
    site.station.add_fault(&StationFault::RefusedReads { tags: &["D1"], status: "BadCommunicationError" }).unwrap();
    let (dead, healthy) = tokio::join!(poll(&client, "D1"), power(&client));
    let statuses: Vec<_> = dead.unwrap().into_iter().map(|reading| reading.status).collect();
    assert_eq!(statuses, vec![UaStatus::Bad("BadCommunicationError".to_owned()); 4]);
    assert_eq!(healthy, Ok(UaValue::Number(POWER_KW)));
}

#[tokio::test]
async fn a_dead_controller_does_not_hold_up_the_descriptions_of_others() {
    let (site, client) = start(&["D1"]).await;
    site.station.add_fault(&StationFault::SlowValues { tags: &["D1"], seconds: 60.0, status: "BadTimeout" }).unwrap();
    let [dead, healthy] = ["D1.Setpoint", "P1.Setpoint"].map(|name| [node(name)]);
    let (dead, healthy) = tokio::join!(client.describe(&dead), client.describe(&healthy));
    assert_eq!(healthy.as_ref().unwrap()[0].range, Some(0.0..=65_535.0));
    assert_eq!(dead, healthy);
}
