//! After a merge of two districts whose connectors have the same name, each order still reaches one device.
use std::path::{Path, PathBuf};

use kvarter_local::start_logged;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::case::DISTRICT;
use super::hand_back::run;
use super::mosquitto::Mosquitto;
use super::peer::{CONNECTOR_LOG, Peer as _, read_log};
use super::plants::Plants as _;
use super::pumps::Pumps;
use crate::test_harness::{ProcessCluster, TIMEOUT, terminate};

/// A district's broker and connector.
struct Source<'a> {
    district: &'static str,
    options: &'static [&'static str],
    broker: Mosquitto,
    log: PathBuf,
    connector: Option<Child>,
    cluster: &'a ProcessCluster,
}

#[tokio::test(flavor = "multi_thread")]
async fn a_moved_device_has_one_sender_until_a_person_binds_it_to_another() {
    let cluster = ProcessCluster::single().await;
    let dir = tempfile::tempdir().unwrap();
    let mut north = Source::new("north", dir.path(), &cluster).await;
    let mut quay = Source::new("quay", dir.path(), &cluster).await;
    north.serves("both", "north/both", 10.0).await;
    north.serves("only", "north/only", 10.0).await;
    quay.serves("both", "quay/both", 11.0).await;
    run(&cluster, "twin register north/spare --kind pump").await;
    run(&cluster, "twin move --district north --to quay --prefix north- --with-holds --yes").await;

    quay.refuses("only", "quay/only is bound to `north/mqtt-json-pump`").await;
    quay.serves("spare", "quay/spare", 20.0).await;
    north.refuses("spare", "quay/spare is bound to `quay/mqtt-json-pump`").await;

    north.stop().await;
    north.fails_in("quay", "keep `--district north`").await;
    quay.restart().await;
    quay.refuses("north-both", "quay/north-both is bound to `north/mqtt-json-pump`").await;
    north.start().await;
    north.steers("only", "quay/only", 30.0).await;
    north.steers("both", "quay/north-both", 31.0).await;
    quay.steers("spare", "quay/spare", 32.0).await;
    assert_eq!(quay.broker.order("both").await, Some(11.0));
    assert_eq!(quay.broker.messages("only").await, 0);
    assert_eq!(north.broker.messages("spare").await, 0);

    run(&cluster, "twin bind quay/only --connector quay/mqtt-json-pump").await;
    quay.eventually("it continues the hold", async || quay.broker.order("only").await == Some(30.0)).await;
    quay.serves("only", "quay/only", 40.0).await;
    north.refuses("only", "quay/only is bound to `quay/mqtt-json-pump`").await;
    assert_eq!(north.broker.order("only").await, Some(30.0));

    north.stop().await;
    run(&cluster, "twin retire quay/north-mqtt-json-pump --yes").await;
    north.fails_in("quay", "runs with another source").await;
    quay.stop().await;
    north.fails_in("quay", "waits for a connector with this name").await;
    quay.start().await;
    north.fails_in("north", "twin retire north/mqtt-json-pump --free-name").await;
    run(&cluster, "twin retire north/mqtt-json-pump --free-name").await;
    north.start().await;
    north.steers("both", "quay/north-both", 50.0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connector_of_all_districts_does_not_take_the_devices_of_a_running_one_with_its_name() {
    let cluster = ProcessCluster::single().await;
    let dir = tempfile::tempdir().unwrap();
    let quay = Source::new("quay", dir.path(), &cluster).await;
    quay.serves("pump", "quay/pump", 10.0).await;
    let mut city = Source::new("centre", dir.path(), &cluster).await;
    city.options = &["--topic", "town/{district}/{device}"];
    city.restart().await;
    assert!(read_log(&city.log).contains("has this connector's name"));
    run(&cluster, "command send quay/pump set_speed speed=20").await;
    quay.eventually("it gets the command", async || quay.broker.order("pump").await == Some(20.0)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hold_reaches_a_moved_device_that_first_reports_under_another_spelling() {
    let cluster = ProcessCluster::single().await;
    let dir = tempfile::tempdir().unwrap();
    run(&cluster, "twin register north/pump --kind pump --label connector=mqtt-json-pump").await;
    run(&cluster, "twin move north/pump --to quay --yes").await;
    run(&cluster, "twin set quay/pump speed=10").await;
    assert!(run(&cluster, "twin list quay --kind pump").await.contains("speed=10 (desired)"));
    let mut quay = Source::new("quay", dir.path(), &cluster).await;
    quay.restart().await;
    quay.serves("Pump", "quay/pump", 20.0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_moved_plant_keeps_its_connector_when_a_restore_loses_its_binding() {
    let mut cluster = ProcessCluster::single().await;
    let dir = tempfile::tempdir().unwrap();
    let backup = dir.path().join("backup").display().to_string();
    let pumps = Pumps::new(&dir.path().join("pumps"));
    pumps.set_up(&cluster).await;
    pumps.add("pump").await;
    run(&cluster, &format!("twin move {DISTRICT}/pump --to north/pump --yes")).await;
    run(&cluster, &format!("backup {backup} --unencrypted")).await;
    let mut command = cluster.program(&["connect"]);
    command.args(pumps.arguments()).args(["--district", "north"]);
    let _connector = start_logged(&mut command, &dir.path().join(CONNECTOR_LOG)).unwrap();
    let steers = async |cluster: &ProcessCluster, speed: f64| {
        cluster.eventually("it is bound", async || cluster.read("north/pump").await?.binding).await;
        run(cluster, &format!("twin set north/pump speed={speed}")).await;
        cluster.eventually("it obeys", async || (pumps.order("pump").await == Some(speed)).then_some(())).await;
    };
    steers(&cluster, 40.0).await;

    cluster.restore_in_place(&backup).await;
    steers(&cluster, 80.0).await;
}

impl<'a> Source<'a> {
    async fn new(district: &'static str, dir: &Path, cluster: &'a ProcessCluster) -> Self {
        let dir = dir.join(district);
        let broker = Mosquitto::plain_pumps(&dir).await;
        let mut source =
            Self { district, options: &[], broker, log: dir.join(CONNECTOR_LOG), connector: None, cluster };
        source.start().await;
        source
    }

    fn command(&self, district: &str) -> Command {
        let mut command = self.cluster.program(&["connect"]);
        command.args(self.broker.arguments()).args(["--district", district]).args(self.options);
        command
    }

    async fn start(&mut self) {
        let connections = || self.broker.logged("Sending CONNACK to connector");
        let before = connections();
        let connector = start_logged(&mut self.command(self.district), &self.log).unwrap();
        self.eventually("it is ready", async || connections() > before && self.broker.is_ready()).await;
        self.connector = Some(connector);
    }

    async fn fails_in(&self, district: &str, reason: &str) {
        let output = timeout(TIMEOUT, self.command(district).output()).await.expect("it ends").unwrap();
        assert!(String::from_utf8_lossy(&output.stderr).contains(reason), "{output:?}");
    }

    async fn stop(&mut self) {
        assert!(terminate(self.connector.take().unwrap()).await.success());
    }

    async fn restart(&mut self) {
        self.stop().await;
        self.start().await;
    }

    async fn serves(&self, id: &str, twin: &str, speed: f64) {
        self.broker.add(id).await;
        let has_reported = async || self.cluster.read(twin).await.is_some_and(|twin| twin.value("flow").is_some());
        self.eventually("the device reports", has_reported).await;
        self.steers(id, twin, speed).await;
    }

    async fn steers(&self, id: &str, twin: &str, speed: f64) {
        run(self.cluster, &format!("twin set {twin} speed={speed}")).await;
        self.eventually(&format!("{id} gets {speed}"), async || self.broker.order(id).await == Some(speed)).await;
    }

    async fn refuses(&self, id: &str, reason: &str) {
        self.broker.add(id).await;
        self.eventually(reason, async || read_log(&self.log).contains(reason)).await;
    }

    async fn eventually(&self, what: &str, holds: impl AsyncFn() -> bool) {
        let what = std::fmt::from_fn(|f| write!(f, "{}: {what}\n{}", self.district, read_log(&self.log)));
        kvarter_testing::eventually(what, async || holds().await.then_some(())).await;
    }
}
