//! Takes pumps and lets them go, as operators, orders and external services do. Each call is repeated through faults.
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures::future::try_join_all;
use kvarter_api::v1::service_steps_client::ServiceStepsClient;
use kvarter_api::v1::{
    Argument, Device, DeviceValues, GetServiceStateRequest, Input, Kind, KindClass, Order, OrderPlan,
    PatchDesiredRequest, Priority, StartOrderRequest, StepServiceRequest, StepServiceResponse, Value,
};
use kvarter_api::{Client, DeviceName};
use tokio::time::{Instant, sleep_until, timeout};
use tonic::transport::Channel;

use crate::check::Ending;
use crate::drill::fault_injection::wire;
use crate::drill::health::until;
use crate::drill::{RECOVERY_MAX, device};

/// It has no safe state, so each end is a release.
const PUMP: &str = "pump";
pub(super) const SPEED: &str = "speed";
/// The property without which the service leaves a pump alone.
const REQUIRED_INPUT: &str = "station";
const SERVICE_KIND: &str = "drill_pump_control";
/// For a step at one node, which may hang.
const STEP_MAX: Duration = Duration::from_secs(3);

/// What happens to one pump.
#[derive(Clone)]
pub(super) struct Hold {
    pub(super) pump: DeviceName,
    /// Of the pump, beside the input of its service.
    pub(super) properties: BTreeMap<String, Value>,
    /// Runs only if the ending is a service's.
    pub(super) service: DeviceName,
    /// `None`: nobody steers the pump.
    pub(super) speed: Option<f64>,
    /// `None`: an operator holds the speed without an end.
    pub(super) ending: Option<Ending>,
    /// From the first end of the round until this one.
    pub(super) delay: Duration,
}

impl Hold {
    fn is_of_service(&self) -> bool {
        matches!(self.ending, Some(Ending::ServiceLetsGo | Ending::ServiceLeavesAutomatic))
    }
}

pub(super) struct Holder<'a> {
    client: &'a Client,
    /// One for each node. The client crate takes no steps of services.
    nodes: Vec<Channel>,
}

impl<'a> Holder<'a> {
    /// Registers the pumps, and the kind of their services.
    pub(super) async fn prepare(client: &'a Client, holds: &[Hold]) -> anyhow::Result<Self> {
        let input = Input {
            kind: PUMP.to_owned(),
            attribute: REQUIRED_INPUT.to_owned(),
            required: true,
            without: "The pump is left to its local control.".to_owned(),
            ..Input::default()
        };
        let kind = Kind {
            name: SERVICE_KIND.to_owned(),
            class: KindClass::Service.into(),
            description: "Steers one pump in the drill `hand-back`.".to_owned(),
            source: "kvarter-chaos".to_owned(),
            inputs: vec![input],
            ..Kind::default()
        };
        until(RECOVERY_MAX, async || Ok(client.put_kind(kind.clone()).await?)).await?;
        let pump = |hold: &Hold| {
            let mut properties = hold.properties.clone();
            properties.insert(REQUIRED_INPUT.to_owned(), "gauge".into());
            Device { properties, ..device(hold.pump.as_str(), PUMP) }
        };
        let pumps: Vec<_> = holds.iter().map(pump).collect();
        until(RECOVERY_MAX, async || Ok(client.register_all(pumps.clone()).await??)).await?;
        let config = client.config();
        let channel = |address: &String| wire::channel(address, &config.tls);
        Ok(Self { client, nodes: config.endpoints.iter().map(channel).collect::<Result<_, _>>()? })
    }

    /// Begins a hold, except one that expires.
    pub(super) async fn take(&self, hold: &Hold) -> anyhow::Result<()> {
        let Some(speed) = hold.speed else { return Ok(()) };
        match hold.ending {
            Some(Ending::Expiry) => Ok(()),
            None | Some(Ending::OperatorRelease) => self.patch(setting(&hold.pump, SPEED, speed.into())).await,
            Some(Ending::UndoneOrder) => {
                let has_ended = async || {
                    let order = self.order(hold).await?;
                    ensure!(order.has_ended(), "the order for {} has not ended", hold.pump);
                    Ok(())
                };
                until(RECOVERY_MAX, has_ended).await
            }
            Some(Ending::ServiceLetsGo | Ending::ServiceLeavesAutomatic) => {
                self.step(hold, None).await?;
                self.patch(setting(&hold.service, "mode", "automatic".into())).await?;
                let step = self.step(hold, Some(speed)).await?;
                ensure!(step.steered && step.refused.is_empty(), "{} does not steer: {step:?}", hold.service);
                Ok(())
            }
        }
    }

    /// Ends a hold no earlier than `time`, and returns when it has ended at the latest. One that expires is set now.
    pub(super) async fn end(&self, hold: &Hold, ending: Ending, time: Instant) -> anyhow::Result<Instant> {
        if ending != Ending::Expiry {
            sleep_until(time).await;
        }
        match ending {
            Ending::Expiry => {
                let length = time.saturating_duration_since(Instant::now());
                let speed = setting(&hold.pump, SPEED, hold.speed.unwrap_or_default().into());
                self.patch(PatchDesiredRequest { hold_time: Some(length.try_into()?), ..speed }).await?;
                return Ok(Instant::now() + length);
            }
            Ending::OperatorRelease => self.patch(clearing(&hold.pump, SPEED)).await?,
            Ending::UndoneOrder => {
                let undo = async || Ok(self.client.undo_order(&self.order(hold).await?.name.parse()?).await?);
                until(RECOVERY_MAX, undo).await?;
            }
            Ending::ServiceLetsGo => {
                self.patch(clearing(&hold.pump, REQUIRED_INPUT)).await?;
                self.step(hold, None).await?;
            }
            Ending::ServiceLeavesAutomatic => self.patch(setting(&hold.service, "mode", "advise".into())).await?,
        }
        Ok(Instant::now())
    }

    /// Waits until no release is pending, or gives up. A watchdog can hand a pump back long before its gateway confirms.
    pub(super) async fn wait_until_confirmed(&self, holds: &[Hold], wait_max: Duration) {
        let pumps: Vec<_> = holds.iter().map(|hold| hold.pump.clone()).collect();
        let check = async || {
            let twins = self.client.twins_named(&pumps, Duration::ZERO).await?;
            ensure!(twins.iter().all(|twin| twin.releases.is_empty()), "a release is pending");
            Ok(())
        };
        drop(until(wait_max, check).await);
    }

    pub(super) async fn is_release_pending(&self, pump: &DeviceName) -> anyhow::Result<bool> {
        let read = until(RECOVERY_MAX, async || Ok(self.client.twin(pump, Duration::ZERO).await?)).await?;
        Ok(!read.twin.context("the answer has no twin")?.releases.is_empty())
    }

    pub(super) async fn retire(&self, holds: &[Hold]) -> anyhow::Result<()> {
        let services = holds.iter().filter(|hold| hold.is_of_service()).map(|hold| &hold.service);
        let retirements = services.chain(holds.iter().map(|hold| &hold.pump)).map(|name| self.retire_twin(name));
        try_join_all(retirements).await.map(drop)
    }

    pub(super) async fn retire_twin(&self, name: &DeviceName) -> anyhow::Result<()> {
        let retire = async || match self.client.retire_with_holds(name).await {
            Err(error) if !error.is_not_found() => Err(error.into()),
            _ => Ok(()),
        };
        until(RECOVERY_MAX, retire).await
    }

    async fn patch(&self, request: PatchDesiredRequest) -> anyhow::Result<()> {
        until(RECOVERY_MAX, async || Ok(self.client.patch_desired(request.clone()).await?)).await.map(drop)
    }

    /// Starts the order for a pump, or gets it. The pump has reported nothing by then, so its undo has no earlier value
    /// to restore, and releases it at once.
    async fn order(&self, hold: &Hold) -> anyhow::Result<Order> {
        let plan = OrderPlan {
            devices: vec![hold.pump.to_string()],
            kind: PUMP.to_owned(),
            action: "set_speed".to_owned(),
            arguments: vec![Argument { name: SPEED.to_owned(), value: hold.speed.map(Value::from) }],
            priority: Priority::Operator.into(),
            ..OrderPlan::default()
        };
        let request_id = hold.pump.short().replace('/', "-");
        Ok(self.client.start_order(StartOrderRequest { request_id, plan: Some(plan) }).await?)
    }

    /// Takes a step of the pump's service, at each node in turn until one succeeds.
    async fn step(&self, hold: &Hold, speed: Option<f64>) -> anyhow::Result<StepServiceResponse> {
        let mut nodes = self.nodes.iter().cycle();
        let attempt = async || {
            let node = nodes.next().context("the profile has no endpoint")?;
            timeout(STEP_MAX, step_at(node, hold, speed)).await?
        };
        until(RECOVERY_MAX, attempt).await
    }
}

async fn step_at(node: &Channel, hold: &Hold, speed: Option<f64>) -> anyhow::Result<StepServiceResponse> {
    let mut steps = ServiceStepsClient::new(node.clone());
    let name = hold.service.to_string();
    let cursor = steps.get_service_state(GetServiceStateRequest { name: name.clone() }).await?.into_inner().cursor;
    let values_of = |speed: f64| DeviceValues {
        device: hold.pump.to_string(),
        values: [(SPEED.to_owned(), speed.into())].into(),
        hold_time: None,
    };
    let request = StepServiceRequest {
        name,
        kind: SERVICE_KIND.to_owned(),
        expected: cursor,
        cursor,
        wishes: speed.map(values_of).into_iter().collect(),
        ..StepServiceRequest::default()
    };
    Ok(steps.step_service(request).await?.into_inner())
}

fn setting(twin: &DeviceName, attribute: &str, value: Value) -> PatchDesiredRequest {
    let request = kvarter_simulator::setting(twin.as_str(), [(attribute, value)]);
    PatchDesiredRequest { priority: Priority::Operator.into(), ..request }
}

fn clearing(twin: &DeviceName, attribute: &str) -> PatchDesiredRequest {
    let clear = vec![attribute.to_owned()];
    PatchDesiredRequest { name: twin.to_string(), clear, priority: Priority::Operator.into(), ..Default::default() }
}
