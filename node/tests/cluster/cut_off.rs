//! A node whose peers are gone, and the errors for clients that wait there.
use std::time::Duration;

use kvarter_api::v1::{ErrorReason, IssueCommandRequest, IssueCommandsRequest, SubscribeRequest};
use kvarter_api::{ApiError, Client, ClientConfig, CommandName, GatewayEvent, GatewayEvents, GatewayOptions};
use kvarter_simulator::open_attached;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::feed::first_error;
use crate::lamps::{level, set_level};
use crate::test_harness::{NODES, ProcessCluster, TIMEOUT};

const KIND: &str = "luminaire";
/// Longer than any wait in this test.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(3_600);

/// The error of a stream's first disconnection.
async fn loss_of_stream(mut events: GatewayEvents) -> ApiError {
    loop {
        match events.next().await.expect("a stream does not end without a word") {
            GatewayEvent::Disconnected(error) | GatewayEvent::Failed(error) => return error,
            _of_its_devices => {}
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_caller_that_waits_at_a_cut_off_node_is_notified() {
    let mut cluster = ProcessCluster::start().await;
    let lamp = cluster.register("district-1/lamp-1", KIND).await;
    // It stops resuming soon, so that the stream reports why it was disconnected.
    let config = cluster.only(NODES[0]).config().clone();
    let client = Client::connect(ClientConfig { resume_deadline: Duration::from_secs(1), ..config }).await.unwrap();

    let command_timeout = Some(COMMAND_TIMEOUT.try_into().unwrap());
    let order = IssueCommandRequest { timeout: command_timeout, ..set_level(lamp.as_str(), 40_i64) };
    let command = client.issue_command(order).await.expect("issued");
    let mut watch = client.watch_command(&command.name.parse::<CommandName>().unwrap());
    let first = watch.next().await.expect("a command").expect("it has not ended");
    assert_eq!(first.name, command.name);
    let mut feed = client.subscribe(SubscribeRequest::default()).await.expect("a subscription");
    let (_stream, events, _) = open_attached(&client, GatewayOptions::default(), &[lamp.to_string()]).await.unwrap();
    let mut waves = client.issue_commands(IssueCommandsRequest {
        parent: "districts/-".to_owned(),
        kind: KIND.to_owned(),
        action: "set_level".to_owned(),
        arguments: level(40_i64),
        timeout: command_timeout,
        ..IssueCommandsRequest::default()
    });
    let mut ordering = JoinSet::new();
    ordering.spawn(async move { waves.next().await });
    let is_ordered = async || cluster.read(&lamp.short()).await.filter(|twin| twin.open_commands.len() == 2);
    cluster.eventually("the first wave is issued", is_ordered).await;

    cluster.kill_each(&NODES[1..]).await;
    let end_of_feed = first_error(async || feed.next().await);
    let end_of_watch = first_error(async || watch.next().await);
    let all = async { tokio::join!(end_of_feed, loss_of_stream(events), end_of_watch, ordering.join_next()) };
    let (feed, lost, watch, waves) = timeout(TIMEOUT, all).await.expect("all hear of it");
    assert_eq!(feed.reason(), Some(ErrorReason::NoReplica));
    assert_eq!(lost.reason(), Some(ErrorReason::NoReplica));
    // The watch resumed on the same node, which could not determine the command's state.
    assert!(!matches!(watch, ApiError::Rejected { .. }), "{watch:?}");
    let waves = waves.unwrap().unwrap().expect_err("the order is broken off");
    assert!(matches!(waves, ApiError::Unknown { .. }), "{waves:?}");
}
