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
use super::fans::{self, Fans};
use super::mosquitto::Mosquitto;
use super::peer::Peer;
use super::plants::{Plants, Steering};
use super::pumps::{self, Pumps};
use super::scada::{self, Scada};
use super::stations::Stations;
use super::{OCPP, each};
use crate::services::take_step;
use crate::test_harness::{NODES, ProcessCluster};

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
    let mut cluster = ProcessCluster::start().await;
    let dir = tempfile::tempdir().unwrap();
    let peers = peers(dir.path()).await;
    for (name, peer) in &peers {
        peer.set_up(&cluster).await;
        case::add_client(name, &cluster, &dir.path().join(name)).await;
        run(&cluster, &format!("role grant gateway client:{name} --label supplier={name} --about-people")).await;
        put_kinds(peer.plants().unwrap().steering(), &cluster).await;
    }
    let starts = peers.into_iter().map(|(name, peer)| Case::start(name, peer, &cluster, dir.path().join(name)));
    let cases = join_all(starts).await;

    each(&cases, async |case| {
        tokio::join!(
            Box::pin(a_hold_expires(case, &cluster)),
            Box::pin(an_operator_sets_what_is_reported_and_releases_it(case, &cluster)),
            Box::pin(an_order_is_undone(case, &cluster)),
            Box::pin(a_service_loses_its_input(case, &cluster)),
            Box::pin(a_service_leaves_automatic(case, &cluster)),
        );
        Box::pin(holds_end_while_the_connector_is_dead(case, &cluster)).await;
        Box::pin(a_hold_ends_while_the_peer_is_away(case, &cluster)).await;
    })
    .await;
    Box::pin(a_hold_ends_while_the_cluster_is_away(&cases, &mut cluster)).await;
}

/// By the names of their connectors.
pub(super) async fn peers(dir: &Path) -> Vec<(&'static str, Box<dyn Peer>)> {
    let mut peers: Vec<(_, Box<dyn Peer>)> = vec![
        ("mqtt-5", Box::new(Mosquitto::plain_pumps(&dir.join("mqtt-5")).await)),
        ("mqtt-311", Box::new(Mosquitto::things_stack_pumps(&dir.join("mqtt-311")).await)),
        (scada::NAME, Box::new(Scada::start(&dir.join(scada::NAME)).await)),
    ];
    for (name, subprotocol) in OCPP {
        peers.push((name, Box::new(Stations::new(&dir.join(name), subprotocol))));
    }
    peers.push((pumps::NAME, Box::new(Pumps::new(&dir.join(pumps::NAME)))));
    peers.push((fans::NAME, Box::new(Fans::new(&dir.join(fans::NAME)))));
    peers.retain(|(_, peer)| peer.plants().is_some());
    peers
}

/// Adds the kind of a service that needs the devices' property, and lets their safe state follow after a second.
pub(super) async fn put_kinds(Steering { kind, property: (property, _), .. }: Steering, cluster: &ProcessCluster) {
    let mut kinds = vec![format!(
        "{{name: steers_{kind}, class: service, description: d, source: s, \
        attributes: [{{number: 10, name: steps, type: integer}}], \
        inputs: [{{kind: {kind}, attribute: {property}, required: true, without: It is released.}}]}}"
    )];
    let safe_after_s = cluster.client().kind(kind).await.unwrap().safe_after_s;
    if safe_after_s > 1 {
        let yaml = run(cluster, &format!("kind get {kind} --yaml")).await;
        kinds.push(yaml.replace(&format!("safe_after_s: {safe_after_s}"), "safe_after_s: 1"));
    }
    for yaml in kinds {
        cluster.succeed(&["kind", "put", &cluster.file("kind.yaml", &yaml)]).await;
    }
}

async fn a_hold_expires(case: &Case, cluster: &ProcessCluster) {
    let plant = Plant::held(case, "expires", cluster).await;
    plant.set(plant.steering.values[0], Some(1), cluster).await;
    plant.is_handed_back(cluster).await;
}

async fn an_operator_sets_what_is_reported_and_releases_it(case: &Case, cluster: &ProcessCluster) {
    let plant = Plant::held(case, "released", cluster).await;
    plant.release(cluster).await;
    plant.is_handed_back(cluster).await;
    plant.plants.report(&plant.id, plant.steering.values[1]).await;
    let reported = async || plant.twin(cluster).await?.value(plant.steering.attribute)?.number();
    let reported = cluster.eventually("it reports the steered attribute", reported).await;
    // A charger reports its safe state. It has that as a profile, so its connector need not send it again.
    let needs_message = reported.total_cmp(&plant.steering.values[1]).is_eq();
    // The second time, the value also equals an earlier message.
    for _ in 0..2 {
        let before = plant.messages().await;
        plant.set(reported, None, cluster).await;
        if needs_message {
            plant.eventually("gets the value that it reports", async || plant.messages().await > before).await;
        }
        plant.release(cluster).await;
        plant.is_handed_back(cluster).await;
    }
}

/// The device has reported no earlier value to which it would first return.
async fn an_order_is_undone(case: &Case, cluster: &ProcessCluster) {
    let plant = Plant::new(case, "undone", cluster).await;
    let Steering { command, argument, values: [value, _], .. } = plant.steering;
    let start =
        format!("order start {command} {argument}={value} --device {} --id {} --wait", plant.name.short(), plant.id);
    let started = run(cluster, &start).await;
    plant.obeys(Some(value)).await;
    let order = started.split([' ', '\n', ';']).find(|word| word.starts_with("order-")).expect("it prints the id");
    run(cluster, &format!("order undo {order}")).await;
    plant.is_handed_back(cluster).await;
}

async fn a_service_loses_its_input(case: &Case, cluster: &ProcessCluster) {
    let plant = Plant::steered(case, "input", cluster).await;
    run(cluster, &format!("twin release {} {}", plant.name.short(), plant.steering.property.0)).await;
    plant.step(cluster).await;
    plant.is_handed_back(cluster).await;
}

async fn a_service_leaves_automatic(case: &Case, cluster: &ProcessCluster) {
    let plant = Plant::steered(case, "mode", cluster).await;
    run(cluster, &format!("service set {} advise", plant.service().short())).await;
    // A safe state follows only when the service has not steered for a minute, as when it is retired.
    if cluster.client().kind(plant.steering.kind).await.unwrap().safe_after_s > 0 {
        cluster.client().retire(&plant.service()).await.unwrap();
    }
    plant.is_handed_back(cluster).await;
}

async fn holds_end_while_the_connector_is_dead(case: &Case, cluster: &ProcessCluster) {
    let held = |purpose| Box::pin(Plant::held(case, purpose, cluster));
    let (released, expired, kept, retired) = tokio::join!(held("lost"), held("late"), held("kept"), held("retired"));
    let imported = Box::pin(Plant::imported(case, cluster)).await;
    let [first, second] = kept.steering.values;
    imported.plants.report_as(&imported.id.replace('-', "_")).await;
    // Its first message follows that one.
    let untouched = Plant::new(case, "untouched", cluster).await;
    case.kill_connector().await;
    expired.set(first, Some(1), cluster).await;
    released.release(cluster).await;
    imported.release(cluster).await;
    cluster.client().retire_with_holds(&retired.name).await.unwrap();
    let has_ended = async || expired.twin(cluster).await.is_some_and(|twin| !has_hold(&twin));
    expired.eventually("has no hold in its twin", has_ended).await;

    case.start_connector();
    released.is_handed_back(cluster).await;
    expired.is_handed_back(cluster).await;
    imported.is_handed_back(cluster).await;
    assert_eq!(kept.order().await, Some(first), "{}", kept.id);
    // All that the start has caused arrives before this.
    kept.set(second, None, cluster).await;
    kept.obeys(Some(second)).await;
    assert_eq!(retired.order().await, Some(first), "{} is released because its twin is missing", retired.id);
    assert_eq!(untouched.messages().await, 0, "{} was never steered", untouched.id);
}

/// If the value that another device gets meanwhile equals its report, the cluster delivers it only once. Devices that
/// are out of service return with their kept hold or without an order.
async fn a_hold_ends_while_the_peer_is_away(case: &Case, cluster: &ProcessCluster) {
    let (ended, standing) =
        tokio::join!(Box::pin(Plant::held(case, "away", cluster)), Box::pin(Plant::new(case, "standing", cluster)));
    let value = standing.steering.values[1];
    standing.plants.report(&standing.id, value).await;
    let held = |purpose| Box::pin(Plant::held(case, purpose, cluster));
    let (kept, local, dark) = tokio::join!(held("out-kept"), held("out-local"), held("out-dark"));
    kept.take_out("--keep", cluster).await;
    local.take_out("--hand-back", cluster).await;
    local.is_handed_back(cluster).await;
    case.peer.stop().await;
    dark.set(value, None, cluster).await;
    dark.take_out("--hand-back", cluster).await;
    ended.set(ended.steering.values[1], None, cluster).await;
    ended.release(cluster).await;
    standing.set(value, None, cluster).await;
    case.peer.start().await;
    ended.is_handed_back(cluster).await;
    standing.obeys(Some(value)).await;
    assert_eq!(ended.order().await, None, "{} gets an older order after its release", ended.id);
    dark.is_handed_back(cluster).await;
    assert_eq!(kept.order().await, Some(kept.steering.values[0]), "{}", kept.id);
    assert_eq!(local.order().await, None, "{} is steered while it is out of service", local.id);
}

async fn a_hold_ends_while_the_cluster_is_away(cases: &[Case], cluster: &mut ProcessCluster) {
    let endless = join_all(cases.iter().map(|case| Plant::held(case, "endless", cluster))).await;
    let timed = join_all(cases.iter().map(|case| Plant::new(case, "timed", cluster))).await;
    let hold = async |plant: &Plant<'_>| {
        plant.set(plant.steering.values[0], Some(OUTAGE_HOLD_S), cluster).await;
        plant.obeys(Some(plant.steering.values[0])).await;
    };
    join_all(timed.iter().map(hold)).await;
    cluster.kill_each(&NODES[..2]).await;
    join_all(timed.iter().map(|plant| plant.obeys(None))).await;
    for plant in endless {
        assert_eq!(plant.order().await, Some(plant.steering.values[0]), "{}", plant.id);
    }
}

impl<'a> Plant<'a> {
    /// Returns when it is connected.
    async fn new(case: &'a Case, purpose: &str, cluster: &ProcessCluster) -> Self {
        let plants = case.peer.plants().expect("it steers");
        let id = format!("{}-{purpose}", case.name);
        let name = DeviceName::new(DISTRICT, &plants.name(&id)).unwrap();
        plants.add(&id).await;
        let plant = Self { case, plants, steering: plants.steering(), id, name };
        let is_connected = |twin: Twin| twin.connectivity.is_some_and(|connectivity| connectivity.connected);
        plant.eventually("is connected", async || plant.twin(cluster).await.is_some_and(is_connected)).await;
        plant
    }

    /// One that obeys an operator's hold without an end, of the first value.
    async fn held(case: &'a Case, purpose: &str, cluster: &ProcessCluster) -> Self {
        let plant = Self::new(case, purpose, cluster).await;
        plant.set(plant.steering.values[0], None, cluster).await;
        plant.obeys(Some(plant.steering.values[0])).await;
        plant
    }

    /// As [`Plant::held`], but a person has registered it, without the connector's label.
    async fn imported(case: &'a Case, cluster: &ProcessCluster) -> Self {
        let plants = case.peer.plants().expect("it steers");
        let name = plants.name(&format!("{}-imported", case.name));
        let kind = plants.steering().kind;
        run(cluster, &format!("twin register {DISTRICT}/{name} --kind {kind} --label supplier={}", case.name)).await;
        let plant = Self::held(case, "imported", cluster).await;
        plant.eventually("is bound", async || plant.twin(cluster).await.is_some_and(|it| it.binding.is_some())).await;
        plant
    }

    /// One that obeys a service of its own.
    async fn steered(case: &'a Case, purpose: &str, cluster: &ProcessCluster) -> Self {
        let plant = Self::new(case, purpose, cluster).await;
        let (property, value) = plant.steering.property;
        run(cluster, &format!("twin set {} {property}={value}", plant.name.short())).await;
        plant.step(cluster).await;
        cluster.automate(&plant.service().short()).await;
        plant.step(cluster).await;
        plant.obeys(Some(plant.steering.values[0])).await;
        plant
    }

    fn service(&self) -> DeviceName {
        DeviceName::new(DISTRICT, &format!("{}-service", self.id)).unwrap()
    }

    /// Takes a step of its service, which wants the first value.
    async fn step(&self, cluster: &ProcessCluster) {
        let Steering { kind, attribute, values: [value, _], .. } = self.steering;
        let values = [(attribute.to_owned(), value.into())].into();
        let devices = vec![DeviceValues { device: self.name.to_string(), values, hold_time: None }];
        let step = StepServiceRequest { wishes: devices, ..StepServiceRequest::default() };
        take_step(cluster, self.service().as_str(), &format!("steers_{kind}"), step).await;
    }

    /// As an operator, for `hold_s` or without an end.
    async fn set(&self, value: f64, hold_s: Option<i64>, cluster: &ProcessCluster) {
        let change = setting(self.name.as_str(), [(self.steering.attribute, value.into())]);
        let hold_time = hold_s.map(|seconds| prost_types::Duration { seconds, nanos: 0 });
        self.patch(PatchDesiredRequest { hold_time, ..change }, cluster).await;
    }

    async fn take_out(&self, choice: &str, cluster: &ProcessCluster) {
        run(cluster, &format!("twin take-out {} --note repair --for 1d {choice} all", self.name.short())).await;
    }

    async fn release(&self, cluster: &ProcessCluster) {
        let clear = vec![self.steering.attribute.to_owned()];
        self.patch(PatchDesiredRequest { clear, ..PatchDesiredRequest::default() }, cluster).await;
    }

    async fn patch(&self, change: PatchDesiredRequest, cluster: &ProcessCluster) {
        let request =
            PatchDesiredRequest { name: self.name.to_string(), priority: Priority::Operator.into(), ..change };
        cluster
            .eventually("the twin is changed", async || cluster.client().patch_desired(request.clone()).await.ok())
            .await;
    }

    /// Waits until the twin has neither a hold nor a release that is not confirmed, and the device has no order.
    async fn is_handed_back(&self, cluster: &ProcessCluster) {
        let is_settled = |twin: Twin| !has_hold(&twin) && twin.releases.is_empty();
        self.eventually("has its release confirmed", async || self.twin(cluster).await.is_some_and(is_settled)).await;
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

    async fn twin(&self, cluster: &ProcessCluster) -> Option<Twin> {
        cluster.client().twin(&self.name, Duration::ZERO).await.ok()?.twin
    }

    async fn eventually(&self, what: &str, is_reached: impl AsyncFn() -> bool) {
        self.case.eventually(&format!("{} {what}", self.id), is_reached).await;
    }
}

/// Whether the twin has a desired value other than its safe state.
pub(super) fn has_hold(twin: &Twin) -> bool {
    twin.desired.iter().any(|desired| desired.holder != "safe state")
}

/// Repeats a command until it succeeds, since one of many may time out on a busy machine.
pub(super) async fn run(cluster: &ProcessCluster, command: &str) -> String {
    cluster.succeed(&Vec::from_iter(command.split(' '))).await
}
