//! Files with many meters and few values of each.

use super::layouts::shown;
use super::*;

const METERS: usize = 200;

fn meters(count: usize) -> Town {
    let mut devices = Town::new();
    for meter in 0..count {
        let name = format!("districts/town/devices/m{meter}");
        let device = Some(Device { name, kind: "heat_meter".to_owned(), ..Device::default() });
        devices.add(Twin { device, device_id: format!("dev_{:016x}", meter + 1), ..Twin::default() });
    }
    devices
}

/// The `header`, and the `rows` once for each meter, whose name replaces `@`.
fn file(header: &str, rows: &str) -> String {
    let rows = (0..METERS).map(|meter| rows.replace('@', &format!("m{meter}")) + "\n");
    format!("{header}\n{}", String::from_iter(rows))
}

#[test]
fn one_row_or_one_constant_value_for_each_meter_is_read() {
    let day = "11-30 23:00=0, 12-01 23:00=7";
    let summed: &[&str] = &["--per-interval"];
    for (header, rows, options, expected) in [
        ("device;date;energy", "@;2026-12-01;7", &[][..], "11-30 23:00=7"),
        ("device;from;to;energy", "@;2026-12-01;2026-12-02;7", summed, day),
        ("device;Start date;End date;energy", "@;01-12-2026;02-12-2026;7", summed, day),
        ("device;date;energy", "@;2026-12-01;7", &["--per-interval", "--interval-length", "1d"], day),
        ("device;date;energy", "@;2026-12-01;0\n@;2026-12-02;0", &[], "11-30 23:00=0, 12-01 23:00=0"),
        ("", "Meter;@\ndate;energy\n2026-12-01;7", &[], "11-30 23:00=7"),
    ] {
        let table = table_of(&meters(METERS), file(header, rows), options).unwrap();
        assert_eq!(table.warnings, [""; 0]);
        let all = shown(&table);
        assert_eq!(
            all.iter().filter(|series| series.ends_with(&format!("energy: {expected}"))).count(),
            METERS,
            "{rows}"
        );
    }
    let error = table_of(&meters(METERS), file("device;date;energy", "@;2026-12-01;7"), summed).err().unwrap();
    assert!(error.contains("set --interval-length"), "{error}");
    let unsummed = table_of(&meters(METERS), file("device;from;to;energy", "@;2026-12-01;2026-12-02;7"), &[]);
    assert!(unsummed.unwrap().warnings[0].contains("--per-interval"));
}

#[test]
fn one_bad_meter_is_left_out_on_request() {
    let devices = meters(METERS + 1);
    let good = file("device;time;energy", "@;2026-12-01 01:00;7\n@;2026-12-01 02:00;7");
    for (rows, options) in [
        ("01:00;9 02:00;5 03:00;1", &[][..]),
        ("01:00;1 01:00;2 01:00;3", &[]),
        ("01:00;1 01:00;2", &["--per-interval"]),
        ("01:00;-1", &["--per-interval"]),
    ] {
        let content =
            good.clone() + &String::from_iter(rows.split(' ').map(|row| format!("m{METERS};2026-12-01 {row}\n")));
        let error = table_of(&devices, &content, options).err().unwrap();
        assert!(error.contains("--skip-invalid"), "{error}");
        let table = table_of(&devices, &content, &[options, &["--skip-invalid"]].concat()).unwrap();
        assert_eq!((table.series.len(), table.left_out.len()), (METERS, 1), "{rows}");
    }
    let outlier = file("device;time;flow", "@;2026-12-01;0") + "m0;2026-12-02;99999";
    assert_eq!(table_of(&devices, outlier, &["--skip-invalid"]).unwrap().values[0].statistics.out_of_range, 1);
}

#[test]
fn a_fault_of_all_meters_refuses_the_file_even_if_invalid_rows_are_skipped() {
    let used = file("device;time;energy", "@;2026-12-01 01:00;7\n@;2026-12-01 02:00;3");
    assert!(table_of(&meters(METERS), used, &["--skip-invalid"]).err().unwrap().contains("--per-interval"));
}

#[test]
fn a_meter_with_one_value_has_the_interval_of_the_others() {
    let content = file("device;time;energy", "@;2026-12-01 01:00;7\n@;2026-12-01 02:00;3") + "m200;2026-12-01 01:00;4";
    let all = shown(&table_of(&meters(METERS + 1), content, &["--per-interval"]).unwrap());
    assert!(all.contains(&"town/m200 energy: 12-01 00:00=0, 12-01 01:00=4".to_owned()));
}
