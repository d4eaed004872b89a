//! Alarms: an operator's rule raises one, and a receiver gets each change once although it and its sender fail.
use std::sync::{Arc, Mutex};

use serde_json::Value as Json;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpListener;
use tokio::process::ChildStdin;
use tokio::task::JoinSet;

use crate::notifications::{answer, notifier};
use crate::test_harness::ProcessCluster;

const BOILER: &str = "name: boiler
description: Heats water.
source: this test
attributes:
  - {number: 1, name: pressure, type: number, unit: bar}
alarms:
  - 'burst high: pressure > 3 hysteresis 0.5'
";

/// `raised burst`, in the order of arrival. The first request is refused.
async fn receive(listener: TcpListener, received: Arc<Mutex<Vec<String>>>) {
    answer(&listener, |_, _| Ok("503 Busy")).await.unwrap();
    let take = |_head: &str, body: &[u8]| {
        let notice: Json = serde_json::from_slice(body).unwrap();
        let changes = notice["news"].as_array().unwrap().iter();
        let words = changes
            .map(|one| format!("{} {}", one["event"].as_str().unwrap(), one["alarm"]["source"].as_str().unwrap()));
        // The machine of the test may have a full disk, which is reported, too.
        received.lock().unwrap().extend(words.filter(|words| words.ends_with("yard/boiler")));
        Ok("200 OK")
    };
    loop {
        answer(&listener, take).await.unwrap();
    }
}

async fn enter_reading(boiler: &mut ChildStdin, reading: &str) {
    boiler.write_all(format!("{reading}\n").as_bytes()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn each_change_of_an_alarm_is_sent_once() {
    let cluster = ProcessCluster::start().await;
    let files = tempfile::tempdir().unwrap();
    cluster.succeed(&["kind", "put", &cluster.file("boiler.yaml", BOILER)]).await;
    cluster.succeed(&["twin", "register", "yard/boiler", "--kind", "boiler"]).await;
    let mut boiler = cluster.device("yard/boiler");
    let mut typed = boiler.stdin.take().unwrap();

    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let config = format!("[[receiver]]\nname = \"room\"\nwebhook = \"http://{}/\"\n", listener.local_addr().unwrap());
    std::fs::write(files.path().join("receivers.toml"), config).unwrap();
    let received = Arc::new(Mutex::new(Vec::new()));
    let mut receiving = JoinSet::new();
    receiving.spawn(receive(listener, Arc::clone(&received)));
    let has_received = async |words: &[&str]| {
        cluster.eventually(&words.join(", "), async || (*received.lock().unwrap() == words).then_some(())).await;
    };

    let mut sender = notifier(&cluster, files.path(), "told");
    enter_reading(&mut typed, "pressure=3.2").await;
    has_received(&["raised yard/boiler"]).await;
    let shown = cluster.command(&["alarm", "acknowledge", "burst-yard-boiler", "--note", "on my way"]).await;
    assert_eq!(shown.trim(), "burst-yard-boiler: acknowledged");
    sender.kill().await.unwrap();

    // Within the hysteresis, and then over, while no notifier runs.
    enter_reading(&mut typed, "pressure=2.8").await;
    enter_reading(&mut typed, "pressure=2.4").await;
    let alarms = async || cluster.command(&["alarm", "list"]).await;
    cluster.eventually("it is over", async || (!alarms().await.contains("burst")).then_some(())).await;
    let mut sender = notifier(&cluster, files.path(), "told");
    has_received(&["raised yard/boiler", "cleared yard/boiler"]).await;
    sender.kill().await.unwrap();
    boiler.kill().await.unwrap();
}

const SUMP: &str = "name: sump
description: Collects water.
source: this test
attributes:
  - {number: 1, name: level, type: number, unit: m}
  - {number: 2, name: levelMax, type: number, unit: m, writable: true}
alarms: ['full low: level > levelMax', 'quiet medium: silent for 1s clear_after 1h']
";

#[tokio::test(flavor = "multi_thread")]
async fn alarms_follow_the_limits_and_rules_that_operators_set() {
    let cluster = ProcessCluster::start().await;
    let has_alarms = async |expected: &[(&str, &str, &str)]| {
        let has_all = async || {
            let listed = cluster.command(&["alarm", "list", "--json"]).await;
            let alarms: Vec<Json> = listed.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
            let is_listed = |(source, severity, description): &(&str, &str, &str)| {
                alarms.iter().any(|it| {
                    it["source"] == *source && it["severity"] == *severity && it["description"] == *description
                })
            };
            expected.iter().all(is_listed).then_some(())
        };
        cluster.eventually(&format!("{expected:?}"), has_all).await;
    };
    cluster.succeed(&["kind", "put", &cluster.file("sump.yaml", SUMP)]).await;
    cluster.succeed(&["twin", "register", "west/never", "--kind", "sump"]).await;
    // Their alarms would have the same name.
    let sumps = ["west/pier-1", "west-pier/1"];
    for sump in sumps {
        cluster.succeed(&["twin", "register", sump, "--kind", "sump"]).await;
        cluster.succeed(&["twin", "set", sump, "levelMax=2"]).await;
        let mut device = cluster.device(sump);
        enter_reading(&mut device.stdin.take().unwrap(), "level=3").await;
        assert!(device.wait().await.unwrap().success());
    }
    has_alarms(&sumps.map(|sump| (sump, "low", "level is 3, which is above the limit of 2"))).await;
    has_alarms(&[("west/never", "medium", "has never reported")]).await;

    let stricter = SUMP.replace("low: level > levelMax", "critical: level > 2.5");
    cluster.succeed(&["kind", "put", &cluster.file("sump.yaml", &stricter)]).await;
    has_alarms(&sumps.map(|sump| (sump, "critical", "level is 3, which is above the limit of 2.5"))).await;
}
