//! The current program on the data of released ones: it has every device and reading, and its JSON has all the
//! fields of the last release.
//!
//! Each folder in `node/tests/released` is a release; `node/docs/compatibility.md` explains how to add one.

mod ac5f61d;
mod b6e6a86c;
mod first_backups;
mod hold;
mod killed;
mod moves_and_repairs;
mod schedules_and_trials;
mod town_and_bindings;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use kvarter_api::v1::{Device, Position, SubscribeRequest, fact};
use kvarter_api::{Client, DeviceName, Profile, TwinSelection};
use kvarter_cluster::Ports;
use kvarter_local::{Signal, connected, signal};
use kvarter_records::conversion::timestamp;
use kvarter_testing::eventually;
use prost_types::Timestamp;
use serde_json::Value;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStderr, Command};
use tokio::time::timeout;

use crate::test_harness::{TIMEOUT, kvarter};

/// Commands to run with `--json`.
const COMMANDS: [&str; 17] = [
    "alarm list --all",
    "twin history village-0/luminaire-1 dimmingLevel --since 2026-01-01",
    "cluster status",
    "cluster replicas --hash",
    "cluster drain 1 --undo",
    "twin get village-0/electricity-meter-0",
    "twin set village-0/luminaire-0 dimmingLevel=40",
    "twin release village-0/luminaire-0 dimmingLevel",
    "command send village-0/luminaire-0 set_level level=40 --timeout 80s --watch",
    "command send-all set_level level=40 --kind luminaire --dry-run",
    "kind get luminaire",
    "feed watch --from-beginning --district village-0 --limit 2000",
    "twin register harbour/lamp-9 --kind luminaire",
    "twin retire harbour/lamp-9",
    "service get village-0/lighting",
    "service set village-0/lighting automatic",
    "backup saved",
];

/// The fields of the last release whose removal the changelog announces.
const REMOVED: [&str; 1] = ["dev.kwh_saved: number"];

/// Closed records of these kinds are retired after some days, which may have passed since a release.
const SHORT_LIVED: [&str; 4] = ["alarm", "job", "tour", "work_order"];

fn releases() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

/// `kvarter dev` on a copy of the data of a release.
struct Reopened {
    dir: TempDir,
    /// Before the program was started.
    opened: Timestamp,
    dev: Child,
    /// The program fails if its standard error is closed.
    _errors: Lines<BufReader<ChildStderr>>,
    client: Client,
}

impl Reopened {
    async fn start(release: &Path, options: &[&str]) -> Self {
        Self::start_in(unpacked(&release.join("data.tar.gz")).await, options).await
    }

    /// Starts a new cluster from an archive of backups in `node/tests/released`.
    async fn restore(archive: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        unpack(&releases().join(archive), &dir.path().join("saved")).await;
        let mut restore = kvarter();
        restore.args("restore saved --data .kvarter/dev --nodes 1".split(' ')).current_dir(&dir);
        // The restored history must not be deleted for its age.
        let restored = restore.env("KVARTER_NODE__HISTORY__DAYS", "36500").output().await.unwrap();
        assert!(restored.status.success(), "{restored:?}");
        Self::start_in(dir, &["--idle"]).await
    }

    async fn start_in(dir: TempDir, options: &[&str]) -> Self {
        kvarter_testing::use_ring();
        let profile = dir.path().join(Profile::DEFAULT_FILE);
        let opened = timestamp(Ports::system().clock.now().0);
        let mut dev = kvarter();
        dev.args(["dev", "--nodes", "1"]).args(options).current_dir(dir.path());
        // The release's history files and log entries must not be deleted for their age.
        dev.env("KVARTER_NODE__HISTORY__DAYS", "36500").env("KVARTER_NODE__RETENTION__HOURS", "876000");
        let mut dev = dev.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut errors = BufReader::new(dev.stderr.take().unwrap()).lines();
        let formed = async { while !errors.next_line().await.unwrap().expect("it runs").contains("has formed") {} };
        timeout(TIMEOUT, formed).await.expect("a cluster");
        let config = Profile::load(&profile).unwrap().client_config().unwrap();
        let client = connected(config, TIMEOUT).await.unwrap();
        Self { dir, opened, dev, _errors: errors, client }
    }

    /// The objects that a command prints with `--json`.
    async fn run(&self, command: &str) -> Vec<Value> {
        let run = kvarter().args(command.split(' ')).arg("--json").current_dir(self.dir.path()).output();
        let output = timeout(TIMEOUT, run).await.expect("it ends").unwrap();
        assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
        objects(&output.stdout)
    }

    /// Returns the objects that `kvarter dev` has printed.
    async fn stop(self) -> Vec<Value> {
        self.stop_and_keep().await.0
    }

    /// Also returns the directory, for another start.
    async fn stop_and_keep(self) -> (Vec<Value>, TempDir) {
        signal(self.dev.id().expect("it runs"), Signal::INT).unwrap();
        let output = timeout(TIMEOUT, self.dev.wait_with_output()).await.expect("it ends").unwrap();
        assert!(output.status.success(), "{}", output.status);
        (objects(&output.stdout), self.dir)
    }
}

/// A new directory in which `kvarter dev` finds the data of `archive`.
async fn unpacked(archive: &Path) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    unpack(archive, dir.path().join(Profile::DEFAULT_FILE).parent().unwrap()).await;
    dir
}

async fn unpack(archive: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    assert!(Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(to).status().await.unwrap().success());
}

fn objects(output: &[u8]) -> Vec<Value> {
    std::str::from_utf8(output).unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Seconds and nanoseconds.
fn moment(time: Option<Timestamp>) -> Option<(i64, i32)> {
    time.map(|time| (time.seconds, time.nanos))
}

/// Counts the devices and readings in the feed from before `opened`, and checks that the twins have them.
///
/// A device that was moved counts once for each name.
async fn stored(client: &Client, opened: Timestamp) -> String {
    let ends = client.subscribe(SubscribeRequest::default()).await.unwrap().cursors();
    let cursors = ends.iter().map(|end| Position { shard: end.shard, ..Position::default() }).collect();
    let mut feed = client.subscribe(SubscribeRequest { cursors, ..SubscribeRequest::default() }).await.unwrap();
    let (mut devices, mut readings, mut latest) = (BTreeMap::new(), 0, BTreeMap::new());
    let mut retired = BTreeSet::new();
    let place = |at: &Position| (at.shard, at.index, at.ordinal);
    while feed.cursors().iter().zip(&ends).any(|(at, end)| place(at) < place(end)) {
        let message = timeout(TIMEOUT, feed.next()).await.expect("the feed goes on to its end").unwrap();
        assert_eq!(message.gap, None);
        for fact in message.facts {
            match fact.fact {
                _ if moment(fact.time) > moment(Some(opened)) => {}
                Some(fact::Fact::DeviceRegistered(registered)) => {
                    retired.remove(&fact.device);
                    devices.insert(fact.device, registered.device.unwrap().kind);
                }
                Some(fact::Fact::DeviceRetired(_)) => {
                    retired.insert(fact.device);
                }
                Some(fact::Fact::AttributeReported(reading)) => {
                    readings += 1;
                    let observed = moment(reading.observe_time);
                    let last = latest.entry((fact.device, reading.attribute)).or_insert((observed, None));
                    if last.0 <= observed {
                        *last = (observed, reading.value);
                    }
                }
                _ => {}
            }
        }
    }
    let found = format!("{} devices, {readings} readings", devices.len());
    for twin in client.twins(TwinSelection::default()).collect().await.unwrap() {
        let Device { name, kind, .. } = twin.device.unwrap();
        devices.remove(&name);
        // A move retires the former name. The readings come along, except the derived ones.
        for former in twin.former_names.iter().rev() {
            let attributes = client.kind(&kind).await.unwrap().attributes;
            for attribute in attributes.into_iter().filter(|attribute| !attribute.derived) {
                if let Some(reading) = latest.remove(&(former.name.clone(), attribute.name.clone())) {
                    latest.entry((name.clone(), attribute.name)).or_insert(reading);
                }
            }
        }
        for one in twin.reported {
            let observed = moment(one.observe_time);
            let (time, value) = latest.remove(&(name.clone(), one.attribute)).unwrap_or((None, None));
            let is_kept = time < observed || (time, &value) == (observed, &one.value);
            assert!(is_kept, "{name}: {value:?} became {:?}", one.value);
        }
    }
    devices.retain(|name, kind| !retired.contains(name) && !SHORT_LIVED.contains(&kind.as_str()));
    latest.retain(|(name, _), _| !retired.contains(name));
    assert!(devices.is_empty() && latest.is_empty(), "no twin has {devices:?} {latest:?}");
    found
}

/// A line for each field of `value` and its type: `twin get.device.name: string`.
fn add_fields(path: &str, value: &Value, fields: &mut BTreeSet<String>) {
    let value_type = match value {
        Value::Object(members) => {
            members.iter().for_each(|(name, member)| add_fields(&format!("{path}.{name}"), member, fields));
            "object"
        }
        Value::Array(elements) => {
            elements.iter().for_each(|element| add_fields(&format!("{path}[]"), element, fields));
            "array"
        }
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
    };
    fields.insert(format!("{path}: {value_type}"));
}

fn add_answers(command: &str, objects: &[Value], fields: &mut BTreeSet<String>) {
    let subject = command.splitn(3, ' ').take(2).collect::<Vec<_>>().join(" ");
    objects.iter().for_each(|object| add_fields(&subject, object, fields));
}

/// What the current program finds in the data of `release`, and the fields of its answers.
async fn answers(release: &Path) -> BTreeSet<String> {
    let city = Reopened::start(release, &["--json", "--speed", "10"]).await;
    let mut lines = BTreeSet::from([stored(&city.client, city.opened).await]);
    let lighting = DeviceName::new("village-0", "lighting").unwrap();
    let has_metrics = async || {
        let answer = city.client.twin(&lighting, Duration::ZERO).await;
        answer.is_ok_and(|answer| answer.twin.unwrap().reported.iter().any(|one| one.attribute == "energyUsed"))
    };
    eventually("lighting reports", has_metrics).await;
    // Which alarms there are depends on the date and on timing, and the fields of `alarm list` must not.
    city.run("twin register city/example --kind alarm").await;
    city.run(r#"twin set city/example status=cleared severity=low members=["village-0/luminaire-0"]"#).await;
    city.run("twin set city/example sameCauseAs=city/earlier deviceId=dev_0000000000000001").await;
    // A new destination needs a key or this option, and `COMMANDS` are as the releases ran them.
    city.run("backup saved --unencrypted").await;
    for command in COMMANDS {
        add_answers(command, &city.run(command).await, &mut lines);
    }
    add_answers("dev", &city.stop().await, &mut lines);
    lines
}

#[tokio::test(flavor = "multi_thread")]
async fn released_data_is_found_whole_and_json_keeps_its_fields() {
    let releases = std::fs::read_dir(releases()).unwrap();
    let releases: Vec<_> = releases.map(|release| release.unwrap().path()).collect();
    // A town needs most of a processor. With more at once, their calls could miss their deadlines.
    for release in &releases {
        let today = answers(release).await;
        let file = release.join("answers.txt");
        if !file.exists() {
            std::fs::write(&file, today.iter().map(|line| format!("{line}\n")).collect::<String>()).unwrap();
            panic!("{} was missing and is written now", file.display());
        }
        // A field that was empty may have a value now.
        let is_there = |line: &&str| match line.strip_suffix(": null") {
            Some(field) => today.iter().any(|line| line.rsplit_once(": ").is_some_and(|(path, _)| path == field)),
            None => today.contains(*line),
        };
        let released = std::fs::read_to_string(&file).unwrap();
        let lost: Vec<_> = released.lines().filter(|line| !is_there(line) && !REMOVED.contains(line)).collect();
        assert!(lost.is_empty(), "{}: {lost:#?} are missing; there are {:?}", file.display(), today.first());
    }
}
