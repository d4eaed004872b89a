//! Zones, units and devices, wherever a file states them.

use super::*;

const ONE: &[&str] = &["--device", "town/well-1"];

#[test]
fn a_time_zone_is_used_wherever_it_is_stated() {
    for (above, heading, time, utc) in [
        ("", "Date Time GMT+01:00", "2026-07-01 12:00", "11:00"),
        ("", "\"Date Time, GMT-0500\"", "2026-07-01 12:00", "17:00"),
        ("", "HourUTC", "2026-07-01 12:00", "12:00"),
        ("", "timestamp_utc", "2026-07-01 12:00", "12:00"),
        ("", "Time (+01:00)", "2026-07-01 12:00", "11:00"),
        ("", "Tidspunkt (dansk normaltid)", "2026-07-01 12:00", "11:00"),
        ("", "Time Europe/London", "2026-07-01 12:00", "11:00"),
        ("Time zone:,UTC + 1\n", "time", "2026-07-01 12:00", "11:00"),
        ("All times are in UTC\n", "time", "2026-07-01 12:00", "12:00"),
        ("Outcome of Copenhagen's asset mgmt\n", "time", "2026-07-01 12:00", "10:00"),
        ("Time zone: UTC\n", "Time (local)", "2026-07-01 12:00", "10:00"),
        ("", "time", "01-07-2026 12:00 UTC", "12:00"),
        ("", "time", "2026-07-01 12:00 CEST", "10:00"),
        ("", "time,zone", "2026-07-01 12:00,GMT+3", "09:00"),
        ("", "time", "UTC,\n2026-07-01 12:00", "12:00"),
    ] {
        let content = format!("{above}{heading},currentLevel\n{time},1.2");
        assert_eq!(read(&content, ONE), [format!("town/well-1 currentLevel 07-01 {utc}:00 1.2")], "{content}");
    }
}

#[test]
fn a_unit_is_used_wherever_it_is_stated() {
    let mapped: &[&str] = &["--map", "currentLevel=Level cm avg"];
    let files: [(&str, &[&str]); 18] = [
        ("device,time,currentLevel\nid,24h,cm\nwell-1,T,42", &[]),
        ("device,row,time,unit,currentLevel\nwell-1,1,T,cm,42", &[]),
        ("device,time,currentLevel\nid,time,cm\nwell-1,T,42", &[]),
        ("device,time,currentLevel\n,,[cm]\n,,Avg\nwell-1,T,42", &[]),
        (",,cm\ndevice,time,currentLevel\nwell-1,T,42", &[]),
        ("Enhed:;cm\ndevice;time;currentLevel\nwell-1;T;42", &[]),
        ("Levels in mm, mounted at 3 m\ndevice,time,currentLevel\nwell-1,T,420", &[]),
        ("device;time;currentLevel;Kvalitet;Måleenhed\nwell-1;T;42;M;cm", &[]),
        ("device,time,currentLevel,\nwell-1,T,42,cm", &[]),
        ("device,time,x,currentLevel\nwell-1,T,cm,42", &[]),
        ("device,time,currentLevel,currentLevel_unit\nwell-1,T,42,cm", &[]),
        ("device,time,currentLevel,flow,unit\nwell-1,T,42,7,cm", &[]),
        ("device,time,attribute,value (cm)\nwell-1,T,currentLevel,42", &[]),
        ("device,time,Level cm avg\nwell-1,T,42", mapped),
        ("device,time,LevelCm\nwell-1,T,42", &["--map", "currentLevel=LevelCm"]),
        ("device,time,\"Level, cm\"\nwell-1,T,42", &["--map", "currentLevel=Level, cm,device=device"]),
        ("Logger 4471\nTid;currentLevel;Enhed\nT;42;cm", ONE),
        ("time,well-1 (cm)\nT,42", &["--attribute", "currentLevel"]),
    ];
    for (content, options) in files {
        let content = content.replace("T,", "2026-12-01 12:00,").replace("T;", "2026-12-01 12:00;");
        assert_eq!(read(&content, options), ["town/well-1 currentLevel 12-01 11:00:00 0.42"], "{content}");
    }
    let overridden = table("device,time,currentLevel (cm)\nwell-1,2026-12-01,42", &["--unit", "currentLevel=mm"]);
    assert_eq!(overridden.unwrap().warnings, ["--unit reads `currentLevel (cm)` as mm, but the file states cm"]);
    let both = read("device,time,currentLevel,unit,batteryLevel,unit\nwell-1,2026-12-01 12:00,42,cm,91,%", &[]);
    assert_eq!(both, ["town/well-1 currentLevel 12-01 11:00:00 0.42", "town/well-1 batteryLevel 12-01 11:00:00 91"]);
    let price = read("device,time,SpotPriceEUR\nspot,2026-12-01 12:00,80.5", &["--map", "price=SpotPriceEUR"]);
    assert_eq!(price, ["town/spot price 12-01 11:00:00 80.5"]);
}

#[test]
fn a_statement_that_cannot_be_used_refuses_the_file() {
    for (content, expected) in [
        ("Time zone: Mars\ntime,currentLevel\n2026-12-01,1", "set --time-zone"),
        ("Exported 2026-12-02 10:00 UTC\ntime,currentLevel\n2026-12-01,1", "set --time-zone"),
        ("Time PST,currentLevel\n2026-12-01,1", "set --time-zone"),
        ("time,currentLevel\n2026-07-01 12:00 CET,1", "has CET in summer"),
        ("time,currentLevel\n,fathoms\n2026-12-01,1", "`fathoms` cannot be converted"),
        ("time,currentLevel,unit\n2026-12-01,1,fathoms", "`fathoms` cannot be converted"),
        ("time,currentLevel (m),unit\n2026-12-01,1,cm", "both `cm` and `m`"),
        ("Unit: kPa\ntime,currentLevel\n2026-12-01,1", "the unit `kPa`"),
        ("time,currentLevel,batteryLevel,unit\n2026-12-01,1,90,kPa", "the unit `kPa`"),
        ("time,currentLevel,batteryLevel,unit,unit\n2026-12-01,1,90,cm,%", "column 5 has units"),
        ("device,time,currentLevel\nwell-2,2026-12-01,1", "not of --device"),
    ] {
        let error = table(content, ONE).err().expect(content);
        assert!(error.contains(expected), "{error}");
    }
    let price = table("device,time,SpotPriceDKK\nspot,2026-12-01,600", &["--map", "price=SpotPriceDKK"]);
    assert!(price.err().unwrap().contains("the file has `DKK`"));
}

#[test]
fn each_device_may_have_a_column() {
    let content = "time,well-1,town/well-2,well-9\n2026-12-01 12:00,1.2,0.8,5";
    let options = ["--attribute", "currentLevel"];
    let expected = ["town/well-1 currentLevel 12-01 11:00:00 1.2", "town/well-2 currentLevel 12-01 11:00:00 0.8"];
    assert_eq!(read(content, &options), expected);
    assert_eq!(table(content, &options).unwrap().left_out, ["1 value: `well-9` is not a registered device"]);
    assert!(table(content, &[]).err().unwrap().contains("--attribute"));
}

#[test]
fn the_end_of_a_day_is_the_start_of_the_next() {
    let format: &[&str] = &["--device", "well-1", "--time-format", "%d/%m/%Y %H:%M"];
    for (heading, time, options) in [
        ("date,time", "24-11-2026,24:00", ONE),
        ("time", "24.11.2026 24.00.00", ONE),
        ("time", "2026-11-24T24:00:00+01:00", ONE),
        ("time", "24/11/2026 24:00", format),
    ] {
        let lines = read(&format!("{heading},currentLevel\n{time},1"), options);
        assert_eq!(lines, ["town/well-1 currentLevel 11-24 23:00:00 1"], "{time}");
    }
    assert!(table("time,currentLevel\n2026-11-24 24:30,1", ONE).is_err());
}

#[test]
fn words_for_missing_values_are_counted() {
    let rows = ["1.2", "unavailable", "Unknown", "1.3"]
        .iter()
        .zip(1..)
        .map(|(value, day)| format!("2026-12-0{day},{value}\n"));
    let table = table(&format!("time,currentLevel\n{}", rows.collect::<String>()), ONE).unwrap();
    assert_eq!((table.series[0].readings.len(), table.missing), (2, 2));
}
