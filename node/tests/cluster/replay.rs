//! `kvarter replay`, from a town's files to its page.

use std::fmt::Write as _;
use std::process::Command;

use jiff::ToSpan as _;
use jiff::civil::date;

/// A month as a Danish spreadsheet saves it. `north` bursts on the 25th, and `south` dies on the 27th.
fn inflow() -> String {
    let mut file = "Udtræk\n\nTid;north (l/s);south (l/s)\n".to_owned();
    for hour in 0..28 * 24 {
        let time = date(2025, 1, 1).at(0, 0, 0, 0) + hour.hours();
        let baseline = if time.hour() < 6 { 5.0 } else { 12.0 } + f64::from(hour * 7 % 11) / 20.0;
        let north = if time.day() >= 25 { baseline + 6.0 } else { baseline };
        let south = if time.day() >= 27 { String::new() } else { format!("{:.2}", 17.0 + baseline) };
        writeln!(file, "{};{north:.2};{south}", time.strftime("%d-%m-%Y %H:%M")).unwrap();
    }
    file.replace('.', ",")
}

#[test]
fn a_replay_finds_a_burst_and_a_dead_meter_and_ignores_the_cluster_of_its_environment() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("meters.csv"), "id,title\nnorth,<b>North\nsouth,South").unwrap();
    std::fs::write(dir.path().join("inflow.csv"), inflow()).unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_kvarter"))
        .args("replay --devices meters.csv --kind water_gauge inflow.csv --attribute inflow --json".split(' '))
        .envs([("KVARTER_PROFILE", "missing.toml"), ("KVARTER_NODE__CLUSTER__RESTORE_FROM", "missing")])
        .env("TMPDIR", dir.path())
        .current_dir(&dir)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let totals: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(totals["work_orders"], 1);
    assert_eq!(totals["alarms_by_rule"]["silent"], 1);
    assert_eq!(totals["doubted_readings"], 0);

    let read = |name| std::fs::read_to_string(dir.path().join(name)).unwrap();
    assert!(read("replay.orders.csv").contains(",town/north,<b>North,leaks,"));
    assert!(
        read("replay.alarms.csv")
            .lines()
            .any(|row| row.starts_with("2025-01-27") && row.contains(",,town/south,South,silent,"))
    );
    let page = read("replay.html");
    assert!(page.contains("&lt;b&gt;North (north)") && !page.contains("replay-"));
    assert!(page.contains("Check the sensor of South (south). It was silent for"));
    assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 7, "the node's directory is deleted");
}
