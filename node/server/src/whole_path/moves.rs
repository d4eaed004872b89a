//! Moves during which a colleague sets a hold.

use std::time::Duration;

use axum::Router;
use futures::FutureExt as _;
use kvarter_api::v1::move_service_client::MoveServiceClient;
use kvarter_api::v1::twin_service_client::TwinServiceClient;
use kvarter_api::v1::{
    BatchRegisterDevicesRequest, DesiredValue, Device, DeviceMove, GetTwinRequest, MoveDevicesRequest,
    MoveDevicesResponse, PatchDesiredRequest, Priority, Value,
};
use tokio::time::{Instant, sleep};
use tonic::{Code, Status};

use super::test_harness::SimulatedCluster;

const LAMP: &str = "districts/quay/devices/lamp";
/// Its `upstream` is [`LAMP`].
const NEIGHBOUR: &str = "districts/quay/devices/neighbour";

struct Quay(SimulatedCluster);

impl Quay {
    async fn start() -> Self {
        let quay = Self(Box::pin(SimulatedCluster::start(1, Instant::now(), &["admin=client:admin"])).await);
        let lamp = Device { name: LAMP.to_owned(), kind: "luminaire".to_owned(), ..Device::default() };
        let properties = [("upstream".to_owned(), Value::from("lamp"))].into();
        let neighbour = Device { name: NEIGHBOUR.to_owned(), properties, ..lamp.clone() };
        let request = BatchRegisterDevicesRequest { devices: vec![lamp, neighbour], ..Default::default() };
        TwinServiceClient::new(quay.api()).batch_register_devices(request).await.unwrap();
        quay
    }

    fn api(&self) -> Router {
        self.0.nodes[0].api_as("client:admin")
    }

    async fn hold(&self, level: f64) {
        let value = Some(Value::from(level));
        let set = vec![DesiredValue { attribute: "dimmingLevel".to_owned(), value, ..Default::default() }];
        let priority = Priority::Operator.into();
        let request = PatchDesiredRequest { name: LAMP.to_owned(), set, priority, ..Default::default() };
        TwinServiceClient::new(self.api()).patch_desired(request).await.unwrap();
    }

    async fn upstream(&self) -> Value {
        let request = GetTwinRequest { name: NEIGHBOUR.to_owned(), consistency: None };
        let twin = TwinServiceClient::new(self.api()).get_twin(request).await.unwrap().into_inner().twin.unwrap();
        twin.value("upstream").unwrap().clone()
    }

    /// Previews the renaming of the lamp, and returns the request that confirms its holds.
    async fn preview(&self) -> MoveDevicesRequest {
        let moves = vec![DeviceMove { name: LAMP.to_owned(), new_name: format!("{LAMP}-2") }];
        let dry_run = MoveDevicesRequest { moves: moves.clone(), dry_run: true, ..Default::default() };
        let effects = self.send(dry_run).await.unwrap().effects;
        let holds = effects.into_iter().filter(|effect| effect.hold.is_some());
        MoveDevicesRequest { moves, confirmed_hold_ids: holds.map(|effect| effect.hold_id).collect(), dry_run: false }
    }

    async fn send(&self, request: MoveDevicesRequest) -> Result<MoveDevicesResponse, Status> {
        Ok(MoveServiceClient::new(self.api()).move_devices(request).await?.into_inner())
    }
}

#[tokio::test(start_paused = true)]
async fn a_confirmation_covers_only_the_holds_of_its_preview() {
    let quay = Box::pin(Quay::start()).await;
    // First a new hold, and then a changed one.
    for level in [0.0, 50.0] {
        let outdated = quay.preview().await;
        quay.hold(level).await;
        assert_eq!(quay.send(outdated).await.unwrap_err().code(), Code::Aborted);
    }
    let current = quay.preview().await;
    assert_eq!(quay.send(current).await.unwrap().remaining_count, 0);
}

#[tokio::test(start_paused = true)]
async fn references_are_taken_back_after_a_refused_move() {
    let quay = Box::pin(Quay::start()).await;
    let request = quay.preview().await;
    // The handler runs only while this future is polled, so it pauses between the reference and the departure.
    let mut moving = Box::pin(quay.send(request));
    while quay.upstream().await != Value::from("lamp-2") {
        let answer = moving.as_mut().now_or_never();
        assert!(answer.is_none(), "{answer:?}");
        sleep(Duration::from_millis(20)).await;
    }
    quay.hold(0.0).await;
    assert_eq!(moving.await.unwrap_err().code(), Code::Aborted);
    assert_eq!(quay.upstream().await, Value::from("lamp"));
}
