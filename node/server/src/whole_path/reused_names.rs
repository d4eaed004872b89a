//! Tests that retiring a twin or reusing its name changes no selection for summaries, undo of a list or past gain.

use std::time::Duration;

use axum::Router;
use kvarter_api::v1::access_service_client::AccessServiceClient;
use kvarter_api::v1::history_service_client::HistoryServiceClient;
use kvarter_api::v1::import_service_client::ImportServiceClient;
use kvarter_api::v1::kind_service_client::KindServiceClient;
use kvarter_api::v1::move_service_client::MoveServiceClient;
use kvarter_api::v1::service_results_client::ServiceResultsClient;
use kvarter_api::v1::service_steps_client::ServiceStepsClient;
use kvarter_api::v1::twin_service_client::TwinServiceClient;
use kvarter_api::v1::{
    AccessScope, BatchRegisterDevicesRequest, Device, DeviceMove, FreeNameRequest, GetServiceStateRequest,
    GetTwinRequest, GrantRoleRequest, ListGainsRequest, MoveDevicesRequest, PutKindRequest, RetireDeviceRequest,
    RoleBinding, StepServiceRequest, Twin, UndoImportRequest, UpdateSummaryPolicyRequest, kept_twin,
};
use kvarter_conventions::time::DAY_US;
use kvarter_conventions::{DeviceName, short};
use kvarter_testing::eventually;
use tokio::time::{Instant, sleep};

use super::HOUR_END_US;
use super::test_harness::SimulatedCluster;
use crate::api::conversion::{kind, timestamp};

struct Town(SimulatedCluster);

impl Town {
    async fn start() -> Self {
        Self(Box::pin(SimulatedCluster::start(2, Instant::now(), &["admin=client:admin"])).await)
    }

    fn api(&self) -> Router {
        self.0.nodes[0].api_as("client:admin")
    }

    async fn register(&self, name: &str, title: &str, import_id: &str) {
        let name = DeviceName::in_full(name);
        let kind = "electricity_meter".to_owned();
        let devices = vec![Device { name, kind, title: Some(title.to_owned()), ..Device::default() }];
        let request = BatchRegisterDevicesRequest { devices, import_id: import_id.to_owned(), ..Default::default() };
        TwinServiceClient::new(self.api()).batch_register_devices(request).await.unwrap();
    }

    async fn twin(&self, name: &str) -> Twin {
        let request = GetTwinRequest { name: DeviceName::in_full(name), consistency: None };
        TwinServiceClient::new(self.api()).get_twin(request).await.unwrap().into_inner().twin.unwrap()
    }

    async fn retire(&self, name: &str) {
        let request = RetireDeviceRequest { name: DeviceName::in_full(name), with_holds: false };
        TwinServiceClient::new(self.api()).retire_device(request).await.unwrap();
    }

    async fn free(&self, name: &str) {
        let request = FreeNameRequest { name: DeviceName::in_full(name) };
        MoveServiceClient::new(self.api()).free_name(request).await.unwrap();
    }

    async fn rename(&self, from: &str, to: &str) {
        let moves = vec![DeviceMove { name: DeviceName::in_full(from), new_name: DeviceName::in_full(to) }];
        let request = MoveDevicesRequest { moves, ..Default::default() };
        MoveServiceClient::new(self.api()).move_devices(request).await.unwrap();
    }

    /// Changes the summary policy, and returns its selected and its removed devices.
    async fn select(&self, add: &[&str], remove: &[&str]) -> [Vec<String>; 2] {
        let in_full = |text: &&str| if text.contains('/') { DeviceName::in_full(text) } else { (*text).to_owned() };
        let [add, remove] = [add, remove].map(|texts| texts.iter().map(in_full).collect());
        let request = UpdateSummaryPolicyRequest { add, remove, ..Default::default() };
        let policy = HistoryServiceClient::new(self.api()).update_summary_policy(request).await.unwrap().into_inner();
        let shorten = |text: String| if text.contains('/') { short(&text) } else { text };
        [policy.devices, policy.removed_devices].map(|texts| texts.into_iter().map(shorten).collect())
    }
}

#[tokio::test(start_paused = true)]
async fn a_device_keeps_its_selection_for_summaries_and_the_next_bearer_of_its_name_has_none() {
    let town = Box::pin(Town::start()).await;
    town.register("north/school", "", "").await;
    town.register("north/house", "", "").await;
    town.select(&["north/school"], &["north/house"]).await;
    town.rename("north/school", "quay/school").await;
    town.rename("north/house", "north/home").await;
    assert_eq!(town.select(&[], &[]).await, [["quay/school"], ["north/home"]]);

    let id = town.twin("quay/school").await.device_id;
    town.retire("quay/school").await;
    assert_eq!(town.select(&[], &[]).await[0], ["quay/school"]);
    town.free("quay/school").await;
    town.register("quay/school", "", "").await;
    assert_eq!(town.select(&["north/home"], &["quay/school"]).await, [vec![&id, "north/home"], vec!["quay/school"]]);
    assert_eq!(town.select(&[], &[&id]).await, [vec!["north/home"], vec![&id, "quay/school"]]);
}

#[tokio::test(start_paused = true)]
async fn the_undo_of_a_list_reaches_its_devices_and_no_later_bearer_of_their_names() {
    let town = Box::pin(Town::start()).await;
    for (from, to) in [("north/a", "north/renamed"), ("north/b", "quay/moved"), ("north/c", "quay/retired")] {
        town.register(from, "before", "").await;
        town.register(from, "listed", "list").await;
        town.rename(from, to).await;
    }
    town.rename("quay/moved", "quay/moved-again").await;
    town.retire("quay/retired").await;
    town.free("north/c").await;
    town.register("north/c", "listed", "").await;

    let request = UndoImportRequest { parent: "districts/north".to_owned(), id: "list".to_owned() };
    let kept = ImportServiceClient::new(town.api()).undo_import(request).await.unwrap().into_inner().kept;
    let kept: Vec<_> = kept.iter().map(|kept| (short(&kept.name), kept.reason())).collect();
    assert_eq!(kept, [("north/c".to_owned(), kept_twin::Reason::Gone)]);
    for name in ["north/renamed", "quay/moved-again"] {
        assert_eq!(town.twin(name).await.device.unwrap().title(), "before", "{name}");
    }
    assert_eq!(town.twin("north/c").await.device.unwrap().title(), "listed");
}

#[tokio::test(start_paused = true)]
async fn a_role_for_one_district_reads_the_gains_of_its_retired_and_replaced_services() {
    const THRIFT: &str = "{name: thrift, class: service, description: d, source: s, baseline: {en: waste}, \
                          attributes: [{number: 100, name: gain, type: number, unit: EUR}]}";
    let town = Box::pin(Town::start()).await;
    for district in ["north", "quay"] {
        town.register(&format!("{district}/meter"), "", "").await;
        let scope = Some(AccessScope { districts: vec![format!("districts/{district}")], ..Default::default() });
        let subject = format!("client:{district}");
        let binding = Some(RoleBinding { subject, role: "engineer".to_owned(), scope, ..Default::default() });
        AccessServiceClient::new(town.api()).grant_role(GrantRoleRequest { binding }).await.unwrap();
    }
    let kind = Some(kind::to_public(&kvarter_actors::Kind::from_yaml(THRIFT).unwrap()));
    KindServiceClient::new(town.api()).put_kind(PutKindRequest { kind }).await.unwrap();
    let name = DeviceName::in_full("north/thrift");
    let report_total = async |total: f64| {
        let mut steps = ServiceStepsClient::new(town.api());
        let cursor =
            steps.get_service_state(GetServiceStateRequest { name: name.clone() }).await.ok()?.get_ref().cursor;
        let figures = [("gain".to_owned(), total.into())].into();
        let kind = "thrift".to_owned();
        let observe_time = Some(timestamp(town.0.nodes[0].city.cluster().ports().clock.now().0));
        let name = name.clone();
        let step =
            StepServiceRequest { name, kind, figures, observe_time, expected: cursor, cursor, ..Default::default() };
        steps.step_service(step).await.ok()
    };
    let possible_gain = async |client: &str| {
        let border_times = [HOUR_END_US - DAY_US, HOUR_END_US + DAY_US].map(timestamp).into();
        let request = ListGainsRequest { names: vec![name.clone()], border_times, ..Default::default() };
        let mut results = ServiceResultsClient::new(town.0.nodes[0].api_as(client));
        let services = results.list_gains(request).await.unwrap().into_inner().services;
        Some(services[0].periods[0].possible.as_ref()?.amount)
    };
    for total in [0.0, 30.0] {
        eventually("the service takes a step", async || report_total(total).await).await;
        sleep(Duration::from_secs(1)).await;
    }
    town.retire("north/thrift").await;
    assert_eq!(eventually("history has the gain", async || possible_gain("client:north").await).await, 30.0);
    assert_eq!(possible_gain("client:quay").await, None);
    sleep(Duration::from_secs(1)).await;
    eventually("a new twin takes a step", async || report_total(0.0).await).await;
    sleep(Duration::from_secs(1)).await;
    assert_eq!([possible_gain("client:admin").await, possible_gain("client:north").await], [Some(30.0); 2]);
}
