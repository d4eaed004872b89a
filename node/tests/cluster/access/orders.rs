//! Orders on one cluster: their authors' rights, halt and undo, and the death of the node that carries them out.
use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::{
    CommandAcknowledgement, CommandOutcome, DesiredValue, ErrorReason, HaltCause, ListOrdersRequest, Order, OrderPlan,
    OrderState, Priority, StartOrderRequest,
};
use kvarter_api::{ApiError, Client, DeviceName, GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream};
use kvarter_conventions::last_part;
use kvarter_simulator::open_attached;
use serde_json::Value as Json;
use tokio::time::timeout;

use super::{Program, device, name, register, run, run_failing};
use crate::lamps::level;
use crate::test_harness::{ProcessCluster, TIMEOUT};

/// The last one has no gateway.
const LAMPS: [&str; 7] = ["quay/a", "quay/b", "quay/c", "quay/d", "park/a", "park/b", "quay/offline"];

/// The lamps' gateway, which acknowledges only when the test says so.
struct Lamps {
    stream: GatewayStream,
    events: GatewayEvents,
    /// The ids of the commands that each lamp has executed.
    executed: BTreeMap<u32, Vec<String>>,
}

impl Lamps {
    async fn connect(client: &Client) -> Self {
        register(client, LAMPS.map(|lamp| device(lamp, "luminaire", "a"))).await;
        let names = LAMPS.map(|lamp| name(lamp).to_string());
        let (stream, events, _) = open_attached(client, GatewayOptions::default(), &names[..6]).await.unwrap();
        Self { stream, events, executed: BTreeMap::new() }
    }

    /// Waits for a command that is new to its lamp. Repeated deliveries are acknowledged again.
    async fn receive(&mut self) -> (u32, String) {
        loop {
            let event = timeout(TIMEOUT, self.events.next()).await.expect("a command").unwrap();
            let GatewayEvent::Command(command) = event else { continue };
            let executed = self.executed.entry(command.alias).or_default();
            if !executed.contains(&command.id) {
                executed.push(command.id.clone());
                return (command.alias, command.id);
            }
            self.acknowledge((command.alias, command.id)).await;
        }
    }

    async fn acknowledge(&self, (alias, id): (u32, String)) {
        let outcome = CommandOutcome::Succeeded.into();
        self.stream.acknowledge(CommandAcknowledgement { alias, id, outcome, detail: String::new() }).await.unwrap();
    }

    async fn obey(&mut self, commands: usize) {
        for _ in 0..commands {
            let command = self.receive().await;
            self.acknowledge(command).await;
        }
    }

    /// Acknowledges repeated deliveries until `event`. A new command fails the test.
    async fn until<T>(&mut self, event: impl Future<Output = T>) -> T {
        tokio::select! {
            command = self.receive() => panic!("a further command: {command:?}"),
            outcome = event => outcome,
        }
    }
}

/// Dims the named lamps, or all, one at a time.
fn dimming(id: &str, lamps: &[&str]) -> StartOrderRequest {
    let plan = OrderPlan {
        kind: "luminaire".to_owned(),
        parent: if lamps.is_empty() { "districts/-".to_owned() } else { String::new() },
        devices: lamps.iter().map(|lamp| name(lamp).into()).collect(),
        action: "set_level".to_owned(),
        arguments: level(30.0),
        timeout: Some(Duration::from_secs(600).try_into().unwrap()),
        priority: Priority::Operator.into(),
        wave_size: 1,
        ..OrderPlan::default()
    };
    StartOrderRequest { plan: Some(plan), request_id: id.to_owned() }
}

fn name_of(order: &Order) -> DeviceName {
    order.name.parse().unwrap()
}

async fn ended(cluster: &ProcessCluster, order: &Order) -> Order {
    let read = async || cluster.client().order(&name_of(order)).await.ok().filter(Order::has_ended);
    cluster.eventually("the order ends", read).await
}

async fn held(cluster: &ProcessCluster, lamp: &str) -> Option<DesiredValue> {
    cluster.read(lamp).await.unwrap().desired.into_iter().find(|value| value.priority() == Priority::Operator)
}

fn reason<T: std::fmt::Debug>(answer: Result<T, ApiError>) -> ErrorReason {
    answer.unwrap_err().reason().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn orders_act_as_their_author_are_halted_and_undone_and_outlive_their_node() {
    let mut cluster = ProcessCluster::start().await;
    let mut lamps = Lamps::connect(cluster.client()).await;
    let quay = Program::add(&cluster, "quay", &["operator --district quay", "reader"]).await.client;
    let park = Program::add(&cluster, "park", &["operator --district park"]).await.client;

    halt_and_undo(&cluster, &mut lamps, &quay, &park).await;
    end_of_rights(&cluster, &mut lamps, &quay, &park).await;
    death_of_the_node(&mut cluster, &mut lamps).await;
}

async fn halt_and_undo(cluster: &ProcessCluster, lamps: &mut Lamps, quay: &Client, park: &Client) {
    assert_eq!(reason(quay.start_order(dimming("wide", &[])).await), ErrorReason::Forbidden);
    assert_eq!(reason(park.start_order(dimming("foreign", &["quay/a"])).await), ErrorReason::NotFound);
    run(cluster, "twin set quay/a dimmingLevel=93 --for 3h").await;
    let before = held(cluster, "quay/a").await.unwrap();

    let request = dimming("street", &["quay/a", "quay/b", "quay/c", "quay/offline", "quay/d"]);
    let order = quay.start_order(request.clone()).await.unwrap();
    assert_eq!(quay.start_order(request).await.unwrap().name, order.name);
    assert_eq!(reason(quay.start_order(dimming("street", &["quay/a"])).await), ErrorReason::Invalid);
    lamps.obey(3).await;
    let offline = name("quay/offline");
    let is_waiting = async || quay.twin(&offline, Duration::ZERO).await.ok()?.twin?.open_commands.pop();
    lamps.until(cluster.eventually("the fourth wave", is_waiting)).await;
    assert_eq!(held(cluster, "quay/a").await.unwrap().caller, "client:quay");

    assert_eq!(park.order_page(ListOrdersRequest::default()).await.unwrap().orders, []);
    assert_eq!(reason(park.twin(&name_of(&order), Duration::ZERO).await), ErrorReason::NotFound);
    assert_eq!(reason(park.halt_order(&name_of(&order)).await), ErrorReason::NotFound);
    let id = last_part(&order.name);
    assert!(run_failing(cluster, &format!("twin set city/{id} status=halted")).await.contains("only the cluster"));

    let halted = run(cluster, &format!("order halt {id} --wait")).await;
    assert!(halted.contains("3 succeeded, 0 failed, 0 expired, 1 cancelled"), "{halted}");
    run(cluster, "twin set quay/c dimmingLevel=55").await;
    let changed = held(cluster, "quay/c").await;
    let undone: Json = serde_json::from_str(&run(cluster, &format!("order undo {id} --wait --json")).await).unwrap();
    assert_eq!((&undone["state"], &undone["restored"]), (&"UNDONE".into(), &2.into()));
    assert_eq!(held(cluster, "quay/a").await, Some(before));
    assert_eq!(held(cluster, "quay/b").await, None);
    assert_eq!(held(cluster, "quay/c").await, changed);
    assert!(!lamps.executed.contains_key(&3));

    let is_audited = async || {
        let entries = run(cluster, "audit --who client:quay --json").await;
        entries.lines().any(|line| line.contains("StartOrder") && line.contains("quay/devices/b")).then_some(())
    };
    cluster.eventually("the audit log names the author and the lamp", is_audited).await;
}

async fn end_of_rights(cluster: &ProcessCluster, lamps: &mut Lamps, quay: &Client, park: &Client) {
    let order = park.start_order(dimming("park", &[])).await.unwrap();
    let first = lamps.receive().await;
    assert!(!quay.order(&name_of(&order)).await.unwrap().steerable);
    assert_eq!(reason(quay.undo_order(&name_of(&order)).await), ErrorReason::Forbidden);
    // The role ends at once, but the open command can still become a hold.
    let unsettled = run_failing(cluster, "role revoke operator client:park --holds take-over").await;
    assert!(unsettled.contains("access is revoked") && unsettled.contains("already been delivered"), "{unsettled}");
    lamps.acknowledge(first).await;
    let order = lamps.until(ended(cluster, &order)).await;
    assert_eq!((order.halt_cause(), order.totals.unwrap().devices), (HaltCause::Refused, 1));
}

async fn death_of_the_node(cluster: &mut ProcessCluster, lamps: &mut Lamps) {
    run(cluster, "twin retire quay/offline --with-holds").await;
    let order = cluster.client().start_order(dimming("all", &[])).await.unwrap();
    lamps.obey(2).await;
    let open = lamps.receive().await;
    let leader = cluster.leader_of("city").await;
    cluster.kill(leader).await;
    lamps.acknowledge(open).await;
    lamps.obey(3).await;
    let order = lamps.until(ended(cluster, &order)).await;
    let totals = order.totals.unwrap();
    assert_eq!((order.state(), totals.devices, totals.succeeded), (OrderState::Completed, 6, 6));
    for lamp in &LAMPS[..6] {
        assert_eq!(held(cluster, lamp).await.unwrap().holder, format!("command {}", last_part(&order.name)));
    }
    let listed = run(cluster, "order list --limit 2").await;
    assert!(listed.lines().nth(1).unwrap().contains("6 of 6") && listed.contains("older orders"), "{listed}");
}
