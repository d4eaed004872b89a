//! An incident on real nodes, from readings to messages, while the node that runs its playbook is killed.
use std::sync::atomic::Ordering;

use kvarter_api::{DeviceName, Gateway};
use kvarter_kit::time::system_time;
use tokio::task::JoinSet;

use crate::notifications::{Webhooks, notifier};
use crate::test_harness::ProcessCluster;

const PLAYBOOK: &str = "name: fires
title: Fires
signs: [{alarm: burning, needed: 1}]
steps:
  - {title: Tell the room, notify: {to: room, text: Bins are burning.}}
  - {title: Tell another, notify: {to: moved, text: Not for the room.}}
  - {title: Put them out, work: Put out the bins.}
  - {title: Light, set: {kind: luminaire, values: {dimmingLevel: 93}}}
  - {title: Clean up, wait: true, work: Replace the bins.}
";

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_node_repeats_and_loses_no_step_of_a_playbook() {
    let mut cluster = ProcessCluster::start().await;
    let (dir, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
    cluster.command(&["incident", "playbook", "apply", &cluster.file("fires.yaml", PLAYBOOK)]).await;
    let webhooks = Webhooks::start(dir.path(), &mut tasks).await;
    webhooks.is_repaired.store(true, Ordering::Relaxed);
    let _notifier = notifier(&cluster, dir.path(), "only");
    cluster.command(&["twin", "register", "park/lamp", "--kind", "luminaire"]).await;
    cluster.command(&["twin", "register", "park/bin", "--kind", "waste_container"]).await;
    cluster.automate("city/operations").await;
    let (gateway, _deliveries) = Gateway::open(cluster.client()).await.unwrap();
    let bin = DeviceName::new("park", "bin").unwrap();
    gateway.add_one(&bin).await.unwrap();
    let now = system_time(kvarter_simulator::wall_clock());
    gateway.report(&bin, now, vec![("status".to_owned(), "burning".into())]).await.unwrap().await.unwrap();
    webhooks.wait_for(&cluster, "raised playbook-message").await;
    assert!(!is_lit(&cluster).await.unwrap(), "the lamp waits for a person");

    for step in ["4", "5"] {
        cluster.command(&["incident", "approve", "1", step]).await;
    }
    cluster.kill_node_of_service("city/operations").await;
    cluster.eventually("the lamp's value", async || is_lit(&cluster).await?.then_some(())).await;
    assert_eq!(webhooks.count("raised burning"), 0, "the incident stands for its alarm");
    cluster.command(&["incident", "close", "1"]).await;
    cluster.eventually("the end of the value", async || (!is_lit(&cluster).await?).then_some(())).await;
    webhooks.wait_for(&cluster, "raised burning").await;

    assert_eq!(["raised open-incident", "raised playbook-message"].map(|change| webhooks.count(change)), [1, 1]);
    let incident = cluster.json(&["incident", "get", "1", "--json"]).await;
    let count =
        |event: &str| incident["log"].as_array().unwrap().iter().filter(|entry| entry["event"] == event).count();
    assert_eq!(["opened", "step_done", "closed"].map(count), [1, 5, 1], "{incident:#}");
    assert!(count("resumed") > 0, "{incident:#}");
    let orders = cluster.command(&["twin", "list", "--kind", "work_order", "--json"]).await;
    assert_eq!(orders.lines().count(), 2, "{orders}");

    let opened = cluster.command(&["incident", "open", "fires", "--district", "park"]).await;
    let (name, _) = opened.split_once(':').unwrap();
    let (_, number_in_title) = name.rsplit_once('-').unwrap();
    assert!(cluster.command(&["incident", "get", number_in_title, "--json"]).await.contains(name));
}

/// Whether the playbook holds the lamp; `None` while its shard does not answer.
async fn is_lit(cluster: &ProcessCluster) -> Option<bool> {
    Some(cluster.read("park/lamp").await?.desired.iter().any(|desired| desired.value == Some(93.0.into())))
}
