//! However a hold ends, its device is handed back; and no device is handed back for another reason.
//!
//! Each connector that steers runs against the [`Plants`] of its peer. Each way to end a hold has a device of its own.
use std::path::Path;
use std::time::Duration;

use futures::future::join_all;
use kvarter_api::DeviceName;
use kvarter_api::v1::{DeviceValues, PatchDesiredRequest, Priority, StepServiceRequest, Twin};
use kvarter_simulator::setting;

use super::case::{self, Case, DISTRICT};
use super::mosquitto::Mosquitto;
use super::peer::Peer;
use super::plants::{Plants, Steering};
use super::pumps::{self, Pumps};
use super::stations::Stations;
use super::{OCPP, each};
use crate::test_harness::{Fleet, NODES};
use crate::services::take_step;

/// Long enough for a busy machine to deliver the hold, and to kill two nodes.
const OUTAGE_HOLD_S: i64 = 10;

/// One device of a case.
struct Plant<'a> {
    case: &'a Case,
    plants: &'a dyn Plants,
    steering: Steering,
    id: String,
    name: DeviceName,
}

#[tokio::test(flavor = "multi_thread")]
async fn every_connector_that_steers_hands_its_devices_back_however_a_hold_ends() {
    let mut fleet = Fleet::start().await;
    let dir = tempfile::tempdir().unwrap();
    let peers = peers(dir.path()).await;
    for (name, peer) in &peers {
        peer.set_up(&fleet).await;
        case::add_client(name, &fleet, &dir.path().join(name)).await;
        run(&fleet, &format!("role grant gateway client:{name} --label supplier={name}")).await;
        put_kinds(peer.plants().unwrap().steering(), &fleet).await;
    }
    let starts = peers.into_iter().map(|(name, peer)| Case::start(name, peer, &fleet, dir.path().join(name)));
    let cases = join_all(starts).await;

    each(&cases, async |case| {
        tokio::join!(
            Box::pin(a_hold_expires(case, &fleet)),
            Box::pin(an_operator_sets_what_is_reported_and_releases_it(case, &fleet)),
            Box::pin(an_order_is_undone(case, &fleet)),
            Box::pin(a_service_loses_its_input(case, &fleet)),
            Box::pin(a_service_leaves_automatic(case, &fleet)),
        );
        Box::pin(holds_end_while_the_connector_is_dead(case, &fleet)).await;
        Box::pin(a_hold_ends_while_the_peer_is_away(case, &fleet)).await;
    })
    .await;
    Box::pin(a_hold_ends_while_the_cluster_is_away(&cases, &mut fleet)).await;
}

/// By the names of their connectors.
async fn peers(dir: &Path) -> Vec<(&'static str, Box<dyn Peer>)> {
    let mut peers: Vec<(_, Box<dyn Peer>)> = vec![
        ("mqtt-5", Box::new(Mosquitto::plain_pumps(&dir.join("mqtt-5")).await)),
        ("mqtt-311", Box::new(Mosquitto::things_stack_pumps(&dir.join("mqtt-311")).await)),
    ];
    for (name, subprotocol) in OCPP {
        peers.push((name, Box::new(Stations::new(&dir.join(name), subprotocol))));
    }
    peers.push((pumps::NAME, Box::new(Pumps::new(&dir.join(pumps::NAME)))));
    peers.retain(|(_, peer)| peer.plants().is_some());
    peers
}

/// Adds the kind of a service that needs the devices' property, and lets their safe state follow after a second.
async fn put_kinds(Steering { kind, property: (property, _), .. }: Steering, fleet: &Fleet) {
    let mut kinds = vec![format!(
        "{{name: steers_{kind}, class: service, description: d, source: s, \
        attributes: [{{number: 10, name: steps, type: integer}}], \
        inputs: [{{kind: {kind}, attribute: {property}, required: true, without: It is released.}}]}}"
    )];
    let safe_after_s = fleet.client().kind(kind).await.unwrap().safe_after_s;
    if safe_after_s > 1 {
        let yaml = run(fleet, &format!("kind get {kind} --yaml")).await;
        kinds.push(yaml.replace(&format!("safe_after_s: {safe_after_s}"), "safe_after_s: 1"));
    }
    for yaml in kinds {
        fleet.succeed(&["kind", "put", &fleet.file("kind.yaml", &yaml)]).await;
    }
}

async fn a_hold_expires(case: &Case, fleet: &Fleet) {
    let plant = Plant::held(case, "expires", fleet).await;
    plant.set(plant.steering.values[0], Some(1), fleet).await;
    plant.is_handed_back(fleet).await;
}

async fn an_operator_sets_what_is_reported_and_releases_it(case: &Case, fleet: &Fleet) {
    let plant = Plant::held(case, "released", fleet).await;
    plant.release(fleet).await;
    plant.is_handed_back(fleet).await;
    plant.plants.report(&plant.id, plant.steering.values[1]).await;
    let reported = async || plant.twin(fleet).await?.value(plant.steering.attribute)?.number();
    let reported = fleet.eventually("it reports the steered attribute", reported).await;
    // A charger reports its safe state. It has that as a profile, so its connector need not send it again.
    let needs_message = reported.total_cmp(&plant.steering.values[1]).is_eq();
    // The second time, the value also equals an earlier message.
    for _ in 0..2 {
        let before = plant.messages().await;
        plant.set(reported, None, fleet).await;
        if needs_message {
            plant.eventually("gets the value that it reports", async || plant.messages().await > before).await;
        }
        plant.release(fleet).await;
        plant.is_handed_back(fleet).await;
    }
}

/// The device has reported no earlier value to which it would first return.
async fn an_order_is_undone(case: &Case, fleet: &Fleet) {
    let plant = Plant::new(case, "undone", fleet).await;
    let Steering { command, argument, values: [value, _], .. } = plant.steering;
    let start =
        format!("order start {command} {argument}={value} --device {} --id {} --wait", plant.name.short(), plant.id);
    let started = run(fleet, &start).await;
    plant.obeys(Some(value)).await;
    let order = started.split([' ', '\n', ';']).find(|word| word.starts_with("order-")).expect("it prints the id");
    run(fleet, &format!("order undo {order}")).await;
    plant.is_handed_back(fleet).await;
}

async fn a_service_loses_its_input(case: &Case, fleet: &Fleet) {
    let plant = Plant::steered(case, "input", fleet).await;
    run(fleet, &format!("twin release {} {}", plant.name.short(), plant.steering.property.0)).await;
    plant.step(fleet).await;
    plant.is_handed_back(fleet).await;
}

async fn a_service_leaves_automatic(case: &Case, fleet: &Fleet) {
    let plant = Plant::steered(case, "mode", fleet).await;
    run(fleet, &format!("service set {} advise", plant.service().short())).await;
    // A safe state follows only when the service has not steered for a minute, as when it is retired.
    if fleet.client().kind(plant.steering.kind).await.unwrap().safe_after_s > 0 {
        fleet.client().retire(&plant.service()).await.unwrap();
    }
    plant.is_handed_back(fleet).await;
}

async fn holds_end_while_the_connector_is_dead(case: &Case, fleet: &Fleet) {
    let held = |purpose| Box::pin(Plant::held(case, purpose, fleet));
    let (released, expired, kept, retired) = tokio::join!(held("lost"), held("late"), held("kept"), held("retired"));
    let imported = Box::pin(Plant::imported(case, fleet)).await;
    let [first, second] = kept.steering.values;
    imported.plants.report_as(&imported.id.replace('-', "_")).await;
    // Its first message follows that one.
    let untouched = Plant::new(case, "untouched", fleet).await;
    case.kill_connector().await;
    expired.set(first, Some(1), fleet).await;
    released.release(fleet).await;
    imported.release(fleet).await;
    fleet.client().retire(&retired.name).await.unwrap();
    let has_ended = async || expired.twin(fleet).await.is_some_and(|twin| !has_hold(&twin));
    expired.eventually("has no hold in its twin", has_ended).await;

    case.start_connector();
    released.is_handed_back(fleet).await;
    expired.is_handed_back(fleet).await;
    imported.is_handed_back(fleet).await;
    assert_eq!(kept.order().await, Some(first), "{}", kept.id);
    // All that the start has caused arrives before this.
    kept.set(second, None, fleet).await;
    kept.obeys(Some(second)).await;
    assert_eq!(retired.order().await, Some(first), "{} is released because its twin is missing", retired.id);
    assert_eq!(untouched.messages().await, 0, "{} was never steered", untouched.id);
}

/// If the value that another device gets meanwhile equals its report, the cluster delivers it only once. Devices that
/// are out of service return with their kept hold or without an order.
async fn a_hold_ends_while_the_peer_is_away(case: &Case, fleet: &Fleet) {
    let (ended, standing) =
        tokio::join!(Box::pin(Plant::held(case, "away", fleet)), Box::pin(Plant::new(case, "standing", fleet)));
    let value = standing.steering.values[1];
    standing.plants.report(&standing.id, value).await;
    let held = |purpose| Box::pin(Plant::held(case, purpose, fleet));
    let (kept, local, dark) = tokio::join!(held("out-kept"), held("out-local"), held("out-dark"));
    kept.take_out("--keep", fleet).await;
    local.take_out("--hand-back", fleet).await;
    local.is_handed_back(fleet).await;
    case.peer.stop().await;
    dark.set(value, None, fleet).await;
    dark.take_out("--hand-back", fleet).await;
    ended.set(ended.steering.values[1], None, fleet).await;
    ended.release(fleet).await;
    standing.set(value, None, fleet).await;
    case.peer.start().await;
    ended.is_handed_back(fleet).await;
    standing.obeys(Some(value)).await;
    assert_eq!(ended.order().await, None, "{} gets an older order after its release", ended.id);
    dark.is_handed_back(fleet).await;
    assert_eq!(kept.order().await, Some(kept.steering.values[0]), "{}", kept.id);
    assert_eq!(local.order().await, None, "{} is steered while it is out of service", local.id);
}

async fn a_hold_ends_while_the_cluster_is_away(cases: &[Case], fleet: &mut Fleet) {
    let endless = join_all(cases.iter().map(|case| Plant::held(case, "endless", fleet))).await;
    let timed = join_all(cases.iter().map(|case| Plant::new(case, "timed", fleet))).await;
    let hold = async |plant: &Plant<'_>| {
        plant.set(plant.steering.values[0], Some(OUTAGE_HOLD_S), fleet).await;
        plant.obeys(Some(plant.steering.values[0])).await;
    };
    join_all(timed.iter().map(hold)).await;
    fleet.kill_each(&NODES[..2]).await;
    join_all(timed.iter().map(|plant| plant.obeys(None))).await;
    for plant in endless {
        assert_eq!(plant.order().await, Some(plant.steering.values[0]), "{}", plant.id);
    }
}

impl<'a> Plant<'a> {
    /// Returns when it is connected.
    async fn new(case: &'a Case, purpose: &str, fleet: &Fleet) -> Self {
        let plants = case.peer.plants().expect("it steers");
        let id = format!("{}-{purpose}", case.name);
        let name = DeviceName::new(DISTRICT, &plants.name(&id)).unwrap();
        plants.add(&id).await;
        let plant = Self { case, plants, steering: plants.steering(), id, name };
        let is_connected = |twin: Twin| twin.connectivity.is_some_and(|connectivity| connectivity.connected);
        plant.eventually("is connected", async || plant.twin(fleet).await.is_some_and(is_connected)).await;
        plant
    }

    /// One that obeys an operator's hold without an end, of the first value.
    async fn held(case: &'a Case, purpose: &str, fleet: &Fleet) -> Self {
        let plant = Self::new(case, purpose, fleet).await;
        plant.set(plant.steering.values[0], None, fleet).await;
        plant.obeys(Some(plant.steering.values[0])).await;
        plant
    }

    /// As [`Plant::held`], but a person has registered it, without the connector's label.
    async fn imported(case: &'a Case, fleet: &Fleet) -> Self {
        let plants = case.peer.plants().expect("it steers");
        let name = plants.name(&format!("{}-imported", case.name));
        let kind = plants.steering().kind;
        run(fleet, &format!("twin register {DISTRICT}/{name} --kind {kind} --label supplier={}", case.name)).await;
        let plant = Self::held(case, "imported", fleet).await;
        plant.eventually("has a route", async || plant.twin(fleet).await.is_some_and(has_route)).await;
        plant
    }

    /// One that obeys a service of its own.
    async fn steered(case: &'a Case, purpose: &str, fleet: &Fleet) -> Self {
        let plant = Self::new(case, purpose, fleet).await;
        let (property, value) = plant.steering.property;
        run(fleet, &format!("twin set {} {property}={value}", plant.name.short())).await;
        plant.step(fleet).await;
        fleet.automate(&plant.service().short()).await;
        plant.step(fleet).await;
        plant.obeys(Some(plant.steering.values[0])).await;
        plant
    }

    fn service(&self) -> DeviceName {
        DeviceName::new(DISTRICT, &format!("{}-service", self.id)).unwrap()
    }

    /// Takes a step of its service, which wants the first value.
    async fn step(&self, fleet: &Fleet) {
        let Steering { kind, attribute, values: [value, _], .. } = self.steering;
        let values = [(attribute.to_owned(), value.into())].into();
        let devices = vec![DeviceValues { device: self.name.to_string(), values, hold_time: None }];
        let step = StepServiceRequest { wishes: devices, ..StepServiceRequest::default() };
        take_step(fleet, self.service().as_str(), &format!("steers_{kind}"), step).await;
    }

    /// As an operator, for `hold_s` or without an end.
    async fn set(&self, value: f64, hold_s: Option<i64>, fleet: &Fleet) {
        let change = setting(self.name.as_str(), [(self.steering.attribute, value.into())]);
        let hold_time = hold_s.map(|seconds| prost_types::Duration { seconds, nanos: 0 });
        self.patch(PatchDesiredRequest { hold_time, ..change }, fleet).await;
    }

    async fn take_out(&self, choice: &str, fleet: &Fleet) {
        run(fleet, &format!("twin take-out {} --note repair --for 1d {choice} all", self.name.short())).await;
    }

    async fn release(&self, fleet: &Fleet) {
        let clear = vec![self.steering.attribute.to_owned()];
        self.patch(PatchDesiredRequest { clear, ..PatchDesiredRequest::default() }, fleet).await;
    }

    async fn patch(&self, change: PatchDesiredRequest, fleet: &Fleet) {
        let request =
            PatchDesiredRequest { name: self.name.to_string(), priority: Priority::Operator.into(), ..change };
        fleet
            .eventually("the twin is changed", async || fleet.client().patch_desired(request.clone()).await.ok())
            .await;
    }

    /// Waits until the twin has neither a hold nor a release that is not confirmed, and the device has no order.
    async fn is_handed_back(&self, fleet: &Fleet) {
        let is_settled = |twin: Twin| !has_hold(&twin) && twin.releases.is_empty();
        self.eventually("has its release confirmed", async || self.twin(fleet).await.is_some_and(is_settled)).await;
        self.obeys(None).await;
    }

    async fn obeys(&self, order: Option<f64>) {
        self.eventually(&format!("obeys {order:?}"), async || self.order().await == order).await;
    }

    async fn order(&self) -> Option<f64> {
        self.plants.order(&self.id).await
    }

    async fn messages(&self) -> usize {
        self.plants.messages(&self.id).await
    }

    async fn twin(&self, fleet: &Fleet) -> Option<Twin> {
        fleet.client().twin(&self.name, Duration::ZERO).await.ok()?.twin
    }

    async fn eventually(&self, what: &str, is_reached: impl AsyncFn() -> bool) {
        self.case.eventually(&format!("{} {what}", self.id), is_reached).await;
    }
}

/// Whether the twin has a desired value other than its safe state.
fn has_hold(twin: &Twin) -> bool {
    twin.desired.iter().any(|desired| desired.holder != "safe state")
}

fn has_route(twin: Twin) -> bool {
    twin.device.is_some_and(|device| device.route.is_some())
}

/// Repeats a command until it succeeds, since one of many may time out on a busy machine.
pub(super) async fn run(fleet: &Fleet, command: &str) -> String {
    fleet.succeed(&Vec::from_iter(command.split(' '))).await
}
