//! Tests exports of history that are continued with a resume token.

use std::time::Duration;

use axum::Router;
use futures::TryStreamExt as _;
use kvarter_api::v1::history_service_client::HistoryServiceClient;
use kvarter_api::v1::import_service_client::ImportServiceClient;
use kvarter_api::v1::move_service_client::MoveServiceClient;
use kvarter_api::v1::twin_service_client::TwinServiceClient;
use kvarter_api::v1::{
    BatchRegisterDevicesRequest, Device, DeviceMove, HistoryGrouping, HistoryPeriod, ImportReadingsRequest,
    ImportedReading, MoveDevicesRequest, ReadHistoryRequest, ReadHistoryResponse,
};
use kvarter_conventions::DeviceName;
use kvarter_conventions::time::{HOUR_US, SECOND_US};
use tokio::time::{Instant, sleep};
use tonic::{Code, Status};

use super::HOUR_END_US;
use super::test_harness::SimulatedCluster;
use crate::api::timestamp;

pub(super) const COUNTER: &str = "waterConsumption";
/// More than fit into two time slices.
const METER_READINGS: i32 = 2_100;

async fn register(api: Router, name: &str) {
    let devices = vec![Device { name: DeviceName::in_full(name), kind: "water_meter".to_owned(), ..Device::default() }];
    let request = BatchRegisterDevicesRequest { devices, ..Default::default() };
    TwinServiceClient::new(api).batch_register_devices(request).await.unwrap();
}

pub(super) async fn add_meter(api: Router, district: &str) {
    register(api.clone(), &format!("{district}/meter")).await;
    // A query waits for history by the time of the last entry, and simulated time stands still between calls.
    sleep(Duration::from_millis(1)).await;
    let reading = |number: i32| ImportedReading {
        device: "meter".to_owned(),
        attribute: COUNTER.to_owned(),
        observe_time: Some(timestamp(HOUR_END_US - 2 * HOUR_US + i64::from(number) * SECOND_US)),
        value: Some(f64::from(number).into()),
        ..ImportedReading::default()
    };
    let readings = (0..METER_READINGS).map(reading).collect();
    let request = ImportReadingsRequest { parent: format!("districts/{district}"), readings };
    ImportServiceClient::new(api).import_readings(request).await.unwrap();
}

async fn export(api: Router, request: ReadHistoryRequest) -> Result<Vec<ReadHistoryResponse>, Status> {
    HistoryServiceClient::new(api).read_history(request).await?.into_inner().try_collect().await
}

/// Lists each point of a device, and each group.
fn rows(messages: &[ReadHistoryResponse]) -> Vec<String> {
    let mut rows = Vec::new();
    for message in messages {
        for device in &message.devices {
            rows.extend(device.attributes[0].points.iter().map(|point| format!("{} {:?}", device.name, point.time)));
        }
        rows.extend(message.groups.iter().map(|group| group.name.clone()));
    }
    rows
}

#[tokio::test(start_paused = true)]
async fn an_export_continues_on_another_node_after_any_message() {
    let hour_end = Instant::now() + Duration::from_secs(600);
    let cluster = Box::pin(SimulatedCluster::start(3, hour_end, &["admin=client:admin"])).await;
    let api = |node: usize| cluster.nodes[node].api_as("client:admin");
    for district in ["hill", "quay"] {
        add_meter(api(0), district).await;
    }
    sleep(Duration::from_secs(1)).await;
    let raw = ReadHistoryRequest {
        parent: "districts/-".to_owned(),
        attributes: vec![COUNTER.to_owned()],
        ..ReadHistoryRequest::default()
    };
    let grouped = ReadHistoryRequest {
        period: HistoryPeriod::Hour.into(),
        group_by: HistoryGrouping::District.into(),
        ..raw.clone()
    };
    let points = export(api(0), raw.clone()).await.unwrap();
    let groups = export(api(0), grouped.clone()).await.unwrap();
    assert_eq!(i32::try_from(rows(&points).len()), Ok(2 * METER_READINGS));
    assert_eq!(rows(&groups), ["hill", "quay"]);

    // A new device neither appears in an export that has begun, nor prevents its continuation.
    register(api(0), "hill/added").await;
    let after = |message: &ReadHistoryResponse, request: &ReadHistoryRequest| ReadHistoryRequest {
        resume_token: message.resume_token.clone(),
        ..request.clone()
    };
    for (request, messages) in [(&raw, &points), (&grouped, &groups)] {
        for received in 1..messages.len() {
            let rest = export(api(1), after(&messages[received - 1], request)).await.unwrap();
            assert_eq!(rest[0].outline, messages[0].outline);
            assert!(rows(&rest) == rows(&messages[received..]), "after {received} messages");
        }
    }

    let moved = DeviceMove { name: DeviceName::in_full("hill/meter"), new_name: DeviceName::in_full("hill/renamed") };
    let rename = MoveDevicesRequest { moves: vec![moved], ..Default::default() };
    MoveServiceClient::new(api(0)).move_devices(rename).await.unwrap();
    let damaged = ReadHistoryRequest { resume_token: vec![u8::MAX].into(), ..raw.clone() };
    for request in [after(&points[points.len() - 2], &raw), damaged] {
        assert_eq!(export(api(1), request).await.unwrap_err().code(), Code::InvalidArgument);
    }
}
