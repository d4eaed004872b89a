//! How files are read, in a city with two bins, a second `bin-2` in another district, gauges, meters and a price.

mod exports;
mod intervals;
mod layouts;
mod nightly;
mod recordings;
mod statements;
mod variants;

use jiff::Timestamp;
use kvarter_api::v1::{Device, FormerName, Kind, Sensor, Twin};
use kvarter_records::lookup::KnownDevice;

use super::*;
use crate::value;

/// What a cluster has.
struct Town {
    kinds: Vec<Kind>,
    twins: Vec<KnownDevice>,
}

impl Town {
    fn new() -> Self {
        Self { kinds: kvarter_records::translation::test_harness::kinds(), twins: Vec::new() }
    }

    fn add(&mut self, twin: Twin) {
        self.twins.push(KnownDevice { twin, ..KnownDevice::default() });
    }

    fn read<T>(&self, read: impl Fn(&Devices) -> T) -> T {
        Devices::read_in(&self.kinds, &self.twins, "", read)
    }
}

fn devices() -> Town {
    let mut devices = Town::new();
    for (district, name, kind, id) in [
        ("town", "bin-1", "waste_container", None),
        ("town", "moellevej-12-3", "waste_container", Some("Møllevej 12/3")),
        ("town", "bin-2", "waste_container", None),
        ("port", "bin-2", "waste_container", None),
        ("town", "gauge", "water_gauge", None),
        ("town", "well-1", "flood_level", None),
        ("town", "well-2", "flood_level", None),
        ("town", "meter", "electricity_meter", None),
        ("town", "61000001", "heat_meter", None),
        ("town", "61000002", "heat_meter", None),
        ("town", "61000003", "water_meter", None),
        ("town", "10000000000001", "electricity_meter", None),
        ("town", "10000000000002", "electricity_meter", None),
        ("town", "spot", "electricity_price", None),
    ] {
        let labels = id.map(|id| ("id".to_owned(), id.to_owned())).into_iter().collect();
        let name = format!("districts/{district}/devices/{name}");
        let title = (kind == "water_gauge").then(|| "Nørre Å".to_owned());
        let device = Some(Device { name, kind: kind.to_owned(), labels, title, ..Device::default() });
        devices.add(Twin { device, ..Twin::default() });
    }
    moved_bins().into_iter().chain([retired_bin()]).for_each(|twin| devices.add(twin));
    devices
}

/// `north/a` became `quay/b` on 10 December. Another bin took the name `north/a` on the next day.
fn moved_bins() -> [Twin; 2] {
    [("north/a", "2026-12-10", "quay/b", 1), ("north/b", "2026-12-11", "north/a", 2)].map(|(from, day, to, id)| {
        let end_time = Some(time::to_message(format!("{day}T00:00:00Z").parse().unwrap()));
        let [from, to] = [from, to].map(kvarter_conventions::DeviceName::in_full);
        Twin {
            device: Some(Device { name: to, kind: "waste_container".to_owned(), ..Device::default() }),
            former_names: vec![FormerName { name: from, end_time, ..FormerName::default() }],
            device_id: format!("dev_{id:016x}"),
            ..Twin::default()
        }
    })
}

/// A bin that had the name `quay/gone`, and then `quay/b` until it was retired on 5 November.
fn retired_bin() -> Twin {
    let name = kvarter_conventions::DeviceName::in_full("quay/b");
    Twin {
        device: Some(Device { name, kind: "waste_container".to_owned(), ..Device::default() }),
        device_id: "dev_0000000000000003".to_owned(),
        former_names: vec![FormerName {
            name: kvarter_conventions::DeviceName::in_full("quay/gone"),
            end_time: Some(time::to_message("2026-10-05T00:00:00Z".parse().unwrap())),
            ..FormerName::default()
        }],
        retire_time: Some(time::to_message("2026-11-05T00:00:00Z".parse().unwrap())),
        ..Twin::default()
    }
}

fn table(content: &str, options: &[&str]) -> Result<Table, String> {
    table_of(&devices(), content, options)
}

fn table_of(town: &Town, content: impl AsRef<[u8]>, options: &[&str]) -> Result<Table, String> {
    #[derive(clap::Parser)]
    struct Command {
        #[command(flatten)]
        arguments: ReadingsOptions,
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, content).unwrap();
    let words = [&["readings"], options].concat();
    let arguments = <Command as clap::Parser>::parse_from(words).arguments;
    let now = "2026-12-23T12:00:00+01:00[Europe/Copenhagen]".parse().unwrap();
    let table = arguments
        .open(file.path())
        .and_then(|sheet| town.read(|devices| Table::read(&sheet, &arguments, devices, &now)));
    table.map_err(|error| error.to_string())
}

/// A line for each reading, with its time in UTC.
fn read(content: &str, options: &[&str]) -> Vec<String> {
    let mut lines = Vec::new();
    for series in table(content, options).unwrap().series {
        for reading in series.readings {
            let time = Timestamp::from_microsecond(reading.time_us).unwrap().strftime("%m-%d %H:%M:%S%.f");
            let value = value::display(Some(&reading.value));
            lines.push(format!("{} {} {time} {value}", series.device.short(), series.attribute));
        }
    }
    lines
}

/// Whether each reading is uncertain, by attribute and then by time.
fn doubts(content: &str, options: &[&str]) -> Vec<bool> {
    let table = table(content, options).unwrap();
    table.series.iter().flat_map(|series| &series.readings).map(|reading| reading.is_uncertain).collect()
}

#[test]
fn the_marks_of_an_export_are_kept_even_if_most_values_are_out_of_range() {
    let export = "device,time,fillingLevel,utc_offset,microsecond,device_id,quality:fillingLevel\n\
        town/bin-1,2026-12-01 08:00:00,0.5,1,0,,uncertain\n\
        town/bin-1,2026-12-01 09:00:00,0.25,1,0,,good\n\
        town/bin-1,2026-12-01 10:00:00,7,1,0,,out_of_range\n\
        town/bin-1,2026-12-01 11:00:00,8,1,0,,out_of_range\n\
        town/bin-1,2026-12-01 12:00:00,9,1,0,,out_of_range";
    for content in [export.to_owned(), export.replace(',', ";").replace('.', ",")] {
        assert_eq!(doubts(&content, &[]), [true, false, false, false, false]);
        assert!(table(&content, &[]).unwrap().left_out.is_empty());
    }
    assert!(table(&export.replace("out_of_range", "good"), &[]).is_err());
}

#[test]
fn an_unknown_quality_is_refused() {
    let content = "device,time,fillingLevel,quality:fillingLevel\ntown/bin-1,2026-12-01 08:00,0.5,uncertian";
    let error = table(content, &[]).err().unwrap();
    assert!(error.contains("line 2: `uncertian` is not a quality"), "{error}");
}

#[test]
fn a_row_is_refused_if_its_id_is_of_a_device_that_never_had_its_name() {
    let export = |name: &str| {
        format!("device,time,fillingLevel,device_id\n{name},2026-12-20T12:00:00Z,0.5,dev_0000000000000001")
    };
    for (name, options) in
        [("town/bin-1", &[][..]), ("town/bin-1", &["--device", "town/bin-1"][..]), ("town/new", &[][..])]
    {
        let error = table(&export(name), options).err().unwrap();
        assert!(error.contains("id of quay/b: to go by the name, empty or remove the column `device_id`"), "{error}");
    }
    for name in ["quay/b", "north/a"] {
        assert_eq!(read(&export(name), &[]), ["quay/b fillingLevel 12-20 12:00:00 0.5"], "{name}");
    }
}

#[test]
fn the_pages_download_keeps_readings_of_one_second_apart() {
    for heading in ["Microsecond", "Mikrosekund"] {
        let rows = [1, 2, 3].map(|digit| format!("2026-12-01 08:00:00,0.{digit},{digit}00\n")).concat();
        let lines = read(&format!("Time,fillingLevel,{heading}\n{rows}"), &["--device", "town/bin-1"]);
        assert_eq!(lines[2], "town/bin-1 fillingLevel 12-01 07:00:00.0003 0.3");
    }
}

#[test]
fn marks_survive_changed_headings() {
    for (headings, options) in [
        ("FILLINGLEVEL,QUALITY:FILLINGLEVEL", &[][..]),
        ("Fillinglevel,Quality: Fillinglevel", &[][..]),
        ("Fyld,quality:fillingLevel", &["--map", "fillingLevel=Fyld"][..]),
    ] {
        let content = format!(
            "device,time,{headings}\ntown/bin-1,2026-12-01 08:00,0.5,Good\ntown/bin-1,2026-12-01 09:00,0.25,UNCERTAIN"
        );
        assert_eq!(doubts(&content, options), [false, true], "{headings}");
    }
}

#[test]
fn a_column_is_no_mark_if_the_device_has_an_attribute_of_its_name() {
    let mut devices = devices();
    let bin = devices.kinds.iter_mut().find(|kind| kind.name == "waste_container").unwrap();
    let number = bin.attributes.iter().map(|attribute| attribute.number).max().unwrap() + 1;
    let r#type = kvarter_api::v1::ValueType::Text.into();
    bin.attributes.push(kvarter_api::v1::Attribute {
        name: "quality".to_owned(),
        number,
        r#type,
        ..Default::default()
    });
    let content = "device,time,fillingLevel,quality\ntown/bin-1,2026-12-01 08:00,0.5,uncertain";
    let table = table_of(&devices, content, &[]).unwrap();
    assert_eq!(Vec::from_iter(table.series.iter().map(|series| series.readings[0].is_uncertain)), [false, false]);
}

#[test]
fn a_remark_of_the_page_marks_its_row() {
    for (heading, mark) in [("Remark", "uncertain"), ("Bemærkning", "usikker")] {
        let content = format!("time,fillingLevel,{heading}\n2026-12-01 08:00,0.5,\n2026-12-01 09:00,0.25,{mark}");
        assert_eq!(doubts(&content, &["--device", "town/bin-1"]), [false, true]);
    }
    assert_eq!(crate::devices::plain("uden for området"), "udenforomraadet");
}

#[test]
fn a_row_reaches_the_device_that_had_its_name_at_its_time() {
    for (name, day, device) in [
        ("north/a", "01", "quay/b"),
        ("a", "09", "quay/b"),
        ("north/a", "12", "north/a"),
        ("north/b", "01", "north/a"),
        ("north/b", "20", "north/a"),
        ("quay/b", "01", "quay/b"),
        ("dev_0000000000000002", "01", "north/a"),
    ] {
        let content = format!("device,time,fillingLevel\n{name},2026-12-{day}T12:00:00Z,0.5");
        assert_eq!(read(&content, &[]), [format!("{device} fillingLevel 12-{day} 12:00:00 0.5")], "{name}");
    }
    for heading in ["device_id", "Device ID", "kvarter:device_id"] {
        let export =
            format!("device,time,fillingLevel,{heading}\nnorth/a,2026-12-01T12:00:00Z,0.5,dev_0000000000000002");
        assert_eq!(read(&export, &[]), ["north/a fillingLevel 12-01 12:00:00 0.5"], "{heading}");
    }
    let notes = table("device,time,fillingLevel\nnorth/a,2026-12-01T12:00:00Z,0.5", &[]).unwrap().notes;
    assert_eq!(notes, ["the file uses 1 former name: north/a is now quay/b"]);
}

#[test]
fn a_row_reaches_a_retired_device_by_its_name_or_id_until_its_retirement() {
    let of = |device: &str, day: &str| {
        table(&format!("device,time,fillingLevel\n{device},2026-11-{day}T12:00:00Z,0.5"), &[])
    };
    for (device, day, id) in
        [("quay/b", "01", 3), ("dev_0000000000000003", "01", 3), ("quay/b", "06", 1), ("dev_0000000000000001", "01", 1)]
    {
        let table = of(device, day).unwrap();
        assert_eq!(table.series[0].device_id, format!("dev_{id:016x}"), "{device} {day}");
        assert_eq!(table.notes.concat().contains("1 retired device: dev_0000000000000003 (quay/b)"), id == 3);
    }
    assert_eq!(
        ["quay/b", "dev_0000000000000001"].map(|device| of(device, "06").unwrap().series[0].is_given_by_name),
        [true, false]
    );
    assert_eq!(of("quay/gone", "01").unwrap().series[0].device_id, "dev_0000000000000003");
    assert!(of("dev_0000000000000003", "06").err().unwrap().contains("(quay/b) was retired by then"));
}

#[test]
fn with_a_district_only_the_names_in_that_district_count() {
    let Town { kinds, twins } = devices();
    let found =
        Devices::read_in(&kinds, &twins, "north", |north| north.find("b", "").unwrap().map(|it| it.name.short()));
    assert_eq!(found.unwrap(), "north/a");
}

#[test]
fn an_ambiguous_device_affects_no_other_row_or_column() {
    let by_row = "device,time,fillingLevel\nbin-2,2026-12-01,0.5\nbin-1,2026-12-01,0.5";
    for (content, options) in
        [(by_row, &[][..]), ("time,bin-2,bin-1\n2026-12-01,0.5,0.5", &["--attribute=fillingLevel"])]
    {
        let table = table(content, options).unwrap();
        assert_eq!(Vec::from_iter(table.series.iter().map(|series| series.device.short())), ["town/bin-1"]);
        assert!(table.left_out.concat().contains("`bin-2` may be port/bin-2 or town/bin-2"), "{:?}", table.left_out);
    }
}

#[test]
fn rows_of_two_meters_for_one_place_and_time_are_left_out() {
    let mut town = Town::new();
    for (name, old, new) in [("school", "7", "8"), ("library", "9", "7")] {
        let (name, device_id) = (kvarter_conventions::DeviceName::in_full(&format!("town/{name}")), name.to_owned());
        let exchange_time = Some(time::to_message("2026-12-20T00:00:00Z".parse().unwrap()));
        let sensor =
            Sensor { id: new.to_owned(), former_ids: vec![old.to_owned()], exchange_time, ..Sensor::default() };
        let device = Some(Device { name, kind: "heat_meter".to_owned(), ..Device::default() });
        town.add(Twin { device, device_id, sensor: Some(Box::new(sensor)), ..Twin::default() });
    }
    let content = "device,time,energy\n7,2026-12-18,640\n7,2026-12-19,700\n8,2026-12-19,1\n7,2026-12-21,710";
    let table = table_of(&town, content, &[]).unwrap();
    let counts =
        table.series.iter().map(|it| (it.device.short(), Vec::from_iter(it.readings.iter().map(Reading::number))));
    assert_eq!(Vec::from_iter(counts), [("town/library".into(), vec![710.0]), ("town/school".into(), vec![640.0])]);
    assert!(table.left_out.concat().contains("2 values of town/school: two meters"), "{:?}", table.left_out);
    let refusal = table_of(&town, "device,time,energy\n7,2026-12-19,700\n8,2026-12-19,1", &[]).err().unwrap();
    assert!(refusal.contains("has no readings to import") && refusal.contains("--correct --at"), "{refusal}");
}

#[test]
fn a_device_of_another_kind_with_the_same_id_does_not_count() {
    let mut town = devices();
    let name = kvarter_conventions::DeviceName::in_full("port/bin-1");
    town.add(Twin { device: Some(Device { name, kind: "pump".to_owned(), ..Device::default() }), ..Twin::default() });
    for content in [
        "device,time,fillingLevel\nbin-1,2026-12-01,0.5",
        "device,time,attribute,value\nbin-1,2026-12-01,fillingLevel,0.5",
        "time,bin-1:fillingLevel\n2026-12-01,0.5",
    ] {
        assert_eq!(table_of(&town, content, &[]).unwrap().series[0].device.short(), "town/bin-1", "{content}");
    }
}

#[test]
fn one_reading_is_read_the_same_from_the_files_that_towns_have() {
    let mapped: &[&str] = &["--map", "device=Beholder,fillingLevel=Fyldning"];
    let files: [(&str, &[&str]); 14] = [
        ("device;time;fillingLevel\nbin-1;46357,5868055556;0,57", &[]),
        ("device,time,fillingLevel\ntown/bin-1,2026-12-01T13:05:00Z,0.57", &[]),
        ("device,time,attribute,value\nbin-1,2026-12-01 14:05,fillingLevel,0.57", &[]),
        ("device,time,attribute,value,unit\nbin-1,1796130300,Filling_Level,57,%", &[]),
        ("Enhed;Tid;Fyldningsgrad i procent\nbin-1;2026-12-01 14:05;57", &[]),
        ("id\ttimestamp\tfillingLevel\nBIN 1\t1796130300000\t57 %", &[]),
        ("Udtræk\n\nBeholder;Dato;Kl.;Fyldning (%)\nbin-1;01-12-2026;14.05;57,0", mapped),
        ("Beholder;Tidspunkt;Parameter;Værdi;Enhed\nbin-1;1.12.2026 14:05;Fyldning;57;pct.", mapped),
        ("device,Time (UTC),fillingLevel [%]\nbin-1,2026-12-01 13:05,57", &[]),
        ("device,time,fillingLevel\nbin-1,2026-12-01 08:05,57", &["--time-zone", "-05:00", "--unit", "fillingLevel=%"]),
        ("device,time,value\nbin-1,2026-12-01 13:05:00 UTC,0.57", &["--map", "fillingLevel=value"]),
        ("device,time,fillingLevel\nbin-1,12/1/2026 2:05 PM,.57", &["--time-format", "%m/%d/%Y %I:%M %p"]),
        ("device,time,fillingLevel,utc_offset,microsecond\ntown/bin-1,2026-12-01 18:35:00,0.57,5.5,0", &[]),
        ("device,time,fillingLevel,device_id\ntown/bin-1,2026-12-01 14:05:00,0.57,dev_00000000000000ab", &[]),
    ];
    for (content, options) in files {
        assert_eq!(read(content, options), ["town/bin-1 fillingLevel 12-01 13:05:00 0.57"], "{content}");
    }
}

#[test]
fn devices_are_found_by_the_ids_of_their_list_and_units_are_converted() {
    let content = "district;device;time;status;inflow (l/s)\n\
        ;Møllevej 12/3;2026-12-01;LIDOPEN;\nPort;bin-2;2026-12-01;ok;\n;gauge;2026-12-01;;1.002,5";
    let expected = [
        "port/bin-2 status 11-30 23:00:00 ok",
        "town/gauge inflow 11-30 23:00:00 3609",
        "town/moellevej-12-3 status 11-30 23:00:00 lidOpen",
    ];
    assert_eq!(read(content, &[]), expected);
}

#[test]
fn the_hour_that_occurs_twice_is_placed_by_the_order_of_the_rows() {
    let temperatures = |rows: &[(&str, u8)]| {
        let rows: String = rows.iter().map(|(time, value)| format!("bin-1,2026-10-25 {time},{value}\n")).collect();
        let lines = read(&format!("device,time,temperature\n{rows}"), &[]);
        lines.iter().map(|line| line["town/bin-1 temperature 10-25 ".len()..].replace(":00 ", "=")).collect::<Vec<_>>()
    };
    let mut rows = [("01:50", 1), ("02:10", 2), ("02:40", 3), ("02:20", 4), ("02:50", 5), ("03:10", 6)];
    let expected = ["23:50=1", "00:10=2", "00:40=3", "01:20=4", "01:50=5", "02:10=6"];
    assert_eq!(temperatures(&rows), expected);
    rows.reverse();
    assert_eq!(temperatures(&rows), expected);
    let shuffled = [("01:00", 1), ("02:00", 2), ("04:00", 5), ("02:00", 2), ("03:00", 4)];
    assert_eq!(temperatures(&shuffled), ["23:00=1", "00:00=2", "01:00=2", "02:00=4", "03:00=5"]);
}

#[test]
fn skipped_rows_and_values_are_counted_by_reason() {
    let content = "device,time,fillingLevel,binCapacity,fullAt,note\n\
        bin-1,2026-12-01,0.5,240,1800000000,new\nbin-1,2026-12-01,0.5\nbin-1,2026-12-02,NULL\nbin-9,2026-12-01,0.5\n\
        bin-1,soon,0.5\nbin-1,2026-12-03,7";
    let table = table(content, &["--skip-invalid"]).unwrap();
    let expected = [
        "1 row of 1 device without a registration, or outside of the caller's role, which may need --about-people: `bin-9`",
        "1 invalid row, such as line 6: `soon` is not a time",
        "1 value: `NULL` is not a value",
        "1 value: `binCapacity` is a property",
        "1 value: `fullAt` is computed",
        "1 value: `note` is not an attribute of a waste_container",
        "1 value: repeated in the file",
    ];
    assert_eq!(table.left_out.len(), expected.len(), "{:?}", table.left_out);
    table.left_out.iter().zip(expected).for_each(|(reason, start)| assert!(reason.starts_with(start), "{reason}"));
    assert_eq!((table.series[0].readings.len(), table.values[0].statistics.out_of_range), (2, 1));
}

#[test]
fn a_file_that_might_be_misread_is_refused_with_the_next_step() {
    let fractions: String = (10..20).map(|day| format!("bin-1,2026-12-{day},0.{day}\n")).collect();
    for (heading, rows, expected) in [
        (
            "fillingLevel",
            "bin-1,2026-12-01,0\nbin-1,2026-12-02,0\nbin-1,2026-12-03,57",
            "57 in line 4: it is a fraction",
        ),
        ("fillingLevel (%)", &fractions, "set --unit fillingLevel=1 if they are fractions"),
        ("fillingLevel (cm)", "bin-1,2026-12-01,1", "the file has `cm`. Its kind says: Filled fraction of the volume"),
        ("temperature (°F)", "bin-1,2026-12-01,50", "`°F` cannot be converted to °C"),
        ("fillingLevel", "bin-1,2026-12-01,0,5", "line 2: it has 4 cells for 3 columns"),
        ("fillingLevel", "bin-1,2026-12-01,full", "line 2: `fillingLevel`: `full` is not a number"),
        ("fillingLevel", "bin-1,01/12/2026 14:00,0.5", "--time-format"),
        ("fillingLevel", "bin-1,2026-03-29 02:30,0.5", "is skipped when summer time begins"),
        ("fillingLevel", "bin-1,2026-12-23 12:01,0.5", "is in the future"),
        ("fillingLevel", "bin-1,1970-01-01,0.5", "is before the year 2000"),
        ("fillingLevel", "bin-2,2026-12-01,0.5", "`bin-2` may be port/bin-2 or town/bin-2"),
        ("level", "bin-1,2026-12-01,0.5", "name one with --map ATTRIBUTE=COLUMN"),
        ("fillingLevel", "", "has no readings to import"),
    ] {
        let error = table(&format!("device,time,{heading}\n{rows}"), &[]).err().expect(expected);
        assert!(error.contains(expected), "{error}");
    }
    assert!(table("bin,time,fillingLevel\nbin-1,2026-12-01,0.5", &[]).err().unwrap().contains("--map device=COLUMN"));
}

#[test]
fn an_unreadable_cell_names_its_column_and_costs_no_other_device_its_reading() {
    let content = "time,town/bin-1,town/bin-2\n2026-12-01,0.1,n.d.\n2026-12-02,0.2,0.3\n";
    let error = table(content, &["--attribute", "fillingLevel"]).err().unwrap();
    assert!(error.contains("line 2: column `town/bin-2`"), "{error}");
    let table = table(content, &["--attribute", "fillingLevel", "--skip-invalid"]).unwrap();
    assert_eq!(Vec::from_iter(table.series.iter().map(|series| series.readings.len())), [2, 1]);
}

#[test]
fn a_full_time_wins_over_a_date_and_a_heading_gives_the_zone() {
    for content in [
        "device,date,timestamp,fillingLevel\ntown/bin-1,2026-12-02,2026-12-01T23:30:00Z,0.5\n",
        "device,Time (GMT),fillingLevel\ntown/bin-1,2026-12-01 23:30,0.5\n",
        "Id,EnhedsId,Time (UTC+2),fillingLevel\n1,town/bin-1,2026-12-02 01:30,0.5\n",
    ] {
        assert_eq!(read(content, &[]), ["town/bin-1 fillingLevel 12-01 23:30:00 0.5"], "{content}");
    }
}

#[test]
fn values_whose_time_of_day_was_not_found_are_refused() {
    let rows = ["8:00,0.1", "9:00,0.2", "10:00,0.3"].map(|rest| format!("town/bin-1,2026-12-01,{rest}\n")).concat();
    let error = table(&format!("device,date,when,fillingLevel\n{rows}"), &[]).err().unwrap();
    assert!(error.contains("--map time=COLUMN"), "{error}");
}

#[test]
fn a_device_whose_readings_end_early_is_named() {
    let rows = [("bin-1", 1), ("bin-1", 2), ("Møllevej 12/3", 1), ("Møllevej 12/3", 2), ("Møllevej 12/3", 9)];
    let rows = rows.map(|(device, day)| format!("{device},2026-12-0{day},0.5\n")).concat();
    let table = table(&format!("Beholdernr.,time,fillingLevel\n{rows}"), &[]).unwrap();
    let names: Vec<_> = report::ended_early(&table).into_iter().map(|(device, _)| device).collect();
    assert_eq!(names, ["town/bin-1"]);
}

#[test]
fn a_heading_may_name_both_device_and_attribute() {
    let lines = read("time,gauge:inflow (l/s),town/bin-1:fillingLevel\n2026-12-01T13:00Z,10,0.5", &[]);
    assert_eq!(lines, ["town/bin-1 fillingLevel 12-01 13:00:00 0.5", "town/gauge inflow 12-01 13:00:00 36"]);
}

#[test]
fn a_device_is_found_by_its_title() {
    assert_eq!(
        read("time,Nørre Å\n2026-12-01T13:00Z,10", &["--attribute=inflow"]),
        ["town/gauge inflow 12-01 13:00:00 10"]
    );
}

#[test]
fn a_heading_that_is_the_whole_name_of_a_device_states_no_unit() {
    let mut devices = Town::new();
    for name in ["bridge-north", "pump-a", "sensor-south"] {
        let name = format!("districts/town/devices/{name}");
        let device = Some(Device { name, kind: "water_gauge".to_owned(), ..Device::default() });
        devices.add(Twin { device, ..Twin::default() });
    }
    let numbers = |content: &str, options: &[&str]| {
        let series = table_of(&devices, content, options).unwrap().series;
        Vec::from_iter(series.iter().map(|series| series.readings[0].number()))
    };
    let content = "time,Bridge (North),Pump A,Sensor (South)\n2026-12-01,1,2,3";
    assert_eq!(numbers(content, &["--attribute=inflow"]), [1.0, 2.0, 3.0]);
    assert_eq!(numbers("time,Bridge (North)\n2026-12-01,1", &["--attribute=inflow", "--device=bridge-north"]), [1.0]);
    assert_eq!(numbers("time,Bridge (North) (l/s)\n2026-12-01,10", &["--attribute=inflow"]), [36.0]);
    assert_eq!(
        read("time,bin-1 (%)\n2026-12-01T13:00Z,50", &["--attribute=fillingLevel"]),
        ["town/bin-1 fillingLevel 12-01 13:00:00 0.5"]
    );
}

#[test]
fn a_sheet_with_a_list_of_devices_is_not_taken_for_readings() {
    assert_eq!(headings::score(&["Målernr", "Navn"], &[]), 0);
}
