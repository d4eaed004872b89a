//! Puts two equal devices behind each connector. The *control* keeps its name, and the *subject* is renamed and moved out
//! of the connector's role. After each step, each must still report to its one twin. Plants get the same orders, and must
//! obey what the step has asked for. At the end both are retired, and only a person can bring them back.
//!
//! [`steps`] draws a life from a seed, and [`pair`] takes its steps and checks the devices. History and alarms are
//! compared in simulated time, by `node/tests/life`.
//!
//! `KVARTER_SEEDS=A..B` runs the seeds from A up to, but not including, B. A seed fixes the steps, but not their timing.
mod pair;
mod steps;

use std::ops::Range;
use std::path::Path;

use futures::future::join_all;

use self::pair::Pair;
use super::case::{Case, DISTRICT};
use super::peer::Peer;
use super::{OCPP, each, hand_back, reporting_peers};
use crate::test_harness::ProcessCluster;

/// Each life has every kind of step, so a few are enough.
const USUAL_SEEDS: Range<u64> = 0..1;

#[tokio::test(flavor = "multi_thread")]
async fn a_plant_that_is_renamed_and_moved_gets_the_same_orders_as_one_that_stays() {
    let dir = tempfile::tempdir().unwrap();
    Box::pin(live(hand_back::peers(dir.path()).await, true, dir.path())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_device_that_is_renamed_and_moved_gets_its_readings_from_every_source() {
    let dir = tempfile::tempdir().unwrap();
    Box::pin(live(reporting_peers(dir.path()).await, false, dir.path())).await;
}

/// Runs the connectors side by side on one node.
async fn live(peers: Vec<(&'static str, Box<dyn Peer>)>, has_plants: bool, dir: &Path) {
    let cluster = ProcessCluster::single().await;
    for (name, peer) in &peers {
        let steering = has_plants.then(|| peer.plants().unwrap().steering());
        peer.set_up(&cluster).await;
        add_client(name, steering.map_or(peer.kind(), |steering| steering.kind), &cluster, &dir.join(name)).await;
        if let Some(steering) = steering {
            hand_back::put_kinds(steering, &cluster).await;
        }
    }
    let cases = join_all(peers.into_iter().map(|(name, peer)| Case::start(name, peer, &cluster, dir.join(name)))).await;

    // The lives of one connector take turns, since a restart in one would disturb the others.
    each(&cases, async |case| {
        // A source's only device has no second life, since its first one leaves it under another name.
        for seed in seeds().take(if case.peer.only_device().is_some() { 1 } else { usize::MAX }) {
            let mut pair = Pair::new(case, has_plants, seed, &cluster);
            Box::pin(pair.connect()).await;
            for step in steps::draw_life(seed, has_plants) {
                Box::pin(pair.take(step)).await;
            }
        }
    })
    .await;
}

fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("KVARTER_SEEDS") else { return USUAL_SEEDS };
    let number = |text: &str| text.parse::<u64>().expect("KVARTER_SEEDS is a seed, or a range such as 0..20");
    match text.split_once("..") {
        Some((first, end)) => number(first)..number(end),
        None => number(&text)..number(&text) + 1,
    }
}

/// Adds the connector's client, with the roles that `kvarter edge` grants for one district and one kind of device.
async fn add_client(name: &str, kind: &str, cluster: &ProcessCluster, dir: &Path) {
    cluster.command(&["client", "add", name, "--out", dir.join("client.toml").to_str().unwrap()]).await;
    let subject = format!("client:{name}");
    let subject = subject.as_str();
    if OCPP.iter().any(|(ocpp, _)| *ocpp == name) {
        cluster.command(&["role", "grant", "ocpp", subject, "--district", DISTRICT]).await;
        cluster.command(&["role", "grant", "ocpp", subject, "--district", "city", "--kind", "charging_token"]).await;
    }
    // This grant comes last, because a case starts as soon as the node knows it.
    let gateway = [
        "role",
        "grant",
        "gateway",
        subject,
        "--about-people",
        "--district",
        DISTRICT,
        "--kind",
        "connector",
        "--kind",
        kind,
    ];
    cluster.command(&gateway).await;
}
