//! The conformance test that every connector passes, with real processes.
//!
//! All connectors run side by side on one cluster, each against its [`Peer`]. Numbered messages flow while the cluster,
//! its leader, the connectors and the peers fail in turn. A new connector adds a peer, and a line in [`peers`]. One that
//! steers also passes `hand_back.rs`, and each one passes `life.rs`.
mod bindings;
mod case;
mod chargers;
mod downlinks;
mod fans;
mod folder;
mod hand_back;
mod life;
mod merges;
pub(crate) mod mosquitto;
mod nightly;
mod parking;
mod peer;
mod plants;
mod poster;
pub(crate) mod provider;
mod pumps;
mod scada;
mod school;
mod site;
mod stations;
mod vehicles;
mod vendor;
mod waterworks;

use std::io::{Write as _, stderr};
use std::path::Path;
use std::time::Duration;

use futures::future::{join, join_all};
use kvarter_api::TwinSelection;
use tokio::time::timeout;

use self::case::{Case, Counts};
use self::fans::Fans;
use self::folder::Supplier;
use self::mosquitto::Mosquitto;
use self::peer::Peer;
use self::poster::Poster;
use self::provider::Provider;
use self::pumps::Pumps;
use self::scada::Scada;
use self::stations::Stations;
use self::vehicles::Vehicles;
use self::vendor::Vendor;
use crate::test_harness::{NODES, ProcessCluster};

/// For how long the cluster is seen not to answer. A connector that acknowledges too early needs milliseconds.
const OUTAGE: Duration = Duration::from_secs(1);

const OCPP: [(&str, &str); 2] = [("ocpp-16", "ocpp1.6"), ("ocpp-201", "ocpp2.0.1")];

/// By the names of their connectors.
async fn peers(dir: &Path) -> Vec<(&'static str, Box<dyn Peer>)> {
    let mut peers: Vec<(_, Box<dyn Peer>)> = vec![
        (scada::NAME, Box::new(Scada::start(&dir.join(scada::NAME)).await)),
        (pumps::NAME, Box::new(Pumps::new(&dir.join(pumps::NAME)))),
        (fans::NAME, Box::new(Fans::new(&dir.join(fans::NAME)))),
    ];
    for (name, subprotocol) in OCPP {
        peers.push((name, Box::new(Stations::new(&dir.join(name), subprotocol))));
    }
    peers.extend(reporting_peers(dir).await);
    peers
}

/// Those of [`peers`] whose devices are not plants.
async fn reporting_peers(dir: &Path) -> Vec<(&'static str, Box<dyn Peer>)> {
    vec![
        ("mqtt-5-tls", Box::new(Mosquitto::chirpstack_with_tls(&dir.join("mqtt-5-tls")).await)),
        ("mqtt-311", Box::new(Mosquitto::things_stack(&dir.join("mqtt-311")).await)),
        ("energinet", Box::new(Provider::prices(&dir.join("energinet")).await)),
        ("met-norway", Box::new(Provider::weather(&dir.join("met-norway")).await)),
        (vehicles::NAME, Box::new(Vehicles::new(&dir.join(vehicles::NAME)).await)),
        (folder::NAME, Box::new(Supplier::new(&dir.join(folder::NAME)))),
        (vendor::NAME, Box::new(Vendor::new(&dir.join(vendor::NAME)).await)),
        ("http", Box::new(Poster::json(&dir.join("http")))),
        ("ngsi-ld", Box::new(Poster::ngsi_ld(&dir.join("ngsi-ld")))),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn every_connector_stores_each_acknowledged_message_once_despite_killed_processes() {
    let mut cluster = ProcessCluster::start().await;
    let dir = tempfile::tempdir().unwrap();
    let peers = peers(dir.path()).await;
    for (name, peer) in &peers {
        peer.set_up(&cluster).await;
        case::add_client(name, &cluster, &dir.path().join(name)).await;
    }
    // A connector gives up if its first call takes too long, which it can when all of them start at once.
    let mut cases = Vec::new();
    for (name, peer) in peers {
        cases.push(Case::start(name, peer, &cluster, dir.path().join(name)).await);
    }

    each(&cases, async |case| case.check_first_sight().await).await;
    lose_majority(&mut cluster, &cases).await;
    kill_leader(&mut cluster, &cases).await;
    each(&cases, async |case| {
        case.check_bad_messages().await;
        case.flow_during(case.restart_connector()).await;
        case.flow_during(case.restart_peer()).await;
        downlinks::check(case, &cluster).await;
        // All repeats of earlier messages are in the feed before these.
        case.flow().await;
    })
    .await;

    report("connector      sent  acknowledged  stored  doubled");
    for case in &cases {
        let Counts { sent, acknowledged, stored, doubled } = case.counts();
        report(&format!("{:<12} {sent:>6} {acknowledged:>13} {stored:>7} {doubled:>8}", case.name));
    }
    for case in &cases {
        let sent = case.counts().sent;
        assert_eq!(case.counts(), Counts { sent, acknowledged: sent, stored: sent, doubled: 0 }, "{}", case.name);
    }
    check_sessions(&cluster, &cases).await;
}

/// Each message of a station was a whole transaction of 1 kWh.
async fn check_sessions(cluster: &ProcessCluster, cases: &[Case]) {
    let of_stations = cases.iter().filter(|case| OCPP.iter().any(|(name, _)| *name == case.name));
    let sent: u32 = of_stations.map(|case| case.counts().sent).sum();
    let selection = TwinSelection { kind: Some("charging_session".to_owned()), ..TwinSelection::default() };
    let sessions = cluster.client().twins(selection).collect().await.unwrap();
    let energies: Vec<_> = sessions.iter().map(|session| session.value("energy")?.number()).collect();
    assert_eq!(energies, vec![Some(1.0); sent as usize]);
}

async fn each(cases: &[Case], step: impl AsyncFn(&Case)) {
    join_all(cases.iter().map(async |case| step(case).await)).await;
}

/// The connectors are killed while they hold messages that they cannot commit, so only the sources can save those.
async fn lose_majority(cluster: &mut ProcessCluster, cases: &[Case]) {
    let before = join_all(cases.iter().map(Case::settled)).await;
    let killed = &NODES[..2];
    cluster.kill_each(killed).await;
    let outage = async {
        each(cases, async |case| case.holds_messages().await).await;
        let read = timeout(OUTAGE, cluster.client().twin(&cases[0].twin(), Duration::ZERO)).await;
        assert!(!matches!(read, Ok(Ok(_))), "the cluster still answers");
        for (case, before) in cases.iter().zip(before) {
            assert_eq!(case.confirmed(), before, "{} acknowledges without a commit", case.name);
            case.kill_connector().await;
        }
        cluster.bring_back(killed).await;
        cases.iter().for_each(Case::start_connector);
    };
    join(each(cases, async |case| case.flow().await), outage).await;
}

async fn kill_leader(cluster: &mut ProcessCluster, cases: &[Case]) {
    let leader = cluster.leader_of(case::DISTRICT).await;
    // The last case is among the fastest, so the others are still sending.
    let (last, others) = cases.split_last().unwrap();
    join(each(others, async |case| case.flow().await), last.flow_during(cluster.kill(leader))).await;
    cluster.bring_back(&[leader]).await;
}

/// Past the test harness, which hides what passing tests print.
pub(crate) fn report(line: &str) {
    writeln!(stderr(), "{line}").expect("standard error is open");
}
