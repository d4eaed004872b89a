//! How the files of a recording are joined, and what they say about their devices.

use super::*;

fn open(files: &[(&str, &str)], options: &ReadingsOptions) -> RecordedFiles {
    let dir = tempfile::tempdir().unwrap();
    let mut arguments = Vec::new();
    for (argument, content) in files {
        let name = argument.rsplit('=').next().unwrap();
        let path = dir.path().join(name);
        std::fs::write(&path, content).unwrap();
        arguments.push(FileArgument::from(std::ffi::OsString::from(argument.replace(name, path.to_str().unwrap()))));
    }
    RecordedFiles::open(&arguments, options).unwrap()
}

fn now() -> jiff::ZonedDateTime {
    "2026-12-23T12:00Z[UTC]".parse().unwrap()
}

fn recorded(files: &[(&str, &str)], options: &ReadingsOptions) -> anyhow::Result<Recording> {
    let files = open(files, options);
    devices().read(|devices| Recording::read(&files, devices, &now()))
}

fn numbers(recording: &Recording) -> Vec<f64> {
    recording.by_time().map(|(_, reading)| reading.number()).collect()
}

fn energy(rows: &str) -> String {
    format!("time,totalActiveEnergyImport,device\n{}", rows.replace(' ', ",meter\n") + ",meter")
}

/// The rows of the list that one file gives, without its header.
fn listed(file: (&str, &str), options: &ReadingsOptions) -> (String, Vec<String>) {
    let kinds = kvarter_records::translation::test_harness::kinds();
    let mut files = open(&[file], options);
    let kind = files.infer_kind(&kinds).unwrap();
    let (_, list) = files.take_lists(kind, "").unwrap().remove(0);
    (kind.name.clone(), String::from_utf8(list).unwrap().lines().skip(1).map(str::to_owned).collect())
}

#[test]
fn files_may_overlap_and_have_any_order() {
    let later = ("a.csv", "device,time,inflow\ngauge,2026-12-02,2\ngauge,2026-12-03,3");
    let earlier = ("b.csv", "device,time,inflow\ngauge,2026-12-01,1\ngauge,2026-12-02,2");
    assert_eq!(numbers(&recorded(&[later, earlier], &ReadingsOptions::default()).unwrap()), [1.0, 2.0, 3.0]);
}

#[test]
fn a_value_that_differs_is_named_with_its_files_and_its_time() {
    let later = ("a.csv", "device,time,inflow\ngauge,2026-12-02,5\ngauge,2026-12-03,3");
    let earlier = ("b.csv", "device,time,inflow\ngauge,2026-12-01,1\ngauge,2026-12-02,2");
    let recording = recorded(&[later, earlier], &ReadingsOptions::default()).unwrap();
    assert_eq!(numbers(&recording), [1.0, 2.0, 3.0]);
    assert!(
        recording.description.contains("a.csv have different values for `inflow` of town/gauge at 2026-12-02 00:00")
    );

    let time_zone = Some(jiff::tz::offset(1).to_time_zone());
    let recording = recorded(&[later, earlier], &ReadingsOptions { time_zone, ..ReadingsOptions::default() }).unwrap();
    assert!(recording.description.contains("at 2026-12-02 00:00:00+01:00, namely 2 and 5"));

    let other = ("c.csv", "device,time,inflow\ngauge,2026-12-02,6\ngauge,2026-12-03,7");
    let error = recorded(&[later, other], &ReadingsOptions::default()).err().unwrap().to_string();
    assert!(error.contains("a.csv and ") && error.contains("c.csv") && error.contains("2 values in all"), "{error}");
}

#[test]
fn use_that_two_files_share_is_summed_once() {
    let options = ReadingsOptions { per_interval: true, ..ReadingsOptions::default() };
    let earlier = energy("2026-12-01,0.2 2026-12-02,0.1");
    let summed = |later: &str| recorded(&[("a.csv", energy(later).as_str()), ("b.csv", earlier.as_str())], &options);
    assert_eq!(numbers(&summed("2026-12-03,4 2026-12-04,3").unwrap()), [0.0, 0.2, 0.3, 4.3, 7.3]);
    assert_eq!(numbers(&summed("2026-12-02,0.1 2026-12-03,4").unwrap()), [0.0, 0.2, 0.3, 4.3]);
    let error = summed("2026-12-02,9 2026-12-03,4").err().unwrap().to_string();
    assert!(error.contains("b.csv and ") && error.contains("a.csv") && error.contains("2026-12-02 00:00"), "{error}");
}

#[test]
fn the_name_of_a_file_names_its_device_unless_a_column_does() {
    let files = [
        ("well-1.csv", "time,currentLevel\n2026-12-01,1"),
        ("currentLevel=Well 2.csv", "time,Level (cm)\n2026-12-01,200"),
        ("inflow=meter.csv", "time,gauge\n2026-12-01,3"),
    ];
    let recording = recorded(&files, &ReadingsOptions::default()).unwrap();
    let devices: Vec<_> = recording.series.iter().map(|series| series.device.short()).collect();
    assert_eq!(devices, ["town/gauge", "town/well-1", "town/well-2"]);
    assert_eq!(numbers(&recording), [3.0, 1.0, 2.0]);
}

#[test]
fn files_without_a_list_give_the_kind_the_devices_and_their_properties() {
    let map = vec![Pairs::parse("device=Code,occupiedSpotNumber=Occupancy,totalSpotNumber=Capacity").unwrap()];
    let rows = "Code,Capacity,Occupancy,time\nRing,,7,2026-12-01\nRing,90,8,2026-12-02\nQuay,50,9,2026-12-01";
    let (kind, rows) = listed(("parks.csv", rows), &ReadingsOptions { map, ..ReadingsOptions::default() });
    assert_eq!(kind, "garage");
    assert_eq!(rows, [",Quay,,Quay,50", ",Ring,,Ring,90"]);

    let options = ReadingsOptions::default();
    let (kind, rows) = listed(("inflow=all.csv", "time,north (l/s),Bridge (South),Pump A\n2026-12-01,1,2,3"), &options);
    assert_eq!(kind, "water_gauge");
    assert_eq!(rows, [",Bridge (South),,Bridge (South)", ",north,,north", ",Pump A,,Pump A"]);
    assert_eq!(listed(("inflow=north.csv", "time,value\n2026-12-01,1"), &options).1, [",north,,north"]);
}

#[test]
fn an_attribute_of_several_kinds_needs_the_kind() {
    let kinds = kvarter_records::translation::test_harness::kinds();
    let files = open(&[("activePower=all.csv", "time,a,b\n2026-12-01,1,2")], &ReadingsOptions::default());
    let error = files.infer_kind(&kinds).unwrap_err().to_string();
    assert!(error.contains("--kind") && error.contains("solar"), "{error}");
}

#[test]
fn a_mapped_attribute_says_more_about_the_kind_than_a_heading_does() {
    let map = vec![Pairs::parse("device=Code,occupiedSpotNumber=Occupancy").unwrap()];
    let file = ("parks.csv", "Code,Capacity,Occupancy,time\nQuay,50,9,2026-12-01");
    assert_eq!(listed(file, &ReadingsOptions { map, ..ReadingsOptions::default() }).0, "garage");
}

#[test]
fn a_timetable_among_the_readings_is_recognised() {
    let dir = tempfile::tempdir().unwrap();
    for name in ["agency.txt", "routes.txt", "stops.txt", "trips.txt", "stop_times.txt"] {
        std::fs::write(dir.path().join(name), "").unwrap();
    }
    let arguments = [FileArgument::from(dir.path().as_os_str().to_owned())];
    let error = RecordedFiles::open(&arguments, &ReadingsOptions::default()).err().unwrap().to_string();
    assert!(error.ends_with("write --timetable before it"), "{error}");
}

#[test]
fn positions_of_buses_are_read_in_the_order_of_time() {
    let rows = "id,trip_id,latitude,longitude,current_stop_sequence,current_status,timestamp\n\
                7,t,56.1,10.2,3.0,1.0,1771257490\n\
                8,u,56.2,10.2,,IN_TRANSIT_TO,1771257480";
    let mut files = open(&[("positions.csv", rows)], &ReadingsOptions::default());
    let positions = files.take_positions(&now()).unwrap().all;
    let read: Vec<_> = positions.iter().map(|it| (it.timestamp, it.current_stop_sequence, it.current_status)).collect();
    assert_eq!(read, [(Some(1_771_257_480), None, Some(2)), (Some(1_771_257_490), Some(3), Some(1))]);
    assert!(files.is_empty());
}

#[test]
fn the_devices_below_each_header_are_listed() {
    let content = "Meter;north\ntime;energy;volume\n2026-12-01;5;1\nMeter;south\ntime;volume;energy\n2026-12-01;2;6";
    let kinds = kvarter_records::translation::test_harness::kinds();
    let mut files = open(&[("report.csv", content)], &ReadingsOptions::default());
    let kind = files.infer_kind(&kinds).unwrap();
    assert_eq!(kind.name, "heat_meter");
    let lists = files.take_lists(kind, "").unwrap().into_iter().map(|(_, list)| String::from_utf8(list).unwrap());
    let rows: Vec<String> = lists.map(|list| list.lines().nth(1).unwrap().to_owned()).collect();
    assert_eq!(rows, [";north;;north", ";south;;south"]);
}

#[test]
fn the_counts_of_an_export_rise_by_the_use_that_it_states() {
    let export = "device,time,totalActiveEnergyImport,quality:totalActiveEnergyImport,use:totalActiveEnergyImport,\
                  use_since:totalActiveEnergyImport
meter,2026-12-01T08:00Z,100,after_gap,,
meter,2026-12-01T09:00Z,104,after_gap,7.5,2026-12-01T08:00:00Z
meter,2026-12-01T10:00Z,109,good,5,2026-12-01T09:00:00Z";
    let recording = recorded(&[("export.csv", export)], &ReadingsOptions::default()).unwrap();
    assert_eq!(numbers(&recording), [100.0, 107.5, 112.5]);
    assert!(!recording.series[0].readings[1].is_after_gap);
}
