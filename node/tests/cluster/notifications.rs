//! Delivery of alarms: notifiers that share receivers, receivers that fail, and a cluster that is down.
use std::path::Path;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use serde_json::Value as Json;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::process::Child;
use tokio::task::JoinSet;

use crate::fleet::{Fleet, NODES, kvarter, terminate};

/// The receivers `room` and `moved`. The second one redirects until it is repaired.
#[derive(Default)]
pub(crate) struct Webhooks {
    pub(crate) is_repaired: AtomicBool,
    /// The changes that `room` got, such as `raised undelivered`.
    changes: Mutex<Vec<String>>,
    heartbeats: Mutex<usize>,
}

impl Webhooks {
    /// Writes their configuration into `dir`.
    pub(crate) async fn start(dir: &Path, tasks: &mut JoinSet<()>) -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let config = format!(
            "[[receiver]]\nname = 'room'\nwebhook = '{url}/room'
            [[receiver]]\nname = 'moved'\nwebhook = '{url}/moved/s3cret'
            [heartbeat]\nurl = '{url}/heartbeat'"
        );
        std::fs::write(dir.join("receivers.toml"), config).unwrap();
        let webhooks = Arc::new(Self::default());
        let serving = Arc::clone(&webhooks);
        tasks.spawn(async move {
            loop {
                // A notifier may be stopped in the middle of a request.
                drop(serving.answer(&listener).await);
            }
        });
        webhooks
    }

    async fn answer(&self, listener: &TcpListener) -> std::io::Result<()> {
        let mut stream = BufReader::new(listener.accept().await?.0);
        let mut head = String::new();
        while stream.read_line(&mut head).await? > "\r\n".len() {}
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
        stream.read_exact(&mut body).await?;
        let mut status = "200 OK";
        if head.starts_with("POST /room ") {
            let notice: Json = serde_json::from_slice(&body)?;
            let words = |change: &Json| format!("{} {}", change["event"], change["alarm"]["rule"]).replace('"', "");
            self.changes.lock().unwrap().extend(notice["news"].as_array().unwrap().iter().map(words));
        } else if head.starts_with("GET /heartbeat ") {
            *self.heartbeats.lock().unwrap() += 1;
        } else if !self.is_repaired.load(Ordering::Relaxed) {
            status = "301 Moved Permanently\r\nLocation: /login";
        }
        stream
            .write_all(format!("HTTP/1.1 {status}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n").as_bytes())
            .await
    }

    pub(crate) fn count(&self, change: &str) -> usize {
        self.changes.lock().unwrap().iter().filter(|received| *received == change).count()
    }

    pub(crate) async fn wait_for(&self, fleet: &Fleet, change: &str) {
        fleet.eventually(change, async || (self.count(change) > 0).then_some(())).await;
    }
}

pub(crate) fn notifier(fleet: &Fleet, dir: &Path, name: &str) -> Child {
    let mut command = kvarter();
    command.args(["alarm", "notify", "--profile"]).arg(fleet.profile()).arg("--config").arg(dir.join("receivers.toml"));
    let log = std::fs::File::create(dir.join(name).with_extension("log")).unwrap();
    command.arg("--dir").arg(dir.join(name)).stdout(log).spawn().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_delivery_is_an_alarm_and_a_standby_notifier_takes_over() {
    let fleet = Fleet::start().await;
    fleet.eventually("the kind of receivers", async || fleet.client().kind("receiver").await.ok()).await;
    let (dir, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
    let webhooks = Webhooks::start(dir.path(), &mut tasks).await;
    let first = notifier(&fleet, dir.path(), "first");
    fleet.eventually("a heartbeat", async || (*webhooks.heartbeats.lock().unwrap() > 0).then_some(())).await;
    let _second = notifier(&fleet, dir.path(), "second");
    let log = |name: &str| std::fs::read_to_string(dir.path().join(name).with_extension("log")).unwrap();
    fleet.eventually("a standby", async || log("second").contains("room: standing by").then_some(())).await;

    fleet.command(&["twin", "register", "park/bin", "--kind", "waste_container"]).await;
    let mut bin = kvarter();
    bin.args(["device", "park/bin", "--profile"]).arg(fleet.profile()).stdin(Stdio::piped()).stdout(Stdio::null());
    let mut bin = bin.spawn().unwrap();
    bin.stdin.as_mut().unwrap().write_all(b"status=burning\n").await.unwrap();
    webhooks.wait_for(&fleet, "raised undelivered").await;
    let listed = fleet.command(&["alarm", "list"]).await;
    assert!(listed.contains("alarms do not reach moved: ") && listed.contains("/login; "), "{listed}");
    assert!(!(listed + &log("first")).contains("s3cret"));

    assert!(terminate(first).await.success());
    webhooks.is_repaired.store(true, Ordering::Relaxed);
    webhooks.wait_for(&fleet, "cleared undelivered").await;
    let changes = webhooks.changes.lock().unwrap().clone();
    assert_eq!(webhooks.count(&changes[0]), 1, "the fire is reported once: {changes:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_notifier_that_starts_while_the_cluster_is_down_reports_that_and_its_return() {
    let mut fleet = Fleet::start().await;
    for node in NODES {
        fleet.kill(node).await;
    }
    let (dir, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
    let webhooks = Webhooks::start(dir.path(), &mut tasks).await;
    let _notifier = notifier(&fleet, dir.path(), "only");
    webhooks.wait_for(&fleet, "raised cluster_unreachable").await;
    assert_eq!(*webhooks.heartbeats.lock().unwrap(), 0);
    for node in NODES {
        fleet.restart(node);
    }
    webhooks.wait_for(&fleet, "cleared cluster_unreachable").await;
}

#[tokio::test]
async fn a_test_of_the_receivers_names_each_result_and_needs_no_cluster() {
    let (dir, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
    let webhooks = Webhooks::start(dir.path(), &mut tasks).await;
    let mut command = kvarter();
    command.args(["alarm", "notify", "--test", "--config"]).arg(dir.path().join("receivers.toml"));
    let failed = command.output().await.unwrap();
    let printed = String::from_utf8(failed.stdout).unwrap();
    assert!(printed.starts_with("room: delivered\nmoved: not delivered: "), "{printed}");
    assert_eq!((failed.status.code(), webhooks.count("raised notifier_test")), (Some(1), 1));
    webhooks.is_repaired.store(true, Ordering::Relaxed);
    assert!(command.output().await.unwrap().status.success());
}
