//! Trucks and vans of a simulated town cross districts and shards. In the middle of their tours, the nodes that plan them
//! are killed in turn.
use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_conventions::district_of_short;
use kvarter_simulator::{
    CityOptions, FaultProfile, PlayOptions, Player, SimulatedKind, Speed, Steps, WatchedPart, World,
};

use crate::test_harness::{ProcessCluster, TIMEOUT};

const KINDS: [SimulatedKind; 3] =
    [SimulatedKind::FleetVehicle, SimulatedKind::WasteContainer, SimulatedKind::RoadSegment];

/// The bins or the jobs that vehicles have yet to visit.
fn ahead(town: &World, of_trucks: bool) -> BTreeSet<String> {
    let stops = town.vehicles().iter().filter(|it| it.is_truck == of_trucks).flat_map(|vehicle| &vehicle.ahead);
    stops.map(|stop| stop.subject.clone()).filter(|subject| !subject.is_empty()).collect()
}

/// Waits until the vans have all jobs, and the service `waste` knows what its trucks have left.
async fn agree(cluster: &ProcessCluster, play: &mut Steps) {
    let check = async || {
        play.quiet(Duration::from_millis(50)).await.unwrap();
        let (town, waste) = (play.world(), cluster.twin("city/waste").await);
        let metric = |name: &str| waste["reported"][name]["value"].clone();
        let has_bins = metric("planning") == false && metric("plannedBins") == ahead(town, true).len();
        let has_jobs = ahead(town, false) == town.jobs().iter().map(|job| job.name.clone()).collect();
        (has_bins && has_jobs).then_some(())
    };
    cluster.eventually("services and vehicles agree", check).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_stop_is_lost_or_served_twice_when_the_leader_is_killed() {
    let mut cluster = ProcessCluster::start().await;
    let at = |time: &str| format!("2025-03-03T{time}:00+01:00").parse().unwrap();
    let start = at("06:00");
    let part =
        WatchedPart { name: "a".to_owned(), kinds: &KINDS, districts: 4, watched_from: start, watched_to: start };
    let town =
        World::part(&CityOptions { fault_profile: FaultProfile::default(), ..CityOptions::default() }, &part, start);
    // The service would take a bin off its tour that a fixed round has emptied.
    let town = town.without_fixed_rounds();
    let options = PlayOptions { speed: Speed::Max, gateways: 1, drain_timeout: TIMEOUT };
    let mut play = Box::pin(Player::prepare(cluster.client(), town, options)).await.unwrap().in_steps();
    play.go_on(at("07:30")).await.unwrap();
    for service in ["city/waste", "city/fleet"] {
        cluster.automate(service).await;
        cluster.command(&["twin", "set", service, "period=0.5"]).await;
    }
    let has_tours = async || {
        play.quiet(Duration::from_millis(50)).await.unwrap();
        ahead(play.world(), true).pop_first()
    };
    cluster.eventually("the trucks have tours", has_tours).await;
    agree(&cluster, &mut play).await;
    let (bins, jobs) = (ahead(play.world(), true), ahead(play.world(), false));
    assert!(bins.iter().map(|bin| district_of_short(bin)).collect::<BTreeSet<_>>().len() > 2, "{bins:?}");

    play.go_on(at("07:42")).await.unwrap();
    assert!((1..bins.len()).contains(&ahead(play.world(), true).len()));
    assert!(play.world().jobs().iter().any(|job| job.carrier.is_some()));
    let killed = cluster.kill_node_of_service("city/waste").await;
    // The two services may run on different nodes, and only one of three may be down.
    cluster.bring_back(&[killed]).await;
    cluster.kill_node_of_service("city/fleet").await;
    for time in ["07:43", "08:00", "08:30", "09:00", "10:00"] {
        play.go_on(at(time)).await.unwrap();
        agree(&cluster, &mut play).await;
    }
    assert_eq!((play.world().fleet_metrics().emptyings as usize, ahead(play.world(), true).len()), (bins.len(), 0));
    for job in jobs {
        let delivered = async || Some(cluster.twin(&job).await).filter(|job| job["desired"]["status"] == "delivered");
        assert_eq!(cluster.eventually("the job is delivered", delivered).await["desired"]["pickUps"], 1);
    }
}
