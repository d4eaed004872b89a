//! A world is played once, whatever happens to its connections, and its lamps execute each command once.
use std::fmt::Write;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1;
use kvarter_kit::time::system_time;
use kvarter_simulator::{
    CityOptions, LEVEL_ARGUMENT, PlayOptions, PlayStatus, Player, SET_LEVEL, Signal, SimulatedKind, Speed, World,
    wall_clock,
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::city::StubCity;

const OPTIONS: PlayOptions = PlayOptions { speed: Speed::Max, gateways: 2, drain_timeout: Duration::from_secs(30) };

const START: &str = "2025-03-03T00:00:00Z";

/// Three hours of two segments, with a late row, and a garage with a repeated row.
fn replay() -> World {
    let dir = tempfile::tempdir().expect("a directory");
    let write = |name: &str, text: &str| std::fs::write(dir.path().join(name), text).expect("written");
    let mut traffic = String::from("ts_utc,report_id,vehicle_count,avg_speed_kmh,median_travel_s\n");
    for minute in (0..180).step_by(5) {
        let (hour, minute) = (minute / 60, minute % 60);
        for segment in 1..=2 {
            writeln!(traffic, "2014-09-01T0{hour}:{minute:02}:00Z,{segment},{hour},50,{minute}").expect("written");
        }
    }
    traffic.push_str("2014-09-01T00:02:00Z,2,9,9,9\n");
    write("aarhus_traffic_5min.csv", &traffic);
    write(
        "aarhus_traffic_sensors.csv",
        "report_id,lat1,lon1,lat2,lon2,distance_m,road_type,street1,postal_code\n\
         1,56.0,10.0,56.01,10.0,400,ROAD,,8200\n2,56.0,10.1,56.01,10.1,400,ROAD,,8000\n",
    );
    write(
        "aarhus_parking.csv",
        "update_time,garage_code,vehicle_count,total_spaces\n\
         2014-09-01 00:10:04,NORREPORT,3,65\n2014-09-01 00:10:04,NORREPORT,3,65\n",
    );
    World::replay(dir.path(), None).expect("valid files")
}

#[tokio::test(start_paused = true)]
async fn a_replay_has_the_outcomes_predicted_from_its_files_despite_lost_connections() {
    let (city, _nodes, client) = StubCity::start(vec![4, 9, 3], None).await;
    let player = Player::prepare(&client, replay(), OPTIONS).await.unwrap();
    let status = watch::Sender::new(PlayStatus::default());
    let report = player.run(&CancellationToken::new(), &status).await;

    assert!(report.is_as_expected(), "{report:?}");
    assert_eq!((report.readings_late, report.readings_duplicate, report.errors), (3, 2, 0));
    assert!(report.disconnects >= 2, "{}", report.disconnects);
    assert_eq!(report.readings_sent, report.sensor_readings + report.lamp_readings);
    let stored: usize = city.state().readings.values().map(|observations| observations.len()).sum();
    assert_eq!(stored as u64, report.readings_stored + report.readings_late);
    assert_eq!(status.borrow().simulated, "2014-09-01T02:55:00Z".parse().unwrap());
}

/// The town, and a command to one of its lamps.
fn town() -> (World, String, v1::CommandDelivery) {
    let world = World::city(&CityOptions { seed: 7, ..CityOptions::default() }, START.parse().expect("a moment"));
    let lamp = world.devices().find(|device| device.kind == SimulatedKind::Luminaire).expect("a town has lamps").name;
    let delivery = v1::CommandDelivery {
        id: "dim".to_owned(),
        action: SET_LEVEL.to_owned(),
        arguments: vec![v1::Argument { name: LEVEL_ARGUMENT.to_owned(), value: Some(v1::Value::from(40.0)) }],
        deadline: Some((system_time(wall_clock()) + Duration::from_hours(24)).into()),
        epoch: 1,
        ..Default::default()
    };
    (world, lamp, delivery)
}

#[tokio::test(start_paused = true)]
async fn a_lamp_obeys_a_repeated_command_once_and_reports_its_new_level() {
    let (world, lamp, delivery) = town();
    let (city, _nodes, client) = StubCity::start(vec![], Some((lamp.clone(), delivery))).await;
    let options = PlayOptions { speed: Speed::Times(600.0), ..OPTIONS };
    let player = Player::prepare(&client, world, options).await.unwrap();
    let (stop, status) = (CancellationToken::new(), watch::Sender::new(PlayStatus::default()));
    let playing = player.run(&stop, &status);
    let watching = async {
        city.acknowledged(3).await;
        stop.cancel();
    };
    let (report, ()) = tokio::join!(playing, watching);

    assert_eq!((report.commands_executed, report.readings_unanswered), (1, 0), "{report:?}");
    let state = city.state();
    assert!(
        state
            .acknowledgements
            .iter()
            .all(|answer| answer.id == "dim" && answer.outcome() == v1::CommandOutcome::Succeeded)
    );
    let number = u32::try_from(Signal::LuminaireDimmingLevel as usize + 1).unwrap();
    assert!(state.readings[&(lamp, number)].iter().any(|(_, bits)| *bits == 40.0_f64.to_bits()));
}

#[tokio::test(start_paused = true)]
async fn a_stepped_play_advances_only_on_request_and_counts_the_orders_received() {
    let (world, lamp, delivery) = town();
    let (city, _nodes, client) = StubCity::start(vec![], Some((lamp, delivery))).await;
    let mut play = Player::prepare(&client, world, OPTIONS).await.unwrap().in_steps();
    let mut stored = vec![0];
    for minutes in [15, 30] {
        play.go_on(START.parse::<Timestamp>().unwrap() + SignedDuration::from_mins(minutes)).await.unwrap();
        stored.push(city.state().readings.values().map(|observations| observations.len()).sum());
    }
    assert!(stored.is_sorted_by(|before, after| before + 100 < *after), "{stored:?}");
    assert_eq!(play.quiet(Duration::from_millis(40)).await, Ok(1));
    let report = play.end().await;
    assert_eq!((report.simulated_until.to_string().as_str(), report.readings_unanswered), ("2025-03-03T00:30:00Z", 0));
}
