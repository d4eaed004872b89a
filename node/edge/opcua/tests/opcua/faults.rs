//! Servers and networks that fail.
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::join_all;
use kvarter_opcua::{UaError, UaLogin, UaSecurity, UaValue, UaWriteError};
use kvarter_peers::{LinkFault, StationFault, StationOptions};
use kvarter_testing::eventually;
use tokio::time::Instant;

use crate::test_harness::{BUSY_MAX, POWER_KW, Site, node, power, reads_again};

#[tokio::test]
async fn a_session_outlasts_renewals_of_its_channel_with_a_wrong_clock() {
    let site = Site::start(StationOptions { channel_lifetime_ms: 4000, ..StationOptions::default() }).await;
    let client = site.client();
    assert_eq!(power(&client).await, Ok(UaValue::Number(POWER_KW)));
    let tokens = || site.station.counts().unwrap().channel_tokens;
    let first = tokens();
    eventually("an idle channel is renewed", async || tokens() > first).await;
    let start = Instant::now();
    while tokens() < first + 3 {
        let (read, written) =
            tokio::join!(power(&client), async { client.write(&node("P1.Setpoint"), UaValue::Number(1.0)).await });
        assert_eq!((read, written), (Ok(UaValue::Number(POWER_KW)), Ok(())));
        assert!(start.elapsed() < Duration::from_secs(60), "a busy channel is not renewed");
    }
    assert!(start.elapsed() > Duration::from_secs(2), "the channel is renewed with each request");
    assert_eq!(site.station.counts().unwrap().sessions, 1);
}

#[tokio::test]
async fn a_silent_server_fails_all_waiting_calls_at_once() {
    let mut site = Site::start(StationOptions { read_limit: 1, ..StationOptions::default() }).await;
    site.settings.timeout = Duration::from_secs(3);
    let timeout = site.settings.timeout + BUSY_MAX;
    let client = site.client();
    reads_again(&client).await;
    site.station.disturb(Some(LinkFault::Silence));
    let start = Instant::now();
    assert_eq!(join_all((0..50).map(|_| power(&client))).await, vec![Err(UaError::Timeout(timeout)); 50]);
    assert!(start.elapsed() < timeout * 2, "{:?}", start.elapsed());

    let unsent = client.write(&node("P1.Setpoint"), UaValue::Number(40.0)).await;
    assert_eq!(unsent, Err(UaWriteError::NotApplied(UaError::Timeout(timeout))));
    site.station.disturb(None);
    reads_again(&client).await;
}

#[tokio::test]
async fn values_return_after_more_failed_connections_than_the_library_would_try() {
    let site = Site::start(StationOptions::default()).await;
    let client = site.client();
    reads_again(&client).await;
    site.station.disturb(Some(LinkFault::Disconnection));
    for attempts in 1..=12 {
        let has_tried = async || power(&client).await.is_err() && site.station.disturbed_connections() >= attempts;
        eventually("the client tries again", has_tried).await;
    }
    site.station.disturb(None);
    reads_again(&client).await;
}

#[tokio::test]
async fn a_session_that_the_server_has_forgotten_is_replaced() {
    let site = Site::start(StationOptions::default()).await;
    let client = site.client();
    reads_again(&client).await;
    site.station.end_sessions().unwrap();
    reads_again(&client).await;
    assert_eq!(site.station.counts().unwrap().sessions, 2);
}

#[tokio::test]
async fn the_old_session_is_activated_again_after_each_broken_connection() {
    let login = Some(("kvarter", "secret"));
    let mut site = Site::start(StationOptions { needs_asyncua: true, login, ..StationOptions::default() }).await;
    site.station.add_fault(&StationFault::OneSession).unwrap();
    let password_file = site.dir.path().join("password");
    std::fs::write(&password_file, "secret").unwrap();
    site.settings.login = Some(UaLogin { user: "kvarter".to_owned(), password_file, allows_plain_password: false });
    let client = site.client();
    reads_again(&client).await;
    for _ in 0..2 {
        site.station.disturb(Some(LinkFault::Disconnection));
        power(&client).await.unwrap_err();
        site.station.disturb(None);
        reads_again(&client).await;
    }
    let counts = site.station.counts().unwrap();
    assert_eq!((counts.sessions, counts.closed_sessions), (3, 0));
}

#[tokio::test]
async fn no_value_is_read_while_the_server_is_not_running_but_a_stop_is_still_written() {
    let mut site = Site::start(StationOptions { needs_asyncua: true, ..StationOptions::default() }).await;
    site.settings.timeout = Duration::from_secs(3);
    site.station.add_fault(&StationFault::State { name: "Test" }).unwrap();
    let client = site.client();
    assert_eq!(power(&client).await, Err(UaError::NotRunning("Test".to_owned())));
    client.write(&node("P1.Setpoint"), UaValue::Integer(0)).await.unwrap();
    site.station.add_fault(&StationFault::State { name: "Running" }).unwrap();
    reads_again(&client).await;
    site.station.add_fault(&StationFault::State { name: "CommunicationFault" }).unwrap();
    let failure = Err(UaError::NotRunning("CommunicationFault".to_owned()));
    eventually("the client notices the state", async || power(&client).await == failure).await;
}

#[tokio::test]
async fn a_restart_shows_in_the_start_time_and_another_server_gets_no_write_until_it_has_been_reported() {
    let options = StationOptions { modes: vec!["None"], ..StationOptions::default() };
    let mut site = Site::start(options.clone()).await;
    site.settings.security = UaSecurity::None;
    let client = site.client();
    let first = client.server().await.unwrap();
    assert_eq!(first.application_uri, options.application_uri);

    site.station.restart(StationOptions { application_uri: "urn:example:other", ..options }).await.unwrap();
    site.add_pump();
    reads_again(&client).await;
    let refusal = client.write(&node("P1.Setpoint"), UaValue::Integer(40)).await;
    assert!(matches!(refusal, Err(UaWriteError::NotApplied(UaError::OtherServer { .. }))), "{refusal:?}");
    assert_eq!(site.station.pump("P1").unwrap().writes, 0);

    let second = client.server().await.unwrap();
    assert_eq!(second.application_uri, "urn:example:other");
    assert!(first.started.is_some() && second.started > first.started, "{first:?} {second:?}");
    client.write(&node("P1.Setpoint"), UaValue::Integer(40)).await.unwrap();
}

#[tokio::test]
async fn oversized_and_malformed_answers_are_refused_without_waiting() {
    let site = Site::start(StationOptions::default()).await;
    let client = site.client();
    for fault in [LinkFault::Oversized, LinkFault::Damaged, LinkFault::Truncated] {
        reads_again(&client).await;
        site.station.disturb(Some(fault));
        let error = power(&client).await.unwrap_err();
        assert!(matches!(error, UaError::Malformed(_) | UaError::Disconnected(_)), "{fault:?}: {error}");
        site.station.disturb(None);
    }
    site.station.disturb(Some(LinkFault::Oversized));
    assert_eq!(site.try_with(|_| {}).await, Err(UaError::Malformed("it is larger than was agreed".to_owned())));
}

#[tokio::test]
async fn a_write_that_is_dropped_while_it_waits_is_not_sent_and_a_closed_client_frees_its_session() {
    let site = Site::start(StationOptions::default()).await;
    let client = site.client();
    assert_eq!(client.write(&node("P1.Setpoint"), UaValue::Number(40.0)).now_or_never(), None);
    client.write(&node("P1.Setpoint"), UaValue::Number(50.0)).await.unwrap();
    reads_again(&client).await;
    client.close().await;
    assert_eq!(site.station.pump("P1").unwrap().writes, 1);
    assert_eq!(site.station.counts().unwrap().closed_sessions, 1);
    assert_eq!(power(&client).await, Err(UaError::Closed));
}
