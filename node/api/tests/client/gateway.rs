//! Gateway streams over connections that are lost.

use std::collections::BTreeSet;
use std::future::Future;
use std::pin::pin;
use std::task::{Context, Waker};
use std::time::Duration;

use kvarter_api::v1::{Attachment, CommandAcknowledgement, CommandOutcome, ErrorReason, Reading, reading};
use kvarter_api::{ApiError, ClientConfig, GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream, SendError};
use kvarter_testing::StubNodes;

use crate::gateway_node::{BATCH_READINGS_MAX, Fate, Gateway};
use crate::node::{config, connect};

const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);

fn attachments(count: u32) -> Vec<Attachment> {
    (0..count)
        .map(|alias| Attachment { alias, device: format!("districts/d/devices/x{alias}"), first: false })
        .collect()
}

fn readings(count: u32) -> Vec<Reading> {
    let value = Some(reading::Value::Number(1.5));
    (0..count).map(|alias| Reading { alias, attribute: 1, observed_us: 1, value: value.clone() }).collect()
}

async fn open(nodes: &StubNodes, config: ClientConfig) -> (GatewayStream, GatewayEvents) {
    let client = connect(nodes, config).await;
    GatewayStream::open(&client, GatewayOptions::default()).await.expect("a node opens it")
}

/// Reads all events until the stream ends; every reading may be acknowledged once.
async fn read_all(mut events: GatewayEvents) -> (BTreeSet<(u64, u32)>, Vec<GatewayEvent>) {
    let (mut acknowledged, mut others) = (BTreeSet::new(), Vec::new());
    while let Some(event) = events.next().await {
        match event {
            GatewayEvent::Acknowledged(acknowledgement) => {
                for reading in acknowledgement.readings {
                    assert!(
                        acknowledged.insert((acknowledgement.sequence.0, reading.index)),
                        "a reading was acknowledged twice"
                    );
                }
            }
            other => others.push(other),
        }
    }
    (acknowledged, others)
}

#[tokio::test(start_paused = true)]
async fn readings_are_counted_once_however_often_the_connection_is_lost() {
    let fates = (0..40).map(|number| Fate::LostAfter(1 + number % 13)).collect();
    let (gateway, nodes) = Gateway::start(fates, 400);
    let (stream, events) = open(&nodes, config(&nodes)).await;
    let batches = 60;
    let sending = async {
        stream.attach(attachments(BATCH_READINGS_MAX)).await.expect("the stream lives");
        for _ in 0..batches {
            stream.send(readings(BATCH_READINGS_MAX)).await.expect("the stream lives");
        }
        stream.close(CLOSE_TIMEOUT).await
    };
    let (totals, (acknowledged, others)) = tokio::join!(sending, read_all(events));
    let sent = u64::from(batches * BATCH_READINGS_MAX);
    assert_eq!((totals.sent, totals.acknowledged, totals.stored), (sent, sent, sent));
    assert_eq!(acknowledged.len() as u64, sent);
    let stored: u64 = gateway.shards().totals.values().map(|totals| totals.stored).sum();
    assert_eq!(stored, sent);
    let resumed = others.iter().filter(|event| matches!(event, GatewayEvent::Resumed { .. })).count();
    assert!(resumed > 10, "the connection was lost {resumed} times only");
    gateway.check();
}

/// A stream whose first connection has this fate moves once, and loses nothing by it.
async fn moves_once(fate: Fate) {
    let (gateway, nodes) = Gateway::start(vec![fate], 400);
    let (stream, events) = open(&nodes, config(&nodes)).await;
    let sending = async {
        stream.attach(attachments(8)).await.expect("the stream lives");
        for _ in 0..20 {
            stream.send(readings(8)).await.expect("the stream lives");
        }
        stream.close(CLOSE_TIMEOUT).await
    };
    let (totals, (_, others)) = tokio::join!(sending, read_all(events));
    assert_eq!((totals.sent, totals.stored), (160, 160));
    assert_eq!(gateway.shards().connections, 2);
    assert!(matches!(others[..], [GatewayEvent::Moving, GatewayEvent::Resumed { .. }]), "{others:?}");
    gateway.check();
}

#[tokio::test(start_paused = true)]
async fn a_stream_moves_when_its_node_drains() {
    moves_once(Fate::MovedAfter(3)).await;
}

#[tokio::test(start_paused = true)]
async fn a_stream_moves_to_a_node_that_leads_and_can_be_reached() {
    moves_once(Fate::LedElsewhereAfter(3)).await;
}

#[tokio::test(start_paused = true)]
async fn a_stream_reconnects_when_its_node_acknowledges_nothing() {
    let (gateway, nodes) = Gateway::start(vec![Fate::SilentAfter(4)], 400);
    let (stream, events) =
        open(&nodes, ClientConfig { silence_max: Duration::from_millis(200), ..config(&nodes) }).await;
    stream.attach(attachments(8)).await.expect("the stream lives");
    stream.send(readings(8)).await.expect("the stream lives");
    let (totals, (_, others)) = tokio::join!(stream.close(CLOSE_TIMEOUT), read_all(events));
    assert_eq!((totals.sent, totals.stored), (8, 8));
    assert_eq!(gateway.shards().connections, 2);
    assert!(matches!(others[0], GatewayEvent::Disconnected(ApiError::Unknown { .. })), "{others:?}");
    gateway.check();
}

#[tokio::test(start_paused = true)]
async fn a_cluster_that_is_slower_than_expected_is_waited_for() {
    let fates = vec![Fate::Slow(Duration::from_millis(300)); 20];
    let (gateway, nodes) = Gateway::start(fates, 400);
    let (stream, events) =
        open(&nodes, ClientConfig { silence_max: Duration::from_millis(100), ..config(&nodes) }).await;
    stream.attach(attachments(1)).await.expect("the stream lives");
    stream.send(readings(1)).await.expect("the stream lives");
    let (totals, _) = tokio::join!(stream.close(CLOSE_TIMEOUT), read_all(events));
    assert_eq!(totals.stored, 1);
    assert!(gateway.shards().connections < 20, "none was waited for");
    gateway.check();
}

#[tokio::test(start_paused = true)]
async fn a_stream_does_not_reconnect_while_its_node_attaches_devices() {
    let (gateway, nodes) = Gateway::start(vec![Fate::Slow(Duration::from_millis(100))], 400);
    let (stream, events) = open(&nodes, ClientConfig { silence_max: Duration::from_secs(2), ..config(&nodes) }).await;
    // The reading waits for three seconds behind these.
    for device in attachments(30) {
        let answered = tokio::time::timeout(Duration::from_millis(1), stream.attach(vec![device])).await;
        drop(answered);
    }
    stream.send(readings(1)).await.expect("the stream lives");
    let (totals, _) = tokio::join!(stream.close(CLOSE_TIMEOUT), read_all(events));
    assert_eq!(totals.stored, 1);
    assert_eq!(gateway.shards().connections, 1);
    gateway.check();
}

#[tokio::test(start_paused = true)]
async fn an_expired_stream_ends_with_its_reason() {
    let (gateway, nodes) = Gateway::start(vec![Fate::LostAfter(3), Fate::Refused("STREAM_EXPIRED")], 400);
    let (stream, events) = open(&nodes, config(&nodes)).await;
    stream.attach(attachments(8)).await.expect("the stream lives");
    stream.send(readings(8)).await.expect("the stream lives");
    let (_, others) = read_all(events).await;
    let Some(GatewayEvent::Failed(ApiError::Rejected { reason, .. })) = others.last() else { panic!("{others:?}") };
    assert_eq!(*reason, Some(ErrorReason::StreamExpired));
    assert_eq!(stream.send(readings(8)).await, Err(SendError::Ended));
    let totals = stream.close(CLOSE_TIMEOUT).await;
    assert!(totals.acknowledged < totals.sent);
    gateway.check();
}

#[tokio::test(start_paused = true)]
async fn a_node_that_breaks_the_protocol_ends_the_stream() {
    let (gateway, nodes) = Gateway::start(vec![Fate::Broken], 400);
    let (stream, events) = open(&nodes, config(&nodes)).await;
    assert_eq!(stream.attach(attachments(8)).await, Err(SendError::Ended));
    let (_, others) = read_all(events).await;
    let [GatewayEvent::Failed(error)] = &others[..] else { panic!("{others:?}") };
    assert_eq!(error.reason(), Some(ErrorReason::BrokenContract));
    gateway.check();
}

#[tokio::test(start_paused = true)]
async fn a_full_window_makes_send_wait() {
    let (gateway, nodes) = Gateway::start(Vec::new(), 200);
    let (stream, _events) = open(&nodes, config(&nodes)).await;
    stream.attach(attachments(100)).await.expect("the stream lives");
    gateway.decide(false);
    for _ in 0..2 {
        stream.send(readings(100)).await.expect("the stream lives");
    }
    let mut third = pin!(stream.send(readings(1)));
    assert!(third.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    gateway.decide(true);
    third.await.expect("the stream lives");
    assert_eq!(stream.drained().await.expect("the stream lives").stored, 201);
    gateway.check();
}

#[tokio::test(start_paused = true)]
async fn command_acknowledgements_are_sent_again_after_a_loss() {
    let (gateway, nodes) = Gateway::start(vec![Fate::LostAfter(2)], 400);
    let (stream, events) = open(&nodes, config(&nodes)).await;
    stream.attach(attachments(8)).await.expect("the stream lives");
    let sent = CommandAcknowledgement {
        alias: 3,
        id: "c-1".to_owned(),
        outcome: CommandOutcome::Succeeded.into(),
        detail: String::new(),
    };
    stream.acknowledge(sent.clone()).await.expect("the stream lives");
    stream.send(readings(8)).await.expect("the stream lives");
    drop(events);
    stream.drained().await.expect("the stream lives");
    let received = gateway.shards().acknowledgements.clone();
    assert!(received.len() == 2 && received.iter().all(|received| *received == sent), "{received:?}");
    gateway.check();
}

#[tokio::test(start_paused = true)]
async fn invalid_batches_and_aliases_are_refused_at_once() {
    let (gateway, nodes) = Gateway::start(Vec::new(), 400);
    let (stream, _events) = open(&nodes, config(&nodes)).await;
    stream.attach(attachments(2)).await.expect("the stream lives");
    assert_eq!(stream.send(Vec::new()).await, Err(SendError::NoReadings));
    let too_many = SendError::TooManyReadings { readings: 101, readings_max: BATCH_READINGS_MAX };
    assert_eq!(stream.send(readings(101)).await, Err(too_many));
    assert_eq!(stream.send(readings(3)).await, Err(SendError::UnknownAlias { alias: 2 }));
    assert_eq!(stream.attach(attachments(1)).await, Err(SendError::AliasInUse { alias: 0 }));
    gateway.check();
}
