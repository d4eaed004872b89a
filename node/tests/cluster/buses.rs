//! A bus line through two districts: arrivals are predicted at its stops, also after the node that predicts them is killed.
//! Imports of timetables do what their dry runs say.

use kvarter_api::TwinSelection;
use kvarter_cluster::Ports;
use kvarter_conventions::last_part;
use kvarter_conventions::time::DAY_S;
use prost_types::Timestamp;
use serde_json::{Value as Json, json};
use tokio::io::AsyncWriteExt as _;
use tokio::process::ChildStdin;

use crate::test_harness::{ProcessCluster, set};

const SERVICE: &str = "city/public-transport";
const STOPS: [&str; 4] = ["north/stop-1", "north/stop-2", "south/stop-3", "south/stop-4"];

/// The trips that a stop shows.
async fn shown(cluster: &ProcessCluster, stop: &str) -> Vec<Json> {
    let twin = cluster.twin(stop).await;
    let list: Vec<Json> = serde_json::from_str(twin["desired"]["arrivals"].as_str().unwrap_or("[]")).unwrap();
    list.chunks(4).map(|arrival| arrival[2].clone()).collect()
}

/// Waits until each stop shows the trip, or does not, while the bus reports where it is.
async fn shows(cluster: &ProcessCluster, bus: &mut ChildStdin, place: &[u8], expected: [bool; 4]) {
    for (stop, is_expected) in STOPS.into_iter().zip(expected) {
        let trips = if is_expected { vec![json!("morning")] } else { Vec::new() };
        let check = async || {
            // A service that begins has received nothing of what was reported before.
            bus.write_all(place).await.unwrap();
            (shown(cluster, stop).await == trips).then_some(())
        };
        cluster.eventually(&format!("{} shows {trips:?}", last_part(stop)), check).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn arrivals_are_predicted_across_districts_when_the_leader_is_killed() {
    let mut cluster = ProcessCluster::start().await;
    for stop in STOPS {
        cluster.command(&["twin", "register", stop, "--kind", "bus_stop"]).await;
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
    cluster.command(&["twin", "register", "north/line-4a", "--kind", "timetable"]).await;
    let set = ["twin", "set", "north/line-4a"].into_iter().chain(content.iter().map(String::as_str));
    cluster.command(&set.collect::<Vec<_>>()).await;

    cluster.command(&["twin", "register", "north/bus-7", "--kind", "bus"]).await;
    let mut bus = cluster.device("north/bus-7");
    let mut bus = bus.stdin.take().unwrap();
    cluster.automate(SERVICE).await;
    let place = b"tripId=morning currentStopSequence=2 currentStatus=IN_TRANSIT_TO\n";
    shows(&cluster, &mut bus, place, [false, true, true, true]).await;

    cluster.kill_node_of_service("city/public-transport").await;
    let place = b"tripId=morning currentStopSequence=4 currentStatus=IN_TRANSIT_TO\n";
    shows(&cluster, &mut bus, place, [false, false, false, true]).await;
    let has_departures = async || {
        let bus = cluster.twin("north/bus-7").await;
        let departures: Vec<Json> = serde_json::from_str(bus["desired"]["departures"].as_str()?).ok()?;
        (departures.len() == 5 && departures[0] == "morning").then_some(())
    };
    cluster.eventually("the bus is told when it may leave each stop", has_departures).await;
}

/// A feed with two stops and a daily trip for each of these running times.
fn feed(minutes: &[u32]) -> tempfile::TempDir {
    let trips: String = minutes.iter().map(|minutes| format!("r,all,t{minutes}\n")).collect();
    let times: String = minutes.iter().map(|it| format!("t{it},7:00:00,a,1,0\nt{it},7:{it}:00,b,2,1\n")).collect();
    let week = "monday,tuesday,wednesday,thursday,friday,saturday,sunday";
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in [
        ("agency.txt", "agency_timezone\nUTC\n".to_owned()),
        ("calendar.txt", format!("service_id,{week},start_date,end_date\nall,1,1,1,1,1,1,1,20980101,20981231\n")),
        ("routes.txt", "route_id\nr\n".to_owned()),
        ("stops.txt", "stop_id\na\nb\n".to_owned()),
        ("trips.txt", format!("route_id,service_id,trip_id\n{trips}")),
        ("stop_times.txt", format!("trip_id,arrival_time,stop_id,stop_sequence,pickup_type\n{times}")),
    ] {
        std::fs::write(directory.path().join(name), text).unwrap();
    }
    directory
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_does_what_its_dry_run_shows_and_a_refused_one_changes_nothing() {
    let cluster = ProcessCluster::start_with(|settings| set(settings, "city", "district_devices_max", 3)).await;
    let import = async |minutes: &[u32], options: &[&str]| {
        let feed = feed(minutes);
        let mut command = cluster.program(&["timetable", "import", "--json"]);
        let output = command.arg(feed.path()).args(options).output().await.unwrap();
        match output.status.code() {
            Some(0) => Ok(serde_json::from_slice::<Json>(&output.stdout).unwrap()),
            code => Err((code, String::from_utf8(output.stderr).unwrap())),
        }
    };
    let twins = async || {
        let transit = TwinSelection { district: "districts/transit".parse().ok(), ..TwinSelection::default() };
        let twins = cluster.client().twins(transit).collect().await.unwrap();
        // Without reported values and versions, since the service gives each stop a reason at any time.
        twins.into_iter().map(|twin| (twin.device, twin.desired)).collect::<Vec<_>>()
    };
    for (minutes, expired, records) in [([10, 11], 0, 2), ([12, 13], 2, 3), ([14, 15], 2, 3)] {
        let dry_run = import(&minutes, &["--dry-run"]).await.unwrap();
        assert_eq!(import(&minutes, &[]).await.unwrap(), dry_run);
        assert_eq!((&dry_run["expired"], twins().await.len()), (&json!(expired), 2 + records));
    }
    let before = twins().await;
    import(&[14, 15], &[]).await.unwrap();
    for (minutes, cause) in [(&[][..], "no usable trip"), (&[20, 21, 22, 23], "would have 4 records and may have 3")] {
        for options in [&["--dry-run"][..], &[]] {
            let (code, error) = import(minutes, options).await.unwrap_err();
            assert!(code == Some(1) && error.contains(cause), "{code:?}: {error}");
        }
    }
    assert_eq!(twins().await, before);
}
