//! Replays of small files: order, devices and expected outcomes.

use super::*;
use crate::streets::LoadedStreets;
use crate::world::World;

const SEGMENT_HEADER: &str = "report_id,lat1,lon1,lat2,lon2,distance_m,free_flow_s,ndt_kmh,road_type,street1,postal_code,\
                              rows_2014_08_09,mean_veh_5min,max_veh_5min,share_zero";

struct Recording {
    dir: tempfile::TempDir,
}

impl Recording {
    /// Two segments with traffic, one without, and one garage.
    fn new(traffic: &[&str], parking: &[&str]) -> Self {
        let city = Self { dir: tempfile::tempdir().unwrap() };
        city.write(
            SEGMENTS,
            SEGMENT_HEADER,
            &[
                "1,56.0,10.0,56.01,10.0,400,30,50,MAJOR_ROAD,Østergade,8200,1,1,1,0",
                "2,56.0,10.1,56.01,10.1,80,30,50,ROAD,,,1,1,1,0",
                "3,56.0,10.2,56.01,10.2,80,30,50,ROAD,,8000,1,1,1,0",
            ],
        );
        city.write(TRAFFIC, "ts_utc,report_id,vehicle_count,avg_speed_kmh,median_travel_s", traffic);
        city.write(GARAGES, "update_time,garage_code,vehicle_count,total_spaces", parking);
        city
    }

    fn write(&self, name: &str, header: &str, rows: &[&str]) {
        std::fs::write(self.dir.path().join(name), format!("{header}\n{}\n", rows.join("\n"))).unwrap();
    }

    fn load(&self, span: Option<ReplaySpan>) -> Result<Replay, ReplayError> {
        Replay::load(self.dir.path(), span, None)
    }
}

const TRAFFIC_ROWS: [&str; 3] =
    ["2014-09-01T00:00:00Z,1,2,83,101", "2014-09-01T00:00:00Z,2,0,50,9", "2014-09-01T00:05:00Z,1,3,80,105"];
const PARKING_ROWS: [&str; 2] = ["2014-09-01 00:03:00,NORREPORT,10,65", "2014-09-01 00:03:00,NORREPORT,10,65"];

#[test]
fn devices_are_the_reporting_segments_their_lamps_and_the_garages() {
    let replay = Recording::new(&TRAFFIC_ROWS, &PARKING_ROWS).load(None).unwrap();
    let devices = &replay.devices;
    let count = |kind| devices.iter().filter(|device| device.kind == kind).count();
    assert_eq!(count(SimulatedKind::TrafficFlowSensor), 2);
    assert_eq!(count(SimulatedKind::Luminaire), 10 + 2);
    assert_eq!(devices[12].name, "districts/aarhus-8200/devices/s-1");
    assert_eq!(devices[12].labels["street"], "Østergade");
    assert!(devices.iter().any(|device| device.name == "districts/aarhus-unknown/devices/l-2-0"));
    assert_eq!(devices.last().unwrap().name, "districts/aarhus-8000/devices/g-norreport");
}

#[test]
fn garages_are_played_without_any_other_device() {
    let recording = Recording::new(&[], &PARKING_ROWS[..1]);
    let (mut world, mut readings) = (World::garages(recording.dir.path(), "a").unwrap(), Vec::new());
    world.step("2014-09-02T00:00:00Z".parse().unwrap(), &mut readings);
    assert_eq!(world.devices().map(|device| device.name).collect::<Vec<_>>(), ["districts/a/devices/g-norreport"]);
    assert_eq!(readings.iter().filter_map(|reading| reading.value.number()).collect::<Vec<_>>(), [10.0, 65.0]);
}

#[test]
fn columns_may_have_the_names_that_the_city_publishes() {
    let (city, published) = (Recording::new(&TRAFFIC_ROWS, &PARKING_ROWS), Recording::new(&[], &[]));
    let traffic = [
        "OK,101,83,668,101,2014-09-01T00:00:00,2,1,1",
        "OK,9,50,668,9,2014-09-01T00:00:00,0,2,2",
        "OK,105,80,668,105,2014-09-01T00:05:00,3,3,1",
    ];
    let header = "status,avgMeasuredTime,avgSpeed,extID,medianMeasuredTime,TIMESTAMP,vehicleCount,_id,REPORT_ID";
    published.write(TRAFFIC, header, &traffic);
    let parking = ["10,2014-09-01 00:03:00,1,65,NORREPORT,2014-09-01 00:05:00"; 2];
    published.write(GARAGES, "vehiclecount,updatetime,_id,totalspaces,garagecode,streamtime", &parking);
    let readings = |city: &Recording| city.load(None).unwrap().rows;
    assert_eq!(readings(&published), readings(&city));
}

#[test]
fn a_file_for_each_segment_is_read_as_the_city_publishes_them() {
    let (city, published) = (Recording::new(&TRAFFIC_ROWS, &PARKING_ROWS), Recording::new(&[], &PARKING_ROWS));
    let header = "status,avgMeasuredTime,avgSpeed,extID,medianMeasuredTime,TIMESTAMP,vehicleCount,_id,REPORT_ID";
    let first = ["OK,101,83,668,101,2014-09-01T00:00:00,2,1,1", "OK,105,80,668,105,2014-09-01T00:05:00,3,3,1"];
    published.write("trafficData1.csv", header, &first);
    published.write("trafficData2.csv", header, &["OK,9,50,669,9,2014-09-01T00:00:00,0,2,2"]);
    std::fs::remove_file(published.dir.path().join(TRAFFIC)).unwrap();
    std::fs::rename(published.dir.path().join(SEGMENTS), published.dir.path().join("trafficMetaData.csv")).unwrap();
    let replay = |city: &Recording| city.load(None).unwrap();
    assert_eq!(replay(&published).rows, replay(&city).rows);
    assert_eq!(replay(&published).devices.len(), replay(&city).devices.len());
}

#[test]
fn files_are_merged_by_time_with_their_own_observation_times() {
    let mut replay = Recording::new(&TRAFFIC_ROWS, &PARKING_ROWS).load(None).unwrap();
    let mut readings = Vec::new();
    while replay.next_due().is_some() {
        replay.measure_next(&mut readings);
    }
    assert_eq!(readings.len(), 9 + 4);
    assert!(readings.is_sorted_by_key(|reading| reading.observed));
    assert_eq!(readings[6].signal, Signal::GarageOccupiedSpotNumber);
    assert_eq!(readings[6].observed, "2014-09-01T00:03:00Z".parse().unwrap());
    assert_eq!(readings[12].value, Value::Number(105.0));
}

#[test]
fn a_tally_predicts_stored_late_and_duplicate_readings() {
    let late = ["2014-09-01T00:05:00Z,1,3,80,105", "2014-09-01T00:00:00Z,1,2,83,101"];
    let replay = Recording::new(&late, &PARKING_ROWS).load(None).unwrap();
    let [traffic, parking] = &replay.tallies[..] else { panic!("two files are played") };
    assert_eq!((traffic.rows, traffic.readings, traffic.stored, traffic.late, traffic.duplicate), (2, 6, 3, 3, 0));
    assert_eq!((parking.rows, parking.readings, parking.stored, parking.late, parking.duplicate), (2, 4, 2, 0, 2));
}

#[test]
fn only_the_chosen_span_is_played() {
    let city = Recording::new(&TRAFFIC_ROWS, &PARKING_ROWS);
    let at = |text: &str| text.parse().unwrap();
    let span = ReplaySpan { from: at("2014-09-01T00:01:00Z"), to: at("2014-09-01T00:05:00Z") };
    let replay = city.load(Some(span)).unwrap();
    assert_eq!(replay.tallies.iter().map(|tally| tally.rows).collect::<Vec<_>>(), [0, 2]);
    assert_eq!(replay.devices.len(), 2 + 12 + 1, "the city is the same in every span");
    let empty = ReplaySpan { from: at("2015-01-01T00:00:00Z"), to: at("2015-01-02T00:00:00Z") };
    assert!(matches!(city.load(Some(empty)), Err(ReplayError::NothingInSpan { .. })));
}

#[test]
fn recorded_devices_can_be_in_a_town_with_real_streets() {
    let city = Recording::new(&TRAFFIC_ROWS, &PARKING_ROWS);
    let streets = r#"{"features": [{"properties": {"c": 1},
        "geometry": {"type": "LineString", "coordinates": [[10.0, 56.0], [10.0, 56.005], [10.0, 56.01]]}}]}"#;
    let file = city.dir.path().join("streets.geojson");
    std::fs::write(&file, streets).unwrap();
    let mut world = World::replay_along(&LoadedStreets::load(&file).unwrap().map, city.dir.path(), None).unwrap();
    let count = |kind| world.devices().filter(|device| device.kind == kind).count();
    let kinds = [SimulatedKind::Luminaire, SimulatedKind::RoadSegment, SimulatedKind::TrafficFlowSensor];
    assert_eq!(kinds.map(count), [31, 1, 2], "a lamp every 35 m of 1.1 km");
    let names: Vec<String> = world.devices().map(|device| device.name).collect();
    // The second sensor is 6 km away.
    for name in ["aarhus-0/devices/s-1", "aarhus-unknown/devices/s-2", "aarhus-0/devices/g-norreport"] {
        assert!(names.contains(&format!("districts/{name}")), "{names:?}");
    }
    let mut readings = Vec::new();
    world.step(world.start() + jiff::SignedDuration::from_mins(5), &mut readings);
    assert!(readings.iter().all(|reading| world.kind(reading.device) == reading.signal.kind()));
    let recorded = readings.iter().filter(|reading| reading.signal.kind() == SimulatedKind::TrafficFlowSensor);
    assert_eq!(recorded.count(), 9);
}

fn cause(error: &ReplayError) -> String {
    std::error::Error::source(error).unwrap().to_string()
}

#[test]
fn a_bad_row_is_named_with_file_and_line() {
    let city = Recording::new(&[TRAFFIC_ROWS[0], "2014-09-01T00:00:00Z,2,many,50,9"], &PARKING_ROWS);
    let error = city.load(None).unwrap_err();
    assert!(error.to_string().contains(TRAFFIC) && cause(&error).contains("line: 3"), "{error}");
    let city = Recording::new(&["yesterday,1,2,83,101"], &PARKING_ROWS);
    assert!(cause(&city.load(None).unwrap_err()).contains("line: 2"));
}

#[test]
fn a_segment_without_position_is_named() {
    let city = Recording::new(&["2014-09-01T00:00:00Z,77,2,83,101"], &PARKING_ROWS);
    assert!(matches!(city.load(None), Err(ReplayError::SegmentMissing { segment: 77, .. })));
}
