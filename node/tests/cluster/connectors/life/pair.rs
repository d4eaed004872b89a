//! The two devices of one life: takes each step as an operator does, and checks their twins and what has reached them.
use std::cell::Cell;
use std::time::Duration;

use futures::future::join_all;
use kvarter_api::TwinSelection;
use kvarter_api::v1::Twin;
use kvarter_conventions::short;
use tokio::time::Instant;

use super::steps::{Control, Expected, Step};
use crate::connectors::case::{Case, DISTRICT};
use crate::connectors::hand_back::has_hold;
use crate::connectors::peer::{CONNECTOR_LOG, read_log};
use crate::connectors::plants::{Plants, Steering};
use crate::connectors::report;
use crate::test_harness::ProcessCluster;

/// The subject moves through these in turn. Each connector has its own, so that a merge moves no other subject.
const OTHER_DISTRICTS: [&str; 3] = ["north", "south", "east"];
/// The pause between the messages of a device that is retired, or has just been registered again.
const MESSAGE_PAUSE: Duration = Duration::from_secs(1);
/// Measured values stay below this, since one of them is a percentage.
const VALUE_END: u8 = 100;

/// A test that fails prints the seed and the steps of each pair.
pub(super) struct Pair<'a> {
    case: &'a Case,
    cluster: &'a ProcessCluster,
    /// `None` if the devices only report.
    plants: Option<&'a dyn Plants>,
    kind: &'static str,
    measured: &'static str,
    seed: u64,
    /// `None` if the source has only one device.
    control: Option<Device>,
    subject: Device,
    expected: Expected,
    /// The steps so far, including the one that is under way.
    steps: Vec<Step>,
    /// How often the subject has moved to one of [`OTHER_DISTRICTS`].
    moves: usize,
    /// The twins as they were before their retirement.
    last_twins: Vec<Twin>,
}

struct Device {
    /// The id at the source, which never changes.
    id: String,
    district: String,
    /// The last part of the twin's present name.
    own_name: String,
    /// What it has measured last. The two devices differ in it, so that a reading at the wrong twin shows.
    value: Cell<u8>,
}

impl Device {
    /// The device under the name that its connector gives it.
    fn at_home(id: String, value: u8, case: &Case) -> Self {
        Self { district: DISTRICT.to_owned(), own_name: case.peer.device_name(&id), id, value: value.into() }
    }

    fn name(&self) -> String {
        format!("{}/{}", self.district, self.own_name)
    }
}

impl<'a> Pair<'a> {
    pub(super) fn new(case: &'a Case, has_plants: bool, seed: u64, cluster: &'a ProcessCluster) -> Self {
        let plants = has_plants.then(|| case.peer.plants().expect("it steers"));
        let steering = plants.map(Plants::steering);
        let device = |role, value| Device::at_home(format!("{}-{seed}-{role}", case.name), value, case);
        let only_device = case.peer.only_device().map(|id| Device::at_home(id.to_owned(), 0, case));
        Self {
            case,
            cluster,
            plants,
            kind: steering.map_or(case.peer.kind(), |steering| steering.kind),
            measured: steering.map_or(case.peer.attribute(), |steering| steering.measured),
            seed,
            control: only_device.is_none().then(|| device("control", VALUE_END / 2)),
            subject: only_device.unwrap_or_else(|| device("subject", 0)),
            expected: Expected::default(),
            steps: Vec::new(),
            moves: 0,
            last_twins: Vec::new(),
        }
    }

    /// Starts the devices, and returns when the connector serves both.
    pub(super) async fn connect(&self) {
        for device in self.both() {
            if let Some(plants) = self.plants {
                plants.add(&device.id).await;
                continue;
            }
            if !self.case.peer.registers_devices() {
                self.cluster.register(&device.name(), self.kind).await;
            }
            self.measure(device).await;
        }
        self.check_twins().await;
    }

    pub(super) async fn take(&mut self, step: Step) {
        let before = self.expected_order();
        self.steps.push(step);
        self.expected.apply(step);
        Box::pin(self.carry_out(step)).await;
        // A charger ends a timed limit by itself, and then gets it again for the kind's `safe_after_s`. So its order
        // is final only when the twin has no hold.
        if step == Step::LetHoldExpire {
            self.check_twins().await;
        }
        if self.expected_order() != before {
            self.wait_for_orders().await;
        }
        if step == Step::Retire {
            join_all(self.both().map(|device| self.check_refusal(device))).await;
        } else {
            self.check_readings().await;
            self.check_twins().await;
        }
        self.check_names(step).await;
        self.check_orders().await;
    }

    async fn carry_out(&mut self, step: Step) {
        match step {
            Step::RestartConnector => self.case.restart_connector().await,
            Step::Retire => self.retire().await,
            Step::RegisterAgain => self.register_again().await,
            Step::Rename => {
                let own_name = format!("{}-step-{}", self.subject.id, self.steps.len());
                self.move_subject(self.subject.district.clone(), own_name).await;
            }
            Step::Move => {
                let district = self.next_district();
                self.move_subject(district, self.subject.own_name.clone()).await;
            }
            Step::Merge => self.merge().await,
            Step::MoveHome => {
                self.move_subject(DISTRICT.to_owned(), self.case.peer.device_name(&self.subject.id)).await;
            }
            _ => self.steer(step).await,
        }
    }

    async fn steer(&self, step: Step) {
        let Steering { attribute, command, argument, service, values, .. } = self.plants.unwrap().steering();
        let value = self.expected.value(values);
        let undo = if self.expected.is_exempt { "" } else { "--undo" };
        let (command, arguments) = match step {
            Step::Hold => ("twin set", format!("{attribute}={value}")),
            Step::HoldForAnHour => ("twin set", format!("{attribute}={value} --for 1h")),
            Step::LetHoldExpire => ("twin set", format!("{attribute}={value} --for 1s")),
            Step::Command => ("command send", format!("{command} {argument}={value} --timeout 80s --watch")),
            Step::Release => ("twin release", attribute.to_owned()),
            Step::TakeOut => ("twin take-out", "--note repair --for 1d --keep all".to_owned()),
            Step::PutBack => ("twin put-back", String::new()),
            Step::ToggleExemption => ("twin exempt", format!("--from {service} {undo}")),
            _ => unreachable!("{step:?} does not steer"),
        };
        for device in self.both() {
            self.run(&format!("{command} {} {arguments}", device.name())).await;
        }
    }

    async fn move_subject(&mut self, district: String, own_name: String) {
        self.run(&format!("twin move {} --to {district}/{own_name} --with-holds --yes", self.subject.name())).await;
        self.subject.district = district;
        self.subject.own_name = own_name;
    }

    /// The subject's district gets a second device, and is merged into another district.
    async fn merge(&mut self) {
        let from = self.subject.district.clone();
        let to = self.next_district();
        let neighbour = format!("neighbour-{}-{}", self.seed, self.steps.len());
        self.cluster.register(&format!("{from}/{neighbour}"), self.kind).await;
        self.run(&format!("twin move --district {from} --to {to} --with-holds --yes")).await;
        self.run(&format!("twin retire {to}/{neighbour} --yes")).await;
        self.subject.district = to;
    }

    fn next_district(&mut self) -> String {
        self.moves += 1;
        format!("{}-{}", self.case.name, OTHER_DISTRICTS[self.moves % OTHER_DISTRICTS.len()])
    }

    async fn retire(&mut self) {
        let mut twins = Vec::new();
        for device in self.both() {
            twins.push(self.cluster.read(&device.name()).await.unwrap());
            self.run(&format!("twin retire {} --yes --with-holds", device.name())).await;
        }
        self.last_twins = twins;
    }

    /// Returns the command that registers a device like `twin`. It has a binding only if the name would not be enough.
    fn registration(&self, device: &Device, twin: &Twin) -> String {
        let command = format!("twin register {} --kind {}", device.name(), self.kind);
        if device.district == DISTRICT && self.case.peer.registers_devices() {
            return command;
        }
        let address = match (twin.value("modbusAddress"), twin.binding.as_ref().unwrap().address.as_str()) {
            (Some(address), _) => format!("modbusAddress={}", address.text().unwrap()),
            (None, "") => format!("--address {}", device.id),
            (None, address) => format!("--address {address}"),
        };
        format!("{command} --connector {} {address}", self.case.twin().short())
    }

    /// The subject gets a new name, since the names of a device that has moved stay reserved.
    async fn register_again(&mut self) {
        self.subject.own_name = format!("{}-again", self.subject.id);
        for (device, twin) in self.both().zip(&self.last_twins) {
            self.run(&self.registration(device, twin)).await;
        }
        // A connector needs a few seconds to notice a registration.
        join_all(self.both().map(|device| {
            let has_reported = async || self.reported(device).await.is_some();
            self.measure_until(device, "is accepted again", has_reported)
        }))
        .await;
    }

    /// A retired device goes on sending. A connector that registers devices must say why it does not register this one.
    async fn check_refusal(&self, device: &Device) {
        let is_refusal = |line: &str| line.contains(&device.id) && line.contains("is the address of a retired device");
        let log = || read_log(&self.case.dir.join(CONNECTOR_LOG));
        let is_refused = async || !self.case.peer.registers_devices() || log().lines().any(is_refusal);
        self.measure_until(device, "is refused", is_refused).await;
    }

    async fn measure(&self, device: &Device) {
        device.value.update(|value| (value + 1) % VALUE_END);
        self.case.peer.send_from(&device.id, device.value.get()).await;
    }

    async fn measure_until(&self, device: &Device, what: &str, holds: impl AsyncFn() -> bool) {
        let next_at = Cell::new(Instant::now());
        let holds = async || {
            if Instant::now() >= next_at.get() {
                self.measure(device).await;
                next_at.set(Instant::now() + MESSAGE_PAUSE);
            }
            holds().await
        };
        self.case.eventually(&format!("{} {what}", device.name()), holds).await;
    }

    async fn reported(&self, device: &Device) -> Option<f64> {
        self.cluster.read(&device.name()).await?.value(self.measured)?.number()
    }

    async fn wait_for_orders(&self) {
        let Some(plants) = self.plants else { return };
        let order = self.expected_order();
        for device in self.both() {
            let obeys = async || plants.order(&device.id).await == order;
            self.case.eventually(&format!("{} obeys {order:?}", device.id), obeys).await;
        }
    }

    async fn check_orders(&self) {
        let Some(plants) = self.plants else { return };
        for device in self.both() {
            let order = plants.order(&device.id).await;
            assert_eq!(order, self.expected_order(), "{} obeys an order that no step has given", device.id);
        }
    }

    /// Each device measures one new value, which must reach its twin. Meanwhile the connector catches up with the step,
    /// and that must not change an order.
    async fn check_readings(&self) {
        join_all(self.both().map(|device| self.measure(device))).await;
        for device in self.both() {
            let value = f64::from(device.value.get());
            let has_reported = async || {
                self.check_orders().await;
                self.reported(device).await == Some(value)
            };
            self.case.eventually(&format!("{} reports {value}", device.name()), has_reported).await;
        }
    }

    /// No device has a second twin, and a retired one has none. Each name of a device contains its id.
    async fn check_names(&self, step: Step) {
        let selection = TwinSelection { kind: Some(self.kind.to_owned()), ..TwinSelection::default() };
        let twins = self.cluster.client().twins(selection).collect().await.unwrap();
        for device in self.both() {
            let names = twins.iter().map(|twin| short(&twin.device.as_ref().unwrap().name));
            let expected = Vec::from_iter((step != Step::Retire).then(|| device.name()));
            assert_eq!(Vec::from_iter(names.filter(|name| name.contains(&device.id))), expected);
        }
    }

    async fn check_twins(&self) {
        for device in self.both() {
            let agrees =
                async || self.cluster.read(&device.name()).await.is_some_and(|twin| self.is_as_expected(&twin));
            let what =
                format!("{} is bound, is connected, awaits no release, and has {:?}", device.name(), self.expected);
            self.case.eventually(&what, agrees).await;
        }
    }

    fn is_as_expected(&self, twin: &Twin) -> bool {
        let Expected { control, is_exempt, .. } = self.expected;
        let connector = self.case.twin();
        let is_steered_as_expected = |plants: &dyn Plants| {
            has_hold(twin) == (control != Control::Local)
                && twin.out_of_service.is_some() == (control == Control::Repair)
                && twin.exempt_from.iter().any(|service| service == plants.steering().service) == is_exempt
        };
        twin.binding.as_ref().is_some_and(|binding| binding.connector == connector.as_str())
            && twin.is_connected()
            && twin.releases.is_empty()
            && self.plants.is_none_or(is_steered_as_expected)
    }

    fn expected_order(&self) -> Option<f64> {
        self.expected.order(self.plants?.steering().values)
    }

    fn both(&self) -> impl Iterator<Item = &Device> {
        self.control.iter().chain([&self.subject])
    }

    /// Runs a command once, so that a refusal fails the test.
    async fn run(&self, command: &str) {
        self.cluster.command(&Vec::from_iter(command.split_whitespace())).await;
    }
}

impl Drop for Pair<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            report(&format!("{} with KVARTER_SEEDS={} has got to {:?}", self.case.name, self.seed, self.steps));
        }
    }
}
