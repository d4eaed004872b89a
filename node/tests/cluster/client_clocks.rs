//! A node compares the clocks of its callers with the cluster's time.
use jiff::{SignedDuration, Timestamp};
use kvarter_api::TIME_KEY;
use kvarter_api::v1::ListKindsRequest;
use kvarter_api::v1::kind_service_client::KindServiceClient;
use tonic::Request;

use crate::test_harness::ProcessCluster;
use crate::trace::channel;

#[tokio::test(flavor = "multi_thread")]
async fn a_caller_with_a_wrong_clock_gets_the_time_and_an_alarm_names_it() {
    let cluster = ProcessCluster::single().await;
    let mut kinds = KindServiceClient::new(channel(cluster.config()).await);
    let before = Timestamp::now();
    let mut request = Request::new(ListKindsRequest::default());
    request.metadata_mut().insert(TIME_KEY, (before + SignedDuration::from_hours(2)).as_microsecond().into());
    let response = kinds.list_kinds(request).await.unwrap();
    let time_us = response.metadata().get(TIME_KEY).unwrap().to_str().unwrap().parse().unwrap();
    assert!(Timestamp::from_microsecond(time_us).unwrap().duration_since(before).abs().as_hours() < 1);
    let named = async || cluster.command(&["alarm", "list"]).await.contains("in calls of client:dev").then_some(());
    cluster.eventually("an alarm about the clock", named).await;
}
