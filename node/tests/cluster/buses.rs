//! A bus line through two districts: arrivals are predicted at its stops, also after the node that predicts them is killed.
use std::process::Stdio;

use kvarter_cluster::Ports;
use kvarter_conventions::last_part;
use prost_types::Timestamp;
use serde_json::{Value as Json, json};
use tokio::io::AsyncWriteExt as _;
use tokio::process::ChildStdin;

use crate::fleet::{Fleet, kvarter};

const SERVICE: &str = "city/public-transport";
const STOPS: [&str; 4] = ["north/stop-1", "north/stop-2", "south/stop-3", "south/stop-4"];
const DAY_S: i64 = 86_400;

/// The trips that a stop shows.
async fn shown(fleet: &Fleet, stop: &str) -> Vec<Json> {
    let twin: Json = serde_json::from_str(&fleet.command(&["twin", "get", stop, "--json"]).await).unwrap();
    let list: Vec<Json> = serde_json::from_str(twin["desired"]["arrivals"].as_str().unwrap_or("[]")).unwrap();
    list.chunks(4).map(|arrival| arrival[2].clone()).collect()
}

/// Waits until each stop shows the trip, or does not, while the bus reports where it is.
async fn shows(fleet: &Fleet, bus: &mut ChildStdin, place: &[u8], expected: [bool; 4]) {
    for (stop, is_expected) in STOPS.into_iter().zip(expected) {
        let trips = if is_expected { vec![json!("morning")] } else { Vec::new() };
        let look = async || {
            // A service that begins has heard nothing of what was reported before.
            bus.write_all(place).await.unwrap();
            (shown(fleet, stop).await == trips).then_some(())
        };
        fleet.eventually(&format!("{} shows {trips:?}", last_part(stop)), look).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn arrivals_are_predicted_across_districts_when_the_leader_is_killed() {
    let mut fleet = Fleet::start().await;
    fleet.eventually("the kind of timetables", async || fleet.client().kind("timetable").await.ok()).await;
    for stop in STOPS {
        fleet.command(&["twin", "register", stop, "--kind", "bus_stop"]).await;
    }
    let now_s = Ports::system().clock.now().0 / 1_000_000;
    let yesterday = Timestamp { seconds: now_s - DAY_S, nanos: 0 }.to_string();
    let content = [
        format!("stops={}", json!(STOPS)),
        format!("trips={}", json!(["morning", now_s % DAY_S, ""])),
        format!("firstDay={}", &yesterday[..10]),
        "stopSequences=[1,2,3,4]".to_owned(),
        "arrivalTimes=[0,300,600,900]".to_owned(),
        "departureTimes=[0,300,600,900]".to_owned(),
        "operatingDays=111".to_owned(),
        "timezone=UTC".to_owned(),
        "line=4A".to_owned(),
    ];
    fleet.command(&["twin", "register", "north/line-4a", "--kind", "timetable"]).await;
    let set = ["twin", "set", "north/line-4a"].into_iter().chain(content.iter().map(String::as_str));
    fleet.command(&set.collect::<Vec<_>>()).await;

    fleet.command(&["twin", "register", "north/bus-7", "--kind", "bus"]).await;
    let mut bus = kvarter();
    bus.args(["device", "north/bus-7", "--profile"]).arg(fleet.profile()).stdin(Stdio::piped()).stdout(Stdio::null());
    let mut bus = bus.spawn().unwrap();
    let mut bus = bus.stdin.take().unwrap();
    fleet.automate(SERVICE).await;
    let place = b"tripId=morning currentStopSequence=2 currentStatus=IN_TRANSIT_TO\n";
    shows(&fleet, &mut bus, place, [false, true, true, true]).await;

    fleet.kill_leader_of_city_services().await;
    let place = b"tripId=morning currentStopSequence=4 currentStatus=IN_TRANSIT_TO\n";
    shows(&fleet, &mut bus, place, [false, false, false, true]).await;
    let is_told = async || {
        let bus: Json = serde_json::from_str(&fleet.command(&["twin", "get", "north/bus-7", "--json"]).await).ok()?;
        let departures: Vec<Json> = serde_json::from_str(bus["desired"]["departures"].as_str()?).ok()?;
        (departures.len() == 5 && departures[0] == "morning").then_some(())
    };
    fleet.eventually("the bus is told when it may leave each stop", is_told).await;
}
