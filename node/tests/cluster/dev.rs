//! The development cluster, as a new user starts, stops and restarts it.
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::Duration;

use kvarter_local::{LocalCluster, Signal, signal};
use kvarter_testing::eventually;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use crate::test_harness::kvarter;

/// Far longer than a run takes.
const RUN_MAX: Duration = Duration::from_secs(180);

fn dev(data: &Path, arguments: &[&str]) -> Command {
    let mut command = kvarter();
    command.args(["dev", "--json", "--data"]).arg(data).args(arguments);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Waits for a run to end successfully, and returns the JSON object on the last line of its output.
async fn summary(run: impl Future<Output = std::io::Result<Output>>) -> Value {
    let output = timeout(RUN_MAX, run).await.expect("it ends").unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{}: {stderr}", output.status);
    let stdout = String::from_utf8(output.stdout).unwrap();
    let summary = stdout.lines().last().and_then(|line| serde_json::from_str(line).ok());
    let summary: Value = summary.unwrap_or_else(|| panic!("no summary: {stdout}{stderr}"));
    let outcomes = ["readings_stored", "readings_late", "readings_duplicate", "readings_rejected"];
    assert_eq!(outcomes.map(|key| number(&summary, key)).iter().sum::<u64>(), number(&summary, "readings_sent"));
    summary
}

fn number(summary: &Value, key: &str) -> u64 {
    summary[key].as_u64().unwrap_or_else(|| panic!("{key} of {summary}"))
}

/// A cluster with a running simulation of a town.
struct Playing {
    process: Child,
    /// The nodes' addresses.
    addresses: Vec<SocketAddr>,
    profile: PathBuf,
}

impl Playing {
    async fn start(data: &Path) -> Self {
        let process = dev(data, &["--speed", "10"]).spawn().unwrap();
        // Written once the simulation has begun.
        let clock = data.join("clock.json");
        eventually("the town has a clock", async || clock.exists()).await;
        let cluster = LocalCluster::open(&data.join("fleet.json")).unwrap();
        let nodes = cluster.nodes().unwrap();
        let addresses = nodes.iter().flat_map(|node| [&node.api_address, &node.admin_address]);
        let addresses: Vec<SocketAddr> = addresses.map(|address| address.parse().unwrap()).collect();
        assert_eq!(addresses.len(), 6);
        Self { process, addresses, profile: cluster.client_profile() }
    }

    /// The energy in kWh that lighting reports as used in a district.
    async fn used(&self) -> Option<f64> {
        let mut command = kvarter();
        command.args(["service", "list", "village-0", "--json", "--profile"]).arg(&self.profile);
        let output = command.output().await.unwrap();
        let services = String::from_utf8(output.stdout).unwrap();
        services.lines().find_map(|service| {
            let service: Value = serde_json::from_str(service).unwrap();
            service["reported"]["energyUsed"]["value"].as_f64()
        })
    }

    fn signal(&self, name: Signal) {
        signal(self.process.id().expect("it runs"), name).unwrap();
    }

    async fn is_gone(addresses: &[SocketAddr]) -> bool {
        for address in addresses {
            if TcpStream::connect(address).await.is_ok() {
                return false;
            }
        }
        true
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dev_town_resumes_after_a_stop() {
    let dir = tempfile::tempdir().unwrap();
    let playing = Playing::start(dir.path()).await;
    // The town begins in the rush hour, when lamps need full light and save nothing.
    eventually("lighting has counted", async || playing.used().await.is_some_and(|used| used > 0.0)).await;
    playing.signal(Signal::INT);
    let first = summary(playing.process.wait_with_output()).await;
    assert_eq!(["nodes", "shards", "shards_with_leader"].map(|key| number(&first, key)), [3, 3, 3]);
    assert!(number(&first, "readings_stored") > 1_000, "{first}");
    assert_eq!(["readings_rejected", "errors"].map(|key| number(&first, key)), [0, 0], "{first}");
    for value in [&first["ack_p50_ms"], &first["ack_p99_ms"]] {
        assert!(value.as_f64().is_some_and(|value| value > 0.0), "{first}");
    }

    let second = summary(dev(dir.path(), &["--for", "3s"]).output()).await;
    assert_eq!(number(&second, "devices"), number(&first, "devices"));
    // Readings of the exact moment at which the town stopped are repeated.
    assert!(number(&second, "readings_duplicate") * 10 < number(&second, "readings_stored"), "{second}");
    let saved = |summary: &Value| summary["services"]["lighting"].as_f64();
    assert!(saved(&first).is_some() && saved(&second) >= saved(&first), "{first} {second}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_town_has_a_past_and_current_values() {
    let dir = tempfile::tempdir().unwrap();
    let mut process = dev(dir.path(), &["--nodes", "1", "--past", "1h"]).spawn().unwrap();
    let mut errors = BufReader::new(process.stderr.take().unwrap()).lines();
    let linked = async { while !errors.next_line().await.unwrap().expect("it runs").contains("://") {} };
    timeout(RUN_MAX, linked).await.expect("a link");
    let run = async |line: &str| {
        let mut command = kvarter();
        command.args(line.split(' ')).arg("--profile").arg(dir.path().join("client.toml"));
        let output = command.output().await.unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    let twin =
        async |name: &str| serde_json::from_str::<Value>(&run(&format!("twin get {name} --json")).await).unwrap();

    let days = run("twin history village-0/waste-container-1 fillingLevel --since 21d --by day --csv").await;
    assert!(days.lines().skip(1).filter(|day| !day.contains(",,")).count() >= 21, "{days}");
    // The link does not wait for every service.
    let reported = async |name, attribute: &str| twin(name).await["reported"][attribute]["value"].clone();
    eventually("leaks has learnt", async || reported("village-0/leaks", "daysToLearn").await == 0).await;
    eventually("lighting counts money", async || reported("village-0/lighting", "gainMoney").await.is_number()).await;
    eventually("promises were kept", async || run("service list").await.contains("% of its promises")).await;
    assert_eq!(twin("village-0/district").await["device"]["title"], "Midtbyen");
    let is_current = async || {
        let twins = run("twin list village-0 --json").await;
        twins.contains(r#""GOOD""#) && !twins.contains(r#""STALE""#)
    };
    eventually("no value is stale", is_current).await;
    let alarms = run("alarm list").await;
    assert!(!alarms.contains("reports nothing"), "{alarms}");

    signal(process.id().expect("it runs"), Signal::INT).unwrap();
    let summary = summary(process.wait_with_output()).await;
    assert_eq!(["readings_rejected", "errors"].map(|key| number(&summary, key)), [0, 0], "{summary}");
}

#[tokio::test(flavor = "multi_thread")]
async fn ctrl_c_stops_a_running_town_cleanly() {
    let dir = tempfile::tempdir().unwrap();
    let playing = Playing::start(dir.path()).await;
    playing.signal(Signal::INT);
    let Playing { process, addresses, .. } = playing;
    let summary = summary(process.wait_with_output()).await;
    assert_eq!(number(&summary, "errors"), 0, "{summary}");
    assert!(Playing::is_gone(&addresses).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_node_stays_stopped_and_the_next_run_does_not_wait_for_it() {
    let dir = tempfile::tempdir().unwrap();
    let console = dir.path().join("console.log");
    let data = dir.path().join("dev");
    let count = |text: &str| std::fs::read_to_string(&console).unwrap().matches(text).count();
    for is_first_run in [true, false] {
        let mut command = kvarter();
        command.args(["dev", "--idle", "--nodes", "4", "--data"]).arg(&data);
        let mut process = command.stderr(std::fs::File::create(&console).unwrap()).spawn().unwrap();
        eventually("the cluster has formed", async || count("the cluster has formed") == 1).await;
        if is_first_run {
            let mut remove = kvarter();
            remove.args(["cluster", "node", "remove", "4", "--profile"]).arg(data.join("client.toml"));
            let output = remove.output().await.unwrap();
            assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        }
        eventually("the removal is reported", async || count("node-4 was removed") > 0).await;
        signal(process.id().expect("it runs"), Signal::INT).unwrap();
        assert!(timeout(RUN_MAX, process.wait()).await.expect("it ends").unwrap().success());
        assert_eq!(["node-4 started", "node-4 was removed", "starts again"].map(count), [1, 1, 0]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_do_not_outlive_the_program_that_started_them() {
    let dir = tempfile::tempdir().unwrap();
    let mut playing = Playing::start(dir.path()).await;
    assert!(!Playing::is_gone(&playing.addresses).await);
    playing.signal(Signal::KILL);
    playing.process.wait().await.unwrap();
    eventually("the nodes are gone", async || Playing::is_gone(&playing.addresses).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_misspelt_setting_is_named_before_a_node_starts() {
    let dir = tempfile::tempdir().unwrap();
    let run = dev(dir.path(), &[]).env("KVARTER_NODE__HISTORY__BYTE", "100000000").output();
    let output = timeout(RUN_MAX, run).await.expect("it ends").unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && stderr.contains("did you mean `bytes`?"), "{stderr}");
    assert!(!dir.path().join("node1.log").exists());
}
