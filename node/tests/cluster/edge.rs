//! `kvarter edge` with real parts, a real broker and a real cluster. Here is what the scenarios share.
mod database;
mod moves;
mod pilot;
mod publishing;
mod webhooks;

use std::path::PathBuf;

use kvarter_local::{Signal, signal, start_logged};
use serde_json::{Value as Json, json};
use tempfile::TempDir;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use crate::connectors::mosquitto::Mosquitto;
use crate::test_harness::{ProcessCluster, TIMEOUT, kvarter};

const FILE: &str = "edge.toml";

/// A cluster, a broker, and the directory of an `edge.toml`.
struct Town {
    cluster: ProcessCluster,
    broker: Mosquitto,
    dir: TempDir,
}

/// A process of `kvarter edge`. A test that fails prints its log.
struct Server {
    process: Child,
    log: PathBuf,
}

impl Town {
    async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let broker = Mosquitto::plain_pumps(&dir.path().join("broker")).await;
        Self { cluster: ProcessCluster::start().await, broker, dir }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// The table of a source whose devices publish to `NAME/DEVICE`.
    fn mqtt_source(&self, name: &str, kind: &str) -> String {
        format!(
            "[connect.{name}]\nsource = 'mqtt'\nbroker = '{}'\nclient_id = '{name}'\ntopic = '{name}/{{device}}'\n\
            kind = '{kind}'\ndistrict = 'street'",
            self.broker.url
        )
    }

    /// Writes the file with these tables after `[cluster]`, and returns the number of its last line.
    fn write(&self, tables: &[&str]) -> usize {
        let endpoints = json!(self.cluster.config().endpoints);
        let ca = json!(self.cluster.certificates().join("ca.pem"));
        let text = format!("[cluster]\nendpoints = {endpoints}\nca = {ca}\n\n{}\n", tables.join("\n\n"));
        std::fs::write(self.path(FILE), &text).unwrap();
        text.lines().count()
    }

    fn command(&self, words: &str) -> Command {
        let mut command = kvarter();
        // These would replace the file's cluster with the developer's own.
        command.env_remove("KVARTER_EDGE_ENDPOINT").env_remove("KVARTER_EDGE_CA");
        command.args(words.split_whitespace()).current_dir(self.dir.path());
        command
    }

    /// Runs a command that takes the file, with the admin's profile at hand. Returns its exit code and its output.
    async fn json(&self, words: &str) -> (i32, Json) {
        let mut command = self.command(&format!("{words} --config {FILE} --json"));
        let running = command.env("KVARTER_PROFILE", self.cluster.profile()).output();
        let output = timeout(TIMEOUT, running).await.expect("it ends").unwrap();
        let json = serde_json::from_slice(&output.stdout);
        let json = json.unwrap_or_else(|_| panic!("{words}: {}", String::from_utf8_lossy(&output.stderr)));
        (output.status.code().unwrap(), json)
    }

    async fn enrol(&self, options: &str) -> Json {
        let (code, json) = self.json(&format!("edge enrol {options}")).await;
        assert_eq!(code, 0, "{json}");
        json
    }

    fn start_server(&self, name: &str) -> Server {
        let log = self.path(&format!("{name}.log"));
        let mut command = self.command(&format!("edge --config {FILE} --server {name} --state-dir {name}"));
        Server { process: start_logged(&mut command, &log).unwrap(), log }
    }

    /// The parts in `cluster status`, ordered by name; `None` if it could not read them.
    async fn parts(&self) -> Option<Vec<Json>> {
        let output = self.cluster.program(&["cluster", "status", "--json"]).output().await.unwrap();
        serde_json::from_slice::<Json>(&output.stdout).ok()?["parts"].as_array().cloned()
    }

    async fn wait_until(&self, what: &str, is_reached: impl Fn() -> bool) {
        self.cluster.eventually(what, async || is_reached().then_some(())).await;
    }

    /// Publishes once, as soon as the broker keeps messages for the source.
    async fn publish(&self, source: &str, device: &str, values: &Json) {
        let subscribed = format!("Sending SUBACK to {source}\n");
        self.wait_until(&subscribed, || self.broker.logged(&subscribed) > 0).await;
        assert!(self.broker.publish(&format!("{source}/{device}"), &values.to_string()).await);
    }
}

impl Server {
    fn log(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(&self.log).unwrap_or_default()).into_owned()
    }

    fn signal(&self, number: Signal) {
        signal(self.process.id().expect("it was not waited for"), number).unwrap();
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if std::thread::panicking() {
            crate::connectors::report(&format!("--- {}\n{}", self.log.display(), self.log()));
        }
    }
}
