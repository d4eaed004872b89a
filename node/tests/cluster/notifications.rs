//! Delivery of alarms: notifiers that share receivers, receivers that fail, and a cluster that is down.
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use kvarter_api::v1::{AlarmSelection, ErrorReason, Rota, RouteAlarmRequest, RoutingReason};
use serde_json::Value as Json;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::process::Child;
use tokio::task::JoinSet;

use crate::test_harness::{NODES, ProcessCluster, kvarter, terminate};

/// The receivers `room` and `moved`. The second one redirects until it is repaired.
#[derive(Default)]
pub(crate) struct Webhooks {
    pub(crate) is_repaired: AtomicBool,
    /// The changes that `room` got, such as `raised undelivered`.
    changes: Mutex<Vec<String>>,
    /// The texts that `moved` got.
    texts: Mutex<String>,
    heartbeats: Mutex<usize>,
}

impl Webhooks {
    /// Writes their configuration into `dir`.
    pub(crate) async fn start(dir: &Path, tasks: &mut JoinSet<()>) -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let config = format!(
            "[[receiver]]\nname = 'room'\nwebhook = '{url}/room'
            [[receiver]]\nname = 'moved'\nlanguage = 'da'\nwebhook = '{url}/moved/s3cret'
            [heartbeat]\nurl = '{url}/heartbeat'"
        );
        std::fs::write(dir.join("receivers.toml"), config).unwrap();
        let webhooks = Arc::new(Self::default());
        let serving = Arc::clone(&webhooks);
        tasks.spawn(async move {
            loop {
                // A notifier may be stopped in the middle of a request.
                drop(answer(&listener, |head, body| serving.take(head, body)).await);
            }
        });
        webhooks
    }

    fn take(&self, head: &str, body: &[u8]) -> io::Result<&'static str> {
        if head.starts_with("POST /room ") {
            let notice: Json = serde_json::from_slice(body)?;
            let words = |change: &Json| format!("{} {}", change["event"], change["alarm"]["rule"]).replace('"', "");
            self.changes.lock().unwrap().extend(notice["news"].as_array().unwrap().iter().map(words));
        } else if head.starts_with("GET /heartbeat ") {
            *self.heartbeats.lock().unwrap() += 1;
        } else if !self.is_repaired.load(Ordering::Relaxed) {
            return Ok("301 Moved Permanently\r\nLocation: /login");
        } else {
            *self.texts.lock().unwrap() += serde_json::from_slice::<Json>(body)?["text"].as_str().unwrap();
        }
        Ok("200 OK")
    }

    pub(crate) fn count(&self, change: &str) -> usize {
        self.changes.lock().unwrap().iter().filter(|received| *received == change).count()
    }

    pub(crate) async fn wait_for(&self, cluster: &ProcessCluster, change: &str) {
        cluster.eventually(change, async || (self.count(change) > 0).then_some(())).await;
    }
}

/// Answers the next request with the status that `take` returns for its head and body.
pub(crate) async fn answer(
    listener: &TcpListener,
    take: impl FnOnce(&str, &[u8]) -> io::Result<&'static str>,
) -> io::Result<()> {
    let mut stream = BufReader::new(listener.accept().await?.0);
    let mut head = String::new();
    while stream.read_line(&mut head).await? > "\r\n".len() {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    stream.read_exact(&mut body).await?;
    let answer = format!("HTTP/1.1 {}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", take(&head, &body)?);
    stream.write_all(answer.as_bytes()).await
}

pub(crate) fn notifier(cluster: &ProcessCluster, dir: &Path, name: &str) -> Child {
    let mut command = kvarter();
    command
        .args(["alarm", "notify", "--profile"])
        .arg(cluster.profile())
        .arg("--config")
        .arg(dir.join("receivers.toml"));
    let log = std::fs::File::create(dir.join(name).with_extension("log")).unwrap();
    command.arg("--dir").arg(dir.join(name)).stdout(log).spawn().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_delivery_is_an_alarm_and_a_standby_notifier_takes_over() {
    let cluster = ProcessCluster::start().await;
    let (dir, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
    let webhooks = Webhooks::start(dir.path(), &mut tasks).await;
    let first = notifier(&cluster, dir.path(), "first");
    cluster.eventually("a heartbeat", async || (*webhooks.heartbeats.lock().unwrap() > 0).then_some(())).await;
    let _second = notifier(&cluster, dir.path(), "second");
    let log = |name: &str| std::fs::read_to_string(dir.path().join(name).with_extension("log")).unwrap();
    cluster.eventually("a standby", async || log("second").contains("room: standing by").then_some(())).await;

    cluster.command(&["twin", "register", "park/bin", "--kind", "waste_container", "--title", "Ved søen"]).await;
    let mut bin = cluster.device("park/bin");
    bin.stdin.as_mut().unwrap().write_all(b"status=burning\n").await.unwrap();
    webhooks.wait_for(&cluster, "raised undelivered").await;
    let listed = cluster.command(&["alarm", "list"]).await;
    assert!(listed.contains("alarms do not reach moved: ") && listed.contains("/login; "), "{listed}");
    assert!(!(listed + &log("first")).contains("s3cret"));

    assert!(terminate(first).await.success());
    webhooks.is_repaired.store(true, Ordering::Relaxed);
    webhooks.wait_for(&cluster, "cleared undelivered").await;
    let changes = webhooks.changes.lock().unwrap().clone();
    assert_eq!(webhooks.count(&changes[0]), 1, "the fire is reported once: {changes:?}");
    let texts = webhooks.texts.lock().unwrap().clone();
    assert!(texts.contains("– Ved søen\n") && texts.contains(" kl. ") && !texts.contains("UTC"), "{texts}");
    assert!(texts.contains("\n  http://") && texts.contains("/alarms/burning-park-bin\n"), "{texts}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_notifier_that_starts_while_the_cluster_is_down_reports_that_and_its_return() {
    let mut cluster = ProcessCluster::start().await;
    cluster.kill_each(&NODES).await;
    let (dir, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
    let webhooks = Webhooks::start(dir.path(), &mut tasks).await;
    let _notifier = notifier(&cluster, dir.path(), "only");
    webhooks.wait_for(&cluster, "raised cluster_unreachable").await;
    assert_eq!(*webhooks.heartbeats.lock().unwrap(), 0);
    for node in NODES {
        cluster.restart(node);
    }
    webhooks.wait_for(&cluster, "cleared cluster_unreachable").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_receiver_gets_no_alarm_until_a_swap_puts_it_on_duty() {
    let cluster = ProcessCluster::single().await;
    let (dir, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
    let webhooks = Webhooks::start(dir.path(), &mut tasks).await;
    webhooks.is_repaired.store(true, Ordering::Relaxed);
    let config = dir.path().join("receivers.toml");
    let selecting =
        std::fs::read_to_string(&config).unwrap().replace("language", "districts = ['park', 'prak']\nlanguage");
    std::fs::write(config, selecting).unwrap();
    let first = notifier(&cluster, dir.path(), "only");
    cluster.eventually("a heartbeat", async || (*webhooks.heartbeats.lock().unwrap() > 0).then_some(())).await;
    assert!(terminate(first).await.success());
    cluster.command(&["rota", "put", "water", "room", "moved"]).await;
    cluster.command(&["rota", "swap", "water", "jan..dec", "--to", "moved"]).await;
    let _restarted = notifier(&cluster, dir.path(), "only");

    cluster.register("park/bin", "waste_container").await;
    let mut bin = cluster.device("park/bin");
    bin.stdin.as_mut().unwrap().write_all(b"status=burning\n").await.unwrap();
    cluster.eventually("the alarm", async || webhooks.texts.lock().unwrap().contains("burning").then_some(())).await;
    let outdated = cluster.client().rotas(1).await.unwrap().rotas.remove(0).rota.unwrap();
    assert_eq!(webhooks.count("raised burning"), 0);

    cluster.command(&["rota", "swap", "water", "jan..dec", "--to", "room"]).await;
    webhooks.wait_for(&cluster, "raised burning").await;
    let refused = cluster.client().put_rota(outdated).await.unwrap_err();
    assert_eq!(refused.reason(), Some(ErrorReason::VersionConflict));

    webhooks.wait_for(&cluster, "raised unknown_selection").await;
    Box::pin(check_who_is_told(&cluster)).await;
}

/// `room` is on duty in the rota `water`, and `moved`, which selects the district `park`, is its backup.
async fn check_who_is_told(cluster: &ProcessCluster) {
    let client = cluster.client();
    let stored = async || client.rotas(1).await.unwrap().rotas.remove(0).rota.unwrap();
    for mistyped in [
        AlarmSelection { districts: vec!["prak".to_owned()], ..AlarmSelection::default() },
        AlarmSelection { labels: [("owner".to_owned(), "prot".to_owned())].into(), ..AlarmSelection::default() },
    ] {
        let refused = client.put_rota(Rota { selection: Some(mistyped), ..stored().await }).await.unwrap_err();
        assert_eq!(refused.reason(), Some(ErrorReason::Invalid));
    }
    cluster.command(&["rota", "put", "water", "room", "moved", "--system", "waste"]).await;
    client.put_rota(Rota { selection: None, ..stored().await }).await.unwrap();
    assert_eq!(stored().await.selection.unwrap().systems, ["waste"], "a released client must not remove it");

    let told = cluster.command(&["alarm", "who", "burning-park-bin"]).await;
    assert!(told.contains("critical in waste") && told.contains("selected, in the rota water"), "{told}");
    let ask = async |name: &str| {
        let request = RouteAlarmRequest { name: name.to_owned(), ..RouteAlarmRequest::default() };
        let answer = client.route_alarm(request).await.unwrap();
        let now_s = answer.time.unwrap().seconds;
        let routed = answer.receivers.iter().map(|it| (it.reason(), it.time.unwrap().seconds - now_s));
        routed.collect::<Vec<_>>()
    };
    assert_eq!(ask("park/bin").await, [(RoutingReason::Selected, 0), (RoutingReason::Selected, 900)]);
    cluster.register("park/pump", "pump").await;
    assert_eq!(ask("park/pump").await, [(RoutingReason::Fallback, 0); 2]);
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
