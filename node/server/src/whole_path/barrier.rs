//! A cluster that is held below `VERSION_MIN` serves only its administration, until its upgrade is finished.

use std::time::Duration;

use kvarter_api::v1::cluster_admin_client::ClusterAdminClient;
use kvarter_api::v1::twin_service_client::TwinServiceClient;
use kvarter_api::v1::{BatchRegisterDevicesRequest, Device, FinishUpgradeRequest, GetClusterStatusRequest};
use kvarter_cluster::{VERSION_MAX, VERSION_MIN};
use tokio::time::{Instant, sleep};
use tonic::Code;

use super::test_harness::SimulatedCluster;

const ADMIN: &str = "client:admin";

#[tokio::test(start_paused = true)]
async fn an_old_held_cluster_serves_only_its_administration_until_an_admin_finishes_the_upgrade() {
    let grants = ["admin=client:admin"];
    let mut town = Box::pin(SimulatedCluster::start_release(VERSION_MIN - 1, 1, 1, Instant::now(), &grants)).await;
    town.nodes[0].city.hold_upgrade().await.unwrap();
    let (key, policy) = crate::access::first_document();
    town.nodes[0].city.cluster().put_documents(vec![(key, Some(policy))], None).await.unwrap();
    let mut machine = town.cut_power(0).await;
    machine.version_max = VERSION_MAX;
    town.restart(machine).await;
    sleep(Duration::from_mins(1)).await;

    let node = &town.nodes[0];
    let register = async || {
        let name = "districts/quay/devices/pump".to_owned();
        let devices = vec![Device { name, kind: "pump".to_owned(), ..Device::default() }];
        let request = BatchRegisterDevicesRequest { devices, ..Default::default() };
        TwinServiceClient::new(node.api_as(ADMIN)).batch_register_devices(request).await
    };
    let refusal = register().await.unwrap_err();
    assert_eq!(refusal.code(), Code::Unavailable);
    assert!(refusal.message().contains("kvarter cluster upgrade finish"), "{refusal}");
    assert!(node.city.actors().await.is_empty());
    assert_eq!(node.city.catalog().borrow().kinds().count(), 1, "only the hold is stored");
    let mut admin = ClusterAdminClient::new(node.api_as(ADMIN));
    let status = admin.get_cluster_status(GetClusterStatusRequest::default()).await.unwrap().into_inner();
    assert_eq!((status.cluster_version, status.upgrade_held), (VERSION_MIN - 1, Some(true)));
    let mut stranger = ClusterAdminClient::new(node.api_as("client:stranger"));
    let denial = stranger.finish_upgrade(FinishUpgradeRequest::default()).await.unwrap_err();
    assert_eq!(denial.code(), Code::PermissionDenied);

    let finished = admin.finish_upgrade(FinishUpgradeRequest::default()).await.unwrap().into_inner();
    assert_eq!(finished.cluster_version, VERSION_MAX);
    register().await.unwrap();
    assert_eq!(node.city.actors().await.len(), 1);
}
