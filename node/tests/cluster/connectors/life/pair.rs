//! The two plants of one life: takes each step as an operator does, and checks what has reached the plants.
use kvarter_api::v1::Twin;

use super::steps::{Control, Expected, Step};
use crate::connectors::case::{Case, DISTRICT};
use crate::connectors::hand_back::has_hold;
use crate::connectors::plants::{Plants, Steering};
use crate::connectors::report;
use crate::test_harness::ProcessCluster;

/// The subject moves through these in turn. Each connector has its own, so that a merge moves no other subject.
const OTHER_DISTRICTS: [&str; 3] = ["north", "south", "east"];

/// A test that fails prints the seed and the steps of each pair.
pub(super) struct Pair<'a> {
    case: &'a Case,
    cluster: &'a ProcessCluster,
    plants: &'a dyn Plants,
    steering: Steering,
    seed: u64,
    control: Plant,
    subject: Plant,
    expected: Expected,
    /// The steps so far, including the one that is under way.
    steps: Vec<Step>,
    /// How often the subject has moved to one of [`OTHER_DISTRICTS`].
    moves: usize,
}

struct Plant {
    /// The id at the source, which never changes.
    id: String,
    district: String,
    /// The last part of the twin's present name.
    device: String,
}

impl Plant {
    /// The plant under the name that its connector gives it.
    fn at_home(id: String, plants: &dyn Plants) -> Self {
        Self { district: DISTRICT.to_owned(), device: plants.name(&id), id }
    }

    fn name(&self) -> String {
        format!("{}/{}", self.district, self.device)
    }
}

impl<'a> Pair<'a> {
    pub(super) fn new(case: &'a Case, seed: u64, cluster: &'a ProcessCluster) -> Self {
        let plants = case.peer.plants().expect("it steers");
        Self {
            case,
            cluster,
            plants,
            steering: plants.steering(),
            seed,
            control: Plant::at_home(format!("{}-{seed}-control", case.name), plants),
            subject: Plant::at_home(format!("{}-{seed}-subject", case.name), plants),
            expected: Expected::default(),
            steps: Vec::new(),
            moves: 0,
        }
    }

    /// Starts the plants, and returns when the connector serves both.
    pub(super) async fn connect(&self) {
        for plant in self.both() {
            self.plants.add(&plant.id).await;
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
        if step != Step::Retire {
            self.check_readings().await;
            self.check_twins().await;
        }
        self.check_orders().await;
    }

    async fn carry_out(&mut self, step: Step) {
        let Steering { attribute, command, argument, service, values, .. } = self.steering;
        let value = self.expected.value(values);
        match step {
            Step::Hold => self.run_for_both("twin set", &format!("{attribute}={value}")).await,
            Step::HoldForAnHour => self.run_for_both("twin set", &format!("{attribute}={value} --for 1h")).await,
            Step::LetHoldExpire => self.run_for_both("twin set", &format!("{attribute}={value} --for 1s")).await,
            Step::Command => {
                self.run_for_both("command send", &format!("{command} {argument}={value} --timeout 80s --watch")).await;
            }
            Step::Release => self.run_for_both("twin release", attribute).await,
            Step::TakeOut => self.run_for_both("twin take-out", "--note repair --for 1d --keep all").await,
            Step::PutBack => self.run_for_both("twin put-back", "").await,
            Step::ToggleExemption => {
                let undo = if self.expected.is_exempt { "" } else { "--undo" };
                self.run_for_both("twin exempt", &format!("--from {service} {undo}")).await;
            }
            Step::RestartConnector => self.case.restart_connector().await,
            Step::Retire => self.run_for_both("twin retire", "--yes --with-holds").await,
            Step::Rename => {
                let device = format!("{}-step-{}", self.subject.id, self.steps.len());
                self.move_subject(self.subject.district.clone(), device).await;
            }
            Step::Move => {
                let district = self.next_district();
                self.move_subject(district, self.subject.device.clone()).await;
            }
            Step::Merge => self.merge().await,
            Step::MoveHome => self.move_subject(DISTRICT.to_owned(), self.plants.name(&self.subject.id)).await,
        }
    }

    async fn move_subject(&mut self, district: String, device: String) {
        self.run(&format!("twin move {} --to {district}/{device} --with-holds --yes", self.subject.name())).await;
        self.subject.district = district;
        self.subject.device = device;
    }

    /// The subject's district gets a second device, and is merged into another district.
    async fn merge(&mut self) {
        let from = self.subject.district.clone();
        let to = self.next_district();
        let neighbour = format!("neighbour-{}-{}", self.seed, self.steps.len());
        self.cluster.register(&format!("{from}/{neighbour}"), self.steering.kind).await;
        self.run(&format!("twin move --district {from} --to {to} --with-holds --yes")).await;
        self.run(&format!("twin retire {to}/{neighbour} --yes")).await;
        self.subject.district = to;
    }

    fn next_district(&mut self) -> String {
        self.moves += 1;
        format!("{}-{}", self.case.name, OTHER_DISTRICTS[self.moves % OTHER_DISTRICTS.len()])
    }

    async fn wait_for_orders(&self) {
        let order = self.expected_order();
        for plant in self.both() {
            let obeys = async || self.plants.order(&plant.id).await == order;
            self.case.eventually(&format!("{} obeys {order:?}", plant.id), obeys).await;
        }
    }

    async fn check_orders(&self) {
        for plant in self.both() {
            let order = self.plants.order(&plant.id).await;
            assert_eq!(order, self.expected_order(), "{} obeys an order that no step has given", plant.id);
        }
    }

    /// Both plants measure a new value, which must reach their twins. Meanwhile the connector catches up with the step,
    /// and that must not change an order.
    async fn check_readings(&self) {
        let value = u8::try_from(self.steps.len()).unwrap();
        for plant in self.both() {
            self.plants.measure(&plant.id, value).await;
        }
        let has_value = |twin: &Twin| {
            let measured = twin.value(self.steering.measured).and_then(|measured| measured.number());
            measured == Some(f64::from(value))
        };
        for plant in self.both() {
            let has_reported = async || {
                self.check_orders().await;
                self.cluster.read(&plant.name()).await.as_ref().is_some_and(has_value)
            };
            self.case.eventually(&format!("{} reports {value}", plant.name()), has_reported).await;
        }
    }

    async fn check_twins(&self) {
        for plant in self.both() {
            let agrees = async || self.cluster.read(&plant.name()).await.is_some_and(|twin| self.is_as_expected(&twin));
            let what =
                format!("{} is bound, is connected, awaits no release, and has {:?}", plant.name(), self.expected);
            self.case.eventually(&what, agrees).await;
        }
    }

    fn is_as_expected(&self, twin: &Twin) -> bool {
        let Expected { control, is_exempt, .. } = self.expected;
        let connector = self.case.twin();
        twin.binding.as_ref().is_some_and(|binding| binding.connector == connector.as_str())
            && twin.connectivity.as_ref().is_some_and(|connectivity| connectivity.connected)
            && twin.releases.is_empty()
            && has_hold(twin) == (control != Control::Local)
            && twin.out_of_service.is_some() == (control == Control::Repair)
            && twin.exempt_from.iter().any(|service| service == self.steering.service) == is_exempt
    }

    fn expected_order(&self) -> Option<f64> {
        self.expected.order(self.steering.values)
    }

    fn both(&self) -> [&Plant; 2] {
        [&self.control, &self.subject]
    }

    async fn run_for_both(&self, command: &str, arguments: &str) {
        for plant in self.both() {
            self.run(&format!("{command} {} {arguments}", plant.name())).await;
        }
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
